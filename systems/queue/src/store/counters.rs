//! Named counters that are shared by all queues. `early_delays.rs` keeps one more row in this table.

use bytes::Bytes;
use kernel::{DecodeError, FatalError, TableId, Tables};

use super::{ReadTables, corrupt};

/// The counters.
pub(crate) const COUNTERS: TableId = TableId(32);

/// The id of the task that was put last.
pub(crate) const LAST_TASK: &[u8] = b"last task";

/// The number of fencing tokens skipped by restores; see `backup.rs`.
pub(crate) const TOKEN_OFFSET: &[u8] = b"token offset";

/// The start, in cluster time, of the latest term that restarted leases. Before format 15, every term restarted them.
pub(crate) const TERM_START: &[u8] = b"term began";

/// The cluster time at which the current term began, if leases kept their remaining time then.
pub(crate) const GRACE_START: &[u8] = b"grace began";

/// How far the wall clock is ahead of cluster time, in nanoseconds.
pub(crate) const WALL_CLOCK_OFFSET: &[u8] = b"wall ahead";

/// The counter with this name; 0 if it was never set.
pub(crate) fn counter(view: &impl ReadTables, name: &[u8]) -> Result<u64, FatalError> {
    find(view, name).map(Option::unwrap_or_default)
}

/// The counter with this name; `None` if it was never set.
pub(crate) fn find(view: &impl ReadTables, name: &[u8]) -> Result<Option<u64>, FatalError> {
    view.get(COUNTERS, name)?.map(|row| decode(&row)).transpose()
}

/// Sets the counter with this name.
pub(crate) fn set_counter(tables: &mut Tables, name: &[u8], number: u64) -> Result<(), FatalError> {
    tables.put(COUNTERS, name, &number.to_le_bytes())
}

fn decode(row: &Bytes) -> Result<u64, FatalError> {
    let bytes = (**row).try_into().map_err(|_| corrupt(DecodeError("a counter of eight bytes")))?;
    Ok(u64::from_le_bytes(bytes))
}
