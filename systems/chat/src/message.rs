//! [`ChatMessage`]: a message in a room, or a change that the room's history records.
//!
//! ```text
//! kind u8 | user | text | subject | reply to u64 | fields, each: name | value | time ms u64 | cluster time u64
//! then, if the kind is 128 higher: edited ms u64
//! ```
//! An edit or a deletion is itself a message, which refers to the changed message. So a room's message numbers have no
//! gaps, and every reader learns of the change. The changed message keeps its number, and only its new text is stored.

use alloc::vec::Vec;

use bytes::Bytes;
use kernel::{ClusterTime, DecodeError, Reader, Wire, Writer};

/// This bit in the number of the kind means that the message was edited or deleted.
const EDITED: u8 = 128;

/// A message in a room.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ChatMessage {
    /// The kind of message.
    pub kind: MessageKind,
    /// The nickname of the sender.
    pub user: Bytes,
    /// The text; for a topic change the new topic, for a kick the reason. Empty if the message was deleted.
    pub text: Bytes,
    /// The user who was kicked; empty for all other kinds.
    pub subject: Bytes,
    /// The number of the message that this one replies to, edits or deletes; 0 if there is none.
    pub reply_to: u64,
    /// Extra fields for programs, as names and values, in the order in which the client sent them.
    pub fields: Vec<(Bytes, Bytes)>,
    /// The time in milliseconds since 1970. It is always later than that of the previous message, even if a clock was
    /// set back.
    pub time_ms: u64,
    /// The cluster time.
    pub cluster_time: ClusterTime,
    /// The time at which the message was last edited or deleted, in milliseconds since 1970; 0 if it never was.
    pub edited_ms: u64,
}

impl ChatMessage {
    /// The size of the text and the fields, in bytes.
    #[must_use]
    pub fn content_bytes(&self) -> usize {
        let field_bytes = self.fields.iter().map(|(name, value)| name.len() + value.len());
        self.text.len() + field_bytes.sum::<usize>()
    }

    /// True if this message kicks `user`.
    #[must_use]
    pub fn kicks(&self, user: &[u8]) -> bool {
        self.kind == MessageKind::Kick && self.subject.eq_ignore_ascii_case(user)
    }

    /// True if the message was deleted. Its number and its sender are all that is left.
    #[must_use]
    pub const fn is_deleted(&self) -> bool {
        self.edited_ms > 0 && self.text.is_empty()
    }
}

/// The kind of a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MessageKind {
    /// A normal message.
    Message,
    /// A message from a program. Programs must not respond to it, so that they do not respond to each other for ever.
    Notice,
    /// An action, such as "anna waves".
    Action,
    /// A topic change.
    Topic,
    /// A kick: an operator removed a user from the room.
    Kick,
    /// A user has edited the message `reply_to`. The text is that message's present text, which is stored only there.
    Edit,
    /// A user has deleted the message `reply_to`.
    Deletion,
}

impl MessageKind {
    /// All kinds.
    pub const ALL: [Self; 7] = [
        Self::Message,
        Self::Notice,
        Self::Action,
        Self::Topic,
        Self::Kick,
        Self::Edit,
        Self::Deletion,
    ];

    /// True for messages that a user writes, and false for those that record a change of the room.
    #[must_use]
    pub const fn is_from_user(self) -> bool {
        matches!(self, Self::Message | Self::Notice | Self::Action)
    }

    fn from_number(number: u8) -> Result<Self, DecodeError> {
        let kind = Self::ALL.into_iter().find(|kind| kind.number() == number);
        kind.ok_or(DecodeError("a message of kind 1 to 7"))
    }

    const fn number(self) -> u8 {
        match self {
            Self::Message => 1,
            Self::Notice => 2,
            Self::Action => 3,
            Self::Topic => 4,
            Self::Kick => 5,
            Self::Edit => 6,
            Self::Deletion => 7,
        }
    }
}

impl Wire for MessageKind {
    fn encode(&self, writer: &mut Writer) {
        writer.put_u8(self.number());
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Self::from_number(reader.take_u8()?)
    }
}

impl Wire for ChatMessage {
    fn encode(&self, writer: &mut Writer) {
        let is_edited = self.edited_ms > 0;
        writer.put_u8(self.kind.number() | if is_edited { EDITED } else { 0 });
        writer.put_bytes(&self.user);
        writer.put_bytes(&self.text);
        writer.put_bytes(&self.subject);
        writer.put_u64(self.reply_to);
        put_fields(&self.fields, writer);
        writer.put_u64(self.time_ms);
        self.cluster_time.encode(writer);
        if is_edited {
            writer.put_u64(self.edited_ms);
        }
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        let kind = reader.take_u8()?;
        let mut message = Self {
            kind: MessageKind::from_number(kind & !EDITED)?,
            user: reader.take_bytes()?,
            text: reader.take_bytes()?,
            subject: reader.take_bytes()?,
            reply_to: reader.take_u64()?,
            fields: take_fields(reader)?,
            time_ms: reader.take_u64()?,
            cluster_time: ClusterTime::decode(reader)?,
            edited_ms: 0,
        };
        if kind & EDITED > 0 {
            message.edited_ms = reader.take_u64()?;
            if message.edited_ms == 0 {
                return Err(DecodeError("the time of an edit"));
            }
        }
        Ok(message)
    }
}

/// Encodes extra fields: a count, then each name and value.
pub(crate) fn put_fields(fields: &[(Bytes, Bytes)], writer: &mut Writer) {
    writer.put_count(fields.len());
    for (name, value) in fields {
        writer.put_bytes(name);
        writer.put_bytes(value);
    }
}

/// Decodes the output of [`put_fields`].
pub(crate) fn take_fields(reader: &mut Reader) -> Result<Vec<(Bytes, Bytes)>, DecodeError> {
    (0..reader.take_u32()?).map(|_| Ok((reader.take_bytes()?, reader.take_bytes()?))).collect()
}
