//! The commands of a lease's owner: complete, fail, extend, release and bury. And delete, which does not always need a
//! lease.

use bytes::Bytes;
use kernel::{ClusterTime, FatalError, Tables};

use super::time::{self, end_attempt, task_at};
use crate::{
    attempt::AttemptEnd,
    backup,
    failure::Failure,
    response::Response,
    store::{self, ForgetReason, queues, tasks},
    task::{LeaseOwner, State, Task, TaskId, add_ms},
};

/// Completes the task.
pub(super) fn complete(
    id: TaskId,
    claim: LeaseOwner,
    result: &Bytes,
    cluster_time: ClusterTime,
    tables: &mut Tables,
) -> Result<Response, FatalError> {
    let task = match require_lease(tables, id, claim, cluster_time)? {
        Ok(task) => task,
        Err(failure) => return Ok(Response::Failed(failure)),
    };
    let retention_ms = queues::settings(tables, &task.queue)?.retention_ms;
    let state =
        State::Completed { at: cluster_time, delete_at: add_ms(cluster_time, retention_ms) };
    if retention_ms == 0 {
        store::forget(tables, id, &task, ForgetReason::Completed, cluster_time)?;
    } else {
        store::replace(tables, id, &task, Task { state, ..task.clone() })?;
        tasks::set_result(tables, id, result);
    }
    Ok(Response::NewState(state))
}

/// Ends the delivery as a failed attempt.
pub(super) fn fail(
    id: TaskId,
    claim: LeaseOwner,
    error: &Bytes,
    cluster_time: ClusterTime,
    tables: &mut Tables,
) -> Result<Response, FatalError> {
    match require_lease(tables, id, claim, cluster_time)? {
        Ok(task) => {
            let after =
                time::fail_attempt(tables, id, &task, cluster_time, AttemptEnd::Failed, error)?;
            Ok(Response::NewState(after.state))
        }
        Err(failure) => Ok(Response::Failed(failure)),
    }
}

/// Extends the lease.
pub(super) fn extend(
    id: TaskId,
    claim: LeaseOwner,
    requested_ms: Option<u64>,
    cluster_time: ClusterTime,
    tables: &mut Tables,
) -> Result<Response, FatalError> {
    let task = match require_lease(tables, id, claim, cluster_time)? {
        Ok(task) => task,
        Err(failure) => return Ok(Response::Failed(failure)),
    };
    let State::Reserved { since, lease_ms, holder, .. } = task.state else {
        panic!("a leased task must be reserved");
    };
    let lease_ms = requested_ms.unwrap_or(lease_ms).max(1);
    let deadline = add_ms(cluster_time, lease_ms);
    let state = State::Reserved { since, deadline, lease_ms, holder, grace_ns: 0 };
    store::replace(tables, id, &task, Task { state, ..task.clone() })?;
    Ok(Response::NewState(state))
}

/// Releases the task.
pub(super) fn release(
    id: TaskId,
    claim: LeaseOwner,
    priority: Option<u32>,
    delay_ms: u64,
    cluster_time: ClusterTime,
    tables: &mut Tables,
) -> Result<Response, FatalError> {
    let task = match require_lease(tables, id, claim, cluster_time)? {
        Ok(task) => task,
        Err(failure) => return Ok(Response::Failed(failure)),
    };
    end_attempt(tables, id, &task, cluster_time, AttemptEnd::Released, &Bytes::new())?;
    let mut after = task.clone();
    after.releases = after.releases.saturating_add(1);
    after.priority = priority.unwrap_or(task.priority);
    after.delay_ms = delay_ms;
    after.state = time::delayed_state(tables, &after, cluster_time)?;
    let after = store::replace(tables, id, &task, after)?;
    Ok(Response::NewState(after.state))
}

/// Buries the task.
pub(super) fn bury(
    id: TaskId,
    claim: LeaseOwner,
    priority: Option<u32>,
    error: &Bytes,
    cluster_time: ClusterTime,
    tables: &mut Tables,
) -> Result<Response, FatalError> {
    let task = match require_lease(tables, id, claim, cluster_time)? {
        Ok(task) => task,
        Err(failure) => return Ok(Response::Failed(failure)),
    };
    end_attempt(tables, id, &task, cluster_time, AttemptEnd::Buried, error)?;
    let mut after = task.clone();
    after.buries = after.buries.saturating_add(1);
    after.priority = priority.unwrap_or(task.priority);
    after.state = State::Buried { position: 0 };
    let after = store::replace(tables, id, &task, after)?;
    Ok(Response::NewState(after.state))
}

/// Deletes a task.
pub(super) fn delete(
    id: TaskId,
    claim: Option<LeaseOwner>,
    cluster_time: ClusterTime,
    tables: &mut Tables,
) -> Result<Response, FatalError> {
    let Some(task) = task_at(tables, id, cluster_time)? else {
        return Ok(Response::Failed(Failure::NotFound));
    };
    let failure = match claim.map(|claim| backup::without_offset(tables, claim)).transpose()? {
        None => task.state.is_reserved().then_some(Failure::Reserved),
        Some(LeaseOwner::Connection(_)) if task.state.is_final() => Some(Failure::NotFound),
        Some(claim @ LeaseOwner::Token(_)) => {
            (!task.is_leased_to(claim)).then_some(Failure::NotLeaseOwner)
        }
        // As in beanstalkd, a connection can delete its own tasks and those that are not reserved.
        Some(claim) => (task.state.is_reserved() && !task.is_leased_to(claim))
            .then_some(Failure::NotLeaseOwner),
    };
    if let Some(failure) = failure {
        return Ok(Response::Failed(failure));
    }
    store::forget(tables, id, &task, ForgetReason::Deleted, cluster_time)?;
    Ok(Response::Done)
}

/// The task at `cluster_time`, or an error if the caller has no lease on it then.
fn require_lease(
    tables: &mut Tables,
    id: TaskId,
    claim: LeaseOwner,
    cluster_time: ClusterTime,
) -> Result<Result<Task, Failure>, FatalError> {
    let claim = backup::without_offset(tables, claim)?;
    Ok(match task_at(tables, id, cluster_time)? {
        None => Err(Failure::NotFound),
        Some(task) if task.is_leased_to(claim) => Ok(task),
        Some(_) => Err(Failure::NotLeaseOwner),
    })
}
