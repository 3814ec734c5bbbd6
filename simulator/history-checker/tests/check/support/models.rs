//! The consistency models below linearizability by their definitions. Every order is tried, so histories may have a
//! dozen operations at most.

use std::collections::BTreeMap;

use archipel_history_checker::{
    Consistency, EventKind, History, OpEnd, OpInput, OpOutput, Operation, Process,
};

use super::{is_linearizable, perform};

type Value = Option<Vec<u8>>;

/// True if `history` satisfies `model`. Written values must differ, and no read may miss a deleted value.
pub(crate) fn satisfies(history: &History, model: Consistency) -> bool {
    let operations = history.operations();
    match model {
        Consistency::Linearizable => holds_for_each_key(history, is_linearizable),
        Consistency::Sequential => is_sequential(operations),
        Consistency::Causal => is_causal(operations),
        Consistency::ReadYourWrites => holds_for_each_session(operations, sees_own_writes),
        Consistency::MonotonicReads => holds_for_each_session(operations, never_reads_older),
        Consistency::Eventual => is_eventual(operations),
    }
}

/// The history of only these operations. A compare-and-set that read a value that none of them wrote keeps only its
/// write.
pub(crate) fn part(history: &History, indexes: &[usize]) -> History {
    let mut part = History::default();
    for (at, event) in history.events().iter().enumerate() {
        let operations = history.operations().iter().enumerate();
        let index = operations
            .filter(|(_, operation)| operation.process == event.process && operation.invoked <= at)
            .map(|(index, _)| index)
            .next_back()
            .expect("whatever happens to a process is of its last operation");
        if indexes.contains(&index) {
            let mut event = event.clone();
            if !has_all_writers(history.operations(), indexes, index)
                && let EventKind::Invoke { op, .. } = &mut event.kind
                && let OpInput::CompareAndSet { new, .. } = op
            {
                *op = OpInput::Write(new.clone());
            }
            part.push(event).expect("a part is well formed");
        }
    }
    part
}

/// True if `indexes` also contains the writes of all values that its read-only operations read.
pub(crate) fn is_closed(operations: &[Operation], indexes: &[usize]) -> bool {
    indexes.iter().all(|index| {
        written_value(&operations[*index]).is_some() || has_all_writers(operations, indexes, *index)
    })
}

fn has_all_writers(operations: &[Operation], indexes: &[usize], index: usize) -> bool {
    let reader = &operations[index];
    let needs = |writer: &Operation| {
        may_have_happened(writer)
            && writer.input.key == reader.input.key
            && written_value(writer).is_some_and(|value| match read_value(reader) {
                Some(read_value) => read_value == value,
                None => reads_vaguely(reader),
            })
    };
    (0..operations.len()).all(|writer| indexes.contains(&writer) || !needs(&operations[writer]))
}

fn reads_vaguely(operation: &Operation) -> bool {
    matches!(operation.end, OpEnd::Ok(_, OpOutput::Mismatch | OpOutput::Deleted(true)))
}

fn may_have_happened(operation: &Operation) -> bool {
    !matches!(operation.end, OpEnd::Failed(_))
}

/// The value that an operation writes, if it changes something and took effect.
fn written_value(operation: &Operation) -> Option<Value> {
    match (&operation.input.op, &operation.end) {
        (_, OpEnd::Ok(_, OpOutput::Mismatch | OpOutput::Deleted(false))) | (OpInput::Read, _) => {
            None
        }
        (OpInput::Write(value) | OpInput::CompareAndSet { new: value, .. }, _) => {
            Some(Some(value.clone()))
        }
        (OpInput::Delete, _) => Some(None),
    }
}

/// The value that an operation read, if it is known.
fn read_value(operation: &Operation) -> Option<Value> {
    match (&operation.input.op, &operation.end) {
        (_, OpEnd::Ok(_, OpOutput::Found(value))) => Some(value.clone()),
        (_, OpEnd::Ok(_, OpOutput::Deleted(false))) => Some(None),
        (_, OpEnd::Ok(_, OpOutput::Mismatch)) => None,
        (OpInput::CompareAndSet { expected, .. }, _) => Some(expected.clone()),
        _ => None,
    }
}

fn holds_for_each_key(history: &History, is_satisfied: impl Fn(&History) -> bool) -> bool {
    let operations = history.operations();
    operations.iter().all(|operation| {
        let indexes: Vec<usize> = (0..operations.len())
            .filter(|index| operations[*index].input.key == operation.input.key)
            .collect();
        is_satisfied(&part(history, &indexes))
    })
}

fn is_sequential(operations: &[Operation]) -> bool {
    let alive: Vec<&Operation> =
        operations.iter().filter(|operation| may_have_happened(operation)).collect();
    try_orders(&alive, &mut vec![false; alive.len()], &BTreeMap::new())
}

fn try_orders(
    operations: &[&Operation],
    done: &mut Vec<bool>,
    store: &BTreeMap<Vec<u8>, Value>,
) -> bool {
    let must = |index: usize| matches!(operations[index].end, OpEnd::Ok(..));
    if (0..operations.len()).all(|index| done[index] || !must(index)) {
        return true;
    }
    for index in 0..operations.len() {
        let operation = operations[index];
        let has_earlier = (0..index)
            .any(|earlier| !done[earlier] && operations[earlier].process == operation.process);
        if done[index] || has_earlier {
            continue;
        }
        let mut after = store.clone();
        let expected_output =
            perform(after.entry(operation.input.key.clone()).or_default(), &operation.input.op);
        if matches!(&operation.end, OpEnd::Ok(_, response) if *response != expected_output) {
            continue;
        }
        done[index] = true;
        let found = try_orders(operations, done, &after);
        done[index] = false;
        if found {
            return true;
        }
    }
    false
}

/// The operations that certainly took effect: those with a response, and the writes that they read from.
fn certain(operations: &[Operation]) -> Option<Vec<&Operation>> {
    let mut certain: Vec<bool> =
        operations.iter().map(|operation| matches!(operation.end, OpEnd::Ok(..))).collect();
    loop {
        let before = certain.clone();
        for reader in (0..operations.len()).filter(|index| before[*index]) {
            if let Some(Some(value)) = read_value(&operations[reader]) {
                let writer = writer(operations, &operations[reader].input.key, &value)?;
                certain[writer] = true;
            }
        }
        if before == certain {
            let indexes = (0..operations.len()).filter(|index| certain[*index]);
            return Some(indexes.map(|index| &operations[index]).collect());
        }
    }
}

fn writer(operations: &[Operation], key: &[u8], value: &[u8]) -> Option<usize> {
    operations.iter().position(|operation| {
        may_have_happened(operation)
            && operation.input.key == key
            && written_value(operation).flatten().as_deref() == Some(value)
    })
}

/// Ahamad's definition: for each process there is an order of all writes and its own reads.
fn is_causal(operations: &[Operation]) -> bool {
    let Some(certain) = certain(operations) else {
        return false;
    };
    let count = certain.len();
    let mut causes = vec![vec![false; count]; count];
    for (effect, operation) in certain.iter().enumerate() {
        for (cause, other) in certain.iter().enumerate() {
            let is_earlier = cause < effect && operation.process == other.process;
            let is_seen = operation.input.key == other.input.key
                && matches!((read_value(operation), written_value(other)), (Some(Some(a)), Some(Some(b))) if a == b);
            causes[cause][effect] = is_earlier || is_seen;
        }
    }
    for between in 0..count {
        for cause in 0..count {
            for effect in 0..count {
                causes[cause][effect] |= causes[cause][between] && causes[between][effect];
            }
        }
    }
    if (0..count).any(|operation| causes[operation][operation]) {
        return false;
    }
    certain.iter().map(|operation| operation.process).all(|viewer| {
        let visible: Vec<usize> = (0..count)
            .filter(|operation| {
                certain[*operation].process == viewer
                    || written_value(certain[*operation]).is_some()
            })
            .collect();
        let mut done = vec![false; count];
        try_views(&certain, &causes, &visible, viewer, &mut done, &BTreeMap::new())
    })
}

fn try_views(
    operations: &[&Operation],
    causes: &[Vec<bool>],
    visible: &[usize],
    viewer: Process,
    done: &mut Vec<bool>,
    store: &BTreeMap<Vec<u8>, Value>,
) -> bool {
    if visible.iter().all(|operation| done[*operation]) {
        return true;
    }
    for index in visible.iter().copied() {
        let operation = operations[index];
        let is_next =
            !done[index] && visible.iter().all(|other| done[*other] || !causes[*other][index]);
        let found = store.get(&operation.input.key).cloned().unwrap_or_default();
        let fits = operation.process != viewer
            || read_value(operation).is_none_or(|read_value| read_value == found);
        if !is_next || !fits {
            continue;
        }
        let mut after = store.clone();
        if let Some(value) = written_value(operation) {
            after.insert(operation.input.key.clone(), value);
        }
        done[index] = true;
        let is_explained = try_views(operations, causes, visible, viewer, done, &after);
        done[index] = false;
        if is_explained {
            return true;
        }
    }
    false
}

/// True if for each process and key there is an order of the key's writes that keeps each process's order and in which
/// the process's operations satisfy `is_satisfied`. Writes are ranked from 1; rank 0 stands for the absence of a value.
fn holds_for_each_session(
    operations: &[Operation],
    is_satisfied: impl Fn(&[(Option<usize>, Option<usize>)]) -> bool + Copy,
) -> bool {
    operations.iter().all(|operation| {
        let on_key: Vec<&Operation> = operations
            .iter()
            .filter(|other| other.input.key == operation.input.key && may_have_happened(other))
            .collect();
        let changes: Vec<usize> =
            (0..on_key.len()).filter(|index| written_value(on_key[*index]).is_some()).collect();
        try_changes(&on_key, &changes, &mut Vec::new(), operation.process, is_satisfied)
    })
}

fn try_changes(
    on_key: &[&Operation],
    changes: &[usize],
    order: &mut Vec<usize>,
    process: Process,
    is_satisfied: impl Fn(&[(Option<usize>, Option<usize>)]) -> bool + Copy,
) -> bool {
    if order.len() == changes.len() {
        let rank = |value: Value| match value {
            None => Some(0),
            Some(_) => order
                .iter()
                .position(|change| written_value(on_key[*change]) == Some(value.clone()))
                .map(|index| index + 1),
        };
        let session: Vec<&&Operation> =
            on_key.iter().filter(|operation| operation.process == process).collect();
        let answered = |operation: &Operation| matches!(operation.end, OpEnd::Ok(..));
        let reads = session
            .iter()
            .filter(|operation| answered(operation))
            .filter_map(|operation| read_value(operation));
        if reads.clone().any(|value| rank(value).is_none()) {
            return false;
        }
        let steps: Vec<(Option<usize>, Option<usize>)> = session
            .iter()
            .map(|operation| {
                let own = on_key.iter().position(|other| std::ptr::eq(*other, **operation));
                let own = order.iter().position(|change| Some(*change) == own);
                let read =
                    if answered(operation) { read_value(operation).and_then(rank) } else { None };
                (read, own.map(|index| index + 1))
            })
            .collect();
        return is_satisfied(&steps);
    }
    changes.iter().copied().any(|change| {
        let is_free = !order.contains(&change)
            && changes.iter().all(|other| {
                *other >= change
                    || on_key[*other].process != on_key[change].process
                    || order.contains(other)
            });
        is_free && {
            order.push(change);
            let found = try_changes(on_key, changes, order, process, is_satisfied);
            order.pop();
            found
        }
    })
}

fn sees_own_writes(session: &[(Option<usize>, Option<usize>)]) -> bool {
    let mut own = 0;
    session.iter().all(|(read, changed)| {
        let is_fresh = read.is_none_or(|rank| rank >= own);
        own = changed.unwrap_or(own);
        is_fresh
    })
}

fn never_reads_older(session: &[(Option<usize>, Option<usize>)]) -> bool {
    session.iter().filter_map(|(read, _)| *read).is_sorted()
}

fn is_eventual(operations: &[Operation]) -> bool {
    let answered = |operation: &Operation| match operation.end {
        OpEnd::Ok(at, _) => Some(at),
        _ => None,
    };
    let only_reads_written_values =
        operations.iter().filter(|operation| answered(operation).is_some()).all(|reader| {
            let Some(Some(value)) = read_value(reader) else {
                return true;
            };
            operations.iter().filter(|operation| may_have_happened(operation)).any(|operation| {
                operation.input.key == reader.input.key
                    && written_value(operation) == Some(Some(value.clone()))
                    && Some(operation.invoked) < answered(reader)
            })
        });
    only_reads_written_values
        && operations.iter().all(|operation| last_reads_agree(operations, &operation.input.key))
}

fn last_reads_agree(operations: &[Operation], key: &[u8]) -> bool {
    let on_key: Vec<&Operation> = operations
        .iter()
        .filter(|operation| operation.input.key == key && may_have_happened(operation))
        .collect();
    let changes: Vec<&&Operation> =
        on_key.iter().filter(|operation| written_value(operation).is_some()).collect();
    if changes.iter().any(|operation| matches!(operation.end, OpEnd::Unknown)) {
        return true;
    }
    let end = |operation: &Operation| match operation.end {
        OpEnd::Ok(at, _) => at,
        _ => 0,
    };
    let quiet_from = changes.iter().map(|operation| end(operation)).max().unwrap_or(0);
    let mut last: BTreeMap<Process, (usize, Value)> = BTreeMap::new();
    for operation in &on_key {
        if let (Some(value), None, OpEnd::Ok(..)) =
            (read_value(operation), written_value(operation), &operation.end)
        {
            last.insert(operation.process, (operation.invoked, value));
        }
    }
    let last_values: Vec<Value> = last
        .into_values()
        .filter(|(invoked, _)| *invoked > quiet_from || changes.is_empty())
        .map(|(_, value)| value)
        .collect();
    let is_lost = last_values.contains(&None)
        && !changes.is_empty()
        && changes.iter().all(|operation| written_value(operation) != Some(None));
    last_values.windows(2).all(|pair| pair[0] == pair[1]) && !is_lost
}
