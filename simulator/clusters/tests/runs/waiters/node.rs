//! [`TestNode`]: a node that applies each command at once, and counts what its tasks do. Its clock stands still.

use std::{
    fmt::Debug,
    sync::{
        Arc, Mutex, MutexGuard,
        atomic::{AtomicBool, Ordering},
    },
    task::{Context, Wake, Waker},
    time::Instant,
};

use kernel::{
    Bytes, FatalError, FormatVersion, Index, PeerId, ReadView, Refusal, StateMachine, Wire,
};
use raft::Request;
use service::{
    BoxFuture, Clock, Freshness, LocalLoop, LocalNode, NodeStatus, PendingResponse, RequestError,
    Runtime, Thread,
};
use standalone::SingleReplica;
use tokio::sync::{oneshot, watch};

pub(super) struct TestNode<M> {
    pub(super) local: LocalNode,
    runtime: Arc<TestRuntime<M>>,
    tasks: Vec<(BoxFuture<'static, ()>, Arc<IsWoken>)>,
    polls: u64,
}

/// The amount of work that a node has done.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Cost {
    wake_ups: u64,
    reads: u64,
    entries: u64,
}

/// A client's call. Dropping it cancels the call.
pub(super) struct Call<T>(oneshot::Receiver<T>);

impl<T> Call<T> {
    /// The result, if the call has ended since this was last asked.
    pub(super) fn result(&mut self) -> Option<T> {
        self.0.try_recv().ok()
    }
}

struct IsWoken(AtomicBool);

impl Wake for IsWoken {
    fn wake(self: Arc<Self>) {
        self.0.store(true, Ordering::Relaxed);
    }
}

impl<M: StateMachine + Default + Debug> TestNode<M> {
    pub(super) fn new(format: FormatVersion) -> Self {
        let mut replica = SingleReplica::of_format(format);
        replica.applies_twice = false;
        let runtime = Arc::new(TestRuntime {
            replica: Mutex::new(replica),
            applied: watch::Sender::new(Index(0)),
            spawned: Mutex::default(),
            refuses_keys: false.into(),
            now: Instant::now(),
        });
        Self { local: LocalNode(runtime.clone()), runtime, tasks: Vec::new(), polls: 0 }
    }

    /// Runs tasks until all of them wait. The youngest goes first, as it may on a real node.
    pub(super) fn run(&mut self) {
        loop {
            let spawned = std::mem::take(&mut *self.runtime.spawned.lock().unwrap());
            self.tasks
                .extend(spawned.into_iter().map(|task| (task, Arc::new(IsWoken(true.into())))));
            let is_woken = |(_, flag): &(_, Arc<IsWoken>)| flag.0.swap(false, Ordering::Relaxed);
            let Some(position) = self.tasks.iter().rposition(is_woken) else {
                return;
            };
            self.polls += 1;
            let (task, flag) = &mut self.tasks[position];
            let waker = Waker::from(Arc::clone(flag));
            if task.as_mut().poll(&mut Context::from_waker(&waker)).is_ready() {
                drop(self.tasks.remove(position));
            }
        }
    }

    /// Starts a call, and runs it until it waits.
    pub(super) fn call<T: Send + 'static>(
        &mut self,
        call: impl Future<Output = T> + Send + 'static,
    ) -> Call<T> {
        let (mut sender, receiver) = oneshot::channel();
        self.local.spawn(async move {
            tokio::select! {
                biased;
                () = sender.closed() => {}
                result = call => drop(sender.send(result)),
            }
        });
        self.run();
        Call(receiver)
    }

    /// Applies a command without running any task.
    pub(super) fn apply(&self, command: &impl Wire) -> Bytes {
        self.runtime.apply(&command.to_bytes())
    }

    /// Applies a command, and runs the tasks that it wakes.
    pub(super) fn write(&mut self, command: &impl Wire) {
        self.apply(command);
        self.run();
    }

    /// From now on, the node has no room for idempotency keys.
    pub(super) fn refuse_keys(&self) {
        self.runtime.refuses_keys.store(true, Ordering::Relaxed);
    }

    /// Advances the cluster time.
    pub(super) fn wait_ms(&self, wait_ms: u64) {
        self.runtime.replica().wait_ms(wait_ms);
    }

    pub(super) fn view(&self) -> ReadView {
        self.runtime.replica().read_view()
    }

    pub(super) fn entries(&self) -> u64 {
        self.view().meta().applied.index.0
    }

    /// The cost of twenty writes. Earlier rows are flushed first, because only reads of flushed rows are counted.
    pub(super) fn cost_of_writes<C: Wire>(&mut self, command: impl Fn(u64) -> C) -> Cost {
        self.runtime.replica().flush();
        self.write(&command(0));
        let polls = self.polls;
        let entries = self.entries();
        let reads = self.runtime.replica().reads();
        (1..=20).for_each(|number| self.write(&command(number)));
        let reads = self.runtime.replica().reads() - reads;
        Cost { wake_ups: self.polls - polls, reads, entries: self.entries() - entries }
    }
}

struct TestRuntime<M> {
    replica: Mutex<SingleReplica<M>>,
    applied: watch::Sender<Index>,
    spawned: Mutex<Vec<BoxFuture<'static, ()>>>,
    refuses_keys: AtomicBool,
    now: Instant,
}

impl<M> Debug for TestRuntime<M> {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter.debug_struct("TestRuntime").finish_non_exhaustive()
    }
}

impl<M: StateMachine> TestRuntime<M> {
    fn replica(&self) -> MutexGuard<'_, SingleReplica<M>> {
        self.replica.lock().unwrap()
    }

    fn apply(&self, data: &[u8]) -> Bytes {
        let mut replica = self.replica();
        let response = replica.apply_command(data).unwrap();
        self.applied.send_replace(replica.tables.meta().applied.index);
        response
    }
}

impl<M: StateMachine> Clock for TestRuntime<M> {
    fn now(&self) -> Instant {
        self.now
    }

    // Sleep: this clock is virtual.
    fn sleep_until(&self, _: Instant) -> BoxFuture<'static, ()> {
        Box::pin(std::future::pending())
    }
}

impl<M: StateMachine> Runtime for TestRuntime<M> {
    fn me(&self) -> PeerId {
        PeerId::default()
    }

    fn status(&self) -> NodeStatus {
        NodeStatus { leader: Some(self.me().node), voters: 1, members: 1, ..NodeStatus::default() }
    }

    fn is_stopped(&self) -> bool {
        false
    }

    fn applied(&self) -> watch::Receiver<Index> {
        self.applied.subscribe()
    }

    fn submit(&self, request: Request) -> PendingResponse {
        let Request::Command { data, session } = request else {
            panic!("{request:?} is no command")
        };
        if session.is_some() && self.refuses_keys.load(Ordering::Relaxed) {
            return Box::pin(std::future::ready(Err(RequestError::Refused(
                Refusal::TooManySessions,
            ))));
        }
        Box::pin(std::future::ready(Ok(self.apply(&data))))
    }

    fn read(&self, _: Freshness) -> BoxFuture<'_, Result<ReadView, RequestError>> {
        self.local_view()
    }

    fn local_view(&self) -> BoxFuture<'_, Result<ReadView, RequestError>> {
        Box::pin(async { Ok(self.replica().read_view()) })
    }

    fn clock(&self) -> &dyn Clock {
        self
    }

    fn wall_ms(&self) -> u64 {
        self.replica().wall_ms()
    }

    fn yield_now(&self) -> BoxFuture<'static, ()> {
        Box::pin(async {})
    }

    fn local_loop(&self) -> Option<LocalLoop> {
        None
    }

    fn wait_until_quiet(&self) -> BoxFuture<'static, ()> {
        self.yield_now()
    }

    fn spawn_task(&self, task: BoxFuture<'static, ()>) {
        self.spawned.lock().unwrap().push(task);
    }

    fn supervise_task(
        &self,
        what: &'static str,
        _: Thread,
        task: BoxFuture<'static, Result<(), FatalError>>,
    ) {
        self.spawn_task(Box::pin(async move { task.await.expect(what) }));
    }

    fn run_blocking(&self, work: Box<dyn FnOnce() + Send>) -> BoxFuture<'static, ()> {
        Box::pin(async { work() })
    }
}
