//! Runs the script `side_by_side.txt` with several clients on Redis and on ours, and compares all replies.

use std::collections::BTreeMap;

use crate::redis::servers::{Release, Server};

const SCRIPT: &str = include_str!("side_by_side.txt");

/// Returns each line of the script that has a reply, with the reply.
fn run(server: &Server) -> Vec<(&'static str, String)> {
    let open = || server.open(0);
    let mut control = open();
    let mut clients = BTreeMap::new();
    let mut replies = Vec::new();
    for line in SCRIPT.lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
        if let Some(count) = line.strip_prefix("= ") {
            control.wait_until_blocked(count.parse().unwrap());
            continue;
        }
        let client = clients.entry(&line[..1]).or_insert_with(open);
        let request: Vec<&str> = line[2..].split_whitespace().collect();
        if !request.is_empty() {
            client.send(&request).unwrap();
        }
        if &line[1..2] != ">" {
            replies.push((line, format!("{:?}", client.read())));
        }
    }
    replies
}

#[test]
#[ignore = "needs redis-server: `cargo xtask ci --only foreign` runs it"]
fn clients_that_block_watch_and_subscribe_get_the_same_replies_as_from_redis() {
    let redis = run(&Server::release(Release::Redis8, &[]));
    let archipel = run(&Server::archipel(1));
    let different: Vec<String> = redis
        .iter()
        .zip(&archipel)
        .filter(|(one, other)| one != other)
        .map(|((line, redis), (_, ours))| format!("{line}\n  Redis: {redis}\n  ours:  {ours}"))
        .collect();
    assert!(different.is_empty(), "{}", different.join("\n"));
}
