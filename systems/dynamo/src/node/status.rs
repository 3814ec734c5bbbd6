//! [`Status`]: a node's view of the cluster, for people and metrics.

use alloc::{string::String, vec::Vec};

use bytes::Bytes;
use kernel::{FormatVersion, NodeId, PeerId};

use super::{Contact, Dynamo};
use crate::{cluster_state::MemberState, layout::Stage, notes::Note, ring::Ring};

/// The status of a node at one moment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Status {
    /// The node.
    pub me: PeerId,
    /// False after a start, until the node has read its tables and another member has sent gossip. Requests wait
    /// until then, because the node may have been removed while it was away.
    pub is_ready: bool,
    /// N: how many nodes store each key.
    pub replicas: usize,
    /// The latest format that all members read.
    pub format: FormatVersion,
    /// The members. Some may not be in the ring yet, or not any more.
    pub members: Vec<MemberStatus>,
    /// Which nodes store what, and are read from.
    pub ring: Ring,
    /// The keys that move because nodes join, leave or are replaced.
    pub movement: Option<Movement>,
    /// The members that do not have this node's members and layout on their disks yet. A change of the ring and the
    /// removal of tombstones wait for them. If one will never return, it must be removed.
    pub waits_for: Vec<NodeId>,
    /// True if this node has left the cluster or was removed, and the others know it: its process can end.
    pub has_left: bool,
    /// True if this node is no longer a member, whether or not the other nodes have confirmed that.
    pub is_removed: bool,
    /// True if this node was started from an old copy of its disk. It serves nobody, and must be replaced.
    pub is_old_copy: bool,
    /// The buckets in which only the last write is kept.
    pub last_write_wins: Vec<Bytes>,
    /// Reads and changes in progress.
    pub operations: usize,
    /// The number of partitions in which this node holds hinted objects for an unreachable replica.
    pub kept_partitions: usize,
    /// This node's repair counters.
    pub repairs: RepairCounts,
}

/// Counts the repair work that a node has done since it started.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RepairCounts {
    /// Replicas that had an old version during a read, and were sent the new one.
    pub read_repairs: u64,
    /// Objects that this node stored for others, and whose receipt the reachable replicas have confirmed.
    pub handed_off_objects: u64,
    /// Objects whose receipt new replicas have confirmed while the ring changed.
    pub copied_objects: u64,
    /// Rounds of anti-entropy in which this node compared another node's hashes with its own.
    pub comparisons: u64,
    /// Partitions that differed in these rounds.
    pub differing_partitions: u64,
    /// Objects that anti-entropy has sent to other nodes.
    pub anti_entropy_objects: u64,
}

/// The progress of a ring change.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Movement {
    /// The nodes of the ring before the change.
    pub before: Ring,
    /// The nodes of the ring after the change. [`Ring::moves_to`] lists what moves.
    pub after: Ring,
    /// The names of the nodes that are only in the ring after the change.
    pub joining: Vec<String>,
    /// The names of the nodes that are only in the ring before the change. They may already have been removed from the
    /// members.
    pub leaving: Vec<String>,
    /// How many partition copies the new replicas have received, out of `needed`. Every old replica of a partition
    /// sends a copy, so that data stored on only one old replica is not missed.
    pub copied: usize,
    /// How many copies the new replicas need before reads use them.
    pub needed: usize,
    /// True if the new replicas have everything, and reads use them.
    pub is_switching: bool,
}

/// A member as this node sees it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MemberStatus {
    /// The node.
    pub node: NodeId,
    /// Its name.
    pub name: String,
    /// Its address for other nodes.
    pub peer_address: String,
    /// Its address for clients.
    pub client_address: String,
    /// True if this node suspects that the member will not respond.
    pub is_suspected: bool,
    /// Whether the member responds to this node, and if not, which signs of life it shows.
    pub contact: Contact,
    /// True if it has reported that it runs on an old copy of its disk.
    pub is_old_copy: bool,
    /// The member's checkpoint as stored by this node. A disk with a lower checkpoint is recognized as an old copy.
    pub checkpoint: u64,
    /// Whether it is, or will be, part of the ring.
    pub state: MemberState,
}

impl Dynamo {
    pub(super) fn build_status(&self) -> Status {
        let now = self.last_input_at;
        let members = self.members.rows().map(|row| MemberStatus {
            node: row.node,
            name: row.member.name.clone(),
            peer_address: row.member.peer_address.clone(),
            client_address: row.member.client_address.clone(),
            is_suspected: self.members.is_suspected(now, row.node),
            contact: self.members.contact(now, row.node),
            is_old_copy: self.checkpoints.old_copies.contains(&row.node),
            checkpoint: self.notebook.durable.get(Note::Checkpoint(row.node)),
            state: row.state,
        });
        let buckets = self.members.state().buckets.iter();
        let last_write_wins = buckets.filter(|(_, row)| row.is_last_write_wins);
        Status {
            me: self.me,
            is_ready: self.is_serving(),
            replicas: self.replicas,
            format: self.common_format(),
            members: members.collect(),
            ring: self.members.placement().ring().clone(),
            movement: self.movement(),
            waits_for: self.members.behind().collect(),
            has_left: self.has_left,
            is_removed: self.members.is_removed(self.me.node),
            is_old_copy: self.checkpoints.is_old_copy,
            last_write_wins: last_write_wins.map(|(bucket, _)| bucket.clone()).collect(),
            operations: self.operations.len(),
            kept_partitions: self.handed_off.len(),
            repairs: self.repairs,
        }
    }

    fn movement(&self) -> Option<Movement> {
        let layout = &self.members.state().layout;
        let after = self.members.placement().next_ring()?.clone();
        let (copied, needed) = self.members.copied(self.copied.len());
        let is_switching = matches!(layout.stage, Stage::Switching { .. });
        let copied = if is_switching { needed } else { copied };
        let before = Ring::new(layout.nodes.iter().copied());
        let only_in = |ring: &Ring, other: &Ring| {
            let nodes = ring.nodes().iter().filter(|node| !other.nodes().contains(node));
            nodes.map(|node| self.name_of(*node)).collect()
        };
        let joining = only_in(&after, &before);
        let leaving = only_in(&before, &after);
        Some(Movement { before, after, joining, leaving, copied, needed, is_switching })
    }
}
