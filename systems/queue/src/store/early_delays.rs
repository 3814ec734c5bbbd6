//! Delays that began before the queue's wall clock was set: in the first moments of a cluster, or before an upgrade
//! from the first release. They have no wall-clock timer, so an outage would prolong them. A batch of them gets timers
//! each time the wall clock is set and, since format 15, on each tick.

use kernel::{ClusterTime, FatalError, FormatVersion, Tables, tables::successor, wall_clock};

use super::{
    ReadTables,
    counters::COUNTERS,
    last_number, last_task, tasks,
    timers::{self, TimerEvent, TimerKind},
    waiting::DELAYED,
};
use crate::{TIMES_EARLY_DELAYS, task::TaskId};

/// The row of [`COUNTERS`] that stores the key of the last delay checked; empty once all delays are checked.
const CHECKED: &[u8] = b"early delays checked";

/// How many delays one entry checks.
const DELAYS_AT_ONCE: usize = 1000;

/// True if some delays may lack a wall-clock timer, and all members support adding these timers.
///
/// # Errors
/// A [`FatalError`] if the tables cannot be read.
pub fn has_early_delays(view: &impl ReadTables) -> Result<bool, FatalError> {
    Ok(FormatVersion::of_group(view)? >= TIMES_EARLY_DELAYS
        && view.get(COUNTERS, CHECKED)?.is_none_or(|key| !key.is_empty()))
}

/// Adds the timers of the next early delays. The wall clock is `offset_ns` ahead of cluster time.
pub(crate) fn add_timers(tables: &mut Tables, offset_ns: u64) -> Result<(), FatalError> {
    if !has_early_delays(tables)? {
        return Ok(());
    }
    let checked = tables.get(COUNTERS, CHECKED)?;
    let from = checked.map_or_else(Default::default, |key| successor(&key));
    let rows = tables.scan(DELAYED, &from, None, DELAYS_AT_ONCE)?;
    for (key, _) in &rows {
        let id = last_task(key)?;
        let until = ClusterTime(last_number(&key[..key.len() - 8])?);
        add_timer(tables, id, until, offset_ns)?;
    }
    let last = if rows.len() == DELAYS_AT_ONCE { rows.last() } else { None };
    tables.put(COUNTERS, CHECKED, last.map_or(&[], |(key, _)| key))
}

fn add_timer(
    tables: &mut Tables,
    id: TaskId,
    until: ClusterTime,
    offset_ns: u64,
) -> Result<(), FatalError> {
    let task = tasks::find(tables, id)?.expect("a delayed task must exist");
    // The first delay of a task began when the task was put, and that time of day is usually known. Otherwise the
    // present offset is the best estimate.
    let is_unknown = !wall_clock::is_plausible(task.created_wall_ms)
        && tables.without_counting(|tables| FormatVersion::of_group(tables))?
            >= wall_clock::DISTRUSTED_SINCE;
    let offset_ns = match task.deliveries {
        0 if !is_unknown => task.wall_clock_offset_ns().min(offset_ns),
        _ => offset_ns,
    };
    let fires_at = ClusterTime(until.0.saturating_add(offset_ns));
    let event = TimerEvent::WallClockDelay(id, until);
    timers::add(tables, TimerKind::WallClock, fires_at, &event)
}
