//! Converts failed requests to HTTP errors: not executed, perhaps executed, or the node is damaged.

use host_io::RequestError;
use hyper::StatusCode;
use kernel::{FatalError, Refusal};
use service::RequestFailure;

use crate::{Exclusion, error::ApiError};

const UNKNOWN: &str = "The outcome of the write is unknown: it may have been executed, or may still be. Read the data \
                       to find out, or retry the write with the same X-Client-Id and X-Serial, so that it takes effect \
                       only once.";

/// The error for a write, or for any other request that goes through the log.
pub fn write_error(error: RequestError) -> ApiError {
    match error {
        RequestError::Unknown => unknown_outcome(),
        other => read_error(other),
    }
}

/// The error for a read, which can always be retried.
pub fn read_error(error: RequestError) -> ApiError {
    match error {
        RequestError::Refused(refusal) => refusal_error(&refusal),
        RequestError::Unknown => {
            ApiError::unavailable("no_leader", "The read could not be confirmed. Try again.")
        }
        RequestError::Forgotten => ApiError::new(
            StatusCode::CONFLICT,
            "forgotten",
            "This X-Serial is far behind the latest one of its client, so its outcome is no longer stored. Read the \
             data to find out, and use higher numbers for new requests.",
        ),
        RequestError::KeyReused => key_reused_error(),
        RequestError::Stopped => stopping(),
        other => ApiError::unavailable("busy", format!("The node cannot do this now: {other}.")),
    }
}

/// The error for a read of a service.
pub fn read_failure(failure: RequestFailure) -> ApiError {
    match failure {
        RequestFailure::Request(error) => read_error(error),
        RequestFailure::Fatal(error) => storage_error(&error),
    }
}

/// The error for a request that exceeded the time limit.
pub fn timeout_error(is_write: bool) -> ApiError {
    if is_write {
        return unknown_outcome();
    }
    ApiError::unavailable(
        "no_leader",
        "There was no response in time. Is a majority of the nodes up, and can this node write to its disk?",
    )
}

/// The error before the node knows whether authentication is on.
pub(crate) fn not_open() -> ApiError {
    let message = "This node has just been started, and does not know yet whether clients must authenticate. Try \
                   again in a moment.";
    ApiError::unavailable("no_leader", message)
}

/// The client has used one idempotency key for two requests. Only the first one was executed.
pub fn key_reused_error() -> ApiError {
    let message = "Not done: this client has already used this X-Serial, its idempotency key, for another request. Use \
                   a new number for each request, and send exactly the same request when you retry.";
    ApiError::new(StatusCode::UNPROCESSABLE_ENTITY, "serial_used", message)
}

/// The tables cannot be read, so the node is about to stop.
pub fn storage_error(error: &FatalError) -> ApiError {
    if *error == FatalError::ViewRevoked {
        let message = "The node has ended this backup, because the old data kept for the backup would fill its disk. \
                       Add space, or back up while there are fewer writes.";
        return ApiError::new(StatusCode::INSUFFICIENT_STORAGE, "disk_full", message);
    }
    tracing::error!("A read failed: {error}.");
    let message =
        format!("This node is damaged: {error}. Use another node, and check this node's log.");
    ApiError::new(StatusCode::INTERNAL_SERVER_ERROR, "fault", message)
}

fn unknown_outcome() -> ApiError {
    ApiError::new(StatusCode::GATEWAY_TIMEOUT, "unknown", UNKNOWN)
}

/// The error of a node that is excluded from its cluster.
pub fn excluded(exclusion: Exclusion) -> ApiError {
    let message = format!("{} Use another node.", exclusion.problem("This node"));
    ApiError::unavailable("stopping", message)
}

fn stopping() -> ApiError {
    ApiError::unavailable("stopping", "The node is stopping. Use another node.")
}

fn refusal_error(refusal: &Refusal) -> ApiError {
    let explain = |advice: &str| format!("Not done: {refusal}. {advice}");
    let conflict = |code, advice| ApiError::new(StatusCode::CONFLICT, code, explain(advice));
    match refusal {
        Refusal::NoLeader => ApiError::unavailable(
            "no_leader",
            "Not done: no leader is known. Is a majority of the nodes up? Try again in a moment.",
        ),
        Refusal::LeadershipLost => {
            ApiError::unavailable("leadership_lost", explain("Try again at once."))
        }
        Refusal::Busy => ApiError::unavailable("busy", explain("Try again in a moment.")),
        Refusal::TooManySessions => ApiError::unavailable(
            "busy",
            explain(
                "Idempotency keys expire within an hour. Use one X-Client-Id for many requests, or send none.",
            ),
        )
        .with(|body| body.key_refused = Some(true)),
        Refusal::Transferring => {
            ApiError::unavailable("transferring", explain("Try again in a moment."))
        }
        Refusal::Stopping => stopping(),
        Refusal::DiskFull => ApiError::new(
            StatusCode::INSUFFICIENT_STORAGE,
            "disk_full",
            explain("Delete data or add space: `archipel docs disks` says how."),
        ),
        Refusal::TooLarge { limit } => {
            ApiError::too_large("body_too_large", explain("Send less.")).with_limit(*limit as usize)
        }
        Refusal::ChangeInProgress => conflict("change_under_way", "Try again when that change is complete."),
        Refusal::NotCaughtUp { behind } => {
            conflict("not_caught_up", "See GET /status of the leader.")
                .with(|body| body.behind = Some(*behind))
        }
        Refusal::TooFewVoters => conflict(
            "too_few_voters",
            "Start those nodes, or choose other nodes. See GET /status of the leader.",
        ),
        Refusal::TooMuchWork => conflict("too_much_work", "Split the request into smaller requests."),
        Refusal::InvalidChange(_) => {
            ApiError::bad_request("bad_change", explain("See GET /members."))
        }
    }
}

/// The error for a read whose response has waited in vain for memory.
#[must_use]
pub fn no_memory_for_response() -> ApiError {
    ApiError::unavailable("busy", "Too many large responses are in progress. Try again soon.")
}
