//! [`NodeKind`] and [`NodeHandle`]: the node behind a server.

use std::{fmt::Debug, sync::Arc};

use host_io::{BootstrapStatus, HostMetrics, LinkStatus};
use kernel::{FatalError, Membership, NodeId};
pub use runtime::NodeHandle;

use crate::{Exclusion, MetricsPage, backup::NewBackup, error::ApiError, system::BoxFuture};

/// A node of either kind. It offers only what both kinds can do.
#[derive(Clone, Debug)]
pub enum NodeKind {
    /// A node that replicates a log.
    Replica(NodeHandle),
    /// A node of a system without a leader. Its server has its own way to send it requests.
    Leaderless(Arc<dyn LeaderlessNode>),
}

/// What the server needs of a node without a leader.
pub trait LeaderlessNode: Debug + Send + Sync {
    /// The id of this node.
    fn id(&self) -> NodeId;

    /// The members, with their names and their addresses for clients.
    fn membership(&self) -> Membership;

    /// True once the node can serve requests.
    fn is_ready(&self) -> bool;

    /// Why it will not serve requests until its operator acts.
    fn exclusion(&self) -> Option<Exclusion>;

    /// The members that the node expects not to respond.
    fn suspected(&self) -> Vec<NodeId>;

    /// The connections to the other nodes.
    fn links(&self) -> Vec<LinkStatus>;

    /// The bootstrap to which the node belongs.
    fn bootstrap(&self) -> BootstrapStatus;

    /// The metrics of its host.
    fn metrics(&self) -> HostMetrics;

    /// Free space on the disk of its data folder, in bytes; `None` if it is unknown.
    fn free_disk_bytes(&self) -> Option<u64>;

    /// True once the node has stopped.
    fn is_stopped(&self) -> bool;

    /// Waits until the node has stopped. Returns the error if it did not stop on request.
    fn stopped(&self) -> BoxFuture<'_, Option<FatalError>>;

    /// Writes the metrics of its system.
    fn write_metrics<'a>(&'a self, page: &'a mut MetricsPage) -> BoxFuture<'a, ()>;

    /// Begins a backup of the whole cluster, since no node has all data.
    fn begin_backup(
        self: Arc<Self>,
        is_stale: bool,
    ) -> BoxFuture<'static, Result<NewBackup, ApiError>>;
}

impl NodeKind {
    /// The node's handle, if it replicates a log.
    #[must_use]
    pub const fn replica(&self) -> Option<&NodeHandle> {
        match self {
            Self::Replica(node) => Some(node),
            Self::Leaderless(_) => None,
        }
    }

    /// The members, as far as the node knows.
    #[must_use]
    pub fn membership(&self) -> Membership {
        match self {
            Self::Replica(node) => node.status().membership.clone(),
            Self::Leaderless(node) => node.membership(),
        }
    }

    /// The connections to the other nodes.
    #[must_use]
    pub fn links(&self) -> Vec<LinkStatus> {
        match self {
            Self::Replica(node) => node.links(),
            Self::Leaderless(node) => node.links(),
        }
    }

    /// The bootstrap to which the node belongs.
    #[must_use]
    pub fn bootstrap(&self) -> BootstrapStatus {
        match self {
            Self::Replica(node) => node.bootstrap(),
            Self::Leaderless(node) => node.bootstrap(),
        }
    }

    /// The host's metrics.
    #[must_use]
    pub fn metrics(&self) -> HostMetrics {
        match self {
            Self::Replica(node) => node.metrics(),
            Self::Leaderless(node) => node.metrics(),
        }
    }

    /// Free space on the disk of the data folder, in bytes; `None` if it is unknown.
    #[must_use]
    pub fn free_disk_bytes(&self) -> Option<u64> {
        match self {
            Self::Replica(node) => node.free_disk_bytes(),
            Self::Leaderless(node) => node.free_disk_bytes(),
        }
    }

    /// True once the node has stopped.
    #[must_use]
    pub fn is_stopped(&self) -> bool {
        match self {
            Self::Replica(node) => node.is_stopped(),
            Self::Leaderless(node) => node.is_stopped(),
        }
    }

    /// Waits until the node has stopped. Returns the error if it did not stop on request.
    pub async fn stopped(&self) -> Option<FatalError> {
        match self {
            Self::Replica(node) => node.stopped().await,
            Self::Leaderless(node) => node.stopped().await,
        }
    }
}
