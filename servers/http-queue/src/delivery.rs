//! What a worker does with a delivery: `POST /complete/{id}`, `/fail/{id}`, `/extend/{id}` and `/release/{id}`.

use api::queue::{CompleteTask, ExtendLease, FailTask, ReleaseTask, SettledTask};
use bytes::Bytes;
use queue::{Command, Response, State, TaskId};
use serde_json::Value;
use system_access::queue::QueueServer;

use super::{execute, fields, json, lease::Lease, task_id, unexpected_response};
use framework::{api_request::ApiRequest, error::ApiError, response};

/// Acknowledges the task as done.
pub(super) async fn complete(
    server: &QueueServer,
    request: &ApiRequest,
) -> Result<response::ApiResponse, ApiError> {
    let task = task_id(request)?;
    let body = request.parse_or::<CompleteTask>(fields::invalid)?;
    let claim = Lease::of(&body.lease)?.verify(server, task).await?;
    let result = request.raw_field("result").unwrap_or_default();
    settle(server, request, task, &Command::Complete { task, claim, result }).await
}

/// Reports that the attempt failed.
pub(super) async fn fail(
    server: &QueueServer,
    request: &ApiRequest,
) -> Result<response::ApiResponse, ApiError> {
    let task = task_id(request)?;
    let body = request.parse_or::<FailTask>(fields::invalid)?;
    let claim = Lease::of(&body.lease)?.verify(server, task).await?;
    let error = error_bytes(request, body.error.as_ref());
    settle(server, request, task, &Command::Fail { task, claim, error }).await
}

/// Restarts the lease.
pub(super) async fn extend(
    server: &QueueServer,
    request: &ApiRequest,
) -> Result<response::ApiResponse, ApiError> {
    let task = task_id(request)?;
    let body = request.parse_or::<ExtendLease>(fields::invalid)?;
    let claim = Lease::of(&body.lease)?.verify(server, task).await?;
    let lease_ms = body.lease_ms.map(u64::from);
    settle(server, request, task, &Command::Extend { task, claim, lease_ms }).await
}

/// Returns the task to the queue.
pub(super) async fn release(
    server: &QueueServer,
    request: &ApiRequest,
) -> Result<response::ApiResponse, ApiError> {
    let task = task_id(request)?;
    let body = request.parse_or::<ReleaseTask>(fields::invalid)?;
    let claim = Lease::of(&body.lease)?.verify(server, task).await?;
    let delay_ms = body.delay_ms.map_or(0, u64::from);
    let priority = fields::priority(body.priority)?;
    settle(server, request, task, &Command::Release { task, claim, priority, delay_ms }).await
}

/// Executes the command and returns the task's new state.
async fn settle(
    server: &QueueServer,
    request: &ApiRequest,
    task: TaskId,
    command: &Command,
) -> Result<response::ApiResponse, ApiError> {
    match execute(server, request, command).await? {
        Response::NewState(state) => Ok(response::ApiResponse::ok(&state_json(task, &state))),
        response => Err(unexpected_response(&response)),
    }
}

/// Returns a string as it is, and any other value as its JSON.
fn error_bytes(request: &ApiRequest, error: Option<&Value>) -> Bytes {
    match error {
        None | Some(Value::Null) => Bytes::new(),
        Some(Value::String(text)) => fields::bytes(text),
        Some(_) => request.raw_field("error").unwrap_or_default(),
    }
}

/// The task's new state as JSON.
fn state_json(task: TaskId, state: &State) -> SettledTask {
    let task_id = task.to_string();
    let status = json::status(state).into();
    let mut body = SettledTask { task_id, status, ..SettledTask::default() };
    match state {
        State::Reserved { lease_ms, deadline, .. } => {
            body.lease_ms = Some(*lease_ms);
            body.due_ns = Some(deadline.0.to_string());
        }
        State::Delayed { until } => body.ready_ns = Some(until.0.to_string()),
        State::Completed { at, .. } => body.cluster_time_ns = Some(at.0.to_string()),
        _ => {}
    }
    body
}
