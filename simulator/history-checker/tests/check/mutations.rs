//! Correct histories pass, the same histories with one wrong response fail, and reaching a limit is not an error.

use crate::support::{
    TestRng,
    generator::{Shape, correct_history, with_wrong_response},
    is_linearizable,
};
use archipel_history_checker::{
    Consistency::Linearizable, ConsistencyReport, Event, EventKind, History, Limits, ModelResult,
    OpEnd, OpInput, OpOutput, Process, ReachedLimit, UndecidedReason, Verdict,
    check_linearizability,
};

#[test]
fn correct_histories_pass_and_a_wrong_response_is_found() {
    let shape = Shape { clients: 4, keys: 2, operations: 60, unknown_one_in: 12, values: 0 };
    let mut found_count = 0;
    for seed in 0..400 {
        let history = correct_history(seed, &shape);
        assert_eq!(
            check_linearizability(&history, Limits::default()),
            Verdict::Linearizable,
            "seed {seed}"
        );
        let mutant = with_wrong_response(&history, &mut TestRng(seed));
        if let Verdict::NotLinearizable(counterexample) =
            check_linearizability(&mutant, Limits::default())
        {
            found_count += 1;
            assert!(
                matches!(counterexample.unexplained.end, OpEnd::Ok(..)),
                "only what ended must be explained"
            );
        }
    }
    // A changed response can still be right if other operations are concurrent.
    assert!(found_count > 300, "{found_count} of 400 mutants were caught");
}

#[test]
fn short_histories_with_a_wrong_response_get_the_same_verdict_as_brute_force() {
    let mut broken = 0;
    for seed in 0..6_000 {
        let shape = Shape {
            clients: 3,
            keys: 1,
            operations: 8 + seed as usize % 3,
            unknown_one_in: 3 + seed as usize % 4,
            values: seed as usize % 5,
        };
        let history = correct_history(seed, &shape);
        assert_eq!(
            check_linearizability(&history, Limits::default()),
            Verdict::Linearizable,
            "seed {seed}"
        );
        let has_answer = history.operations().iter().any(|operation| {
            matches!(operation.end, OpEnd::Ok(_, ref response) if *response != OpOutput::Written)
        });
        if has_answer {
            let mutant = with_wrong_response(&history, &mut TestRng(seed));
            let is_broken = matches!(
                check_linearizability(&mutant, Limits::default()),
                Verdict::NotLinearizable(_)
            );
            assert_eq!(is_broken, !is_linearizable(&mutant), "seed {seed}");
            broken += u32::from(is_broken);
        }
    }
    assert!((1_000..5_000).contains(&broken), "{broken} mutants were broken");
}

#[test]
fn the_counterexample_is_the_longest_prefix_and_the_operation_that_does_not_fit() {
    let mut history = History::default();
    let mut push_event = |process, kind| {
        history.push(Event { time_ns: 0, process: Process(process), kind }).expect("well formed");
    };
    let invoke = |op| EventKind::Invoke { key: b"k".to_vec(), op };
    push_event(1, invoke(OpInput::Write(b"1".to_vec())));
    push_event(1, EventKind::Ok(OpOutput::Written));
    push_event(2, invoke(OpInput::Read));
    push_event(2, EventKind::Ok(OpOutput::Found(None)));
    let Verdict::NotLinearizable(counterexample) =
        check_linearizability(&history, Limits::default())
    else {
        panic!("a read after the write must see it");
    };
    assert_eq!(counterexample.prefix, history.operations()[..1]);
    assert_eq!(counterexample.unexplained, history.operations()[1]);
    assert_eq!(
        counterexample.to_string(),
        "  process 1 at event 0: k write 1, at event 1: written\n\
         this operation fits nowhere:\n  process 2 at event 2: k read, at event 3: found nothing"
    );
}

#[test]
fn a_search_beyond_its_limits_is_undecided() {
    // Fifty clients write the same hundred values, and one response is wrong: there are far too many orders to try.
    let crowded =
        Shape { clients: 50, keys: 1, operations: 3_000, unknown_one_in: 1_000, values: 100 };
    let history = with_wrong_response(&correct_history(1, &crowded), &mut TestRng(1));
    let few_steps = Limits { steps_max: 100, ..Limits::default() };
    assert_eq!(check_linearizability(&history, few_steps), Verdict::Unknown);
    let little_memory = Limits { memory_bytes_max: 10_000, ..Limits::default() };
    assert_eq!(check_linearizability(&history, little_memory), Verdict::Unknown);
    let reason = |limits| match ConsistencyReport::check(&history, limits).result(Linearizable) {
        ModelResult::Unknown(UndecidedReason::Limit(limit)) => *limit,
        other => panic!("{other:?} within {limits:?}"),
    };
    assert_eq!(reason(few_steps), ReachedLimit::Steps);
    assert_eq!(reason(little_memory), ReachedLimit::Memory);
}
