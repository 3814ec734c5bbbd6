//! Tests the comparison itself, and then the program under test.

use std::{env, ops::Range};

use super::{
    draw,
    flaws::{FLAWS, Flaw, touches},
    report::{Plan, TWICE_ETCD, find, find_nothing},
};
use crate::etcd::servers::Program;

/// The number of operations in a history.
const HISTORY: usize = 1000;

/// Errors that must occur within three histories, as a check that the operations are diverse enough.
const REFUSALS: &[&str] = &[
    "\"mvcc: duplicate watch ID provided on the WatchStream\"",
    "\"mvcc: watcher range is empty\"",
    "FailedPrecondition: etcdserver: lease already exists",
    "InvalidArgument: etcdserver: duplicate key given in txn request",
    "InvalidArgument: etcdserver: key is not provided",
    "InvalidArgument: etcdserver: key not found",
    "InvalidArgument: etcdserver: lease is provided",
    "InvalidArgument: etcdserver: value is provided",
    "NotFound: etcdserver: requested lease not found",
    "OutOfRange: etcdserver: mvcc: required revision has been compacted",
    "OutOfRange: etcdserver: mvcc: required revision is a future revision",
    "OutOfRange: etcdserver: too large lease TTL",
];

#[test]
fn the_same_seed_generates_the_same_operations() {
    assert_eq!(draw::operations(7, HISTORY), draw::operations(7, HISTORY));
    assert_ne!(draw::operations(7, HISTORY), draw::operations(8, HISTORY));
}

#[test]
fn every_planted_flaw_affects_some_generated_operation() {
    let operations = draw::operations(1, 10 * HISTORY);
    for flaw in FLAWS {
        assert!(operations.iter().any(|one| touches(flaw, one)), "{}", flaw.name);
    }
}

#[test]
#[ignore = "needs etcd: `cargo xtask ci --only foreign` runs it"]
fn etcd_does_not_differ_from_itself() {
    let refusals = find_nothing(TWICE_ETCD, seeds(), HISTORY);
    for refusal in REFUSALS {
        assert!(refusals.contains(*refusal), "never met: {refusal}; met: {refusals:#?}");
    }
}

#[test]
#[ignore = "needs etcd: `cargo xtask ci --only foreign` runs it"]
fn a_flaw_is_detected() {
    detect(&FLAWS[..1]);
}

#[test]
#[ignore = "takes minutes: `cargo xtask soak` runs it"]
fn soak_every_flaw_is_detected() {
    detect(FLAWS);
}

/// Each flaw is shrunk, which starts many servers.
fn detect(flaws: &[Flaw]) {
    for flaw in flaws {
        let plan = Plan { flaw: Some(flaw), ..TWICE_ETCD };
        let found = (0..10).find_map(|seed| find(plan, seed, HISTORY).err());
        let difference = found.unwrap_or_else(|| panic!("not found: {}", flaw.name));
        eprintln!("{}:\n{difference}\n", flaw.name);
        let lines = difference.script.len();
        assert!(lines <= 20, "{}: {lines} lines are left\n{difference}", flaw.name);
    }
}

#[test]
#[ignore = "needs etcd: `cargo xtask ci --only foreign` runs it"]
fn the_program_under_test_does_not_differ_from_etcd() {
    let program = Program::under_test();
    let members = env::var("ARCHIPEL_MEMBERS").map_or(1, |count| count.parse().unwrap());
    find_nothing(Plan { second: program, members, flaw: None }, seeds(), HISTORY);
}

/// The seeds to run: `ARCHIPEL_ETCD_SEEDS` is their number, by default three.
fn seeds() -> Range<u64> {
    let count = env::var("ARCHIPEL_ETCD_SEEDS").map_or(3, |count| count.parse().unwrap());
    0..count
}
