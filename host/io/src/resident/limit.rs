//! [`MemoryLimit`]: how much of a node's memory the row cache gets, and how much memory a node needs for its data.

use ::storage::RowCacheUsage;

const MIB: u64 = 1 << 20;

/// The row cache gets this share of the limit...
const CACHE_PERCENT: u64 = 75;
/// ...less this many bytes. A node under load needs the rest.
const BASE_BYTES: u64 = 64 * MIB;

/// Data counts as displaced only if both the data and the released shards exceed this fraction of the cache.
const NEGLIGIBLE_FRACTION: u64 = 16;

/// The recommended limit lets the data grow by this much.
const GROWTH_PERCENT: u64 = 25;

/// The recommended limit is a multiple of this.
const ROUNDING_BYTES: u64 = 128 * MIB;

/// The memory that the process of a node may use.
#[derive(Clone, Copy, Debug)]
pub struct MemoryLimit {
    /// The limit in bytes.
    pub bytes: u64,
    /// The limit of the process' container (cgroup), if it has one. `bytes` does not exceed it.
    pub container_bytes: Option<u64>,
    /// Measures the physical memory that this process uses, in bytes.
    pub measure: fn() -> Option<u64>,
    /// Makes the allocator return its free memory to the system at once. It would keep that memory for a second, in
    /// which a few long scripts can leave more behind than the whole limit.
    pub purge: fn(),
}

/// Whether the data of a node fits into its memory.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DataMemory {
    /// The node's limit, in bytes.
    pub limit_bytes: u64,
    /// The limit of the node's container (cgroup), in bytes.
    pub container_bytes: Option<u64>,
    /// The memory that the rows in the cache take, in bytes.
    pub cached_bytes: u64,
    /// If the data does not fit: a limit in bytes with which it would, with room to grow. It can exceed
    /// [`MemoryLimit::MIB_MAX`].
    pub recommended_limit_bytes: Option<u64>,
}

impl MemoryLimit {
    /// The greatest limit that a node accepts, in MiB.
    pub const MIB_MAX: u64 = 1 << 16;

    /// The capacity of the row cache.
    pub(super) fn row_cache_bytes(self) -> usize {
        let bytes = (self.bytes * CACHE_PERCENT / 100).saturating_sub(BASE_BYTES).max(MIB);
        usize::try_from(bytes).unwrap_or(usize::MAX)
    }

    /// Estimates whether keys and values of `data_bytes` fit into a cache with this usage.
    pub(super) fn assess(self, data_bytes: u64, cache: RowCacheUsage) -> DataMemory {
        let full_bytes = self.row_cache_bytes() as u64;
        let released_bytes = full_bytes.saturating_sub(cache.capacity_bytes);
        // The keys of a released shard are read from the file, however much room the other shards have.
        let is_displaced = released_bytes.min(data_bytes) > full_bytes / NEGLIGIBLE_FRACTION;
        let fits = cache.has_room_for(data_bytes) && !is_displaced;
        let recommended_limit_bytes = (!fits).then(|| {
            // If requests have displaced the data, the limit must also grow by what they took.
            let cache_bytes =
                cache.capacity_for(data_bytes) / 100 * (100 + GROWTH_PERCENT) + released_bytes;
            let limit_bytes = (cache_bytes + BASE_BYTES) / CACHE_PERCENT * 100;
            limit_bytes.max(self.bytes + 1).next_multiple_of(ROUNDING_BYTES)
        });
        DataMemory {
            limit_bytes: self.bytes,
            container_bytes: self.container_bytes,
            cached_bytes: cache.used_bytes,
            recommended_limit_bytes,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{MIB, MemoryLimit, RowCacheUsage};

    /// The recommended limit for data whose rows need a tenth more in the cache. All sizes are in MiB.
    fn recommended(limit: u64, data: u64, released: u64) -> Option<u64> {
        let limit = MemoryLimit {
            bytes: limit * MIB,
            container_bytes: None,
            measure: || None,
            purge: || (),
        };
        let capacity_bytes = limit.row_cache_bytes() as u64 - released * MIB;
        let cache = RowCacheUsage { pair_bytes: 10 * MIB, used_bytes: 11 * MIB, capacity_bytes };
        limit.assess(data * MIB, cache).recommended_limit_bytes.map(|bytes| bytes / MIB)
    }

    #[test]
    fn data_that_does_not_fit_gets_a_larger_limit_into_which_it_fits() {
        assert_eq!(recommended(1024, 600, 0), None);
        assert_eq!(recommended(1024, 605, 0), Some(1280));
        for limit in [256, 1024, 20_000] {
            for data in [limit * 2 / 3, limit, 10 * limit] {
                let larger = recommended(limit, data, 0).unwrap();
                assert!(larger > limit);
                assert_eq!(recommended(larger, data + data / 5, 0), None);
            }
        }
    }

    #[test]
    fn data_that_requests_have_displaced_gets_a_larger_limit_too() {
        assert_eq!(recommended(1024, 300, 400), Some(1280));
        // The remaining shards have room for this much data, but they do not get the keys of the released ones.
        assert_eq!(recommended(1024, 100, 300), Some(1152));
    }

    #[test]
    fn a_small_release_or_very_little_data_gets_no_recommendation() {
        assert_eq!(recommended(1024, 300, 40), None);
        assert_eq!(recommended(1024, 40, 300), None);
    }
}
