//! The walk-through of the course's chapter on replication, with Redis clients: the leader stops, another node takes
//! over, and the old leader returns as a follower. When two of three nodes are stopped, no write is acknowledged.

use std::{
    io::{BufRead, BufReader, Write},
    net::TcpStream,
    time::Duration,
};

use super::{
    cluster::{Cluster, ensure, wait_until},
    exercises::Exercise,
};

/// The first node's Redis port.
const PORT: u16 = 6379;
/// Longer than a node keeps a client waiting.
const TIMEOUT: Duration = Duration::from_secs(15);

pub(super) const WALK: Exercise = Exercise {
    name: "chapter 6, a replicated store",
    shows: "the leader was stopped and another one took over; with two of three stopped nothing was written",
    play: walk,
};

fn walk(cluster: &Cluster<'_>) -> Result<(), String> {
    let leader = cluster.leader(&[1, 2, 3])?;
    let others: Vec<u32> = (1..=3).filter(|node| *node != leader).collect();
    wait_for_reply(others[0], "set a 1", "+OK")?;
    cluster.docker("stop", leader)?;
    let next = cluster.leader(&others)?;
    wait_for_reply(next, "set b 2", "+OK")?;
    cluster.docker("start", leader)?;
    cluster.wait_for_health(leader, "healthy")?;
    wait_for_reply(leader, "exists a b", ":2")?;
    wait_for_reply(leader, "set c 3", "+OK")?;
    let now = cluster.leader(&[1, 2, 3])?;
    ensure(now != leader, || format!("node {leader}, which was stopped, took over again"))?;
    let alone = others[0];
    for node in [leader, others[1]] {
        cluster.docker("stop", node)?;
    }
    let output = send_command(alone, "incr a").unwrap_or_default();
    ensure(!output.starts_with(':'), || format!("node {alone}, alone, says {output} to a write"))?;
    for node in [leader, others[1]] {
        cluster.docker("start", node)?;
    }
    cluster.wait_until_all_are_ready()
}

/// Waits until a node gives this reply to a command.
fn wait_for_reply(node: u32, command: &str, expected: &str) -> Result<(), String> {
    wait_until(&format!("node {node} answers {command:?} with {expected}"), || {
        let output = send_command(node, command).unwrap_or_default();
        // An error may come from an election. Every command here is safe to retry.
        let is_late = output.is_empty() || output.starts_with('-');
        ensure(is_late || output == expected, || {
            format!("node {node} answers {command:?}: {output}")
        })?;
        Ok(!is_late)
    })
}

/// Sends a Redis command and returns the first line of the reply.
fn send_command(node: u32, command: &str) -> std::io::Result<String> {
    let port = PORT + u16::try_from(node - 1).expect("there are three");
    let mut stream = TcpStream::connect(("127.0.0.1", port))?;
    stream.set_read_timeout(Some(TIMEOUT))?;
    stream.write_all(format!("{command}\r\n").as_bytes())?;
    let mut line = String::new();
    BufReader::new(stream).read_line(&mut line)?;
    Ok(line.trim_end().to_owned())
}
