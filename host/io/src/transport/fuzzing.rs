//! A fuzz target: the bytes of a connection between nodes: a handshake, then frames, in chunks of any size.

use kernel::{Bytes, checksum::crc32c_of};

use super::{frame::FrameReader, handshake::Handshake};

const BYTES_MAX: u32 = 100_000;
const HEAD_BYTES: usize = 8;

/// Gives frames their right checksums, because a hostile sender can compute them.
fn with_checksums(data: &[u8]) -> Vec<u8> {
    let mut stream = data.to_vec();
    let mut rest = &mut stream[..];
    while let Some((head, following)) = rest.split_at_mut_checked(HEAD_BYTES) {
        let length = u32::from_le_bytes(head[..4].try_into().expect("four bytes"));
        let Some((body, following)) = following.split_at_mut_checked(length as usize) else {
            break;
        };
        head[4..].copy_from_slice(&crc32c_of(&[&length.to_le_bytes(), body]).to_le_bytes());
        rest = following;
    }
    stream
}

/// The frames before the first malformed one, and whether there was one.
fn frames(mut data: &[u8], chunk_bytes: usize) -> (Vec<Bytes>, bool) {
    let mut reader = FrameReader::new();
    let mut frames = Vec::new();
    while !data.is_empty() {
        let space = reader.space();
        let count = chunk_bytes.min(data.len()).min(space.len());
        space[..count].copy_from_slice(&data[..count]);
        reader.read(count);
        data = &data[count..];
        loop {
            match reader.next(BYTES_MAX) {
                Ok(Some(body)) => frames.push(body),
                Ok(None) => break,
                Err(_) => return (frames, true),
            }
        }
    }
    (frames, false)
}

/// Parses the bytes as a handshake, and as frames.
///
/// # Panics
/// If the input shows a bug.
pub fn run(data: &[u8]) {
    if let Ok(Some((handshake, bytes))) = Handshake::parse(data) {
        assert_eq!(handshake.to_wire(), data[..bytes], "a handshake has one encoding");
    }
    let Some((first, data)) = data.split_first() else { return };
    let stream = with_checksums(data);
    let whole = frames(&stream, stream.len().max(1));
    let chunked = frames(&stream, usize::from(*first).max(1));
    assert_eq!(whole, chunked, "the frames do not depend on the chunks");
}
