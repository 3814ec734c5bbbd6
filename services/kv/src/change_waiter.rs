//! [`ChangeWaiter`]: waits in the hub until certain keys change. Writes of other keys do not wake it.

use std::{sync::Arc, time::Instant};

use kv::{
    WatchFilter,
    auth::AuthStatus,
    events::{events_since, is_removed, revision},
};
use service::{RequestError, RequestFailure};
use tokio::sync::{mpsc, watch};

use crate::hub::{Delivery, EVENTS_AT_ONCE, UnsyncedWatchers, WatchHub, Watcher};

/// A client that reads the store by itself, and only needs to know when to read again.
#[derive(Debug)]
pub(super) struct ChangeWaiter {
    hub: Arc<WatchHub>,
    auth_status: watch::Receiver<AuthStatus>,
}

/// A temporary watch that lasts for a single wait. Dropping it removes it from the hub.
struct OneWatch<'a> {
    hub: &'a WatchHub,
    stream: u64,
    unsynced: Arc<UnsyncedWatchers>,
    /// Only changes after this revision are wanted.
    through: u64,
}

impl ChangeWaiter {
    /// Creates a waiter. Any later change to users or roles also ends a wait, so that the client's permissions are
    /// checked again.
    pub(super) fn new(hub: &Arc<WatchHub>) -> Self {
        Self { hub: Arc::clone(hub), auth_status: hub.auth_status() }
    }

    /// Waits until there may be a matching change after revision `through`, or until the deadline. Returns a revision
    /// up to which no change matches.
    pub(super) async fn wait(
        &mut self,
        filter: &WatchFilter,
        through: u64,
        deadline: Option<Instant>,
    ) -> Result<u64, RequestFailure> {
        let hub = &*self.hub;
        let mut watch =
            OneWatch { hub, stream: hub.next_stream_id(), unsynced: Arc::default(), through };
        let (sender, mut deliveries) = mpsc::channel(1);
        if !watch.join(filter, &sender).await? {
            return Ok(watch.through);
        }
        let timer = match deadline {
            Some(deadline) => hub.node.clock().sleep_until(deadline),
            None => Box::pin(std::future::pending()),
        };
        let delivery = tokio::select! {
            biased;
            delivery = deliveries.recv() => delivery,
            () = watch.unsynced.added.notified() => None,
            Ok(()) = self.auth_status.changed() => None,
            () = timer => None,
        };
        // After the removal, the hub adds nothing to the delivery channel or the unsynced list.
        let position = hub.remove(watch.stream, 0);
        let delivery = delivery.or_else(|| deliveries.try_recv().ok());
        let first_change =
            delivery.and_then(|delivery| Some(delivery.changes.first()?.item.mod_revision));
        let unsynced_from = watch.unsynced.take().pop().map(|(_, from)| from);
        let next = first_change.or(unsynced_from).or(position);
        Ok(next.map_or(watch.through, |next| watch.through.max(next - 1)))
    }
}

impl OneWatch<'_> {
    /// Reads the changes that were applied since the client's own read, and joins the hub. Returns false if the client
    /// must read again instead: a change matches, or the changes were compacted or exceed one page.
    async fn join(
        &mut self,
        filter: &WatchFilter,
        deliveries: &mpsc::Sender<Delivery>,
    ) -> Result<bool, RequestFailure> {
        let node = &self.hub.node;
        loop {
            let view = node.wait_for_local_view().await.ok_or(RequestError::Stopped)?;
            let current = revision(&view)?;
            if self.through < current {
                if is_removed(&view, self.through + 1)? {
                    return Ok(false);
                }
                let page = events_since(&view, self.through + 1, node.capacity(EVENTS_AT_ONCE))?;
                let wanted = page.events.iter().find(|event| filter.includes(event));
                self.through =
                    wanted.map_or(page.next_revision, |event| event.item.mod_revision) - 1;
            }
            if self.through < current {
                return Ok(false);
            }
            let watcher = Watcher {
                filter: filter.clone(),
                from: self.through.saturating_add(1),
                wants_previous: false,
                stream: self.stream,
                watch: 0,
                deliveries: deliveries.clone(),
                unsynced: Arc::clone(&self.unsynced),
            };
            if self.hub.join(watcher, current).is_ok() {
                return Ok(true);
            }
        }
    }
}

impl Drop for OneWatch<'_> {
    fn drop(&mut self) {
        self.hub.remove(self.stream, 0);
    }
}
