//! [`Members`]: the members of the cluster and their heartbeats, both spread by gossip (Dynamo §4.8).
//!
//! Every [`GOSSIP_EVERY`], a node increments its heartbeat and sends its cluster state and all heartbeats to one random
//! other member. A node whose heartbeat has not increased for [`SUSPECT_AFTER`] is suspected, and fallback nodes
//! replace it until its heartbeat increases again. A node whose link to this node is cut is also suspected
//! (`links.rs`). Suspicion is local to each node, and removes nobody from the ring.
//!
//! A heartbeat also summarizes the cluster state on the node's disk, so each node can tell when all members agree.

use alloc::{collections::BTreeMap, vec::Vec};
use core::time::Duration;

use kernel::{Incarnation, Instant, Membership, NodeId, PeerId, Rng};

use super::links::{Contact, Links};
use crate::{
    cluster_state::{ClusterState, MemberRow, MemberState},
    key::Key,
    layout::{Layout, Stage},
    message::{Heartbeat, Progress},
    placement::Placement,
};

/// How often a node sends gossip.
pub const GOSSIP_EVERY: Duration = Duration::from_millis(200);

/// After this time without a new heartbeat, a node is suspected.
pub const SUSPECT_AFTER: Duration = Duration::from_secs(3);

/// The newest heartbeat of a node, and when it came.
#[derive(Clone, Copy, Debug)]
struct LastHeartbeat {
    heartbeat: Heartbeat,
    received_at: Instant,
    /// True if the connection to the node broke after this heartbeat.
    is_unreachable: bool,
}

/// What this node knows about the members.
#[derive(Clone, Debug)]
pub(super) struct Members {
    me: PeerId,
    /// N: how many nodes store each key.
    replicas: usize,
    state: ClusterState,
    /// The hash of the members in `state`.
    hash: u128,
    placement: Placement,
    heartbeats: BTreeMap<NodeId, LastHeartbeat>,
    pub(super) links: Links,
    /// Removed nodes that still send messages, and when the last one came. They must be notified of their removal.
    removed_senders: BTreeMap<NodeId, Instant>,
}

impl Members {
    /// Starts with the cluster's founding members. If this node is not one of them, it joins later.
    pub(super) fn new(me: PeerId, now: Instant, membership: &Membership, replicas: usize) -> Self {
        let rows = membership.members.iter().map(|(node, member)| {
            let state = MemberState::Active;
            let member = member.clone();
            (*node, MemberRow { node: *node, version: 0, state, member })
        });
        let mut state = ClusterState { members: rows.collect(), ..ClusterState::default() };
        if membership.contains(me.node) {
            let nodes = membership.members.keys().copied().collect();
            state.layout = Layout { version: 1, nodes, stage: Stage::Stable };
        }
        let placement = Placement::new(&state.layout, [].into(), replicas);
        let mut members = Self {
            me,
            replicas,
            state,
            hash: 0,
            placement,
            heartbeats: BTreeMap::new(),
            links: Links::default(),
            removed_senders: BTreeMap::new(),
        };
        members.update(now);
        members
    }

    /// The cluster state that this node stores and gossips.
    pub(super) const fn state(&self) -> &ClusterState {
        &self.state
    }

    /// Which nodes store what.
    pub(super) const fn placement(&self) -> &Placement {
        &self.placement
    }

    /// All members, without removed ones. Some may not be in the ring yet, or not any more.
    pub(super) fn nodes(&self) -> impl Iterator<Item = NodeId> {
        self.rows().map(|row| row.node)
    }

    /// The rows of all members that were not removed.
    pub(super) fn rows(&self) -> impl Iterator<Item = &MemberRow> {
        self.state.members.values().filter(|row| row.state != MemberState::Removed)
    }

    fn others(&self) -> impl Iterator<Item = NodeId> {
        self.nodes().filter(|node| *node != self.me.node)
    }

    /// The state of a node, if it is or was a member.
    pub(super) fn state_of(&self, node: NodeId) -> Option<MemberState> {
        self.state.members.get(&node).map(|row| row.state)
    }

    /// The incarnation in the last heartbeat of a member, or 0.
    pub(super) fn incarnation_of(&self, node: NodeId) -> Incarnation {
        self.heartbeats.get(&node).map_or(Incarnation(0), |last| last.heartbeat.incarnation)
    }

    /// True if the node was removed, or has left.
    pub(super) fn is_removed(&self, node: NodeId) -> bool {
        self.state_of(node) == Some(MemberState::Removed)
    }

    /// The nodes to which the host must connect: the members, and removed nodes that must still be told of their
    /// removal.
    pub(super) fn membership(&self) -> Membership {
        let is_connected = |row: &&MemberRow| {
            row.state != MemberState::Removed || self.removed_senders.contains_key(&row.node)
        };
        let rows = self.state.members.values().filter(is_connected);
        Membership::of_voters(rows.map(|row| (row.node, row.member.clone())).collect())
    }

    /// Records a message of a removed node. True if the connections change.
    pub(super) fn hear_from_removed(&mut self, now: Instant, node: NodeId) -> bool {
        self.removed_senders.insert(node, now).is_none()
    }

    /// Forgets the removed nodes that have stopped sending messages. True if the set of connections changes.
    pub(super) fn forget_silent_removed(&mut self, now: Instant) -> bool {
        let count = self.removed_senders.len();
        self.removed_senders.retain(|_, last| now.since(*last) <= SUSPECT_AFTER);
        self.removed_senders.len() < count
    }

    /// True if only the last write wins in the bucket of this key.
    pub(super) fn is_last_write_wins(&self, key: &Key) -> bool {
        self.state.buckets.get(key.bucket()).is_some_and(|row| row.is_last_write_wins)
    }

    /// Merges cluster state from another node or from this node's tables. True if anything changed.
    pub(super) fn merge(&mut self, now: Instant, state: ClusterState) -> bool {
        let has_changed = self.state.join(state);
        if has_changed {
            self.update(now);
        }
        has_changed
    }

    fn update(&mut self, now: Instant) {
        self.hash = self.state.members_hash();
        let removed = self.state.members_in(MemberState::Removed).collect();
        self.placement = Placement::new(&self.state.layout, removed, self.replicas);
        let nodes: Vec<NodeId> = self.nodes().collect();
        self.links.update(&nodes);
        self.heartbeats.retain(|node, _| nodes.contains(node));
        for node in nodes {
            // This placeholder is older than any real heartbeat of another node. The node is not suspected while its
            // first heartbeat is awaited.
            let incarnation =
                if node == self.me.node { self.me.incarnation } else { Incarnation(0) };
            self.heartbeats.entry(node).or_insert_with(|| LastHeartbeat {
                heartbeat: Heartbeat {
                    node,
                    incarnation,
                    number: 0,
                    progress: Progress::default(),
                },
                received_at: now,
                is_unreachable: false,
            });
        }
    }

    /// Increments this node's heartbeat, and returns all heartbeats to send. They may be sent only once the state is on
    /// disk. `copied` is the number of partitions that this node has copied to their new replicas.
    pub(super) fn beat(&mut self, now: Instant, copied: usize) -> Vec<Heartbeat> {
        let progress = Progress {
            layout: self.state.layout.version,
            members: self.hash,
            copied: u32::try_from(copied).expect("there are 256 partitions"),
        };
        if let Some(own) = self.heartbeats.get_mut(&self.me.node) {
            own.heartbeat.number += 1;
            own.heartbeat.progress = progress;
            own.received_at = now;
        }
        self.heartbeats.values().map(|last| last.heartbeat).collect()
    }

    /// The other members that do not have the same members and layout on their disks as this node.
    pub(super) fn behind(&self) -> impl Iterator<Item = NodeId> {
        self.others().filter(|node| {
            let progress = self.heartbeats[node].heartbeat.progress;
            (progress.layout, progress.members) != (self.state.layout.version, self.hash)
        })
    }

    /// Returns how many partitions have been copied to their new replicas, and how many must be copied. `own` is the
    /// number that this node has copied.
    pub(super) fn copied(&self, own: usize) -> (usize, usize) {
        let copied = |node: &NodeId| {
            let progress = self.heartbeats[node].heartbeat.progress;
            let is_current = progress.layout == self.state.layout.version;
            if *node == self.me.node {
                own
            } else {
                usize::try_from(progress.copied).unwrap_or_default() * usize::from(is_current)
            }
        };
        let nodes = || self.nodes().filter(|node| self.placement.moves_of(*node) > 0);
        let done = nodes().map(|node| copied(&node)).sum();
        (done, nodes().map(|node| self.placement.moves_of(node)).sum())
    }

    /// The next step of the layout, if all members have the last one on their disks.
    pub(super) fn next_layout(&self, copied: usize) -> Option<Layout> {
        if self.behind().next().is_some() {
            return None;
        }
        let wanted: Vec<NodeId> = self.state.members_in(MemberState::Active).collect();
        let (done, needed) = self.copied(copied);
        self.state.layout.successor(&wanted, done == needed)
    }

    /// Records the heartbeats that another node sent.
    pub(super) fn hear(&mut self, now: Instant, heartbeats: &[Heartbeat]) {
        for heartbeat in heartbeats {
            let Some(last) = self.heartbeats.get_mut(&heartbeat.node) else { continue };
            let order = |heartbeat: &Heartbeat| (heartbeat.incarnation, heartbeat.number);
            if order(heartbeat) > order(&last.heartbeat) {
                *last = LastHeartbeat {
                    heartbeat: *heartbeat,
                    received_at: now,
                    is_unreachable: false,
                };
            }
        }
    }

    /// Records a message from a node. Any message counts as a sign of life, like a heartbeat.
    pub(super) fn hear_from(&mut self, now: Instant, node: NodeId) {
        if let Some(last) = self.heartbeats.get_mut(&node) {
            last.received_at = now;
            last.is_unreachable = false;
        }
    }

    /// Records that the connection to a node broke.
    pub(super) fn lose_contact(&mut self, now: Instant, node: NodeId) {
        self.links.break_off(now, node);
        if let Some(last) = self.heartbeats.get_mut(&node) {
            last.is_unreachable = true;
        }
    }

    /// True if the node is expected not to respond.
    pub(super) fn is_suspected(&self, now: Instant, node: NodeId) -> bool {
        self.is_silent(now, node) || self.links.is_cut(now, node)
    }

    /// This node's connectivity to a member.
    pub(super) fn contact(&self, now: Instant, node: NodeId) -> Contact {
        if node == self.me.node {
            return Contact::Direct;
        }
        let last = self.heartbeats.get(&node);
        last.map_or(Contact::Silent, |last| self.links.contact(now, node, last.received_at))
    }

    /// True if there is no sign of life of the node, not even a relayed one.
    pub(super) fn is_silent(&self, now: Instant, node: NodeId) -> bool {
        node != self.me.node
            && self.heartbeats.get(&node).is_none_or(|last| {
                last.is_unreachable || now.since(last.received_at) > SUSPECT_AFTER
            })
    }

    /// True if this node has no heartbeat of this incarnation of a node yet.
    pub(super) fn is_new(&self, peer: PeerId) -> bool {
        let last = self.heartbeats.get(&peer.node);
        last.is_some_and(|last| last.heartbeat.incarnation < peer.incarnation)
    }

    /// The incarnation of a node that is expected to respond. `None` until its first heartbeat has arrived.
    pub(super) fn reachable_incarnation(&self, now: Instant, node: NodeId) -> Option<Incarnation> {
        let last = self.heartbeats.get(&node)?;
        if self.is_suspected(now, node) {
            return None;
        }
        Some(last.heartbeat.incarnation).filter(|incarnation| *incarnation != Incarnation(0))
    }

    /// A random other member.
    pub(super) fn pick_other(&self, rng: &mut Rng) -> Option<NodeId> {
        rng.pick(&self.others().collect::<Vec<_>>()).copied()
    }
}
