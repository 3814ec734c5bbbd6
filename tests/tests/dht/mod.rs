//! The distributed hash table: its commands and shared files, and one network with other implementations.
//!
//! ```text
//!   network   nodes and sharers of ours, and commands that ask them      libtorrent   aria2   mainline
//! ```
//! Tests that need a third-party program are ignored. `cargo xtask ci --only foreign` runs them.

mod aria2;
mod commands;
mod files;
mod libtorrent;
mod mainline;
mod network;
