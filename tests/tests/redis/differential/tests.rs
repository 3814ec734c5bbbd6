//! The comparisons, and how long they run.

use std::env;

use super::{Request, draw, large, run::Pair};
use crate::redis::servers::{Release, Server, members};

/// The number of requests for each seed.
const REQUESTS: usize = 300;

fn number(name: &str, default: u64) -> u64 {
    env::var(name).map_or(default, |text| text.parse().expect("it is a number"))
}

/// Runs the requests of some seeds on both servers. `ARCHIPEL_SEED` is the first seed, `ARCHIPEL_REDIS_SEEDS` their
/// number.
fn compare(seeds: u64, requests: impl Fn(u64) -> Vec<Request>) {
    let redis = Server::release(Release::Redis8, &[]);
    let archipel = Server::archipel(members());
    let first = number("ARCHIPEL_SEED", 1);
    let goes_on = env::var_os("ARCHIPEL_GO_ON").is_some();
    let mut found = 0;
    for seed in first..first + number("ARCHIPEL_REDIS_SEEDS", seeds) {
        let node = usize::try_from(seed).unwrap() % archipel.ports.len();
        let pair = Pair { redis: redis.ports[0], archipel: archipel.ports[node] };
        let requests = requests(seed);
        if let Err(difference) = pair.run(&requests) {
            let smallest = pair.shrink(difference);
            assert!(goes_on, "Seed {seed}:\n{smallest}");
            eprintln!("Seed {seed}:\n{smallest}\n");
            found += 1;
        }
    }
    assert_eq!(found, 0, "seeds with a difference");
}

#[test]
#[ignore = "needs redis-server: `cargo xtask ci --only foreign` runs it"]
fn random_requests_get_the_same_replies_as_from_redis() {
    compare(30, |seed| draw::requests(seed, REQUESTS));
}

#[test]
#[ignore = "needs redis-server: `cargo xtask ci --only foreign` runs it"]
fn large_collections_get_the_same_replies_as_from_redis() {
    compare(12, |seed| large::requests(seed, REQUESTS));
}

/// Checks that the comparison can find a difference at all.
#[test]
#[ignore = "needs redis-server: `cargo xtask ci --only foreign` runs it"]
fn the_comparison_detects_a_difference_between_two_servers() {
    let one = Server::release(Release::Redis8, &[]);
    let other = Server::release(Release::Redis8, &[]);
    let request = |args: &[&str]| -> Request { args.iter().map(|arg| (*arg).to_owned()).collect() };
    let pair = Pair { redis: one.ports[0], archipel: other.ports[0] };
    assert!(pair.run(&[request(&["set", "a", "1"]), request(&["get", "a"])]).is_ok());
    let found = pair.run(&[request(&["config", "get", "port"])]);
    assert!(found.is_err(), "each has a port of its own");
}
