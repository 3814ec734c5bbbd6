//! [`HotRows`]: a write-back cache of rows that are edited in place, such as the nodes of a large collection.
//!
//! ```text
//!   128 groups ─▶ 64 buckets each ─▶ a chain of rows ─▶ the bytes of a row
//! ```
//! It is a hash table that can be cloned at no cost: an edit copies its group and its row only if a clone shares them.

use alloc::{boxed::Box, sync::Arc};
use core::{array, iter::successors, ops::Range};

use super::TableId;

/// The size limit of a hot row's value, in bytes.
pub const HOT_VALUE_BYTES_MAX: usize = 2048;

const GROUPS: usize = 128;
const BUCKETS: usize = 64;

/// With more rows, the search in a bucket would be slow.
pub(super) const ROWS_MAX: usize = 4 * GROUPS * BUCKETS;

/// The key of a row that can be hot. In its table it is encoded as 12 bytes: `object` and `number`, big-endian.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HotKey {
    /// The table of the row.
    pub table: TableId,
    /// The object that the row is part of.
    pub object: u64,
    /// The row's number within that object.
    pub number: u32,
}

impl HotKey {
    #[inline]
    pub(super) fn parse(full_key: &[u8]) -> Option<Self> {
        let (table, key) = full_key.split_first()?;
        let (object, number) = key.split_first_chunk()?;
        let number = u32::from_be_bytes(number.try_into().ok()?);
        Some(Self { table: TableId(*table), object: u64::from_be_bytes(*object), number })
    }

    pub(super) fn full_key(self) -> [u8; 13] {
        let mut key = [self.table.0; 13];
        key[1..9].copy_from_slice(&self.object.to_be_bytes());
        key[9..].copy_from_slice(&self.number.to_be_bytes());
        key
    }

    /// The group and the bucket. Fibonacci hashing spreads the objects, whose parts have consecutive numbers.
    #[inline]
    fn place(self) -> (usize, usize) {
        let first = (self.object.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 51) as usize;
        let bucket = first.wrapping_add(self.number as usize);
        (bucket / BUCKETS % GROUPS, bucket % BUCKETS)
    }
}

/// The current values of some rows.
#[derive(Clone, Debug, Default)]
pub(super) struct HotRows {
    groups: Option<Arc<[Arc<Group>; GROUPS]>>,
    count: usize,
}

/// The first row of each bucket is in the group itself, which saves most searches a cache miss.
type Group = [Option<HotRow>; BUCKETS];

#[derive(Clone, Debug)]
pub(super) struct HotRow {
    pub(super) key: HotKey,
    length: usize,
    buffer: Arc<[u8; HOT_VALUE_BYTES_MAX]>,
    next: Option<Box<Self>>,
}

impl HotRow {
    #[inline]
    pub(super) fn value(&self) -> &[u8] {
        &self.buffer[..self.length]
    }

    /// Replaces a range of the value.
    pub(super) fn edit(&mut self, range: Range<usize>, new: &[u8]) {
        let buffer = Arc::make_mut(&mut self.buffer);
        let new_end = range.start + new.len();
        if new_end != range.end {
            buffer.copy_within(range.end..self.length, new_end);
            self.length = self.length - range.end + new_end;
        }
        buffer[range.start..new_end].copy_from_slice(new);
    }
}

impl HotRows {
    pub(super) const fn len(&self) -> usize {
        self.count
    }

    #[inline]
    pub(super) fn get(&self, key: HotKey) -> Option<&[u8]> {
        let (group, bucket) = key.place();
        chain(&self.groups.as_ref()?[group][bucket]).find(|row| row.key == key).map(HotRow::value)
    }

    pub(super) fn get_mut(&mut self, key: HotKey) -> Option<&mut HotRow> {
        let mut row = self.bucket_mut(key).as_mut()?;
        while row.key != key {
            row = row.next.as_mut()?;
        }
        Some(row)
    }

    /// Adds a row that is not hot yet.
    pub(super) fn insert(&mut self, key: HotKey, value: &[u8]) {
        let bucket = self.bucket_mut(key);
        let buffer = Arc::new([0; HOT_VALUE_BYTES_MAX]);
        let next = bucket.take().map(Box::new);
        bucket.insert(HotRow { key, length: 0, buffer, next }).edit(0..0, value);
        self.count += 1;
    }

    pub(super) fn remove(&mut self, key: HotKey) -> Option<HotRow> {
        // Returns early for a key that is not hot, so that a shared group is not copied.
        self.get(key)?;
        self.count -= 1;
        let bucket = self.bucket_mut(key);
        let mut first = bucket.take()?;
        *bucket = first.next.take().map(|next| *next);
        // If the key belongs to a later row of the bucket, the first row takes that row's place.
        let Some(row) = self.get_mut(key) else { return Some(first) };
        first.next = row.next.take();
        Some(core::mem::replace(row, first))
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &HotRow> {
        let groups = self.groups.iter().flat_map(|groups| groups.iter());
        groups.flat_map(|group| group.iter().flat_map(chain))
    }

    fn bucket_mut(&mut self, key: HotKey) -> &mut Option<HotRow> {
        let groups = self.groups.get_or_insert_with(|| {
            let empty = Arc::new([const { None }; BUCKETS]);
            Arc::new(array::from_fn(|_| Arc::clone(&empty)))
        });
        let (group, bucket) = key.place();
        &mut Arc::make_mut(&mut Arc::make_mut(groups)[group])[bucket]
    }
}

#[inline]
fn chain(bucket: &Option<HotRow>) -> impl Iterator<Item = &HotRow> {
    successors(bucket.as_ref(), |row| row.next.as_deref())
}
