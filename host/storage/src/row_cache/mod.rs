//! [`RowCache`]: rows in a hash table, so that a read costs one lookup instead of B-tree searches and a system call.
//!
//! ```text
//!   hash of the key ─▶ one of many shards ─▶ its index ─▶ the row: since | key | value
//! ```
//! The cache is write-through: each flush updates it. It has two policies:
//!
//! | policy | admits |
//! |---|---|
//! | [`RowCache::for_hot_rows`] | short rows that are read twice between two flushes |
//! | [`RowCache::resident`] | every row that is read, written or preloaded; once it is full, rows that are read twice |
//!
//! Read transactions of different ages share the cache, which stores only the latest value of a key. So flushes are
//! numbered, and each row records the version since which its value is valid. An older transaction ignores the row and
//! reads the file.
//!
//! Readers never wait for a lock: a reader that finds its shard locked reads the file too. A shard is small, so growing
//! or compacting it takes about a millisecond at most.

mod index;
mod shard;
#[cfg(test)]
mod tests;

use std::{
    array,
    fmt::Debug,
    sync::{
        Arc, OnceLock, PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard,
        atomic::{AtomicU64, Ordering},
    },
};

use kernel::tables::{KeyGroup, MemTable, PREFETCHED_KEYS_MAX, prefetch_rows};
use xxhash_rust::xxh3::xxh3_64;

use crate::key_filter::position_among;
use shard::{Admission, Row, Shard};

/// The usual capacity of a shard.
const SHARD_BYTES: usize = 1 << 20;

/// Even a tiny cache, as in the simulator, can release a part of its shards.
const SHARDS_MIN: usize = 4;

/// Each shard is a memory mapping, and Linux allows a process 65,530 of them.
const SHARDS_MAX: usize = 16_384;

/// In a cache for hot rows, a longer row would displace too many others for the search that it saves.
const HOT_ROW_BYTES_MAX: usize = 1024;

/// A resident row may take this fraction of a shard.
const RESIDENT_ROWS_PER_SHARD_MIN: usize = 8;

/// Keys are not spread perfectly evenly, so the first shards are full when the whole cache is this full.
const FULL_PERCENT: u64 = 94;

/// With fewer bytes of rows, the empty slots of the indexes dominate the usage.
const SAMPLE_BYTES_MIN: u64 = 1 << 20;

/// The number of flushes that a state of the tables contains, counted from the creation of the cache.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Version(u64);

/// The cached rows of one generation.
#[derive(Debug)]
pub struct RowCache {
    shards: Box<[RwLock<Shard>]>,
    /// The version of the last flush. It increases before that flush changes a shard.
    latest: AtomicU64,
    /// The size limit of a key with its value.
    pair_bytes_max: usize,
    is_resident: bool,
    process_limit: OnceLock<Box<dyn ProcessLimit>>,
}

/// The memory limit of the process that contains a [`RowCache`].
pub trait ProcessLimit: Debug + Send + Sync {
    /// How many bytes the cache must release so that the process can allocate `bytes` more.
    fn excess_bytes(&self, bytes: u64) -> Option<u64>;
}

/// A cache, and the version of one commit in it.
#[derive(Clone, Debug)]
pub(crate) struct VersionedCache {
    pub(crate) cache: Arc<RowCache>,
    pub(crate) version: Version,
}

impl VersionedCache {
    /// An empty cache for the last commit.
    pub(crate) fn new(cache: RowCache) -> Self {
        Self { version: cache.latest(), cache: Arc::new(cache) }
    }
}

/// The memory of a [`RowCache`], in bytes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RowCacheUsage {
    /// The keys and values.
    pub pair_bytes: u64,
    /// The keys and values, with their headers and the indexes.
    pub used_bytes: u64,
    /// The limit of `used_bytes`. Released shards do not count.
    pub capacity_bytes: u64,
}

impl RowCacheUsage {
    /// Estimates the capacity with which a cache would contain keys and values of `data_bytes`.
    #[must_use]
    pub fn capacity_for(self, data_bytes: u64) -> u64 {
        // The cached rows are a sample of all rows, so they show what headers and indexes add.
        let is_sample = self.pair_bytes >= SAMPLE_BYTES_MIN;
        let used_percent = if is_sample { 100 * self.used_bytes / self.pair_bytes } else { 100 };
        data_bytes.saturating_mul(used_percent) / FULL_PERCENT
    }

    /// True if keys and values of `data_bytes` probably fit into the cache.
    #[must_use]
    pub fn has_room_for(self, data_bytes: u64) -> bool {
        self.capacity_for(data_bytes) <= self.capacity_bytes
    }
}

/// The outcome of [`RowCache::preload`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Preloaded {
    Stored,
    /// The row's shard is full.
    Refused,
    /// The cache stores no row of this size, or the row's shard is released.
    Skipped,
    /// A flush has been committed since the row was read, and may have changed it.
    Outdated,
}

impl RowCache {
    /// A cache of `bytes` for the rows that are read most often. It takes memory only when it is used.
    pub(crate) fn for_hot_rows(bytes: usize) -> Self {
        let cache = Self::resident(bytes);
        let pair_bytes_max = cache.pair_bytes_max.min(HOT_ROW_BYTES_MAX);
        Self { pair_bytes_max, is_resident: false, ..cache }
    }

    /// A cache that keeps all rows for as long as they fit into `bytes`.
    pub(crate) fn resident(bytes: usize) -> Self {
        let count = (bytes / SHARD_BYTES).clamp(SHARDS_MIN, SHARDS_MAX);
        let shard_bytes = (bytes / count).min(shard::CAPACITY_MAX);
        Self {
            shards: (0..count).map(|_| RwLock::new(Shard::new(shard_bytes))).collect(),
            latest: AtomicU64::new(0),
            pair_bytes_max: shard_bytes / RESIDENT_ROWS_PER_SHARD_MIN,
            is_resident: true,
            process_limit: OnceLock::new(),
        }
    }

    /// Lets [`RowCache::make_room`] keep the process within `limit`.
    pub fn set_process_limit(&self, limit: impl ProcessLimit + 'static) {
        self.process_limit.get_or_init(|| Box::new(limit));
    }

    /// Releases as much of the cache as the process needs to allocate `bytes` more within its limit.
    pub fn make_room(&self, bytes: u64) {
        if let Some(excess_bytes) =
            self.process_limit.get().and_then(|limit| limit.excess_bytes(bytes))
        {
            self.release(usize::try_from(excess_bytes).unwrap_or(usize::MAX));
        }
    }

    fn latest(&self) -> Version {
        Version(self.latest.load(Ordering::SeqCst))
    }

    /// Calls `with` if the value that `key` has in a read transaction of `version` is cached. The shard is locked
    /// meanwhile.
    pub(crate) fn with_cached<T>(
        &self,
        version: Version,
        key: &[u8],
        with: impl FnOnce(&[u8]) -> T,
    ) -> Option<T> {
        let hash = xxh3_64(key);
        let shard = self.shard(hash).try_read().ok()?;
        let row = shard.get(hash, key)?;
        (row.since <= version).then(|| with(row.value))
    }

    /// Offers a row that a read transaction of `version` had to read from the file. The policy decides whether it is
    /// stored.
    pub(crate) fn offer(&self, version: Version, key: &[u8], value: &[u8]) {
        let hash = xxh3_64(key);
        // The version is compared under the lock. So a flush that begins later also changes this shard later.
        if self.accepts(key, value)
            && let Ok(mut shard) = self.shard(hash).try_write()
            && version == self.latest()
        {
            let admission = if shard.record_miss(hash, version) {
                Admission::Evicting
            } else {
                self.usual_admission()
            };
            shard.put(hash, Row { since: version, key, value }, admission);
        }
    }

    /// Stores a row that a read transaction of `version` has found, if there is room for it.
    pub(crate) fn preload(&self, version: Version, key: &[u8], value: &[u8]) -> Preloaded {
        if !self.accepts(key, value) {
            return Preloaded::Skipped;
        }
        let hash = xxh3_64(key);
        let mut shard = lock(self.shard(hash));
        if version != self.latest() {
            return Preloaded::Outdated;
        }
        if shard.capacity() == 0 {
            return Preloaded::Skipped;
        }
        let row = Row { since: version, key, value };
        let is_stored = shard.get(hash, key).is_some() || shard.put(hash, row, Admission::IfRoom);
        if is_stored { Preloaded::Stored } else { Preloaded::Refused }
    }

    /// Applies the writes of a flush that has just been committed, and returns its version. No read transaction of that
    /// version may begin before this returns.
    pub(crate) fn apply(&self, changes: &MemTable) -> Version {
        let since = Version(self.latest.fetch_add(1, Ordering::SeqCst) + 1);
        let mut writes = changes.iter().peekable();
        let mut group = Vec::with_capacity(PREFETCHED_KEYS_MAX);
        while writes.peek().is_some() {
            group.extend(writes.by_ref().take(PREFETCHED_KEYS_MAX));
            prefetch_rows(&group.iter().map(|write| write.pair()).collect::<Vec<_>>());
            self.prefetch(&mut KeyGroup::new(group.iter().map(|write| write.key())));
            for write in group.drain(..) {
                let key = write.key();
                let hash = xxh3_64(key);
                let mut shard = lock(self.shard(hash));
                match write.value() {
                    Some(value) if self.accepts(key, value) => {
                        shard.put(hash, Row { since, key, value }, self.usual_admission());
                    }
                    _ => shard.remove(hash, key),
                }
            }
        }
        since
    }

    /// Prefetches the rows of a group of keys. The keys that the cache does not appear to contain stay in the group.
    pub(crate) fn prefetch(&self, group: &mut KeyGroup<'_>) {
        // All locks are taken first, because an atomic operation would wait for the cache misses before it.
        let places: [_; PREFETCHED_KEYS_MAX] = array::from_fn(|position| {
            let hash = xxh3_64(group.keys().get(position)?);
            Some((hash, self.shard(hash).try_read().ok()?))
        });
        for (hash, shard) in places.iter().flatten() {
            shard.prefetch_slot(*hash);
        }
        let offsets = places.each_ref().map(|place| {
            let (hash, shard) = place.as_ref()?;
            Some((shard, shard.prefetch_header(*hash)?))
        });
        let pairs = offsets.map(|found| found.map_or(&[][..], |(shard, at)| shard.pair_at(at)));
        prefetch_rows(&pairs[..group.keys().len()]);
        group.retain(|position| pairs[position].is_empty());
    }

    /// Measures the memory. This locks each shard for a moment.
    pub fn usage(&self) -> RowCacheUsage {
        let mut usage = RowCacheUsage::default();
        for shard in &self.shards {
            let shard = read(shard);
            usage.pair_bytes += shard.pair_bytes() as u64;
            usage.used_bytes += shard.live_bytes() as u64;
            usage.capacity_bytes += shard.capacity() as u64;
        }
        usage
    }

    /// True if this cache keeps all rows, and keys and values of `data_bytes` fit into it.
    pub(crate) fn keeps_all_of(&self, data_bytes: u64) -> bool {
        self.is_resident && self.usage().has_room_for(data_bytes)
    }

    /// Returns at least `bytes` of memory to the operating system, or else all of it. Whole shards are released, and
    /// their keys are read from the file until [`RowCache::restore`] is called.
    pub fn release(&self, bytes: usize) {
        let mut released_bytes = 0;
        for shard in &self.shards {
            if released_bytes >= bytes {
                return;
            }
            released_bytes += lock(shard).release();
        }
    }

    /// Returns the memory of deleted rows to the operating system, in each shard that has lost many of them. All live
    /// rows stay in the cache.
    pub fn shrink(&self) {
        for shard in &self.shards {
            // Most shards need no work, so their readers are not interrupted.
            let is_sparse = read(shard).is_sparse();
            if is_sparse {
                lock(shard).shrink();
            }
        }
    }

    /// Uses released shards again, as many as can grow by `bytes` in total. Returns false if it restores none.
    pub fn restore(&self, mut bytes: usize) -> bool {
        let mut has_restored = false;
        for shard in self.shards.iter().rev() {
            if let Some(capacity) = lock(shard).restore_within(bytes) {
                bytes -= capacity;
                has_restored = true;
            }
        }
        has_restored
    }

    const fn usual_admission(&self) -> Admission {
        if self.is_resident { Admission::IfRoom } else { Admission::IfCached }
    }

    fn accepts(&self, key: &[u8], value: &[u8]) -> bool {
        key.len() + value.len() <= self.pair_bytes_max && u16::try_from(key.len()).is_ok()
    }

    /// The upper half of a hash chooses the shard, and the lower half the slot in its index.
    fn shard(&self, hash: u64) -> &RwLock<Shard> {
        &self.shards[position_among(hash, self.shards.len())]
    }
}

/// Poisoning is ignored, because a thread that panics stops the node by other means.
fn lock(shard: &RwLock<Shard>) -> RwLockWriteGuard<'_, Shard> {
    shard.write().unwrap_or_else(PoisonError::into_inner)
}

/// As [`lock`], but shares the shard with other readers.
fn read(shard: &RwLock<Shard>) -> RwLockReadGuard<'_, Shard> {
    shard.read().unwrap_or_else(PoisonError::into_inner)
}
