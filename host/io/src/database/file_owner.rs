//! [`FileOwner`]: the node that uses a database file. It stops if the file is damaged, and decides how long a write
//! waits for free disk space.

use std::{
    fmt,
    sync::{Arc, Mutex, Weak},
    time::Duration,
};

use kernel::{FatalError, Node};

use crate::{inbox::Event, mailbox::lock, shared::Shared, start::Hosted};

/// How often a full disk is checked for free space.
const FREE_SPACE_POLL: Duration = Duration::from_secs(1);

/// The owner of a database file.
pub(crate) trait FileOwner: Send + Sync {
    /// The file is unusable, so the node must stop.
    fn fail(&self, error: FatalError);

    /// Called when the disk is full. Waits until another attempt makes sense; false if the node stops.
    fn wait_for_space(&self) -> bool;

    /// True while writes are delayed because the flush is behind.
    fn is_flush_behind(&self) -> bool;
}

/// The owner of a file, if it has one. A snapshot being received has none, nor has a file that a command inspects.
#[derive(Default)]
pub(crate) struct OwnerCell(Mutex<Option<Arc<dyn FileOwner>>>);

impl OwnerCell {
    pub(super) fn set(&self, owner: Option<Arc<dyn FileOwner>>) {
        *lock(&self.0) = owner;
    }

    pub(super) fn get(&self) -> Option<Arc<dyn FileOwner>> {
        lock(&self.0).clone()
    }
}

impl fmt::Debug for OwnerCell {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("OwnerCell")
    }
}

/// A node as owner. The reference is weak, because readers of a file may outlive the node and must not keep its memory.
pub(crate) struct NodeOwner<N: Node>(pub(crate) Weak<Shared<N>>);

impl<N: Hosted> FileOwner for NodeOwner<N> {
    fn fail(&self, error: FatalError) {
        let Some(shared) = self.0.upgrade() else {
            return;
        };
        // If the node stops while a flush waits for space, the interrupted flush is not an error: the log contains
        // everything.
        if !(matches!(error, FatalError::Storage(_)) && shared.has_abandoned_flush()) {
            shared.inbox.push(Event::Fail(error));
        }
    }

    fn wait_for_space(&self) -> bool {
        self.0
            .upgrade()
            .is_some_and(|shared| shared.space.release_ballast(0) || shared.wait_for_space())
    }

    fn is_flush_behind(&self) -> bool {
        self.0.upgrade().is_some_and(|shared| shared.metrics.is_flush_behind.get() != 0)
    }
}

impl<N: Node> Shared<N> {
    /// Called when a flush of the tables lacks disk space. Waits until another attempt makes sense; false if the node
    /// stops.
    pub(super) fn wait_for_space(&self) -> bool {
        if self.metrics.tables_lack_space.get() == 0 {
            self.metrics.tables_lack_space.set(1);
            self.notices.send(
                "The disk is too full to flush the tables, so the log grows. Free some space, or delete the data \
                 that was written last; nothing is lost.",
            );
            self.measure_space();
        }
        !self.queues.flushes.closes_within(FREE_SPACE_POLL)
    }

    /// True if the node is stopping while a flush waits for space.
    pub(super) fn has_abandoned_flush(&self) -> bool {
        self.metrics.tables_lack_space.get() != 0 && self.queues.flushes.is_closed()
    }
}
