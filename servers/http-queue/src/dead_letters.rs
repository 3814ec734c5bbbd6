//! `/dead`: dead letters, the tasks that failed too often or were buried. They stay until somebody retries or deletes
//! them.

use api::queue::{DeadLetters, DeadQuery, Purged, Retried, RetriedTask};
use queue::{Command, KickSource, Query, Response, State, TASKS_PER_ENTRY_MAX};
use system_access::queue::QueueServer;

use super::{execute, fields, json, run_query, service, task_id, unexpected_response};
use framework::{api_request::ApiRequest, consistency::read_view, error::ApiError, response};

/// How many dead letters are on a page by default.
const PAGE_TASKS: u64 = 100;

/// `GET /dead`: a page of dead letters, the oldest first.
pub(super) async fn list(
    server: &QueueServer,
    request: &ApiRequest,
) -> Result<response::ApiResponse, ApiError> {
    let DeadQuery { limit, after, .. } = request.query.read()?;
    let limit = limit.map_or(PAGE_TASKS, u64::from);
    let query = Query::DeadLetters {
        queue: fields::queue_parameter(request),
        from: after.map_or(0, |after| after.0 + 1),
        limit: u32::try_from(limit).expect("a page's limit is small"),
    };
    let view = read_view(server, request).await?;
    let now = service(server).cluster_time(&view);
    let (tasks, more) = match run_query(server, view, query).await? {
        Response::Page { tasks, more } => (tasks, more),
        response => return Err(unexpected_response(&response)),
    };
    let last = if more { tasks.last() } else { None };
    let next_after = last.map(|details| match details.task.state {
        // Positions can be too large for exact JSON numbers, so they are strings.
        State::Buried { position } => position.to_string(),
        _ => unreachable!("a dead letter is buried"),
    });
    let tasks = tasks.iter().map(|details| json::task(details, now)).collect();
    Ok(response::ApiResponse::ok(&DeadLetters { tasks, after: next_after }))
}

/// `DELETE /dead`: deletes all dead letters of a queue, one batch after the other.
pub(super) async fn purge(
    server: &QueueServer,
    request: &ApiRequest,
) -> Result<response::ApiResponse, ApiError> {
    let command =
        Command::Purge { queue: fields::queue_parameter(request), count: TASKS_PER_ENTRY_MAX };
    let mut purged = 0;
    loop {
        match execute(server, request, &command).await? {
            Response::Count { count, more } => {
                purged += u64::from(count);
                if !more || count == 0 {
                    return Ok(response::ApiResponse::ok(&Purged { purged }));
                }
            }
            response => return Err(unexpected_response(&response)),
        }
    }
}

/// `POST /dead/retry`: retries all dead letters of a queue, one batch after the other. It stops after as many as there
/// were at the start, so that tasks that fail again meanwhile do not keep it going.
pub(super) async fn retry_all(
    server: &QueueServer,
    request: &ApiRequest,
) -> Result<response::ApiResponse, ApiError> {
    let queue = fields::queue_parameter(request);
    let mut remaining = count_dead_letters(server, &queue).await?;
    let mut retried = 0;
    while remaining > 0 {
        let count =
            u32::try_from(remaining).unwrap_or(TASKS_PER_ENTRY_MAX).min(TASKS_PER_ENTRY_MAX);
        let kick = Command::Kick { queue: queue.clone(), source: KickSource::Buried, count };
        match execute(server, request, &kick).await? {
            Response::Kicked { count: 0, .. } => break,
            Response::Kicked { count, .. } => {
                retried += u64::from(count);
                remaining = remaining.saturating_sub(u64::from(count));
            }
            response => return Err(unexpected_response(&response)),
        }
    }
    Ok(response::ApiResponse::ok(&Retried { retried }))
}

/// `POST /dead/{id}/retry`: retries one dead letter.
pub(super) async fn retry(
    server: &QueueServer,
    request: &ApiRequest,
) -> Result<response::ApiResponse, ApiError> {
    let task = task_id(request)?;
    match execute(server, request, &Command::KickTask { task }).await? {
        Response::NewState(state) => {
            let body =
                RetriedTask { task_id: task.to_string(), status: json::status(&state).into() };
            Ok(response::ApiResponse::ok(&body))
        }
        response => Err(unexpected_response(&response)),
    }
}

async fn count_dead_letters(server: &QueueServer, queue: &bytes::Bytes) -> Result<u64, ApiError> {
    let view = service(server).read_view().await.map_err(|error| super::read_error(&error))?;
    match run_query(server, view, Query::Queue { queue: queue.clone() }).await? {
        Response::Queue(stats) => Ok(stats.counts.buried),
        Response::Missing => Ok(0),
        response => Err(unexpected_response(&response)),
    }
}
