//! Clients of the queue's service: producers, and consumers that wait, give up or disconnect.
//!
//! Producers use idempotency keys from their node's pool, as in the beanstalkd server. Each consumer uses a new key of
//! its own, so the stored keys soon reach their limit. Reaching the limit must not stop producers or consumers, and no
//! put may be executed twice.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Mutex},
};

use kernel::{Bytes, ClientId, DiskLimits, FatalError, Session};
use queue::{
    Command, ConnectionId, LeaseOwner, Put, Query, Response, Schedule, TaskAttributes, TaskId,
};
use queue_service::{LeaseOptions, QueueService, TakeFilter, UnreportedTasks};
use replica::sessions::WINDOW;
use service::{AttemptError, RequestFailure, RetryBudget, SessionPool};

use super::{
    IdleCluster, ServiceClients,
    client::{Client, Connections, REQUEST_TIMEOUT},
    lock,
};

/// The queue used during the faults, and the queue used after them. A crash can leave a task with an orphaned lease, so
/// only the tasks of the second queue must all be delivered.
const QUEUES: [&str; 2] = ["early", "late"];

/// The queue whose tasks belong to connections, as in beanstalkd. They are delivered again after a crash.
const TUBE: &str = "tube";

/// No lease expires during a run, because an expiry would hide that a task was taken but never delivered.
const LEASE: LeaseOptions = LeaseOptions { lease_ms: Some(3_600_000), holder: None };

/// Room for a few keys.
const LIMITS: DiskLimits = DiskLimits { session_bytes_max: 512, ..DiskLimits::NONE };

/// The number of producers at each node.
const PRODUCERS: usize = 2;

#[derive(Default)]
pub(super) struct Clients {
    /// The tasks that were put into the second queue, and the tasks that were delivered from any queue.
    put: Mutex<BTreeSet<TaskId>>,
    delivered: Mutex<BTreeSet<TaskId>>,
    /// The task of each put, by its unique payload.
    tasks: Mutex<BTreeMap<Bytes, TaskId>>,
    /// The queue for which each consumer waits.
    consumers: Connections<&'static str>,
    /// The workers that wait for a task of their connection, and the tasks that they have received.
    workers: Connections<(ConnectionId, BTreeSet<TaskId>)>,
}

/// The clients at one node.
struct AtNode {
    client: Client,
    service: Arc<QueueService>,
    sessions: SessionPool,
    /// The rows of the sessions table that the producers have used.
    rows: Mutex<BTreeSet<(ClientId, u64)>>,
    all: Arc<Clients>,
}

impl ServiceClients for Clients {
    fn start(self: Arc<Self>, client: &Client) {
        let service = QueueService::start(client.node.clone());
        let sessions = SessionPool::new(client.next_number() << 32);
        let at_node = Arc::new(AtNode {
            client: client.clone(),
            service,
            sessions,
            rows: Mutex::default(),
            all: self,
        });
        client.repeat(&Arc::new(client.clone()), super::deadlines::check_delay);
        (0..PRODUCERS).for_each(|_| client.repeat(&at_node, AtNode::produce));
        client.repeat(&at_node, AtNode::reserve);
        (0..3).for_each(|_| client.repeat(&at_node, AtNode::consume));
    }

    fn disk_limits(&self) -> Option<DiskLimits> {
        Some(LIMITS)
    }

    fn outstanding(&self, cluster: &IdleCluster) -> Result<Option<String>, FatalError> {
        let has_ready = |queue: &'static str| {
            let query = Query::Ready { queues: vec![queue.into()], kinds: Vec::new() };
            query.respond(&cluster.view).map(|response| response != Response::Ready(0))
        };
        for (node, queue) in self.consumers.all() {
            if has_ready(queue)? {
                return Ok(Some(format!("a consumer of {node} waits although a task is ready")));
            }
        }
        for (node, (holder, received)) in self.workers.all() {
            if let Response::Held { tasks, .. } = (Query::Held { holder }).respond(&cluster.view)?
                && tasks.iter().any(|held| !received.contains(&held.task))
            {
                return Ok(Some(format!(
                    "a connection at {node} holds a task that it has not received"
                )));
            }
        }
        if !cluster.is_undisturbed || has_ready(QUEUES[1])? {
            return Ok(None);
        }
        let missing = lock(&self.put).difference(&lock(&self.delivered)).next().copied();
        Ok(missing.map(|task| format!("task {} stays leased to a consumer that has left", task.0)))
    }
}

impl AtNode {
    fn queue(&self) -> &'static str {
        QUEUES[usize::from(self.client.is_stable())]
    }

    async fn produce(self: Arc<Self>) -> Option<()> {
        let queue = if self.client.one_in(4) { TUBE } else { self.queue() };
        let payload = Bytes::from(self.client.next_number().to_string());
        let put = Command::Put(Put {
            queue: queue.into(),
            attributes: TaskAttributes::default(),
            payload: payload.clone(),
            priority: 0,
            schedule: if self.client.one_in(8) { Schedule::AfterMs(30) } else { Schedule::AtOnce },
            lease_ms: None,
            retry: None,
            ttl_ms: None,
        });
        let key = self.sessions.take();
        let session = key.session();
        lock(&self.rows).insert((session.client, session.serial % WINDOW));
        self.client
            .require(lock(&self.rows).len() <= PRODUCERS, "the keys of finished puts pile up");
        if let Some(Response::Put { task, .. }) = self.execute(&put, session).await {
            self.check_task(&payload, task);
            lock(&self.all.put).extend((queue == QUEUES[1]).then_some(task));
        }
        drop(key);
        // Sometimes send a late duplicate of the put, perhaps after the other producer has reused the key's slot.
        self.client.pause().await;
        if self.client.one_in(4)
            && let Response::Put { task, .. } =
                self.service.submit(&put, Some(session)).await.ok()?
        {
            self.client.record("repeated_puts", format_args!("repeats the put of task {}", task.0));
            self.check_task(&payload, task);
        }
        Some(())
    }

    async fn execute(&self, command: &Command, session: Session) -> Option<Response> {
        let budget = RetryBudget::from(REQUEST_TIMEOUT).idempotent(true);
        let result = self.service.execute(command, Some(session), budget).await;
        let is_refused = result.as_ref().is_err_and(RequestFailure::is_key_refused);
        self.client.require(!is_refused, "the stored idempotency keys stop the queue");
        result.ok()
    }

    /// Checks that puts and tasks correspond one to one.
    fn check_task(&self, payload: &Bytes, task: TaskId) {
        let mut tasks = lock(&self.all.tasks);
        let is_unique = tasks.iter().all(|(put, other)| (put == payload) == (*other == task));
        self.client.require(
            is_unique,
            format_args!(
                "task {} duplicates a put, or was returned for two different puts",
                task.0
            ),
        );
        tasks.insert(payload.clone(), task);
    }

    /// Reserves some tasks for one connection, and keeps them.
    async fn reserve(self: Arc<Self>) -> Option<()> {
        let client = &self.client;
        let holder = self.service.new_connection_id();
        let filter = Arc::new(TakeFilter { queues: vec![TUBE.into()], kinds: Vec::new() });
        let mut unreported = UnreportedTasks::new(&self.service, holder);
        let mut received = BTreeSet::new();
        while received.len() < 8 {
            let _listed = self.all.workers.add(client, (holder, received.clone()));
            let mut guard =
                self.service.wait(&filter, LeaseOptions { holder: Some(holder), ..LEASE });
            let delivery = tokio::select! {
                biased;
                delivery = guard.task() => Some(delivery),
                () = unreported.suspected() => guard.leave().await,
            };
            let task = match delivery {
                Some(delivery) => Some(delivery.task.task),
                None => unreported.find(|task| received.contains(&task)).await.map(|found| found.0),
            };
            let Some(task) = task else {
                client.pause().await;
                continue;
            };
            client.record("reserved_tasks", format_args!("reserves task {}", task.0));
            client.require(received.insert(task), "a connection gets a task twice");
        }
        Some(())
    }

    async fn consume(self: Arc<Self>) -> Option<()> {
        let client = &self.client;
        let queue = self.queue();
        let filter = Arc::new(TakeFilter { queues: vec![queue.into()], kinds: Vec::new() });
        let mut guard = self.service.wait(&filter, LEASE);
        let listed = self.all.consumers.add(client, queue);
        let delivery = match client.wait_for(guard.task()).await {
            Some(delivery) => delivery,
            None if client.one_in(2) => guard.leave().await?,
            None => {
                client.record("disconnected_consumers", "disconnects while it waits");
                return Some(());
            }
        };
        drop(listed);
        let task = delivery.task.task;
        let claim = LeaseOwner::Token(delivery.task.token);
        self.check_task(&delivery.task.payload, task);
        client.record("delivered_tasks", format_args!("gets task {}", task.0));
        client.require(
            lock(&self.all.delivered).insert(task),
            format_args!("task {} is delivered twice", task.0),
        );
        let complete = Command::Complete { task, claim, result: Bytes::new() };
        self.execute(&complete, Session::new(ClientId(client.next_number().into()), 1))
            .await
            .map(drop)
    }
}
