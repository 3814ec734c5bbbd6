//! The gRPC server on one connection. A request's path names a service and a method.

use std::{convert::Infallible, future::poll_fn, pin::pin, sync::Arc};

use bytes::Bytes;
use etcd::{
    etcdserverpb::{
        auth_server::AuthServer,
        cluster_server::ClusterServer,
        kv_server::{Kv, KvServer},
        lease_server::LeaseServer,
        maintenance_server::MaintenanceServer,
    },
    health::health_server::HealthServer,
    v3electionpb::election_server::ElectionServer,
    v3lockpb::lock_server::LockServer,
};
use http::{Request, Response, header::CONTENT_TYPE};
use http_body_util::Full;
use hyper::{body::Incoming, service::service_fn};
use hyper_util::rt::{TokioIo, TokioTimer};
use tokio::{io::DuplexStream, sync::watch};
use tonic::{Status, body::Body, codegen::Service};

use super::{
    EtcdService,
    compression::{ENCODING_HEADER, Encoding},
    errors::{metadata_too_large, too_many_requests},
    http2::{self, DirectService, ResponseFuture},
    kv::is_read_only,
    methods::{CallInFlight, MethodKind, kind_of},
    unary::{self, RequestBody},
};
use front::{
    SharedPortProtocol,
    connection::head_too_large,
    memory::UNREAD_BYTES_MAX,
    origin::{check_origin, needs_origin_check},
    server::wait_for_stop,
    stalled_responses::StalledResponses,
    stream::Stream,
    trace_context::{self, from_headers},
};

/// The part of a connection's flow-control window that requests which wait for memory cannot occupy, in bytes. It also
/// limits how many small messages may wait, and a client renews all its leases at once when it reconnects.
const CONNECTION_BYTES_MIN: u32 = 8 << 20;

const RANGE: &str = "/etcdserverpb.KV/Range";
const PUT: &str = "/etcdserverpb.KV/Put";
const DELETE_RANGE: &str = "/etcdserverpb.KV/DeleteRange";
const TXN: &str = "/etcdserverpb.KV/Txn";

/// Methods with a stream of requests.
const BIDI_METHODS: [&str; 2] = ["/etcdserverpb.Watch/Watch", "/etcdserverpb.Lease/LeaseKeepAlive"];

/// The largest message of those streams, in bytes: a range of keys, with some space for the other fields.
const STREAM_MESSAGE_BYTES_MAX: usize = 64 << 10;

/// Serves a connection until the client disconnects or `stop` becomes true.
pub(crate) async fn serve(stream: Stream, etcd: EtcdService, stop: watch::Receiver<bool>) {
    let (front, (pipe, hypers_end)) = (Arc::clone(&etcd.front), http2::pipe());
    // A task of its own, so that direct calls do not poll it. It ends with the pipe.
    tokio::spawn(serve_with_hyper(hypers_end, etcd.clone(), stop));
    http2::serve((stream, pipe), etcd, &front.traffic.bytes, front.limits.client_timeout).await;
}

async fn serve_with_hyper(pipe: DuplexStream, etcd: EtcdService, mut stop: watch::Receiver<bool>) {
    let client_timeout = etcd.front.limits.client_timeout;
    let window = CONNECTION_BYTES_MIN + etcd.front.request_memory.unread_bytes_max();
    let stalled_responses = StalledResponses::default();
    let (responses, watch_hub) = (stalled_responses.clone(), Arc::clone(&etcd.watch_hub));
    let service = service_fn(move |request: Request<Incoming>| {
        let (etcd, responses) = (etcd.clone(), responses.clone());
        // Boxed, because hyper moves the future several times, and it has many kilobytes.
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
    const PATHS: &'static [&'static str] = &[RANGE, PUT, DELETE_RANGE, TXN];

    fn start(&self, request: Request<Bytes>) -> Option<ResponseFuture> {
        let (head, body) = request.into_parts();
        if needs_origin_check(&head) {
            return None;
        }
        let (etcd, trace) = (self.clone().for_request(&head.headers), from_headers(&head.headers));
        let (uri, encoding) = (head.uri, Encoding::of(&head.headers));
        Some(Box::pin(async move {
            etcd.check_rate()?;
            let call = CallInFlight::new(&etcd.front.traffic.calls, uri.path());
            let respond = pin!(async {
                etcd.check_leader()?;
                let body = unary::admit_body(&etcd.front, body, encoding).await?;
                etcd.respond_kv(uri.path(), body).await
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
        let is_grpc = content_type.is_some_and(|it| unary::is_grpc(it.as_bytes()));
        if request.headers().contains_key(http2::TOO_LARGE_HEADER) {
            if is_grpc {
                return metadata_too_large(http2::HEADER_LIST_BYTES_MAX).into_http();
            }
            return head_too_large().into_api_response().into_response().map(Body::new);
        }
        let front = Arc::clone(&self.front);
        let respond = |request: Request<Incoming>| async move {
            if is_grpc {
                Ok(self.respond_grpc(request).await)
            } else {
                Ok(self.respond_http(request).await)
            }
        };
        let Ok(response) = check_origin(&front, request, Body::new, respond).await;
        response
    }

    /// Responds with the caller's identity and trace, and counts the call.
    async fn respond_grpc(self, request: Request<Incoming>) -> Response<Body> {
        let call = CallInFlight::new(&self.front.traffic.calls, request.uri().path());
        let (etcd, trace) = (self.for_request(request.headers()), from_headers(request.headers()));
        let (deadline, kind) = (etcd.deadline, kind_of(request.uri().path()));
        let respond = pin!(async {
            etcd.check_leader()?;
            etcd.dispatch(request).await
        });
        let respond = pin!(deadline.limit(respond));
        call.track_response(match trace_context::in_trace(trace, respond).await {
            Ok(response) if kind == MethodKind::Unary => response,
            Ok(response) => deadline.limit_stream(response),
            Err(status) => status.into_http(),
        })
    }

    /// Responds to a request that is no gRPC, as over HTTP/1.1.
    async fn respond_http(self, request: Request<Incoming>) -> Response<Body> {
        if self.serves_path(request.uri().path()) {
            return self.respond_json(request).await;
        }
        let client = Arc::clone(&self.client);
        let Ok(response) = Arc::clone(&self.front).respond(request, client).await;
        response.map(Body::new)
    }

    /// Passes a call to its service.
    async fn dispatch(self, request: Request<Incoming>) -> Result<Response<Body>, Status> {
        let (mut head, body) = request.into_parts();
        let (path, encoding) = (head.uri.path(), Encoding::of(&head.headers));
        // The services get all messages decompressed.
        head.headers.remove(ENCODING_HEADER);
        // A single request message is received whole, within the limits of time and memory. Streams have small messages
        // only.
        let is_bidi = BIDI_METHODS.contains(&path);
        let (body, _permit) = if is_bidi {
            (encoding.decompress_stream(body, STREAM_MESSAGE_BYTES_MAX), None)
        } else {
            let (bytes, permit) = unary::receive_body(&self.front, body, encoding).await?;
            if Self::PATHS.contains(&path) {
                return self.respond_kv(path, (bytes, permit)).await.map(unary::into_response);
            }
            (Body::new(Full::new(bytes)), Some(permit))
        };
        let service = path.split('/').nth(1).unwrap_or_default().to_owned();
        let request = Request::from_parts(head, body);
        Ok(match service.as_str() {
            "etcdserverpb.Watch" if is_bidi => {
                self.watch_by_grpc(request.into_body(), STREAM_MESSAGE_BYTES_MAX)
            }
            "etcdserverpb.Lease" => {
                let lease =
                    LeaseServer::new(self).max_decoding_message_size(STREAM_MESSAGE_BYTES_MAX);
                call_service(lease, request).await
            }
            "etcdserverpb.KV" => call_service(KvServer::new(self), request).await,
            "etcdserverpb.Auth" => call_service(AuthServer::new(self), request).await,
            "etcdserverpb.Cluster" => call_service(ClusterServer::new(self), request).await,
            "etcdserverpb.Maintenance" => call_service(MaintenanceServer::new(self), request).await,
            "v3lockpb.Lock" => call_service(LockServer::new(self), request).await,
            "v3electionpb.Election" => call_service(ElectionServer::new(self), request).await,
            "grpc.health.v1.Health" => call_service(HealthServer::new(self), request).await,
            other => Status::unimplemented(format!("unknown service {other}")).into_http(),
        })
    }

    /// Responds to one of the frequent calls of the service KV, without tonic's server.
    async fn respond_kv(&self, path: &str, body: RequestBody) -> Result<Bytes, Status> {
        let front = &self.front;
        match path {
            RANGE => unary::respond(front, body, |_| true, |it| self.range(it)).await,
            PUT => unary::respond(front, body, |_| false, |it| self.put(it)).await,
            DELETE_RANGE => {
                unary::respond(front, body, |_| false, |it| self.delete_range(it)).await
            }
            TXN => unary::respond(front, body, is_read_only, |it| self.txn(it)).await,
            _ => unreachable!("the caller has found the path in `PATHS`"),
        }
    }
}

async fn call_service<S>(mut service: S, request: Request<Body>) -> Response<Body>
where
    S: Service<Request<Body>, Response = Response<Body>, Error = Infallible>,
{
    let Ok(()) = poll_fn(|context| service.poll_ready(context)).await;
    let Ok(response) = service.call(request).await;
    response
}
