//! [`LongPoll`]: one request for the changes after a revision, which waits if there are none yet.

use std::time::Instant;

use kernel::ReadView;
use kv::{
    Event, WatchFilter,
    events::{compact_revision, events_since, revision},
};
use service::{LocalNode, RequestError, RequestFailure};
use tokio::sync::oneshot;

/// About how many changes are read before some are returned.
const EVENTS_PER_READ: usize = 1000;

/// A request that waits for changes.
#[derive(Clone, Debug)]
pub struct LongPoll {
    /// The changes that the client wants.
    pub filter: WatchFilter,
    /// All changes up to this revision have been read.
    pub through: u64,
    /// When the request ends without changes.
    pub deadline: Instant,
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
    /// Reads the next changes in `view`. If it has none, waits for a later one.
    ///
    /// # Errors
    /// If the node is busy, stopping or damaged.
    pub async fn step(
        &mut self,
        node: &LocalNode,
        view: ReadView,
    ) -> Result<PollStep, RequestFailure> {
        let oldest_revision = compact_revision(&view)?.unwrap_or(0);
        if self.through + 1 < oldest_revision {
            return Ok(PollStep::Compacted(oldest_revision));
        }
        let (seen, has_more) = (view.meta().applied.index, self.through < revision(&view)?);
        let events = if has_more {
            self.read(node, view).await?
        } else {
            drop(view);
            Vec::new()
        };
        if !events.is_empty() || node.now() >= self.deadline {
            return Ok(PollStep::Changes(events));
        }
        if !has_more {
            // An entry may have been applied since the view was taken, and no other may follow.
            let mut applied = node.applied();
            node.clock().timeout_at(self.deadline, applied.wait_for(|index| *index > seen)).await;
        }
        Ok(PollStep::Continue(node.local_view().await?))
    }

    /// Reads changes where it delays no task, since there may be many.
    async fn read(
        &mut self,
        node: &LocalNode,
        view: ReadView,
    ) -> Result<Vec<Event>, RequestFailure> {
        let (from, count) = (self.through + 1, node.capacity(EVENTS_PER_READ));
        let (sender, found) = oneshot::channel();
        node.run_blocking(Box::new(move || drop(sender.send(events_since(&view, from, count)))))
            .await;
        let mut found = found.await.map_err(|_| RequestError::Stopped)??;
        found.events.retain(|event| self.filter.includes(event));
        self.through = found.next_revision - 1;
        Ok(found.events)
    }
}
