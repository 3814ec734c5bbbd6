//! Long histories with many clients are checked within a bound on the steps, which does not depend on the machine's
//! load.
//!
//! `cargo test --release -p archipel-history-checker benchmark -- --ignored --nocapture` prints how long it takes.

use std::time::Instant;

use crate::support::{
    TestRng,
    generator::{Shape, correct_history, with_wrong_response},
};
use archipel_history_checker::{
    Consistency, ConsistencyReport, History, Limits, ModelResult, Verdict, check_linearizability,
};

const LONG: Shape =
    Shape { clients: 50, keys: 1_000, operations: 100_000, unknown_one_in: 1_000, values: 0 };

/// Fifty clients on a single key: fifty factorial orders at any moment.
const CROWDED: Shape =
    Shape { clients: 50, keys: 1, operations: 10_000, unknown_one_in: 1_000, values: 0 };

/// Limits of `times` steps for each operation.
fn steps_for_each(shape: &Shape, times: u64) -> Limits {
    Limits { steps_max: shape.operations as u64 * times, ..Limits::default() }
}

#[test]
fn a_long_history_over_many_keys_takes_few_steps() {
    let limits = steps_for_each(&LONG, 2);
    assert_eq!(check_linearizability(&correct_history(5, &LONG), limits), Verdict::Linearizable);
}

#[test]
fn values_that_repeat_over_many_keys_take_few_steps() {
    for values in [3, 30] {
        let shape = Shape { unknown_one_in: 20, values, ..LONG };
        assert_eq!(
            check_linearizability(&correct_history(6, &shape), steps_for_each(&shape, 2)),
            Verdict::Linearizable
        );
    }
}

#[test]
fn many_clients_on_one_key_take_few_steps_if_values_are_unique() {
    for unknown_one_in in [10, 20, 1_000] {
        let shape = Shape { unknown_one_in, ..CROWDED };
        for seed in 0..4 {
            let history = correct_history(seed, &shape);
            assert_eq!(
                check_linearizability(&history, steps_for_each(&shape, 40)),
                Verdict::Linearizable
            );
        }
    }
}

#[test]
fn many_clients_that_write_few_values_take_few_steps() {
    for (values, unknown_one_in) in [(5, 10), (5, 20), (2, 1_000), (20, 10)] {
        let shape = Shape { unknown_one_in, values, ..CROWDED };
        for seed in 0..3 {
            let history = correct_history(seed, &shape);
            let verdict = check_linearizability(&history, steps_for_each(&shape, 400));
            assert_eq!(verdict, Verdict::Linearizable, "{values} values, seed {seed}");
        }
    }
}

/// A wrong response must not make the search try all orders of the correct operations.
#[test]
fn a_wrong_response_among_many_clients_is_found_and_proven() {
    let shape = Shape { operations: 3_000, unknown_one_in: 20, ..CROWDED };
    let mut found_count = 0;
    for seed in 0..24 {
        let mutant = with_wrong_response(&correct_history(seed, &shape), &mut TestRng(seed));
        match check_linearizability(&mutant, steps_for_each(&shape, 1_000)) {
            Verdict::Linearizable => {}
            Verdict::NotLinearizable(counterexample) => {
                found_count += 1;
                assert!(counterexample.is_longest, "seed {seed}");
            }
            Verdict::Unknown => panic!("seed {seed} is within the limits"),
        }
    }
    assert!(found_count > 6, "{found_count} of 24 mutants were caught");
}

fn describe_result(history: &History) -> String {
    let started = Instant::now();
    let verdict = match check_linearizability(history, Limits::default()) {
        Verdict::Linearizable => "linearizable",
        Verdict::NotLinearizable(_) => "broken",
        Verdict::Unknown => "unknown",
    };
    let judged = started.elapsed();
    let report = ConsistencyReport::check(history, Limits::default());
    let is_decided =
        |model: &Consistency| !matches!(report.result(*model), ModelResult::Unknown(_));
    let decided_count = Consistency::ALL.iter().filter(|model| is_decided(model)).count();
    let all = started.elapsed();
    format!(
        "{verdict} in {judged:.2?}, with the ladder {all:.2?} ({decided_count} of 6 models decided)"
    )
}

#[test]
#[ignore = "measures time: `cargo xtask soak` runs it"]
fn benchmark_long_histories() {
    let long = Shape { unknown_one_in: 20, ..LONG };
    let crowded = Shape { unknown_one_in: 20, ..CROWDED };
    let shapes = [
        ("1,000 keys, values unique", long),
        ("1,000 keys, 5 values", Shape { values: 5, ..long }),
        ("1 key, values unique", crowded),
        ("1 key, values unique", Shape { operations: 100_000, ..crowded }),
        ("1 key, 5 values", Shape { values: 5, ..crowded }),
        ("1 key, 5 values", Shape { values: 5, operations: 100_000, ..crowded }),
        ("1 key, 20 values", Shape { values: 20, ..crowded }),
        ("1 key, 100 values", Shape { values: 100, ..crowded }),
    ];
    for (name, shape) in shapes {
        println!("50 clients, {name}, {} operations, 1 in 20 unknown:", shape.operations);
        for seed in 0..2 {
            let history = correct_history(seed, &shape);
            println!("  valid:  {}", describe_result(&history));
            println!(
                "  mutant: {}",
                describe_result(&with_wrong_response(&history, &mut TestRng(seed)))
            );
        }
    }
}
