//! Checkpoints of cluster time. A new leader continues from the time in the last entry, so the time since then is lost,
//! and every lease and time to live would be extended by that much. An idle log therefore gets ticks while a deadline
//! is pending.

use core::time::Duration;

use kernel::ClusterTime;

/// The shortest and the longest time without an entry.
const INTERVAL_MIN: Duration = Duration::from_millis(500);
const INTERVAL_MAX: Duration = Duration::from_secs(5);

/// Within the interval limits, a leader change delays a deadline by at most 1/`PARTS` of its remaining time.
const PARTS: u64 = 16;

/// When the next tick is needed, for `deadline` or as a checkpoint. The last entry was made at `now`.
pub(super) fn next_tick(
    deadline: ClusterTime,
    now: ClusterTime,
    term_start: ClusterTime,
) -> ClusterTime {
    let part_ns = deadline.0.saturating_sub(now.0) / PARTS;
    // A term begins with short intervals, so that cluster time advances even if every leader fails after a second or
    // two.
    let interval = Duration::from_nanos(part_ns.min(now.0.saturating_sub(term_start.0)));
    deadline.min(now.after(interval.clamp(INTERVAL_MIN, INTERVAL_MAX)))
}

#[cfg(test)]
mod tests {
    use super::{ClusterTime, next_tick};

    #[test]
    fn checkpoints_are_frequent_before_a_deadline_and_in_a_new_term() {
        let at = |ms: u64| ClusterTime(ms * 1_000_000);
        for (deadline, term_start, expected) in [
            (59_000, 0, 59_000),
            (60_100, 0, 60_100),
            (64_000, 0, 60_500),
            (92_000, 0, 62_000),
            (900_000, 0, 65_000),
            (900_000, 60_000, 60_500),
            (900_000, 59_000, 61_000),
        ] {
            assert_eq!(next_tick(at(deadline), at(60_000), at(term_start)), at(expected));
        }
    }
}
