//! [`StreamGroups`]: the consumer groups of a stream, and the entries that their consumers have not acknowledged.
//!
//! Groups, consumers and pending entries are all stored in one tree. Groups and consumers are numbered, so that long
//! names are stored only once.
//!
//! ```text
//! 0        | 0 | name of a group       group u64 | last delivered id | entries read u64
//! group    | 0 | name of a consumer    consumer u64 | seen_ms u64 | [ active_ms u64 ]
//! group    | 1 | id of an entry        consumer u64 | delivered_ms u64 | deliveries u64     pending entries
//! consumer | 0 |                       its name
//! consumer | 1 | id of an entry                                                            its pending entries
//! ```
//! Numbers in keys are big-endian. Times are the wall clock in milliseconds since 1970. `active_ms` exists since
//! format 11, and only where it differs from `seen_ms`.

use alloc::{collections::BinaryHeap, vec, vec::Vec};
use core::{cmp::Reverse, ops::Range};

use bytes::Bytes;
use kernel::{DecodeError, Reader, Wire, Writer};

use crate::{
    idle_clock::IdleClock,
    memory_meter::ITEM_OVERHEAD_BYTES,
    streams::{LISTED_ID_BYTES, StreamId},
    tables::StoreTables,
    tree::{NewItem, Tree, TreeError},
};

/// The kinds of rows that a group or a consumer has.
const NAMES: u8 = 0;
const PENDING: u8 = 1;

/// The owner number under which group names are stored: the stream itself.
const STREAM: u64 = 0;

/// Redis' number for an unknown count of read entries, and for a consumer that was never active.
const UNKNOWN: u64 = u64::MAX;

/// How many rows are read at once.
const ROWS_PER_STEP: u64 = 512;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct StreamGroups {
    pub(crate) rows: Tree,
    /// The last number that a group or a consumer got.
    last_number: u64,
}

/// A consumer group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Group {
    number: u64,
    /// The last entry that was delivered to one of its consumers.
    pub(crate) last_id: StreamId,
    /// How many entries were read up to `last_id`; `None` if that is unknown.
    pub(crate) entries_read: Option<u64>,
}

/// A consumer of a group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Consumer {
    number: u64,
    /// When it last tried to read or claim entries.
    pub(crate) seen_ms: u64,
    /// When a read or a claim last gave the consumer a pending entry.
    pub(crate) active_ms: Option<u64>,
}

/// An entry that was delivered and not acknowledged.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct PendingEntry {
    consumer: u64,
    pub(crate) delivered_ms: u64,
    /// How often it was delivered.
    pub(crate) deliveries: u64,
}

/// Iterates over pending entries. Entries that were already returned may be removed during the iteration.
#[derive(Clone, Debug)]
pub(crate) struct PendingCursor {
    owner: u64,
    /// Where the next page begins; `None` after the last id.
    from: Option<StreamId>,
    page: vec::IntoIter<StreamId>,
}

impl PendingCursor {
    pub(crate) fn new(owner: &dyn PendingOwner, from: StreamId) -> Self {
        Self { owner: owner.number(), from: Some(from), page: Vec::new().into_iter() }
    }

    pub(crate) fn next(
        &mut self,
        groups: &StreamGroups,
        tables: &StoreTables<'_>,
    ) -> Result<Option<StreamId>, TreeError> {
        if self.page.len() == 0
            && let Some(from) = self.from
        {
            let page = groups.pending_of(tables, self.owner, from, ROWS_PER_STEP)?;
            self.from = page.last().and_then(|last| last.next());
            self.page = page.into_iter();
        }
        Ok(self.page.next())
    }
}

/// The owner of pending entries: a group or one of its consumers.
pub(crate) trait PendingOwner {
    fn number(&self) -> u64;
}

impl PendingOwner for Group {
    fn number(&self) -> u64 {
        self.number
    }
}

impl PendingOwner for Consumer {
    fn number(&self) -> u64 {
        self.number
    }
}

impl PendingEntry {
    /// An entry that is delivered to a consumer for the first time.
    pub(crate) const fn new(consumer: &Consumer, now_ms: u64) -> Self {
        Self { consumer: consumer.number, delivered_ms: now_ms, deliveries: 1 }
    }

    pub(crate) const fn belongs_to(&self, consumer: &Consumer) -> bool {
        self.consumer == consumer.number
    }
}

fn key(owner: u64, kind: u8, name: &[u8]) -> Vec<u8> {
    [&owner.to_be_bytes()[..], &[kind], name].concat()
}

/// The part of a key after the owner and the kind.
fn name_of(key: &[u8]) -> &[u8] {
    &key[9..]
}

impl StreamGroups {
    /// True if the stream has no groups, and so no group rows.
    pub(crate) const fn is_empty(&self) -> bool {
        self.rows.len() == 0
    }

    /// Copies the rows into new nodes.
    pub(crate) fn copy(&self, tables: &mut StoreTables<'_>) -> Result<Self, TreeError> {
        Ok(Self { rows: self.rows.copy_nodes(tables)?, last_number: self.last_number })
    }

    fn range(
        &self,
        tables: &StoreTables<'_>,
        owner: u64,
        kind: u8,
    ) -> Result<Range<u64>, TreeError> {
        let (start, _) = self.rows.seek(tables, &key(owner, kind, &[]))?;
        let (end, _) = self.rows.seek(tables, &key(owner, kind + 1, &[]))?;
        Ok(start..end)
    }

    fn put(
        &mut self,
        tables: &mut StoreTables<'_>,
        key: &[u8],
        value: &[u8],
    ) -> Result<(), TreeError> {
        self.rows.put(tables, key, value).map(drop)
    }

    /// Reads a row that exists.
    fn read<T: Wire>(&self, tables: &StoreTables<'_>, key: &[u8]) -> Result<Option<T>, TreeError> {
        self.rows.get(tables, key)?.map(decode).transpose()
    }

    /// The rows of a kind, in the order of their names.
    fn list<T: Wire>(
        &self,
        tables: &StoreTables<'_>,
        owner: u64,
    ) -> Result<Vec<(Bytes, T)>, TreeError> {
        let mut found = Vec::new();
        let range = self.range(tables, owner, NAMES)?;
        self.rows.try_walk(tables, range, |item| {
            found.push((
                Bytes::copy_from_slice(name_of(item.key)),
                Bytes::copy_from_slice(item.value),
            ));
            tables.hold_list(item.key.len() + item.value.len() + 2 * ITEM_OVERHEAD_BYTES as usize)
        })?;
        found.into_iter().map(|(name, row)| Ok((name, decode(row)?))).collect()
    }
}

/// Groups.
impl StreamGroups {
    pub(crate) fn find(
        &self,
        tables: &StoreTables<'_>,
        name: &[u8],
    ) -> Result<Option<Group>, TreeError> {
        self.read(tables, &key(STREAM, NAMES, name))
    }

    pub(crate) fn count(&self, tables: &StoreTables<'_>) -> Result<u64, TreeError> {
        let range = self.range(tables, STREAM, NAMES)?;
        Ok(range.end - range.start)
    }

    pub(crate) fn groups(
        &self,
        tables: &StoreTables<'_>,
    ) -> Result<Vec<(Bytes, Group)>, TreeError> {
        self.list(tables, STREAM)
    }

    /// Creates a group, which must not exist.
    pub(crate) fn create(
        &mut self,
        tables: &mut StoreTables<'_>,
        name: &[u8],
        last_id: StreamId,
        entries_read: Option<u64>,
    ) -> Result<Group, TreeError> {
        self.last_number += 1;
        let group = Group { number: self.last_number, last_id, entries_read };
        self.store(tables, name, &group)?;
        Ok(group)
    }

    /// Stores a changed group.
    pub(crate) fn store(
        &mut self,
        tables: &mut StoreTables<'_>,
        name: &[u8],
        group: &Group,
    ) -> Result<(), TreeError> {
        self.put(tables, &key(STREAM, NAMES, name), &group.to_bytes())
    }

    /// Deletes a group with its consumers and pending entries.
    pub(crate) fn destroy(
        &mut self,
        tables: &mut StoreTables<'_>,
        name: &[u8],
        group: &Group,
    ) -> Result<(), TreeError> {
        for (_, consumer) in self.consumers(tables, group)? {
            self.remove_all(tables, consumer.number)?;
        }
        self.remove_all(tables, group.number)?;
        self.rows.remove(tables, &key(STREAM, NAMES, name))?;
        if self.is_empty() {
            self.last_number = 0;
        }
        Ok(())
    }

    /// Deletes all rows of a group or a consumer.
    fn remove_all(&mut self, tables: &mut StoreTables<'_>, owner: u64) -> Result<(), TreeError> {
        let start = self.range(tables, owner, NAMES)?.start;
        let end = self.range(tables, owner, PENDING)?.end;
        self.rows.splice(tables, start..end, &[])
    }
}

/// Consumers.
impl StreamGroups {
    pub(crate) fn consumer(
        &self,
        tables: &StoreTables<'_>,
        group: &Group,
        name: &[u8],
    ) -> Result<Option<Consumer>, TreeError> {
        self.read(tables, &key(group.number, NAMES, name))
    }

    pub(crate) fn consumers(
        &self,
        tables: &StoreTables<'_>,
        group: &Group,
    ) -> Result<Vec<(Bytes, Consumer)>, TreeError> {
        self.list(tables, group.number)
    }

    pub(crate) fn count_consumers(
        &self,
        tables: &StoreTables<'_>,
        group: &Group,
    ) -> Result<u64, TreeError> {
        let range = self.range(tables, group.number, NAMES)?;
        Ok(range.end - range.start)
    }

    /// Notes that a consumer was seen now, and creates it if necessary. Returns whether it is new.
    pub(crate) fn see_consumer(
        &mut self,
        tables: &mut StoreTables<'_>,
        group: &Group,
        name: &[u8],
        now_ms: u64,
        active_ms: Option<u64>,
    ) -> Result<(Consumer, bool), TreeError> {
        let found = self.consumer(tables, group, name)?;
        let number = match found {
            Some(consumer) => consumer.number,
            None => {
                self.last_number += 1;
                self.put(tables, &key(self.last_number, NAMES, &[]), name)?;
                self.last_number
            }
        };
        let active_ms = if tables.follows_redis_7_4() {
            active_ms.or_else(|| found?.active_ms)
        } else {
            Some(now_ms)
        };
        let consumer = Consumer { number, seen_ms: now_ms, active_ms };
        if found != Some(consumer) {
            self.put(tables, &key(group.number, NAMES, name), &consumer.to_bytes())?;
        }
        Ok((consumer, found.is_none()))
    }

    /// Deletes a consumer with its pending entries. Returns the number of these entries.
    pub(crate) fn remove_consumer(
        &mut self,
        tables: &mut StoreTables<'_>,
        group: &Group,
        name: &[u8],
        consumer: &Consumer,
    ) -> Result<u64, TreeError> {
        let range = self.range(tables, consumer.number, PENDING)?;
        let count = range.end - range.start;
        for id in self.pending_ids(tables, range)? {
            self.rows.remove(tables, &key(group.number, PENDING, &id.key()))?;
        }
        self.remove_all(tables, consumer.number)?;
        self.rows.remove(tables, &key(group.number, NAMES, name))?;
        Ok(count)
    }

    /// The name of the consumer to which an entry was delivered.
    pub(crate) fn consumer_name(
        &self,
        tables: &StoreTables<'_>,
        entry: &PendingEntry,
    ) -> Result<Bytes, TreeError> {
        self.rows.get(tables, &key(entry.consumer, NAMES, &[]))?.ok_or(TreeError::Damaged)
    }
}

/// Pending entries.
impl StreamGroups {
    pub(crate) fn pending_entry(
        &self,
        tables: &StoreTables<'_>,
        group: &Group,
        id: StreamId,
    ) -> Result<Option<PendingEntry>, TreeError> {
        self.read(tables, &key(group.number, PENDING, &id.key()))
    }

    /// The number of pending entries of a group or a consumer.
    pub(crate) fn count_pending(
        &self,
        tables: &StoreTables<'_>,
        owner: &dyn PendingOwner,
    ) -> Result<u64, TreeError> {
        let range = self.range(tables, owner.number(), PENDING)?;
        Ok(range.end - range.start)
    }

    /// The ids of some pending entries of a group or a consumer, from one id on.
    pub(crate) fn pending_from(
        &self,
        tables: &StoreTables<'_>,
        owner: &dyn PendingOwner,
        from: StreamId,
        limit: u64,
    ) -> Result<Vec<StreamId>, TreeError> {
        self.pending_of(tables, owner.number(), from, limit)
    }

    fn pending_of(
        &self,
        tables: &StoreTables<'_>,
        owner: u64,
        from: StreamId,
        limit: u64,
    ) -> Result<Vec<StreamId>, TreeError> {
        let (start, _) = self.rows.seek(tables, &key(owner, PENDING, &from.key()))?;
        let end = self.range(tables, owner, PENDING)?.end;
        self.pending_ids(tables, start..end.min(start.saturating_add(limit)))
    }

    /// The times and ids of the pending entries that have been idle for at least `idle_ms_min`. This reads all pending
    /// entries of the group.
    pub(crate) fn idle_for(
        &self,
        tables: &StoreTables<'_>,
        group: &Group,
        clock: IdleClock,
        idle_ms_min: u64,
    ) -> Result<BinaryHeap<Reverse<(u64, StreamId)>>, TreeError> {
        let mut found = BinaryHeap::new();
        let range = self.range(tables, group.number, PENDING)?;
        self.rows.try_walk(tables, range, |item| {
            let ms = u64::from_le_bytes(
                *item.value[8..].first_chunk().expect("the time follows the consumer"),
            );
            if clock.idle_ms(ms).is_some_and(|idle_ms| idle_ms >= idle_ms_min) {
                found.push(Reverse((ms, StreamId::of_key(name_of(item.key)))));
                tables.hold_list(2 * size_of::<(u64, StreamId)>())?;
            }
            Ok(())
        })?;
        Ok(found)
    }

    /// The first and the last pending entry of a group.
    pub(crate) fn pending_ends(
        &self,
        tables: &StoreTables<'_>,
        group: &Group,
    ) -> Result<Option<(StreamId, StreamId)>, TreeError> {
        let range = self.range(tables, group.number, PENDING)?;
        if range.is_empty() {
            return Ok(None);
        }
        let first = self.pending_ids(tables, range.start..range.start + 1)?;
        let last = self.pending_ids(tables, range.end - 1..range.end)?;
        Ok(first.first().copied().zip(last.first().copied()))
    }

    fn pending_ids(
        &self,
        tables: &StoreTables<'_>,
        range: Range<u64>,
    ) -> Result<Vec<StreamId>, TreeError> {
        let mut ids = Vec::new();
        self.rows.try_walk(tables, range, |item| {
            ids.push(StreamId::of_key(name_of(item.key)));
            tables.hold_list(LISTED_ID_BYTES)
        })?;
        Ok(ids)
    }

    /// Stores a pending entry, which may have belonged to another consumer.
    pub(crate) fn put_pending(
        &mut self,
        tables: &mut StoreTables<'_>,
        group: &Group,
        id: StreamId,
        old: Option<PendingEntry>,
        new: PendingEntry,
    ) -> Result<(), TreeError> {
        self.put(tables, &key(group.number, PENDING, &id.key()), &new.to_bytes())?;
        let old_consumer = old.map(|entry| entry.consumer);
        if old_consumer == Some(new.consumer) {
            return Ok(());
        }
        if let Some(consumer) = old_consumer {
            self.rows.remove(tables, &key(consumer, PENDING, &id.key()))?;
        }
        self.put(tables, &key(new.consumer, PENDING, &id.key()), &[])
    }

    /// Appends consecutive, newly delivered entries to the group's pending entries. Returns false and does nothing if
    /// one of them, or any later entry, is already pending.
    pub(crate) fn append_pending(
        &mut self,
        tables: &mut StoreTables<'_>,
        group: &Group,
        ids: &[StreamId],
        entry: PendingEntry,
    ) -> Result<bool, TreeError> {
        let Some(first) = ids.first() else {
            return Ok(true);
        };
        let end = self.range(tables, group.number, PENDING)?.end;
        if self.rows.seek(tables, &key(group.number, PENDING, &first.key()))?.0 != end {
            return Ok(false);
        }
        for (owner, row) in [(group.number, entry.to_bytes()), (entry.consumer, Bytes::new())] {
            let end = self.range(tables, owner, PENDING)?.end;
            let keys: Vec<_> = ids.iter().map(|id| key(owner, PENDING, &id.key())).collect();
            let items: Vec<NewItem<'_>> = keys.iter().map(|key| (&key[..], &row[..])).collect();
            self.rows.splice(tables, end..end, &items)?;
        }
        Ok(true)
    }

    /// Removes an entry from the pending ones; false if it was not pending.
    pub(crate) fn remove_pending(
        &mut self,
        tables: &mut StoreTables<'_>,
        group: &Group,
        id: StreamId,
    ) -> Result<bool, TreeError> {
        let Some(entry) = self.pending_entry(tables, group, id)? else {
            return Ok(false);
        };
        self.rows.remove(tables, &key(group.number, PENDING, &id.key()))?;
        self.rows.remove(tables, &key(entry.consumer, PENDING, &id.key()))?;
        Ok(true)
    }

    /// Asserts that each pending entry belongs to its group and to one of its consumers.
    pub(crate) fn verify(&self, tables: &StoreTables<'_>) -> Result<(), TreeError> {
        self.rows.verify(tables, |_| {})?;
        let mut rows = self.count(tables)?;
        for (_, group) in self.groups(tables)? {
            let mut of_consumers = 0;
            let consumers = self.consumers(tables, &group)?;
            rows += 2 * consumers.len() as u64 + 2 * self.count_pending(tables, &group)?;
            for (name, consumer) in consumers {
                let row = self.rows.get(tables, &key(consumer.number, NAMES, &[]))?;
                assert_eq!(row, Some(name), "a consumer's number leads to its name");
                of_consumers += self.count_pending(tables, &consumer)?;
                for id in self.pending_from(tables, &consumer, StreamId::default(), u64::MAX)? {
                    let entry = self.pending_entry(tables, &group, id)?;
                    assert!(
                        entry.is_some_and(|entry| entry.belongs_to(&consumer)),
                        "a consumer's pending entry is one of its group"
                    );
                }
            }
            let of_group = self.count_pending(tables, &group)?;
            assert_eq!(of_group, of_consumers, "each pending entry belongs to a consumer");
        }
        assert_eq!(rows, self.rows.len(), "each row belongs to a group or a consumer");
        Ok(())
    }
}

fn decode<T: Wire>(row: Bytes) -> Result<T, TreeError> {
    T::from_bytes(row).map_err(|_| TreeError::Damaged)
}

impl Wire for StreamGroups {
    fn encode(&self, writer: &mut Writer) {
        self.rows.encode(writer);
        writer.put_u64(self.last_number);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Self { rows: Tree::decode(reader)?, last_number: reader.take_u64()? })
    }
}

impl Wire for Group {
    fn encode(&self, writer: &mut Writer) {
        writer.put_u64(self.number);
        self.last_id.encode(writer);
        writer.put_u64(self.entries_read.unwrap_or(UNKNOWN));
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Self {
            number: reader.take_u64()?,
            last_id: StreamId::decode(reader)?,
            entries_read: Some(reader.take_u64()?).filter(|count| *count != UNKNOWN),
        })
    }
}

impl Wire for Consumer {
    fn encode(&self, writer: &mut Writer) {
        writer.put_u64(self.number);
        writer.put_u64(self.seen_ms);
        if self.active_ms != Some(self.seen_ms) {
            writer.put_u64(self.active_ms.unwrap_or(UNKNOWN));
        }
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        let number = reader.take_u64()?;
        let seen_ms = reader.take_u64()?;
        let active_ms = if reader.remaining() > 0 {
            Some(reader.take_u64()?).filter(|ms| *ms != UNKNOWN)
        } else {
            Some(seen_ms)
        };
        Ok(Self { number, seen_ms, active_ms })
    }
}

impl Wire for PendingEntry {
    fn encode(&self, writer: &mut Writer) {
        writer.put_u64(self.consumer);
        writer.put_u64(self.delivered_ms);
        writer.put_u64(self.deliveries);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Self {
            consumer: reader.take_u64()?,
            delivered_ms: reader.take_u64()?,
            deliveries: reader.take_u64()?,
        })
    }
}
