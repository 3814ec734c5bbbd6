//! The gRPC server on one connection. A request's path names a service and a method.

use std::{convert::Infallible, pin::pin, sync::Arc};

use bytes::Bytes;
use http::{Request, Response, header::CONTENT_TYPE};
use hyper::{body::Incoming, service::service_fn};
use hyper_util::rt::{TokioIo, TokioTimer};
use tokio::{io::DuplexStream, sync::watch};
use tonic::{Status, body::Body};

use super::{
    EtcdService,
    call_metrics::CallInFlight,
    compression::Encoding,
    errors::{metadata_too_large, too_many_requests},
    http2::{self, DirectService, ResponseFuture},
    methods::{GrpcHandler, Method},
    streaming, unary,
};
use framework::{
    SharedPortProtocol,
    connection::head_too_large,
    memory::UNREAD_BYTES_MAX,
    origin::{check_origin, needs_origin_check},
    server::wait_for_stop,
    stalled_responses::StalledResponses,
    stream::Stream,
    trace_context::{self, from_headers},
};

/// The part of a connection's flow-control window, in bytes, that cannot be occupied by requests waiting for memory. It
/// also limits how many small messages may wait, which matters because a client renews all its leases at once when it
/// reconnects.
const CONNECTION_BYTES_MIN: u32 = 8 << 20;

/// The response to a call that has not failed so far.
enum GrpcResponse {
    Message(Bytes),
    Stream(Body),
}

/// Serves a connection until the client disconnects or `stop` becomes true.
pub(crate) async fn serve(stream: Stream, etcd: EtcdService, stop: watch::Receiver<bool>) {
    let node_server = Arc::clone(&etcd.node_server);
    let (pipe, hypers_end) = http2::pipe();
    // Hyper runs in its own task, so that direct calls do not poll it. The task ends when the pipe closes.
    tokio::spawn(serve_with_hyper(hypers_end, etcd.clone(), stop));
    http2::serve(stream, pipe, etcd, &node_server.traffic.bytes, node_server.limits.client_timeout)
        .await;
}

async fn serve_with_hyper(pipe: DuplexStream, etcd: EtcdService, mut stop: watch::Receiver<bool>) {
    let client_timeout = etcd.node_server.limits.client_timeout;
    let window = CONNECTION_BYTES_MIN + etcd.node_server.request_memory.unread_bytes_max();
    let stalled_responses = StalledResponses::default();
    let responses = stalled_responses.clone();
    let watch_hub = Arc::clone(&etcd.watch_hub);
    let service = service_fn(move |request: Request<Incoming>| {
        let etcd = etcd.clone();
        let responses = responses.clone();
        // Boxed, because hyper moves the future several times, and it is many kilobytes in size.
        Box::pin(async move {
            let response = etcd.respond_http2(request).await;
            Ok::<_, Infallible>(responses.watch(response, Body::new))
        })
    });
    // Idle connections are checked with HTTP/2 pings.
    let connection = http2::hyper_builder()
        .timer(TokioTimer::new())
        .keep_alive_interval(client_timeout)
        .keep_alive_timeout(client_timeout)
        .initial_stream_window_size(UNREAD_BYTES_MAX)
        .initial_connection_window_size(window.min(i32::MAX.cast_unsigned()))
        .serve_connection(TokioIo::new(pipe), service);
    tokio::pin!(connection);
    tokio::select! {
        _ = connection.as_mut() => return,
        () = stalled_responses.wait_for_stall(client_timeout, || watch_hub.is_short_of_memory()) => return,
        () = wait_for_stop(&mut stop) => {}
    }
    connection.as_mut().graceful_shutdown();
    let _ = connection.await;
}

impl DirectService for EtcdService {
    const PATHS: &'static [&'static str] = &[
        "/etcdserverpb.KV/Range",
        "/etcdserverpb.KV/Put",
        "/etcdserverpb.KV/DeleteRange",
        "/etcdserverpb.KV/Txn",
    ];

    fn start(&self, request: Request<Bytes>) -> Option<ResponseFuture> {
        let (head, body) = request.into_parts();
        if needs_origin_check(&head) {
            return None;
        }
        let etcd = self.clone().for_request(&head.headers);
        let trace = from_headers(&head.headers);
        let method = Method::find(head.uri.path()).ok()?;
        let encoding = Encoding::of(&head.headers);
        let GrpcHandler::Unary(handle) = method.grpc else { return None };
        Some(Box::pin(async move {
            etcd.check_rate()?;
            let call = CallInFlight::new(&etcd.node_server.traffic.calls, method.path);
            let respond = pin!(async {
                etcd.check_leader()?;
                let (body, _permit) = unary::admit_body(&etcd.node_server, body, encoding).await?;
                handle(&etcd, body).await
            });
            let respond = pin!(etcd.deadline.limit(respond));
            call.track_outcome(trace_context::in_trace(trace, respond).await)
        }))
    }
}

impl EtcdService {
    /// Refuses a call of a client that exceeds its rate.
    fn check_rate(&self) -> Result<(), Status> {
        let limiter = self.client.rate_limiter.as_ref();
        limiter.map_or(Ok(()), |limiter| limiter.try_acquire().map_err(|_| too_many_requests()))
    }

    /// Responds to a request that hyper has received, unless the client exceeds its rate or is a foreign web page.
    async fn respond_http2(self, request: Request<Incoming>) -> Response<Body> {
        if let Err(status) = self.check_rate() {
            return status.into_http();
        }
        let content_type = request.headers().get(CONTENT_TYPE);
        let is_grpc = content_type.is_some_and(|value| unary::is_grpc(value.as_bytes()));
        if request.headers().contains_key(http2::TOO_LARGE_HEADER) {
            if is_grpc {
                return metadata_too_large(http2::HEADER_LIST_BYTES_MAX).into_http();
            }
            return head_too_large().into_api_response().into_response().map(Body::new);
        }
        let node_server = Arc::clone(&self.node_server);
        let respond = |request: Request<Incoming>| async move {
            if is_grpc {
                Ok(self.respond_grpc(request).await)
            } else {
                Ok(self.respond_http(request).await)
            }
        };
        let Ok(response) = check_origin(&node_server, request, Body::new, respond).await;
        response
    }

    /// Responds with the caller's identity and trace, and counts the call.
    async fn respond_grpc(self, request: Request<Incoming>) -> Response<Body> {
        let call = CallInFlight::new(&self.node_server.traffic.calls, request.uri().path());
        let etcd = self.for_request(request.headers());
        let trace = from_headers(request.headers());
        let respond = pin!(async {
            etcd.check_leader()?;
            etcd.dispatch(request).await
        });
        let respond = pin!(etcd.deadline.limit(respond));
        let outcome = match trace_context::in_trace(trace, respond).await {
            Ok(GrpcResponse::Stream(body)) => {
                let response = etcd.deadline.limit_stream(unary::grpc_response(body));
                return response.map(|body| call.track_stream(body));
            }
            Ok(GrpcResponse::Message(message)) => Ok(message),
            Err(status) => Err(status),
        };
        call.track_outcome(outcome).map_or_else(Status::into_http, unary::into_response)
    }

    /// Responds to a non-gRPC request in the same way as over HTTP/1.1.
    async fn respond_http(self, request: Request<Incoming>) -> Response<Body> {
        if self.serves_path(request.uri().path()) {
            return self.respond_json(request).await;
        }
        let client = Arc::clone(&self.client);
        let Ok(response) = Arc::clone(&self.node_server).respond(request, client).await;
        response.map(Body::new)
    }

    /// Passes a call to its method. A single request is received whole, within the limits of time and memory. Streams
    /// of requests have small messages only.
    async fn dispatch(&self, request: Request<Incoming>) -> Result<GrpcResponse, Status> {
        let (head, body) = request.into_parts();
        let encoding = Encoding::of(&head.headers);
        match Method::find(head.uri.path())?.grpc {
            GrpcHandler::Unary(handle) => {
                let (body, _permit) =
                    unary::receive_body(&self.node_server, body, encoding).await?;
                handle(self, body).await.map(GrpcResponse::Message)
            }
            GrpcHandler::ServerStream(handle) => {
                let (body, _permit) =
                    unary::receive_body(&self.node_server, body, encoding).await?;
                handle(self, body).await.map(GrpcResponse::Stream)
            }
            GrpcHandler::BidiStream(handle) => {
                let body = encoding.decompress_stream(body, streaming::REQUEST_BYTES_MAX);
                Ok(GrpcResponse::Stream(handle(self, body)))
            }
        }
    }
}
