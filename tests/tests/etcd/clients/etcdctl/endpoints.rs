//! `endpoint health`, `status` and `hashkv`; `move-leader`; `defrag`; `version`.

use harness::wait_until;
use serde_json::Value;

use super::{Etcdctl, run_at};

/// The status of each endpoint.
fn statuses(etcdctl: &Etcdctl) -> Vec<Value> {
    let output = etcdctl.ok(&["endpoint", "status", "-w", "json"]);
    serde_json::from_str::<Vec<Value>>(&output).unwrap()
}

#[test]
#[ignore = "needs etcdctl: `cargo xtask ci --only foreign` runs it"]
fn endpoints_are_healthy_and_one_leads() {
    let etcdctl = Etcdctl::start();
    let health = etcdctl.run(&["endpoint", "health"]);
    assert_eq!(health.code, Some(0), "{health:?}");
    let healthy = health.stdout + &health.stderr;
    assert_eq!(
        healthy.matches("is healthy: successfully committed proposal").count(),
        3,
        "{healthy}"
    );
    let statuses = statuses(&etcdctl);
    let ids: Vec<u64> =
        statuses.iter().map(|one| one["Status"]["header"]["member_id"].as_u64().unwrap()).collect();
    for status in statuses.iter().map(|one| &one["Status"]) {
        assert!(ids.contains(&status["leader"].as_u64().unwrap()), "{status}");
        assert!(
            status["dbSize"].as_u64().unwrap() > 0 && status["raftIndex"].as_u64().unwrap() > 0
        );
        let version = status["version"].as_str().unwrap();
        assert_eq!(version.split('.').count(), 3, "{version}");
    }
    let table = etcdctl.ok(&["endpoint", "status", "-w", "table"]);
    assert!(table.contains("IS LEADER") && table.matches("true").count() == 1, "{table}");
}

#[test]
#[ignore = "needs etcdctl: `cargo xtask ci --only foreign` runs it"]
fn all_members_have_the_same_hash() {
    let etcdctl = Etcdctl::start();
    for number in 0..20 {
        etcdctl.ok(&["put", "a", &number.to_string()]);
    }
    // A linearizable read at each member makes sure that it has applied everything.
    (0..3).for_each(|index| assert_eq!(etcdctl.ok_at(index, &["get", "a"]), "a\n19\n"));
    let output = etcdctl.ok(&["endpoint", "hashkv", "-w", "json"]);
    let hashes: Vec<Value> = serde_json::from_str(&output).unwrap();
    let hash = |one: &Value| one["HashKV"]["hash"].as_u64().unwrap();
    assert!(hashes.iter().all(|one| hash(one) == hash(&hashes[0]) && hash(one) != 0), "{output}");
    let before = etcdctl.ok(&["endpoint", "hashkv", "--rev", "5", "-w", "json"]);
    assert!(!before.contains(&hash(&hashes[0]).to_string()), "{before}");
}

#[test]
#[ignore = "needs etcdctl: `cargo xtask ci --only foreign` runs it"]
fn leadership_moves_to_the_requested_member() {
    let etcdctl = Etcdctl::start();
    let leader = statuses(&etcdctl)[0]["Status"]["leader"].as_u64().unwrap();
    let ids: Vec<u64> = statuses(&etcdctl)
        .iter()
        .map(|one| one["Status"]["header"]["member_id"].as_u64().unwrap())
        .collect();
    let index = ids.iter().position(|id| *id == leader).unwrap();
    let next = (index + 1) % 3;
    let from = format!("{leader:x}");
    let to = format!("{:x}", ids[next]);
    // Only the leader can transfer leadership, so etcdctl looks for it among the endpoints.
    let output = etcdctl.ok(&["move-leader", &to]);
    assert_eq!(output, format!("Leadership transferred from {from} to {to}\n"));
    wait_until("all members follow the new leader", || {
        statuses(&etcdctl).iter().all(|one| one["Status"]["leader"] == ids[next])
    });
    let error = etcdctl.run_failing(&["move-leader", "1"]);
    assert!(error.contains("etcdserver: bad leader transferee"), "{error}");
}

#[test]
#[ignore = "needs etcdctl: `cargo xtask ci --only foreign` runs it"]
fn members_are_defragmented_one_by_one() {
    let etcdctl = Etcdctl::start();
    etcdctl.ok(&["put", "a", "1"]);
    for (index, member) in etcdctl.cluster.nodes.iter().enumerate() {
        let output = etcdctl.ok_at(index, &["defrag"]);
        let endpoint = member.address();
        assert_eq!(output, format!("Finished defragmenting etcd member[{endpoint}]\n"));
    }
    assert_eq!(etcdctl.ok(&["get", "a"]), "a\n1\n");
}

/// Given a URL as the endpoint, etcdctl 3.4 sends the whole URL as `:authority`. HTTP/2 forbids that, but Go's server
/// accepts it.
#[test]
#[ignore = "needs etcdctl: `cargo xtask ci --only foreign` runs it"]
fn an_endpoint_may_be_written_as_a_url() {
    let etcdctl = Etcdctl::start();
    let endpoints = etcdctl.cluster.urls().join(",");
    let output = run_at(&endpoints, &["endpoint", "status"]);
    assert_eq!(output.success().lines().count(), 3);
}
