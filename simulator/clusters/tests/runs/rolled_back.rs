//! Commands that exceed their work limit are rolled back on all replicas, whatever faults are injected.

use archipel_clusters::{Scenario, Search, SystemKind};

#[test]
#[ignore = "long: `cargo xtask ci --only models` runs it"]
fn every_system_tolerates_commands_that_are_rolled_back() {
    for system in
        [SystemKind::Kv, SystemKind::Queue, SystemKind::Store, SystemKind::Chat, SystemKind::Market]
    {
        let common =
            Scenario { system, ..Scenario::default() }.with_override("low-work-limit-one-in", 6);
        let search = Search { common, ..Search::of_seeds(0, 20, 2) };
        let totals = search.run(|finished, _| {
            let bug = finished.and_then(|finished| finished.outcome.bug.as_ref());
            assert_eq!(
                bug,
                None,
                "{system}: {:?}",
                finished.map(|finished| finished.scenario.to_string())
            );
            true
        });
        assert!(totals.counters.rolled_back > 100, "{system}: {}", totals.counters.rolled_back);
    }
}
