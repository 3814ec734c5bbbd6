//! [`RoomEvent`], an event that is sent to a room's subscribers, and the JSON form of rooms and messages.

use std::sync::OnceLock;

use bytes::Bytes;
use chat::{ChatMessage, MessageKind, PresenceStatus, UserAction, names::other_user};
use kernel::ClusterId;
use serde_json::{Map, Value, json};
use tokio_tungstenite::tungstenite::Utf8Bytes;
use xxhash_rust::xxh3::xxh3_64;

use crate::unpack_fields;

/// The encoded forms of a message. Each is made once, and shared by all subscribers that get the same.
#[derive(Debug, Default)]
pub struct EncodedMessage {
    pub(crate) json: OnceLock<Utf8Bytes>,
    /// The encoding in another protocol, by the number of the variant that the client understands.
    pub other_protocol: [OnceLock<String>; 4],
}

/// An event in a room.
#[derive(Debug)]
pub enum RoomEvent {
    /// A message was posted.
    Message {
        /// The room.
        room: Bytes,
        /// The room's epoch.
        epoch: u64,
        /// The message's number in the room.
        number: u64,
        /// The message.
        message: ChatMessage,
        /// Its encoded forms.
        encoded: Box<EncodedMessage>,
    },
    /// Users joined or left the room, or their status has changed.
    Presence {
        /// The room.
        room: Bytes,
        /// Each user with the new status, `None` for offline, and its time in milliseconds since 1970.
        users: Vec<(Bytes, Option<PresenceStatus>, u64)>,
    },
    /// A user has started or stopped typing.
    Typing {
        /// The room.
        room: Bytes,
        /// The user.
        user: Bytes,
        /// True if they are typing now.
        is_typing: bool,
    },
    /// The room's settings have changed, or a user's role in it.
    SettingsChanged {
        /// The room.
        room: Bytes,
    },
    /// A public room was created. Only connections that follow the list of rooms get this event.
    Opened {
        /// The room.
        room: Bytes,
    },
    /// A user has done something that IRC clients display.
    Action {
        /// The room. For an invitation it is the direct conversation of the two users.
        room: Bytes,
        /// The user.
        user: Bytes,
        /// What the user has done.
        action: UserAction,
    },
}

impl RoomEvent {
    pub(crate) fn message(room: Bytes, epoch: u64, number: u64, message: ChatMessage) -> Self {
        Self::Message { room, epoch, number, message, encoded: Box::default() }
    }

    /// The room of the event.
    #[must_use]
    pub const fn room(&self) -> &Bytes {
        match self {
            Self::Message { room, .. }
            | Self::Presence { room, .. }
            | Self::Typing { room, .. }
            | Self::Action { room, .. }
            | Self::SettingsChanged { room }
            | Self::Opened { room } => room,
        }
    }
}

/// The public id of a room's epoch, to which message numbers belong. It depends on the cluster as well, so that a
/// client does not take the messages of a copied cluster for those that it knows.
#[must_use]
pub fn epoch_id(cluster: ClusterId, epoch: u64) -> String {
    format!("{:016x}", xxh3_64(&[&cluster.0.to_le_bytes()[..], &epoch.to_le_bytes()].concat()))
}

/// A message's id, which is unique across rooms, and across clusters with different ids.
#[must_use]
pub fn message_id(cluster: ClusterId, epoch: u64, number: u64) -> String {
    format!("{}-{number}", epoch_id(cluster, epoch))
}

/// The room's name as `user` sees it. A direct conversation is named after the other user, as in `@bo`.
#[must_use]
pub fn room_name_for(room: &Bytes, user: &[u8]) -> String {
    match other_user(room, user) {
        Some(other_user) => format!("@{}", text(other_user)),
        None => text(room),
    }
}

/// A room in a list: its name, its topic and the number of users in it.
pub(crate) fn room_summary((room, topic, users): &(Bytes, Bytes, u32)) -> Value {
    json!({ "room": text(room), "topic": text(topic), "people": users })
}

/// A message as JSON, as `user` sees it.
pub(crate) fn message_json(
    cluster: ClusterId,
    room: &Bytes,
    (epoch, number): (u64, u64),
    message: &ChatMessage,
    user: &[u8],
) -> Value {
    let mut json = json!({
        "id": message_id(cluster, epoch, number),
        "room": room_name_for(room, user),
        "user": text(&message.user),
        "content": text(&message.text),
        "sequence": number,
        "timestamp": message.time_ms,
    });
    let mut set_field = |name: &str, value: Value| json[name] = value;
    if message.kind != MessageKind::Message {
        set_field("kind", kind_name(message.kind).into());
    }
    if !message.subject.is_empty() {
        set_field("subject", text(&message.subject).into());
    }
    if message.reply_to > 0 {
        let is_edit = matches!(message.kind, MessageKind::Edit | MessageKind::Deletion);
        set_field(if is_edit { "edits" } else { "replyTo" }, message.reply_to.into());
    }
    if message.is_deleted() {
        set_field("deleted", true.into());
    } else if message.edited_ms > 0 {
        set_field("edited", message.edited_ms.into());
    }
    if !message.fields.is_empty() {
        let fields = unpack_fields(&message.fields);
        let fields = fields.iter().map(|(name, value)| (text(name), text(value).into()));
        set_field("fields", Value::Object(fields.collect::<Map<_, _>>()));
    }
    json
}

pub(crate) const fn kind_name(kind: MessageKind) -> &'static str {
    match kind {
        MessageKind::Message => "message",
        MessageKind::Notice => "notice",
        MessageKind::Action => "action",
        MessageKind::Topic => "topic",
        MessageKind::Kick => "kick",
        MessageKind::Edit => "edit",
        MessageKind::Deletion => "delete",
    }
}

/// Decodes bytes that were checked to be UTF-8 when they arrived.
pub(crate) fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

#[cfg(test)]
mod tests {
    use super::{Bytes, ClusterId, epoch_id, room_name_for};
    use chat::names::direct_room;

    #[test]
    fn another_cluster_or_another_epoch_number_gives_another_epoch_id() {
        let first = epoch_id(ClusterId(1), 7);
        assert_eq!((first.len(), &first), (16, &epoch_id(ClusterId(1), 7)));
        assert!(first != epoch_id(ClusterId(2), 7) && first != epoch_id(ClusterId(1), 8));
    }

    #[test]
    fn a_direct_room_is_named_after_the_other_user() {
        let room = direct_room(b"anna", b"Bo");
        assert_eq!(
            (room_name_for(&room, b"ANNA"), room_name_for(&room, b"bo")),
            ("@bo".into(), "@anna".into())
        );
        assert_eq!(room_name_for(&Bytes::from("general"), b"bo"), "general");
    }
}
