//! The controls of a cluster: the page at `/cluster/` and `archipel fault` cause faults with them.
//!
//! ```text
//!   server         HTTP on a port of its own, for those who have the token
//!   access         the token, and the origins of the cluster's own pages
//!   access_file    the port and the token, for commands
//!   action         what can be done: stop a node, cut a link, ...
//!   cluster_state  the state of the nodes and links, and what has happened
//!   clients        clients that send a few requests a second, and what they experience
//! ```
//! The server receives an action and passes it to the supervisor, which carries it out and responds.

mod access;
mod access_file;
mod action;
mod clients;
mod cluster_state;
mod server;

pub use access::Access;
pub use access_file::AccessFile;
pub use action::{Action, ActionKind};
pub(crate) use cluster_state::ClusterState;
pub(crate) use server::{ActionRequest, Controls};
