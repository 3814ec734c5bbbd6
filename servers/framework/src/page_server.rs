//! The HTTP/1.1 server for the web pages that commands such as `archipel learn` and `archipel up` serve. Unlike a
//! [`StandaloneServer`](crate::standalone::StandaloneServer), it leaves origins and bodies to its handler, because each
//! of these commands has different rules for them.

use std::{io, sync::Arc};

use bytes::Bytes;
use http_body_util::Full;
use hyper::{Request, Response, body::Incoming, server::conn::http1, service::service_fn};
use hyper_util::rt::{TokioIo, TokioTimer};
use tokio::{
    net::{TcpListener, TcpStream},
    sync::watch,
};

use crate::{
    BoxFuture, connection::error_bytes, error::ApiError, limits::raise_open_files_limit,
    server::serve_without_node,
};

/// Enough for a lecture hall, at six connections for each browser.
const CONNECTIONS_MAX: u32 = 4096;

type Handler = Arc<
    dyn Fn(Request<Incoming>) -> BoxFuture<'static, Option<Response<Full<Bytes>>>> + Send + Sync,
>;

/// Serves requests until this future is dropped. If `respond` returns `None`, the connection is closed without a
/// response.
pub fn serve<State, Responding>(
    listener: TcpListener,
    state: Arc<State>,
    respond: impl Fn(Arc<State>, Request<Incoming>) -> Responding + Send + Sync + 'static,
) -> BoxFuture<'static, ()>
where
    State: Send + Sync + 'static,
    Responding: Future<Output = Option<Response<Full<Bytes>>>> + Send + 'static,
{
    serve_with(listener, Arc::new(move |request| Box::pin(respond(Arc::clone(&state), request))))
}

/// Not generic, so that hyper's code is generated once.
fn serve_with(listener: TcpListener, handler: Handler) -> BoxFuture<'static, ()> {
    // Clients get half of the open files: the command needs the others to start nodes and learners' programs.
    let open_files = raise_open_files_limit(2 * u64::from(CONNECTIONS_MAX));
    let half = open_files.and_then(|limit| u32::try_from(limit / 2).ok());
    let connections_max = half.unwrap_or(u32::MAX).min(CONNECTIONS_MAX);
    let message = "This server has too many connections. Try again soon.";
    let full = error_bytes(ApiError::unavailable("too_many_connections", message));
    Box::pin(async move {
        let (_running, stop) = watch::channel(false);
        let converse = |stream, _| converse(stream, Arc::clone(&handler));
        serve_without_node(listener, connections_max, stop, &full, converse).await;
    })
}

async fn converse(stream: TcpStream, handler: Handler) {
    let service = service_fn(move |request| {
        let response = handler(request);
        async move { response.await.ok_or_else(|| io::Error::other("there is no response")) }
    });
    // With a timer, hyper closes a connection that is idle for 30 s. An error concerns only this client.
    let _ = http1::Builder::new()
        .timer(TokioTimer::new())
        .serve_connection(TokioIo::new(stream), service)
        .await;
}
