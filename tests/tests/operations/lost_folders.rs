//! Nodes that have lost their data folders.

use std::fs;

use harness::{
    Cluster, Node,
    http::{get, post, put_key, read_key},
    wait_for, wait_until,
};
use serde_json::Value;

use crate::support::steady::{run, start_node, use_default_timeouts};

fn erase(node: &mut Node) {
    node.kill();
    fs::remove_dir_all(&node.folder).unwrap();
}

/// Starts these nodes, and waits until they serve.
fn start(cluster: &mut Cluster, indexes: &[usize]) {
    indexes.iter().for_each(|index| cluster.nodes[*index].start());
    cluster.wait_until_nodes_are_ready(indexes);
}

fn wait_until_fenced(node: &Node) {
    let stored = || node.folder.join("earlier-members").exists();
    wait_until("the node is fenced", || {
        node.status().is_some_and(|status| status["bootstrap"]["state"] == "fenced") && stored()
    });
    assert_eq!(get(node.client_port, "/ready").code(), "fenced");
    assert!(node.lines().contains("serves no clients"));
}

/// Waits until the doctor's report contains this text, and returns the report.
fn doctor_reports(addresses: &str, text: &str) -> String {
    wait_for(text, || {
        Some(run(&["doctor", "--cluster", addresses]).stdout).filter(|output| output.contains(text))
    })
}

/// A cluster that one node has created, and the others have joined.
fn grown_cluster(system: &str, nodes: usize) -> Cluster {
    let (mut cluster, _) = start_node(system, &[]);
    use_default_timeouts(&mut cluster.nodes[0]);
    for number in 2..=nodes {
        let mut node = Node::new(&cluster.folder, &format!("node{number}"));
        node.add_options(&["--system", system, "--join", &cluster.nodes[0].address()]);
        node.start();
        wait_until("it has joined", || {
            node.lines().contains("is a voter now") || system == "dynamo"
        });
        node.wait_until_ready();
        cluster.nodes.push(node);
    }
    cluster
}

/// Three first members, of which node2 and node3 have stored a key, and node1 has never run.
fn cluster_without_node1() -> Cluster {
    let mut cluster = Cluster::new("late-founder", 3);
    start(&mut cluster, &[1, 2]);
    put_key(cluster.nodes[2].client_port, "a", "old");
    cluster
}

#[test]
fn the_erased_founder_of_a_grown_cluster_is_fenced_until_it_joins_again() {
    let mut cluster = grown_cluster("kv", 3);
    let ports = cluster.client_ports();
    put_key(ports[0], "a", "old");
    erase(&mut cluster.nodes[0]);
    cluster.nodes[0].start();
    wait_until_fenced(&cluster.nodes[0]);
    doctor_reports(&cluster.nodes[0].address(), "is fenced");
    put_key(ports[1], "b", "the others go on");

    cluster.kill_all();
    cluster.nodes[0].start();
    wait_until_fenced(&cluster.nodes[0]);
    assert_eq!(post(ports[0], "/kv", r#"{"key": "a", "value": "new"}"#).status, 503);

    erase(&mut cluster.nodes[0]);
    let member = cluster.nodes[1].address();
    cluster.nodes[0].add_options(&["--join", &member]);
    cluster.start_all();
    assert_eq!(read_key(ports[0], "a"), "old");

    // Once the founder has replaced itself, the other members list it under a new id.
    let founder = &mut cluster.nodes[0];
    wait_until("it has replaced itself", || founder.lines().contains("is a voter now"));
    erase(founder);
    founder.options.truncate(founder.options.len() - 2);
    founder.start();
    wait_until_fenced(founder);
}

#[test]
fn an_erased_founder_that_started_alone_is_fenced_by_two_earlier_members_but_not_by_one() {
    // The chat is a special case, because a cluster that a single chat node founds gets a random id.
    for system in ["queue", "chat", "dynamo"] {
        let mut cluster = grown_cluster(system, 3);
        cluster.nodes.iter_mut().for_each(|node| _ = node.stop());
        erase(&mut cluster.nodes[0]);
        start(&mut cluster, &[0]);
        cluster.nodes[1].start();
        doctor_reports(&cluster.nodes[0].address(), "two-clusters");
        cluster.nodes[0].wait_until_ready();
        cluster.nodes[2].start();
        wait_until_fenced(&cluster.nodes[0]);
        let members = cluster.status(0).unwrap()["members"].as_array().unwrap().len();
        assert_eq!(members, 1, "earlier members with --join stay out of the new cluster");
    }
}

/// A cluster that a single chat node founds gets a random id, so the erased founder's new cluster has a different id
/// from that of the earlier members.
#[test]
fn a_serving_erased_founder_is_fenced_by_three_of_five_earlier_voters_but_not_by_two() {
    let mut cluster = grown_cluster("chat", 5);
    let voters = |status: Value| {
        status["members"]
            .as_array()
            .map(|all| all.iter().filter(|member| member["part"] == "voter").count())
    };
    wait_until("all nodes list five voters", || {
        (0..5).all(|index| cluster.status(index).and_then(voters) == Some(5))
    });
    cluster.nodes.iter_mut().for_each(|node| _ = node.stop());
    erase(&mut cluster.nodes[0]);
    start(&mut cluster, &[0]);
    cluster.nodes[1..3].iter_mut().for_each(Node::start);
    wait_until("both strays are refused", || {
        let conflicts = |status: Value| status["bootstrap"]["conflicts"].as_array().map(Vec::len);
        cluster.status(0).and_then(conflicts) == Some(2)
    });
    assert_eq!(cluster.status(0).unwrap()["bootstrap"]["state"], "serving");
    cluster.nodes[3].start();
    wait_until_fenced(&cluster.nodes[0]);
}

#[test]
fn two_clusters_that_share_only_an_erased_node_do_not_merge() {
    let mut cluster = cluster_without_node1();
    let ports = cluster.client_ports();
    cluster.nodes[2].kill();
    erase(&mut cluster.nodes[1]);
    start(&mut cluster, &[0, 1]);
    put_key(ports[0], "b", "new");
    doctor_reports(&cluster.addresses(), "never-seen");

    cluster.nodes[2].start();
    for node in &cluster.nodes {
        wait_until("each log names the conflict", || node.lines().contains("a new, empty cluster"));
    }
    doctor_reports(&cluster.addresses(), "node3 has the data");
    put_key(ports[0], "b", "the stray node stops nothing");
    assert!(get(ports[2], "/kv/b").status >= 500);

    cluster.kill_all();
    let [new, _, old] = [0, 1, 2].map(|index| cluster.nodes[index].folder.to_str().unwrap());
    let backup = cluster.folder.join("backup").display().to_string();
    run(&["backup", "--dir", new, "--dir", old, &backup]).expect(2, "different clusters");
}

#[test]
fn an_initial_member_that_starts_late_restores_the_majority_after_another_fails() {
    let mut cluster = cluster_without_node1();
    cluster.nodes[1].kill();
    start(&mut cluster, &[0]);
    assert_eq!(read_key(cluster.nodes[0].client_port, "a"), "old");
}

#[test]
fn no_write_is_lost_when_an_initial_member_is_erased_before_another_member_has_contacted_it() {
    let mut cluster = cluster_without_node1();
    cluster.nodes[2].kill();
    start(&mut cluster, &[0]);
    put_key(cluster.nodes[0].client_port, "a", "new");
    cluster.nodes[1].kill();
    erase(&mut cluster.nodes[0]);
    cluster.nodes[0].start();
    cluster.nodes[2].start();
    doctor_reports(&cluster.addresses(), "node3 has never met node1");
    start(&mut cluster, &[1]);
    assert_eq!(read_key(cluster.nodes[2].client_port, "a"), "new");
    wait_until_fenced(&cluster.nodes[0]);
}

#[test]
fn with_bootstrap_with_all_erased_nodes_form_a_new_cluster_only_if_no_node_has_data() {
    let mut cluster = Cluster::start("with-all", 3, &["--bootstrap-with-all"]);
    wait_until("the third node has stored all disks", || {
        fs::read_to_string(cluster.nodes[2].folder.join("founders"))
            .unwrap()
            .matches("\nfounder ")
            .count()
            == 3
    });
    cluster.kill_all();
    for node in &mut cluster.nodes[..2] {
        erase(node);
        fs::remove_file(&node.log).unwrap();
        node.start();
    }
    wait_until("they wait", || cluster.nodes[0].lines().contains("waits for node3."));
    cluster.nodes[2].start();
    cluster.nodes[..2].iter().for_each(wait_until_fenced);
    let report = doctor_reports(&cluster.addresses(), "lost-majority");
    assert!(report.contains("acknowledged writes may be lost"), "{report}");

    erase(&mut cluster.nodes[2]);
    cluster.start_all();
}

#[test]
fn the_third_nodes_data_survives_when_the_others_form_an_empty_cluster() {
    let mut cluster = Cluster::start("two-clusters", 3, &[]);
    let ports = cluster.client_ports();
    put_key(ports[2], "a", "old");
    let known_disks = cluster.nodes[2].folder.join("peers");
    wait_until("the third node has met both others", || {
        fs::read_to_string(&known_disks).is_ok_and(|text| text.matches("\npeer ").count() == 2)
    });
    cluster.nodes[2].stop();
    cluster.nodes[..2].iter_mut().for_each(Node::kill);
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
    let report = doctor_reports(&cluster.addresses(), "two-clusters");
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
        let node = &cluster.nodes[0];
        let empty = cluster.folder.join("empty");
        harness::run(&mut node.command_in(&empty)).expect(2, "--no-bootstrap forbids");
        assert!(!empty.exists());
        harness::run(node.command_in(&empty).args(["--check", "--join", &node.address()]))
            .success();
    }
}
