//! [`Transfers`]: sends a long message in parts. A key that has grown by merging can be larger than any frame.
//!
//! ```text
//!   Part   the bytes from an offset ─▶  NextPart   the offset that the receiver needs now
//!   Part   the last bytes ──────────▶   the receiver handles the whole message
//! ```
//! Only one part of a message is in flight at a time, so other messages can pass between the parts. If a part is lost,
//! the whole message is lost, as any message may be.

use alloc::{collections::BTreeMap, vec::Vec};
use core::time::Duration;

use bytes::Bytes;
use kernel::{Effect, Effects, Instant, NodeId, PeerId, Wire};

use super::{Dynamo, send};
use crate::{
    message::{Message, OperationId, Part},
    value::FORMAT_10,
};

/// A longer message is sent in parts of this many bytes.
const PART_BYTES: usize = 2 << 20;

/// While this many bytes wait to be sent, further long messages are dropped.
const WAITING_BYTES_MAX: usize = 256 << 20;

/// Both nodes abandon a transfer after this time. Twice this time is still within the message lifetime, on which the
/// removal of tombstones relies.
const TRANSFER_TIMEOUT: Duration = Duration::from_secs(10);

/// The long messages that this node is sending and receiving.
#[derive(Clone, Debug, Default)]
pub(super) struct Transfers {
    outgoing: BTreeMap<OperationId, Outgoing>,
    /// When the first part arrived, and the bytes so far.
    incoming: BTreeMap<(PeerId, OperationId), (Instant, Vec<u8>)>,
}

#[derive(Clone, Debug)]
struct Outgoing {
    to: NodeId,
    began_at: Instant,
    message: Bytes,
    sent_bytes: usize,
    /// True if the message is a repair, for which nobody waits.
    is_repair: bool,
}

impl Outgoing {
    fn next_part(&mut self, id: OperationId) -> Message {
        let start = self.sent_bytes;
        let end = self.message.len().min(self.sent_bytes + PART_BYTES);
        self.sent_bytes = end;
        let bytes = self.message.slice(start..end);
        let is_last = end == self.message.len();
        Message::Part(id, Part { offset: start as u64, is_last, bytes })
    }
}

impl Transfers {
    /// Frees the memory of transfers that have taken too long.
    pub(super) fn expire(&mut self, now: Instant) {
        self.outgoing.retain(|_, transfer| now.since(transfer.began_at) < TRANSFER_TIMEOUT);
        self.incoming.retain(|_, (began_at, _)| now.since(*began_at) < TRANSFER_TIMEOUT);
    }

    /// Backpressure: anti-entropy would otherwise send an object again in each round until its first copy has arrived.
    fn has_room(&self, to: NodeId, is_repair: bool) -> bool {
        let waiting_bytes: usize =
            self.outgoing.values().map(|transfer| transfer.message.len()).sum();
        let is_repairing =
            self.outgoing.values().any(|transfer| transfer.to == to && transfer.is_repair);
        waiting_bytes < WAITING_BYTES_MAX && !(is_repair && is_repairing)
    }
}

impl Dynamo {
    /// Replaces each long message among the effects from `start` on by its first part.
    pub(super) fn split_long_messages(
        &mut self,
        now: Instant,
        start: usize,
        effects: &mut Effects<Message>,
    ) {
        if self.common_format() < FORMAT_10 {
            return;
        }
        let is_dropped = |effect: &mut Effect<Message>| {
            let Effect::Send { to, message, .. } = effect else { return false };
            let Some(bytes) = bytes_if_long(message) else { return false };
            let is_repair =
                matches!(message, Message::Store(id, _) if *id == OperationId::default());
            if !self.transfers.has_room(*to, is_repair) {
                return true;
            }
            let id = self.next_operation();
            let mut outgoing =
                Outgoing { to: *to, began_at: now, message: bytes, sent_bytes: 0, is_repair };
            *message = outgoing.next_part(id);
            self.transfers.outgoing.insert(id, outgoing);
            false
        };
        effects.extract_if(start.., is_dropped).for_each(drop);
    }

    /// Sends the part for which the receiver has asked.
    pub(super) fn send_next_part(
        &mut self,
        now: Instant,
        id: OperationId,
        offset: u64,
        effects: &mut Effects<Message>,
    ) {
        self.transfers.expire(now);
        let outgoing = self.transfers.outgoing.get_mut(&id);
        let Some(outgoing) = outgoing.filter(|transfer| transfer.sent_bytes as u64 == offset)
        else {
            return;
        };
        send(effects, outgoing.to, outgoing.next_part(id));
        if outgoing.sent_bytes == outgoing.message.len() {
            self.transfers.outgoing.remove(&id);
        }
    }

    /// Adds a part to its message, and handles the message if it is complete.
    pub(super) fn take_message_part(
        &mut self,
        now: Instant,
        from: PeerId,
        id: OperationId,
        part: &Part,
        effects: &mut Effects<Message>,
    ) {
        self.transfers.expire(now);
        let (_, received) = self.transfers.incoming.entry((from, id)).or_insert((now, Vec::new()));
        if received.len() as u64 != part.offset {
            return;
        }
        received.extend_from_slice(&part.bytes);
        if !part.is_last {
            send(effects, from.node, Message::NextPart(id, received.len() as u64));
            return;
        }
        let (_, received) = self.transfers.incoming.remove(&(from, id)).expect("it was there");
        match Message::from_bytes(received.into()) {
            Ok(Message::Part(..)) | Err(_) => {}
            Ok(message) => self.handle_message(now, from, message, effects),
        }
    }
}

/// The encoded message, if it is longer than a part. Only some kinds of messages can be that long.
fn bytes_if_long(message: &Message) -> Option<Bytes> {
    let may_be_long = matches!(
        message,
        Message::Store(..)
            | Message::Fetched(..)
            | Message::Reply(..)
            | Message::Scanned(..)
            | Message::Keys(..)
            | Message::Want(..)
    );
    may_be_long.then(|| message.to_bytes()).filter(|bytes| bytes.len() > PART_BYTES)
}
