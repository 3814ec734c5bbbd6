//! Client-side caching (`CLIENT TRACKING`): sends invalidations to clients when keys that they have cached change.
//!
//! A client gets one invalidation for a changed key, and another only after it has read the key again. In broadcasting
//! mode it gets invalidations for all keys with certain prefixes. If changes were missed, clients must invalidate
//! everything.
//!
//! A write is acknowledged after its invalidations were sent to the idle clients of the same node. So a program that
//! writes over one connection does not find the old value in the cache of another one.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
    time::Duration,
};

use bytes::Bytes;
use kernel::{FatalError, ReadView};
use service::{LocalNode, RequestError};
use store::{EntryChanges, Invalidations};
use tokio::sync::{
    mpsc::{self, error::TrySendError},
    watch,
};

use super::StoreService;

/// The most keys that are tracked. Above that, keys are invalidated although they have not changed.
const TRACKED_KEYS_MAX: usize = 1_000_000;

/// The most invalidations that a client may have in its queue.
const INVALIDATIONS_MAX: usize = 1024;

/// How long a write waits for a client that does not read its invalidations. Later writes do not wait for it.
const SEND_TIMEOUT: Duration = Duration::from_millis(100);

/// A connection's progress in sending its invalidations.
#[derive(Clone, Copy, Debug, Default)]
struct Progress {
    queued: u64,
    sent: u64,
    /// False while the connection cannot send invalidations immediately.
    is_idle: bool,
}

/// What a client must remove from its cache.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Invalidation {
    /// These keys.
    Keys(Vec<Bytes>),
    /// Everything.
    All,
}

/// The clients of a node that use tracking.
#[derive(Debug, Default)]
pub(super) struct InvalidationTable {
    state: Mutex<TrackingState>,
    next_number: AtomicU64,
    has_clients: AtomicBool,
    /// The number of entries that may have changed a tracked key. The changes of other entries are not read.
    concerning_entries: AtomicU64,
}

#[derive(Debug, Default)]
struct TrackingState {
    clients: BTreeMap<u64, Client>,
    /// The clients that have read each key.
    readers: BTreeMap<Bytes, BTreeSet<u64>>,
    /// The clients that follow each prefix, by the length of the prefix.
    followers: BTreeMap<usize, BTreeMap<Bytes, BTreeSet<u64>>>,
    /// How many of the `concerning_entries` have had their invalidations queued.
    queued_entries: u64,
    /// The change number since which changes have been recorded without a gap; `None` while no client uses tracking.
    recorded_since: Option<u64>,
    /// The number of the first change that is not in the queues yet.
    next_change: Option<u64>,
}

#[derive(Debug)]
struct Client {
    sender: mpsc::Sender<Invalidation>,
    progress: watch::Sender<Progress>,
    /// True if the queue was full and invalidations were dropped.
    has_overflowed: Arc<AtomicBool>,
    /// In broadcasting mode, the prefixes of the tracked keys; otherwise the keys that the client reads are tracked.
    prefixes: Option<Vec<Bytes>>,
    /// The id that tags the client's batches, if it wants no invalidations for its own writes; 0 otherwise.
    writer: u64,
}

/// Tracks the keys that a client reads. Dropping it ends the tracking.
#[derive(Debug)]
pub struct KeyTracker {
    service: Arc<StoreService>,
    number: u64,
}

/// The invalidations for a client.
#[derive(Debug)]
pub struct InvalidationStream {
    receiver: mpsc::Receiver<Invalidation>,
    progress: watch::Sender<Progress>,
    /// How many invalidations were taken from the queue.
    taken: u64,
    has_overflowed: Arc<AtomicBool>,
}

/// How many clients cache values, and what is tracked for them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TrackingCounts {
    /// The number of clients.
    pub clients: usize,
    /// The number of keys that they have read.
    pub keys: usize,
    /// The number of pairs of a key and a client that has read it.
    pub items: usize,
    /// The number of prefixes in broadcasting mode.
    pub prefixes: usize,
}

impl Client {
    fn enqueue(&self, invalidation: Invalidation) -> Result<(), TrySendError<Invalidation>> {
        self.sender.try_send(invalidation)?;
        self.progress.send_modify(|progress| progress.queued += 1);
        Ok(())
    }

    fn invalidate(&self, invalidation: Invalidation) {
        // If the queue is closed, the client has just disconnected.
        if let Err(TrySendError::Full(_)) = self.enqueue(invalidation) {
            self.has_overflowed.store(true, Ordering::Release);
            // The client may have emptied its queue meanwhile, and would not notice the flag without another message.
            let _ = self.enqueue(Invalidation::All);
        }
    }
}

impl InvalidationTable {
    fn state(&self) -> MutexGuard<'_, TrackingState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn is_empty(&self) -> bool {
        !self.has_clients.load(Ordering::SeqCst)
    }

    pub(super) fn concerning_entries(&self) -> u64 {
        self.concerning_entries.load(Ordering::SeqCst)
    }

    /// True if an entry may have changed a tracked key. This never waits for the lock.
    pub(super) fn note_entry(&self, changes: &EntryChanges<'_>) -> bool {
        let has_changes = changes.has_changed_all() || changes.invalidated_keys().next().is_some();
        if self.is_empty() || !has_changes {
            return false;
        }
        let is_concerning = self.state.try_lock().ok().is_none_or(|mut state| {
            // Skip the entries since the last one that affected a tracked key, before the store discards their changes.
            if state.queued_entries == self.concerning_entries() {
                state.next_change =
                    state.next_change.map(|next| next.max(changes.first_invalidation));
            }
            let is_tracked = |key: &Bytes| {
                state.readers.contains_key(key) || state.followers_of(key).next().is_some()
            };
            changes.has_changed_all() || changes.invalidated_keys().any(is_tracked)
        });
        if is_concerning {
            self.concerning_entries.fetch_add(1, Ordering::SeqCst);
        }
        is_concerning
    }

    pub(super) fn note_new_tables(&self) {
        self.concerning_entries.fetch_add(1, Ordering::SeqCst);
    }

    pub(super) fn add(
        &self,
        service: Arc<StoreService>,
        prefixes: Option<Vec<Bytes>>,
        writer: u64,
        first: u64,
    ) -> (KeyTracker, InvalidationStream) {
        let number = self.next_number.fetch_add(1, Ordering::Relaxed);
        let (sender, receiver) = mpsc::channel(service.node.capacity(INVALIDATIONS_MAX));
        let has_overflowed = Arc::new(AtomicBool::new(false));
        let progress = watch::Sender::default();
        let client = Client {
            sender,
            progress: progress.clone(),
            has_overflowed: Arc::clone(&has_overflowed),
            prefixes,
            writer,
        };
        let mut state = self.state();
        for prefix in client.prefixes.iter().flatten() {
            let same_length = state.followers.entry(prefix.len()).or_default();
            same_length.entry(prefix.clone()).or_default().insert(number);
        }
        state.clients.insert(number, client);
        if state.next_change.is_none() {
            state.next_change = Some(first);
            state.queued_entries = self.concerning_entries();
        }
        self.has_clients.store(true, Ordering::SeqCst);
        drop(state);
        (
            KeyTracker { service, number },
            InvalidationStream { receiver, progress, taken: 0, has_overflowed },
        )
    }

    pub(super) fn counts(&self) -> TrackingCounts {
        let state = self.state();
        TrackingCounts {
            clients: state.clients.len(),
            keys: state.readers.len(),
            items: state.readers.values().map(BTreeSet::len).sum(),
            prefixes: state
                .clients
                .values()
                .flat_map(|client| &client.prefixes)
                .map(Vec::len)
                .sum(),
        }
    }

    /// Stores the change number since which changes are recorded. If it differs from the previous value, some changes
    /// were not recorded.
    pub(super) fn set_recorded_since(&self, recorded_since: u64) {
        let mut state = self.state();
        if state
            .recorded_since
            .replace(recorded_since)
            .is_some_and(|before| before != recorded_since)
        {
            state.invalidate_all();
        }
    }

    /// Tells all clients to invalidate everything, because changes were missed.
    pub(super) fn invalidate_all(&self) {
        self.state().invalidate_all();
    }

    /// Queues the invalidations for all changes up to this view. `entries` is the value of `concerning_entries` when
    /// the view was requested.
    pub(super) fn send_changes(&self, view: &ReadView, entries: u64) -> Result<(), FatalError> {
        let mut state = self.state();
        if entries <= state.queued_entries {
            return Ok(());
        }
        state.queued_entries = entries;
        while let Some(next) = state.next_change
            && next < Invalidations::next(view)?
        {
            let Some((changes, end)) = Invalidations::since(view, next)? else {
                state.invalidate_all();
                state.next_change = Some(Invalidations::next(view)?);
                break;
            };
            for change in changes {
                if change.keys.is_empty() {
                    state.invalidate_all();
                } else {
                    state.invalidate_keys(&change.keys, change.writer);
                }
            }
            state.next_change = Some(end);
        }
        Ok(())
    }

    /// Waits until the queued invalidations have been sent to the idle clients.
    pub(super) async fn wait_until_sent(&self, node: &LocalNode) {
        let unsent = |client: &Client| {
            let Progress { queued, sent, is_idle } = *client.progress.borrow();
            (is_idle && sent < queued).then(|| (client.progress.clone(), queued))
        };
        let awaited: Vec<_> = self.state().clients.values().filter_map(unsent).collect();
        let deadline = node.now() + SEND_TIMEOUT;
        for (progress, queued) in awaited {
            let mut changes = progress.subscribe();
            let sending = changes.wait_for(|now| now.sent >= queued || !now.is_idle);
            if node.clock().timeout_at(deadline, sending).await.is_none() {
                progress.send_modify(|progress| progress.is_idle = false);
            }
        }
    }
}

impl TrackingState {
    fn invalidate_all(&mut self) {
        self.readers.clear();
        for client in self.clients.values() {
            client.invalidate(Invalidation::All);
        }
    }

    /// The clients that follow a prefix of this key.
    fn followers_of(&self, key: &[u8]) -> impl Iterator<Item = u64> {
        let lengths = self.followers.range(..=key.len());
        lengths.filter_map(|(length, prefixes)| prefixes.get(&key[..*length])).flatten().copied()
    }

    fn remove_client(&mut self, number: u64) {
        let prefixes = self.clients.remove(&number).and_then(|client| client.prefixes);
        for prefix in prefixes.into_iter().flatten() {
            let Some(same_length) = self.followers.get_mut(&prefix.len()) else { continue };
            if let Some(followers) = same_length.get_mut(&prefix) {
                followers.remove(&number);
                if followers.is_empty() {
                    same_length.remove(&prefix);
                }
            }
            if same_length.is_empty() {
                self.followers.remove(&prefix.len());
            }
        }
    }

    /// Stops tracking a key for a client. Returns false if the key was not tracked for this client.
    fn forget_reader(&mut self, key: &Bytes, number: u64) -> bool {
        let Some(readers) = self.readers.get_mut(key) else {
            return false;
        };
        let was_tracked = readers.remove(&number);
        if readers.is_empty() {
            self.readers.remove(key);
        }
        was_tracked
    }

    /// Invalidates keys, except at the client with the number `writer`.
    fn invalidate_keys(&mut self, keys: &[(u8, Bytes)], writer: u64) {
        // In broadcasting mode each prefix has a message of its own.
        let mut keys_of_client = BTreeMap::<(u64, usize), Vec<Bytes>>::new();
        // An entry may have changed a key several times.
        for key in keys.iter().map(|(_, key)| key).collect::<BTreeSet<_>>() {
            for reader in self.readers.remove(key).into_iter().flatten() {
                keys_of_client.entry((reader, 0)).or_default().push(key.clone());
            }
            let has_prefix = |prefix: &Bytes| key.starts_with(prefix);
            for number in self.followers_of(key).collect::<BTreeSet<_>>() {
                let prefixes = &self.clients[&number].prefixes;
                if let Some(prefix) = prefixes.iter().flatten().position(has_prefix) {
                    keys_of_client.entry((number, prefix)).or_default().push(key.clone());
                }
            }
        }
        for ((number, _), keys) in keys_of_client {
            let client = self.clients.get(&number);
            if let Some(client) = client.filter(|client| writer == 0 || client.writer != writer) {
                client.invalidate(Invalidation::Keys(keys));
            }
        }
    }
}

impl KeyTracker {
    /// True if the client has read keys that have not been invalidated since.
    #[must_use]
    pub fn has_cached_keys(&self) -> bool {
        let state = self.service.waiters.invalidations.state();
        state
            .clients
            .get(&self.number)
            .is_some_and(|client| client.sender.capacity() < client.sender.max_capacity())
            || state.readers.values().any(|readers| readers.contains(&self.number))
    }

    /// Tracks the keys that the client is about to read, so that any later change causes an invalidation.
    pub fn track_keys<'k>(&self, keys: impl IntoIterator<Item = &'k Bytes>) {
        let mut state = self.service.waiters.invalidations.state();
        if state.clients.get(&self.number).is_none_or(|client| client.prefixes.is_some()) {
            return;
        }
        for key in keys {
            // A slice would keep the client's whole request in memory.
            let key = Bytes::copy_from_slice(key);
            state.readers.entry(key).or_default().insert(self.number);
        }
        while state.readers.len() > TRACKED_KEYS_MAX {
            let (first, _) = state.readers.first_key_value().expect("there are too many");
            let first = (0, first.clone());
            state.invalidate_keys(&[first], 0);
        }
    }

    /// Tracks keys that the log entry `revision` has already read. If they have changed since, or if the entry itself
    /// has written them, the client gets an invalidation at once.
    ///
    /// # Errors
    /// If the node has stopped.
    pub async fn track_past_reads(
        &self,
        revision: u64,
        read: &BTreeSet<(u8, Bytes)>,
        written: &BTreeSet<(u8, Bytes)>,
    ) -> Result<(), RequestError> {
        self.track_keys(read.iter().map(|(_, key)| key));
        let view = self.service.local_view().await?;
        let has_later_entries = view.meta().applied.index.0 > revision;
        let mut changed = Vec::new();
        for (database, key) in read {
            let status = store::key_status(&view, *database, key);
            let (_, last_write) = status.map_err(|_| RequestError::Stopped)?;
            // Treat a missing key as changed, because a later entry may have deleted it.
            let has_changed = has_later_entries && (last_write == 0 || last_write > revision);
            if has_changed || written.contains(&(*database, key.clone())) {
                changed.push(key.clone());
            }
        }
        let mut state = self.service.waiters.invalidations.state();
        // Skip keys that are no longer tracked: the client already has an invalidation for them.
        changed.retain(|key| state.forget_reader(key, self.number));
        if let Some(client) = state.clients.get(&self.number)
            && !changed.is_empty()
        {
            client.invalidate(Invalidation::Keys(changed));
        }
        Ok(())
    }
}

impl InvalidationStream {
    /// Waits for the next invalidation; nothing if the tracking has ended.
    pub async fn next(&mut self) -> Option<Invalidation> {
        let next = self.receiver.recv().await?;
        Some(self.check_overflow(next))
    }

    /// Returns an invalidation that is already in the queue.
    pub fn try_next(&mut self) -> Option<Invalidation> {
        let next = self.receiver.try_recv().ok()?;
        Some(self.check_overflow(next))
    }

    /// Records whether the connection is idle, and so can send invalidations at once. Writes wait only for idle
    /// connections.
    pub fn set_idle(&self, is_idle: bool) {
        self.progress.send_if_modified(|progress| {
            std::mem::replace(&mut progress.is_idle, is_idle) != is_idle
        });
    }

    /// Records that all invalidations taken from the queue have been sent to the client.
    pub fn confirm_sent(&self) {
        self.progress.send_if_modified(|progress| {
            std::mem::replace(&mut progress.sent, self.taken) != self.taken
        });
    }

    /// Returns `next`, unless the queue has overflowed. The client has then missed invalidations, and must invalidate
    /// everything.
    fn check_overflow(&mut self, next: Invalidation) -> Invalidation {
        self.taken += 1;
        if !self.has_overflowed.swap(false, Ordering::AcqRel) {
            return next;
        }
        while self.receiver.try_recv().is_ok() {
            self.taken += 1;
        }
        Invalidation::All
    }
}

impl Drop for InvalidationStream {
    fn drop(&mut self) {
        self.set_idle(false);
    }
}

impl Drop for KeyTracker {
    fn drop(&mut self) {
        let mut state = self.service.waiters.invalidations.state();
        state.remove_client(self.number);
        if state.clients.is_empty() {
            self.service.waiters.invalidations.has_clients.store(false, Ordering::SeqCst);
            // The last client is gone, so drop all tracked keys. No later invalidation would remove them.
            state.readers.clear();
            state.recorded_since = None;
            state.next_change = None;
        }
    }
}
