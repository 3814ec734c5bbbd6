//! [`Wakeups`]: wakes the service's thread, and tells it which of the keys that clients are blocked on have changed.

use std::{
    collections::{BTreeMap, BTreeSet},
    mem,
    sync::{
        Mutex, MutexGuard, PoisonError,
        atomic::{AtomicBool, Ordering},
    },
};

use bytes::Bytes;
use store::KeyHash;
use tokio::sync::Notify;

/// How many changed keys are looked up under one lock. An entry can change millions.
const LOOKUPS_PER_LOCK: usize = 1024;

/// A key with its database.
pub(super) type DatabaseKey = (u8, Bytes);

/// The keys that clients are blocked on. The thread that applies entries takes the lock, so nobody holds it for long.
#[derive(Debug, Default)]
pub(super) struct Wakeups {
    state: Mutex<State>,
    has_keys: AtomicBool,
    is_due: Notify,
}

#[derive(Debug, Default)]
struct State {
    /// Each key with the number of its clients.
    awaited: BTreeMap<KeyHash, BTreeMap<DatabaseKey, usize>>,
    changed: BTreeSet<KeyHash>,
    has_changed_all: bool,
}

fn hash_of((database, key): &DatabaseKey) -> KeyHash {
    KeyHash::of(*database, key)
}

impl Wakeups {
    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// True if a client is blocked on a key.
    pub(super) fn has_keys(&self) -> bool {
        self.has_keys.load(Ordering::SeqCst)
    }

    /// Notes that a client is blocked on these keys.
    pub(super) fn add(&self, keys: &[DatabaseKey]) {
        for key in keys {
            let hash = hash_of(key);
            let mut state = self.state();
            *state.awaited.entry(hash).or_default().entry(key.clone()).or_default() += 1;
            self.has_keys.store(true, Ordering::SeqCst);
        }
    }

    /// Undoes [`Wakeups::add`].
    pub(super) fn remove(&self, keys: &[DatabaseKey]) {
        for key in keys {
            let hash = hash_of(key);
            let mut state = self.state();
            let same_hash = state.awaited.get_mut(&hash).expect("the key was added");
            let clients = same_hash.get_mut(key).expect("the key was added");
            *clients -= 1;
            if *clients == 0 {
                same_hash.remove(key);
            }
            if same_hash.is_empty() {
                state.awaited.remove(&hash);
            }
            self.has_keys.store(!state.awaited.is_empty(), Ordering::SeqCst);
        }
    }

    /// Asks the service to check these keys, if clients are blocked on them.
    pub(super) fn check_keys(&self, keys: &[DatabaseKey]) {
        if self.has_keys() {
            self.check_hashes(&keys.iter().map(hash_of).collect::<Vec<_>>(), |_| true);
        }
    }

    /// Like [`Wakeups::check_keys`], but only for keys for which `may_serve` returns true.
    pub(super) fn check_hashes(
        &self,
        hashes: &[KeyHash],
        may_serve: impl Fn(&DatabaseKey) -> bool,
    ) {
        let mut is_due = false;
        for some in hashes.chunks(LOOKUPS_PER_LOCK) {
            let State { awaited, changed, .. } = &mut *self.state();
            for hash in some {
                if awaited.get(hash).is_some_and(|keys| keys.keys().any(&may_serve)) {
                    is_due |= changed.insert(*hash);
                }
            }
        }
        if is_due {
            self.wake();
        }
    }

    /// Asks the service to check all keys that clients are blocked on.
    pub(super) fn check_all_keys(&self) {
        if self.has_keys() {
            self.state().has_changed_all = true;
            self.wake();
        }
    }

    /// Wakes the service.
    pub(super) fn wake(&self) {
        self.is_due.notify_one();
    }

    /// Waits until the service has something to do, and returns the keys that it has to look at.
    pub(super) async fn next(&self) -> Vec<DatabaseKey> {
        self.is_due.notified().await;
        let State { awaited, changed, has_changed_all } = &mut *self.state();
        let changed = mem::take(changed);
        if mem::take(has_changed_all) {
            return awaited.values().flat_map(BTreeMap::keys).cloned().collect();
        }
        changed
            .iter()
            .filter_map(|hash| awaited.get(hash))
            .flat_map(BTreeMap::keys)
            .cloned()
            .collect()
    }
}
