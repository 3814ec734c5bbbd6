//! Errors, as HTTP clients of the gateway receive them.

use hyper::{Response, StatusCode};
use serde::Serialize;
use tonic::{Code, Status, body::Body};

use super::response;
use crate::errors::KEY_REUSED;

/// The body of an error response. The old gateway sends the first three fields, and the gateway of etcd 3.6 sends the
/// last three.
#[derive(Serialize)]
struct ErrorBody<'a> {
    error: &'a str,
    message: &'a str,
    code: i32,
    details: [(); 0],
}

/// The error in the last line of a stream. The old gateway sends the first four fields, and the gateway of etcd 3.6
/// sends the message and the last two.
#[derive(Serialize)]
pub(super) struct StreamError<'a> {
    grpc_code: i32,
    http_code: u16,
    message: &'a str,
    http_status: Option<&'static str>,
    code: i32,
    details: [(); 0],
}

impl<'a> StreamError<'a> {
    pub(super) fn of(status: &'a Status) -> Self {
        let http = http_status(status.code());
        let code = status.code().into();
        let http_code = http.as_u16();
        let http_status = http.canonical_reason();
        Self {
            grpc_code: code,
            http_code,
            message: status.message(),
            http_status,
            code,
            details: [],
        }
    }
}

/// The response to a call that has failed.
pub(super) fn into_response(status: Status) -> Response<Body> {
    let message = status.message();
    let code = status.code();
    // A reused idempotency key gets status 422, as on all other paths of this port. etcd has no idempotency keys, so
    // its own clients never see this.
    let http =
        if message == KEY_REUSED { StatusCode::UNPROCESSABLE_ENTITY } else { http_status(code) };
    let body = ErrorBody { error: message, message, code: code.into(), details: [] };
    response::from_json(http, &body)
}

/// The HTTP status for a gRPC code.
pub(super) const fn http_status(code: Code) -> StatusCode {
    match code {
        Code::Ok => StatusCode::OK,
        Code::InvalidArgument | Code::OutOfRange => StatusCode::BAD_REQUEST,
        Code::Unauthenticated => StatusCode::UNAUTHORIZED,
        Code::PermissionDenied => StatusCode::FORBIDDEN,
        Code::NotFound => StatusCode::NOT_FOUND,
        Code::Cancelled => StatusCode::REQUEST_TIMEOUT,
        Code::AlreadyExists | Code::Aborted => StatusCode::CONFLICT,
        // As in etcd 3.4. Later gateways respond with 400, like for an invalid argument.
        Code::FailedPrecondition => StatusCode::PRECONDITION_FAILED,
        Code::ResourceExhausted => StatusCode::TOO_MANY_REQUESTS,
        Code::Unknown | Code::Internal | Code::DataLoss => StatusCode::INTERNAL_SERVER_ERROR,
        Code::Unimplemented => StatusCode::NOT_IMPLEMENTED,
        Code::Unavailable => StatusCode::SERVICE_UNAVAILABLE,
        Code::DeadlineExceeded => StatusCode::GATEWAY_TIMEOUT,
    }
}
