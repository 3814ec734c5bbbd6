//! [`Waiters`]: all clients of a node that wait for an entry, and which of them an entry concerns.

use std::sync::Arc;

use service::LocalNode;
use store::{ChangeListener, EntryChanges, PublishedMessages};

use super::{
    blocked_pops::BlockedPops, blocked_reads::BlockedReads, invalidations::InvalidationTable,
    subscribers::Subscribers, wakeups::Wakeups,
};

/// The blocked clients, subscribers and caches of a node. Its state machine must report to them:
/// [`StoreMachine::listen`](store::StoreMachine::listen).
#[derive(Debug)]
pub struct Waiters {
    pub(super) wakeups: Arc<Wakeups>,
    pub(super) pops: Arc<BlockedPops>,
    pub(super) reads: Arc<BlockedReads>,
    pub(super) subscribers: Subscribers,
    pub(super) invalidations: InvalidationTable,
}

impl Default for Waiters {
    fn default() -> Self {
        let wakeups = Arc::<Wakeups>::default();
        Self {
            pops: Arc::new(BlockedPops::new(Arc::clone(&wakeups))),
            reads: Arc::new(BlockedReads::new(Arc::clone(&wakeups))),
            subscribers: Subscribers::default(),
            invalidations: InvalidationTable::default(),
            wakeups,
        }
    }
}

impl Waiters {
    /// True if a client is subscribed or caches values.
    pub(super) fn has_receivers(&self) -> bool {
        !self.subscribers.is_empty() || !self.invalidations.is_empty()
    }

    /// Waits until the invalidations for all applied entries have been sent to the idle clients.
    pub(super) async fn send_invalidations(self: Arc<Self>, node: &LocalNode) {
        let concerning_entries = self.invalidations.concerning_entries();
        let (Ok(view), waiters) = (node.local_view().await, Arc::clone(&self)) else {
            return;
        };
        // An entry can change any number of keys. If the tables cannot be read, the service's thread stops the node.
        let send = move || drop(waiters.invalidations.send_changes(&view, concerning_entries));
        node.run_blocking(Box::new(send)).await;
        self.invalidations.wait_until_sent(node).await;
    }
}

impl ChangeListener for Waiters {
    fn needs_key_hashes(&self) -> bool {
        self.wakeups.has_keys()
    }

    fn note_entry(&self, changes: &EntryChanges<'_>) {
        if changes.has_changed_all() {
            self.wakeups.check_all_keys();
        } else {
            // Pops in the same entry as a push often take all the pushed items. A key that no longer exists matters
            // only to consumer groups.
            self.wakeups.check_hashes(changes.key_hashes(), |(database, key)| {
                self.pops.has_groups() || changes.leaves_key(*database, key)
            });
        }
        if self.invalidations.note_entry(changes) {
            self.wakeups.wake();
        }
    }

    fn note_messages(&self, messages: PublishedMessages) {
        if self.subscribers.note_messages(messages) {
            self.wakeups.wake();
        }
    }

    fn note_new_tables(&self) {
        self.invalidations.note_new_tables();
        self.wakeups.check_all_keys();
        self.wakeups.wake();
    }
}
