//! What the labs that build Raft share. In their written scenes, the node under test is `n0`.
//!
//! ```text
//!   cluster, peers, workload   act in written scenes, generated scenes and random runs
//!   invariants                 judges what messages show by themselves: their format, votes, leaders and entries
//!   model                      judges what one node may and must say after what it has heard
//! ```
//! Every scene is a run that a cluster of correct nodes can produce, so a node may assert Raft's invariants. A scene
//! has five nodes where three would not allow its story. It learns the node's log only as a peer could: from the node's
//! next `request_vote`, or by electing it.

pub(crate) mod cluster;
pub(crate) mod invariants;
pub(crate) mod messages;
pub(crate) mod model;
pub(crate) mod peers;
mod promises;
pub(crate) mod rules;
pub(crate) mod workload;
