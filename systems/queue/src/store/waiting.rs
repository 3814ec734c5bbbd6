//! Tasks that wait: the delayed tasks of each queue, ordered by time, and the dead letters, in the order in which they
//! were buried.
//!
//! ```text
//! queue | until u64 | task u64 ─▶ when its wall-clock timer fires u64, or nothing
//! queue | position u64         ─▶ task u64
//! ```
//! Numbers are big-endian.

use alloc::vec::Vec;

use kernel::{ClusterTime, DecodeError, FatalError, TableId, Tables};

use super::{
    ReadTables, corrupt,
    counters::{self, WALL_CLOCK_OFFSET},
    last_number, last_task, name_key, prefix_end, queues,
    timers::{self, TimerEvent, TimerKind},
};
use crate::{
    CANCELS_LONG_DELAYS,
    task::{TaskId, add_ms},
};

/// The longest delay whose wall-clock timer is never cancelled, in milliseconds. Such a timer fires soon anyway.
const SHORT_DELAY_MS: u64 = 3_600_000;

/// The delayed tasks of each queue.
pub(crate) const DELAYED: TableId = TableId(41);
/// The dead letters of each queue.
pub(crate) const BURIED: TableId = TableId(42);

/// The row key of a delayed task.
pub(crate) fn delayed_key(queue: &[u8], until: ClusterTime, id: TaskId) -> Vec<u8> {
    let mut key = name_key(queue);
    key.extend_from_slice(&until.0.to_be_bytes());
    key.extend_from_slice(&id.to_key());
    key
}

/// Adds the row of a delayed task, and the timer that ends the delay by the wall clock.
pub(crate) fn add_delayed(
    tables: &mut Tables,
    queue: &[u8],
    id: TaskId,
    until: ClusterTime,
) -> Result<(), FatalError> {
    let offset_ns = counters::find(tables, WALL_CLOCK_OFFSET)?;
    let fires_at = offset_ns.map(|offset_ns| ClusterTime(until.0.saturating_add(offset_ns)));
    let is_long = until > add_ms(tables.meta().cluster_time, SHORT_DELAY_MS)
        && tables.group_format()? >= CANCELS_LONG_DELAYS;
    let row = if is_long { fires_at.map(|fires_at| fires_at.0.to_be_bytes()) } else { None };
    tables.insert(DELAYED, &delayed_key(queue, until, id), row.as_ref().map_or(&[], |row| row));
    fires_at.map_or(Ok(()), |fires_at| {
        timers::add(tables, TimerKind::WallClock, fires_at, &TimerEvent::WallClockDelay(id, until))
    })
}

/// Removes the row of a delayed task. The timer of a long delay is removed too; otherwise it could outlive its task by
/// years.
pub(crate) fn remove_delayed(
    tables: &mut Tables,
    queue: &[u8],
    id: TaskId,
    until: ClusterTime,
) -> Result<(), FatalError> {
    let key = delayed_key(queue, until, id);
    let row = tables.without_counting(|tables| tables.get(DELAYED, &key))?;
    if let Some(row) = row.filter(|row| !row.is_empty()) {
        let fires_at = ClusterTime(last_number(&row)?);
        timers::remove_by_wall_clock(tables, fires_at, &TimerEvent::WallClockDelay(id, until))?;
    }
    remove(tables, DELAYED, &key)
}

/// The row key of a dead letter.
pub(crate) fn buried_key(queue: &[u8], position: u64) -> Vec<u8> {
    let mut key = name_key(queue);
    key.extend_from_slice(&position.to_be_bytes());
    key
}

/// The delayed tasks of a queue that become ready first, up to `limit`.
pub(crate) fn first_delayed(
    view: &impl ReadTables,
    queue: &[u8],
    limit: usize,
) -> Result<Vec<TaskId>, FatalError> {
    let prefix = name_key(queue);
    let rows = view.scan(DELAYED, &prefix, prefix_end(&prefix).as_deref(), limit)?;
    rows.iter().map(|(key, _)| last_task(key)).collect()
}

/// The dead letters of a queue from a position on, up to `limit`, with their positions.
pub(crate) fn buried_from(
    view: &impl ReadTables,
    queue: &[u8],
    position: u64,
    limit: usize,
) -> Result<Vec<(u64, TaskId)>, FatalError> {
    // Start at the stored lower bound, because only deleted rows precede it.
    let from = position.max(queues::load(view, queue)?.first_buried_position);
    let end = prefix_end(&name_key(queue));
    let rows = view.scan(BURIED, &buried_key(queue, from), end.as_deref(), limit)?;
    rows.iter().map(|(key, row)| Ok((last_number(key)?, last_task(row)?))).collect()
}

/// Stores a lower bound for the positions of a queue's dead letters.
pub(crate) fn set_first_buried(
    tables: &mut Tables,
    name: &[u8],
    position: u64,
) -> Result<(), FatalError> {
    let mut queue = queues::load(tables, name)?;
    assert!(
        position <= queue.next_buried_position,
        "the lower bound may not exceed the next position"
    );
    queue.first_buried_position = queue.first_buried_position.max(position);
    queues::save(tables, name, &queue)
}

/// Deletes a row, which must exist.
pub(super) fn remove(tables: &mut Tables, table: TableId, key: &[u8]) -> Result<(), FatalError> {
    let existed = tables.delete(table, key)?;
    if existed { Ok(()) } else { Err(corrupt(DecodeError("a row for each waiting task"))) }
}
