//! The chat behind one address: users continue to write while nodes are killed, and each message appears in the room
//! exactly once.

use std::{
    io::{BufRead, BufReader, Write},
    net::TcpStream,
    time::Duration,
};

use harness::http::{exchange, text_of};
use serde_json::Value;

use super::{
    cluster::{Cluster, ensure, wait_for, wait_until},
    exercises::Exercise,
};

/// The published ports of the load balancer, for the page and for IRC clients.
const PAGE: u16 = 3000;
const IRC: u16 = 6667;
/// Longer than the load balancer takes to find another node.
const TIMEOUT: Duration = Duration::from_secs(10);

pub(super) const TALK: Exercise = Exercise {
    name: "a chat behind one address",
    shows: "each node was killed once, users continued to write, and the room has each message once",
    play: talk,
};

fn talk(cluster: &Cluster<'_>) -> Result<(), String> {
    let page = wait_for("the page is there", || Ok(get("/", "text/html")))?;
    ensure(page.contains("<!doctype html>"), || format!("the response is not a page: {page}"))?;
    let removal = cluster.execute(1, &["member", "remove", "node3", "--cluster", "3000"])?;
    ensure(removal.exit == 5, || format!("a visitor is not refused: {}", removal.text))?;
    send_until_stored(0)?;
    for node in 1..=3 {
        cluster.docker("kill", node)?;
        send_until_stored(node)?;
        cluster.docker("start", node)?;
        cluster.wait_for_health(node, "healthy")?;
    }
    let room = get("/rooms/den/messages", "application/json").ok_or("the room cannot be read")?;
    let room: Value = serde_json::from_str(&room).map_err(|error| format!("{error}: {room}"))?;
    let lines = room["messages"].as_array().into_iter().flatten();
    let lines: Vec<&str> = lines.filter_map(|line| line["content"].as_str()).collect();
    let expected = ["line 0", "line 1", "line 2", "line 3"];
    ensure(lines == expected, || format!("the room has {lines:?}"))
}

/// Connects, sends a message and disconnects. Retries if the node dies before it has stored the message.
fn send_until_stored(number: u32) -> Result<(), String> {
    wait_until(&format!("line {number} is stored"), || {
        let room = get("/rooms/den/messages", "application/json").unwrap_or_default();
        Ok(room.contains(&format!("\"line {number}\"")) || send_line(number).is_ok())
    })
}

fn send_line(number: u32) -> std::io::Result<()> {
    let stream = TcpStream::connect(("127.0.0.1", IRC))?;
    stream.set_read_timeout(Some(TIMEOUT))?;
    let mut lines = BufReader::new(stream);
    let name = format!("talker{number}");
    let args = format!(
        "NICK {name}\r\nUSER {name} 0 * :{name}\r\nJOIN #den\r\nPRIVMSG #den :line {number}\r\nPING done\r\n"
    );
    lines.get_mut().write_all(args.as_bytes())?;
    let mut line = String::new();
    while !line.contains(" PONG ") {
        line.clear();
        if lines.read_line(&mut line)? == 0 || line.contains(" 400 ") {
            return Err(std::io::ErrorKind::UnexpectedEof.into());
        }
    }
    lines.get_mut().write_all(b"QUIT\r\n")
}

/// The body of a successful response through the load balancer.
fn get(path: &str, accept: &str) -> Option<String> {
    let request =
        text_of("GET", path, &format!("host: localhost:{PAGE}\r\naccept: {accept}\r\n"), "");
    let response = exchange(("127.0.0.1", PAGE), request.as_bytes(), TIMEOUT)?;
    (response.status == 200).then_some(response.text)
}
