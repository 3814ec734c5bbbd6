//! Writes a task and its rows in all indexes. These rows depend only on the state of the task.

use bytes::Bytes;
use kernel::{ClusterTime, FatalError, Tables};

use super::{
    attempts,
    held_tasks::{HELD, held_key},
    queues::{self, Queue},
    ready,
    tasks::{self, KEYS, PAYLOADS, RESULTS, TASKS},
    timers::{self, TimerEvent, TimerKind},
    waiting::{self, BURIED, buried_key},
};
use crate::{
    URGENT_BELOW,
    settings::Counts,
    task::{State, Task, TaskId, add_ms},
};

/// How long a queue must be empty before its row is deleted, in milliseconds.
const IDLE_QUEUE_MS: u64 = 600_000;

/// Inserts a new task with its payload.
pub(crate) fn insert(
    tables: &mut Tables,
    id: TaskId,
    mut task: Task,
    payload: &[u8],
) -> Result<Task, FatalError> {
    let mut queue = queues::load(tables, &task.queue)?;
    queue.counts.puts += 1;
    add_to_indexes(tables, id, &mut task, &mut queue)?;
    queues::save(tables, &task.queue, &queue)?;
    tables.insert(TASKS, &id.to_key(), &tasks::encode(&task));
    if !payload.is_empty() {
        tables.insert(PAYLOADS, &id.to_key(), payload);
    }
    if let Some(key) = &task.attributes.key {
        tables.put(KEYS, &tasks::key_row(&task.queue, key), &id.to_key())?;
    }
    Ok(task)
}

/// Replaces the state `before` of a task with `after`. Returns the stored state, in which a dead letter has its
/// position.
pub(crate) fn replace(
    tables: &mut Tables,
    id: TaskId,
    before: &Task,
    mut after: Task,
) -> Result<Task, FatalError> {
    assert_eq!(before.queue, after.queue, "the queue of a task may not change");
    assert_eq!(before.attributes, after.attributes, "the attributes of a task may not change");
    let mut queue = queues::load(tables, &after.queue)?;
    remove_from_indexes(tables, id, before, &mut queue)?;
    add_to_indexes(tables, id, &mut after, &mut queue)?;
    count_events(before, &after, &mut queue.counts);
    queues::save(tables, &after.queue, &queue)?;
    tables.put(TASKS, &id.to_key(), &tasks::encode(&after))?;
    Ok(after)
}

/// Why a task is deleted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ForgetReason {
    /// It was completed, and its queue has no retention.
    Completed,
    /// A client deleted it.
    Deleted,
    /// Its retention has ended.
    Old,
}

/// Deletes a task and all its rows.
pub(crate) fn forget(
    tables: &mut Tables,
    id: TaskId,
    task: &Task,
    reason: ForgetReason,
    cluster_time: ClusterTime,
) -> Result<(), FatalError> {
    let mut queue = queues::load(tables, &task.queue)?;
    remove_from_indexes(tables, id, task, &mut queue)?;
    match reason {
        ForgetReason::Completed => queue.counts.completions += 1,
        ForgetReason::Deleted => queue.counts.deletions += 1,
        ForgetReason::Old => {}
    }
    schedule_idle_check(tables, &task.queue, &mut queue, cluster_time)?;
    queues::save(tables, &task.queue, &queue)?;
    attempts::forget(tables, id, task)?;
    if let Some(key) = &task.attributes.key
        && tasks::find_by_key(tables, &task.queue, key)? == Some(id)
    {
        tables.delete(KEYS, &tasks::key_row(&task.queue, key))?;
    }
    if task.state.is_final() {
        tables.delete(RESULTS, &id.to_key())?;
    }
    tables.delete(PAYLOADS, &id.to_key())?;
    let existed = tables.delete(TASKS, &id.to_key())?;
    assert!(existed, "a deleted task must exist");
    Ok(())
}

impl Task {
    /// The next timer of a task in this state.
    pub(crate) fn next_timer(&self) -> Option<(TimerKind, ClusterTime)> {
        let or_expiry = |time: ClusterTime| self.expires.map_or(time, |expires| time.min(expires));
        match self.state {
            State::Ready => self.expires.map(|expires| (TimerKind::LikelyCancelled, expires)),
            State::Delayed { until } => Some((TimerKind::LikelyToFire, or_expiry(until))),
            State::Reserved { deadline, .. } => Some((TimerKind::LikelyCancelled, deadline)),
            State::Buried { .. } => None,
            State::Completed { delete_at, .. } | State::Expired { delete_at, .. } => {
                Some((TimerKind::LikelyToFire, delete_at))
            }
        }
    }
}

fn add_to_indexes(
    tables: &mut Tables,
    id: TaskId,
    task: &mut Task,
    queue: &mut Queue,
) -> Result<(), FatalError> {
    if let State::Buried { position } = &mut task.state {
        *position = queue.next_buried_position;
        queue.next_buried_position += 1;
        tables.insert(BURIED, &buried_key(&task.queue, *position), &id.to_key());
    }
    match task.state {
        State::Ready => ready::add(tables, id, task)?,
        State::Delayed { until } => waiting::add_delayed(tables, &task.queue, id, until)?,
        State::Reserved { holder: Some(holder), .. } => {
            tables.insert(HELD, &held_key(holder, id), &[]);
        }
        _ => {}
    }
    if let Some((kind, fires_at)) = task.next_timer() {
        timers::add(tables, kind, fires_at, &TimerEvent::Task(id))?;
    }
    update_counts(task, queue, |count| *count += 1);
    Ok(())
}

fn remove_from_indexes(
    tables: &mut Tables,
    id: TaskId,
    task: &Task,
    queue: &mut Queue,
) -> Result<(), FatalError> {
    match task.state {
        State::Ready => ready::remove(tables, id, task)?,
        State::Delayed { until } => waiting::remove_delayed(tables, &task.queue, id, until)?,
        State::Reserved { holder: Some(holder), .. } => {
            waiting::remove(tables, HELD, &held_key(holder, id))?;
        }
        State::Buried { position } => {
            waiting::remove(tables, BURIED, &buried_key(&task.queue, position))?;
        }
        _ => {}
    }
    if let Some((kind, fires_at)) = task.next_timer() {
        timers::remove(tables, kind, fires_at, &TimerEvent::Task(id))?;
    }
    update_counts(task, queue, |count| *count -= 1);
    Ok(())
}

/// Adds to the totals what has happened between two states of a task.
fn count_events(before: &Task, after: &Task, counts: &mut Counts) {
    counts.deliveries += after.deliveries - before.deliveries;
    counts.failures += u64::from(after.failures > before.failures);
    counts.timeouts += u64::from(after.timeouts - before.timeouts);
    match after.state {
        State::Completed { .. } => counts.completions += 1,
        State::Expired { .. } => counts.expirations += 1,
        _ => {}
    }
}

/// Applies `change` to each counter that includes the task in its current state.
fn update_counts(task: &Task, queue: &mut Queue, change: impl Fn(&mut u64)) {
    let counts = &mut queue.counts;
    match task.state {
        State::Ready => {
            change(&mut counts.ready);
            if task.priority < URGENT_BELOW {
                change(&mut counts.urgent);
            }
        }
        State::Delayed { .. } => change(&mut counts.delayed),
        State::Reserved { .. } => change(&mut counts.reserved),
        State::Buried { .. } => change(&mut counts.buried),
        State::Completed { .. } => change(&mut counts.completed),
        State::Expired { .. } => change(&mut counts.expired),
    }
}

/// If a queue is empty, sets a timer to check later whether it can be deleted.
pub(crate) fn schedule_idle_check(
    tables: &mut Tables,
    name: &Bytes,
    queue: &mut Queue,
    cluster_time: ClusterTime,
) -> Result<(), FatalError> {
    if queue.counts.total() == 0 && queue.idle_check_at.is_none() {
        let fires_at = add_ms(cluster_time, IDLE_QUEUE_MS);
        timers::add(
            tables,
            TimerKind::LikelyToFire,
            fires_at,
            &TimerEvent::IdleCheck(name.clone()),
        )?;
        queue.idle_check_at = Some(fires_at);
    }
    Ok(())
}

/// Deletes the row of a queue that is empty, not paused, and has no settings of its own. Its totals are kept.
pub(crate) fn remove_if_idle(
    tables: &mut Tables,
    name: &[u8],
    cluster_time: ClusterTime,
) -> Result<(), FatalError> {
    let Some(mut queue) = queues::find(tables, name)? else {
        return Ok(());
    };
    queue.idle_check_at = None;
    let is_in_use = queue.counts.total() > 0
        || queue.is_paused(cluster_time)
        || queues::own_settings(tables, name)?.is_some();
    if is_in_use {
        return queues::save(tables, name, &queue);
    }
    let mut deleted = queues::load(tables, queues::DELETED_QUEUES)?;
    deleted.counts.add(&queue.counts.without_current());
    queues::save(tables, queues::DELETED_QUEUES, &deleted)?;
    tables.delete(queues::QUEUES, name).map(drop)
}
