//! The chat as JSON over WebSocket. `docs/reference/websocket.md` describes all messages, and a test compares it with
//! this module.

mod lists;
mod requests;
mod settings;

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use api::chat::{
    Connected, Elsewhere, Frame, FrameError, Left, Messages, RoomMember, RoomName, RoomPresence,
    UserTyping,
};
use api::{Serialize, to_json};
use bytes::Bytes;
use chat::{ChatMessage, MessageStep, Page, PresenceStatus, names::direct_room_users};
use chat_service::{Disconnect, RoomEvent, SubscriptionEvent};
use framework::{
    ClientInfo,
    error::ApiError,
    memory::MemoryPermit,
    server::wait_for_stop,
    websocket::{WebSocket, close, feed_text, frame_for, send_text},
};
use futures_util::{SinkExt, StreamExt};
use serde_json::{Value, json};
use service::ConnectionSessions;
use system_access::chat::ChatServer;
use system_access::chat::{
    CatchUp, ChatClient, Unread, epoch_id, room_name_for, text, unpack_fields,
};
use tokio::{
    sync::watch,
    time::{Instant, interval_at},
};
use tokio_tungstenite::tungstenite::{
    Message, Utf8Bytes,
    protocol::{CloseFrame, frame::coding::CloseCode},
};

use crate::json::message_json;

/// The message types that clients may send.
pub const MESSAGE_TYPES: &[&str] = &[
    "ack",
    "ban",
    "bans",
    "clear",
    "delete",
    "edit",
    "get_history",
    "give_up",
    "heartbeat",
    "history",
    "join",
    "kick",
    "leave",
    "login",
    "message",
    "partners",
    "ping",
    "pong",
    "presence",
    "private",
    "publish",
    "register",
    "role",
    "rooms",
    "search",
    "seen",
    "settings",
    "subscribe",
    "topic",
    "typing",
    "unban",
    "unsubscribe",
];

/// How often a heartbeat is sent. A client that is silent for twice as long is disconnected.
const HEARTBEAT_INTERVAL: Duration = Duration::from_secs(30);

/// The close code that tells a client to reconnect to another node.
const RECONNECT_CODE: CloseCode = CloseCode::Library(4000);

/// Clients that are sent to another node reconnect at random moments within this time.
const RECONNECT_DELAY_MS_MAX: u64 = 2000;

/// The connection is closed.
struct Disconnected;

impl From<Disconnected> for ApiError {
    fn from(Disconnected: Disconnected) -> Self {
        Self::unavailable("gone", "The client has disconnected.")
    }
}

/// The fields, with their values, that a message must have to be sent to the client.
type FieldFilter = Vec<(Bytes, Bytes)>;

/// The next messages of a room, ready to be sent.
struct EncodedPage {
    frame: String,
    /// True if one of the messages says that the client was kicked.
    has_kick: bool,
}

/// A WebSocket client.
struct Client {
    chat: ChatClient,
    socket: WebSocket,
    /// The secret with which the client reclaims its nickname.
    client_secret: String,
    /// The session that scopes the client's serials (request numbers).
    client_session: String,
    /// The idempotency keys for the client's serials, until it names a session. No other connection could retry with
    /// these keys.
    connection_sessions: Option<ConnectionSessions>,
    filters: BTreeMap<Bytes, FieldFilter>,
    typing: BTreeMap<Bytes, Instant>,
    /// Why the node ends the connection.
    close_frame: Option<CloseFrame>,
}

/// Serves a client until it disconnects or the node stops.
pub(crate) async fn serve(
    server: Arc<ChatServer>,
    client_info: Arc<ClientInfo>,
    socket: WebSocket,
    stop: watch::Receiver<bool>,
) {
    let chat = ChatClient::connect(&server, &client_info).await;
    let [client_secret, client_session] =
        [(); 2].map(|()| format!("{:016x}{:016x}", host_io::random_u64(), host_io::random_u64()));
    let mut client = Client {
        chat,
        socket,
        client_secret,
        client_session,
        connection_sessions: Some(ConnectionSessions::new(server.system.sessions.clone())),
        filters: BTreeMap::new(),
        typing: BTreeMap::new(),
        close_frame: None,
    };
    let disconnect = client.run(stop).await;
    let Client { chat, mut socket, close_frame, .. } = client;
    tokio::join!(chat.subscription.disconnect(disconnect), close(&mut socket, close_frame));
}

impl Client {
    async fn run(&mut self, mut stop: watch::Receiver<bool>) -> Disconnect {
        let mut heartbeat = interval_at(Instant::now() + HEARTBEAT_INTERVAL, HEARTBEAT_INTERVAL);
        let mut last_received_at = Instant::now();
        let server = Arc::clone(&self.chat.server);
        if self.send_connected(None).await.is_err() {
            return Disconnect::Lost;
        }
        loop {
            // Large futures are boxed, so that idle connections need little memory.
            let done = tokio::select! {
                message = self.socket.next() => {
                    last_received_at = Instant::now();
                    match message {
                        Some(Ok(Message::Text(text))) => Box::pin(self.handle_message(&text)).await,
                        Some(Ok(Message::Close(_))) => return Disconnect::Closed,
                        Some(Ok(Message::Binary(_))) => {
                            let error = ApiError::bad_request("not_json", "Send text frames, not binary ones.");
                            Box::pin(self.send_error(&error, &Value::Null)).await
                        }
                        Some(Ok(_)) => Ok(()),
                        Some(Err(error)) => {
                            self.close_frame = frame_for(&error);
                            return Disconnect::Lost;
                        }
                        None => return Disconnect::Lost,
                    }
                }
                event = self.chat.subscription.next() => Box::pin(self.forward_events(event)).await,
                _ = heartbeat.tick() => {
                    if last_received_at.elapsed() > 2 * HEARTBEAT_INTERVAL {
                        self.set_close_frame(CloseCode::Policy, "no heartbeat");
                        return Disconnect::Lost;
                    }
                    Box::pin(self.send_heartbeat()).await
                }
                _ = server.wait_for_dismissal() => {
                    let why = "This node has lost contact with the cluster or has fallen behind. Your messages would \
                               not be delivered.";
                    Box::pin(self.redirect(why)).await;
                    return Disconnect::Lost;
                }
                () = wait_for_stop(&mut stop) => {
                    Box::pin(self.redirect("This node is stopping.")).await;
                    return Disconnect::Lost;
                }
            };
            if done.is_err() {
                return Disconnect::Lost;
            }
        }
    }

    async fn send(&mut self, message: Utf8Bytes) -> Result<(), Disconnected> {
        send_text(&mut self.socket, message).await.map_err(|_| Disconnected)
    }

    async fn send_json(&mut self, kind: &str, data: impl Serialize) -> Result<(), Disconnected> {
        self.send(to_json(&Frame { r#type: kind.into(), data }).into()).await
    }

    /// Sends a message that may be long, and keeps its share of the memory until the client has received it.
    async fn send_long(
        &mut self,
        message: String,
        _share: MemoryPermit,
    ) -> Result<(), Disconnected> {
        self.send(message.into()).await
    }

    /// Tells the client its nickname, and the addresses of the other nodes.
    async fn send_connected(&mut self, token: Option<String>) -> Result<(), Disconnected> {
        let status = self.chat.server.node.status();
        let members = status.membership.members.values();
        let data = Connected {
            client_id: self.client_secret.clone(),
            user: text(&self.chat.user),
            account: self.chat.subscription.has_password(),
            node: self.chat.server.name.clone(),
            nodes: members.map(|member| member.client_address.clone()).collect(),
            token,
        };
        self.send_json("connected", data).await
    }

    async fn send_heartbeat(&mut self) -> Result<(), Disconnected> {
        self.socket.feed(Message::Ping(Bytes::new())).await.map_err(|_| Disconnected)?;
        self.send(Utf8Bytes::from_static(r#"{"type":"heartbeat"}"#)).await
    }

    /// Redirects the client to another node. Each client gets a different random delay, so that a node's clients do not
    /// all reconnect at once.
    async fn redirect(&mut self, why: &str) {
        let wait_ms = host_io::random_u64() % RECONNECT_DELAY_MS_MAX;
        let _ = self.send_json("elsewhere", Elsewhere { message: why.into(), wait_ms }).await;
        self.set_close_frame(RECONNECT_CODE, "elsewhere");
    }

    fn set_close_frame(&mut self, code: CloseCode, reason: &'static str) {
        self.close_frame = Some(CloseFrame { code, reason: reason.into() });
    }

    async fn send_error(&mut self, error: &ApiError, request: &Value) -> Result<(), Disconnected> {
        let [r#ref, serial, room] =
            ["ref", "serial", "room"].map(|name| requests::field(request, name).cloned());
        let code = error.code().into();
        let message = error.message().into();
        let data =
            FrameError { code, message, status: error.status().as_u16(), r#ref, serial, room };
        self.send_json("error", data).await
    }

    /// Sends this event to the client, followed by all other events that are queued by then.
    async fn forward_events(&mut self, event: SubscriptionEvent) -> Result<(), Disconnected> {
        let mut next = Some(event);
        while let Some(event) = next {
            match event {
                SubscriptionEvent::Events(batch) => {
                    for event in batch.iter() {
                        self.forward_event(event).await?;
                    }
                }
                SubscriptionEvent::Lagged => self.catch_up().await?,
                SubscriptionEvent::PasswordChanged => {
                    if let Err(error) = self.chat.recheck_password().await {
                        self.send_error(&error, &Value::Null).await?;
                        self.set_close_frame(CloseCode::Policy, "the password has changed");
                        return Err(Disconnected);
                    }
                }
            }
            next = self.chat.subscription.try_next();
        }
        self.socket.flush().await.map_err(|_| Disconnected)
    }

    async fn forward_event(&mut self, event: &RoomEvent) -> Result<(), Disconnected> {
        let room = event.room();
        match event {
            RoomEvent::Message { epoch, number, message, encoded, .. } => {
                match self.chat.subscription.advance_cursor(room, *epoch, *number) {
                    MessageStep::Duplicate => Ok(()),
                    MessageStep::MissingBefore => self.read_missed(room).await,
                    MessageStep::Show if !self.matches_filter(room, message) => Ok(()),
                    MessageStep::Show => {
                        let may_receive = self.chat.may_receive(room, message).await;
                        if !may_receive.map_err(|_| Disconnected)? {
                            return Ok(());
                        }
                        let cluster = self.chat.server.cluster;
                        let encode = || {
                            let data = message_json(
                                cluster,
                                room,
                                *epoch,
                                *number,
                                message,
                                &self.chat.user,
                            );
                            Utf8Bytes::from(to_json(&Frame { r#type: "message".into(), data }))
                        };
                        // The users of a direct conversation see different room names.
                        let frame = if direct_room_users(room).is_some() {
                            encode()
                        } else {
                            let json = encoded.json.get_or_init(|| encode().into()).clone();
                            json.try_into().expect("JSON is UTF-8")
                        };
                        feed_text(&mut self.socket, frame).await.map_err(|_| Disconnected)?;
                        if message.kicks(&self.chat.user) {
                            self.remove_from_room(room, "kicked").await
                        } else {
                            Ok(())
                        }
                    }
                }
            }
            RoomEvent::Opened { room } => {
                self.send_json("opened", RoomName { room: text(room) }).await
            }
            // The event was already queued when the client left the room.
            _ if !self.chat.subscription.receives(room) => Ok(()),
            RoomEvent::Presence { users, .. } => {
                let users = users
                    .iter()
                    .map(|(user, status, since_ms)| user_json(user, *status, *since_ms))
                    .collect();
                self.send_json("presence", RoomPresence { room: text(room), users, whole: false })
                    .await
            }
            RoomEvent::Typing { user, is_typing, .. }
                if !user.eq_ignore_ascii_case(&self.chat.user) =>
            {
                let room = room_name_for(room, &self.chat.user);
                let data = UserTyping { room, user: text(user), is_typing: *is_typing };
                self.send_json("typing", data).await
            }
            // Browsers do not need these events: they get what they display from other events.
            RoomEvent::Typing { .. } | RoomEvent::Action { .. } => Ok(()),
            RoomEvent::SettingsChanged { .. } => self.refresh_room(room).await,
        }
    }

    fn matches_filter(&self, room: &Bytes, message: &ChatMessage) -> bool {
        let filter = self.filters.get(room).map_or(&[][..], Vec::as_slice);
        filter.iter().all(|(name, value)| {
            unpack_fields(&message.fields).iter().any(|field| (&field.0, &field.1) == (name, value))
                || name == "user" && value.eq_ignore_ascii_case(&message.user)
        })
    }

    /// Like [`Client::send_history`], but leaves the room if the client was kicked meanwhile.
    async fn read_missed(&mut self, room: &Bytes) -> Result<(), Disconnected> {
        if self.send_history(room).await? {
            self.remove_from_room(room, "kicked").await
        } else {
            Ok(())
        }
    }

    /// Sends the next messages of a room until none is missing. Returns true if one of them says that the client was
    /// kicked.
    async fn send_history(&mut self, room: &Bytes) -> Result<bool, Disconnected> {
        let mut was_kicked = false;
        let mut catch_up = CatchUp::default();
        loop {
            let encode = |page| self.encode_page(room, &page);
            match self.chat.read_unread(room, &mut catch_up, encode).await {
                Ok(Unread { page, next, share }) => {
                    self.chat.subscription.move_cursor(room, next);
                    let Some(EncodedPage { frame, has_kick }) = page else { return Ok(was_kicked) };
                    was_kicked |= has_kick;
                    self.send_long(frame, share).await?;
                }
                // The ban came after the client had joined, and its event is still in the queue.
                Err(error) if error.code() == "banned" => {
                    self.remove_from_room(room, "banned").await?;
                    return Ok(false);
                }
                Err(error) => {
                    self.send_error(&error, &json!(RoomName { room: text(room) })).await?;
                    return Ok(false);
                }
            }
        }
    }

    /// Encodes a page unless it is empty. Also returns the size of the encoding.
    fn encode_page(&self, room: &Bytes, page: &Page) -> (Option<EncodedPage>, usize) {
        if page.messages.is_empty() {
            return (None, 0);
        }
        let cluster = self.chat.server.cluster;
        let user = &self.chat.user;
        let selected =
            page.messages.iter().filter(|(_, message)| self.matches_filter(room, message));
        let messages = selected
            .map(|(number, message)| {
                message_json(cluster, room, page.epoch, *number, message, user)
            })
            .collect();
        let room = room_name_for(room, user);
        let epoch = epoch_id(cluster, page.epoch);
        let data = Messages { room, epoch, first: page.first, last: page.last, messages };
        let (frame, bytes) = encode_long("history", data);
        let has_kick = page.messages.iter().any(|(_, message)| message.kicks(user));
        (Some(EncodedPage { frame, has_kick }), bytes)
    }

    /// Sends what the client missed while its queue was full: the messages of each room, and who is there now.
    async fn catch_up(&mut self) -> Result<(), Disconnected> {
        for room in self.chat.subscription.rooms_to_catch_up() {
            let is_open = direct_room_users(&room).is_none();
            if is_open {
                // The client may have lost access to the room meanwhile.
                self.refresh_room(&room).await?;
            }
            self.read_missed(&room).await?;
            if is_open && self.chat.subscription.has_joined(&room) {
                self.send_presence(&room).await?;
            }
        }
        Ok(())
    }

    /// Sends the room's new settings, or tells the client that it is no longer allowed in the room.
    async fn refresh_room(&mut self, room: &Bytes) -> Result<(), Disconnected> {
        match self.chat.local_room_details(room).await {
            Ok(details) => {
                let data = requests::room_json(&self.chat, &details);
                self.send_json("settings", data).await
            }
            Err(error) if matches!(error.code(), "banned" | "private" | "key") => {
                self.remove_from_room(room, "banned").await
            }
            Err(error) if error.code() == "not_found" => Ok(()),
            // Without the settings it is unknown whether the client may go on reading. It has to reconnect and join
            // again.
            Err(_) => {
                self.set_close_frame(RECONNECT_CODE, "elsewhere");
                Err(Disconnected)
            }
        }
    }

    async fn remove_from_room(&mut self, room: &Bytes, why: &str) -> Result<(), Disconnected> {
        self.chat.leave_as_removed(room);
        self.send_json("left", Left { room: text(room), reason: Some(why.into()) }).await
    }
}

/// Encodes a message that may be long. Also returns how much memory it takes.
fn encode_long(kind: &str, data: impl Serialize) -> (String, usize) {
    let mut message = to_json(&Frame { r#type: kind.into(), data });
    message.shrink_to_fit();
    let bytes = message.len();
    (message, bytes)
}

/// A user in a presence list.
pub(crate) fn user_json(user: &Bytes, status: Option<PresenceStatus>, since_ms: u64) -> RoomMember {
    let status = match status {
        Some(PresenceStatus::Online) => "online",
        Some(PresenceStatus::Away) => "away",
        None => "offline",
    };
    RoomMember { user: text(user), status: status.into(), last_seen: since_ms }
}
