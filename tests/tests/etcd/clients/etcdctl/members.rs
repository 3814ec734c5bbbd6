//! `member list`, `add`, `update`, `remove`, `promote`.

use harness::{free_port, wait_for};

use super::Etcdctl;

/// The fields of this member's line in `member list`.
fn member(etcdctl: &Etcdctl, name: &str) -> Vec<String> {
    let list = etcdctl.ok(&["member", "list"]);
    let mut lines = list.lines().map(|line| line.split(", ").map(String::from).collect());
    lines.find(|fields: &Vec<String>| fields[2] == name).unwrap_or_else(|| panic!("{name}: {list}"))
}

#[test]
#[ignore = "needs etcdctl: `cargo xtask ci --only foreign` runs it"]
fn members_are_listed_with_their_addresses() {
    let etcdctl = Etcdctl::start();
    assert_eq!(etcdctl.ok(&["member", "list"]).lines().count(), 3);
    for known in &etcdctl.cluster.nodes {
        let fields = member(&etcdctl, &known.name);
        assert!(u64::from_str_radix(&fields[0], 16).is_ok_and(|id| id > 0), "{fields:?}");
        assert_eq!(fields[1], "started");
        assert_eq!(fields[4], format!("http://{}", known.address()), "{fields:?}");
        assert_eq!(fields[5], "false", "no learner: {fields:?}");
    }
}

#[test]
#[ignore = "needs etcdctl: `cargo xtask ci --only foreign` runs it"]
fn a_learner_is_added_updated_and_removed() {
    let etcdctl = Etcdctl::start();
    let nowhere = format!("--peer-urls=http://127.0.0.1:{}", free_port());
    // Membership changes need members that have been connected for a while.
    let added = wait_for("a member that is added", || {
        let output = etcdctl.run(&["member", "add", "fourth", "--learner", &nowhere]);
        (!output.stderr.contains("unhealthy cluster")).then(|| output.success())
    });
    assert!(
        added.starts_with("Member ") && added.contains("ETCD_INITIAL_CLUSTER_STATE=\"existing\""),
        "{added}"
    );
    let fields = member(&etcdctl, "");
    assert_eq!((fields[1].as_str(), fields[5].as_str()), ("unstarted", "true"), "{fields:?}");
    let id = &fields[0];
    let error = etcdctl.run_failing(&["member", "promote", id]);
    assert!(
        error
            .contains("etcdserver: can only promote a learner member which is in sync with leader"),
        "{error}"
    );
    let elsewhere = format!("--peer-urls=http://127.0.0.1:{}", free_port());
    let updated = etcdctl.ok(&["member", "update", id, &elsewhere]);
    assert!(updated.starts_with(&format!("Member {id:>16} updated in cluster ")), "{updated}");
    let removed = etcdctl.ok(&["member", "remove", id]);
    assert!(removed.starts_with(&format!("Member {id:>16} removed from cluster ")), "{removed}");
    let error = etcdctl.run_failing(&["member", "remove", id]);
    assert!(error.contains("etcdserver: member not found"), "{error}");
    assert_eq!(etcdctl.ok(&["member", "list"]).lines().count(), 3);
}

#[test]
#[ignore = "needs etcdctl: `cargo xtask ci --only foreign` runs it"]
fn a_voter_cannot_be_promoted_and_an_address_cannot_be_used_twice() {
    let etcdctl = Etcdctl::start();
    let fields = member(&etcdctl, "member1");
    let error = etcdctl.run_failing(&["member", "promote", &fields[0]]);
    assert!(error.contains("etcdserver: can only promote a learner member"), "{error}");
    let taken = format!("--peer-urls={}", fields[3]);
    let error = wait_for("an address that is taken", || {
        let output = etcdctl.run(&["member", "add", "fourth", &taken]);
        (!output.stderr.contains("unhealthy cluster")).then_some(output.stderr)
    });
    assert!(error.contains("etcdserver: Peer URLs already exists"), "{error}");
}
