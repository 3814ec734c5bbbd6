//! [`KeyFilter`]: a Bloom filter of the keys in a generation.
//!
//! Each new key is looked up before it is written. Without the filter, that would read a page of the file to find
//! nothing. All bits of a key are in one word (Putze, Sanders and Singler, 2007), and the filter grows by adding levels
//! (Almeida and others, 2007). Keys are never removed. So after very many keys it has more false positives, until the
//! generation is rewritten or opened again.

use std::{
    hint::black_box,
    sync::{
        OnceLock,
        atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering},
    },
};

use xxhash_rust::xxh3::xxh3_64;

const LEVELS: u32 = 4;

/// Each level is this many times larger than the one before.
const GROWTH: usize = 4;

/// A level is full at this many keys per word. Its false positive rate is then about 1 %.
pub(crate) const KEYS_PER_WORD: usize = 5;

const BITS_PER_KEY: u32 = 5;

/// Contains every key that has been in the generation since it was opened, so it is valid for all read transactions.
#[derive(Debug)]
pub(crate) struct KeyFilter {
    levels: [OnceLock<Level>; LEVELS as usize],
    first_level_words: usize,
    /// False until the keys that were in the file when it was opened have been added.
    is_complete: AtomicBool,
}

#[derive(Debug)]
struct Level {
    filter: BloomFilter,
    keys: AtomicUsize,
}

/// A Bloom filter of fixed size, for the hashes of keys.
#[derive(Debug)]
pub(crate) struct BloomFilter {
    words: Box<[AtomicU64]>,
}

impl KeyFilter {
    /// An incomplete filter that will use up to `bytes_max` of memory.
    pub(crate) fn new(bytes_max: usize) -> Self {
        let shares: usize = (0..LEVELS).map(|level| GROWTH.pow(level)).sum();
        Self {
            levels: Default::default(),
            first_level_words: (bytes_max / size_of::<u64>() / shares).max(1),
            is_complete: AtomicBool::new(false),
        }
    }

    /// Notes that all keys of the generation were added.
    pub(crate) fn set_complete(&self) {
        self.is_complete.store(true, Ordering::Release);
    }

    /// True only if the generation does not have the key.
    pub(crate) fn excludes(&self, key: &[u8]) -> bool {
        self.is_complete.load(Ordering::Acquire) && !self.contains(xxh3_64(key))
    }

    /// Adds a key. This must happen before the transaction that writes it is committed.
    pub(crate) fn add(&self, key: &[u8]) {
        let hash = xxh3_64(key);
        if !self.contains(hash) {
            let level = self.level_with_room();
            level.filter.add(hash);
            level.keys.fetch_add(1, Ordering::Relaxed);
        }
    }

    pub(crate) fn prefetch(&self, hashes: &[u64]) {
        self.levels.iter().map_while(OnceLock::get).for_each(|level| level.filter.prefetch(hashes));
    }

    /// Moves the hashes of the keys that the generation may contain to the front, and returns them.
    pub(crate) fn retain_possible<'h>(&self, hashes: &'h mut [u64]) -> &'h [u64] {
        let is_complete = self.is_complete.load(Ordering::Acquire);
        let mut count = 0;
        for position in 0..hashes.len() {
            hashes[count] = hashes[position];
            count += usize::from(!is_complete || self.contains(hashes[position]));
        }
        &hashes[..count]
    }

    fn contains(&self, hash: u64) -> bool {
        self.levels.iter().map_while(OnceLock::get).any(|level| level.filter.contains(hash))
    }

    /// The first level that is not full, or the last one.
    fn level_with_room(&self) -> &Level {
        let level = |number: u32| {
            let words = self.first_level_words * GROWTH.pow(number);
            self.levels[number as usize].get_or_init(|| Level::new(words))
        };
        (0..LEVELS - 1)
            .map(level)
            .find(|level| level.has_room())
            .unwrap_or_else(|| level(LEVELS - 1))
    }
}

impl Level {
    fn new(words: usize) -> Self {
        Self { filter: BloomFilter::new(words), keys: AtomicUsize::new(0) }
    }

    fn has_room(&self) -> bool {
        self.keys.load(Ordering::Relaxed) < KEYS_PER_WORD * self.filter.words.len()
    }
}

impl BloomFilter {
    pub(crate) fn new(words: usize) -> Self {
        Self { words: (0..words).map(|_| AtomicU64::new(0)).collect() }
    }

    pub(crate) fn add(&self, hash: u64) {
        self.word(hash).fetch_or(mask(hash), Ordering::Relaxed);
    }

    pub(crate) fn contains(&self, hash: u64) -> bool {
        self.word(hash).load(Ordering::Relaxed) & mask(hash) == mask(hash)
    }

    /// Loads the words of these hashes into the processor's cache.
    pub(crate) fn prefetch(&self, hashes: &[u64]) {
        for hash in hashes {
            black_box(self.word(*hash).load(Ordering::Relaxed));
        }
    }

    /// The upper half of a hash chooses the word.
    fn word(&self, hash: u64) -> &AtomicU64 {
        &self.words[position_among(hash, self.words.len())]
    }
}

/// Maps the upper half of a hash to a number below `count`, without a division (Lemire, 2016).
pub(crate) const fn position_among(hash: u64, count: usize) -> usize {
    (((hash >> u32::BITS) as u128 * count as u128) >> u32::BITS) as usize
}

/// The lower half of a hash chooses the bits.
fn mask(hash: u64) -> u64 {
    let bit = |number: u32| (hash >> (number * u64::BITS.ilog2())) % u64::from(u64::BITS);
    (0..BITS_PER_KEY).fold(0, |mask, number| mask | 1 << bit(number))
}

#[cfg(test)]
mod tests {
    use std::{ops::Range, sync::OnceLock};

    use super::KeyFilter;

    const BYTES_MAX: usize = 64 << 10;

    fn count_excluded(filter: &KeyFilter, keys: Range<u32>) -> usize {
        keys.filter(|key| filter.excludes(&key.to_be_bytes())).count()
    }

    #[test]
    fn added_keys_are_never_excluded_and_most_others_are() {
        let filter = KeyFilter::new(BYTES_MAX);
        (0..40_000_u32).for_each(|key| filter.add(&key.to_be_bytes()));
        assert_eq!(count_excluded(&filter, 0..50_000), 0, "it is not complete");
        filter.set_complete();
        assert_eq!(count_excluded(&filter, 0..40_000), 0);
        let excluded = count_excluded(&filter, 40_000..50_000);
        assert!(excluded > 9_400, "{excluded}");
    }

    #[test]
    fn the_filter_stays_within_its_memory_limit_with_too_many_keys() {
        let filter = KeyFilter::new(BYTES_MAX);
        filter.set_complete();
        (0..400_000_u32).for_each(|key| filter.add(&key.to_be_bytes()));
        assert_eq!(count_excluded(&filter, 0..400_000), 0);
        let levels = filter.levels.iter().filter_map(OnceLock::get);
        let bytes: usize = levels.map(|level| size_of_val(&*level.filter.words)).sum();
        assert!((BYTES_MAX / 2..=BYTES_MAX).contains(&bytes), "{bytes}");
    }
}
