//! [`Calls`]: the direct calls of a connection. They run in the connection's own task.

use std::{
    collections::BTreeMap,
    pin::Pin,
    sync::Arc,
    task::{Context, Poll},
};

use bytes::Bytes;
use futures_util::{
    FutureExt, StreamExt,
    future::{AbortHandle, Abortable, BoxFuture, abortable},
    stream::FuturesUnordered,
};
use http::{HeaderName, HeaderValue, Method, Request, Uri, Version};
use tonic::Status;

use super::{
    hpack::{Field, put_field},
    router::DirectCalls,
    sender::{Part, Sender},
};
use crate::unary::is_grpc;

/// `:status: 200`, by its index in HPACK's static table.
const STATUS_OK: u8 = 0x88;

/// The header blocks before and after the message of a successful call. Entry 31 of the static table is `content-type`.
const OK_HEAD: &[u8] = b"\x88\x0f\x10\x10application/grpc";
const OK_TRAILERS: &[u8] = b"\x00\x0bgrpc-status\x010";

/// Headers that gRPC clients send with every call and that no service reads. Many calls have no others, so their map of
/// headers needs no memory.
const UNREAD_HEADERS: [&str; 4] = ["content-type", "te", "user-agent", "grpc-accept-encoding"];

/// The outcome of a direct call: the response's message with its prefix, or an error.
pub(crate) type ResponseFuture = BoxFuture<'static, Result<Bytes, Status>>;

/// Decides which calls are direct, and executes them.
pub(crate) trait DirectService {
    /// The paths of the direct methods.
    const PATHS: &'static [&'static str];

    /// Starts a call of one of these paths; `None` leaves it to hyper.
    fn start(&self, request: Request<Bytes>) -> Option<ResponseFuture>;
}

pub(super) struct Calls<S> {
    service: S,
    /// The parsed [`DirectService::PATHS`].
    uris: Vec<Uri>,
    running: FuturesUnordered<Call>,
    by_stream: BTreeMap<u32, AbortHandle>,
}

/// A running call and its stream.
struct Call(u32, Abortable<ResponseFuture>);

impl Future for Call {
    type Output = (u32, Option<Result<Bytes, Status>>);

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        self.1.poll_unpin(context).map(|response| (self.0, response.ok()))
    }
}

impl<S: DirectService> Calls<S> {
    pub(super) fn new(service: S) -> Self {
        let uris = S::PATHS.iter().map(|path| Uri::from_static(path)).collect();
        Self { service, uris, running: FuturesUnordered::new(), by_stream: BTreeMap::new() }
    }

    /// Runs the calls, and queues the responses of those that end.
    pub(super) fn poll(&mut self, sender: &mut Sender, context: &mut Context<'_>) {
        while let Poll::Ready(Some((stream, outcome))) = self.running.poll_next_unpin(context) {
            self.by_stream.remove(&stream);
            if let Some(outcome) = outcome {
                respond(sender, stream, outcome);
            }
        }
    }

    /// The path of a gRPC call, if it is that of a direct method.
    fn uri(&self, fields: &[Arc<Field>]) -> Option<&Uri> {
        let value_of = |name: &str| Some(&fields.iter().find(|field| field.name == name)?.value);
        let is_call = value_of(":method")? == "POST"
            && matches!(&value_of(":scheme")?[..], b"http" | b"https")
            && is_grpc(value_of("content-type")?);
        if !is_call {
            return None;
        }
        let path = value_of(":path")?;
        self.uris.iter().find(|uri| uri.path() == path)
    }

    /// The request, if it is valid. Hyper responds to all others.
    fn request(&self, fields: &[Arc<Field>], body: Bytes) -> Option<Request<Bytes>> {
        let mut lengths = fields.iter().filter(|field| field.name == "content-length");
        if lengths.any(|length| length.value != body.len().to_string()) {
            return None;
        }
        let mut request = Request::new(body);
        *request.method_mut() = Method::POST;
        *request.version_mut() = Version::HTTP_2;
        *request.uri_mut() = self.uri(fields)?.clone();
        let headers = fields.iter().skip_while(|field| field.name.starts_with(b":"));
        for field in headers.filter(|field| UNREAD_HEADERS.iter().all(|name| field.name != name)) {
            let name = HeaderName::from_lowercase(&field.name).ok()?;
            let value = HeaderValue::from_maybe_shared(field.value.clone()).ok()?;
            request.headers_mut().append(name, value);
        }
        Some(request)
    }
}

impl<S: DirectService> DirectCalls for Calls<S> {
    fn is_direct(&self, fields: &[Arc<Field>]) -> bool {
        self.uri(fields).is_some()
    }

    fn start(&mut self, stream: u32, fields: &[Arc<Field>], body: Bytes) -> bool {
        let response = self.request(fields, body).and_then(|request| self.service.start(request));
        let Some((response, abort)) = response.map(abortable) else {
            return false;
        };
        self.running.push(Call(stream, response));
        self.by_stream.insert(stream, abort);
        true
    }

    fn cancel(&mut self, stream: u32) {
        if let Some(call) = self.by_stream.remove(&stream) {
            call.abort();
        }
    }
}

fn respond(sender: &mut Sender, stream: u32, outcome: Result<Bytes, Status>) {
    let last_block = match outcome {
        Ok(data) => {
            sender.push(stream, Part::Headers { block: OK_HEAD.into(), ends_stream: false });
            sender.push(stream, Part::Data { data, ends_stream: false });
            OK_TRAILERS.into()
        }
        // The status of an error is in the only header block.
        Err(status) => {
            let mut block = vec![STATUS_OK];
            for (name, value) in status.into_http::<()>().headers() {
                put_field(&mut block, name.as_str().as_bytes(), value.as_bytes());
            }
            block.into()
        }
    };
    sender.push(stream, Part::Headers { block: last_block, ends_stream: true });
}
