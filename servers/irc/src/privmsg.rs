//! `PRIVMSG`, `NOTICE` and `TAGMSG`, and the format of messages that are sent to clients.

use bytes::Bytes;
use chat::{
    ChatMessage, FIELD_BYTES_MAX, Flag, MessageKind, PresenceStatus, UnstoredCommand,
    UnstoredMessage, channel, names::direct_room_users,
};
use framework::error::ApiError;
use system_access::chat::errors::storage_error;
use system_access::chat::{Draft, epoch_id, message_id, pack_fields, unpack_fields};
use tokio::time::sleep;

use crate::{
    client::{Client, middle_parameter, source, text},
    message::{LINE_BYTES, Message, escape_tag, split_lines},
    message_lines::{MessageLines, join_tags},
    server_time,
};

/// The maximum number of recipients of a message.
pub(crate) const TARGETS_MAX: usize = 20;

/// The delimiter around client-to-client (CTCP) requests and responses.
const CTCP_DELIMITER: char = '\u{1}';
const CTCP_ACTION: &str = "\u{1}ACTION ";

impl Client {
    pub(crate) async fn handle_message(&mut self, message: &Message) -> Result<(), ApiError> {
        // A `NOTICE` never gets a reply, so that bots do not answer each other forever.
        let may_reply = message.command != "NOTICE";
        let Some(targets) = message.param(0) else {
            if may_reply {
                self.reply("411", &["No recipient given"]);
            }
            return Ok(());
        };
        if message.command != "TAGMSG" && message.param(1).is_none() {
            if may_reply {
                self.reply("412", &["No text to send"]);
            }
            return Ok(());
        }
        for (index, target) in targets.split(',').filter(|target| !target.is_empty()).enumerate() {
            if index == TARGETS_MAX {
                let reason = format!(
                    "Not sent to this and later recipients: at most {TARGETS_MAX} are allowed"
                );
                self.reply("407", &[&middle_parameter(target), &reason]);
                break;
            }
            if let Err(error) = self.send_to(message, target).await {
                self.reply_error(&message.command, target, &error);
            }
        }
        Ok(())
    }

    /// Sends a message to one channel or user.
    async fn send_to(&mut self, message: &Message, target: &str) -> Result<(), ApiError> {
        let room = self.room_of_target(target);
        if target.starts_with('#') && !self.channels.contains_key(&room) {
            self.chat.service.node.wait_until_current().await;
            let is_open = self.chat.local_room_details(&room).await.is_ok() && {
                let view = self.chat.service.local_view().await?;
                let modes = channel::room_modes(&view, &room).map_err(storage_error)?;
                modes.has(Flag::OpenToOutside)
            };
            if !is_open {
                if message.command != "NOTICE" {
                    self.reply("404", &[&middle_parameter(target), "You are not in that channel"]);
                }
                return Ok(());
            }
        }
        while let Some(wait) = self.chat.rate_limit() {
            sleep(wait).await;
        }
        let body = message.param(1).unwrap_or_default();
        let is_request = body.starts_with(CTCP_DELIMITER) && !body.starts_with(CTCP_ACTION);
        if message.command == "TAGMSG" || is_request {
            return self.send_unstored(message, &room, body).await;
        }
        let (kind, body) = match body.strip_prefix(CTCP_ACTION) {
            Some(action) => (MessageKind::Action, action.trim_end_matches(CTCP_DELIMITER)),
            None if message.command == "NOTICE" => (MessageKind::Notice, body),
            None => (MessageKind::Message, body),
        };
        let replied_id = message.tag("+reply").or_else(|| message.tag("+draft/reply"));
        let reply_to = match replied_id {
            Some(replied_id) => self.message_number(&room, replied_id).await,
            None => 0,
        };
        let fields = pack_fields(message.client_tags(&["+reply", "+draft/reply", "+typing"]));
        let draft = Draft { kind, text: Bytes::copy_from_slice(body.as_bytes()), reply_to, fields };
        let number = self.chat.post(&room, draft, None).await?.number;
        // Clients without `echo-message` already display their own message.
        if !self.capabilities.has("echo-message") {
            self.own_messages.insert((room, number));
        }
        if message.command != "NOTICE"
            && !target.starts_with('#')
            && let Some((user, PresenceStatus::Away)) = self.find_user(target).await?
        {
            self.reply_away(&text(&user)).await?;
        }
        Ok(())
    }

    /// Sends tags without a text, or a request between programs (CTCP). Neither is stored.
    async fn send_unstored(
        &mut self,
        message: &Message,
        room: &Bytes,
        body: &str,
    ) -> Result<(), ApiError> {
        let mut tags = message.client_tags(&["+typing"]);
        let command = match message.command.as_str() {
            "TAGMSG" => UnstoredCommand::Tags,
            "NOTICE" => UnstoredCommand::Notice,
            _ => UnstoredCommand::Message,
        };
        if let Some(typing) = message.tag("+typing")
            && self.chat.subscription.has_joined(room)
        {
            self.chat.service.record_typing(room, &self.chat.user, typing == "active");
        }
        if command == UnstoredCommand::Tags && tags.is_empty() {
            return Ok(());
        }
        // An unstored message may carry many tags with long values, so its tags need packing only if a name is too
        // long.
        if tags.iter().any(|(name, _)| name.len() > FIELD_BYTES_MAX) {
            tags = pack_fields(tags);
        }
        let id = format!("{:016x}", host_io::random_u64());
        tags.push((Bytes::from_static(b"msgid"), id.into()));
        let text = Bytes::copy_from_slice(body.as_bytes());
        self.chat.send_unstored(room, UnstoredMessage { command, text, tags }).await
    }

    /// Sends an unstored message of another user to the client.
    pub(crate) fn receive_unstored(
        &mut self,
        room: &Bytes,
        user: &Bytes,
        message: &UnstoredMessage,
    ) {
        let is_own = user.eq_ignore_ascii_case(&self.chat.user);
        let has_tags = self.capabilities.has("message-tags");
        let has_echo = self.capabilities.has("echo-message");
        if is_own && !has_echo || message.command == UnstoredCommand::Tags && !has_tags {
            return;
        }
        let target = self.target_for_message(room, is_own);
        let source = source(user);
        let body = text(&message.text);
        let line = match message.command {
            UnstoredCommand::Message => fit_ctcp(format!("{source} PRIVMSG {target} :{body}")),
            UnstoredCommand::Notice => fit_ctcp(format!("{source} NOTICE {target} :{body}")),
            UnstoredCommand::Tags => format!("{source} TAGMSG {target}"),
        };
        let mut tags = if has_tags { format_tags(&message.tags) } else { Vec::new() };
        if self.capabilities.has("server-time") {
            tags.push(format!("time={}", server_time::format(host_io::wall_ms())));
        }
        let tags = join_tags(&tags);
        self.connection.put_line(&format!("{tags}{line}"));
    }

    /// To whom a message is addressed, as this client sees it.
    fn target_for_message(&self, room: &Bytes, is_own: bool) -> String {
        match direct_room_users(room) {
            Some(_) if !is_own => self.nick(),
            _ => self.target(room),
        }
    }

    /// The number of the message with this id; 0 if it does not belong to the room.
    pub(crate) async fn message_number(&self, room: &Bytes, id: &str) -> u64 {
        let epoch = self.chat.history_epoch(room).await.unwrap_or(0);
        let (epoch_part, number) = id.rsplit_once('-').unwrap_or_default();
        // The id of a split message ends with a dot and the number of the part.
        let number = number.split('.').next().unwrap_or_default();
        if epoch_part == epoch_id(self.chat.server.cluster, epoch) {
            number.parse().unwrap_or(0)
        } else {
            0
        }
    }

    /// Formats a message as lines. `batch` is given for messages from the history. `own_target` is the target to show
    /// if the client has sent the message itself.
    pub(crate) fn format_message(
        &self,
        room: &Bytes,
        epoch: u64,
        number: u64,
        message: &ChatMessage,
        batch: Option<&str>,
        own_target: Option<&str>,
    ) -> MessageLines {
        let is_own = message.user.eq_ignore_ascii_case(&self.chat.user);
        let target = match own_target {
            Some(target) if is_own => target.to_owned(),
            _ => self.target_for_message(room, is_own),
        };
        let source_prefix = source(&message.user);
        let (head, tail) = match message.kind {
            // A message that was deleted before the client has read it is not sent, nor is an edit of it.
            _ if message.is_deleted() => return MessageLines::default(),
            MessageKind::Edit if message.text.is_empty() => return MessageLines::default(),
            MessageKind::Message | MessageKind::Edit | MessageKind::Deletion => {
                (format!("{source_prefix} PRIVMSG {target} :"), "")
            }
            MessageKind::Notice => (format!("{source_prefix} NOTICE {target} :"), ""),
            MessageKind::Action => {
                (format!("{source_prefix} PRIVMSG {target} :{CTCP_ACTION}"), "\u{1}")
            }
            MessageKind::Topic | MessageKind::Kick if batch.is_some() => {
                return MessageLines::default();
            }
            MessageKind::Topic => (format!("{source_prefix} TOPIC {target} :"), ""),
            MessageKind::Kick => {
                (format!("{source_prefix} KICK {target} {} :", text(&message.subject)), "")
            }
        };
        let body = text(&message.text).replace(CTCP_DELIMITER, "");
        // IRC cannot change a message that a client already displays, so the change is described in text.
        let body = match message.kind {
            MessageKind::Edit => format!("* edited: {body}"),
            MessageKind::Deletion => "* deleted a message".to_owned(),
            _ => body,
        };
        let parts = match message.kind {
            // A second line would replace the topic, or kick the user again. So these texts are cut instead.
            MessageKind::Topic | MessageKind::Kick => vec![body.as_str()],
            _ => split_lines(&body, LINE_BYTES - head.len() - tail.len()),
        };
        let mut lines = MessageLines::new(head, &parts, tail);

        if let Some(batch) = batch
            && self.capabilities.has("batch")
        {
            lines.tags_before_id.push(format!("batch={batch}"));
        }
        if self.capabilities.has("server-time") {
            lines.tags_before_id.push(format!("time={}", server_time::format(message.time_ms)));
        }
        if self.capabilities.has("message-tags") {
            let cluster = self.chat.server.cluster;
            lines.id = Some(message_id(cluster, epoch, number));
            if message.reply_to > 0 {
                let id = message_id(cluster, epoch, message.reply_to);
                // Most clients still use the name that the tag had in the draft.
                lines.tags_after_id.extend([format!("+reply={id}"), format!("+draft/reply={id}")]);
            }
            lines.tags_after_id.extend(format_tags(&message.fields));
        }
        lines
    }
}

/// Truncates an overlong line with a CTCP request, and restores the closing delimiter. A CTCP request cannot be split.
fn fit_ctcp(mut line: String) -> String {
    if line.len() > LINE_BYTES {
        line.truncate(line.floor_char_boundary(LINE_BYTES - CTCP_DELIMITER.len_utf8()));
        line.push(CTCP_DELIMITER);
    }
    line
}

/// Formats tags that a client has sent, and the id of a message. Other fields of a message are for programs that do not
/// use IRC.
fn format_tags(tags: &[(Bytes, Bytes)]) -> Vec<String> {
    let is_tag = |name: &Bytes| {
        let is_valid = |byte: &u8| byte.is_ascii_alphanumeric() || b"+-/._".contains(byte);
        name == "msgid" || name.starts_with(b"+") && name.iter().all(is_valid)
    };
    let tags = unpack_fields(tags);
    let tags = tags.iter().filter(|(name, _)| is_tag(name));
    tags.map(|(name, value)| match escape_tag(&text(value)) {
        value if value.is_empty() => text(name),
        value => format!("{}={value}", text(name)),
    })
    .collect()
}
