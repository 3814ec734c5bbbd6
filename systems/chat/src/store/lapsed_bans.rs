//! Bans that have lapsed. They keep nobody out any more, but the users whom they cover still cannot read the messages
//! that were posted under them.
//!
//! ```text
//! lapsed bans  room, last ─▶ bans, each: first u64 | 1 u8 | mask
//!                                        first u64 | 2 u8 | address range
//!                            exceptions, each: mask
//!                            exempt users, each: name | since u64
//! ```
//! A row belongs to one lapse. `last` is the last message before that lapse, and is big-endian. This table came with
//! format 19.

use alloc::vec::Vec;
use core::ops::Range;

use bytes::Bytes;
use kernel::{
    ClusterTime, DecodeError, FatalError, Reader, TableId, Tables, Wire, Writer,
    tables::{ReadTables, each_row, prefix_end},
};

use super::{corrupt, name_key, nick_owners, rooms};
use crate::{address_range::AddressRange, modes::matches_user};

const LAPSED_BANS: TableId = TableId(90);

/// The bans that one lapse has ended.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct LapsedBans {
    pub(crate) bans: Vec<LapsedBan>,
    /// The masks of the users to whom no [`BanTarget::Mask`] applied.
    pub(crate) exceptions: Vec<Bytes>,
    /// The members and operators, to whom no ban applied, each with the time at which they took their nickname.
    pub(crate) exempt_users: Vec<(Bytes, ClusterTime)>,
}

/// A ban that a lapse has ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct LapsedBan {
    /// The first message that was posted under the ban.
    pub(crate) first: u64,
    pub(crate) target: BanTarget,
}

/// Whom a lapsed ban covers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum BanTarget {
    Mask(Bytes),
    Addresses(AddressRange),
}

/// Records the bans that have ended after the message `last`.
pub(crate) fn save(
    tables: &mut Tables,
    room: &[u8],
    last: u64,
    lapsed: &LapsedBans,
) -> Result<(), FatalError> {
    tables.put(LAPSED_BANS, &key(room, last), &lapsed.to_bytes())
}

/// Counts the lapses that a room has recorded, up to `limit`.
pub(crate) fn count(
    view: &impl ReadTables,
    room: &[u8],
    limit: usize,
) -> Result<usize, FatalError> {
    let prefix = name_key(room);
    Ok(view.scan(LAPSED_BANS, &prefix, prefix_end(&prefix).as_deref(), limit)?.len())
}

/// Lists the ranges of messages that were posted while a ban covered this user.
pub(crate) fn withheld_from(
    view: &impl ReadTables,
    room: &[u8],
    name: &[u8],
) -> Result<Vec<Range<u64>>, FatalError> {
    let mut ranges = Vec::new();
    // These bans never covered a visitor without a nickname.
    if name.is_empty() {
        return Ok(ranges);
    }
    let prefix = name_key(room);
    each_row(view, LAPSED_BANS, &prefix, prefix_end(&prefix).as_deref(), |key, row| {
        let lapsed = LapsedBans::from_bytes(row).map_err(corrupt)?;
        let last = key.last_chunk().ok_or_else(|| corrupt(DecodeError("a key with a number")))?;
        let owner = nick_owners::find(view, name)?;
        if let Some(first) = lapsed.first_withheld(name, owner.as_ref()) {
            ranges.push(first..u64::from_be_bytes(*last) + 1);
        }
        Ok::<_, FatalError>(())
    })?;
    Ok(ranges)
}

/// Deletes at most `limit` rows whose messages are all before `first`. Returns how many were deleted.
pub(crate) fn delete_before(
    tables: &mut Tables,
    room: &[u8],
    first: u64,
    limit: usize,
) -> Result<usize, FatalError> {
    let rows = tables.scan(LAPSED_BANS, &name_key(room), Some(&key(room, first)), limit)?;
    rows.iter().try_for_each(|(key, _)| tables.delete(LAPSED_BANS, key).map(drop))?;
    Ok(rows.len())
}

/// Asserts that no row outlives its room: a later room of the same name would inherit it.
pub(crate) fn check(view: &impl ReadTables) -> Result<(), FatalError> {
    each_row(view, LAPSED_BANS, &[], None, |key, _| {
        let room = &key[1..=usize::from(key[0])];
        assert!(rooms::find(view, room)?.is_some(), "a deleted room has no lapsed bans");
        Ok::<_, FatalError>(())
    })
}

fn key(room: &[u8], last: u64) -> Vec<u8> {
    [&name_key(room), &last.to_be_bytes()[..]].concat()
}

impl LapsedBans {
    /// The first message that was posted while one of the bans covered this user; nothing if none of them did.
    fn first_withheld(&self, name: &[u8], owner: Option<&nick_owners::NickOwner>) -> Option<u64> {
        let since = owner.map(|owner| owner.since);
        let is_user = |(exempt, exempt_since): &(Bytes, ClusterTime)| {
            exempt == name && Some(*exempt_since) == since
        };
        if self.exempt_users.iter().any(is_user) {
            return None;
        }
        let address = owner.and_then(|owner| owner.address);
        let has_exception = self.exceptions.iter().any(|mask| matches_user(mask, name, address));
        let covers_user = |ban: &&LapsedBan| match &ban.target {
            BanTarget::Mask(mask) => !has_exception && matches_user(mask, name, address),
            BanTarget::Addresses(range) => address.is_some_and(|address| range.contains(address)),
        };
        self.bans.iter().filter(covers_user).map(|ban| ban.first).min()
    }
}

impl Wire for LapsedBans {
    fn encode(&self, writer: &mut Writer) {
        writer.put_list(&self.bans);
        writer.put_count(self.exceptions.len());
        self.exceptions.iter().for_each(|mask| writer.put_bytes(mask));
        writer.put_count(self.exempt_users.len());
        for (name, since) in &self.exempt_users {
            writer.put_bytes(name);
            since.encode(writer);
        }
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        let mut lapsed = Self { bans: reader.take_list()?, ..Self::default() };
        for _ in 0..reader.take_u32()? {
            lapsed.exceptions.push(reader.take_bytes()?);
        }
        for _ in 0..reader.take_u32()? {
            lapsed.exempt_users.push((reader.take_bytes()?, ClusterTime::decode(reader)?));
        }
        Ok(lapsed)
    }
}

impl Wire for LapsedBan {
    fn encode(&self, writer: &mut Writer) {
        writer.put_u64(self.first);
        match &self.target {
            BanTarget::Mask(mask) => {
                writer.put_u8(1);
                writer.put_bytes(mask);
            }
            BanTarget::Addresses(range) => {
                writer.put_u8(2);
                range.encode(writer);
            }
        }
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        let first = reader.take_u64()?;
        let target = match reader.take_u8()? {
            1 => BanTarget::Mask(reader.take_bytes()?),
            2 => BanTarget::Addresses(AddressRange::decode(reader)?),
            _ => return Err(DecodeError("a lapsed ban of kind 1 or 2")),
        };
        Ok(Self { first, target })
    }
}
