//! The options of all client commands: which cluster to use and how to connect. They become a [`client::Cluster`].

mod entry;
mod grpc;
mod options;
mod single_node;

pub(crate) use entry::{EntryOptions, key_of, node_entry};
pub(crate) use grpc::channel;
pub(crate) use options::ClusterOptions;
