//! The work queue over HTTP. The interface is that of the course's chapter 3, with its mistakes corrected.
//!
//! ```text
//! POST   /task  {type, payload, ...}          202 {taskId, message, stats}     429 if the queue is full
//! GET    /task/{id}                           200 the task, its attempts and its result
//! DELETE /task/{id}  {lease?}                 200
//! GET    /dequeue?queue=&type=&wait=&leaseMs= 200 the task with its lease      204 if there is none
//! GET    /dequeue?count=                      200 {tasks}, at most that many   204 if there is none
//! POST   /complete/{id}  {lease, result?}     200                              409 if the lease has expired
//! POST   /fail/{id}      {lease, error}       200
//! POST   /extend/{id}    {lease, leaseMs?}    200
//! POST   /release/{id}   {lease, delayMs?}    200
//! GET    /peek?queue=&state=                  200 the next task                404 if there is none
//! GET    /stats?queue=                        200 {pending, processing, completed, failed, ...}
//! GET    /tasks?queue=&state=                 200 {tasks, after}
//! GET    /dead?queue=                         200 {tasks, after}
//! DELETE /dead?queue=                         200 {purged}
//! POST   /dead/retry?queue=                   200 {retried}
//! POST   /dead/{id}/retry                     200
//! GET    /consumers?queue=                    200 {consumers, unreachable}
//! GET    /queues                              200 {queues, after}
//! GET    /queues/{name}                       200 counts and settings
//! PUT    /queues/{name}  {maxLength, ...}     200
//! POST   /queues/{name}/pause  {forMs?}       200, and /resume
//! ```
//! A response with status 202 means that the task is on a majority of disks. A worker that takes a task gets a lease on
//! it. The lease's token proves that the task is leased to this worker, until the lease expires.

mod consumers;
mod dead_letters;
mod delivery;
mod dequeue;
mod fields;
mod json;
mod lease;
mod metrics;
mod permissions;
mod put;
mod queues;
mod stats;
mod table;
mod task;
mod tasks;

pub use metrics::write as write_metrics;
pub use table::ROUTES;

use system_access::queue::QueueServer;
use table::Action;

use std::sync::Arc;

use hyper::StatusCode;
use kernel::ReadView;
use queue::{Command, Failure, Invalid, Query, Response, TaskId};
use queue_service::{QueueService, unexpected_response_failure};
use service::{RequestFailure, RetryBudget};

use framework::{access, api_request::ApiRequest, error::ApiError, outcome, response};

// The API's limits must match the system's limits.
const _: () = {
    assert!(api::queue::NAME_BYTES_MAX == queue::NAME_BYTES_MAX);
    assert!(api::queue::TASKS_PER_ENTRY_MAX == queue::TASKS_PER_ENTRY_MAX as u64);
    assert!(api::queue::PAGE_TASKS_MAX == queue::PAGE_TASKS_MAX as u64);
};

/// The default queue, for requests that name no queue and for beanstalkd clients that choose no tube.
const DEFAULT_QUEUE: &str = "default";

/// Checks the client's permissions and runs the action.
async fn respond(
    server: &QueueServer,
    request: &ApiRequest,
    action: Action,
) -> Result<response::ApiResponse, ApiError> {
    permissions::check(server, request, action).await?;
    match action {
        Action::Put => put::put(server, request).await,
        Action::Get => task::get(server, request).await,
        Action::Delete => task::delete(server, request).await,
        Action::Dequeue => dequeue::dequeue(server, request).await,
        Action::Complete => delivery::complete(server, request).await,
        Action::Fail => delivery::fail(server, request).await,
        Action::Extend => delivery::extend(server, request).await,
        Action::Release => delivery::release(server, request).await,
        Action::Peek => task::peek(server, request).await,
        Action::Stats => stats::stats(server, request).await,
        Action::Tasks => tasks::list(server, request).await,
        Action::Dead => dead_letters::list(server, request).await,
        Action::Purge => dead_letters::purge(server, request).await,
        Action::RetryAll => dead_letters::retry_all(server, request).await,
        Action::Retry => dead_letters::retry(server, request).await,
        Action::Consumers => consumers::list(server, request).await,
        Action::Queues => queues::list(server, request).await,
        Action::Queue => queues::get(server, request).await,
        Action::Configure => queues::configure(server, request).await,
        Action::Reset => queues::reset(server, request).await,
        Action::Pause => queues::pause(server, request).await,
        Action::Resume => queues::resume(server, request).await,
    }
}

/// This node's side of the queue.
fn service(server: &QueueServer) -> &Arc<QueueService> {
    &server.system.service
}

/// The task id in the path.
fn task_id(request: &ApiRequest) -> Result<TaskId, ApiError> {
    request.path_parameter.parse().map(TaskId).map_err(|_| {
        let message = format!(
            "{:?} is not a task id. Use the taskId that POST /task returned.",
            request.path_parameter
        );
        ApiError::bad_request("bad_path", message)
    })
}

/// Executes a command through the log. The request may name a session, so that a retry takes effect once.
async fn execute(
    server: &QueueServer,
    request: &ApiRequest,
    command: &Command,
) -> Result<Response, ApiError> {
    command.check().map_err(invalid_error)?;
    let caller = access::authenticate(server, request).await?;
    // Any user may see a stored response here: permissions were checked before this.
    let session = access::session_of_caller(server, request, caller.as_ref(), |_| true).await?;
    let response = service(server).execute(command, session, RetryBudget::LEADERSHIP_CHANGE).await;
    into_result(response.map_err(|error| write_error(&error))?)
}

/// Runs a query on a blocking thread, because a page of tasks may have to be read from disk.
async fn run_query(
    server: &QueueServer,
    view: ReadView,
    query: Query,
) -> Result<Response, ApiError> {
    let result = server.response_memory.read_page(move || query.respond(&view)).await;
    into_result(result.map_err(|fault| outcome::storage_error(&fault))?)
}

fn write_error(error: &RequestFailure) -> ApiError {
    match error {
        RequestFailure::Request(error) => outcome::write_error(error.clone()),
        RequestFailure::Fatal(fault) => outcome::storage_error(fault),
    }
}

fn read_error(error: &RequestFailure) -> ApiError {
    match error {
        RequestFailure::Request(error) => outcome::read_error(error.clone()),
        RequestFailure::Fatal(fault) => outcome::storage_error(fault),
    }
}

/// Turns a refusal by the state machine into an error.
fn into_result(response: Response) -> Result<Response, ApiError> {
    match response {
        Response::Failed(failure) => Err(failure_error(failure)),
        Response::Invalid(reason) => Err(invalid_error(reason)),
        response => Ok(response),
    }
}

/// The error for a response that does not belong to the command. Either the session's serial was used before, for
/// another command, or this is a bug.
fn unexpected_response(response: &Response) -> ApiError {
    match response {
        Response::Put { .. }
        | Response::Delivered { .. }
        | Response::NewState(_)
        | Response::Done
        | Response::Kicked { .. }
        | Response::Count { .. } => outcome::key_reused_error(),
        _ => read_error(&unexpected_response_failure(response)),
    }
}

fn no_such_task(id: TaskId) -> ApiError {
    let message = format!("There is no task {id}. It may have been completed or deleted.");
    ApiError::new(StatusCode::NOT_FOUND, "not_found", message)
}

/// The error for a refusal by the state machine.
fn failure_error(failure: Failure) -> ApiError {
    let conflict = |code, advice: &str| {
        ApiError::new(StatusCode::CONFLICT, code, format!("Not done: {failure}. {advice}"))
    };
    match failure {
        Failure::NotFound => ApiError::new(
            StatusCode::NOT_FOUND,
            "not_found",
            "There is no such task. It may have been completed or deleted a while ago.",
        ),
        Failure::NotLeaseOwner => conflict(
            "not_held",
            "Your lease has expired or the task was settled. Discard your work, or make sure that doing the task \
             twice does no harm.",
        ),
        Failure::QueueFull => ApiError::new(
            StatusCode::TOO_MANY_REQUESTS,
            "full",
            "Not done: the queue has reached its maximum length. Try again when workers have caught up.",
        )
        .retry_after(1),
        Failure::Reserved => conflict("reserved", "Send the task's lease, or wait until the lease has expired."),
        Failure::WrongState => conflict("wrong_state", "GET /task/{id} shows its state."),
    }
}

/// The error for a command or a query that breaks a rule of the queue.
fn invalid_error(reason: Invalid) -> ApiError {
    let message = format!("Not done: {reason}.");
    match reason {
        Invalid::QueueName => ApiError::bad_request("bad_queue", message),
        Invalid::Kind => ApiError::bad_request("bad_type", message),
        Invalid::Key => ApiError::bad_request("bad_key", message),
        Invalid::TooMany => ApiError::bad_request("too_many", message),
        Invalid::Payload => size_error("payload_too_large", message, queue::PAYLOAD_BYTES_MAX),
        Invalid::Result => size_error("result_too_large", message, queue::PAYLOAD_BYTES_MAX),
        Invalid::Error => size_error("error_too_large", message, queue::ERROR_BYTES_MAX),
        Invalid::Malformed => outcome::storage_error(&kernel::FatalError::StateMachine(message)),
    }
}

fn size_error(code: &'static str, message: String, bytes_max: usize) -> ApiError {
    ApiError::too_large(code, message).with_limit(bytes_max)
}
