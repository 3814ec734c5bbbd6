//! The options of all client commands: which cluster to use and how to connect. They become a [`client::Cluster`].

mod entry;
mod options;
mod single_node;

pub use entry::{EntryOptions, key_of, node_entry};
pub use options::{ClusterOptions, DEFAULT_PORT};
