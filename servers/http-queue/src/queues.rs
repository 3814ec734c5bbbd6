//! `/queues`: the queues, their settings, and pausing them.

use api::queue::{
    ConfigureQueue, Configured, PauseQueue, Paused, QueueCounts, QueuePage, QueueSettings,
    QueueState, QueuesQuery,
};
use api::text;
use bytes::Bytes;
use hyper::StatusCode;
use kernel::{FatalError, ReadView};
use queue::{Command, NAME_BYTES_MAX, Query, Response, Settings};
use serde_json::Value;
use system_access::queue::QueueServer;

use super::{execute, fields, json, permissions, run_query, service, stats, unexpected_response};
use framework::{
    api_request::ApiRequest, consistency::read_view, error::ApiError, outcome, response,
};

const NS_PER_MS: u64 = 1_000_000;

/// `GET /queues`: a page of queue names.
pub(super) async fn list(
    server: &QueueServer,
    request: &ApiRequest,
) -> Result<response::ApiResponse, ApiError> {
    let wanted: QueuesQuery = request.query.read()?;
    let limit = wanted.limit.map_or(0, u64::from);
    let prefix = wanted.prefix.unwrap_or_default();
    let after = wanted.after.map(Bytes::from);
    let query = Query::Queues {
        after: after.or_else(|| last_before(prefix.as_bytes())),
        limit: u32::try_from(limit).expect("a page's limit is small"),
    };
    let view = read_view(server, request).await?;
    match run_query(server, view.clone(), query).await? {
        Response::Names { mut names, more } => {
            let end = names.iter().position(|name| !name.starts_with(prefix.as_bytes()));
            let more = more && end.is_none();
            names.truncate(end.unwrap_or(names.len()));
            let texts: Vec<String> = names.iter().map(|name| text(name)).collect();
            let after = if more { texts.last().cloned() } else { None };
            let mut body = QueuePage { queues: texts, after, counts: None };
            // Any other value counts as false, because programs send `False` and `0`.
            if wanted.counts == Some(Value::Bool(true)) {
                let may_read = permissions::may_read(server, request).await?;
                let names = names.into_iter().filter(may_read).collect();
                body.counts = counts(server, view, names).await?.into();
            }
            Ok(response::ApiResponse::ok(&body))
        }
        response => Err(unexpected_response(&response)),
    }
}

/// A name that sorts immediately before all names with this prefix; `None` for an empty prefix.
fn last_before(prefix: &[u8]) -> Option<Bytes> {
    let (last, start) = prefix.split_last()?;
    let mut name = start.to_vec();
    if *last > 0 {
        name.push(last - 1);
        // Pad beyond the maximum name length, so that no real name sorts between this one and the prefix.
        name.resize(NAME_BYTES_MAX + 1, u8::MAX);
    }
    Some(name.into())
}

/// The counts of these queues.
async fn counts(
    server: &QueueServer,
    view: ReadView,
    names: Vec<Bytes>,
) -> Result<Vec<QueueCounts>, ApiError> {
    let now = service(server).cluster_time(&view);
    let read = move || {
        let mut counts = Vec::new();
        for queue in names {
            if let Response::Queue(stats) = (Query::Queue { queue }).respond(&view)? {
                counts.push(QueueCounts {
                    queue: text(&stats.queue),
                    paused: stats.paused_until.is_some_and(|until| until > now),
                    stats: stats::counts_json(&stats.counts),
                });
            }
        }
        Ok(counts)
    };
    let counts = tokio::task::spawn_blocking(read).await.expect("a read does not panic");
    counts.map_err(|fault: FatalError| outcome::storage_error(&fault))
}

/// `GET /queues/{name}`.
pub(super) async fn get(
    server: &QueueServer,
    request: &ApiRequest,
) -> Result<response::ApiResponse, ApiError> {
    let view = read_view(server, request).await?;
    let now = service(server).cluster_time(&view);
    let queue = fields::bytes(&request.path_parameter);
    let oldest =
        queue::oldest_ready(&view, &queue).map_err(|fault| outcome::storage_error(&fault))?;
    match run_query(server, view, Query::Queue { queue }).await? {
        Response::Queue(stats) => {
            let pause_left_ms =
                stats.paused_until.map(|until| until.0.saturating_sub(now.0) / NS_PER_MS);
            Ok(response::ApiResponse::ok(&QueueState {
                queue: text(&stats.queue),
                paused: pause_left_ms.is_some_and(|left_ms| left_ms > 0),
                stats: stats::counts_json(&stats.counts),
                settings: settings_json(&stats.settings),
                oldest_ready_ms: oldest.map(|since| now.0.saturating_sub(since.0) / NS_PER_MS),
            }))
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

fn settings_json(settings: &Settings) -> QueueSettings {
    QueueSettings {
        max_length: (settings.length_max > 0).then_some(settings.length_max),
        lease_ms: settings.lease_ms,
        max_retries: json::max_retries(settings.retry),
        backoff_ms: settings.retry.backoff_ms,
        backoff_limit_ms: settings.retry.backoff_limit_ms,
        jitter_percent: settings.retry.jitter_percent.into(),
        retention_ms: settings.retention_ms,
    }
}

/// `PUT /queues/{name}`: changes the settings. Fields that are missing get their default.
pub(super) async fn configure(
    server: &QueueServer,
    request: &ApiRequest,
) -> Result<response::ApiResponse, ApiError> {
    let body: ConfigureQueue = request.parse()?;
    let defaults = Settings::default();
    let settings = Settings {
        length_max: body.max_length.map_or(0, u64::from),
        lease_ms: body.lease_ms.map_or(defaults.lease_ms, u64::from),
        retry: fields::retry(&body, defaults.retry),
        retention_ms: body.retention_ms.map_or(defaults.retention_ms, u64::from),
    };
    let queue = fields::bytes(&request.path_parameter);
    execute_done(server, request, Command::Configure { queue, settings: Some(settings) }).await?;
    Ok(response::ApiResponse::ok(&Configured {
        queue: request.path_parameter.clone(),
        settings: settings_json(&settings),
    }))
}

/// `DELETE /queues/{name}`: resets the settings to their defaults. The tasks stay.
pub(super) async fn reset(
    server: &QueueServer,
    request: &ApiRequest,
) -> Result<response::ApiResponse, ApiError> {
    let queue = fields::bytes(&request.path_parameter);
    execute_done(server, request, Command::Configure { queue, settings: None }).await?;
    let defaults = settings_json(&Settings::default());
    Ok(response::ApiResponse::ok(&Configured {
        queue: request.path_parameter.clone(),
        settings: defaults,
    }))
}

/// `POST /queues/{name}/pause`.
pub(super) async fn pause(
    server: &QueueServer,
    request: &ApiRequest,
) -> Result<response::ApiResponse, ApiError> {
    let for_ms = request.parse::<PauseQueue>()?.for_ms.map(u64::from);
    let queue: Bytes = fields::bytes(&request.path_parameter);
    execute_done(server, request, Command::Pause { queue, for_ms }).await?;
    Ok(response::ApiResponse::ok(&Paused {
        queue: request.path_parameter.clone(),
        paused: true,
        for_ms: Some(for_ms),
    }))
}

/// `POST /queues/{name}/resume`.
pub(super) async fn resume(
    server: &QueueServer,
    request: &ApiRequest,
) -> Result<response::ApiResponse, ApiError> {
    execute_done(
        server,
        request,
        Command::Resume { queue: fields::bytes(&request.path_parameter) },
    )
    .await?;
    Ok(response::ApiResponse::ok(&Paused {
        queue: request.path_parameter.clone(),
        paused: false,
        for_ms: None,
    }))
}

async fn execute_done(
    server: &QueueServer,
    request: &ApiRequest,
    command: Command,
) -> Result<(), ApiError> {
    match execute(server, request, &command).await? {
        Response::Done => Ok(()),
        response => Err(unexpected_response(&response)),
    }
}

#[cfg(test)]
mod tests {
    use super::{NAME_BYTES_MAX, last_before};

    #[test]
    fn the_cursor_for_a_prefix_sorts_before_all_names_with_that_prefix() {
        let longest = [&b"mai"[..], b"k", &[u8::MAX; NAME_BYTES_MAX - 4]].concat();
        let before = last_before(b"mail").unwrap();
        assert!(longest[..] < before[..] && before[..] < b"mail"[..]);
        assert_eq!(last_before(b"a\0").unwrap(), "a");
        assert_eq!(last_before(b""), None);
    }
}
