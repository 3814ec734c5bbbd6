//! Metrics of gRPC methods, under the names that gRPC's own servers use.

use std::{
    pin::Pin,
    sync::Arc,
    task::{Context, Poll},
    time::Instant,
};

use bytes::Bytes;
use framework::method_metrics::{MethodCalls, MethodMetrics};
use http::HeaderMap;
use hyper::body::{Body as HttpBody, Frame, SizeHint};
use tonic::{Code, Status, body::Body};

/// The name of a status code, as Go's servers write it.
pub(super) fn code_name(number: usize) -> String {
    let code = Code::from(i32::try_from(number).expect("gRPC has 17 codes"));
    if code == Code::Ok { "OK".to_owned() } else { format!("{code:?}") }
}

/// A call in flight. Dropping it counts the call as finished.
pub(super) struct CallInFlight {
    /// `None` if there is no such method.
    calls: Option<Arc<MethodCalls>>,
    started_at: Instant,
    code: Code,
}

impl CallInFlight {
    pub(super) fn new(calls: &MethodMetrics, path: &str) -> Self {
        // If the client disconnects before the end, the call is cancelled.
        Self { calls: calls.begin(path), started_at: Instant::now(), code: Code::Cancelled }
    }

    /// Ends a unary call, or a stream that has failed before its first message.
    pub(super) fn track_outcome<T>(mut self, outcome: Result<T, Status>) -> Result<T, Status> {
        self.code = outcome.as_ref().map_or_else(Status::code, |_| Code::Ok);
        outcome
    }

    /// Ends the call when its stream does, with the status code in the trailers.
    pub(super) fn track_stream(self, body: Body) -> Body {
        Body::new(TrackedBody { body, call: self })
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
