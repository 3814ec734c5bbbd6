//! Replies that change without a write, cursors, and the limit of the memory.

use std::{
    collections::BTreeSet,
    time::{Duration, Instant},
};

use harness::wait_until;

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

/// True if the times that a node reports for the key `a` follow the clock for more than a second without a log entry.
fn follows_the_clock(client: &mut Connection) -> bool {
    let observe = |client: &mut Connection| {
        let Reply::List(time) = client.execute(&["time"]).unwrap() else {
            panic!("a list was expected")
        };
        let [ms, seconds, date] = ["pttl", "ttl", "pexpiretime"]
            .map(|name| number(client.execute(&[name, "a"]).unwrap()));
        assert!((90_000..=100_001).contains(&seconds), "{seconds} seconds are left");
        (ms, seconds, date, number(time[0].clone()))
    };
    let applied = client.info("replication", "master_repl_offset");
    let (begin, (ms, seconds, date, time)) = (Instant::now(), observe(client));
    wait_until("the time passes", || observe(client).0 <= ms - 1200);
    let (later_ms, later_seconds, later_date, later_time) = observe(client);
    let passed = Duration::from_millis(ms.abs_diff(later_ms));
    passed.abs_diff(begin.elapsed()) <= Duration::from_millis(200)
        && later_seconds < seconds
        && later_time > time
        // The cluster measures anew how far its clock is behind the date.
        && later_date.abs_diff(date) <= 20
        && client.info("replication", "master_repl_offset") == applied
}

#[test]
fn the_remaining_time_of_a_key_passes_while_nobody_writes() {
    let server = Server::archipel(3);
    assert_eq!(server.open(0).execute(&["set", "a", "1", "ex", "100000"]).unwrap(), ok());
    for node in 0..3 {
        let mut client = server.open(node);
        // An entry of the leader or a pause of the machine spoils a measurement.
        wait_until("the times follow the clock", || follows_the_clock(&mut client));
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
    let (mut found, mut cursor) = (BTreeSet::new(), "0".to_owned());
    for round in 0.. {
        let Reply::List(page) =
            clients[round % 3].execute(&["scan", &cursor, "count", "50"]).unwrap()
        else {
            panic!("a page was expected");
        };
        let [Reply::Bulk(next), Reply::List(keys)] = &page[..] else { panic!("{page:?}") };
        found.extend(keys.iter().cloned());
        // JavaScript has doubles, and Lua prints them with 14 digits.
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
fn a_lower_limit_evicts_keys_without_another_write() {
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
