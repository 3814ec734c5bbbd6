//! What the scenes and the workloads of several labs share.

pub(crate) mod chat;
pub(crate) mod raft;
pub(crate) mod store;
pub(crate) mod workshop;
