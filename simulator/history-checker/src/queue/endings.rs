//! Rules about how tasks end: completed, deleted, as a dead letter, or lost.

use alloc::{vec, vec::Vec};

use super::{
    checker::Guarantees,
    operations::{QueueInput, QueueOutput},
    rule::{Found, Rule},
    spans::TimedOperation,
    timeline::{ObservedDelivery, QueueTimeline, TaskTimeline},
};
use crate::operation::OpEnd;

pub(super) fn find_never_put(task_timeline: &TaskTimeline<'_>) -> Found {
    let put_at = task_timeline.put.as_ref().map(|(put, _)| put.operation.invoked);
    let is_early = |delivery: &&ObservedDelivery<'_>| {
        put_at.is_none_or(|put_at| delivery.take.responded_at() < put_at)
    };
    let delivery = task_timeline.deliveries.iter().find(is_early)?;
    Some((Rule::NeverPut, vec![delivery.take.index]))
}

pub(super) fn find_delivery_after_end(task_timeline: &TaskTimeline<'_>) -> Found {
    let mut endings =
        task_timeline.completions().chain(task_timeline.deletions()).filter(|end| end.succeeded());
    endings.find_map(|end| {
        let late_delivery =
            task_timeline.deliveries.iter().find(|delivery| end.is_before(&delivery.take))?;
        Some((Rule::DeliveredAfterEnd, vec![end.index, late_delivery.take.index]))
    })
}

/// A task that became a dead letter stays in the list of dead letters until it is kicked or deleted.
pub(super) fn find_lost_dead_letter(
    timeline: &QueueTimeline<'_>,
    name: &[u8],
    task_timeline: &TaskTimeline<'_>,
) -> Found {
    let (_, task) = task_timeline.put.as_ref()?;
    let reads = &timeline.queues.get(&*task.queue)?.dead_letter_reads;
    let is_burial = |request: &&TimedOperation<'_>| {
        matches!(request.operation.end, OpEnd::Ok(_, QueueOutput::Buried))
    };
    let mut burials = task_timeline.requests.values().flatten().filter(is_burial);
    burials.find_map(|burial| {
        let is_lost = |(read, names): &&(TimedOperation<'_>, &[Vec<u8>])| {
            let mut removals = timeline.kicks(task_timeline).chain(task_timeline.deletions());
            burial.responded_at() < read.operation.invoked
                && !names.iter().any(|listed| *listed == name)
                && !removals.any(|removal| !removal.is_before(burial) && !is_after(removal, read))
        };
        let (read, _) = reads.iter().find(is_lost)?;
        Some((Rule::DeadLetterLost, vec![burial.index, read.index]))
    })
}

/// True if `timed` was invoked only after `read` had its response.
const fn is_after(timed: &TimedOperation<'_>, read: &TimedOperation<'_>) -> bool {
    read.responded_at() < timed.operation.invoked
}

/// Finds a task that is left over although the run was drained.
pub(super) fn find_left_over(
    timeline: &QueueTimeline<'_>,
    name: &[u8],
    guarantees: &Guarantees,
) -> Found {
    let task_timeline = timeline.tasks.get(name)?;
    let (put, task) = task_timeline.put.as_ref()?;
    if !guarantees.is_drained || !matches!(put.operation.end, OpEnd::Ok(..)) {
        return None;
    }
    let has_ended = task_timeline.completions().chain(task_timeline.deletions()).next().is_some();
    let expires_ns = |live_ns: u64| put.span.earliest_ns.saturating_add(live_ns);
    let may_have_expired =
        task.time_to_live_ns.is_some_and(|live_ns| expires_ns(live_ns) <= timeline.end_ns);
    if has_ended || may_have_expired || may_be_dead(timeline, name, task_timeline) {
        return None;
    }
    let takes = task_timeline.deliveries.iter().map(|delivery| delivery.take.index);
    let rule = if task_timeline.deliveries.is_empty() { Rule::Lost } else { Rule::Unfinished };
    Some((rule, [put.index].into_iter().chain(takes).collect()))
}

/// True if the task may be a dead letter at the end. The last read of the dead letters decides that. If there was none,
/// the task may have been buried, or deliveries whose response was lost may have used up its attempts.
fn may_be_dead(
    timeline: &QueueTimeline<'_>,
    name: &[u8],
    task_timeline: &TaskTimeline<'_>,
) -> bool {
    let Some((_, task)) = &task_timeline.put else {
        return false;
    };
    let reads = timeline.queues.get(&*task.queue).map_or(&[][..], |queue| &queue.dead_letter_reads);
    if let Some((_, names)) = reads.iter().max_by_key(|(read, _)| read.responded_at()) {
        return names.iter().any(|listed| *listed == name);
    }
    let is_burial = |request: &TimedOperation<'_>| {
        matches!(request.operation.end, OpEnd::Ok(_, QueueOutput::Buried))
            || (matches!(request.operation.input, QueueInput::Bury(_))
                && request.may_have_succeeded())
    };
    let delivery_count = task_timeline.deliveries.len() as u64;
    task_timeline.requests.values().flatten().any(is_burial)
        || task.retry.is_over(delivery_count + timeline.unknown_takes)
}
