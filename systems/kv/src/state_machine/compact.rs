//! Compaction: removes the history before a revision.
//!
//! As soon as the command is applied, the old revisions cannot be read. Their rows are removed a little later, so that
//! a watcher that is slightly behind still gets all events, and in bounded steps, one with each tick. For each change
//! up to the compacted revision, the previous version of its key is removed, and for each deletion before that
//! revision, the tombstone too.
//!
//! A watch may resume at the compacted revision itself, so the tombstones of that revision stay until the next
//! compaction, as in etcd since 3.5.16. Two counters hold the progress:
//!
//! ```text
//! changes   ... compacted rows removed ... │ tombstones left, previous versions removed │ not processed yet ...
//!                                    REMOVED_UP_TO                                TRIMMED_UP_TO
//! ```

use bytes::Bytes;
use kernel::{
    ClusterTime, FatalError, FormatVersion, Tables,
    tables::{PagedScan, successor},
};

use crate::{
    failure::Failure,
    held_memory::{HeldMemory, change_bytes},
    response::Response,
    store::{
        self, CHANGES, COMPACT_REVISION, COMPACTED_AT, COUNTERS, Change, HISTORY, REMOVED_UP_TO,
        REVISION, ReadTables, TRIMMED_UP_TO,
        changes::{self, RevisionKey},
        history::{self, HistoryRows},
    },
};

/// How many changes one tick processes.
const CHANGES_PER_TICK: usize = 1000;

/// How long the rows stay after a compaction, in nanoseconds of cluster time.
const REMOVAL_DELAY_NS: u64 = 2_000_000_000;

/// The first format in which the tombstones of the compacted revision stay until the next compaction.
const KEEP_TOMBSTONES_FORMAT: FormatVersion = FormatVersion(6);

/// Makes the revisions before `revision` unreadable and schedules the removal of their rows.
pub(crate) fn compact(
    revision: u64,
    cluster_time: ClusterTime,
    tables: &mut Tables,
) -> Result<Response, FatalError> {
    if store::compact_revision(tables)?.is_some_and(|compacted| revision <= compacted) {
        return Ok(Response::Failed(Failure::Compacted));
    }
    let current_revision = store::revision(tables)?;
    if revision > current_revision {
        return Ok(Response::Failed(Failure::FutureRevision));
    }
    store::set_counter(tables, COMPACT_REVISION, revision)?;
    store::set_counter(tables, COMPACTED_AT, cluster_time.0)?;
    Ok(Response::Revision(current_revision))
}

/// Executes [`Command::CompactPast`](crate::Command::CompactPast).
pub(crate) fn compact_past(
    revision: u64,
    cluster_time: ClusterTime,
    tables: &mut Tables,
) -> Result<Response, FatalError> {
    if revision != store::revision(tables)? {
        return compact(revision, cluster_time, tables);
    }
    store::set_counter(tables, REVISION, revision + 1)?;
    compact(revision + 1, cluster_time, tables)
}

/// True if there are compacted rows that have not been removed yet.
pub(crate) fn is_pending(view: &impl ReadTables) -> Result<bool, FatalError> {
    Ok(next_deadline(view)?.is_some())
}

/// When compacted rows may be removed; `None` if there are none.
pub(super) fn next_deadline(view: &impl ReadTables) -> Result<Option<ClusterTime>, FatalError> {
    let compacted_at = store::counter(view, COMPACTED_AT)?;
    Ok(compacted_at.map(|cluster_time| ClusterTime(cluster_time.saturating_add(REMOVAL_DELAY_NS))))
}

/// The row key up to which all compacted rows have been removed.
pub(crate) fn removed_up_to(view: &impl ReadTables) -> Result<Bytes, FatalError> {
    Ok(view.get(COUNTERS, REMOVED_UP_TO)?.unwrap_or_default())
}

/// Removes the next compacted rows, if it is time.
pub(super) fn remove_old_rows(
    cluster_time: ClusterTime,
    tables: &mut Tables,
    memory: &mut HeldMemory<'_>,
) -> Result<(), FatalError> {
    let (Some(deadline), Some(compacted)) =
        (next_deadline(tables)?, store::compact_revision(tables)?)
    else {
        return Ok(());
    };
    if deadline > cluster_time {
        return Ok(());
    }
    let keeps_tombstones = FormatVersion::of_group(tables)? >= KEEP_TOMBSTONES_FORMAT;
    // Up to here, tombstones can be removed.
    let tombstones_end = match keeps_tombstones {
        true => changes::row_key(compacted.saturating_sub(1), u32::MAX),
        false => changes::row_key(compacted, u32::MAX),
    };
    let end = changes::row_key(compacted, u32::MAX);
    let removed_up_to = removed_up_to(tables)?;
    let trimmed_up_to =
        tables.get(COUNTERS, TRIMMED_UP_TO)?.unwrap_or_default().max(removed_up_to.clone());
    let from = successor(if removed_up_to[..] < tombstones_end[..] {
        &removed_up_to
    } else {
        &trimmed_up_to
    });

    let mut scan = PagedScan::new(CHANGES, &from, Some(&end), CHANGES_PER_TICK);
    let mut last_row_key = Bytes::new();
    let mut has_room = true;
    while has_room && let Some(rows) = tables.next_page(&mut scan)? {
        for row in rows {
            let change = changes::decode(&row)?;
            if row.0 > trimmed_up_to {
                remove_previous_version(&change, tables)?;
            }
            if row.0[..] <= tombstones_end[..] {
                remove_tombstone(&change, tables)?;
            }
            // Only very long keys fill the room. The rest of the page is small, so the tick still completes it.
            has_room &= memory.try_hold(change_bytes(&change.key));
            last_row_key = row.0;
        }
    }

    let reached = if scan.is_at_end_of_range() {
        tables.delete(COUNTERS, COMPACTED_AT)?;
        Bytes::copy_from_slice(&end)
    } else {
        last_row_key
    };
    if keeps_tombstones {
        tables.put(COUNTERS, TRIMMED_UP_TO, &trimmed_up_to.max(reached.clone()))?;
    }
    tables.put(COUNTERS, REMOVED_UP_TO, &reached.min(Bytes::copy_from_slice(&tombstones_end)))
}

/// Removes the version that a change has replaced.
fn remove_previous_version(change: &Change, tables: &mut Tables) -> Result<(), FatalError> {
    let Some(previous) = change.previous_change else {
        return Ok(());
    };
    let previous_version = change.item.as_ref().map(|(meta, _)| meta.version - 1);
    // A deletion does not record the previous version number, so delete the index row in case there is one.
    if previous_version.is_none_or(history::is_indexed) {
        tables.delete(HISTORY, &HistoryRows::of(&change.key).at(previous.0))?;
    }
    remove_change(previous, tables)
}

/// Removes a change if it is a tombstone. A put is still in use, or is removed with the change that replaced it.
fn remove_tombstone(change: &Change, tables: &mut Tables) -> Result<(), FatalError> {
    if !change.is_deletion() {
        return Ok(());
    }
    tables.delete(HISTORY, &HistoryRows::of(&change.key).at(change.revision))?;
    remove_change(change.revision_key(), tables)
}

fn remove_change(
    (revision, sub_revision): RevisionKey,
    tables: &mut Tables,
) -> Result<(), FatalError> {
    let existed = tables.delete(CHANGES, &changes::row_key(revision, sub_revision))?;
    assert!(existed, "a compacted change must exist until it is removed");
    Ok(())
}
