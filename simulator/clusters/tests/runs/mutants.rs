//! Runs with a known bug in the code.

use std::{collections::BTreeSet, thread};

use archipel_clusters::{
    BugKind::{self, Assertion, Liveness, Safety},
    Scenario, Search,
};
use mutants::MUTANTS;

/// The most seeds that it may take to find a mutant.
const SEEDS_MAX: u64 = 20;

/// The Raft mutants, each with the kind of bug that it causes and a scenario that shows it. After a change to the
/// simulator or to Raft, `archipel sim --mutant NAME --seeds 4000` finds a new scenario, much faster if the other
/// options in the mutant's row are added.
#[rustfmt::skip]
const RAFT_MUTANTS: &[(&str, BugKind, &str)] = &[
    ("b01", Liveness, "--seed 64"),
    ("b02", Liveness, "--seed 285"),
    ("b03", Liveness, "--seed 4 --nodes 3 --majority-check --weights partition-leader=1,one-way=1"),
    ("b04", Liveness, "--seed 8"),
    ("b05", Liveness, "--seed 28 --spares 2 --clients 1 --think-time 300ms --majority-check \
        --weights partition-leader=1,membership-change=2,triggered-fault=1,membership-burst=1"),
    ("b06", Liveness, "--seed 36 --nodes 2 \
        --weights partition-leader=1,membership-change=2,triggered-fault=1,membership-burst=1"),
    ("b07", Safety, "--seed 1"),
    ("b08", Assertion, "--seed 30"),
    ("b08b", Liveness, "--seed 95 --nodes 3 --clients 2 --think-time 200ms --delay-rate 0.1 --no-fifo \
        --no-majority-check --weights lost-vote=1"),
    ("b09", Safety, "--seed 16"),
    ("b10", Liveness, "--seed 2"),
    ("b11", Safety, "--seed 105 --nodes 3 --reads-percent 60 \
        --weights reorder-node=1,transfer-storm=1,isolate-candidate=1"),
    ("b12", Liveness, "--seed 83"),
    ("b13", Liveness, "--seed 29 --nodes 3 --time-limit 500ms --clients 2 --think-time 300ms --majority-check"),
    ("b14", Liveness, "--seed 10"),
    ("b15", Liveness, "--seed 36 --nodes 3 --fault-interval 1s --clients 1 --think-time 3s --no-majority-check \
        --weights bit-rot=1"),
    ("b16", Safety, "--seed 1"),
    ("b17", Safety, "--seed 55 --nodes 5 --fault-interval 300ms --clients 1 --think-time 300ms --no-fifo \
        --no-majority-check --weights partition-leader=1,triggered-fault=3,partition-every-leader=3"),
    ("b18", Assertion, "--seed 6"),
    ("b19", Liveness, "--seed 726"),
    ("b20", Safety, "--seed 88 --nodes 3 --weights partition-leader=1,partition-every-leader=1"),
    ("b21", Safety, "--seed 27 --nodes 1 --weights membership-change=1,membership-burst=1"),
    ("b22", Assertion, "--seed 1"),
    ("b23", Liveness, "--seed 2"),
    ("b24", Liveness, "--seed 2"),
    ("b25", Safety, "--seed 18 --nodes 3 --clients 4 --think-time 30ms --no-fifo --log-latency 40ms \
        --no-majority-check --weights partition-leader=2,triggered-fault=2,partition-every-leader=1,transfer-storm=1"),
    ("b26", Assertion, "--seed 2"),
    ("b27", Assertion, "--seed 3"),
    ("b28", Assertion, "--seed 2"),
    ("b29", Safety, "--seed 5"),
    ("b30", Safety, "--seed 1"),
    ("b31", Assertion, "--seed 2"),
    ("b32", Safety, "--seed 2"),
    ("b35", Safety, "--seed 64 --nodes 3 --fault-interval 500ms --clients 1 --think-time 1s --no-majority-check \
        --weights isolate=2,partition-leader=1,bit-rot=3"),
    ("b37", Safety, "--seed 1"),
    ("b40", Safety, "--seed 7"),
    ("b42", Safety, "--seed 3"),
    ("b42b", Safety, "--seed 0 --nodes 3 --reads-percent 60 --weights reorder-node=2,reorder-all=1"),
    ("b42c", Safety, "--seed 24 --nodes 3 --reads-percent 60 --weights stale-heartbeat=1"),
    ("b43", Safety, "--seed 71"),
    ("b44", Safety, "--seed 3"),
    ("b45", Safety, "--seed 20 --nodes 3 --reads-percent 60 --weights split=1,partition-leader=1,isolate-candidate=1"),
    ("b46", Safety, "--seed 2"),
    ("b51", Safety, "--seed 42"),
    ("b52", Safety, "--seed 479 --nodes 3 --fault-interval 300ms --clients 3 --think-time 400ms --reads-percent 0 \
        --max-value-bytes 4 --flush-latency 1ms --no-majority-check --flush-bytes 1 \
        --weights partition-leader=3,partition-every-leader=3,compact=2"),
    ("b52b", Liveness, "--seed 43"),
    ("b55", Liveness, "--seed 2"),
    ("b56", Liveness, "--seed 46 --weights crash=2,membership-change=2,membership-burst=1"),
    ("b57", Liveness, "--seed 55"),
    ("b58", Safety, "--seed 0 \
        --weights membership-change=2,triggered-fault=1,partition-every-leader=1,membership-burst=2"),
    ("b59", Safety, "--seed 2 --weights membership-burst=1"),
    ("b60", Safety, "--seed 42"),
    ("b62", Liveness, "--seed 53 --nodes 3 --spares 3 --fault-interval 200ms --clients 1 --think-time 500ms \
        --weights isolate=1,triggered-fault=2,partition-every-leader=2,membership-burst=2"),
    ("b64", Liveness, "--seed 2"),
    ("b65", Liveness, "--seed 5"),
    ("b71", Safety, "--seed 82 --nodes 3 --weights reorder-node=2,transfer-storm=2,stale-heartbeat=1"),
    ("b72", Safety, "--seed 12 --nodes 3 --weights isolate=1,partition-leader=2,compact=2,transfer-storm=1"),
    ("b80", Liveness, "--seed 3"),
];

fn parse(text: &str) -> Scenario {
    text.parse().unwrap_or_else(|malformed| panic!("{text}: {malformed}"))
}

#[test]
#[ignore = "long: `cargo xtask ci --only models` runs it"]
fn the_simulator_finds_every_mutant_of_a_system() {
    let mut missed = Vec::new();
    for mutant in MUTANTS.iter().filter(|mutant| !mutant.is_in_raft()) {
        let common = parse(&format!(
            "--system {} --seed 0 --mutant {} --no-majority-check",
            mutant.system, mutant.name
        ));
        let search = Search { common, ..Search::of_seeds(0, SEEDS_MAX, 2) };
        if search.run(|_, _| true).findings == 0 {
            missed.push(mutant.name);
        }
    }
    assert!(missed.is_empty(), "{missed:?}");
}

#[test]
fn every_mutant_of_raft_has_a_known_seed() {
    let names = MUTANTS.iter().filter(|mutant| mutant.is_in_raft()).map(|mutant| mutant.name);
    let known = RAFT_MUTANTS.iter().map(|(name, ..)| *name);
    assert_eq!(known.collect::<Vec<&str>>(), names.collect::<Vec<&str>>());
}

#[test]
#[ignore = "long: `cargo xtask ci --only models` runs it"]
fn each_mutant_of_raft_breaks_a_guarantee_with_its_seed() {
    let mut wrong = Vec::new();
    for (name, expected, scenario) in RAFT_MUTANTS {
        let found = parse(&format!("{scenario} --mutant {name}")).run(None).bug;
        let Some(found) = found else {
            wrong.push(format!("{name} is not found"));
            continue;
        };
        // A failed assertion has a message, and names the original source file rather than the generated copy.
        let is_in_copy = found.description.contains("/out/");
        if found.kind != *expected || found.summary().is_empty() || is_in_copy {
            wrong.push(format!("{name}: {}: {}", found.kind, found.description));
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[test]
#[ignore = "long: `cargo xtask ci --only models` runs it"]
fn correct_code_keeps_the_guarantees_with_the_seeds_of_the_mutants() {
    let scenarios: BTreeSet<&str> = RAFT_MUTANTS.iter().map(|(.., scenario)| *scenario).collect();
    for scenario in scenarios {
        assert_eq!(parse(scenario).run(None).bug, None, "{scenario}");
    }
}

#[test]
#[ignore = "long: `cargo xtask ci --only models` or `--only simulations` runs it"]
fn a_run_without_a_mutant_is_not_affected_by_one_with_a_mutant() {
    let correct = "--system queue --seed 3 --time-limit 2s";
    let mutated = " --mutant q22";
    let hash = |text: &str| parse(text).run(None).hash;
    let expected = hash(correct);
    let with_mutant = format!("{correct}{mutated}");
    let other_thread = thread::spawn(move || parse(&with_mutant).run(None).hash);
    assert_eq!(hash(correct), expected);
    assert_ne!(other_thread.join().expect("it does not panic"), expected);
    assert_ne!(hash(&format!("{correct}{mutated}")), expected);
    assert_eq!(hash(correct), expected);
}
