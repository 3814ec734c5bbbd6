//! [`Ring`]: which nodes store which keys, by consistent hashing with virtual nodes (Karger and others 1997, Dynamo
//! §4.2).
//!
//! Every node has [`TOKENS`] positions on a ring of 2^64. The ring is divided into partitions of equal length. The
//! preference list of a partition is made of the nodes in the order in which their tokens follow clockwise. The first N
//! of them are its replicas; the others stand in for replicas that do not respond.
//!
//! When the m-th node joins, its tokens take about 1/m of the partitions from all others, and nothing else moves.
//! [`Ring::moves_to`] lists what moves.

use alloc::{collections::BTreeMap, vec, vec::Vec};

use kernel::{NodeId, tables::pair_hash};

use crate::key::Partition;

/// How many positions each node has. More make the shares more even.
pub(crate) const TOKENS: u64 = 128;

/// The nodes of a cluster, and the preference list of each partition.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Ring {
    nodes: Vec<NodeId>,
    /// One list for each partition, with all nodes.
    preference_lists: Vec<Vec<NodeId>>,
}

/// A partition that gets new replicas when one ring replaces another.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Move {
    /// The partition.
    pub partition: Partition,
    /// The nodes that store it now.
    pub from: Vec<NodeId>,
    /// The nodes that store it in the next ring, and not now.
    pub to: Vec<NodeId>,
}

impl Ring {
    /// The ring of these nodes.
    #[must_use]
    pub fn new(nodes: impl IntoIterator<Item = NodeId>) -> Self {
        let mut nodes: Vec<NodeId> = nodes.into_iter().collect();
        nodes.sort_unstable();
        nodes.dedup();
        let positions =
            nodes.iter().flat_map(|node| (0..TOKENS).map(|token| (position(*node, token), *node)));
        let tokens: BTreeMap<u64, NodeId> = positions.collect();
        let preference_lists =
            Partition::all().map(|partition| walk_ring(&tokens, partition.start(), nodes.len()));
        let preference_lists: Vec<_> = preference_lists.collect();
        assert!(
            preference_lists.iter().all(|list| list.len() == nodes.len()),
            "each preference list has all nodes"
        );
        Self { preference_lists, nodes }
    }

    /// The nodes, ascending.
    #[must_use]
    pub fn nodes(&self) -> &[NodeId] {
        &self.nodes
    }

    /// All nodes in the order in which they are asked to store the partition.
    #[must_use]
    pub fn preference_list(&self, partition: Partition) -> &[NodeId] {
        self.preference_lists.get(usize::from(partition.0)).map_or(&[], Vec::as_slice)
    }

    /// The nodes that store the partition: the first `count` of its preference list.
    #[must_use]
    pub fn replicas(&self, partition: Partition, count: usize) -> &[NodeId] {
        let nodes = self.preference_list(partition);
        &nodes[..count.min(nodes.len())]
    }

    /// True if `node` is one of the first `count` nodes for the partition.
    #[must_use]
    pub fn is_replica(&self, node: NodeId, partition: Partition, count: usize) -> bool {
        self.replicas(partition, count).contains(&node)
    }

    /// What moves if `next` replaces this ring, with `count` replicas of each partition.
    #[must_use]
    pub fn moves_to(&self, next: &Self, count: usize) -> Vec<Move> {
        let new_replicas = |partition| {
            let from = self.replicas(partition, count);
            let to = next.replicas(partition, count).iter().filter(|node| !from.contains(node));
            Move { partition, from: from.to_vec(), to: to.copied().collect() }
        };
        Partition::all().map(new_replicas).filter(|movement| !movement.to.is_empty()).collect()
    }
}

/// The position of a node's token. It depends on nothing else, so all nodes compute the same ring.
fn position(node: NodeId, token: u64) -> u64 {
    let hash = pair_hash(&node.0.to_be_bytes(), &token.to_be_bytes());
    u64::try_from(hash >> 64).expect("the upper half of 128 bits fits in 64")
}

/// The first `count` different nodes clockwise from a position, on a ring with these tokens.
#[must_use]
pub fn walk_ring(tokens: &BTreeMap<u64, NodeId>, from: u64, count: usize) -> Vec<NodeId> {
    let mut found = vec![];
    for (_, node) in tokens.range(from..).chain(tokens.range(..from)) {
        if found.len() == count {
            break;
        }
        if !found.contains(node) {
            found.push(*node);
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use kernel::NodeId;

    use super::Ring;
    use crate::key::Partition;

    fn ring(nodes: u64) -> Ring {
        Ring::new((1..=nodes).map(NodeId))
    }

    #[test]
    fn each_node_stores_about_its_share() {
        for nodes in [3, 5, 10] {
            let ring = ring(nodes);
            for node in ring.nodes() {
                let stored = Partition::all()
                    .filter(|partition| ring.is_replica(*node, *partition, 3))
                    .count();
                let fair = 3 * Partition::COUNT / ring.nodes().len();
                assert!(
                    stored * 10 > fair * 6 && stored * 10 < fair * 15,
                    "{node}: {stored} of {fair}"
                );
            }
        }
    }

    #[test]
    fn the_next_node_takes_its_share_and_nothing_else_moves() {
        for nodes in 3..12 {
            let before = ring(nodes);
            let after = ring(nodes + 1);
            let moves = before.moves_to(&after, 3);
            assert!(
                moves.iter().all(|movement| movement.to == [NodeId(nodes + 1)]),
                "only the new node is new"
            );
            let taken = moves.len();
            let fair = 3 * Partition::COUNT / usize::try_from(nodes + 1).unwrap();
            assert!(taken * 10 > fair * 6 && taken * 10 < fair * 15, "{taken} of {fair}");
        }
    }

    #[test]
    fn a_ring_with_few_nodes_has_short_lists() {
        let partition = Partition(7);
        assert_eq!(ring(2).replicas(partition, 3).len(), 2);
        assert!(Ring::new([]).replicas(partition, 3).is_empty());
    }
}
