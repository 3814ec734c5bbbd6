//! A client that pipelines HTTP requests does not keep the node from serving other clients and from firing its timers.

use std::{
    io::{self, Write},
    net::{Shutdown, TcpStream},
    thread,
};

use crate::{client::Client, cluster::Cluster};

/// How often the other client asks.
const PROBES: usize = 20;

/// Without turns, the node sends about a thousand pipelined responses before it looks at other sockets.
const RESPONSES_PER_TURN_MAX: u64 = 200;

/// The number of successful responses that the node has sent.
fn responses(client: &mut Client) -> u64 {
    let page = client.get("/metrics").unwrap().text();
    let prefix = "archipel_http_answers_total{class=\"2xx\"} ";
    page.lines().find_map(|line| line.strip_prefix(prefix)).unwrap().parse().unwrap()
}

#[test]
fn other_clients_are_served_between_pipelined_requests() {
    let cluster = Cluster::start("pipelining", 1);
    let stream = TcpStream::connect(("127.0.0.1", cluster.nodes[0].client_port)).unwrap();
    let requests = "GET /status HTTP/1.1\r\nhost: 127.0.0.1\r\n\r\n".repeat(1000);
    let (mut writer, mut reader) = (stream.try_clone().unwrap(), stream.try_clone().unwrap());
    thread::spawn(move || while writer.write_all(requests.as_bytes()).is_ok() {});
    thread::spawn(move || io::copy(&mut reader, &mut io::sink()));

    let mut client = cluster.client(0);
    let (mut gaps, mut before) = (Vec::new(), responses(&mut client));
    while gaps.len() < PROBES {
        let after = responses(&mut client);
        // One of the responses is that of the previous probe.
        gaps.extend(Some(after - before - 1).filter(|gap| *gap > 0));
        before = after;
    }
    stream.shutdown(Shutdown::Both).unwrap();
    // On a busy machine this thread is often late, so only the shortest gap says something about the node.
    let shortest = *gaps.iter().min().unwrap();
    assert!(shortest < RESPONSES_PER_TURN_MAX, "responses between two probes: {gaps:?}");
}
