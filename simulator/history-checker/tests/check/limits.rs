//! Histories designed to exhaust time, memory or stack. Each gets a result, or a reason why it is undecided.

use crate::support::{TestRng, invoke, push};
use archipel_history_checker::{
    Consistency, ConsistencyReport, EventKind, History, Limits, ModelResult, OpInput, OpOutput,
    UndecidedReason,
};

fn text(number: usize) -> Vec<u8> {
    number.to_string().into_bytes()
}

fn perform(history: &mut History, process: u64, call: &OpInput, response: OpOutput) {
    invoke(history, process, call);
    push(history, process, EventKind::Ok(response));
}

fn read(history: &mut History, process: u64, found: Option<usize>) {
    perform(history, process, &OpInput::Read, OpOutput::Found(found.map(text)));
}

/// The result for each model: `+`, `-`, or `?` if a limit or an ambiguous source is the reason.
fn results(history: &History) -> String {
    let report = ConsistencyReport::check(
        history,
        Limits { steps_max: 500_000, memory_bytes_max: 64 << 20 },
    );
    let mark = |model| match report.result(model) {
        ModelResult::Holds => '+',
        ModelResult::Violated(_) => '-',
        ModelResult::Unknown(
            UndecidedReason::Limit(_)
            | UndecidedReason::TooLong { .. }
            | UndecidedReason::Ambiguous { .. }
            | UndecidedReason::UnknownChange { .. },
        ) => '?',
    };
    Consistency::ALL.into_iter().map(mark).collect()
}

/// Many concurrent compare-and-sets of unknown outcome: a graph of values to search.
fn many_unknown_compare_and_sets(operations: usize) -> History {
    let mut history = History::default();
    let mut rng = TestRng(1);
    for process in 0..operations as u64 {
        let expected = (!rng.one_in(7)).then(|| text(rng.below(60)));
        let new = text(rng.below(60));
        invoke(&mut history, process, &OpInput::CompareAndSet { expected, new });
    }
    for process in 0..operations as u64 {
        push(&mut history, process, EventKind::Info);
    }
    for _ in 0..200 {
        read(&mut history, 99_999, Some(rng.below(60)));
    }
    history
}

#[test]
fn thousands_of_compare_and_sets_of_unknown_outcome_are_judged() {
    let mut history = many_unknown_compare_and_sets(2_500);
    assert_eq!(results(&history), "++++++");
    read(&mut history, 99_999, Some(61));
    assert_eq!(results(&history).chars().next(), Some('-'));
}

#[test]
fn a_chain_of_unknown_compare_and_sets_is_followed_to_its_end() {
    let mut history = History::default();
    for number in 0..700 {
        let expected = (number > 0).then(|| text(number));
        invoke(
            &mut history,
            number as u64,
            &OpInput::CompareAndSet { expected, new: text(number + 1) },
        );
    }
    read(&mut history, 99_999, Some(700));
    assert_eq!(results(&history).chars().next(), Some('+'));
    read(&mut history, 99_999, Some(699));
    assert_eq!(results(&history).chars().next(), Some('-'));
}

#[test]
fn thousands_of_reads_at_once_are_judged() {
    for found in [1, 2] {
        let mut history = History::default();
        perform(&mut history, 0, &OpInput::Write(text(1)), OpOutput::Written);
        invoke(&mut history, 0, &OpInput::Write(text(2)));
        for process in 1..2_000 {
            invoke(&mut history, process, &OpInput::Read);
        }
        for process in 1..2_000 {
            push(&mut history, process, EventKind::Ok(OpOutput::Found(Some(text(2)))));
        }
        read(&mut history, 1, Some(found));
        push(&mut history, 0, EventKind::Ok(OpOutput::Written));
        let expected = if found == 2 { '+' } else { '-' };
        assert_eq!(results(&history).chars().next(), Some(expected));
    }
}

#[test]
fn thousands_of_writers_of_one_value_are_all_part_of_the_evidence() {
    let mut history = History::default();
    for process in 0..1_000 {
        perform(&mut history, process, &OpInput::Write(text(1)), OpOutput::Written);
    }
    perform(&mut history, 1, &OpInput::Write(text(2)), OpOutput::Written);
    read(&mut history, 2, Some(1));
    assert_eq!(results(&history), "-????+");
}

#[test]
fn thousands_of_processes_are_too_many_for_some_models_unless_each_value_is_written_once() {
    let mut history = History::default();
    for process in 0..3_000 {
        perform(&mut history, process, &OpInput::Write(text(process as usize)), OpOutput::Written);
        read(&mut history, 10_000 + process, Some(process as usize));
    }
    read(&mut history, 1, Some(0));
    assert_eq!(results(&history), "-++++-");
    for process in [5_000, 5_001] {
        perform(&mut history, process, &OpInput::Write(text(5_000)), OpOutput::Written);
    }
    assert_eq!(results(&history), "-??+++");
}

/// Two hundred concurrent writes, reads that demand an order of them, and one read too many at the end.
#[test]
fn an_undecided_model_has_a_reason() {
    let mut history = History::default();
    for process in 0..200 {
        invoke(&mut history, process, &OpInput::Write(text(process as usize % 50)));
    }
    for number in 0..200 {
        read(&mut history, 999, Some(number % 50));
    }
    read(&mut history, 999, Some(0));
    for process in 0..200 {
        push(&mut history, process, EventKind::Ok(OpOutput::Written));
    }
    assert_eq!(results(&history).chars().next(), Some('?'));
}
