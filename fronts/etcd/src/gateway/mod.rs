//! The JSON gateway: etcd's services over HTTP/1.1 and JSON, under `/v3/`.
//!
//! ```text
//!   HTTP ─▶ request ─▶ routes ─▶ a method of the services ─▶ response     one message
//!             └ parse: JSON to messages                     ├▶ json_lines   a line for each message of a stream
//!                                                           └▶ error
//! ```
//! The gateway only translates; the methods are the same as over gRPC. Its oddities are those of etcd's own gateway,
//! and clients live with them: a stream sends no HTTP status before its first message, an invalid request on a stream
//! is a server error, and everything after the first object of a unary request is ignored. The tests show what etcd 3.4
//! does.

mod error;
mod json_lines;
mod parse;
mod request;
mod response;
mod routes;

#[cfg(test)]
mod tests;

use std::{error::Error, pin::pin};

use etcd::{
    etcdserverpb::{
        auth_server::Auth, cluster_server::Cluster, kv_server::Kv, lease_server::Lease,
        maintenance_server::Maintenance, watch_server::Watch,
    },
    v3electionpb::election_server::Election,
    v3lockpb::lock_server::Lock,
};
use http_body_util::Full;
use hyper::{
    Method, Request, Response,
    body::Incoming,
    header::{AUTHORIZATION, HeaderValue},
    http::request::Parts,
};
use tokio::time::Instant;
use tonic::body::Body;

use super::EtcdService;
use error::GatewayError;
use front::{
    access::token_by_password, api_request::session_of, body, error::ApiError, fingerprint,
};
use request::GatewayRequest;

/// All services of etcd's API that the gateway offers.
pub(crate) trait Services:
    Kv + Watch + Lease + Cluster + Maintenance + Auth + Lock + Election
{
}

impl<S> Services for S where S: Kv + Watch + Lease + Cluster + Maintenance + Auth + Lock + Election {}

/// The first bytes of a connection whose client calls the gateway.
pub(crate) const FIRST_BYTES: &[u8] = b"POST /v3/";

/// True if `path` belongs to the gateway.
pub(crate) fn is_gateway_path(path: &str) -> bool {
    path.starts_with("/v3/")
}

impl EtcdService {
    /// Responds to a request to the gateway.
    pub(crate) async fn respond_json(&self, request: Request<Incoming>) -> Response<Body> {
        let (mut head, incoming) = request.into_parts();
        let front = &self.front;
        let deadline = Instant::now() + front.limits.client_timeout;
        let response =
            match body::receive(&head.headers, incoming, deadline, &front.request_memory).await {
                Ok(body) => match self.for_http_request(&mut head, &body.bytes).await {
                    Ok(etcd) => {
                        let body = Full::new(body.bytes.clone());
                        let response =
                            async { Ok(respond(&etcd, Request::from_parts(head, body)).await) };
                        match etcd.deadline.limit(pin!(response)).await {
                            Ok(response) => response,
                            Err(status) => GatewayError::Status(status).into_response(),
                        }
                    }
                    Err(error) => error.into_api_response().into_response().map(Body::new),
                },
                Err(error) => error.into_api_response().into_response().map(Body::new),
            };
        front.traffic.count(response.status());
        response
    }

    /// The services for an HTTP client. Like everywhere on this port it may authenticate with a password, and name a
    /// session with an idempotency key. etcd's own gateway has neither.
    async fn for_http_request(&self, head: &mut Parts, body: &[u8]) -> Result<Self, ApiError> {
        let (path, headers) = (head.uri.path(), &mut head.headers);
        // Other requests are not repeated in a session, and may contain a password.
        let session = session_of(headers)?.filter(|_| path.starts_with("/v3/kv/"));
        let fingerprint = || fingerprint::fingerprint_of(&[path], body);
        let session =
            session.map(|session| fingerprint::with_fingerprint(&self.front, session, fingerprint));
        let credentials = headers.get(AUTHORIZATION).and_then(|value| value.to_str().ok());
        if let Some(credentials) =
            credentials.filter(|value| value.to_ascii_lowercase().starts_with("basic "))
            && let Some(token) = token_by_password(&self.front, &self.client, credentials).await?
        {
            let token = HeaderValue::from_str(&token).expect("a token is ASCII");
            headers.insert(AUTHORIZATION, token);
        }
        Ok(Self { session, ..self.clone().for_request(headers) })
    }
}

/// Responds to a request by calling `services`. A stream may take any time until its first message, so there must be no
/// timeout here.
pub(crate) async fn respond<S, B>(services: &S, request: Request<B>) -> Response<Body>
where
    S: Services,
    B: hyper::body::Body + Send,
    B::Data: Send,
    B::Error: Into<Box<dyn Error + Send + Sync>>,
{
    if request.method() == Method::OPTIONS {
        return response::preflight();
    }
    let result = match GatewayRequest::receive(request).await {
        Ok(request) => routes::dispatch(services, request).await,
        Err(error) => Err(error),
    };
    result.unwrap_or_else(GatewayError::into_response)
}
