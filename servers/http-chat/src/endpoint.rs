//! [`ChatEndpoint`] serves `/` on a node of the chat: the page for a browser, a WebSocket for a client that asks for
//! one, and for everything else the response that every node gives.

use std::{
    convert::Infallible,
    io,
    sync::{
        Arc, LazyLock,
        atomic::{AtomicBool, Ordering},
    },
};

use bytes::Bytes;
use framework::{
    BoxFuture, ClientInfo, SharedPortProtocol, StreamedBody,
    connection::too_many_requests,
    error::ApiError,
    handshake::AcceptedConnection,
    origin::check_origin,
    rate_limiter::RateLimiter,
    server::wait_for_stop,
    stalled_responses::StalledResponses,
    websocket::{Subprotocol, accept, has_token, is_requested},
};
use http_body_util::{BodyExt, Full};
use hyper::{
    HeaderMap, Request, Response, StatusCode,
    body::Incoming,
    header::{
        ACCEPT, CONTENT_SECURITY_POLICY, CONTENT_TYPE, HeaderValue, REFERRER_POLICY,
        SEC_WEBSOCKET_PROTOCOL, VARY, X_CONTENT_TYPE_OPTIONS,
    },
    server::conn::http2,
    service::service_fn,
};
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use system_access::chat::ChatServer;
use tokio::{sync::watch, time::sleep};

use crate::websocket;

/// The page: a single file, which is put together from its parts.
static PAGE: LazyLock<String> = LazyLock::new(|| {
    let script = concat!(
        include_str!("page/texts.js"),
        include_str!("page/connection.js"),
        include_str!("page/rooms.js"),
        include_str!("page/messages.js"),
        include_str!("page/writing.js"),
        include_str!("page/lists.js"),
        include_str!("page/main.js"),
    );
    let page = include_str!("page/page.html");
    let style = concat!(include_str!("../../framework/base.css"), include_str!("page/style.css"));
    page.replace("%STYLE%", style).replace("%SCRIPT%", script)
});

/// Placeholder in the page for the nonce of its content security policy. Only scripts with the nonce are run.
const NONCE: &str = "%NONCE%";

/// The maximum size of a client's message, in bytes: enough for a chat message in which every character is a JSON
/// escape, plus its other fields.
const MESSAGE_BYTES_MAX: usize = 32 << 10;

/// How many requests an HTTP/2 connection may have in flight.
const STREAMS_MAX: u32 = 100;

/// The chat's endpoint at `/`.
#[derive(Debug)]
pub struct ChatEndpoint {
    server: Arc<ChatServer>,
    subprotocol: Option<&'static Subprotocol<ChatServer>>,
}

impl ChatEndpoint {
    /// Creates the endpoint of this node. Clients may negotiate `subprotocol` instead of JSON.
    #[must_use]
    pub fn new(
        server: &Arc<ChatServer>,
        subprotocol: Option<&'static Subprotocol<ChatServer>>,
    ) -> Self {
        Self { server: Arc::clone(server), subprotocol }
    }
}

impl SharedPortProtocol for ChatEndpoint {
    fn serves_path(&self, path: &str) -> bool {
        path == "/"
    }

    fn respond(
        &self,
        request: Request<Incoming>,
        client_info: &Arc<ClientInfo>,
    ) -> BoxFuture<'static, Response<StreamedBody>> {
        let server = Arc::clone(&self.server);
        let client_info = Arc::clone(client_info);
        let subprotocol = self.subprotocol;
        Box::pin(async move {
            let headers = request.headers();
            if is_requested(headers) {
                return upgrade(&server, client_info, headers, subprotocol)
                    .unwrap_or_else(error_response);
            }
            if has_token(headers, &ACCEPT, "text/html") {
                return page_response();
            }
            stream_response(server.respond(request, client_info).await)
        })
    }

    /// Serves HTTP/2, which browsers choose inside TLS for everything but WebSockets.
    fn serve_http2(
        &self,
        accepted: AcceptedConnection,
        mut stop: watch::Receiver<bool>,
    ) -> BoxFuture<'static, ()> {
        let server = Arc::clone(&self.server);
        let silence_max = server.limits.client_timeout;
        Box::pin(async move {
            let client_info = accepted.client;
            let stalled = StalledResponses::default();
            let response_watch = stalled.clone();
            let has_requested = Arc::new(AtomicBool::new(false));
            let requested = Arc::clone(&has_requested);
            let service = service_fn(move |request: Request<Incoming>| {
                requested.store(true, Ordering::Relaxed);
                let server = Arc::clone(&server);
                let client_info = Arc::clone(&client_info);
                let response_watch = response_watch.clone();
                async move {
                    if let Some(Err(wait)) =
                        client_info.rate_limiter.as_deref().map(RateLimiter::try_acquire)
                    {
                        server.traffic.count(StatusCode::TOO_MANY_REQUESTS);
                        return Ok(error_response(too_many_requests(wait)));
                    }
                    let response = async |request: Request<Incoming>| {
                        let is_page = request.uri().path() == "/"
                            && has_token(request.headers(), &ACCEPT, "text/html");
                        Ok::<_, Infallible>(if is_page {
                            page_response()
                        } else {
                            stream_response(server.respond(request, client_info).await)
                        })
                    };
                    let response = check_origin(&server, request, streamed, response).await?;
                    Ok::<_, Infallible>(response_watch.watch(response, StreamedBody::new))
                }
            });
            // Idle connections stay open as long as they answer pings.
            let connection = http2::Builder::new(TokioExecutor::new())
                .timer(TokioTimer::new())
                .keep_alive_interval(silence_max)
                .keep_alive_timeout(silence_max)
                .max_concurrent_streams(STREAMS_MAX)
                .serve_connection(TokioIo::new(accepted.stream), service);
            let idle = async {
                sleep(silence_max).await;
                if has_requested.load(Ordering::Relaxed) {
                    std::future::pending::<()>().await;
                }
            };
            tokio::select! {
                _ = connection => {}
                () = idle => {}
                () = stalled.wait_for_stall(silence_max, || false) => {}
                () = wait_for_stop(&mut stop) => {}
            }
        })
    }
}

fn stream_response(response: Result<Response<Full<Bytes>>, Infallible>) -> Response<StreamedBody> {
    let Ok(response) = response;
    response.map(streamed)
}

fn streamed(body: Full<Bytes>) -> StreamedBody {
    body.map_err(|never| -> io::Error { match never {} }).boxed_unsync()
}

fn error_response(error: ApiError) -> Response<StreamedBody> {
    error.into_api_response().into_response().map(streamed)
}

fn page_response() -> Response<StreamedBody> {
    let nonce = format!("{:016x}", host_io::random_u64());
    let policy = format!(
        "default-src 'none'; script-src 'nonce-{nonce}'; style-src 'nonce-{nonce}'; img-src data:; \
         connect-src ws: wss: 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'"
    );
    let mut response = Response::new(streamed(Full::from(PAGE.replace(NONCE, &nonce))));
    let headers = [
        (CONTENT_TYPE, "text/html; charset=utf-8"),
        (X_CONTENT_TYPE_OPTIONS, "nosniff"),
        (REFERRER_POLICY, "no-referrer"),
        // Other clients get a different response at this address.
        (VARY, "accept"),
    ];
    for (name, value) in headers {
        response.headers_mut().insert(name, HeaderValue::from_static(value));
    }
    let policy = HeaderValue::try_from(policy).expect("a policy is plain text");
    response.headers_mut().insert(CONTENT_SECURITY_POLICY, policy);
    response
}

/// The server's side of the WebSocket handshake (RFC 6455, section 4.2).
fn upgrade(
    server: &Arc<ChatServer>,
    client_info: Arc<ClientInfo>,
    headers: &HeaderMap,
    subprotocol: Option<&'static Subprotocol<ChatServer>>,
) -> Result<Response<StreamedBody>, ApiError> {
    let chosen = subprotocol.and_then(|subprotocol| {
        Some((subprotocol, negotiate_subprotocol(headers, subprotocol.protocols)?))
    });
    let server = Arc::clone(server);
    let mut response = accept(headers, MESSAGE_BYTES_MAX, move |socket, stop| match chosen {
        Some((subprotocol, protocol)) => {
            (subprotocol.serve)(server, client_info, socket, protocol, stop)
        }
        None => Box::pin(websocket::serve(server, client_info, socket, stop)),
    })?;
    if let Some((_, protocol)) = chosen {
        response = response.header(SEC_WEBSOCKET_PROTOCOL, HeaderValue::from_static(protocol));
    }
    Ok(response.into_response().map(streamed))
}

/// Returns the first subprotocol that the client offers and the server supports.
fn negotiate_subprotocol(headers: &HeaderMap, supported: &[&'static str]) -> Option<&'static str> {
    let offered = headers.get_all(SEC_WEBSOCKET_PROTOCOL).iter();
    let mut offered =
        offered.filter_map(|value| value.to_str().ok()).flat_map(|text| text.split(','));
    offered.find_map(|name| supported.iter().find(|supported| **supported == name.trim()).copied())
}

#[cfg(test)]
mod tests {
    use super::PAGE;

    #[test]
    fn the_page_loads_no_other_file() {
        for outside in ["src=", "<link", "@import", "innerHTML", "eval("] {
            assert!(!PAGE.contains(outside), "{outside}");
        }
    }
}
