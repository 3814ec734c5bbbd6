//! [`Index`]: a hash table with linear probing, from the hash of a key to the offset of its row.
//!
//! The standard library's hash table cannot prefetch a slot, and would need the keys in order to grow.

use std::{hint::black_box, mem};

use crate::key_filter::position_among;

/// The size of a new index.
const SLOTS_MIN: usize = 8;

/// Keys that were chosen to collide would make every search slow, so a key that needs more probes is not cached. Other
/// keys practically never need as many.
const PROBES_MAX: usize = 256;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Slot {
    /// The lower half of the hash.
    tag: u32,
    offset: u32,
}

const EMPTY: Slot = Slot { tag: 0, offset: u32::MAX };

/// Invariant: at most two thirds of the slots are used, so every search ends at an empty one.
#[derive(Debug, Default)]
pub(super) struct Index {
    slots: Vec<Slot>,
    len: usize,
}

impl Index {
    /// An empty index with room for `len` rows, and for a quarter more.
    pub(super) fn with_room_for(len: usize) -> Self {
        Self { slots: vec![EMPTY; slots_for(len)], len: 0 }
    }

    pub(super) const fn len(&self) -> usize {
        self.len
    }

    /// The memory of the index.
    pub(super) const fn bytes(&self) -> usize {
        self.slots.len() * size_of::<Slot>()
    }

    /// The memory of the index after one more insertion.
    pub(super) fn bytes_after_insert(&self) -> usize {
        if self.is_full() { slots_for(self.len + 1) * size_of::<Slot>() } else { self.bytes() }
    }

    /// The offsets of the rows that may have the key with this hash.
    pub(super) fn candidates(&self, hash: u64) -> impl Iterator<Item = usize> {
        let tag = tag_of(hash);
        let matching = self.cluster(tag).filter(move |(_, slot)| slot.tag == tag);
        matching.map(|(_, slot)| slot.offset as usize)
    }

    /// Loads the first slot for this hash into the processor's cache.
    pub(super) fn prefetch(&self, hash: u64) {
        black_box(self.slots.get(self.home(tag_of(hash))).map(|slot| slot.offset));
    }

    /// True if a key with this hash would be too far from its first slot.
    pub(super) fn is_crowded(&self, hash: u64) -> bool {
        self.cluster(tag_of(hash)).nth(PROBES_MAX).is_some()
    }

    /// Adds a row whose key is not in the index.
    pub(super) fn insert(&mut self, hash: u64, offset: usize) {
        if self.is_full() {
            let old = mem::replace(self, Self::with_room_for(self.len + 1));
            for slot in old.slots.into_iter().filter(|slot| *slot != EMPTY) {
                self.place(slot);
            }
        }
        let offset = u32::try_from(offset).expect("a shard is smaller than 4 GiB");
        self.place(Slot { tag: tag_of(hash), offset });
    }

    /// Removes the row at `offset`. Later slots of its cluster move back, so that no tombstone is needed (Knuth,
    /// algorithm 6.4 R).
    pub(super) fn remove(&mut self, hash: u64, offset: usize) {
        let found = self.cluster(tag_of(hash)).find(|(_, slot)| slot.offset as usize == offset);
        let (mut hole, _) = found.expect("each live row has a slot");
        let mut position = self.next(hole);
        while self.slots[position] != EMPTY {
            let home = self.home(self.slots[position].tag);
            // A slot must not move to before its home, where its search begins.
            if self.distance(home, position) >= self.distance(hole, position) {
                self.slots[hole] = self.slots[position];
                hole = position;
            }
            position = self.next(position);
        }
        self.slots[hole] = EMPTY;
        self.len -= 1;
    }

    fn place(&mut self, slot: Slot) {
        let mut position = self.home(slot.tag);
        while self.slots[position] != EMPTY {
            position = self.next(position);
        }
        self.slots[position] = slot;
        self.len += 1;
    }

    /// The used slots from the home of a tag up to the next empty slot, with their positions.
    fn cluster(&self, tag: u32) -> impl Iterator<Item = (usize, Slot)> {
        let mut next = self.home(tag);
        std::iter::from_fn(move || {
            let position = next;
            let slot = *self.slots.get(position)?;
            next = self.next(position);
            (slot != EMPTY).then_some((position, slot))
        })
    }

    const fn is_full(&self) -> bool {
        3 * (self.len + 1) > 2 * self.slots.len()
    }

    fn home(&self, tag: u32) -> usize {
        position_among(u64::from(tag) << u32::BITS, self.slots.len())
    }

    const fn next(&self, position: usize) -> usize {
        if position + 1 == self.slots.len() { 0 } else { position + 1 }
    }

    /// The number of steps from one position to another, which may wrap around.
    const fn distance(&self, from: usize, to: usize) -> usize {
        if from <= to { to - from } else { to + self.slots.len() - from }
    }
}

/// The size of an index that is full once it has a quarter more than `len` rows.
fn slots_for(len: usize) -> usize {
    SLOTS_MIN.max(len * 15 / 8)
}

#[expect(clippy::cast_possible_truncation, reason = "the tag is the lower half of the hash")]
const fn tag_of(hash: u64) -> u32 {
    hash as u32
}
