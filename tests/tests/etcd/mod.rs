//! Compares our etcd v3 API with etcd itself: both get the same operations, and ours is tested with existing clients.
//!
//! ```text
//!   servers        clusters of real processes: Debian's etcd, or ours      differential   both, side by side
//!   clients        third-party programs and libraries                      grpc           deadlines, gzip, memory
//! ```
//! Tests that need a third-party program are ignored by default. `cargo xtask ci --only foreign` runs them.

mod clients;
mod differential;
mod grpc;
mod servers;
