//! A client for NATS. Tasks are in a JetStream stream with work queue retention, which deletes completed ones.
//!
//! The protocol consists of lines: `PUB subject reply-to bytes`, and `MSG subject 1 reply-to bytes` from the server.

use serde_json::{Value, json};

use super::worker::{Connection, TASK_BYTES};

/// The timeout of a request for a task, in nanoseconds. It is longer than any load.
const REQUEST_NS: u64 = 600_000_000_000;

#[derive(Debug)]
pub(crate) struct Client {
    connection: Connection,
    /// The subject for responses to this client.
    inbox: String,
}

/// A message from the server to the inbox.
struct Message {
    reply_to: String,
    body: Vec<u8>,
}

impl Client {
    pub(crate) async fn new(connection: Connection, number: usize) -> Result<Self, String> {
        let mut client = Self { connection, inbox: format!("inbox.{number}") };
        let hello = format!("CONNECT {{\"verbose\":false}}\r\nSUB {} 1\r\n", client.inbox);
        client.connection.send(hello.as_bytes()).await?;
        let stream = json!({
            "name": "tasks", "subjects": ["task"], "retention": "workqueue", "storage": "file",
        });
        client.call_api("STREAM.CREATE.tasks", &stream).await?;
        let workers = json!({
            "stream_name": "tasks",
            "config": { "durable_name": "workers", "ack_policy": "explicit", "max_ack_pending": -1 },
        });
        client.call_api("CONSUMER.DURABLE.CREATE.tasks.workers", &workers).await?;
        Ok(client)
    }

    pub(crate) async fn put_many(&mut self, tasks: usize) -> Result<(), String> {
        let put = self.publish_command("task", &"t".repeat(TASK_BYTES));
        self.connection.send(put.repeat(tasks).as_bytes()).await?;
        for _ in 0..tasks {
            check_error(&self.message().await?.body)?;
        }
        Ok(())
    }

    /// Takes a task and returns the subject on which to acknowledge it.
    pub(crate) async fn take(&mut self) -> Result<String, String> {
        let request = json!({ "batch": 1, "expires": REQUEST_NS });
        let next =
            self.publish_command("$JS.API.CONSUMER.MSG.NEXT.tasks.workers", &request.to_string());
        self.connection.send(next.as_bytes()).await?;
        Ok(self.message().await?.reply_to)
    }

    /// Completes a task and waits for the acknowledgement.
    pub(crate) async fn complete(&mut self, task: &str) -> Result<(), String> {
        let done = self.publish_command(task, "+ACK");
        self.connection.send(done.as_bytes()).await?;
        self.message().await.map(drop)
    }

    /// Sends a request to the API that manages streams.
    async fn call_api(&mut self, method: &str, request: &Value) -> Result<(), String> {
        let call = self.publish_command(&format!("$JS.API.{method}"), &request.to_string());
        self.connection.send(call.as_bytes()).await?;
        check_error(&self.message().await?.body)
    }

    fn publish_command(&self, subject: &str, body: &str) -> String {
        format!("PUB {subject} {} {}\r\n{body}\r\n", self.inbox, body.len())
    }

    async fn message(&mut self) -> Result<Message, String> {
        loop {
            let line = self.connection.line().await?;
            let fields: Vec<&str> = line.split(' ').collect();
            match fields[..] {
                ["INFO", ..] => {}
                ["PING"] => self.connection.send(b"PONG\r\n").await?,
                ["MSG", _, _, bytes] => return self.body("", bytes).await,
                ["MSG", _, _, reply_to, bytes] => return self.body(reply_to, bytes).await,
                _ => return Err(format!("a message was expected, not {line:?}")),
            }
        }
    }

    async fn body(&mut self, reply_to: &str, bytes: &str) -> Result<Message, String> {
        let bytes = bytes.parse().map_err(|_| format!("{bytes:?} is not a number of bytes"))?;
        Ok(Message { reply_to: reply_to.to_owned(), body: self.connection.body(bytes).await? })
    }
}

fn check_error(response: &[u8]) -> Result<(), String> {
    let response: Value = serde_json::from_slice(response).map_err(|error| error.to_string())?;
    if response["error"].is_null() { Ok(()) } else { Err(response["error"].to_string()) }
}
