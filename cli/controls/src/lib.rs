//! The controls that `archipel up` and `archipel lab up` offer to their pages and to `archipel fault`.
//!
//! ```text
//!   access         the token, and the origins of the cluster's own pages
//!   access_file    the port and the token, for commands
//!   action         what can be done: stop a node, cut a link, ...
//! ```

mod access;
mod access_file;
mod action;

pub use access::{Access, Sender, sender};
pub use access_file::{AccessFile, LOCK_FILE};
pub use action::{Action, ActionKind};

/// The folder of the cluster of `archipel up`, unless an option names another one.
pub const DEFAULT_FOLDER: &str = "./archipel-data";
