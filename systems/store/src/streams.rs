//! [`Stream`]: a list of entries that only grows at its end, each with a rising id.
//!
//! An id is a time in milliseconds and a sequence number. As a tree key both are big-endian. The value of an entry is
//! the list of its fields and values, each with its length in front.

use alloc::{format, string::String, vec::Vec};
use core::ops::Range;

use bytes::Bytes;
use kernel::{DecodeError, Reader, Wire, Writer};

use crate::{
    idle_clock::IdleClock,
    stream_groups::{Group, PendingEntry, StreamGroups},
    tables::StoreTables,
    tree::{Tree, TreeError},
};

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Stream {
    pub(crate) entries: Tree,
    /// The largest id that was ever used.
    pub(crate) last_id: StreamId,
    /// The largest id of the deleted entries.
    pub(crate) max_deleted_id: StreamId,
    /// How many entries were ever added.
    pub(crate) entries_added: u64,
    /// The consumer groups. Since format 7.
    pub(crate) groups: StreamGroups,
}

/// The memory of an id in a growing list, in bytes.
pub(crate) const LISTED_ID_BYTES: usize = 2 * size_of::<StreamId>();

/// Counts the entries that a group has read, unless deletions make the count unknown.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ReadCounter {
    /// True if the count includes entries that were removed before the group read them. Earlier formats ignore such
    /// entries.
    counts_skipped: bool,
    length: u64,
    first_id: StreamId,
    last_id: StreamId,
    max_deleted_id: StreamId,
    entries_added: u64,
}

/// The id of an entry.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct StreamId {
    pub(crate) ms: u64,
    pub(crate) sequence: u64,
}

impl StreamId {
    pub(crate) const MAX: Self = Self { ms: u64::MAX, sequence: u64::MAX };

    pub(crate) fn key(self) -> [u8; 16] {
        (u128::from(self.ms) << 64 | u128::from(self.sequence)).to_be_bytes()
    }

    pub(crate) fn of_key(key: &[u8]) -> Self {
        let key = key.first_chunk().expect("a stream id has 16 bytes");
        let id = u128::from_be_bytes(*key);
        let half = |bits: u128| u64::try_from(bits & u128::from(u64::MAX)).expect("it was masked");
        Self { ms: half(id >> 64), sequence: half(id) }
    }

    /// The next id; `None` after the last.
    pub(crate) const fn next(self) -> Option<Self> {
        match (self.sequence.checked_add(1), self.ms.checked_add(1)) {
            (Some(sequence), _) => Some(Self { ms: self.ms, sequence }),
            (None, Some(ms)) => Some(Self { ms, sequence: 0 }),
            (None, None) => None,
        }
    }

    /// The id before; `None` before the first.
    pub(crate) const fn previous(self) -> Option<Self> {
        match (self.sequence.checked_sub(1), self.ms.checked_sub(1)) {
            (Some(sequence), _) => Some(Self { ms: self.ms, sequence }),
            (None, Some(ms)) => Some(Self { ms, sequence: u64::MAX }),
            (None, None) => None,
        }
    }

    pub(crate) fn to_text(self) -> String {
        format!("{}-{}", self.ms, self.sequence)
    }
}

impl Stream {
    /// The id of the first entry; 0-0 if there is none.
    pub(crate) fn first_id(&self, tables: &StoreTables<'_>) -> Result<StreamId, TreeError> {
        let first = self.entries.item_at(tables, 0)?;
        Ok(first.map_or_else(StreamId::default, |(key, _)| StreamId::of_key(&key)))
    }

    /// The id of the last entry that is still there; 0-0 if there is none.
    pub(crate) fn top_id(&self, tables: &StoreTables<'_>) -> Result<StreamId, TreeError> {
        let top = match self.entries.len().checked_sub(1) {
            Some(index) => self.entries.item_at(tables, index)?,
            None => None,
        };
        Ok(top.map_or_else(StreamId::default, |(key, _)| StreamId::of_key(&key)))
    }

    /// The range of up to `count` entries after an id.
    pub(crate) fn entries_after(
        &self,
        tables: &StoreTables<'_>,
        id: StreamId,
        count: u64,
    ) -> Result<Range<u64>, TreeError> {
        let (index, is_there) = self.entries.seek(tables, &id.key())?;
        let start = index + u64::from(is_there);
        Ok(start..self.entries.len().min(start.saturating_add(count)))
    }

    /// The ids of a range of entries.
    pub(crate) fn ids(
        &self,
        tables: &StoreTables<'_>,
        range: Range<u64>,
    ) -> Result<Vec<StreamId>, TreeError> {
        let mut ids = Vec::new();
        self.entries.try_walk(tables, range, |item| {
            ids.push(StreamId::of_key(item.key));
            tables.hold_list(LISTED_ID_BYTES)
        })?;
        Ok(ids)
    }

    /// Deletes an entry. False if it did not exist.
    pub(crate) fn delete(
        &mut self,
        tables: &mut StoreTables<'_>,
        id: StreamId,
    ) -> Result<bool, TreeError> {
        let was_there = self.entries.remove(tables, &id.key())?;
        if was_there {
            self.max_deleted_id = self.max_deleted_id.max(id);
        }
        Ok(was_there)
    }

    /// The memory of this value, which contains the root nodes.
    pub(crate) const fn root_bytes(&self) -> usize {
        self.entries.root_bytes() + self.groups.rows.root_bytes()
    }

    /// Up to `count` pending entries that still exist and are idle for `idle_ms_min`, by time of delivery.
    pub(crate) fn idle_entries(
        &self,
        tables: &StoreTables<'_>,
        group: &Group,
        clock: IdleClock,
        idle_ms_min: u64,
        count: u64,
    ) -> Result<Vec<(StreamId, PendingEntry)>, TreeError> {
        let mut candidates = self.groups.idle_for(tables, group, clock, idle_ms_min)?;
        let mut found = Vec::new();
        while (found.len() as u64) < count
            && let Some(core::cmp::Reverse((_, id))) = candidates.pop()
        {
            if self.entries.seek(tables, &id.key())?.1 {
                found.push((
                    id,
                    self.groups.pending_entry(tables, group, id)?.ok_or(TreeError::Damaged)?,
                ));
            }
        }
        Ok(found)
    }

    pub(crate) fn read_counter(&self, tables: &StoreTables<'_>) -> Result<ReadCounter, TreeError> {
        Ok(ReadCounter {
            counts_skipped: tables.follows_redis_7_4(),
            length: self.entries.len(),
            first_id: self.first_id(tables)?,
            last_id: self.last_id,
            max_deleted_id: self.max_deleted_id,
            entries_added: self.entries_added,
        })
    }
}

impl ReadCounter {
    /// True if an entry at or after this id was deleted.
    fn has_gap_from(&self, id: StreamId) -> bool {
        self.length > 0
            && self.max_deleted_id != StreamId::default()
            && (self.counts_skipped || self.max_deleted_id >= self.first_id)
            && self.max_deleted_id >= id
    }

    /// How many entries were added up to an id; `None` if deleted entries make that unknown.
    fn count_until(&self, id: StreamId) -> Option<u64> {
        let is_whole =
            self.max_deleted_id == StreamId::default() || self.max_deleted_id < self.first_id;
        let before_first = self.entries_added.saturating_sub(self.length);
        match () {
            () if self.entries_added == 0 => Some(0),
            () if self.length == 0 && id <= self.last_id => Some(self.entries_added),
            () if self.counts_skipped && id != StreamId::default() && id < self.max_deleted_id => {
                None
            }
            () if id == self.last_id => Some(self.entries_added),
            () if id > self.last_id || !is_whole => None,
            () if id < self.first_id => Some(before_first),
            () if id == self.first_id => Some(before_first + 1),
            () => None,
        }
    }

    /// The number of entries that a group has read after it has read one more.
    pub(crate) fn count_read(&self, group: &Group, id: StreamId) -> Option<u64> {
        let has_gap = if self.counts_skipped {
            group.last_id < self.first_id || self.has_gap_from(group.last_id)
        } else {
            self.has_gap_from(id)
        };
        match group.entries_read {
            Some(count) if !has_gap => count.checked_add(1),
            before if self.entries_added == 0 => before,
            _ => self.count_until(id),
        }
    }

    /// How many entries a group has not read yet; `None` if that is unknown.
    pub(crate) fn lag(&self, group: &Group) -> Option<i64> {
        let has_read_none = group.last_id.max(self.max_deleted_id) < self.first_id;
        if self.counts_skipped && self.entries_added > 0 && (self.length == 0 || has_read_none) {
            return Some(self.length.cast_signed());
        }
        let read = match group.entries_read {
            _ if self.entries_added == 0 => Some(0),
            Some(count) if !self.has_gap_from(group.last_id) => Some(count),
            _ => self.count_until(group.last_id),
        };
        read.map(|read| self.entries_added.wrapping_sub(read).cast_signed())
    }
}

impl Wire for StreamId {
    fn encode(&self, writer: &mut Writer) {
        writer.put_u64(self.ms);
        writer.put_u64(self.sequence);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Self { ms: reader.take_u64()?, sequence: reader.take_u64()? })
    }
}

impl Wire for Stream {
    fn encode(&self, writer: &mut Writer) {
        self.entries.encode(writer);
        self.last_id.encode(writer);
        self.max_deleted_id.encode(writer);
        writer.put_u64(self.entries_added);
        if !self.groups.is_empty() {
            self.groups.encode(writer);
        }
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Self {
            entries: Tree::decode(reader)?,
            last_id: StreamId::decode(reader)?,
            max_deleted_id: StreamId::decode(reader)?,
            entries_added: reader.take_u64()?,
            groups: if reader.remaining() > 0 {
                StreamGroups::decode(reader)?
            } else {
                StreamGroups::default()
            },
        })
    }
}

/// Encodes fields and values as the value of an entry.
pub(crate) fn pack(parts: &[Bytes]) -> Vec<u8> {
    let mut writer = Writer::with_capacity(parts.iter().map(|part| part.len() + 4).sum());
    parts.iter().for_each(|part| writer.put_bytes(part));
    writer.into_vec()
}

/// Decodes what [`pack`] has encoded.
pub(crate) fn unpack(mut packed: &[u8]) -> Vec<&[u8]> {
    const WHOLE: &str = "an entry of a stream is whole";
    let mut parts = Vec::new();
    while !packed.is_empty() {
        let (length, rest) = packed.split_first_chunk().expect(WHOLE);
        let (part, rest) =
            rest.split_at_checked(u32::from_le_bytes(*length) as usize).expect(WHOLE);
        parts.push(part);
        packed = rest;
    }
    parts
}
