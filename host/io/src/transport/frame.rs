//! Frames: messages on a connection after the handshake.
//!
//! ```text
//! length u32 | checksum u32 | group u64 | payload
//! ```
//! The length covers the group and the payload. The checksum is the CRC-32C of length, group and payload. The length is
//! checked against the limit before memory is allocated.

use bytes::Bytes;
use kernel::{
    GroupId, Wire, Writer,
    checksum::{crc32c, crc32c_of},
};

/// Size of length and checksum.
pub(super) const HEAD_BYTES: usize = 8;
const GROUP_BYTES: usize = 8;

/// The group of a frame that contains a [`Hello`](bootstrap::Hello).
pub(super) const HELLO_GROUP: GroupId = GroupId(0);

/// Minimum size of the receive buffer.
const BUFFER_BYTES: usize = 64 << 10;

/// Appends a message as a frame. If it exceeds the limit, appends nothing and returns false.
pub(super) fn append(
    writer: &mut Writer,
    group: GroupId,
    message: &impl Wire,
    bytes_max: u32,
) -> bool {
    let start = writer.len();
    writer.put_u64(0);
    group.encode(writer);
    message.encode(writer);
    let length = writer.len() - start - HEAD_BYTES;
    let Some(length) = u32::try_from(length).ok().filter(|length| *length <= bytes_max) else {
        let mut bytes = std::mem::take(writer).into_vec();
        bytes.truncate(start);
        writer.put_raw(&bytes);
        return false;
    };
    let (head, body) = writer.as_mut_slice()[start..].split_at_mut(HEAD_BYTES);
    head[..4].copy_from_slice(&length.to_le_bytes());
    let checksum = crc32c_of(&[&head[..4], body]);
    head[4..].copy_from_slice(&checksum.to_le_bytes());
    true
}

/// Splits a frame's body into group and payload.
pub(crate) fn group_payload(body: Bytes) -> Option<(GroupId, Bytes)> {
    let (group, _) = body.split_first_chunk::<GROUP_BYTES>()?;
    let group = GroupId(u64::from_le_bytes(*group));
    Some((group, body.slice(GROUP_BYTES..)))
}

/// The payload of a frame's body, if it is a hello.
pub(super) fn hello_payload(body: &Bytes) -> Option<Bytes> {
    body.starts_with(&HELLO_GROUP.0.to_le_bytes()).then(|| body.slice(GROUP_BYTES..))
}

/// Splits a stream of bytes into frames.
#[derive(Debug)]
pub(super) struct FrameReader {
    buffer: Vec<u8>,
    /// Start and end of the unread bytes in `buffer`.
    start: usize,
    end: usize,
}

/// Why a stream is invalid.
pub(super) type ProtocolError = &'static str;

impl FrameReader {
    pub(super) fn new() -> Self {
        Self { buffer: vec![0; BUFFER_BYTES], start: 0, end: 0 }
    }

    /// The free part of the buffer, which is never empty.
    pub(super) fn space(&mut self) -> &mut [u8] {
        if self.start == self.end {
            self.start = 0;
            self.end = 0;
        }
        if self.end == self.buffer.len() {
            self.buffer.copy_within(self.start..self.end, 0);
            self.end -= self.start;
            self.start = 0;
        }
        &mut self.buffer[self.end..]
    }

    /// Records that `count` bytes were written to the free part.
    pub(super) fn read(&mut self, count: usize) {
        self.end += count;
        assert!(self.end <= self.buffer.len(), "not more bytes are written than there is space");
    }

    /// The unread bytes.
    pub(super) fn rest(&self) -> &[u8] {
        &self.buffer[self.start..self.end]
    }

    /// Skips bytes that do not belong to a frame.
    pub(super) fn skip(&mut self, count: usize) {
        self.start += count;
        assert!(self.start <= self.end, "not more bytes are skipped than were received");
    }

    /// The body of the next frame, if it has arrived completely.
    pub(super) fn next(&mut self, bytes_max: u32) -> Result<Option<Bytes>, ProtocolError> {
        let Some((head, _)) = self.rest().split_first_chunk::<HEAD_BYTES>() else {
            return Ok(None);
        };
        let [l0, l1, l2, l3, c0, c1, c2, c3] = *head;
        let length = u32::from_le_bytes([l0, l1, l2, l3]);
        let checksum = u32::from_le_bytes([c0, c1, c2, c3]);
        if length > bytes_max {
            return Err("a frame that exceeds the limit");
        }
        let frame_bytes = HEAD_BYTES + length as usize;
        if self.rest().len() < frame_bytes {
            self.grow_buffer(frame_bytes);
            return Ok(None);
        }
        let body = &self.rest()[HEAD_BYTES..frame_bytes];
        if crc32c_of(&[&length.to_le_bytes(), body]) != checksum {
            return Err("a frame with a wrong checksum");
        }
        let body = self.take_body(frame_bytes);
        Ok(Some(body))
    }

    /// Makes a buffer of exactly the right size for a large frame, which can then be returned without a copy.
    fn grow_buffer(&mut self, frame_bytes: usize) {
        if frame_bytes > self.buffer.len() {
            let mut buffer = vec![0; frame_bytes];
            let rest = self.end - self.start;
            buffer[..rest].copy_from_slice(&self.buffer[self.start..self.end]);
            self.buffer = buffer;
            self.start = 0;
            self.end = rest;
        }
    }

    fn take_body(&mut self, frame_bytes: usize) -> Bytes {
        if frame_bytes > BUFFER_BYTES && frame_bytes == self.buffer.len() {
            let frame = std::mem::replace(&mut self.buffer, vec![0; BUFFER_BYTES]);
            self.start = 0;
            self.end = 0;
            return Bytes::from(frame).slice(HEAD_BYTES..);
        }
        let body = Bytes::copy_from_slice(&self.rest()[HEAD_BYTES..frame_bytes]);
        self.skip(frame_bytes);
        body
    }
}

/// The checksum of a handshake.
pub(super) fn handshake_checksum(body: &[u8]) -> u32 {
    crc32c(body)
}

#[cfg(test)]
mod tests {
    use kernel::{GroupId, Incarnation, Writer};

    use super::{BUFFER_BYTES, FrameReader, append, group_payload};

    fn frames(count: u64) -> Vec<u8> {
        let mut writer = Writer::default();
        for number in 0..count {
            assert!(append(&mut writer, GroupId(7), &Incarnation(number), 1000));
        }
        writer.into_vec()
    }

    fn feed(
        reader: &mut FrameReader,
        mut bytes: &[u8],
        chunk_bytes: usize,
    ) -> Vec<(GroupId, Vec<u8>)> {
        let mut bodies = Vec::new();
        while !bytes.is_empty() {
            let space = reader.space();
            let count = chunk_bytes.min(bytes.len()).min(space.len());
            space[..count].copy_from_slice(&bytes[..count]);
            reader.read(count);
            bytes = &bytes[count..];
            while let Some(body) = reader.next(1 << 20).unwrap() {
                let (group, payload) = group_payload(body).unwrap();
                bodies.push((group, payload.to_vec()));
            }
        }
        bodies
    }

    #[test]
    fn frames_are_reassembled_however_the_stream_is_split() {
        let bytes = frames(100);
        for chunk_bytes in [1, 2, 7, 8, 9, 100, 5000] {
            let bodies = feed(&mut FrameReader::new(), &bytes, chunk_bytes);
            assert_eq!(bodies.len(), 100);
            assert_eq!(bodies[99], (GroupId(7), 99u64.to_le_bytes().to_vec()));
        }
    }

    #[test]
    fn a_large_frame_between_small_ones_is_read() {
        struct Large;
        impl kernel::Wire for Large {
            fn encode(&self, writer: &mut Writer) {
                writer.put_raw(&vec![5; 3 * BUFFER_BYTES]);
            }
            fn decode(_: &mut kernel::Reader) -> Result<Self, kernel::DecodeError> {
                Ok(Self)
            }
        }
        let mut writer = Writer::default();
        append(&mut writer, GroupId(1), &Incarnation(1), 1 << 20);
        append(&mut writer, GroupId(1), &Large, 1 << 20);
        append(&mut writer, GroupId(1), &Incarnation(2), 1 << 20);
        let bodies = feed(&mut FrameReader::new(), &writer.into_vec(), 10_000);
        let lengths: Vec<usize> = bodies.iter().map(|(_, payload)| payload.len()).collect();
        assert_eq!(lengths, [8, 3 * BUFFER_BYTES, 8]);
    }

    #[test]
    fn a_message_over_the_limit_is_not_appended() {
        let mut writer = Writer::default();
        assert!(append(&mut writer, GroupId(1), &Incarnation(1), 16));
        let before = writer.len();
        assert!(!append(&mut writer, GroupId(1), &Incarnation(1), 15));
        assert_eq!(writer.len(), before);
    }

    #[test]
    fn every_flipped_bit_is_detected() {
        let bytes = frames(1);
        for bit in 0..bytes.len() * 8 {
            let mut damaged = bytes.clone();
            damaged[bit / 8] ^= 1 << (bit % 8);
            let mut reader = FrameReader::new();
            reader.space()[..damaged.len()].copy_from_slice(&damaged);
            reader.read(damaged.len());
            assert!(!matches!(reader.next(1000), Ok(Some(_))), "bit {bit}");
        }
    }

    #[test]
    fn random_bytes_do_not_crash_the_reader() {
        let mut rng = kernel::Rng::new(7);
        for _ in 0..20_000 {
            let mut bytes = frames(rng.below(4));
            for _ in 0..rng.below(4) {
                let offset = usize::try_from(rng.below(bytes.len() as u64 + 1)).unwrap();
                bytes.insert(offset, rng.next().to_le_bytes()[0]);
            }
            let mut reader = FrameReader::new();
            reader.space()[..bytes.len()].copy_from_slice(&bytes);
            reader.read(bytes.len());
            let mut count = 0;
            while let Ok(Some(body)) = reader.next(1 << 20) {
                count += 1;
                let payload = group_payload(body).map(|(_, payload)| payload.len());
                assert_eq!(
                    payload,
                    Some(8),
                    "a frame with a correct checksum is one that was sent"
                );
            }
            assert!(count <= 3 && reader.space().len() < 2 << 20);
        }
    }

    #[test]
    fn a_length_over_the_limit_allocates_no_memory() {
        let mut reader = FrameReader::new();
        reader.space()[..8].copy_from_slice(&[255; 8]);
        reader.read(8);
        assert_eq!(reader.next(1 << 24), Err("a frame that exceeds the limit"));
        assert_eq!(reader.space().len(), BUFFER_BYTES - 8);
    }
}
