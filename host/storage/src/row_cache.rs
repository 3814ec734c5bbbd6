//! [`RowCache`]: the rows that were read repeatedly, so that a hot key costs a hash lookup instead of B-tree searches.
//!
//! ```text
//!   index   buckets of four slots: the hash of a key, and the position of its row in the log
//!   log     transaction u64 | key length u16 | value length u16 | key | value      circular
//! ```
//! This is the lossy index and the circular log of MICA (Lim, Han, Andersen and Kaminsky, 2014). New rows overwrite the
//! oldest, so the memory is fixed and nothing is ever freed. A row belongs to one read transaction, whose data never
//! changes, so no write invalidates anything.

use std::{
    hint::black_box,
    sync::{
        Mutex,
        atomic::{AtomicU64, Ordering},
    },
};

use bytes::{Buf as _, BufMut as _, Bytes};
use kernel::{
    FatalError,
    tables::{KeyGroup, PREFETCHED_KEYS_MAX, prefetch_rows},
};
use xxhash_rust::xxh3::xxh3_64_with_seed;

use crate::key_filter::position_among;

const HEAD_BYTES: usize = 12;

/// For a longer row, the copy costs more than the search.
const ROW_BYTES_MAX: usize = 1024;

/// The index has a bucket for each so many bytes of the log, and adds an eighth to its memory.
const LOG_BYTES_PER_BUCKET: usize = 512;

/// The log is allocated at once, so it does not grow with the page cache beyond this size.
const LOG_BYTES_MAX: usize = 1 << 30;

/// The position of a row that was read only once. Most of those are about to be overwritten, and are not stored.
const NOT_STORED: u64 = u64::MAX;

/// The cache of a generation.
pub(crate) struct RowCache {
    transactions: AtomicU64,
    /// No thread waits for this lock: one that cannot have it bypasses the cache.
    rows: Mutex<Rows>,
}

struct Rows {
    /// The newest slot of a bucket is its first.
    index: Vec<[(u64, u64); 4]>,
    /// A row does not wrap around. It may end behind `log_bytes` instead.
    log: Vec<u8>,
    log_bytes: usize,
    /// The size of all rows that were ever appended.
    end: u64,
}

impl RowCache {
    /// A cache for rows of this total size. It allocates nothing until it is used.
    pub(crate) fn new(bytes: usize) -> Self {
        let rows = Rows {
            index: Vec::new(),
            log: Vec::new(),
            log_bytes: bytes.clamp(ROW_BYTES_MAX, LOG_BYTES_MAX),
            end: 0,
        };
        Self { transactions: AtomicU64::new(0), rows: Mutex::new(rows) }
    }

    /// The number of a new read transaction.
    pub(crate) fn next_transaction(&self) -> u64 {
        self.transactions.fetch_add(1, Ordering::Relaxed)
    }

    /// The value of `key` in a transaction, from the cache or else from `read`.
    pub(crate) fn get_or_read(
        &self,
        (transaction, key): (u64, &[u8]),
        read: impl FnOnce() -> Result<Option<Bytes>, FatalError>,
    ) -> Result<Option<Bytes>, FatalError> {
        let hash = xxh3_64_with_seed(key, transaction);
        if let Ok(rows) = self.rows.try_lock()
            && let Some(value) = rows.get(hash, (transaction, key))
        {
            return Ok(Some(Bytes::copy_from_slice(value)));
        }
        let value = read()?;
        if let Some(value) = &value
            && HEAD_BYTES + key.len() + value.len() <= ROW_BYTES_MAX
            && let Ok(mut rows) = self.rows.try_lock()
        {
            rows.record_read(hash, (transaction, key), value);
        }
        Ok(value)
    }

    /// Prefetches the rows of a group of keys, and leaves the keys in it that the cache lacks.
    pub(crate) fn prefetch(&self, transaction: u64, group: &mut KeyGroup<'_>) {
        let Some(rows) = self.rows.try_lock().ok().filter(|rows| !rows.index.is_empty()) else {
            return;
        };
        let mut hashes = [0; PREFETCHED_KEYS_MAX];
        let mut found = [&[][..]; PREFETCHED_KEYS_MAX];
        let hashes = &mut hashes[..group.keys().len()];
        for (hash, key) in hashes.iter_mut().zip(group.keys()) {
            *hash = xxh3_64_with_seed(key, transaction);
        }
        for hash in &*hashes {
            let bucket = &rows.index[rows.bucket(*hash)];
            black_box((bucket[0].0, bucket[3].1));
        }
        for (row, hash) in found.iter_mut().zip(&*hashes) {
            *row = rows.log_from(*hash).unwrap_or_default();
        }
        let found = &mut found[..hashes.len()];
        for row in &*found {
            black_box(row.first().copied());
        }
        for row in found.iter_mut().filter(|row| !row.is_empty()) {
            let mut lengths = &row[size_of::<u64>()..];
            let bytes = usize::from(lengths.get_u16()) + usize::from(lengths.get_u16());
            *row = &row[..HEAD_BYTES + bytes];
        }
        prefetch_rows(found);
        group.retain(|index| found[index].is_empty());
    }
}

impl Rows {
    /// The log from the row with this hash on.
    fn log_from(&self, hash: u64) -> Option<&[u8]> {
        let (_, position) =
            self.index.get(self.bucket(hash))?.iter().find(|slot| slot.0 == hash)?;
        let is_in_log = (1..=self.log_bytes as u64).contains(&self.end.saturating_sub(*position));
        is_in_log.then(|| &self.log[modulo(*position, self.log_bytes)..])
    }

    fn get(&self, hash: u64, name: (u64, &[u8])) -> Option<&[u8]> {
        let mut row = self.log_from(hash)?;
        let transaction = row.get_u64();
        let key_bytes = row.get_u16();
        let value_bytes = row.get_u16();
        let (key, rest) = row.split_at(key_bytes.into());
        ((transaction, key) == name).then(|| &rest[..value_bytes.into()])
    }

    /// Notes the first read of a row, and stores the row at the second.
    fn record_read(&mut self, hash: u64, (transaction, key): (u64, &[u8]), value: &[u8]) {
        if self.index.is_empty() {
            // Zeroed pages take memory only when they are first used.
            self.index = vec![[(0, 0); 4]; self.log_bytes / LOG_BYTES_PER_BUCKET];
            self.log.reserve_exact(self.log_bytes + ROW_BYTES_MAX);
        }
        let bucket = self.bucket(hash);
        let bucket = &mut self.index[bucket];
        let Some((_, position)) = bucket.iter_mut().find(|slot| slot.0 == hash) else {
            bucket.rotate_right(1);
            bucket[0] = (hash, NOT_STORED);
            return;
        };
        *position = self.end;
        let start = modulo(self.end, self.log_bytes);
        let length = HEAD_BYTES + key.len() + value.len();
        self.log.resize(self.log.len().max(start + length), 0);
        let mut row = &mut self.log[start..];
        row.put_u64(transaction);
        for part in [key, value] {
            row.put_u16(u16::try_from(part.len()).expect("only short rows are cached"));
        }
        row.put_slice(key);
        row.put_slice(value);
        self.end += length as u64;
    }

    fn bucket(&self, hash: u64) -> usize {
        position_among(hash, self.log_bytes / LOG_BYTES_PER_BUCKET)
    }
}

fn modulo(number: u64, length: usize) -> usize {
    usize::try_from(number % length as u64).expect("a remainder is smaller than its divisor")
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use kernel::{Rng, tables::KeyGroup};

    use super::{ROW_BYTES_MAX, RowCache};

    /// Reads a key whose value depends on it and on the transaction. True if it came from the cache.
    fn is_hit(cache: &RowCache, transaction: u64, key: u64) -> bool {
        let length = usize::try_from(key * key % 150).unwrap();
        let value = Some(Bytes::from((key * 7 + transaction).to_le_bytes().repeat(length)));
        let name = key.to_be_bytes();
        let mut group = KeyGroup::new([&name[..]]);
        cache.prefetch(transaction, &mut group);
        let mut is_hit = true;
        let found = cache.get_or_read((transaction, &name), || {
            is_hit = false;
            Ok(value.clone())
        });
        assert_eq!(found.unwrap(), value);
        assert_eq!(group.keys().is_empty(), is_hit);
        is_hit
    }

    #[test]
    fn the_third_read_in_a_transaction_comes_from_the_cache() {
        let cache = RowCache::new(1 << 20);
        for transaction in [cache.next_transaction(), cache.next_transaction()] {
            assert_eq!([(); 3].map(|()| is_hit(&cache, transaction, 5)), [false, false, true]);
        }
    }

    #[test]
    fn values_stay_right_while_the_log_wraps_around() {
        for bytes in [ROW_BYTES_MAX, 5_000, 20_000] {
            let cache = RowCache::new(bytes);
            let mut rng = Rng::new(3);
            let hits = (0..30_000).filter(|_| is_hit(&cache, rng.below(2), rng.below(60))).count();
            let rows = cache.rows.lock().unwrap();
            assert!(hits > 50 && rows.end > 50 * bytes as u64, "{hits} hits, {} bytes", rows.end);
            assert!(rows.log.len() <= bytes + ROW_BYTES_MAX);
        }
    }
}
