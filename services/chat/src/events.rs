//! [`RoomEvent`]: an event that is sent to a room's subscribers.

use std::sync::OnceLock;

use bytes::Bytes;
use chat::{ChatMessage, PresenceStatus, TEXT_BYTES_MAX, UserAction};

/// The cached encodings of a message. Each is computed once, and shared by all subscribers that use that encoding.
#[derive(Debug, Default)]
pub struct EncodedMessage {
    /// The message as JSON.
    pub json: OnceLock<Bytes>,
    /// The encodings for another protocol, indexed by the protocol variant that the client supports.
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

    /// Roughly how much memory the event takes, in bytes. That includes the cached encodings of a message.
    pub(crate) fn memory_bytes(&self) -> usize {
        const EVENT_BYTES: usize = 512;
        const USER_BYTES: usize = 128;
        const COPIES: usize = 4;
        EVENT_BYTES
            + match self {
                Self::Message { message, .. } => COPIES * message.content_bytes(),
                // Unstored messages are rare, so each counts as the longest text with its fields.
                Self::Action { action: UserAction::Sent(_), .. } => 2 * TEXT_BYTES_MAX,
                Self::Presence { users, .. } => USER_BYTES * users.len(),
                _ => 0,
            }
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
