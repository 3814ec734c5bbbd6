//! The key/value store over HTTP and from a shell. Its gRPC API is tested in `etcd`.
#![expect(clippy::unwrap_used, reason = "what a test cannot have fails it")]

mod bad_input;
mod basic;
mod elections;
mod leases;
mod locks;
mod requests;
mod shell;
