//! [`PendingResponse`]: a response on its way to a client. Each change is encoded once for all clients, and large ones
//! are not copied.

use std::{
    collections::VecDeque,
    pin::Pin,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    task::{Context, Poll, ready},
};

use bytes::{Bytes, BytesMut};
use etcd_messages::{
    etcdserverpb::WatchResponse,
    mvccpb::{self, event::EventType},
};
use http::HeaderMap;
use hyper::body::{Body as HttpBody, Frame};
use kv_service::{Change, Permit, WatchHub};
use prost::Message;
use tokio::sync::{Notify, mpsc};
use tokio_stream::Stream;
use tonic::Status;

use crate::{
    convert::key_value,
    unary::{PREFIX_BYTES, put_prefix},
};

/// About how many bytes are collected before they are sent.
const BUFFER_BYTES: usize = 32 << 10;

/// Changes up to this size in bytes are copied into one contiguous buffer.
const COPIED_BYTES_MAX: usize = 4 << 10;

/// A response without its events, together with the changes from which the events are built.
#[derive(Debug, Default)]
pub(super) struct PendingResponse {
    pub(super) response: WatchResponse,
    pub(super) changes: Vec<Arc<Change>>,
    /// Events include the previous pair.
    pub(super) with_previous: bool,
    /// The response's memory permit, if the changes were read for this client alone.
    pub(super) permit: Option<Permit>,
}

/// A change as an etcd event, with the previous pair if that is wanted.
fn event_message(change: &Change, with_previous: bool) -> mvccpb::Event {
    let kind = if change.is_deletion { EventType::Delete } else { EventType::Put };
    let prev_kv = if with_previous { change.previous.clone().map(key_value) } else { None };
    mvccpb::Event { r#type: kind.into(), kv: Some(key_value(change.item.clone())), prev_kv }
}

/// The event as bytes of a `WatchResponse`. They are encoded once for all watches.
pub(super) fn encoded(change: &Change, with_previous: bool) -> &Bytes {
    change.encoded[usize::from(with_previous)].get_or_init(|| {
        let events = vec![event_message(change, with_previous)];
        Bytes::from(WatchResponse { events, ..WatchResponse::default() }.encode_to_vec())
    })
}

/// The responses to a client, in order. An error ends the stream.
pub(super) type ResponseReceiver = mpsc::Receiver<Result<PendingResponse, Status>>;

/// Backpressure: tells the stream whether the client has read all that was sent and can take more.
#[derive(Debug, Default)]
pub(super) struct Demand {
    can_take_more: AtomicBool,
    changed: Notify,
}

impl Demand {
    pub(super) fn reset(&self) {
        self.can_take_more.store(false, Ordering::Relaxed);
    }

    fn signal(&self) {
        if !self.can_take_more.swap(true, Ordering::Relaxed) {
            self.changed.notify_one();
        }
    }

    /// Waits until the client can take more.
    pub(super) async fn wait(&self) {
        while !self.can_take_more.load(Ordering::Relaxed) {
            self.changed.notified().await;
        }
    }
}

/// The responses as the body of a gRPC response. HTTP/2 polls it when the client has read nearly all that was sent.
pub(super) struct GrpcBody {
    responses: ResponseReceiver,
    demand: Arc<Demand>,
    chunks: VecDeque<Bytes>,
    permit_in_use: Option<Permit>,
    end: Option<HeaderMap>,
    is_finished: bool,
}

impl GrpcBody {
    pub(super) fn of(responses: ResponseReceiver, demand: Arc<Demand>) -> Self {
        Self {
            responses,
            demand,
            chunks: VecDeque::new(),
            permit_in_use: None,
            end: None,
            is_finished: false,
        }
    }

    /// Encodes the waiting responses, up to about [`BUFFER_BYTES`].
    fn fill_chunks(&mut self, context: &mut Context<'_>) {
        let mut buffer = BytesMut::new();
        while buffer.len() < BUFFER_BYTES && self.chunks.is_empty() && self.end.is_none() {
            match self.responses.poll_recv(context) {
                Poll::Ready(Some(Ok(response))) => self.write(response, &mut buffer),
                Poll::Ready(Some(Err(status))) => self.end = Some(trailers(&status)),
                Poll::Ready(None) => self.end = Some(trailers(&Status::ok(""))),
                Poll::Pending => break,
            }
        }
        if !buffer.is_empty() {
            self.chunks.push_back(buffer.freeze());
        }
    }

    fn write(&mut self, response: PendingResponse, buffer: &mut BytesMut) {
        let events = response.changes.iter().map(|change| encoded(change, response.with_previous));
        let length =
            response.response.encoded_len() + events.clone().map(Bytes::len).sum::<usize>();
        buffer.reserve(PREFIX_BYTES + length.min(BUFFER_BYTES));
        put_prefix(buffer, length);
        response.response.encode(buffer).expect("the buffer grows");
        for event in events {
            if event.len() <= COPIED_BYTES_MAX {
                buffer.extend_from_slice(event);
            } else {
                self.chunks.extend([buffer.split().freeze(), event.clone()]);
            }
        }
        self.permit_in_use = response.permit;
    }
}

impl HttpBody for GrpcBody {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        if self.chunks.is_empty() {
            self.permit_in_use = None;
            self.fill_chunks(context);
        }
        if let Some(chunk) = self.chunks.pop_front() {
            return Poll::Ready(Some(Ok(Frame::data(chunk))));
        }
        if let Some(end) = self.end.take()
            && !self.is_finished
        {
            self.is_finished = true;
            return Poll::Ready(Some(Ok(Frame::trailers(end))));
        }
        if self.is_finished {
            return Poll::Ready(None);
        }
        self.demand.signal();
        Poll::Pending
    }
}

fn trailers(status: &Status) -> HeaderMap {
    let mut trailers = HeaderMap::new();
    if let Err(status) = status.add_header(&mut trailers) {
        tracing::warn!("The trailers of a watch stream cannot be sent: {status}.");
    }
    trailers
}

type PermitFuture = Pin<Box<dyn Future<Output = Option<Permit>> + Send>>;

/// The responses as messages, for the JSON gateway. Large ones are copied, so they wait for memory.
pub(super) struct MessageStream {
    responses: ResponseReceiver,
    demand: Arc<Demand>,
    hub: Arc<WatchHub>,
    next: Option<(WatchResponse, PermitFuture)>,
    permit_in_use: Option<Permit>,
}

impl MessageStream {
    pub(super) fn of(responses: ResponseReceiver, demand: Arc<Demand>, hub: Arc<WatchHub>) -> Self {
        Self { responses, demand, hub, next: None, permit_in_use: None }
    }

    /// A message, and the future of its memory permit.
    fn prepare(&self, response: PendingResponse) -> (WatchResponse, PermitFuture) {
        let events = response
            .changes
            .iter()
            .map(|change| event_message(change, response.with_previous))
            .collect();
        let message = WatchResponse { events, ..response.response };
        let hub = Arc::clone(&self.hub);
        let bytes = message.encoded_len();
        // Base64 takes four bytes for three, and the JSON is copied once more into its line.
        (message, Box::pin(async move { hub.reserve_response(3 * bytes).await }))
    }
}

impl Stream for MessageStream {
    type Item = Result<WatchResponse, Status>;

    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        self.permit_in_use = None;
        if self.next.is_none() {
            self.next = match self.responses.poll_recv(context) {
                Poll::Ready(Some(Ok(response))) => Some(self.prepare(response)),
                Poll::Ready(Some(Err(status))) => return Poll::Ready(Some(Err(status))),
                Poll::Ready(None) => return Poll::Ready(None),
                Poll::Pending => {
                    self.demand.signal();
                    return Poll::Pending;
                }
            };
        }
        let (_, permit) = self.next.as_mut().expect("it was set above");
        self.permit_in_use = ready!(permit.as_mut().poll(context));
        Poll::Ready(self.next.take().map(|(message, _)| Ok(message)))
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use etcd_messages::{etcdserverpb::WatchResponse, mvccpb};
    use http_body_util::BodyExt;
    use prost::Message;
    use tokio::sync::mpsc;
    use tonic::Status;

    use super::{Change, GrpcBody, PREFIX_BYTES, PendingResponse, event_message};

    #[tokio::test]
    async fn the_chunks_of_a_response_are_one_encoded_message() {
        let values = [vec![b'x'; 10], vec![b'y'; 100_000], vec![], vec![b'z'; 5_000]];
        let changes = values.map(|value| {
            let key = "key".into();
            let value = value.into();
            let lease = kv::LeaseId(0);
            let item =
                kv::Item { key, value, create_revision: 1, mod_revision: 1, version: 1, lease };
            Arc::new(Change {
                is_deletion: false,
                item,
                previous: None,
                permit: None,
                encoded: Default::default(),
            })
        });
        let events: Vec<mvccpb::Event> =
            changes.iter().map(|change| event_message(change, true)).collect();
        let response = WatchResponse { watch_id: 7, ..WatchResponse::default() };
        let (sender, responses) = mpsc::channel(4);
        let pending = PendingResponse {
            response: response.clone(),
            changes: changes.into(),
            with_previous: true,
            permit: None,
        };
        sender.send(Ok(pending)).await.unwrap();
        sender.send(Err(Status::aborted("enough"))).await.unwrap();
        let body = GrpcBody::of(responses, Arc::default()).collect().await.unwrap();
        assert_eq!(body.trailers().unwrap()["grpc-message"], "enough");
        let bytes = body.to_bytes();
        let whole = WatchResponse { events, ..response };
        assert_eq!(
            bytes[1..PREFIX_BYTES],
            u32::try_from(whole.encoded_len()).unwrap().to_be_bytes()
        );
        assert_eq!(bytes[PREFIX_BYTES..], whole.encode_to_vec());
    }
}
