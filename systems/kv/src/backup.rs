//! What a backup contains, and what a restore changes.

use bytes::Bytes;
use kernel::{FatalError, TableId, Tables};

use crate::{
    state_machine::compact,
    store::{self, ITEMS, LEASES, REVISION, TERM_START, alarms, guards, users::USERS},
};

/// What a row adds to the summary of a backup: a key, a lease or a user.
#[must_use]
pub const fn count_row((table, ..): &(TableId, Bytes, Bytes)) -> Option<(&'static str, u64)> {
    match *table {
        ITEMS => Some(("keys", 1)),
        LEASES => Some(("leases", 1)),
        USERS => Some(("users", 1)),
        _ => None,
    }
}

/// Skips `bump` revisions, which the old cluster may have used after the backup, and compacts them. A client that
/// resumes a watch then gets an error and reads its keys again; otherwise it would keep writes that are lost. The
/// alarms of the old members end, and the time of each lease starts again.
///
/// # Errors
/// A [`FatalError`] if the tables cannot be read.
pub fn after_restore(tables: &mut Tables, bump: u64) -> Result<(), FatalError> {
    for alarm in alarms::all(tables)? {
        alarms::disarm(tables, alarm)?;
        guards::set(tables, guards::of_alarm(alarm.kind), false)?;
    }
    // Restart all leases, because a holder may have renewed its lease after the backup. In earlier formats, the first
    // term does this.
    if tables.group_format()? >= kernel::lease::CARRIED_OVER_SINCE {
        store::set_counter(tables, TERM_START, tables.meta().cluster_time.0)?;
    }
    if bump > 0 {
        let revision = store::revision(tables)? + bump;
        store::set_counter(tables, REVISION, revision)?;
        compact::compact(revision, tables.meta().cluster_time, tables)?;
    }
    Ok(())
}
