//! Sends requests, each written as one line, to a node.

use std::{
    io::{BufRead, BufReader, Write},
    net::{SocketAddr, TcpStream, ToSocketAddrs},
};

use client::{Cluster, Request, Value};
use harness::{
    TIMEOUT,
    http::{exchange, text_of},
    wait_for, wait_until,
};
use tokio::runtime::Builder;

/// A line-based protocol that a node serves besides HTTP.
#[derive(Clone, Copy)]
pub(crate) struct Protocol {
    /// The protocol's port minus the HTTP port.
    port_offset: u16,
    /// The command whose reply repeats its argument.
    echo: &'static str,
}

pub(crate) const REDIS: Protocol = Protocol { port_offset: 3_378, echo: "ECHO" };
pub(crate) const IRC: Protocol = Protocol { port_offset: 3_666, echo: "PING" };

/// The word that is echoed at the end of a conversation.
const LAST: &str = "that-is-all";

fn connect(address: impl ToSocketAddrs) -> TcpStream {
    let stream = TcpStream::connect(address).expect("the node serves");
    stream.set_read_timeout(Some(TIMEOUT)).expect("the timeout is not zero");
    stream
}

/// Sends some lines of another protocol and returns the replies.
pub(crate) fn talk(address: &str, protocol: Protocol, lines: &str) -> String {
    let mut address: SocketAddr = address.parse().expect("it has a port");
    address.set_port(address.port() + protocol.port_offset);
    let mut stream = connect(address);
    let text = format!("{lines}{} {LAST}\r\n", protocol.echo);
    stream.write_all(text.as_bytes()).expect("the node takes it");
    let mut output = String::new();
    for line in BufReader::new(stream).lines() {
        let line = line.expect("the node replies");
        if line.ends_with(LAST) {
            return output;
        }
        output += &line;
        output.push('\n');
    }
    panic!("the node ended the conversation: {output}");
}

/// Sends a request with these header lines, given as a method, a path and an optional body.
fn request_with(address: &str, headers: &str, line: &str) -> Value {
    let mut parts = line.splitn(3, ' ');
    let mut part = || parts.next().unwrap_or_default();
    let method = part();
    let path = part();
    let body = part();
    let request = text_of(method, path, &format!("host: localhost\r\n{headers}\r\n"), body);
    let response = wait_for(line, || {
        let response = exchange(address, request.as_bytes(), TIMEOUT).expect("the node responds");
        (response.status != 503).then_some(response)
    });
    assert_eq!(response.status / 100, 2, "{line}: {response:?}");
    response.json()
}

/// Sends a request about the chat room `room` as a user who has joined it, because the room is secret in some stored
/// folders.
fn request_from_room(address: &str, line: &str) -> Value {
    let mut irc: SocketAddr = address.parse().expect("it has a port");
    irc.set_port(irc.port() + IRC.port_offset);
    let lines =
        "PASS secret\r\nNICK reader\r\nUSER reader\r\nREGISTER * * secret\r\nJOIN #room\r\n";
    let mut stream = connect(irc);
    stream.write_all(lines.as_bytes()).expect("the node takes it");
    let mut replies = BufReader::new(&stream).lines().map(|line| line.expect("the node replies"));
    assert!(replies.any(|reply| reply.contains(" JOIN #room")), "the reader can join");
    // The base64 text of `reader:secret`.
    let login = "authorization: Basic cmVhZGVyOnNlY3JldA==";
    wait_until("the reader counts as present", || {
        let list = request_with(address, login, "GET /rooms");
        list["rooms"].as_array().into_iter().flatten().any(|entry| entry["room"] == "room")
    });
    request_with(address, login, line)
}

/// Sends a request, given as a method, a path and an optional body, separated by spaces, and returns the response. The
/// prefix `SERIAL 1` marks a write that is retried, and `ANN` marks a request from the customer ann. `REDIS` begins a
/// Redis command.
///
/// # Panics
/// If the request is refused for any other reason than a missing leader.
pub(crate) fn request(address: &str, line: &str) -> Value {
    if let Some(command) = line.strip_prefix("REDIS ") {
        let output = talk(address, REDIS, &format!("{command}\r\n"));
        // The echoed last word is preceded by its length, which is removed here.
        let reply = output.strip_suffix(&format!("${}\n", LAST.len())).expect("it was echoed");
        return reply.lines().collect();
    }
    if let Some(write) = line.strip_prefix("SERIAL ") {
        let (serial, write) = write.split_once(' ').expect("a serial and a request");
        let headers = format!("x-client-id: promises\r\nx-serial: {serial}");
        return request_with(address, &headers, write);
    }
    if let Some(request) = line.strip_prefix("ANN ") {
        // The base64 text of `ann:secret`.
        return request_with(address, "authorization: Basic YW5uOnNlY3JldA==", request);
    }
    if line.starts_with("GET /rooms/room/") {
        return request_from_room(address, line);
    }
    let mut parts = line.splitn(3, ' ');
    let mut part = || parts.next().unwrap_or_default();
    let request = Request { method: part(), path: part(), body: part() };
    let cluster = Cluster::new(vec![address.to_owned()]);
    let reply = wait_for(line, || {
        let reply = run(cluster.ask_one(address, &request, TIMEOUT)).expect("the node serves");
        (reply.status != 503).then_some(reply)
    });
    reply.done().unwrap_or_else(|error| panic!("{line}: {error}")).body
}

/// Runs a future on this thread.
pub(crate) fn run<T>(work: impl Future<Output = T>) -> T {
    let runtime = Builder::new_current_thread().enable_all().build();
    runtime.expect("a thread can wait").block_on(work)
}
