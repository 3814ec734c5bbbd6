//! `GET` and `POST /dequeue`.

use std::{sync::Arc, time::Duration};

use api::queue::{DequeueQuery, Dequeued, TakenTask, TakenTasks};
use hyper::StatusCode;
use queue::{Query, Response};
use queue_service::{LeaseOptions, TakeFilter, TimedDelivery};
use system_access::queue::Consumer;
use system_access::queue::QueueServer;
use tokio::time::timeout;

use super::{Action, DEFAULT_QUEUE, invalid_error, json, lease, permissions, service, write_error};
use framework::{access, api_request::ApiRequest, body, error::ApiError, response};

/// Takes a task, and waits for one up to `?wait=` seconds. The response is 204 if there is none. With `?count=` it is a
/// list of up to that many tasks.
pub(super) async fn dequeue(
    server: &QueueServer,
    request: &ApiRequest,
) -> Result<response::ApiResponse, ApiError> {
    let query: DequeueQuery = request.query.read()?;
    let lease_options = LeaseOptions { lease_ms: query.lease_ms.map(u64::from), holder: None };
    let count = query.count.map(|count| count.0 as u32);
    let wait = Duration::from_secs(query.wait.map_or(0, u64::from));
    let filter = Arc::new(take_filter(query)?);
    let consumer_request = server.system.consumers.begin_request(Consumer {
        protocol: "http",
        address: request.client.address,
        user: access::authenticate(server, request).await?.map(|caller| caller.user),
        filter: Arc::clone(&filter),
    });
    let deliveries = match wait {
        Duration::ZERO => {
            let deliveries =
                service(server).take_now(&filter, lease_options, count.unwrap_or(1)).await;
            deliveries.map_err(|error| write_error(&error))?
        }
        wait => wait_for(server, request, filter, lease_options, count.unwrap_or(1), wait).await?,
    };
    consumer_request.count_deliveries(&deliveries);
    if deliveries.is_empty() {
        return Ok(response::ApiResponse::empty(StatusCode::NO_CONTENT));
    }

    // With a memory limit, the deliveries keep their payload slot until the response has its memory.
    let mut permit = server.response_memory_permit(body::SMALL_BYTES_MAX);
    let has_limit = server.limits.response_bytes_max.is_some();
    if has_limit {
        permit
            .wait_to_grow(deliveries.iter().map(|delivery| delivery.task.payload.len()).sum())
            .await;
    }
    let mut tasks = deliveries_json(server, &deliveries).await;
    let response = response::ApiResponse::ok(&match count {
        Some(_) => Dequeued::Several(TakenTasks { tasks }),
        None => Dequeued::One(tasks.pop().expect("a task was taken").into()),
    });
    if !has_limit {
        return Ok(response);
    }
    permit.wait_to_grow(response.length()).await;
    Ok(response.holding(permit))
}

/// Waits in the queue for the first task, and takes others that are ready by then.
async fn wait_for(
    server: &QueueServer,
    request: &ApiRequest,
    filter: Arc<TakeFilter>,
    lease_options: LeaseOptions,
    count: u32,
    wait: Duration,
) -> Result<Vec<TimedDelivery>, ApiError> {
    let service = service(server);
    let mut waiter = service.wait(&filter, lease_options);
    let first = tokio::select! {
        // Permissions are checked first: a user who has lost them must not get a task that has just arrived.
        biased;
        error = permissions::until_forbidden(server, request, Action::Dequeue) => return Err(error),
        result = timeout(wait, waiter.task()) => match result {
            Ok(deliveries) => Some(deliveries),
            Err(_) => waiter.leave().await,
        },
        error = server.wait_for_dismissal() => return Err(error.into()),
    };
    if first.is_none() {
        server.confirm_timeout().await?;
    }
    let mut deliveries: Vec<TimedDelivery> = first.into_iter().collect();
    if count > 1 && !deliveries.is_empty() {
        // If this fails, the first task is still delivered.
        let more = service.take_if_ready_here(&filter, lease_options, count - 1).await;
        deliveries.extend(more.unwrap_or_default());
    }
    Ok(deliveries)
}

/// How long the client wants to wait for a task.
pub(super) fn wait_time(request: &ApiRequest) -> Result<Duration, ApiError> {
    let seconds = request.query.number("wait", api::queue::WAIT_S_MAX)?;
    Ok(Duration::from_secs(seconds.unwrap_or_default()))
}

fn take_filter(query: DequeueQuery) -> Result<TakeFilter, ApiError> {
    let bytes = |names: Vec<String>| Vec::from_iter(names.into_iter().map(bytes::Bytes::from));
    let queues = query.queue.map_or_else(|| vec![DEFAULT_QUEUE.into()], bytes);
    let kinds = bytes(query.r#type.unwrap_or_default());
    let take = queue::Take {
        queues: queues.clone(),
        kinds: kinds.clone(),
        count: 1,
        lease_ms: None,
        holder: None,
    };
    queue::Command::Take(take).check().map_err(invalid_error)?;
    Ok(TakeFilter { queues, kinds })
}

/// The deliveries as JSON. Details of the tasks come from this node's replica, which has applied at least the take.
async fn deliveries_json(server: &QueueServer, deliveries: &[TimedDelivery]) -> Vec<TakenTask> {
    let view = service(server).local_view().await.ok();
    let to_json = |deliveries: &TimedDelivery| {
        let query = Query::Get { task: deliveries.task.task };
        let details = match view.as_ref().map(|view| query.respond(view)) {
            Some(Ok(Response::Found(details))) => Some(details),
            _ => None,
        };
        let lease = lease::lease_text(server, deliveries.task.task, deliveries.task.token);
        json::taken_task(deliveries, lease, details.as_deref())
    };
    deliveries.iter().map(to_json).collect()
}
