//! Combines the requests of an event loop's clients. Reads and writes form separate batches.

use std::{
    collections::{HashMap, VecDeque},
    future::ready,
    panic::{AssertUnwindSafe, catch_unwind},
    task::{Context, Poll, Waker},
};

use bytes::Bytes;
use host::RequestError;
use kernel::{Budget, ReadView, Refusal};
use service::{BoxFuture, Freshness};
use store::{Batch, CommandArgs, Reply};
use store_service::{StoreService, count_fitting};

use super::loop_client::LoopClient;
use crate::{client::Client, limits::SMALL_BYTES_MAX, pipeline::read_now};

/// A batch of fewer writes is not worth a flush of its own while another one is in flight.
const LARGE_BATCH_MIN: usize = 16;

/// One batch is flushed while the clients of the other one are served.
const IN_FLIGHT_MAX: usize = 2;

/// The outcome of a client's requests.
pub(super) enum Outcome {
    /// The replies, and the requests.
    Done(Bytes, Vec<CommandArgs>),
    /// The requests had no effect and can be retried.
    NotDone(Vec<CommandArgs>),
    /// The outcome is unknown.
    Unknown,
}

/// The batches in flight, and the clients that wait for the next one.
pub(super) struct BatchQueue<T> {
    /// The clients of the next batch.
    pub(super) waiting: Vec<usize>,
    /// Oldest first.
    in_flight: VecDeque<(Vec<usize>, BoxFuture<'static, T>)>,
}

/// Reads, which share a read view.
pub(super) type Reads = BatchQueue<Result<ReadView, RequestError>>;
/// Writes, which share a log entry and have separate responses.
pub(super) type Writes = BatchQueue<(Vec<Result<Bytes, RequestError>>, Vec<Batch>)>;

impl<T> Default for BatchQueue<T> {
    fn default() -> Self {
        Self { waiting: Vec::new(), in_flight: VecDeque::new() }
    }
}

impl<T: Send + 'static> BatchQueue<T> {
    /// How many clients wait for a reply.
    pub(super) fn count(&self) -> usize {
        self.waiting.len() + self.in_flight.iter().map(|(numbers, _)| numbers.len()).sum::<usize>()
    }

    /// True if clients are waiting and no batch is in flight.
    pub(super) fn can_start(&self) -> bool {
        self.in_flight.is_empty() && !self.waiting.is_empty()
    }

    /// True if half of the loop's clients wait. Their batch can be flushed while the other half is served.
    pub(super) fn has_half_of(&self, clients: &HashMap<usize, LoopClient>) -> bool {
        let pipeline = |number| &clients[number].connection.client.pipeline.calls;
        self.in_flight.len() < IN_FLIGHT_MAX
            && self.waiting.len() >= clients.len().div_ceil(IN_FLIGHT_MAX)
            && self.waiting.iter().flat_map(pipeline).nth(LARGE_BATCH_MIN - 1).is_some()
    }

    fn start(
        &mut self,
        numbers: Vec<usize>,
        future: impl Future<Output = T> + Send + 'static,
        waker: &Waker,
    ) {
        let mut future: BoxFuture<'static, T> = Box::pin(future);
        // The first poll submits a read, and the second one lets the node be woken.
        if let Some(result) =
            poll_once(&mut future, waker).or_else(|| poll_once(&mut future, waker))
        {
            // It ended at once, so no waker will be called.
            future = Box::pin(ready(result));
            waker.wake_by_ref();
        }
        self.in_flight.push_back((numbers, future));
    }

    /// Returns the clients of the oldest batch and its result, if it has ended.
    pub(super) fn try_finish(&mut self, waker: &Waker) -> Option<(Vec<usize>, T)> {
        let (_, future) = self.in_flight.front_mut()?;
        let result = poll_once(future, waker)?;
        let (numbers, _) = self.in_flight.pop_front()?;
        Some((numbers, result))
    }
}

/// Polls the future once. Its waker wakes the event loop when the future can continue.
fn poll_once<T>(future: &mut BoxFuture<'static, T>, waker: &Waker) -> Option<T> {
    match future.as_mut().poll(&mut Context::from_waker(waker)) {
        Poll::Ready(result) => Some(result),
        Poll::Pending => None,
    }
}

/// Submits the waiting writes.
pub(super) fn start_writes(
    writes: &mut Writes,
    service: &StoreService,
    clients: &mut HashMap<usize, LoopClient>,
    waker: &Waker,
) {
    let count = count_fitting(
        writes.waiting.iter().map(|number| clients[number].connection.client.pipeline.bytes),
    );
    let numbers: Vec<usize> = writes.waiting.drain(..count).collect();
    let batch = |number: &usize| {
        let client = &mut clients
            .get_mut(number)
            .expect("a waiting client stays in the loop")
            .connection
            .client;
        let commands = std::mem::take(&mut client.pipeline.calls);
        client.batch_of(commands)
    };
    let batches: Vec<Batch> = numbers.iter().map(batch).collect();
    let result = service.submit_batches(&batches);
    writes.start(numbers, async move { (result.await, batches) }, waker);
}

/// Returns the outcomes of the writes, if their batch has ended.
pub(super) fn finish_writes(writes: &mut Writes, waker: &Waker) -> Option<Vec<(usize, Outcome)>> {
    let (numbers, (outcomes, batches)) = writes.try_finish(waker)?;
    let outcome = |(outcome, batch): (Result<Bytes, RequestError>, Batch)| match outcome {
        Ok(reply) => Outcome::Done(reply, batch.commands),
        Err(RequestError::Unknown) => Outcome::Unknown,
        Err(_) => Outcome::NotDone(batch.commands),
    };
    Some(numbers.into_iter().zip(outcomes.into_iter().zip(batches).map(outcome)).collect())
}

/// Requests a read view for the waiting reads.
pub(super) fn start_reads(reads: &mut Reads, service: &StoreService, waker: &Waker) {
    if reads.can_start() {
        let (node, has_leader) = (service.node.clone(), service.has_leader());
        let numbers = std::mem::take(&mut reads.waiting);
        let view = async move {
            match has_leader {
                true => node.read(Freshness::Linearizable).await,
                false => Err(RequestError::Refused(Refusal::NoLeader)),
            }
        };
        reads.start(numbers, view, waker);
    }
}

/// Executes a client's reads. If they exhaust the budget, if the replies are long, or if there is no memory for them,
/// the client's task continues. It also publishes misses.
pub(super) fn execute_reads(
    client: &mut Client,
    view: Option<&ReadView>,
    budget: &Budget,
) -> Outcome {
    let calls = std::mem::take(&mut client.pipeline.calls);
    let Some(view) = view.map(|view| view.with_budget(budget)) else {
        return Outcome::NotDone(calls);
    };
    let (mut reply, database) = (Reply::new(client.reply.version), client.database);
    let room = client.reply_room();
    let now = client.server.service.cluster_time();
    let execute = AssertUnwindSafe(|| read_now(&view, database, &calls, now, (&mut reply, room)));
    // A panic ends one connection, as it does in a client's own task.
    match catch_unwind(execute) {
        Ok(_) if budget.is_exhausted() => Outcome::NotDone(calls),
        Ok(Ok(result)) => {
            let length = reply.bytes.len();
            let has_room = length <= SMALL_BYTES_MAX || client.usage.replies.resize(length);
            if result.executed == calls.len() && has_room && !result.has_miss_events {
                client.server.stats.record_lookups(result.lookups);
                Outcome::Done(Bytes::from(reply.bytes), calls)
            } else {
                Outcome::NotDone(calls)
            }
        }
        Ok(Err(_)) | Err(_) => Outcome::Unknown,
    }
}

#[cfg(test)]
mod tests {
    use std::{
        future::ready,
        sync::{Arc, OnceLock},
        task::{Wake, Waker},
    };

    use super::BatchQueue;

    struct Woken(OnceLock<()>);

    impl Wake for Woken {
        fn wake(self: Arc<Self>) {
            self.0.get_or_init(|| ());
        }
    }

    #[test]
    fn a_request_that_ends_at_once_wakes_the_loop() {
        let (mut batch, woken) = (BatchQueue::default(), Arc::new(Woken(OnceLock::new())));
        batch.start(vec![1, 2], ready("refused"), &Waker::from(Arc::clone(&woken)));
        assert!(woken.0.get().is_some(), "the clients would wait forever");
        assert_eq!(batch.try_finish(Waker::noop()), Some((vec![1, 2], "refused")));
        assert_eq!(batch.count(), 0);
    }
}
