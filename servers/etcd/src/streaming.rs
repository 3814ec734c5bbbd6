//! Streams of gRPC messages, which tonic frames.

use std::pin::Pin;

use prost::Message;
use tokio_stream::Stream;
use tonic::{
    Status, Streaming,
    body::Body,
    codec::{Codec, EncodeBody},
};
use tonic_prost::ProstCodec;

/// The largest message in a stream of requests, in bytes: a range of keys, with some space for the other fields.
pub(crate) const REQUEST_BYTES_MAX: usize = 64 << 10;

/// A stream of responses. An error ends the stream.
pub(crate) type Responses<M> = Pin<Box<dyn Stream<Item = Result<M, Status>> + Send>>;

/// The messages of a body without compression.
pub(crate) fn decode<M: Message + Default + 'static>(body: Body, bytes_max: usize) -> Streaming<M> {
    Streaming::new_request(ProstCodec::<(), M>::default().decoder(), body, None, Some(bytes_max))
}

/// A body with these messages, and with their status in its trailers.
pub(crate) fn encode<M: Message + 'static>(responses: Responses<M>) -> Body {
    let encoder = ProstCodec::<M, ()>::default().encoder();
    Body::new(EncodeBody::new_server(encoder, responses, None, Default::default(), None))
}
