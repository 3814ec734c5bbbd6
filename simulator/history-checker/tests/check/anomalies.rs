//! The classic anomalies: which models each of them violates, which it satisfies, and the operations that show it.
//!
//! A history has one line per operation: the process, the operation and the result. `w x 1` writes, `r x 1` reads 1,
//! `r x -` finds no value, `c x 1 2` is a compare-and-set from 1 to 2, and `d x` deletes a value. Operations run one
//! after another, except that a line that begins with `(` starts an operation that ends at the line with `)` and its
//! process. `?` at the end leaves the outcome unknown.

use crate::support::push;
use archipel_history_checker::{
    Consistency, ConsistencyReport, EventKind, History, Limits, ModelResult, OpInput, OpOutput,
    UndecidedReason,
};

fn history(script: &str) -> History {
    let mut history = History::default();
    let mut open: Vec<(u64, OpOutput)> = Vec::new();
    for line in script.lines().map(str::trim).filter(|line| !line.is_empty()) {
        let (mark, rest) = match line.split_at(1) {
            (mark @ ("(" | ")"), rest) => (mark, rest),
            _ => ("", line),
        };
        let tokens: Vec<&str> = rest.split_whitespace().collect();
        let process = tokens[0].parse().expect("a line begins with a process");
        if mark == ")" {
            let index = open.iter().position(|(other, _)| *other == process).expect("it is open");
            push(&mut history, process, EventKind::Ok(open.swap_remove(index).1));
            continue;
        }
        let (op, response) = operation(&tokens[1..]);
        push(&mut history, process, EventKind::Invoke { key: tokens[2].into(), op });
        match tokens.last() {
            Some(&"?") => push(&mut history, process, EventKind::Info),
            _ if mark == "(" => open.push((process, response)),
            _ => push(&mut history, process, EventKind::Ok(response)),
        }
    }
    history
}

fn operation(tokens: &[&str]) -> (OpInput, OpOutput) {
    let value = |token: &str| (token != "-").then(|| token.as_bytes().to_vec());
    let bytes = |token: &str| token.as_bytes().to_vec();
    match tokens {
        ["r", _, result] => (OpInput::Read, OpOutput::Found(value(result))),
        ["w", _, new, ..] => (OpInput::Write(bytes(new)), OpOutput::Written),
        ["d", _] => (OpInput::Delete, OpOutput::Deleted(true)),
        ["c", _, expected, new] => {
            let call = OpInput::CompareAndSet { expected: value(expected), new: bytes(new) };
            (call, OpOutput::Written)
        }
        other => panic!("{other:?} is no operation"),
    }
}

/// The report as text: for each model `+`, or the indexes of the operations that violate it, with `!` if they are
/// proven to be the fewest.
fn describe_report(script: &str) -> String {
    let report = ConsistencyReport::check(&history(script), Limits::default());
    let lines = Consistency::ALL.map(|model| {
        let result = match report.result(model) {
            ModelResult::Holds => String::from("+"),
            ModelResult::Violated(evidence) => {
                let mark = if evidence.is_shortest { "!" } else { "" };
                format!("{:?}{mark}", evidence.operations)
            }
            ModelResult::Unknown(reason) => format!("? {reason}"),
        };
        format!("{} {result}", model.name())
    });
    let strongest: Vec<&str> = report.strongest().into_iter().map(Consistency::name).collect();
    format!("{}\nstrongest: {}", lines.join("\n"), strongest.join(", "))
}

fn assert_report(script: &str, expected: [&str; 7]) {
    let names = Consistency::ALL.map(Consistency::name);
    let mut lines: Vec<String> =
        names.iter().zip(expected).map(|(name, result)| format!("{name} {result}")).collect();
    lines.push(format!("strongest: {}", expected[6]));
    assert_eq!(describe_report(script), lines.join("\n"));
}

#[test]
fn a_stale_read_is_sequential_but_not_linearizable() {
    assert_report(
        "1 w x 1
         1 w x 2
         2 r x 1
         2 r x 2",
        ["[0, 1, 2]!", "+", "+", "+", "+", "+", "sequential, eventual"],
    );
}

#[test]
fn a_read_during_a_write_may_see_either_but_not_the_new_and_then_the_old() {
    assert_report(
        "(1 w x 1
         2 r x 1
         3 r x -
         )1",
        ["[0, 1, 2]!", "+", "+", "+", "+", "+", "sequential, eventual"],
    );
}

#[test]
fn two_compare_and_sets_that_succeed_on_the_same_value_are_a_lost_update() {
    assert_report(
        "1 w x 0
         (1 c x 0 1
         (2 c x 0 2
         )1
         )2",
        ["[0, 1, 2]!", "[0, 1, 2]!", "+", "+", "+", "+", "causal, eventual"],
    );
}

#[test]
fn with_store_buffering_each_process_misses_the_write_of_the_other() {
    assert_report(
        "1 w x 1
         2 w y 1
         1 r y -
         2 r x -",
        ["[0, 3]!", "[0, 1, 2, 3]!", "+", "+", "+", "[0, 3]!", "causal"],
    );
}

#[test]
fn independent_reads_see_independent_writes_in_opposite_orders() {
    assert_report(
        "(1 w x 1
         (2 w y 1
         3 r x 1
         3 r y -
         4 r y 1
         4 r x -
         )1
         )2
         3 r y 1
         4 r x 1",
        ["[0, 2, 5]!", "[0, 1, 2, 3, 4, 5]!", "+", "+", "+", "+", "causal, eventual"],
    );
}

#[test]
fn two_readers_of_one_key_see_two_writes_in_opposite_orders() {
    assert_report(
        "(1 w x 1
         (2 w x 2
         (3 r x 1
         (4 r x 2
         )3
         )4
         3 r x 2
         4 r x 1
         )1
         )2",
        ["[0, 1, 2, 4, 5]!", "[0, 1, 2, 3, 4, 5]!", "+", "+", "+", "+", "causal, eventual"],
    );
}

#[test]
fn a_message_overtakes_its_cause() {
    assert_report(
        "1 w x 1
         1 w y 1
         2 r y 1
         2 r x -
         2 r x 1",
        [
            "[0, 3]!",
            "[0, 1, 2, 3]!",
            "[0, 1, 2, 3]!",
            "+",
            "+",
            "+",
            "read-your-writes, monotonic-reads, eventual",
        ],
    );
}

#[test]
fn an_answer_is_seen_before_the_question() {
    assert_report(
        "1 w question 1
         2 r question 1
         2 w answer 1
         3 r answer 1
         3 r question -
         3 r question 1",
        [
            "[0, 4]!",
            "[0, 1, 2, 3, 4]!",
            "[0, 1, 2, 3, 4]!",
            "+",
            "+",
            "+",
            "read-your-writes, monotonic-reads, eventual",
        ],
    );
}

#[test]
fn a_process_does_not_see_its_own_write() {
    assert_report(
        "1 w x 1
         1 r x -
         1 r x 1",
        ["[0, 1]!", "[0, 1]!", "[0, 1]!", "[0, 1]!", "+", "+", "monotonic-reads, eventual"],
    );
}

#[test]
fn a_process_sees_its_own_older_write() {
    assert_report(
        "1 w x 1
         1 w x 2
         1 r x 1
         1 r x 2",
        [
            "[0, 1, 2]!",
            "[0, 1, 2]!",
            "[0, 1, 2]!",
            "[0, 1, 2]!",
            "+",
            "+",
            "monotonic-reads, eventual",
        ],
    );
}

#[test]
fn a_reader_goes_back_in_time() {
    assert_report(
        "1 w x 1
         1 w x 2
         2 r x 2
         2 r x 1
         2 r x 2",
        [
            "[0, 1, 3]!",
            "[0, 1, 2, 3]!",
            "[0, 1, 2, 3]!",
            "+",
            "[0, 1, 2, 3]!",
            "+",
            "read-your-writes, eventual",
        ],
    );
}

#[test]
fn replicas_never_agree() {
    assert_report(
        "1 w x 1
         2 w x 2
         1 r x 1
         2 r x 2",
        ["[0, 1, 2]!", "+", "+", "+", "+", "[0, 1, 2, 3]", "sequential"],
    );
}

#[test]
fn a_write_of_unknown_outcome_does_not_hide_that_the_last_reads_differ() {
    let check = |reads: &str| {
        let script = format!("1 w x 1\n2 w x 2 ?\n{reads}");
        let report = ConsistencyReport::check(&history(&script), Limits::default());
        (report.result(Consistency::Eventual).clone(), report.assumes_convergence)
    };
    let unknown = ModelResult::Unknown(UndecidedReason::UnknownChange { operation: 1 });
    assert_eq!(check("3 r x 1\n4 r x -"), (unknown, false));
    assert_eq!(check("3 r x 2\n4 r x 1"), (ModelResult::Holds, true));
    assert_eq!(check("3 r x -\n3 r x 2\n4 r x 2"), (ModelResult::Holds, false));
}

#[test]
fn a_write_that_was_acknowledged_is_lost() {
    assert_report(
        "1 w x 1
         2 r x 1
         2 r x -",
        ["[0, 2]!", "[0, 1, 2]!", "[0, 1, 2]!", "+", "[0, 1, 2]!", "[0, 2]!", "read-your-writes"],
    );
}

#[test]
fn a_value_out_of_thin_air_breaks_everything() {
    assert_report("1 r x 1", ["[0]!", "[0]!", "[0]!", "[0]!", "[0]!", "[0]!", ""]);
}

#[test]
fn a_write_of_unknown_outcome_may_take_effect_late_but_not_twice() {
    assert_report(
        "1 w x 1 ?
         2 w x 2
         2 r x 2
         2 r x 1",
        ["+", "+", "+", "+", "+", "+", "linearizable"],
    );
    assert_report(
        "1 w x 1 ?
         2 r x 1
         2 w x 2
         2 r x 1",
        [
            "[0, 1, 2, 3]!",
            "[0, 1, 2, 3]!",
            "[0, 1, 2, 3]!",
            "+",
            "+",
            "+",
            "read-your-writes, monotonic-reads, eventual",
        ],
    );
}

#[test]
fn a_read_after_a_delete_leaves_causality_undecided_unless_a_sequential_order_exists() {
    let unknown = "? several operations wrote a value that was read";
    assert_report(
        "1 w x 1
         1 d x
         2 r x 1
         2 r x -",
        ["[0, 1, 2]!", "+", "+", "+", "+", "+", "sequential, eventual"],
    );
    assert_report(
        "1 w x 1
         1 d x
         2 r x 1
         2 r x -
         2 r x 1
         2 r x -",
        ["[0, 1, 2]!", "[0, 1, 2, 3, 4]!", unknown, unknown, unknown, "+", "eventual"],
    );
}

#[test]
fn a_report_cites_only_the_end_of_a_chain_of_compare_and_sets() {
    assert_report(
        "1 c x - 1
         1 c x 1 2
         2 c x 2 3
         1 c x 3 4
         1 c x 4 5
         3 r x 4",
        ["[3, 4, 5]!", "+", "+", "+", "+", "+", "sequential, eventual"],
    );
}

#[test]
fn a_reader_sees_an_overwritten_value_of_another_process_come_back() {
    assert_report(
        "(1 w x 1
         (2 w x 2
         3 r x 1
         3 r x 2
         3 r x 1
         )1
         )2
         3 r x 1",
        [
            "[0, 1, 2, 3, 4]!",
            "[0, 1, 2, 3, 4]!",
            "[0, 1, 2, 3, 4]!",
            "+",
            "[0, 1, 2, 3, 4]!",
            "+",
            "read-your-writes, eventual",
        ],
    );
}

/// Both writes happen in either order, but the resulting value depends on which write was last.
#[test]
fn the_search_distinguishes_two_orders_of_the_same_operations() {
    assert_report(
        "1 w x 1
         2 w x 2
         3 r x 2
         3 c x 1 5
         3 w x 1",
        ["[0, 1, 3, 4]!", "+", "+", "+", "+", "+", "sequential, eventual"],
    );
}
