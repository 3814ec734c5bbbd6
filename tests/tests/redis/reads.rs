//! Replies that change without a write, cursors, and the limit of the memory.

use std::{
    collections::BTreeSet,
    time::{Duration, Instant},
};

use harness::{wait_for, wait_until};

use crate::redis::{
    resp::{Connection, Reply, ok},
    servers::Server,
};

fn number(reply: Reply) -> i64 {
    match reply {
        Reply::Integer(number) => number,
        Reply::Bulk(text) => text.parse().unwrap(),
        other => panic!("{other:?}"),
    }
}

/// The times that a node reports for the key `a`, and when it was asked.
#[derive(Debug)]
struct Times {
    asked_at: Instant,
    answered_at: Instant,
    left_ms: i64,
    left_s: i64,
    expires_at_ms: i64,
    now_s: i64,
}

impl Times {
    fn observe(client: &mut Connection) -> Self {
        let Reply::List(time) = client.execute(&["time"]).unwrap() else {
            panic!("a list was expected")
        };
        let asked_at = Instant::now();
        let [left_ms, left_s, expires_at_ms] = ["pttl", "ttl", "pexpiretime"]
            .map(|name| number(client.execute(&[name, "a"]).unwrap()));
        assert!((90_000..=100_001).contains(&left_s), "{left_s} seconds are left");
        let answered_at = Instant::now();
        let now_s = number(time[0].clone());
        Self { asked_at, answered_at, left_ms, left_s, expires_at_ms, now_s }
    }
}

/// Checks that the times follow the clock for more than a second without a log entry.
fn check_times_follow_the_clock(client: &mut Connection) {
    let (first, last) = wait_for("a second passes without a log entry", || {
        let applied = client.info("replication", "master_repl_offset");
        let first = Times::observe(client);
        wait_until("the time passes", || Times::observe(client).left_ms <= first.left_ms - 1200);
        let last = Times::observe(client);
        (client.info("replication", "master_repl_offset") == applied).then_some((first, last))
    });
    let passed = Duration::from_millis(first.left_ms.abs_diff(last.left_ms));
    let least = last.asked_at - first.answered_at;
    let most = last.answered_at - first.asked_at;
    let tolerance = Duration::from_millis(200);
    assert!(passed + tolerance >= least && passed <= most + tolerance, "{first:?}\n{last:?}");
    assert!(last.left_s < first.left_s && last.now_s > first.now_s, "{first:?}\n{last:?}");
    // The expiry time may shift slightly, because the cluster measures the offset between cluster time and the wall
    // clock again.
    assert!(last.expires_at_ms.abs_diff(first.expires_at_ms) <= 20, "{first:?}\n{last:?}");
}

#[test]
fn the_ttl_of_a_key_decreases_while_nobody_writes() {
    let server = Server::archipel(3);
    assert_eq!(server.open(0).execute(&["set", "a", "1", "ex", "100000"]).unwrap(), ok());
    for node in 0..3 {
        check_times_follow_the_clock(&mut server.open(node));
    }
}

#[test]
fn a_cursor_is_exact_as_a_float_and_valid_on_every_node() {
    let server = Server::archipel(3);
    let mut clients = [0, 1, 2].map(|node| server.open(node));
    let mut all = vec!["mset".to_owned()];
    all.extend((0..3000).flat_map(|key| [format!("{{tag}}{key}"), "x".to_owned()]));
    all.extend((0..3000).flat_map(|key| [format!("key{key}"), "x".to_owned()]));
    assert_eq!(clients[0].execute(&all).unwrap(), ok());
    let mut found = BTreeSet::new();
    let mut cursor = "0".to_owned();
    for round in 0.. {
        let Reply::List(page) =
            clients[round % 3].execute(&["scan", &cursor, "count", "50"]).unwrap()
        else {
            panic!("a page was expected");
        };
        let [Reply::Bulk(next), Reply::List(keys)] = &page[..] else { panic!("{page:?}") };
        found.extend(keys.iter().cloned());
        // A cursor must have at most 14 digits, because JavaScript stores numbers as doubles, and Lua prints only 14
        // digits.
        assert!(next.len() <= 14, "{next}");
        cursor.clone_from(next);
        if cursor == "0" {
            break;
        }
    }
    assert_eq!(found.len(), 6000);
    let script = "local cursor, count = 0, 0
        repeat
            local page = redis.call('SCAN', cursor, 'COUNT', 100)
            cursor, count = tonumber(page[1]), count + #page[2]
        until cursor == 0
        return count";
    assert_eq!(number(clients[1].execute(&["eval", script, "0"]).unwrap()), 6000);
}

#[test]
fn lowering_maxmemory_evicts_keys_without_another_write() {
    let server = Server::archipel(1);
    let mut client = server.open(0);
    let long = "x".repeat(1000);
    for key in 0..1000 {
        client.send(&["set", &key.to_string(), &long]).unwrap();
    }
    for _ in 0..1000 {
        assert_eq!(client.read().unwrap(), ok());
    }
    client.execute(&["config", "set", "maxmemory-policy", "allkeys-random"]).unwrap();
    assert_eq!(client.execute(&["config", "set", "maxmemory", "200kb"]).unwrap(), ok());
    wait_until("keys are evicted", || number(client.execute(&["dbsize"]).unwrap()) <= 200);
}
