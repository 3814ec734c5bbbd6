//! Runs with a known bug in the code.

use std::{collections::BTreeSet, thread};

use archipel_worlds::{
    BugKind::{self, Assertion, Liveness, Safety},
    Scenario, Search,
};
use mutants::MUTANTS;

/// The most seeds that it may take to find a mutant.
const SEEDS_MAX: u64 = 20;

/// All mutants of Raft, each with a seed that shows it, and how. After a change of the simulator or of Raft, `archipel
/// sim --mutant NAME --seeds 4000` finds another seed.
const RAFT_MUTANTS: &[(&str, u64, BugKind)] = &[
    ("b01", 64, Liveness),
    ("b02", 285, Liveness),
    ("b03", 8, Liveness),
    ("b04", 8, Liveness),
    ("b05", 350, Assertion),
    ("b06", 116, Liveness),
    ("b07", 1, Safety),
    ("b08", 26, Assertion),
    ("b08b", 2501, Liveness),
    ("b09", 16, Safety),
    ("b10", 2, Liveness),
    ("b11", 77, Safety),
    ("b12", 83, Liveness),
    ("b13", 11, Liveness),
    ("b14", 8, Liveness),
    ("b15", 85, Liveness),
    ("b16", 1, Safety),
    ("b17", 31, Safety),
    ("b18", 6, Assertion),
    ("b19", 731, Assertion),
    ("b20", 27, Safety),
    ("b21", 31, Safety),
    ("b22", 1, Assertion),
    ("b23", 2, Liveness),
    ("b24", 2, Liveness),
    ("b25", 30, Safety),
    ("b26", 422, Liveness),
    ("b27", 9, Assertion),
    ("b28", 2, Assertion),
    ("b29", 5, Safety),
    ("b30", 1, Safety),
    ("b31", 2, Assertion),
    ("b32", 2, Safety),
    ("b35", 85, Safety),
    ("b37", 1, Safety),
    ("b40", 7, Safety),
    ("b42", 3, Safety),
    ("b42b", 10, Safety),
    ("b42c", 27, Safety),
    ("b43", 71, Safety),
    ("b44", 3, Safety),
    ("b45", 169, Safety),
    ("b46", 2, Safety),
    ("b51", 42, Safety),
    ("b52", 292, Safety),
    ("b52b", 43, Liveness),
    ("b55", 2, Liveness),
    ("b56", 240, Liveness),
    ("b57", 55, Liveness),
    ("b58", 9, Safety),
    ("b59", 21, Safety),
    ("b60", 42, Safety),
    ("b62", 21, Liveness),
    ("b64", 2, Liveness),
    ("b65", 5, Liveness),
    ("b71", 1054, Safety),
    ("b72", 26, Safety),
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
            "--system {} --seed 0 --mutant {} --minority-trial 0",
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
    for (name, seed, expected) in RAFT_MUTANTS {
        let found = parse(&format!("--seed {seed} --mutant {name}")).run(None).bug;
        let Some(found) = found else {
            wrong.push(format!("{name} is not found"));
            continue;
        };
        // A failed assertion has a text, and names the file that readers know.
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
    let seeds: BTreeSet<u64> = RAFT_MUTANTS.iter().map(|(_, seed, _)| *seed).collect();
    for seed in seeds {
        assert_eq!(parse(&format!("--seed {seed}")).run(None).bug, None, "{seed}");
    }
}

#[test]
fn a_run_without_a_mutant_is_not_affected_by_one_with_a_mutant() {
    let (correct, mutated) = ("--system queue --seed 3 --chaos-ms 2000", " --mutant q22");
    let hash = |text: &str| parse(text).run(None).hash;
    let expected = hash(correct);
    let with_mutant = format!("{correct}{mutated}");
    let other_thread = thread::spawn(move || parse(&with_mutant).run(None).hash);
    assert_eq!(hash(correct), expected);
    assert_ne!(other_thread.join().expect("it does not panic"), expected);
    assert_ne!(hash(&format!("{correct}{mutated}")), expected);
    assert_eq!(hash(correct), expected);
}
