//! The event feed: a ring buffer of the latest events, from which each node notifies its clients.
//!
//! ```text
//! slot u16, big-endian ─▶ number u64 | event
//! event: 1 message, room, number u64 · 2 presence, room, each: name, status u8 (0 for offline), since ms u64
//!        3 typing, room, name, u8 · 4 settings changed, room · 5 opened, room · 6 action, room, name, action
//! ```
//! The ring has [`EVENTS_MAX`] slots. A new event overwrites the oldest one, so nothing has to be deleted. A node that
//! has missed an overwritten event detects the gap, and reads the rooms instead.

use alloc::vec::Vec;

use bytes::Bytes;
use kernel::{
    DecodeError, FatalError, ReadView, Reader, TableId, Tables, Wire, Writer, tables::ReadTables,
};

use crate::{
    message::ChatMessage,
    modes::UserAction,
    room::{PresenceStatus, take_flag},
    store::{corrupt, counters, messages, rooms},
};

const FEED: TableId = TableId(72);

/// The number of events in the ring buffer.
pub const EVENTS_MAX: u64 = 8192;

/// An event that clients are notified of.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Event {
    /// There is a new message.
    Message {
        /// The room.
        room: Bytes,
        /// The number of the message.
        number: u64,
    },
    /// Users have joined, left, or changed their status.
    Presence {
        /// The room.
        room: Bytes,
        /// Each user with their new status, or `None` if they have left, and the time of the change in milliseconds
        /// since 1970.
        people: Vec<(Bytes, Option<PresenceStatus>, u64)>,
    },
    /// A user has started or stopped typing.
    Typing {
        /// The room.
        room: Bytes,
        /// The nickname.
        user: Bytes,
        /// True if the user has started.
        is_typing: bool,
    },
    /// The settings or roles of a room have changed.
    Changed {
        /// The room.
        room: Bytes,
    },
    /// A room was created that everybody may enter.
    Opened {
        /// The room.
        room: Bytes,
    },
    /// A user has done something that clients display.
    Action {
        /// The room. For an invitation it is the direct room of the two users.
        room: Bytes,
        /// The nickname.
        user: Bytes,
        /// What the user has done.
        action: UserAction,
    },
}

impl Event {
    /// The room of the event.
    #[must_use]
    pub const fn room(&self) -> &Bytes {
        match self {
            Self::Message { room, .. }
            | Self::Presence { room, .. }
            | Self::Typing { room, .. }
            | Self::Action { room, .. }
            | Self::Changed { room }
            | Self::Opened { room } => room,
        }
    }
}

/// The number of the next event.
///
/// # Errors
/// A [`FatalError`] if the tables cannot be read.
pub fn next_event(view: &ReadView) -> Result<u64, FatalError> {
    counters::get(view, counters::NEXT_EVENT)
}

/// Reads at most `limit` events, starting at number `from`; `None` if some of them were overwritten.
///
/// # Errors
/// A [`FatalError`] if the tables cannot be read.
pub fn since(view: &ReadView, from: u64, limit: u64) -> Result<Option<Vec<Event>>, FatalError> {
    let next = next_event(view)?;
    if next.saturating_sub(from) > EVENTS_MAX {
        return Ok(None);
    }
    let mut events = Vec::new();
    for number in from..next.min(from.saturating_add(limit)) {
        let row = view.get(FEED, &slot(number))?;
        let row = row.ok_or_else(|| corrupt(DecodeError("an event in its slot")))?;
        let Row { number: stored_number, event } = Row::from_bytes(row).map_err(corrupt)?;
        assert_eq!(stored_number, number, "the latest events are in their slots");
        events.push(event);
    }
    Ok(Some(events))
}

/// Reads the message of an event and the epoch of its room; `None` if the message was deleted.
///
/// # Errors
/// A [`FatalError`] if the tables cannot be read.
pub fn message(
    view: &ReadView,
    room: &[u8],
    number: u64,
) -> Result<Option<(u64, ChatMessage)>, FatalError> {
    let Some(found) = rooms::find(view, room)? else {
        return Ok(None);
    };
    let Some(message) = messages::find(view, room, number)? else {
        return Ok(None);
    };
    Ok(Some((found.epoch, messages::add_edited_text(view, room, found.first, message)?)))
}

/// Appends an event.
pub(crate) fn add(tables: &mut Tables, event: Event) -> Result<(), FatalError> {
    let number = counters::get(tables, counters::NEXT_EVENT)?;
    tables.put(FEED, &slot(number), &Row { number, event }.to_bytes())?;
    counters::set(tables, counters::NEXT_EVENT, number + 1)
}

fn slot(number: u64) -> [u8; 2] {
    u16::try_from(number % EVENTS_MAX).expect("there are few slots").to_be_bytes()
}

/// An event and its number.
struct Row {
    number: u64,
    event: Event,
}

impl Wire for Row {
    fn encode(&self, writer: &mut Writer) {
        writer.put_u64(self.number);
        match &self.event {
            Event::Message { room, number } => {
                writer.put_u8(1);
                writer.put_bytes(room);
                writer.put_u64(*number);
            }
            Event::Presence { room, people } => {
                writer.put_u8(2);
                writer.put_bytes(room);
                writer.put_count(people.len());
                for (user, status, since_ms) in people {
                    writer.put_bytes(user);
                    writer.put_option(status.as_ref());
                    writer.put_u64(*since_ms);
                }
            }
            Event::Typing { room, user, is_typing } => {
                writer.put_u8(3);
                writer.put_bytes(room);
                writer.put_bytes(user);
                writer.put_u8(u8::from(*is_typing));
            }
            Event::Changed { room } => {
                writer.put_u8(4);
                writer.put_bytes(room);
            }
            Event::Opened { room } => {
                writer.put_u8(5);
                writer.put_bytes(room);
            }
            Event::Action { room, user, action } => {
                writer.put_u8(6);
                writer.put_bytes(room);
                writer.put_bytes(user);
                action.encode(writer);
            }
        }
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        let number = reader.take_u64()?;
        let kind = reader.take_u8()?;
        let room = reader.take_bytes()?;
        let event = match kind {
            1 => Event::Message { room, number: reader.take_u64()? },
            2 => Event::Presence {
                room,
                people: (0..reader.take_u32()?)
                    .map(|_| Ok((reader.take_bytes()?, reader.take_option()?, reader.take_u64()?)))
                    .collect::<Result<_, DecodeError>>()?,
            },
            3 => Event::Typing { room, user: reader.take_bytes()?, is_typing: take_flag(reader)? },
            4 => Event::Changed { room },
            5 => Event::Opened { room },
            6 => Event::Action {
                room,
                user: reader.take_bytes()?,
                action: UserAction::decode(reader)?,
            },
            _ => return Err(DecodeError("an event of kind 1 to 6")),
        };
        Ok(Self { number, event })
    }
}

/// Asserts that the last event is in its slot.
pub(crate) fn check(view: &impl ReadTables) -> Result<(), FatalError> {
    let next = counters::get(view, counters::NEXT_EVENT)?;
    if next > 0 {
        let row = view.get(FEED, &slot(next - 1))?.expect("the last event is in its slot");
        let row = Row::from_bytes(row).map_err(corrupt)?;
        assert_eq!(row.number, next - 1, "the last event is in its slot");
    }
    Ok(())
}
