//! [`Placement`]: which nodes store a key at the moment, and which of them make a quorum.

use alloc::{collections::BTreeSet, vec, vec::Vec};

use kernel::NodeId;

use crate::{
    key::Partition,
    layout::{Layout, Stage},
    request::Quorum,
    ring::{Move, Ring},
};

/// The rings of a [`Layout`], with N replicas of each partition.
#[derive(Clone, Debug)]
pub(crate) struct Placement {
    /// N: how many nodes store each key.
    count: usize,
    ring: Ring,
    next: Option<Ring>,
    /// True if reads use the next ring.
    is_switching: bool,
    /// Nodes that will not return. They count for no quorum.
    removed: BTreeSet<NodeId>,
    /// What moves to the next ring.
    moves: Vec<Move>,
}

impl Placement {
    pub(crate) fn new(layout: &Layout, removed: BTreeSet<NodeId>, count: usize) -> Self {
        let ring = Ring::new(layout.nodes.iter().copied());
        let next = layout.next().map(|nodes| Ring::new(nodes.iter().copied()));
        let moves = next.as_ref().map(|next| ring.moves_to(next, count)).unwrap_or_default();
        let is_switching = matches!(layout.stage, Stage::Switching { .. });
        Self { count, ring, next, is_switching, removed, moves }
    }

    /// The ring that reads use.
    pub(crate) fn ring(&self) -> &Ring {
        match &self.next {
            Some(next) if self.is_switching => next,
            _ => &self.ring,
        }
    }

    /// The ring that replaces the present one.
    pub(crate) const fn next_ring(&self) -> Option<&Ring> {
        self.next.as_ref()
    }

    /// What moves to the next ring.
    pub(crate) fn moves(&self) -> &[Move] {
        &self.moves
    }

    /// How many partitions `node` copies to their new replicas.
    pub(crate) fn moves_of(&self, node: NodeId) -> usize {
        self.moves.iter().filter(|movement| movement.from.contains(&node)).count()
    }

    /// The replicas that reads use.
    pub(crate) fn read_replicas(&self, partition: Partition) -> &[NodeId] {
        self.ring().replicas(partition, self.count)
    }

    /// All nodes that must store the partition: the replicas of both rings, without removed nodes. The replicas that
    /// reads use come first.
    pub(crate) fn replicas(&self, partition: Partition) -> Vec<NodeId> {
        let mut replicas = vec![];
        for ring in [Some(self.ring()), Some(&self.ring), self.next.as_ref()].into_iter().flatten()
        {
            self.add_new(&mut replicas, ring.replicas(partition, self.count));
        }
        replicas
    }

    fn add_new(&self, nodes: &mut Vec<NodeId>, others: &[NodeId]) {
        for node in others {
            if !nodes.contains(node) && !self.removed.contains(node) {
                nodes.push(*node);
            }
        }
    }

    /// True if `node` must store the partition.
    pub(crate) fn is_replica(&self, node: NodeId, partition: Partition) -> bool {
        self.replicas(partition).contains(&node)
    }

    /// The nodes to ask for a read or a change, replicas first and then fallback nodes, and how many of them suffice if
    /// all respond.
    pub(crate) fn candidates(&self, partition: Partition, is_read: bool) -> (usize, Vec<NodeId>) {
        let mut nodes = if is_read { vec![] } else { self.replicas(partition) };
        let count = nodes.len().max(self.count);
        for ring in [Some(self.ring()), self.next.as_ref()].into_iter().flatten() {
            self.add_new(&mut nodes, ring.preference_list(partition));
        }
        (count, nodes)
    }

    /// True if these nodes are enough for a read.
    pub(crate) fn can_read(&self, partition: Partition, nodes: &[NodeId], quorum: Quorum) -> bool {
        let replicas = self.read_replicas(partition);
        let counts = |node: &&NodeId| {
            if quorum.is_strict { replicas.contains(node) } else { self.is_member(**node) }
        };
        nodes.iter().filter(counts).count() >= usize::from(quorum.nodes)
    }

    /// True if a change may be acknowledged once these nodes have stored it.
    ///
    /// While keys move, a strict quorum needs W replicas in each ring, because other nodes may still read from the old
    /// ring, or already from the next ring. If some replicas of a ring were removed, all its remaining replicas
    /// suffice, because any R replicas then include one of them.
    pub(crate) fn can_acknowledge(
        &self,
        partition: Partition,
        nodes: &[NodeId],
        quorum: Quorum,
    ) -> bool {
        let needed = usize::from(quorum.nodes);
        if !quorum.is_strict {
            return nodes.iter().filter(|node| self.is_member(**node)).count() >= needed;
        }
        let has_enough = |ring: &Ring| {
            let replicas = ring.replicas(partition, self.count).iter();
            let living: Vec<_> = replicas.filter(|node| !self.removed.contains(node)).collect();
            let stored = living.iter().filter(|node| nodes.contains(node)).count();
            stored >= needed.min(living.len())
        };
        let replicas = self.replicas(partition);
        nodes.iter().filter(|node| replicas.contains(node)).count() >= needed
            && has_enough(&self.ring)
            && self.next.as_ref().is_none_or(has_enough)
    }

    /// True if the node is in one of the rings. Copies on other nodes do not count, because those nodes may leave at
    /// any time.
    fn is_member(&self, node: NodeId) -> bool {
        let is_in = |ring: &Ring| ring.nodes().contains(&node);
        !self.removed.contains(&node)
            && (is_in(&self.ring) || self.next.as_ref().is_some_and(is_in))
    }
}

#[cfg(test)]
mod tests {
    use alloc::{collections::BTreeSet, vec::Vec};

    use kernel::NodeId;

    use super::Placement;
    use crate::{
        key::Partition,
        layout::{Layout, Stage},
        request::Quorum,
    };

    /// All subsets of these nodes.
    fn subsets(nodes: &[NodeId]) -> Vec<Vec<NodeId>> {
        let set = |bits: u32| {
            let is_in = |(at, node): (usize, &NodeId)| (bits >> at & 1 == 1).then_some(*node);
            nodes.iter().enumerate().filter_map(is_in).collect()
        };
        (0..1 << nodes.len()).map(set).collect()
    }

    fn placements(old: &[NodeId], next: &[NodeId], removed: &BTreeSet<NodeId>) -> Vec<Placement> {
        let old = old.to_vec();
        let next = next.to_vec();
        let layout =
            |nodes: &Vec<NodeId>, stage| Layout { version: 1, nodes: nodes.clone(), stage };
        let layouts = [
            layout(&old, Stage::Stable),
            layout(&old, Stage::Copying { next: next.clone() }),
            layout(&old, Stage::Switching { next: next.clone() }),
            layout(&next, Stage::Stable),
        ];
        layouts.iter().map(|layout| Placement::new(layout, removed.clone(), 3)).collect()
    }

    /// Checks the strict-quorum guarantee for all sets of nodes: every write quorum intersects every read quorum of the
    /// same or an adjacent step. Between the second and the third step, the new replicas receive the data of the old
    /// replicas.
    #[test]
    fn strict_quorums_of_adjacent_steps_intersect() {
        let nodes: Vec<NodeId> = (1..=5).map(NodeId).collect();
        let partitions = [0, 50, 100, 200].map(Partition);
        for (next, removed) in
            [(&nodes[..], None), (&nodes[1..], None), (&nodes[1..], Some(nodes[0]))]
        {
            let removed: BTreeSet<NodeId> = removed.into_iter().collect();
            let steps = placements(&nodes[..4], next, &removed);
            let living = subsets(&nodes).into_iter();
            let sets: Vec<_> =
                living.filter(|set| set.iter().all(|node| !removed.contains(node))).collect();
            for (write, read) in
                [(0, 0), (0, 1), (1, 0), (1, 1), (1, 2), (2, 1), (2, 2), (2, 3), (3, 2)]
            {
                for partition in partitions {
                    for w in 1..=3 {
                        let [writes, reads] = [(w, write), (4 - w, read)]
                            .map(|(nodes, step)| (Quorum { nodes, is_strict: true }, &steps[step]));
                        let written = sets
                            .iter()
                            .filter(|nodes| writes.1.can_acknowledge(partition, nodes, writes.0));
                        for written in written {
                            let mut read = sets
                                .iter()
                                .filter(|nodes| reads.1.can_read(partition, nodes, reads.0));
                            let meets =
                                |read: &Vec<NodeId>| read.iter().any(|node| written.contains(node));
                            assert!(
                                read.all(meets),
                                "W {w}, step {write}: {written:?} is not read"
                            );
                        }
                    }
                }
            }
        }
    }

    #[test]
    fn a_node_outside_of_the_ring_does_not_count() {
        let nodes: Vec<NodeId> = (1..=4).map(NodeId).collect();
        let stable = &placements(&nodes[..3], &nodes, &BTreeSet::new())[0];
        let sloppy = Quorum { nodes: 2, is_strict: false };
        assert!(stable.can_acknowledge(Partition(9), &nodes[1..3], sloppy));
        assert!(!stable.can_acknowledge(Partition(9), &nodes[2..], sloppy));
    }
}
