//! The frames of HTTP/2 (RFC 9113, sections 4 and 6).
//!
//! ```text
//! length u24 | kind u8 | flags u8 | stream u32 | payload          numbers are big-endian
//! ```

use bytes::{Buf, BufMut, Bytes, BytesMut};

pub(super) const HEAD_BYTES: usize = 9;

/// The longest payload that every peer accepts, in bytes.
pub(super) const PAYLOAD_BYTES_MAX: usize = 16 << 10;

/// The flow-control window with which connections and streams begin, and the largest one, in bytes.
pub(super) const INITIAL_WINDOW: i64 = 65_535;
pub(super) const WINDOW_MAX: i64 = (1 << 31) - 1;

pub(super) const DATA: u8 = 0;
pub(super) const HEADERS: u8 = 1;
pub(super) const RST_STREAM: u8 = 3;
pub(super) const SETTINGS: u8 = 4;
#[cfg(test)]
pub(super) const PING: u8 = 6;
pub(super) const GOAWAY: u8 = 7;
pub(super) const WINDOW_UPDATE: u8 = 8;
pub(super) const CONTINUATION: u8 = 9;

pub(super) const END_STREAM: u8 = 0x1;
pub(super) const ACK: u8 = 0x1;
pub(super) const END_HEADERS: u8 = 0x4;
const PADDED: u8 = 0x8;
const PRIORITY: u8 = 0x20;

/// A violation of the protocol, after which the connection is closed. Its number is the code of section 7.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ConnectionError {
    Protocol = 1,
    FlowControl = 3,
    FrameSize = 6,
    Compression = 9,
    EnhanceYourCalm = 11,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Frame {
    pub(super) kind: u8,
    pub(super) flags: u8,
    pub(super) stream: u32,
    pub(super) payload: Bytes,
}

impl Frame {
    /// The length of the payload of the first frame in `bytes`, once its head has arrived.
    pub(super) fn payload_length(bytes: &[u8]) -> Option<usize> {
        let head = bytes.first_chunk::<HEAD_BYTES>()?;
        Some(u32::from_be_bytes([0, head[0], head[1], head[2]]) as usize)
    }

    /// Removes the first frame from `bytes`, if all of it has arrived.
    pub(super) fn take(bytes: &mut BytesMut) -> Option<Self> {
        let length =
            Self::payload_length(bytes).filter(|length| bytes.len() >= HEAD_BYTES + length)?;
        bytes.advance(3);
        let kind = bytes.get_u8();
        let flags = bytes.get_u8();
        let stream = bytes.get_u32() & u32::MAX >> 1;
        Some(Self { kind, flags, stream, payload: bytes.split_to(length).freeze() })
    }

    pub(super) const fn has(&self, flag: u8) -> bool {
        self.flags & flag != 0
    }

    /// The data or the part of a header block, without padding and priority.
    pub(super) fn content(&self) -> Result<Bytes, ConnectionError> {
        let padding =
            if self.has(PADDED) { self.payload.first().map_or(0, |length| *length) } else { 0 };
        let has_priority = self.kind == HEADERS && self.has(PRIORITY);
        let start = usize::from(self.has(PADDED)) + 5 * usize::from(has_priority);
        let end = self.payload.len().checked_sub(usize::from(padding)).filter(|end| *end >= start);
        Ok(self.payload.slice(start..end.ok_or(ConnectionError::Protocol)?))
    }

    /// The number that is the payload of `WINDOW_UPDATE`.
    pub(super) fn increment(&self) -> Result<i64, ConnectionError> {
        let bytes = self.payload[..].try_into().map_err(|_| ConnectionError::FrameSize)?;
        let increment = i64::from(u32::from_be_bytes(bytes)) & WINDOW_MAX;
        if increment == 0 { Err(ConnectionError::Protocol) } else { Ok(increment) }
    }

    pub(super) fn put_into(&self, bytes: &mut BytesMut) {
        put_frame(bytes, self.kind, self.flags, self.stream, &self.payload);
    }
}

pub(super) fn put_frame(bytes: &mut BytesMut, kind: u8, flags: u8, stream: u32, payload: &[u8]) {
    bytes.reserve(HEAD_BYTES + payload.len());
    bytes.put_uint(payload.len() as u64, 3);
    bytes.put_slice(&[kind, flags]);
    bytes.put_u32(stream);
    bytes.put_slice(payload);
}

/// Appends a header block, in as many frames as it needs.
pub(super) fn put_headers(bytes: &mut BytesMut, stream: u32, mut block: &[u8], ends_stream: bool) {
    let mut kind = HEADERS;
    let mut flags = if ends_stream { END_STREAM } else { 0 };
    while block.len() > PAYLOAD_BYTES_MAX {
        put_frame(bytes, kind, flags, stream, &block[..PAYLOAD_BYTES_MAX]);
        kind = CONTINUATION;
        flags = 0;
        block = &block[PAYLOAD_BYTES_MAX..];
    }
    put_frame(bytes, kind, flags | END_HEADERS, stream, block);
}

/// Flow-control credit: the bytes of data that a peer may send again on the connection. Credit is granted in batches,
/// to save frames.
#[derive(Debug, Default)]
pub(super) struct Credit(usize);

impl Credit {
    pub(super) const fn add(&mut self, bytes: usize) {
        self.0 += bytes;
    }

    /// Appends a `WINDOW_UPDATE` if enough credit has accumulated.
    pub(super) fn grant(&mut self, to_peer: &mut BytesMut) {
        if self.0 >= PAYLOAD_BYTES_MAX {
            let bytes =
                u32::try_from(std::mem::take(&mut self.0)).expect("credit is granted often");
            put_frame(to_peer, WINDOW_UPDATE, 0, 0, &bytes.to_be_bytes());
        }
    }
}
