//! Consumers that wait for tasks.

use std::sync::Arc;

use kernel::{Bytes, FormatVersion};
use queue::{Command, Put, QueueMachine, Schedule, TaskAttributes};
use queue_service::{LeaseOptions, QueueService, TakeFilter};

use super::node::{Call, TestNode};

struct Queue {
    node: TestNode<QueueMachine>,
    service: Arc<QueueService>,
}

impl Queue {
    fn start() -> Self {
        let node = TestNode::new(FormatVersion::LATEST);
        let service = QueueService::start(node.local.clone());
        Self { node, service }
    }

    /// Waits for a task, and returns its id. With `is_connection`, the consumer acts like a beanstalkd connection.
    fn wait(&mut self, queues: &[&str], kinds: &[&str], is_connection: bool) -> Call<u64> {
        let bytes =
            |names: &[&str]| names.iter().map(|name| Bytes::from(name.to_string())).collect();
        let filter = Arc::new(TakeFilter { queues: bytes(queues), kinds: bytes(kinds) });
        let holder = is_connection.then(|| self.service.new_connection_id());
        let mut guard = self.service.wait(&filter, LeaseOptions { lease_ms: None, holder });
        self.node.call(async move { guard.task().await.task.task.0 })
    }
}

fn put(queue: &'static str, kind: &'static str) -> Command {
    Command::Put(Put {
        queue: queue.into(),
        attributes: TaskAttributes { kind: kind.into(), ..TaskAttributes::default() },
        payload: Bytes::new(),
        priority: 0,
        schedule: Schedule::AtOnce,
        lease_ms: None,
        retry: None,
        ttl_ms: None,
    })
}

fn results(calls: &mut [Call<u64>]) -> Vec<Option<u64>> {
    calls.iter_mut().map(Call::result).collect()
}

#[test]
fn the_cost_of_a_put_does_not_grow_with_the_consumers_of_other_tasks() {
    let cost = |count| {
        let mut queue = Queue::start();
        let mut calls = Vec::new();
        for name in (0..count).map(|number: u32| number.to_string()) {
            calls.push(queue.wait(&[&name], &[], false));
            calls.push(queue.wait(&["default", &format!("own-{name}")], &[], true));
            calls.push(queue.wait(&["busy"], &[&name], false));
        }
        let cost = queue.node.cost_of_writes(|_| put("busy", "unwanted"));
        for command in [put("0", ""), put("own-0", ""), put("busy", "0")] {
            queue.node.write(&command);
        }
        assert_eq!(results(&mut calls).into_iter().flatten().collect::<Vec<_>>(), [22, 23, 24]);
        cost
    };
    assert_eq!(cost(100), cost(1));
}

#[test]
fn consumers_are_woken_when_a_pause_ends() {
    let mut queue = Queue::start();
    let mut calls = [queue.wait(&["a"], &["mail"], false), queue.wait(&["a"], &[], false)];
    queue.node.write(&Command::Pause { queue: "a".into(), for_ms: None });
    queue.node.write(&put("a", "mail"));
    queue.node.write(&put("a", ""));
    assert_eq!(results(&mut calls), [None, None]);
    queue.node.write(&Command::Resume { queue: "a".into() });
    assert_eq!(results(&mut calls), [Some(1), Some(2)]);
}

#[test]
fn consumers_with_different_filters_are_served_in_the_order_of_arrival() {
    let filters: [(&[&str], &[&str]); 6] = [
        (&["shared", "z"], &[]),
        (&["shared"], &["mail"]),
        (&["shared"], &[]),
        (&["shared", "z"], &[]),
        (&["a", "shared"], &[]),
        (&["shared"], &[]),
    ];
    for (is_connection, tasks) in [false, true]
        .into_iter()
        .flat_map(|is_connection| (1..=6).map(move |tasks| (is_connection, tasks)))
    {
        let mut queue = Queue::start();
        let mut calls = filters.map(|(queues, kinds)| queue.wait(queues, kinds, is_connection));
        let entries = queue.node.entries();
        (0..tasks).for_each(|_| drop(queue.node.apply(&put("shared", "mail"))));
        queue.node.run();
        let expected: Vec<_> = (1..=6).map(|task| (task <= tasks).then_some(task)).collect();
        assert_eq!(results(&mut calls), expected);
        assert_eq!(queue.node.entries() - entries, 2 * tasks, "no take is in vain");
    }
}

#[test]
fn a_new_consumer_does_not_overtake_a_waiting_consumer_for_a_task_that_was_just_put() {
    let mut queue = Queue::start();
    let first = queue.wait(&["a", "b"], &[], true);
    let service = Arc::clone(&queue.service);
    let second = queue.node.call(async move {
        service.submit(&put("a", ""), None).await.unwrap();
        let filter = Arc::new(TakeFilter { queues: vec!["a".into()], kinds: Vec::new() });
        service
            .wait(&filter, LeaseOptions { lease_ms: None, holder: None })
            .task()
            .await
            .task
            .task
            .0
    });
    assert_eq!(results(&mut [first, second]), [Some(1), None]);
}
