//! The idempotency keys of short connections do not pile up.

use harness::Cluster;

use super::{SYSTEM, full_disk::reply_to};

const USED: &str = r#"archipel_limit_used{limit="idempotency_key_bytes"}"#;

/// Puts and deletes a job, each on a new connection.
fn put_and_delete(port: u16) {
    let reply = reply_to(port, "put 0 0 60 1\r\nx\r\n");
    let job = reply.strip_prefix("INSERTED ").unwrap_or_else(|| panic!("{reply}"));
    assert_eq!(reply_to(port, &format!("delete {job}")), "DELETED\r\n");
}

#[test]
fn short_lived_beanstalkd_connections_share_one_stored_idempotency_key() {
    let mut cluster = Cluster::new("queue-keys", 3);
    let port = cluster.add_ports("--beanstalkd-address")[0];
    cluster.start_all_steady(&SYSTEM);
    (0..5).for_each(|_| put_and_delete(port));
    let bytes = cluster.metric(0, USED);
    assert!((1..100).contains(&bytes), "{bytes}");
}
