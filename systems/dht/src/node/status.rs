//! The status of a node.

use alloc::vec::Vec;

use crate::id::Id;

/// The status of a node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Status {
    /// The id of the node.
    pub id: Id,
    /// The number of nodes in the routing table.
    pub nodes: usize,
    /// The number of nodes in each bucket, indexed by how many leading bits their ids share with this node's id.
    pub buckets: Vec<usize>,
    /// The number of values that other nodes store here.
    pub items: usize,
    /// The number of torrents whose peers are stored here.
    pub torrents: usize,
    /// The number of pending queries.
    pub queries: usize,
    /// The number of running lookups and puts.
    pub tasks: usize,
}
