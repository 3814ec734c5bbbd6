//! Serves one connection of a client, from its first byte to its last.

use std::{
    convert::Infallible,
    future::{pending, poll_fn},
    pin::{Pin, pin},
    sync::{
        Arc, Mutex, PoisonError,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    task::{Context, Poll},
    time::Duration,
};

use bytes::Bytes;
pub use event_loop::stream::set_idle_timeouts;
use http_body_util::{Either, Full};
use hyper::{
    Request, Response, StatusCode,
    body::Incoming,
    header::{HeaderName, HeaderValue},
    server::conn::http1,
    service::service_fn,
};
use hyper_util::rt::TokioIo;
use tokio::{
    io::AsyncWriteExt,
    net::TcpStream,
    sync::watch,
    task::yield_now,
    time::{sleep, timeout},
};

use crate::{
    client_info::ClientInfo,
    error::ApiError,
    half_close::WatchedStream,
    handshake::{self, AcceptedConnection},
    head_timeout::{CountingStream, HeadTimer},
    limits::Limits,
    node_server::{CommonServer, Traffic},
    origin::check_origin,
    outcome,
    rate_limiter::RateLimiter,
    server::wait_for_stop,
    shared_port::{ProtocolUpgrade, SharedPortProtocol, StreamedBody},
    stream::{Stream, WriteTimeout, socket},
};

/// Size limit of a request's head in bytes.
const HEAD_BYTES_MAX: usize = 64 << 10;

/// The connection preface of HTTP/2, which no HTTP/1.1 request begins with (RFC 9113, section 3.4).
const HTTP2_PREFACE: [u8; 14] = *b"PRI * HTTP/2.0";

/// How long to wait for the rest of the preface.
const PEEK_INTERVAL: Duration = Duration::from_millis(1);

/// Serves `stream` until the client disconnects or is too slow, or `stop` becomes true.
pub(crate) async fn serve(
    stream: TcpStream,
    server: &Arc<CommonServer>,
    other_protocol: Option<&Arc<dyn SharedPortProtocol>>,
    mut stop: watch::Receiver<bool>,
) {
    let received = tokio::select! {
        received = timeout(server.limits.client_timeout, receive(stream, server)) => received,
        () = wait_for_stop(&mut stop) => return,
    };
    let Ok(Some((accepted, version))) = received else {
        return;
    };
    let _ = socket(&accepted.stream).set_nodelay(true);
    set_idle_timeouts(socket(&accepted.stream), server.limits.client_timeout);
    // Boxed, so that a connection needs little memory before its first byte arrives.
    match version {
        HttpVersion::Http1 => Box::pin(converse(accepted, server, other_protocol, stop)).await,
        HttpVersion::Http2 => {
            // While the server is not open yet, drop the connection, so that the client tries again.
            if let Some(other_protocol) = other_protocol
                && server.is_open()
            {
                other_protocol.serve_http2(accepted, stop).await;
            }
        }
    }
}

/// Accepts a client; `None` if it disconnects or is refused.
async fn receive(
    stream: TcpStream,
    server: &CommonServer,
) -> Option<(AcceptedConnection, HttpVersion)> {
    let Some(credentials) = &server.credentials else {
        let version = detect_version(&stream).await?;
        let address = stream.peer_addr().ok().map(|address| address.ip());
        let rate_limiter = address.and_then(|address| server.rate_limiter_of(address));
        let client = Arc::new(ClientInfo { address, certificate: None, rate_limiter });
        let stream = Stream::Left(stream);
        return Some((AcceptedConnection { stream, client, wants_http2: false }, version));
    };
    let error = ApiError::bad_request(
        "tls_only",
        "This port speaks TLS only. Use https, and the option --cacert for archipel.",
    );
    let accepted =
        Box::pin(handshake::accept_tls(stream, server, credentials, &error_bytes(error))).await?;
    let version = if accepted.wants_http2 { HttpVersion::Http2 } else { HttpVersion::Http1 };
    Some((accepted, version))
}

/// The version of HTTP that a client uses.
enum HttpVersion {
    Http1,
    Http2,
}

/// Detects the version by the first bytes; `None` if the client disconnects. Peeks at the data, because a socket may be
/// reported as readable without any.
async fn detect_version(stream: &TcpStream) -> Option<HttpVersion> {
    let mut first_bytes = [0; HTTP2_PREFACE.len()];
    loop {
        let count = stream.peek(&mut first_bytes).await.ok().filter(|count| *count > 0)?;
        if first_bytes[..count] != HTTP2_PREFACE[..count] {
            return Some(HttpVersion::Http1);
        }
        if count == first_bytes.len() {
            return Some(HttpVersion::Http2);
        }
        // The rest of the preface is on its way.
        sleep(PEEK_INTERVAL).await;
    }
}

async fn converse(
    AcceptedConnection { stream, client, .. }: AcceptedConnection,
    server: &Arc<CommonServer>,
    other_protocol: Option<&Arc<dyn SharedPortProtocol>>,
    stop: watch::Receiver<bool>,
) {
    let client = &client;
    let respond = |request| {
        let handle = move |request| respond(request, server, other_protocol, client);
        check_origin(server, request, Either::Left, handle)
    };

    let ends_at_half_close = |path: &str| {
        server.api.delivery_paths.contains(&path)
            || other_protocol.is_some_and(|protocol| protocol.serves_path(path))
    };
    serve_http1(stream, client, ends_at_half_close, &server.limits, &server.traffic, respond, stop)
        .await;
}

/// Serves HTTP/1.1 within the limits for rate, size and time. `respond` must check the origin of each request.
/// `ends_at_half_close` is true for the paths whose requests are dropped when the client closes its sending side.
pub(crate) async fn serve_http1<F>(
    stream: Stream,
    client: &ClientInfo,
    ends_at_half_close: impl Fn(&str) -> bool,
    limits: &Limits,
    traffic: &Traffic,
    respond: impl Fn(Request<Incoming>) -> F,
    stop: watch::Receiver<bool>,
) where
    F: Future<Output = Result<Response<Either<Full<Bytes>, StreamedBody>>, Infallible>>,
{
    let upgrade = Mutex::new(None);
    // With TLS, a client cannot close only its sending side.
    let may_half_close = matches!(stream, Stream::Left(_));
    let watched = WatchedStream::new(stream);
    let needs_open_stream = AtomicBool::new(false);
    let is_abandoned = |context: &mut Context<'_>| {
        needs_open_stream.load(Ordering::Relaxed) && watched.is_at_end(context)
    };
    let stream = CountingStream::new(WriteTimeout::new(&watched, limits.client_timeout));
    let bytes_read = stream.bytes_read();
    let read_at_last_request = AtomicU64::new(0);
    // Boxed, so that an idle connection keeps no memory for a request.
    let service = service_fn(|request: Request<Incoming>| {
        let respond = &respond;
        let upgrade = &upgrade;
        let is_abandoned = &is_abandoned;
        needs_open_stream.store(ends_at_half_close(request.uri().path()), Ordering::Relaxed);
        let bytes_read = bytes_read.load(Ordering::Relaxed);
        let is_pipelined = read_at_last_request.swap(bytes_read, Ordering::Relaxed) == bytes_read;
        Box::pin(async move {
            // Yield between pipelined requests, or the runtime would serve about a thousand of them before it polls
            // other sockets and timers.
            if is_pipelined {
                yield_now().await;
            }
            // A request that arrived together with the end of the stream must not even start. The connection is dropped
            // below.
            if poll_fn(|context| Poll::Ready(is_abandoned(context))).await {
                return pending().await;
            }
            if let Some(Err(wait)) = client.rate_limiter.as_deref().map(RateLimiter::try_acquire) {
                traffic.count(StatusCode::TOO_MANY_REQUESTS);
                return Ok(too_many_requests(wait)
                    .into_api_response()
                    .into_response()
                    .map(Either::Left));
            }
            if head_bytes(&request) > HEAD_BYTES_MAX {
                traffic.count(StatusCode::REQUEST_HEADER_FIELDS_TOO_LARGE);
                return Ok(head_too_large().into_api_response().into_response().map(Either::Left));
            }
            let Ok(mut response) = respond(request).await;
            if let Some(new_upgrade) = response.extensions_mut().remove::<ProtocolUpgrade>() {
                *upgrade.lock().unwrap_or_else(PoisonError::into_inner) = new_upgrade.take();
            }
            Ok::<_, Infallible>(response)
        })
    });
    let mut connection = http1::Builder::new()
        .timer(HeadTimer(stream.bytes_read()))
        .header_read_timeout(limits.client_timeout)
        .half_close(may_half_close)
        .max_buf_size(HEAD_BYTES_MAX)
        .serve_connection(TokioIo::new(stream), service);
    let mut stop_signal = stop.clone();
    let mut stopping = pin!(wait_for_stop(&mut stop_signal));
    let mut is_stopping = false;
    let serving = poll_fn(|context| {
        if !is_stopping && stopping.as_mut().poll(context).is_ready() {
            is_stopping = true;
            Pin::new(&mut connection).graceful_shutdown();
        }
        match connection.poll_without_shutdown(context) {
            Poll::Pending if is_abandoned(context) => Poll::Ready(None),
            polled => polled.map(Some),
        }
    });
    let Some(result) = serving.await else {
        return;
    };
    let http1::Parts { read_buf, .. } = connection.into_parts();
    let mut stream = WriteTimeout::new(watched.into_inner(), limits.client_timeout);
    let continue_upgraded = upgrade.lock().unwrap_or_else(PoisonError::into_inner).take();
    if let Some(continue_upgraded) = continue_upgraded
        && result.is_ok()
    {
        return continue_upgraded(stream, read_buf, stop).await;
    }
    let has_timed_out = result.is_err_and(|error| error.is_timeout());
    if has_timed_out && !read_buf.is_empty() {
        let error = head_too_slow();
        let _ = timeout(limits.client_timeout, stream.write_all(&error_bytes(error))).await;
    }
    let _ = stream.shutdown().await;
}

fn head_too_slow() -> ApiError {
    let message = "The request headers did not arrive in time. Send the request again over a faster connection.";
    ApiError::new(StatusCode::REQUEST_TIMEOUT, "too_slow", message)
}

/// The error for clients that exceed their rate limit.
pub fn too_many_requests(wait: Duration) -> ApiError {
    let message = "Too many requests. Wait before you send the next one.";
    let seconds = u32::try_from(wait.as_secs()).unwrap_or(u32::MAX).saturating_add(1);
    ApiError::new(StatusCode::TOO_MANY_REQUESTS, "too_fast", message).retry_after(seconds)
}

/// The size of a request's head in bytes. The buffer of the connection limits it only roughly, to twice the maximum.
fn head_bytes<B>(request: &Request<B>) -> usize {
    const SEPARATORS: usize = ": \r\n".len();
    let target = request.uri().path_and_query().map_or(0, |target| target.as_str().len());
    let header =
        |(name, value): (&HeaderName, &HeaderValue)| name.as_str().len() + value.len() + SEPARATORS;
    target + request.headers().iter().map(header).sum::<usize>()
}

/// The error for a request whose path and headers are too long.
pub fn head_too_large() -> ApiError {
    let message = format!(
        "The path and the headers of this request together exceed {} KiB. Send a shorter path, or fewer cookies.",
        HEAD_BYTES_MAX >> 10
    );
    ApiError::new(StatusCode::REQUEST_HEADER_FIELDS_TOO_LARGE, "head_too_large", message)
}

/// Answers one request, either by the other protocol or by this API.
async fn respond(
    request: Request<Incoming>,
    server: &Arc<CommonServer>,
    other_protocol: Option<&Arc<dyn SharedPortProtocol>>,
    client: &Arc<ClientInfo>,
) -> Result<Response<Either<Full<Bytes>, StreamedBody>>, Infallible> {
    if let Some(other_protocol) =
        other_protocol.filter(|other_protocol| other_protocol.serves_path(request.uri().path()))
    {
        if !server.is_open() {
            return Ok(outcome::not_open().into_api_response().into_response().map(Either::Left));
        }
        return Ok(other_protocol.respond(request, client).await.map(Either::Right));
    }
    Ok(server.respond(request, Arc::clone(client)).await?.map(Either::Left))
}

/// Encodes an error as a complete HTTP response, for clients that have not sent a valid request.
pub(crate) fn error_bytes(error: ApiError) -> Vec<u8> {
    let response = error.closing_connection().into_api_response().into_response();
    let mut bytes = format!("HTTP/1.1 {}\r\n", response.status()).into_bytes();
    for (name, value) in response.headers() {
        bytes.extend_from_slice(name.as_str().as_bytes());
        bytes.extend_from_slice(b": ");
        bytes.extend_from_slice(value.as_bytes());
        bytes.extend_from_slice(b"\r\n");
    }
    let (_, body) = response.into_parts();
    let body = body.into_inner().unwrap_or_default();
    bytes.extend_from_slice(format!("content-length: {}\r\n\r\n", body.len()).as_bytes());
    bytes.extend_from_slice(&body);
    bytes
}
