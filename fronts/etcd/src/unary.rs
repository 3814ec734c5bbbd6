//! Unary gRPC calls, which are most of them. Tonic's own implementation is made for streams: it allocates buffers for
//! both directions of each call.
//!
//! ```text
//! body:  0 u8, not compressed | length u32, big-endian | message        after a response: trailers with the status
//! ```

use std::{
    pin::Pin,
    sync::Arc,
    task::{Context, Poll},
};

use bytes::{Buf, BufMut, Bytes, BytesMut};
use http::{HeaderMap, HeaderValue, Response, header::CONTENT_TYPE};
use http_body_util::BodyExt;
use hyper::body::{Body as HttpBody, Frame, Incoming, SizeHint};
use prost::Message;
use tokio::{
    sync::{OwnedSemaphorePermit, Semaphore},
    time::timeout,
};
use tonic::{Status, body::Body};

use super::{MESSAGE_BYTES_MAX, errors};
use front::{Front, body::MemoryPermit, response::with_permit};

pub(super) const PREFIX_BYTES: usize = 5;

/// Messages up to this size need no memory permit, in bytes. A connection may have thousands in flight.
const SMALL_BYTES_MAX: usize = 1 << 10;

/// The whole body of a call, with its share of the memory for all requests.
pub(super) type RequestBody = (Bytes, Option<OwnedSemaphorePermit>);

/// Responds to a call that changes nothing, like [`respond`]. If there is no memory for the response, the call is
/// refused, and the client can repeat it.
pub(super) async fn respond_to_read<Req, Resp, Fut>(
    front: &Front,
    (bytes, _permit): RequestBody,
    handle: impl FnOnce(tonic::Request<Req>) -> Fut,
) -> Result<Bytes, Status>
where
    Req: Message + Default,
    Resp: Message,
    Fut: Future<Output = Result<tonic::Response<Resp>, Status>>,
{
    let response = handle(tonic::Request::new(decode_message(bytes)?)).await?.into_inner();
    // A response above the whole limit is sent alone, since etcd's protocol has no paging.
    let length = response.encoded_len().min(front.limits.responses_bytes_max as usize);
    Ok(encode_message(&response, reserve_memory(length, &front.response_memory)?))
}

/// Responds to a call with the result of `handle`. A write has been executed by then, so its response needs no memory
/// permit.
pub(super) async fn respond<Req, Resp, Fut>(
    (bytes, permit): RequestBody,
    handle: impl FnOnce(tonic::Request<Req>) -> Fut,
) -> Result<Bytes, Status>
where
    Req: Message + Default,
    Resp: Message,
    Fut: Future<Output = Result<tonic::Response<Resp>, Status>>,
{
    let response = handle(tonic::Request::new(decode_message(bytes)?)).await?;
    Ok(encode_message(response.get_ref(), permit))
}

/// False for the content types of other requests over HTTP/2.
pub(super) fn is_grpc(content_type: &[u8]) -> bool {
    content_type.starts_with(b"application/grpc")
}

fn decode_message<M: Message + Default>(mut bytes: Bytes) -> Result<M, Status> {
    if message_length(&bytes).is_none_or(|length| bytes.len() < PREFIX_BYTES + length) {
        return Err(Status::internal("one message was expected, and it is incomplete"));
    }
    bytes.advance(PREFIX_BYTES);
    M::decode(bytes).map_err(|error| Status::internal(error.to_string()))
}

/// Checks a body that has already arrived, and takes its share of the memory for all requests.
pub(super) fn admit_body(front: &Front, bytes: Bytes) -> Result<RequestBody, Status> {
    check_prefix(&bytes)?;
    let permit = reserve_memory(bytes.len(), &front.request_memory)?;
    Ok((bytes, permit))
}

/// Receives the whole body of a unary call, with its share of the memory for all requests. A client that is too slow
/// gets an error.
pub(super) async fn receive_body(front: &Front, body: Incoming) -> Result<RequestBody, Status> {
    let mut permit = MemoryPermit::new(Arc::clone(&front.request_memory), SMALL_BYTES_MAX);
    let collected = timeout(front.limits.client_timeout, collect(body, &mut permit)).await;
    let bytes = collected
        .map_err(|_| Status::deadline_exceeded("the message did not arrive in time"))??;
    Ok((bytes, permit.into_permit()))
}

/// Reserves memory for a message of this length. Small ones need none.
fn reserve_memory(
    length: usize,
    room: &Arc<Semaphore>,
) -> Result<Option<OwnedSemaphorePermit>, Status> {
    let mut permit = MemoryPermit::new(Arc::clone(room), SMALL_BYTES_MAX);
    if permit.grow(length) { Ok(permit.into_permit()) } else { Err(errors::too_many_requests()) }
}

/// Receives the whole body. Mostly it is one chunk, which is not copied.
async fn collect(mut body: Incoming, permit: &mut MemoryPermit) -> Result<Bytes, Status> {
    let (mut first, mut all) = (Bytes::new(), BytesMut::new());
    while let Some(frame) = body.frame().await {
        let frame = frame.map_err(|error| Status::cancelled(error.to_string()))?;
        let Ok(chunk) = frame.into_data() else {
            continue;
        };
        if !permit.grow(first.len().max(all.len()) + chunk.len()) {
            return Err(errors::too_many_requests());
        }
        if first.is_empty() {
            check_prefix(&chunk)?;
            first = chunk;
            continue;
        }
        if all.is_empty() {
            all.extend_from_slice(&first);
        }
        all.extend_from_slice(&chunk);
        check_prefix(&all)?;
    }
    Ok(if all.is_empty() { first } else { all.freeze() })
}

/// Refuses a message that is too long before all of it has arrived.
fn check_prefix(bytes: &[u8]) -> Result<(), Status> {
    let Some(length) = message_length(bytes) else {
        return Ok(());
    };
    if bytes[0] != 0 {
        return Err(Status::unimplemented("compressed messages are not supported"));
    }
    if length > MESSAGE_BYTES_MAX {
        return Err(errors::message_too_large(length, MESSAGE_BYTES_MAX));
    }
    if bytes.len() > PREFIX_BYTES + length {
        return Err(Status::internal("one message was expected, and there is more"));
    }
    Ok(())
}

/// The length of the message, according to its prefix.
fn message_length(bytes: &[u8]) -> Option<usize> {
    let [_, length @ ..] = bytes.first_chunk::<PREFIX_BYTES>()?;
    Some(usize::try_from(u32::from_be_bytes(*length)).expect("a length fits the memory"))
}

/// Encodes a message with its prefix. `permit` is held until the client has received it.
fn encode_message(message: &impl Message, permit: Option<OwnedSemaphorePermit>) -> Bytes {
    let length = message.encoded_len();
    let mut bytes = BytesMut::with_capacity(PREFIX_BYTES + length);
    put_prefix(&mut bytes, length);
    message.encode(&mut bytes).expect("the buffer has the encoded length");
    let bytes = bytes.freeze();
    match permit {
        Some(permit) => with_permit(bytes, permit),
        None => bytes,
    }
}

/// The outcome of a call as a response for hyper.
pub(super) fn into_response(outcome: Result<Bytes, Status>) -> Response<Body> {
    outcome.map_or_else(Status::into_http, |message| {
        grpc_response(Body::new(ResponseBody::Message(message)))
    })
}

/// Writes the prefix of a message of this length.
pub(super) fn put_prefix(bytes: &mut BytesMut, length: usize) {
    bytes.put_u8(0);
    bytes.put_u32(u32::try_from(length).expect("a response is below 4 GiB"));
}

/// A gRPC response with this body.
pub(super) fn grpc_response(body: Body) -> Response<Body> {
    let mut response = Response::new(body);
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static("application/grpc"));
    response
}

/// The part of a response that is not sent yet.
enum ResponseBody {
    Message(Bytes),
    Trailers,
    End,
}

impl HttpBody for ResponseBody {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        _: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        let (frame, next) = match std::mem::replace(&mut *self, Self::End) {
            Self::Message(message) => (Frame::data(message), Self::Trailers),
            Self::Trailers => {
                let mut trailers = HeaderMap::with_capacity(1);
                trailers.insert("grpc-status", HeaderValue::from_static("0"));
                (Frame::trailers(trailers), Self::End)
            }
            Self::End => return Poll::Ready(None),
        };
        *self = next;
        Poll::Ready(Some(Ok(frame)))
    }

    fn is_end_stream(&self) -> bool {
        matches!(self, Self::End)
    }

    /// Only a lower bound: hyper would add a `content-length` header for an exact length.
    fn size_hint(&self) -> SizeHint {
        let mut hint = SizeHint::new();
        if let Self::Message(message) = self {
            hint.set_lower(message.len() as u64);
        }
        hint
    }
}
