//! A transaction does nothing if a watched key was touched, whatever has become of the key since.

use kernel::{ClusterTime, FormatVersion};
use store::{Batch, Command, Eviction, Setting, WatchedKey};

use crate::replica::{Replica, parse_commands};

const UNTOUCHED: &str = "*1\r\n+OK\r\n";
const TOUCHED: &str = "*-1\r\n";

fn watch(replica: &Replica, key: &'static str) -> Vec<WatchedKey> {
    store::watch_keys(&replica.read_view(), 0, &[key.into()]).expect("it can be read")
}

/// The reply to a transaction that watches a key while other clients run commands.
fn exec_after(before: &[&str], meanwhile: &[&str]) -> String {
    let mut replica = Replica::new(FormatVersion::LATEST);
    before.iter().for_each(|args| _ = replica.run(args));
    let watched = watch(&replica, "key");
    meanwhile.iter().for_each(|args| _ = replica.run(args));
    replica.exec(&watched, &["set mine 1"])
}

#[test]
fn a_key_that_was_created_and_deleted_counts_as_touched() {
    assert_eq!(exec_after(&[], &["set key 1", "del key"]), TOUCHED);
    assert_eq!(exec_after(&[], &["rpush key 1", "lpop key"]), TOUCHED);
    assert_eq!(exec_after(&[], &["set key 1", "rename key other"]), TOUCHED);
    assert_eq!(exec_after(&[], &["set key 1", "flushall"]), TOUCHED);
    assert_eq!(exec_after(&["set key 1", "del key"], &["set key 1", "del key"]), TOUCHED);
}

#[test]
fn a_changed_key_counts_as_touched() {
    assert_eq!(exec_after(&[], &["set key 1"]), TOUCHED);
    assert_eq!(exec_after(&["set key 1"], &["del key"]), TOUCHED);
    assert_eq!(exec_after(&["set key 1"], &["del key", "set key 1"]), TOUCHED);
    assert_eq!(exec_after(&["set key 1"], &["expire key 100"]), TOUCHED);
}

#[test]
fn an_untouched_key_does_not_abort_the_transaction() {
    assert_eq!(exec_after(&[], &[]), UNTOUCHED);
    assert_eq!(exec_after(&["set key 1", "del key"], &["set other 1"]), UNTOUCHED);
    assert_eq!(exec_after(&["set key 1"], &["get key", "set other 1", "del other"]), UNTOUCHED);
    assert_eq!(exec_after(&[], &["del key", "lpop key", "expire key 5", "flushall"]), UNTOUCHED);
}

#[test]
fn an_expired_key_counts_as_touched() {
    for before in [&["set key 1 px 1000"][..], &[]] {
        let mut replica = Replica::new(FormatVersion::LATEST);
        before.iter().for_each(|args| _ = replica.run(args));
        let watched = watch(&replica, "key");
        if before.is_empty() {
            replica.run("set key 1 px 1000");
        }
        replica.now = ClusterTime(replica.now.0 + 2_000_000_000);
        assert_eq!(replica.exec(&watched, &["set mine 1"]), TOUCHED, "after {before:?}");
    }
}

#[test]
fn an_evicted_key_counts_as_touched() {
    let mut replica = Replica::new(FormatVersion::LATEST);
    replica.run("set seen 1");
    let watched = watch(&replica, "seen");
    replica.apply(&Command::Configure(Setting::Eviction(Eviction::AnyRandom)));
    replica.apply(&Command::Configure(Setting::MemoryBytesMax(1)));
    assert_eq!(replica.exec(&watched, &["set other 1"]), "*-1\r\n");
}

#[test]
fn a_key_created_and_deleted_by_an_earlier_batch_of_the_same_entry_counts_as_touched() {
    let mut replica = Replica::new(FormatVersion::LATEST);
    let watched = watch(&replica, "key");
    let batch = |requests, watched| Batch {
        is_transaction: true,
        watched,
        commands: parse_commands(requests),
        ..Batch::default()
    };
    let both = [batch(&["set key 1", "del key"], vec![]), batch(&["set mine 1"], watched)];
    replica.apply(&Command::Batches(both.to_vec()));
    assert_eq!(replica.run("exists mine"), ":0\r\n");
}

#[test]
fn keys_watched_before_an_upgrade_are_checked_as_before() {
    let mut replica = Replica::new(FormatVersion(5));
    let watched = watch(&replica, "key");
    replica.upgrade(FormatVersion::LATEST);
    assert_eq!(replica.exec(&watched, &["set mine 1"]), UNTOUCHED);
}
