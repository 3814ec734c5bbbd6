//! Tests that a client of the solution of `chat-server` gets the new messages after the data has been deleted.
#![expect(clippy::unwrap_used, reason = "a failed unwrap fails the test")]

use std::{fs, net::TcpStream};

use harness::{Folder, Process, TIMEOUT, free_ports, wait_for};
use node_tester::language::CodeLanguage;
use serde_json::{Value, json};
use tokio_tungstenite::tungstenite::{self, Message, WebSocket};

/// The two servers, whose nodes have the numbers 1 and 2.
struct Servers {
    code: CodeLanguage,
    folder: Folder,
    first_port: u16,
}

impl Servers {
    fn new(code: CodeLanguage) -> Self {
        Self { code, folder: Folder::new("chat-reset"), first_port: free_ports(2) }
    }

    fn port(&self, node: u16) -> u16 {
        self.first_port + node - 1
    }

    fn start(&self, node: u16) -> Process {
        let mut command = super::solution_command("chat-server", self.code, "main", &self.folder);
        command
            .env("NAME", format!("n{node}"))
            .env("HOST", "127.0.0.1")
            .env("PORT", self.port(node).to_string())
            .env("PEERS", format!("n1=127.0.0.1:{}", self.port(1)))
            .env("DATA", format!("n{node}"))
            .env("PING_INTERVAL", "3600");
        let process = Process::watch(&mut command);
        process.wait_for_line("ws://");
        process
    }

    /// Joins the room as `page.html` does when `last` is the last message that it has shown.
    fn join(&self, node: u16, last: &Value) -> User {
        let address = format!("127.0.0.1:{}", self.port(node));
        let stream = wait_for("the server listens", || TcpStream::connect(&address).ok());
        stream.set_read_timeout(Some(TIMEOUT)).unwrap();
        let (socket, _) = tungstenite::client(format!("ws://{address}"), stream).unwrap();

        let after = last["number"].as_u64().unwrap_or_default();
        let epoch = last["epoch"].as_str().unwrap_or_default();
        let mut user = User(socket);
        user.send(&json!({"type": "hello", "name": "Ada"}));
        user.send(&json!({"type": "join", "room": "cats", "after": after, "epoch": epoch}));
        user.next("joined");
        user
    }
}

struct User(WebSocket<TcpStream>);

impl User {
    fn send(&mut self, event: &Value) {
        self.0.send(Message::text(event.to_string())).unwrap();
    }

    /// Returns the next event of this type.
    fn next(&mut self, kind: &str) -> Value {
        loop {
            let event: Value = serde_json::from_slice(&self.0.read().unwrap().into_data()).unwrap();
            if event["type"] == kind {
                return event;
            }
        }
    }

    fn post(&mut self, texts: &[&str]) {
        for text in texts {
            self.send(&json!({"type": "post", "text": text}));
        }
    }

    /// Asserts that the next messages have these texts, and returns the last one.
    fn expect(&mut self, texts: &[&str]) -> Value {
        let mut message = Value::Null;
        for text in texts {
            message = self.next("message");
            assert_eq!(message["text"], *text);
        }
        message
    }
}

#[test]
#[ignore = "needs Node and packages: `cargo xtask ci --only projects` runs it"]
fn a_client_begins_again_after_the_data_is_deleted_and_resumes_after_a_restart() {
    const NEW: [&str; 3] = ["new 1", "new 2", "new 3"];
    for code in CodeLanguage::IN_BOOK {
        let servers = Servers::new(code);
        let mut n1 = servers.start(1);
        let mut n2 = servers.start(2);
        let mut author = servers.join(1, &Value::Null);
        author.post(&["old 1", "old 2"]);
        let mut on_n2 = servers.join(2, &Value::Null);
        let old = on_n2.expect(&["old 1", "old 2"]);

        // Only n1 loses its data, so n2 has to replace its own.
        n1.kill();
        fs::remove_dir_all(servers.folder.join("n1")).unwrap();
        n1 = servers.start(1);
        let mut on_n1 = servers.join(1, &old);
        on_n1.post(&NEW);
        on_n1.expect(&NEW);
        let new = on_n2.expect(&NEW);

        n1.kill();
        n2.kill();
        let _restarted = [servers.start(1), servers.start(2)];
        author = servers.join(1, &new);
        author.post(&["new 4"]);
        for node in [1, 2] {
            servers.join(node, &old).expect(&NEW);
            servers.join(node, &new).expect(&["new 4"]);
        }
    }
}

#[test]
#[ignore = "needs Node and packages: `cargo xtask ci --only projects` runs it"]
fn a_history_that_was_saved_without_epochs_continues() {
    for code in CodeLanguage::IN_BOOK {
        let servers = Servers::new(code);
        let saved =
            json!({"type": "message", "room": "cats", "number": 1, "from": "Ada", "text": "saved"});
        fs::create_dir(servers.folder.join("n1")).unwrap();
        fs::write(servers.folder.join("n1/messages.jsonl"), format!("{saved}\n")).unwrap();
        let _running = [servers.start(1), servers.start(2)];

        let mut ada = servers.join(1, &saved);
        ada.post(&["next"]);
        assert_eq!(ada.expect(&["next"])["number"], 2);
        servers.join(2, &Value::Null).expect(&["saved", "next"]);
    }
}
