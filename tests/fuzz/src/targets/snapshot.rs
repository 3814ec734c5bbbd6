//! Chunks of a snapshot from a faulty node. Their checksums are right.

use kernel::{Bytes, Generation, Incarnation, NodeId, PeerId, checksum::crc32c_of};
use replica::{ReceiverEffect, SnapshotMessage, SnapshotReceiver};

use crate::check_codec;

const STREAM: u64 = 1;

/// The message with `body` as chunk `sequence`, and the right checksum.
fn chunk(sequence: u64, body: &[u8]) -> SnapshotMessage {
    let parts = [&STREAM.to_le_bytes()[..], &sequence.to_le_bytes(), body];
    let body = Bytes::copy_from_slice(body);
    SnapshotMessage::Chunk { stream: STREAM, sequence, checksum: crc32c_of(&parts), body }
}

pub(super) fn run(data: &[u8]) {
    let _: Option<SnapshotMessage> = check_codec(data);
    let from = PeerId { node: NodeId(2), incarnation: Incarnation(1) };
    let mut receiver = SnapshotReceiver::new(Generation(0));
    let mut effects = Vec::new();
    // The first byte is the length of the first chunk.
    let Some((first_len, data)) = data.split_first() else { return };
    let (first_chunk, second_chunk) = data.split_at(usize::from(*first_len).min(data.len()));
    receiver.handle(from, &chunk(0, first_chunk), &mut effects);
    receiver.handle(from, &chunk(1, second_chunk), &mut effects);
    let mut keys = effects.iter().flat_map(|effect| match effect {
        ReceiverEffect::Store { pairs } => &pairs[..],
        _ => &[],
    });
    assert!(keys.by_ref().map(|(key, _)| key).is_sorted_by(|a, b| a < b), "keys ascend");
}
