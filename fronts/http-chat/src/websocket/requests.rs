//! Handles the messages that a client sends.

use api::chat::{Ack, RoomPresence, RoomState};
use bytes::Bytes;
use chat::{
    MessageKind, PresenceStatus, Query, Response, Role, RoomDetails,
    names::{casefold, direct_room_users},
};
use front::{
    error::ApiError,
    fingerprint::{fingerprint_of, with_fingerprint},
};
use kernel::{ClientId, Session};
use serde_json::{Map, Value, json};
use tokio::time::{Duration, Instant};
use xxhash_rust::xxh3::xxh3_128;

use super::{Client, Disconnected, MESSAGE_TYPES, user_json};
use bindings::chat::{
    ChatSession, NickRequest, ResumeFrom, epoch_id, message_id, room_name_for, text,
};

/// The room that is meant if a message names none.
const DEFAULT_ROOM: &str = "general";

/// How long a chosen nickname stays reserved after its client disconnects, in milliseconds: a day.
const NICK_HOLD_MS: u64 = 86_400_000;

/// How often a typing notification is passed on at most.
const TYPING_INTERVAL: Duration = Duration::from_secs(3);

/// The type and the data of the response, if there is one.
pub(super) type RequestResult = Result<Option<(&'static str, Value)>, ApiError>;

/// A field of a message, beside its type or in its data; nothing if it is null.
pub(super) fn field<'a>(message: &'a Value, name: &str) -> Option<&'a Value> {
    let value = message.get(name).or_else(|| message.get("data")?.get(name));
    value.filter(|value| !value.is_null())
}

pub(super) fn field_error(name: &str, what: &str) -> ApiError {
    ApiError::bad_request("bad_field", format!("The field {name:?} must be {what}."))
}

pub(super) fn optional_text<'a>(
    message: &'a Value,
    name: &str,
) -> Result<Option<&'a str>, ApiError> {
    field(message, name)
        .map(|value| value.as_str().ok_or_else(|| field_error(name, "a text")))
        .transpose()
}

pub(super) fn required_text<'a>(message: &'a Value, name: &str) -> Result<&'a str, ApiError> {
    optional_text(message, name)?.ok_or_else(|| field_error(name, "present, and a text"))
}

pub(super) fn optional_number(message: &Value, name: &str) -> Result<Option<u64>, ApiError> {
    let parse = |value: &Value| value.as_u64().ok_or_else(|| field_error(name, "a whole number"));
    field(message, name).map(parse).transpose()
}

pub(super) fn optional_flag(message: &Value, name: &str) -> Result<Option<bool>, ApiError> {
    let parse = |value: &Value| value.as_bool().ok_or_else(|| field_error(name, "true or false"));
    field(message, name).map(parse).transpose()
}

/// An object's fields as texts. Numbers and booleans become their JSON text.
fn text_pairs(message: &Value, name: &str) -> Result<Vec<(Bytes, Bytes)>, ApiError> {
    let Some(value) = field(message, name) else {
        return Ok(Vec::new());
    };
    let object: &Map<String, Value> =
        value.as_object().ok_or_else(|| field_error(name, "an object"))?;
    let pair = |(name, value): (&String, &Value)| {
        let value = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
        (Bytes::from(name.clone()), Bytes::from(value))
    };
    Ok(object.iter().map(pair).collect())
}

/// The fingerprint of a message, by which a repeated serial is compared. It uses the room's name as the client wrote
/// it, because the internal name of a direct conversation changes with the users' nicknames.
fn fingerprint(
    room: &str,
    (kind, content): &(MessageKind, Bytes),
    (reply_to, fields): &(u64, Vec<(Bytes, Bytes)>),
) -> u64 {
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

pub(super) fn bytes(text: &str) -> Bytes {
    Bytes::copy_from_slice(text.as_bytes())
}

/// The text of a message. Its lines end as on Unix.
fn message_text(text: &str) -> Bytes {
    Bytes::from(text.replace("\r\n", "\n"))
}

/// The name of a window or program of the client. An empty one counts as missing.
fn session_field(message: &Value) -> Result<Option<&str>, ApiError> {
    Ok(optional_text(message, "session")?.filter(|session| !session.is_empty()))
}

/// A room as JSON, as the session's user sees it.
pub(super) fn room_json(session: &ChatSession, details: &RoomDetails) -> RoomState {
    RoomState {
        room: room_name_for(&details.room, &session.user),
        epoch: epoch_id(session.front.cluster, details.epoch),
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
        self.session.client_info.throttle().await;
        let message: Value = match serde_json::from_str(message) {
            Ok(message @ Value::Object(_)) => message,
            Ok(_) => {
                return self
                    .send_error(
                        &ApiError::bad_request("not_json", "A message is a JSON object."),
                        &json!({}),
                    )
                    .await;
            }
            Err(error) => {
                let error = ApiError::bad_request(
                    "not_json",
                    format!("The message is not valid JSON: {error}."),
                );
                return self.send_error(&error, &json!({})).await;
            }
        };
        match self.respond(&message).await {
            Ok(None) => Ok(()),
            Ok(Some((kind, mut data))) => {
                if let Some(reference) = field(&message, "ref") {
                    data["ref"] = reference.clone();
                }
                self.send_json(kind, data).await
            }
            Err(error) => self.send_error(&error, &message).await,
        }
    }

    async fn respond(&mut self, message: &Value) -> RequestResult {
        let kind = required_text(message, "type")?;
        if !MESSAGE_TYPES.contains(&kind) {
            let message = format!("There is no message type {kind:?}.");
            return Err(ApiError::bad_request("bad_type", message));
        }
        if !matches!(kind, "ping" | "heartbeat" | "pong" | "ack") {
            self.session.learn_format().await?;
        }
        match kind {
            "login" => self.login(message).await,
            "register" => {
                self.session.register(required_text(message, "password")?.to_owned()).await?;
                self.confirm_login().await
            }
            "join" | "subscribe" => self.join(message).await,
            "leave" | "unsubscribe" => {
                let room = self.room_field(message)?;
                self.session.subscription.leave_room(&room);
                self.filters.remove(&room);
                Ok(Some(("left", json!({ "room": room_name_for(&room, &self.session.user) }))))
            }
            "message" | "publish" => {
                let room = self.room_field(message)?;
                self.post_message(message, &room).await
            }
            "private" => {
                let room = self.session.parse_room(&format!("@{}", required_text(message, "to")?));
                self.post_message(message, &room).await
            }
            "edit" => {
                self.edit_message(message, message_text(required_text(message, "content")?)).await
            }
            "delete" => self.edit_message(message, Bytes::new()).await,
            "typing" => self.typing(message),
            "presence" => self.presence(message).await,
            "history" | "get_history" => self.history(message).await,
            "seen" => {
                let sequence = optional_number(message, "sequence")?
                    .ok_or_else(|| field_error("sequence", "a whole number"))?;
                let room = self.room_field(message)?;
                if self.session.subscription.has_joined(&room)
                    && self.session.subscription.has_password()
                {
                    self.session.service.record_last_read(&room, &self.session.user, sequence);
                }
                Ok(None)
            }
            "search" => self.search(message).await,
            "rooms" => self.rooms(message).await,
            "partners" => self.partners().await,
            "bans" => self.bans(message).await,
            "ping" => Ok(Some(("pong", json!({})))),
            // These messages only show that the client is alive.
            "heartbeat" | "pong" | "ack" => Ok(None),
            kind => self.change_room(kind, message).await,
        }
    }

    pub(super) fn room_field(&self, message: &Value) -> Result<Bytes, ApiError> {
        Ok(self.session.parse_room(optional_text(message, "room")?.unwrap_or(DEFAULT_ROOM)))
    }

    async fn confirm_login(&mut self) -> RequestResult {
        let token = self.session.new_token().await?;
        self.send_connected(token).await?;
        Ok(None)
    }

    async fn login(&mut self, message: &Value) -> RequestResult {
        if let Some(secret) = optional_text(message, "client")?.filter(|secret| !secret.is_empty())
        {
            self.client_secret = secret.to_owned();
        }
        if let Some(session) = session_field(message)? {
            self.client_session = session.to_owned();
        }
        let owned_text = |name| Ok::<_, ApiError>(optional_text(message, name)?.map(str::to_owned));
        let request = NickRequest {
            name: bytes(required_text(message, "user")?),
            secret: Some(self.client_secret.clone()),
            password: owned_text("password")?,
            token: owned_text("token")?,
            may_share: true,
            hold_ms: NICK_HOLD_MS,
        };
        self.claim_nick(request).await?;
        self.confirm_login().await
    }

    async fn claim_nick(&mut self, request: NickRequest) -> Result<(), ApiError> {
        for room in self.session.claim_nick(request).await? {
            self.remove_from_room(&room, "banned").await?;
        }
        Ok(())
    }

    /// Sends the response, then the presence list, then the recent messages. New events follow after that.
    async fn join(&mut self, message: &Value) -> RequestResult {
        // In the course's first chapters a client names itself when it joins.
        if let Some(name) =
            optional_text(message, "username")?.or(optional_text(message, "userId")?)
        {
            let request = NickRequest {
                name: bytes(name),
                secret: Some(self.client_secret.clone()),
                may_share: true,
                hold_ms: NICK_HOLD_MS,
                ..NickRequest::default()
            };
            if !name.as_bytes().eq_ignore_ascii_case(&self.session.user) {
                self.claim_nick(request).await?;
            }
        }
        let room = self.room_field(message)?;
        let filter = text_pairs(message, "filter")?;
        let epoch = optional_text(message, "epoch")?.map(str::to_owned);
        let time_ms = optional_number(message, "sinceTimestamp")?;
        let resume_from = match optional_number(message, "since")? {
            Some(number) => ResumeFrom::Message { epoch, number, time_ms },
            None => ResumeFrom::Recent,
        };
        let is_resuming = matches!(resume_from, ResumeFrom::Message { .. });
        let key = optional_text(message, "key")?;
        let joined = self.session.enter_room(&room, resume_from, key).await?;
        if filter.is_empty() {
            self.filters.remove(&room);
        } else {
            self.filters.insert(room.clone(), filter);
        }
        let mut data = room_json(&self.session, &joined.details);
        data.recovered = Some(is_resuming && joined.is_complete);
        data.r#ref = field(message, "ref").cloned();
        self.send_json("joined", data).await?;
        if direct_room_users(&room).is_none() {
            self.send_presence(&room).await?;
        }
        self.send_history(&room).await?;
        Ok(None)
    }

    pub(super) async fn send_presence(&mut self, room: &Bytes) -> Result<(), Disconnected> {
        let query = Query::Users { room: room.clone(), user: self.session.user.clone() };
        let Ok(Response::Users(people)) = self.session.service.query_local(&query).await else {
            return Ok(());
        };
        let mut users: Vec<_> = people
            .iter()
            .map(|presence| user_json(&presence.user, Some(presence.status), presence.since_ms))
            .collect();
        // The client's own presence is reported a moment later.
        let own_nick = &self.session.user;
        if !people.iter().any(|presence| presence.user.eq_ignore_ascii_case(own_nick)) {
            users.push(user_json(
                own_nick,
                Some(self.session.subscription.status),
                host::wall_ms(),
            ));
        }
        self.send_json("presence", RoomPresence { room: text(room), users, whole: true }).await
    }

    async fn post_message(&mut self, message: &Value, room: &Bytes) -> RequestResult {
        self.check_rate()?;
        let kind = match optional_text(message, "kind")? {
            None | Some("message") => MessageKind::Message,
            Some("notice") => MessageKind::Notice,
            Some("action") => MessageKind::Action,
            Some(_) => return Err(field_error("kind", "message, notice or action")),
        };
        let content = (kind, message_text(required_text(message, "content")?));
        let details = (
            optional_number(message, "replyTo")?.unwrap_or_default(),
            text_pairs(message, "fields")?,
        );
        let session = self.idempotency_key(message, || {
            fingerprint(&room_name_for(room, &self.session.user), &content, &details)
        })?;
        let posted = self.session.post(room, content, details, session).await?;
        self.typing.remove(room);
        self.acknowledge(message, room, posted)
    }

    /// Edits a message, or deletes it if the text is empty.
    async fn edit_message(&mut self, message: &Value, text: Bytes) -> RequestResult {
        self.check_rate()?;
        let room = self.room_field(message)?;
        let number = optional_number(message, "sequence")?
            .ok_or_else(|| field_error("sequence", "a whole number"))?;
        if text.is_empty() && field(message, "content").is_some() {
            return Err(field_error("content", "a text. To delete the message, send \"delete\""));
        }
        let session = self.idempotency_key(message, || {
            let room = room_name_for(&room, &self.session.user);
            fingerprint_of(&["edit".to_owned(), room, number.to_string()], &text)
        })?;
        let edited = self.session.edit(&room, (number, text), session).await?;
        self.acknowledge(message, &room, edited)
    }

    fn check_rate(&mut self) -> Result<(), ApiError> {
        if self.session.rate_limit().is_some() {
            let message = "You are posting more than ten messages a second. Wait a moment.";
            return Err(ApiError::bad_request("too_fast", message));
        }
        Ok(())
    }

    /// The key by which a repeated message is recognised, if the message has a serial.
    fn idempotency_key(
        &self,
        message: &Value,
        fingerprint: impl FnOnce() -> u64,
    ) -> Result<Option<Session>, ApiError> {
        let Some(serial) = optional_number(message, "serial")? else {
            return Ok(None);
        };
        let session = session_field(message)?.unwrap_or(&self.client_session);
        // Nodes of earlier versions only know long sessions, and must get the same key for a repeated message.
        let name = if self.session.require_edits().is_err() && session.len() >= 16 {
            format!("says {session}")
        } else {
            let user = text(&casefold(&self.session.user));
            // The lengths keep different parts apart.
            let (user_bytes, client_bytes) = (user.len(), self.client_secret.len());
            format!("{user_bytes} {client_bytes} {user}{}{session}", self.client_secret)
        };
        let session = Session::new(ClientId(xxh3_128(name.as_bytes())), serial);
        Ok(Some(with_fingerprint(&self.session.front, session, fingerprint)))
    }

    fn acknowledge(
        &self,
        message: &Value,
        room: &Bytes,
        (epoch, sequence, time_ms): (u64, u64, u64),
    ) -> RequestResult {
        let serial = optional_number(message, "serial")?;
        if serial.is_none() && field(message, "ref").is_none() {
            return Ok(None);
        }
        let room = room_name_for(room, &self.session.user);
        let id = message_id(self.session.front.cluster, epoch, sequence);
        Ok(Some(("ack", json!(Ack { room, serial, id, sequence, timestamp: time_ms }))))
    }

    /// Clients send typing notifications often; only some are passed on.
    fn typing(&mut self, message: &Value) -> RequestResult {
        let room = self.room_field(message)?;
        let is_typing = optional_flag(message, "isTyping")?.unwrap_or(true);
        let must_report = match self.typing.get(&room) {
            Some(reported_at) => !is_typing || reported_at.elapsed() >= TYPING_INTERVAL,
            None => is_typing,
        };
        if must_report && self.session.subscription.has_joined(&room) {
            self.session.service.record_typing(&room, &self.session.user, is_typing);
            if is_typing {
                self.typing.insert(room, Instant::now());
            } else {
                self.typing.remove(&room);
            }
        }
        Ok(None)
    }

    async fn presence(&mut self, message: &Value) -> RequestResult {
        match optional_text(message, "status")? {
            Some("online") => self.session.subscription.set_status(PresenceStatus::Online),
            Some("away") => self.session.subscription.set_status(PresenceStatus::Away),
            Some(_) => return Err(field_error("status", "online or away")),
            None => {
                let room = self.room_field(message)?;
                self.session.check_secrecy(&room).await?;
                self.session.room_details(&room).await?;
                if self.session.is_hidden(&room).await? {
                    let data =
                        json!(RoomPresence { room: text(&room), users: vec![], whole: true });
                    return Ok(Some(("presence", data)));
                }
                self.send_presence(&room).await?;
            }
        }
        Ok(None)
    }
}
