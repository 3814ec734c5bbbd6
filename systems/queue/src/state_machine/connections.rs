//! Releases the tasks of closed connections.

use core::ops::Range;

use bytes::Bytes;
use kernel::{ClusterTime, FatalError, Incarnation, NodeId, Tables};

use super::time::{self, task_at};
use crate::{
    TASKS_PER_ENTRY_MAX,
    attempt::AttemptEnd,
    response::Response,
    store::{
        held_tasks,
        timers::{self, TimerEvent, TimerKind},
    },
    task::{ConnectionId, State},
};

/// Releases the tasks of a closed connection.
pub(super) fn release_connection(
    holder: ConnectionId,
    cluster_time: ClusterTime,
    tables: &mut Tables,
) -> Result<Response, FatalError> {
    release_all(&held_tasks::single_connection(holder), cluster_time, tables)
}

/// Releases the tasks of all connections of a node's earlier incarnations.
pub(super) fn release_earlier_incarnations(
    node: NodeId,
    incarnation: Incarnation,
    cluster_time: ClusterTime,
    tables: &mut Tables,
) -> Result<Response, FatalError> {
    release_all(&held_tasks::earlier_incarnations(node, incarnation), cluster_time, tables)
}

fn release_all(
    connections: &Range<ConnectionId>,
    cluster_time: ClusterTime,
    tables: &mut Tables,
) -> Result<Response, FatalError> {
    let (count, more) =
        release_some(connections, cluster_time, TASKS_PER_ENTRY_MAX as usize, tables)?;
    let count = u32::try_from(count).expect("the number is at most TASKS_PER_ENTRY_MAX");
    Ok(Response::Count { count, more })
}

/// Releases up to `limit` tasks of these connections, and schedules the rest for the next tick. Returns how many were
/// released, and whether there are more.
pub(super) fn release_some(
    connections: &Range<ConnectionId>,
    cluster_time: ClusterTime,
    limit: usize,
    tables: &mut Tables,
) -> Result<(usize, bool), FatalError> {
    let tasks = held_tasks::find(tables, connections, limit + 1)?;
    let more = tasks.len() > limit;
    let mut count = 0;
    for id in tasks.into_iter().take(limit) {
        let task = task_at(tables, id, cluster_time)?;
        // The lease may have expired already.
        if let Some(task) = task
            && matches!(task.state, State::Reserved { holder: Some(holder), .. } if connections.contains(&holder))
        {
            time::fail_attempt(tables, id, &task, cluster_time, AttemptEnd::Lost, &Bytes::new())?;
            count += 1;
        }
    }
    if more {
        timers::add(
            tables,
            TimerKind::LikelyToFire,
            cluster_time,
            &TimerEvent::ReleaseConnections(connections.clone()),
        )?;
    }
    Ok((count, more))
}
