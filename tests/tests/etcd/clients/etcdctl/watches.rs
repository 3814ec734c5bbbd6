//! `watch`.

use super::{Etcdctl, background::BackgroundCommand};

#[test]
#[ignore = "needs etcdctl: `cargo xtask ci --only foreign` or `--only interop` runs it"]
fn a_watch_delivers_history_before_new_events() {
    let etcdctl = Etcdctl::start();
    etcdctl.ok(&["put", "a", "1"]);
    etcdctl.ok(&["del", "a"]);
    let watch = BackgroundCommand::start(&etcdctl, &["watch", "a", "--rev=2"]);
    assert_eq!(watch.take(6), ["PUT", "a", "1", "DELETE", "a", ""]);
    etcdctl.ok(&["put", "a", "2"]);
    assert_eq!(watch.take(3), ["PUT", "a", "2"]);
    watch.stop();
}

#[test]
#[ignore = "needs etcdctl: `cargo xtask ci --only foreign` runs it"]
fn a_prefix_watch_includes_previous_values() {
    let etcdctl = Etcdctl::start();
    etcdctl.ok(&["put", "k1", "1"]);
    let watch =
        BackgroundCommand::start(&etcdctl, &["watch", "k", "--prefix", "--prev-kv", "--rev=3"]);
    etcdctl.ok(&["put", "k1", "2"]);
    assert_eq!(watch.take(5), ["PUT", "k1", "1", "k1", "2"]);
    etcdctl.ok(&["del", "k1"]);
    assert_eq!(watch.take(5), ["DELETE", "k1", "2", "k1", ""]);
    watch.stop();
}

#[test]
#[ignore = "needs etcdctl: `cargo xtask ci --only foreign` runs it"]
fn a_watch_of_a_compacted_revision_is_cancelled() {
    let etcdctl = Etcdctl::start();
    for value in ["1", "2", "3"] {
        etcdctl.ok(&["put", "a", value]);
    }
    etcdctl.ok(&["compaction", "4"]);
    // All members must apply the compaction first, because a lagging member would still have the history.
    etcdctl.cluster.wait_until_ready();
    let error = etcdctl.run_failing(&["watch", "a", "--rev=2"]);
    assert!(
        error.contains(
            "watch was canceled (etcdserver: mvcc: required revision has been compacted)"
        ),
        "{error}"
    );
}

/// As in etcd since 3.5.16, a watch that resumes at the compacted revision still gets the deletions of that revision.
#[test]
#[ignore = "needs etcdctl: `cargo xtask ci --only foreign` runs it"]
fn a_deletion_at_the_compacted_revision_is_seen() {
    let etcdctl = Etcdctl::start();
    etcdctl.ok(&["put", "a", "1"]);
    etcdctl.ok(&["del", "a"]);
    etcdctl.ok(&["compaction", "3", "--physical"]);
    // All members must apply the compaction first, because a lagging member would still have the history.
    etcdctl.cluster.wait_until_ready();
    let watch = BackgroundCommand::start(&etcdctl, &["watch", "a", "--rev=3"]);
    assert_eq!(watch.take(3), ["DELETE", "a", ""]);
    watch.stop();
}
