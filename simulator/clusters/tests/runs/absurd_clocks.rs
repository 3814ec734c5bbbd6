//! Wall clocks that are wrong by years stop no node, and break no guarantee that does not depend on them.

use archipel_clusters::Scenario;

fn check(options: &str, seeds: u64) {
    let mut has_effect = false;
    for seed in 0..seeds {
        let parse = |more| {
            format!("--seed {seed} {options} {more}")
                .parse::<Scenario>()
                .expect("the options are valid")
        };
        let scenario = parse("--absurd-clocks");
        let outcome = scenario.run(None);
        assert_eq!(outcome.bug, None, "archipel sim {scenario}");
        has_effect = has_effect || parse("").run(None).hash != outcome.hash;
    }
    assert!(has_effect, "{options}");
}

/// These runs need `--services`, because only the services pass the wall clock to the queue and the store.
#[test]
#[ignore = "long: `cargo xtask ci --only models` or `--only simulations` runs it"]
fn services_tolerate_absurd_clocks() {
    check("--system queue --services", 3);
    check("--system store --services", 2);
}

#[test]
#[ignore = "long: `cargo xtask ci --only models` runs it"]
fn every_system_tolerates_absurd_clocks() {
    for system in ["kv", "queue", "store", "chat"] {
        check(&format!("--system {system}"), 10);
        check(&format!("--system {system} --services"), 10);
    }
    check("--system market", 10);
    check("--system dynamo", 10);
}
