//! Simulates whole clusters of Raft and each system on it, and the hash table. Each seed gives one cluster with its own
//! mix of faults, and every finding can be reproduced by its seed.

use std::ops::Range;

use clusters::{Scenario, Search, SearchTotals, SystemKind};

/// The seeds for the key/value store, and the subset that runs twice.
const SEEDS: Range<u64> = 0..120;
const REPEATED_SEEDS: Range<u64> = 0..20;

/// The seeds for the queue.
const QUEUE_SEEDS: Range<u64> = 110..230;
const STORE_SEEDS: Range<u64> = 0..24;
const STORE_REPEATED_SEEDS: Range<u64> = 0..2;
const QUEUE_REPEATED_SEEDS: Range<u64> = 110..120;

/// The seeds for the chat, and the subset that runs twice.
const CHAT_SEEDS: Range<u64> = 0..24;
const CHAT_REPEATED_SEEDS: Range<u64> = 0..4;

/// The seeds for the hash table, which is simulated for hours, and the subset that runs twice.
const DHT_SEEDS: Range<u64> = 0..12;
const DHT_REPEATED_SEEDS: Range<u64> = 0..2;

/// The seeds for the shop and the bank, and the subset that runs twice.
const MARKET_SEEDS: Range<u64> = 0..20;
const MARKET_REPEATED_SEEDS: Range<u64> = 0..2;

/// The seeds for the leaderless store, and the subset that runs twice.
const DYNAMO_SEEDS: Range<u64> = 0..40;
const DYNAMO_REPEATED_SEEDS: Range<u64> = 0..4;

/// Runs all seeds on two threads, and returns their totals and the hash of each. Findings are printed and fail the
/// test.
fn run_seeds(system: SystemKind, seeds: &Range<u64>) -> (SearchTotals, Vec<(u64, u64)>) {
    let mut hashes = Vec::new();
    let mut findings = Vec::new();
    let count = seeds.end - seeds.start;
    let common = Scenario { system, ..Scenario::default() };
    let search =
        Search { continues_after_bug: true, common, ..Search::of_seeds(seeds.start, count, 2) };
    let totals = search.run(|finished, _| {
        let Some(finished) = finished else {
            return true;
        };
        let seed = finished.scenario.seed;
        hashes.push((seed, finished.outcome.hash));
        if let Some(found) = &finished.outcome.bug {
            findings.push(format!(
                "seed {seed}: {}: {}\nrun it again: archipel sim {} --trace\n",
                found.kind, found.description, finished.scenario
            ));
        }
        true
    });
    assert!(findings.is_empty(), "{} findings\n{}", findings.len(), findings.join("\n"));
    assert_eq!(totals.undecided_histories, 0, "every history can be judged");
    hashes.sort_unstable();
    (totals, hashes)
}

fn report(totals: &SearchTotals) {
    let seeds = u128::from(totals.seeds);
    let elapsed_ms = totals.elapsed.as_millis().max(1);
    let counters = &totals.counters;
    println!(
        "{seeds} seeds in {elapsed_ms} ms: {} seeds, {} virtual seconds and {} events a second",
        seeds * 1_000 / elapsed_ms,
        u128::from(counters.virtual_ms) / elapsed_ms,
        u128::from(counters.events) * 1_000 / elapsed_ms,
    );
    for (name, count) in totals.all_counters() {
        println!("{count:>12}  {name}");
    }
}

/// Runs the seeds, and some of them again.
fn check_promises(
    system: SystemKind,
    seeds: &Range<u64>,
    repeated_seeds: &Range<u64>,
) -> SearchTotals {
    let (totals, hashes) = run_seeds(system, seeds);
    report(&totals);
    let (_, again) = run_seeds(system, repeated_seeds);
    assert_eq!(again, hashes[..again.len()], "seeds and hashes");
    totals
}

/// Checks that everything counted happened at least once.
fn expect_all_exercised(totals: &SearchTotals) {
    for (name, count) in totals.all_counters() {
        assert!(count > 0, "no seed exercised: {name}");
    }
}

#[test]
#[ignore = "long: `cargo xtask ci --only models` runs it"]
fn clusters_keep_their_promises_and_runs_are_deterministic() {
    expect_all_exercised(&check_promises(SystemKind::Kv, &SEEDS, &REPEATED_SEEDS));
}

#[test]
#[ignore = "long: `cargo xtask ci --only models` runs it"]
fn queues_keep_their_promises_and_runs_are_deterministic() {
    expect_all_exercised(&check_promises(SystemKind::Queue, &QUEUE_SEEDS, &QUEUE_REPEATED_SEEDS));
}

/// The other seeds take too long for `cargo test`.
#[test]
fn a_few_seeds_find_nothing_and_runs_are_deterministic() {
    use SystemKind::{Chat, Dht, Dynamo, Kv, Market, Queue, Store};
    for (system, count) in
        [(Kv, 8), (Queue, 8), (Dynamo, 8), (Dht, 1), (Store, 2), (Chat, 2), (Market, 2)]
    {
        let counters = check_promises(system, &(0..count), &(0..1)).counters;
        assert!(counters.reads > 0 && counters.writes > 0, "{system:?} counts no operations");
    }
}

#[test]
#[ignore = "long: `cargo xtask ci --only models` or `--only simulations` runs it"]
fn stores_keep_their_promises_and_runs_are_deterministic() {
    let totals = check_promises(SystemKind::Store, &STORE_SEEDS, &STORE_REPEATED_SEEDS);
    assert!(totals.counters.faults > 0 && totals.counters.lost > 0);
}

#[test]
#[ignore = "long: `cargo xtask ci --only models` or `--only simulations` runs it"]
fn chats_keep_their_promises_and_runs_are_deterministic() {
    let totals = check_promises(SystemKind::Chat, &CHAT_SEEDS, &CHAT_REPEATED_SEEDS);
    // These few seeds do not cover every fault, but they do cover every user action.
    let faults = totals.counters.each().into_iter().count();
    for (name, count) in totals.all_counters().into_iter().skip(faults) {
        assert!(count > 0, "no seed exercised: {name}");
    }
}

#[test]
#[ignore = "long: `cargo xtask ci --only models` or `--only simulations` runs it"]
fn shop_and_bank_agree_and_runs_are_deterministic() {
    let totals = check_promises(SystemKind::Market, &MARKET_SEEDS, &MARKET_REPEATED_SEEDS);
    for (name, count) in totals.all_counters().iter().filter(|(name, _)| name.starts_with("orders"))
    {
        assert!(*count > 0, "no seed exercised: {name}");
    }
}

#[test]
#[ignore = "long: `cargo xtask ci --only models` runs it"]
fn hash_tables_keep_their_promises_and_runs_are_deterministic() {
    let totals = check_promises(SystemKind::Dht, &DHT_SEEDS, &DHT_REPEATED_SEEDS);
    let counters = &totals.counters;
    assert!(counters.faults > 0 && counters.lost > 0 && counters.from_ended_processes > 0);
}

#[test]
#[ignore = "long: `cargo xtask ci --only models` runs it"]
fn leaderless_stores_keep_their_promises_and_runs_are_deterministic() {
    let totals = check_promises(SystemKind::Dynamo, &DYNAMO_SEEDS, &DYNAMO_REPEATED_SEEDS);
    let counters = &totals.counters;
    assert!(counters.crashes > 0 && counters.lost > 0 && counters.flushes > 0);
    for (name, count) in totals.all_counters().iter().filter(|(name, _)| name.contains(' ')) {
        let groups = ["changes", "requests", "nodes"];
        let is_expected = groups.iter().any(|group| name.starts_with(group));
        assert!(*count > 0 || !is_expected, "no seed exercised: {name}");
    }
}
