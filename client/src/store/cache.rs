//! [`Cache`]: values that a client has read, until a node invalidates them.

use std::collections::HashMap;

use super::reply::StoreReply;

/// The maximum number of cached values. If it is exceeded, the whole cache is cleared.
const VALUES_MAX: usize = 100_000;

/// Counters of the client-side cache.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct CacheCounts {
    /// Reads that were served by the cache.
    pub hits: u64,
    /// Reads that were sent to a node.
    pub misses: u64,
    /// Values that were invalidated.
    pub forgotten: u64,
    /// Hits that were compared with the cluster's value: see [`Store::compare_one_in`](super::Store::compare_one_in).
    pub compared: u64,
    /// Compared hits whose value was stale.
    pub stale: u64,
}

/// The values by key; `None` for a key that has no value.
#[derive(Debug, Default)]
pub(super) struct Cache {
    values: HashMap<Vec<u8>, Option<Vec<u8>>>,
    pub(super) counts: CacheCounts,
    /// One in this many hits is compared with the cluster's value; 0 disables the comparison.
    pub(super) compare_interval: u64,
}

impl Cache {
    pub(super) fn get(&mut self, key: &[u8]) -> Option<Option<Vec<u8>>> {
        let cached = self.values.get(key).cloned();
        self.counts.hits += u64::from(cached.is_some());
        self.counts.misses += u64::from(cached.is_none());
        cached
    }

    /// True if the last hit should be compared.
    pub(super) const fn is_comparison_due(&self) -> bool {
        self.compare_interval > 0 && self.counts.hits.is_multiple_of(self.compare_interval)
    }

    pub(super) fn insert(&mut self, key: &[u8], value: Option<Vec<u8>>) {
        if self.values.len() >= VALUES_MAX {
            self.values.clear();
        }
        self.values.insert(key.to_vec(), value);
    }

    /// Drops all values, for example after invalidations may have been lost.
    pub(super) fn invalidate_all(&mut self) {
        self.counts.forgotten += self.values.len() as u64;
        self.values.clear();
    }

    /// Handles a push message of a node, which may invalidate values.
    pub(super) fn handle_push(&mut self, push: &[StoreReply]) {
        match push {
            [StoreReply::Bytes(kind), StoreReply::List(keys)] if kind == b"invalidate" => {
                for key in keys {
                    if let StoreReply::Bytes(key) = key {
                        self.counts.forgotten += u64::from(self.values.remove(key).is_some());
                    }
                }
            }
            [StoreReply::Bytes(kind), StoreReply::Nothing] if kind == b"invalidate" => {
                self.invalidate_all();
            }
            _ => {}
        }
    }
}
