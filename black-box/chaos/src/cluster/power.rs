//! Power cuts of a cluster's nodes.

use std::{io, sync::Arc, time::Instant};

use super::Cluster;
use crate::{Loss, PowerCut, disk::Disk, node_name, power_cut_obstacle};

/// What a power cut has done to the unflushed writes of its nodes.
#[derive(Debug, Default)]
pub struct Unflushed {
    /// The files that have lost bytes, each with the index of its node.
    pub losses: Vec<(usize, Loss)>,
    /// Sentences in English about the files that were left as they are.
    pub notes: Vec<String>,
}

impl Cluster {
    /// Observes the writes and flushes of all processes that start from now on.
    ///
    /// # Errors
    /// If this system does not allow that.
    pub fn observe_disks(&mut self, began: Instant) -> io::Result<()> {
        if let Some(obstacle) = power_cut_obstacle() {
            return Err(io::Error::other(obstacle));
        }
        for node in 0..self.nodes.len() {
            let disk = Disk::new(&self.data_folder(node), &self.config.disk_faults, began)?;
            self.nodes[node].disk = Some(Arc::new(disk));
            // The next start needs a filter that reports the calls of the disk.
            self.nodes[node].supervisor = None;
        }
        Ok(())
    }

    /// No flush of this node returns any more.
    pub fn stall_flushes(&self, node: usize) {
        self.disk(node).stall_flushes();
    }

    /// Turns the kill of these nodes into a power cut.
    ///
    /// # Errors
    /// A sentence, if the files of one cannot be changed.
    ///
    /// # Panics
    /// If one is up, or its disk is not observed.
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
