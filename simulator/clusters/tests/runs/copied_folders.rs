//! Runs in which copies of data folders are started, in place of their originals or beside them.

use archipel_clusters::{Scenario, SearchTotals};

fn check(seeds: std::ops::Range<u64>) {
    let mut totals = SearchTotals::default();
    for seed in seeds {
        let scenario = Scenario::from_seed(seed).with_override("copy-folders", 1);
        let outcome = scenario.run(None);
        assert!(outcome.bug.is_none(), "archipel sim {scenario}: {:?}", outcome.bug);
        totals.add(&outcome);
    }
    assert_eq!(totals.system_counters.len(), 5);
    assert!(totals.system_counters.values().all(|count| *count > 0), "{totals:?}");
}

#[test]
#[ignore = "long: `cargo xtask ci --only models` or `--only simulations` runs it"]
fn copies_of_folders_have_no_effect_or_end_with_a_diagnosis() {
    check(0..40);
}

#[test]
#[ignore = "long: `cargo xtask ci --only models` runs it"]
fn copies_of_folders_do_no_harm_in_many_runs() {
    check(40..400);
}
