//! `lease grant`, `timetolive`, `list`, `keep-alive`, `revoke`, and expiry.

use super::{Etcdctl, background::BackgroundCommand};

impl Etcdctl {
    /// Grants a lease and returns its id, in etcdctl's format.
    fn grant(&self, ttl_s: &str) -> String {
        let output = self.ok(&["lease", "grant", ttl_s]);
        let id = output.split_whitespace().nth(1).unwrap().to_owned();
        assert_eq!(output, format!("lease {id} granted with TTL({ttl_s}s)\n"));
        id
    }
}

#[test]
#[ignore = "needs etcdctl: `cargo xtask ci --only foreign` runs it"]
fn a_lease_holds_keys_until_it_is_revoked() {
    let etcdctl = Etcdctl::start();
    let lease = etcdctl.grant("3600");
    etcdctl.ok(&["put", "a", "1", "--lease", &lease]);
    let left = etcdctl.ok(&["lease", "timetolive", &lease, "--keys"]);
    let start = format!("lease {lease} granted with TTL(3600s), remaining(");
    assert!(left.starts_with(&start) && left.ends_with("attached keys([a])\n"), "{left}");
    assert_eq!(etcdctl.ok(&["lease", "list"]), format!("found 1 leases\n{lease}\n"));
    let once = etcdctl.ok(&["lease", "keep-alive", "--once", &lease]);
    assert_eq!(once, format!("lease {lease} keepalived with TTL(3600)\n"));
    assert_eq!(etcdctl.ok(&["lease", "revoke", &lease]), format!("lease {lease} revoked\n"));
    assert_eq!(etcdctl.ok(&["get", "a"]), "");
    let deleted = etcdctl.ok(&["lease", "timetolive", &lease]);
    assert_eq!(deleted, format!("lease {lease} already expired\n"));
    let error = etcdctl.run_failing(&["lease", "revoke", &lease]);
    assert!(error.contains("etcdserver: requested lease not found"), "{error}");
    let error = etcdctl.run_failing(&["put", "a", "1", "--lease", &lease]);
    assert!(error.contains("etcdserver: requested lease not found"), "{error}");
}

#[test]
#[ignore = "needs etcdctl: `cargo xtask ci --only foreign` runs it"]
fn a_lease_expires_unless_it_is_kept_alive() {
    let etcdctl = Etcdctl::start();
    let renewed = etcdctl.grant("5");
    let keeper = BackgroundCommand::start(&etcdctl, &["lease", "keep-alive", &renewed]);
    etcdctl.ok(&["put", "kept", "1", "--lease", &renewed]);
    // This lease is granted later, so without its keep-alive the other lease would expire first.
    etcdctl.ok(&["put", "left", "1", "--lease", &etcdctl.grant("5")]);
    let expiry = |key| BackgroundCommand::start(&etcdctl, &["watch", key, "--rev=2"]).take(6);
    assert_eq!(expiry("left"), ["PUT", "left", "1", "DELETE", "left", ""]);
    assert_eq!(etcdctl.ok(&["get", "left"]), "");
    assert_eq!(etcdctl.ok(&["get", "kept"]), "kept\n1\n");
    let kept_alive = format!("lease {renewed} keepalived with TTL(5)");
    assert!(keeper.stop().iter().all(|line| *line == kept_alive));
    assert_eq!(expiry("kept"), ["PUT", "kept", "1", "DELETE", "kept", ""]);
    assert_eq!(etcdctl.ok(&["get", "kept"]), "");
}
