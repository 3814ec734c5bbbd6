//! The chat's access table, over WebSocket and IRC.

use std::{
    collections::BTreeSet,
    io::{BufRead, BufReader, Read, Write},
    net::TcpStream,
};

use harness::TIMEOUT;
use http_chat::MESSAGE_TYPES;
use irc::COMMANDS;
use serde_json::{Value, json};

use super::{
    ENTRY_POINTS,
    table::{OF_IRC, OF_SOCKET},
};
use crate::operations::access::users::PASSWORD;

/// An IRC client.
pub(crate) struct IrcClient(BufReader<TcpStream>);

impl IrcClient {
    pub(crate) fn connect(port: u16) -> Self {
        let entry = ENTRY_POINTS.iter().find(|entry| entry.server == "irc").unwrap();
        let stream = TcpStream::connect(("127.0.0.1", port + entry.offset)).unwrap();
        stream.set_read_timeout(Some(TIMEOUT)).unwrap();
        Self(BufReader::new(stream))
    }

    /// Connects with a nickname, and a password unless it is empty.
    pub(crate) fn connect_as(port: u16, name: &str, password: &str) -> Self {
        let mut client = Self::connect(port);
        if !password.is_empty() {
            client.send(&format!("PASS {password}"));
        }
        let response = client.send(&format!("NICK {name}\r\nUSER x"));
        assert!(response.contains(" 001 "), "{response}");
        client
    }

    /// Sends lines, and returns everything before the reply to a ping, or until the connection ends.
    pub(crate) fn send(&mut self, text: &str) -> String {
        let _ = self.0.get_mut().write_all(format!("{text}\r\nPING :end\r\n").as_bytes());
        let mut response = String::new();
        while !response.contains(":end") {
            if self.0.read_line(&mut response).is_ok_and(|count| count > 0) {
                continue;
            }
            break;
        }
        response
    }
}

/// Registers a nickname with a password.
pub(crate) fn register(port: u16, name: &str, password: &str) {
    let response = IrcClient::connect_as(port, name, "").send(&format!("REGISTER * * {password}"));
    assert!(response.contains("REGISTER SUCCESS"), "{response}");
}

/// A client that sends JSON over a WebSocket, in small frames masked with zeros.
pub(crate) struct WebSocketClient(TcpStream);

impl WebSocketClient {
    pub(crate) fn connect(port: u16) -> Self {
        let mut stream = TcpStream::connect(("127.0.0.1", port)).unwrap();
        stream.set_read_timeout(Some(TIMEOUT)).unwrap();
        let head = "GET / HTTP/1.1\r\nhost: localhost\r\nconnection: upgrade\r\nupgrade: websocket\r\n\
                    sec-websocket-version: 13\r\nsec-websocket-key: MDEyMzQ1Njc4OWFiY2RlZg==\r\n\r\n";
        stream.write_all(head.as_bytes()).unwrap();
        let mut head = Vec::new();
        let mut byte = [0];
        while !head.ends_with(b"\r\n\r\n") {
            stream.read_exact(&mut byte).unwrap();
            head.push(byte[0]);
        }
        assert!(head.starts_with(b"HTTP/1.1 101 "), "{}", String::from_utf8_lossy(&head));
        Self(stream)
    }

    pub(crate) fn send(&mut self, message: &Value) {
        let text = message.to_string();
        let length = u8::try_from(text.len()).ok().filter(|length| *length < 126).unwrap();
        let frame = [&[0x81, 0x80 | length, 0, 0, 0, 0], text.as_bytes()].concat();
        self.0.write_all(&frame).unwrap();
    }

    pub(crate) fn next(&mut self) -> Value {
        loop {
            let mut head = [0; 2];
            self.0.read_exact(&mut head).unwrap();
            let mut length = [0; 8];
            let more = match head[1] {
                126 => 2,
                127 => 8,
                short => {
                    length[7] = short;
                    0
                }
            };
            self.0.read_exact(&mut length[8 - more..]).unwrap();
            let mut text = vec![0; usize::try_from(u64::from_be_bytes(length)).unwrap()];
            self.0.read_exact(&mut text).unwrap();
            if head[0] == 0x81 {
                return serde_json::from_slice(&text).unwrap();
            }
        }
    }

    /// Sends a message, and returns everything before the response to a ping.
    pub(crate) fn ask(&mut self, message: &Value) -> Vec<Value> {
        self.send(message);
        self.send(&json!({ "type": "ping", "ref": "end" }));
        let is_last =
            |message: &Value| message["type"] == "pong" && message["data"]["ref"] == "end";
        std::iter::repeat_with(|| self.next()).take_while(|message| !is_last(message)).collect()
    }

    /// Sends a message, and returns the outcome as a letter of the table.
    fn outcome_of(&mut self, message: &Value) -> char {
        let mut outcome = 'y';
        for response in self.ask(message) {
            if response["type"] != "error" {
                continue;
            }
            match response["data"]["code"].as_str() {
                Some("who") => outcome = 'w',
                Some("auth" | "private" | "banned") => outcome = 'n',
                _ => {}
            }
        }
        outcome
    }
}

/// Checks both protocols against their rows. The nicknames eve, ann and root have passwords.
pub(crate) fn check(port: u16) {
    let mut ann = IrcClient::connect_as(port, "ann", PASSWORD);
    // The user who creates a room owns it.
    let response = ann.send("JOIN #hall\r\nMODE #hall +o eve");
    assert!(response.contains("JOIN #hall") && !response.contains(" 482 "), "{response}");
    // A secret chosen by the client reserves a name that has no password.
    let callers = [("guest", "a-word"), ("eve", PASSWORD), ("ann", PASSWORD)];

    let known = OF_IRC.iter().map(|(line, _)| line.split(' ').next().unwrap());
    assert_eq!(known.collect::<BTreeSet<_>>(), COMMANDS.iter().copied().collect());
    for (line, expected) in OF_IRC {
        let mut outcomes = String::new();
        for caller in [None].into_iter().chain(callers.map(Some)) {
            let (mut client, own) = match caller {
                Some((name, password)) => (IrcClient::connect_as(port, name, password), name),
                None => (IrcClient::connect(port), "somebody"),
            };
            if caller.is_some() {
                client.send("JOIN #hall");
            }
            let response = client.send(&line.replace("{own}", own));
            let has = |number: &str| response.contains(&format!(" {number} "));
            outcomes.push(if has("451") {
                'w'
            } else if has("482") {
                'n'
            } else {
                'y'
            });
        }
        assert_eq!(outcomes, *expected, "{line}");
    }

    let callers = [("visitor", ""), callers[1], callers[2]];
    let kind = |message: &str| {
        let message: Value = serde_json::from_str(message).unwrap();
        message["type"].as_str().unwrap().to_owned()
    };
    let known = OF_SOCKET.iter().map(|(message, _)| kind(message));
    assert_eq!(
        known.collect::<BTreeSet<_>>(),
        MESSAGE_TYPES.iter().map(|name| (*name).to_owned()).collect()
    );
    for (message, expected) in OF_SOCKET {
        let outcomes = callers.map(|(name, password)| {
            let mut guest = WebSocketClient::connect(port);
            let mut login =
                json!({ "type": "login", "user": name, "client": "visitor-0123456789" });
            if !password.is_empty() {
                login["password"] = password.into();
            }
            assert_eq!(guest.outcome_of(&login), 'y', "{name}");
            guest.outcome_of(&json!({ "type": "join", "room": "hall" }));
            guest.outcome_of(&serde_json::from_str(&message.replace("{own}", name)).unwrap())
        });
        assert_eq!(String::from_iter(outcomes), *expected, "{message}");
    }
}
