//! Power cuts of a cluster's nodes.

use std::{io, time::Instant};

use super::Cluster;
use crate::disk::{Disk, PowerCut};

impl Cluster {
    /// Observes the writes and flushes of all processes that start from now on.
    ///
    /// # Errors
    /// If this system does not allow that.
    pub fn observe_disks(&mut self, began: Instant) -> io::Result<()> {
        for node in &mut self.nodes {
            node.disk = Some(Disk::new(began)?);
        }
        Ok(())
    }

    /// No flush of this node returns any more.
    pub fn stall_flushes(&self, node: usize) {
        self.disk(node).stall_flushes();
    }

    /// Turns the kill of a node into a power cut.
    ///
    /// # Errors
    /// If its files cannot be changed.
    ///
    /// # Panics
    /// If the node is up, or its disk is not observed.
    pub fn drop_unflushed(&self, node: usize) -> io::Result<PowerCut> {
        assert!(!self.is_up(node), "files are never changed under a running node");
        self.disk(node).cut_power(&self.data_folder(node))
    }

    fn disk(&self, node: usize) -> &Disk {
        self.nodes[node].disk.as_ref().expect("a trial with power cuts observes the disks")
    }
}
