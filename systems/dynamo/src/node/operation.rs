//! [`Operation`]: a read or a change that this node coordinates.
//!
//! ```text
//!   read     Fetch ─▶ replicas ─▶ Fetched    R of them: respond        all of them: read repair
//!   change   own row, then Store ─▶ replicas ─▶ Stored    W of them: respond
//!                                              after WIDEN_AFTER, others stand in for those that are silent
//! ```

use alloc::{
    boxed::Box,
    collections::{BTreeMap, BTreeSet},
    vec::Vec,
};
use core::time::Duration;

use kernel::{Instant, NodeId, PeerId, PersistNumber, Ticket};

use super::coordinate::PendingChange;
use crate::{
    key::Key,
    message::OperationId,
    object::Object,
    placement::Placement,
    request::{Participant, Quorum, Response},
};

/// After this time, fallback nodes are asked in place of replicas that have not responded.
pub const WIDEN_AFTER: Duration = Duration::from_millis(300);

/// The longest time that a client waits.
pub const TIMEOUT: Duration = Duration::from_secs(3);

/// Who gets the response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Requester {
    /// A client of this node.
    Client(Ticket),
    /// A node that has forwarded the request.
    Node(PeerId, OperationId),
    /// A change that waits until this node has fetched the updates in its client's context.
    Change(OperationId),
    /// A change that waits for a replica to respond, and is then forwarded to that replica.
    Forward(OperationId),
    /// A removal without a context, which waits until this node has merged the versions of a quorum.
    Removal(OperationId),
}

/// What the operation does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Purpose {
    /// Reads the object.
    Read,
    /// Stores the object on other nodes. The number identifies this node's own write of the object.
    Store(PersistNumber),
}

/// A read or a change in progress.
#[derive(Clone, Debug)]
pub(super) struct Operation {
    pub(super) requester: Requester,
    pub(super) purpose: Purpose,
    pub(super) key: Key,
    pub(super) quorum: Quorum,
    /// The nodes that were asked. For a read, each entry holds the object that the node returned.
    pub(super) asked: BTreeMap<NodeId, Option<Object>>,
    /// The nodes that had no space for the object. They are not asked again.
    pub(super) declined: BTreeSet<NodeId>,
    /// The nodes that have taken part, in this order, and when the version on each of them was changed.
    pub(super) participants: Vec<(NodeId, u64)>,
    /// The joined object of the participants, or the one to store.
    pub(super) object: Option<Object>,
    /// When something must happen next.
    pub(super) next_at: Instant,
    /// When the operation ends.
    pub(super) deadline: Instant,
    /// True once [`WIDEN_AFTER`] has passed.
    pub(super) is_late: bool,
    pub(super) has_responded: bool,
    /// The deletion of a register, as long as it may be attempted again.
    pub(super) deletion: Option<Box<PendingChange>>,
}

impl Operation {
    /// True if this node has taken part.
    pub(super) fn has_participant(&self, node: NodeId) -> bool {
        self.participants.iter().any(|(participant, _)| *participant == node)
    }

    /// True if all asked nodes have taken part.
    pub(super) fn is_complete(&self) -> bool {
        self.asked.keys().all(|node| self.has_participant(*node))
    }

    /// True if enough nodes have taken part, as the keys are placed now.
    pub(super) fn has_quorum(&self, placement: &Placement) -> bool {
        let nodes: Vec<NodeId> = self.participants.iter().map(|(node, _)| *node).collect();
        match self.purpose {
            Purpose::Read => placement.can_read(self.key.partition(), &nodes, self.quorum),
            Purpose::Store(_) => {
                placement.can_acknowledge(self.key.partition(), &nodes, self.quorum)
            }
        }
    }

    /// True if the requester gets its response now, before all asked nodes have taken part.
    pub(super) fn can_respond(&self, placement: &Placement) -> bool {
        self.has_quorum(placement) && !self.waits_for_replica(placement)
    }

    /// True if a read must keep waiting for a replica that it has asked. A fallback node usually lacks the object, so
    /// its response must not replace a replica's just because it came first. Once the operation is late, the response
    /// of one replica is enough.
    fn waits_for_replica(&self, placement: &Placement) -> bool {
        if self.purpose != Purpose::Read {
            return false;
        }
        let replicas = placement.read_replicas(self.key.partition());
        let responded = replicas.iter().filter(|node| self.has_participant(**node)).count();
        let asked = replicas.iter().filter(|node| self.asked.contains_key(node)).count();
        let wanted = match self.requester {
            _ if self.is_late => 1,
            Requester::Removal(_) => usize::from(self.quorum.nodes).max(replicas.len() / 2 + 1),
            _ => usize::from(self.quorum.nodes),
        };
        responded < wanted.min(asked)
    }

    /// Records that a node has taken part. `object` is the object that the node returned or stored.
    pub(super) fn add(&mut self, node: NodeId, object: Option<Object>) {
        if !self.asked.contains_key(&node) || self.has_participant(node) {
            return;
        }
        let changed_ms = object.as_ref().map_or(0, |object| object.changed_ms);
        self.participants.push((node, changed_ms));
        if let (Purpose::Read, Some(object)) = (self.purpose, object) {
            match &mut self.object {
                Some(joined) => joined.join(&object),
                None => self.object = Some(object.clone()),
            }
            self.asked.insert(node, Some(object));
        }
    }

    /// The response for the requester at this moment. In a last-write-wins bucket, it omits the losing writes.
    pub(super) fn response(&self, placement: &Placement, is_last_write_wins: bool) -> Response {
        let stored_ms = if self.purpose == Purpose::Read { None } else { self.object.as_ref() };
        let stored_ms = stored_ms.map(|object| object.changed_ms);
        let nodes = self.participants.iter().map(|(node, changed_ms)| Participant {
            node: *node,
            is_replica: placement.is_replica(*node, self.key.partition()),
            changed_ms: stored_ms.unwrap_or(*changed_ms),
        });
        let nodes = nodes.collect();
        if self.has_quorum(placement) {
            let mut object = self.object.clone();
            if let Some(object) = object.as_mut()
                && is_last_write_wins
            {
                object.keep_last_write();
            }
            Response::Done { object, nodes }
        } else {
            Response::TooFewNodes { needed: self.quorum.nodes, nodes }
        }
    }

    /// The nodes that have an older version than the joined one.
    pub(super) fn outdated(&self) -> Vec<NodeId> {
        let is_outdated = |node: &NodeId| {
            self.has_participant(*node) && self.asked.get(node) != Some(&self.object)
        };
        self.asked.keys().copied().filter(is_outdated).collect()
    }
}
