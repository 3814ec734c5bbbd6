//! [`Computers`]: all computers of a simulation, numbered from 1 without gaps.

use alloc::vec::Vec;
use core::ops::{Index, IndexMut};

use kernel::NodeId;

use crate::{computer::Computer, simulated_system::SimulatedSystem};

/// A map from node to computer with direct indexing, because each event looks up several computers.
pub(crate) struct Computers<C: SimulatedSystem>(Vec<Computer<C>>);

impl<C: SimulatedSystem> Computers<C> {
    pub(crate) fn new(computers: impl Iterator<Item = Computer<C>>) -> Self {
        let computers: Vec<Computer<C>> = computers.collect();
        assert!(
            computers.iter().zip(1..).all(|(computer, number)| computer.node().0 == number),
            "no gaps"
        );
        Self(computers)
    }

    pub(crate) fn get(&self, node: NodeId) -> Option<&Computer<C>> {
        self.0.get(index_of(node)?)
    }

    pub(crate) fn get_mut(&mut self, node: NodeId) -> Option<&mut Computer<C>> {
        self.0.get_mut(index_of(node)?)
    }

    /// All nodes, ascending.
    pub(crate) fn nodes(&self) -> impl Iterator<Item = NodeId> + use<C> {
        (1..=self.0.len() as u64).map(NodeId)
    }

    /// All computers, ascending by node.
    pub(crate) fn iter(&self) -> impl Iterator<Item = &Computer<C>> {
        self.0.iter()
    }
}

impl<C: SimulatedSystem> Index<NodeId> for Computers<C> {
    type Output = Computer<C>;

    fn index(&self, node: NodeId) -> &Computer<C> {
        self.get(node).expect("every node has a computer")
    }
}

impl<C: SimulatedSystem> IndexMut<NodeId> for Computers<C> {
    fn index_mut(&mut self, node: NodeId) -> &mut Computer<C> {
        self.get_mut(node).expect("every node has a computer")
    }
}

fn index_of(node: NodeId) -> Option<usize> {
    usize::try_from(node.0).ok()?.checked_sub(1)
}
