//! [`QueueService`]: a node's side of the work queue. It executes commands and reads, and consumers wait here for
//! tasks.
//!
//! The state machine does not track waiting consumers. This service keeps them in memory, checks after each applied
//! entry whether tasks are ready for the affected consumers, and takes tasks on their behalf. If a consumer disconnects
//! meanwhile, its task is returned to the queue.

mod filters;
mod payload_slots;
mod unreported;
mod wait_queues;

use std::{
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    time::Duration,
};

use kernel::{ClusterTime, FatalError, FormatVersion, ReadView, Session, Wire};
use queue::{
    Command, ConnectionId, Delivery, LeaseOwner, Query, ReadyChanges, Response, SET_CLOCK_FORMAT,
    Schedule, Take,
};
use raft::Request;
use service::{
    AttemptError, ClusterClock, LocalNode, RETRY_PAUSE, RequestFailure, RetryBudget, Thread,
    publish_wall_clock,
};
use tokio::sync::{Notify, oneshot, watch};

use payload_slots::PayloadSlots;
use wait_queues::{BatchedTake, WaitQueues};

pub use filters::TakeFilter;
pub use payload_slots::PayloadSlot;
pub use unreported::UnreportedTasks;
pub use wait_queues::{LeaseOptions, TimedDelivery};

/// In a race for the same tasks, a node waits this long for each node ranked ahead of it. A take is usually applied on
/// all nodes within this time.
const TURN_PER_RANK: Duration = Duration::from_millis(3);

/// How long the node tries to return a task: longer than an election takes.
const RETURN_TIMEOUT: Duration = Duration::from_secs(10);

/// A node's side of the work queue.
#[derive(Debug)]
pub struct QueueService {
    /// The node.
    pub node: LocalNode,
    clock: Arc<ClusterClock>,
    wait_queues: Mutex<WaitQueues>,
    payload_slots: PayloadSlots,
    /// Triggers a check for ready tasks even though no entry was applied.
    recheck: Notify,
    is_retry_planned: AtomicBool,
    connections: AtomicU64,
    /// Changes when a take for a connection ends with an unknown outcome, and again when that outcome is decided.
    uncertain_takes: watch::Sender<()>,
    /// Wakes the task that waits until takes with an unknown outcome can no longer be applied.
    unsettled_takes: Notify,
}

impl QueueService {
    /// Starts the service of `node`. It runs as long as the node does.
    pub fn start(node: LocalNode) -> Arc<Self> {
        let service = Arc::new(Self {
            node: node.clone(),
            clock: ClusterClock::start(&node),
            wait_queues: Mutex::default(),
            payload_slots: PayloadSlots::default(),
            recheck: Notify::new(),
            is_retry_planned: AtomicBool::new(false),
            connections: AtomicU64::new(0),
            uncertain_takes: watch::Sender::new(()),
            unsettled_takes: Notify::new(),
        });
        let name = "the task that takes tasks for waiting consumers";
        node.supervise(name, Thread::Shared, Arc::clone(&service).run());
        node.spawn(Arc::clone(&service).settle_connections());
        let clock_service = Arc::clone(&service);
        let publish = move |wall_ms| Arc::clone(&clock_service).publish_time(wall_ms);
        node.supervise(
            "the queue's clock",
            Thread::Shared,
            publish_wall_clock(node.clone(), publish),
        );
        service
    }

    /// The current cluster time, used to report the remaining time of a lease or a delay. It is never earlier than the
    /// time of `view`.
    pub fn cluster_time(&self, view: &ReadView) -> ClusterTime {
        self.clock.now(view)
    }

    /// Limits the memory of the payloads that are on their way to clients. Only the first call has an effect.
    pub fn limit_payloads(&self, bytes_max: usize) {
        self.payload_slots.limit(bytes_max);
    }

    /// Waits briefly for room for a payload. Takes do that by themselves, apart from those of a given task.
    pub async fn reserve_payload(&self) -> Result<PayloadSlot, RequestFailure> {
        self.payload_slots.reserve(&self.node).await
    }

    /// Returns a connection id that is unique in the cluster and never reused.
    pub fn new_connection_id(&self) -> ConnectionId {
        let own_id = self.node.me();
        let connection = self.connections.fetch_add(1, Ordering::Relaxed) + 1;
        ConnectionId { node: own_id.node, incarnation: own_id.incarnation, connection }
    }

    /// True if the cluster has other members.
    pub fn has_others(&self) -> bool {
        self.node.status().members > 1
    }

    /// If a connection's request ended with an unknown outcome, tells the connections to search for
    /// [`UnreportedTasks`].
    pub fn note_uncertain_take(&self, error: &RequestFailure) {
        if error.is_unknown() {
            self.uncertain_takes.send_replace(());
            self.unsettled_takes.notify_one();
        }
    }

    /// Submits a command to the log. This happens at the time of the call, so the commands of one caller are applied in
    /// the order of its calls, unless one is refused.
    pub fn submit(
        self: &Arc<Self>,
        command: &Command,
        session: Option<Session>,
    ) -> impl Future<Output = Result<Response, RequestFailure>> + Send + use<> {
        let pending = self.node.submit(Request::Command { data: command.to_bytes(), session });
        let ready_queue = match command {
            Command::Put(put) | Command::PutIgnoringFailed(put)
                if put.schedule == Schedule::AtOnce =>
            {
                Some(put.queue.clone())
            }
            _ => None,
        };
        let service = Arc::clone(self);
        async move {
            let response = pending.await.map_err(RequestFailure::Request)?;
            let response = Response::from_bytes(response).map_err(|error| {
                let what = format!("cannot decode the queue's response: {error}");
                RequestFailure::Fatal(FatalError::Corrupt(what))
            })?;
            if let (Some(queue), Response::Put { is_duplicate: false, .. }) =
                (&ready_queue, &response)
            {
                service.wait_queues().count_put(queue);
            }
            Ok(response)
        }
    }

    /// Executes a command, and retries it as long as `budget` lasts. A worker's command is executed even if its
    /// idempotency key cannot be stored; otherwise its task would run again.
    pub async fn execute(
        self: &Arc<Self>,
        command: &Command,
        session: Option<Session>,
        budget: RetryBudget,
    ) -> Result<Response, RequestFailure> {
        match budget.run(self.node.clock(), || self.submit(command, session)).await {
            Err(error) if error.is_key_refused() && is_safe_without_key(command) => {
                budget.run(self.node.clock(), || self.submit(command, None)).await
            }
            result => result,
        }
    }

    /// A linearizable read view.
    pub async fn read_view(&self) -> Result<ReadView, RequestFailure> {
        Ok(self.node.read_view(RetryBudget::LEADERSHIP_CHANGE).await?)
    }

    /// A read view of this node's replica, which includes everything that it has responded to.
    pub async fn local_view(&self) -> Result<ReadView, RequestFailure> {
        Ok(self.node.local_view().await?)
    }

    /// Takes tasks if some are ready now. If there are none, nothing is written to the log.
    pub async fn take_now(
        self: &Arc<Self>,
        filter: &TakeFilter,
        lease_options: LeaseOptions,
        count: u32,
    ) -> Result<Vec<TimedDelivery>, RequestFailure> {
        let ready_here = count_ready(&self.local_view().await?, filter)?;
        if ready_here == 0 && count_ready(&self.read_view().await?, filter)? == 0 {
            return Ok(Vec::new());
        }
        self.take(filter, lease_options, count).await
    }

    /// Like [`QueueService::take_now`], but only if this node's replica already has ready tasks.
    pub async fn take_if_ready_here(
        self: &Arc<Self>,
        filter: &TakeFilter,
        lease_options: LeaseOptions,
        count: u32,
    ) -> Result<Vec<TimedDelivery>, RequestFailure> {
        match count_ready(&self.local_view().await?, filter)? {
            0 => Ok(Vec::new()),
            _ => self.take(filter, lease_options, count).await,
        }
    }

    /// Begins to wait for a task.
    pub fn wait(
        self: &Arc<Self>,
        filter: &Arc<TakeFilter>,
        lease_options: LeaseOptions,
    ) -> WaitGuard {
        let (number, task) = self.wait_queues().join(filter, lease_options);
        let takes = self.wait_queues().take_local_puts(filter);
        if takes.is_empty() {
            self.recheck.notify_one();
        }
        self.submit_takes(takes);
        WaitGuard { service: Arc::clone(self), filter: Arc::clone(filter), number, task }
    }

    /// How many consumers wait at this node.
    pub fn waiting(&self) -> usize {
        self.wait_queues().count()
    }

    /// Submits a take at the time of the call, unless it must wait for room for its payloads.
    fn take(
        self: &Arc<Self>,
        filter: &TakeFilter,
        lease_options: LeaseOptions,
        count: u32,
    ) -> impl Future<Output = Result<Vec<TimedDelivery>, RequestFailure>> + Send + use<> {
        let command = Command::Take(Take {
            queues: filter.queues.clone(),
            kinds: filter.kinds.clone(),
            count,
            lease_ms: lease_options.lease_ms,
            holder: lease_options.holder,
        });
        let submitted =
            self.payload_slots.try_reserve().map(|slot| (slot, self.submit(&command, None)));
        let service = Arc::clone(self);
        async move {
            let (slot, response) = match submitted {
                Some(submitted) => submitted,
                None => (service.reserve_payload().await?, service.submit(&command, None)),
            };
            match response.await? {
                Response::Delivered { cluster_time, mut tasks } => {
                    for task in &mut tasks {
                        task.payload = slot.attach_to(std::mem::take(&mut task.payload));
                    }
                    let mut wait_queues = service.wait_queues();
                    tasks.iter().for_each(|task| wait_queues.count_taken(&task.queue));
                    Ok(timed_deliveries(cluster_time, tasks))
                }
                response => Err(unexpected_response_failure(&response)),
            }
        }
    }

    async fn run(self: Arc<Self>) -> Result<(), FatalError> {
        let mut applied = self.node.applied();
        let mut changes = ReadyChanges::default();
        loop {
            // Applied entries matter only to idle consumers, which have no take in flight. A consumer that becomes idle
            // requests a check.
            let has_idle = self.wait_queues().has_idle();
            if !has_idle {
                changes = ReadyChanges::default();
            }
            tokio::select! {
                biased;
                changed = applied.changed(), if has_idle => match changed {
                    Ok(()) => { applied.borrow_and_update(); }
                    Err(_) => return Ok(()),
                },
                () = self.recheck.notified() => {}
            }
            if let Err(RequestFailure::Fatal(fault)) = self.serve_wait_queues(&mut changes).await {
                return Err(fault);
            }
        }
    }

    /// Takes the tasks that are ready now on behalf of the waiting consumers.
    async fn serve_wait_queues(
        self: &Arc<Self>,
        changes: &mut ReadyChanges,
    ) -> Result<(), RequestFailure> {
        if !self.wait_queues().has_idle() {
            return Ok(());
        }
        let view = self.local_view().await.inspect_err(|_| self.recheck_soon())?;
        let changed = changes.advance(&view)?;
        let due = self.wait_queues().take_due(changed.as_deref());
        let mut ready = Vec::new();
        for filter in due {
            if !filter.kinds.is_empty() {
                changes.note_pauses(&view, &filter.queues)?;
            }
            let count = count_ready(&view, &filter)?;
            ready.push((filter, count as usize));
        }
        let delay = self.turn_delay(&view);
        let decision = self.wait_queues().decide(&ready, delay, self.node.now());
        self.submit_takes(decision.takes);
        if decision.has_begun_delay {
            self.recheck_in(delay);
        }
        Ok(())
    }

    /// How long this node waits before it takes tasks that are ready. The members take turns at going first, so that
    /// they seldom race for the same task.
    fn turn_delay(&self, view: &ReadView) -> Duration {
        let meta = view.meta();
        let own_id = self.node.me().node;
        let members = &meta.membership.members;
        let position = members.keys().take_while(|node| **node < own_id).count() as u64;
        let members = members.len().max(1) as u64;
        let rank = (position + meta.applied.index.0) % members;
        TURN_PER_RANK * u32::try_from(rank).unwrap_or(u32::MAX)
    }

    /// Submits takes for waiting consumers. Spawned async tasks can run in any order, so the takes are submitted here
    /// and those tasks only await the responses.
    fn submit_takes(self: &Arc<Self>, takes: Vec<BatchedTake>) {
        for take in takes {
            let count = u32::try_from(take.numbers.len()).expect("a batch is small");
            let taken = self.take(&take.filter, take.lease_options, count);
            let service = Arc::clone(self);
            self.node.spawn_local(Box::pin(async move { service.finish_take(&take, taken.await) }));
        }
    }

    /// Hands the tasks of a take to its consumers.
    fn finish_take(
        self: &Arc<Self>,
        take: &BatchedTake,
        taken: Result<Vec<TimedDelivery>, RequestFailure>,
    ) {
        let has_failed = taken.is_err();
        if let (Err(error), Some(_)) = (&taken, take.lease_options.holder) {
            self.note_uncertain_take(error);
        }
        let unclaimed =
            self.wait_queues().finish_take(&take.filter, &take.numbers, taken.unwrap_or_default());
        for task in unclaimed {
            self.node.spawn(Arc::clone(self).return_task(task));
        }
        if has_failed {
            self.recheck_soon();
        } else if self.wait_queues().has_idle() {
            self.recheck.notify_one();
        }
    }

    /// Returns a task whose consumer has disconnected. If that fails, the task is ready again when its lease expires.
    async fn return_task(self: Arc<Self>, delivery: TimedDelivery) {
        let task = delivery.task.task;
        let claim = LeaseOwner::Token(delivery.task.token);
        let command = Command::Release { task, claim, priority: None, delay_ms: 0 };
        let budget = RetryBudget::from(RETURN_TIMEOUT).idempotent(true);
        let _ = self.execute(&command, None, budget).await;
    }

    /// Schedules a recheck on a timer that all failures share. Each check may start several takes, so per-failure
    /// timers would multiply.
    fn recheck_soon(self: &Arc<Self>) {
        if self.is_retry_planned.swap(true, Ordering::AcqRel) {
            return;
        }
        let service = Arc::clone(self);
        self.node.spawn(async move {
            service.node.sleep(RETRY_PAUSE).await;
            service.is_retry_planned.store(false, Ordering::Release);
            service.recheck.notify_one();
        });
    }

    fn recheck_in(self: &Arc<Self>, wait: Duration) {
        let service = Arc::clone(self);
        self.node.spawn(async move {
            service.node.sleep(wait).await;
            service.recheck.notify_one();
        });
    }

    /// Sends the wall-clock time to the queue, if all members support that command. Returns true if the command was
    /// applied and every delay that predates the first such command now has a timer. Each command adds only some of the
    /// missing timers.
    async fn publish_time(self: Arc<Self>, wall_ms: u64) -> bool {
        let Ok(view) = self.local_view().await else {
            return false;
        };
        FormatVersion::of_group(&view).is_ok_and(|written| written >= SET_CLOCK_FORMAT)
            && self.submit(&Command::SetClock { wall_ms }, None).await.is_ok()
            && self
                .local_view()
                .await
                .is_ok_and(|view| queue::has_early_delays(&view).is_ok_and(|has_some| !has_some))
    }

    /// Releases the tasks of connections that ended with an earlier process of this node.
    ///
    /// Afterwards the same command, now a no-op, is sent as a barrier after each take with an unknown outcome. Such a
    /// take may be applied after its connection has searched for it, but not after a later command from this node.
    async fn settle_connections(self: Arc<Self>) {
        let own_id = self.node.me();
        let command = Command::ReleaseEarlierIncarnations {
            node: own_id.node,
            incarnation: own_id.incarnation,
        };
        if own_id.incarnation.0 > 1 {
            self.retry_until_done(&command).await;
        }
        loop {
            self.unsettled_takes.notified().await;
            self.retry_until_done(&command).await;
            self.uncertain_takes.send_replace(());
        }
    }

    /// Retries a command until it succeeds, or until the node stops. The command must be safe to repeat.
    pub async fn retry_until_done(self: &Arc<Self>, command: &Command) {
        self.node.retry_until_stopped(|| self.submit(command, None)).await;
    }

    fn wait_queues(&self) -> MutexGuard<'_, WaitQueues> {
        self.wait_queues.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Adds the cluster time of the take to each delivery.
pub fn timed_deliveries(cluster_time: ClusterTime, tasks: Vec<Delivery>) -> Vec<TimedDelivery> {
    tasks.into_iter().map(|task| TimedDelivery { task, cluster_time }).collect()
}

/// True if the command is safe to repeat without an idempotency key: a second copy fails or only renews the same lease,
/// because task ids and tokens are never reused.
const fn is_safe_without_key(command: &Command) -> bool {
    match command {
        Command::Delete { .. } => true,
        // Only a token is safe. A lease that a connection owns is not, because the connection may have reserved the
        // same task again before the second copy is applied.
        Command::Complete { claim, .. }
        | Command::Fail { claim, .. }
        | Command::Extend { claim, .. }
        | Command::Release { claim, .. }
        | Command::Bury { claim, .. } => matches!(claim, LeaseOwner::Token(_)),
        _ => false,
    }
}

/// How many tasks match the filter and are ready.
fn count_ready(view: &ReadView, filter: &TakeFilter) -> Result<u32, RequestFailure> {
    let query = Query::Ready { queues: filter.queues.clone(), kinds: filter.kinds.clone() };
    match query.respond(view).map_err(RequestFailure::Fatal)? {
        Response::Ready(count) => Ok(count),
        response => Err(unexpected_response_failure(&response)),
    }
}

/// The failure for a response that does not belong to the query. It is a bug.
pub fn unexpected_response_failure(response: &Response) -> RequestFailure {
    let what = format!("unexpected response: {response:?}");
    RequestFailure::Fatal(FatalError::StateMachine(what))
}

/// A consumer's place in a wait queue. Dropping it leaves the queue.
#[derive(Debug)]
pub struct WaitGuard {
    service: Arc<QueueService>,
    filter: Arc<TakeFilter>,
    number: u64,
    task: oneshot::Receiver<TimedDelivery>,
}

impl WaitGuard {
    /// Waits for the task. Cancel safe.
    pub async fn task(&mut self) -> TimedDelivery {
        match (&mut self.task).await {
            Ok(task) => task,
            // The sender is dropped only when the consumer leaves, so nobody waits here any more.
            Err(_) => std::future::pending().await,
        }
    }

    /// Leaves the wait queue. Returns a task that was just taken for this consumer, if there is one; the consumer then
    /// owns it.
    pub async fn leave(mut self) -> Option<TimedDelivery> {
        self.service.wait_queues().leave(&self.filter, self.number);
        (&mut self.task).await.ok()
    }
}

impl Drop for WaitGuard {
    fn drop(&mut self) {
        self.task.close();
        self.service.wait_queues().leave(&self.filter, self.number);
        if let Ok(task) = self.task.try_recv() {
            self.service.node.spawn(Arc::clone(&self.service).return_task(task));
        }
    }
}
