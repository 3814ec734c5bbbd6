//! [`Event`]: a change of a key, as a watch delivers it, and [`WatchFilter`].
//!
//! The store keeps no state for a watch. A watch is a position in the history: the next revision to deliver. Its owner
//! keeps that number and reads on from there when more entries have been applied. So a slow watcher, a new one and one
//! that reconnects all work in the same way.

use alloc::vec::Vec;

use kernel::{
    FatalError, ReadView,
    tables::{PagedScan, successor},
};

use crate::{
    item::Item,
    keys::KeyRange,
    state_machine::compact,
    store::{
        self, CHANGES, Change,
        changes::{self, RevisionKey},
    },
};

/// A change of a key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Event {
    /// True if the key was deleted. Then only the key and the revision of the item are set.
    pub is_deletion: bool,
    /// The item after the change.
    pub item: Item,
    /// The change that put the previous item; `None` if the key did not exist.
    previous_change: Option<RevisionKey>,
}

impl Event {
    /// True if the key did not exist before.
    #[must_use]
    pub const fn is_creation(&self) -> bool {
        !self.is_deletion && self.item.create_revision == self.item.mod_revision
    }

    /// The item before the change; `None` if there was none, or if it has been compacted.
    ///
    /// # Errors
    /// A [`FatalError`] if the tables cannot be read.
    pub fn previous(&self, view: &ReadView) -> Result<Option<Item>, FatalError> {
        let is_compacted = |compacted| self.item.mod_revision <= compacted;
        if self.is_creation() {
            return Ok(None);
        }
        let Some(previous_change) = self.previous_change else {
            return Ok(None);
        };
        if store::compact_revision(view)?.is_some_and(is_compacted) {
            return Ok(None);
        }
        let item = changes::at(view, previous_change)?.item;
        Ok(item.map(|(meta, value)| meta.item(self.item.key.clone(), value)))
    }
}

/// The events that a watch wants.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WatchFilter {
    /// The keys to watch.
    pub keys: KeyRange,
    /// True if puts are wanted.
    pub puts: bool,
    /// True if deletions are wanted.
    pub deletions: bool,
}

impl WatchFilter {
    /// True if the watch wants this event.
    #[must_use]
    pub fn includes(&self, event: &Event) -> bool {
        let kind_matches = if event.is_deletion { self.deletions } else { self.puts };
        kind_matches && self.keys.contains(&event.item.key)
    }
}

/// A page of events.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Events {
    /// The events, in order. The events of one revision are never split between pages.
    pub events: Vec<Event>,
    /// The first revision after this page.
    pub next_revision: u64,
}

/// The store's revision.
///
/// # Errors
/// A [`FatalError`] if the tables cannot be read.
pub fn revision(view: &ReadView) -> Result<u64, FatalError> {
    store::revision(view)
}

/// The revision of the last compaction, which is the oldest one that can be read; `None` if there was none.
///
/// # Errors
/// A [`FatalError`] if the tables cannot be read.
pub fn compact_revision(view: &ReadView) -> Result<Option<u64>, FatalError> {
    store::compact_revision(view)
}

/// True if a compaction has not yet removed all its rows.
///
/// # Errors
/// A [`FatalError`] if the tables cannot be read.
pub fn is_compacting(view: &ReadView) -> Result<bool, FatalError> {
    compact::is_pending(view)
}

/// True if events of `revision` may have been removed by a compaction, so that a watch cannot start there.
///
/// # Errors
/// A [`FatalError`] if the tables cannot be read.
pub fn is_removed(view: &ReadView, revision: u64) -> Result<bool, FatalError> {
    Ok(*compact::removed_up_to(view)? >= changes::row_key(revision, 0)[..])
}

/// True if the tombstones of `revision` take more than `bytes_max` bytes. A compaction up to that revision would keep
/// them.
///
/// # Errors
/// A [`FatalError`] if the tables cannot be read.
pub fn tombstones_exceed(
    view: &ReadView,
    revision: u64,
    bytes_max: usize,
) -> Result<bool, FatalError> {
    let mut from = bytes::Bytes::copy_from_slice(&changes::row_key(revision, 0));
    let end = changes::row_key(revision, u32::MAX);
    let mut bytes = 0;
    while bytes <= bytes_max {
        let rows = view.scan(CHANGES, &from, Some(&end), FIRST_ROWS)?;
        let Some((last, _)) = rows.last() else { return Ok(false) };
        from = successor(last);
        for row in &rows {
            if changes::decode(row)?.is_deletion() {
                bytes += row.0.len() + row.1.len();
            }
        }
    }
    Ok(true)
}

/// The size at which a page ends, in bytes.
const BYTES_MAX: usize = 1 << 20;

/// The number of rows to read before their size is known.
const FIRST_ROWS: usize = 4;

/// The events from revision `from` on: about `limit` events or 1 MiB, but always whole revisions. The caller must
/// ensure that none of them has been [removed](is_removed).
///
/// # Errors
/// A [`FatalError`] if the tables cannot be read.
pub fn events_since(view: &ReadView, from: u64, limit: usize) -> Result<Events, FatalError> {
    let mut events = Vec::new();
    let mut start = bytes::Bytes::copy_from_slice(&changes::row_key(from, 0));
    let current_revision = store::revision(view)?;
    let mut bytes = 0;
    let mut row_limit = limit.min(FIRST_ROWS);
    loop {
        let mut scan = PagedScan::new(CHANGES, &start, None, row_limit);
        let rows = view.next_page(&mut scan)?.unwrap_or_default();
        let is_last = scan.is_at_end_of_range();
        for row in &rows {
            let change = changes::decode(row)?;
            let last_revision = events.last().map(|event: &Event| event.item.mod_revision);
            let is_full = events.len() >= limit || bytes >= BYTES_MAX;
            if is_full && last_revision.is_some_and(|last_revision| last_revision < change.revision)
            {
                return Ok(Events { events, next_revision: change.revision });
            }
            bytes += row.1.len();
            events.push(event(change));
        }
        // Most values are small, so read more rows at a time.
        if bytes < BYTES_MAX / 8 {
            row_limit = limit;
        }
        match rows.last() {
            Some((last, _)) if !is_last => start = successor(last),
            _ => return Ok(Events { events, next_revision: (current_revision + 1).max(from) }),
        }
    }
}

/// The event of a change.
pub(crate) fn event(change: Change) -> Event {
    let Change { revision, previous_change, key, item, .. } = change;
    match item {
        Some((meta, value)) => {
            Event { is_deletion: false, item: meta.item(key, value), previous_change }
        }
        None => Event { is_deletion: true, item: Item::tombstone(key, revision), previous_change },
    }
}
