//! [`Batcher`]: combines the requests of many clients into one request to the node (group commit). Requests that arrive
//! while a batch is in flight form the next batch. So no request waits for others to arrive, and the more there are,
//! the less each of them costs.

use std::{
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use tokio::sync::{Notify, Semaphore, SemaphorePermit, oneshot};

use crate::{LocalNode, RequestError};

/// The most batches in flight. With two, the disk would never be idle, but throughput is lower, because each batch has
/// half as many requests.
const BATCHES_IN_FLIGHT_MAX: usize = 1;

/// An unordered batch waits at most this long for the one before it.
const OVERTAKE_AFTER: Duration = Duration::from_millis(100);

/// A waiting request and the sender of its response.
type Waiting<Req, Resp> = (Req, oneshot::Sender<Result<Resp, RequestError>>);

/// The requests of the next batch.
#[derive(Debug)]
pub struct Batcher<Req, Resp> {
    waiting: Mutex<Vec<Waiting<Req, Resp>>>,
    arrived: Notify,
    permits: Arc<Semaphore>,
    may_overtake: bool,
}

impl<Req, Resp> Default for Batcher<Req, Resp> {
    fn default() -> Self {
        let permits = Arc::new(Semaphore::new(BATCHES_IN_FLIGHT_MAX));
        Self { waiting: Mutex::default(), arrived: Notify::new(), permits, may_overtake: false }
    }
}

impl<Req: Send + 'static, Resp: Send + 'static> Batcher<Req, Resp> {
    /// A batcher for requests whose order does not matter. A batch that is lost then delays the next one only briefly,
    /// instead of for its whole timeout.
    #[must_use]
    pub fn unordered() -> Self {
        Self { may_overtake: true, ..Self::default() }
    }

    fn waiting(&self) -> MutexGuard<'_, Vec<Waiting<Req, Resp>>> {
        self.waiting.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns a permit to send a single request at once, if nothing is waiting or in flight.
    pub fn permit_if_idle(&self) -> Option<SemaphorePermit<'_>> {
        self.permits.try_acquire().ok().filter(|_| self.waiting().is_empty())
    }

    /// Adds a request to the next batch and waits for its response.
    ///
    /// # Errors
    /// The error of the request, or of its batch.
    pub async fn join(&self, request: Req) -> Result<Resp, RequestError> {
        let (sender, response) = oneshot::channel();
        let is_first = {
            let mut waiting = self.waiting();
            waiting.push((request, sender));
            waiting.len() == 1
        };
        if is_first {
            self.arrived.notify_one();
        }
        response.await.unwrap_or(Err(RequestError::Unknown))
    }

    /// Executes batches as long as the process runs. `batch_size` decides how many of the waiting requests go into the
    /// next one.
    pub async fn run<Execution>(
        &self,
        node: &LocalNode,
        batch_size: impl Fn(&[Waiting<Req, Resp>]) -> usize,
        execute: impl Fn(Vec<Req>) -> Execution,
    ) where
        Execution: Future<Output = Vec<Result<Resp, RequestError>>> + Send + 'static,
    {
        loop {
            self.arrived.notified().await;
            // Let all clients that are ready add their requests first.
            node.yield_now().await;
            loop {
                let acquire = Arc::clone(&self.permits).acquire_owned();
                let permit = match self.may_overtake {
                    true => node.timeout(OVERTAKE_AFTER, acquire).await,
                    false => Some(acquire.await),
                };
                let batch: Vec<_> = {
                    let mut waiting = self.waiting();
                    // A client that has given up may retry elsewhere, and the request would take effect twice.
                    waiting.retain(|(_, sender)| !sender.is_closed());
                    let count = batch_size(&waiting);
                    waiting.drain(..count).collect()
                };
                if batch.is_empty() {
                    break;
                }
                let (requests, senders): (Vec<_>, Vec<_>) = batch.into_iter().unzip();
                let execution = execute(requests);
                node.spawn(async move {
                    let responses = execution.await;
                    drop(permit);
                    for (sender, response) in senders.into_iter().zip(responses) {
                        // The client may have disconnected.
                        let _ = sender.send(response);
                    }
                });
            }
        }
    }
}
