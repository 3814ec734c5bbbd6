//! [`struct@Hash`]: fields with values. Since format 11 each field can expire.
//!
//! ```text
//! row        fields | [ expiries | first time by each clock, 2 u64 ]
//!
//! fields     hash prefix | field             value
//! expiries   0 u8 | field                    clock u8 | time u64
//!            clock u8 | time u64 | field                             in the order in which they expire
//! ```
//! Fields use the same clocks as keys (`value.rs`). Any number of fields can expire at the same moment, and a log entry
//! deletes only some of them (`field_expiry.rs`). The rest are hidden until they are deleted.

use alloc::vec::Vec;
use core::ops::{ControlFlow, Range};

use bytes::Bytes;
use kernel::{ClusterTime, DecodeError, Reader, Wire, Writer};

use crate::{
    keyspace::Now,
    metadata::StoreMetadata,
    slots::{member, with_hash_prefix},
    tables::StoreTables,
    tree::{Direction, Tree, TreeError},
    value::Expiry,
};

/// The encoded length of an expiry: a clock and a time.
const EXPIRY_BYTES: usize = 9;

/// One time for each clock, cluster time and the wall clock; 0 for none.
pub(crate) type TimeByClock = [u64; 2];

/// A callback that receives the tree key and the value of a field.
pub(crate) type FieldVisitor<'v> = dyn FnMut(&[u8], &[u8]) -> ControlFlow<()> + 'v;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Hash {
    /// All fields, also the hidden ones.
    pub(crate) fields: Tree,
    pub(crate) expiries: Tree,
    /// When the first field expires.
    pub(crate) first: TimeByClock,
    /// The field timers that are set for this hash's key: the value of `first` when the hash was last stored.
    pub(crate) timers: TimeByClock,
    /// The number of hidden fields, and the time by which they have expired. Neither is stored.
    hidden: u64,
    hidden_at: Now,
}

fn encode_expiry(expiry: Expiry) -> [u8; EXPIRY_BYTES] {
    let (clock, time) = expiry.clock_and_time();
    let mut bytes = [clock; EXPIRY_BYTES];
    // 0 stands for no time.
    bytes[1..].copy_from_slice(&time.max(1).to_be_bytes());
    bytes
}

fn decode_expiry(bytes: &[u8]) -> Expiry {
    let time = u64::from_be_bytes(*bytes[1..].first_chunk().expect("a time follows the clock"));
    if bytes[0] == 1 { Expiry::Cluster(ClusterTime(time)) } else { Expiry::Wall { ms: time } }
}

fn expiry_key(field: &[u8]) -> Vec<u8> {
    [&[0], field].concat()
}

/// Fields.
impl Hash {
    /// A hash in which no field expires.
    pub(crate) fn new(fields: Tree) -> Self {
        Self { fields, ..Self::default() }
    }

    /// The number of fields that have not expired.
    pub(crate) const fn len(&self) -> u64 {
        self.fields.len() - self.hidden
    }

    pub(crate) fn get(
        &self,
        tables: &StoreTables<'_>,
        field: &[u8],
    ) -> Result<Option<Bytes>, TreeError> {
        if self.hides(tables, field)? {
            return Ok(None);
        }
        self.fields.get(tables, &with_hash_prefix(field))
    }

    pub(crate) fn contains(
        &self,
        tables: &StoreTables<'_>,
        field: &[u8],
    ) -> Result<bool, TreeError> {
        Ok(!self.hides(tables, field)? && self.fields.seek(tables, &with_hash_prefix(field))?.1)
    }

    /// Sets a field, and keeps its expiry. True if it is new.
    pub(crate) fn put(
        &mut self,
        tables: &mut StoreTables<'_>,
        field: &[u8],
        value: &[u8],
    ) -> Result<bool, TreeError> {
        if self.hides(tables, field)? {
            self.remove(tables, field)?;
        }
        self.fields.put(tables, &with_hash_prefix(field), value)
    }

    /// Deletes a field. False if it did not exist or had expired.
    pub(crate) fn remove(
        &mut self,
        tables: &mut StoreTables<'_>,
        field: &[u8],
    ) -> Result<bool, TreeError> {
        let was_hidden = self.hides(tables, field)?;
        self.hidden -= u64::from(was_hidden);
        tables.metadata.expired_fields += u64::from(was_hidden);
        self.set_expiry(tables, field, None)?;
        Ok(self.fields.remove(tables, &with_hash_prefix(field))? && !was_hidden)
    }

    /// Visits the fields that have not expired.
    pub(crate) fn walk(
        &self,
        tables: &StoreTables<'_>,

        visit: &mut FieldVisitor<'_>,
    ) -> Result<(), TreeError> {
        let mut result = Ok(());
        self.fields.walk(tables, 0..self.fields.len(), Direction::Forward, |item| {
            match self.hides(tables, member(item.key)) {
                Ok(false) => visit(item.key, item.value),
                Ok(true) => ControlFlow::Continue(()),
                Err(error) => {
                    result = Err(error);
                    ControlFlow::Break(())
                }
            }
        })?;
        result
    }

    /// Converts ranks among the fields that have not expired to indexes of [`Hash::fields`].
    pub(crate) fn skip_hidden(
        &self,
        tables: &StoreTables<'_>,
        ranks: &mut [u64],
    ) -> Result<(), TreeError> {
        let mut visible_before = Vec::new();
        for field in self.hidden_fields(tables, u64::MAX)? {
            visible_before.push(self.fields.seek(tables, &with_hash_prefix(&field))?.0);
        }
        visible_before.sort_unstable();
        (0..).zip(&mut visible_before).for_each(|(hidden_before, index)| *index -= hidden_before);
        for rank in ranks {
            *rank += visible_before.partition_point(|visible| visible <= rank) as u64;
        }
        Ok(())
    }

    /// Copies both trees into new nodes.
    pub(crate) fn copy(&self, tables: &mut StoreTables<'_>) -> Result<Self, TreeError> {
        let fields = self.fields.copy_nodes(tables)?;
        Ok(Self { fields, expiries: self.expiries.copy_nodes(tables)?, ..*self })
    }
}

/// Expiries.
impl Hash {
    pub(crate) const fn has_expiries(&self) -> bool {
        self.expiries.len() > 0
    }

    /// The earliest field expiry on each clock, if there is one.
    pub(crate) fn first_expiries(&self) -> impl Iterator<Item = Expiry> {
        let both =
            [Expiry::Cluster(ClusterTime(self.first[0])), Expiry::Wall { ms: self.first[1] }];
        both.into_iter().filter(|expiry| expiry.clock_and_time().1 > 0)
    }

    /// When the first field expires, in milliseconds since 1970.
    pub(crate) fn first_deadline_ms(&self, metadata: &StoreMetadata) -> Option<u64> {
        self.first_expiries().map(|expiry| expiry.wall_ms(metadata)).min()
    }

    pub(crate) fn expiry(
        &self,
        tables: &StoreTables<'_>,
        field: &[u8],
    ) -> Result<Option<Expiry>, TreeError> {
        if !self.has_expiries() {
            return Ok(None);
        }
        Ok(self.expiries.get(tables, &expiry_key(field))?.map(|bytes| decode_expiry(&bytes)))
    }

    /// Sets or removes the expiry of an existing field. The expiry must be later than the time up to which fields are
    /// hidden.
    pub(crate) fn set_expiry(
        &mut self,
        tables: &mut StoreTables<'_>,
        field: &[u8],
        new: Option<Expiry>,
    ) -> Result<(), TreeError> {
        let old = self.expiry(tables, field)?;
        if old == new {
            return Ok(());
        }
        if let Some(old) = old {
            let was_there = self.expiries.remove(tables, &[&encode_expiry(old), field].concat())?;
            assert!(was_there, "the expiry of a field is also indexed by its time");
        }
        if let Some(new) = new.map(encode_expiry) {
            self.expiries.put(tables, &[&new, field].concat(), &[])?;
            self.expiries.put(tables, &expiry_key(field), &new)?;
        } else {
            self.expiries.remove(tables, &expiry_key(field))?;
        }
        assert!(
            self.expiries.len().is_multiple_of(2),
            "each expiry has one item by field and one by time"
        );
        for (clock, time) in old.into_iter().chain(new).map(Expiry::clock_and_time) {
            let index = usize::from(clock - 1);
            if !(1..time).contains(&self.first[index]) {
                self.first[index] = self.first_time(tables, clock)?;
            }
        }
        Ok(())
    }

    fn first_time(&self, tables: &StoreTables<'_>, clock: u8) -> Result<u64, TreeError> {
        let first = self.expiries.item_at(tables, self.expiries.seek(tables, &[clock])?.0)?;
        let first = first.filter(|(key, _)| key[0] == clock);
        Ok(first.map_or(0, |(key, _)| decode_expiry(&key).clock_and_time().1))
    }

    /// Hides the fields that have expired by now. That takes logarithmic time.
    pub(crate) fn hide_expired(
        &mut self,
        tables: &StoreTables<'_>,
        now: Now,
    ) -> Result<(), TreeError> {
        self.hidden_at = now;
        self.hidden = self.hidden_ranges(tables)?.iter().map(|range| range.end - range.start).sum();
        Ok(())
    }

    pub(crate) const fn has_hidden_fields(&self) -> bool {
        self.hidden > 0
    }

    /// True if the field has expired and is not deleted yet.
    pub(crate) fn hides(&self, tables: &StoreTables<'_>, field: &[u8]) -> Result<bool, TreeError> {
        Ok(self.hidden > 0
            && self.expiry(tables, field)?.is_some_and(|expiry| self.hidden_at.is_past(expiry)))
    }

    fn hidden_ranges(&self, tables: &StoreTables<'_>) -> Result<[Range<u64>; 2], TreeError> {
        let before = |expiry| {
            let end = encode_expiry(expiry);
            Ok::<_, TreeError>(
                self.expiries.seek(tables, &end[..1])?.0..self.expiries.seek(tables, &end)?.0,
            )
        };
        let Now { cluster_time, wall_ms } = self.hidden_at;
        Ok([
            before(Expiry::Cluster(ClusterTime(cluster_time.0.saturating_add(1))))?,
            before(Expiry::Wall { ms: wall_ms + 1 })?,
        ])
    }

    /// The names of up to `limit` hidden fields.
    pub(crate) fn hidden_fields(
        &self,
        tables: &StoreTables<'_>,
        limit: u64,
    ) -> Result<Vec<Bytes>, TreeError> {
        let mut fields = Vec::new();
        if self.hidden == 0 {
            return Ok(fields);
        }
        for Range { start, end } in self.hidden_ranges(tables)? {
            let end = end.min(start.saturating_add(limit - fields.len() as u64));
            self.expiries.walk(tables, start..end, Direction::Forward, |item| {
                fields.push(Bytes::copy_from_slice(&item.key[EXPIRY_BYTES..]));
                ControlFlow::Continue(())
            })?;
        }
        Ok(fields)
    }

    /// Asserts that each expiry belongs to a field, and can be found by its field and by its time.
    pub(crate) fn verify(&self, tables: &StoreTables<'_>) -> Result<(), TreeError> {
        self.fields.verify(tables, |_| {})?;
        let mut by_time = Vec::new();
        self.expiries
            .verify(tables, |item| by_time.extend((item.key[0] > 0).then(|| item.key.to_vec())))?;
        assert_eq!(by_time.len() as u64 * 2, self.expiries.len(), "an expiry has two items");
        for key in by_time {
            let field = &key[EXPIRY_BYTES..];
            assert!(self.contains(tables, field)?, "an expiry belongs to a field");
            assert_eq!(
                self.expiry(tables, field)?,
                Some(decode_expiry(&key)),
                "both items have the same time"
            );
        }
        let first = [self.first_time(tables, 1)?, self.first_time(tables, 2)?];
        assert_eq!(self.first, first, "a hash has the times of its first expiries");
        Ok(())
    }
}

impl Wire for Hash {
    fn encode(&self, writer: &mut Writer) {
        self.fields.encode(writer);
        if self.has_expiries() {
            self.expiries.encode(writer);
            self.first.iter().for_each(|time| writer.put_u64(*time));
        }
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        let mut hash = Self::new(Tree::decode(reader)?);
        if reader.remaining() > 0 {
            hash.expiries = Tree::decode(reader)?;
            hash.first = [reader.take_u64()?, reader.take_u64()?];
            hash.timers = hash.first;
        }
        Ok(hash)
    }
}
