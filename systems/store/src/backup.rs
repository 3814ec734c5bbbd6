//! Backups: what one contains, and what a restore changes.
//!
//! Revisions need no change: they are log indexes, and the restored log continues at a much higher index. The reports
//! of old nodes expire.

use bytes::Bytes;
use kernel::{FatalError, TableId, Tables, Wire};

use crate::{metadata::StoreMetadata, tables::METADATA};

/// What a row adds to the summary of a backup. The key count comes from the metadata, because the table of keys may
/// still contain rows of flushed databases.
#[must_use]
pub fn count_row((table, key, value): &(TableId, Bytes, Bytes)) -> Option<(&'static str, u64)> {
    if *table != METADATA || !key.is_empty() {
        return None;
    }
    Some(("keys", StoreMetadata::from_bytes(value.clone()).ok()?.keys.iter().sum()))
}

/// Resets the wall clock, so that the first command sets it. Otherwise, until the leader sends the time, streams would
/// reuse the ids that were assigned just after the backup.
///
/// # Errors
/// A [`FatalError`] if the tables cannot be read.
pub fn after_restore(tables: &mut Tables) -> Result<(), FatalError> {
    let metadata = StoreMetadata { wall_ahead_ns: 0, ..StoreMetadata::of(tables)? };
    tables.put(METADATA, &[], &metadata.to_bytes())
}
