//! Requests overlap within a node, which exposes a missing lock. Nodes also do not all start at the same instant.

use std::path::Path;

use archipel_process_runner::{Lockstep, Program};
use node_tester::{SECOND_NS, options::Options, report::Report, run::Run, workloads::WorkloadKind};

use crate::samples::{nodes, pythons, sample};

/// Ten clients of one node.
fn transactions(program: Program) -> Report {
    let options = Options {
        concurrency: 10,
        rate: 100.0,
        has_bursts: true,
        time_limit_ns: 4 * SECOND_NS,
        ..Options::new(WorkloadKind::TxnListAppend, 1)
    };
    Run::new(&options, 1).unwrap().finish_with(&mut Lockstep::new(vec![program]).unwrap())
}

fn assert_needs_its_lock(interpreter: &Path, file: &str, style: &str) {
    let run = |arguments: &[&str]| transactions(sample(interpreter, file, arguments));
    let racing = run(&[style]);
    let locked = run(&[style, "locked"]);
    let explanation = racing.explain();
    assert!(explanation.starts_with("Under strict-serializable"), "{style}: {explanation}");
    assert_eq!(run(&[style]).hash, racing.hash, "{style}");
    assert!(
        locked.failure.is_none() && locked.undecided.is_none(),
        "{style}: {}",
        locked.explain()
    );
    assert!((340..460).contains(&locked.history.len()), "bursts keep the rate");
}

#[test]
fn threads_without_a_lock_are_not_serializable() {
    pythons().iter().for_each(|python| assert_needs_its_lock(python, "racing.py", "threads"));
}

#[test]
#[ignore = "needs Node: `cargo xtask ci --only real` runs it"]
fn async_handlers_race_unless_a_lock_covers_the_whole_transaction() {
    for style in ["tasks", "step_locks"] {
        pythons().iter().for_each(|python| assert_needs_its_lock(python, "racing.py", style));
    }
    for style in ["promises", "immediates"] {
        nodes().iter().for_each(|node| assert_needs_its_lock(node, "racing.mjs", style));
    }
}

#[test]
fn nodes_that_seed_their_generators_from_a_clock_get_different_random_numbers() {
    let options =
        Options { time_limit_ns: 4 * SECOND_NS, ..Options::new(WorkloadKind::UniqueIds, 3) };
    for clock in ["time_ns", "time", "monotonic"] {
        let mut nodes =
            Lockstep::new(vec![sample("python3", "seeded_ids.py", &[clock]); 3]).unwrap();
        let report = Run::new(&options, 1).unwrap().finish_with(&mut nodes);
        assert!(
            report.failure.is_none() && report.history.len() > 10,
            "{clock}: {}",
            report.explain()
        );
    }
}
