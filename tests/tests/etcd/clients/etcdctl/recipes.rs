//! `lock` and `elect`: recipes that `etcdctl` builds from transactions, leases and watches.

use super::{Etcdctl, background::BackgroundCommand};

#[test]
#[ignore = "needs etcdctl: `cargo xtask ci --only foreign` or `--only interop` runs it"]
fn a_lock_has_one_holder_and_passes_to_the_next_waiter() {
    let etcdctl = Etcdctl::start();
    let first = BackgroundCommand::start(&etcdctl, &["lock", "door", "--ttl", "3600"]);
    let lock_key = first.next();
    assert!(lock_key.starts_with("door/"), "{lock_key}");
    let second = BackgroundCommand::start(&etcdctl, &["lock", "door", "--ttl", "3600"]);
    let eldest = ["get", "door", "--prefix", "--keys-only", "--limit=1", "--sort-by=CREATE"];
    assert_eq!(etcdctl.ok(&eldest).trim(), lock_key);
    first.stop();
    let next = second.next();
    assert!(next.starts_with("door/") && next != lock_key, "{next}");
    second.stop();
    assert_eq!(etcdctl.ok(&["get", "door", "--prefix"]), "");
}

#[test]
#[ignore = "needs etcdctl: `cargo xtask ci --only foreign` runs it"]
fn a_command_runs_under_a_lock() {
    let etcdctl = Etcdctl::start();
    let args = ["lock", "door", "--", "sh", "-c", "echo $ETCD_LOCK_KEY $ETCD_LOCK_REV"];
    let output = etcdctl.ok(&args);
    assert!(output.starts_with("door/") && output.trim_end().ends_with(" 2"), "{output}");
    etcdctl.run_failing(&["lock", "door", "--", "sh", "-c", "exit 7"]);
}

#[test]
#[ignore = "needs etcdctl: `cargo xtask ci --only foreign` runs it"]
fn candidates_are_elected_one_after_the_other() {
    let etcdctl = Etcdctl::start();
    let first = BackgroundCommand::start(&etcdctl, &["elect", "chair", "anna"]);
    let key = first.next();
    assert!(key.starts_with("chair/"), "{key}");
    assert_eq!(first.next(), "anna");
    let second = BackgroundCommand::start(&etcdctl, &["elect", "chair", "bert"]);
    let listener = BackgroundCommand::start(&etcdctl, &["elect", "chair", "--listen"]);
    assert_eq!(listener.next(), key);
    assert_eq!(listener.next(), "anna");
    first.stop();
    assert!(second.next().starts_with("chair/"));
    assert_eq!(second.next(), "bert");
    assert!(listener.next().starts_with("chair/"));
    assert_eq!(listener.next(), "bert");
    listener.stop();
    second.stop();
}
