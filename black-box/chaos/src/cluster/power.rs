//! Power cuts of a cluster's nodes.

use std::{io, sync::Arc, time::Instant};

use super::Cluster;
use crate::{Loss, PowerCut, disk::Disk, node_name, power_cut_obstacle};

/// The unflushed data that a power cut has dropped or spared.
#[derive(Debug, Default)]
pub struct Unflushed {
    /// The files that have lost bytes, each with the index of its node.
    pub losses: Vec<(usize, Loss)>,
    /// Notes, in English, about files that the power cut left unchanged.
    pub notes: Vec<String>,
}

impl Cluster {
    /// Observes the writes and flushes of all processes that start from now on.
    ///
    /// # Errors
    /// If this system cannot intercept system calls.
    pub fn observe_disks(&mut self, began: Instant) -> io::Result<()> {
        if let Some(obstacle) = power_cut_obstacle() {
            return Err(io::Error::other(obstacle));
        }
        for node in 0..self.nodes.len() {
            let disk = Disk::new(&self.data_folder(node), &self.config.disk_faults, began)?;
            self.nodes[node].disk = Some(Arc::new(disk));
            // Drop the supervisor, so that the next start installs a new seccomp filter that also reports file system
            // calls.
            self.nodes[node].supervisor = None;
        }
        Ok(())
    }

    /// Makes all further flushes of this node block until its power is cut.
    pub fn stall_flushes(&self, node: usize) {
        self.disk(node).stall_flushes();
    }

    /// Drops the unflushed writes of nodes that were just killed, which turns the kill into a power cut.
    ///
    /// # Errors
    /// If a node's files cannot be changed.
    ///
    /// # Panics
    /// If one of the nodes is still up, or its disk is not observed.
    pub fn drop_unflushed(&self, nodes: &[usize]) -> Result<Unflushed, String> {
        let mut unflushed = Unflushed::default();
        for &node in nodes {
            let cut = self.cut_power(node)?;
            unflushed.losses.extend(cut.losses.into_iter().map(|loss| (node, loss)));
            unflushed.notes.extend(cut.notes);
        }
        Ok(unflushed)
    }

    pub(crate) fn cut_power(&self, node: usize) -> Result<PowerCut, String> {
        assert!(!self.is_up(node), "files are never changed under a running node");
        self.disk(node).cut_power().map_err(|error| {
            format!("The unflushed writes of {} cannot be undone: {error}.", node_name(node))
        })
    }

    pub(crate) fn disks(&self) -> impl Iterator<Item = &Disk> {
        self.nodes.iter().filter_map(|node| node.disk.as_deref())
    }

    fn disk(&self, node: usize) -> &Disk {
        self.nodes[node].disk.as_ref().expect("a trial with power cuts observes the disks")
    }
}
