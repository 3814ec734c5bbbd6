//! Rules about deduplication keys: while a task with a key is open or was recently completed, its queue accepts no
//! other task with that key.

use alloc::{collections::BTreeMap, vec, vec::Vec};

use super::{
    operations::{QueueInput, QueueOutput, Task},
    rule::{Rule, RuleViolation},
    spans::TimedOperation,
    timeline::{QueueTimeline, TaskTimeline},
};
use crate::operation::OpEnd;

/// A put with a deduplication key, and the number of the task in its response.
struct KeyedPut<'a> {
    put: TimedOperation<'a>,
    task: &'a Task,
    number: u64,
    is_duplicate: bool,
}

/// The first violation of a rule about deduplication keys.
pub(super) fn find_violation(timeline: &QueueTimeline<'_>) -> Option<RuleViolation> {
    let mut keys: BTreeMap<(&[u8], &[u8]), Vec<KeyedPut<'_>>> = BTreeMap::new();
    let mut numbers = BTreeMap::new();
    for put in &timeline.operations {
        let (QueueInput::Put(task), OpEnd::Ok(_, QueueOutput::Accepted { number, is_duplicate })) =
            (&put.operation.input, &put.operation.end)
        else {
            continue;
        };
        let keyed = KeyedPut { put: *put, task, number: *number, is_duplicate: *is_duplicate };
        if !is_duplicate {
            numbers.insert(*number, (*put, task));
        }
        if let Some(key) = &task.key {
            keys.entry((&task.queue, key)).or_default().push(keyed);
        }
    }
    let check_key = |puts: &Vec<KeyedPut<'_>>| {
        find_wrong_duplicate(puts, &numbers).or_else(|| find_second_task(timeline, puts))
    };
    keys.values().find_map(check_key)
}

/// The response to a put names a task with another key.
fn find_wrong_duplicate(
    puts: &[KeyedPut<'_>],
    numbers: &BTreeMap<u64, (TimedOperation<'_>, &Task)>,
) -> Option<RuleViolation> {
    puts.iter().filter(|duplicate| duplicate.is_duplicate).find_map(|duplicate| {
        let (put, task) = numbers.get(&duplicate.number)?;
        let is_mixed = (&task.queue, &task.key) != (&duplicate.task.queue, &duplicate.task.key);
        is_mixed.then(|| violation(Rule::WrongDuplicate, duplicate, put))
    })
}

/// A second task was accepted while the first one still blocked its key.
fn find_second_task(timeline: &QueueTimeline<'_>, puts: &[KeyedPut<'_>]) -> Option<RuleViolation> {
    let mut new_tasks: Vec<&KeyedPut<'_>> = puts.iter().filter(|put| !put.is_duplicate).collect();
    new_tasks.sort_by_key(|put| put.number);
    new_tasks.iter().zip(new_tasks.iter().skip(1)).find_map(|(first, second)| {
        let may_be_forgotten = may_be_forgotten(timeline, first, &second.put);
        (!may_be_forgotten).then(|| violation(Rule::KeyNotBlocked, second, &first.put))
    })
}

/// True if the first task may no longer block its key at the time of `later`.
fn may_be_forgotten(
    timeline: &QueueTimeline<'_>,
    first: &KeyedPut<'_>,
    later: &TimedOperation<'_>,
) -> bool {
    let task_timeline = &timeline.tasks[&*first.task.name];
    let is_remembered =
        |ended_ns: u64| ended_ns.saturating_add(first.task.retention_ns) > later.span.latest_ns;
    let mut completions = task_timeline.completions();
    let expires_ns = first.task.time_to_live_ns.map(|live_ns| first.put.span.earliest_ns + live_ns);
    task_timeline.deletions().any(|ending| !later.is_before(ending))
        || completions.any(|ending| !is_remembered(ending.span.earliest_ns))
        || expires_ns.is_some_and(|expires_ns| expires_ns <= later.span.latest_ns)
        || may_be_buried(timeline, task_timeline, first.task)
}

/// True if the task may ever have been a dead letter.
fn may_be_buried(
    timeline: &QueueTimeline<'_>,
    task_timeline: &TaskTimeline<'_>,
    task: &Task,
) -> bool {
    let is_burial = |request: &TimedOperation<'_>| {
        matches!(request.operation.end, OpEnd::Ok(_, QueueOutput::Buried))
            || (matches!(request.operation.input, QueueInput::Bury(_))
                && request.may_have_succeeded())
    };
    let deliveries = task_timeline.deliveries.len() as u64 + timeline.unknown_takes;
    task_timeline.requests.values().flatten().any(is_burial) || task.retry.is_over(deliveries)
}

fn violation(rule: Rule, keyed: &KeyedPut<'_>, other: &TimedOperation<'_>) -> RuleViolation {
    let mut operations = vec![keyed.put.index, other.index];
    operations.sort_unstable();
    RuleViolation { rule, task: keyed.task.name.clone(), operations }
}
