//! [`WatchStream`]: the watches of one client.

use std::{collections::BTreeMap, sync::Arc};

use kernel::{Index, ReadView};
use kv::{
    auth::AuthStatus,
    events::{compact_revision, is_removed, revision},
};
use service::RequestError;
use tokio::sync::{mpsc, watch};

use crate::{
    StreamEnd, WatchClient, WatchResponse, WatchSpec,
    history_page::HistoryPage,
    hub::{Delivery, EVENTS_AT_ONCE, UnsyncedWatchers, WatchHub, Watcher},
    memory_budget::{MemoryBudget, Permit, READ_BYTES},
};

/// The most deliveries of the hub that wait for a stream.
const DELIVERIES_WAITING_MAX: usize = 256;

const PREVIOUS_TOO_LARGE: &str = "etcdserver: the previous values of one revision need too much of this node's memory \
                                  (--memory-mib): watch without prev_kv, or from a later revision";

/// A watch of the stream.
#[derive(Debug)]
struct Watch {
    spec: WatchSpec,
    /// The first revision that the client wants. It may be ahead of this node.
    first_revision: u64,
    /// True if the watch has received a response since the last round of progress notifications.
    was_notified: bool,
    /// True if the watch receives no more events. Its id stays in use until the client cancels it.
    has_ended: bool,
}

impl Watch {
    /// True if a progress notification with this revision would move the watch backwards. After a reconnect, clients
    /// resume from the last notification, and would receive changes from before the watch's start revision.
    const fn is_ahead_of(&self, revision: u64) -> bool {
        !self.has_ended && self.first_revision > revision + 1
    }
}

/// What a stream has to do next.
#[derive(Debug)]
pub struct StreamWork(Work);

#[derive(Debug)]
enum Work {
    RecheckPermissions,
    CatchUp,
    Deliver(Delivery),
    CheckProgress,
}

/// The watches of one client. The server forwards the client's requests to the stream, and passes the results of
/// [`Self::next_work`] to [`Self::perform`]. After an error, the server drops the stream.
#[derive(Debug)]
pub struct WatchStream<'c, C> {
    hub: Arc<WatchHub>,
    client: &'c C,
    id: u64,
    watches: BTreeMap<i64, Watch>,
    next_id: i64,
    delivery_sender: mpsc::Sender<Delivery>,
    deliveries: mpsc::Receiver<Delivery>,
    unsynced: Arc<UnsyncedWatchers>,
    /// The client has requested the progress of all its watches. It gets the response once they have reached this
    /// revision, which was the current one at the request.
    requested_progress: Option<u64>,
    /// The highest revision in a response so far.
    last_revision_sent: u64,
    /// Notifies of changes of users and roles.
    auth_status: watch::Receiver<AuthStatus>,
    applied: watch::Receiver<Index>,
    delivered: watch::Receiver<()>,
}

impl<'c, C: WatchClient> WatchStream<'c, C> {
    /// A stream without watches.
    pub fn new(hub: &Arc<WatchHub>, client: &'c C) -> Self {
        let (delivery_sender, deliveries) =
            mpsc::channel(hub.node.capacity(DELIVERIES_WAITING_MAX));
        Self {
            hub: Arc::clone(hub),
            client,
            id: hub.next_stream_id(),
            auth_status: hub.auth_status(),
            applied: hub.node.applied(),
            delivered: hub.delivered(),
            watches: BTreeMap::new(),
            next_id: 0,
            delivery_sender,
            deliveries,
            unsynced: Arc::default(),
            requested_progress: None,
            last_revision_sent: 0,
        }
    }

    /// Waits until there is something to do. Cancel safe.
    pub async fn next_work(&mut self) -> StreamWork {
        let awaits_progress = self.requested_progress.is_some();
        StreamWork(tokio::select! {
            biased;
            Ok(()) = self.auth_status.changed() => Work::RecheckPermissions,
            () = self.unsynced.added.notified() => Work::CatchUp,
            Some(delivery) = self.deliveries.recv() => Work::Deliver(delivery),
            Ok(()) = self.applied.changed(), if awaits_progress => Work::CheckProgress,
            Ok(()) = self.delivered.changed(), if awaits_progress => Work::CheckProgress,
        })
    }

    /// Does what [`Self::next_work`] has returned.
    pub async fn perform(&mut self, work: StreamWork) -> Result<(), StreamEnd> {
        match work.0 {
            Work::RecheckPermissions => self.recheck_permissions().await?,
            Work::CatchUp => self.catch_up_unsynced().await?,
            Work::Deliver(delivery) => self.deliver(delivery).await?,
            Work::CheckProgress => {}
        }
        self.send_requested_progress().await
    }

    /// True if a watch can still get events.
    #[must_use]
    pub fn has_live_watches(&self) -> bool {
        self.watches.values().any(|watch| !watch.has_ended)
    }

    /// Sends a progress notification once all watches have reached the current revision, and the store has reached the
    /// start of each watch.
    pub async fn request_progress(&mut self) -> Result<(), StreamEnd> {
        self.requested_progress = Some(revision(&self.read().await?)?);
        self.send_requested_progress().await
    }

    /// Creates a watch, and sends the historical changes that it asks for.
    pub async fn create(&mut self, spec: WatchSpec) -> Result<(), StreamEnd> {
        let view = self.read().await?;
        let current = revision(&view)?;
        if let Err(reason) = self.client.check_permission(&view, &spec.filter.keys) {
            return self.refuse(&reason).await;
        }
        let Some(id) = self.free_id(spec.id) else {
            return self.refuse("mvcc: duplicate watch ID provided on the WatchStream").await;
        };
        let start = spec.start_revision;
        let from = if start == 0 { current + 1 } else { start.max(1).unsigned_abs() };
        let spec = WatchSpec { id, ..spec };
        let watch = Watch { spec, first_revision: from, was_notified: true, has_ended: false };
        self.watches.insert(id, watch);
        self.send(current, WatchResponse::Created(id)).await?;
        // etcd treats a store that was never compacted as compacted at revision -1.
        let compact_revision = compact_revision(&view)?.map_or(-1, u64::cast_signed);
        if start < compact_revision.min(0) {
            return self.end_compacted(id, compact_revision).await;
        }
        self.catch_up(id, from, view).await
    }

    /// Returns the requested id, or `None` if it is in use. If `wanted` is 0, returns the next free id.
    fn free_id(&mut self, wanted: i64) -> Option<i64> {
        if wanted != 0 {
            return (!self.watches.contains_key(&wanted)).then_some(wanted);
        }
        while self.watches.contains_key(&self.next_id) {
            self.next_id += 1;
        }
        self.next_id += 1;
        Some(self.next_id - 1)
    }

    /// Refuses a request to create a watch.
    pub async fn refuse(&mut self, reason: &str) -> Result<(), StreamEnd> {
        let current = revision(&self.read().await?)?;
        self.send(current, WatchResponse::Refused(reason)).await
    }

    /// Cancels a watch. Unknown ids are ignored, as in etcd.
    pub async fn cancel(&mut self, id: i64) -> Result<(), StreamEnd> {
        // Remove all state of the watch, because a later watch may reuse its id.
        self.hub.remove(self.id, id);
        self.unsynced.remove(id);
        // Events that were delivered before the cancellation are sent first.
        self.deliver_all().await?;
        if self.watches.remove(&id).is_none() {
            return Ok(());
        }
        let current = revision(&self.read().await?)?;
        self.send(current, WatchResponse::Canceled(id, None)).await?;
        self.send_requested_progress().await
    }

    /// Reads the changes that a watch has missed, until it can join the hub.
    async fn catch_up(&mut self, id: i64, from: u64, mut view: ReadView) -> Result<(), StreamEnd> {
        let mut next = from;
        let mut page_bytes = READ_BYTES as usize;
        loop {
            let Some(watch) = self.watches.get(&id).filter(|watch| !watch.has_ended) else {
                return Ok(());
            };
            let spec = watch.spec.clone();
            let current = revision(&view)?;
            let hub = Arc::clone(&self.hub);
            if next > current && hub.join(self.watcher_for(id, &spec, next), current).is_ok() {
                return Ok(());
            }
            if next > current {
                view = self.read().await?;
                continue;
            }
            let compact_revision = compact_revision(&view)?.unwrap_or(0);
            if next < compact_revision && (from == next || is_removed(&view, next)?) {
                return self.end_compacted(id, compact_revision.cast_signed()).await;
            }
            hub.publish_auth_status(&view)?;
            // Backpressure: the next changes are read only when the client can take more.
            self.or_disconnected(self.client.wait_for_demand()).await?;
            let permit = self.or_disconnected(hub.memory.reserve_page(page_bytes)).await?;
            let limit = hub.node.capacity(EVENTS_AT_ONCE);
            match HistoryPage::read(&view, &spec, next, limit, page_bytes)? {
                HistoryPage::Changes { delivery, bytes } => {
                    next = delivery.next;
                    page_bytes = READ_BYTES as usize;
                    self.send_changes(delivery, MemoryBudget::shrink_to(permit, bytes)).await?;
                }
                // Without previous pairs, the memory ceiling of entries has limited the revision.
                HistoryPage::TooLarge { bytes }
                    if spec.wants_previous && bytes > hub.revision_bytes_max =>
                {
                    drop(permit);
                    return self.end_with_reason(id, current, PREVIOUS_TOO_LARGE.to_owned()).await;
                }
                HistoryPage::TooLarge { bytes } => page_bytes = bytes,
            }
        }
    }

    /// Ends a watch that the client has not cancelled.
    async fn end_with_reason(
        &mut self,
        id: i64,
        revision: u64,
        reason: String,
    ) -> Result<(), StreamEnd> {
        self.hub.remove(self.id, id);
        if let Some(watch) = self.watches.get_mut(&id) {
            watch.has_ended = true;
        }
        self.send(revision, WatchResponse::Canceled(id, Some(reason))).await
    }

    fn watcher_for(&self, id: i64, spec: &WatchSpec, from: u64) -> Watcher {
        Watcher {
            filter: spec.filter.clone(),
            from,
            wants_previous: spec.wants_previous,
            stream: self.id,
            watch: id,
            deliveries: self.delivery_sender.clone(),
            unsynced: Arc::clone(&self.unsynced),
        }
    }

    /// Ends a watch whose next revision has been compacted.
    async fn end_compacted(&mut self, id: i64, compact_revision: i64) -> Result<(), StreamEnd> {
        if let Some(watch) = self.watches.get_mut(&id) {
            watch.has_ended = true;
        }
        let response = WatchResponse::Compacted { watch: id, revision: compact_revision };
        self.send(self.last_revision_sent, response).await
    }

    async fn catch_up_unsynced(&mut self) -> Result<(), StreamEnd> {
        let unsynced = self.unsynced.take();
        // Events that were delivered before are sent first.
        self.deliver_all().await?;
        for (id, from) in unsynced {
            let view = self.read().await?;
            self.catch_up(id, from, view).await?;
        }
        Ok(())
    }

    async fn deliver_all(&mut self) -> Result<(), StreamEnd> {
        while let Ok(delivery) = self.deliveries.try_recv() {
            self.deliver(delivery).await?;
        }
        Ok(())
    }

    /// Cancels the watches for which the caller no longer has permission.
    async fn recheck_permissions(&mut self) -> Result<(), StreamEnd> {
        self.auth_status.mark_unchanged();
        let view = self.read().await?;
        let current = revision(&view)?;
        let all = self.watches.iter().filter(|(_, watch)| !watch.has_ended);
        let all: Vec<_> = all.map(|(id, watch)| (*id, watch.spec.filter.keys.clone())).collect();
        for (id, keys) in all {
            let Err(reason) = self.client.check_permission(&view, &keys) else {
                continue;
            };
            self.end_with_reason(id, current, reason).await?;
        }
        Ok(())
    }

    async fn deliver(&mut self, delivery: Delivery) -> Result<(), StreamEnd> {
        self.send_changes(delivery, None).await
    }

    /// Sends changes to the client. If they were read for this watch alone, they have a memory permit already.
    async fn send_changes(
        &mut self,
        delivery: Delivery,
        permit: Option<Permit>,
    ) -> Result<(), StreamEnd> {
        if self.auth_status.has_changed().unwrap_or(false) {
            self.recheck_permissions().await?;
        }
        let id = delivery.watch;
        let Some(watch) = self.watches.get_mut(&id).filter(|watch| !watch.has_ended) else {
            return Ok(());
        };
        if delivery.changes.is_empty() {
            return Ok(());
        }
        watch.was_notified = true;
        self.last_revision_sent = self.last_revision_sent.max(delivery.next - 1);
        self.client
            .send(
                self.last_revision_sent,
                WatchResponse::Changes(&watch.spec, delivery.changes, permit),
            )
            .await
    }

    /// Sends the progress of all watches, if the client has requested it and no earlier event is still to come.
    async fn send_requested_progress(&mut self) -> Result<(), StreamEnd> {
        let Some(wanted) = self.requested_progress else {
            return Ok(());
        };
        let Some(synced_revision) =
            self.synced_revision().await?.filter(|revision| *revision >= wanted)
        else {
            return Ok(());
        };
        // Clients apply this response to every watch of the stream.
        if self.watches.values().any(|watch| watch.is_ahead_of(synced_revision)) {
            return Ok(());
        }
        self.requested_progress = None;
        self.send(synced_revision, WatchResponse::Progress(None)).await
    }

    /// Sends a progress notification to each watch that wants it and had no other response.
    pub async fn send_periodic_progress(&mut self) -> Result<(), StreamEnd> {
        let Some(synced_revision) = self.synced_revision().await? else {
            return Ok(());
        };
        for id in self.watches.keys().copied().collect::<Vec<_>>() {
            let watch = self.watches.get_mut(&id).expect("the id is that of a watch");
            let was_notified = std::mem::take(&mut watch.was_notified);
            let is_due = watch.spec.wants_progress && !was_notified && !watch.has_ended;
            if is_due && !watch.is_ahead_of(synced_revision) {
                let response = WatchResponse::Progress(Some(id));
                self.send(synced_revision, response).await?;
            }
        }
        Ok(())
    }

    /// The revision up to which all watches of the stream have got their events. `None` if one of them has not, or if a
    /// response has already named a later revision.
    async fn synced_revision(&mut self) -> Result<Option<u64>, StreamEnd> {
        if !self.has_live_watches() {
            let view = self.read().await?;
            return Ok(Some(revision(&view)?));
        }
        let reached = self.hub.synced_revision();
        self.deliver_all().await?;
        // A watch that becomes unsynced after this has missed nothing up to that revision.
        let is_complete = self.unsynced.is_empty();
        Ok(reached.filter(|revision| is_complete && *revision >= self.last_revision_sent))
    }

    /// Sends a response. The revision in its header never goes back.
    async fn send(&mut self, revision: u64, response: WatchResponse<'_>) -> Result<(), StreamEnd> {
        self.last_revision_sent = self.last_revision_sent.max(revision);
        self.client.send(self.last_revision_sent, response).await
    }

    /// Waits for a future, unless the client disconnects.
    async fn or_disconnected<T>(
        &self,
        waited_for: impl Future<Output = T>,
    ) -> Result<T, StreamEnd> {
        tokio::select! {
            biased;
            done = waited_for => Ok(done),
            () = self.client.closed() => Err(StreamEnd::Disconnected),
        }
    }

    /// Waits until the node can be read. A refusal must not end the stream: etcd's Go client gives its watches up for
    /// good after "no leader" or "too many requests".
    async fn read(&self) -> Result<ReadView, StreamEnd> {
        let view = self.or_disconnected(self.hub.wait_for_view()).await?;
        view.ok_or_else(|| StreamEnd::Failed(RequestError::Stopped.into()))
    }
}

impl<C> Drop for WatchStream<'_, C> {
    fn drop(&mut self) {
        for watch in self.watches.keys() {
            self.hub.remove(self.id, *watch);
        }
    }
}
