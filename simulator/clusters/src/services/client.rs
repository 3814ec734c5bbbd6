//! [`Client`]: what the simulated clients of all services use. A client is a task in the process of its node, like the
//! task of a real connection, and ends when the node crashes.

use std::{
    collections::BTreeMap,
    fmt::Display,
    sync::{Arc, Mutex},
    time::{Duration, Instant},
};

use engine::{Counters, TrueTime};
use kernel::{PeerId, Rng};
use service::{BARRIER_TIMEOUT, LocalNode};
use tokio::sync::watch;

use super::{
    MILLISECOND, lock,
    runtime::{SimulatedRuntime, TaskEffect},
};

/// How long clients retry a request.
pub(super) const REQUEST_TIMEOUT: Duration = Duration::from_secs(1);

/// What all clients of a run share.
pub(super) struct Shared {
    /// False while clients must not start new operations.
    pub(super) is_busy: watch::Sender<bool>,
    /// True once the faults are over and the cluster has recovered.
    pub(super) is_stable: watch::Sender<bool>,
    pub(super) state: Mutex<SharedState>,
    pause_ns_max: u64,
}

pub(super) struct SharedState {
    /// See the field of the same name in [`super::IdleCluster`].
    pub(super) is_undisturbed: bool,
    pub(super) counters: BTreeMap<&'static str, u64>,
    /// How the requests of all processes have ended.
    pub(super) operations: Counters,
    last_number: u64,
    rng: Rng,
}

impl Shared {
    pub(super) fn new(rng: Rng, think_ns: u64) -> Self {
        let state = SharedState {
            is_undisturbed: false,
            counters: BTreeMap::new(),
            operations: Counters::default(),
            last_number: 0,
            rng,
        };
        Self {
            is_busy: watch::Sender::new(true),
            is_stable: watch::Sender::new(false),
            state: Mutex::new(state),
            pause_ns_max: (2 * think_ns).clamp(60 * MILLISECOND, 300 * MILLISECOND),
        }
    }
}

/// A client at a node.
#[derive(Clone)]
pub(super) struct Client {
    pub(super) node: LocalNode,
    runtime: Arc<SimulatedRuntime>,
    shared: Arc<Shared>,
}

impl Client {
    pub(super) fn new(runtime: &Arc<SimulatedRuntime>, shared: &Arc<Shared>) -> Self {
        let runtime = Arc::clone(runtime);
        let shared = Arc::clone(shared);
        Self { node: LocalNode(runtime.clone()), runtime, shared }
    }

    /// Runs `connection` in a loop. `connection` returns `None` if it ends with an error.
    pub(super) fn repeat<
        T: Send + Sync + 'static,
        F: Future<Output = Option<()>> + Send + 'static,
    >(
        &self,
        state: &Arc<T>,
        connection: fn(Arc<T>) -> F,
    ) {
        let client = self.clone();
        let state = Arc::clone(state);
        self.node.spawn(async move {
            loop {
                client.think().await;
                connection(Arc::clone(&state)).await;
            }
        });
    }

    /// A random number below `bound`.
    pub(super) fn below(&self, bound: u64) -> u64 {
        lock(&self.shared.state).rng.below(bound)
    }

    pub(super) fn one_in(&self, count: u64) -> bool {
        self.below(count) == 0
    }

    pub(super) fn pick<T: Clone>(&self, items: impl Iterator<Item = T>) -> Option<T> {
        lock(&self.shared.state).rng.pick(&items.collect::<Vec<_>>()).cloned()
    }

    /// The next value of a counter that all nodes share.
    pub(super) fn next_number(&self) -> u64 {
        let mut state = lock(&self.shared.state);
        state.last_number += 1;
        state.last_number
    }

    pub(super) async fn pause(&self) {
        self.node.sleep(Duration::from_nanos(self.below(self.shared.pause_ns_max))).await;
    }

    /// Pauses, and then waits until clients may begin something new.
    pub(super) async fn think(&self) {
        self.pause().await;
        let _ = self.shared.is_busy.subscribe().wait_for(|is_busy| *is_busy).await;
    }

    /// Sometimes pauses, to simulate a slow reader.
    pub(super) async fn read_slowly(&self) {
        if self.one_in(3) && *self.shared.is_busy.borrow() {
            self.pause().await;
        }
    }

    /// Waits for a future, but gives up if the client's think time ends first.
    pub(super) async fn wait_for<T>(&self, future: impl Future<Output = T>) -> Option<T> {
        tokio::select! {
            biased;
            result = future => Some(result),
            () = self.think() => None,
        }
    }

    pub(super) fn true_time(&self) -> TrueTime {
        self.runtime.true_time()
    }

    pub(super) fn is_stable(&self) -> bool {
        *self.shared.is_stable.borrow()
    }

    /// True if no barrier that began after `start` can have timed out, allowing for clock drift between nodes.
    pub(super) fn have_barriers_held(&self, start: Instant) -> bool {
        self.node.since(start) < BARRIER_TIMEOUT / 2 && lock(&self.shared.state).is_undisturbed
    }

    /// Registers a function that reports how far the service has read, so that taking one view per page is not mistaken
    /// for a busy loop.
    pub(super) fn track_position(&self, position: impl Fn() -> Option<u64> + Send + 'static) {
        self.runtime.emit(TaskEffect::TrackPosition(Box::new(position)));
    }

    /// Counts what a client has done, and adds it to the trace.
    pub(super) fn record(&self, counter: &'static str, what: impl Display) {
        *lock(&self.shared.state).counters.entry(counter).or_default() += 1;
        self.runtime.emit(TaskEffect::Trace(format!("client: {what}")));
    }

    /// Ends the run with a finding unless `holds`.
    pub(super) fn require(&self, holds: bool, violation: impl Display) {
        if !holds {
            self.runtime.emit(TaskEffect::Violation(violation.to_string()));
        }
    }
}

/// The states of the clients that are connected, for the checks of an idle cluster.
pub(super) struct Connections<T>(Mutex<BTreeMap<u64, (PeerId, T)>>);

impl<T> Default for Connections<T> {
    fn default() -> Self {
        Self(Mutex::default())
    }
}

impl<T: Clone> Connections<T> {
    /// Lists a client until the result is dropped.
    pub(super) fn add(&self, client: &Client, state: T) -> Connection<'_, T> {
        let number = client.next_number();
        lock(&self.0).insert(number, (client.node.me(), state));
        Connection { all: self, number }
    }

    pub(super) fn all(&self) -> impl Iterator<Item = (PeerId, T)> + use<T> {
        lock(&self.0).clone().into_values()
    }
}

/// A client's entry in [`Connections`].
pub(super) struct Connection<'a, T> {
    all: &'a Connections<T>,
    number: u64,
}

impl<T> Connection<'_, T> {
    pub(super) fn update<R>(&self, change: impl FnOnce(&mut T) -> R) -> R {
        change(
            &mut lock(&self.all.0)
                .get_mut(&self.number)
                .expect("it is listed until it is dropped")
                .1,
        )
    }
}

impl<T> Drop for Connection<'_, T> {
    fn drop(&mut self) {
        lock(&self.all.0).remove(&self.number);
    }
}
