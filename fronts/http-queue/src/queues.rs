//! `/queues`: the queues, their settings, and pausing them.

use bytes::Bytes;
use hyper::StatusCode;
use kernel::{FatalError, ReadView};
use queue::{Command, NAME_BYTES_MAX, PAGE_TASKS_MAX, Query, QueueStats, Response, Settings};
use serde_json::{Value, json};

use super::{execute, fields, json, permissions, run_query, service, stats, unexpected_response};
use front::{
    Front, api_request::ApiRequest, consistency::read_view, error::ApiError, outcome, response,
};

const NS_PER_MS: u64 = 1_000_000;

/// `GET /queues`: a page of queue names.
pub(super) async fn list(
    front: &Front,
    request: &ApiRequest,
) -> Result<response::ApiResponse, ApiError> {
    let limit = request.query.number("limit", u64::from(PAGE_TASKS_MAX))?.unwrap_or_default();
    let prefix = request.query.get("prefix").unwrap_or_default();
    let after = request.query.get("after").map(fields::bytes);
    let query = Query::Queues {
        after: after.or_else(|| last_before(prefix.as_bytes())),
        limit: u32::try_from(limit).expect("a page's limit is small"),
    };
    let view = read_view(front, request).await?;
    match run_query(view.clone(), query).await? {
        Response::Names { mut names, more } => {
            let end = names.iter().position(|name| !name.starts_with(prefix.as_bytes()));
            let more = more && end.is_none();
            names.truncate(end.unwrap_or(names.len()));
            let texts: Vec<Value> = names.iter().map(json::text).collect();
            let after = texts.last().filter(|_| more).cloned();
            let mut body = json!({ "queues": texts, "after": after });
            // Any other value means no: programs send `False` and `0`.
            if request.query.get("counts") == Some("true") {
                let may_read = permissions::may_read(front, request).await?;
                let names = names.into_iter().filter(may_read).collect();
                body["counts"] = counts(front, view, names).await?.into();
            }
            Ok(response::ApiResponse::ok(&body))
        }
        response => Err(unexpected_response(&response)),
    }
}

/// A name behind which those with this prefix begin; `None` for an empty prefix.
fn last_before(prefix: &[u8]) -> Option<Bytes> {
    let (last, start) = prefix.split_last()?;
    let mut name = start.to_vec();
    if *last > 0 {
        name.push(last - 1);
        // No queue's name is as long as this.
        name.resize(NAME_BYTES_MAX + 1, u8::MAX);
    }
    Some(name.into())
}

/// The counts of these queues.
async fn counts(front: &Front, view: ReadView, names: Vec<Bytes>) -> Result<Vec<Value>, ApiError> {
    let now = service(front).cluster_time(&view);
    let read = move || {
        let mut counts = Vec::new();
        for queue in names {
            if let Response::Queue(stats) = (Query::Queue { queue }).respond(&view)? {
                counts.push(json!({
                    "queue": json::text(&stats.queue),
                    "paused": stats.paused_until.is_some_and(|until| until > now),
                    "stats": stats::counts_json(&stats.counts),
                }));
            }
        }
        Ok(counts)
    };
    let counts = tokio::task::spawn_blocking(read).await.expect("a read does not panic");
    counts.map_err(|fault: FatalError| outcome::storage_error(&fault))
}

/// `GET /queues/{name}`.
pub(super) async fn get(
    front: &Front,
    request: &ApiRequest,
) -> Result<response::ApiResponse, ApiError> {
    let view = read_view(front, request).await?;
    let now = service(front).cluster_time(&view);
    let queue = fields::bytes(&request.path_parameter);
    let oldest =
        queue::oldest_ready(&view, &queue).map_err(|fault| outcome::storage_error(&fault))?;
    match run_query(view, Query::Queue { queue }).await? {
        Response::Queue(stats) => {
            let pause_left_ms =
                stats.paused_until.map(|until| until.0.saturating_sub(now.0) / NS_PER_MS);
            let mut body = describe(&stats, pause_left_ms);
            body["oldestReadyMs"] =
                oldest.map(|since| now.0.saturating_sub(since.0) / NS_PER_MS).into();
            Ok(response::ApiResponse::ok(&body))
        }
        Response::Missing => {
            let message = format!(
                "The queue {:?} is empty and has no settings of its own. Putting a task creates it.",
                request.path_parameter
            );
            Err(ApiError::new(StatusCode::NOT_FOUND, "not_found", message))
        }
        response => Err(unexpected_response(&response)),
    }
}

fn describe(stats: &QueueStats, pause_left_ms: Option<u64>) -> Value {
    json!({
        "queue": json::text(&stats.queue),
        "paused": pause_left_ms.is_some_and(|left_ms| left_ms > 0),
        "stats": stats::counts_json(&stats.counts),
        "settings": settings_json(&stats.settings),
    })
}

fn settings_json(settings: &Settings) -> Value {
    json!({
        "maxLength": (settings.length_max > 0).then_some(settings.length_max),
        "leaseMs": settings.lease_ms,
        "maxRetries": json::max_retries(settings.retry),
        "backoffMs": settings.retry.backoff_ms,
        "backoffLimitMs": settings.retry.backoff_limit_ms,
        "jitterPercent": settings.retry.jitter_percent,
        "retentionMs": settings.retention_ms,
    })
}

/// `PUT /queues/{name}`: changes the settings. Fields that are missing get their default.
pub(super) async fn configure(
    front: &Front,
    request: &ApiRequest,
) -> Result<response::ApiResponse, ApiError> {
    let object = request.object()?;
    let defaults = Settings::default();
    let settings = Settings {
        length_max: fields::number(&object, "maxLength", 1 << 52)?.unwrap_or_default(),
        lease_ms: fields::time_ms(&object, "leaseMs")?.unwrap_or(defaults.lease_ms),
        retry: fields::retry(&object, defaults.retry)?.unwrap_or(defaults.retry),
        retention_ms: fields::time_ms(&object, "retentionMs")?.unwrap_or(defaults.retention_ms),
    };
    let queue = fields::bytes(&request.path_parameter);
    execute_done(front, request, Command::Configure { queue, settings: Some(settings) }).await?;
    Ok(response::ApiResponse::ok(
        &json!({ "queue": request.path_parameter, "settings": settings_json(&settings) }),
    ))
}

/// `DELETE /queues/{name}`: resets the settings to their defaults. The tasks stay.
pub(super) async fn reset(
    front: &Front,
    request: &ApiRequest,
) -> Result<response::ApiResponse, ApiError> {
    let queue = fields::bytes(&request.path_parameter);
    execute_done(front, request, Command::Configure { queue, settings: None }).await?;
    let defaults = settings_json(&Settings::default());
    Ok(response::ApiResponse::ok(&json!({ "queue": request.path_parameter, "settings": defaults })))
}

/// `POST /queues/{name}/pause`.
pub(super) async fn pause(
    front: &Front,
    request: &ApiRequest,
) -> Result<response::ApiResponse, ApiError> {
    let for_ms = fields::time_ms(&request.object()?, "forMs")?;
    let queue: Bytes = fields::bytes(&request.path_parameter);
    execute_done(front, request, Command::Pause { queue, for_ms }).await?;
    Ok(response::ApiResponse::ok(
        &json!({ "queue": request.path_parameter, "paused": true, "forMs": for_ms }),
    ))
}

/// `POST /queues/{name}/resume`.
pub(super) async fn resume(
    front: &Front,
    request: &ApiRequest,
) -> Result<response::ApiResponse, ApiError> {
    execute_done(front, request, Command::Resume { queue: fields::bytes(&request.path_parameter) })
        .await?;
    Ok(response::ApiResponse::ok(&json!({ "queue": request.path_parameter, "paused": false })))
}

async fn execute_done(
    front: &Front,
    request: &ApiRequest,
    command: Command,
) -> Result<(), ApiError> {
    match execute(front, request, &command).await? {
        Response::Done => Ok(()),
        response => Err(unexpected_response(&response)),
    }
}

#[cfg(test)]
mod tests {
    use super::{NAME_BYTES_MAX, last_before};

    #[test]
    fn names_with_a_prefix_begin_behind_a_name_that_is_before_all_of_them() {
        let longest = [&b"mai"[..], b"k", &[u8::MAX; NAME_BYTES_MAX - 4]].concat();
        let before = last_before(b"mail").unwrap();
        assert!(longest[..] < before[..] && before[..] < b"mail"[..]);
        assert_eq!(last_before(b"a\0").unwrap(), "a");
        assert_eq!(last_before(b""), None);
    }
}
