//! [`Chat`]: a client of one chat room that reconnects to another node when its own fails.

use std::{collections::VecDeque, time::Duration};

use api::chat::{
    Ack, FlatFrame, Frame, FrameError, Join, Left, Login, Messages, Post, RoomMessage, RoomState,
};
use futures_util::{SinkExt, StreamExt};
use serde_json::Value;
use tokio::time::{Instant, sleep, timeout, timeout_at};
use tokio_tungstenite::{
    WebSocketStream, client_async,
    tungstenite::{
        Bytes, Error as HandshakeError, Message, client::IntoClientRequest, http::HeaderValue,
    },
};

use crate::{
    cluster::{Cluster, PROGRAM_HEADER},
    connect_options::{Stream, describe_io_error},
    error::Error,
    session::random_u64,
};

/// The longest time that a node may take for the login and for joining the room.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);
/// The longest time that a node may take to respond to a message, which includes an election. The next node gets the
/// message again.
const ACK_TIMEOUT: Duration = Duration::from_secs(3);
/// After this long without incoming data, the client sends a ping. If the same time passes again, the node is hung or
/// the connection is lost.
const SILENCE_MAX: Duration = Duration::from_secs(5);
/// The pause before the next node is tried, or a message is sent again.
const RETRY_PAUSE: Duration = Duration::from_millis(200);

/// Transient error codes, after which the client retries.
const TRANSIENT_ERRORS: [&str; 7] =
    ["no_leader", "leadership_lost", "busy", "transferring", "stopping", "unknown", "too_fast"];

/// A user in a chat room. When a node fails, the client reconnects to the next one and misses no message.
///
/// ```no_run
/// use archipel_client::{Chat, Cluster, Error};
///
/// # async fn example() -> Result<(), Error> {
/// let cluster = Cluster::at("127.0.0.1:3001,127.0.0.1:3002,127.0.0.1:3003")?;
/// let mut chat = Chat::join(&cluster, "echo", "general").await?;
/// loop {
///     let line = chat.next().await?;
///     if line.content == "ping" {
///         chat.say("pong").await?;
///     }
/// }
/// # }
/// ```
#[derive(Debug)]
pub struct Chat {
    cluster: Cluster,
    name: String,
    room: String,
    /// Identifies the client after a reconnect, and makes a resent message harmless.
    client_id: String,
    socket: Option<WebSocketStream<Stream>>,
    /// The index of the node in the list of addresses.
    node_index: usize,
    /// The epoch of the room that `last_sequence` belongs to.
    epoch: Option<String>,
    last_sequence: Option<u64>,
    /// The timestamp of the message `last_sequence`. It distinguishes this room from a new cluster's room with the same
    /// epoch.
    last_timestamp: u64,
    serial: u64,
    received: VecDeque<ChatLine>,
    has_gap: bool,
    /// True if nothing has arrived since the last ping.
    is_pinged: bool,
}

/// A message in a room.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct ChatLine {
    /// Its number in the room.
    pub sequence: u64,
    /// The nickname of its author.
    pub user: String,
    /// Its text.
    pub content: String,
    /// `message`, `notice`, `action`, `topic`, `kick`, `edit` or `delete`.
    pub kind: String,
    /// Milliseconds since 1970.
    pub time_ms: u64,
    /// True if messages before it are missing: the room had deleted them before this client reconnected.
    pub is_after_gap: bool,
}

/// The node's response to a message.
enum SendResult {
    /// The message is in the room, with this number.
    Accepted(u64),
    /// The message must be sent again.
    Retry,
}

impl Chat {
    /// Joins a room. If the cluster's [`ConnectOptions`](crate::ConnectOptions) has a login with the same name, its
    /// password is used. The
    /// latest messages of the room come first.
    ///
    /// # Errors
    /// [`Error::Refused`] if the user may not join, [`Error::Unavailable`] if no node accepts the client.
    pub async fn join(cluster: &Cluster, name: &str, room: &str) -> Result<Self, Error> {
        let mut chat = Self {
            cluster: cluster.clone(),
            name: name.to_owned(),
            room: room.to_owned(),
            client_id: format!("{:016x}{:016x}", random_u64(), random_u64()),
            socket: None,
            node_index: 0,
            epoch: None,
            last_sequence: None,
            last_timestamp: 0,
            serial: 0,
            received: VecDeque::new(),
            has_gap: false,
            is_pinged: false,
        };
        chat.connect().await?;
        Ok(chat)
    }

    /// Returns the next message of the room. Cancel safe.
    ///
    /// # Errors
    /// As [`Chat::join`], if the connection was lost.
    pub async fn next(&mut self) -> Result<ChatLine, Error> {
        loop {
            if let Some(line) = self.received.pop_front() {
                return Ok(line);
            }
            self.receive().await?;
        }
    }

    /// Posts a message exactly once, however often it has to be sent. Returns its number in the room.
    ///
    /// # Errors
    /// [`Error::Refused`] if the message was not posted, [`Error::Unknown`] if that is uncertain.
    pub async fn say(&mut self, content: &str) -> Result<u64, Error> {
        self.serial += 1;
        let deadline = Instant::now() + self.cluster.timeout();
        let room = Some(self.room.clone().into());
        let serial = Some(self.serial);
        let message =
            frame("message", Post { room, serial, content: content.into(), ..Post::default() });
        let mut was_sent = false;
        while Instant::now() < deadline {
            if self.socket.is_none() {
                match self.connect().await {
                    // A node may already have posted the message, so the outcome is unknown rather than a definite
                    // failure.
                    Err(Error::Unavailable(_)) if was_sent => break,
                    result => result?,
                }
            }
            self.send(&message).await;
            was_sent = true;
            let ack_deadline = deadline.min(Instant::now() + ACK_TIMEOUT);
            loop {
                match timeout_at(ack_deadline, self.receive()).await {
                    Ok(result) => match result? {
                        Some(SendResult::Accepted(number)) => return Ok(number),
                        Some(SendResult::Retry) => break,
                        None if self.socket.is_none() => break,
                        None => {}
                    },
                    Err(_) => {
                        self.disconnect();
                        break;
                    }
                }
            }
            sleep(RETRY_PAUSE).await;
        }
        let message = "It is unknown whether the message was posted: check the room.";
        Err(Error::Unknown(message.to_owned()))
    }

    async fn send(&mut self, message: &Message) {
        if let Some(socket) = &mut self.socket
            && socket.send(message.clone()).await.is_err()
        {
            self.socket = None;
        }
    }

    /// Receives and handles one frame, or reconnects.
    async fn receive(&mut self) -> Result<Option<SendResult>, Error> {
        let Some(socket) = &mut self.socket else {
            self.connect().await?;
            return Ok(None);
        };
        match timeout(SILENCE_MAX, socket.next()).await {
            Ok(Some(Ok(message))) if !message.is_close() => {
                self.is_pinged = false;
                let Message::Text(text) = message else {
                    return Ok(None);
                };
                return self.handle_frame(&serde_json::from_str(&text).unwrap_or_default());
            }
            Err(_) if !self.is_pinged => {
                self.is_pinged = true;
                if socket.send(Message::Ping(Bytes::new())).await.is_err() {
                    self.disconnect();
                }
            }
            _ => self.disconnect(),
        }
        Ok(None)
    }

    /// Leaves a node that has failed. The next one is tried first.
    fn disconnect(&mut self) {
        self.socket = None;
        self.node_index += 1;
    }

    fn handle_frame(
        &mut self,
        Frame { r#type, data }: &Frame<Value>,
    ) -> Result<Option<SendResult>, Error> {
        match r#type.as_str() {
            "message" => self.add_line(api::read(data)),
            "history" => api::read::<Messages>(data)
                .messages
                .into_iter()
                .for_each(|line| self.add_line(line)),
            "ack" => {
                let Ack { serial, sequence, .. } = api::read(data);
                return Ok((serial == Some(self.serial)).then_some(SendResult::Accepted(sequence)));
            }
            "error" => {
                let error: FrameError = api::read(data);
                if error.serial == Some(self.serial.into()) {
                    return check_transient(&error).map(|()| Some(SendResult::Retry));
                }
            }
            "left" => {
                let Left { room, reason } = api::read(data);
                if room == self.room {
                    let code = reason.unwrap_or_else(|| "left".to_owned());
                    let message = format!("You are no longer in {room}: {code}.");
                    return Err(Error::Refused { status: 403, code, message });
                }
            }
            _ => {}
        }
        Ok(None)
    }

    fn add_line(&mut self, line: RoomMessage) {
        let sequence = line.sequence;
        if !line.room.eq_ignore_ascii_case(&self.room) {
            return;
        }
        // The id of a message begins with the room's epoch. A room that was created again numbers its messages from 1.
        if let Some((epoch, _)) = line.id.split_once('-')
            && self.epoch.as_deref() != Some(epoch)
        {
            self.epoch = Some(epoch.into());
            self.last_sequence = None;
        }
        if self.last_sequence.is_none_or(|last| sequence > last) {
            self.last_sequence = Some(sequence);
            self.last_timestamp = line.timestamp;
            self.received.push_back(ChatLine {
                sequence,
                user: line.user,
                content: line.content,
                kind: line.kind.unwrap_or_else(|| "message".to_owned()),
                time_ms: line.timestamp,
                is_after_gap: std::mem::take(&mut self.has_gap),
            });
        }
    }

    /// Tries one node after the other until one accepts the client.
    async fn connect(&mut self) -> Result<(), Error> {
        let deadline = Instant::now() + self.cluster.timeout();
        let mut is_reached = false;
        let mut reason = String::new();
        loop {
            let address =
                self.cluster.addresses()[self.node_index % self.cluster.addresses().len()].clone();
            let mut is_connected = false;
            let joining = async {
                let stream = self.cluster.connect_options().connect(&address, None).await.map_err(
                    |error| {
                        Error::Unavailable(format!(
                            "{address} cannot be reached ({}).",
                            describe_io_error(&error)
                        ))
                    },
                )?;
                is_connected = true;
                self.log_in_and_join(&address, stream).await
            };
            let failure = match timeout(CONNECT_TIMEOUT, joining).await {
                Ok(Ok(())) => return Ok(()),
                Ok(Err(Error::Unavailable(failure))) => failure,
                Ok(Err(error)) => return Err(error),
                Err(_) => format!("{address} did not respond in time."),
            };
            // An error from one node is more informative than a failure to reach another.
            if is_connected || !is_reached {
                is_reached = is_connected;
                reason = failure;
            }
            self.node_index += 1;
            if Instant::now() > deadline {
                return Err(if is_reached {
                    Error::Unavailable(reason)
                } else {
                    Error::unreachable(reason, &self.cluster.addresses().join(", "))
                });
            }
            sleep(RETRY_PAUSE).await;
        }
    }

    /// Logs in on a new connection and joins the room. [`Error::Unavailable`] means that another node may accept the
    /// client.
    async fn log_in_and_join(&mut self, address: &str, stream: Stream) -> Result<(), Error> {
        let unavailable =
            |reason: String| Error::Unavailable(format!("{address} did not respond ({reason})."));
        let connect_options = self.cluster.connect_options();
        let scheme = if connect_options.is_secure() { "wss" } else { "ws" };
        let request = format!("{scheme}://{address}/").into_client_request();
        let mut request = request.map_err(|error| unavailable(error.to_string()))?;
        request.headers_mut().insert(PROGRAM_HEADER.0, HeaderValue::from_static(PROGRAM_HEADER.1));
        let socket = client_async(request, stream).await;
        let (mut socket, _) = socket.map_err(|error| match error {
            // Nodes of other systems serve no WebSocket.
            HandshakeError::Http(response) if matches!(response.status().as_u16(), 200 | 404) => {
                let message = format!("{address} is not a node of a chat.");
                Error::refused(404, "no_such_route", message)
            }
            error => unavailable(error.to_string()),
        })?;
        let credentials =
            connect_options.login().filter(|login| login.user.eq_ignore_ascii_case(&self.name));
        let login = Login {
            client: Some(self.client_id.clone()),
            session: Some(self.client_id.clone()),
            user: self.name.clone(),
            password: credentials.map(|credentials| credentials.password.clone()),
            token: None,
        };
        let join = Join {
            room: Some(self.room.clone()),
            epoch: self.epoch.clone(),
            since: self.last_sequence,
            since_timestamp: self.last_sequence.map(|_| self.last_timestamp),
            ..Join::default()
        };
        for message in [frame("login", login), frame("join", join)] {
            let sent = socket.send(message).await;
            sent.map_err(|error| unavailable(error.to_string()))?;
        }
        while let Some(Ok(message)) = socket.next().await {
            let frame: Frame<Value> = match message {
                Message::Text(text) => serde_json::from_str(&text).unwrap_or_default(),
                _ => continue,
            };
            match frame.r#type.as_str() {
                "joined" => {
                    let RoomState { epoch, recovered, .. } = api::read(&frame.data);
                    self.has_gap |= self.last_sequence.is_some() && recovered == Some(false);
                    if self.epoch.as_ref() != Some(&epoch) || recovered == Some(false) {
                        // Treat all following messages as new, because a recreated room of the same name restarts its
                        // numbering.
                        self.last_sequence = None;
                    }
                    self.epoch = Some(epoch);
                    self.socket = Some(socket);
                    self.is_pinged = false;
                    return Ok(());
                }
                "error" => {
                    let error = api::read(&frame.data);
                    check_transient(&error)?;
                    let message = error.message;
                    return Err(Error::Unavailable(format!("{address} responded: {message}")));
                }
                "elsewhere" => break,
                _ => {}
            }
        }
        Err(unavailable("the connection was closed".to_owned()))
    }
}

fn frame(kind: &str, data: impl api::Serialize) -> Message {
    Message::text(api::to_json(&FlatFrame { r#type: kind, data }))
}

/// Returns an error unless another attempt may succeed.
fn check_transient(error: &FrameError) -> Result<(), Error> {
    if TRANSIENT_ERRORS.contains(&error.code.as_str()) {
        return Ok(());
    }
    Err(Error::refused(error.status.max(400), &error.code, error.message.clone()))
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use tokio::{
        io::{AsyncReadExt, AsyncWriteExt},
        net::TcpListener,
    };

    use super::Chat;
    use crate::Cluster;

    #[tokio::test]
    async fn a_node_of_another_system_is_recognised_at_once() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let serving = async {
            let (mut stream, _) = listener.accept().await.unwrap();
            let _ = stream.read(&mut [0; 4096]).await;
            stream.write_all(b"HTTP/1.1 200 OK\r\ncontent-length: 2\r\n\r\n{}").await.unwrap();
        };
        let cluster = Cluster::new(vec![address]);
        let (joined, ()) = tokio::join!(Chat::join(&cluster, "ann", "general"), serving);
        assert!(joined.unwrap_err().is("no_such_route"));
    }

    #[tokio::test]
    async fn a_chat_that_does_not_run_is_told_apart_from_one_that_refuses_clients() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let cluster = Cluster::new(vec![address]).with_timeout(Duration::from_millis(300));
        let join = async || Chat::join(&cluster, "ann", "general").await.unwrap_err();
        let closing = tokio::spawn(async move { while listener.accept().await.is_ok() {} });
        let error = join().await;
        assert!(!error.is_unreachable(), "{error}");
        closing.abort();
        assert!(closing.await.is_err());
        let error = join().await;
        assert!(error.is_unreachable(), "{error}");
    }
}
