//! `alarm list` and `alarm disarm`.

use super::Etcdctl;

#[test]
#[ignore = "needs etcdctl: `cargo xtask ci --only foreign` runs it"]
fn a_healthy_cluster_has_no_alarms_and_accepts_disarm() {
    let etcdctl = Etcdctl::start();
    assert_eq!(etcdctl.ok(&["alarm", "list"]), "");
    assert_eq!(etcdctl.ok(&["alarm", "disarm"]), "");
}
