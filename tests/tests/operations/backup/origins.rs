//! Nodes that begin with different data never form a cluster.

use harness::{
    Cluster, Node,
    http::{put_key, read_key},
    wait_until,
};

use super::{back_up, options_of, run, run_ok};
use crate::support::steady::start_node;

#[test]
fn nodes_from_different_etcd_snapshots_refuse_each_other_despite_the_same_token() {
    let (old, port) = start_node("kv", &[]);
    put_key(port, "day", "monday");
    let monday = back_up(&old);
    put_key(port, "day", "tuesday");
    let tuesday = old.folder.join("tuesday.backup").display().to_string();
    run_ok(&["backup", &tuesday, "--cluster", &old.addresses()]);

    let mut new = Cluster::new("two-days", 3);
    new.add_options(&["--cluster-token", "same"]);
    let create = |command: &str, file: &str, node: &Node| {
        let mut create = harness::archipel();
        create.args([command, file, "--"]).args(options_of(node));
        harness::run(&mut create).success();
    };
    create("restore", &monday, &new.nodes[0]);
    new.nodes[1].add_options(&["--import", &monday]);
    create("import", &tuesday, &new.nodes[2]);
    new.nodes.iter_mut().for_each(Node::start);
    wait_until("a node says why", || new.nodes[2].lines().contains("the same backup and bump"));
    for node in &new.nodes[..2] {
        assert_eq!(read_key(node.client_port, "day"), "monday");
    }
    assert!(!harness::is_ready(new.nodes[2].client_port));
    let doctor = run(&["doctor", "--cluster", &new.addresses(), "--json"]);
    assert!(doctor.stdout.contains("another-cluster"), "{doctor:?}");
}

#[test]
fn a_node_with_imported_data_refuses_a_peer_that_started_empty() {
    let (old, _) = start_node("kv", &[]);
    let mut new = Cluster::new("imported-and-empty", 2);
    new.nodes[0].add_options(&["--import", &back_up(&old)]);
    new.nodes.iter_mut().for_each(Node::start);
    wait_until("a node says why", || new.nodes[0].lines().contains("the same backup and bump"));
}
