//! [`Origin`]: the cluster that a backup was read from.
//!
//! The cluster's id is not enough. It follows from the nodes' options, so nodes that start again on empty folders have
//! the same one. But each data folder has a random disk id, which a node keeps for as long as it is a member.

use std::collections::BTreeMap;

/// The cluster that a backup was read from.
#[derive(Clone)]
pub(super) struct Origin {
    /// The cluster's id. Empty for a server of etcd.
    pub(super) cluster: String,
    /// Disk ids by node id. Empty for a server of etcd, and for a node of an earlier version.
    pub(super) disks: BTreeMap<String, String>,
}

impl Origin {
    /// True if both have a node in common, and each common node has the same disk. One common disk is not enough: a
    /// node on an empty folder may have met a node of the old cluster.
    pub(super) fn is_same_cluster(&self, other: &Self) -> bool {
        let common = || self.disks.keys().filter(|node| other.disks.contains_key(*node));
        self.cluster == other.cluster
            && (common().next().is_some() || self.disks.is_empty() && other.disks.is_empty())
            && common().all(|node| self.disks[node] == other.disks[node])
    }
}
