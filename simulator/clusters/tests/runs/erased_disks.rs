//! Runs in which arbitrary disks are erased, and their nodes restart with the same options.

use archipel_clusters::{Scenario, SearchTotals};

fn check(seeds: std::ops::Range<u64>) {
    let mut totals = SearchTotals::default();
    for seed in seeds {
        let scenario = Scenario::from_seed(seed).with_override("erase-disks", 1);
        let outcome = scenario.run(None);
        assert!(outcome.bug.is_none(), "archipel sim {scenario}: {:?}", outcome.bug);
        totals.add(&outcome);
    }
    assert_eq!(totals.system_counters.len(), 3);
    assert!(totals.system_counters.values().all(|count| *count > 0), "{totals:?}");
}

#[test]
#[ignore = "long: `cargo xtask ci --only models` or `--only simulations` runs it"]
fn erased_disks_never_mix_two_histories_or_stop_a_healthy_cluster() {
    check(0..40);
}

#[test]
#[ignore = "long: `cargo xtask ci --only models` runs it"]
fn erased_disks_do_no_harm_in_many_runs() {
    check(40..1000);
}
