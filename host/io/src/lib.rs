//! Runs any [`Node`](kernel::Node) on a real machine, with disk, sockets, clock and threads.
//!
//! ```text
//!   servers ──request──▶ ┌───────────────────┐ ◀──▶ sockets to the other nodes
//!          ◀─response─  │ consensus thread  │
//!                       │ Node::handle      │ ──persist──▶ log thread ──▶ segments of the log
//!                       └───────────────────┘ ◀─durable──  segment thread (creates and deletes them)
//!                          │ apply    ▲ applied
//!                          ▼          │
//!                       applier thread ──flush──▶ flush thread ──▶ database of the tables
//!                          └──▶ responses, read views     snapshot thread (transfers between nodes)
//!                                         verify thread (checks the database in the background)
//!                                         resident thread (keeps the data in memory, within a limit)
//! ```
//! Threads pass whole queues to each other, with one wake-up per batch. The consensus thread never writes to a disk. It
//! applies short entries itself (`short_work.rs`), and serves clients that need nothing else (`reactor.rs`),
//! within one budget for each turn (`turn.rs`).
//!
//! This crate contains no consensus rules: the node's effects say which writes must be durable before a message may be
//! sent, and the [`DurabilityGate`](replica::DurabilityGate) enforces it.
//!
//! [`DatagramHost`] runs nodes that have no log and communicate by datagrams.
//!
//! No node runs on Windows. The crate compiles there, with the files in `windows/`, for `archipel lab serve`.
//!
//! Use [`start()`] to start a node, and its [`Handle`] to send requests.

mod applier_thread;
pub mod backup;
mod blocking_tasks;
mod busy_poll;
mod clock;
mod config;
mod consensus_thread;
mod database;
mod datagram;
mod dead_connections;
mod disk;
mod disk_files;
mod entropy;
mod fatal_entry;
#[cfg_attr(windows, path = "windows/file_system.rs")]
mod file_system;
mod folder;
mod generations;
mod handle;
mod host_parts;
mod identity;
mod inbox;
mod joining;
mod last_inputs;
mod latencies;
mod log_thread;
mod mailbox;
mod metrics;
mod orphaned_files;
mod paced_sync;
#[cfg_attr(windows, path = "windows/private_files.rs")]
mod private_files;
mod reactor;
mod recover;
mod resident;
mod rollback;
mod running;
#[cfg(test)]
mod scratch;
mod segment_thread;
mod shared;
mod short_work;
mod snapshot_thread;
#[cfg(windows)]
#[path = "windows/source_fd.rs"]
mod source_fd;
mod space;
mod start;
mod start_error;
mod stopped_node;
mod threads;
mod tickets;
mod timing;
mod traces;
mod transport;
mod turn;
mod write_delay;

pub use ::storage::catches_panics;
pub use bootstrap::Fence;
pub use bootstrap::{ANOTHER_DISK, TWO_CLUSTERS, founder_id};
pub use clock::{wall_ms, wall_us};
pub use config::{HostConfig, Limits, NoticeSink, StartMode};
pub use datagram::{DatagramHost, DatagramResponse, DatagramSocket};
pub use dead_connections::{DETECTS_STALLED_READERS, set_idle_timeouts};
pub use disk_files::{are_of_two_bootstraps, known_disks};
pub use entropy::{random_client_id, random_cluster_id, random_secret, random_u64};
pub use fatal_entry::{FatalEntry, fatal_entry, refuse_fatal_entry};
pub use file_system::{FileExt, flush_folder};
pub use folder::read_identity;
pub use handle::Handle;
pub use identity::FolderIdentity;
pub use joining::{may_ask_to_join, record_joined};
pub use last_inputs::{FlightRecorder, LastInputs, LastInputsError, RecordedNode};
pub use latencies::LatencyCounts;
pub use metrics::{HostMetrics, Quantiles};
pub use orphaned_files::{OrphanedFiles, find_orphaned_files};
pub use private_files::{
    create_private_file, create_private_folder, make_private, private_options,
};
pub use reactor::{Reactor, ReactorThread, ReadySocket};
pub use recover::InitialTables;
pub use replica::{
    Freshness, RequestError, formats,
    sessions::{LIFETIME as SESSION_LIFETIME, session_of_user, stored_response},
};
pub use resident::{DataMemory, MemoryLimit};
pub use rollback::{
    DIVERGED, FORGOTTEN_ADVICE, OLD_COPY, fence_advice, fence_reason, stored_fence,
};
pub use running::{Running, lower_priority};
pub use start::{Boot, Hosted, create_with_tables, start};
pub use start_error::{REPLACE_NODE_ADVICE, StartError, is_transient, listen_advice};
pub use stopped_node::{LastWrites, LogEnd, StoppedNode, check_folder, read_stopped_nodes};
pub use timing::{Times, Timing};
pub use traces::{
    Span, TraceContext, TracedWork, Traces, current_trace_context, with_trace_context,
};
pub use transport::fuzzing;
pub use transport::{
    ADDRESS_TAKEN, BootstrapStatus, FENCED, LinkState, LinkStatus, NOT_AT_ADDRESS, PeerCounts,
};

/// The only consensus group that a host runs so far.
pub(crate) const GROUP: kernel::GroupId = kernel::GroupId(1);
