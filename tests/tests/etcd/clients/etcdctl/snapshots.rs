//! `snapshot save`, `status` and `restore`.

use std::fs;

use serde_json::Value;

use super::{Etcdctl, run_at};
use crate::etcd::servers::{Cluster, Program};

#[test]
#[ignore = "needs etcd: `cargo xtask ci --only foreign` runs it"]
fn a_snapshot_contains_the_keys_and_can_be_restored() {
    let etcdctl = Etcdctl::start();
    for key in ["a", "b", "c"] {
        etcdctl.ok(&["put", key, "1"]);
    }
    etcdctl.ok(&["del", "c"]);
    let folder = &etcdctl.cluster.folder;
    let file = folder.join("saved.db").display().to_string();
    // All members must catch up first, because a snapshot contains only what its member has applied.
    etcdctl.cluster.wait_until_ready();
    let saved = etcdctl.ok_at(0, &["snapshot", "save", &file]);
    assert!(saved.ends_with(&format!("Snapshot saved at {file}\n")), "{saved}");
    assert_eq!(fs::metadata(&file).unwrap().len() % 512, 32, "a SHA-256 follows the pages");
    let status: Value =
        serde_json::from_str(&etcdctl.ok(&["snapshot", "status", &file, "-w", "json"])).unwrap();
    assert_eq!(status["revision"], 5, "{status}");
    assert!(status["totalKey"].as_u64().is_some_and(|rows| rows >= 4), "{status}");
    let restored = folder.join("restored").display().to_string();
    etcdctl.ok(&["snapshot", "restore", &file, "--data-dir", &restored]);
    assert!(fs::metadata(format!("{restored}/member/snap/db")).unwrap().len() > 0);
}

/// Queries that must have the same results after a restore of the data from [`fill`].
const QUERIES: [&[&str]; 6] = [
    &["get", "", "--prefix", "-w", "simple"],
    &["get", "changed", "--rev", "5"],
    &["get", "changed", "--rev", "6"],
    &["role", "get", "reader"],
    &["user", "get", "anna"],
    &["lease", "list"],
];

/// Creates history, a compaction, a lease, a role and a user, and saves a snapshot.
fn fill(etcdctl: &Etcdctl) -> String {
    for value in ["1", "2", "3"] {
        etcdctl.ok(&["put", "changed", value]);
        etcdctl.ok(&["put", "deleted", value]);
    }
    etcdctl.ok(&["del", "deleted"]);
    etcdctl.ok(&["compaction", "5"]);
    let granted = etcdctl.ok(&["lease", "grant", "1000"]);
    let lease = granted.split(' ').nth(1).expect("lease ID granted").to_owned();
    etcdctl.ok(&["put", "leased", "1", "--lease", &lease]);
    etcdctl.ok(&["role", "add", "reader"]);
    etcdctl.ok(&["role", "grant-permission", "reader", "read", "a", "b"]);
    etcdctl.ok(&["user", "add", "anna:secret"]);
    etcdctl.ok(&["user", "grant-role", "anna", "reader"]);
    let file = etcdctl.cluster.folder.join("saved.db").display().to_string();
    etcdctl.cluster.wait_until_ready();
    etcdctl.ok_at(0, &["snapshot", "save", &file]);
    file
}

/// Checks that all members of a cluster return the same data and hash as `etcdctl`'s cluster.
fn assert_same(etcdctl: &Etcdctl, other: &Cluster) {
    let hashkv = ["endpoint", "hashkv", "-w", "json"];
    for member in &other.nodes {
        let address = member.address();
        let run = |args: &[&str]| run_at(&address, args).success();
        for args in QUERIES {
            assert_eq!(run(args), etcdctl.ok(args), "{args:?}");
        }
        assert_eq!(hash(&run(&hashkv)), hash(&etcdctl.ok_at(0, &hashkv)));
    }
}

fn hash(output: &str) -> Value {
    serde_json::from_str::<Value>(output).unwrap()[0]["HashKV"]["hash"].clone()
}

#[test]
#[ignore = "needs etcd: `cargo xtask ci --only foreign` runs it"]
fn etcd_restores_our_snapshot() {
    let etcdctl = Etcdctl::start();
    let file = fill(&etcdctl);
    let etcd = Cluster::new(Program::Etcd, 1);
    let member = &etcd.nodes[0];
    let peer = format!("http://127.0.0.1:{}", member.peer_port);
    let folder = member.folder.display().to_string();
    let cluster = format!("member1={peer}");
    let options = ["--data-dir", &folder, "--name", "member1", "--initial-cluster", &cluster];
    let args = ["snapshot", "restore", &file, "--initial-advertise-peer-urls", &peer];
    etcdctl.ok(&[&args[..], &options].concat());
    assert_same(&etcdctl, &etcd.start_with(&[]));
}

#[test]
#[ignore = "needs etcd: `cargo xtask ci --only foreign` runs it"]
fn a_snapshot_of_etcd_can_be_imported() {
    let etcdctl = Etcdctl::start_program(Program::Etcd, 1);
    let file = fill(&etcdctl);
    let ours = Cluster::new(Program::Archipel, 3).start_with(&["--import", &file]);
    assert_same(&etcdctl, &ours);
}
