//! Eviction: deletes keys when the memory limit (`maxmemory`) is reached, by the policy that is set.

use alloc::vec::Vec;

use bytes::Bytes;
use kernel::{FatalError, Rng};

use crate::{
    keyspace::{COUNTS_REMOVED_KEYS, Keyspace},
    metadata::{DATABASES, Eviction},
    pubsub::PubSubMessage,
    slots::SCAN_POSITION_MAX,
    timers,
    value::Expiry,
};

/// How many keys are compared to find one to evict, as `maxmemory-samples` in Redis.
const SAMPLE_SIZE: usize = 16;

/// A sampled key, without its value, which can be large.
struct Candidate {
    key: Bytes,
    expires: Option<Expiry>,
    revision: u64,
}

/// The maximum number of keys evicted for one command. If one large value leaves the store over its limit, the next
/// command continues evicting.
const EVICTED_MAX: usize = 64;

/// The maximum number of garbage nodes deleted for one command, and how many are deleted per step.
const GARBAGE_MAX: usize = 4096;
const GARBAGE_PER_STEP: usize = 64;

/// The memory that an empty store uses. Programs test how they handle `OOM` by setting `maxmemory` to 1.
pub const USED_BYTES_MIN: u64 = 48;

/// Frees memory until the store is below its limit. False if that was not possible.
pub(crate) fn make_room(keyspace: &mut Keyspace<'_>, rng: &mut Rng) -> Result<bool, FatalError> {
    let settings = &keyspace.tables.metadata.settings;
    let max = settings.memory_bytes_max;
    let eviction = settings.eviction;
    if max == 0 || used_bytes(keyspace)? <= max {
        return Ok(true);
    }
    let original_database = keyspace.database;
    let collects_garbage_first = keyspace.tables.collects_garbage_first();
    let mut collected = 0;
    for _ in 0..EVICTED_MAX {
        // Free the tree nodes of deleted keys first, which may make eviction unnecessary.
        while collects_garbage_first
            && collected < GARBAGE_MAX
            && keyspace.tables.metadata.has_garbage()
            && used_bytes(keyspace)? > max
        {
            keyspace.tables.collect_garbage(GARBAGE_PER_STEP)?;
            collected += GARBAGE_PER_STEP;
        }
        if eviction == Eviction::None
            || used_bytes(keyspace)? <= max
            || collected >= GARBAGE_MAX
            || !evict(keyspace, eviction, rng)?
        {
            break;
        }
    }
    keyspace.database = original_database;
    // The rows of flushed databases and the tree nodes of evicted keys may still take up memory, but both will be
    // deleted.
    Ok(used_bytes(keyspace)? <= max
        || !keyspace.tables.metadata.namespaces.dropped().is_empty()
        || eviction != Eviction::None && keyspace.tables.metadata.garbage_objects > 0)
}

/// Evicts a batch of keys while the store is above its limit. Returns true if more must be evicted.
pub(crate) fn evict_excess(keyspace: &mut Keyspace<'_>, rng: &mut Rng) -> Result<bool, FatalError> {
    let max = keyspace.tables.metadata.settings.memory_bytes_max;
    let before = used_bytes(keyspace)?;
    make_room(keyspace, rng)?;
    let after = used_bytes(keyspace)?;
    Ok(max > 0 && after > max && after < before)
}

/// Evicts keys if a batch has pushed the store over its limit. Redis evicts before the next command, even a read, so
/// clients that cache an evicted key are notified before that command's reply. In this store, reads cannot evict.
pub(crate) fn evict_after_batch(
    keyspace: &mut Keyspace<'_>,
    rng: &mut Rng,
) -> Result<(), FatalError> {
    if keyspace.tables.metadata.settings.eviction != Eviction::None
        && keyspace.tables.follows_redis_7_4()
    {
        // Begin a new batch, so that the evictions are not attributed to the client as its own writes.
        keyspace.changed_keys.begin_batch(0);
        make_room(keyspace, rng)?;
    }
    Ok(())
}

pub(crate) fn used_bytes(keyspace: &mut Keyspace<'_>) -> Result<u64, FatalError> {
    let grown = keyspace.tables.grown()? - keyspace.grown_before;
    let used = keyspace.tables.metadata.used_bytes.saturating_add_signed(grown);
    Ok(if keyspace.tables.overhead.is_some() { used.max(USED_BYTES_MIN) } else { used })
}

/// Evicts one key. False if there is none that the policy allows.
fn evict(
    keyspace: &mut Keyspace<'_>,
    eviction: Eviction,
    rng: &mut Rng,
) -> Result<bool, FatalError> {
    let first = u8::try_from(rng.below(u64::from(DATABASES))).expect("there are 16 databases");
    for database in (first..DATABASES).chain(0..first) {
        keyspace.database = database;
        if keyspace.len() == 0 {
            continue;
        }
        let mut sample = Vec::new();
        add_to_sample(keyspace, rng.between(0, SCAN_POSITION_MAX), &mut sample)?;
        if sample.len() < SAMPLE_SIZE {
            add_to_sample(keyspace, 0, &mut sample)?;
        }
        let only_expiring = matches!(
            eviction,
            Eviction::ExpiringOldest | Eviction::ExpiringRandom | Eviction::ExpiringSoonest
        );
        let candidates =
            sample.into_iter().filter(|candidate| !only_expiring || candidate.expires.is_some());
        let victim = match eviction {
            Eviction::AnyRandom | Eviction::ExpiringRandom => candidates.into_iter().next(),
            Eviction::ExpiringSoonest => {
                candidates.min_by_key(|candidate| expiry_ms(keyspace, candidate.expires))
            }
            _ => candidates.min_by_key(|candidate| candidate.revision),
        };
        if let Some(Candidate { key, .. }) = victim {
            return evict_key(keyspace, &key).map(|()| true);
        }
    }
    // If few keys have an expiry, the samples may contain none of them. Evict the key that expires next instead.
    if keyspace.tables.follows_redis_7_4()
        && let Some((database, key)) = timers::next_expiring_key(&mut keyspace.tables)?
    {
        keyspace.database = database;
        return evict_key(keyspace, &key).map(|()| true);
    }
    Ok(false)
}

fn evict_key(keyspace: &mut Keyspace<'_>, key: &[u8]) -> Result<(), FatalError> {
    // A key that has just expired gets the `expired` event instead of `evicted`.
    if !keyspace.remove(key)? {
        return Ok(());
    }
    if keyspace.tables.writes_format(COUNTS_REMOVED_KEYS) {
        keyspace.tables.metadata.removed_keys.1 += 1;
    }
    keyspace.notify(PubSubMessage::EVICTED, "evicted", key)
}

fn expiry_ms(keyspace: &Keyspace<'_>, expires: Option<Expiry>) -> u64 {
    match expires {
        None => u64::MAX,
        Some(Expiry::Cluster(cluster_time)) => cluster_time.0 / 1_000_000,
        Some(Expiry::Wall { ms }) => {
            ms.saturating_sub(keyspace.now.wall_ms) + keyspace.now.cluster_time.0 / 1_000_000
        }
    }
}

/// Fills a sample with the keys from a scan position on.
fn add_to_sample(
    keyspace: &mut Keyspace<'_>,
    position: u64,
    sample: &mut Vec<Candidate>,
) -> Result<(), FatalError> {
    let added = keyspace.visit_keys(position, SAMPLE_SIZE - sample.len(), 0, |_, key, stored| {
        sample.push(Candidate { key, expires: stored.expires, revision: stored.revision });
        Ok(())
    });
    added.map(drop)
}
