//! Compares our Redis-compatible store with Redis itself: both get the same requests, and ours is tested with existing
//! clients.
//!
//! ```text
//!   servers   Debian's Redis, or a cluster of ours      differential   both, side by side      clients
//! ```
//! Tests that need a third-party program are ignored. `cargo xtask ci --only foreign` runs them.

mod blocking;
mod caching;
mod client_commands;
mod clients;
mod connection_state;
mod consumer_groups;
mod descriptions;
mod differential;
mod documented;
mod event_loop;
mod every_option;
mod excessive_results;
mod export;
mod full_memory;
mod import;
mod import_safety;
mod import_sources;
mod large_pipelines;
mod memory_limit;
mod permissions;
mod pipelines;
mod pubsub;
mod reads;
mod resident_data;
pub(crate) mod resp;
mod sentinel;
mod servers;
mod side_by_side;
mod side_effects;
mod slow_commands;
mod suites;
mod timeouts;
mod transactions;
mod versions;
