//! [`Batcher`]: combines the requests of many clients into one request to the node (group commit). Requests that arrive
//! while a batch is in flight form the next batch, so the more there are, the less each of them costs.
//!
//! The first request of a batch starts a task, which waits as the [`BatchPolicy`] says, sends the batch, and passes on
//! the responses. Each event loop has a queue of its own, so that it works only for its own clients.

use std::{
    fmt,
    future::poll_fn,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    task::{Poll, Waker},
    time::Duration,
};

use tokio::sync::oneshot;

use crate::{BoxFuture, EVENT_LOOPS_MAX, LocalNode, RequestError};

/// Two batches may be in flight: one is being flushed while the clients of the other are served.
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
#[derive(Clone, Debug)]
pub enum BatchPolicy<Req> {
    /// As soon as the previous batch has finished. A lost batch delays the next one only briefly.
    Eager,
    /// A flush costs the same for any number of clients, and a client that has just received a response often sends its
    /// next request at once. So on an event loop a batch also waits until no more requests arrive. Once it includes
    /// half of the clients and many commands, it starts without waiting for the previous batch.
    FewFlushes {
        /// The number of commands in a request.
        commands: fn(&Req) -> usize,
    },
}

/// The requests that wait at a node.
pub struct Batcher<Req, Resp> {
    node: LocalNode,
    /// One for each event loop, and the last one for all other threads.
    queues: [Arc<Queue<Req, Resp>>; EVENT_LOOPS_MAX + 1],
}

/// The requests of the next batch.
struct Queue<Req, Resp> {
    node: LocalNode,
    policy: BatchPolicy<Req>,
    batch_size: BatchSize<Req, Resp>,
    execute: Arc<Execute<Req, Resp>>,
    state: Mutex<State<Req, Resp>>,
}

/// Invariant: there is one task for the next batch while `waiting` is not empty, and none otherwise.
struct State<Req, Resp> {
    waiting: Vec<Waiting<Req, Resp>>,
    in_flight: usize,
    /// The number of clients on the event loop; 0 for other threads.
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

impl<Req: Clone + Send + 'static, Resp: Send + 'static> Batcher<Req, Resp> {
    /// `execute` sends a batch to the node, and returns a response for each request.
    pub fn new<Execution: Future<Output = Responses<Resp>> + Send + 'static>(
        node: &LocalNode,
        policy: BatchPolicy<Req>,
        batch_size: BatchSize<Req, Resp>,
        execute: impl Fn(Vec<Req>) -> Execution + Send + Sync + 'static,
    ) -> Arc<Self> {
        let execute: Arc<Execute<Req, Resp>> = Arc::new(move |batch| Box::pin(execute(batch)));
        let queues = std::array::from_fn(|_| {
            let state = State { waiting: Vec::new(), in_flight: 0, clients: 0, next_task: None };
            let node = node.clone();
            let policy = policy.clone();
            let execute = Arc::clone(&execute);
            Arc::new(Queue { node, policy, batch_size, execute, state: state.into() })
        });
        Arc::new(Self { node: node.clone(), queues })
    }

    /// Like [`Batcher::join`], but if the queue is idle and no other client shares the event loop, the caller sends the
    /// batch itself.
    ///
    /// # Errors
    /// The error of the request, or of its batch.
    pub async fn send(&self, request: Req) -> Result<Resp, RequestError> {
        let (queue, clients) = self.local_queue();
        let Some(_in_flight) = (clients <= 1).then(|| queue.start_if_idle()).flatten() else {
            return queue.add(request, clients).await.unwrap_or(Err(RequestError::Unknown));
        };
        (queue.execute)(vec![request]).await.pop().expect("each request has a response")
    }

    /// Adds a request to the next batch and waits for its response.
    ///
    /// # Errors
    /// The error of the request, or of its batch.
    pub async fn join(&self, request: Req) -> Result<Resp, RequestError> {
        let (queue, clients) = self.local_queue();
        queue.add(request, clients).await.unwrap_or(Err(RequestError::Unknown))
    }

    fn local_queue(&self) -> (&Arc<Queue<Req, Resp>>, usize) {
        match self.node.local_loop() {
            Some(local) => (&self.queues[local.number], local.clients),
            None => (&self.queues[EVENT_LOOPS_MAX], 0),
        }
    }
}

impl<Req: Send + 'static, Resp: Send + 'static> Queue<Req, Resp> {
    fn start_if_idle(&self) -> Option<InFlight<'_, Req, Resp>> {
        let mut state = self.state();
        (state.in_flight == 0 && state.waiting.is_empty()).then(|| self.start(&mut state))
    }

    fn add(
        self: &Arc<Self>,
        request: Req,
        clients: usize,
    ) -> oneshot::Receiver<Result<Resp, RequestError>> {
        let (sender, response) = oneshot::channel();
        let mut state = self.state();
        state.waiting.push((request, sender));
        state.clients = clients;
        let is_first = state.waiting.len() == 1;
        let can_start = self.can_start_early(&state);
        let next_task = state.next_task.take_if(|_| can_start);
        drop(state);
        next_task.into_iter().for_each(Waker::wake);
        if is_first {
            self.spawn_batch();
        }
        response
    }

    fn spawn_batch(self: &Arc<Self>) {
        self.node.spawn_local(Box::pin(Arc::clone(self).run_batch()));
    }

    async fn run_batch(self: Arc<Self>) {
        self.wait_for_turn().await;
        let (in_flight, (requests, senders), has_more) = {
            let mut state = self.state();
            // Drop the requests of clients that have given up. Such a client may retry elsewhere, and its request would
            // take effect twice.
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
        state.in_flight < IN_FLIGHT_MAX && has_half && is_large()
    }

    async fn wait_for_turn(&self) {
        // Let all clients that are ready add their requests first.
        let others = self.node.yield_now();
        let idle = self.wait_until(|state| state.in_flight == 0);
        if matches!(self.policy, BatchPolicy::Eager) {
            others.await;
            if self.state().in_flight > 0 {
                self.node.timeout(OVERTAKE_AFTER, idle).await;
            }
            return;
        }
        tokio::select! {
            biased;
            () = self.wait_until(|state| self.can_start_early(state)) => {}
            () = async {
                others.await;
                idle.await;
                self.node.wait_until_quiet().await;
            } => {}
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
