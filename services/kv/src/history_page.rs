//! [`HistoryPage`]: the next changes of a watch that is behind, as many as fit into the memory that it has reserved.
//!
//! The events of a page are small or few, but their previous pairs need not be: one deletion can remove any amount of
//! data. A page never splits a revision, so a large revision needs a larger reservation and a second attempt.

use std::sync::Arc;

use kernel::{FatalError, ReadView};
use kv::events::events_since;

use crate::{
    WatchSpec,
    hub::{Change, Delivery},
};

/// The memory of a change besides its values, approximately and in bytes.
const CHANGE_OVERHEAD_BYTES: usize = 320;

/// The result of reading the history for one watch.
#[derive(Debug)]
pub(super) enum HistoryPage {
    /// The matching changes, and their size in memory.
    Changes { delivery: Delivery, bytes: usize },
    /// The first revision alone needs this much memory.
    TooLarge { bytes: usize },
}

impl HistoryPage {
    /// Reads about `limit` events from revision `from` on, and keeps at most `bytes_max` bytes of them.
    pub(super) fn read(
        view: &ReadView,
        spec: &WatchSpec,
        from: u64,
        limit: usize,
        bytes_max: usize,
    ) -> Result<Self, FatalError> {
        let page = events_since(view, from, limit)?;
        let mut events =
            page.events.into_iter().filter(|event| spec.filter.includes(event)).peekable();
        let mut changes = Vec::new();
        let mut bytes = 0;
        let mut next = page.next_revision;

        while let Some(revision) = events.peek().map(|event| event.item.mod_revision) {
            let earlier_changes = changes.len();
            let mut revision_bytes = 0;
            while let Some(event) = events.next_if(|event| event.item.mod_revision == revision) {
                let previous = if spec.wants_previous { event.previous(view)? } else { None };
                revision_bytes += CHANGE_OVERHEAD_BYTES + Change::bytes(&event, previous.as_ref());
                // Beyond the limit the revision is only measured.
                if bytes + revision_bytes <= bytes_max {
                    changes.push(Arc::new(Change::new(event, previous, None)));
                }
            }
            if bytes + revision_bytes > bytes_max {
                if earlier_changes == 0 {
                    return Ok(Self::TooLarge { bytes: revision_bytes });
                }
                changes.truncate(earlier_changes);
                next = revision;
                break;
            }
            bytes += revision_bytes;
        }
        Ok(Self::Changes { delivery: Delivery { watch: spec.id, changes, next }, bytes })
    }
}
