//! The search agrees with a brute-force checker on all small histories.

use crate::support::{TestRng, all_orders, invoke, is_linearizable, perform, push};
use archipel_history_checker::{
    Counterexample, Event, EventKind, History, Limits, OpEnd, OpInput, OpOutput, Verdict,
    check_linearizability,
};

/// An operation, and how it may end.
type Choice = (OpInput, EventKind);

fn value(number: u8) -> Vec<u8> {
    vec![b'0' + number]
}

/// All operations and responses that are possible with two values.
fn all_choices() -> Vec<Choice> {
    let ok = EventKind::Ok;
    let mut choices = Vec::new();
    for state in [None, Some(value(1)), Some(value(2))] {
        choices.push((OpInput::Read, ok(OpOutput::Found(state))));
    }
    for number in [1, 2] {
        for end in [ok(OpOutput::Written), EventKind::Info] {
            choices.push((OpInput::Write(value(number)), end));
        }
    }
    for (expected, new) in [(None, 2), (Some(value(1)), 2), (Some(value(2)), 2)] {
        let call = OpInput::CompareAndSet { expected, new: value(new) };
        for end in [ok(OpOutput::Written), ok(OpOutput::Mismatch), EventKind::Info] {
            choices.push((call.clone(), end));
        }
    }
    for end in [ok(OpOutput::Deleted(false)), ok(OpOutput::Deleted(true)), EventKind::Info] {
        choices.push((OpInput::Delete, end));
    }
    choices.push((OpInput::Read, EventKind::Info));
    choices.push((OpInput::Write(value(2)), EventKind::Fail));
    choices
}

fn history(order: &[usize], choices: &[&Choice]) -> History {
    let mut history = History::default();
    let mut has_begun = vec![false; choices.len()];
    for operation in order {
        let (call, end) = choices[*operation];
        if has_begun[*operation] {
            push(&mut history, *operation as u64, end.clone());
        } else {
            has_begun[*operation] = true;
            invoke(&mut history, *operation as u64, call);
        }
    }
    history
}

fn compare_with_brute_force(history: &History) -> bool {
    let expected = is_linearizable(history);
    let verdict = check_linearizability(history, Limits::default());
    assert_eq!(
        matches!(verdict, Verdict::Linearizable),
        expected,
        "{verdict:?} for {:#?}",
        history.operations()
    );
    if let Verdict::NotLinearizable(counterexample) = verdict {
        check_counterexample(history, &counterexample);
    }
    expected
}

/// Checks that the history is linearizable before the unexplained response, but not once that response is included.
fn check_counterexample(history: &History, counterexample: &Counterexample) {
    let OpEnd::Ok(answered, _) = counterexample.unexplained.end else {
        panic!("only an answer can be wrong");
    };
    assert!(counterexample.is_longest, "small histories are within all limits");
    for (length, expected) in [(answered, true), (answered + 1, false)] {
        let mut beginning = History::default();
        // A failed operation never happened, even if its process learned that later. In this test, each process has one
        // operation.
        let failed = |event: &&Event| {
            let operations = history.operations().iter();
            operations
                .filter(|operation| operation.process == event.process)
                .any(|operation| matches!(operation.end, OpEnd::Failed(_)))
        };
        for event in history.events()[..length].iter().filter(|event| !failed(event)) {
            beginning.push(event.clone()).expect("a beginning is well formed");
        }
        assert_eq!(is_linearizable(&beginning), expected, "{counterexample}");
    }
    let mut state = None;
    for operation in &counterexample.prefix {
        let output = perform(&mut state, &operation.input.op);
        if let OpEnd::Ok(at, response) = &operation.end
            && *at < answered
        {
            assert_eq!(output, *response, "the order explains the answers: {counterexample}");
        }
    }
}

#[test]
fn the_search_agrees_with_brute_force_on_all_histories_of_up_to_three_operations() {
    let choices = all_choices();
    let mut linearizable_count = 0_u32;
    let mut broken_count = 0_u32;
    for order in (1..=2).flat_map(all_orders).chain(all_orders(3)) {
        let count = order.len() / 2;
        for number in 0..choices.len().pow(count as u32) {
            let chosen: Vec<&Choice> = (0..count)
                .map(|index| &choices[number / choices.len().pow(index as u32) % choices.len()])
                .collect();
            match compare_with_brute_force(&history(&order, &chosen)) {
                true => linearizable_count += 1,
                false => broken_count += 1,
            }
        }
    }
    assert!(
        linearizable_count > 10_000 && broken_count > 10_000,
        "{linearizable_count} good and {broken_count} bad histories were tried"
    );
}

#[test]
#[ignore = "long: `cargo xtask ci --only models` runs it"]
fn the_search_agrees_with_brute_force_on_histories_of_four_to_seven_operations() {
    let choices = all_choices();
    let mut rng = TestRng(4);
    let mut linearizable_count = 0_u32;
    for round in 0..60_000 {
        let count = 4 + round % 4;
        let mut order: Vec<usize> = (0..count).flat_map(|operation| [operation; 2]).collect();
        for index in (1..order.len()).rev() {
            order.swap(index, rng.below(index + 1));
        }
        let chosen: Vec<&Choice> = (0..count).map(|_| &choices[rng.below(choices.len())]).collect();
        linearizable_count += u32::from(compare_with_brute_force(&history(&order, &chosen)));
    }
    assert!(linearizable_count > 1_000, "{linearizable_count} good histories were tried");
}

/// If few outcomes are certain, the result depends on which operations of unknown outcome can still help.
#[test]
fn the_search_agrees_with_brute_force_where_most_outcomes_are_unknown() {
    let mut rng = TestRng(2);
    let ok = EventKind::Ok;
    let mut linearizable_count = 0_u32;
    let rounds = 5_000;
    for round in 0..rounds {
        let values = 2 + round % 2;
        let any_value = |rng: &mut TestRng| value(1 + rng.below(values) as u8);
        let mut chosen: Vec<Choice> = Vec::new();
        for _ in 0..3 + rng.below(3) {
            let new = any_value(&mut rng);
            let expected = (!rng.one_in(3)).then(|| any_value(&mut rng));
            chosen.push(match rng.below(5) {
                0 => (OpInput::Delete, EventKind::Info),
                1 | 2 => (OpInput::Write(new), EventKind::Info),
                _ => (OpInput::CompareAndSet { expected, new }, EventKind::Info),
            });
        }
        for _ in 0..3 + rng.below(3) {
            let found = (!rng.one_in(4)).then(|| any_value(&mut rng));
            chosen.push(match rng.below(6) {
                0 => (OpInput::Write(any_value(&mut rng)), ok(OpOutput::Written)),
                1 => (OpInput::Delete, ok(OpOutput::Deleted(rng.one_in(2)))),
                2 => {
                    let call = OpInput::CompareAndSet { expected: found, new: any_value(&mut rng) };
                    (call, ok(OpOutput::Written))
                }
                _ => (OpInput::Read, ok(OpOutput::Found(found))),
            });
        }
        // Most operations of unknown outcome begin early.
        let mut order: Vec<usize> = (0..chosen.len()).collect();
        for index in (1..order.len()).rev() {
            if rng.one_in(2) {
                order.swap(index, rng.below(index + 1));
            }
        }
        let mut events: Vec<usize> = Vec::new();
        for operation in order {
            let at = events.len() - rng.below(events.len().min(3) + 1);
            events.insert(at, operation);
            let at = at + 1 + rng.below(events.len() - at);
            events.insert(at, operation);
        }
        linearizable_count += u32::from(compare_with_brute_force(&history(
            &events,
            &chosen.iter().collect::<Vec<&Choice>>(),
        )));
    }
    assert!(
        (500..rounds as u32 - 500).contains(&linearizable_count),
        "{linearizable_count} good histories were tried"
    );
}
