//! [`Schedule`]: how much time a run has, and how quickly its cluster fails over.

use std::time::{Duration, Instant};

/// The time reserved for one episode with its repair and review, excluding its failovers. No episode starts if less
/// time is left.
pub(super) const RESERVE: Duration = Duration::from_secs(12);
/// The time reserved for finishing a run. All waiting ends this long before the time limit.
pub(crate) const FINAL_RESERVE: Duration = Duration::from_secs(2);
/// A cluster whose takeovers last longer than this counts as slow, because it cannot be tested within a minute.
const QUICK_TAKEOVER_MAX: Duration = Duration::from_secs(5);

/// The timing state that all trials of a run share.
pub(crate) struct Schedule {
    /// How long the user wants the run to take.
    pub(crate) time: Duration,
    /// When the run should end. Without a deadline, a cluster with slow elections gets extra time.
    pub(crate) planned_end: Instant,
    /// The hard time limit, which interrupts any wait.
    pub(crate) deadline: Option<Instant>,
    pub(crate) pace: Pace,
}

/// The failover times observed in the scenarios so far.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Pace {
    quickest: Option<Duration>,
    slowest: Option<Duration>,
    has_waited_in_vain: bool,
}

impl Pace {
    /// The duration of the slowest takeover, or zero if there has been none.
    pub(crate) fn takeover(self) -> Duration {
        self.slowest.unwrap_or_default()
    }

    pub(crate) const fn has_takeover(self) -> bool {
        self.slowest.is_some()
    }

    pub(super) fn add_takeover(&mut self, after: Duration) {
        self.quickest = Some(self.quickest.unwrap_or(after).min(after));
        self.slowest = self.slowest.max(Some(after));
    }

    pub(super) const fn add_wait_in_vain(&mut self) {
        self.has_waited_in_vain |= !self.has_takeover();
    }

    pub(super) const fn has_waited_in_vain(self) -> bool {
        self.has_waited_in_vain
    }

    /// True if a takeover timed out, or if even the quickest was slow. A single slow takeover, as after a split vote,
    /// is ignored.
    pub(super) fn is_slow(self) -> bool {
        self.has_waited_in_vain || self.quickest > Some(QUICK_TAKEOVER_MAX)
    }
}
