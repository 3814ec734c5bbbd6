//! [`BroadcastLog`]: short logs in the tables. Each node reads them and passes their entries on to the clients that are
//! connected to it.
//!
//! ```text
//! number u64 ─▶ cluster_time u64 | content
//! ```

use alloc::vec::Vec;

use bytes::Bytes;
use kernel::{ClusterTime, FatalError, ReadView, TableId, tables::PagedScan};

use crate::{
    metadata::StoreMetadata,
    overhead::OverheadKind,
    tables::{INVALIDATIONS, MESSAGES, StoreTables},
};

/// For how long an entry is kept for nodes that have not read it yet.
pub(crate) const RETENTION_NS: u64 = 10_000_000_000;

/// The maximum number of entries that are retained.
const ENTRIES_MAX: u64 = 20_000;

/// The maximum size of the retained invalidations, in bytes.
pub(crate) const INVALIDATIONS_BYTES_MAX: u64 = 16 << 20;

/// The maximum number of expired entries that a tick removes.
const REMOVED_PER_TICK: u64 = 1024;

/// The maximum number of entries that are read at once.
const READ_MAX: usize = 256;

/// The two logs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum BroadcastLog {
    /// Published messages and keyspace events. Only earlier versions read them; since format 15 a message consumes a
    /// sequence number but is not stored.
    Messages = 0,
    /// Changed keys. This log gets an entry for each Raft entry that changed keys.
    Invalidations = 1,
}

impl BroadcastLog {
    pub(crate) const ALL: [Self; 2] = [Self::Messages, Self::Invalidations];

    pub(crate) const fn table(self) -> TableId {
        match self {
            Self::Messages => MESSAGES,
            Self::Invalidations => INVALIDATIONS,
        }
    }

    /// The half-open range of the sequence numbers of the retained entries.
    pub(crate) const fn retained(self, metadata: &StoreMetadata) -> (u64, u64) {
        metadata.broadcast_logs[self as usize]
    }

    /// Adds an entry, whose first bytes are `now`, and removes up to two old ones.
    pub(crate) fn append(
        self,
        tables: &mut StoreTables<'_>,
        now: ClusterTime,
        entry: &[u8],
    ) -> Result<(), FatalError> {
        let sequence = self.retained(&tables.metadata).1;
        tables.metadata.broadcast_logs[self as usize].1 += 1;
        tables.put(self.table(), &sequence.to_be_bytes(), entry)?;
        for _ in 0..2 {
            let (first, end) = self.retained(&tables.metadata);
            let added_at = tables.with_value(self.table(), &first.to_be_bytes(), |entry| {
                entry.and_then(|entry| entry.first_chunk().copied())
            })?;
            let added_at = u64::from_le_bytes(added_at.expect("counted rows exist"));
            if end - first < ENTRIES_MAX && added_at.saturating_add(RETENTION_NS) > now.0 {
                return Ok(());
            }
            self.remove_first(tables)?;
        }
        Ok(())
    }

    /// Consumes the next sequence number of an empty log without adding an entry.
    pub(crate) const fn skip(self, metadata: &mut StoreMetadata) {
        let next = self.retained(metadata).1 + 1;
        metadata.broadcast_logs[self as usize] = (next, next);
    }

    fn remove_first(self, tables: &mut StoreTables<'_>) -> Result<(), FatalError> {
        let first = self.retained(&tables.metadata).0;
        tables.metadata.broadcast_logs[self as usize].0 += 1;
        tables.delete(self.table(), &first.to_be_bytes()).map(drop)
    }

    /// Removes all entries written in earlier formats. This does not count as work.
    pub(crate) fn clear(self, tables: &mut StoreTables<'_>) -> Result<(), FatalError> {
        let (first, end) = self.retained(&tables.metadata);
        for number in first..end {
            tables.uncounted(|tables| tables.delete(self.table(), &number.to_be_bytes()))?;
        }
        tables.metadata.broadcast_logs[self as usize].0 = end;
        Ok(())
    }

    /// Reads up to [`READ_MAX`] entries starting at a sequence number, and returns them with the next sequence number.
    /// `None` if the reader has missed entries that are already removed.
    pub(crate) fn since(
        self,
        view: &ReadView,
        sequence: u64,
    ) -> Result<Option<(Vec<Bytes>, u64)>, FatalError> {
        let (first, end) = self.retained(&StoreMetadata::of(view)?);
        if sequence < first {
            return Ok(None);
        }
        if sequence >= end {
            return Ok(Some((Vec::new(), end)));
        }
        let mut scan = PagedScan::new(self.table(), &sequence.to_be_bytes(), None, READ_MAX);
        let rows = view.next_page(&mut scan)?.unwrap_or_default();
        let end = sequence + rows.len() as u64;
        Ok(Some((rows.into_iter().map(|(_, row)| row).collect(), end)))
    }

    /// The number of the next entry.
    pub(crate) fn next(self, view: &ReadView) -> Result<u64, FatalError> {
        Ok(self.retained(&StoreMetadata::of(view)?).1)
    }
}

/// Adds invalidations, and removes the oldest ones beyond the limit. A node that misses some invalidates all keys.
pub(crate) fn append_invalidations(
    tables: &mut StoreTables<'_>,
    now: ClusterTime,
    entry: &[u8],
) -> Result<(), FatalError> {
    BroadcastLog::Invalidations.append(tables, now, entry)?;
    if let Some(overhead) = &mut tables.overhead {
        overhead.invalidations_expire_at = ClusterTime(now.0.saturating_add(RETENTION_NS));
    }
    while tables.overhead_bytes(OverheadKind::Invalidations) > INVALIDATIONS_BYTES_MAX {
        BroadcastLog::Invalidations.remove_first(tables)?;
    }
    Ok(())
}

/// Removes a batch of invalidations once the latest invalidation has expired. Until then, old invalidations are removed
/// as new ones are appended.
pub(crate) fn expire_invalidations(
    tables: &mut StoreTables<'_>,
    now: ClusterTime,
) -> Result<(), FatalError> {
    if tables.overhead.is_some_and(|overhead| overhead.invalidations_expire_at <= now) {
        let (first, end) = BroadcastLog::Invalidations.retained(&tables.metadata);
        for _ in first..end.min(first + REMOVED_PER_TICK) {
            BroadcastLog::Invalidations.remove_first(tables)?;
        }
    }
    Ok(())
}
