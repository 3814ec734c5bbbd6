//! Rules about attempts: how many a task gets, and how long it waits between them.

use alloc::vec;

use super::{
    operations::{QueueInput, QueueOutput, Task},
    rule::{Found, Rule},
    spans::TimedOperation,
    timeline::{ObservedDelivery, QueueTimeline, TaskTimeline},
};
use crate::operation::OpEnd;

pub(super) fn find_wrong_attempt_count(task_timeline: &TaskTimeline<'_>) -> Found {
    let (_, task) = task_timeline.put.as_ref()?;
    let retry = task.retry;
    let is_over = |delivery: &&ObservedDelivery<'_>| retry.is_over(delivery.taken.failures);
    if let Some(delivery) = task_timeline.deliveries.iter().find(is_over) {
        return Some((Rule::TooManyAttempts, vec![delivery.take.index]));
    }
    task_timeline.deliveries.iter().find_map(|delivery| {
        let failed =
            |request: &&TimedOperation<'_>| matches!(request.operation.input, QueueInput::Fail(_));
        let wrong = task_timeline.requests_for(delivery.token()).iter().filter(failed).find_map(
            |request| {
                let is_over = retry.is_over(delivery.taken.failures + 1);
                match &request.operation.end {
                    OpEnd::Ok(_, QueueOutput::WaitsForRetry { .. }) if is_over => {
                        Some((Rule::TooManyAttempts, request.index))
                    }
                    OpEnd::Ok(_, QueueOutput::Buried) if !is_over => {
                        Some((Rule::BuriedEarly, request.index))
                    }
                    _ => None,
                }
            },
        );
        wrong.map(|(rule, index)| (rule, vec![delivery.take.index, index]))
    })
}

pub(super) fn find_miscounted_failure(
    timeline: &QueueTimeline<'_>,
    task_timeline: &TaskTimeline<'_>,
) -> Found {
    let first = task_timeline
        .deliveries
        .first()
        .filter(|delivery| delivery.token() == 1 && delivery.taken.failures > 0);
    if let Some(delivery) = first {
        return Some((Rule::FailuresMiscounted, vec![delivery.take.index]));
    }
    adjacent(task_timeline).find_map(|(delivery, next)| {
        let may_be_kicked = timeline
            .kicks(task_timeline)
            .any(|kick| kick.may_be_between(&delivery.take, &next.take));
        let is_release = |request: &TimedOperation<'_>| {
            matches!(request.operation.input, QueueInput::Release { .. })
        };
        let may_be_released = task_timeline.endings_of(delivery.token()).any(is_release);
        let before = delivery.taken.failures;
        let after = next.taken.failures;
        let is_right = after == before + 1
            || (after == before && may_be_released)
            || (may_be_kicked && after <= before);
        let operations = vec![delivery.take.index, next.take.index];
        (!is_right).then_some((Rule::FailuresMiscounted, operations))
    })
}

pub(super) fn find_wrong_backoff(
    timeline: &QueueTimeline<'_>,
    task_timeline: &TaskTimeline<'_>,
    rests_ns: u64,
) -> Found {
    let (_, task) = task_timeline.put.as_ref()?;
    find_wrong_reported_wait(task_timeline, task).or_else(|| {
        adjacent(task_timeline).find_map(|(delivery, next)| {
            let kicked =
                |kick: &TimedOperation<'_>| kick.may_be_between(&delivery.take, &next.take);
            let has_failed = next.taken.failures == delivery.taken.failures + 1;
            if !has_failed || timeline.kicks(task_timeline).any(kicked) {
                return None;
            }
            let ends =
                task_timeline.endings_of(delivery.token()).chain(timeline.releases_of(delivery));
            let ends = ends.map(|end| end.span.earliest_ns.max(delivery.cluster_time_ns()));
            let ended_ns = ends.chain([delivery.taken.lease_end_ns]).min()?;
            let (wait_ns, _) = task.retry.wait_ns(next.taken.failures);
            let is_early =
                next.cluster_time_ns().saturating_add(rests_ns) < ended_ns.saturating_add(wait_ns);
            is_early.then(|| (Rule::WrongBackoff, vec![delivery.take.index, next.take.index]))
        })
    })
}

/// The response to a failed attempt says how long the task waits. That must fit its retry settings.
fn find_wrong_reported_wait(task_timeline: &TaskTimeline<'_>, task: &Task) -> Found {
    task_timeline.deliveries.iter().find_map(|delivery| {
        task_timeline.requests_for(delivery.token()).iter().find_map(|request| {
            let OpEnd::Ok(_, QueueOutput::WaitsForRetry { until_ns }) = &request.operation.end
            else {
                return None;
            };
            let (least_ns, most_ns) = match request.operation.input {
                QueueInput::Release { delay_ns, .. } => (delay_ns, delay_ns),
                _ => task.retry.wait_ns(delivery.taken.failures + 1),
            };
            let span = request.span;
            let is_right = match until_ns {
                None => least_ns == 0,
                Some(until_ns) => {
                    let earliest_ns =
                        span.earliest_ns.max(delivery.cluster_time_ns()).saturating_add(least_ns);
                    (earliest_ns..=span.latest_ns.saturating_add(most_ns)).contains(until_ns)
                }
            };
            let operations = vec![delivery.take.index, request.index];
            (!is_right).then_some((Rule::WrongBackoff, operations))
        })
    })
}

/// A task is not delivered before its delay has passed, or before the time that a response named.
pub(super) fn find_early_delivery(
    timeline: &QueueTimeline<'_>,
    task_timeline: &TaskTimeline<'_>,
    rests_ns: u64,
) -> Found {
    let (put, task) = task_timeline.put.as_ref()?;
    let may_be_kicked = |from: &TimedOperation<'_>, to: &TimedOperation<'_>| {
        timeline.kicks(task_timeline).any(|kick| kick.may_be_between(from, to))
    };
    if let Some(first) = task_timeline.deliveries.first().filter(|delivery| delivery.token() == 1) {
        let ready_ns = put.span.earliest_ns.saturating_add(task.delay_ns);
        if first.cluster_time_ns().saturating_add(rests_ns) < ready_ns
            && !may_be_kicked(put, &first.take)
        {
            return Some((Rule::DeliveredEarly, vec![put.index, first.take.index]));
        }
    }
    task_timeline.pairs().find_map(|(delivery, next)| {
        let postponed = task_timeline.requests_for(delivery.token()).iter().find(|request| {
            match &request.operation.end {
                OpEnd::Ok(_, QueueOutput::WaitsForRetry { until_ns: Some(until_ns) }) => {
                    next.cluster_time_ns().saturating_add(rests_ns) < *until_ns
                }
                _ => false,
            }
        })?;
        let is_early = !may_be_kicked(postponed, &next.take);
        let operations = vec![delivery.take.index, postponed.index, next.take.index];
        is_early.then_some((Rule::DeliveredEarly, operations))
    })
}

pub(super) fn find_expired_delivery(
    timeline: &QueueTimeline<'_>,
    task_timeline: &TaskTimeline<'_>,
) -> Found {
    let (put, task) = task_timeline.put.as_ref()?;
    let expires_ns = put.span.latest_ns.saturating_add(task.time_to_live_ns?);
    let late_delivery = task_timeline
        .deliveries
        .iter()
        .find(|delivery| delivery.cluster_time_ns() >= expires_ns)?;
    // A dead letter that was kicked never expires.
    let may_be_kicked =
        timeline.kicks(task_timeline).any(|kick| !late_delivery.take.is_before(kick));
    (!may_be_kicked).then(|| (Rule::DeliveredExpired, vec![put.index, late_delivery.take.index]))
}

/// Pairs of consecutive deliveries.
fn adjacent<'b, 'a>(
    task_timeline: &'b TaskTimeline<'a>,
) -> impl Iterator<Item = (&'b ObservedDelivery<'a>, &'b ObservedDelivery<'a>)> {
    task_timeline.pairs().filter(|(delivery, next)| delivery.token() + 1 == next.token())
}
