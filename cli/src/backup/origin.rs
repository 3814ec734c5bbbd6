//! [`Origin`]: the cluster that a backup was read from.
//!
//! The cluster id is not enough. It is derived from the nodes' options, so nodes that restart on empty folders get the
//! same id. But each data folder has a random disk id, which a node keeps for as long as it is a member.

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
    /// True if the two origins share a node, and every shared node has the same disk id in both. One matching disk id
    /// is not enough: a node on an empty folder may have been in contact with a node of the old cluster.
    pub(super) fn is_same_cluster(&self, other: &Self) -> bool {
        let common = || self.disks.keys().filter(|node| other.disks.contains_key(*node));
        self.cluster == other.cluster
            && (common().next().is_some() || self.disks.is_empty() && other.disks.is_empty())
            && common().all(|node| self.disks[node] == other.disks[node])
    }
}
