//! The messages of all rooms.

use alloc::vec::Vec;
use core::ops::Range;

use bytes::Bytes;
use kernel::{ClusterTime, DecodeError, FatalError, TableId, Tables, Wire, tables::ReadTables};

use super::{corrupt, name_key, rooms::Room};
use crate::message::{ChatMessage, MessageKind};

pub(crate) const MESSAGES: TableId = TableId(68);

/// The sender of an erased message. No user has this nickname.
const NOBODY: Bytes = Bytes::from_static(b"*");

/// Reads a message, if it exists.
pub(crate) fn find(
    view: &impl ReadTables,
    room: &[u8],
    number: u64,
) -> Result<Option<ChatMessage>, FatalError> {
    view.get(MESSAGES, &key(room, number))?
        .map(ChatMessage::from_bytes)
        .transpose()
        .map_err(corrupt)
}

/// Reads at most `limit` messages, from number `from` on and before number `end`.
pub(crate) fn between(
    view: &impl ReadTables,
    room: &[u8],
    from: u64,
    end: u64,
    limit: usize,
) -> Result<Vec<(u64, ChatMessage)>, FatalError> {
    if from >= end {
        return Ok(Vec::new());
    }
    let rows = view.scan(MESSAGES, &key(room, from), Some(&key(room, end)), limit)?;
    let messages = rows.into_iter().map(|(key, row)| {
        let number = key.last_chunk().ok_or(DecodeError("a key that ends in a number"))?;
        Ok((u64::from_be_bytes(*number), ChatMessage::from_bytes(row)?))
    });
    messages.collect::<Result<_, DecodeError>>().map_err(corrupt)
}

/// The number of the first message in this range that was posted at `since` or later; the end of the range if there is
/// none.
pub(crate) fn first_since(
    view: &impl ReadTables,
    room: &[u8],
    numbers: Range<u64>,
    since: ClusterTime,
) -> Result<u64, FatalError> {
    let Range { start: mut from, mut end } = numbers;
    while from < end {
        let middle = from.midpoint(end);
        if find(view, room, middle)?.is_none_or(|message| message.cluster_time < since) {
            from = middle + 1;
        } else {
            end = middle;
        }
    }
    Ok(from)
}

/// Finds the first message that is not older than `time_ms` by binary search, since timestamps increase. A timestamp
/// later than that of the room's last message came from a wrong clock. Such a message is treated as having the time of
/// the next message with a valid timestamp.
pub(crate) fn seek(
    view: &impl ReadTables,
    room: &[u8],
    stored_room: &Room,
    time_ms: u64,
) -> Result<u64, FatalError> {
    let mut from = stored_room.first;
    let mut end = stored_room.last + 1;
    while from < end {
        let middle = from + (end - from) / 2;
        let mut older = None;
        for number in middle..end {
            let message =
                find(view, room, number)?.expect("a room has all messages from its first");
            if message.time_ms <= stored_room.time_ms {
                older = (message.time_ms < time_ms).then_some(number);
                break;
            }
        }
        match older {
            Some(number) => from = number + 1,
            None => end = middle,
        }
    }
    Ok(from)
}

/// Inserts a message, whose number must be new.
pub(crate) fn add(tables: &mut Tables, room: &[u8], number: u64, message: &ChatMessage) {
    tables.insert(MESSAGES, &key(room, number), &message.to_bytes());
}

/// Replaces a message that was edited or deleted.
pub(crate) fn replace(
    tables: &mut Tables,
    room: &[u8],
    number: u64,
    message: &ChatMessage,
) -> Result<(), FatalError> {
    tables.put(MESSAGES, &key(room, number), &message.to_bytes())
}

/// Replaces a message with a deleted message that has no sender, and returns the original. The row stays, because
/// message numbers have no gaps.
pub(crate) fn erase(
    tables: &mut Tables,
    room: &[u8],
    number: u64,
) -> Result<ChatMessage, FatalError> {
    let message = find(tables, room, number)?.expect("a room has all messages from its first");
    let erased = ChatMessage {
        kind: MessageKind::Message,
        user: NOBODY,
        text: Bytes::new(),
        subject: Bytes::new(),
        reply_to: 0,
        fields: Vec::new(),
        edited_ms: message.time_ms,
        ..message
    };
    replace(tables, room, number, &erased)?;
    Ok(message)
}

/// Adds the present text of the edited message to a message that records an edit. It stays empty if the edited message
/// was deleted meanwhile, or has expired and is before `first`.
pub(crate) fn add_edited_text(
    view: &impl ReadTables,
    room: &[u8],
    first: u64,
    mut message: ChatMessage,
) -> Result<ChatMessage, FatalError> {
    if message.kind == MessageKind::Edit
        && message.reply_to >= first
        && let Some(edited) = find(view, room, message.reply_to)?
    {
        message.text = edited.text;
    }
    Ok(message)
}

/// Deletes a message.
pub(crate) fn delete(tables: &mut Tables, room: &[u8], number: u64) -> Result<(), FatalError> {
    let was_stored = tables.delete(MESSAGES, &key(room, number))?;
    assert!(was_stored, "a room has all messages from the first stored one");
    Ok(())
}

fn key(room: &[u8], number: u64) -> Vec<u8> {
    let mut key = name_key(room);
    key.extend_from_slice(&number.to_be_bytes());
    key
}
