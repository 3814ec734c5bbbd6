//! [`BlockChecksums`]: checksums in memory for each block of a file.
//!
//! redb checks its own checksums only when it opens a file that was not closed cleanly. If the disk lost or mixed up
//! data while the node runs, the node would return it, and write it back as if it were correct. So each block must read
//! as it was last written, or as this process first read it. That first read is checked against redb's checksums.

use std::sync::{
    PoisonError, RwLock, RwLockReadGuard,
    atomic::{AtomicU32, Ordering},
};

use xxhash_rust::xxh3::xxh3_64;

const BLOCK_BYTES: u64 = 4096;

/// The checksum of the block is not known.
const UNKNOWN: u32 = 0;

/// The expected checksum of each block: 4 bytes for every 4 KiB.
#[derive(Debug, Default)]
pub(super) struct BlockChecksums {
    blocks: RwLock<Vec<AtomicU32>>,
}

impl BlockChecksums {
    /// Records data that is written at `offset`. Returns true if its blocks had the same checksums before.
    pub(super) fn record(&self, offset: u64, data: &[u8]) -> bool {
        let end = offset + data.len() as u64;
        let blocks = self.blocks_up_to(end);
        let mut is_same = true;
        for block in offset / BLOCK_BYTES..end.div_ceil(BLOCK_BYTES) {
            let checksum = block_in(offset, data, block).map_or(UNKNOWN, checksum);
            let before = blocks[to_index(block)].swap(checksum, Ordering::Relaxed);
            is_same &= checksum != UNKNOWN && before == checksum;
        }
        is_same
    }

    /// True if data that was read at `offset` has the expected checksums.
    pub(super) fn matches(&self, offset: u64, data: &[u8]) -> bool {
        let end = offset + data.len() as u64;
        let blocks = self.blocks_up_to(end);
        (offset / BLOCK_BYTES..end.div_ceil(BLOCK_BYTES)).all(|block| {
            let Some(bytes) = block_in(offset, data, block) else {
                return true;
            };
            let stored = &blocks[to_index(block)];
            // The load comes first, so that its cache miss overlaps with the hashing.
            let expected = stored.load(Ordering::Relaxed);
            let found = checksum(bytes);
            found == expected
                || stored
                    .compare_exchange(UNKNOWN, found, Ordering::Relaxed, Ordering::Relaxed)
                    .err()
                    .is_none_or(|expected| found == expected)
        })
    }

    /// Forgets the blocks beyond the new end of the file.
    pub(super) fn truncate(&self, length: u64) {
        let mut blocks = self.blocks.write().unwrap_or_else(PoisonError::into_inner);
        // The last block may be cut in the middle.
        blocks.truncate(to_index(length / BLOCK_BYTES));
    }

    /// The checksums, extended to cover a file of length `end`.
    fn blocks_up_to(&self, end: u64) -> RwLockReadGuard<'_, Vec<AtomicU32>> {
        let needed = to_index(end.div_ceil(BLOCK_BYTES));
        loop {
            let blocks = self.blocks.read().unwrap_or_else(PoisonError::into_inner);
            if blocks.len() >= needed {
                return blocks;
            }
            drop(blocks);
            let mut blocks = self.blocks.write().unwrap_or_else(PoisonError::into_inner);
            let length = needed.max(blocks.len());
            blocks.resize_with(length, AtomicU32::default);
        }
    }
}

/// The content of a block, if `data` contains all of it.
fn block_in(offset: u64, data: &[u8], block: u64) -> Option<&[u8]> {
    let start = to_index((block * BLOCK_BYTES).checked_sub(offset)?);
    data.get(start..start + to_index(BLOCK_BYTES))
}

#[expect(clippy::cast_possible_truncation, reason = "half of the hash is enough")]
fn checksum(bytes: &[u8]) -> u32 {
    (xxh3_64(bytes) as u32).max(UNKNOWN + 1)
}

fn to_index(number: u64) -> usize {
    usize::try_from(number).expect("a block for each number fits in memory")
}

#[cfg(test)]
mod tests {
    use super::BlockChecksums;

    #[test]
    fn a_block_must_match_its_first_read() {
        let checksums = BlockChecksums::default();
        assert!(checksums.matches(0, &[1; 8192]), "it had no checksum yet");
        assert!(checksums.matches(4096, &[1; 4096]));
        assert!(!checksums.matches(4096, &[2; 4096]));
        assert!(!checksums.record(4096, &[2; 4096]));
        assert!(checksums.record(4096, &[2; 4096]));
        assert!(checksums.matches(4096, &[2; 4096]));
        assert!(!checksums.matches(0, &[2; 8192]), "the first block is still the old one");
    }

    #[test]
    fn part_of_a_block_is_not_checked() {
        let checksums = BlockChecksums::default();
        checksums.record(0, &[1; 4096]);
        assert!(checksums.matches(0, &[2; 320]), "it is not compared");
        checksums.record(0, &[2; 320]);
        assert!(checksums.matches(0, &[3; 4096]), "its checksum was removed");
    }

    #[test]
    fn truncated_blocks_are_forgotten() {
        let checksums = BlockChecksums::default();
        checksums.record(0, &[1; 3 * 4096]);
        checksums.truncate(4096 + 100);
        assert!(checksums.matches(4096, &[0; 8192]));
        assert!(!checksums.matches(0, &[0; 4096]));
    }
}
