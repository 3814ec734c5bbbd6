//! A watch stream: one client's requests, and the responses to them.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use etcd::etcdserverpb::{
    WatchCreateRequest, WatchRequest, WatchResponse, watch_request::RequestUnion,
};
use kernel::{FatalError, ReadView};
use kv::{
    Query,
    events::{compact_revision, events_since, is_removed, revision},
};
use tokio::{
    sync::{mpsc, watch},
    time::interval_at,
};
use tonic::{Status, Streaming};

use front::access::AuthStatus;

use super::{
    super::{EtcdService, errors},
    hub::{Change, Delivery, UnsyncedWatchers, Watcher},
    memory_budget::{MemoryBudget, Permit},
    requests::WatchSpec,
    response_body::{Demand, PendingResponse},
};

/// The most deliveries of the hub that wait for a stream.
const DELIVERIES_WAITING_MAX: usize = 256;

/// About how many changes an unsynced watch reads at once.
const EVENTS_AT_ONCE: usize = 512;

/// How often a watch gets a progress notification if it has no events.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(600);

/// The size above which a response is split, if the client allows it, in bytes.
const FRAGMENT_BYTES_MAX: usize = 2 << 20;

/// The watch id in responses that belong to no single watch: a refused one, and the progress of all.
const NO_WATCH: i64 = -1;

/// The client has disconnected.
struct Disconnected;

/// A watch of the stream.
struct Watch {
    spec: WatchSpec,
    /// True if it has had a response since the last round of progress notifications.
    was_notified: bool,
    /// True if it gets no more events. Its id stays in use until the client cancels it.
    has_ended: bool,
}

/// A watch stream.
pub(super) struct WatchStream {
    etcd: EtcdService,
    id: u64,
    responses: mpsc::Sender<Result<PendingResponse, Status>>,
    demand: Arc<Demand>,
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
}

impl WatchStream {
    pub(super) fn new(
        etcd: EtcdService,
        responses: mpsc::Sender<Result<PendingResponse, Status>>,
        demand: Arc<Demand>,
    ) -> Self {
        let (delivery_sender, deliveries) = mpsc::channel(DELIVERIES_WAITING_MAX);
        Self {
            id: etcd.watch_hub.next_stream_id(),
            auth_status: etcd.watch_hub.auth_status(),
            etcd,
            responses,
            demand,
            watches: BTreeMap::new(),
            next_id: 0,
            delivery_sender,
            deliveries,
            unsynced: Arc::default(),
            requested_progress: None,
            last_revision_sent: 0,
        }
    }

    /// Serves the stream until the client disconnects.
    pub(super) async fn run(mut self, mut requests: Streaming<WatchRequest>) {
        let start = tokio::time::Instant::now() + PROGRESS_INTERVAL;
        let mut progress = interval_at(start, PROGRESS_INTERVAL);
        let mut applied = self.etcd.front.node.applied();
        let mut delivered = self.etcd.watch_hub.delivered();
        let unsynced = Arc::clone(&self.unsynced);
        let (mut is_reading, mut is_first) = (true, true);
        let etcd = self.etcd.clone();
        let leader_lost = etcd.leader_lost();
        tokio::pin!(leader_lost);
        loop {
            let done = tokio::select! {
                request = requests.message(), if is_reading => match request {
                    Ok(Some(request)) => {
                        // The rate limit has counted the first request with the stream.
                        if !std::mem::take(&mut is_first) {
                            self.etcd.client.throttle().await;
                        }
                        self.on_request(request).await
                    }
                    // A client that sends no more requests still gets events.
                    Ok(None) => {
                        is_reading = false;
                        Ok(())
                    }
                    Err(status) => Err(self.end(status).await),
                },
                changed = self.auth_status.changed() => match changed {
                    Ok(()) => self.recheck_permissions().await,
                    Err(_) => Err(Disconnected),
                },
                Some(delivery) = self.deliveries.recv() => self.deliver(delivery).await,
                () = unsynced.added.notified() => self.catch_up_unsynced().await,
                _ = progress.tick() => self.send_periodic_progress().await,
                changed = applied.changed(), if self.requested_progress.is_some() => {
                    changed.map_err(|_| Disconnected)
                }
                changed = delivered.changed(), if self.requested_progress.is_some() => {
                    changed.map_err(|_| Disconnected)
                }
                status = leader_lost.as_mut() => Err(self.end(status).await),
                () = self.responses.closed() => Err(Disconnected),
            };
            if done.is_err() || self.send_requested_progress().await.is_err() {
                break;
            }
        }
        for watch in self.watches.keys() {
            self.etcd.watch_hub.remove(self.id, *watch);
        }
    }

    async fn on_request(&mut self, request: WatchRequest) -> Result<(), Disconnected> {
        match request.request_union {
            Some(RequestUnion::CreateRequest(request)) => self.create(request).await,
            Some(RequestUnion::CancelRequest(request)) => self.cancel(request.watch_id).await,
            Some(RequestUnion::ProgressRequest(_)) => {
                self.requested_progress = Some(self.or_end(revision(&self.read().await?)).await?);
                Ok(())
            }
            None => Ok(()),
        }
    }

    async fn create(&mut self, request: WatchCreateRequest) -> Result<(), Disconnected> {
        let view = self.read().await?;
        let current = self.or_end(revision(&view)).await?;
        if is_empty(&request) {
            return self.refuse(current, "mvcc: watcher range is empty").await;
        }
        let (start, wanted_id) = (request.start_revision, request.watch_id);
        let spec = WatchSpec::of(request);
        if let Err(status) =
            self.etcd.check_permission(&view, Query::CheckWatch(spec.filter.keys.clone()))
        {
            return self.refuse(current, &errors::rpc_error_text(&status)).await;
        }
        let Some(id) = self.free_id(wanted_id) else {
            return self
                .refuse(current, "mvcc: duplicate watch ID provided on the WatchStream")
                .await;
        };
        let from = spec.from.unwrap_or(current + 1);
        self.watches.insert(id, Watch { spec, was_notified: true, has_ended: false });
        self.send_response(
            current,
            WatchResponse { watch_id: id, created: true, ..Default::default() },
        )
        .await?;
        // etcd treats a store that was never compacted as compacted at revision -1.
        let compact_revision =
            self.or_end(compact_revision(&view)).await?.map_or(-1, u64::cast_signed);
        if start < compact_revision.min(0) {
            return self.end_compacted(id, compact_revision).await;
        }
        self.catch_up(id, from, view).await
    }

    /// The id that the client wants, if it is free, or else the next free one.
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

    async fn refuse(&mut self, current: u64, reason: &str) -> Result<(), Disconnected> {
        let response = WatchResponse {
            watch_id: NO_WATCH,
            created: true,
            canceled: true,
            cancel_reason: reason.to_owned(),
            ..Default::default()
        };
        self.send_response(current, response).await
    }

    /// Cancels a watch. Unknown ids are ignored, as in etcd.
    async fn cancel(&mut self, id: i64) -> Result<(), Disconnected> {
        // Events that were delivered before the cancellation are sent first.
        self.deliver_all().await?;
        if self.watches.remove(&id).is_none() {
            return Ok(());
        }
        self.etcd.watch_hub.remove(self.id, id);
        let current = self.or_end(revision(&self.read().await?)).await?;
        let response = WatchResponse { watch_id: id, canceled: true, ..Default::default() };
        self.send_response(current, response).await
    }

    /// Reads the changes that a watch has missed, until it can join the hub.
    async fn catch_up(
        &mut self,
        id: i64,
        from: u64,
        mut view: ReadView,
    ) -> Result<(), Disconnected> {
        let mut next = from;
        loop {
            let Some(watch) = self.watches.get(&id).filter(|watch| !watch.has_ended) else {
                return Ok(());
            };
            let spec = watch.spec.clone();
            let current = self.or_end(revision(&view)).await?;
            let hub = Arc::clone(&self.etcd.watch_hub);
            if next > current && hub.join(self.watcher_for(id, &spec, next), current).is_ok() {
                return Ok(());
            }
            if next > current {
                view = self.read().await?;
                continue;
            }
            let compact_revision = self.or_end(compact_revision(&view)).await?.unwrap_or(0);
            if next < compact_revision
                && (from == next || self.or_end(is_removed(&view, next)).await?)
            {
                return self.end_compacted(id, compact_revision.cast_signed()).await;
            }
            self.or_end(hub.publish_auth_status(&view)).await?;
            // Nothing is read for a client that does not read.
            self.or_disconnected(self.demand.wait()).await?;
            let permit = self.or_disconnected(hub.memory.reserve_page()).await?;
            let (page, bytes) = self.or_end(page(&view, next, &spec)).await?;
            next = page.next;
            let permit = MemoryBudget::shrink_to(permit, bytes);
            self.send_changes(Delivery { watch: id, ..page }, permit).await?;
        }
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

    /// Ends a watch whose next revision has been compacted. As in etcd, `canceled` is false if the compaction was at
    /// revision 0.
    async fn end_compacted(&mut self, id: i64, compact_revision: i64) -> Result<(), Disconnected> {
        if let Some(watch) = self.watches.get_mut(&id) {
            watch.has_ended = true;
        }
        let response = WatchResponse {
            watch_id: id,
            canceled: compact_revision != 0,
            compact_revision,
            ..Default::default()
        };
        self.send_response(self.last_revision_sent, response).await
    }

    async fn catch_up_unsynced(&mut self) -> Result<(), Disconnected> {
        // Events that were delivered before are sent first.
        self.deliver_all().await?;
        for (id, from) in self.unsynced.take() {
            let view = self.read().await?;
            self.catch_up(id, from, view).await?;
        }
        Ok(())
    }

    async fn deliver_all(&mut self) -> Result<(), Disconnected> {
        while let Ok(delivery) = self.deliveries.try_recv() {
            self.deliver(delivery).await?;
        }
        Ok(())
    }

    /// Cancels the watches that the caller may no longer have.
    async fn recheck_permissions(&mut self) -> Result<(), Disconnected> {
        self.auth_status.mark_unchanged();
        let view = self.read().await?;
        let current = self.or_end(revision(&view)).await?;
        let all = self.watches.iter().filter(|(_, watch)| !watch.has_ended);
        let all: Vec<_> = all.map(|(id, watch)| (*id, watch.spec.filter.keys.clone())).collect();
        for (id, keys) in all {
            let Err(status) = self.etcd.check_permission(&view, Query::CheckWatch(keys)) else {
                continue;
            };
            self.etcd.watch_hub.remove(self.id, id);
            if let Some(watch) = self.watches.get_mut(&id) {
                watch.has_ended = true;
            }
            let response = WatchResponse {
                watch_id: id,
                canceled: true,
                cancel_reason: errors::rpc_error_text(&status),
                ..Default::default()
            };
            self.send_response(current, response).await?;
        }
        Ok(())
    }

    async fn deliver(&mut self, delivery: Delivery) -> Result<(), Disconnected> {
        self.send_changes(delivery, None).await
    }

    /// Sends changes to the client. If they were read for this watch alone, they have a memory permit already.
    async fn send_changes(
        &mut self,
        delivery: Delivery,
        mut permit: Option<Permit>,
    ) -> Result<(), Disconnected> {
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
        let (may_split, with_previous) = (watch.spec.may_split, watch.spec.wants_previous);
        let parts =
            if may_split { split(delivery.changes, with_previous) } else { vec![delivery.changes] };
        let last = parts.len() - 1;
        for (index, changes) in parts.into_iter().enumerate() {
            let fragment = index < last;
            let response = WatchResponse { watch_id: id, fragment, ..WatchResponse::default() };
            let permit = permit.take_if(|_| !fragment);
            let response = PendingResponse { response, changes, with_previous, permit };
            self.send(delivery.next - 1, response).await?;
        }
        Ok(())
    }

    /// Sends the progress of all watches, if the client has requested it and no earlier event is still to come.
    async fn send_requested_progress(&mut self) -> Result<(), Disconnected> {
        let Some(wanted) = self.requested_progress else {
            return Ok(());
        };
        let Some(synced_revision) =
            self.synced_revision().await?.filter(|revision| *revision >= wanted)
        else {
            return Ok(());
        };
        self.requested_progress = None;
        self.send_response(
            synced_revision,
            WatchResponse { watch_id: NO_WATCH, ..Default::default() },
        )
        .await
    }

    /// Sends a progress notification to each watch that wants it and had no other response.
    async fn send_periodic_progress(&mut self) -> Result<(), Disconnected> {
        let Some(synced_revision) = self.synced_revision().await? else {
            return Ok(());
        };
        for id in self.watches.keys().copied().collect::<Vec<_>>() {
            let watch = self.watches.get_mut(&id).expect("the id is that of a watch");
            let was_notified = std::mem::take(&mut watch.was_notified);
            if watch.spec.wants_progress && !was_notified && !watch.has_ended {
                let response = WatchResponse { watch_id: id, ..Default::default() };
                self.send_response(synced_revision, response).await?;
            }
        }
        Ok(())
    }

    /// The revision up to which all watches of the stream have got their events. `None` if one of them has not, or if a
    /// response has already named a later revision.
    async fn synced_revision(&mut self) -> Result<Option<u64>, Disconnected> {
        if self.watches.values().all(|watch| watch.has_ended) {
            let view = self.read().await?;
            return self.or_end(revision(&view)).await.map(Some);
        }
        let reached = self.etcd.watch_hub.synced_revision();
        self.deliver_all().await?;
        // A watch that becomes unsynced after this has missed nothing up to that revision.
        let is_complete = self.unsynced.is_empty();
        Ok(reached.filter(|revision| is_complete && *revision >= self.last_revision_sent))
    }

    /// Sends a response without events.
    async fn send_response(
        &mut self,
        revision: u64,
        response: WatchResponse,
    ) -> Result<(), Disconnected> {
        self.send(revision, PendingResponse { response, ..PendingResponse::default() }).await
    }

    /// Sends a response. The revision in its header never goes back.
    async fn send(
        &mut self,
        revision: u64,
        mut response: PendingResponse,
    ) -> Result<(), Disconnected> {
        self.last_revision_sent = self.last_revision_sent.max(revision);
        response.response.header = self.etcd.header(self.last_revision_sent);
        self.demand.reset();
        self.responses.send(Ok(response)).await.map_err(|_| Disconnected)
    }

    /// Waits for a future, unless the client disconnects.
    async fn or_disconnected<T>(
        &self,
        waited_for: impl Future<Output = T>,
    ) -> Result<T, Disconnected> {
        tokio::select! {
            done = waited_for => Ok(done),
            () = self.responses.closed() => Err(Disconnected),
        }
    }

    async fn read(&self) -> Result<ReadView, Disconnected> {
        match self.etcd.read_view(true).await {
            Ok(view) => Ok(view),
            Err(status) => Err(self.end(status).await),
        }
    }

    /// Ends the stream with an error.
    async fn end(&self, status: Status) -> Disconnected {
        let _ = self.responses.send(Err(status)).await;
        Disconnected
    }

    /// Returns what was read. If the tables are damaged, it ends the stream.
    async fn or_end<T: Send>(&self, read: Result<T, FatalError>) -> Result<T, Disconnected> {
        match read {
            Ok(value) => Ok(value),
            Err(error) => Err(self.end(errors::fatal_error(&error)).await),
        }
    }
}

/// True if the range can contain no key.
fn is_empty(request: &WatchCreateRequest) -> bool {
    let end = &request.range_end;
    !matches!(**end, [] | [0]) && request.key >= *end
}

/// A page of matching changes, and its size in memory.
fn page(view: &ReadView, from: u64, spec: &WatchSpec) -> Result<(Delivery, usize), FatalError> {
    let page = events_since(view, from, EVENTS_AT_ONCE)?;
    let (mut changes, mut bytes) = (Vec::new(), 0);
    for event in page.events {
        if spec.filter.includes(&event) {
            let previous = if spec.wants_previous { event.previous(view)? } else { None };
            bytes += Change::bytes(&event, previous.as_ref());
            changes.push(Arc::new(Change::new(event, previous, None)));
        }
    }
    Ok((Delivery { watch: NO_WATCH, changes, next: page.next_revision }, bytes))
}

/// Splits changes into parts below the size limit, each with at least one change.
fn split(changes: Vec<Arc<Change>>, with_previous: bool) -> Vec<Vec<Arc<Change>>> {
    let mut parts = Vec::new();
    let (mut part, mut bytes) = (Vec::new(), 0);
    for change in changes {
        let length = change.encoded(with_previous).len();
        if bytes + length > FRAGMENT_BYTES_MAX && !part.is_empty() {
            parts.push(std::mem::take(&mut part));
            bytes = 0;
        }
        bytes += length;
        part.push(change);
    }
    parts.push(part);
    parts
}
