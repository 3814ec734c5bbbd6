//! [`Runtime`]: all that a service can ask of the process around it.

use std::{fmt::Debug, pin::Pin};

use bytes::Bytes;
use kernel::{ClusterTime, FatalError, Index, NodeId, PeerId, ReadView, Term};
use raft::Request;
use replica::{Freshness, RequestError};
use tokio::sync::watch;

use crate::Clock;

/// A boxed future.
pub type BoxFuture<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;

/// The response to a request that was submitted.
pub type PendingResponse = Pin<Box<dyn Future<Output = Result<Bytes, RequestError>> + Send + Sync>>;

/// The state of a node. It may be some milliseconds old.
#[derive(Clone, Copy, Debug, Default)]
pub struct NodeStatus {
    /// The leader, if the node knows one.
    pub leader: Option<NodeId>,
    /// The term of a recent entry.
    pub term: Term,
    /// The cluster time of that entry.
    pub cluster_time: ClusterTime,
    /// The index of the last tick entry that carried the wall-clock time. Cluster time may have stood still before that
    /// entry.
    pub clock_set_at: Index,
    /// The number of voters.
    pub voters: usize,
    /// The number of voters and learners.
    pub members: usize,
}

/// Where a supervised task runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Thread {
    /// On the threads that run the clients' tasks.
    Shared,
    /// On a dedicated thread. A task that notifies thousands of clients must not queue behind them.
    Own,
}

/// The most event loops of a node.
pub const EVENT_LOOPS_MAX: usize = 8;

/// An event loop: a thread that serves a known set of clients.
#[derive(Clone, Copy, Debug)]
pub struct LocalLoop {
    /// The loop's index, below [`EVENT_LOOPS_MAX`].
    pub number: usize,
    /// The number of clients that the loop serves.
    pub clients: usize,
}

/// A replica, a clock and an executor. The host and the simulator each implement this trait.
pub trait Runtime: Debug + Send + Sync {
    /// The node's id and its current incarnation.
    fn me(&self) -> PeerId;

    /// The node's state.
    fn status(&self) -> NodeStatus;

    /// True once the node has stopped.
    fn is_stopped(&self) -> bool;

    /// The last entry that the node has applied. Callers can wait for changes.
    fn applied(&self) -> watch::Receiver<Index>;

    /// Submits a request once. Submission happens during the call, not when the future is polled, so the requests of
    /// one caller keep their order, and dropping the future only ends the wait.
    fn submit(&self, request: Request) -> PendingResponse;

    /// Requests a read view that is at least as fresh as `freshness` demands.
    fn read(&self, freshness: Freshness) -> BoxFuture<'_, Result<ReadView, RequestError>>;

    /// A view of the node's applied state, which includes every request that it has responded to. Only the first view
    /// after a start needs a leader, because a crash rolls the tables back to their last flush.
    fn local_view(&self) -> BoxFuture<'_, Result<ReadView, RequestError>>;

    /// The monotonic clock.
    fn clock(&self) -> &dyn Clock;

    /// The wall clock, in milliseconds since 1970.
    fn wall_ms(&self) -> u64;

    /// Lets the other tasks that are ready run first.
    fn yield_now(&self) -> BoxFuture<'static, ()>;

    /// The caller's event loop, if it runs on one.
    fn local_loop(&self) -> Option<LocalLoop>;

    /// Waits until the clients of the caller's event loop have no more requests to read.
    fn wait_until_quiet(&self) -> BoxFuture<'static, ()>;

    /// Runs a task with little work, on the caller's event loop if there is one.
    fn spawn_local(&self, task: BoxFuture<'static, ()>) {
        self.spawn_task(task);
    }

    /// Runs a task in the background.
    fn spawn_task(&self, task: BoxFuture<'static, ()>);

    /// Runs a task that the node depends on. If it fails or panics, the node stops; `what` names it in the error.
    fn supervise_task(
        &self,
        what: &'static str,
        thread: Thread,
        task: BoxFuture<'static, Result<(), FatalError>>,
    );

    /// Runs a long computation without blocking other tasks.
    fn run_blocking(&self, work: Box<dyn FnOnce() + Send>) -> BoxFuture<'static, ()>;

    /// The size of a queue or a page. The simulator chooses small ones, so that they overflow in a short run.
    fn capacity(&self, usual: usize) -> usize {
        usual
    }
}
