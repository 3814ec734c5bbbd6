//! `POST /task`.

use api::Input;
use api::queue::{ConfigureQueue, Enqueued, Moment, PutTask};
use bytes::Bytes;
use hyper::StatusCode;
use queue::{
    Command, PRIORITY_NORMAL, Put, Query, Response, Retry, SET_CLOCK_FORMAT, Schedule,
    TaskAttributes,
};
use system_access::queue::QueueServer;

use super::{
    DEFAULT_QUEUE, execute, fields, read_error, run_query, service, stats, unexpected_response,
};
use framework::{api_request::ApiRequest, error::ApiError, parse_time, response};

/// Puts a task. The response is sent when the task is on a majority of disks.
pub(super) async fn put(
    server: &QueueServer,
    request: &ApiRequest,
) -> Result<response::ApiResponse, ApiError> {
    let put = read_task(server, request).await?;
    let queue = put.queue.clone();
    let can_ignore_failed = server.written_format() >= SET_CLOCK_FORMAT;
    let command =
        if can_ignore_failed { Command::PutIgnoringFailed(put) } else { Command::Put(put) };
    let (task, is_duplicate) = match execute(server, request, &command).await? {
        Response::Put { task, is_duplicate } => (task, is_duplicate),
        response => return Err(unexpected_response(&response)),
    };
    let message =
        if is_duplicate { "Task was enqueued before under this key" } else { "Task enqueued" };
    Ok(response::ApiResponse::json(
        StatusCode::ACCEPTED,
        &Enqueued {
            task_id: task.to_string(),
            message: message.into(),
            duplicate: is_duplicate,
            stats: stats::queue_summary(server, queue).await,
        },
    ))
}

/// Reads the task from the request's body.
async fn read_task(server: &QueueServer, request: &ApiRequest) -> Result<Put, ApiError> {
    let object = request.object()?;
    let has_type = object.get("type").is_some_and(|kind| !kind.is_null() && kind != "");
    // The field must be present, but may have any value: 0, "", false and null are payloads too.
    let payload = if has_type { request.raw_field("payload") } else { None };
    let Some(payload) = payload else {
        return Err(ApiError::bad_request(
            "bad_task",
            "The fields \"type\" (a string) and \"payload\" (any JSON value) are required.",
        ));
    };
    let body: PutTask = Input::from_object(object).map_err(fields::invalid)?;
    let queue = fields::bytes(body.queue.as_deref().unwrap_or(DEFAULT_QUEUE));
    let PutTask { max_retries, backoff_ms, backoff_limit_ms, jitter_percent, .. } = body;
    let retry = match (max_retries, backoff_ms, backoff_limit_ms, jitter_percent) {
        (None, None, None, None) => None,
        _ => {
            let own = ConfigureQueue {
                max_retries,
                backoff_ms,
                backoff_limit_ms,
                jitter_percent,
                ..Default::default()
            };
            Some(fields::retry(&own, queue_retry(server, queue.clone()).await?))
        }
    };
    Ok(Put {
        schedule: schedule(&body)?,
        attributes: TaskAttributes { kind: body.r#type.into(), key: body.key.map(Bytes::from) },
        payload,
        priority: fields::priority(body.priority)?.unwrap_or(PRIORITY_NORMAL),
        lease_ms: body.lease_ms.map(u64::from),
        retry,
        ttl_ms: body.ttl_ms.map(u64::from),
        queue,
    })
}

/// When the task becomes ready.
fn schedule(body: &PutTask) -> Result<Schedule, ApiError> {
    match (body.delay_ms.map(u64::from), &body.execute_at) {
        (None, None) => Ok(Schedule::AtOnce),
        (Some(delay_ms), None) => Ok(Schedule::AfterMs(delay_ms)),
        // The wall clock is read only here. After that the task waits in cluster time.
        (None, Some(at)) => {
            let now = host_io::wall_ms();
            if !kernel::wall_clock::is_plausible(now) {
                let message = "The clock of this node is wrong, so it cannot use \"executeAt\". Send \"delayMs\".";
                return Err(ApiError::bad_request("bad_field", message));
            }
            Ok(Schedule::AfterMs(wall_ms(at, now)?.saturating_sub(now)))
        }
        (Some(_), Some(_)) => Err(ApiError::bad_request(
            "bad_field",
            "Send \"delayMs\" or \"executeAt\", not both: each of them sets when the task is ready.",
        )),
    }
}

fn wall_ms(moment: &Moment, now_ms: u64) -> Result<u64, ApiError> {
    let time = match moment {
        Moment::Number(number) => parse_time::parse_number(*number, now_ms),
        Moment::Date(text) => parse_time::parse_time(text, now_ms),
    };
    time.map_err(|problem| {
        let message = format!("The field \"executeAt\" must be a time: {problem}.");
        ApiError::bad_request("bad_field", message)
    })
}

/// The retry policy of a queue, for tasks that do not set their own.
async fn queue_retry(server: &QueueServer, queue: Bytes) -> Result<Retry, ApiError> {
    let view = service(server).local_view().await.map_err(|error| read_error(&error))?;
    match run_query(server, view, Query::Queue { queue }).await? {
        Response::Queue(report) => Ok(report.settings.retry),
        _ => Ok(Retry::default()),
    }
}
