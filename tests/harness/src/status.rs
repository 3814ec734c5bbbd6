//! Asks a node on this machine how it is.

use std::{
    io::{Read, Write},
    net::{Ipv4Addr, TcpStream},
    time::Duration,
};

use serde_json::Value;

/// A paused node accepts connections and never responds.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(10);

/// The status of the node with this HTTP port; nothing if it does not respond.
#[must_use]
pub fn status(port: u16) -> Option<Value> {
    serde_json::from_str(get(port, "/status")?.split_once("\r\n\r\n")?.1).ok()
}

/// Whether the node with this HTTP port serves linearizable reads.
#[must_use]
pub fn is_ready(port: u16) -> bool {
    get(port, "/ready").is_some_and(|response| response.split(' ').nth(1) == Some("200"))
}

/// The value of a metric without labels; nothing if the node does not respond or has no such metric.
#[must_use]
pub fn metric(port: u16, name: &str) -> Option<f64> {
    let page = get(port, "/metrics")?;
    page.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(' ')?.parse().ok())
}

fn get(port: u16, path: &str) -> Option<String> {
    let mut stream = TcpStream::connect((Ipv4Addr::LOCALHOST, port)).ok()?;
    stream.set_read_timeout(Some(RESPONSE_TIMEOUT)).ok()?;
    let request = format!("GET {path} HTTP/1.0\r\nhost: localhost\r\n\r\n");
    stream.write_all(request.as_bytes()).ok()?;
    let mut response = String::new();
    stream.read_to_string(&mut response).ok()?;
    Some(response)
}
