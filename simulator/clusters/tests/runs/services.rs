//! The services of the nodes keep their guarantees, and their runs are reproducible.

use std::collections::BTreeSet;

use archipel_clusters::Scenario;

/// Runs seeds, and checks that the clients performed every action named in `counters`.
fn check(system: &str, seeds: u64, counters: &[&str]) {
    let mut done = BTreeSet::new();
    for seed in 0..seeds {
        let scenario: Scenario = format!("--seed {seed} --system {system} --services")
            .parse()
            .expect("the options are valid");
        let outcome = scenario.run(None);
        assert_eq!(outcome.bug, None, "archipel sim {scenario}");
        if seed < 2 {
            assert_eq!(scenario.run(None).hash, outcome.hash, "{scenario} is not deterministic");
        }
        done.extend(outcome.system_counters.into_iter().map(|(name, _)| name));
    }
    assert_eq!(done, counters.iter().copied().collect());
}

#[test]
fn watches_have_no_gaps_and_a_lock_has_one_holder() {
    check(
        "kv",
        6,
        &[
            "checked_leases",
            "compacted_watches",
            "created_watches",
            "held_locks",
            "long_polls",
            "observed_leaders",
            "progress_notifications",
            "renewals",
            "repeated_lock_calls",
            "stalled_renewals",
            "watched_changes",
        ],
    );
}

#[test]
#[ignore = "long: `cargo xtask ci --only models` or `--only simulations` runs it"]
fn consumers_are_woken_and_no_task_is_held_for_a_consumer_that_has_left() {
    check(
        "queue",
        6,
        &[
            "checked_delays",
            "delivered_tasks",
            "disconnected_consumers",
            "repeated_puts",
            "reserved_tasks",
        ],
    );
}

#[test]
#[ignore = "long: `cargo xtask ci --only models` or `--only simulations` runs it"]
fn blocked_clients_subscribers_and_caches_miss_nothing() {
    check(
        "store",
        6,
        &[
            "blocked_pops",
            "checked_barriers",
            "claimed_entries",
            "expired_keys",
            "invalidations",
            "ordered_pops",
            "popped_items",
            "received_messages",
            "woken_reads",
        ],
    );
}

#[test]
fn readers_get_each_message_of_a_room_until_they_are_banned() {
    check("chat", 6, &["bans", "catch_ups", "checked_barriers", "shown_messages", "visits"]);
}

#[test]
fn expiry_times_and_delays_follow_the_wall_clock_while_all_disks_stall() {
    let actions = "1000:stall-disk:1,1000:stall-disk:2,1000:stall-disk:3,\
                   3500:repair-disk:1,3500:repair-disk:2,3500:repair-disk:3";
    for system in ["queue", "store"] {
        let options = "--seed 2 --services --no-faults --nodes 3 --time-limit 6s";
        let scenario: Scenario =
            format!("{options} --system {system} --actions {actions}").parse().unwrap();
        assert_eq!(scenario.run(None).bug, None, "archipel sim {scenario}");
    }
}

#[test]
fn a_system_without_services_refuses_the_option() {
    let error = "--seed 1 --system dht --services".parse::<Scenario>().unwrap_err();
    assert!(error.to_string().contains("needs the system kv, queue, redis or chat"), "{error}");
}
