//! Each model's check agrees with the definition on all small histories, and the evidence is correct.

use crate::support::{
    TestRng,
    models::{is_closed, part, satisfies},
    perform, push,
};
use archipel_history_checker::{
    Consistency::{self, Eventual, Linearizable, Sequential},
    ConsistencyReport, Event, EventKind, Evidence, History, Limits, ModelResult, OpInput, OpOutput,
    Process, UndecidedReason,
};

fn invoke(history: &mut History, process: u64, key: u8, op: OpInput) {
    push(history, process, EventKind::Invoke { key: vec![key], op });
}

fn value(number: usize) -> Vec<u8> {
    number.to_string().into_bytes()
}

/// Checks `history` by every model and by its definition. Tells for each model whether it holds.
fn compare_with_definitions(history: &History) -> Vec<bool> {
    let report = ConsistencyReport::check(history, Limits::default());
    let verdicts: Vec<bool> = Consistency::ALL
        .into_iter()
        .map(|model| {
            let holds = match report.result(model) {
                // By the definition, a key with a change of unknown outcome cannot fail to converge.
                ModelResult::Holds
                | ModelResult::Unknown(UndecidedReason::UnknownChange { .. }) => true,
                ModelResult::Violated(evidence) => {
                    check_evidence(history, model, evidence);
                    false
                }
                ModelResult::Unknown(reason) => panic!("{}: {reason}", model.name()),
            };
            let expected = satisfies(history, model);
            assert_eq!(holds, expected, "{}: {:#?}", model.name(), history.operations());
            holds
        })
        .collect();
    for (operation, holds) in Consistency::ALL.into_iter().zip(&verdicts) {
        for (other, other_holds) in Consistency::ALL.into_iter().zip(&verdicts) {
            assert!(
                !holds || !operation.implies(other) || *other_holds,
                "{operation:?} implies {other:?}"
            );
        }
    }
    verdicts
}

/// The evidence violates the model on its own and, if `is_shortest` says so, nothing shorter does.
fn check_evidence(history: &History, model: Consistency, evidence: &Evidence) {
    let alone = part(history, &evidence.operations);
    assert!(
        !satisfies(&alone, model),
        "{}: {evidence:?} of {:#?}",
        model.name(),
        history.operations()
    );
    if !evidence.is_shortest || model == Eventual {
        return;
    }
    let operations = history.operations();
    for subset in 1_usize..1 << operations.len() {
        let indexes: Vec<usize> =
            (0..operations.len()).filter(|index| subset >> index & 1 == 1).collect();
        if indexes.len() < evidence.operations.len() && is_closed(operations, &indexes) {
            let is_satisfied = satisfies(&part(history, &indexes), model);
            assert!(is_satisfied, "{}: {indexes:?} is shorter than {evidence:?}", model.name());
        }
    }
}

/// Every history of `count` consecutive operations of two processes on two keys. Each operation writes a value of its
/// own, or reads the value of another one or no value.
fn all_histories(count: usize, mut each: impl FnMut(&History)) {
    let kinds = count + 1;
    let choices = 4 * kinds;
    for number in 0..choices.pow(count as u32) / 2 {
        let mut history = History::default();
        let chosen = |index: usize| number / choices.pow(index as u32) % choices;
        for index in 0..count {
            // The loop's upper bound makes process 0 do the last operation. That loses no case, because processes are
            // interchangeable.
            let kind = chosen(index) % kinds;
            let rest = chosen(index) / kinds;
            let key = (rest % 2) as u8;
            let process = (rest / 2) as u64;
            let (call, response) = match kind {
                _ if kind == index => (OpInput::Write(value(index)), OpOutput::Written),
                _ if kind == count => (OpInput::Read, OpOutput::Found(None)),
                _ => (OpInput::Read, OpOutput::Found(Some(value(kind)))),
            };
            invoke(&mut history, process, key, call);
            push(&mut history, process, EventKind::Ok(response));
        }
        each(&history);
    }
}

#[test]
fn every_model_agrees_with_its_definition_on_all_histories_of_up_to_three_operations() {
    let mut tried = 0_u32;
    for count in 1..=3 {
        all_histories(count, |history| {
            compare_with_definitions(history);
            tried += 1;
        });
    }
    assert!(tried > 2_000, "{tried} histories were tried");
}

/// Checks every third history, to save time.
#[test]
fn every_model_agrees_with_its_definition_on_many_histories_of_four_operations() {
    let mut number = 0_u32;
    all_histories(4, |history| {
        number += 1;
        if number.is_multiple_of(3) {
            compare_with_definitions(history);
        }
    });
}

/// Compares histories in which several operations may write the same value. Models that need the source of each read
/// may then be undecided. Returns the number of undecided models.
fn compare_decided_models(history: &History) -> usize {
    let report = ConsistencyReport::check(history, Limits::default());
    let is_decided = |model: &Consistency| {
        let undecided = match report.result(*model) {
            ModelResult::Holds | ModelResult::Unknown(UndecidedReason::UnknownChange { .. }) => {
                return check_decided_model(history, *model, true);
            }
            ModelResult::Violated(_) => return check_decided_model(history, *model, false),
            ModelResult::Unknown(reason) => reason,
        };
        let is_exempt = ![Linearizable, Sequential, Eventual].contains(model);
        assert!(
            is_exempt && matches!(undecided, UndecidedReason::Ambiguous { .. }),
            "{model:?}: {undecided}"
        );
        false
    };
    Consistency::ALL.iter().filter(|model| !is_decided(model)).count()
}

fn check_decided_model(history: &History, model: Consistency, holds: bool) -> bool {
    let is_exact = matches!(model, Linearizable | Sequential | Eventual) || is_unique(history);
    let expected = if is_exact { satisfies(history, model) } else { holds };
    assert_eq!(holds, expected, "{model:?}: {:#?}", history.operations());
    true
}

/// True if no value is written twice and nothing is deleted. Then the source of every read is certain.
fn is_unique(history: &History) -> bool {
    let inputs: Vec<&OpInput> =
        history.operations().iter().map(|operation| &operation.input.op).collect();
    let value = |call: &OpInput| match call {
        OpInput::Write(value) | OpInput::CompareAndSet { new: value, .. } => Some(value.clone()),
        OpInput::Read | OpInput::Delete => None,
    };
    let mut values: Vec<Vec<u8>> = inputs.iter().filter_map(|call| value(call)).collect();
    let count = values.len();
    values.sort_unstable();
    values.dedup();
    values.len() == count && !inputs.contains(&&OpInput::Delete)
}

/// The choices for operation `index`: writes, compare-and-sets, deletes and reads that are done, refused or of unknown
/// outcome, with the values of operations 0 and 1 and its own.
fn all_choices(index: usize) -> Vec<(OpInput, EventKind)> {
    let ok = EventKind::Ok;
    let swap = |expected: Option<Vec<u8>>| OpInput::CompareAndSet { expected, new: value(index) };
    vec![
        (OpInput::Read, ok(OpOutput::Found(None))),
        (OpInput::Read, ok(OpOutput::Found(Some(value(0))))),
        (OpInput::Read, ok(OpOutput::Found(Some(value(1))))),
        (OpInput::Write(value(index)), ok(OpOutput::Written)),
        (OpInput::Write(value(index)), EventKind::Info),
        (OpInput::Write(value(index)), EventKind::Fail),
        (OpInput::Write(value(0)), ok(OpOutput::Written)),
        (swap(None), ok(OpOutput::Written)),
        (swap(Some(value(0))), ok(OpOutput::Written)),
        (swap(Some(value(0))), ok(OpOutput::Mismatch)),
        (swap(Some(value(0))), EventKind::Info),
        (OpInput::Delete, ok(OpOutput::Deleted(true))),
        (OpInput::Delete, ok(OpOutput::Deleted(false))),
        (OpInput::Delete, EventKind::Info),
    ]
}

/// Every history of `count` operations with these choices, each on one of `keys` keys, of two processes, concurrent or
/// not.
fn all_mixed_histories(count: usize, keys: usize, mut each: impl FnMut(&History)) {
    let kinds = all_choices(0).len();
    let choices = kinds * keys * 2;
    for order in crate::support::all_orders(count) {
        for number in 0..choices.pow(count as u32) / 2 {
            let chosen = |index: usize| {
                let choice = number / choices.pow(index as u32) % choices;
                (choice % kinds, choice / kinds % keys, (choice / kinds / keys) as u64)
            };
            if let Some(history) = mixed_history(&order, chosen) {
                each(&history);
            }
        }
    }
}

/// `None` if a process would have two operations at once, or one after an unknown outcome.
fn mixed_history(
    order: &[usize],
    chosen: impl Fn(usize) -> (usize, usize, u64),
) -> Option<History> {
    let mut history = History::default();
    let mut begun = Vec::new();
    for index in order.iter().copied() {
        let (kind, key, process) = chosen(index);
        let (op, end) = all_choices(index).swap_remove(kind);
        let kind = if begun.contains(&index) {
            end
        } else {
            begun.push(index);
            EventKind::Invoke { key: vec![key as u8], op }
        };
        history.push(Event { time_ns: 0, process: Process(process), kind }).ok()?;
    }
    Some(history)
}

#[test]
#[ignore = "long: `cargo xtask ci --only models` runs it"]
fn every_model_agrees_with_its_definition_on_all_mixes_of_operations() {
    let mut tried = 0_u32;
    let mut undecided = 0;
    let mut each = |history: &History| {
        tried += 1;
        undecided += usize::from(compare_decided_models(history) > 0);
    };
    all_mixed_histories(1, 1, &mut each);
    all_mixed_histories(2, 2, &mut each);
    all_mixed_histories(3, 1, &mut each);
    assert!(tried > 30_000, "{tried} histories were tried");
    assert!((100..tried as usize / 2).contains(&undecided), "{undecided} of {tried} undecided");
}

/// A random history, mostly with possible responses. No value is written twice. Deletes never find a value, so only the
/// initial state is empty.
fn random_history(rng: &mut TestRng, count: usize) -> History {
    let mut history = History::default();
    let mut store = [None, None];
    let mut earlier_values: [Vec<Option<Vec<u8>>>; 2] = [vec![None], vec![None]];
    let mut open: Vec<(u64, usize, OpInput)> = Vec::new();
    let mut ended: Vec<u64> = Vec::new();
    let mut written = 0;
    while history.operations().len() < count || !open.is_empty() {
        let begins = history.operations().len() < count && (open.is_empty() || rng.one_in(2));
        if begins {
            let process = rng.below(3) as u64;
            if open.iter().any(|(other, ..)| *other == process) {
                continue;
            }
            let process = process
                + 3 * ended.iter().filter(|operation| **operation % 3 == process).count() as u64;
            let key = rng.below(2);
            let earlier_value = earlier_values[key][rng.below(earlier_values[key].len())].clone();
            written += 1;
            let call = match rng.below(8) {
                0..=2 => OpInput::Read,
                3..=5 => OpInput::Write(value(written)),
                6 => OpInput::CompareAndSet { expected: earlier_value, new: value(written) },
                _ => OpInput::Delete,
            };
            invoke(&mut history, process, key as u8, call.clone());
            open.push((process % 3, key, call));
            continue;
        }
        let (slot, key, call) = open.swap_remove(rng.below(open.len()));
        let process =
            slot + 3 * ended.iter().filter(|operation| **operation % 3 == slot).count() as u64;
        let old = earlier_values[key][rng.below(earlier_values[key].len())].clone();
        let kind = if call == OpInput::Delete {
            EventKind::Ok(OpOutput::Deleted(false))
        } else if rng.one_in(8) {
            EventKind::Info
        } else {
            let mut state = if rng.one_in(2) { old } else { store[key].clone() };
            let output = perform(&mut state, &call);
            if output == OpOutput::Mismatch || rng.one_in(20) {
                EventKind::Fail
            } else {
                EventKind::Ok(output)
            }
        };
        if kind != EventKind::Fail
            && let OpInput::Write(new) | OpInput::CompareAndSet { new, .. } = call
        {
            store[key] = Some(new);
            earlier_values[key].push(store[key].clone());
        }
        if kind == EventKind::Info {
            ended.push(process);
        }
        push(&mut history, process, kind);
    }
    history
}

#[test]
fn every_model_agrees_with_its_definition_on_histories_of_four_to_seven_operations() {
    let mut rng = TestRng(7);
    let mut broken = [0_u32; 6];
    for round in 0..4_000 {
        let history = random_history(&mut rng, 4 + round % 4);
        for (count, holds) in broken.iter_mut().zip(compare_with_definitions(&history)) {
            *count += u32::from(!holds);
        }
    }
    assert!(broken.iter().all(|count| (50..3_950).contains(count)), "broken: {broken:?}");
}

#[test]
fn small_limits_leave_models_undecided_but_never_wrong() {
    let mut rng = TestRng(11);
    let mut decided = 0_u32;
    let mut undecided = 0_u32;
    for round in 0..1_200 {
        let history = random_history(&mut rng, 5 + round % 3);
        let limits = Limits { steps_max: 1 << (round % 7), ..Limits::default() };
        let report = ConsistencyReport::check(&history, limits);
        for model in Consistency::ALL {
            match report.result(model) {
                ModelResult::Holds
                | ModelResult::Unknown(UndecidedReason::UnknownChange { .. }) => {
                    assert!(satisfies(&history, model), "{model:?}");
                }
                ModelResult::Violated(evidence) => check_evidence(&history, model, evidence),
                ModelResult::Unknown(reason) => {
                    assert!(matches!(reason, UndecidedReason::Limit(_)), "{model:?}: {reason}");
                    undecided += 1;
                    continue;
                }
            }
            decided += 1;
        }
    }
    assert!(decided > 2_000 && undecided > 50, "{decided} findings, {undecided} unknown");
}
