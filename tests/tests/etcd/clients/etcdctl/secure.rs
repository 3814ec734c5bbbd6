//! `--cacert`, `--cert` and `--key`, and users that are identified by certificates.

use harness::CommandResult;

use super::{failure, run_at};
use crate::etcd::servers::Cluster;

/// A cluster with TLS. Only ours is tested; etcd's documentation describes the same behaviour.
struct Secure(Cluster);

impl Secure {
    fn start() -> Self {
        Self(Cluster::start_inside_tls(&["root", "anna"]))
    }

    /// Runs a command with the certificate of a user.
    fn run_as(&self, user: &str, args: &[&str]) -> CommandResult {
        let at = |name: &str| self.0.cert_file(name);
        let cert = at(&format!("{user}.crt"));
        let key = at(&format!("{user}.key"));
        let options = ["--cacert", &at("ca.crt"), "--cert", &cert, "--key", &key];
        run_at(&self.0.urls().join(","), &[&options[..], args].concat())
    }
}

#[test]
#[ignore = "needs etcdctl: `cargo xtask ci --only foreign` runs it"]
fn a_client_certificate_identifies_its_user() {
    let secure = Secure::start();
    secure.run_as("root", &["put", "anna", "1"]).success();
    assert_eq!(secure.run_as("anna", &["get", "anna"]).success(), "anna\n1\n");
    for args in [
        "user add root --no-password",
        "user add anna --no-password",
        "role add anna",
        "role grant-permission anna readwrite anna",
        "user grant-role root root",
        "user grant-role anna anna",
        "auth enable",
    ] {
        secure.run_as("root", &args.split(' ').collect::<Vec<_>>()).success();
    }
    assert_eq!(secure.run_as("anna", &["put", "anna", "2"]).success(), "OK\n");
    let error = failure(secure.run_as("anna", &["put", "other", "2"]));
    assert!(error.contains("etcdserver: permission denied"), "{error}");
    assert_eq!(secure.run_as("root", &["get", "", "--from-key"]).success(), "anna\n2\n");
}
