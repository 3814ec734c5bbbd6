//! `GET /watch`: the changes after a revision. If there are none yet, the request waits for them (long polling).
//!
//! A client that passes the `after` of the last response misses nothing, whichever node it asks: it keeps its own
//! position in the history.

use std::time::{Duration, Instant};

use bytes::Bytes;
use hyper::StatusCode;
use kernel::ReadView;
use kv::{Event, KeyRange, Query, WatchFilter};
use kv_service::{LongPoll, PollStep};
use serde_json::{Value, json};

use super::{AUTH_RETRIES_MAX, caller, is_auth_outdated, json, response_error, run_query};
use front::{
    Front, access::AuthStatus, api_request::ApiRequest, consistency::local_view, error::ApiError,
    outcome, response::ApiResponse,
};

/// The longest time that a request may wait, in seconds.
pub(super) const WAIT_S_MAX: u64 = 300;

/// The highest revision that a client may pass. No store reaches it.
pub(super) const REVISION_MAX: u64 = i64::MAX as u64;

/// The changes of one response.
struct Page {
    events: Vec<Event>,
    /// All changes up to this revision have been read.
    through: u64,
}

/// Returns changes, or waits for them as long as the client wants.
pub(super) async fn watch(front: &Front, request: &ApiRequest) -> Result<ApiResponse, ApiError> {
    let deadline = Instant::now() + parse_wait(request)?;
    let keys = parse_keys(request)?;
    let filter = WatchFilter { keys: keys.clone(), puts: true, deletions: true };
    let view = front.read().await.map_err(outcome::read_error)?;
    let mut permitted_at = auth_status(&view)?;
    let (mut view, revision) = check_permission(front, request, &keys, view).await?;
    let through = request.query.number("after", REVISION_MAX)?.unwrap_or(revision);
    let (node, mut poll) = (front::local_node(&front.node), LongPoll { filter, through, deadline });
    loop {
        view = match poll.step(&node, view).await.map_err(outcome::read_failure)? {
            PollStep::Changes(events) => {
                let page = Page { events, through: poll.through };
                return Ok(ApiResponse::ok(&page_json(&page)));
            }
            PollStep::Compacted(oldest_revision) => return Err(compacted_error(oldest_revision)),
            PollStep::Continue(view) => view,
        };
        // The client may have lost its permission while it waited.
        let status = auth_status(&view)?;
        if status != permitted_at {
            permitted_at = status;
            view = check_permission(front, request, &keys, view).await?.0;
        }
    }
}

/// Checks that the caller may watch these keys. Returns a read view in which this is so, `view` itself if possible, and
/// the store's revision there.
pub(super) async fn check_permission(
    front: &Front,
    request: &ApiRequest,
    keys: &KeyRange,
    mut view: ReadView,
) -> Result<(ReadView, u64), ApiError> {
    let mut attempts = 0..AUTH_RETRIES_MAX;
    loop {
        let query = Query::CheckWatch(keys.clone()).by(caller(front, request).await?);
        match run_query(&view, &query)? {
            kv::Response::Revision(revision) => return Ok((view, revision)),
            response if is_auth_outdated(&response) && attempts.next().is_some() => {
                view = local_view(&front.node).await.map_err(outcome::read_error)?;
            }
            response => return Err(response_error(&response)),
        }
    }
}

fn auth_status(view: &ReadView) -> Result<AuthStatus, ApiError> {
    super::auth_status(view).map_err(|error| outcome::storage_error(&error))
}

fn compacted_error(oldest_revision: u64) -> ApiError {
    let message = "The changes after that revision were compacted. Read the pairs again, and watch after the \
                   revision of that response.";
    ApiError::new(StatusCode::GONE, "compacted", message)
        .with_field("firstKnownRevision", oldest_revision)
}

fn page_json(page: &Page) -> Value {
    let event = |event: &Event| {
        let mut object = if event.is_deletion {
            let mut key = serde_json::Map::new();
            json::insert_bytes(&mut key, "key", &event.item.key);
            key
        } else {
            json::pair(&event.item.key, &event.item.value)
        };
        object.insert("type".to_owned(), if event.is_deletion { "delete" } else { "put" }.into());
        object.insert("revision".to_owned(), event.item.mod_revision.into());
        Value::from(object)
    };
    json!({ "events": page.events.iter().map(event).collect::<Vec<_>>(), "after": page.through })
}

/// The time that the client wants to wait.
pub(super) fn parse_wait(request: &ApiRequest) -> Result<Duration, ApiError> {
    Ok(Duration::from_secs(request.query.number("wait", WAIT_S_MAX)?.unwrap_or_default()))
}

fn parse_keys(request: &ApiRequest) -> Result<KeyRange, ApiError> {
    let bytes = |text: &str| Bytes::copy_from_slice(text.as_bytes());
    match (request.query.get("key"), request.query.get("prefix")) {
        (Some(key), None) => Ok(KeyRange::One(bytes(key))),
        (None, prefix) => Ok(KeyRange::with_prefix(bytes(prefix.unwrap_or_default()))),
        (Some(_), Some(_)) => {
            Err(ApiError::bad_request("bad_query", "Name either a key or a prefix, not both."))
        }
    }
}
