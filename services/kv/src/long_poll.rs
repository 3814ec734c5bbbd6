//! [`LongPoll`]: one request for the changes after a revision, which waits if there are none yet.

use std::{sync::Arc, time::Instant};

use kernel::ReadView;
use kv::{
    Event, WatchFilter,
    events::{compact_revision, events_since, revision},
};
use service::{RequestError, RequestFailure};
use tokio::sync::oneshot;

use crate::{WatchHub, change_waiter::ChangeWaiter};

/// About how many changes are read before some are returned.
const EVENTS_PER_READ: usize = 1000;

/// A request that waits for changes.
#[derive(Debug)]
pub struct LongPoll {
    /// All changes up to this revision have been read.
    pub through: u64,
    /// The changes that the client wants.
    filter: WatchFilter,
    /// When the request ends without changes.
    deadline: Instant,
    hub: Arc<WatchHub>,
    waiter: ChangeWaiter,
}

/// The result of [`LongPoll::step`].
#[derive(Debug)]
pub enum PollStep {
    /// The response. It is empty only after the deadline.
    Changes(Vec<Event>),
    /// The changes were compacted; this is the oldest revision that remains.
    Compacted(u64),
    /// The view for the next step. The client's permissions may have changed in it.
    Continue(ReadView),
}

impl LongPoll {
    /// Creates a request for all changes from the first revision on. Create it before checking the client's
    /// permissions, so that it notices all later permission changes.
    #[must_use]
    pub fn new(hub: &Arc<WatchHub>, filter: WatchFilter, deadline: Instant) -> Self {
        Self { through: 0, filter, deadline, hub: Arc::clone(hub), waiter: ChangeWaiter::new(hub) }
    }

    /// Reads the next changes in `view`. If there are none, waits until new changes may be available.
    ///
    /// # Errors
    /// If the node is busy, stopping or damaged.
    pub async fn step(&mut self, view: ReadView) -> Result<PollStep, RequestFailure> {
        let oldest_revision = compact_revision(&view)?.unwrap_or(0);
        if self.through + 1 < oldest_revision {
            return Ok(PollStep::Compacted(oldest_revision));
        }
        let current = revision(&view)?;
        let events = if self.through < current {
            self.read(view).await?
        } else {
            drop(view);
            Vec::new()
        };
        if !events.is_empty() || self.hub.node.now() >= self.deadline {
            return Ok(PollStep::Changes(events));
        }
        if self.through >= current {
            self.through =
                self.waiter.wait(&self.filter, self.through, Some(self.deadline)).await?;
        }
        Ok(PollStep::Continue(self.hub.node.local_view().await?))
    }

    /// Reads the changes as blocking work, because there may be enough of them to delay other tasks.
    async fn read(&mut self, view: ReadView) -> Result<Vec<Event>, RequestFailure> {
        let from = self.through + 1;
        let count = self.hub.node.capacity(EVENTS_PER_READ);
        let _turn = self.hub.poll_reads.acquire().await.expect("the semaphore is never closed");
        let (sender, found) = oneshot::channel();
        self.hub
            .node
            .run_blocking(Box::new(move || drop(sender.send(events_since(&view, from, count)))))
            .await;
        let mut found = found.await.map_err(|_| RequestError::Stopped)??;
        found.events.retain(|event| self.filter.includes(event));
        self.through = found.next_revision - 1;
        Ok(found.events)
    }
}
