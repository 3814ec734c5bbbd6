//! [`WebSocketClient`]: a chat client that sends JSON over a WebSocket.

use futures_util::{SinkExt, StreamExt};
use harness::TIMEOUT;
use serde_json::{Value, json};
use tokio::{net::TcpStream, time::timeout};
use tokio_tungstenite::{WebSocketStream, client_async, tungstenite::Message};

/// A connection to a node.
pub(crate) struct WebSocketClient(WebSocketStream<TcpStream>);

impl WebSocketClient {
    /// Connects to the node at this port; nothing if it does not respond.
    pub(crate) async fn connect(port: u16) -> Option<Self> {
        let connecting = async {
            let stream = TcpStream::connect(("127.0.0.1", port)).await.ok()?;
            Some(Self(client_async(format!("ws://127.0.0.1:{port}/"), stream).await.ok()?.0))
        };
        timeout(TIMEOUT, connecting).await.ok()?
    }

    /// Connects with a nickname.
    pub(crate) async fn connect_as(port: u16, name: &str) -> Self {
        let mut client = Self::connect(port).await.expect("the node answers");
        client.next_of("connected").await;
        client.send(json!({ "type": "login", "user": name })).await;
        let connected = client.next_of("connected").await;
        assert_eq!(connected["user"], name);
        client
    }

    /// Sends a message. A lost connection is noticed when the next message is read.
    pub(crate) async fn send(&mut self, message: Value) {
        let _ = self.0.send(Message::text(message.to_string())).await;
    }

    /// Joins a room, and waits for the response.
    pub(crate) async fn join(&mut self, room: &str) {
        self.send_until(json!({ "type": "join", "room": room }), "joined").await;
    }

    /// Joins a room and skips its history. The server reads the history after it has sent `joined`, so only a post
    /// after this call is guaranteed to arrive as a `message`.
    pub(crate) async fn join_and_skip_history(&mut self, room: &str) {
        self.join(room).await;
        self.send_until(json!({ "type": "ping" }), "pong").await;
    }

    /// Sends a message, and returns the data of the next message of this type.
    pub(crate) async fn send_until(&mut self, message: Value, kind: &str) -> Value {
        self.send(message).await;
        self.next_of(kind).await
    }

    /// Returns the next message; nothing if the connection is lost.
    pub(crate) async fn next(&mut self) -> Option<Value> {
        loop {
            match timeout(TIMEOUT, self.0.next()).await.expect("something comes soon") {
                Some(Ok(Message::Text(text))) => {
                    return Some(serde_json::from_str(&text).expect("a node speaks JSON"));
                }
                Some(Ok(Message::Close(_)) | Err(_)) | None => return None,
                Some(Ok(_)) => {}
            }
        }
    }

    /// Returns the data of the next message of this type. An unexpected error fails the test.
    pub(crate) async fn next_of(&mut self, kind: &str) -> Value {
        let waiting = async {
            loop {
                let mut message = self.next().await.expect("the connection stays");
                assert!(kind == "error" || message["type"] != "error", "{message}");
                if message["type"] == kind {
                    return message["data"].take();
                }
            }
        };
        timeout(TIMEOUT, waiting).await.unwrap_or_else(|_| panic!("no `{kind}` has arrived"))
    }
}
