//! What all services share. A service is the part of a node in which clients wait: for an item, a task, a message or a
//! change.
//!
//! ```text
//!   a server, or a simulated client ─▶ service ─▶ LocalNode ─▶ Runtime ─┬▶ the host: tokio, the real clock
//!                                                                      └▶ the simulator: one thread, one seed
//! ```
//! Services are async code without I/O. They get their node, the time and their tasks from a [`Runtime`], and use only
//! tokio's channels, which work with any executor. So the simulator runs the code that serves real clients.

mod batcher;
mod ceiling_announcer;
mod clock;
mod cluster_clock;
mod local_node;
mod request_failure;
mod retry_budget;
mod runtime;
mod session_pool;
mod shared_reads;
mod wall_clock;

pub use batcher::{BatchPolicy, Batcher};
pub use ceiling_announcer::CeilingAnnouncer;
pub use clock::Clock;
pub use cluster_clock::ClusterClock;
pub use local_node::{BARRIER_TIMEOUT, LocalNode};
pub use replica::{Freshness, RequestError};
pub use request_failure::RequestFailure;
pub use retry_budget::{AttemptError, RETRY_PAUSE, RetryBudget};
pub use runtime::{
    BoxFuture, EVENT_LOOPS_MAX, LocalLoop, NodeStatus, PendingResponse, Runtime, Thread,
};
pub use session_pool::{ConnectionSessions, PooledSession, SessionPool};
pub use shared_reads::SharedReads;
pub use wall_clock::publish_wall_clock;
