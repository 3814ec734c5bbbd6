//! Searches, measurements and shrinking.

use std::time::Duration;

use archipel_clusters::{
    BugKind, KvCluster, RunSize, Scenario, Search, SearchTotals,
    dht::{Experiment, ExperimentResult},
    shrink,
    speed::{self, Speed},
};
use engine::{Counters, Simulation};

#[test]
fn every_seed_is_run_once_and_counted() {
    let mut seeds = Vec::new();
    let search = Search::of_seeds(3, 4, 2);
    let totals: SearchTotals = search.run(|finished, _| {
        seeds.extend(finished.map(|finished| finished.scenario.seed));
        true
    });
    seeds.sort_unstable();
    assert_eq!(seeds, [3, 4, 5, 6]);
    assert_eq!((totals.seeds, totals.findings), (4, 0));
    assert!(totals.counters.committed > 0 && totals.counters.virtual_ms > 16_000);
}

/// The round trip to node 3 takes 240 ms, and the node retries its request to the leader after 150 ms.
#[test]
fn a_read_on_a_follower_behind_a_slow_link_ends() {
    let scenario = "--no-faults --seed 7 --nodes 3 --spares 0 --clients 2 --scripted-clients --sessions-percent 0 \
                    --actions 1500:slow:3,1642:read:1@3";
    let scenario: Scenario = scenario.parse().expect("it is one");
    let outcome = scenario.run(None);
    assert!(outcome.bug.is_none(), "{:?}", outcome.bug);
    assert_eq!(outcome.counters.refused, 0, "a read is refused after its timeout");
}

/// Round trips take longer than the timeouts of requests, even after all faults have ended.
#[test]
fn a_cluster_with_a_node_far_away_serves_everywhere() {
    let common: Scenario = "--seed 0 --nodes 3 --remote-latency 100ms".parse().expect("it is one");
    let search = Search { common, ..Search::of_seeds(0, 12, 2) };
    let totals = search.run(|finished, _| {
        let found = finished.and_then(|finished| finished.outcome.bug.as_ref());
        assert!(found.is_none(), "{found:?}");
        true
    });
    assert_eq!(totals.seeds, 12);
}

#[test]
fn the_callback_can_end_a_search() {
    let totals = Search::of_seeds(0, u64::MAX, 1).run(|_, totals| totals.seeds < 2);
    assert!((2..5).contains(&totals.seeds), "{}", totals.seeds);
}

#[test]
#[ignore = "long: `cargo xtask ci --only models` or `--only simulations` runs it"]
fn a_measured_cluster_does_fifty_operations_a_second() {
    // A few runs are not enough: in some of them the leader is cut off for a long time.
    let mut counters = Counters::default();
    for seed in 0..20 {
        let report =
            Simulation::new(KvCluster::with_defaults(), speed::settings(3, seed), None).run();
        counters.add(&report.expect("the seed finds nothing").counters);
    }
    let speed = Speed { counters, ..speed::measure(3, Duration::ZERO) };
    let operations = speed.operations_per_100_s();
    assert!((3_000..8_000).contains(&operations), "{operations} operations in 100 s");
}

#[test]
#[ignore = "long: `cargo xtask ci --only models` or `--only simulations` runs it"]
fn a_finding_that_occurs_in_every_run_shrinks_to_a_minimal_scenario() {
    // No client gets a response within a millisecond, so each run finds a cluster without progress.
    let scenario: Scenario =
        "--seed 8 --nodes 5 --recovery-timeout 1ms".parse().expect("a scenario");
    let outcome = scenario.run(None);
    let before = RunSize::of(&scenario, &outcome);
    let mut smaller_count = 0;
    let shrunk = shrink(&scenario, &outcome, Duration::from_secs(3600), |_, _| smaller_count += 1);
    let after = RunSize::of(&shrunk.scenario, &shrunk.outcome);
    assert_eq!(shrunk.outcome.bug.expect("it still fails").kind, BugKind::Liveness);
    assert!(after.computers < before.computers && after.clients == 1, "{after:?}");
    assert!(after.faults <= 1 && after.events < before.events / 10, "{after:?}");
    assert!(smaller_count > 3 && shrunk.tries > smaller_count);
    let again = shrunk.scenario.to_string().parse::<Scenario>().expect("a scenario").run(None);
    assert_eq!(again.hash, shrunk.outcome.hash);
}

fn measured(seed: u64, hostile_percent: u64, paths: u64) -> ExperimentResult {
    let experiment = Experiment {
        seed,
        nodes: 100,
        churn_percent: 20,
        loss_percent: 10,
        hostile_percent,
        paths,
        minutes: 10,
        gets: 500,
    };
    experiment.run(|_| {})
}

#[test]
#[ignore = "long: `cargo xtask ci --only models` or `--only simulations` runs it"]
fn stored_values_are_found_and_equal_seeds_give_equal_measurements() {
    let first = measured(1, 0, 2);
    assert!(
        first.gets > 450 && first.found * 1000 >= first.gets * 999,
        "{} of {}",
        first.found,
        first.gets
    );
    assert!((100..300).contains(&first.hops.mean_hundredths()), "{}", first.hops.mean_hundredths());
    assert_eq!(measured(1, 0, 2), first);
    assert_ne!(measured(2, 0, 2).hash, first.hash);
}
