//! Short applier work runs inline on the thread that produces it, which saves one thread wake-up per batch. Work that
//! is long, or may wait for a disk, goes to the applier's thread, and so does everything after it.

use std::{
    fmt,
    sync::{
        Mutex, OnceLock, Weak,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use kernel::{Budget, Instant, Node, ReadView, StateMachine};

use crate::{
    applier_thread::{ApplierThread, ApplierWork},
    clock::Clock,
};

/// If the log's disk has not responded for this long, a read of the tables may be just as slow. The consensus thread
/// then leaves the work to the applier's thread, because a blocked leader would neither send heartbeats nor step down.
const DISK_RESPONSE_MAX: Duration = Duration::from_millis(50);

/// The applier, as other threads use it.
pub(crate) trait SharedApplier: Send + Sync {
    /// Does the first items of `work` that fit into `budget`, if the applier's thread is idle. The others stay in
    /// `work`.
    fn perform_short(&self, work: &mut Vec<ApplierWork>, budget: &Budget);

    /// A view of what is applied now, unless the applier's thread is busy.
    fn read_view(&self) -> Option<ReadView>;
}

/// The applier while its thread runs.
#[derive(Default)]
pub(crate) struct ApplierSlot(OnceLock<Weak<dyn SharedApplier>>);

impl fmt::Debug for ApplierSlot {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("ApplierSlot").finish_non_exhaustive()
    }
}

impl ApplierSlot {
    pub(crate) fn set(&self, applier: Weak<dyn SharedApplier>) {
        assert!(self.0.set(applier).is_ok(), "a host has one applier");
    }

    /// As [`SharedApplier::perform_short`].
    pub(crate) fn perform_short(&self, work: &mut Vec<ApplierWork>, budget: &Budget) {
        if !work.is_empty()
            && let Some(applier) = self.0.get().and_then(Weak::upgrade)
        {
            applier.perform_short(work, budget);
        }
    }

    /// As [`SharedApplier::read_view`].
    pub(crate) fn read_view(&self) -> Option<ReadView> {
        self.0.get()?.upgrade()?.read_view()
    }
}

impl<N, S> SharedApplier for Mutex<ApplierThread<N, S>>
where
    N: Node<Message: Send, Request: Send, Status: Send + Sync> + Send + 'static,
    S: StateMachine,
{
    fn perform_short(&self, work: &mut Vec<ApplierWork>, budget: &Budget) {
        // After a panic of the applier's thread, the node ends.
        let Ok(mut applier) = self.try_lock() else {
            return;
        };
        if applier.may_perform_short() {
            applier.perform_short(work, budget);
        }
    }

    fn read_view(&self) -> Option<ReadView> {
        self.try_lock().ok()?.current_view()
    }
}

/// Tracks when the pending call to the log's disk began.
#[derive(Debug, Default)]
pub(crate) struct DiskCall {
    /// Nanoseconds on the host's clock; 0 if there is no call.
    since_ns: AtomicU64,
}

impl DiskCall {
    /// Calls the disk.
    pub(crate) fn run<T>(&self, clock: Clock, call: impl FnOnce() -> T) -> T {
        self.since_ns.store(clock.now().0.max(1), Ordering::Relaxed);
        let result = call();
        self.since_ns.store(0, Ordering::Relaxed);
        result
    }

    /// True unless the disk takes unusually long for a call.
    pub(crate) fn is_responsive(&self, clock: Clock) -> bool {
        match self.since_ns.load(Ordering::Relaxed) {
            0 => true,
            since => clock.now().since(Instant(since)) < DISK_RESPONSE_MAX,
        }
    }
}

#[cfg(test)]
mod tests {
    use harness::wait_until;

    use super::{DISK_RESPONSE_MAX, DiskCall};
    use crate::clock::Clock;

    #[test]
    fn a_disk_is_unresponsive_while_a_call_takes_too_long() {
        let disk = DiskCall::default();
        let clock = Clock::start();
        assert!(disk.is_responsive(clock));
        let start = std::time::Instant::now();
        disk.run(clock, || {
            wait_until("the disk is unresponsive", || !disk.is_responsive(clock));
            assert!(start.elapsed() >= DISK_RESPONSE_MAX);
        });
        assert!(disk.is_responsive(clock), "the call has ended");
    }
}
