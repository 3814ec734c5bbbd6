//! The key/value store over HTTP: the interface of the course's chapter 15, with its mistakes corrected.
//!
//! ```text
//! POST   /kv  {key, value, expect?, ttlSeconds?}   200 {key, value}     409 if expect does not hold
//!             keepLease: true instead of ttlSeconds leaves the pair on its lease
//! GET    /kv/{key}                                 200 {key, value}     404
//! DELETE /kv/{key}  {expect?}                      200 {key, deleted}   409 if expect does not hold
//! DELETE /kv?prefix=                               200 {prefix, deleted}
//! GET    /kv?prefix=&limit=&after=                 200 {items: [{key, value, revision}], after}
//! GET    /keys?prefix=&limit=&after=               200 {items: [{key, revision}], after}
//! POST   /values  {value}                          201 {key}: the value never changes
//! GET    /values/{key}                             200 the value, byte for byte
//! GET    /history?key=&before=                     200 {key, changes: [{type, revision, value}], before}
//! GET    /watch?key=&prefix=&after=&wait=          200 {events: [{type, key, value, revision}], after}
//! ```
//! Reads are linearizable on every node. With `?consistency=stale` a node reads its own tables at once. The header
//! `X-Revision` gives the revision that last wrote the pair.

mod debug;
mod delete;
mod expect;
mod get;
mod history;
mod json;
mod list;
mod put;
mod table;
mod values;
mod watch;

pub use table::ROUTES;

use table::Action;

use bytes::Bytes;
use hyper::StatusCode;
use kernel::{DecodeError, FatalError, ReadView, Session, Wire};
use kv::{
    AuthFailure, Caller, Command, Failure, Invalid, KEY_BYTES_MAX, Query, Response, VALUE_BYTES_MAX,
};
use raft::Request;
use system_access::kv::{
    AUTH_RETRIES_MAX, KvServer, auth_status, is_auth_outdated, kv_caller, quota,
};

use framework::{NodeServer, access, api_request::ApiRequest, error::ApiError, outcome, response};

// The API's limits must match the system's limits.
const _: () = {
    assert!(api::kv::KEY_BYTES_MAX == KEY_BYTES_MAX && api::kv::VALUE_BYTES_MAX == VALUE_BYTES_MAX);
    assert!(api::kv::LEASE_SECONDS_MAX == kv::LEASE_SECONDS_MAX);
    assert!(api::kv::PAGE_ITEMS_MAX == kv::PAGE_ITEMS_MAX as u64);
};

/// Responds to a request for the store.
async fn respond(
    server: &KvServer,
    request: &ApiRequest,
    action: Action,
) -> Result<response::ApiResponse, ApiError> {
    match action {
        Action::Put => put::put(server, request).await,
        Action::Get => get::get(server, request).await,
        Action::Delete => delete::delete(server, request).await,
        Action::DeleteAll => delete::delete_all(server, request).await,
        Action::List => list::list(server, request, false).await,
        Action::Keys => list::list(server, request, true).await,
        Action::History => history::history(server, request).await,
        Action::Watch => watch::watch(server, request).await,
        Action::PutValue => values::put(server, request).await,
        Action::GetValue => values::get(server, request).await,
        Action::Debug => debug::debug(server, request).await,
    }
}

/// Executes a preparatory command for `request`. The command runs without a session, so a retried request executes it
/// again.
async fn execute_without_session(
    server: &NodeServer,
    request: &ApiRequest,
    command: Command,
) -> Result<Response, ApiError> {
    let caller = access::authenticate(server, request).await?;
    submit(server, command.by(caller.map(kv_caller)), None).await
}

/// Executes a command through the log, in the session of `request`, if it has one.
async fn execute(
    server: &NodeServer,
    request: &ApiRequest,
    command: Command,
) -> Result<Response, ApiError> {
    command.check().map_err(invalid_error)?;
    if quota::is_exceeded(server, &command).await {
        return Err(failure_error(Failure::NoSpace));
    }
    let mut caller = access::authenticate(server, request).await?;
    let mut session =
        access::session_of_caller(server, request, caller.as_ref(), is_executed).await?;
    for _ in 0..AUTH_RETRIES_MAX {
        let response = submit(server, command.clone().by(caller.map(kv_caller)), session).await?;
        if !is_auth_outdated(&response) {
            return Ok(response);
        }
        server.read().await.map_err(outcome::read_error)?;
        caller = access::authenticate(server, request).await?;
        session = session.map(access::session_after_refusal);
    }
    submit(server, command.by(caller.map(kv_caller)), session).await
}

async fn submit(
    server: &NodeServer,
    command: Command,
    session: Option<Session>,
) -> Result<Response, ApiError> {
    let request = Request::Command { data: command.to_bytes(), session };
    let response = server.request(&request).await.map_err(outcome::write_error)?;
    parse_response(response).map_err(|error| {
        outcome::storage_error(&FatalError::Corrupt(format!(
            "the store's response cannot be decoded: {error}"
        )))
    })
}

fn parse_response(response: Bytes) -> Result<Response, DecodeError> {
    Response::from_bytes(response)
}

/// False if a stored response is a refusal for lack of authentication or permission. Such a response was meant for a
/// different caller.
fn is_executed(response: &Bytes) -> bool {
    !matches!(parse_response(response.clone()), Ok(Response::Failed(Failure::Auth(_))))
}

/// The user of a request, as the store represents them.
async fn caller(server: &NodeServer, request: &ApiRequest) -> Result<Option<Caller>, ApiError> {
    Ok(access::authenticate(server, request).await?.map(kv_caller))
}

fn run_query(view: &ReadView, query: &Query) -> Result<Response, ApiError> {
    query.respond(view).map_err(|error| outcome::storage_error(&error))
}

/// The HTTP error for a response that is not a result: the request broke a rule, or there is a bug.
fn response_error(response: &Response) -> ApiError {
    if let Response::Invalid(reason) = response {
        return invalid_error(*reason);
    }
    if let Response::Failed(failure) = response {
        return failure_error(*failure);
    }
    if let Response::Put { .. } | Response::Deleted { .. } = response {
        return outcome::key_reused_error();
    }
    outcome::storage_error(&FatalError::StateMachine(format!(
        "an unexpected response: {response:?}"
    )))
}

/// The HTTP error for a refusal: an alarm is raised, or the caller lacks permission.
fn failure_error(failure: Failure) -> ApiError {
    let message = format!("Not done: {failure}.");
    match failure {
        Failure::NoSpace => ApiError::new(
            StatusCode::INSUFFICIENT_STORAGE,
            "no_space",
            format!(
                "{message} Delete keys and compact; then disarm the alarm, for example with `etcdctl alarm disarm`."
            ),
        ),
        Failure::Corrupt => ApiError::unavailable(
            "corrupt",
            format!(
                "{message} Repair the damage; then disarm the alarm, for example with `etcdctl alarm disarm`."
            ),
        ),
        Failure::Auth(AuthFailure::UserEmpty) => access::unauthenticated(),
        Failure::Auth(_) => ApiError::forbidden(message),
        other => outcome::storage_error(&FatalError::StateMachine(format!(
            "an unexpected failure: {other}"
        ))),
    }
}

/// The HTTP error for a command or a query that breaks a rule of the store.
fn invalid_error(invalid: Invalid) -> ApiError {
    let message = format!("Not done: {invalid}.");
    match invalid {
        Invalid::KeyEmpty => ApiError::bad_request("bad_key", message),
        Invalid::KeyTooLong => {
            ApiError::too_large("key_too_large", message).with_limit(KEY_BYTES_MAX)
        }
        Invalid::ValueTooLong => {
            ApiError::too_large("value_too_large", message).with_limit(VALUE_BYTES_MAX)
        }
        Invalid::Malformed => outcome::storage_error(&FatalError::StateMachine(message)),
    }
}
