//! [`WebSocket`]: a client that reads messages only when the stage asks it to, and answers pings only while it reads.

use std::{
    io::ErrorKind,
    time::{Duration, Instant},
};

use chaos::node_name;
use node_tester::language::Translated;
use serde_json::Value;
use tokio_tungstenite::tungstenite::{
    self, Error, HandshakeError, Message,
    protocol::{CloseFrame, WebSocketConfig, frame::coding::CloseCode},
};

use super::{
    StageRun, Step,
    stream::{Limit, Stream},
};

/// How long a client waits for the node to complete the closing handshake.
const CLOSE_WAIT_MAX: Duration = Duration::from_millis(500);

/// A WebSocket connection to a node.
pub struct WebSocket<'a> {
    socket: tungstenite::WebSocket<Stream<'a>>,
    is_closed: bool,
}

impl StageRun<'_> {
    /// Connects a client with this name.
    pub fn websocket(&self, client: &str, node: usize, path: &str) -> Step<WebSocket<'_>> {
        WebSocket::open(Stream::open(self, client, node, Limit::for_response(self))?, path)
    }
}

impl<'a> WebSocket<'a> {
    fn open(stream: Stream<'a>, path: &str) -> Step<Self> {
        stream.note_opening(&format!(" (WebSocket {path})"));
        let run = stream.run;
        let node = stream.node;
        let limit = stream.limit;
        let client = stream.client.clone();
        let name = node_name(node);
        let url = format!("ws://127.0.0.1:{}{path}", run.port(node));
        let config = WebSocketConfig::default().read_buffer_size(16 << 10);

        match tungstenite::client::client_with_config(url, stream, Some(config)) {
            Ok((socket, _)) => return Ok(Self { socket, is_closed: false }),
            Err(HandshakeError::Failure(Error::Http(response))) => {
                run.record(&client, '←', node, response.status().to_string().as_bytes());
            }
            Err(_) => {}
        }

        let reason = text!(
            "{name} has not accepted the WebSocket connection of {client} at `{path}`. Is the server that listens on \
             PORT a WebSocket server? Is it stuck serving another client?",
            "{client} a demandé à {name} d'ouvrir une connexion WebSocket sur `{path}`, et {name} n'a pas accepté. \
             Est-ce bien un serveur WebSocket qui écoute sur PORT ? Est-il bloqué par un autre client ?"
        );
        Err(limit.blame(run, node, reason, None))
    }

    /// Sends a text message.
    pub fn send(&mut self, text: &str) -> Step {
        self.socket.get_mut().renew_limit();
        self.socket.get_ref().record('→', text.as_bytes());
        self.socket.send(Message::text(text)).map_err(|_| self.socket.get_ref().fail_to_send())
    }

    /// Sends a text message in JSON.
    pub fn send_json(&mut self, message: &Value) -> Step {
        self.send(&message.to_string())
    }

    /// Returns the next message, or fails with `reason` if no message arrives in time.
    pub fn receive(&mut self, reason: Translated) -> Step<String> {
        self.socket.get_mut().renew_limit();
        self.read_text(&reason)
    }

    /// Returns the next message if it arrives within `time`, in real time.
    pub fn poll(&mut self, time: Duration) -> Option<String> {
        self.socket.get_mut().limit = Limit::Real(Instant::now() + time);
        self.read().map(|message| String::from_utf8_lossy(&message.into_data()).into_owned())
    }

    /// True if the client has read up to the end of the connection.
    #[must_use]
    pub const fn is_closed(&self) -> bool {
        self.is_closed
    }

    /// Ends the connection with a closing handshake.
    pub fn close(mut self) {
        let end = Instant::now() + CLOSE_WAIT_MAX;
        self.socket.get_ref().note_closing();
        self.socket.get_mut().limit = Limit::Real(end);
        let _ = self.socket.close(Some(CloseFrame { code: CloseCode::Normal, reason: "".into() }));
        while Instant::now() < end && self.socket.read().is_ok() {}
    }

    /// Resets the connection, without a closing handshake.
    pub fn reset(self) {
        self.socket.get_ref().prepare_reset();
    }

    fn read_text(&mut self, silence: &Translated) -> Step<String> {
        let reason = match self.read() {
            Some(Message::Text(text)) => return Ok(text.to_string()),
            Some(_) => text!(
                "The last message was sent as bytes, which a browser does not read as text. Convert it to a string \
                 before you send it.",
                "Le dernier message a été envoyé sous forme d'octets, qu'un navigateur ne lit pas comme du texte. \
                 Convertissez-le en chaîne de caractères avant de l'envoyer."
            ),
            None => silence.clone(),
        };
        Err(self.socket.get_ref().fail(reason))
    }

    /// Reads the next text or binary message. Returns `None` after a timeout, or if the connection has ended.
    fn read(&mut self) -> Option<Message> {
        while !self.is_closed {
            let result = self.socket.read();
            let stream = self.socket.get_ref();
            match result {
                Ok(message @ (Message::Text(_) | Message::Binary(_))) => {
                    stream.record('←', &message.clone().into_data());
                    return Some(message);
                }
                Err(Error::Io(error)) if error.kind() == ErrorKind::WouldBlock => break,
                Ok(Message::Close(_)) | Err(_) => {
                    let client = &stream.client;
                    let name = node_name(stream.node);
                    stream.run.say(text!(
                        "{name} has closed its connection with {client}",
                        "{name} a fermé sa connexion avec {client}"
                    ));
                    self.is_closed = true;
                    // This sends the client's half of the closing handshake.
                    let _ = self.socket.flush();
                }
                Ok(_) => {}
            }
        }
        None
    }
}
