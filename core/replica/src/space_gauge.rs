//! [`SpaceGauge`]: computes the [`DiskSpace`] and the [`DiskLimits`] of a node from the size of its files. The host and
//! the simulator both use it.
//!
//! ```text
//!   │ other files │ tables │ log, at least three segments │ room │ reserve │
//! ```
//! Growth is refused when the room is used up. The reserve is for what deleting needs: entries in the log, and the
//! pages that a flush writes before it frees the old ones.

use kernel::{DiskLimits, DiskSpace};

/// A log needs three segments: the current one, the next one, and the previous one until the tables contain its
/// entries.
const SEGMENTS_MIN: u64 = 3;

/// The reserve grows by the size of the tables divided by this number, because two members' files differ by about that
/// much.
const TABLES_PER_RESERVE: u64 = 32;

/// The scaled part of the reserve is at most this many times the fixed part.
const SCALED_RESERVES_MAX: u64 = 16;

/// Space is tight if the remaining room is less than this many times the fixed reserve.
const TIGHT_RESERVES: u64 = 4;

/// Sessions may use the disk's size divided by this number, up to `SESSION_BYTES_MAX`.
const DISK_PER_SESSIONS: u64 = 8;
pub(crate) const SESSION_BYTES_MAX: u64 = 1 << 30;

/// What an applier has counted, in bytes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct AppliedSizes {
    /// What commands with large results have added since the start of the log.
    pub large_growth_bytes: u64,
    /// By how much the tables are larger than their durable part.
    pub unflushed_bytes: u64,
    /// The size of all sessions.
    pub session_bytes: u64,
    /// The size limit for all sessions. Until the log sets a limit, the limit for the largest disks applies.
    pub session_bytes_max: u64,
}

/// What a node has measured on its disk.
#[derive(Clone, Copy, Debug)]
pub struct DiskUse {
    /// The bytes that the node can still use.
    pub available_bytes: u64,
    /// The number of segments of its log.
    pub segments: u64,
    /// The size of all keys and values in bytes.
    pub data_bytes: u64,
    /// True while a flush does not fit. Its writes have then used up the room, although they are not on the disk.
    pub is_flush_waiting: bool,
}

/// The level of space on one disk.
#[derive(Clone, Copy, Debug)]
pub struct SpaceGauge {
    segment_bytes: u64,
    reserve_bytes: u64,
    level: DiskSpace,
    room_bytes: u64,
    /// The size of the segments that the log needs and does not have now.
    missing_log_bytes: u64,
    /// The peak size of the data since growth began to be refused; 0 while growth is accepted.
    data_bytes_max: u64,
    /// The last limits that were returned.
    limits: Option<DiskLimits>,
}

impl SpaceGauge {
    /// A gauge for a log with segments of this size, and the fixed part of the reserve.
    #[must_use]
    pub const fn new(segment_bytes: u64, reserve_bytes: u64) -> Self {
        let level = DiskSpace::Ample;
        let room_bytes = u64::MAX;
        Self {
            segment_bytes,
            reserve_bytes,
            level,
            room_bytes,
            missing_log_bytes: 0,
            data_bytes_max: 0,
            limits: None,
        }
    }

    /// Takes a measurement. Returns the level if it has changed.
    pub fn update(&mut self, disk: DiskUse) -> Option<DiskSpace> {
        let fixed = self.reserve_bytes;
        self.missing_log_bytes = SEGMENTS_MIN.saturating_sub(disk.segments) * self.segment_bytes;
        let spare = disk.available_bytes.saturating_sub(self.missing_log_bytes);
        let scaled = disk.data_bytes / TABLES_PER_RESERVE;
        let room = spare
            .saturating_sub(fixed)
            .saturating_sub(scaled.min(fixed.saturating_mul(SCALED_RESERVES_MAX)));
        // Hysteresis: once growth is refused, more room is needed to accept it again. Otherwise the few pages that a
        // flush frees would end the refusal, and it would begin again at once.
        let room_min = match self.level {
            DiskSpace::Ample | DiskSpace::Tight => 1,
            _ if disk.data_bytes + fixed / 32 < self.data_bytes_max => fixed / 8,
            _ => fixed / 2,
        };
        let level = if spare < fixed / 8 * 3 {
            DiskSpace::Scarce
        } else if room < room_min || disk.is_flush_waiting {
            DiskSpace::Low
        } else if room < fixed.saturating_mul(TIGHT_RESERVES) {
            DiskSpace::Tight
        } else {
            DiskSpace::Ample
        };
        (self.room_bytes, self.data_bytes_max) = match level {
            DiskSpace::Ample | DiskSpace::Tight => (room, 0),
            DiskSpace::Low | DiskSpace::Scarce => (0, self.data_bytes_max.max(disk.data_bytes)),
        };
        (core::mem::replace(&mut self.level, level) != level).then_some(level)
    }

    /// Computes the limits after [`SpaceGauge::update`], for a disk of `disk_bytes` bytes. Returns them only if they
    /// have changed enough to be worth a log entry.
    pub fn update_limits(
        &mut self,
        available_bytes: u64,
        disk_bytes: u64,
        applied: AppliedSizes,
    ) -> Option<DiskLimits> {
        let spare =
            available_bytes.saturating_sub(self.kept_for_deletions() + self.reserve_bytes / 16);
        // A flush needs up to twice the size of its rows. The rest is a margin for changes that are too small to be
        // reported.
        let result_bytes = (spare / 5 * 2).saturating_sub(applied.unflushed_bytes);
        let session_bytes = (disk_bytes / DISK_PER_SESSIONS).max(self.reserve_bytes / 4);
        let limits = DiskLimits {
            large_growth_bytes_max: applied.large_growth_bytes.saturating_add(result_bytes),
            // Rounded to a power of two, because some file systems report a different size each time.
            session_bytes_max: 1 << session_bytes.clamp(1, SESSION_BYTES_MAX).ilog2(),
        };
        let is_similar = self.limits.is_some_and(|last| {
            last.session_bytes_max == limits.session_bytes_max
                && last.large_growth_bytes_max.abs_diff(limits.large_growth_bytes_max)
                    <= result_bytes / 8
        });
        (!is_similar).then(|| *self.limits.insert(limits))
    }

    /// The level at the last measurement.
    #[must_use]
    pub const fn level(&self) -> DiskSpace {
        self.level
    }

    /// How many bytes the files may grow before growth is refused; 0 while growth is being refused.
    #[must_use]
    pub const fn room_bytes(&self) -> u64 {
        self.room_bytes
    }

    /// The bytes that a flush of much new data must leave available, so that all kinds of deletions are still accepted.
    #[must_use]
    pub const fn kept_for_deletions(&self) -> u64 {
        self.missing_log_bytes + self.reserve_bytes / 8 * 3
    }

    /// The bytes that a new segment must leave available for a flush of the tables. Without that flush, the log could
    /// never be compacted.
    #[must_use]
    pub const fn kept_for_tables(&self) -> u64 {
        // The whole reserve is kept even while space seems ample, because a quota can exhaust the space without
        // warning, while flushes are still large.
        if matches!(self.level, DiskSpace::Ample) {
            self.reserve_bytes
        } else {
            self.reserve_bytes / 4
        }
    }
}

#[cfg(test)]
mod tests {
    use kernel::DiskSpace::{Ample, Low, Scarce, Tight};

    use super::{AppliedSizes, DiskUse, SpaceGauge};

    const fn disk(available_bytes: u64, data_bytes: u64) -> DiskUse {
        DiskUse { available_bytes, segments: 3, data_bytes, is_flush_waiting: false }
    }

    #[test]
    fn growth_is_refused_while_the_reserve_is_still_free() {
        let mut gauge = SpaceGauge::new(160, 320);
        let mut measure = |available_bytes| {
            gauge.update(disk(available_bytes, 3200));
            (gauge.level(), gauge.room_bytes())
        };
        assert_eq!(measure(2000), (Ample, 1580));
        assert_eq!(measure(421), (Tight, 1));
        assert_eq!(measure(420), (Low, 0));
        assert_eq!(measure(119), (Scarce, 0));
    }

    #[test]
    fn growth_is_refused_while_a_flush_does_not_fit() {
        let mut gauge = SpaceGauge::new(160, 320);
        assert_eq!(gauge.update(DiskUse { is_flush_waiting: true, ..disk(2000, 0) }), Some(Low));
        assert_eq!(gauge.update(disk(2000, 0)), Some(Ample));
    }

    #[test]
    fn the_limit_of_large_results_follows_the_disk_and_counts_what_is_not_flushed() {
        let mut gauge = SpaceGauge::new(160, 320);
        let mut measure = |available_bytes, large_growth_bytes, unflushed_bytes| {
            let applied =
                AppliedSizes { large_growth_bytes, unflushed_bytes, ..AppliedSizes::default() };
            let limits = gauge.update_limits(available_bytes, 20_000, applied);
            limits.map(|limits| (limits.large_growth_bytes_max, limits.session_bytes_max))
        };
        assert_eq!(measure(10_140, 0, 0), Some((4000, 2048)));
        assert_eq!(measure(9_640, 0, 0), None, "a small change");
        assert_eq!(measure(10_140, 3000, 3000), None, "a result in memory leaves 1,000 bytes");
        assert_eq!(measure(7_140, 3000, 0), Some((5800, 2048)), "it is flushed");
        assert_eq!(measure(100, 3000, 0), Some((3000, 2048)));
    }

    #[test]
    fn allocating_the_third_segment_does_not_reduce_the_reported_room() {
        let mut gauge = SpaceGauge::new(160, 320);
        gauge.update(DiskUse { segments: 2, ..disk(660, 0) });
        let before = gauge.room_bytes();
        gauge.update(disk(500, 0));
        assert_eq!((before, gauge.room_bytes()), (180, 180));
    }

    #[test]
    fn low_space_ends_only_after_a_deletion_or_a_large_gain_in_free_space() {
        let mut gauge = SpaceGauge::new(160, 320);
        assert_eq!(gauge.update(disk(400, 3200)), Some(Low));
        assert_eq!(gauge.update(disk(480, 3200)), None);
        assert_eq!({ gauge }.update(disk(480, 3100)), Some(Tight));
        assert_eq!(gauge.update(disk(580, 3200)), Some(Tight));
    }
}
