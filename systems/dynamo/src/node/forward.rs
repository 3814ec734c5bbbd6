//! Chooses the coordinator of a change, and forwards the change to it.
//!
//! ```text
//!   this node is a replica with room on its disk ─────────▶ it makes the change
//!   a near replica has just responded ────────────────────▶ Forward ─▶ Reply, or Declined: choose again
//!   none has ─▶ Fetch, to find one that responds ─▶ Forward, or this node makes the change in their place
//! ```
//! A forwarded change that gets no response cannot be retried at another node, because it might be applied twice. So a
//! change is forwarded only to a replica that has just responded.

use alloc::vec::Vec;
use core::time::Duration;

use kernel::{Effects, Instant, NodeId};

use super::{
    Dynamo,
    coordinate::PendingChange,
    operation::{Purpose, Requester, TIMEOUT},
    send,
};
use crate::{
    message::{Message, OperationId},
    request::{Quorum, Request},
};

/// A replica is near if its latency is within this margin of the fastest replica. A key's changes go to the first near
/// replica in ring order, so that they usually have a single order.
const NEAR: Duration = Duration::from_millis(10);

impl Dynamo {
    /// Coordinates a client's change on this node, or forwards it.
    pub(super) fn route_change(
        &mut self,
        now: Instant,
        change: PendingChange,
        effects: &mut Effects<Message>,
    ) {
        let candidates = self.coordinators(now, &change);
        if candidates.is_empty() {
            self.start_change(now, change, effects);
            return;
        }
        let links = &self.members.links;
        let receiver =
            self.near(now, &candidates).find(|node| links.has_just_responded(now, *node));
        // While changes are flowing, a slow or cut link is detected within a fraction of a second.
        for node in &candidates {
            self.ping(now, *node, effects);
        }
        if let Some(receiver) = receiver {
            self.forward(now, change, receiver, effects);
            return;
        }
        let waiting = self.next_operation();
        let key = change.key.clone();
        self.changes.insert(waiting, change);
        let quorum = Quorum { nodes: 1, is_strict: true };
        let id = self.start_operation(now, Requester::Forward(waiting), Purpose::Read, key, quorum);
        for node in candidates {
            self.ask_node(id, node, effects);
        }
    }

    /// Forwards a change once a replica has responded, or coordinates it on this node if no replica has responded.
    pub(super) fn continue_forward(
        &mut self,
        now: Instant,
        id: OperationId,
        effects: &mut Effects<Message>,
    ) {
        let Some(change) = self.changes.remove(&id) else { return };
        let mut candidates = self.coordinators(now, &change);
        candidates.retain(|node| self.members.links.has_just_responded(now, *node));
        let receiver = self.near(now, &candidates).next();
        match receiver {
            Some(receiver) => self.forward(now, change, receiver, effects),
            None => self.start_change(now, change, effects),
        }
    }

    /// The other replicas that could coordinate the change, in ring order. Empty if this node should coordinate it.
    fn coordinators(&self, now: Instant, change: &PendingChange) -> Vec<NodeId> {
        let replicas = self.members.placement().read_replicas(change.key.partition());
        if replicas.contains(&self.me.node) && self.has_space_for(change) {
            return Vec::new();
        }
        let is_usable = |node: &NodeId| {
            self.can_store(now, *node) && self.members.reachable_incarnation(now, *node).is_some()
        };
        let (able, unable): (Vec<_>, Vec<_>) = replicas
            .iter()
            .copied()
            .filter(is_usable)
            .partition(|node| self.reaches_quorum(now, *node, change));
        // Prefer this node to replicas that cannot reach a quorum: the links between the replicas may be cut while this
        // node reaches all of them.
        let is_able =
            || self.has_space_for(change) && self.reaches_quorum(now, self.me.node, change);
        if !able.is_empty() || is_able() { able } else { unable }
    }

    /// True if `coordinator` is expected to store the change on enough nodes.
    fn reaches_quorum(&self, now: Instant, coordinator: NodeId, change: &PendingChange) -> bool {
        let health = self.members.links.health(coordinator);
        let is_usable = |node: &NodeId| {
            if coordinator == self.me.node {
                return self.can_store(now, *node);
            }
            health.is_none_or(|health| !health.unusable.contains(node))
        };
        let nodes: Vec<NodeId> = self.members.nodes().filter(is_usable).collect();
        self.members.placement().can_acknowledge(change.key.partition(), &nodes, change.quorum)
    }

    /// The nodes among `nodes` that count as near.
    fn near(&self, now: Instant, nodes: &[NodeId]) -> impl Iterator<Item = NodeId> {
        let distance = move |node: &NodeId| self.members.links.distance(now, *node);
        let limit = nodes.iter().map(distance).min().unwrap_or_default().saturating_add(NEAR);
        nodes.iter().copied().filter(move |node| distance(node) <= limit)
    }

    fn forward(
        &mut self,
        now: Instant,
        pending: PendingChange,
        to: NodeId,
        effects: &mut Effects<Message>,
    ) {
        let Requester::Client(ticket) = pending.requester else {
            panic!("only the changes of clients are forwarded")
        };
        let receiver = self.members.reachable_incarnation(now, to).expect("it was chosen for that");
        let PendingChange { key, change, seen, quorum, wall_ms, .. } = pending.clone();
        let id = self.next_operation();
        let request = Request::Change { key, change, seen, quorum };
        self.forwarded.insert(id, (ticket, pending));
        self.timers.insert((now.after(TIMEOUT), id));
        send(effects, to, Message::Forward(id, request, wall_ms, receiver));
    }

    /// A node with a full disk has declined to apply or store a change, so another node is asked at once.
    pub(super) fn take_declined(
        &mut self,
        now: Instant,
        id: OperationId,
        from: NodeId,
        effects: &mut Effects<Message>,
    ) {
        self.members.links.mark_full(from);
        if let Some((_, change)) = self.forwarded.remove(&id) {
            self.route_change(now, change, effects);
        } else {
            self.replace_node(now, id, from, effects);
        }
    }
}
