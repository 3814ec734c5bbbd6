//! [`IdleClock`]: for how long a pending entry of a stream has been idle.

use kernel::wall_clock::{DISTRUSTED_SINCE, is_far_ahead};

use crate::keyspace::Keyspace;

/// The wall clock with which times of delivery are compared.
#[derive(Clone, Copy, Debug)]
pub(crate) struct IdleClock {
    now_ms: u64,
    distrusts_future: bool,
}

impl IdleClock {
    pub(crate) fn of(keyspace: &Keyspace<'_>) -> Self {
        let tables = &keyspace.tables;
        let distrusts_future = tables.is_read_only() || tables.writes_format(DISTRUSTED_SINCE);
        Self { now_ms: keyspace.reported_now().wall_ms, distrusts_future }
    }

    /// The time since a delivery; `None` if the delivery time is in the near future. A delivery time far in the future,
    /// from a clock that was ahead, counts as equally far in the past. Otherwise nobody could claim the entry until
    /// that date.
    pub(crate) const fn idle_ms(self, delivered_ms: u64) -> Option<u64> {
        if self.distrusts_future && is_far_ahead(delivered_ms, self.now_ms) {
            return Some(delivered_ms - self.now_ms);
        }
        self.now_ms.checked_sub(delivered_ms)
    }
}
