//! Two transports with real sockets and TLS: which messages arrive, and which reasons a refused node gets.

use std::{fs, path::PathBuf, sync::Arc};

use kernel::{Index, NodeId};
use tls::{Authority, CertificateFiles, Credentials};

use super::{
    LinkState,
    tests::{TestNode, identity, run},
};
use crate::scratch::scratch;

/// An authority that issues certificates for nodes at 127.0.0.1.
struct TestAuthority {
    authority: Authority,
    root: PathBuf,
    folder: PathBuf,
}

impl TestAuthority {
    fn new(test: &str) -> Self {
        let folder = scratch(test);
        let (authority, issued) = Authority::generate().unwrap();
        let root = folder.join("ca.crt");
        fs::write(&root, issued.certificate).unwrap();
        Self { authority, root, folder }
    }

    /// The credentials of a node that trusts this authority.
    fn credentials(&self, name: &str, days: u32) -> Arc<Credentials> {
        self.credentials_by(&self.authority, name, days)
    }

    fn credentials_by(&self, issuer: &Authority, name: &str, days: u32) -> Arc<Credentials> {
        let issued = issuer.for_node(name, &["127.0.0.1".to_owned()], days).unwrap();
        let at = |ending: &str| self.folder.join(format!("{name}.{ending}"));
        fs::write(at("crt"), issued.certificate).unwrap();
        fs::write(at("key"), issued.key).unwrap();
        let files = CertificateFiles {
            authority: self.root.clone(),
            certificate: at("crt"),
            key: at("key"),
        };
        Arc::new(Credentials::open(files, false).unwrap())
    }
}

fn test_node(node: u64, credentials: Option<Arc<Credentials>>) -> TestNode {
    let mut test_node = TestNode::new(identity(1, node, u128::from(node)));
    test_node.transport = test_node.transport.with_credentials(credentials);
    test_node
}

#[test]
fn messages_arrive_in_order_over_tls() {
    let authority = TestAuthority::new("secure-order");
    let mut one = test_node(1, Some(authority.credentials("one", 1)));
    let mut two = test_node(2, Some(authority.credentials("two", 1)));
    one.add_member(2, two.address);
    let mut sent = 0;
    // More than a TLS session or a socket can buffer.
    while sent < 30_000 {
        one.send(2, sent);
        sent += 1;
        if sent % 300 == 0 {
            run(&mut one, &mut two, |_, two| two.received.len() as u64 == sent);
        }
    }
    assert!(two.received.iter().map(|(_, index)| *index).eq((0..sent).map(Index)));
    two.send(1, 7);
    run(&mut one, &mut two, |one, _| one.received == [(NodeId(2), Index(7))]);
    assert_eq!(one.link(), LinkState::Connected);
}

/// Connects `other` to a node with a certificate of `authority` until both have reported the refusal.
#[track_caller]
fn assert_refused(
    authority: &TestAuthority,
    mut other: TestNode,
    remote_notice: &str,
    local_notice: &str,
) {
    let mut node = test_node(2, Some(authority.credentials("node", 1)));
    other.add_member(2, node.address);
    other.send(2, 1);
    run(&mut other, &mut node, |other, node| {
        node.metrics().peers_refused.get() >= 2 && matches!(other.link(), LinkState::Refused(_))
    });
    assert!(node.received.is_empty());
    assert_eq!(
        (node.notice_count(remote_notice), other.notice_count(local_notice)),
        (1, 1),
        "{:?}",
        other.link()
    );
}

#[test]
fn an_expired_certificate_is_refused_with_a_reason_on_both_sides() {
    let authority = TestAuthority::new("secure-expired");
    let old = test_node(1, Some(authority.credentials("old", 0)));
    assert_refused(&authority, old, "refused: its certificate has expired", "which has expired");
}

#[test]
fn a_foreign_certificate_is_refused_with_a_reason_on_both_sides() {
    let authority = TestAuthority::new("secure-foreign");
    let (other, _) = Authority::generate().unwrap();
    let foreign = test_node(1, Some(authority.credentials_by(&other, "foreign", 1)));
    assert_refused(
        &authority,
        foreign,
        "issued by an authority that is not trusted here",
        "does not trust",
    );
}

#[test]
fn a_node_without_tls_is_told_why_it_is_refused() {
    let authority = TestAuthority::new("secure-plain");
    assert_refused(
        &authority,
        test_node(1, None),
        "does not use TLS",
        "it requires TLS between nodes",
    );
}

#[test]
fn a_node_without_tls_recognizes_tls() {
    let authority = TestAuthority::new("secure-alone");
    let mut one = test_node(1, Some(authority.credentials("one", 1)));
    let mut plain = test_node(2, None);
    one.add_member(2, plain.address);
    one.send(2, 1);
    run(&mut one, &mut plain, |_, plain| plain.notice_count("it sent TLS") == 1);
    assert!(plain.received.is_empty());
}
