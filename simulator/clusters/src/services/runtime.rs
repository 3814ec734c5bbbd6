//! [`SimulatedRuntime`]: the [`Runtime`] of a simulated process. It turns each call into a [`TaskEffect`].

use std::{
    future::poll_fn,
    sync::{Arc, Mutex, mpsc},
    task::{Poll, Waker},
    time::{Duration, Instant},
};

use engine::{ExternalResult, ProcessStatus, TrueTime};
use kernel::{FatalError, Index, PeerId, ReadView};
use raft::Request;
use service::{
    BoxFuture, Clock, Freshness, NodeStatus, PendingResponse, RequestError, Runtime, Thread,
};
use tokio::sync::{oneshot, watch};

use super::lock;

/// Returns how far a service that reads in pages has got, or `None` while it has nothing to read.
pub(super) type ReadPosition = Box<dyn Fn() -> Option<u64> + Send>;

/// What a task asks of its process.
pub(super) enum TaskEffect {
    Submit(Request, oneshot::Sender<ExternalResult>),
    ReadLocal(oneshot::Sender<ExternalResult>),
    Spawn(BoxFuture<'static, ()>),
    WakeAt(kernel::Instant, Waker),
    /// Tells the busy-loop check how to read the service's progress.
    TrackPosition(ReadPosition),
    /// A line for the trace.
    Trace(String),
    /// A guarantee is broken.
    Violation(String),
}

/// What tasks can see of their process.
#[derive(Debug, Default)]
struct Published {
    status: NodeStatus,
    now_ns: u64,
    wall_ms: u64,
    true_time: TrueTime,
}

#[derive(Debug)]
pub(super) struct SimulatedRuntime {
    me: PeerId,
    /// The origin of the monotonic clock. Only differences to it matter.
    origin: Instant,
    capacity_max: usize,
    published: Arc<Mutex<Published>>,
    applied: watch::Sender<Index>,
    effects: mpsc::Sender<TaskEffect>,
}

impl SimulatedRuntime {
    pub(super) fn new(me: PeerId, capacity_max: usize, effects: mpsc::Sender<TaskEffect>) -> Self {
        let applied = watch::Sender::new(Index(0));
        Self {
            me,
            origin: Instant::now(),
            capacity_max,
            published: Arc::default(),
            applied,
            effects,
        }
    }

    /// Shows the state of the process to its tasks.
    pub(super) fn publish(&self, process: &ProcessStatus<'_>) {
        let ProcessStatus { leader, term, cluster_time, membership, applied, now, wall_ms, .. } =
            *process;
        let voters = membership.voters.len();
        let members = membership.members.len();
        let status =
            NodeStatus { leader, term, cluster_time, voters, members, ..NodeStatus::default() };
        *lock(&self.published) =
            Published { status, now_ns: now.0, wall_ms, true_time: process.true_time };
        self.applied.send_if_modified(|before| std::mem::replace(before, applied) != applied);
    }

    pub(super) fn true_time(&self) -> TrueTime {
        lock(&self.published).true_time
    }

    pub(super) fn emit(&self, effect: TaskEffect) {
        // The effects of a process that has crashed are lost.
        let _ = self.effects.send(effect);
    }

    fn request_view(
        &self,
        effect: fn(oneshot::Sender<ExternalResult>) -> TaskEffect,
    ) -> BoxFuture<'_, Result<ReadView, RequestError>> {
        Box::pin(async move {
            let (sender, result) = oneshot::channel();
            self.emit(effect(sender));
            match result.await {
                Ok(ExternalResult::View(view)) => Ok(view),
                Ok(ExternalResult::Failed(error)) => Err(error),
                _ => Err(RequestError::Stopped),
            }
        })
    }
}

impl Clock for SimulatedRuntime {
    fn now(&self) -> Instant {
        self.origin + Duration::from_nanos(lock(&self.published).now_ns)
    }

    fn sleep_until(&self, deadline: Instant) -> BoxFuture<'static, ()> {
        let deadline_ns = u64::try_from((deadline - self.origin).as_nanos()).unwrap_or(u64::MAX);
        let published = Arc::clone(&self.published);
        let mut effects = Some(self.effects.clone());
        Box::pin(poll_fn(move |context| {
            if lock(&published).now_ns >= deadline_ns {
                return Poll::Ready(());
            }
            if let Some(effects) = effects.take() {
                let _ = effects.send(TaskEffect::WakeAt(
                    kernel::Instant(deadline_ns),
                    context.waker().clone(),
                ));
            }
            Poll::Pending
        }))
    }
}

impl Runtime for SimulatedRuntime {
    fn me(&self) -> PeerId {
        self.me
    }

    fn status(&self) -> NodeStatus {
        lock(&self.published).status
    }

    /// A simulated process only ever crashes, and its tasks end with it.
    fn is_stopped(&self) -> bool {
        false
    }

    fn applied(&self) -> watch::Receiver<Index> {
        self.applied.subscribe()
    }

    fn submit(&self, request: Request) -> PendingResponse {
        let (sender, result) = oneshot::channel();
        self.emit(TaskEffect::Submit(request, sender));
        Box::pin(async {
            match result.await {
                Ok(ExternalResult::Response(response)) => Ok(response),
                Ok(ExternalResult::Failed(error)) => Err(error),
                _ => Err(RequestError::Unknown),
            }
        })
    }

    /// A linearizable read satisfies every freshness level. The store's regular clients test the weaker levels.
    fn read(&self, _: Freshness) -> BoxFuture<'_, Result<ReadView, RequestError>> {
        self.request_view(|sender| TaskEffect::Submit(Request::Read, sender))
    }

    fn local_view(&self) -> BoxFuture<'_, Result<ReadView, RequestError>> {
        self.request_view(TaskEffect::ReadLocal)
    }

    fn clock(&self) -> &dyn Clock {
        self
    }

    fn wall_ms(&self) -> u64 {
        lock(&self.published).wall_ms
    }

    fn yield_now(&self) -> BoxFuture<'static, ()> {
        self.sleep_until(self.now() + Duration::from_nanos(1))
    }

    /// The result differs between nodes, so that a run covers every way in which a batch can start.
    fn local_loop(&self) -> Option<service::LocalLoop> {
        let clients = [None, Some(2), Some(4)][(self.me().node.0 % 3) as usize]?;
        Some(service::LocalLoop { number: 0, clients })
    }

    fn wait_until_quiet(&self) -> BoxFuture<'static, ()> {
        self.yield_now()
    }

    fn spawn_task(&self, task: BoxFuture<'static, ()>) {
        self.emit(TaskEffect::Spawn(task));
    }

    fn supervise_task(
        &self,
        what: &'static str,
        _: Thread,
        task: BoxFuture<'static, Result<(), FatalError>>,
    ) {
        self.spawn_task(Box::pin(async move {
            task.await.unwrap_or_else(|error| panic!("{what} has failed: {error}"));
        }));
    }

    fn run_blocking(&self, work: Box<dyn FnOnce() + Send>) -> BoxFuture<'static, ()> {
        let turn = self.yield_now();
        Box::pin(async {
            turn.await;
            work();
        })
    }

    fn capacity(&self, usual: usize) -> usize {
        usual.min(self.capacity_max)
    }
}
