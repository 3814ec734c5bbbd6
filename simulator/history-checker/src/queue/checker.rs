//! Checks a history of a work queue: first each task by itself, then the rules about takes and deduplication keys.

use alloc::vec::Vec;

use super::{
    attempts, deduplication, endings, lease, order,
    rule::{Found, RuleViolation},
    timeline::{QueueTimeline, TaskTimeline},
};
use crate::queue::QueueHistory;

/// What the tested run guaranteed besides the rules that always hold.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Guarantees {
    /// The run went on after all faults had ended, until no task was left to do.
    pub is_drained: bool,
    /// When the terms of leaders began, in nanoseconds of cluster time, if that is known. A new leader extends the
    /// leases that are held at that moment.
    pub term_starts_ns: Option<Vec<u64>>,
    /// The minimum remaining time of a lease that a new leader extends, in nanoseconds, unless the lease was shorter to
    /// begin with.
    pub renewed_lease_ns: u64,
    /// How long it may take until a ready task can be taken, in nanoseconds.
    pub ready_lag_ns: u64,
    /// The total time for which cluster time may have stood still, in nanoseconds. Delays follow the wall clock, so in
    /// cluster time they may be shorter by this amount.
    pub clock_rest_ns: u64,
}

/// Checks `history` and returns the first violation. Tasks are checked first, in name order, and then the rules about
/// takes and keys. `None` if the history can be explained.
#[must_use]
pub fn check_queue(history: &QueueHistory, guarantees: &Guarantees) -> Option<RuleViolation> {
    let timeline = QueueTimeline::of(history);
    first_violation(&timeline, |name, task| check_task(&timeline, name, task, guarantees))
        .or_else(|| order::find_violation(&timeline, guarantees.ready_lag_ns))
        .or_else(|| deduplication::find_violation(&timeline))
}

/// Checks only the rules that apply to any work queue, regardless of its ordering, tokens and clock: it never delivers
/// a task that was not put or is already completed, and it loses no task. The times in `history` must be 0.
#[must_use]
pub fn check_deliveries(history: &QueueHistory, is_drained: bool) -> Option<RuleViolation> {
    let timeline = QueueTimeline::of(history);
    let guarantees = Guarantees { is_drained, ..Guarantees::default() };
    first_violation(&timeline, |name, task| {
        endings::find_never_put(task)
            .or_else(|| endings::find_delivery_after_end(task))
            .or_else(|| endings::find_left_over(&timeline, name, &guarantees))
    })
}

fn first_violation(
    timeline: &QueueTimeline<'_>,
    check: impl Fn(&[u8], &TaskTimeline<'_>) -> Found,
) -> Option<RuleViolation> {
    timeline.tasks.iter().find_map(|(name, task_timeline)| {
        let (rule, mut operations) = check(name, task_timeline)?;
        operations.sort_unstable();
        operations.dedup();
        Some(RuleViolation { rule, task: name.to_vec(), operations })
    })
}

fn check_task(
    timeline: &QueueTimeline<'_>,
    name: &[u8],
    task_timeline: &TaskTimeline<'_>,
    guarantees: &Guarantees,
) -> Found {
    endings::find_never_put(task_timeline)
        .or_else(|| lease::find_reused_token(task_timeline))
        .or_else(|| lease::find_two_holders(timeline, task_timeline, guarantees))
        .or_else(|| lease::find_stale_request(timeline, task_timeline))
        .or_else(|| lease::find_late_request(task_timeline, guarantees))
        .or_else(|| endings::find_delivery_after_end(task_timeline))
        .or_else(|| attempts::find_wrong_attempt_count(task_timeline))
        .or_else(|| attempts::find_miscounted_failure(timeline, task_timeline))
        .or_else(|| attempts::find_wrong_backoff(timeline, task_timeline, guarantees.clock_rest_ns))
        .or_else(|| {
            attempts::find_early_delivery(timeline, task_timeline, guarantees.clock_rest_ns)
        })
        .or_else(|| attempts::find_expired_delivery(timeline, task_timeline))
        .or_else(|| endings::find_lost_dead_letter(timeline, name, task_timeline))
        .or_else(|| endings::find_left_over(timeline, name, guarantees))
}
