//! A node's limits on memory, connections and stored data, and clients that strain them.

mod idempotency_keys;
mod idle_connections;
pub(crate) mod memory;
pub(crate) mod odd_names;
mod open_files;
mod pipelining;
mod ports;
mod quota;
mod slow_readers;
