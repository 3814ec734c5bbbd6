//! [`WatchHub`]: reads each change once, and delivers it to all watches that match.
//!
//! All synced watches share one position in the history. A watch that starts at an earlier revision, or whose client
//! reads too slowly, is unsynced: its stream reads the history by itself until it has caught up with the hub, and then
//! joins it. A delivery always ends with a complete revision.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    sync::{
        Arc, Mutex, MutexGuard, OnceLock, PoisonError,
        atomic::{AtomicU64, Ordering},
    },
};

use bytes::Bytes;
use kernel::{FatalError, ReadView};
use kv::{
    Event, Item, WatchFilter,
    auth::{AuthStatus, auth_status},
    events::{events_since, is_removed, revision},
};
use service::{LocalNode, Thread};
use tokio::sync::{Notify, Semaphore, mpsc, watch};

use crate::{
    memory_budget::{MemoryBudget, Permit},
    range_index::RangeIndex,
};

/// About how many changes are read at once.
pub(super) const EVENTS_AT_ONCE: usize = 512;

/// The most long polls that read at a time, because each may hold a few megabytes.
const POLL_READS_MAX: usize = 16;

/// A change of a key. All watches that it matches share it.
#[derive(Debug)]
pub struct Change {
    /// True if the key was deleted.
    pub is_deletion: bool,
    /// The pair after the change.
    pub item: Item,
    /// The pair before the change, if a watch wants it.
    pub previous: Option<Item>,
    /// The change's share of the memory budget.
    pub permit: Option<Permit>,
    /// The change as a server has encoded it, without and with the previous pair.
    pub encoded: [OnceLock<Bytes>; 2],
}

impl Change {
    pub(super) fn new(event: Event, previous: Option<Item>, permit: Option<Permit>) -> Self {
        let Event { is_deletion, item, .. } = event;
        Self { is_deletion, item, previous, permit, encoded: Default::default() }
    }

    /// The memory that a change takes, in bytes: once as it was read, and once encoded.
    pub(super) fn bytes(event: &Event, previous: Option<&Item>) -> usize {
        2 * (event.item.value.len() + previous.map_or(0, |item| item.value.len()))
    }
}

/// Changes that the hub delivers to a stream.
#[derive(Debug)]
pub(super) struct Delivery {
    /// The watch's id within the stream.
    pub(super) watch: i64,
    /// The changes that match the watch, in order.
    pub(super) changes: Vec<Arc<Change>>,
    /// The first revision that has not been checked.
    pub(super) next: u64,
}

/// The hub's record of a watch.
#[derive(Clone, Debug)]
pub(super) struct Watcher {
    /// The changes that match.
    pub(super) filter: WatchFilter,
    /// The first revision that is wanted.
    pub(super) from: u64,
    /// True if events must include the previous key/value pair.
    pub(super) wants_previous: bool,
    /// The id of the stream, and that of the watch within it.
    pub(super) stream: u64,
    pub(super) watch: i64,
    /// The channel to the stream.
    pub(super) deliveries: mpsc::Sender<Delivery>,
    /// The list to which the watch is added when `deliveries` is full.
    pub(super) unsynced: Arc<UnsyncedWatchers>,
}

/// The watches of a stream that are no longer synced, each with the revision from which its stream must read on.
#[derive(Debug, Default)]
pub(super) struct UnsyncedWatchers {
    watches: Mutex<Vec<(i64, u64)>>,
    pub(super) added: Notify,
}

impl UnsyncedWatchers {
    fn add(&self, watch: i64, next: u64) {
        lock(&self.watches).push((watch, next));
        self.added.notify_one();
    }

    pub(super) fn remove(&self, watch: i64) {
        lock(&self.watches).retain(|(other, _)| *other != watch);
    }

    pub(super) fn is_empty(&self) -> bool {
        lock(&self.watches).is_empty()
    }

    pub(super) fn take(&self) -> Vec<(i64, u64)> {
        std::mem::take(&mut lock(&self.watches))
    }
}

/// A stream's id, and that of a watch within it.
type WatcherId = (u64, i64);

#[derive(Debug, Default)]
struct WatcherTable {
    /// The first revision that has not been delivered.
    next: u64,
    watchers: HashMap<WatcherId, Watcher>,
    by_keys: RangeIndex<WatcherId>,
}

/// Reads each change once, for all watches of a node.
#[derive(Debug)]
pub struct WatchHub {
    pub(super) node: LocalNode,
    pub(super) memory: MemoryBudget,
    /// The most memory for the changes of one revision with their previous pairs, in bytes.
    pub(super) revision_bytes_max: usize,
    /// The turns of long polls to read a page. One change wakes all of them at once.
    pub(super) poll_reads: Semaphore,
    table: Mutex<WatcherTable>,
    /// Wakes the hub when its first watch has joined.
    joined: Notify,
    /// The number of streams so far.
    streams: AtomicU64,
    /// Notifies of each delivery.
    delivered: watch::Sender<()>,
    /// Whether authentication is on, and the revision of users and roles, as of the last delivery.
    auth_status: watch::Sender<AuthStatus>,
    /// Held by the one stream that retries a refused read. All others wait for the lock instead of polling the node.
    retrying_stream: tokio::sync::Mutex<()>,
}

impl WatchHub {
    /// Starts delivering changes for as long as the node runs. About `bytes_max` bytes may be buffered for clients.
    /// A watch ends if the previous pairs of one revision take more than `response_bytes_max`.
    pub fn start(node: LocalNode, bytes_max: u32, response_bytes_max: Option<usize>) -> Arc<Self> {
        let hub = Arc::new(Self {
            node,
            memory: MemoryBudget::new(bytes_max),
            revision_bytes_max: response_bytes_max.unwrap_or(usize::MAX),
            poll_reads: Semaphore::new(POLL_READS_MAX),
            table: Mutex::default(),
            joined: Notify::new(),
            streams: AtomicU64::new(0),
            delivered: watch::Sender::default(),
            auth_status: watch::Sender::new(AuthStatus {
                is_on: false,
                revision: 0,
                key: Bytes::new(),
            }),
            retrying_stream: tokio::sync::Mutex::default(),
        });
        hub.node.supervise(
            "the task that delivers changes to watches",
            Thread::Shared,
            Arc::clone(&hub).run(),
        );
        hub
    }

    /// True if a client may have to wait for memory.
    pub fn is_short_of_memory(&self) -> bool {
        self.memory.is_short()
    }

    /// Waits to reserve memory for a copy of a response. Small responses need no permit.
    pub async fn reserve_response(&self, bytes: usize) -> Option<Permit> {
        self.memory.reserve_response(bytes).await
    }

    /// Waits for a view of this node's tables; `None` once the node has stopped. A node refuses reads while it is busy,
    /// and after a restart until it reaches a majority.
    pub(super) async fn wait_for_view(&self) -> Option<ReadView> {
        if let Ok(view) = self.node.local_view().await {
            return Some(view);
        }
        let _turn = self.retrying_stream.lock().await;
        self.node.wait_for_local_view().await
    }

    /// A new stream id.
    pub(super) fn next_stream_id(&self) -> u64 {
        self.streams.fetch_add(1, Ordering::Relaxed)
    }

    /// Adds a watch that has received all changes before `from`, according to a read view with this `revision`. If the
    /// hub is ahead, it returns its position, up to which the stream must read first.
    pub(super) fn join(&self, watcher: Watcher, revision: u64) -> Result<(), u64> {
        let mut table = lock(&self.table);
        if table.watchers.is_empty() {
            table.next = revision + 1;
            // Wake the hub: while it had no watches, it ignored the entries applied after the caller's view.
            self.joined.notify_one();
        }
        if watcher.from < table.next {
            return Err(table.next);
        }
        table.add(watcher);
        Ok(())
    }

    /// Removes a watch. If it was synced, returns the first revision that has not been delivered.
    pub(super) fn remove(&self, stream: u64, watch: i64) -> Option<u64> {
        let mut table = lock(&self.table);
        table.remove((stream, watch)).map(|_| table.next)
    }

    /// The last delivered revision; `None` if there are no watches.
    pub fn synced_revision(&self) -> Option<u64> {
        let table = lock(&self.table);
        (!table.watchers.is_empty()).then(|| table.next - 1)
    }

    /// Notifies of each delivery.
    pub(super) fn delivered(&self) -> watch::Receiver<()> {
        self.delivered.subscribe()
    }

    /// Signals changes to users and roles, before any later write is delivered.
    pub(super) fn auth_status(&self) -> watch::Receiver<AuthStatus> {
        self.auth_status.subscribe()
    }

    /// Publishes the state of users and roles in this read view.
    pub(super) fn publish_auth_status(&self, view: &ReadView) -> Result<(), FatalError> {
        let status = auth_status(view)?;
        self.auth_status.send_if_modified(|last_status| {
            // A stream may already have published the status from a later view.
            let is_newer = status.revision > last_status.revision
                || status.revision == last_status.revision && status != *last_status;
            if is_newer {
                *last_status = status;
            }
            is_newer
        });
        Ok(())
    }

    async fn run(self: Arc<Self>) -> Result<(), FatalError> {
        let mut applied = self.node.applied();
        loop {
            tokio::select! {
                biased;
                changed = applied.changed() => if changed.is_err() { break },
                () = self.joined.notified() => {}
            }
            while let Some(from) = self.next_to_deliver() {
                let Some(view) = self.node.wait_for_local_view().await else {
                    break;
                };
                if !self.deliver_page(&view, from)? {
                    break;
                }
            }
        }
        Ok(())
    }

    fn next_to_deliver(&self) -> Option<u64> {
        let table = lock(&self.table);
        (!table.watchers.is_empty()).then_some(table.next)
    }

    /// Delivers a page of changes, from a revision on. True if there may be more.
    fn deliver_page(&self, view: &ReadView, from: u64) -> Result<bool, FatalError> {
        self.publish_auth_status(view)?;
        if from > revision(view)? {
            return Ok(false);
        }
        if is_removed(view, from)? {
            lock(&self.table).unsync_all(from);
            return Ok(false);
        }
        let page = events_since(view, from, self.node.capacity(EVENTS_AT_ONCE))?;
        let mut table = lock(&self.table);
        if table.next != from {
            return Ok(true);
        }
        let mut changes_by_watcher: BTreeMap<WatcherId, Vec<Arc<Change>>> = BTreeMap::new();
        let mut unreserved_bytes = 0;
        for event in page.events {
            let ids = table.matching_watchers(&event);
            if ids.is_empty() {
                continue;
            }
            let wants_previous = ids.iter().any(|id| table.watchers[id].wants_previous);
            let previous = if wants_previous { event.previous(view)? } else { None };
            let bytes = Change::bytes(&event, previous.as_ref());
            let Ok(permit) = self.memory.try_reserve_change(bytes, &mut unreserved_bytes) else {
                // This change exceeds the memory budget. These watches receive all earlier changes, and their streams
                // then read the history themselves.
                for id in ids {
                    let changes = changes_by_watcher.remove(&id).unwrap_or_default();
                    table.deliver_last(id, changes, event.item.mod_revision);
                }
                continue;
            };
            let change = Arc::new(Change::new(event, previous, permit));
            for id in ids {
                changes_by_watcher.entry(id).or_default().push(Arc::clone(&change));
            }
        }
        table.next = page.next_revision;
        for (id, changes) in changes_by_watcher {
            table.deliver(id, changes, from);
        }
        drop(table);
        self.delivered.send_replace(());
        Ok(true)
    }
}

impl WatcherTable {
    fn add(&mut self, watcher: Watcher) {
        let id = (watcher.stream, watcher.watch);
        self.by_keys.insert(&watcher.filter.keys, id);
        let before = self.watchers.insert(id, watcher);
        assert!(before.is_none(), "a watch joins only once");
    }

    fn remove(&mut self, id: WatcherId) -> Option<Watcher> {
        let watcher = self.watchers.remove(&id)?;
        self.by_keys.remove(&watcher.filter.keys, id);
        Some(watcher)
    }

    fn matching_watchers(&self, event: &Event) -> Vec<WatcherId> {
        let mut ids = self.by_keys.containing(&event.item.key);
        ids.retain(|id| {
            let watcher = &self.watchers[id];
            watcher.from <= event.item.mod_revision && watcher.filter.includes(event)
        });
        ids
    }

    /// Delivers the changes before revision `next` to a watch, which is unsynced from there on.
    fn deliver_last(&mut self, id: WatcherId, mut changes: Vec<Arc<Change>>, next: u64) {
        // All changes of a revision are delivered together.
        changes.retain(|change| change.item.mod_revision < next);
        let Some(watcher) = self.remove(id) else {
            return;
        };
        let from = changes.first().map_or(next, |change| change.item.mod_revision);
        let delivery = Delivery { watch: id.1, changes, next };
        let is_sent = watcher.deliveries.try_send(delivery).is_ok();
        watcher.unsynced.add(id.1, if is_sent { next } else { from });
    }

    /// Delivers changes to a watch. If the stream's channel is full, the watch is unsynced from the start of this page
    /// on.
    fn deliver(&mut self, id: WatcherId, changes: Vec<Arc<Change>>, from: u64) {
        let next = self.next;
        let watcher = &self.watchers[&id];
        let delivery = Delivery { watch: id.1, changes, next };
        if watcher.deliveries.try_send(delivery).is_err()
            && let Some(watcher) = self.remove(id)
        {
            watcher.unsynced.add(id.1, from.max(watcher.from));
        }
    }

    fn unsync_all(&mut self, next: u64) {
        for id in self.watchers.keys().copied().collect::<BTreeSet<_>>() {
            if let Some(watcher) = self.remove(id) {
                watcher.unsynced.add(id.1, next.max(watcher.from));
            }
        }
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
