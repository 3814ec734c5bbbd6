//! The JSON gateway: etcd's services over HTTP/1.1 and JSON, under `/v3/` and `/v3beta/`.
//!
//! ```text
//!   HTTP ─▶ call ─▶ a method of the services ─┬▶ response     one message
//!            └ parse: JSON to messages        ├▶ json_lines   a line for each message of a stream
//!                                             └▶ error
//! ```
//! The gateway only translates; the methods are the same as over gRPC. Its oddities are those of etcd's own gateway,
//! and clients live with them: a stream sends no HTTP status before its first message, an invalid request on a stream
//! is a server error, and everything after the first object of a unary request is ignored. The tests show what etcd 3.4
//! does.

pub(crate) mod call;
mod error;
mod json_lines;
mod parse;
mod response;

#[cfg(test)]
mod tests;

use std::pin::pin;

use bytes::Bytes;
use framework::{
    access::token_by_password, api_request::session_of, body, error::ApiError, fingerprint,
};
use hyper::{
    Request, Response, StatusCode,
    body::Incoming,
    header::{AUTHORIZATION, HeaderValue},
    http::request::Parts,
};
use tokio::time::Instant;
use tonic::{Status, body::Body};

use super::{EtcdService, MESSAGE_BYTES_MAX, methods::Method};

/// The longest body, in bytes: the largest message in base64, with some space for field names.
const BODY_BYTES_MAX: usize = 2 * MESSAGE_BYTES_MAX;

/// The prefix of the gateway's paths.
const PREFIX: &str = "/v3/";

/// The prefix of etcd 3.3, which etcd 3.5 still serves and some clients use by default.
const BETA_PREFIX: &str = "/v3beta/";

/// The rest of a path after the gateway's prefix; `None` if the path does not belong to the gateway.
pub(crate) fn strip_prefix(path: &str) -> Option<&str> {
    path.strip_prefix(PREFIX).or_else(|| path.strip_prefix(BETA_PREFIX))
}

impl EtcdService {
    /// Responds to a request to the gateway.
    pub(crate) async fn respond_json(&self, request: Request<Incoming>) -> Response<Body> {
        let (mut head, incoming) = request.into_parts();
        let node_server = &self.node_server;
        let deadline = Instant::now() + node_server.limits.client_timeout;
        let response = async {
            let body =
                body::receive(&head.headers, incoming, deadline, &node_server.request_memory)
                    .await?;
            let etcd = self.for_http_request(&mut head, &body.bytes).await?;
            Ok(route(&head, &body.bytes, |method| etcd.call_with_json(method, body.bytes.clone()))
                .await)
        };
        let refuse = |error: ApiError| error.into_api_response().into_response().map(Body::new);
        let response = response.await.unwrap_or_else(refuse);
        node_server.traffic.count(response.status());
        response
    }

    /// A stream may wait indefinitely for its first message, so only the client's own deadline applies.
    async fn call_with_json(&self, method: &Method, body: Bytes) -> Result<Response<Body>, Status> {
        let (_, handle) = method.gateway.expect("the method has a path in the gateway");
        self.check_leader()?;
        self.deadline.limit(pin!(handle(self, body))).await
    }

    /// The services for an HTTP client. Like everywhere on this port it may authenticate with a password, and name a
    /// session with an idempotency key. etcd's own gateway has neither.
    async fn for_http_request(&self, head: &mut Parts, body: &[u8]) -> Result<Self, ApiError> {
        let route = strip_prefix(head.uri.path()).unwrap_or_default();
        let headers = &mut head.headers;
        let session = session_of(headers)?;
        // Only key/value requests are retried in a session. The other requests may contain a password.
        let session = if route.starts_with("kv/") { session } else { None };
        // A request is the same under either prefix.
        let fingerprint = || fingerprint::fingerprint_of(&[&format!("{PREFIX}{route}")], body);
        let session = session
            .map(|session| fingerprint::with_fingerprint(&self.node_server, session, fingerprint));
        let credentials = headers.get(AUTHORIZATION).and_then(|value| value.to_str().ok());
        if let Some(credentials) =
            credentials.filter(|value| value.to_ascii_lowercase().starts_with("basic "))
            && let Some(token) =
                token_by_password(&self.node_server, &self.client, credentials).await?
        {
            let token = HeaderValue::from_str(&token).expect("a token is ASCII");
            headers.insert(AUTHORIZATION, token);
        }
        // Reporting the remaining time is opt-in, because most HTTP clients assume that a successful renewal restores
        // the lease's full time to live.
        let accepts_time_left = head.uri.query() == Some("timeLeft=true");
        Ok(Self { session, accepts_time_left, ..self.clone().for_request(headers) })
    }
}

/// Responds with the result of `call` for the method that the request names.
async fn route<Fut>(
    head: &Parts,
    body: &[u8],
    call: impl FnOnce(&'static Method) -> Fut,
) -> Response<Body>
where
    Fut: Future<Output = Result<Response<Body>, Status>>,
{
    match (head.method.as_str(), Method::find_in_gateway(head.uri.path())) {
        ("OPTIONS", _) => response::preflight(),
        _ if body.len() > BODY_BYTES_MAX => {
            error::into_response(Status::resource_exhausted(format!(
                "the body is longer than {BODY_BYTES_MAX} bytes; a message is limited to {MESSAGE_BYTES_MAX} bytes"
            )))
        }
        ("POST", Some(method)) => call(method).await.unwrap_or_else(error::into_response),
        (_, Some(_)) => response::from_text(StatusCode::METHOD_NOT_ALLOWED, "Method Not Allowed\n"),
        (_, None) => response::from_text(StatusCode::NOT_FOUND, "Not Found\n"),
    }
}
