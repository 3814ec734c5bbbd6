//! Nodes that have lost their data folders.

use std::fs;

use harness::{Cluster, wait_for, wait_until};

use crate::real::{
    cluster::{run, start_node},
    http::{put_key, read_key},
};

#[test]
fn the_data_of_the_third_node_survives_an_empty_cluster_of_the_others() {
    let mut cluster = Cluster::start("two-clusters", 3, &[]);
    let ports = cluster.client_ports();
    put_key(ports[2], "a", "old");
    let known_disks = cluster.nodes[2].folder.join("peers");
    wait_until("the third node has met both others", || {
        fs::read_to_string(&known_disks).is_ok_and(|text| text.matches("\npeer ").count() == 2)
    });
    cluster.nodes[2].stop();
    cluster.nodes[..2].iter_mut().for_each(harness::Node::kill);
    for node in &mut cluster.nodes[..2] {
        fs::remove_dir_all(&node.folder).unwrap();
        node.start();
    }
    cluster.wait_until_nodes_are_ready(&[0, 1]);
    put_key(ports[0], "a", "new");

    cluster.nodes[2].start();
    for node in &cluster.nodes {
        wait_until("each log names the conflict", || node.lines().contains("a new, empty cluster"));
    }
    let report = wait_for("the doctor names it", || {
        let report = run(&["doctor", "--cluster", &cluster.addresses()]).stdout;
        report.contains("two-clusters").then_some(report)
    });
    assert!(report.contains("node3 has the data") && !report.contains("replace-disk"), "{report}");

    cluster.kill_all();
    let backup = cluster.folder.join("backup").display().to_string();
    run(&["backup", "--dir", cluster.nodes[2].folder.to_str().unwrap(), &backup]).success();
    let (_restored, port) = start_node("kv", &["--restore", &backup]);
    assert_eq!(read_key(port, "a"), "old");
}

#[test]
fn a_node_that_must_not_bootstrap_only_resumes_or_joins() {
    for system in ["kv", "dynamo"] {
        let (mut cluster, _) = start_node(system, &[]);
        cluster.kill_all();
        cluster.add_options(&["--no-bootstrap"]);
        cluster.start_all();
        let (node, empty) = (&cluster.nodes[0], cluster.folder.join("empty"));
        harness::run(&mut node.command_in(&empty)).expect(2, "--no-bootstrap forbids");
        assert!(!empty.exists());
        harness::run(node.command_in(&empty).args(["--check", "--join", &node.address()]))
            .success();
    }
}
