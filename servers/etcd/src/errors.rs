//! Errors with etcd's own codes and texts, since its clients compare the texts.

use ::kv::{AuthFailure, Failure};
use host_io::RequestError;
use kernel::{FatalError, Refusal};
use service::RequestFailure;
use tonic::Status;

/// A refusal by the store.
pub(super) fn store_error(failure: Failure) -> Status {
    match failure {
        Failure::KeyNotFound => Status::invalid_argument("etcdserver: key not found"),
        Failure::KeyEmpty => Status::invalid_argument("etcdserver: key is not provided"),
        Failure::DuplicateKey => {
            Status::invalid_argument("etcdserver: duplicate key given in txn request")
        }
        Failure::TooManyOperations => {
            Status::invalid_argument("etcdserver: too many operations in txn request")
        }
        Failure::LeaseNotFound => Status::not_found("etcdserver: requested lease not found"),
        Failure::LeaseExists => Status::failed_precondition("etcdserver: lease already exists"),
        Failure::LeaseTooLong => Status::out_of_range("etcdserver: too large lease TTL"),
        Failure::Compacted => Status::out_of_range(COMPACTED),
        Failure::FutureRevision => {
            Status::out_of_range("etcdserver: mvcc: required revision is a future revision")
        }
        Failure::NoSpace => no_space(),
        Failure::Corrupt => Status::data_loss("etcdserver: corrupt cluster"),
        Failure::Auth(failure) => auth_error(failure),
    }
}

/// A refusal that concerns users, roles or permissions.
fn auth_error(failure: AuthFailure) -> Status {
    let failed_precondition = Status::failed_precondition;
    match failure {
        AuthFailure::UserEmpty => Status::invalid_argument("etcdserver: user name is empty"),
        AuthFailure::UserNotFound => failed_precondition("etcdserver: user name not found"),
        AuthFailure::UserExists => failed_precondition("etcdserver: user name already exists"),
        AuthFailure::RoleEmpty => Status::invalid_argument("etcdserver: role name is empty"),
        AuthFailure::RoleNotFound => failed_precondition("etcdserver: role name not found"),
        AuthFailure::RoleExists => failed_precondition("etcdserver: role name already exists"),
        AuthFailure::RoleNotGranted => {
            failed_precondition("etcdserver: role is not granted to the user")
        }
        AuthFailure::PermissionNotGranted => {
            failed_precondition("etcdserver: permission is not granted to the role")
        }
        AuthFailure::PermissionDenied => Status::permission_denied("etcdserver: permission denied"),
        AuthFailure::RootMissing => failed_precondition("etcdserver: root user does not exist"),
        AuthFailure::RootWithoutRole => {
            failed_precondition("etcdserver: root user does not have root role")
        }
        AuthFailure::InvalidManagement => {
            Status::invalid_argument("etcdserver: invalid auth management")
        }
        AuthFailure::OldRevision => {
            Status::invalid_argument("etcdserver: revision of auth store is old")
        }
    }
}

/// The token is invalid or has expired. Clients authenticate again.
pub(super) fn invalid_token() -> Status {
    Status::unauthenticated("etcdserver: invalid auth token")
}

/// Authentication is off, so there are no tokens.
pub(super) fn auth_not_enabled() -> Status {
    Status::failed_precondition("etcdserver: authentication is not enabled")
}

/// The user does not exist or has no password, or the password is wrong. etcd has a separate text for users without a
/// password, which would reveal that they exist.
pub(super) fn authentication_failed() -> Status {
    Status::invalid_argument("etcdserver: authentication failed, invalid user ID or password")
}

/// The request names no permission.
pub(super) fn permission_not_given() -> Status {
    Status::invalid_argument("etcdserver: permission not given")
}

/// The node is overloaded, or the client is above its rate limit.
pub(super) fn too_many_requests() -> Status {
    Status::resource_exhausted("etcdserver: too many requests")
}

fn no_space() -> Status {
    Status::resource_exhausted("etcdserver: mvcc: database space exceeded")
}

/// The revision has been compacted.
pub(super) const COMPACTED: &str = "etcdserver: mvcc: required revision has been compacted";

/// This node is fenced or is not a member. Clients retry on this code, and so reach another endpoint.
pub(super) fn member_excluded() -> Status {
    Status::unavailable("etcdserver: this node is fenced or is not a member; use another endpoint")
}

/// There is no leader. Go's client does not resume a watch after this error.
pub(super) fn no_leader() -> Status {
    Status::unavailable("etcdserver: no leader")
}

/// The request is above etcd's limit for requests.
pub(super) fn request_too_large() -> Status {
    Status::invalid_argument("etcdserver: request is too large")
}

/// The message is above the limit for messages.
pub(super) fn message_too_large(bytes: usize, bytes_max: usize) -> Status {
    let text = format!("grpc: received message larger than max ({bytes} vs. {bytes_max})");
    Status::resource_exhausted(text)
}

/// The response to a read can never fit into the node's memory.
pub(super) fn response_too_large(bytes_max: usize) -> Status {
    Status::resource_exhausted(format!(
        "the response is larger than the {} MiB that this node has memory for (--memory-mib); read the keys in pages, \
         with a limit",
        bytes_max.div_ceil(1 << 20)
    ))
}

/// The headers of a call are above their limit.
pub(super) fn metadata_too_large(bytes_max: usize) -> Status {
    Status::resource_exhausted(format!("grpc: received metadata larger than max ({bytes_max})"))
}

/// The deadline of a call has passed. The outcome of a write is unknown.
pub(super) fn deadline_exceeded() -> Status {
    Status::deadline_exceeded("context deadline exceeded")
}

/// A write, or another request through the log, failed. If its outcome is unknown, the code is one after which clients
/// do not retry.
pub(super) fn write_error(error: RequestError) -> Status {
    match error {
        RequestError::Unknown => Status::unavailable("etcdserver: request timed out"),
        other => read_error(other),
    }
}

/// The idempotency key belongs to another request. Only HTTP clients can send one.
pub(super) const KEY_REUSED: &str =
    "not done: another request of this client used the same X-Serial (idempotency key)";

/// A read failed.
pub(super) fn read_error(error: RequestError) -> Status {
    match error {
        RequestError::Refused(refusal) => refusal_error(&refusal),
        RequestError::KeyReused => Status::invalid_argument(KEY_REUSED),
        RequestError::Stopped => Status::unavailable("etcdserver: server stopped"),
        _ => Status::unavailable("etcdserver: request timed out"),
    }
}

/// A service could not read.
pub(super) fn read_failure(failure: RequestFailure) -> Status {
    match failure {
        RequestFailure::Request(error) => read_error(error),
        RequestFailure::Fatal(error) => fatal_error(&error),
    }
}

fn refusal_error(refusal: &Refusal) -> Status {
    match refusal {
        Refusal::NoLeader => no_leader(),
        Refusal::LeadershipLost | Refusal::Transferring => {
            Status::unavailable("etcdserver: leader changed")
        }
        Refusal::Busy => too_many_requests(),
        Refusal::TooManySessions => {
            let status = too_many_requests();
            Status::new(status.code(), format!("{}: {refusal}", status.message()))
        }
        Refusal::Stopping => Status::unavailable("etcdserver: server stopped"),
        Refusal::DiskFull => no_space(),
        Refusal::TooLarge { .. } => request_too_large(),
        Refusal::ChangeInProgress => Status::unavailable("etcdserver: unhealthy cluster"),
        Refusal::TooFewVoters => Status::failed_precondition(
            "etcdserver: re-configuration failed due to not enough started members",
        ),
        Refusal::NotCaughtUp { .. } => Status::failed_precondition(
            "etcdserver: can only promote a learner member which is in sync with leader",
        ),
        Refusal::TooMuchWork => Status::invalid_argument(format!(
            "etcdserver: {refusal}; split it into smaller requests"
        )),
        Refusal::InvalidChange(reason) => Status::invalid_argument(format!("etcdserver: {reason}")),
    }
}

/// A status as Go prints it, for fields that hold only a text.
pub(super) fn rpc_error_text(status: &Status) -> String {
    format!("rpc error: code = {:?} desc = {}", status.code(), status.message())
}

/// The tables cannot be read, and this node is about to stop.
pub(super) fn fatal_error(error: &FatalError) -> Status {
    if *error == FatalError::ViewRevoked {
        return Status::resource_exhausted(
            "etcdserver: the snapshot was aborted because the disk is nearly full",
        );
    }
    tracing::error!("A read failed: {error}.");
    Status::data_loss("etcdserver: corrupt cluster")
}

/// An internal error, which indicates a bug.
pub(super) fn internal_error(message: &str) -> Status {
    tracing::error!("Bug in the store or the etcd server: {message}.");
    Status::internal(format!("etcdserver: {message}"))
}
