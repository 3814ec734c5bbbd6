//! [`NodeHandle`]: the node behind a front.

use std::{any::Any, fmt::Debug, ops::Deref, sync::Arc};

use host::{HostMetrics, LinkStatus};
use kernel::{FatalError, Membership, NodeId};
use raft::Raft;

use crate::Exclusion;

use crate::system::BoxFuture;

/// A handle to the node behind a front.
///
/// The methods below work for every node. A [`Replica`](Self::Replica) also dereferences to the handle of its log,
/// which the fronts of replicated systems use.
#[derive(Clone, Debug)]
pub enum NodeHandle {
    /// A node that replicates a log.
    Replica(host::Handle<Raft>),
    /// A node of a system without a leader. Its front has its own way to send it requests.
    Leaderless(Arc<dyn LeaderlessNode>),
}

/// What the server needs of a node without a leader.
pub trait LeaderlessNode: Any + Debug + Send + Sync {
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

    /// The metrics of its host.
    fn metrics(&self) -> HostMetrics;

    /// Free space on the disk of its data folder, in bytes; `None` if it is unknown.
    fn free_disk_bytes(&self) -> Option<u64>;

    /// True once the node has stopped.
    fn is_stopped(&self) -> bool;

    /// Waits until the node has stopped. Returns the error if it did not stop on request.
    fn stopped(&self) -> BoxFuture<'_, Option<FatalError>>;

    /// Stops the node with this error.
    fn fail(&self, error: FatalError);
}

impl Deref for NodeHandle {
    type Target = host::Handle<Raft>;

    /// # Panics
    /// If the node has no log. That cannot happen, because only replicated systems have routes and services that use
    /// one.
    fn deref(&self) -> &Self::Target {
        match self {
            Self::Replica(node) => node,
            Self::Leaderless(_) => panic!("only the fronts of replicated systems use a log"),
        }
    }
}

impl NodeHandle {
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

    /// Stops the node with this error, because something that it depends on has failed.
    pub fn fail(&self, error: FatalError) {
        match self {
            Self::Replica(node) => node.fail(error),
            Self::Leaderless(node) => node.fail(error),
        }
    }
}
