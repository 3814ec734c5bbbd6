//! Clients that are blocked in `XREAD BLOCK` and similar commands, until one of their keys changes. All of them see the
//! change.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use bytes::Bytes;
use kernel::{FatalError, ReadView};
use tokio::sync::Notify;

use super::wakeups::{DatabaseKey, Wakeups};

/// The blocked reads of a node.
#[derive(Debug)]
pub(super) struct BlockedReads {
    state: Mutex<State>,
    wakeups: Arc<Wakeups>,
}

#[derive(Debug, Default)]
struct State {
    /// The reads of each key, by their numbers.
    by_key: BTreeMap<DatabaseKey, BTreeMap<u64, BlockedRead>>,
    count: usize,
    last_number: u64,
}

#[derive(Debug)]
struct BlockedRead {
    /// The last log entry that had written the key when the client read it.
    seen: u64,
    wake: Arc<Notify>,
}

/// A client that waits for a change. Dropping the guard ends the wait.
#[derive(Debug)]
pub struct ReadGuard {
    reads: Arc<BlockedReads>,
    number: u64,
    keys: Vec<DatabaseKey>,
    wake: Arc<Notify>,
}

impl BlockedReads {
    pub(super) fn new(wakeups: Arc<Wakeups>) -> Self {
        Self { state: Mutex::default(), wakeups }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn len(&self) -> usize {
        self.state().count
    }

    /// Blocks a client until one of the keys is written after its given revision.
    pub(super) fn add(self: &Arc<Self>, database: u8, revisions: Vec<(Bytes, u64)>) -> ReadGuard {
        let mut state = self.state();
        let wake = Arc::new(Notify::new());
        let mut keys = Vec::new();
        state.last_number += 1;
        state.count += 1;
        let number = state.last_number;
        for (key, seen) in revisions {
            let read = BlockedRead { seen, wake: Arc::clone(&wake) };
            state.by_key.entry((database, key.clone())).or_default().insert(number, read);
            keys.push((database, key));
        }
        drop(state);
        self.wakeups.add(&keys);
        // A key may have changed since the client has read it.
        self.wakeups.check_keys(&keys);
        ReadGuard { reads: Arc::clone(self), number, keys, wake }
    }

    /// Wakes the clients that wait for one of these keys, if it has changed.
    pub(super) fn wake_ready(
        &self,
        view: &ReadView,
        keys: &[DatabaseKey],
    ) -> Result<(), FatalError> {
        for key in keys {
            let state = self.state();
            let Some(reads) = state.by_key.get(key) else { continue };
            // Only a stream has entries, so for any other type the clients keep waiting.
            if matches!(store::key_items(view, key.0, &key.1)?, Some(("stream", _))) {
                let (_, revision) = store::key_status(view, key.0, &key.1)?;
                let outdated = reads.values().filter(|read| revision > read.seen);
                outdated.for_each(|read| read.wake.notify_one());
            }
        }
        Ok(())
    }
}

impl ReadGuard {
    /// Waits for a change. Cancel safe.
    pub async fn woken(&self) {
        self.wake.notified().await;
    }
}

impl Drop for ReadGuard {
    fn drop(&mut self) {
        self.reads.wakeups.remove(&self.keys);
        let mut state = self.reads.state();
        state.count -= 1;
        for key in &self.keys {
            if let Some(reads) = state.by_key.get_mut(key) {
                reads.remove(&self.number);
                if reads.is_empty() {
                    state.by_key.remove(key);
                }
            }
        }
    }
}
