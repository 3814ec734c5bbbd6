//! Clients of the queue's service: producers, and consumers that wait, give up or disconnect.

use std::{
    collections::BTreeSet,
    sync::{Arc, Mutex},
};

use kernel::{Bytes, FatalError};
use queue::{
    Command, ConnectionId, LeaseOwner, Put, Query, Response, Schedule, TaskAttributes, TaskId,
};
use queue_service::{LeaseOptions, QueueService, TakeFilter, UnreportedTasks};

use super::{
    IdleCluster, ServiceClients,
    client::{Client, Connections, REQUEST_TIMEOUT},
    lock,
};

/// The queues that are used during the faults and after them. After a crash, a task stays leased to nobody, so only the
/// tasks of the second one must all arrive.
const QUEUES: [&str; 2] = ["early", "late"];

/// The queue whose tasks belong to connections, as in beanstalkd. They are delivered again after a crash.
const TUBE: &str = "tube";

/// No lease expires during a run, which would hide that its task was taken for nobody.
const LEASE: LeaseOptions = LeaseOptions { lease_ms: Some(3_600_000), holder: None };

#[derive(Default)]
pub(super) struct Clients {
    /// The tasks that were put into the second queue, and the tasks that were delivered from any.
    put: Mutex<BTreeSet<TaskId>>,
    delivered: Mutex<BTreeSet<TaskId>>,
    /// The queue for which each consumer waits.
    consumers: Connections<&'static str>,
    /// The workers that wait for a task of their connection, and the tasks that they have received.
    workers: Connections<(ConnectionId, BTreeSet<TaskId>)>,
}

/// The clients at one node.
struct AtNode {
    client: Client,
    service: Arc<QueueService>,
    all: Arc<Clients>,
}

impl ServiceClients for Clients {
    fn start(self: Arc<Self>, client: &Client) {
        let service = QueueService::start(client.node.clone());
        let at_node = Arc::new(AtNode { client: client.clone(), service, all: self });
        client.repeat(&Arc::new(client.clone()), super::deadlines::check_delay);
        client.repeat(&at_node, AtNode::produce);
        client.repeat(&at_node, AtNode::reserve);
        (0..3).for_each(|_| client.repeat(&at_node, AtNode::consume));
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
        let put = Command::Put(Put {
            queue: queue.into(),
            attributes: TaskAttributes::default(),
            payload: Bytes::new(),
            priority: 0,
            schedule: if self.client.one_in(8) { Schedule::AfterMs(30) } else { Schedule::AtOnce },
            lease_ms: None,
            retry: None,
            ttl_ms: None,
        });
        if let Response::Put { task, .. } =
            self.service.execute(&put, None, REQUEST_TIMEOUT.into()).await.ok()?
        {
            lock(&self.all.put).extend((queue == QUEUES[1]).then_some(task));
        }
        Some(())
    }

    /// Reserves some tasks for one connection, and keeps them.
    async fn reserve(self: Arc<Self>) -> Option<()> {
        let (client, holder) = (&self.client, self.service.new_connection_id());
        let filter = Arc::new(TakeFilter { queues: vec![TUBE.into()], kinds: Vec::new() });
        let (mut unreported, mut received) =
            (UnreportedTasks::new(&self.service, holder), BTreeSet::new());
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
        let (client, queue) = (&self.client, self.queue());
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
        let (task, claim) = (delivery.task.task, LeaseOwner::Token(delivery.task.token));
        client.record("delivered_tasks", format_args!("gets task {}", task.0));
        client.require(
            lock(&self.all.delivered).insert(task),
            format_args!("task {} is delivered twice", task.0),
        );
        self.service
            .submit(&Command::Complete { task, claim, result: Bytes::new() }, None)
            .await
            .ok()
            .map(drop)
    }
}
