//! Handles the messages that a client sends.

use api::{
    Field, Input, Serialize,
    chat::{
        Ack, Edit, FrameType, InRoom, InSession, Join, Left, Login, Post, Recipient, Register,
        RoomPresence, RoomState, Seen, SetPresence, Typing,
    },
};
use bytes::Bytes;
use chat::{
    MessageKind, PresenceStatus, Role, RoomDetails,
    names::{casefold, direct_room_users},
};
use framework::{
    error::ApiError,
    fingerprint::{fingerprint_of, with_fingerprint},
    outcome,
};
use kernel::{ClientId, Session};
use serde_json::{Map, Value};
use tokio::time::{Duration, Instant};
use xxhash_rust::xxh3::xxh3_128;

use super::{Client, Disconnected, MESSAGE_TYPES};
use system_access::chat::{
    ChatClient, Draft, NickRequest, Receipt, ResumeFrom, epoch_id, message_id, room_name_for, text,
};

/// The room that is meant if a message names none.
const DEFAULT_ROOM: &str = "general";

/// How long a chosen nickname stays reserved after its client disconnects, in milliseconds: a day.
const NICK_HOLD_MS: u64 = 86_400_000;

/// The minimum time between two forwarded typing notifications.
const TYPING_INTERVAL: Duration = Duration::from_secs(3);

/// The type and the data of the response, if there is one.
pub(super) type RequestResult = Result<Option<(&'static str, Value)>, ApiError>;

/// A field of a message, either at the top level or inside its data; `None` if the field is null.
pub(super) fn field<'a>(message: &'a Value, name: &str) -> Option<&'a Value> {
    let value = message.get(name).or_else(|| message.get("data")?.get(name));
    value.filter(|value| !value.is_null())
}

pub(super) fn field_error(name: &str, what: &str) -> ApiError {
    ApiError::bad_request("bad_field", format!("The field {name:?} must be {what}."))
}

/// Reads the message's fields that `T` declares.
pub(super) fn read<T: Input>(message: &Value) -> Result<T, ApiError> {
    let present = |Field { name, .. }: &Field| Some((name.clone(), field(message, name)?.clone()));
    let object = T::fields().iter().filter_map(present).collect();
    T::from_object(object).map_err(|wrong| invalid_field(message, wrong))
}

fn invalid_field(message: &Value, wrong: &Field) -> ApiError {
    let presence = if field(message, &wrong.name).is_none() { "present, and " } else { "" };
    let expected =
        if wrong.schema["type"] == "integer" { "a whole number".into() } else { wrong.expected() };
    field_error(&wrong.name, &format!("{presence}{expected}"))
}

/// A response of this type.
pub(super) fn reply(kind: &'static str, data: impl Serialize) -> RequestResult {
    Ok(Some((kind, to_value(data))))
}

pub(super) fn to_value(data: impl Serialize) -> Value {
    serde_json::to_value(data).expect("the keys of all maps are texts")
}

/// The data of a response, with the field `ref` of its request.
pub(super) fn with_reference(mut data: Value, request: &Value) -> Value {
    if let Some(reference) = field(request, "ref") {
        data["ref"] = reference.clone();
    }
    data
}

/// An object's fields as texts. Numbers and booleans become their JSON text.
fn text_pairs(object: Option<Map<String, Value>>) -> Vec<(Bytes, Bytes)> {
    let pair = |(name, value): (String, Value)| {
        let value = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
        (Bytes::from(name), Bytes::from(value))
    };
    object.into_iter().flatten().map(pair).collect()
}

/// The fingerprint with which messages that carry the same serial are compared. It uses the room's name as the client
/// wrote it, because the internal name of a direct conversation changes with the users' nicknames.
fn fingerprint(room: &str, draft: &Draft) -> u64 {
    let Draft { kind, text: content, reply_to, fields } = draft;
    let kind = match kind {
        MessageKind::Notice => "notice",
        MessageKind::Action => "action",
        _ => "message",
    };
    let mut parts = vec![room.to_owned(), kind.to_owned(), text(content)];
    parts.push(reply_to.to_string());
    parts.extend(fields.iter().flat_map(|(name, value)| [text(name), text(value)]));
    fingerprint_of(&parts, b"")
}

/// The text of a message, with Unix line endings.
fn message_text(text: &str) -> Bytes {
    Bytes::from(text.replace("\r\n", "\n"))
}

/// A room as JSON, as the client's user sees it.
pub(super) fn room_json(chat: &ChatClient, details: &RoomDetails) -> RoomState {
    RoomState {
        room: room_name_for(&details.room, &chat.user),
        epoch: epoch_id(chat.server.cluster, details.epoch),
        sequence: details.last,
        first: details.first,
        topic: text(&details.topic),
        owner: (!details.owner.is_empty()).then(|| text(&details.owner)),
        private: details.is_private,
        keep_lines: details.keep_lines.into(),
        keep_ms: details.keep_ms,
        role: role_name(details.role).into(),
        seen: details.last_read,
        ..RoomState::default()
    }
}

const fn role_name(role: Role) -> &'static str {
    match role {
        Role::Banned => "banned",
        Role::Guest => "guest",
        Role::Member => "member",
        Role::Operator => "operator",
        Role::Owner => "owner",
    }
}

impl Client {
    /// Handles one message and sends the response.
    pub(super) async fn handle_message(&mut self, message: &str) -> Result<(), Disconnected> {
        self.chat.client_info.throttle().await;
        let message: Value = match serde_json::from_str(message) {
            Ok(message @ Value::Object(_)) => message,
            Ok(_) => {
                return self
                    .send_error(
                        &ApiError::bad_request("not_json", "The message is not a JSON object."),
                        &Value::Null,
                    )
                    .await;
            }
            Err(error) => {
                let error = ApiError::bad_request(
                    "not_json",
                    format!("The message is not valid JSON: {error}."),
                );
                return self.send_error(&error, &Value::Null).await;
            }
        };
        match self.respond(&message).await {
            Ok(None) => Ok(()),
            Ok(Some((kind, data))) => self.send_json(kind, with_reference(data, &message)).await,
            Err(_) if self.close_frame.is_some() => Err(Disconnected),
            Err(error) => self.send_error(&error, &message).await,
        }
    }

    async fn respond(&mut self, message: &Value) -> RequestResult {
        let kind = &*read::<FrameType>(message)?.r#type;
        if !MESSAGE_TYPES.contains(&kind) {
            let message = format!("There is no message type {kind:?}.");
            return Err(ApiError::bad_request("bad_type", message));
        }
        if !matches!(kind, "ping" | "heartbeat" | "pong" | "ack") {
            self.chat.learn_format().await?;
        }
        match kind {
            "login" => self.login(message).await,
            "register" => {
                self.chat.register(read::<Register>(message)?.password).await?;
                self.confirm_login().await
            }
            "join" | "subscribe" => self.join(message).await,
            "leave" | "unsubscribe" => {
                let room = self.room_field(message)?;
                self.chat.subscription.leave_room(&room);
                self.filters.remove(&room);
                reply("left", Left { room: room_name_for(&room, &self.chat.user), reason: None })
            }
            "message" | "publish" => {
                let room = self.room_field(message)?;
                self.post_message(message, &room).await
            }
            "private" => {
                let room = self.chat.parse_room(&format!("@{}", read::<Recipient>(message)?.to));
                self.post_message(message, &room).await
            }
            "edit" | "delete" => self.edit_message(message, kind == "delete").await,
            "typing" => self.typing(message),
            "presence" => self.presence(message).await,
            "history" | "get_history" => self.history(message).await,
            "seen" => {
                let Seen { sequence } = read(message)?;
                let room = self.room_field(message)?;
                if self.chat.subscription.has_joined(&room) && self.chat.subscription.has_password()
                {
                    self.chat.service.record_last_read(&room, &self.chat.user, sequence);
                }
                Ok(None)
            }
            "search" => self.search(message).await,
            "rooms" => self.rooms(message).await,
            "partners" => self.partners(message).await,
            "bans" => self.bans(message).await,
            "ping" => reply("pong", Map::new()),
            // These messages only show that the client is alive.
            "heartbeat" | "pong" | "ack" => Ok(None),
            kind => self.change_room(kind, message).await,
        }
    }

    pub(super) fn room_field(&self, message: &Value) -> Result<Bytes, ApiError> {
        Ok(self.chat.parse_room(read::<InRoom>(message)?.room.as_deref().unwrap_or(DEFAULT_ROOM)))
    }

    async fn confirm_login(&mut self) -> RequestResult {
        let token = self.chat.new_token().await?;
        self.send_connected(token).await?;
        Ok(None)
    }

    async fn login(&mut self, message: &Value) -> RequestResult {
        let Login { client, session, user, password, token } = read(message)?;
        if let Some(secret) = client.filter(|secret| !secret.is_empty()) {
            self.client_secret = secret;
        }
        if let Some(session) = session.filter(|session| !session.is_empty()) {
            self.client_session = session;
            self.connection_sessions = None;
        }
        let request = NickRequest {
            name: user.into(),
            secret: Some(self.client_secret.clone()),
            password,
            token,
            may_share: true,
            hold_ms: NICK_HOLD_MS,
        };
        self.claim_nick(request).await?;
        self.confirm_login().await
    }

    async fn claim_nick(&mut self, request: NickRequest) -> Result<(), ApiError> {
        for room in self.chat.claim_nick(request).await? {
            self.remove_from_room(&room, "banned").await?;
        }
        Ok(())
    }

    /// Sends the response, then the presence list, then the recent messages. New events follow after that.
    async fn join(&mut self, message: &Value) -> RequestResult {
        let Join { username, user_id, filter, epoch, since, since_timestamp, key, .. } =
            read(message)?;
        // In the course's first chapters a client names itself when it joins.
        if let Some(name) = username.or(user_id) {
            let request = NickRequest {
                name: name.clone().into(),
                secret: Some(self.client_secret.clone()),
                may_share: true,
                hold_ms: NICK_HOLD_MS,
                ..NickRequest::default()
            };
            if !name.as_bytes().eq_ignore_ascii_case(&self.chat.user) {
                self.claim_nick(request).await?;
            }
        }
        let room = self.room_field(message)?;
        let filter = text_pairs(filter);
        let resume_from = match since {
            Some(number) => ResumeFrom::Message { epoch, number, time_ms: since_timestamp },
            None => ResumeFrom::Recent,
        };
        let is_resuming = matches!(resume_from, ResumeFrom::Message { .. });
        let joined = self.chat.enter_room(&room, resume_from, key.as_deref()).await?;
        if filter.is_empty() {
            self.filters.remove(&room);
        } else {
            self.filters.insert(room.clone(), filter);
        }
        let mut data = room_json(&self.chat, &joined.details);
        data.recovered = Some(is_resuming && joined.is_complete);
        data.r#ref = field(message, "ref").cloned();
        self.send_json("joined", data).await?;
        if direct_room_users(&room).is_none() {
            self.send_presence(&room).await?;
        }
        self.send_history(&room).await?;
        Ok(None)
    }

    async fn post_message(&mut self, message: &Value, room: &Bytes) -> RequestResult {
        self.check_rate()?;
        let Post { serial, kind, content, reply_to, fields, .. } = read(message)?;
        let kind = match kind.as_deref() {
            None | Some("message") => MessageKind::Message,
            Some("notice") => MessageKind::Notice,
            Some("action") => MessageKind::Action,
            Some(_) => return Err(field_error("kind", "message, notice or action")),
        };
        let draft = Draft {
            kind,
            text: message_text(&content),
            reply_to: reply_to.unwrap_or_default(),
            fields: text_pairs(fields),
        };
        let session = self.idempotency_key(message, serial, |user| {
            fingerprint(&room_name_for(room, user), &draft)
        })?;
        let posted = self.chat.post(room, draft, session).await?;
        self.typing.remove(room);
        self.acknowledge(message, serial, room, posted)
    }

    async fn edit_message(&mut self, message: &Value, is_deletion: bool) -> RequestResult {
        let Edit { serial, sequence: number, content } = read(message)?;
        self.check_rate()?;
        let room = self.room_field(message)?;
        let text = message_text(content.as_deref().unwrap_or_default());
        if is_deletion && content.is_some() || !is_deletion && text.is_empty() {
            return Err(field_error(
                "content",
                "a non-empty string. To delete the message, send \"delete\"",
            ));
        }
        let session = self.idempotency_key(message, serial, |user| {
            let room = room_name_for(&room, user);
            fingerprint_of(&["edit".to_owned(), room, number.to_string()], &text)
        })?;
        let edited = self.chat.edit(&room, number, text, session).await?;
        self.acknowledge(message, serial, &room, edited)
    }

    fn check_rate(&mut self) -> Result<(), ApiError> {
        if self.chat.rate_limit().is_some() {
            let message = "You are posting more than ten messages a second. Wait a moment.";
            return Err(ApiError::bad_request("too_fast", message));
        }
        Ok(())
    }

    /// The idempotency key that identifies a retried message, if the message has a serial.
    fn idempotency_key(
        &mut self,
        message: &Value,
        serial: Option<u64>,
        fingerprint: impl FnOnce(&Bytes) -> u64,
    ) -> Result<Option<Session>, ApiError> {
        let Some(serial) = serial else {
            return Ok(None);
        };
        let InSession { session } = read(message)?;
        let named_session = session.as_ref().filter(|name| !name.is_empty());
        let session = named_session.unwrap_or(&self.client_session);
        // Nodes of earlier versions support only long session names, and must derive the same key for a retried
        // message.
        let name = if self.chat.require_edits().is_err() && session.len() >= 16 {
            format!("says {session}")
        } else {
            let user = text(&casefold(&self.chat.user));
            // The length prefixes make the concatenation unambiguous.
            let user_bytes = user.len();
            let client_bytes = self.client_secret.len();
            format!("{user_bytes} {client_bytes} {user}{}{session}", self.client_secret)
        };
        let mut session = Session::new(ClientId(xxh3_128(name.as_bytes())), serial);
        if let (None, Some(sessions)) = (named_session, &mut self.connection_sessions) {
            session = sessions.replace(session).map_err(outcome::write_error)?;
        }
        Ok(Some(with_fingerprint(&self.chat.server, session, || fingerprint(&self.chat.user))))
    }

    fn acknowledge(
        &self,
        message: &Value,
        serial: Option<u64>,
        room: &Bytes,
        receipt: Receipt,
    ) -> RequestResult {
        let Receipt { epoch, number: sequence, time_ms } = receipt;
        if serial.is_none() && field(message, "ref").is_none() {
            return Ok(None);
        }
        let room = room_name_for(room, &self.chat.user);
        let id = message_id(self.chat.server.cluster, epoch, sequence);
        reply("ack", Ack { room, serial, id, sequence, timestamp: time_ms })
    }

    /// Clients send typing notifications often; only some are passed on.
    fn typing(&mut self, message: &Value) -> RequestResult {
        let room = self.room_field(message)?;
        let is_typing = read::<Typing>(message)?.is_typing.unwrap_or(true);
        let must_report = match self.typing.get(&room) {
            Some(reported_at) => !is_typing || reported_at.elapsed() >= TYPING_INTERVAL,
            None => is_typing,
        };
        if must_report && self.chat.subscription.has_joined(&room) {
            self.chat.service.record_typing(&room, &self.chat.user, is_typing);
            if is_typing {
                self.typing.insert(room, Instant::now());
            } else {
                self.typing.remove(&room);
            }
        }
        Ok(None)
    }

    async fn presence(&mut self, message: &Value) -> RequestResult {
        match read::<SetPresence>(message)?.status.as_deref() {
            Some("online") => self.chat.subscription.set_status(PresenceStatus::Online),
            Some("away") => self.chat.subscription.set_status(PresenceStatus::Away),
            Some(_) => return Err(field_error("status", "online or away")),
            None => {
                let room = self.room_field(message)?;
                self.chat.check_secrecy(&room).await?;
                self.chat.room_details(&room).await?;
                if self.chat.is_hidden(&room).await? {
                    let data = RoomPresence { room: text(&room), users: vec![], whole: true };
                    return reply("presence", data);
                }
                self.send_presence(&room).await?;
            }
        }
        Ok(None)
    }
}
