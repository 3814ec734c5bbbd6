//! `GET /tasks`: a page of the tasks of a queue that are in one state.

use api::queue::{TaskPage, TasksQuery};
use framework::{
    api_request::ApiRequest, consistency::read_view, error::ApiError, outcome,
    response::ApiResponse,
};
use queue::{ListPosition, ListedState, command::check_queue, list_tasks};
use system_access::queue::QueueServer;

use super::{fields, invalid_error, json, service};

/// How many tasks are on a page by default.
const PAGE_TASKS: u64 = 100;

pub(super) async fn list(
    server: &QueueServer,
    request: &ApiRequest,
) -> Result<ApiResponse, ApiError> {
    let query: TasksQuery = request.query.read()?;
    let limit = query.limit.map_or(PAGE_TASKS, u64::from);
    let limit = u32::try_from(limit).expect("a page's limit is small");
    let state = parse_state(query.state.as_deref().unwrap_or("ready"))?;
    let from = query.after.as_deref().map_or(Ok(ListPosition::default()), parse_position)?;
    let queue = fields::queue_parameter(request);
    check_queue(&queue).map_err(invalid_error)?;
    let view = read_view(server, request).await?;
    let now = service(server).cluster_time(&view);
    let read = move || list_tasks(&view, &queue, state, from, limit);
    let page = server.response_memory.read_page(read).await;
    let page = page.map_err(|fault| outcome::storage_error(&fault))?;
    let tasks = page.tasks.iter().map(|details| json::task(details, now)).collect();
    let after = page.next.map(|ListPosition(first, second)| format!("{first}-{second}"));
    Ok(ApiResponse::ok(&TaskPage { tasks, after }))
}

fn parse_state(name: &str) -> Result<ListedState, ApiError> {
    Ok(match name {
        "ready" => ListedState::Ready,
        "delayed" => ListedState::Delayed,
        "reserved" => ListedState::Reserved,
        "buried" => ListedState::Buried,
        "completed" => ListedState::Completed,
        "expired" => ListedState::Expired,
        _ => {
            let message = "The parameter \"state\" must be ready, delayed, reserved, buried, completed or expired.";
            return Err(ApiError::bad_request("bad_query", message));
        }
    })
}

/// The position in the `after` of the previous page.
fn parse_position(text: &str) -> Result<ListPosition, ApiError> {
    let numbers = text.split_once('-');
    let position = numbers
        .and_then(|(first, second)| Some(ListPosition(first.parse().ok()?, second.parse().ok()?)));
    position.ok_or_else(|| {
        let message =
            "The parameter \"after\" must be copied from the field `after` of the previous page.";
        ApiError::bad_request("bad_query", message)
    })
}
