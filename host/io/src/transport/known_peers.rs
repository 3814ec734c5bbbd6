//! [`KnownPeers`]: the disk id of each other node. It is trusted on first use and must not change afterwards.
//!
//! A node that returns with another disk has lost what it acknowledged, so it must not continue under its old id. The
//! file `peers` stores the known disks:
//!
//! ```text
//! archipel peers 1
//! peer 2 9ab3...         node and disk, 32 hexadecimal digits
//! checksum 1a2b3c4d      CRC-32C of all lines above
//! ```

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt::Write,
};

use kernel::{DiskId, Incarnation, NodeId};

use super::NodeIdentity;
use crate::identity::{check_checksum, hexadecimal, number, with_checksum};

const HEADER: &str = "archipel peers 1";

/// Part of the reason for which a node with a replaced disk is refused.
pub const ANOTHER_DISK: &str = "has another disk than before";

/// Part of the reason for which nodes are refused once most voters have a replaced disk.
pub const MAJORITY_REPLACED: &str = "most voters have another disk than before";

/// Number of remembered nodes. Unknown nodes must not be able to fill memory and disk.
const PEERS_MAX: usize = 1024;

/// What this node knows about the others.
#[derive(Debug, Default)]
pub(crate) struct KnownPeers {
    disks: BTreeMap<NodeId, DiskId>,
    /// The latest incarnation of each node that was seen since this process started.
    incarnations: BTreeMap<NodeId, Incarnation>,
    voters: BTreeSet<NodeId>,
    /// The nodes whose last handshake had another disk than the known one.
    replaced: BTreeSet<NodeId>,
}

impl KnownPeers {
    /// Parses the file `peers`, or says what is wrong with it.
    pub(crate) fn decode(text: &str) -> Result<Self, &'static str> {
        let mut lines = check_checksum(text)?.lines();
        if lines.next() != Some(HEADER) {
            return Err("it does not begin with the line \"archipel peers 1\"");
        }
        let mut disks = BTreeMap::new();
        for line in lines {
            let peer = line.strip_prefix("peer ").and_then(|rest| rest.split_once(' '));
            let (node, disk) = peer.ok_or("a line is not a peer")?;
            disks.insert(NodeId(number(node)?), DiskId(hexadecimal(disk)?));
        }
        Ok(Self { disks, ..Self::default() })
    }

    /// Encodes the file `peers`.
    pub(crate) fn encode(&self) -> String {
        let mut lines = format!("{HEADER}\n");
        for (node, disk) in &self.disks {
            writeln!(lines, "peer {node} {:032x}", disk.0)
                .expect("writing to a string does not fail");
        }
        with_checksum(lines)
    }

    /// The disk id of each node.
    pub(crate) fn into_disks(self) -> BTreeMap<NodeId, DiskId> {
        self.disks
    }

    /// Stores the disk id from a node's membership; true if it is new.
    pub(super) fn set_disk(&mut self, node: NodeId, disk: DiskId) -> bool {
        self.disks.insert(node, disk) != Some(disk)
    }

    /// Sets the voters of this node's cluster.
    pub(super) fn set_voters(&mut self, voters: &BTreeSet<NodeId>) {
        self.voters.clone_from(voters);
    }

    /// Checks that a node has its known disk. A majority with other disks is a new cluster with the same id. Unknown
    /// nodes may belong to that one, and would overwrite this node's log as its leaders.
    fn check_disk(&mut self, me: NodeId, other: &NodeIdentity) -> Result<(), String> {
        let node = other.node;
        match self.disks.get(&node) {
            Some(disk) if *disk == other.disk => {
                self.replaced.remove(&node);
                return Ok(());
            }
            Some(_) => self.replaced.extend([node]),
            None => {}
        }
        if self.voters.intersection(&self.replaced).count() > self.voters.len() / 2 {
            return Err(format!(
                "{MAJORITY_REPLACED} and form a new, empty cluster, while node {me} has the data of the earlier \
                 one. Keep its folder, stop all nodes, and follow \"Nodes have formed an empty cluster\" in `archipel \
                 docs disaster`."
            ));
        }
        if self.replaced.contains(&node) {
            return Err(format!(
                "node {node} {ANOTHER_DISK}, so it may have lost acknowledged data. If most voters still have \
                 theirs, remove it from the cluster and add it with a new id."
            ));
        }
        Ok(())
    }

    /// Checks whether `other` may communicate with `me`. Returns true if it is seen for the first time.
    ///
    /// # Errors
    /// A sentence that gives the reason.
    pub(super) fn check(
        &mut self,
        me: &NodeIdentity,
        other: &NodeIdentity,
        expected: Option<NodeId>,
    ) -> Result<bool, String> {
        let node = other.node;
        if other.cluster != me.cluster {
            return Err(format!(
                "node {node} at {} belongs to cluster {:032x}, but node {} to {:032x}. Check the addresses. \
                 Restored nodes need the same backup and bump.",
                other.address, other.cluster.0, me.node, me.cluster.0
            ));
        }
        if let Some(expected) = expected
            && expected != node
        {
            return Err(format!(
                "the node at {} is node {node}, not node {expected}. Check the addresses.",
                other.address
            ));
        }
        if node == me.node {
            return Err(format!("two nodes are running as node {node}. Stop one of them."));
        }
        self.check_disk(me.node, other)?;
        if self.incarnations.get(&node).is_some_and(|incarnation| *incarnation > other.incarnation)
        {
            return Err(format!("it is from an earlier incarnation of node {node}."));
        }
        if !self.disks.contains_key(&node) && self.disks.len() >= PEERS_MAX {
            return Err(format!(
                "node {node} is unknown, and this node already knows {PEERS_MAX} others."
            ));
        }
        self.incarnations.insert(node, other.incarnation);
        Ok(self.disks.insert(node, other.disk).is_none())
    }
}

#[cfg(test)]
mod tests {
    use kernel::{ClusterId, DiskId, Incarnation, NodeId};

    use super::{KnownPeers, MAJORITY_REPLACED, NodeIdentity, PEERS_MAX};

    fn node(number: u64) -> NodeIdentity {
        NodeIdentity {
            cluster: ClusterId(1),
            node: NodeId(number),
            disk: DiskId(u128::from(number)),
            incarnation: Incarnation(5),
            address: String::from("here:1"),
        }
    }

    #[test]
    fn a_node_is_new_only_once_even_after_a_restart() {
        let mut peers = KnownPeers::default();
        assert_eq!(peers.check(&node(1), &node(2), None), Ok(true));
        assert_eq!(peers.check(&node(1), &node(2), None), Ok(false));
        let mut peers = KnownPeers::decode(&peers.encode()).unwrap();
        assert_eq!(peers.check(&node(1), &node(2), Some(NodeId(2))), Ok(false));
    }

    #[test]
    fn a_known_node_with_another_disk_is_refused() {
        let mut peers = KnownPeers::default();
        peers.check(&node(1), &node(2), None).unwrap();
        let other = NodeIdentity { disk: DiskId(99), ..node(2) };
        assert!(peers.check(&node(1), &other, None).unwrap_err().contains("another disk"));
    }

    #[test]
    fn unknown_nodes_are_refused_while_most_voters_have_other_disks() {
        let mut peers = KnownPeers::default();
        peers.set_voters(&[1, 2, 3].map(NodeId).into());
        let mut check = |other| peers.check(&node(1), &other, None);
        let wiped = |number| NodeIdentity { disk: DiskId(99), ..node(number) };
        assert_eq!((check(node(2)), check(node(3))), (Ok(true), Ok(true)));
        assert!(!check(wiped(2)).unwrap_err().contains(MAJORITY_REPLACED));
        for other in [wiped(3), wiped(2), node(4)] {
            assert!(check(other).unwrap_err().contains(MAJORITY_REPLACED));
        }
        assert_eq!((check(node(2)), check(node(4))), (Ok(false), Ok(true)), "a disk is back");
    }

    #[test]
    fn the_number_of_remembered_nodes_is_bounded() {
        let mut peers = KnownPeers::default();
        for number in 2..2 + PEERS_MAX as u64 {
            assert_eq!(peers.check(&node(1), &node(number), None), Ok(true));
        }
        assert!(peers.check(&node(1), &node(9999), None).unwrap_err().contains("is unknown"));
        assert_eq!(peers.check(&node(1), &node(2), None), Ok(false), "a known node may return");
        assert!(peers.set_disk(NodeId(9999), DiskId(9999)), "members are always accepted");
        assert_eq!(peers.check(&node(1), &node(9999), None), Ok(false));
    }

    #[test]
    fn other_clusters_wrong_nodes_duplicates_and_old_incarnations_are_refused() {
        let mut peers = KnownPeers::default();
        let foreign = NodeIdentity { cluster: ClusterId(2), ..node(2) };
        assert!(peers.check(&node(1), &foreign, None).unwrap_err().contains("cluster"));
        let wrong = peers.check(&node(1), &node(2), Some(NodeId(3))).unwrap_err();
        assert!(wrong.contains("is node 2, not node 3"), "{wrong}");
        assert!(peers.check(&node(1), &node(1), None).unwrap_err().contains("two nodes"));
        peers.check(&node(1), &node(2), None).unwrap();
        let dead = NodeIdentity { incarnation: Incarnation(4), ..node(2) };
        assert!(peers.check(&node(1), &dead, None).unwrap_err().contains("earlier incarnation"));
    }

    #[test]
    fn a_damaged_file_is_refused() {
        let mut peers = KnownPeers::default();
        peers.set_disk(NodeId(2), DiskId(3));
        let text = peers.encode().replace("peer 2", "peer 3");
        assert!(KnownPeers::decode(&text).is_err());
    }
}
