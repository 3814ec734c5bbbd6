//! The chat's tables.
//!
//! ```text
//! table 64 counters       name                    u64
//! table 65 nick owners    name                    the owner of the nickname
//! table 66 rooms          room                    epoch and message numbers
//! table 67 settings       room                    owner, topic, settings
//! table 68 messages       room, number            the message
//! table 69 roles          room, name              the user's role
//! table 70 presence       room, name, node        the user's presence, as that node reports it
//! table 71 by node        node, room, name        nothing: an index of the presence by node
//! table 72 feed           slot                    one of the latest events                  feed.rs
//! table 73 timers         deadline, event         nothing
//! table 74 nodes          node                    the time of its last report
//! table 75 partners       name, name              nothing: the two users have a direct room
//! table 76 user counts    room                    the number of users in the room
//! table 77 last read      name, room              the last message that the user has read
//! table 78 bans           room                    banned clients and addresses
//! table 79 modes          room                    key, limit and flags                      modes.rs
//! table 80 masks          room, list, mask        who has added it
//! table 81 privileges     room, name              what a user may do while they have the nickname
//! table 82 profiles       name, node              what a user says about themselves         profiles.rs
//! table 83 former users   slot                    a user who has left
//! table 84 lapses         room                    which messages are hidden                 audiences.rs
//! table 85 grants         room, name, number      a range of messages that the user may read
//! table 86 grants by end  room, number, name      nothing: an index of the grants by their last message
//! table 87 visits         room, name              a user has used the closed room
//! table 88 sweep                                  the next read position to check           positions.rs
//! table 89 restrictions   room                    for how long the room has been restricted
//! table 90 lapsed bans    room, number            who may not read the messages up to this one
//! ```
//! A name in a key is prefixed with its length in one byte, so that the rows of different rooms do not interleave. All
//! names are in lower case, by IRC's casemapping `ascii`.

pub(crate) mod audiences;
pub(crate) mod bans;
pub(crate) mod counters;
pub(crate) mod lapsed_bans;
pub(crate) mod messages;
pub(crate) mod modes;
pub(crate) mod nick_owners;
pub(crate) mod nodes;
pub(crate) mod positions;
pub(crate) mod presence;
pub(crate) mod profiles;
pub(crate) mod restrictions;
pub(crate) mod rooms;
pub(crate) mod timers;

use alloc::vec::Vec;

use bytes::Bytes;
use kernel::{
    DecodeError, FatalError, TableId,
    tables::{ReadTables, prefix_end, successor},
};

/// Encodes a name as the beginning of a key. Stored names are far shorter than 255 bytes, so a read with a longer one
/// finds nothing.
pub(crate) fn name_key(name: &[u8]) -> Vec<u8> {
    let length = u8::try_from(name.len()).unwrap_or(u8::MAX);
    let mut key = Vec::with_capacity(64 + name.len());
    key.push(length);
    key.extend_from_slice(name);
    key
}

/// Lists at most `limit` names of a room that sort after `after`, in a table whose keys are a room and a name.
fn names_in_room(
    view: &impl ReadTables,
    table: TableId,
    room: &[u8],
    after: &[u8],
    limit: usize,
) -> Result<Vec<Bytes>, FatalError> {
    let prefix = name_key(room);
    let from = successor(&[&prefix, after].concat());
    let rows = view.scan(table, &from, prefix_end(&prefix).as_deref(), limit)?;
    Ok(rows.into_iter().map(|(key, _)| key.slice(prefix.len()..)).collect())
}

/// The error for a row that cannot be decoded.
pub(crate) fn corrupt(malformed: DecodeError) -> FatalError {
    FatalError::Corrupt(alloc::format!("a row of the chat is malformed: {malformed}"))
}
