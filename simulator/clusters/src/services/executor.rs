//! [`Executor`]: runs async tasks in an order that only a seed decides.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Mutex},
    task::{Context, Wake, Waker},
};

use kernel::{Instant, Rng};
use service::BoxFuture;

use super::lock;

/// The tasks that can continue. They are a set, because tokio's channels wake tasks in a random order.
type ReadyTasks = Arc<Mutex<BTreeSet<u64>>>;

struct TaskWaker {
    task: u64,
    ready: ReadyTasks,
}

impl Wake for TaskWaker {
    fn wake(self: Arc<Self>) {
        lock(&self.ready).insert(self.task);
    }
}

/// The tasks and timers of one process. Dropping the executor simulates a crash.
pub(super) struct Executor {
    tasks: BTreeMap<u64, (BoxFuture<'static, ()>, Waker)>,
    spawned: u64,
    ready: ReadyTasks,
    timers: BTreeMap<Instant, Vec<Waker>>,
    /// How long a task that is ready may have to wait, as on a busy machine.
    lag_ns_max: u64,
    rng: Rng,
}

impl Executor {
    pub(super) fn new(mut rng: Rng) -> Self {
        let lag_ns_max = *rng.pick(&[10_000, 1_000_000, 10_000_000]).expect("some lags");
        Self {
            tasks: BTreeMap::new(),
            spawned: 0,
            ready: Arc::default(),
            timers: BTreeMap::new(),
            lag_ns_max,
            rng,
        }
    }

    pub(super) fn spawn(&mut self, future: BoxFuture<'static, ()>) {
        self.spawned += 1;
        let waker =
            Waker::from(Arc::new(TaskWaker { task: self.spawned, ready: Arc::clone(&self.ready) }));
        waker.wake_by_ref();
        self.tasks.insert(self.spawned, (future, waker));
    }

    pub(super) fn wake_at(&mut self, deadline: Instant, waker: Waker) {
        self.timers.entry(deadline).or_default().push(waker);
    }

    pub(super) fn next_timer(&self) -> Option<Instant> {
        self.timers.keys().next().copied()
    }

    /// Polls or delays one of the tasks that are ready. False if none is.
    pub(super) fn run_one(&mut self, now: Instant) -> bool {
        while let Some(timer) = self.timers.first_entry().filter(|timer| *timer.key() <= now) {
            timer.remove().into_iter().for_each(Waker::wake);
        }
        let ready: Vec<u64> = lock(&self.ready).iter().copied().collect();
        let Some(task) = self.rng.pick(&ready) else {
            return false;
        };
        lock(&self.ready).remove(task);
        if let Some((future, waker)) = self.tasks.get_mut(task) {
            if self.rng.ratio(1, 8) {
                let lag_ns = self.rng.between(1, self.lag_ns_max);
                let waker = waker.clone();
                self.wake_at(Instant(now.0 + lag_ns), waker);
            } else if future.as_mut().poll(&mut Context::from_waker(waker)).is_ready() {
                self.tasks.remove(task);
            }
        }
        true
    }
}
