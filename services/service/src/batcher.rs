//! [`Batcher`]: combines the requests of many clients into one request to the node (group commit). Requests that arrive
//! while a batch is in flight form the next batch, so the more there are, the less each of them costs.
//!
//! The first request of a batch starts a task, which waits as the [`BatchPolicy`] says, sends the batch, and passes on
//! the responses.

use std::{
    fmt,
    future::poll_fn,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    task::{Poll, Waker},
    time::Duration,
};

use tokio::sync::oneshot;

use crate::{BoxFuture, LocalNode, RequestError};

/// One batch is flushed while the clients of the other one are served.
const IN_FLIGHT_MAX: usize = 2;

/// A batch of fewer commands is not worth a flush of its own while another one is in flight.
const LARGE_BATCH_MIN: usize = 16;

/// An eager batch waits at most this long for the one before it.
const OVERTAKE_AFTER: Duration = Duration::from_millis(100);

type Responses<Resp> = Vec<Result<Resp, RequestError>>;
type Execute<Req, Resp> = dyn Fn(Vec<Req>) -> BoxFuture<'static, Responses<Resp>> + Send + Sync;

/// A waiting request and the sender of its response.
type Waiting<Req, Resp> = (Req, oneshot::Sender<Result<Resp, RequestError>>);

/// How many of the waiting requests go into the next batch.
type BatchSize<Req, Resp> = fn(&[Waiting<Req, Resp>]) -> usize;

/// When a batch starts.
#[derive(Debug)]
pub enum BatchPolicy<Req> {
    /// As soon as the one before it has ended. If that is lost, it delays this one only briefly.
    Eager,
    /// A flush costs the same for any number of clients, and a client that has just got a response often sends its next
    /// request at once. So on an event loop a batch also waits until no more requests arrive, or all clients have
    /// joined. With half of them and many commands, it starts beside the one before it.
    FewFlushes {
        /// The number of commands in a request.
        commands: fn(&Req) -> usize,
    },
}

/// The requests of the next batch.
pub struct Batcher<Req, Resp> {
    node: LocalNode,
    policy: BatchPolicy<Req>,
    batch_size: BatchSize<Req, Resp>,
    execute: Box<Execute<Req, Resp>>,
    state: Mutex<State<Req, Resp>>,
}

/// Invariant: there is one task for the next batch while `waiting` is not empty, and none otherwise.
struct State<Req, Resp> {
    waiting: Vec<Waiting<Req, Resp>>,
    in_flight: usize,
    /// The number of clients on the event loop of the last request.
    clients: usize,
    next_task: Option<Waker>,
}

impl<Req, Resp> fmt::Debug for Batcher<Req, Resp> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("Batcher").finish_non_exhaustive()
    }
}

/// Counts a batch as in flight until it is dropped.
struct InFlight<'a, Req, Resp>(&'a Mutex<State<Req, Resp>>);

impl<Req, Resp> Drop for InFlight<'_, Req, Resp> {
    fn drop(&mut self) {
        let mut state = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        state.in_flight -= 1;
        let next_task = state.next_task.take();
        drop(state);
        next_task.into_iter().for_each(Waker::wake);
    }
}

impl<Req: Send + 'static, Resp: Send + 'static> Batcher<Req, Resp> {
    /// `execute` sends a batch to the node, and returns a response for each request.
    pub fn new<Execution: Future<Output = Responses<Resp>> + Send + 'static>(
        node: &LocalNode,
        policy: BatchPolicy<Req>,
        batch_size: BatchSize<Req, Resp>,
        execute: impl Fn(Vec<Req>) -> Execution + Send + Sync + 'static,
    ) -> Arc<Self> {
        let state = State { waiting: Vec::new(), in_flight: 0, clients: 0, next_task: None };
        let execute: Box<Execute<Req, Resp>> = Box::new(move |batch| Box::pin(execute(batch)));
        Arc::new(Self { node: node.clone(), policy, batch_size, execute, state: state.into() })
    }

    /// As [`Batcher::join`], but if no other request is in sight, the caller sends the batch itself.
    ///
    /// # Errors
    /// The error of the request, or of its batch.
    pub async fn send(self: &Arc<Self>, request: Req) -> Result<Resp, RequestError> {
        let start_if_idle = || {
            let mut state = self.state();
            (state.in_flight == 0 && state.waiting.is_empty()).then(|| self.start(&mut state))
        };
        let Some(_in_flight) = (self.node.local_clients() <= 1).then(start_if_idle).flatten()
        else {
            return self.join(request).await;
        };
        (self.execute)(vec![request]).await.pop().expect("each request has a response")
    }

    /// Adds a request to the next batch and waits for its response.
    ///
    /// # Errors
    /// The error of the request, or of its batch.
    pub async fn join(self: &Arc<Self>, request: Req) -> Result<Resp, RequestError> {
        let (sender, response) = oneshot::channel();
        let (is_first, next_task) = {
            let mut state = self.state();
            state.waiting.push((request, sender));
            state.clients = self.node.local_clients();
            let can_start = self.can_start_early(&state);
            (state.waiting.len() == 1, state.next_task.take_if(|_| can_start))
        };
        next_task.into_iter().for_each(Waker::wake);
        if is_first {
            self.spawn_batch();
        }
        response.await.unwrap_or(Err(RequestError::Unknown))
    }

    fn spawn_batch(self: &Arc<Self>) {
        self.node.spawn_local(Box::pin(Arc::clone(self).run_batch()));
    }

    async fn run_batch(self: Arc<Self>) {
        tokio::select! {
            biased;
            () = self.wait_until(|state| self.can_start_early(state)) => {}
            () = self.wait_for_turn() => {}
        }
        let (in_flight, (requests, senders), has_more) = {
            let mut state = self.state();
            // A client that has given up may retry elsewhere, and the request would take effect twice.
            state.waiting.retain(|(_, sender)| !sender.is_closed());
            state.next_task = None;
            if state.waiting.is_empty() {
                return;
            }
            let count = (self.batch_size)(&state.waiting);
            let batch: (Vec<_>, Vec<_>) = state.waiting.drain(..count).unzip();
            (self.start(&mut state), batch, !state.waiting.is_empty())
        };
        if has_more {
            self.spawn_batch();
        }
        let responses = (self.execute)(requests).await;
        drop(in_flight);
        for (sender, response) in senders.into_iter().zip(responses) {
            // The client may have disconnected.
            let _ = sender.send(response);
        }
    }

    fn can_start_early(&self, state: &State<Req, Resp>) -> bool {
        let (BatchPolicy::FewFlushes { commands }, 1..) = (&self.policy, state.clients) else {
            return false;
        };
        let is_large = || {
            let first = state.waiting.iter().take(LARGE_BATCH_MIN);
            let count: usize = first.map(|(request, _)| commands(request)).sum();
            count >= self.node.capacity(LARGE_BATCH_MIN)
        };
        let has_half = state.waiting.len() >= state.clients.div_ceil(IN_FLIGHT_MAX);
        state.in_flight == 0 && state.waiting.len() >= state.clients
            || state.in_flight < IN_FLIGHT_MAX && has_half && is_large()
    }

    async fn wait_for_turn(&self) {
        // Let all clients that are ready add their requests first.
        self.node.yield_now().await;
        let idle = self.wait_until(|state| state.in_flight == 0);
        match self.policy {
            BatchPolicy::Eager => drop(self.node.timeout(OVERTAKE_AFTER, idle).await),
            BatchPolicy::FewFlushes { .. } => {
                idle.await;
                self.node.wait_until_quiet().await;
            }
        }
    }

    async fn wait_until(&self, holds: impl Fn(&State<Req, Resp>) -> bool) {
        poll_fn(|context| {
            let mut state = self.state();
            if holds(&state) {
                return Poll::Ready(());
            }
            state.next_task = Some(context.waker().clone());
            Poll::Pending
        })
        .await;
    }

    fn start(&self, state: &mut State<Req, Resp>) -> InFlight<'_, Req, Resp> {
        state.in_flight += 1;
        InFlight(&self.state)
    }

    fn state(&self) -> MutexGuard<'_, State<Req, Resp>> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
