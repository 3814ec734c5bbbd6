//! The key/value store over HTTP and from a shell. Its gRPC API is tested in `etcd`.

mod bad_input;
mod basic;
mod elections;
mod leases;
mod locks;
mod requests;
mod shell;
