//! The timers of tasks, queues and connections.
//!
//! ```text
//! kind u8 | time u64, big-endian | event u8
//!    1    | time                 |    1     | task                             a delay or a retention ends
//!    1    | time                 |    2     | queue                            the queue's pause ends
//!    1    | time                 |    3     | queue                            the queue may still be empty
//!    1    | time                 |    4     | start and end: two connections   more tasks are released
//!    2    | time                 |    1     | task                             a lease or a time to live ends
//!    3    | wall clock           |    5     | task | end in cluster time u64   a delay ends
//! ```
//! Timers that usually fire are stored apart from timers that are usually cancelled because their task completes first.
//! Timers of kind 3 use the wall clock and are cancelled only for long delays; by the time they fire, their task is
//! usually ready. For each kind, a counter stores a lower bound on the earliest timer. So an entry reads one number per
//! kind to see that no timer is due, and a scan can start after the deleted timers. The many cancelled timers are
//! skipped only once, and never while searching for a delay.

use alloc::vec::Vec;
use core::ops::Range;

use bytes::Bytes;
use kernel::{
    ClusterTime, DecodeError, FatalError, ReadView, Reader, TableId, Tables, Wire, Writer,
};

use super::{
    ReadTables, corrupt,
    counters::{self, WALL_CLOCK_OFFSET},
};
use crate::task::{ConnectionId, Task, TaskId};

/// All timers.
pub(crate) const TIMERS: TableId = TableId(45);

/// The kinds of timers.
pub(crate) const KINDS: [TimerKind; 3] =
    [TimerKind::LikelyToFire, TimerKind::LikelyCancelled, TimerKind::WallClock];

/// A kind of timer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum TimerKind {
    /// It usually fires.
    LikelyToFire,
    /// It is usually cancelled before it fires.
    LikelyCancelled,
    /// It fires by the wall clock.
    WallClock,
}

/// What happens when a timer fires.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum TimerEvent {
    /// A task changes its state.
    Task(TaskId),
    /// The pause of a queue ends.
    PauseEnds(Bytes),
    /// Checks whether a queue is still empty.
    IdleCheck(Bytes),
    /// More tasks of these closed connections are released.
    ReleaseConnections(Range<ConnectionId>),
    /// The delay of a task ends by the wall clock. The second field is when the delay would end in cluster time.
    WallClockDelay(TaskId, ClusterTime),
}

impl TimerKind {
    const fn number(self) -> u8 {
        match self {
            Self::LikelyToFire => 1,
            Self::LikelyCancelled => 2,
            Self::WallClock => 3,
        }
    }

    /// The counter with the lower bound for the first timer of this kind.
    const fn bound_counter(self) -> &'static [u8] {
        match self {
            Self::LikelyToFire => b"none comes before",
            Self::LikelyCancelled => b"none may go before",
            Self::WallClock => b"none by the wall before",
        }
    }

    /// How far the times of this kind are ahead of `cluster_time`, in nanoseconds. `None` if the wall clock was set
    /// beyond the last time that fits into a timer, in the year 2554. Its timers then wait until it is corrected.
    fn offset_ns(
        self,
        view: &impl ReadTables,
        cluster_time: ClusterTime,
    ) -> Result<Option<u64>, FatalError> {
        let offset_ns = match self {
            Self::LikelyToFire | Self::LikelyCancelled => 0,
            Self::WallClock => counters::counter(view, WALL_CLOCK_OFFSET)?,
        };
        Ok((cluster_time.0.saturating_add(offset_ns) < u64::MAX).then_some(offset_ns))
    }
}

/// Adds a timer.
pub(crate) fn add(
    tables: &mut Tables,
    kind: TimerKind,
    fires_at: ClusterTime,
    event: &TimerEvent,
) -> Result<(), FatalError> {
    let key = timer_key(kind, fires_at, event);
    match event {
        // A task has only one timer, so this row is new.
        TimerEvent::Task(_) => tables.insert(TIMERS, &key, &[]),
        _ => tables.put(TIMERS, &key, &[])?,
    }
    let bound = counters::find(tables, kind.bound_counter())?;
    if bound.is_none_or(|bound| fires_at.0 < bound) {
        counters::set_counter(tables, kind.bound_counter(), fires_at.0)?;
    }
    Ok(())
}

/// Removes a timer, which must exist. The lower bound stays valid.
pub(crate) fn remove(
    tables: &mut Tables,
    kind: TimerKind,
    fires_at: ClusterTime,
    event: &TimerEvent,
) -> Result<(), FatalError> {
    let existed = tables.delete(TIMERS, &timer_key(kind, fires_at, event))?;
    assert!(existed, "each timer must exist");
    Ok(())
}

/// Removes a wall-clock timer if it still exists: the entry in which a timer fires can also cancel it.
pub(crate) fn remove_by_wall_clock(
    tables: &mut Tables,
    fires_at: ClusterTime,
    event: &TimerEvent,
) -> Result<(), FatalError> {
    tables.delete(TIMERS, &timer_key(TimerKind::WallClock, fires_at, event)).map(drop)
}

/// A lower bound for the time at which the next timer fires; `None` if there is no timer.
pub(crate) fn next_deadline(view: &ReadView) -> Result<Option<ClusterTime>, FatalError> {
    let mut first = None;
    for kind in KINDS {
        if let Some(bound) =
            counters::find(view, kind.bound_counter())?.filter(|bound| *bound < u64::MAX)
            && let Some(offset_ns) = kind.offset_ns(view, view.meta().cluster_time)?
        {
            let fires_at = ClusterTime(bound.saturating_sub(offset_ns));
            first = first.into_iter().chain([fires_at]).min();
        }
    }
    Ok(first)
}

/// The timers that are due at `cluster_time`, the earliest first, up to `limit`. This also updates the lower bounds.
pub(crate) fn due_timers(
    tables: &mut Tables,
    cluster_time: ClusterTime,
    limit: usize,
) -> Result<Vec<(ClusterTime, TimerEvent)>, FatalError> {
    let mut found = Vec::new();
    for kind in KINDS {
        let bound = counters::find(tables, kind.bound_counter())?.unwrap_or(u64::MAX);
        if bound == u64::MAX {
            continue;
        }
        let Some(offset_ns) = kind.offset_ns(tables, cluster_time)? else {
            continue;
        };
        let now = cluster_time.0 + offset_ns;
        if bound > now {
            continue;
        }
        let timers = scan(tables, kind, ClusterTime(bound)..ClusterTime(now + 1), limit)?;
        let first = match timers.first() {
            Some((fires_at, _)) => *fires_at,
            None => first_from(tables, kind, ClusterTime(now + 1))?,
        };
        if first.0 != bound {
            counters::set_counter(tables, kind.bound_counter(), first.0)?;
        }
        found.extend(
            timers
                .into_iter()
                .map(|(fires_at, event)| (fires_at.0.saturating_sub(offset_ns), fires_at, event)),
        );
    }
    found.sort_by_key(|(in_cluster_time, ..)| *in_cluster_time);
    found.truncate(limit);
    Ok(found.into_iter().map(|(_, fires_at, event)| (fires_at, event)).collect())
}

/// When the delay of a task ends, if the wall clock ends it before `until`. At most `limit` timers are searched,
/// because other timers fall into the searched interval if there has been an outage since the delay began.
pub(crate) fn earlier_end(
    view: &ReadView,
    id: TaskId,
    task: &Task,
    until: ClusterTime,
    limit: usize,
) -> Result<Option<ClusterTime>, FatalError> {
    let Some(offset_ns) = TimerKind::WallClock.offset_ns(view, view.meta().cluster_time)? else {
        return Ok(None);
    };
    let timers = scan(view, TimerKind::WallClock, task.earlier_ends(until, offset_ns), limit)?;
    let event = TimerEvent::WallClockDelay(id, until);
    let timer = timers.into_iter().find(|(_, other)| *other == event);
    Ok(timer.map(|(fires_at, _)| ClusterTime(fires_at.0.saturating_sub(offset_ns))))
}

/// A lower bound on the timers of this kind; the maximum time if there are no such timers.
pub(crate) fn lower_bound(view: &impl ReadTables, kind: TimerKind) -> Result<u64, FatalError> {
    Ok(counters::find(view, kind.bound_counter())?.unwrap_or(u64::MAX))
}

/// The first timer of a kind at or after `from`; the maximum time if there is none.
fn first_from(
    view: &impl ReadTables,
    kind: TimerKind,
    from: ClusterTime,
) -> Result<ClusterTime, FatalError> {
    let end = ClusterTime(u64::MAX);
    Ok(scan(view, kind, from..end, 1)?.first().map_or(end, |(fires_at, _)| *fires_at))
}

fn scan(
    view: &impl ReadTables,
    kind: TimerKind,
    range: Range<ClusterTime>,
    limit: usize,
) -> Result<Vec<(ClusterTime, TimerEvent)>, FatalError> {
    let row_key = |time: ClusterTime| [&[kind.number()][..], &time.0.to_be_bytes()].concat();
    let rows = view.scan(TIMERS, &row_key(range.start), Some(&row_key(range.end)), limit)?;
    let decoded =
        rows.iter().map(|(key, _)| decode(key).map(|(_, fires_at, event)| (fires_at, event)));
    decoded.collect()
}

/// The row key of a timer.
pub(crate) fn timer_key(kind: TimerKind, fires_at: ClusterTime, event: &TimerEvent) -> Vec<u8> {
    let mut writer = Writer::with_capacity(32);
    writer.put_u8(kind.number());
    writer.put_raw(&fires_at.0.to_be_bytes());
    match event {
        TimerEvent::Task(task) => {
            writer.put_u8(1);
            writer.put_raw(&task.0.to_be_bytes());
        }
        TimerEvent::PauseEnds(queue) => {
            writer.put_u8(2);
            writer.put_raw(queue);
        }
        TimerEvent::IdleCheck(queue) => {
            writer.put_u8(3);
            writer.put_raw(queue);
        }
        TimerEvent::ReleaseConnections(holders) => {
            writer.put_u8(4);
            holders.start.encode(&mut writer);
            holders.end.encode(&mut writer);
        }
        TimerEvent::WallClockDelay(task, until) => {
            writer.put_u8(5);
            writer.put_raw(&task.0.to_be_bytes());
            writer.put_raw(&until.0.to_be_bytes());
        }
    }
    writer.into_vec()
}

/// Decodes the row key of a timer.
pub(crate) fn decode(key: &Bytes) -> Result<(TimerKind, ClusterTime, TimerEvent), FatalError> {
    read(&mut Reader::new(key.clone())).map_err(corrupt)
}

fn read(reader: &mut Reader) -> Result<(TimerKind, ClusterTime, TimerEvent), DecodeError> {
    let kind = match reader.take_u8()? {
        1 => TimerKind::LikelyToFire,
        2 => TimerKind::LikelyCancelled,
        3 => TimerKind::WallClock,
        _ => return Err(DecodeError("a timer of kind 1 to 3")),
    };
    let fires_at = ClusterTime(reader.take_u64()?.swap_bytes());
    let event = match reader.take_u8()? {
        1 => TimerEvent::Task(TaskId(reader.take_u64()?.swap_bytes())),
        2 => TimerEvent::PauseEnds(reader.take_rest()),
        3 => TimerEvent::IdleCheck(reader.take_rest()),
        4 => TimerEvent::ReleaseConnections(
            ConnectionId::decode(reader)?..ConnectionId::decode(reader)?,
        ),
        5 => {
            let task = TaskId(reader.take_u64()?.swap_bytes());
            TimerEvent::WallClockDelay(task, ClusterTime(reader.take_u64()?.swap_bytes()))
        }
        _ => return Err(DecodeError("an event of kind 1 to 5")),
    };
    Ok((kind, fires_at, event))
}
