//! The changes of one key, the latest first. The cost does not depend on their total number, because each page follows
//! the links from a change to the previous change.

use alloc::vec::Vec;

use kernel::{FatalError, ReadView};

use crate::{
    PAGE_BYTES_MAX,
    events::{Event, event},
    store::{
        self,
        changes::{self, RevisionKey},
        history, items,
    },
};

/// A page of the changes of a key.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct KeyChanges {
    /// The changes, the latest first.
    pub events: Vec<Event>,
    /// True if there are earlier changes.
    pub has_more: bool,
}

/// The changes of `key` before `revision`: at most `limit` of them, and fewer if their values are long. Those that were
/// compacted are missing.
///
/// # Errors
/// A [`FatalError`] if the tables cannot be read.
pub fn key_changes(
    view: &ReadView,
    key: &[u8],
    revision: u64,
    limit: usize,
) -> Result<KeyChanges, FatalError> {
    let mut page = KeyChanges::default();
    let mut bytes = 0;
    let mut next = latest_before(view, key, revision)?;
    while let Some(revision_key) = next {
        let change = changes::at(view, revision_key)?;
        bytes += change.item.as_ref().map_or(0, |(_, value)| value.len());
        if page.events.len() >= limit || (bytes > PAGE_BYTES_MAX && !page.events.is_empty()) {
            page.has_more = true;
            break;
        }
        next = previous(view, key, revision_key.0, change.previous_change)?;
        page.events.push(event(change));
    }
    Ok(page)
}

/// The latest change of `key` before `revision`.
fn latest_before(
    view: &ReadView,
    key: &[u8],
    revision: u64,
) -> Result<Option<RevisionKey>, FatalError> {
    let current = items::find(view, key)?.map(|meta| meta.revision_key());
    if current.is_some_and(|(changed_at, _)| changed_at < revision) {
        return Ok(current);
    }
    let compacted = store::compact_revision(view)?.unwrap_or(0);
    if revision <= compacted {
        return Ok(None);
    }
    // The search begins at the next indexed change, which is a few changes away.
    let later = history::first_after(view, key, revision - 1)?.or(current);
    let Some(mut change) = later else {
        return previous(view, key, revision, None);
    };
    while change.0 >= revision {
        let link = changes::at(view, change)?.previous_change;
        match previous(view, key, change.0, link)? {
            Some(earlier) => change = earlier,
            None => return Ok(None),
        }
    }
    Ok(Some(change))
}

/// The change of `key` that precedes the change at `revision`, given that change's link to its predecessor. The first
/// change after a deletion has no link, but every deletion is in the index.
fn previous(
    view: &ReadView,
    key: &[u8],
    revision: u64,
    link: Option<RevisionKey>,
) -> Result<Option<RevisionKey>, FatalError> {
    let compacted = store::compact_revision(view)?.unwrap_or(0);
    if revision <= compacted {
        return Ok(None);
    }
    if link.is_some() {
        return Ok(link);
    }
    let deletion = history::last_before(view, key, revision)?;
    Ok(deletion.filter(|(deleted_at, _)| *deleted_at > compacted))
}
