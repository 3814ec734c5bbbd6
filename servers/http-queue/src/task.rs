//! `GET` and `DELETE /task/{id}`, and `GET /peek`.

use api::queue::{DeleteTask, DeletedTask, PeekQuery};
use hyper::StatusCode;
use queue::{Command, Query, Response, WaitingState};
use system_access::queue::QueueServer;

use super::{
    execute, fields, json, lease::Lease, no_such_task, run_query, service, task_id,
    unexpected_response,
};
use framework::{api_request::ApiRequest, consistency::read_view, error::ApiError, response};

/// Returns a task with its state, its attempts and its result.
pub(super) async fn get(
    server: &QueueServer,
    request: &ApiRequest,
) -> Result<response::ApiResponse, ApiError> {
    let task = task_id(request)?;
    let view = read_view(server, request).await?;
    let now = service(server).cluster_time(&view);
    match run_query(server, view, Query::Get { task }).await? {
        Response::Found(details) => Ok(response::ApiResponse::ok(&json::task(&details, now))),
        Response::Missing => Err(no_such_task(task)),
        response => Err(unexpected_response(&response)),
    }
}

/// Returns the task that will be taken next, or the next one that is delayed or dead.
pub(super) async fn peek(
    server: &QueueServer,
    request: &ApiRequest,
) -> Result<response::ApiResponse, ApiError> {
    let query: PeekQuery = request.query.read()?;
    let state = query.state.as_deref().unwrap_or("ready");
    let waiting_state = match state {
        "ready" => WaitingState::Ready,
        "delayed" => WaitingState::Delayed,
        "failed" => WaitingState::Buried,
        _ => {
            let message = "The parameter \"state\" must be \"ready\", which is the default, \"delayed\" or \"failed\".";
            return Err(ApiError::bad_request("bad_query", message));
        }
    };
    let view = read_view(server, request).await?;
    let now = service(server).cluster_time(&view);
    let query = Query::Peek { queue: fields::queue_parameter(request), state: waiting_state };
    match run_query(server, view, query).await? {
        Response::Found(details) => Ok(response::ApiResponse::ok(&json::task(&details, now))),
        Response::Missing => {
            let message = format!("No task of this queue is {state}.");
            Err(ApiError::new(StatusCode::NOT_FOUND, "not_found", message))
        }
        response => Err(unexpected_response(&response)),
    }
}

/// Deletes a task. If it is leased to a worker, the lease is required.
pub(super) async fn delete(
    server: &QueueServer,
    request: &ApiRequest,
) -> Result<response::ApiResponse, ApiError> {
    let task = task_id(request)?;
    let claim = match request.parse_or::<DeleteTask>(fields::invalid)?.lease {
        Some(lease) => Some(Lease::of(&lease)?.verify(server, task).await?),
        None => None,
    };
    match execute(server, request, &Command::Delete { task, claim }).await? {
        Response::Done => {
            let body = DeletedTask { task_id: task.to_string(), deleted: true };
            Ok(response::ApiResponse::ok(&body))
        }
        response => Err(unexpected_response(&response)),
    }
}
