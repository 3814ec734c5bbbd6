//! Kick and purge: commands about tasks that wait.

use bytes::Bytes;
use kernel::{ClusterTime, FatalError, Tables};

use super::time::task_at;
use crate::{
    TASKS_PER_ENTRY_MAX,
    command::KickSource,
    failure::Failure,
    response::Response,
    store::{self, ForgetReason, waiting},
    task::{State, Task, TaskId},
};

/// Makes dead letters or delayed tasks of a queue ready.
pub(super) fn kick(
    queue: &Bytes,
    source: KickSource,
    count: u32,
    cluster_time: ClusterTime,
    tables: &mut Tables,
) -> Result<Response, FatalError> {
    let limit = count.min(TASKS_PER_ENTRY_MAX) as usize;
    let buried = match source {
        KickSource::Any | KickSource::Buried => {
            waiting::buried_from(tables, queue, 0, limit.max(1))?
        }
        KickSource::Delayed => alloc::vec![],
    };
    let takes_buried = !buried.is_empty() || source == KickSource::Buried;
    let mut kicked = 0;
    if takes_buried {
        for (place, id) in buried.into_iter().take(limit) {
            let task =
                task_at(tables, id, cluster_time)?.expect("the task of a dead letter must exist");
            make_ready(tables, id, &task)?;
            waiting::set_first_buried(tables, queue, place + 1)?;
            kicked += 1;
        }
        return Ok(Response::Kicked { source: KickSource::Buried, count: kicked });
    }
    for id in waiting::first_delayed(tables, queue, limit)? {
        let task = task_at(tables, id, cluster_time)?;
        if let Some(task) = task.filter(|task| matches!(task.state, State::Delayed { .. })) {
            make_ready(tables, id, &task)?;
            kicked += 1;
        }
    }
    Ok(Response::Kicked { source: KickSource::Delayed, count: kicked })
}

/// Makes a dead letter or a delayed task ready.
pub(super) fn kick_one(
    id: TaskId,
    cluster_time: ClusterTime,
    tables: &mut Tables,
) -> Result<Response, FatalError> {
    let Some(task) = task_at(tables, id, cluster_time)? else {
        return Ok(Response::Failed(Failure::NotFound));
    };
    if !matches!(task.state, State::Buried { .. } | State::Delayed { .. }) {
        return Ok(Response::Failed(Failure::WrongState));
    }
    make_ready(tables, id, &task)?;
    Ok(Response::NewState(State::Ready))
}

fn make_ready(tables: &mut Tables, id: TaskId, task: &Task) -> Result<(), FatalError> {
    let mut after = task.clone();
    after.kicks = after.kicks.saturating_add(1);
    if matches!(task.state, State::Buried { .. }) {
        // A dead letter that is kicked is retried as if it were new.
        after.failures = 0;
        after.expires = None;
    }
    after.state = State::Ready;
    store::replace(tables, id, task, after).map(drop)
}

/// Deletes the oldest dead letters of a queue.
pub(super) fn purge(
    queue: &Bytes,
    count: u32,
    cluster_time: ClusterTime,
    tables: &mut Tables,
) -> Result<Response, FatalError> {
    let limit = count.min(TASKS_PER_ENTRY_MAX) as usize;
    let buried = waiting::buried_from(tables, queue, 0, limit + 1)?;
    let more = buried.len() > limit;
    let mut deleted = 0;
    for (place, id) in buried.into_iter().take(limit) {
        let task =
            task_at(tables, id, cluster_time)?.expect("the task of a dead letter must exist");
        store::forget(tables, id, &task, ForgetReason::Deleted, cluster_time)?;
        waiting::set_first_buried(tables, queue, place + 1)?;
        deleted += 1;
    }
    Ok(Response::Count { count: deleted, more })
}
