//! Rules about what a take returns: the task with the lowest priority number first, then the oldest task; nothing from
//! a paused queue; and as many tasks as requested, if they are ready.

use alloc::{collections::BTreeMap, vec, vec::Vec};

use super::{
    operations::{QueueInput, QueueOutput, TakenTask},
    rule::{Rule, RuleViolation},
    spans::{Span, TimedOperation},
    timeline::{ObservedDelivery, QueueOperations, QueueTimeline, TaskTimeline},
};
use crate::operation::OpEnd;

/// A task that was certainly ready from some moment until its next delivery.
struct WaitingTask<'a> {
    queue: &'a [u8],
    name: &'a [u8],
    /// The operation that made it ready.
    made_ready_by: TimedOperation<'a>,
    /// The latest time at which the task became ready, in nanoseconds.
    ready_ns: u64,
    /// When it may expire, in nanoseconds.
    expires_ns: u64,
    delivery: ObservedDelivery<'a>,
}

/// A take that got a response.
struct AnsweredTake<'a> {
    take: TimedOperation<'a>,
    queues: &'a [Vec<u8>],
    count: u64,
    tasks: &'a [TakenTask],
}

/// The first violation of a rule about takes. A task must be delivered once it was ready for `settles_ns`.
pub(super) fn find_violation(
    timeline: &QueueTimeline<'_>,
    settles_ns: u64,
) -> Option<RuleViolation> {
    let mut waiting: BTreeMap<&[u8], Vec<WaitingTask<'_>>> = BTreeMap::new();
    for (name, task_timeline) in &timeline.tasks {
        for waiting_task in waiting_periods(name, task_timeline) {
            waiting.entry(waiting_task.queue).or_default().push(waiting_task);
        }
    }
    answered_takes(timeline).find_map(|answered| {
        find_ignored_pause(timeline, &answered).or_else(|| {
            let queues =
                answered.queues.iter().filter(|queue| is_open(timeline, queue, &answered.take));
            let mut candidates = queues.filter_map(|queue| waiting.get(&**queue)).flatten();
            candidates
                .find_map(|waiting_task| find_passed_over(waiting_task, &answered, settles_ns))
        })
    })
}

fn answered_takes<'b, 'a>(
    timeline: &'b QueueTimeline<'a>,
) -> impl Iterator<Item = AnsweredTake<'a>> + 'b {
    timeline.operations.iter().filter_map(|take| {
        match (&take.operation.input, &take.operation.end) {
            (
                QueueInput::Take { queues, count, .. },
                OpEnd::Ok(_, QueueOutput::Taken { tasks, .. }),
            ) => Some(AnsweredTake { take: *take, queues, count: *count, tasks }),
            _ => None,
        }
    })
}

/// The periods in which the task was certainly ready: from its put, its failure or its release to the very next
/// delivery.
fn waiting_periods<'a>(name: &'a [u8], task_timeline: &TaskTimeline<'a>) -> Vec<WaitingTask<'a>> {
    let Some((put, task)) = &task_timeline.put else {
        return Vec::new();
    };
    let expires_ns =
        task.time_to_live_ns.map_or(u64::MAX, |live_ns| put.span.earliest_ns + live_ns);
    let mut found = Vec::new();
    let mut add =
        |made_ready_by: &TimedOperation<'a>, ready_ns: u64, delivery: &ObservedDelivery<'a>| {
            let queue = &*task.queue;
            found.push(WaitingTask {
                queue,
                name,
                made_ready_by: *made_ready_by,
                ready_ns,
                expires_ns,
                delivery: *delivery,
            });
        };
    if let Some(first) = task_timeline.deliveries.first().filter(|delivery| delivery.token() == 1) {
        add(put, put.span.latest_ns.saturating_add(task.delay_ns), first);
    }
    for (delivery, next) in
        task_timeline.pairs().filter(|(delivery, next)| delivery.token() + 1 == next.token())
    {
        for request in task_timeline.requests_for(delivery.token()) {
            let Span { latest_ns, .. } = request.span;
            if let OpEnd::Ok(_, QueueOutput::WaitsForRetry { until_ns }) = &request.operation.end {
                add(request, until_ns.unwrap_or(latest_ns), next);
            }
        }
    }
    found
}

/// Finds a take that returned a later task, or too few tasks, while this task was waiting.
fn find_passed_over(
    waiting_task: &WaitingTask<'_>,
    answered: &AnsweredTake<'_>,
    settles_ns: u64,
) -> Option<RuleViolation> {
    let at_ns = answered.take.span.earliest_ns;
    let is_waiting = waiting_task.made_ready_by.responded_at() < answered.take.operation.invoked
        && waiting_task.ready_ns.saturating_add(settles_ns) <= at_ns
        && at_ns < waiting_task.expires_ns
        && answered.take.is_before(&waiting_task.delivery.take);
    if !is_waiting {
        return None;
    }
    let rank = |taken: &TakenTask| (taken.priority, taken.number);
    let is_behind = |taken: &TakenTask| rank(waiting_task.delivery.taken) < rank(taken);
    let rule = if answered.tasks.iter().any(is_behind) {
        Rule::OutOfOrder
    } else if (answered.tasks.len() as u64) < answered.count {
        Rule::TookTooFew
    } else {
        return None;
    };
    let operations = vec![
        waiting_task.made_ready_by.index,
        answered.take.index,
        waiting_task.delivery.take.index,
    ];
    Some(RuleViolation { rule, task: waiting_task.name.to_vec(), operations })
}

fn find_ignored_pause(
    timeline: &QueueTimeline<'_>,
    answered: &AnsweredTake<'_>,
) -> Option<RuleViolation> {
    answered.tasks.iter().find_map(|taken| {
        let (_, task) = timeline.tasks.get(&*taken.delivery.task)?.put.as_ref()?;
        let queue_operations = timeline.queues.get(&*task.queue)?;
        let pause = queue_operations
            .pauses
            .iter()
            .find(|pause| is_paused(queue_operations, pause, &answered.take))?;
        let operations = vec![pause.index, answered.take.index];
        Some(RuleViolation { rule: Rule::PauseIgnored, task: task.name.clone(), operations })
    })
}

/// True if the queue was certainly paused by `pause` at the time of the take.
fn is_paused(
    queue_operations: &QueueOperations<'_>,
    pause: &TimedOperation<'_>,
    take: &TimedOperation<'_>,
) -> bool {
    let QueueInput::Pause { for_ns, .. } = pause.operation.input else {
        return false;
    };
    let for_ns = for_ns.unwrap_or(u64::MAX);
    let is_during_pause = pause.responded_at() < take.operation.invoked
        && take.span.latest_ns < pause.span.earliest_ns.saturating_add(for_ns);
    let may_end_it = |other: &TimedOperation<'_>| {
        other.index != pause.index && other.may_be_between(pause, take)
    };
    is_during_pause && !queue_operations.pauses.iter().any(may_end_it)
}

/// True if the queue was certainly not paused at the time of the take.
fn is_open(timeline: &QueueTimeline<'_>, queue: &[u8], take: &TimedOperation<'_>) -> bool {
    let pauses =
        timeline.queues.get(queue).map_or(&[][..], |queue_operations| &queue_operations.pauses);
    pauses.iter().all(|pause| match pause.operation.input {
        QueueInput::Pause { for_ns, .. } => {
            let end_ns = pause.span.latest_ns.saturating_add(for_ns.unwrap_or(u64::MAX));
            let is_resumed = |other: &TimedOperation<'_>| {
                matches!(other.operation.input, QueueInput::Resume(_))
                    && other.succeeded()
                    && pause.responded_at() < other.operation.invoked
                    && other.responded_at() < take.operation.invoked
            };
            !pause.may_have_succeeded()
                || take.is_before(pause)
                || end_ns <= take.span.earliest_ns
                || pauses.iter().any(is_resumed)
        }
        _ => true,
    })
}
