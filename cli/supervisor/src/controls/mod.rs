//! The controls of a cluster: the page at `/cluster/` and `archipel fault` cause faults with them.
//!
//! ```text
//!   server         HTTP on a port of its own, for those who have the token
//!   cluster_state  the state of the nodes and links, and what has happened
//!   clients        clients that send a few requests a second, and what they experience
//! ```
//! The server receives an action and passes it to the supervisor, which carries it out and responds.

mod clients;
mod cluster_state;
mod server;

pub(crate) use cluster_state::ClusterState;
pub(crate) use controls::{Access, AccessFile, Action, ActionKind};
pub(crate) use server::{ActionRequest, Controls};
