//! The [`Runtime`] of the services on a real node: its host, tokio, and the machine's clocks.

mod event_loops;
mod supervise;

use std::{sync::Arc, time::Instant};

use kernel::{FatalError, Index, PeerId, ReadView, Refusal, Role};
use raft::{Raft, Request, Status};
use service::{
    BoxFuture, Clock, Freshness, LocalLoop, LocalNode, NodeStatus, PendingResponse, RequestError,
    Runtime, Thread,
};
use tokio::{runtime::Handle, sync::watch};

pub use event_loops::start_event_loops;
pub use supervise::supervise;
use supervise::supervise_in_thread;

/// A handle to a node that replicates a log.
pub type NodeHandle = host_io::Handle<Raft>;

/// The machine's monotonic clock, with the timers of the caller's executor.
#[derive(Debug)]
pub struct HostClock;

impl Clock for HostClock {
    fn now(&self) -> Instant {
        Instant::now()
    }

    fn sleep_until(&self, deadline: Instant) -> BoxFuture<'static, ()> {
        Box::pin(event_loop::sleep_until(deadline))
    }
}

#[derive(Debug)]
struct HostRuntime {
    node: NodeHandle,
    /// Threads without an executor spawn tasks too.
    executor: Handle,
}

/// The node as services use it. Their tasks run on the executor of the caller.
#[must_use]
pub fn local_node(node: &NodeHandle) -> LocalNode {
    LocalNode(Arc::new(HostRuntime { node: node.clone(), executor: Handle::current() }))
}

/// A view of this node's own data, without asking the leader. Only the first read after a start is linearizable: after
/// a crash the tables may be outdated, and with them the permissions of users.
///
/// # Errors
/// If the node is busy or stopping, or has not reached a majority since its start.
pub async fn local_view(node: &NodeHandle) -> Result<ReadView, RequestError> {
    match node.read_local().await {
        Err(RequestError::Refused(Refusal::NoLeader)) => node.read(Request::Read).await,
        view => view,
    }
}

/// The status of a node as clients and operators should see it: a fenced node is never the leader.
///
/// A node that is fenced exchanges no messages, so Raft soon reports that it has no leader. The exception is the only
/// voter of a cluster, which needs no messages to stay the leader.
#[must_use]
pub fn effective_status(node: &NodeHandle) -> Arc<Status> {
    let status = node.status();
    if status.membership.voters.len() == 1 && node.bootstrap().is_fenced {
        return Arc::new(Status { role: Role::Follower, leader: None, ..Status::clone(&status) });
    }
    status
}

impl Runtime for HostRuntime {
    fn me(&self) -> PeerId {
        self.node.me()
    }

    fn status(&self) -> NodeStatus {
        let status = effective_status(&self.node);
        NodeStatus {
            leader: status.leader,
            term: status.last_term,
            cluster_time: status.cluster_time,
            clock_set_at: status.clock_set_at,
            voters: status.membership.voters.len(),
            members: status.membership.members.len(),
        }
    }

    fn is_stopped(&self) -> bool {
        self.node.is_stopped()
    }

    fn applied(&self) -> watch::Receiver<Index> {
        self.node.applied()
    }

    fn submit(&self, request: Request) -> PendingResponse {
        event_loop::note_submitted_write();
        Box::pin(self.node.submit(request))
    }

    fn read(&self, freshness: Freshness) -> BoxFuture<'_, Result<ReadView, RequestError>> {
        match freshness {
            Freshness::Linearizable => Box::pin(self.node.read(Request::Read)),
            _ => Box::pin(self.node.read_with_freshness(Request::Read, freshness)),
        }
    }

    fn local_view(&self) -> BoxFuture<'_, Result<ReadView, RequestError>> {
        Box::pin(local_view(&self.node))
    }

    fn clock(&self) -> &dyn Clock {
        &HostClock
    }

    fn wall_ms(&self) -> u64 {
        host_io::wall_ms()
    }

    fn yield_now(&self) -> BoxFuture<'static, ()> {
        Box::pin(event_loop::yield_now())
    }

    fn local_loop(&self) -> Option<LocalLoop> {
        event_loop::number_and_connections().map(|(number, clients)| LocalLoop { number, clients })
    }

    fn wait_until_quiet(&self) -> BoxFuture<'static, ()> {
        Box::pin(event_loop::wait_until_quiet())
    }

    fn spawn_local(&self, task: BoxFuture<'static, ()>) {
        if let Some(task) = event_loop::try_spawn(task) {
            self.spawn_task(task);
        }
    }

    fn spawn_task(&self, task: BoxFuture<'static, ()>) {
        self.executor.spawn(task);
    }

    fn supervise_task(
        &self,
        what: &'static str,
        thread: Thread,
        task: BoxFuture<'static, Result<(), FatalError>>,
    ) {
        match thread {
            Thread::Shared => supervise(&self.node, what, task),
            Thread::Own => supervise_in_thread(&self.node, what, task),
        }
    }

    fn run_blocking(&self, work: Box<dyn FnOnce() + Send>) -> BoxFuture<'static, ()> {
        let done = self.executor.spawn_blocking(work);
        Box::pin(async { drop(done.await) })
    }
}
