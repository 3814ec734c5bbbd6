//! Detects that a node was started from an old copy of its disk. Such a node has forgotten changes that it has
//! acknowledged, and may have values whose tombstones all members have removed since.
//!
//! Each node has a checkpoint, a number that it increases after it starts and while its data changes. Gossip spreads
//! the checkpoint once it is durable, and all members store it. So after a crash a node's checkpoint is never lower
//! than the value that other members have stored for it, but after a start from an old copy it is.
//!
//! ```text
//!   a node that has started                 another member
//!   Gossip with only its own heartbeat ─▶
//!   holds back all other messages      ◀─   Gossip, with the checkpoint that it has of the node
//!   not higher than its own: sends them
//!   higher: stops serving, OldCopy     ─▶   suspects it, and shows why
//! ```
//! The node compares its checkpoint with every member individually, because two old copies would confirm each other.
//! `purge.rs` removes a tombstone only after all members have stored checkpoints that were raised after the value was
//! deleted.

use alloc::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    vec::Vec,
};
use core::{mem, time::Duration};

use kernel::{Effect, Effects, FormatVersion, Instant, NodeId, PersistNumber, Refusal};

use super::{Dynamo, send};
use crate::{cluster_state::ClusterState, message::Message, notes::Note};

/// How often a node raises its checkpoint while its data changes.
const CHECKPOINT_EVERY: Duration = Duration::from_secs(2);

/// The checkpoint increment of a node that has compared its checkpoint with all members; any other node increments
/// by 1. So an old copy that reaches only other old copies cannot catch up with the checkpoint that the remaining
/// members have stored.
const FULL_STEP: u64 = 1 << 24;

/// How long a message is held back, and how many messages are held per receiver. Messages beyond these limits are
/// dropped, as the network may do anyway.
const HELD_FOR: Duration = Duration::from_secs(1);
const HELD_MAX: usize = 1_000;

/// The first format with [`Message::OldCopy`].
const OLD_COPY_SINCE: FormatVersion = FormatVersion(10);

/// The state of this node's checkpoint comparisons since it started.
#[derive(Clone, Debug, Default)]
pub(super) struct Checkpoints {
    /// The nodes that have sent gossip, and the checkpoint of this node that they have stored.
    stored_by: BTreeMap<NodeId, u64>,
    /// Messages for other nodes, each with its time and the write that it waits for.
    held: BTreeMap<NodeId, VecDeque<(Instant, Message, PersistNumber)>>,
    /// When the checkpoint was last raised, and how many changes the log had by then.
    raised: Option<(Instant, u64)>,
    /// The checkpoint that all members must store before tombstones are removed.
    awaited: u64,
    /// True if this node runs on an old copy.
    pub(super) is_old_copy: bool,
    /// True if the operator allows the node to serve even from an old copy.
    accepts_old_copy: bool,
    /// The other members that have reported that they run on an old copy.
    pub(super) old_copies: BTreeSet<NodeId>,
}

impl Dynamo {
    /// Lets the node serve even if its disk is an old copy. Keys that were deleted since the copy may then return.
    pub const fn accept_old_copy(&mut self) {
        self.checkpoints.accepts_old_copy = true;
    }

    /// Compares this node's checkpoint with the value in another node's gossip. False if this node runs on an old copy.
    pub(super) fn compare_checkpoint(
        &mut self,
        from: NodeId,
        state: &ClusterState,
        effects: &mut Effects<Message>,
    ) -> bool {
        let own = Note::Checkpoint(self.me.node);
        let stored = state.notes.get(own);
        if stored > self.notebook.durable.get(own) && !self.checkpoints.accepts_old_copy {
            self.checkpoints.is_old_copy = true;
            self.checkpoints.held.clear();
            for (_, ticket, ..) in mem::take(&mut self.waiting_requests) {
                effects.push(Effect::Refused { ticket, refusal: Refusal::Stopping });
            }
        }
        if self.checkpoints.is_old_copy {
            if state.notes.format_of(from).1 >= OLD_COPY_SINCE {
                send(effects, from, Message::OldCopy);
            }
            return false;
        }
        let known = self.checkpoints.stored_by.entry(from).or_default();
        *known = stored.max(*known);
        self.checkpoints.old_copies.remove(&from);
        for (_, message, after) in self.checkpoints.held.remove(&from).unwrap_or_default() {
            effects.push(Effect::Send { to: from, message, after });
        }
        true
    }

    /// Removes the messages that must be delayed or dropped from the effects, starting at index `start`.
    pub(super) fn hold_back(&mut self, now: Instant, start: usize, effects: &mut Effects<Message>) {
        let Checkpoints { stored_by, held, is_old_copy, .. } = &mut self.checkpoints;
        let must_wait = |effect: &mut Effect<Message>| match effect {
            Effect::Send { message: Message::OldCopy, .. } => false,
            Effect::Send { message: Message::Gossip(..), .. } => *is_old_copy,
            Effect::Send { to, .. } => *is_old_copy || !stored_by.contains_key(to),
            _ => false,
        };
        for effect in effects.extract_if(start.., must_wait) {
            let Effect::Send { to, message, after } = effect else { continue };
            let queue = held.entry(to).or_default();
            if !*is_old_copy && queue.len() < HELD_MAX {
                queue.push_back((now, message, after));
            }
        }
    }

    /// Raises the checkpoint if that is due, and drops messages that were held back for too long.
    pub(super) fn run_checkpoints(&mut self, now: Instant) {
        self.checkpoints.held.retain(|_, queue| {
            queue.retain(|(since, ..)| now.since(*since) < HELD_FOR);
            !queue.is_empty()
        });
        let is_due = self.checkpoints.raised.is_none_or(|(at, changes)| {
            now.since(at) >= CHECKPOINT_EVERY && changes != self.log.changes()
        });
        if is_due && self.is_serving() {
            self.checkpoints.raised = Some((now, self.log.changes()));
            self.raise_checkpoint();
        }
    }

    fn raise_checkpoint(&mut self) -> u64 {
        let own = Note::Checkpoint(self.me.node);
        let last = self.notebook.latest.get(own);
        let next_full = (last / FULL_STEP + 1) * FULL_STEP;
        let is_full = self.is_stored_by_all(0);
        let next = if is_full { next_full } else { (last + 1).min(next_full - 1) };
        self.notebook.latest.raise(own, next);
        next
    }

    /// Raises the checkpoint, and asks all members to store it. Returns `None` if some members have not sent gossip
    /// yet.
    pub(super) fn announce_checkpoint(&mut self) -> Option<u64> {
        self.is_stored_by_all(0).then(|| {
            self.checkpoints.awaited = self.raise_checkpoint();
            self.checkpoints.awaited
        })
    }

    /// True if all other members have sent gossip with at least this checkpoint of this node.
    pub(super) fn is_stored_by_all(&self, checkpoint: u64) -> bool {
        self.members_without(checkpoint).next().is_none()
    }

    fn members_without(&self, checkpoint: u64) -> impl Iterator<Item = NodeId> {
        let lacks = move |node: &NodeId| {
            self.checkpoints.stored_by.get(node).is_none_or(|stored| *stored < checkpoint)
        };
        self.members.nodes().filter(|node| *node != self.me.node).filter(lacks)
    }

    /// The members whose gossip this node needs. Once the node is in contact with the cluster, suspected members are
    /// left out.
    pub(super) fn members_to_ask(&self, now: Instant) -> Vec<NodeId> {
        let may_respond =
            |node: &NodeId| !self.has_contact || !self.members.is_suspected(now, *node);
        self.members_without(self.checkpoints.awaited).filter(may_respond).collect()
    }
}
