//! [`FlushPlan`]: how a flush is written, given the space on the disk.
//!
//! A flush begins only if there is space to finish it. A flush that ran out of space halfway would occupy all remaining
//! space, and later deletions could never be written.

use std::sync::{Arc, atomic::Ordering};

use ::storage::{Journal, transaction_space};
use kernel::{FatalError, Node, tables::Flush};

use super::FileDatabase;
use crate::shared::Shared;

/// Disk space that a transaction may need in addition to its data, in bytes.
pub(super) const OVERHEAD_BYTES: u64 = 2 << 20;

/// How a flush is written, and the space that this takes.
pub(super) struct FlushPlan<'f> {
    /// Its journal, if it is written in steps.
    pub(super) journal: Option<Journal<'f>>,
    /// The bytes that its first transaction may need.
    pub(super) needed_bytes: u64,
    /// True if it adds so much data that it could use up the reserve.
    is_large_growth: bool,
}

impl<'f> FlushPlan<'f> {
    /// Plans a flush in steps if the pages copied by a single transaction could use up the available space.
    pub(super) fn new<N: Node>(
        shared: &Shared<N>,
        database: &Arc<FileDatabase>,
        flush: &'f Flush,
    ) -> Result<Self, FatalError> {
        let at_once = space_at_once(database, flush);
        let step_bytes = shared.space.flush_bytes_max();
        let allows_steps = database.allows_steps()?;
        shared.space.allows_steps.store(allows_steps, Ordering::Relaxed);
        let fits_at_once =
            at_once <= 2 * step_bytes && at_once + OVERHEAD_BYTES <= shared.available_bytes();
        let journal =
            (allows_steps && !fits_at_once).then(|| database.plan_journal(flush)).transpose()?;
        let data_bytes = match &journal {
            Some(journal) => journal.space_bytes(),
            None => at_once.min(2 * (flush.changes.bytes() + step_bytes)),
        };
        let padding_bytes = journal.as_ref().map_or(0, |journal| journal.padding_bytes);
        let is_large_growth =
            database.growth_bytes_of(flush) + padding_bytes > shared.space.reserve_bytes / 4;
        Ok(Self { journal, needed_bytes: data_bytes + OVERHEAD_BYTES, is_large_growth })
    }

    /// True if the disk has space for the flush now, and for deletions afterwards.
    pub(super) fn fits<N: Node>(&self, shared: &Shared<N>) -> bool {
        let kept_bytes =
            if self.is_large_growth { shared.space.gauge().kept_for_deletions() } else { 0 };
        self.needed_bytes.saturating_add(kept_bytes) <= shared.available_bytes()
    }
}

/// The disk space in bytes that a flush may need as one transaction.
pub(super) fn space_at_once(database: &FileDatabase, flush: &Flush) -> u64 {
    transaction_space(flush.changes.len(), flush.changes.bytes(), database.file().disk_bytes())
}
