//! [`MemoryLimit`]: how much of a node's memory the row cache gets, and how much memory a node needs for its data.

use ::storage::RowCacheUsage;

const MIB: u64 = 1 << 20;

/// The row cache gets this share of the limit...
const CACHE_PERCENT: u64 = 75;
/// ...less this many bytes. A node under load needs the rest.
const BASE_BYTES: u64 = 64 * MIB;

/// The recommended limit lets the data grow by this much.
const GROWTH_PERCENT: u64 = 25;

/// The recommended limit is a multiple of this.
const ROUNDING_BYTES: u64 = 128 * MIB;

/// The memory that the process of a node may use.
#[derive(Clone, Copy, Debug)]
pub struct MemoryLimit {
    /// The limit in bytes.
    pub bytes: u64,
    /// Measures the physical memory that this process uses (its RSS), in bytes.
    pub measure: fn() -> Option<u64>,
}

/// Whether the data of a node fits into its memory.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DataMemory {
    /// The node's limit, in bytes.
    pub limit_bytes: u64,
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
    pub(crate) fn row_cache_bytes(self) -> usize {
        let bytes = (self.bytes * CACHE_PERCENT / 100).saturating_sub(BASE_BYTES);
        usize::try_from(bytes).unwrap_or(usize::MAX)
    }

    /// Estimates whether keys and values of `data_bytes` fit into a cache with this usage.
    pub(super) fn assess(self, data_bytes: u64, cache: RowCacheUsage) -> DataMemory {
        let recommended_limit_bytes = (!cache.has_room_for(data_bytes)).then(|| {
            let needed_bytes = cache.capacity_for(data_bytes);
            // If the data would fit but requests have displaced it, the limit must grow by what they took.
            let released_bytes =
                (self.row_cache_bytes() as u64).saturating_sub(cache.capacity_bytes);
            let cache_bytes = needed_bytes / 100 * (100 + GROWTH_PERCENT) + released_bytes;
            ((cache_bytes + BASE_BYTES) / CACHE_PERCENT * 100).next_multiple_of(ROUNDING_BYTES)
        });
        DataMemory {
            limit_bytes: self.bytes,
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
        let limit = MemoryLimit { bytes: limit * MIB, measure: || None };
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
        assert_eq!(recommended(1024, 300, 300), None);
        assert_eq!(recommended(1024, 300, 400), Some(1280));
    }
}
