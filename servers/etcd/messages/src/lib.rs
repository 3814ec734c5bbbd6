//! The etcd v3 protocol: messages, services, and their JSON.
//!
//! ```text
//!   proto/*.proto ─ protox ─▶ descriptors ─┬─ tonic-prost-build ─▶ messages, clients, servers
//!      (ours)                              └─ pbjson-build ─▶ their JSON, as etcd's gateway speaks it
//! ```
//! The generated code is stored in `generated/`, so that this crate can be built without the generators. `cargo xtask
//! protocol` generates it again.
//!
//! The proto files are the reference for each message, field and path. Each proto package is a module with the same
//! name. Numbers, names and paths are those of etcd 3.5, with the fields that 3.6 adds. Fields of type `bytes` are
//! [`bytes::Bytes`]. `kv_client::KvClient` is a client for any channel. Clients, servers and each direction of JSON
//! exist only where the workspace uses them: `generate/src/used.rs` lists these.
//!
//! JSON is that of etcd's gateway: 64-bit numbers are strings, bytes are base64, fields are named as in the proto
//! files, and zero values are omitted. When reading, 64-bit numbers may also be numbers, base64 may use the URL-safe
//! alphabet, field names may be in camel case, and unknown fields are ignored.

/// A proto package: its messages and services, and the JSON of its messages.
macro_rules! package {
    ($(#[$doc:meta])* $module:ident) => {
        $(#[$doc])*
        #[allow(
            missing_docs,
            unused_qualifications,
            unreachable_pub,
            elided_lifetimes_in_paths,
            clippy::all,
            clippy::use_self,
            clippy::or_fun_call,
            clippy::semicolon_if_nothing_returned,
            reason = "generated code has the generators' style"
        )]
        pub mod $module {
            include!(concat!("generated/", stringify!($module), ".rs"));
            include!(concat!("generated/", stringify!($module), ".serde.rs"));
        }
    };
}

package! {
    /// The services KV, Watch, Lease, Cluster, Maintenance and Auth.
    etcdserverpb
}

package! {
    /// Pairs of the store, and events about them.
    mvccpb
}

package! {
    /// Users, roles and permissions.
    authpb
}

package! {
    /// The service Lock.
    v3lockpb
}

package! {
    /// The service Election.
    v3electionpb
}

/// gRPC's own service Health: package `grpc.health.v1`.
#[allow(
    missing_docs,
    unused_qualifications,
    clippy::all,
    reason = "generated code has the generators' style"
)]
pub mod health {
    include!("generated/grpc.health.v1.rs");
}
