//! Group prefetching (Chen, Ailamaki, Gibbons and Mowry, 2004).
//!
//! A search waits for memory at each of its steps. If a group of keys takes each step together, their cache misses
//! overlap, and the searches that follow have none. Safe Rust has no prefetch instruction, so the bytes are read and
//! discarded. No result depends on any of this.

use core::hint::black_box;

/// The maximum number of keys that are prefetched together. Their nodes and rows fit into the L1 and L2 caches.
pub const PREFETCHED_KEYS_MAX: usize = 32;

const CACHE_LINE_BYTES: usize = 64;

/// The processor itself prefetches the rest of a longer row.
const PREFETCHED_LINES_MAX: usize = 6;

/// Full keys of one table. Each layer of the tables removes the keys that it contains, and passes the rest on.
#[derive(Debug)]
pub struct KeyGroup<'k> {
    keys: [&'k [u8]; PREFETCHED_KEYS_MAX],
    count: usize,
}

impl<'k> KeyGroup<'k> {
    /// A group of the first [`PREFETCHED_KEYS_MAX`] keys.
    pub fn new(keys: impl IntoIterator<Item = &'k [u8]>) -> Self {
        let mut group = Self { keys: [&[]; PREFETCHED_KEYS_MAX], count: 0 };
        for (slot, key) in group.keys.iter_mut().zip(keys) {
            *slot = key;
            group.count += 1;
        }
        group
    }

    /// The keys that are left.
    #[must_use]
    #[inline]
    pub fn keys(&self) -> &[&'k [u8]] {
        &self.keys[..self.count]
    }

    /// Keeps the keys for whose index `keep` is true.
    pub fn retain(&mut self, keep: impl Fn(usize) -> bool) {
        for index in 0..core::mem::take(&mut self.count) {
            self.keys[self.count] = self.keys[index];
            self.count += usize::from(keep(index));
        }
    }
}

/// Loads the first bytes of these rows into the processor's cache.
pub fn prefetch_rows(rows: &[&[u8]]) {
    for line in 0..PREFETCHED_LINES_MAX {
        for row in rows {
            black_box(row.get(line * CACHE_LINE_BYTES).or_else(|| row.last()).copied());
        }
    }
}
