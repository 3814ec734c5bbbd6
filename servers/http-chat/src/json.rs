//! The JSON form of rooms and messages.

use api::chat::{RoomMessage, RoomSummary};
use bytes::Bytes;
use chat::{ChatMessage, MessageKind};
use kernel::ClusterId;
use system_access::chat::{message_id, room_name_for, text, unpack_fields};

/// A room in a list: its name, its topic and the number of users in it.
pub(crate) fn room_summary((room, topic, users): &(Bytes, Bytes, u32)) -> RoomSummary {
    RoomSummary { room: text(room), topic: text(topic), people: (*users).into() }
}

/// A message as JSON, as `user` sees it.
pub(crate) fn message_json(
    cluster: ClusterId,
    room: &Bytes,
    epoch: u64,
    number: u64,
    message: &ChatMessage,
    user: &[u8],
) -> RoomMessage {
    let is_edit = matches!(message.kind, MessageKind::Edit | MessageKind::Deletion);
    let target = Some(message.reply_to).filter(|number| *number > 0);
    let fields = unpack_fields(&message.fields);
    let fields = fields.iter().map(|(name, value)| (text(name), text(value).into()));
    RoomMessage {
        id: message_id(cluster, epoch, number),
        room: room_name_for(room, user),
        user: text(&message.user),
        content: text(&message.text),
        sequence: number,
        timestamp: message.time_ms,
        kind: (message.kind != MessageKind::Message).then(|| kind_name(message.kind).into()),
        subject: (!message.subject.is_empty()).then(|| text(&message.subject)),
        reply_to: if is_edit { None } else { target },
        edits: if is_edit { target } else { None },
        edited: Some(message.edited_ms).filter(|ms| *ms > 0 && !message.is_deleted()),
        deleted: message.is_deleted().then_some(true),
        fields: (!message.fields.is_empty()).then(|| fields.collect()),
    }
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
