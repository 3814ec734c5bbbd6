//! Tasks as JSON.

use api::queue::{EndedAttempt, StoredTask, TakenTask};
use api::{RawJson, base64_if_binary, text};
use bytes::Bytes;
use kernel::ClusterTime;
use queue::{Attempt, AttemptEnd, Retry, State, Task, TaskDetails};
use queue_service::TimedDelivery;
use serde_json::Value;

const NS_PER_MS: u64 = 1_000_000;

/// A payload or a result: JSON as it is, and anything else as a string. JSON that clients could not parse, such as very
/// deeply nested JSON, also becomes a string.
fn stored(bytes: &[u8]) -> RawJson {
    if serde_json::from_slice::<Value>(bytes).is_ok() {
        RawJson::of_stored(bytes)
    } else {
        RawJson::string(bytes)
    }
}

/// A stored task with its attempts and result.
pub(super) fn task(details: &TaskDetails, now: ClusterTime) -> StoredTask {
    let task = &details.task;
    let attempts = details.attempts.iter().map(|attempt| EndedAttempt {
        delivery: attempt.delivery,
        started_at: wall_ms(task, attempt.since),
        ended_at: wall_ms(task, attempt.ended),
        end: attempt_end_name(attempt.outcome).into(),
        error: text(&attempt.error),
    });
    let mut json = StoredTask {
        id: details.id.to_string(),
        r#type: kind(&task.attributes.kind),
        payload: stored(&details.payload),
        payload_base64: base64_if_binary(&details.payload),
        status: status(&task.state).into(),
        created_at: task.created_wall_ms,
        retries: task.failures.into(),
        max_retries: max_retries(task.retry),
        queue: text(&task.queue),
        priority: task.priority.into(),
        state: state_name(&task.state).into(),
        deliveries: task.deliveries,
        timeouts: task.timeouts.into(),
        releases: task.releases.into(),
        lease_ms: task.lease_ms,
        key: task.attributes.key.as_deref().map(text),
        error: last_error(&details.attempts),
        attempts: attempts.collect(),
        ..StoredTask::default()
    };
    let left_ms = |until: ClusterTime| Some(until.0.saturating_sub(now.0) / NS_PER_MS);
    match task.state {
        State::Delayed { until } => json.ready_in_ms = left_ms(until),
        State::Reserved { deadline, .. } => json.lease_left_ms = left_ms(deadline),
        State::Completed { at, .. } => {
            json.completed_at = Some(wall_ms(task, at));
            if str::from_utf8(&details.result).is_ok_and(|result| !result.is_empty()) {
                json.result = stored(&details.result);
            }
        }
        _ => {}
    }
    json
}

/// A task as a worker receives it.
pub(super) fn taken_task(
    delivery: &TimedDelivery,
    lease: String,
    details: Option<&TaskDetails>,
) -> TakenTask {
    let task = &delivery.task;
    TakenTask {
        id: task.task.to_string(),
        r#type: kind(&task.kind),
        payload: stored(&task.payload),
        payload_base64: base64_if_binary(&task.payload),
        status: "processing".into(),
        created_at: details.map(|details| details.task.created_wall_ms),
        retries: task.failures.into(),
        max_retries: details.and_then(|details| max_retries(details.task.retry)),
        queue: text(&task.queue),
        priority: task.priority.into(),
        lease,
        lease_ms: delivery.lease_ms(),
        cluster_time_ns: delivery.cluster_time.0.to_string(),
        due_ns: task.deadline.0.to_string(),
    }
}

/// The task's state in the words of the course.
pub(super) fn status(state: &State) -> &'static str {
    match state {
        State::Ready | State::Delayed { .. } => "pending",
        State::Reserved { .. } => "processing",
        State::Buried { .. } => "failed",
        State::Completed { .. } => "completed",
        State::Expired { .. } => "expired",
    }
}

const fn state_name(state: &State) -> &'static str {
    match state {
        State::Ready => "ready",
        State::Delayed { .. } => "delayed",
        State::Reserved { .. } => "reserved",
        State::Buried { .. } => "buried",
        State::Completed { .. } => "completed",
        State::Expired { .. } => "expired",
    }
}

const fn attempt_end_name(how: AttemptEnd) -> &'static str {
    match how {
        AttemptEnd::Failed => "failed",
        AttemptEnd::TimedOut => "timed out",
        AttemptEnd::Lost => "connection lost",
        AttemptEnd::Released => "released",
        AttemptEnd::Buried => "buried",
    }
}

/// As in the course, this counts all attempts, the first one included; null if there is no limit.
pub(super) fn max_retries(retry: Retry) -> Option<u64> {
    (retry.attempts_max > 0).then(|| retry.attempts_max.into())
}

/// The error of the last attempt that was not simply released.
fn last_error(attempts: &[Attempt]) -> Option<String> {
    let last = attempts.iter().rfind(|attempt| attempt.outcome != AttemptEnd::Released);
    last.map(|attempt| match attempt.outcome {
        AttemptEnd::TimedOut => "The lease expired.".into(),
        AttemptEnd::Lost => "The worker's connection was lost.".into(),
        _ => text(&attempt.error),
    })
}

fn kind(kind: &Bytes) -> Option<String> {
    (!kind.is_empty()).then(|| text(kind))
}

/// The approximate wall-clock time of a cluster time, counted from the task's creation.
fn wall_ms(task: &Task, cluster_time: ClusterTime) -> u64 {
    task.created_wall_ms.saturating_add(cluster_time.0.saturating_sub(task.created.0) / NS_PER_MS)
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_payload_is_written_byte_for_byte() {
        let shown = |bytes: &[u8]| api::to_json(&super::stored(bytes));
        assert_eq!(shown(b"{\"a\": 1.10}\n"), r#"{"a": 1.10}"#);
        assert_eq!(shown(b"18446744073709551616"), "18446744073709551616");
        assert_eq!(shown(b"say \"hello\""), r#""say \"hello\"""#);
        assert_eq!(shown(b"\xff\x00"), "\"\u{fffd}\\u0000\"");
        assert_eq!(api::base64_if_binary(b"\xff\x00").unwrap(), "/wA=");
    }
}
