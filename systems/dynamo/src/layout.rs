//! [`Layout`]: the nodes of the ring, and the steps by which it changes while clients keep working.
//!
//! ```text
//!   stage       reads use       a strict change needs W replicas
//!   Stable      the ring        of the ring
//!   Copying     the ring        of the ring and of the next one      old replicas copy what they have to the new ones
//!   Switching   the next ring   of the ring and of the next one
//!   Stable      the next ring   of the next ring                     old replicas hand off what they still have
//! ```
//! The next step is taken only when all members have stored the previous step on disk. So two nodes are never more than
//! one step apart, and a write stored by a strict quorum in one step is visible to a strict quorum in the same or the
//! next step. Garage changes its layout in a similar way.
//!
//! No leader orders the steps. Any node may take the next step, because every node would take the same step: it depends
//! only on the layout and the members, which are equal on all nodes at that moment.

use alloc::vec::Vec;

use kernel::{DecodeError, NodeId, Reader, Wire, Writer};

/// The nodes of the current ring and of the next ring.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Layout {
    /// The number of steps so far. The layout with the highest version wins. 0 if the node has not received any layout
    /// yet.
    pub version: u64,
    /// The nodes of the ring, ascending.
    pub nodes: Vec<NodeId>,
    /// The progress of the transition to the next ring.
    pub stage: Stage,
}

/// The stage of the transition from the current ring to the next ring.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Stage {
    /// There is no next ring.
    #[default]
    Stable,
    /// The current replicas copy their data to the replicas of the next ring.
    Copying {
        /// The nodes of the next ring, ascending.
        next: Vec<NodeId>,
    },
    /// Reads use the next ring.
    Switching {
        /// The nodes of the next ring, ascending.
        next: Vec<NodeId>,
    },
}

impl Layout {
    /// The nodes of the next ring, if there is one.
    #[must_use]
    pub const fn next(&self) -> Option<&Vec<NodeId>> {
        match &self.stage {
            Stage::Stable => None,
            Stage::Copying { next } | Stage::Switching { next } => Some(next),
        }
    }

    /// The next step towards a ring of the nodes in `wanted`, or `None` if the layout must stay as it is for now.
    /// `is_copied` is true if all replicas have copied their data.
    ///
    /// As long as reads use the old ring, the next ring can still change, for example if the new node dies or another
    /// node joins.
    pub(crate) fn successor(&self, wanted: &[NodeId], is_copied: bool) -> Option<Self> {
        let wanted = wanted.to_vec();
        let (nodes, stage) = match &self.stage {
            _ if wanted.is_empty() || self.version == 0 => return None,
            Stage::Stable if wanted == self.nodes => return None,
            Stage::Switching { next } => (next.clone(), Stage::Stable),
            Stage::Copying { next } if *next == wanted && is_copied => {
                (self.nodes.clone(), Stage::Switching { next: wanted })
            }
            Stage::Copying { next } if *next == wanted => return None,
            Stage::Copying { .. } if wanted == self.nodes => (wanted, Stage::Stable),
            Stage::Copying { .. } | Stage::Stable => {
                (self.nodes.clone(), Stage::Copying { next: wanted })
            }
        };
        assert!(
            nodes == self.nodes || matches!(self.stage, Stage::Switching { .. }),
            "the next ring replaces the present one only after reads have switched to it"
        );
        Some(Self { version: self.version + 1, nodes, stage })
    }
}

impl Wire for Layout {
    fn encode(&self, writer: &mut Writer) {
        writer.put_u64(self.version);
        writer.put_list(&self.nodes);
        writer.put_u8(match self.stage {
            Stage::Stable => 1,
            Stage::Copying { .. } => 2,
            Stage::Switching { .. } => 3,
        });
        writer.put_list(self.next().map_or(&[][..], Vec::as_slice));
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        let version = reader.take_u64()?;
        let nodes = reader.take_list()?;
        let stage = reader.take_u8()?;
        let next = reader.take_list()?;
        let stage = match stage {
            1 => Stage::Stable,
            2 => Stage::Copying { next },
            3 => Stage::Switching { next },
            _ => return Err(DecodeError("a stage from 1 to 3")),
        };
        Ok(Self { version, nodes, stage })
    }
}

#[cfg(test)]
mod tests {
    use alloc::vec::Vec;

    use kernel::{NodeId, Wire};

    use super::{Layout, Stage};

    fn nodes(numbers: &[u64]) -> Vec<NodeId> {
        numbers.iter().copied().map(NodeId).collect()
    }

    #[test]
    fn a_node_joins_in_three_steps() {
        let old = nodes(&[1, 2, 3]);
        let wanted = nodes(&[1, 2, 3, 4]);
        let stable = Layout { version: 7, nodes: old.clone(), stage: Stage::Stable };
        assert_eq!(stable.successor(&old, true), None);
        let copying = stable.successor(&wanted, false).unwrap();
        assert_eq!(copying.successor(&wanted, false), None, "the keys are not there yet");
        let switching = copying.successor(&wanted, true).unwrap();
        assert_eq!(switching.stage, Stage::Switching { next: wanted.clone() });
        let end = switching.successor(&wanted, false).unwrap();
        assert_eq!(end, Layout { version: 10, nodes: wanted, stage: Stage::Stable });
        for layout in [copying, switching, end] {
            assert_eq!(Layout::from_bytes(layout.to_bytes()), Ok(layout));
        }
    }

    #[test]
    fn a_new_node_that_dies_does_not_block_the_others() {
        let old = nodes(&[1, 2, 3]);
        let wanted = nodes(&[1, 2, 3, 4]);
        let copying = Layout { version: 7, nodes: old.clone(), stage: Stage::Stable }
            .successor(&wanted, false)
            .unwrap();
        let cancelled = copying.successor(&old, false).unwrap();
        assert_eq!((cancelled.nodes, cancelled.stage), (old, Stage::Stable));
        let other = copying.successor(&nodes(&[1, 2, 3, 5]), true).unwrap();
        assert_eq!(other.stage, Stage::Copying { next: nodes(&[1, 2, 3, 5]) });
    }
}
