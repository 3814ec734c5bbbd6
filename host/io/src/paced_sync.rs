//! [`PacedSync`]: decides when a background thread flushes the file that it writes.
//!
//! The log's flushes queue behind those of other files, so background flushes should be short. But each flush also
//! costs the latency of the disk, so a slow disk needs larger portions to make progress.

use std::time::{Duration, Instant};

const PORTION_BYTES_MIN: usize = 128 << 10;
const PORTION_BYTES_MAX: usize = 1 << 20;

/// The target write rate in bytes per microsecond. The size of a portion is this rate times the duration of the fastest
/// flush so far.
const BYTES_PER_US: u128 = 256;

/// The bytes since the last flush of a file, and the latency of its disk.
#[derive(Debug, Default)]
pub(crate) struct PacedSync {
    unflushed_bytes: usize,
    fastest_flush: Option<Duration>,
}

impl PacedSync {
    /// Counts written bytes.
    pub(crate) const fn add(&mut self, bytes: usize) {
        self.unflushed_bytes += bytes;
    }

    /// True if a portion is complete and should be flushed.
    pub(crate) fn has_portion(&self) -> bool {
        self.unflushed_bytes >= self.portion_bytes()
    }

    /// True if the largest portion is complete. Urgent work flushes only then.
    pub(crate) const fn has_largest_portion(&self) -> bool {
        self.unflushed_bytes >= PORTION_BYTES_MAX
    }

    /// Calls `flush` and measures it.
    pub(crate) fn flush<T>(&mut self, flush: impl FnOnce() -> T) -> T {
        let start = Instant::now();
        let result = flush();
        self.record_flush(start.elapsed());
        result
    }

    fn record_flush(&mut self, time: Duration) {
        // A flush without data is not measured, because it may return without reaching the disk.
        if std::mem::take(&mut self.unflushed_bytes) > 0 {
            self.fastest_flush = Some(self.fastest_flush.map_or(time, |fastest| fastest.min(time)));
        }
    }

    fn portion_bytes(&self) -> usize {
        let bytes = self.fastest_flush.unwrap_or_default().as_micros() * BYTES_PER_US;
        usize::try_from(bytes).unwrap_or(usize::MAX).clamp(PORTION_BYTES_MIN, PORTION_BYTES_MAX)
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::{PORTION_BYTES_MAX, PORTION_BYTES_MIN, PacedSync};

    /// Writes a portion and flushes it in this time. Returns its size.
    fn write_portion(sync: &mut PacedSync, flush_us: u64) -> usize {
        while !sync.has_portion() {
            sync.add(1 << 10);
        }
        let bytes = sync.unflushed_bytes;
        assert_eq!(sync.has_largest_portion(), bytes == PORTION_BYTES_MAX);
        sync.record_flush(Duration::from_micros(flush_us));
        bytes
    }

    #[test]
    fn the_portion_size_is_derived_from_the_fastest_non_empty_flush() {
        let mut sync = PacedSync::default();
        assert_eq!(write_portion(&mut sync, 10_000), PORTION_BYTES_MIN);
        sync.record_flush(Duration::ZERO);
        assert_eq!(write_portion(&mut sync, 2_000), PORTION_BYTES_MAX);
        assert_eq!(write_portion(&mut sync, 100), 512_000);
        assert_eq!(write_portion(&mut sync, 10_000), PORTION_BYTES_MIN);
        assert_eq!(write_portion(&mut sync, 10_000), PORTION_BYTES_MIN);
    }
}
