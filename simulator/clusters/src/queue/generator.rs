//! Draws the next operation of a client, which is both a producer and a worker.

use engine::ClientSettings;
use history_checker::queue::{QueueInput, Retry, Task};
use kernel::Rng;
use queue::{PRIORITY_HIGH, PRIORITY_LOW, PRIORITY_NORMAL, Settings};

use super::{
    request::MILLISECOND,
    workers::{HeldDelivery, QueueCall, Workers},
};

/// The longest lease. It must end well before the time limit of the final calls.
pub(super) const LEASE_MS_MAX: u64 = 2_000;

/// Producers put no more tasks while this many are open.
const OPEN_TASKS_MAX: u64 = 25;

/// The number of deduplication keys in each queue.
const KEYS: u64 = 3;

/// The settings of the workload of one run.
#[derive(Clone, Debug)]
pub(super) struct WorkloadProfile {
    /// The settings of queues that are configured.
    pub(super) settings: Settings,
    /// The possible durations of leases, in milliseconds.
    leases_ms: Vec<u64>,
    /// The percentages of tasks with a delay, a time to live, and a deduplication key.
    delayed_percent: u64,
    expiring_percent: u64,
    keyed_percent: u64,
    /// The percentage of deliveries that are completed.
    completed_percent: u64,
    /// One in this many calls is a rare kind of call.
    rare_one_in: u64,
}

impl WorkloadProfile {
    pub(super) fn draw(rng: &mut Rng) -> Self {
        let retention_ms = *rng.pick(&[0, 200, 2_000]).expect("some times");
        let length_max = *rng.pick(&[0, 0, 15]).expect("some lengths");
        let leases_ms = match rng.below(3) {
            0 => vec![LEASE_MS_MAX],
            1 => vec![100, 400],
            _ => vec![50, 300, LEASE_MS_MAX],
        };
        Self {
            settings: Settings { length_max, retention_ms, ..Settings::default() },
            leases_ms,
            delayed_percent: *rng.pick(&[10, 50]).expect("some shares"),
            expiring_percent: *rng.pick(&[0, 30]).expect("some shares"),
            keyed_percent: *rng.pick(&[0, 20, 60]).expect("some shares"),
            completed_percent: *rng.pick(&[30, 60]).expect("some shares"),
            rare_one_in: *rng.pick(&[12, 40, 200]).expect("some rates"),
        }
    }

    fn lease_ms(&self, rng: &mut Rng) -> u64 {
        *rng.pick(&self.leases_ms).expect("some leases")
    }
}

impl Workers {
    /// Draws the next call of a client.
    pub(super) fn draw_call(
        &mut self,
        client: usize,
        settings: &ClientSettings,
        rng: &mut Rng,
    ) -> QueueCall {
        if rng.ratio(settings.reads_percent, 400) {
            let queue = self.draw_queue(rng);
            return QueueCall::of(if rng.ratio(1, 2) {
                QueueInput::ReadStats
            } else {
                QueueInput::ListDeadLetters(queue)
            });
        }
        if rng.ratio(1, self.profile.rare_one_in)
            && let Some(call) = self.draw_rare_call(client, rng)
        {
            return call;
        }
        if rng.ratio(1, 10)
            && let Some(stale_delivery) = rng.pick(&self.clients[client].stale_deliveries).cloned()
        {
            return self.draw_delivery_call(&stale_delivery, settings.value_bytes_max, rng);
        }
        if rng.ratio(7, 8)
            && let Some(delivery) = rng.pick(&self.clients[client].deliveries).cloned()
        {
            return self.draw_delivery_call(&delivery, settings.value_bytes_max, rng);
        }
        let is_full = self.open_tasks() >= OPEN_TASKS_MAX;
        if is_full || rng.ratio(1, 2) {
            self.draw_take(client, rng)
        } else {
            let queue = self.draw_queue(rng);
            self.draw_put(queue, settings.value_bytes_max, rng)
        }
    }

    fn draw_queue(&self, rng: &mut Rng) -> Vec<u8> {
        rng.pick(&self.queues).expect("some queues").clone()
    }

    /// Puts a new task.
    pub(super) fn draw_put(&mut self, queue: Vec<u8>, bytes_max: u64, rng: &mut Rng) -> QueueCall {
        let profile = self.profile.clone();
        let priorities = [0, PRIORITY_HIGH, PRIORITY_NORMAL, PRIORITY_NORMAL, PRIORITY_LOW];
        let draw_ns = |rng: &mut Rng, min: u64, max: u64| rng.between(min, max) * MILLISECOND;
        let is_delayed = rng.ratio(profile.delayed_percent, 100);
        let expires = rng.ratio(profile.expiring_percent, 100);
        let key = rng.ratio(profile.keyed_percent, 100).then(|| rng.below(KEYS));
        let task = Task {
            name: self.new_name(),
            queue,
            priority: *rng.pick(&priorities).expect("some priorities"),
            key: key.map(|key| format!("k{key}").into_bytes()),
            delay_ns: if is_delayed { draw_ns(rng, 1, 1_500) } else { 0 },
            time_to_live_ns: expires.then(|| draw_ns(rng, 50, 3_000)),
            retry: draw_retry(rng),
            retention_ns: profile.settings.retention_ms * MILLISECOND,
        };
        let padding = draw_padding(bytes_max, rng);
        let lease_ms = Some(profile.lease_ms(rng));
        QueueCall { lease_ms, padding, ..QueueCall::of(QueueInput::Put(task)) }
    }

    /// Takes from one queue or from all of them.
    fn draw_take(&mut self, client: usize, rng: &mut Rng) -> QueueCall {
        let queues = if rng.ratio(1, 2) { self.queues.clone() } else { vec![self.draw_queue(rng)] };
        let count = if rng.ratio(2, 3) { 1 } else { rng.between(2, 5) };
        let holder = rng.ratio(1, 2).then(|| self.clients[client].connect(client));
        let lease_ms = rng.ratio(1, 2).then(|| self.profile.lease_ms(rng));
        QueueCall { lease_ms, ..QueueCall::of(QueueInput::Take { queues, count, holder }) }
    }

    /// Draws a call on a current or former delivery.
    fn draw_delivery_call(
        &self,
        held_delivery: &HeldDelivery,
        bytes_max: u64,
        rng: &mut Rng,
    ) -> QueueCall {
        let delivery = held_delivery.delivery.clone();
        let input = if rng.ratio(self.profile.completed_percent, 100) {
            QueueInput::Complete(delivery)
        } else {
            match rng.below(10) {
                0..=4 => QueueInput::Fail(delivery),
                5 | 6 => QueueInput::Extend(delivery),
                7 | 8 => {
                    let delay_ms = if rng.ratio(1, 2) { 0 } else { rng.between(1, 500) };
                    QueueInput::Release { delivery, delay_ns: delay_ms * MILLISECOND }
                }
                _ => QueueInput::Bury(delivery),
            }
        };
        let priority = rng.ratio(1, 3).then_some(PRIORITY_HIGH);
        // If a connection took the task, either the connection or the token proves ownership of it.
        let names_holder = held_delivery.holder.is_some() && rng.ratio(1, 2);
        let holder = if names_holder { held_delivery.holder } else { None };
        let task = held_delivery.task;
        let padding = draw_padding(bytes_max, rng);
        QueueCall { task, holder, priority, padding, ..QueueCall::of(input) }
    }

    fn draw_rare_call(&mut self, client: usize, rng: &mut Rng) -> Option<QueueCall> {
        let queue = self.draw_queue(rng);
        Some(match rng.below(12) {
            0..=3 => return self.crash_worker(client, rng),
            4 => {
                let for_ms = rng.ratio(2, 3).then(|| rng.between(10, 800));
                let for_ns = for_ms.map(|for_ms| for_ms * MILLISECOND);
                QueueCall::of(QueueInput::Pause { queue, for_ns })
            }
            5 | 6 => QueueCall::of(QueueInput::Resume(queue)),
            7 => QueueCall::of(QueueInput::Configure(queue)),
            8 => QueueCall::of(QueueInput::Kick(queue)),
            9 | 10 => {
                let (name, task) = rng.pick(&self.dead_letters)?.clone();
                QueueCall { task, ..QueueCall::of(QueueInput::KickOne(name)) }
            }
            _ => {
                let (name, task) = rng.pick(&self.recent_tasks)?.clone();
                QueueCall { task, ..QueueCall::of(QueueInput::Delete(name)) }
            }
        })
    }

    /// Crashes and restarts a worker. Then the queue is told to release its tasks, or their leases expire.
    fn crash_worker(&mut self, client: usize, rng: &mut Rng) -> Option<QueueCall> {
        let worker = &mut self.clients[client];
        let last_connection = worker.deliveries.iter().rev().find_map(|delivery| delivery.holder);
        let node = worker.node(client);
        if rng.ratio(1, 4) {
            // Sometimes only repeat the release call, as a real node does. That must not affect the tasks of the
            // current incarnation.
            return Some(QueueCall::of(QueueInput::ReleaseConnectionsBefore {
                node,
                incarnation: worker.incarnation,
            }));
        }
        worker.crash();
        self.crashes += 1;
        match rng.below(3) {
            0 => last_connection.map(|holder| QueueCall::of(QueueInput::ReleaseConnection(holder))),
            1 => Some(QueueCall::of(QueueInput::ReleaseConnectionsBefore {
                node,
                incarnation: self.clients[client].incarnation,
            })),
            _ => None,
        }
    }
}

/// Random padding for a payload, a result or an error message.
fn draw_padding(bytes_max: u64, rng: &mut Rng) -> Vec<u8> {
    vec![b'x'; usize::try_from(rng.between(0, bytes_max)).expect("some kilobytes at most")]
}

fn draw_retry(rng: &mut Rng) -> Retry {
    Retry {
        attempts_max: *rng.pick(&[0, 1, 2, 3, 5]).expect("some numbers"),
        backoff_ns: *rng.pick(&[0, 50, 300]).expect("some times") * MILLISECOND,
        backoff_limit_ns: *rng.pick(&[200, 1_000]).expect("some times") * MILLISECOND,
        jitter_percent: *rng.pick(&[0, 25, 100]).expect("some shares"),
    }
}
