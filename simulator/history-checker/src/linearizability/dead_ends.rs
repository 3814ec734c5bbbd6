//! [`DeadEnds`]: the configurations from which the search found nothing.

use alloc::{boxed::Box, collections::BTreeMap, vec, vec::Vec};

use crate::register::Value;

/// The approximate size of a configuration without its bits and conditions.
const OVERHEAD_BYTES: u64 = 112;

/// The index of a class of operations of unknown outcome, and how many of its operations were used.
pub(super) type ClassUses = (usize, usize);

/// A hash of the set of done operations, the set itself, and the value. The set is stored as the rank of the first
/// operation that is not done, followed by a bitmap of the later operations. The bitmap is short, since operations are
/// done nearly in order.
pub(super) type Configuration = (u64, Box<[u64]>, Value);

/// The operations that are done now, and every configuration that led nowhere.
pub(super) struct DeadEnds {
    applied: Vec<u64>,
    hash: u64,
    /// For each configuration, the conditions under which it is a dead end. A condition holds if at least the given
    /// number of operations of each listed class is used. An empty condition always holds.
    dead_ends: BTreeMap<Configuration, Vec<Box<[ClassUses]>>>,
    bytes: u64,
}

impl DeadEnds {
    pub(super) fn new(known: usize) -> Self {
        Self { applied: vec![0; known.div_ceil(64)], hash: 0, dead_ends: BTreeMap::new(), bytes: 0 }
    }

    /// The approximate number of bytes that the configurations take.
    pub(super) const fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Toggles whether the operation `rank` is done.
    pub(super) fn toggle(&mut self, rank: usize) {
        self.applied[rank / 64] ^= 1 << (rank % 64);
        self.hash ^= hash_of(rank as u64);
    }

    /// The current configuration. `first` is the first operation that is not done, and none from `end` on is done.
    pub(super) fn configuration(&self, first: usize, end: usize, value: Value) -> Configuration {
        let after = &self.applied[first / 64..end.div_ceil(64)];
        let length = after.iter().rposition(|word| *word != 0).map_or(0, |position| position + 1);
        let mut bits = Vec::with_capacity(1 + length);
        bits.push(first as u64);
        bits.extend_from_slice(&after[..length]);
        (self.hash, bits.into_boxed_slice(), value)
    }

    /// Finds a condition that currently holds and makes `configuration` a dead end, and also returns the number of
    /// conditions inspected. `used` tells how many operations of a class are used.
    pub(super) fn find_condition(
        &self,
        configuration: &Configuration,
        used: impl Fn(usize) -> usize,
    ) -> (Option<&[ClassUses]>, u64) {
        let mut inspected_count = 0;
        let mut holds = |condition: &&[ClassUses]| {
            inspected_count += 1;
            condition.iter().all(|(class, count)| {
                inspected_count += 1;
                used(*class) >= *count
            })
        };
        let conditions = self.dead_ends.get(configuration).into_iter().flatten();
        let found = conditions.map(Box::as_ref).find(|condition| holds(condition));
        (found, inspected_count)
    }

    /// Remembers that `configuration` leads nowhere under `condition`.
    pub(super) fn add(&mut self, configuration: Configuration, condition: Box<[ClassUses]>) {
        let bytes = configuration.1.len() as u64 * 8 + OVERHEAD_BYTES;
        self.bytes += bytes + condition.len() as u64 * 16;
        self.dead_ends.entry(configuration).or_default().push(condition);
    }
}

/// A random number for each operation. The hash of a set is the exclusive or of its members' numbers.
const fn hash_of(number: u64) -> u64 {
    let mixed = number.wrapping_mul(0x9e37_79b9_7f4a_7c15).wrapping_add(0x632b_e59b_d9b4_e019);
    let mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    mixed ^ (mixed >> 31)
}
