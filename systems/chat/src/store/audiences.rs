//! Who may read the earlier messages of a room without an owner, whatever its modes are now.
//!
//! ```text
//! lapses        room             ─▶ `LapseState`
//! grants        room, name, last ─▶ first u64 | since u64
//! grants by end room, last, name ─▶ nothing
//! visits        room, name       ─▶ key changes u64 | last u64 | since u64, only for a nickname without a password
//! ```
//! A grant lets one owner of a nickname, or everybody, read a range of messages. Numbers in keys are big-endian. All of
//! this came with format 17, and the visits of nicknames without a password with format 19.

use alloc::vec::Vec;
use core::ops::Range;

use bytes::Bytes;
use kernel::{
    ClusterTime, DecodeError, FatalError, Reader, TableId, Tables, Wire, Writer,
    tables::{ReadTables, each_row, prefix_end},
};

use super::{corrupt, name_key, names_in_room, nick_owners};
use crate::room::take_flag;

const LAPSES: TableId = TableId(84);
const GRANTS: TableId = TableId(85);
const GRANTS_BY_END: TableId = TableId(86);
const VISITS: TableId = TableId(87);

/// The holder of a grant: a nickname, and the time at which its owner took it.
pub(crate) type Grantee<'a> = (&'a [u8], ClusterTime);

/// The grantee of public messages.
pub(crate) const EVERYBODY: Grantee<'static> = (&[], ClusterTime(0));

/// A room's lapse state: the results of earlier lapses, and the data that the next lapse needs. The fields are encoded
/// in this order.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct LapseState {
    /// When the modes lapse unless the room is used before. None is encoded as 0.
    pub(crate) deadline: Option<ClusterTime>,
    /// If the room is open, the messages after this one are public.
    pub(crate) opened_after: u64,
    /// The last message that is granted to everybody.
    pub(crate) public_last: u64,
    /// The messages up to this one can only be read with a grant.
    pub(crate) hidden_last: u64,
    /// The hidden messages up to this one were deleted by `root`.
    pub(crate) purged_last: u64,
    /// The last purged message whose text has been removed from the tables.
    pub(crate) erased_last: u64,
    /// The hidden message that has set the topic; 0 if there is none.
    pub(crate) hidden_topic: u64,
    /// True if the room had a history before its operator took over. That operator therefore cannot restrict its public
    /// messages.
    pub(crate) is_inherited: bool,
    /// True if visits have been recorded ever since the room was closed.
    pub(crate) has_all_visits: bool,
}

/// A record that a guest has used a closed room.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Visit {
    /// How many times the key had been changed at the time of the visit.
    pub(crate) key_changes: u64,
    /// The last message that the user could read; [`u64::MAX`] if they have shown the key, or need none.
    pub(crate) last: u64,
    /// When the user took the nickname. Set only if the nickname had no password, and can therefore pass to somebody
    /// else.
    pub(crate) since: Option<ClusterTime>,
}

/// Reads the state of a room. A room without a row has the default one.
pub(crate) fn state(view: &impl ReadTables, room: &[u8]) -> Result<LapseState, FatalError> {
    let state = view.get(LAPSES, room)?.map(LapseState::from_bytes).transpose();
    Ok(state.map_err(corrupt)?.unwrap_or_default())
}

/// Changes the state of a room.
pub(crate) fn change_state(
    tables: &mut Tables,
    room: &[u8],
    change: impl FnOnce(&mut LapseState),
) -> Result<(), FatalError> {
    let before = state(tables, room)?;
    let mut state = before;
    change(&mut state);
    if state == before {
        Ok(())
    } else if state == LapseState::default() {
        tables.delete(LAPSES, room).map(drop)
    } else {
        tables.put(LAPSES, room, &state.to_bytes())
    }
}

/// Lists the ranges of messages that were granted to somebody. They can overlap.
pub(crate) fn grants(
    view: &impl ReadTables,
    room: &[u8],
    (name, since): Grantee<'_>,
) -> Result<Vec<Range<u64>>, FatalError> {
    let prefix = [name_key(room), name_key(name)].concat();
    let mut ranges = Vec::new();
    each_row(view, GRANTS, &prefix, prefix_end(&prefix).as_deref(), |key, row| {
        let (first, owner_since) = decode_pair(row)?;
        if owner_since == since.0 {
            ranges.push(first..split_number(&key[prefix.len()..])?.0 + 1);
        }
        Ok::<_, FatalError>(())
    })?;
    Ok(ranges)
}

/// Lets somebody read a range of messages. A grant that ends just before it is extended.
pub(crate) fn grant(
    tables: &mut Tables,
    room: &[u8],
    (name, since): Grantee<'_>,
    numbers: Range<u64>,
) -> Result<(), FatalError> {
    if numbers.is_empty() {
        return Ok(());
    }
    let mut first = numbers.start;
    let last = numbers.end - 1;
    for other_last in [first - 1, last] {
        let row = tables.get(GRANTS, &grant_key(room, name, other_last))?;
        if let Some((other_first, other_since)) = row.map(decode_pair).transpose()?
            && other_since == since.0
        {
            first = first.min(other_first);
            delete_grant(tables, room, name, other_last)?;
        }
    }
    tables.put(GRANTS, &grant_key(room, name, last), &encode_pair(first, since.0))?;
    tables.put(GRANTS_BY_END, &end_key(room, last, name), &[])
}

/// Deletes at most `limit` grants that end before the message `first`. Returns how many were deleted.
pub(crate) fn delete_grants_before(
    tables: &mut Tables,
    room: &[u8],
    first: u64,
    limit: usize,
) -> Result<usize, FatalError> {
    let prefix = name_key(room);
    let rows = tables.scan(GRANTS_BY_END, &prefix, Some(&end_key(room, first, &[])), limit)?;
    for (key, _) in &rows {
        let (last, name) = split_number(&key[prefix.len()..])?;
        delete_grant(tables, room, name, last)?;
    }
    Ok(rows.len())
}

fn delete_grant(
    tables: &mut Tables,
    room: &[u8],
    name: &[u8],
    last: u64,
) -> Result<(), FatalError> {
    tables.delete(GRANTS, &grant_key(room, name, last))?;
    tables.delete(GRANTS_BY_END, &end_key(room, last, name)).map(drop)
}

/// Reads the latest visit of a user. A visit by an earlier owner of the nickname does not count.
pub(crate) fn visit(
    view: &impl ReadTables,
    room: &[u8],
    name: &[u8],
) -> Result<Option<Visit>, FatalError> {
    let Some(row) = view.get(VISITS, &visit_key(room, name))? else {
        return Ok(None);
    };
    let visit = Visit::from_bytes(row).map_err(corrupt)?;
    if let Some(since) = visit.since
        && nick_owners::find(view, name)?.is_none_or(|owner| owner.since != since)
    {
        return Ok(None);
    }
    Ok(Some(visit))
}

/// Writes the latest visit of a user.
pub(crate) fn save_visit(
    tables: &mut Tables,
    room: &[u8],
    name: &[u8],
    visit: Visit,
) -> Result<(), FatalError> {
    tables.put(VISITS, &visit_key(room, name), &visit.to_bytes())
}

/// Deletes the visit of a user, if there is one.
pub(crate) fn delete_visit(
    tables: &mut Tables,
    room: &[u8],
    name: &[u8],
) -> Result<(), FatalError> {
    tables.delete(VISITS, &visit_key(room, name)).map(drop)
}

/// Lists at most `limit` nicknames after `after` whose present or former owner has visited a room.
pub(crate) fn visitors(
    view: &impl ReadTables,
    room: &[u8],
    after: &[u8],
    limit: usize,
) -> Result<Vec<Bytes>, FatalError> {
    names_in_room(view, VISITS, room, after, limit)
}

/// Examines the first `limit` visits, and deletes the visits of users who no longer own their nickname. Returns how
/// many visits were examined.
pub(crate) fn delete_stale_visits(
    tables: &mut Tables,
    room: &[u8],
    limit: usize,
) -> Result<usize, FatalError> {
    let names = visitors(tables, room, &[], limit)?;
    for name in &names {
        if visit(tables, room, name)?.is_none() {
            delete_visit(tables, room, name)?;
        }
    }
    Ok(names.len())
}

/// Deletes at most `limit` visits of a room. Returns how many were deleted.
pub(crate) fn clear_visits(
    tables: &mut Tables,
    room: &[u8],
    limit: usize,
) -> Result<usize, FatalError> {
    let names = visitors(tables, room, &[], limit)?;
    names.iter().try_for_each(|name| delete_visit(tables, room, name))?;
    Ok(names.len())
}

/// Asserts that no row outlives its room: a later room of the same name would inherit it.
pub(crate) fn check(view: &impl ReadTables) -> Result<(), FatalError> {
    for table in [LAPSES, GRANTS, GRANTS_BY_END, VISITS] {
        each_row(view, table, &[], None, |key, _| {
            let room = if table == LAPSES { &key[..] } else { &key[1..=usize::from(key[0])] };
            assert!(super::rooms::find(view, room)?.is_some(), "a deleted room has no readers");
            Ok::<_, FatalError>(())
        })?;
    }
    Ok(())
}

fn grant_key(room: &[u8], name: &[u8], last: u64) -> Vec<u8> {
    [&name_key(room), &name_key(name), &last.to_be_bytes()[..]].concat()
}

fn end_key(room: &[u8], last: u64, name: &[u8]) -> Vec<u8> {
    [&name_key(room), &last.to_be_bytes()[..], name].concat()
}

fn visit_key(room: &[u8], name: &[u8]) -> Vec<u8> {
    [&name_key(room), name].concat()
}

fn split_number(key: &[u8]) -> Result<(u64, &[u8]), FatalError> {
    let (number, rest) =
        key.split_first_chunk().ok_or_else(|| corrupt(DecodeError("a key with a number")))?;
    Ok((u64::from_be_bytes(*number), rest))
}

fn encode_pair(one: u64, other: u64) -> Vec<u8> {
    [one.to_le_bytes(), other.to_le_bytes()].concat()
}

fn decode_pair(row: Bytes) -> Result<(u64, u64), FatalError> {
    let mut reader = Reader::new(row);
    Ok((reader.take_u64().map_err(corrupt)?, reader.take_u64().map_err(corrupt)?))
}

impl Wire for Visit {
    fn encode(&self, writer: &mut Writer) {
        writer.put_u64(self.key_changes);
        writer.put_u64(self.last);
        if let Some(since) = self.since {
            since.encode(writer);
        }
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Self {
            key_changes: reader.take_u64()?,
            last: reader.take_u64()?,
            since: if reader.remaining() == 0 { None } else { Some(ClusterTime::decode(reader)?) },
        })
    }
}

impl Wire for LapseState {
    fn encode(&self, writer: &mut Writer) {
        self.deadline.unwrap_or_default().encode(writer);
        writer.put_u64(self.opened_after);
        writer.put_u64(self.public_last);
        writer.put_u64(self.hidden_last);
        writer.put_u64(self.purged_last);
        writer.put_u64(self.erased_last);
        writer.put_u64(self.hidden_topic);
        writer.put_u8(u8::from(self.is_inherited));
        writer.put_u8(u8::from(self.has_all_visits));
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Self {
            deadline: Some(ClusterTime::decode(reader)?).filter(|time| time.0 > 0),
            opened_after: reader.take_u64()?,
            public_last: reader.take_u64()?,
            hidden_last: reader.take_u64()?,
            purged_last: reader.take_u64()?,
            erased_last: reader.take_u64()?,
            hidden_topic: reader.take_u64()?,
            is_inherited: take_flag(reader)?,
            has_all_visits: take_flag(reader)?,
        })
    }
}
