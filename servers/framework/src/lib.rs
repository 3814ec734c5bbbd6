//! The common part of all servers: connections, authentication, routes, errors, members and metrics.
//!
//! ```text
//!   server ─▶ connection ─┬▶ node_server ─▶ route ─▶ handler of the system, or common to all ─▶ handle of the node
//!                         │   └ request, body           └ response, error, outcome
//!                         └▶ shared_port: another protocol on the same port
//! ```
//! Each system adds its routes and metrics as an [`HttpApi`], and its state for clients as a [`SystemService`]. Both
//! are in a separate crate for each protocol. This crate contains no rules of any system: it translates between
//! protocols and requests, enforces limits (connections, bytes, time) and explains errors.

pub mod access;
pub mod api_request;
pub mod backup;
pub mod body;
mod client_info;
mod cluster_report;
pub mod connection;
pub mod consistency;
pub mod cut_off;
pub mod doctor;
pub mod error;
mod exclusion;
pub mod exposure;
mod fair_share;
pub mod fields;
pub mod fingerprint;
mod formats;
mod half_close;
pub mod handshake;
pub mod head_timeout;
mod isolation;
pub mod leader_probe;
pub mod level;
mod limits;
pub mod members;
pub mod memory;
pub mod method_metrics;
mod node_handle;
mod node_requests;
mod node_server;
mod observe;
pub mod origin;
pub mod other_nodes;
pub mod outcome;
pub mod page_server;
mod pages;
pub mod parse_time;
pub mod process_usage;
pub mod rate_limiter;
mod recording;
pub mod response;
pub mod route;
pub mod server;
mod shared_port;
pub mod stalled_responses;
pub mod standalone;
mod system;
pub mod text_encoding;
pub mod trace_context;
pub mod websocket;

pub use client_info::ClientInfo;
pub use event_loop::stream;
pub use exclusion::Exclusion;
pub use isolation::Isolation;
pub use limits::{Limits, raise_open_files};
pub use node_handle::{LeaderlessNode, NodeHandle, NodeKind};
pub use node_server::{CommonServer, NodeServer};
pub use observe::{
    MetricsPage, bootstrap_json, link_json, machine_json, node_json,
    storage_limits::{LimitUsage, StorageLimit},
};
pub use pages::{BASE_STYLE, PageFile, PageFolder};
pub use recording::ReplayService;
pub use runtime::{HostClock, effective_status, local_node, start_event_loops, supervise};
pub use shared_port::{ProtocolUpgrade, SharedPortProtocol, StreamedBody};
pub use system::{BoxFuture, HttpApi, SystemServer, SystemService, WriteMetrics, bind_metrics};
