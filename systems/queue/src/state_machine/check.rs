//! The invariants of the queues.
//!
//! 1. Each task has exactly the rows that its state requires.
//! 2. The numbers of a queue agree with its tasks, and so do the ready tasks of each type.
//! 3. Each task has the timer that its state requires, or none. Each pause and each empty queue has a timer.
//! 4. No timer fires before the lower bound of its kind.
//! 5. A deduplication key refers to the latest task that has it. Each payload, result and attempt belongs to a task.
//! 6. The position of a dead letter is within the range that its queue has stored.
//! 7. No task has a higher id than the last one.

use alloc::{collections::BTreeMap, vec::Vec};

use bytes::Bytes;
use kernel::{ClusterTime, FatalError, ReadView, TableId};

use crate::{
    settings::Counts,
    store::{
        self, ReadTables,
        attempts::ATTEMPTS,
        counters::{self, LAST_TASK},
        each_row,
        held_tasks::{HELD, held_key},
        last_task, name_key,
        queues::{self, DELETED_QUEUES, QUEUES, Queue},
        ready::{self, READY, TYPED},
        tasks::{self, KEYS, PAYLOADS, RESULTS, TASKS},
        timers::{self, TIMERS, TimerEvent, TimerKind},
        waiting::{BURIED, DELAYED, buried_key, delayed_key},
    },
    task::{State, Task, TaskId},
};

/// One in this many checks is a full check.
const FULL_CHECK_INTERVAL: u64 = 16;

type Tasks = BTreeMap<TaskId, Task>;

/// Expected rows, in any order.
type Rows = Vec<Vec<u8>>;

pub(super) fn check(view: &ReadView) -> Result<(), FatalError> {
    if view.meta().applied.index.0.is_multiple_of(FULL_CHECK_INTERVAL) {
        check_all(view)
    } else {
        Ok(())
    }
}

/// Checks all invariants for everything.
pub(super) fn check_all(view: &ReadView) -> Result<(), FatalError> {
    let mut tasks = Tasks::new();
    each_row(view, TASKS, &[], None, |key, row| {
        tasks.insert(last_task(&key)?, tasks::decode(row)?);
        Ok(())
    })?;
    let mut queues = BTreeMap::new();
    each_row(view, QUEUES, &[], None, |name, row| {
        queues.insert(name, queues::decode(row)?);
        Ok(())
    })?;
    let last = counters::counter(view, LAST_TASK)?;
    assert!(tasks.keys().all(|id| id.0 <= last), "no task may have a higher id than the last one");
    check_state_rows(view, &tasks)?;
    check_ready(view, &tasks)?;
    check_counts(&tasks, &queues);
    check_timers(view, &tasks, &queues)?;
    check_dependent_rows(view, &tasks)
}

/// Checks invariant 1 for tasks that are not ready.
fn check_state_rows(view: &ReadView, tasks: &Tasks) -> Result<(), FatalError> {
    let mut delayed = Rows::new();
    let mut buried = Rows::new();
    let mut held = Rows::new();
    for (id, task) in tasks {
        match task.state {
            State::Delayed { until } => delayed.push(delayed_key(&task.queue, until, *id)),
            State::Buried { position } => buried.push(buried_key(&task.queue, position)),
            State::Reserved { holder: Some(holder), .. } => held.push(held_key(holder, *id)),
            _ => {}
        }
        assert!(
            task.deliveries > 0 || !task.state.is_reserved(),
            "a reserved task must have been delivered"
        );
    }
    check_keys(view, DELAYED, delayed, "the rows of delayed tasks must agree with the tasks")?;
    check_keys(view, BURIED, buried, "the rows of dead letters must agree with the tasks")?;
    check_keys(view, HELD, held, "the rows of leased tasks must agree with the tasks")
}

/// Checks invariants 1 and 2 for ready tasks.
fn check_ready(view: &ReadView, tasks: &Tasks) -> Result<(), FatalError> {
    for (table, is_typed) in [(READY, false), (TYPED, true)] {
        let mut expected = Vec::new();
        for (id, task) in tasks {
            if task.state == State::Ready && !(is_typed && task.attributes.kind.is_empty()) {
                let mut source = name_key(&task.queue);
                if is_typed {
                    source.extend(name_key(&task.attributes.kind));
                }
                expected.push((source, task.priority, *id));
            }
        }
        let mut found = Vec::new();
        each_row(view, table, &[], None, |key, row| {
            let (priority, block) = ready::decode_key(&key)?;
            let before = found.len();
            let source = &key[..key.len() - 12];
            found.extend(ready::tasks_of(block, &row)?.map(|id| (source.to_vec(), priority, id)));
            assert!(found.len() > before, "a row of ready tasks may not be empty");
            Ok(())
        })?;
        expected.sort();
        assert_eq!(found, expected, "the rows of ready tasks must agree with the tasks, in order");
    }
    Ok(())
}

/// Checks invariants 2 and 6.
fn check_counts(tasks: &Tasks, queues: &BTreeMap<Bytes, Queue>) {
    let mut current: BTreeMap<&Bytes, Counts> = BTreeMap::new();
    for task in tasks.values() {
        let counts = current.entry(&task.queue).or_default();
        match task.state {
            State::Ready => {
                counts.ready += 1;
                counts.urgent += u64::from(task.priority < crate::URGENT_BELOW);
            }
            State::Delayed { .. } => counts.delayed += 1,
            State::Reserved { .. } => counts.reserved += 1,
            State::Buried { position } => {
                counts.buried += 1;
                let queue = queues.get(&task.queue).expect("a queue with tasks must have a row");
                let positions = queue.first_buried_position..queue.next_buried_position;
                assert!(
                    positions.contains(&position),
                    "the position of a dead letter must be within the stored range"
                );
            }
            State::Completed { .. } => counts.completed += 1,
            State::Expired { .. } => counts.expired += 1,
        }
    }
    for (name, queue) in queues {
        let lifetime_counts = queue.counts.without_current();
        let mut expected = current.remove(name).unwrap_or_default();
        expected.add(&lifetime_counts);
        assert_eq!(expected, queue.counts, "the numbers of {name:?} must agree with its tasks");
    }
    assert!(current.is_empty(), "a queue with tasks must have a row");
}

/// Checks invariants 3 and 4.
fn check_timers(
    view: &ReadView,
    tasks: &Tasks,
    queues: &BTreeMap<Bytes, Queue>,
) -> Result<(), FatalError> {
    let mut expected: Vec<_> = tasks
        .iter()
        .filter_map(|(id, task)| {
            task.next_timer().map(|(kind, fires_at)| (kind, fires_at, TimerEvent::Task(*id)))
        })
        .collect();
    for (name, queue) in queues {
        let pause = queue.paused_until.filter(|until| until.0 < u64::MAX);
        expected.extend(pause.map(|fires_at| {
            (TimerKind::LikelyToFire, fires_at, TimerEvent::PauseEnds(name.clone()))
        }));
        let idle = queue.idle_check_at;
        expected.extend(idle.map(|fires_at| {
            (TimerKind::LikelyToFire, fires_at, TimerEvent::IdleCheck(name.clone()))
        }));
        let is_in_use = idle.is_some()
            || queue.paused_until.is_some()
            || queue.counts.total() > 0
            || queues::own_settings(view, name)?.is_some()
            || name == DELETED_QUEUES;
        assert!(is_in_use, "the empty queue {name:?} must have a timer");
    }
    let next_deadline = timers::next_deadline(view)?;
    each_row(view, TIMERS, &[], None, |key, _| {
        let timer = timers::decode(&key)?;
        if matches!(timer.2, TimerEvent::WallClockDelay(..)) {
            // Skip wall-clock timers: they may stay until they fire, whatever happens to their task.
            return Ok(());
        }
        // A time beyond the end of cluster time saturates. Such a timer never fires, so it needs no deadline.
        assert!(
            next_deadline.unwrap_or(ClusterTime(u64::MAX)) <= timer.1,
            "no timer may fire before the lower bound"
        );
        if !matches!(timer.2, TimerEvent::ReleaseConnections(_)) {
            let index = expected.iter().position(|other| *other == timer);
            expected.swap_remove(index.unwrap_or_else(|| panic!("an unexpected timer: {timer:?}")));
        }
        Ok(())
    })?;
    assert_eq!(expected, [], "each timer must exist");
    Ok(())
}

/// Checks invariant 5.
fn check_dependent_rows(view: &ReadView, tasks: &Tasks) -> Result<(), FatalError> {
    each_row(view, KEYS, &[], None, |key, row| {
        let owner =
            tasks.get(&last_task(&row)?).expect("the task of a deduplication key must exist");
        let own = owner.attributes.key.as_ref().map(|own| tasks::key_row(&owner.queue, own));
        assert_eq!(
            own.as_deref(),
            Some(&*key),
            "a deduplication key must refer to a task that has it"
        );
        Ok(())
    })?;
    for (id, task) in tasks {
        if let Some(key) = &task.attributes.key {
            let owner = tasks::find_by_key(view, &task.queue, key)?;
            let is_later = |owner: TaskId| owner > *id;
            assert!(
                owner == Some(*id) || owner.is_none_or(is_later),
                "a deduplication key must refer to the latest task that has it"
            );
        }
    }
    for (table, what) in [(PAYLOADS, "payload"), (RESULTS, "result")] {
        each_row(view, table, &[], None, |key, _| {
            assert!(tasks.contains_key(&last_task(&key)?), "the task of a {what} must exist");
            Ok(())
        })?;
    }
    each_row(view, ATTEMPTS, &[], None, |key, _| {
        let task = tasks.get(&last_task(&key[..8])?).expect("the task of an attempt must exist");
        assert!(
            store::last_number(&key)? <= task.deliveries,
            "an attempt may not be newer than the last delivery"
        );
        Ok(())
    })
}

fn check_keys(
    view: &impl ReadTables,
    table: TableId,
    mut expected: Rows,
    rule: &str,
) -> Result<(), FatalError> {
    expected.sort();
    let mut found = Rows::new();
    each_row(view, table, &[], None, |key, _| {
        found.push(key.to_vec());
        Ok(())
    })?;
    assert_eq!(found, expected, "{rule}");
    Ok(())
}

#[cfg(test)]
mod tests {
    use kernel::{Bytes, FormatVersion, Wire};
    use standalone::SingleReplica;

    use crate::{Command, Put, QueueMachine, Schedule, TaskAttributes};

    #[test]
    fn a_delay_that_never_ends_needs_no_deadline() {
        let mut replica = SingleReplica::<QueueMachine>::of_format(FormatVersion::LATEST);
        let put = Put {
            queue: Bytes::from("mail"),
            attributes: TaskAttributes::default(),
            payload: Bytes::new(),
            priority: 0,
            schedule: Schedule::AfterMs(u64::MAX),
            lease_ms: None,
            retry: None,
            ttl_ms: None,
        };
        replica.apply_command(&Command::Put(put).to_bytes()).unwrap();
        replica.wait_ms(86_400_000);
        replica.run_ticks();
        assert_eq!(replica.deadline(), None);
        replica.machine.check_all(&replica.read_view()).unwrap();
    }
}
