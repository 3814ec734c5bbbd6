//! [`ResultSize`]: how many bytes a flush has to write for an entry, with the same result on every replica.

use alloc::collections::BTreeMap;

use xxhash_rust::xxh3::xxh3_64;

/// The storage overhead of a row, on top of its key and value, in bytes.
const ROW_OVERHEAD_BYTES: u64 = 16;

/// Until the result exceeds this size, a row counts each time it is written, so most entries need no map of rows.
const UNTRACKED_BYTES: u64 = 32 << 10;

/// The size of the rows that an entry has written. A script that writes one row again and again has a small result.
#[derive(Debug, Default)]
pub(super) struct ResultSize {
    bytes: u64,
    /// The size of each row by the hash of its key.
    rows: BTreeMap<u64, u64>,
}

impl ResultSize {
    /// The size in bytes.
    pub(super) const fn bytes(&self) -> u64 {
        self.bytes
    }

    /// The number of rows, apart from the first few.
    pub(super) fn rows(&self) -> u64 {
        self.rows.len() as u64
    }

    pub(super) fn put(&mut self, full_key: &[u8], value_bytes: usize) {
        let row_bytes = (full_key.len() + value_bytes) as u64 + ROW_OVERHEAD_BYTES;
        self.bytes += row_bytes;
        if self.bytes > UNTRACKED_BYTES || !self.rows.is_empty() {
            self.bytes -= self.rows.insert(xxh3_64(full_key), row_bytes).unwrap_or(0);
        }
    }

    pub(super) fn delete(&mut self, full_key: &[u8]) {
        if !self.rows.is_empty() {
            self.bytes -= self.rows.remove(&xxh3_64(full_key)).unwrap_or(0);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{ROW_OVERHEAD_BYTES, ResultSize, UNTRACKED_BYTES};

    #[test]
    fn an_overwritten_row_counts_once_and_a_deleted_row_does_not_count() {
        let mut size = ResultSize::default();
        let row_bytes = 1002 + ROW_OVERHEAD_BYTES;
        for _ in 0..10 {
            (0..500_u16).for_each(|key| size.put(&key.to_be_bytes(), 1000));
        }
        assert!((500 * row_bytes..=500 * row_bytes + UNTRACKED_BYTES).contains(&size.bytes()));
        (0..500_u16).for_each(|key| size.delete(&key.to_be_bytes()));
        assert!(size.bytes() <= UNTRACKED_BYTES, "{}", size.bytes());
    }
}
