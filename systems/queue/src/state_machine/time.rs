//! Timers: they end leases, delays and pauses, expire tasks, and delete tasks after their retention.
//!
//! Each timer takes effect at the time for which it was set, even if the next entry comes later. For example, the
//! backoff of a retry starts at the end of the lease, not at the tick that finds the lease expired. So it does not
//! matter when ticks are applied, and a command before the tick has the same result as after it.
//!
//! Leases are measured in cluster time, which stands still while there is no leader, because their owners cannot reach
//! one then. Delays end in cluster time or by the wall clock, whichever is earlier, because people mean the wall clock.

use core::time::Duration;

use bytes::Bytes;
use kernel::{ClusterTime, Entry, EntryKind, FatalError, Tables, lease, wall_clock};

use super::{connections, queues};
use crate::{
    TERM_GRACE_MS,
    attempt::{Attempt, AttemptEnd},
    response::Response,
    store::{
        self, ForgetReason, ReadTables, attempts,
        counters::{self, GRACE_START, TERM_START, WALL_CLOCK_OFFSET},
        tasks,
        timers::{self, TimerEvent, TimerKind},
    },
    task::{State, Task, TaskId, add_ms},
};

const NS_PER_MS: u64 = 1_000_000;

/// How many timers are read at a time.
const TIMERS_AT_ONCE: usize = 64;

/// Fires the timers that are due at `cluster_time`, until `work` is used up; each task costs 1. The other timers fire
/// with the next tick.
pub(super) fn run_due_timers(
    tables: &mut Tables,
    cluster_time: ClusterTime,
    work: usize,
) -> Result<(), FatalError> {
    let mut work_left = work;
    while work_left > 0 {
        let batch = timers::due_timers(tables, cluster_time, work_left.min(TIMERS_AT_ONCE))?;
        if batch.is_empty() {
            return Ok(());
        }
        for (fires_at, event) in batch {
            let done = fire_timer(tables, cluster_time, fires_at, event, work_left.max(1))?;
            work_left = work_left.saturating_sub(done.max(1));
        }
    }
    Ok(())
}

/// Records the start of a term. It is taken into account when a lease comes due, so that a new term needs no work.
pub(super) fn begin_term(cluster_time: ClusterTime, tables: &mut Tables) -> Result<(), FatalError> {
    let carries_over = tables.group_format()? >= lease::CARRIED_OVER_SINCE;
    counters::set_counter(
        tables,
        if carries_over { GRACE_START } else { TERM_START },
        cluster_time.0,
    )
}

/// Sets the wall clock if the entry carries the leader's time. Any other tick adds the wall-clock timers that early
/// delays still lack.
pub(super) fn follow_leader_clock(entry: &Entry, tables: &mut Tables) -> Result<(), FatalError> {
    if let Some(wall_ms) = wall_clock::of_leader(entry, tables)? {
        set_offset(offset_ns(wall_ms, entry.cluster_time()), tables)?;
    } else if entry.kind() == EntryKind::Tick
        && tables.group_format()? >= wall_clock::IN_LOG_SINCE
        && let Some(offset_ns) = counters::find(tables, WALL_CLOCK_OFFSET)?
    {
        store::time_early_delays(tables, offset_ns)?;
    }
    Ok(())
}

/// Sets the wall clock by a command.
pub(super) fn set_clock(
    wall_ms: u64,
    cluster_time: ClusterTime,
    tables: &mut Tables,
) -> Result<Response, FatalError> {
    let mut offset_ns = offset_ns(wall_ms, cluster_time);
    if tables.group_format()? >= wall_clock::IN_LOG_SINCE {
        // The command was sent before the upgrade finished and may be stale, so it must not set the clock back.
        offset_ns = offset_ns.max(counters::counter(tables, WALL_CLOCK_OFFSET)?);
    }
    set_offset(offset_ns, tables).map(|()| Response::Done)
}

const fn offset_ns(wall_ms: u64, cluster_time: ClusterTime) -> u64 {
    wall_ms.saturating_mul(NS_PER_MS).saturating_sub(cluster_time.0)
}

/// Stores how far the wall clock is ahead, and adds timers for early delays. The next tick, which follows at once, ends
/// the delays that are over by the new wall clock.
fn set_offset(offset_ns: u64, tables: &mut Tables) -> Result<(), FatalError> {
    counters::set_counter(tables, WALL_CLOCK_OFFSET, offset_ns)?;
    store::time_early_delays(tables, offset_ns)
}

/// Fires one timer. Returns the work that it took.
fn fire_timer(
    tables: &mut Tables,
    cluster_time: ClusterTime,
    fires_at: ClusterTime,
    event: TimerEvent,
    work: usize,
) -> Result<usize, FatalError> {
    match event {
        TimerEvent::Task(id) => {
            task_at(tables, id, cluster_time)?;
            return Ok(1);
        }
        TimerEvent::WallClockDelay(id, until) => {
            timers::remove_by_wall_clock(tables, fires_at, &event)?;
            // The task may have been kicked or delayed again since the timer was set.
            if let Some(task) = task_at(tables, id, cluster_time)?
                && task.state == (State::Delayed { until })
            {
                store::replace(tables, id, &task, Task { state: State::Ready, ..task.clone() })?;
            }
        }
        TimerEvent::PauseEnds(queue) => queues::end_pause(&queue, cluster_time, tables)?,
        TimerEvent::IdleCheck(ref queue) => {
            timers::remove(tables, TimerKind::LikelyToFire, fires_at, &event)?;
            store::remove_if_idle(tables, queue, cluster_time)?;
        }
        TimerEvent::ReleaseConnections(ref range) => {
            timers::remove(tables, TimerKind::LikelyToFire, fires_at, &event)?;
            return connections::release_some(range, cluster_time, work, tables)
                .map(|(count, _)| count);
        }
    }
    Ok(1)
}

/// The task at `cluster_time`, after all its due timers have fired; `None` if it does not exist.
pub(super) fn task_at(
    tables: &mut Tables,
    id: TaskId,
    cluster_time: ClusterTime,
) -> Result<Option<Task>, FatalError> {
    let mut found = tasks::find(tables, id)?;
    while let Some(task) = &found
        && let Some((_, fires_at)) = task.next_timer()
        && fires_at <= cluster_time
    {
        found = fire_task_timer(tables, id, task, fires_at, cluster_time)?;
    }
    Ok(found)
}

/// Fires the next timer of a task.
fn fire_task_timer(
    tables: &mut Tables,
    id: TaskId,
    task: &Task,
    fires_at: ClusterTime,
    cluster_time: ClusterTime,
) -> Result<Option<Task>, FatalError> {
    let mut after = task.clone();
    match task.state {
        State::Reserved { since, lease_ms, holder, grace_ns, .. } => {
            let due = ClusterTime(fires_at.0.saturating_sub(grace_ns));
            let (deadline, grace_ns) = lease_end(tables, due, lease_ms)?;
            if deadline <= cluster_time {
                return fail_attempt(
                    tables,
                    id,
                    task,
                    deadline,
                    AttemptEnd::TimedOut,
                    &Bytes::new(),
                )
                .map(Some);
            }
            after.state = State::Reserved { since, deadline, lease_ms, holder, grace_ns };
        }
        State::Ready | State::Delayed { .. } if task.expires == Some(fires_at) => {
            after.state = expired_state(tables, task, fires_at)?;
        }
        State::Delayed { .. } => after.state = State::Ready,
        State::Completed { .. } | State::Expired { .. } => {
            store::forget(tables, id, task, ForgetReason::Old, cluster_time)?;
            return Ok(None);
        }
        State::Ready | State::Buried { .. } => panic!("a task in this state has no such timer"),
    }
    store::replace(tables, id, task, after).map(Some)
}

/// The end of a lease whose deadline was `due`, with the start of the current term taken into account, and how many
/// nanoseconds of it are a grace period.
fn lease_end(
    tables: &mut Tables,
    due: ClusterTime,
    lease_ms: u64,
) -> Result<(ClusterTime, u64), FatalError> {
    let term_start = ClusterTime(counters::counter(tables, TERM_START)?);
    let grace_start = tables.without_counting(|tables| counters::find(tables, GRACE_START))?;
    let length = Duration::from_millis(lease_ms);
    let due = due.max(add_ms(term_start, lease_ms.min(TERM_GRACE_MS)));
    let end = grace_start.map_or(due, |start| lease::end(due, length, ClusterTime(start)));
    Ok((end, end.0 - due.0))
}

/// Ends the current attempt as failed at `at`. The task is retried, or becomes a dead letter.
pub(super) fn fail_attempt(
    tables: &mut Tables,
    id: TaskId,
    task: &Task,
    at: ClusterTime,
    how: AttemptEnd,
    error: &Bytes,
) -> Result<Task, FatalError> {
    assert!(how.is_failure(), "this end must count as a failure");
    end_attempt(tables, id, task, at, how, error)?;
    let mut after = task.clone();
    after.failures = after.failures.saturating_add(1);
    after.timeouts = after.timeouts.saturating_add(u32::from(how == AttemptEnd::TimedOut));
    if after.retry.is_exhausted(after.failures) {
        after.buries = after.buries.saturating_add(1);
        // `store::replace` sets the position.
        after.state = State::Buried { position: 0 };
    } else {
        after.delay_ms = after.retry.next_delay_ms(id, after.failures);
        after.state = delayed_state(tables, &after, at)?;
    }
    store::replace(tables, id, task, after)
}

/// Records how the current delivery of a task ended.
pub(super) fn end_attempt(
    tables: &mut Tables,
    id: TaskId,
    task: &Task,
    at: ClusterTime,
    outcome: AttemptEnd,
    error: &Bytes,
) -> Result<(), FatalError> {
    let State::Reserved { since, .. } = task.state else {
        panic!("only a reserved task has a current attempt");
    };
    let delivery = task.deliveries;
    let error = error.clone();
    attempts::add(tables, id, task, &Attempt { delivery, since, ended: at, outcome, error })
}

/// The state of a task whose delay starts at `at`.
pub(super) fn delayed_state(
    view: &impl ReadTables,
    task: &Task,
    at: ClusterTime,
) -> Result<State, FatalError> {
    if task.expires.is_some_and(|expires| expires <= at) {
        return expired_state(view, task, at);
    }
    let until = add_ms(at, task.delay_ms);
    Ok(if until > at { State::Delayed { until } } else { State::Ready })
}

fn expired_state(
    view: &impl ReadTables,
    task: &Task,
    at: ClusterTime,
) -> Result<State, FatalError> {
    let settings = store::queues::settings(view, &task.queue)?;
    Ok(State::Expired { at, delete_at: add_ms(at, settings.retention_ms) })
}
