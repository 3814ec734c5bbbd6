//! The row cache is compared with a map, alone and inside a database.

use std::{
    collections::BTreeMap,
    sync::{
        Arc, Mutex,
        atomic::{AtomicBool, Ordering},
    },
    thread,
};

use bytes::Bytes;
use kernel::{
    DurableView, FatalError, Rng, TableId, Tables, TablesMeta,
    tables::{KeyGroup, full_key},
};

use super::{
    Preloaded, RowCache, Version,
    shard::{Admission, Row, Shard},
};
use crate::{PreloadPosition, PreloadProgress, runs::tests::Store, tests::Memory};

const TABLE: TableId = TableId(16);

type Pairs = BTreeMap<Bytes, Bytes>;

/// The pairs at one version. It stands for the file under the cache.
#[derive(Clone, Debug)]
struct Snapshot {
    version: Version,
    pairs: Arc<Pairs>,
}

impl DurableView for Snapshot {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, FatalError> {
        Ok(self.pairs.get(key).cloned())
    }

    fn scan(&self, _: &[u8], _: &[u8], _: usize) -> Result<Vec<(Bytes, Bytes)>, FatalError> {
        unreachable!("the tests only write")
    }
}

impl Snapshot {
    fn empty(cache: &RowCache) -> Self {
        Self { version: cache.latest(), pairs: Arc::default() }
    }

    /// Flushes new values of numbered keys into the cache, and returns the next snapshot. `None` deletes a key.
    fn flush(
        &self,
        cache: &RowCache,
        writes: impl IntoIterator<Item = (u64, Option<Vec<u8>>)>,
    ) -> Self {
        let mut tables = Tables::new(Arc::new(self.clone()), TablesMeta::default());
        let mut pairs = Pairs::clone(&self.pairs);
        for (number, value) in writes {
            if let Some(value) = value {
                tables.put(TABLE, &number.to_be_bytes(), &value).unwrap();
                pairs.insert(key(number), value.into());
            } else {
                tables.delete(TABLE, &number.to_be_bytes()).unwrap();
                pairs.remove(&key(number));
            }
        }
        cache.apply(&tables.start_flush().changes);
        Self { version: cache.latest(), pairs: Arc::new(pairs) }
    }

    /// Reads a key through the cache and checks its value. Returns true if the value came from the cache.
    fn is_hit(&self, cache: &RowCache, number: u64) -> bool {
        let key = key(number);
        cache.prefetch(&mut KeyGroup::new([&key[..]]));
        let stored = self.pairs.get(&key);
        let cached = cache.with_cached(self.version, &key, Bytes::copy_from_slice);
        match (&cached, stored) {
            (Some(cached), _) => assert_eq!(Some(cached), stored, "key {number}"),
            (None, Some(stored)) => cache.offer(self.version, &key, stored),
            (None, None) => {}
        }
        cached.is_some()
    }

    fn count_hits(&self, cache: &RowCache, keys: u64) -> usize {
        (0..keys).filter(|number| self.is_hit(cache, *number)).count()
    }
}

fn key(number: u64) -> Bytes {
    full_key(TABLE, &number.to_be_bytes())
}

fn value(rng: &mut Rng, words: u64) -> Option<Vec<u8>> {
    Some(rng.next().to_be_bytes().repeat(usize::try_from(words).unwrap()))
}

/// Deletions, values that keep their length, values that change it, and a few that are too long for any cache here.
fn random_writes(rng: &mut Rng, keys: u64) -> Vec<(u64, Option<Vec<u8>>)> {
    let write = |rng: &mut Rng| {
        let number = rng.below(keys);
        let words = match rng.below(50) {
            0 => 2000,
            1..10 => return (number, None),
            10..30 => number % 12,
            _ => rng.below(12),
        };
        (number, value(rng, words))
    };
    (0..rng.below(100)).map(|_| write(rng)).collect()
}

#[test]
fn a_cache_for_hot_rows_admits_a_row_at_its_second_read_and_keeps_it_through_flushes() {
    let rng = &mut Rng::new(1);
    let cache = RowCache::for_hot_rows(1 << 20);
    let first = Snapshot::empty(&cache).flush(&cache, [(5, value(rng, 3)), (6, value(rng, 3))]);
    assert_eq!([(); 3].map(|()| first.is_hit(&cache, 5)), [false, false, true]);
    assert!(!first.is_hit(&cache, 6));
    let second = first.flush(&cache, [(5, value(rng, 4))]);
    assert!(second.is_hit(&cache, 5));
    assert!(!first.is_hit(&cache, 5), "an older transaction cannot use the new value");
    // A flush lies between the first and the second read of this key.
    assert_eq!([(); 3].map(|()| second.is_hit(&cache, 6)), [false, false, true]);
}

#[test]
fn new_and_old_transactions_read_their_own_values_in_caches_of_any_size() {
    const KEYS: u64 = 600;
    for bytes in [0, 3_000, 20_000, 100_000] {
        for cache in [RowCache::for_hot_rows(bytes), RowCache::resident(bytes)] {
            let rng = &mut Rng::new(bytes as u64);
            let mut snapshots = vec![Snapshot::empty(&cache)];
            let mut hits = 0;
            for _ in 0..300 {
                snapshots.insert(0, snapshots[0].flush(&cache, random_writes(rng, KEYS)));
                snapshots.truncate(4);
                for _ in 0..300 {
                    let age = if rng.ratio(1, 2) { 0 } else { rng.below(snapshots.len() as u64) };
                    let snapshot = &snapshots[usize::try_from(age).unwrap()];
                    let keys = if rng.ratio(1, 2) { KEYS } else { 20 };
                    hits += u32::from(snapshot.is_hit(&cache, rng.below(keys)));
                    let key = key(rng.below(KEYS));
                    if let Some(value) = snapshot.pairs.get(&key)
                        && rng.ratio(1, 20)
                    {
                        cache.preload(snapshot.version, &key, value);
                    }
                }
                match rng.below(20) {
                    0 => cache.release(1),
                    1..5 => _ = cache.restore(bytes),
                    _ => {}
                }
                let usage = cache.usage();
                assert!(usage.used_bytes <= bytes as u64, "{usage:?}");
            }
            assert!(bytes == 0 || hits > 3000, "only {hits} hits with {bytes} bytes");
        }
    }
}

#[test]
fn readers_on_other_threads_never_see_or_cache_a_value_of_another_version() {
    const KEYS: u64 = 50;
    let cache = RowCache::resident(6_000);
    let latest = Mutex::new(Snapshot::empty(&cache));
    let is_done = AtomicBool::new(false);
    thread::scope(|scope| {
        for _ in 0..2 {
            scope.spawn(|| {
                while !is_done.load(Ordering::Relaxed) {
                    let snapshot = latest.lock().unwrap().clone();
                    snapshot.count_hits(&cache, KEYS);
                }
            });
        }
        let rng = &mut Rng::new(2);
        for _ in 0..2000 {
            let mut latest = latest.lock().unwrap();
            *latest = latest.flush(&cache, random_writes(rng, KEYS));
        }
        is_done.store(true, Ordering::Relaxed);
    });
    latest.into_inner().unwrap().count_hits(&cache, KEYS);
}

#[test]
fn resident_data_stays_cached_while_its_values_change_their_lengths() {
    const KEYS: u64 = 4000;
    let rng = &mut Rng::new(3);
    let cache = RowCache::resident(500_000);
    let mut snapshot = Snapshot::empty(&cache);
    for _ in 0..20 {
        let writes = (0..KEYS).map(|number| {
            let words = rng.below(16);
            (number, value(rng, words))
        });
        snapshot = snapshot.flush(&cache, writes);
        assert_eq!(snapshot.count_hits(&cache, KEYS), snapshot.pairs.len());
    }
    let usage = cache.usage();
    let pair_bytes = snapshot.pairs.iter().map(|(key, value)| key.len() + value.len());
    assert_eq!(usage.pair_bytes, pair_bytes.sum::<usize>() as u64);
    assert!(usage.used_bytes > usage.capacity_bytes * 3 / 4, "the cache is nearly full: {usage:?}");
}

#[test]
fn hits_fall_gradually_as_the_data_outgrows_the_cache_and_return_after_deletions() {
    // A row takes about 135 bytes with its header and its slot, so 3,700 rows fit.
    let rng = &mut Rng::new(4);
    let cache = RowCache::resident(500_000);
    let mut snapshot = Snapshot::empty(&cache);
    for (keys, hits_min) in [(3_000, 3_000), (4_000, 3_000), (12_000, 2_800)] {
        snapshot = snapshot.flush(&cache, (0..keys).map(|number| (number, value(rng, 12))));
        snapshot.count_hits(&cache, keys);
        let hits = snapshot.count_hits(&cache, keys);
        assert!(hits >= hits_min, "{hits} hits among {keys} keys");
    }
    snapshot = snapshot.flush(&cache, (2_000..12_000).map(|number| (number, None)));
    snapshot.count_hits(&cache, 2_000);
    assert_eq!(snapshot.count_hits(&cache, 2_000), 2_000);
}

#[test]
fn a_released_shard_stays_empty_until_it_is_restored() {
    let rng = &mut Rng::new(5);
    let cache = RowCache::resident(400_000);
    let writes = (0..1000).map(|number| (number, value(rng, 12)));
    let snapshot = Snapshot::empty(&cache).flush(&cache, writes);
    cache.release(1);
    assert_eq!(cache.usage().capacity_bytes, 300_000);
    for _ in 0..3 {
        assert!((700..800).contains(&snapshot.count_hits(&cache, 1000)));
    }
    assert!(!cache.restore(99_999));
    assert!(cache.restore(100_000));
    snapshot.count_hits(&cache, 1000);
    assert_eq!(snapshot.count_hits(&cache, 1000), 1000);
    cache.release(usize::MAX);
    assert_eq!(cache.usage(), super::RowCacheUsage::default());
}

#[test]
fn shrinking_frees_the_memory_of_deleted_rows_and_keeps_the_others() {
    let cache = RowCache::resident(400_000);
    let value = |number: u64| Some(format!("{number:0200}").into_bytes());
    let full = Snapshot::empty(&cache).flush(&cache, (0..1400).map(|key| (key, value(key))));
    let bytes_freed_by_shrinking = || {
        let occupied = || cache.shards.iter().map(|shard| super::read(shard).occupied_bytes());
        let before: usize = occupied().sum();
        cache.shrink();
        before - occupied().sum::<usize>()
    };
    assert_eq!(bytes_freed_by_shrinking(), 0);
    let rest = full.flush(&cache, (100..1400).map(|key| (key, None)));
    assert!(bytes_freed_by_shrinking() > 1300 * 200);
    assert_eq!(bytes_freed_by_shrinking(), 0);
    assert_eq!(rest.count_hits(&cache, 100), 100);
    let refilled = rest.flush(&cache, (100..1400).map(|key| (key, value(key + 1))));
    assert_eq!(refilled.count_hits(&cache, 1400), 1400);
}

#[test]
fn a_row_that_was_read_before_a_flush_is_not_preloaded_after_it() {
    let rng = &mut Rng::new(6);
    let cache = RowCache::resident(400_000);
    let old = Snapshot::empty(&cache).flush(&cache, [(1, value(rng, 1))]);
    let new = old.flush(&cache, [(1, None)]);
    assert_eq!(cache.preload(old.version, &key(1), &old.pairs[&key(1)]), Preloaded::Outdated);
    assert!(!new.is_hit(&cache, 1));
}

#[test]
fn keys_with_the_same_hash_are_told_apart_and_only_a_limited_number_is_cached() {
    const HASH: u64 = u64::MAX;
    let mut shard = Shard::new(1 << 20);
    let keys: Vec<_> = (0..1000_u32).map(u32::to_be_bytes).collect();
    let mut stored = Vec::new();
    for key in &keys {
        if shard.put(HASH, Row { since: Version(1), key, value: key }, Admission::IfRoom) {
            stored.push(key);
        }
    }
    assert!((200..300).contains(&stored.len()), "{} keys", stored.len());
    // The cluster begins in the last slot, so these removals move slots around the end of the index.
    for key in stored.iter().step_by(2) {
        shard.remove(HASH, *key);
    }
    for (position, key) in stored.into_iter().enumerate() {
        let found = shard.get(HASH, key).map(|row| row.value);
        assert_eq!(found, (position % 2 == 1).then_some(&key[..]));
    }
}

#[test]
fn after_preloading_beside_flushes_no_read_of_a_stored_key_touches_the_file() {
    let mut store = Store::new(7);
    (0..10).for_each(|_| store.flush([500, 100, 20]));
    store.restart();
    store.database.keep_resident(8 << 20);
    let mut position = PreloadPosition::default();
    let mut steps = 0;
    while store.database.preload(&mut position, 30_000).unwrap() != PreloadProgress::Finished {
        store.flush([20, 50, 20]);
        steps += 1;
    }
    assert!(steps > 20, "only {steps} steps");
    let view = store.database.begin_read().unwrap();
    let reads_before = store.memory.reads.load(Ordering::Relaxed);
    for (key, value) in &store.model {
        assert_eq!(view.get(key).unwrap().as_ref(), Some(value));
    }
    assert_eq!(store.memory.reads.load(Ordering::Relaxed), reads_before);
    assert_eq!(store.database.row_cache().usage().pair_bytes, store.live_bytes());
}

#[test]
fn a_file_that_its_copy_has_replaced_cannot_put_old_rows_into_their_shared_cache() {
    let mut store = Store::new(9);
    store.flush([300, 0, 0]);
    store.database.keep_resident(8 << 20);
    let old = Arc::clone(&store.database);
    let old_model = store.model.clone();
    let file = Memory::default();
    store.database = old.copy(file.clone(), 32 << 10, || Ok(file)).unwrap();
    store.flush([0, 100, 200]);
    old.preload(&mut PreloadPosition::default(), usize::MAX).unwrap();
    store.assert_reads(&*old.begin_read().unwrap(), &old_model);
    store.assert_reads(&*store.database.begin_read().unwrap(), &store.model.clone());
}

#[test]
fn preloading_fills_the_remaining_shard_while_most_are_released() {
    let mut store = Store::new(10);
    store.flush([2000, 0, 0]);
    store.database.keep_resident(4 << 20);
    let cache = store.database.row_cache();
    cache.release(usize::MAX);
    assert!(cache.restore(1 << 20));
    let mut position = PreloadPosition::default();
    while store.database.preload(&mut position, 10_000).unwrap() != PreloadProgress::Finished {}
    let cached_percent = 100 * cache.usage().pair_bytes / store.live_bytes();
    assert!((15..35).contains(&cached_percent), "{cached_percent} %");
}

#[test]
fn preloading_ends_early_if_the_data_does_not_fit() {
    let mut store = Store::new(8);
    store.flush([10_000, 0, 0]);
    store.database.keep_resident(100_000);
    let mut position = PreloadPosition::default();
    let mut steps = 0;
    while store.database.preload(&mut position, 10_000).unwrap() != PreloadProgress::Finished {
        steps += 1;
    }
    assert!(steps < 20 && store.live_bytes() > 100 * 10_000, "{steps} steps");
    assert!(store.database.row_cache().usage().used_bytes > 80_000);
}
