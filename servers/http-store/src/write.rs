//! `PUT /key/{key}` and `DELETE /key/{key}`. The value is stored as the JSON text that was sent, and Redis clients read
//! that text.

use api::RawJson;
use api::store::{Accepted, PutQuery, Removed, Written};
use bytes::Bytes;
use framework::{
    access::{self, AuthenticatedUser},
    api_request::ApiRequest,
    error::ApiError,
    outcome,
    response::{ApiResponse, REVISION},
};
use hyper::{StatusCode, header::HeaderValue};
use kernel::Session;
use service::RetryBudget;
use store::{Batch, CommandArgs, RespItem, WatchedKey};
use system_access::store::StoreServer;

use super::{
    CATCH_UP_TIMEOUT, leader,
    level::WriteConcern,
    permissions,
    read::{command_args, missing_key, next_integer, refusal_error, with_seen},
};

/// The longest value of a write that is sent to the leader without waiting for a response, in bytes.
const UNACKNOWLEDGED_BYTES_MAX: usize = 1_000_000;

pub(super) async fn put(
    server: &StoreServer,
    request: &ApiRequest,
    caller: Option<AuthenticatedUser>,
) -> Result<ApiResponse, ApiError> {
    let key = request.path_parameter.as_str();
    let value = request.body.trim_ascii();
    let json: RawJson = serde_json::from_slice(value).map_err(|error| {
        ApiError::bad_request("bad_json", format!("The body is not valid JSON: {error}."))
    })?;
    let seconds = request.query.read::<PutQuery>()?.ttl_seconds;
    let seconds = seconds.map(|seconds| seconds.0.to_string());
    let mut args: Vec<&[u8]> = vec![b"set", key.as_bytes(), value];
    if let Some(seconds) = &seconds {
        args.extend([b"ex", seconds.as_bytes()]);
    }
    let ack = write_concern(server, request, caller.as_ref())?;
    match execute(server, request, caller, 0, key_in_path(request), vec![command_args(&args)], ack)
        .await?
    {
        Some(WriteResult { revision, .. }) => {
            let response =
                ApiResponse::ok(&Written { success: true, key: key.into(), value: json });
            Ok(with_seen(response.header(REVISION, HeaderValue::from(revision)), revision))
        }
        None => Ok(accepted_response(key, Some(json))),
    }
}

pub(super) async fn delete(
    server: &StoreServer,
    request: &ApiRequest,
    caller: Option<AuthenticatedUser>,
) -> Result<ApiResponse, ApiError> {
    let key = request.path_parameter.as_str();
    let body = Removed { success: true, key: key.into() };
    let commands = vec![command_args(&[b"del", key.as_bytes()])];
    let ack = write_concern(server, request, caller.as_ref())?;
    match execute(server, request, caller, 0, key_in_path(request), commands, ack).await? {
        Some(WriteResult { count: 0, .. }) => Err(missing_key(key)),
        Some(WriteResult { revision, .. }) => Ok(with_seen(ApiResponse::ok(&body), revision)),
        None => Ok(accepted_response(key, None)),
    }
}

/// The key that a request names in its path.
fn key_in_path(request: &ApiRequest) -> Bytes {
    Bytes::copy_from_slice(request.path_parameter.as_bytes())
}

/// The response to a write that was sent to the leader and whose outcome is unknown.
fn accepted_response(key: &str, value: Option<RawJson>) -> ApiResponse {
    let body = Accepted { success: false, key: key.into(), value, accepted: true };
    ApiResponse::json(StatusCode::ACCEPTED, &body)
}

/// The result of a write.
pub(super) struct WriteResult {
    /// How many keys were deleted; 1 for other commands.
    count: i64,
    /// The log entry of the write.
    pub(super) revision: i64,
}

/// What the client wants a write to wait for.
fn write_concern(
    server: &StoreServer,
    request: &ApiRequest,
    caller: Option<&AuthenticatedUser>,
) -> Result<WriteConcern, ApiError> {
    let ack = match request.query.get("ack") {
        None => permissions::default_level(server, caller).write,
        Some(name) => WriteConcern::of(name).ok_or_else(|| {
            let message = format!(
                "There is no acknowledgement level {name:?}. Choose majority, all or leader."
            );
            ApiError::bad_request("bad_query", message)
        })?,
    };
    Ok(ack)
}

/// Executes commands on a key in one step, and waits as the client's write concern requires. Returns `None` if the
/// client does not wait for the outcome.
pub(super) async fn execute(
    server: &StoreServer,
    request: &ApiRequest,
    caller: Option<AuthenticatedUser>,
    database: u8,
    key: Bytes,
    mut commands: Vec<CommandArgs>,
    ack: WriteConcern,
) -> Result<Option<WriteResult>, ApiError> {
    let watched = expected_revision(request)?.map(|revision| WatchedKey {
        database,
        key: key.clone(),
        revision,
    });
    leader::check_forward(server, request)?;
    let command_count = commands.len();
    commands.push(command_args(&[b"revision"]));
    let batch = Batch {
        database,
        watched: watched.iter().cloned().collect(),
        commands,
        ..Batch::default()
    };
    let service = &server.system.service;
    let session: Option<Session> =
        access::session_of_caller(server, request, caller.as_ref(), |_| true).await?;
    if ack == WriteConcern::Leader {
        if watched.is_some() || request.body.len() > UNACKNOWLEDGED_BYTES_MAX {
            let message = "A write that expects a revision, or is larger than a megabyte, must wait for a majority. \
                           Leave out ack=leader.";
            return Err(ApiError::bad_request("bad_query", message));
        }
        leader::leader_address(server)?;
        drop(service.submit(batch, session));
        return Ok(None);
    }
    let budget = RetryBudget::of_request(server.limits.request_timeout);
    let reply = service.write(batch, session, budget).await.map_err(outcome::write_error)?;
    let mut rest = &reply[..];
    let count = match RespItem::next(&mut rest) {
        RespItem::Nothing => return Err(mismatch_error(server, database, key).await),
        RespItem::Error(text) => return Err(refusal_error(text)),
        RespItem::Integer(count) => count,
        _ => 1,
    };
    for _ in 1..command_count {
        RespItem::next(&mut rest);
    }
    let result = WriteResult { count, revision: next_integer(&mut rest) };
    if ack == WriteConcern::All {
        let entry = u64::try_from(result.revision).expect("entries count from 1");
        let (on, of) = service.wait_for_disks(entry, usize::MAX, CATCH_UP_TIMEOUT).await;
        if on < of {
            let message = format!("The write succeeded, but only {on} of {of} disks have it yet.");
            let error = ApiError::new(StatusCode::GATEWAY_TIMEOUT, "not_on_all", message)
                .with_revision(entry);
            return Err(error.with(|body| {
                body.on_disks = Some(on);
                body.disks = Some(of);
            }));
        }
    }
    Ok(Some(result))
}

/// The precondition of the write: the key must be absent, or last written by a given log entry.
fn expected_revision(request: &ApiRequest) -> Result<Option<u64>, ApiError> {
    let revision = match request.query.get("expect") {
        None => return Ok(None),
        Some("absent") => 0,
        Some(text) => text.parse().map_err(|_| {
            let message =
                "The parameter \"expect\" must be the word \"absent\", or a revision from the header X-Revision.";
            ApiError::bad_request("bad_expect", message)
        })?,
    };
    Ok(Some(revision))
}

async fn mismatch_error(server: &StoreServer, database: u8, key: Bytes) -> ApiError {
    let view = server.system.service.local_view().await;
    let revisions = view.ok().and_then(|view| store::key_revisions(&view, database, &[key]).ok());
    let revision = revisions.and_then(|revisions| Some(revisions.first()?.revision)).unwrap_or(0);
    let message = match revision {
        0 => "The key does not exist, so nothing was changed.",
        _ => "The key exists but is not as expected, so nothing was changed.",
    };
    ApiError::new(StatusCode::CONFLICT, "mismatch", message).with_revision(revision)
}
