//! The clocks of the process: a monotonic one for decisions, and the wall clock for display.

use std::time::{Instant as SystemInstant, SystemTime, UNIX_EPOCH};

use kernel::Instant;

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

    /// When it was zero, in nanoseconds since 1970 by the wall clock.
    pub(crate) fn started_ns(self) -> u64 {
        let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        let wall_ns = u64::try_from(since.as_nanos()).unwrap_or(u64::MAX);
        wall_ns.saturating_sub(self.now().0)
    }
}

/// The wall clock, in milliseconds since 1970.
#[must_use]
pub fn wall_ms() -> u64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    u64::try_from(since.as_millis()).unwrap_or(u64::MAX)
}
