//! Metrics of gRPC methods, under the names that gRPC's own servers use.

use std::{
    pin::Pin,
    sync::Arc,
    task::{Context, Poll},
    time::Instant,
};

use bytes::Bytes;
use front::method_metrics::{MethodCalls, MethodMetrics};
use http::{HeaderMap, Response};
use hyper::body::{Body as HttpBody, Frame, SizeHint};
use tonic::{Code, Status, body::Body};

/// Which sides of a call are streams.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum MethodKind {
    Unary,
    ServerStream,
    BidiStream,
}

impl MethodKind {
    pub(super) const fn name(self) -> &'static str {
        match self {
            Self::Unary => "unary",
            Self::ServerStream => "server_stream",
            Self::BidiStream => "bidi_stream",
        }
    }
}

/// The paths of methods that are not unary.
const STREAMS: [(&str, MethodKind); 5] = [
    ("/etcdserverpb.Watch/Watch", MethodKind::BidiStream),
    ("/etcdserverpb.Lease/LeaseKeepAlive", MethodKind::BidiStream),
    ("/etcdserverpb.Maintenance/Snapshot", MethodKind::ServerStream),
    ("/v3electionpb.Election/Observe", MethodKind::ServerStream),
    ("/grpc.health.v1.Health/Watch", MethodKind::ServerStream),
];

/// The paths of all unary methods.
#[rustfmt::skip] // A table.
const UNARY: [&str; 41] = [
    "/etcdserverpb.KV/Range", "/etcdserverpb.KV/Put", "/etcdserverpb.KV/DeleteRange",
    "/etcdserverpb.KV/Txn", "/etcdserverpb.KV/Compact",
    "/etcdserverpb.Lease/LeaseGrant", "/etcdserverpb.Lease/LeaseRevoke",
    "/etcdserverpb.Lease/LeaseTimeToLive", "/etcdserverpb.Lease/LeaseLeases",
    "/etcdserverpb.Cluster/MemberAdd", "/etcdserverpb.Cluster/MemberRemove",
    "/etcdserverpb.Cluster/MemberUpdate", "/etcdserverpb.Cluster/MemberList",
    "/etcdserverpb.Cluster/MemberPromote",
    "/etcdserverpb.Maintenance/Alarm", "/etcdserverpb.Maintenance/Status",
    "/etcdserverpb.Maintenance/Defragment", "/etcdserverpb.Maintenance/Hash",
    "/etcdserverpb.Maintenance/HashKV", "/etcdserverpb.Maintenance/MoveLeader",
    "/etcdserverpb.Maintenance/Downgrade",
    "/etcdserverpb.Auth/AuthEnable", "/etcdserverpb.Auth/AuthDisable", "/etcdserverpb.Auth/AuthStatus",
    "/etcdserverpb.Auth/Authenticate", "/etcdserverpb.Auth/UserAdd", "/etcdserverpb.Auth/UserGet",
    "/etcdserverpb.Auth/UserList", "/etcdserverpb.Auth/UserDelete",
    "/etcdserverpb.Auth/UserChangePassword", "/etcdserverpb.Auth/UserGrantRole",
    "/etcdserverpb.Auth/UserRevokeRole", "/etcdserverpb.Auth/RoleAdd", "/etcdserverpb.Auth/RoleGet",
    "/etcdserverpb.Auth/RoleList", "/etcdserverpb.Auth/RoleDelete",
    "/v3lockpb.Lock/Lock", "/v3lockpb.Lock/Unlock",
    "/v3electionpb.Election/Campaign", "/v3electionpb.Election/Leader",
    "/grpc.health.v1.Health/Check",
];

/// The paths of all methods with metrics.
pub(super) fn all_paths() -> impl Iterator<Item = &'static str> {
    UNARY.into_iter().chain(STREAMS.map(|(path, _)| path))
}

/// The kind of the method with this path.
pub(super) fn kind_of(path: &str) -> MethodKind {
    STREAMS.iter().find(|(stream, _)| *stream == path).map_or(MethodKind::Unary, |(_, kind)| *kind)
}

/// The name of a status code, as Go's servers write it.
pub(super) fn code_name(number: usize) -> String {
    let code = Code::from(i32::try_from(number).expect("gRPC has 17 codes"));
    if code == Code::Ok { "OK".to_owned() } else { format!("{code:?}") }
}

/// A call in flight. Dropping it counts the call as finished.
pub(super) struct CallInFlight {
    /// `None` if there is no such method.
    calls: Option<Arc<MethodCalls>>,
    kind: MethodKind,
    started_at: Instant,
    code: Code,
}

impl CallInFlight {
    pub(super) fn new(calls: &MethodMetrics, path: &str) -> Self {
        let (calls, kind, started_at) = (calls.begin(path), kind_of(path), Instant::now());
        // If the client disconnects before the end, the call is cancelled.
        Self { calls, kind, started_at, code: Code::Cancelled }
    }

    /// Ends a unary call.
    pub(super) fn track_outcome<T>(mut self, outcome: Result<T, Status>) -> Result<T, Status> {
        self.code = outcome.as_ref().map_or_else(Status::code, |_| Code::Ok);
        outcome
    }

    /// Notes the status code, if the response has one by now. A stream goes on, and has it in its trailers.
    pub(super) fn track_response(mut self, response: Response<Body>) -> Response<Body> {
        if let Some(code) = status_code(response.headers()) {
            self.code = code;
            return response;
        }
        if self.kind == MethodKind::Unary {
            self.code = Code::Ok;
            return response;
        }
        response.map(|body| Body::new(TrackedBody { body, call: self }))
    }
}

impl Drop for CallInFlight {
    fn drop(&mut self) {
        let number = usize::try_from(i32::from(self.code)).expect("codes are numbered from 0");
        if let Some(calls) = &self.calls {
            calls.end(number, self.started_at.elapsed());
        }
    }
}

fn status_code(headers: &HeaderMap) -> Option<Code> {
    headers.get("grpc-status").map(|code| Code::from_bytes(code.as_bytes()))
}

/// The body of a stream, which ends the call with its status code.
struct TrackedBody {
    body: Body,
    call: CallInFlight,
}

impl HttpBody for TrackedBody {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        let polled = Pin::new(&mut self.body).poll_frame(context);
        if let Poll::Ready(Some(Ok(frame))) = &polled
            && let Some(code) = frame.trailers_ref().and_then(status_code)
        {
            self.call.code = code;
        }
        polled
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}
