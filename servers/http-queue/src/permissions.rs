//! Permissions for requests, if the work queue has users.

use bytes::Bytes;
use queue::{Query, Response, TaskId};
use serde_json::Value;
use system_access::queue::QueueServer;

use super::{Action, fields, read_error, run_query, service, task_id};
use framework::{
    access::{self, Access, wait_for_change},
    api_request::ApiRequest,
    error::ApiError,
};

/// Checks a request's permissions. Putting a task needs write access to its queue; taking or reading tasks needs read
/// access. Changing a queue, or ending tasks that are leased to others, needs both. A worker that settles its own task
/// needs read access and the lease.
pub(super) async fn check(
    server: &QueueServer,
    request: &ApiRequest,
    action: Action,
) -> Result<(), ApiError> {
    let Some(users) = &server.system.users else {
        return Ok(());
    };
    let access::AuthenticatedUser { user, .. } =
        access::authenticate(server, request).await?.ok_or_else(access::unauthenticated)?;
    let (access, queues) = required_access(server, request, action).await?;
    if users.is_allowed(&user, access, &queues) {
        return Ok(());
    }
    if queues.is_empty() {
        return Err(ApiError::forbidden(format!("{user} is not a user of this cluster.")));
    }
    let names: Vec<_> = queues.iter().map(|queue| String::from_utf8_lossy(queue)).collect();
    let operation = match access {
        Access::Read => "take or read tasks of",
        Access::Write => "put tasks into",
        Access::ReadWrite => "change",
    };
    Err(ApiError::forbidden(format!("{user} may not {operation} {}.", names.join(", "))))
}

/// Checks whether the sender of a permitted request may read a queue.
pub(super) async fn may_read(
    server: &QueueServer,
    request: &ApiRequest,
) -> Result<impl Fn(&Bytes) -> bool, ApiError> {
    let users = server.system.users.clone();
    let user = access::authenticate(server, request).await?.map(|caller| caller.user);
    Ok(move |queue: &Bytes| {
        let Some(users) = &users else {
            return true;
        };
        user.as_ref()
            .is_some_and(|user| users.is_allowed(user, Access::Read, std::slice::from_ref(queue)))
    })
}

/// Waits until a permitted request is no longer permitted, because users or roles have changed. Returns the error for
/// the client.
pub(super) async fn until_forbidden(
    server: &QueueServer,
    request: &ApiRequest,
    action: Action,
) -> ApiError {
    let Some(users) = &server.system.users else {
        return std::future::pending().await;
    };
    let mut changes = users.changes();
    loop {
        if let Err(error) = check(server, request, action).await {
            return error;
        }
        wait_for_change(Some(&mut changes)).await;
    }
}

async fn required_access(
    server: &QueueServer,
    request: &ApiRequest,
    action: Action,
) -> Result<(Access, Vec<Bytes>), ApiError> {
    let access = if request.route.is_read_only { Access::Read } else { Access::ReadWrite };
    Ok(match action {
        Action::Put => (Access::Write, vec![queue_of_new_task(request)]),
        Action::Dequeue => (Access::Read, queues_named(request)),
        Action::Complete | Action::Fail | Action::Extend | Action::Release => {
            (Access::Read, queue_of_task(server, task_id(request)?).await?)
        }
        Action::Queues | Action::Consumers => (Access::Read, Vec::new()),
        // Totals over all queues reveal nothing about a single one.
        Action::Stats if request.query.get("queue").is_none() => (Access::Read, Vec::new()),
        Action::Peek | Action::Stats | Action::Tasks => (Access::Read, queues_named(request)),
        Action::Dead | Action::Purge | Action::RetryAll => (access, queues_named(request)),
        Action::Get | Action::Delete | Action::Retry => {
            (access, queue_of_task(server, task_id(request)?).await?)
        }
        Action::Queue | Action::Configure | Action::Reset | Action::Pause | Action::Resume => {
            (access, vec![fields::bytes(&request.path_parameter)])
        }
    })
}

fn queues_named(request: &ApiRequest) -> Vec<Bytes> {
    let queues: Vec<Bytes> = request.query.all("queue").map(fields::bytes).collect();
    if queues.is_empty() { vec![fields::queue_parameter(request)] } else { queues }
}

/// The queue that a new task names. An invalid body is refused later.
fn queue_of_new_task(request: &ApiRequest) -> Bytes {
    let body: Value = serde_json::from_slice(&request.body).unwrap_or_default();
    fields::bytes(body["queue"].as_str().unwrap_or(super::DEFAULT_QUEUE))
}

/// The queue of a task; none if the task does not exist.
async fn queue_of_task(server: &QueueServer, task: TaskId) -> Result<Vec<Bytes>, ApiError> {
    let view = service(server).read_view().await.map_err(|error| read_error(&error))?;
    match run_query(server, view, Query::Get { task }).await? {
        Response::Found(details) => Ok(vec![details.task.queue]),
        _ => Ok(Vec::new()),
    }
}
