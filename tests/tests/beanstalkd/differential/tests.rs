//! The comparisons, and how long they run.

use std::{env, thread, time::Duration};

use super::{
    Step, draw,
    run::{compare, run, run_in_time},
    scenarios::scenarios,
    send,
};
use crate::{beanstalkd::servers::Server, support::shrink::shrink};

/// The number of steps in a script.
const STEPS: usize = 400;

fn number(name: &str, default: u64) -> u64 {
    env::var(name).map_or(default, |text| text.parse().expect("it is a number"))
}

/// `ARCHIPEL_SEED` is the first seed, `ARCHIPEL_BEANSTALKD_SEEDS` how many there are.
#[test]
#[ignore = "needs beanstalkd: `cargo xtask ci --only foreign` runs it"]
fn random_requests_get_the_same_replies_as_from_beanstalkd() {
    let first = number("ARCHIPEL_SEED", 1);
    for seed in first..first + number("ARCHIPEL_BEANSTALKD_SEEDS", 3) {
        let node = usize::try_from(seed % 3).expect("below 3");
        let script = draw::script(seed, STEPS);
        if let Err(found) = run(&script, node) {
            // If shrinking removes a put, later steps refer to other jobs or to none, but the script is still valid.
            let run = |fewer: &[_]| run(fewer, node).err();
            let smallest =
                shrink(&found.script.clone(), found, |difference| difference.script.len(), run);
            panic!("Seed {seed}:\n{smallest}");
        }
    }
}

/// Runs a scenario, and returns the worst lateness of a timer on our server.
fn run_scenario(what: &str, script: &[Step]) -> Duration {
    run_in_time(script).unwrap_or_else(|found| panic!("{what}:\n{found}"))
}

#[test]
#[ignore = "needs beanstalkd: `cargo xtask ci --only foreign` runs it"]
fn timers_behave_as_in_beanstalkd() {
    thread::scope(|scope| {
        for (what, script) in scenarios() {
            scope.spawn(move || run_scenario(what, &script));
        }
    });
}

#[test]
#[ignore = "measures time: `cargo xtask soak` runs it"]
fn benchmark_timers_end_in_time() {
    for (what, script) in scenarios() {
        let lateness = run_scenario(what, &script);
        assert!(lateness < Duration::from_millis(500), "{what}: {lateness:?} late");
    }
}

/// Checks that the comparison can find a difference at all.
#[test]
#[ignore = "needs beanstalkd: `cargo xtask ci --only foreign` runs it"]
fn the_comparison_detects_a_difference_between_two_servers() {
    let one = Server::beanstalkd();
    let other = Server::beanstalkd();
    let script: Vec<Step> = vec![send(0, "put 1 0 10 1\r\na"), send(0, "peek-ready")];
    assert!(compare(&script, one.ports[0], other.ports[0]).is_ok());
    let delayed = vec![send(1, "put 9 1000 10 1\r\nb"), send(1, "reserve-with-timeout 0")];
    let found = compare(&delayed, one.ports[0], Server::beanstalkd().ports[0]);
    assert!(found.is_err(), "one server has a ready job, the other has none");
}
