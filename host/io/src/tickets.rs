//! [`Tickets`]: the requests that wait for a response. Each ticket ends exactly once.

use std::{
    collections::HashMap,
    sync::{
        Arc, Mutex,
        atomic::{AtomicU64, Ordering},
    },
    time::Instant,
};

use bytes::Bytes;
use kernel::{ReadView, Refusal, Ticket};
use tokio::sync::oneshot;

use crate::{RequestError, mailbox::lock, metrics::Metrics, traces::Traces};

/// Tickets are divided among this many locks to reduce contention.
const SHARDS: u64 = 16;

/// Sends the result of a request.
pub(crate) type ResultSender<T> = oneshot::Sender<Result<T, RequestError>>;

/// The receiver of a result. It may have given up waiting.
#[derive(Debug)]
pub(crate) enum Waiter {
    /// Waits for a response.
    Response(ResultSender<Bytes>),
    /// Waits for a read view.
    Reading(ResultSender<ReadView>),
}

impl Waiter {
    fn fail(self, error: RequestError) {
        // If the caller has given up, the channel is closed and the error is dropped.
        let _ = match self {
            Self::Response(sender) => sender.send(Err(error)).is_ok(),
            Self::Reading(sender) => sender.send(Err(error)).is_ok(),
        };
    }
}

/// All waiting requests.
#[derive(Debug)]
pub(crate) struct Tickets {
    next: AtomicU64,
    /// Each waiter, and the time at which it began to wait.
    shards: Vec<Mutex<HashMap<Ticket, (Waiter, Instant)>>>,
    metrics: Arc<Metrics>,
    traces: Option<Traces>,
}

impl Tickets {
    pub(crate) fn new(metrics: Arc<Metrics>, traces: Option<Traces>) -> Self {
        let shards = (0..SHARDS).map(|_| Mutex::default()).collect();
        Self { next: AtomicU64::new(1), shards, metrics, traces }
    }

    /// Creates a ticket for `waiter`.
    pub(crate) fn open(&self, waiter: Waiter) -> Ticket {
        let number = self.next.fetch_add(1, Ordering::Relaxed);
        let ticket = self.traces.as_ref().map_or(Ticket(number), |traces| traces.ticket(number));
        lock(self.shard(ticket)).insert(ticket, (waiter, Instant::now()));
        self.metrics.requests.add(1);
        self.metrics.requests_waiting.add(1);
        ticket
    }

    pub(crate) fn respond(&self, ticket: Ticket, response: Bytes) {
        match self.take(ticket) {
            Some(Waiter::Response(sender)) => drop(sender.send(Ok(response))),
            Some(waiter @ Waiter::Reading(_)) => waiter.fail(RequestError::Unknown),
            None => {}
        }
    }

    pub(crate) fn read_view(&self, ticket: Ticket, view: ReadView) {
        match self.take(ticket) {
            Some(Waiter::Reading(sender)) => drop(sender.send(Ok(view))),
            Some(waiter @ Waiter::Response(_)) => waiter.fail(RequestError::Unknown),
            None => {}
        }
    }

    pub(crate) fn refused(&self, ticket: Ticket, refusal: Refusal) {
        self.metrics.requests_refused.add(1);
        self.fail(ticket, RequestError::Refused(refusal));
    }

    pub(crate) fn unknown(&self, ticket: Ticket) {
        self.metrics.requests_unknown.add(1);
        self.fail(ticket, RequestError::Unknown);
    }

    pub(crate) fn forgotten(&self, ticket: Ticket) {
        self.fail(ticket, RequestError::Forgotten);
    }

    pub(crate) fn key_reused(&self, ticket: Ticket) {
        self.fail(ticket, RequestError::KeyReused);
    }

    /// The node has stopped and never handled this request.
    pub(crate) fn stopped(&self, ticket: Ticket) {
        self.fail(ticket, RequestError::Stopped);
    }

    /// Ends all requests after the node has stopped. The outcome of commands is unknown; reads were not executed.
    pub(crate) fn end_all(&self) {
        for shard in &self.shards {
            for (_, (waiter, _)) in lock(shard).drain() {
                self.metrics.requests_waiting.sub(1);
                let error = match &waiter {
                    Waiter::Response(_) => RequestError::Unknown,
                    Waiter::Reading(_) => RequestError::Stopped,
                };
                waiter.fail(error);
            }
        }
    }

    fn fail(&self, ticket: Ticket, error: RequestError) {
        if let Some(waiter) = self.take(ticket) {
            waiter.fail(error);
        }
    }

    fn take(&self, ticket: Ticket) -> Option<Waiter> {
        let (waiter, started_at) = lock(self.shard(ticket)).remove(&ticket)?;
        self.metrics.requests_waiting.sub(1);
        self.metrics.latencies.add(started_at.elapsed());
        Some(waiter)
    }

    fn shard(&self, ticket: Ticket) -> &Mutex<HashMap<Ticket, (Waiter, Instant)>> {
        let index = usize::try_from(ticket.0 % SHARDS).expect("there are few shards");
        &self.shards[index]
    }
}
