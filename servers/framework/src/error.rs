//! Error responses: JSON with a plain English sentence, and a code that programs can rely on.
//!
//! ```text
//! {"error": "What is wrong, and what to do.", "code": "one_word", ...}
//! ```
//!
//! `docs/reference/errors.md` lists the codes.

use std::borrow::Cow;

use api::node::ErrorBody;
use hyper::{
    StatusCode,
    header::{ALLOW, CONNECTION, HeaderValue, RETRY_AFTER, WWW_AUTHENTICATE},
};

use crate::response::ApiResponse;

/// The authentication schemes for `WWW-Authenticate`.
const AUTH_SCHEMES: &str = r#"Basic realm="archipel", charset="UTF-8", Bearer realm="archipel""#;

/// An error response.
#[derive(Debug)]
pub struct ApiError {
    status: StatusCode,
    code: &'static str,
    message: Cow<'static, str>,
    retry_after_s: Option<u32>,
    allow: Option<String>,
    details: Option<Box<ErrorBody>>,
    revision: Option<u64>,
    closes_connection: bool,
    /// The client may try again with a credential.
    asks_for_credentials: bool,
}

impl ApiError {
    /// An error with a status, a machine-readable code and a human-readable message.
    pub fn new(
        status: StatusCode,
        code: &'static str,
        message: impl Into<Cow<'static, str>>,
    ) -> Self {
        Self {
            status,
            code,
            message: message.into(),
            retry_after_s: None,
            allow: None,
            details: None,
            revision: None,
            closes_connection: false,
            asks_for_credentials: false,
        }
    }

    /// The request is invalid: 400.
    pub fn bad_request(code: &'static str, message: impl Into<Cow<'static, str>>) -> Self {
        Self::new(StatusCode::BAD_REQUEST, code, message)
    }

    /// A credential is missing or wrong: 401 with `WWW-Authenticate`.
    pub fn unauthorized(message: impl Into<Cow<'static, str>>) -> Self {
        Self { asks_for_credentials: true, ..Self::new(StatusCode::UNAUTHORIZED, "who", message) }
    }

    /// The user lacks the permission: 403.
    pub fn forbidden(message: impl Into<Cow<'static, str>>) -> Self {
        Self::new(StatusCode::FORBIDDEN, "auth", message)
    }

    /// Something exceeds its size limit: 413.
    pub fn too_large(code: &'static str, message: impl Into<Cow<'static, str>>) -> Self {
        Self::new(StatusCode::PAYLOAD_TOO_LARGE, code, message)
    }

    /// The request was not executed and should be retried soon: 503 with `Retry-After`.
    pub fn unavailable(code: &'static str, message: impl Into<Cow<'static, str>>) -> Self {
        let error = Self::new(StatusCode::SERVICE_UNAVAILABLE, code, message);
        Self { retry_after_s: Some(1), ..error }
    }

    /// The path does not support this method: 405 with `Allow`.
    pub fn method_not_allowed(allow: String) -> Self {
        let message = format!("This path supports only these methods: {allow}.");
        let error = Self::new(StatusCode::METHOD_NOT_ALLOWED, "method_not_allowed", message);
        Self { allow: Some(allow), ..error }
    }

    /// Sets `Retry-After` in seconds.
    pub const fn retry_after(mut self, seconds: u32) -> Self {
        self.retry_after_s = Some(seconds);
        self
    }

    /// Sets additional machine-readable fields.
    pub fn with(mut self, set: impl FnOnce(&mut ErrorBody)) -> Self {
        set(self.details.get_or_insert_default());
        self
    }

    /// Adds the size limit that was exceeded.
    pub fn with_limit(self, bytes_max: usize) -> Self {
        self.with(|body| body.limit_bytes = Some(bytes_max))
    }

    /// Adds the revision that caused a conflict.
    pub const fn with_revision(mut self, revision: u64) -> Self {
        self.revision = Some(revision);
        self
    }

    /// Closes the connection after this response.
    pub const fn closing_connection(mut self) -> Self {
        self.closes_connection = true;
        self
    }

    /// The HTTP status.
    pub const fn status(&self) -> StatusCode {
        self.status
    }

    /// The machine-readable error code.
    pub const fn code(&self) -> &'static str {
        self.code
    }

    /// The human-readable message, for protocols other than HTTP.
    pub fn message(&self) -> &str {
        &self.message
    }

    /// Converts the error to an HTTP response.
    pub fn into_api_response(self) -> ApiResponse {
        let mut body = self.details.unwrap_or_default();
        body.error = self.message.into();
        body.code = self.code.into();
        let mut response = ApiResponse::json(self.status, &body);
        if let Some(seconds) = self.retry_after_s {
            response = response.header(RETRY_AFTER, HeaderValue::from(seconds));
        }
        if let Some(allow) = self.allow {
            let allow = HeaderValue::try_from(allow).expect("method names are valid header values");
            response = response.header(ALLOW, allow);
        }
        if let Some(revision) = self.revision {
            response = response.revision(revision);
        }
        if self.asks_for_credentials {
            response = response.header(WWW_AUTHENTICATE, HeaderValue::from_static(AUTH_SCHEMES));
        }
        if self.closes_connection {
            response = response.header(CONNECTION, HeaderValue::from_static("close"));
        }
        response
    }
}
