//! Receives a snapshot into a new generation of the tables, which is not used before it is complete.

use alloc::{collections::BTreeMap, vec::Vec};

use bytes::Bytes;
use kernel::{
    Generation, Incarnation, Lineage, NodeId, PeerId, SnapshotMeta, Wire, lineage::LINEAGE,
    tables::pair_hash,
};

use super::{Chunk, SnapshotMessage, WINDOW, message::chunk_checksum};

/// An action that the receiver requests from the host. Actions must be executed in order, so that a reply is sent only
/// after the ones before it are done.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ReceiverEffect {
    /// Create an empty generation of the tables. An earlier generation that was not finished can be deleted.
    Begin {
        /// The number of the generation.
        generation: Generation,
    },
    /// Add these pairs to the current generation. They need not be durable yet.
    Store {
        /// Pairs with their full keys, ascending, after all earlier ones.
        pairs: Vec<(Bytes, Bytes)>,
    },
    /// The snapshot is complete and its digest matches. Make the generation durable with this metadata, then pass
    /// [`Input::SnapshotReady`](kernel::Input::SnapshotReady) to the node.
    Finish {
        /// What the snapshot contains.
        meta: SnapshotMeta,
        /// The number of the generation.
        generation: Generation,
        /// The lineage among the pairs.
        lineage: Lineage,
    },
    /// Send a message, which may be lost.
    Reply {
        /// The receiver.
        to: NodeId,
        /// The message.
        message: SnapshotMessage,
    },
}

/// Receives snapshots, one at a time. A new stream replaces the current one.
#[derive(Debug)]
pub struct SnapshotReceiver {
    /// The number of the next generation.
    next_generation: Generation,
    /// The latest stream of each replica.
    latest_streams: BTreeMap<NodeId, (Incarnation, u64)>,
    current: Option<Stream>,
}

/// The current stream.
#[derive(Debug)]
struct Stream {
    from: PeerId,
    number: u64,
    meta: SnapshotMeta,
    generation: Generation,
    /// The next chunk to be stored.
    next: u64,
    /// Chunks that have arrived too early.
    out_of_order: BTreeMap<u64, Chunk>,
    last_key: Option<Bytes>,
    digest: u128,
    lineage: Lineage,
    is_finished: bool,
}

impl SnapshotReceiver {
    /// A receiver. `current` is the generation of the tables in use.
    #[must_use]
    pub const fn new(current: Generation) -> Self {
        Self {
            next_generation: Generation(current.0 + 1),
            latest_streams: BTreeMap::new(),
            current: None,
        }
    }

    /// Handles a message of a sender.
    pub fn handle(
        &mut self,
        from: PeerId,
        message: &SnapshotMessage,
        effects: &mut Vec<ReceiverEffect>,
    ) {
        let SnapshotMessage::Chunk { stream, sequence, checksum, body } = message else {
            return;
        };
        if chunk_checksum(*stream, *sequence, body) != *checksum {
            return self.refuse(from, *stream, effects);
        }
        let Ok(chunk) = Chunk::from_bytes(body.clone()) else {
            return self.refuse(from, *stream, effects);
        };
        if *sequence == 0 && self.is_new(from, *stream) {
            let Some(meta) = chunk.meta.clone() else {
                return self.refuse(from, *stream, effects);
            };
            self.start_stream(from, *stream, meta, effects);
        }
        self.store_chunk(from, *stream, *sequence, chunk, effects);
    }

    /// True while a snapshot is being received.
    #[must_use]
    pub fn is_receiving(&self) -> bool {
        self.current.as_ref().is_some_and(|stream| !stream.is_finished)
    }

    /// False for an old stream, whose first chunk may arrive again late.
    fn is_new(&self, from: PeerId, stream: u64) -> bool {
        self.latest_streams
            .get(&from.node)
            .is_none_or(|latest| *latest < (from.incarnation, stream))
    }

    fn start_stream(
        &mut self,
        from: PeerId,
        number: u64,
        meta: SnapshotMeta,
        effects: &mut Vec<ReceiverEffect>,
    ) {
        let before = self.latest_streams.insert(from.node, (from.incarnation, number));
        assert!(before < Some((from.incarnation, number)), "a stream begins only once");
        let generation = self.next_generation;
        self.next_generation = Generation(generation.0 + 1);
        self.current = Some(Stream {
            from,
            number,
            meta,
            generation,
            next: 0,
            out_of_order: BTreeMap::new(),
            last_key: None,
            digest: 0,
            lineage: Lineage::default(),
            is_finished: false,
        });
        effects.push(ReceiverEffect::Begin { generation });
    }

    fn store_chunk(
        &mut self,
        from: PeerId,
        number: u64,
        sequence: u64,
        chunk: Chunk,
        effects: &mut Vec<ReceiverEffect>,
    ) {
        let Some(stream) = self.current.as_mut().filter(|stream| stream.matches(from, number))
        else {
            return self.refuse(from, number, effects);
        };
        if sequence >= stream.next + WINDOW {
            return self.refuse(from, number, effects);
        }
        if sequence >= stream.next {
            stream.out_of_order.insert(sequence, chunk);
        }
        while let Some(chunk) = stream.out_of_order.remove(&stream.next) {
            if !stream.store(chunk, effects) {
                return self.refuse(from, number, effects);
            }
        }
        let message = SnapshotMessage::Accepted { stream: number, next: stream.next };
        effects.push(ReceiverEffect::Reply { to: from.node, message });
    }

    /// Refuses a stream, and drops it if it is the current one and not complete.
    fn refuse(&mut self, from: PeerId, number: u64, effects: &mut Vec<ReceiverEffect>) {
        if self.current.as_ref().is_some_and(|one| one.matches(from, number) && !one.is_finished) {
            self.current = None;
        }
        let message = SnapshotMessage::Refused { stream: number };
        effects.push(ReceiverEffect::Reply { to: from.node, message });
    }
}

impl Stream {
    fn matches(&self, from: PeerId, number: u64) -> bool {
        self.from == from && self.number == number
    }

    /// Stores the next chunk. Returns false if the chunk is invalid or the digest does not match.
    fn store(&mut self, chunk: Chunk, effects: &mut Vec<ReceiverEffect>) -> bool {
        if self.is_finished || chunk.meta.is_some() != (self.next == 0) {
            return false;
        }
        for (key, value) in &chunk.pairs {
            if key.is_empty() || self.last_key.as_ref().is_some_and(|last| last >= key) {
                return false;
            }
            if key[0] == LINEAGE.0 && self.lineage.push_row(value.clone()).is_err() {
                return false;
            }
            self.last_key = Some(key.clone());
            self.digest = self.digest.wrapping_add(pair_hash(key, value));
        }
        if chunk.last && self.digest != self.meta.digest {
            return false;
        }
        self.next += 1;
        self.is_finished = chunk.last;
        if !chunk.pairs.is_empty() {
            effects.push(ReceiverEffect::Store { pairs: chunk.pairs });
        }
        if chunk.last {
            let meta = self.meta.clone();
            let lineage = core::mem::take(&mut self.lineage);
            effects.push(ReceiverEffect::Finish { meta, generation: self.generation, lineage });
        }
        true
    }
}
