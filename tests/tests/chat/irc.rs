//! IRC clients share rooms with all other clients.

use std::{
    io::{BufRead, BufReader, Write},
    net::TcpStream,
    time::Instant,
};

use futures_util::{SinkExt, StreamExt};
use harness::{Cluster, TIMEOUT};
use serde_json::json;
use tokio::time::timeout;
use tokio_tungstenite::{
    WebSocketStream, client_async,
    tungstenite::{Message, client::IntoClientRequest},
};

use super::{SYSTEM, websocket_client::WebSocketClient};

/// An IRC client. It fails the test if a line of the server exceeds 512 bytes, tags aside.
pub(super) struct IrcClient(BufReader<TcpStream>);

impl IrcClient {
    pub(super) fn connect(port: u16) -> Self {
        let stream = TcpStream::connect(("127.0.0.1", port)).unwrap();
        stream.set_read_timeout(Some(TIMEOUT)).unwrap();
        Self(BufReader::new(stream))
    }

    pub(super) fn connect_as(port: u16, name: &str) -> Self {
        let mut client = Self::connect(port);
        client.send(&format!("NICK {name}\r\nUSER {name} 0 * :{name}"));
        client.read_line_with(" 001 ");
        client
    }

    pub(super) fn send(&mut self, line: &str) {
        self.0.get_mut().write_all(format!("{line}\r\n").as_bytes()).unwrap();
    }

    /// Returns the next line that contains this text.
    #[track_caller]
    pub(super) fn read_line_with(&mut self, text: &str) -> String {
        self.read_until(text).lines().last().unwrap().trim_end().to_owned()
    }

    /// Answers a `PING`, which the server uses to find out what the client has read.
    fn answer_ping(&mut self, line: &str) {
        if let Some(token) = line.strip_prefix("PING ") {
            self.send(&format!("PONG {}", token.trim_end()));
        }
    }

    /// Returns all lines up to and including the first one that contains this text.
    #[track_caller]
    pub(super) fn read_until(&mut self, text: &str) -> String {
        let mut received = String::new();
        let start = Instant::now();
        while !received.lines().last().is_some_and(|line| line.contains(text)) {
            // The server's pings keep the socket from timing out.
            assert!(start.elapsed() < TIMEOUT, "no line has {text:?}:\n{received}");
            assert!(self.0.read_line(&mut received).unwrap() > 0, "gone before {text:?}");
            let line = received.lines().last().unwrap_or_default().to_owned();
            let untagged = line.strip_prefix('@').and_then(|tagged| tagged.split_once(' '));
            let untagged = untagged.map_or(line.as_str(), |(_, rest)| rest);
            assert!(untagged.len() + "\r\n".len() <= 512, "the line is too long: {line}");
            self.answer_ping(&line);
        }
        received
    }

    /// Joins a channel.
    #[track_caller]
    pub(super) fn join(&mut self, channel: &str) {
        self.send(&format!("JOIN {channel}"));
        self.read_line_with(&format!(" {channel} :End of /NAMES list"));
    }
}

/// Starts a cluster of three nodes with a steady leader, and returns each node's IRC port.
pub(super) fn start(test: &str) -> (Cluster, Vec<u16>) {
    start_with_irc(Cluster::new(test, 3))
}

/// Like [`start`], for a cluster that the test has created.
pub(super) fn start_with_irc(mut cluster: Cluster) -> (Cluster, Vec<u16>) {
    let ports = cluster.add_ports("--irc-address");
    cluster.start_all_steady(&SYSTEM);
    (cluster, ports)
}

#[tokio::test(flavor = "multi_thread")]
async fn irc_and_websocket_clients_share_rooms() {
    let (cluster, ports) = start("chat-irc");
    let mut anna = IrcClient::connect_as(ports[0], "Anna");
    anna.send("JOIN #kitchen");
    assert_eq!(anna.read_line_with(" JOIN "), ":Anna!Anna@user-Anna JOIN #kitchen");
    anna.read_line_with(" 366 ");

    let mut bo = WebSocketClient::connect_as(cluster.client_ports()[1], "bo").await;
    bo.join_and_skip_history("kitchen").await;
    assert_eq!(anna.read_line_with(" JOIN "), ":bo!bo@user-bo JOIN #kitchen");
    anna.send("PRIVMSG #kitchen :soup?");
    assert_eq!(bo.next_of("message").await["content"], "soup?");
    bo.send(json!({ "type": "message", "room": "kitchen", "content": "x".repeat(1000) })).await;
    let cut = [
        anna.read_line_with("PRIVMSG"),
        anna.read_line_with("PRIVMSG"),
        anna.read_line_with("PRIVMSG"),
    ];
    assert!(cut.iter().all(|line| line.len() <= 510 && line.starts_with(":bo!")), "{cut:?}");
    let letters: usize = cut.iter().map(|line| line.matches('x').count()).sum();
    assert_eq!(letters, 1000, "long lines are cut, and nothing is lost");

    // Private messages reach the recipient at every node, and nobody else.
    bo.send(json!({ "type": "private", "to": "anna", "content": "psst" })).await;
    assert_eq!(anna.read_line_with("psst"), ":bo!bo@user-bo PRIVMSG Anna :psst");
    anna.send("QUIT");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_registered_user_receives_missed_messages_at_another_node() {
    let (_cluster, ports) = start("chat-irc-missed");
    let mut anna = IrcClient::connect_as(ports[0], "anna");
    anna.send("JOIN #den");
    anna.read_line_with(" 366 ");
    anna.send("REGISTER * * sesame-seed");
    anna.read_line_with("REGISTER SUCCESS");
    let mut bo = IrcClient::connect_as(ports[1], "bo");
    bo.send("JOIN #den");
    bo.read_line_with(" 366 ");
    bo.send("PRIVMSG #den :first");
    anna.read_line_with("first");
    anna.send("QUIT");
    anna.read_line_with("ERROR");
    for number in 1..=3 {
        bo.send(&format!("PRIVMSG #den :missed {number}"));
    }
    bo.send("PRIVMSG anna :and you missed this");
    bo.send("PING :done");
    bo.read_line_with("PONG");

    let mut stranger = IrcClient::connect(ports[2]);
    stranger.send("NICK anna\r\nUSER anna 0 * :anna");
    stranger.read_line_with(" 433 ");

    let mut anna = IrcClient::connect(ports[2]);
    anna.send(
        "CAP LS 302\r\nCAP REQ :sasl server-time message-tags batch\r\nNICK anna\r\nUSER a 0 * :a",
    );
    anna.read_line_with("ACK");
    anna.send("AUTHENTICATE PLAIN");
    anna.read_line_with("AUTHENTICATE +");
    // The base64 encoding of `anna`, NUL, `anna`, NUL, `sesame-seed`.
    anna.send("AUTHENTICATE YW5uYQBhbm5hAHNlc2FtZS1zZWVk");
    anna.read_line_with(" 903 ");
    anna.send("CAP END");
    assert!(anna.read_line_with("and you missed this").contains("batch="));
    anna.send("JOIN #den");
    anna.read_line_with("BATCH +");
    for number in 1..=3 {
        let line = anna.read_line_with("PRIVMSG");
        assert!(line.ends_with(&format!("PRIVMSG #den :missed {number}")), "{line}");
        assert!(line.contains("msgid=") && line.contains("time="), "{line}");
    }
    anna.send("CHATHISTORY LATEST #den * 2");
    anna.read_line_with("BATCH +");
    assert!(anna.read_line_with("PRIVMSG").ends_with("missed 2"));
    assert!(anna.read_line_with("PRIVMSG").ends_with("missed 3"));
    anna.read_line_with("BATCH -");
}

/// Returns the next WebSocket message that contains `text`.
async fn read_line_with(socket: &mut WebSocketStream<tokio::net::TcpStream>, text: &str) -> String {
    loop {
        let output = timeout(TIMEOUT, socket.next()).await.expect(text).expect("it stays").unwrap();
        let Message::Text(line) = output else { continue };
        assert!(!line.contains('\n'), "a line a message: {line:?}");
        if line.contains(text) {
            return line.to_string();
        }
    }
}

/// Browsers use IRC over the HTTP port, with one line in each WebSocket message.
#[tokio::test(flavor = "multi_thread")]
async fn irc_works_over_a_websocket() {
    let (cluster, ports) = start("chat-irc-web");
    let address = format!("127.0.0.1:{}", cluster.client_ports()[1]);
    let mut request = format!("ws://{address}/").into_client_request().unwrap();
    request.headers_mut().insert("sec-websocket-protocol", "text.ircv3.net".parse().unwrap());
    let stream = tokio::net::TcpStream::connect(&address).await.unwrap();
    let (mut socket, response) = client_async(request, stream).await.unwrap();
    assert_eq!(response.headers()["sec-websocket-protocol"], "text.ircv3.net");
    for line in ["NICK webby", "USER webby 0 * :webby", "JOIN #web"] {
        socket.send(Message::text(line)).await.unwrap();
    }
    read_line_with(&mut socket, "366 webby #web").await;
    let mut anna = IrcClient::connect_as(ports[0], "anna");
    anna.send("JOIN #web");
    anna.read_line_with(" 366 ");
    anna.send("PRIVMSG #web :hello, browser");
    let line = read_line_with(&mut socket, "hello, browser").await;
    assert_eq!(line, ":anna!anna@user-anna PRIVMSG #web :hello, browser");
    socket.send(Message::text("PRIVMSG #web :hello, terminal")).await.unwrap();
    assert_eq!(
        anna.read_line_with("terminal"),
        ":webby!webby@user-webby PRIVMSG #web :hello, terminal"
    );
}
