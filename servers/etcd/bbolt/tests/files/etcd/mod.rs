//! Tests with a real etcd: its snapshots are read here, and it restores what is written here.
//!
//! ```text
//!   etcd ── snapshot save ──▶ file ──▶ Reader ──▶ Model ──▶ Writer ──▶ file ── snapshot restore ──▶ etcd
//! ```
//! Observed with etcd 3.4.23.

mod export;
mod process;
mod protobuf;
mod schema;
mod snapshot;
