//! Requests that are compressed with gzip (RFC 1952). Responses are never compressed, which gRPC leaves to the server.
//!
//! A message consists of one or more gzip members, each of which ends with its length. The size limits apply to a
//! message both before and after decompression.

use std::{
    io::Read,
    pin::Pin,
    task::{Context, Poll, ready},
};

use bytes::{Bytes, BytesMut};
use flate2::bufread::MultiGzDecoder;
use http::HeaderMap;
use hyper::body::{Body as HttpBody, Frame, Incoming};
use tonic::{Code, Status, body::Body, metadata::MetadataValue};

use super::{
    errors::message_too_large,
    unary::{PREFIX_BYTES, message_length},
};

/// The header that names the compression of a call's messages.
pub(super) const ENCODING_HEADER: &str = "grpc-encoding";

/// The maximum size of a short message in bytes, before and after decompression.
const SHORT_BYTES_MAX: (usize, usize) = (4 << 10, 64 << 10);

/// How the messages of a call are compressed. Each message has a flag that says whether it is compressed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Encoding {
    Identity,
    Gzip,
    Unknown,
}

impl Encoding {
    pub(super) fn of(headers: &HeaderMap) -> Self {
        match headers.get(ENCODING_HEADER).map(|value| value.as_bytes()) {
            None | Some(b"identity") => Self::Identity,
            Some(b"gzip") => Self::Gzip,
            Some(_) => Self::Unknown,
        }
    }

    /// Checks the first byte of a message's prefix.
    pub(super) fn check_flag(self, flag: u8) -> Result<(), Status> {
        match (flag, self) {
            (0, _) | (1, Self::Gzip) => Ok(()),
            (1, Self::Identity) => {
                Err(Status::internal("grpc: compressed flag set with identity or empty encoding"))
            }
            (1, Self::Unknown) => {
                let mut status = Status::unimplemented("grpc: the only supported encoding is gzip");
                let accepted = MetadataValue::from_static("gzip");
                status.metadata_mut().insert("grpc-accept-encoding", accepted);
                Err(status)
            }
            _ => Err(Status::internal(format!("grpc: received unexpected payload format {flag}"))),
        }
    }

    /// A stream of requests with each message decompressed.
    pub(super) fn decompress_stream(self, body: Incoming, message_bytes_max: usize) -> Body {
        if self == Self::Identity {
            return Body::new(body);
        }
        let body = Body::new(body);
        Body::new(DecompressedStream {
            body,
            received: BytesMut::new(),
            encoding: self,
            message_bytes_max,
        })
    }
}

/// Like [`decompress`], but `None` if the message is not short.
pub(super) fn decompress_if_short(message: &[u8]) -> Option<Result<Bytes, Status>> {
    if message.len() > SHORT_BYTES_MAX.0 {
        return None;
    }
    Some(decompress(message, SHORT_BYTES_MAX.1)).filter(|result| !is_too_long(result))
}

/// True if [`decompress`] has stopped at its limit.
pub(super) fn is_too_long(result: &Result<Bytes, Status>) -> bool {
    result.as_ref().is_err_and(|status| status.code() == Code::ResourceExhausted)
}

/// The length that the last member of a message claims to have after decompression.
pub(super) fn claimed_length(message: &[u8]) -> usize {
    message.last_chunk().map_or(0, |length| u32::from_le_bytes(*length) as usize)
}

/// Decompresses a message to at most `bytes_max`. Both the input and the output include the gRPC prefix.
pub(super) fn decompress(message: &[u8], bytes_max: usize) -> Result<Bytes, Status> {
    let mut output = vec![0; PREFIX_BYTES];
    // One more byte shows that the message is too long.
    let mut decoder = MultiGzDecoder::new(&message[PREFIX_BYTES..]).take(bytes_max as u64 + 1);
    let length = decoder.read_to_end(&mut output).map_err(|_| {
        Status::internal("grpc: failed to decompress the message: it is not valid gzip")
    })?;
    if length > bytes_max {
        return Err(Status::resource_exhausted(format!(
            "grpc: received message after decompression larger than max ({bytes_max})"
        )));
    }
    let length = u32::try_from(length).expect("it is within its limit");
    output[1..PREFIX_BYTES].copy_from_slice(&length.to_be_bytes());
    output.shrink_to_fit();
    Ok(output.into())
}

struct DecompressedStream {
    body: Body,
    /// The bytes of the next messages that have arrived so far.
    received: BytesMut,
    encoding: Encoding,
    message_bytes_max: usize,
}

impl DecompressedStream {
    /// The next message, if all of it has arrived.
    fn take_message(&mut self) -> Result<Option<Bytes>, Status> {
        let Some(length) = message_length(&self.received) else {
            return Ok(None);
        };
        self.encoding.check_flag(self.received[0])?;
        if length > self.message_bytes_max {
            return Err(message_too_large(length, self.message_bytes_max));
        }
        if self.received.len() < PREFIX_BYTES + length {
            return Ok(None);
        }
        let message = self.received.split_to(PREFIX_BYTES + length).freeze();
        Ok(Some(if message[0] == 0 {
            message
        } else {
            decompress(&message, self.message_bytes_max)?
        }))
    }
}

impl HttpBody for DecompressedStream {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        loop {
            if let Some(message) = self.take_message()? {
                return Poll::Ready(Some(Ok(Frame::data(message))));
            }
            match ready!(Pin::new(&mut self.body).poll_frame(context)) {
                Some(frame) => {
                    let data = frame?.into_data().unwrap_or_default();
                    self.received.extend_from_slice(&data);
                }
                None if self.received.is_empty() => return Poll::Ready(None),
                None => {
                    self.received.clear();
                    return Poll::Ready(Some(Err(Status::internal("a message is incomplete"))));
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{Code, PREFIX_BYTES, decompress};

    /// What Python's module `gzip` writes for a file named `a` with 3,000 times `ab`.
    const MEMBER: &[u8] = b"\
        \x1f\x8b\x08\x08\x00\x00\x00\x00\x02\xff\x61\x00\xed\xc2\x31\x0d\x00\x00\x00\x02\xa0\xac\xda\x3f\x84\x21\
        \x7c\x19\xa4\x01\x00\x00\x00\x00\x00\x4e\x03\xe5\x9e\x14\x3e\x70\x17\x00\x00";

    fn decompress_members(members: &[u8], bytes_max: usize) -> Result<Vec<u8>, Code> {
        let message = decompress(&[&[1; PREFIX_BYTES], members].concat(), bytes_max);
        message.map(|message| message[PREFIX_BYTES..].to_vec()).map_err(|status| status.code())
    }

    #[test]
    fn gzip_members_are_concatenated_up_to_the_size_limit() {
        assert_eq!(decompress_members(MEMBER, 6000), Ok(b"ab".repeat(3000)));
        assert_eq!(decompress_members(&MEMBER.repeat(2), 12_000), Ok(b"ab".repeat(6000)));
        assert_eq!(decompress_members(MEMBER, 5999), Err(Code::ResourceExhausted));
        assert_eq!(decompress_members(&MEMBER.repeat(2), 11_999), Err(Code::ResourceExhausted));
    }

    #[test]
    fn a_truncated_or_damaged_gzip_member_never_decodes_to_different_data() {
        for position in 0..MEMBER.len() {
            assert_eq!(decompress_members(&MEMBER[..position], 6000), Err(Code::Internal));
            for bit in 0..8 {
                let mut damaged = MEMBER.to_vec();
                damaged[position] ^= 1 << bit;
                let data = decompress_members(&damaged, 10_000);
                assert!(data.ok().is_none_or(|data| data == b"ab".repeat(3000)), "{position}");
            }
        }
    }
}
