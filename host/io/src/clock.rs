//! The clocks of the process: a monotonic one for durations, and the wall clock for dates.

use std::time::{Instant as SystemInstant, SystemTime, UNIX_EPOCH};

use kernel::Instant;

/// Two readings of the wall clock that differ by less count as equal.
const READING_ERROR_NS: u64 = 1_000_000;

/// The monotonic clock. It starts at zero with the host.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Clock {
    start: SystemInstant,
}

impl Clock {
    pub(crate) fn start() -> Self {
        Self { start: SystemInstant::now() }
    }

    pub(crate) fn now(self) -> Instant {
        let elapsed = self.start.elapsed().as_nanos();
        Instant(u64::try_from(elapsed).expect("no process runs for 584 years"))
    }

    /// The wall-clock time at which this clock was zero, in nanoseconds since 1970.
    pub(crate) fn started_ns(self) -> u64 {
        wall_us().checked_mul(1000).map_or(u64::MAX, |ns| ns.saturating_sub(self.now().0))
    }

    /// Returns [`Clock::started_ns`], or `None` if `known_ns` is still accurate.
    pub(crate) fn changed_start_ns(self, known_ns: Option<u64>) -> Option<u64> {
        let start_ns = self.started_ns();
        let has_changed = known_ns.is_none_or(|ns| ns.abs_diff(start_ns) > READING_ERROR_NS);
        // A thread that is suspended between reading the two clocks gets a time that is too early, so it reads twice.
        has_changed.then(|| start_ns.max(self.started_ns()))
    }
}

/// The wall clock, in milliseconds since 1970.
#[must_use]
pub fn wall_ms() -> u64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    u64::try_from(since.as_millis()).unwrap_or(u64::MAX)
}

/// The wall clock, in microseconds since 1970.
#[must_use]
pub fn wall_us() -> u64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    u64::try_from(since.as_micros()).unwrap_or(u64::MAX)
}
