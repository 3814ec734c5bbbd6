//! [`StoreService`]: a node's side of the store. It executes commands and reads, and keeps blocked clients, subscribers
//! and tracked keys.
//!
//! The state machine does not track waiting clients. It tells the [`Waiters`] what each entry has changed. If a change
//! affects a waiter, this service reads the tables, wakes clients whose blocking command can continue, and sends
//! published messages and invalidations.

mod blocked_pops;
mod blocked_reads;
mod blocking;
mod chunks;
mod disk_waits;
mod excess_replies;
mod invalidations;
mod message_backlog;
mod node_reporter;
mod subscribers;
mod waiters;
mod wakeups;
mod writer;

use std::{
    collections::BTreeMap,
    sync::{
        Arc, OnceLock,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use bytes::Bytes;
use kernel::{ClusterTime, FatalError, ReadView, Refusal, Session, Wire};
use raft::Request;
use service::{
    Batcher, CeilingAnnouncer, ClusterClock, Freshness, LocalNode, RETRY_PAUSE, RequestError,
    RetryBudget, SharedReads, Thread, publish_wall_clock,
};
use store::{
    Batch, Command, Invalidations, PubSubMessage, RespItem, SubscriptionKind, changes::TRACKING_NS,
};

pub use blocked_pops::is_empty_reply;
pub use blocked_reads::ReadGuard;
pub use blocking::{ArrivedPop, BlockedClient, PopOutcome};
use disk_waits::DiskWaits;
pub use excess_replies::ExcessGuard;
use excess_replies::ExcessReplies;
pub use invalidations::{Invalidation, InvalidationStream, KeyTracker, TrackingCounts};
use node_reporter::NodeReporter;
pub use subscribers::{ChannelFilter, PushedMessage, Subscription};
pub use waiters::Waiters;
pub use writer::{Write, is_too_much};
use writer::{Writer, only_reply, submit_to_leader};

/// A node's side of the store.
#[derive(Debug)]
pub struct StoreService {
    /// The node.
    pub node: LocalNode,
    waiters: Arc<Waiters>,
    /// How many times the service has read the tables for waiting clients.
    wakeup_count: AtomicU64,
    disk_waits: Arc<DiskWaits>,
    excess_replies: ExcessReplies,
    reporter: NodeReporter,
    ceiling: OnceLock<Arc<CeilingAnnouncer>>,
    clock: Arc<ClusterClock>,
    /// The index of an entry as of which the store's wall-clock time is set. A read may still hold an earlier view.
    wall_clock_since: AtomicU64,
    reads: SharedReads,
    write_batcher: Arc<Batcher<Write, Vec<Bytes>>>,
    writer: Writer,
}

impl StoreService {
    /// Starts the service of `node`, whose state machine reports to `waiters`. It runs as long as the node does.
    pub fn start(node: LocalNode, waiters: Arc<Waiters>) -> Arc<Self> {
        let writer = Writer { node: node.clone(), waiters: Arc::clone(&waiters) };
        let service = Arc::new(Self {
            node: node.clone(),
            waiters,
            wakeup_count: AtomicU64::new(0),
            disk_waits: Arc::default(),
            excess_replies: ExcessReplies::default(),
            reporter: NodeReporter::default(),
            ceiling: OnceLock::new(),
            clock: ClusterClock::start(&node),
            wall_clock_since: AtomicU64::new(u64::MAX),
            reads: SharedReads::new(&node),
            write_batcher: writer.batcher(),
            writer,
        });
        let name = "the thread that serves blocked clients and subscribers";
        node.supervise(name, Thread::Own, Arc::clone(&service).run());
        let name = "the task that keeps changes recorded";
        node.supervise(name, Thread::Shared, Arc::clone(&service).keep_recording_changes());
        let name = "the task that reports subscriptions";
        node.supervise(name, Thread::Shared, NodeReporter::run(Arc::clone(&service)));
        let clock_service = Arc::clone(&service);
        let publish = move |wall_ms| Arc::clone(&clock_service).publish_time(wall_ms);
        node.supervise(
            "the store's clock",
            Thread::Shared,
            publish_wall_clock(node.clone(), publish),
        );
        service
    }

    /// Sets how many bytes this node can spare for one log entry; `None` if its memory has no limit. All members then
    /// refuse the writes and scripts that need more. Only the first call has an effect.
    pub fn limit_entries(&self, bytes: Option<u64>) {
        let encode = |ceiling| Command::Ceiling(ceiling).to_bytes();
        self.ceiling.get_or_init(|| {
            CeilingAnnouncer::start(self.node.clone(), store::CEILINGS, bytes, encode)
        });
    }

    async fn announce_ceiling_once(&self) -> Result<(), RequestError> {
        match self.ceiling.get() {
            Some(announcer) => announcer.announce_before_write().await,
            None => Ok(()),
        }
    }

    /// Executes a command. A request that certainly had no effect is retried as long as `budget` lasts.
    ///
    /// # Errors
    /// [`RequestError`] says whether the command may have been applied.
    pub async fn execute(
        &self,
        command: &Command,
        budget: impl Into<RetryBudget>,
    ) -> Result<Bytes, RequestError> {
        let request = Request::Command { data: command.to_bytes(), session: None };
        budget.into().run(self.node.clock(), || submit_to_leader(&self.node, request.clone())).await
    }

    /// A linearizable read view.
    ///
    /// # Errors
    /// [`RequestError`]. A read can always be retried.
    pub async fn read_view(
        &self,
        budget: impl Into<RetryBudget>,
    ) -> Result<ReadView, RequestError> {
        let attempt = || async { self.require_wall_clock(self.reads.read().await?) };
        budget.into().run(self.node.clock(), attempt).await.map_err(read_error)
    }

    /// Refuses the view of a restored store until its first leader has sent the wall-clock time. It would show the keys
    /// whose date of expiry has passed since the backup.
    fn require_wall_clock(&self, view: ReadView) -> Result<ReadView, RequestError> {
        let index = view.meta().applied.index.0;
        if index < self.wall_clock_since.load(Ordering::Relaxed) {
            let info = store::store_info(&view).map_err(|_| RequestError::Stopped)?;
            if info.wall_ms > 0 {
                self.wall_clock_since.fetch_min(index, Ordering::Relaxed);
            } else if info.keys.iter().any(|count| *count > 0) {
                return Err(RequestError::Refused(Refusal::NoLeader));
            }
        }
        Ok(view)
    }

    /// Executes a client's batch; if it is too large for a log entry, it is sent in chunks. A request that certainly
    /// had no effect is retried as long as `budget` lasts.
    ///
    /// # Errors
    /// [`RequestError`] says whether the batch may have been applied.
    pub async fn write(
        &self,
        mut batch: Batch,
        session: Option<Session>,
        budget: impl Into<RetryBudget>,
    ) -> Result<Bytes, RequestError> {
        let mut budget = budget.into();
        if session.is_none() {
            return self.write_all(Arc::new(vec![batch]), budget).await.map(only_reply);
        }
        if chunks::needs_chunks(&batch) {
            chunks::send_ahead(self, &mut batch, &budget).await?;
            budget = budget.restarted();
        }
        let request = Request::Command { data: Command::Batch(batch).to_bytes(), session };
        let submit = || async {
            self.announce_ceiling_once().await?;
            submit_to_leader(&self.node, request.clone()).await
        };
        budget.run(self.node.clock(), submit).await
    }

    /// As [`StoreService::write`], for batches that share a log entry. Returns the replies to each. Only a single batch
    /// is sent in chunks.
    ///
    /// # Errors
    /// [`RequestError`] says whether the batches may have been applied.
    pub async fn write_all(
        &self,
        write: Write,
        budget: RetryBudget,
    ) -> Result<Vec<Bytes>, RequestError> {
        if matches!(&write[..], [batch] if chunks::needs_chunks(batch)) {
            return Box::pin(self.write_in_chunks(write, budget)).await;
        }
        budget.run(self.node.clock(), || self.write_once(Arc::clone(&write))).await
    }

    async fn write_in_chunks(
        &self,
        whole: Write,
        budget: RetryBudget,
    ) -> Result<Vec<Bytes>, RequestError> {
        let mut batch = whole[0].clone();
        chunks::send_ahead(self, &mut batch, &budget).await?;
        let rest = Arc::new(vec![batch]);
        let whole = [whole];
        let submit = || async {
            self.announce_ceiling_once().await?;
            let pops = self.writer.take_served_by(&whole);
            let mut results = self.writer.submit_writes(vec![Arc::clone(&rest)], pops).await;
            results.pop().expect("each write has a result")
        };
        budget.restarted().run(self.node.clock(), submit).await
    }

    async fn write_once(&self, write: Write) -> Result<Vec<Bytes>, RequestError> {
        // Refuse at once: queued behind a batch in flight, the write could time out with an unknown outcome.
        if !self.has_leader() {
            return Err(RequestError::Refused(Refusal::NoLeader));
        }
        if !self.excess_replies.admit(&write) {
            return Err(RequestError::Refused(Refusal::Busy));
        }
        self.announce_ceiling_once().await?;
        self.write_batcher.send(write).await
    }

    /// Accounts for a write's reply of `bytes` bytes that exceeds the node's memory budget. While the excess is large,
    /// writes that can return data must wait.
    #[must_use]
    pub fn count_excess_reply(&self, bytes: usize) -> ExcessGuard {
        self.excess_replies.add(bytes)
    }

    /// Submits a client's batch once. This happens at the time of the call, even if the response is not awaited.
    pub fn submit(
        &self,
        batch: Batch,
        session: Option<Session>,
    ) -> impl Future<Output = Result<Bytes, RequestError>> + Send + use<> {
        self.node.submit(Request::Command { data: Command::Batch(batch).to_bytes(), session })
    }

    /// The cluster time, which also advances between log entries. It is never earlier than the time of `view`.
    pub fn cluster_time(&self, view: &ReadView) -> ClusterTime {
        self.clock.now(view)
    }

    /// True if this node knows a leader. Without one nothing is submitted, because a submitted request cannot be
    /// cancelled.
    pub fn has_leader(&self) -> bool {
        self.node.has_leader()
    }

    /// A read view with the given freshness. If it must include an entry that the client has seen, this waits for that
    /// entry as long as `budget` lasts.
    ///
    /// # Errors
    /// As [`StoreService::read_view`], and [`Refusal::NotCaughtUp`].
    pub async fn view_as(
        &self,
        freshness: Freshness,
        budget: impl Into<RetryBudget>,
    ) -> Result<ReadView, RequestError> {
        let budget = budget.into();
        let attempt = || async {
            let mut view = self.require_wall_clock(self.node.read(freshness).await?)?;
            // A partitioned node receives no ticks, but must not serve keys past their expiry time.
            view.reader_wall_ms = kernel::wall_clock::of_request(self.node.wall_ms());
            Ok(view)
        };
        let read = async || budget.run(self.node.clock(), attempt).await.map_err(read_error);
        let index = match freshness {
            Freshness::Linearizable => return self.read_view(budget).await,
            Freshness::MaxStaleness(_) => return read().await,
            Freshness::AtLeast(index) => index,
        };
        self.node
            .clock()
            .timeout_at(budget.deadline(self.node.clock()), read())
            .await
            .unwrap_or_else(|| {
                let behind = index.0.saturating_sub(self.node.applied().borrow().0);
                Err(RequestError::Refused(Refusal::NotCaughtUp { behind }))
            })
    }

    /// A read view of this node's replica, which includes everything that it has responded to.
    ///
    /// # Errors
    /// If the node is busy or stopping, or has not reached a majority since its start.
    pub async fn local_view(&self) -> Result<ReadView, RequestError> {
        self.node.local_view().await
    }

    /// The number of blocked clients.
    pub fn blocked_count(&self) -> usize {
        self.waiters.pops.len() + self.waiters.reads.len()
    }

    /// How often this service has read the tables for clients that wait.
    pub fn wakeup_count(&self) -> u64 {
        self.wakeup_count.load(Ordering::Relaxed)
    }

    /// Sets the `host:port` at which Redis clients reach this node, and tells the other nodes.
    pub fn announce_redis_address(&self, address: String) {
        self.reporter.set_address(address);
    }

    /// Waits until the other nodes can see which channels this node's clients have subscribed to, at most for a second.
    pub async fn wait_until_reported(&self) {
        if self.has_leader() {
            self.reporter.wait_until_reported(self).await;
        }
    }

    /// Begins a pub/sub subscription.
    ///
    /// # Errors
    /// If the node is busy or stopping, or has not reached a majority since its start.
    pub async fn subscribe(self: &Arc<Self>) -> Result<Subscription, RequestError> {
        let next =
            PubSubMessage::next(&self.local_view().await?).map_err(|_| RequestError::Stopped)?;
        Ok(self.waiters.subscribers.add(Arc::clone(self), next))
    }

    /// Starts client-side caching. The client is notified of changes to keys that it has read, or to keys with these
    /// prefixes, except for changes made by its own batches, which are tagged with `writer`.
    ///
    /// # Errors
    /// [`RequestError`] if the store cannot be told to record changes.
    pub async fn track(
        self: &Arc<Self>,
        prefixes: Option<Vec<Bytes>>,
        writer: u64,
        timeout: Duration,
    ) -> Result<(KeyTracker, InvalidationStream), RequestError> {
        self.record_changes(timeout).await?;
        let first = Invalidations::next(&self.local_view().await?);
        let first = first.map_err(|_| RequestError::Stopped)?;
        Ok(self.waiters.invalidations.add(Arc::clone(self), prefixes, writer, first))
    }

    /// The clients that cache values, the keys that they have read, and the prefixes that they follow.
    pub fn tracking_counts(&self) -> TrackingCounts {
        self.waiters.invalidations.counts()
    }

    async fn record_changes(&self, timeout: Duration) -> Result<(), RequestError> {
        let response = self.execute(&Command::Track, timeout).await?;
        if let RespItem::Integer(since) = RespItem::next(&mut &response[..]) {
            self.waiters.invalidations.set_recorded_since(since.unsigned_abs());
        }
        Ok(())
    }

    /// Keeps the store recording changes as long as a client uses tracking.
    async fn keep_recording_changes(self: Arc<Self>) -> Result<(), FatalError> {
        while !self.node.is_stopped() {
            self.node.sleep(Duration::from_nanos(TRACKING_NS / 4)).await;
            if !self.waiters.invalidations.is_empty()
                && self.record_changes(RETRY_PAUSE).await.is_err()
            {
                // A node that cannot write to the log also misses changes made through other nodes, so the clients'
                // caches may be stale.
                self.waiters.invalidations.invalidate_all();
            }
        }
        Ok(())
    }

    /// Lowers the limit for [excess replies](StoreService::count_excess_reply), in bytes.
    pub fn limit_excess_replies(&self, bytes: usize) {
        self.excess_replies.lower_limit(bytes);
    }

    /// Limits the queue of each subscriber, in bytes.
    pub fn limit_subscriber_queues(&self, bytes: usize) {
        self.waiters.subscribers.queue_bytes_max.store(bytes, Ordering::Relaxed);
    }

    /// How many of this node's subscriptions receive messages of a channel, or of a sharded one.
    pub fn subscriber_count(&self, channel: &[u8], is_sharded: bool) -> usize {
        self.waiters.subscribers.count(channel, is_sharded)
    }

    /// True once the group counts the subscribers of this node.
    pub fn has_reported_subscriptions(&self) -> bool {
        self.reporter.has_reported()
    }

    /// The subscriptions of a kind at all nodes, each with the number of its subscribers. While a member runs an
    /// earlier version, only those of this node are known.
    ///
    /// # Errors
    /// If the node is busy or stopping, or has not reached a majority since its start.
    pub async fn subscriptions(
        &self,
        kind: SubscriptionKind,
    ) -> Result<BTreeMap<Bytes, u64>, RequestError> {
        let view = self.local_view().await?;
        let mut found = store::subscriptions_of(&view, kind).map_err(|_| RequestError::Stopped)?;
        for (name, count) in self.unreported_subscriptions(kind) {
            let known = found.entry(name).or_default();
            *known = count.max(*known);
        }
        Ok(found)
    }

    /// Like [`StoreService::subscriptions`], but includes every subscription that other nodes have confirmed to their
    /// clients.
    pub async fn confirmed_subscriptions(
        &self,
        kind: SubscriptionKind,
    ) -> Result<BTreeMap<Bytes, u64>, RequestError> {
        self.node.wait_until_current().await;
        self.subscriptions(kind).await
    }

    /// The number of subscribers of each of these channels, as in [`StoreService::subscriptions`]. It includes the
    /// subscriptions that other nodes have confirmed to their clients.
    ///
    /// # Errors
    /// If the node is busy or stopping, or has not reached a majority since its start.
    pub async fn subscriber_counts(
        &self,
        kind: SubscriptionKind,
        names: &[Bytes],
    ) -> Result<Vec<u64>, RequestError> {
        self.node.wait_until_current().await;
        let view = self.local_view().await?;
        let known =
            store::subscriber_counts(&view, kind, names).map_err(|_| RequestError::Stopped)?;
        let own = self.unreported_subscriptions(kind);
        let own = names.iter().map(|name| own.get(name).copied().unwrap_or_default());
        Ok(known.into_iter().zip(own).map(|(known, own)| known.max(own)).collect())
    }

    /// The subscriptions of this node until it has reported them for the first time.
    fn unreported_subscriptions(&self, kind: SubscriptionKind) -> BTreeMap<Bytes, u64> {
        if self.reporter.has_reported() {
            BTreeMap::new()
        } else {
            self.waiters.subscribers.subscriptions(kind)
        }
    }

    /// Sends a message to the subscribers of this node only.
    pub fn send_local_message(&self, channel: Bytes, payload: Bytes) {
        self.waiters.subscribers.send_local(PubSubMessage::local(channel, payload));
    }

    /// Tells the store the wall-clock time. True if that was applied.
    async fn publish_time(self: Arc<Self>, wall_ms: u64) -> bool {
        self.execute(&Command::Clock { wall_ms }, Duration::ZERO).await.is_ok()
    }

    async fn run(self: Arc<Self>) -> Result<(), FatalError> {
        let Waiters { wakeups, pops, reads, subscribers, invalidations } = &*self.waiters;
        loop {
            let keys = wakeups.next().await;
            if keys.is_empty() && !self.waiters.has_receivers() {
                continue;
            }
            self.wakeup_count.fetch_add(1, Ordering::Relaxed);
            let concerning_entries = invalidations.concerning_entries();
            let Some(view) = self.node.wait_for_local_view().await else { return Ok(()) };
            self.writer.submit_pops(&pops.take_ready(&view, &keys)?);
            reads.wake_ready(&view, &keys)?;
            invalidations.send_changes(&view, concerning_entries)?;
            subscribers.send_published(&view)?;
        }
    }
}

/// Turns an unknown outcome into a refusal, because a read has no effect and can always be retried.
fn read_error(error: RequestError) -> RequestError {
    match error {
        RequestError::Unknown => RequestError::Refused(Refusal::NoLeader),
        error => error,
    }
}
