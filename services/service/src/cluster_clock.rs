//! [`ClusterClock`]: the cluster time between two log entries, to report how long something still lasts. Only entries
//! decide what has expired.

use std::{
    sync::{Arc, Mutex, PoisonError},
    time::{Duration, Instant},
};

use kernel::{ClusterTime, FatalError, Index, ReadView, Term};

use crate::{LocalNode, Thread};

/// The pause between two observations. Meanwhile a busy node applies many entries.
const OBSERVATION_INTERVAL: Duration = Duration::from_millis(25);

/// The assumed bound on clock drift between two machines: less than one part in `DRIFT`.
const DRIFT: i128 = 5_000;

/// Estimates the cluster time. While there is no leader it stands still.
#[derive(Debug)]
pub struct ClusterClock {
    node: LocalNode,
    started: Instant,
    state: Mutex<ClockState>,
}

#[derive(Debug, Default)]
struct ClockState {
    term: Term,
    /// As in [`NodeStatus`](crate::NodeStatus).
    clock_set_at: Index,
    /// The cluster time minus the time since the process has started, in nanoseconds, and when that was observed.
    ahead: Option<(i128, i128)>,
    /// The last reported time.
    last: ClusterTime,
}

impl ClockState {
    /// Records the cluster time of an entry that was just applied. Observations can only lag, so the largest one within
    /// a term is the most accurate.
    fn observe(&mut self, term: Term, cluster_time: ClusterTime, local: i128) {
        let ahead = i128::from(cluster_time.0) - local;
        let is_better =
            |(best, at): (i128, i128)| ahead > best - (local - at) / DRIFT || self.term != term;
        if self.ahead.is_none_or(is_better) {
            self.term = term;
            self.ahead = Some((ahead, local));
            self.last = cluster_time;
        }
    }

    /// Discards the observations from before a stall, because they run ahead by the length of the stall.
    fn note_clock_set(&mut self, at: Index) {
        if std::mem::replace(&mut self.clock_set_at, at) != at {
            self.ahead = None;
        }
    }

    fn now(&mut self, local: i128, has_leader: bool) -> ClusterTime {
        if let Some((ahead, _)) = self.ahead
            && has_leader
        {
            self.last = ClusterTime(u64::try_from(local + ahead).unwrap_or_default());
        }
        self.last
    }
}

impl ClusterClock {
    /// Starts to observe the entries that `node` applies.
    #[must_use]
    pub fn start(node: &LocalNode) -> Arc<Self> {
        let clock =
            Arc::new(Self { node: node.clone(), started: node.now(), state: Mutex::default() });
        node.supervise(
            "the task that observes cluster time",
            Thread::Shared,
            Arc::clone(&clock).run(),
        );
        clock
    }

    fn local(&self) -> i128 {
        i128::try_from(self.node.since(self.started).as_nanos())
            .expect("a process runs for years at most")
    }

    /// The current cluster time, for a reader of `view`. It may be some milliseconds late, but is never before the time
    /// of the view.
    pub fn now(&self, view: &ReadView) -> ClusterTime {
        let local = self.local();
        let status = self.node.status();
        let mut state = self.state.lock().unwrap_or_else(PoisonError::into_inner);
        let meta = view.meta();
        // An estimate from an earlier term runs ahead by the time lost in the leader change. An estimate from before a
        // stall also runs ahead.
        if state.term != meta.applied.term || state.clock_set_at != status.clock_set_at {
            return meta.cluster_time;
        }
        state.now(local, status.leader.is_some()).max(meta.cluster_time)
    }

    async fn run(self: Arc<Self>) -> Result<(), FatalError> {
        let mut applied = self.node.applied();
        while applied.changed().await.is_ok() {
            applied.borrow_and_update();
            self.node.sleep(OBSERVATION_INTERVAL).await;
            let status = self.node.status();
            let local = self.local();
            let mut state = self.state.lock().unwrap_or_else(PoisonError::into_inner);
            state.note_clock_set(status.clock_set_at);
            state.observe(status.term, status.cluster_time, local);
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use kernel::{ClusterTime, Index, Term};

    use super::ClockState;

    #[test]
    fn the_time_goes_on_between_entries_and_stands_still_without_a_leader() {
        let mut clock = ClockState::default();
        assert_eq!(clock.now(5, true), ClusterTime(0), "nothing is known yet");
        clock.observe(Term(1), ClusterTime(1000), 100);
        // This observation is late.
        clock.observe(Term(1), ClusterTime(1050), 200);
        assert_eq!(clock.now(300, true), ClusterTime(1200));
        assert_eq!(clock.now(900, false), ClusterTime(1200));
        // The next leader continues from the last entry.
        clock.observe(Term(2), ClusterTime(1060), 1000);
        assert_eq!(clock.now(1010, true), ClusterTime(1070));
    }

    #[test]
    fn the_time_of_a_stall_is_not_counted() {
        let mut clock = ClockState::default();
        clock.observe(Term(1), ClusterTime(1000), 100);
        clock.note_clock_set(Index(7));
        clock.observe(Term(1), ClusterTime(1050), 900);
        assert_eq!(clock.now(910, true), ClusterTime(1060));
    }

    #[test]
    fn a_clock_that_runs_faster_is_corrected() {
        let mut clock = ClockState::default();
        clock.observe(Term(1), ClusterTime(0), 0);
        clock.observe(Term(1), ClusterTime(9_999_000), 10_000_000);
        assert_eq!(clock.now(10_000_000, true), ClusterTime(9_999_000));
    }
}
