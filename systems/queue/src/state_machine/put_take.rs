//! Puts and takes tasks.

use alloc::{collections::BTreeSet, vec::Vec};

use bytes::Bytes;
use kernel::{ClusterTime, Entry, FatalError, Tables};

use super::time::{self, task_at};
use crate::{
    TAKE_BYTES_MAX, TASKS_PER_ENTRY_MAX, backup,
    command::{Put, Schedule, Take},
    failure::Failure,
    response::{Delivery, Response},
    store::{
        self, ReadTables,
        counters::{self, LAST_TASK},
        queues,
        ready::ReadyQueue,
        tasks,
    },
    task::{ConnectionId, State, Task, TaskId, add_ms},
};

const NS_PER_MS: u64 = 1_000_000;

/// When the deduplication key of an expired task or a dead letter can be used again: once that task has been deleted,
/// or at once.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum KeyReuse {
    OnceForgotten,
    OnceFailed,
}

/// Puts a task. The wall-clock time of the entry is stored only for display.
pub(super) fn put(
    put: &Put,
    key_reuse: KeyReuse,
    entry: &Entry,
    tables: &mut Tables,
) -> Result<Response, FatalError> {
    let cluster_time = entry.cluster_time();
    let created_wall_ms = entry.head().wall_ms;
    if let Some(key) = &put.attributes.key
        && let Some(task) = tasks::find_by_key(tables, &put.queue, key)?
        // Fire the existing task's due timers first, because they may delete it and free the key.
        && let Some(existing) = task_at(tables, task, cluster_time)?
        && (key_reuse == KeyReuse::OnceForgotten || !existing.state.has_failed())
    {
        return Ok(Response::Put { task, is_duplicate: true });
    }
    let settings = queues::settings(tables, &put.queue)?;
    if settings.length_max > 0
        && queues::load(tables, &put.queue)?.counts.length() >= settings.length_max
    {
        return Ok(Response::Failed(Failure::QueueFull));
    }
    let delay_ms = match put.schedule {
        Schedule::AtOnce => 0,
        Schedule::AfterMs(wait_ms) => wait_ms,
        Schedule::At(at) => at.0.saturating_sub(cluster_time.0).div_ceil(NS_PER_MS),
    };
    let mut task = Task {
        queue: put.queue.clone(),
        attributes: put.attributes.clone(),
        priority: put.priority,
        created: cluster_time,
        created_wall_ms,
        delay_ms,
        lease_ms: put.lease_ms.unwrap_or(settings.lease_ms).max(1),
        retry: put.retry.unwrap_or(settings.retry),
        expires: put.ttl_ms.map(|live_ms| add_ms(cluster_time, live_ms.max(1))),
        deliveries: 0,
        failures: 0,
        timeouts: 0,
        releases: 0,
        buries: 0,
        kicks: 0,
        state: State::Ready,
    };
    task.state = time::delayed_state(tables, &task, cluster_time)?;
    let id = TaskId(counters::counter(tables, LAST_TASK)? + 1);
    counters::set_counter(tables, LAST_TASK, id.0)?;
    store::insert(tables, id, task, &put.payload)?;
    Ok(Response::Put { task: id, is_duplicate: false })
}

/// Delivers ready tasks.
pub(super) fn take(
    take: &Take,
    cluster_time: ClusterTime,
    tables: &mut Tables,
) -> Result<Response, FatalError> {
    let queues = ready_queues(tables, cluster_time, &take.queues, &take.kinds)?;
    let next_tasks = queues.iter().map(|queue| queue.first(tables));
    let mut next_tasks = next_tasks.collect::<Result<Vec<_>, FatalError>>()?;
    let count_max = take.count.min(TASKS_PER_ENTRY_MAX);
    let mut deliveries: Vec<Delivery> = Vec::new();
    let mut bytes = 0;
    // Some ready tasks may have expired since the last tick. A bounded number of them are skipped.
    for _ in 0..count_max.saturating_mul(2) {
        let ready =
            (0_usize..).zip(&next_tasks).filter_map(|(index, first)| Some(((*first)?, index)));
        let Some(((_, id), index)) = ready.min() else {
            break;
        };
        if let Some(task) = task_at(tables, id, cluster_time)?
            && task.state == State::Ready
        {
            let payload = tasks::payload(tables, id)?;
            bytes += payload.len();
            if !deliveries.is_empty() && bytes > TAKE_BYTES_MAX {
                break;
            }
            deliveries.push(reserve(
                tables,
                id,
                &task,
                payload,
                take.lease_ms,
                take.holder,
                cluster_time,
            )?);
        }
        if deliveries.len() == count_max as usize {
            break;
        }
        next_tasks[index] = queues[index].first(tables)?;
    }
    Ok(Response::Delivered { cluster_time, tasks: deliveries })
}

/// The ready queues from which a take with these queues and types draws at `cluster_time`, without duplicates.
pub(crate) fn ready_queues(
    view: &impl ReadTables,
    cluster_time: ClusterTime,
    names: &[Bytes],
    kinds: &[Bytes],
) -> Result<Vec<ReadyQueue>, FatalError> {
    let names: BTreeSet<_> = names.iter().collect();
    let kinds: BTreeSet<_> = kinds.iter().collect();
    let mut ready_queues = Vec::new();
    for name in names {
        let is_available = queues::find(view, name)?
            .is_some_and(|queue| queue.counts.ready > 0 && !queue.is_paused(cluster_time));
        if is_available && kinds.is_empty() {
            ready_queues.push(ReadyQueue::of_queue(name));
        } else if is_available {
            ready_queues.extend(kinds.iter().map(|kind| ReadyQueue::of_type(name, kind)));
        }
    }
    Ok(ready_queues)
}

/// Delivers a single task that is ready, delayed or buried.
pub(super) fn take_one(
    id: TaskId,
    lease_ms: Option<u64>,
    holder: Option<ConnectionId>,
    cluster_time: ClusterTime,
    tables: &mut Tables,
) -> Result<Response, FatalError> {
    let Some(task) = task_at(tables, id, cluster_time)? else {
        return Ok(Response::Failed(Failure::NotFound));
    };
    match task.state {
        State::Ready | State::Delayed { .. } | State::Buried { .. } => {}
        State::Reserved { .. } => return Ok(Response::Failed(Failure::Reserved)),
        State::Completed { .. } | State::Expired { .. } => {
            return Ok(Response::Failed(Failure::WrongState));
        }
    }
    let payload = tasks::payload(tables, id)?;
    let delivery = reserve(tables, id, &task, payload, lease_ms, holder, cluster_time)?;
    Ok(Response::Delivered { cluster_time, tasks: alloc::vec![delivery] })
}

fn reserve(
    tables: &mut Tables,
    id: TaskId,
    task: &Task,
    payload: Bytes,
    lease_ms: Option<u64>,
    holder: Option<ConnectionId>,
    cluster_time: ClusterTime,
) -> Result<Delivery, FatalError> {
    assert!(!task.state.is_reserved(), "a reserved task may not be delivered");
    let lease_ms = lease_ms.unwrap_or(task.lease_ms).max(1);
    let deadline = add_ms(cluster_time, lease_ms);
    let mut after = task.clone();
    after.deliveries += 1;
    after.state = State::Reserved { since: cluster_time, deadline, lease_ms, holder, grace_ns: 0 };
    let after = store::replace(tables, id, task, after)?;
    Ok(Delivery {
        task: id,
        token: after.deliveries + backup::token_offset(tables)?,
        deadline,
        queue: after.queue,
        kind: after.attributes.kind,
        priority: after.priority,
        failures: after.failures,
        payload,
    })
}
