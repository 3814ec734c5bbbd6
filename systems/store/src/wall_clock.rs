//! Sets the store's wall clock, which is stored as an offset from cluster time.

use kernel::{
    Entry, FatalError, Tables, Wire,
    wall_clock::{IN_LOG_SINCE, of_leader},
};

use crate::{
    command::Command,
    metadata::StoreMetadata,
    tables::{METADATA, StoreTables},
};

/// Sets the clock if the entry has the leader's time, and then returns true. Such an entry must do nothing else, so
/// that no work limit can undo it.
pub(crate) fn set_by_leader(tables: &mut Tables, entry: &Entry) -> Result<bool, FatalError> {
    let Some(wall_ms) = of_leader(entry, tables)? else {
        return Ok(false);
    };
    let metadata =
        StoreMetadata { wall_ahead_ns: ahead_ns(wall_ms, entry), ..StoreMetadata::of(tables)? };
    tables.put(METADATA, &[], &metadata.to_bytes())?;
    Ok(true)
}

/// Sets the clock from [`Command::Clock`]. While the clock is unknown, any entry that carries a time sets it.
pub(crate) fn set_by_command(
    tables: &mut StoreTables<'_>,
    entry: &Entry,
    command: Option<&Command>,
) {
    let known_ns = tables.metadata.wall_ahead_ns;
    tables.metadata.wall_ahead_ns = match command {
        // The command was sent before the upgrade finished and may be stale, so it cannot set the clock back.
        Some(Command::Clock { wall_ms }) if tables.writes_format(IN_LOG_SINCE) => {
            ahead_ns(*wall_ms, entry).max(known_ns)
        }
        Some(Command::Clock { wall_ms }) => ahead_ns(*wall_ms, entry),
        _ if known_ns == 0 => ahead_ns(entry.head().wall_ms, entry),
        _ => known_ns,
    };
}

fn ahead_ns(wall_ms: u64, entry: &Entry) -> u64 {
    wall_ms.saturating_mul(1_000_000).saturating_sub(entry.cluster_time().0)
}
