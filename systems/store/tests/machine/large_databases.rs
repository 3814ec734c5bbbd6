//! Large databases are emptied and swapped at once, and their rows are deleted later. Clients see no difference from
//! deleting the keys one by one.

use kernel::{ClusterTime, FormatVersion, Rng};
use store::{Command, Setting};

use crate::replica::{Replica, parse_command};

/// The last format in which databases are changed key by key.
const KEY_BY_KEY: FormatVersion = FormatVersion(7);

/// Writes keys of which some expire, and some have tree nodes.
fn fill(replica: &mut Replica, database: u64, keys: u64) {
    let command = |number: u64| match number % 100 {
        0 => format!("rpush key{number}{}", " a-rather-long-item".repeat(300)),
        1..30 => format!("set key{number} {database} px {}", 1 + number % 50 * 100),
        _ => format!("set key{number} {database}"),
    };
    let commands = [format!("select {database}")].into_iter().chain((0..keys).map(command));
    replica.run_all(commands.map(|command| parse_command(&command)).collect());
}

fn used_bytes(replica: &Replica) -> u64 {
    store::store_info(&replica.read_view()).expect("it can be read").used_bytes
}

#[test]
fn flushing_and_swapping_read_no_key() {
    let mut replica = Replica::new(FormatVersion::LATEST);
    fill(&mut replica, 0, 3_000);
    fill(&mut replica, 1, 3_000);
    replica.flush();
    for command in ["swapdb 0 1", "flushdb", "flushall"] {
        let before = replica.reads();
        assert_eq!(replica.run(command), "+OK\r\n");
        let reads = replica.reads() - before;
        assert!(reads < 20, "{command} reads {reads} rows");
    }
}

#[test]
fn the_rows_of_a_flushed_database_are_deleted_later() {
    let mut replica = Replica::new(FormatVersion::LATEST);
    fill(&mut replica, 0, 3_000);
    replica.run("flushall");
    assert_eq!(replica.run("dbsize"), ":0\r\n");
    assert!(used_bytes(&replica) > 100_000);
    assert!(replica.run_ticks() > 5, "an entry deletes only some keys");
    assert_eq!(used_bytes(&replica), 0);
    replica.check();
}

#[test]
fn a_flushed_store_is_not_full() {
    let mut replica = Replica::new(FormatVersion::LATEST);
    fill(&mut replica, 0, 3_000);
    replica.apply(&Command::Configure(Setting::MemoryBytesMax(1_000)));
    assert!(replica.run("set a 1").starts_with("-OOM"));
    replica.run("flushall");
    assert_eq!(replica.run("set a 1"), "+OK\r\n");
}

#[test]
fn watched_keys_are_touched_by_a_flush_or_a_swap_of_their_database() {
    let is_touched = |key: &'static str, meanwhile: &[&str]| {
        let mut replica = Replica::new(FormatVersion::LATEST);
        fill(&mut replica, 2, 600);
        // One entry writes the key in both databases, so both have the same revision.
        let both = ["set both 0", "select 1", "set both 1"];
        replica.run_all(both.map(parse_command).to_vec());
        fill(&mut replica, 0, 600);
        let watched = store::watch_keys(&replica.read_view(), 0, &[key.into()]).unwrap();
        replica.run_all(meanwhile.iter().map(|command| parse_command(command)).collect());
        replica.exec(&watched, &["set mine 1"]) == "*-1\r\n"
    };
    assert!(is_touched("both", &["flushall"]));
    assert!(is_touched("both", &["swapdb 0 1"]));
    assert!(is_touched("absent", &["set absent 1", "flushdb"]));
    assert!(is_touched("absent", &["swapdb 0 1", "select 1", "set absent 1", "swapdb 0 1"]));
    assert!(!is_touched("both", &["swapdb 1 2", "select 1", "flushdb"]));
}

#[test]
fn more_databases_can_be_flushed_than_there_are_namespaces() {
    let mut replica = Replica::new(FormatVersion::LATEST);
    let keys: String = (0..513).map(|number| format!(" {number} v")).collect();
    let round = [parse_command(&format!("mset{keys}")), parse_command("flushdb")];
    // Run all rounds in one entry, so that no dropped namespace is cleaned up in between.
    replica.run_all(round.iter().cycle().take(2 * 245).cloned().collect());
    assert_eq!(replica.run("keys *"), "*0\r\n");
    replica.run_ticks();
    assert_eq!(used_bytes(&replica), 0);
}

#[test]
fn a_swap_replaces_expired_keys_that_are_not_deleted_yet() {
    let mut replica = Replica::new(FormatVersion::LATEST);
    for (database, expiry) in [(0, " px 10"), (1, "")] {
        let sets = (0..100).map(|number| format!("set key{number} v{expiry}"));
        let commands = [format!("select {database}")].into_iter().chain(sets);
        replica.run_all(commands.map(|command| parse_command(&command)).collect());
    }
    replica.wait_ms(20);
    replica.run("swapdb 0 1");
    replica.run_ticks();
    assert_eq!(replica.run("dbsize"), ":100\r\n");
    replica.check();
}

#[test]
fn replies_match_a_store_that_flushes_and_swaps_key_by_key() {
    for seed in 0..3 {
        let mut rng = Rng::new(seed);
        let mut replicas = [FormatVersion::LATEST, KEY_BY_KEY].map(Replica::new);
        for step in 0..100 {
            let database = rng.below(3);
            let other = rng.below(3);
            let key = rng.below(900);
            let command = match rng.below(12) {
                0 => "flushall".to_owned(),
                1 | 2 => "flushdb".to_owned(),
                3..6 => format!("swapdb {database} {other}"),
                6 => format!("move key{key} {other}"),
                7 => format!("pexpire key{key} 300"),
                _ => format!("get key{key}"),
            };
            let fills = rng.ratio(1, 4);
            let wait_ns = rng.below(300_000_000);
            let [new, old] = replicas.each_mut().map(|replica| {
                replica.now = ClusterTime(replica.now.0 + wait_ns);
                if fills {
                    fill(replica, other, 300 + key);
                }
                let commands = [&format!("select {database}"), &command, "keys *"];
                replica.run_all(commands.map(parse_command).to_vec())
            });
            assert!(new == old, "seed {seed}, step {step}: {command} in database {database}");
            if step % 20 == 0 {
                replicas[0].check();
                replicas[0].flush();
            }
        }
    }
}
