//! Decodes responses of the queue for the history.

use history_checker::{
    OperationInput,
    queue::{Delivery, QueueInput, QueueOutput, TakenTask},
};
use kernel::{Bytes, Wire};
use queue::{Counts, Failure, Response, State};

/// Decodes the response to `input`.
///
/// # Errors
/// A description of the problem, if the response is not valid for `input`.
pub(super) fn decode_response(input: &QueueInput, response: Bytes) -> Result<QueueOutput, String> {
    let response = Response::from_bytes(response).map_err(|malformed| malformed.to_string())?;
    let output = match response {
        Response::Put { task, is_duplicate } => {
            QueueOutput::Accepted { number: task.0, is_duplicate }
        }
        Response::Delivered { cluster_time, tasks } => QueueOutput::Taken {
            cluster_time_ns: cluster_time.0,
            tasks: tasks.into_iter().map(delivery_output).collect(),
        },
        Response::NewState(state) => state_output(input, state)?,
        Response::Done => QueueOutput::Done,
        Response::Kicked { count, .. } | Response::Count { count, .. } => {
            QueueOutput::Count(count.into())
        }
        Response::Failed(Failure::QueueFull) if matches!(input, QueueInput::Put(_)) => {
            QueueOutput::Refused
        }
        Response::Failed(_) if !matches!(input, QueueInput::Put(_)) => QueueOutput::Refused,
        Response::Page { tasks, more: false } => QueueOutput::DeadLetters(
            tasks.into_iter().map(|task| task_name(&task.payload)).collect(),
        ),
        Response::Totals { cluster_time, counts } => totals_output(cluster_time.0, &counts),
        other => return Err(format!("{other:?}")),
    };
    if input.fits(&output) { Ok(output) } else { Err(format!("{output:?}")) }
}

fn delivery_output(task: queue::Delivery) -> TakenTask {
    TakenTask {
        delivery: Delivery { task: task_name(&task.payload), token: task.token },
        number: task.task.0,
        priority: task.priority,
        failures: task.failures.into(),
        lease_end_ns: task.deadline.0,
    }
}

/// The output for the state that a task has after a call on it.
fn state_output(input: &QueueInput, state: State) -> Result<QueueOutput, String> {
    Ok(match (input, state) {
        (QueueInput::KickOne(_), State::Ready) => QueueOutput::Done,
        (_, State::Ready) => QueueOutput::WaitsForRetry { until_ns: None },
        (_, State::Delayed { until }) => QueueOutput::WaitsForRetry { until_ns: Some(until.0) },
        (_, State::Reserved { deadline, .. }) => QueueOutput::Extended { lease_end_ns: deadline.0 },
        (_, State::Buried { .. }) => QueueOutput::Buried,
        (_, State::Completed { at, .. }) => QueueOutput::Completed { cluster_time_ns: at.0 },
        (_, State::Expired { .. }) => QueueOutput::Expired,
    })
}

const fn totals_output(cluster_time_ns: u64, counts: &Counts) -> QueueOutput {
    let ready = counts.ready;
    let open = counts.length();
    let timeouts = counts.timeouts;
    let expired = counts.expirations;
    QueueOutput::Stats { cluster_time_ns, ready, open, timeouts, expired }
}

/// A payload is the name of the task, then padding.
fn task_name(payload: &[u8]) -> Vec<u8> {
    payload.split(|byte| *byte == b'.').next().unwrap_or_default().to_vec()
}
