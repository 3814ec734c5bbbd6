//! [`Shard`]: a part of the row cache, with its rows packed into one block of memory.
//!
//! ```text
//!   block   row | row | dead row | row | ...free...          the oldest first
//!   row     since u64 | key length u16 | value length u32 | key | value
//! ```
//! A value of the same length is overwritten in place. Otherwise the old row is marked as dead and the new one is
//! appended. A compaction slides the live rows together, and evicts the oldest if room is needed.
//!
//! The block is an anonymous memory mapping. Its pages take memory only once they are written, and unmapping returns
//! them at once, whereas the allocator would keep them for another second.

use std::{hint::black_box, ops::Range};

use bytes::{Buf as _, BufMut as _};
use xxhash_rust::xxh3::xxh3_64;

use super::{Version, index::Index};
use crate::key_filter::position_among;

/// The largest capacity for which offsets fit into the index.
pub(super) const CAPACITY_MAX: usize = 1 << 30;

const HEADER_BYTES: usize = 14;

/// The version of a row that was replaced or deleted.
const DEAD: Version = Version(u64::MAX);

/// A compaction copies all live rows, so it must gain at least this fraction of them...
const LIVE_BYTES_PER_DEAD_BYTE: usize = 4;
/// ...or, if a row does not fit otherwise, this fraction of the capacity.
const CAPACITY_PER_DEAD_BYTE: usize = 16;

/// An eviction frees this fraction of the capacity.
const CAPACITY_PER_EVICTED_BYTE: usize = 8;

/// One recent miss is remembered for each so many bytes of the capacity.
const CAPACITY_PER_MISS: usize = 256;

#[cfg(not(target_family = "wasm"))]
type Block = memmap2::MmapMut;
#[cfg(target_family = "wasm")]
type Block = Vec<u8>;

/// A key with its value.
#[derive(Clone, Copy)]
pub(super) struct Row<'a> {
    /// The key has had this value at least since this version.
    pub(super) since: Version,
    pub(super) key: &'a [u8],
    pub(super) value: &'a [u8],
}

/// Under which condition a row is stored.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Admission {
    /// Only to replace the cached value of its key.
    IfCached,
    /// Also if the shard is not full.
    IfRoom,
    /// Also if older rows must be evicted for it.
    Evicting,
}

#[derive(Debug)]
pub(super) struct Shard {
    /// `None` until the first row is stored.
    block: Option<Block>,
    index: Index,
    /// The limit for the rows and the index together.
    capacity: usize,
    /// The offset after the last row.
    end: usize,
    /// The greatest value that `end` has had. The block takes this much memory.
    end_max: usize,
    dead_bytes: usize,
    /// Fingerprints of keys that were read recently but not cached, like the doorkeeper of `TinyLFU` (Einziger,
    /// Friedman and Manes, 2017).
    misses: Vec<u16>,
    /// True from an eviction until a quarter of the shard is free. The room that an eviction makes is kept for rows
    /// that are read repeatedly; otherwise a scan of cold keys would evict all hot ones.
    is_full: bool,
    /// True while the shard stores nothing, because the node needs the memory.
    is_released: bool,
}

impl Shard {
    pub(super) fn new(capacity: usize) -> Self {
        Self {
            block: None,
            index: Index::default(),
            capacity,
            end: 0,
            end_max: 0,
            dead_bytes: 0,
            misses: Vec::new(),
            is_full: false,
            is_released: false,
        }
    }

    pub(super) fn get(&self, hash: u64, key: &[u8]) -> Option<Row<'_>> {
        self.find(hash, key).map(|(_, row)| row)
    }

    /// Stores a row, and returns true if it was admitted. Either way, an older value of its key is gone afterwards.
    pub(super) fn put(&mut self, hash: u64, row: Row<'_>, admission: Admission) -> bool {
        let old = self.find(hash, row.key).map(|(offset, old)| (offset, old.bytes()));
        if let Some((offset, old_bytes)) = old {
            if old_bytes == row.bytes() {
                self.write_at(offset, row);
                return true;
            }
            self.remove_at(hash, offset);
        }
        let is_admitted = match admission {
            Admission::IfCached => old.is_some(),
            Admission::IfRoom => old.is_some() || !self.is_full,
            Admission::Evicting => true,
        };
        if !is_admitted || self.is_released || self.index.is_crowded(hash) {
            return false;
        }
        if !self.make_room(row.bytes(), admission) {
            return false;
        }
        self.write_at(self.end, row);
        self.index.insert(hash, self.end);
        self.end += row.bytes();
        self.end_max = self.end_max.max(self.end);
        true
    }

    pub(super) fn remove(&mut self, hash: u64, key: &[u8]) {
        if let Some((offset, _)) = self.find(hash, key) {
            self.remove_at(hash, offset);
        }
    }

    /// Records that a key was not found. Returns true if it was recently missed in the same version.
    pub(super) fn record_miss(&mut self, hash: u64, version: Version) -> bool {
        if self.misses.is_empty() {
            self.misses = vec![0; 1 + self.capacity / CAPACITY_PER_MISS];
        }
        // The top bits of a hash are the same for all keys of a shard, and the lower half chooses the position.
        let [.., low, high, _, _] = hash.wrapping_add(version.0 << u32::BITS).to_le_bytes();
        let fingerprint = u16::from_le_bytes([low, high]);
        let position = position_among(hash << u32::BITS, self.misses.len());
        std::mem::replace(&mut self.misses[position], fingerprint) == fingerprint
    }

    /// The first step of prefetching a row: loads its slot of the index.
    pub(super) fn prefetch_slot(&self, hash: u64) {
        self.index.prefetch(hash);
    }

    /// The second step: loads the header of the row that probably has this hash, and returns its offset.
    pub(super) fn prefetch_header(&self, hash: u64) -> Option<usize> {
        let offset = self.index.candidates(hash).next()?;
        black_box(self.rows()[offset]);
        Some(offset)
    }

    /// The key and the value of the row at `offset`, in one slice.
    pub(super) fn pair_at(&self, offset: usize) -> &[u8] {
        &self.rows()[offset + HEADER_BYTES..offset + self.row_at(offset).bytes()]
    }

    /// The size of the live keys and values.
    pub(super) const fn pair_bytes(&self) -> usize {
        self.end - self.dead_bytes - HEADER_BYTES * self.index.len()
    }

    /// The size of the live rows and the index.
    pub(super) const fn live_bytes(&self) -> usize {
        self.end - self.dead_bytes + self.index.bytes()
    }

    /// The current limit of [`Shard::live_bytes`].
    pub(super) const fn capacity(&self) -> usize {
        if self.is_released { 0 } else { self.capacity }
    }

    /// Drops all rows, and stores none until the shard is restored. Returns the memory that this has freed.
    pub(super) fn release(&mut self) -> usize {
        let bytes = self.end_max + self.index.bytes();
        *self = Self { is_released: true, ..Self::new(self.capacity) };
        bytes
    }

    /// The part of the block that has been written, and so occupies memory.
    pub(super) const fn occupied_bytes(&self) -> usize {
        self.end_max
    }

    /// Whether more than half of the capacity was written but is no longer used.
    pub(super) const fn is_sparse(&self) -> bool {
        self.occupied_bytes() - (self.end - self.dead_bytes) > self.capacity / 2
    }

    /// If the shard is sparse, moves its rows into a new block, and returns the old one to the operating system.
    pub(super) fn shrink(&mut self) {
        if !self.is_sparse() {
            return;
        }
        let Some(mut block) = map_block(self.capacity) else {
            return;
        };
        self.compact(0);
        block[..self.end].copy_from_slice(&self.rows()[..self.end]);
        self.block = Some(block);
        self.end_max = self.end;
    }

    /// Lets a released shard store rows again, if its capacity is at most `bytes`. Returns that capacity.
    pub(super) const fn restore_within(&mut self, bytes: usize) -> Option<usize> {
        if !self.is_released || self.capacity > bytes {
            return None;
        }
        self.is_released = false;
        Some(self.capacity)
    }

    fn find(&self, hash: u64, key: &[u8]) -> Option<(usize, Row<'_>)> {
        let mut rows = self.index.candidates(hash).map(|offset| (offset, self.row_at(offset)));
        rows.find(|(_, row)| row.key == key)
    }

    fn remove_at(&mut self, hash: u64, offset: usize) {
        self.index.remove(hash, offset);
        self.dead_bytes += self.row_at(offset).bytes();
        (&mut self.rows_mut()[offset..]).put_u64_le(DEAD.0);
        if self.live_bytes() < self.capacity / 4 * 3 {
            self.is_full = false;
        }
    }

    /// Prepares to append a row of this size. Returns false if there is no room for it.
    fn make_room(&mut self, row_bytes: usize, admission: Admission) -> bool {
        let fits = |shard: &Self| {
            shard.end + row_bytes + shard.index.bytes_after_insert() <= shard.capacity
        };
        let has_many_dead = self.dead_bytes * LIVE_BYTES_PER_DEAD_BYTE > self.end - self.dead_bytes;
        if has_many_dead || !fits(self) && self.dead_bytes * CAPACITY_PER_DEAD_BYTE > self.capacity
        {
            self.compact(0);
        }
        if !fits(self) && admission == Admission::Evicting {
            self.compact(row_bytes + self.capacity / CAPACITY_PER_EVICTED_BYTE);
            self.is_full = true;
        }
        if !fits(self) {
            return false;
        }
        if self.block.is_none() {
            // If the system has no memory for the block, the keys of this shard are read from the file.
            self.block = map_block(self.capacity);
        }
        self.block.is_some()
    }

    /// Removes the dead rows, evicts the rows that begin before the offset `kept_from`, and builds a new index.
    fn compact(&mut self, kept_from: usize) {
        let mut kept: Vec<(u64, Range<usize>)> = Vec::with_capacity(self.index.len());
        let mut offset = 0;
        while offset < self.end {
            let row = self.row_at(offset);
            let range = offset..offset + row.bytes();
            offset = range.end;
            if row.since != DEAD && range.start >= kept_from {
                kept.push((xxh3_64(row.key), range));
            }
        }
        self.index = Index::with_room_for(kept.len());
        self.end = 0;
        self.dead_bytes = 0;
        for (hash, range) in kept {
            let offset = self.end;
            self.end += range.len();
            self.rows_mut().copy_within(range, offset);
            self.index.insert(hash, offset);
        }
    }

    fn row_at(&self, offset: usize) -> Row<'_> {
        let mut bytes = &self.rows()[offset..];
        let since = Version(bytes.get_u64_le());
        let key_bytes = bytes.get_u16_le();
        let value_bytes = bytes.get_u32_le();
        let (key, rest) = bytes.split_at(key_bytes.into());
        Row { since, key, value: &rest[..value_bytes as usize] }
    }

    fn write_at(&mut self, offset: usize, row: Row<'_>) {
        let mut bytes = &mut self.rows_mut()[offset..];
        bytes.put_u64_le(row.since.0);
        bytes.put_u16_le(u16::try_from(row.key.len()).expect("longer keys are not cached"));
        bytes.put_u32_le(u32::try_from(row.value.len()).expect("a row fits into its shard"));
        bytes.put_slice(row.key);
        bytes.put_slice(row.value);
    }

    fn rows(&self) -> &[u8] {
        self.block.as_deref().unwrap_or_default()
    }

    fn rows_mut(&mut self) -> &mut [u8] {
        self.block.as_deref_mut().unwrap_or_default()
    }
}

/// A browser has no memory mappings, but its simulations must cache the same rows as those of the program.
#[cfg(target_family = "wasm")]
fn map_block(bytes: usize) -> Option<Block> {
    Some(vec![0; bytes])
}

#[cfg(not(target_family = "wasm"))]
fn map_block(bytes: usize) -> Option<Block> {
    let block = Block::map_anon(bytes).ok()?;
    // With transparent huge pages, nearly empty blocks would take their whole capacity. A kernel that lacks huge pages
    // rejects the advice, and does not need it.
    #[cfg(target_os = "linux")]
    let _ = block.advise(memmap2::Advice::NoHugePage);
    Some(block)
}

impl Row<'_> {
    /// The size in the block.
    const fn bytes(&self) -> usize {
        HEADER_BYTES + self.key.len() + self.value.len()
    }
}
