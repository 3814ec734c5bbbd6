//! Backups: what one contains, and what a restore changes.
//!
//! The fencing token of a lease is the number of its delivery. The old cluster may have delivered a task again after
//! the backup, so a restored cluster adds an offset to the tokens that workers get.

use bytes::Bytes;
use kernel::{FatalError, TableId, Tables};

use crate::{
    store::{
        counters::{self, LAST_TASK, TOKEN_OFFSET},
        queues::QUEUES,
        tasks::TASKS,
    },
    task::LeaseOwner,
};

/// What a row adds to the summary of a backup: a queue or a task.
#[must_use]
pub const fn count_row((table, ..): &(TableId, Bytes, Bytes)) -> Option<(&'static str, u64)> {
    match *table {
        QUEUES => Some(("queues", 1)),
        TASKS => Some(("tasks", 1)),
        _ => None,
    }
}

/// Skips `bump` task ids and fencing tokens. Afterwards no worker owns the leases from the backup, so they expire.
///
/// # Errors
/// A [`FatalError`] if the tables cannot be read.
pub fn after_restore(tables: &mut Tables, bump: u64) -> Result<(), FatalError> {
    for name in [LAST_TASK, TOKEN_OFFSET] {
        let raised = counters::counter(tables, name)? + bump;
        counters::set_counter(tables, name, raised)?;
    }
    Ok(())
}

/// The offset that is added to a delivery number to get its token. Reading it does not count as work, because builds
/// without backup support apply the same log.
pub(crate) fn token_offset(tables: &mut Tables) -> Result<u64, FatalError> {
    tables.without_counting(|tables| counters::counter(tables, TOKEN_OFFSET))
}

/// Converts a worker's token to its delivery number. A token from an earlier cluster becomes 0, which matches no
/// delivery.
pub(crate) fn without_offset(
    tables: &mut Tables,
    claim: LeaseOwner,
) -> Result<LeaseOwner, FatalError> {
    Ok(match claim {
        LeaseOwner::Token(token) => LeaseOwner::Token(token.saturating_sub(token_offset(tables)?)),
        LeaseOwner::Connection(_) => claim,
    })
}
