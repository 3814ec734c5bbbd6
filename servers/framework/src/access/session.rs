//! Sessions belong to their user: two users with the same client id have different sessions.
//!
//! A retried request gets the response of the first attempt. If users shared sessions, one user could use another
//! user's client id first. The real owner's request would then not be executed, and would get the other user's
//! response.

use bytes::Bytes;
use host_io::session_of_user;
use kernel::Session;

use super::AuthenticatedUser;
use crate::{
    api_request::ApiRequest, consistency::local_view, error::ApiError, fingerprint,
    node_server::NodeServer, outcome,
};

/// The session of a request, scoped to `caller` and carrying the request's fingerprint. While authentication is off,
/// all clients share one namespace of client ids.
///
/// In earlier versions sessions had no owner. For a response that such a version stored, `is_own_response` decides
/// whether it belongs to the caller. A refusal for a missing credential does not belong to the caller.
///
/// # Errors
/// If the headers of the session are invalid, or the node cannot be read.
pub async fn session_of_caller(
    server: &NodeServer,
    request: &ApiRequest,
    caller: Option<&AuthenticatedUser>,
    is_own_response: impl Fn(&Bytes) -> bool,
) -> Result<Option<Session>, ApiError> {
    let session = request.session()?;
    let session = session.map(|session| {
        fingerprint::with_fingerprint(server, session, || fingerprint::of_call(request))
    });
    let Some((session, caller)) = session.zip(caller) else {
        return Ok(session);
    };
    if !server.gives_proofs() || has_begun_without_owner(server, session, is_own_response).await? {
        return Ok(Some(session));
    }
    Ok(Some(session_of_user(session, &caller.user)))
}

/// True if the request was begun while members of an earlier version were still running, so that its session has no
/// owner.
async fn has_begun_without_owner(
    server: &NodeServer,
    session: Session,
    is_own_response: impl Fn(&Bytes) -> bool,
) -> Result<bool, ApiError> {
    let Some(until) = server.gave_no_proofs_until() else {
        return Ok(false);
    };
    let view = local_view(&server.node).await.map_err(outcome::read_error)?;
    if view.meta().cluster_time > until.after(host_io::SESSION_LIFETIME) {
        return Ok(false);
    }
    let remembered = host_io::stored_response(&view, session);
    Ok(remembered
        .map_err(|error| outcome::storage_error(&error))?
        .is_some_and(|response| is_own_response(&response)))
}

/// The session in which to make a new attempt after a refusal. The first session cannot be reused, because it would
/// return the stored refusal. The result is deterministic, so a retry of the request arrives at the same session.
#[must_use]
pub fn session_after_refusal(session: Session) -> Session {
    session_of_user(session, "")
}
