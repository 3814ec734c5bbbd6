//! Counts what clients of the queue did.

use std::collections::BTreeMap;

use engine::Tally;
use history_checker::queue::{OpEnd, Operation, QueueHistory, QueueInput, QueueOutput};

/// The names of all counters.
const NAMES: [&str; 24] = [
    "tasks put",
    "duplicate puts",
    "puts into full queues",
    "tasks delayed",
    "tasks with a time to live",
    "tasks expired",
    "takes",
    "empty takes",
    "deliveries",
    "redeliveries",
    "deliveries held by connections",
    "leases expired",
    "tasks completed",
    "attempts failed",
    "leases extended",
    "tasks released",
    "tasks dead-lettered",
    "dead letters retried",
    "tasks deleted",
    "stale tokens refused",
    "tasks released on disconnect",
    "worker crashes",
    "pauses of queues",
    "queues configured",
];

/// Counts the operations in a history.
pub(super) fn count_operations(history: &QueueHistory, crashes: u64) -> Tally {
    let mut counts: BTreeMap<&str, u64> = BTreeMap::from([("worker crashes", crashes)]);
    for operation in history.operations() {
        let OpEnd::Ok(_, response) = &operation.end else {
            continue;
        };
        for (name, number) in counts_of(operation, response) {
            let count = counts.entry(name).or_default();
            // These numbers are totals that the queue itself counts, so the highest one is kept.
            let is_gauge = matches!(operation.input, QueueInput::ReadStats);
            *count = if is_gauge { number.max(*count) } else { *count + number };
        }
    }
    NAMES.map(|name| (name, counts.get(name).copied().unwrap_or_default())).to_vec()
}

fn counts_of(operation: &Operation, response: &QueueOutput) -> Vec<(&'static str, u64)> {
    match (&operation.input, response) {
        (QueueInput::Put(task), QueueOutput::Accepted { is_duplicate: false, .. }) => vec![
            ("tasks put", 1),
            ("tasks delayed", u64::from(task.delay_ns > 0)),
            ("tasks with a time to live", u64::from(task.time_to_live_ns.is_some())),
        ],
        (QueueInput::Put(_), QueueOutput::Accepted { .. }) => vec![("duplicate puts", 1)],
        (QueueInput::Put(_), _) => vec![("puts into full queues", 1)],
        (QueueInput::Take { holder, .. }, QueueOutput::Taken { tasks, .. }) => {
            let delivered = tasks.len() as u64;
            let redelivered =
                tasks.iter().filter(|delivered| delivered.delivery.token > 1).count() as u64;
            let held_by_connections = if holder.is_some() { delivered } else { 0 };
            vec![
                ("takes", 1),
                ("empty takes", u64::from(tasks.is_empty())),
                ("deliveries", delivered),
                ("redeliveries", redelivered),
                ("deliveries held by connections", held_by_connections),
            ]
        }
        (QueueInput::ReadStats, QueueOutput::Stats { timeouts, expired, .. }) => {
            vec![("leases expired", *timeouts), ("tasks expired", *expired)]
        }
        (
            QueueInput::ReleaseConnection(_) | QueueInput::ReleaseConnectionsBefore { .. },
            QueueOutput::Count(count),
        ) => {
            vec![("tasks released on disconnect", *count)]
        }
        (QueueInput::Kick(_), QueueOutput::Count(count)) => vec![("dead letters retried", *count)],
        (call, QueueOutput::Refused) if call.delivery().is_some() => {
            vec![("stale tokens refused", 1)]
        }
        (
            call,
            QueueOutput::Done | QueueOutput::Completed { .. } | QueueOutput::Extended { .. },
        ) => counter_of(call).map(|name| (name, 1)).into_iter().collect(),
        (QueueInput::Fail(_), QueueOutput::WaitsForRetry { .. } | QueueOutput::Expired) => {
            vec![("attempts failed", 1)]
        }
        (QueueInput::Release { .. }, QueueOutput::WaitsForRetry { .. } | QueueOutput::Expired) => {
            vec![("tasks released", 1)]
        }
        (_, QueueOutput::Buried) => vec![("tasks dead-lettered", 1)],
        _ => Vec::new(),
    }
}

const fn counter_of(call: &QueueInput) -> Option<&'static str> {
    match call {
        QueueInput::Complete(_) => Some("tasks completed"),
        QueueInput::Extend(_) => Some("leases extended"),
        QueueInput::Delete(_) => Some("tasks deleted"),
        QueueInput::KickOne(_) => Some("dead letters retried"),
        QueueInput::Pause { .. } => Some("pauses of queues"),
        QueueInput::Configure(_) => Some("queues configured"),
        _ => None,
    }
}
