//! [`PauseDetector`]: decides when a pause in the writes is a reason to flush them.
//!
//! A read searches the unflushed writes, which are a B-tree, before it looks into the row cache. While that tree is
//! large, the search takes as long as the lookup in the cache.

use std::time::{Duration, Instant};

/// The writes have paused if no entry was applied for this long.
const PAUSE: Duration = Duration::from_millis(100);

/// A pause starts a flush only if the writes have this fraction of a usual flush, because each flush adds a sorted run.
const FLUSH_BYTES_PER_PAUSED_BYTE: u64 = 8;

pub(super) struct PauseDetector {
    bytes_min: u64,
    applied_index: u64,
    /// When that index last changed; `None` once a flush has been requested.
    changed_at: Option<Instant>,
}

impl PauseDetector {
    /// A detector for a node that usually flushes after `flush_bytes` of writes.
    pub(super) const fn new(flush_bytes: u64) -> Self {
        let bytes_min = flush_bytes / FLUSH_BYTES_PER_PAUSED_BYTE;
        Self { bytes_min, applied_index: 0, changed_at: None }
    }

    /// Returns true at most once for each pause.
    pub(super) fn should_flush(
        &mut self,
        applied_index: u64,
        unflushed_bytes: u64,
        now: Instant,
    ) -> bool {
        if applied_index != self.applied_index {
            self.applied_index = applied_index;
            self.changed_at = Some(now);
        }
        unflushed_bytes > self.bytes_min
            && self.changed_at.take_if(|since| now.duration_since(*since) >= PAUSE).is_some()
    }
}

#[cfg(test)]
mod tests {
    use std::time::{Duration, Instant};

    use super::PauseDetector;

    #[test]
    fn a_pause_after_many_writes_requests_one_flush() {
        let start = Instant::now();
        let mut detector = PauseDetector::new(8000);
        let mut should_flush = |ms, index, bytes| {
            detector.should_flush(index, bytes, start + Duration::from_millis(ms))
        };
        assert!(!should_flush(0, 1, 900));
        assert!(!should_flush(500, 1, 900), "the writes are too few");
        assert!(!should_flush(600, 2, 3000));
        assert!(!should_flush(700, 3, 3000), "the same keys are still being overwritten");
        assert!(!should_flush(790, 3, 3000));
        assert!(should_flush(800, 3, 3000));
        assert!(!should_flush(900, 3, 3000), "the flush was requested already");
        assert!(!should_flush(1000, 4, 4000));
        assert!(should_flush(1100, 4, 4000));
    }
}
