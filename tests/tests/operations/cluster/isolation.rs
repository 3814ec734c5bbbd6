//! A node that is fenced, removed or partitioned says so, and commands and joining nodes rely on the others.

use std::fs;

use harness::{
    Cluster, Node, free_port,
    http::{delete, get, post, put_key, read_key},
    wait_for, wait_until,
};
use serde_json::Value;

use crate::support::steady::run;

fn erase(node: &mut Node) {
    node.kill();
    fs::remove_dir_all(&node.folder).unwrap();
}

/// Waits until a node reports this kind of isolation, and checks that none of its routes then reports a leader.
fn wait_for_isolation(node: &Node, isolation: &str) {
    let status =
        wait_for(isolation, || node.status().filter(|status| status["isolation"] == isolation));
    assert!(status["leader"].is_null() && status["role"] != "leader", "{status}");
    let members = get(node.client_port, "/members").body;
    assert!(members["leader"].is_null() && members["isolation"] == isolation, "{members}");
    assert_eq!(get(node.client_port, "/ready").status, 503);
    assert_eq!(get(node.client_port, "/health").body["healthy"], false);
    assert!(get(node.client_port, "/metrics").text.contains("\narchipel_raft_is_leader 0"));
}

/// Starts a node with `--join`.
fn start_joiner(cluster: &Cluster, name: &str, addresses: &str) -> Node {
    let mut node = Node::new(&cluster.folder, name);
    node.add_options(&["--join", addresses]);
    node.start();
    node
}

/// Adds a voter to the cluster, through the addresses of all its nodes.
fn grow(cluster: &mut Cluster, name: &str) {
    let node = start_joiner(cluster, name, &cluster.addresses());
    wait_until("the node has joined", || node.lines().contains("is a voter now"));
    cluster.nodes.push(node);
}

/// A cluster that `node1` has created, and two others have joined. It stores the key `a`.
fn grown_cluster() -> Cluster {
    let mut cluster = Cluster::start("grown", 1, &[]);
    grow(&mut cluster, "node2");
    grow(&mut cluster, "node3");
    put_key(cluster.nodes[2].client_port, "a", "kept");
    cluster
}

/// Three nodes that were restored from a backup with the key `a`, and whose first one is erased and fenced. Its cluster
/// id differs from that of the others.
fn restored_cluster_with_fenced_node() -> Cluster {
    let old = Cluster::start("original", 1, &[]);
    put_key(old.nodes[0].client_port, "a", "kept");
    let backup = old.folder.join("backup").display().to_string();
    run(&["backup", &backup, "--cluster", &old.addresses()]).success();
    let mut cluster = Cluster::start("restored", 3, &["--restore", &backup]);
    let first = &mut cluster.nodes[0];
    erase(first);
    first.options.truncate(first.options.len() - 2);
    first.start();
    wait_for_isolation(first, "fenced");
    cluster
}

/// The names in `archipel member list`, once a majority has confirmed them.
fn member_names(addresses: &str) -> Vec<String> {
    let listed = wait_for("a confirmed list", || {
        let result = run(&["member", "list", "--json", "--cluster", addresses]);
        result.stderr.is_empty().then(|| result.success())
    });
    let listed: Value = serde_json::from_str(&listed).unwrap();
    let members = listed["members"].as_array().unwrap().iter();
    let mut names: Vec<String> =
        members.map(|member| member["name"].as_str().unwrap().into()).collect();
    names.sort();
    names
}

/// Removes a member. An attempt can fail during the previous change, or have an unknown outcome in an election.
fn remove(addresses: &str, member: &str) {
    wait_until("the member is removed", || {
        run(&["member", "remove", member, "--cluster", addresses]);
        !member_names(addresses).iter().any(|name| name == member)
    });
}

/// Waits until the doctor reports `cause`, and no finding that blames the options or the network.
fn wait_for_diagnosis(addresses: &str, cause: &str) {
    wait_until(cause, || {
        let report = run(&["doctor", "--cluster", addresses]).stdout;
        eprintln!("{report}");
        let has = |code: &str| report.contains(&format!("{code}: "));
        has(cause) && !["refused", "another-cluster", "unreachable"].into_iter().any(has)
    });
}

#[test]
fn a_new_node_joins_the_restored_cluster_although_a_fenced_node_responds_first() {
    let mut cluster = restored_cluster_with_fenced_node();
    let addresses = cluster.addresses();
    wait_for_diagnosis(&addresses, "fenced");
    remove(&addresses, "node1");
    grow(&mut cluster, "node4");
    assert_eq!(read_key(cluster.nodes[3].client_port, "a"), "kept");
    assert_eq!(member_names(&addresses), ["node2", "node3", "node4"]);
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn a_new_node_stores_nothing_while_only_a_fenced_node_responds() {
    let mut cluster = restored_cluster_with_fenced_node();
    cluster.nodes[1..].iter_mut().for_each(Node::kill);
    let joiner = start_joiner(&cluster, "node4", &cluster.addresses());
    wait_until("the node says why it waits", || joiner.lines().contains("is fenced"));
    assert!(!joiner.folder.join("joining").exists());
    let list = run(&["member", "list", "--cluster", &cluster.addresses()]);
    list.expect(0, "may be outdated");

    cluster.nodes[1..].iter_mut().for_each(Node::start);
    wait_until("the node has joined", || joiner.lines().contains("is a voter now"));
    assert_eq!(read_key(joiner.client_port, "a"), "kept");
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn the_doctor_reports_a_node_that_has_joined_the_wrong_cluster() {
    let cluster = Cluster::start("right", 3, &[]);
    let addresses = cluster.addresses();
    // The node stores the id of another cluster, whose data cannot reach it.
    let wrong = Cluster::start("wrong", 1, &[]);
    let mut node = Node::new(&cluster.folder, "node4");
    let unused = format!("127.0.0.1:{}", free_port());
    node.add_options(&["--join", &wrong.addresses(), "--peer-advertised", &unused]);
    node.start();
    let id = wait_for("the node runs", || Some(node.status()?["node"]["id"].as_str()?.to_owned()));
    node.kill();
    drop(wrong);
    // The node is added to the correct cluster by hand, which nodes of earlier versions did by themselves in this
    // state.
    let peer = format!("127.0.0.1:{}", node.peer_port);
    let add = [
        "member",
        "add",
        "node4",
        "--id",
        &id,
        "--peer-address",
        &peer,
        "--client-address",
        &node.address(),
    ];
    wait_until("the node is a learner", || {
        run(&[&add[..], &["--cluster", &addresses]].concat());
        member_names(&addresses).len() == 4
    });
    node.options = vec!["--join".to_owned(), addresses.clone()];
    node.start();
    wait_for_isolation(&node, "wrong-cluster");
    wait_for_diagnosis(&addresses, "wrong-cluster");
    wait_for_diagnosis(&node.address(), "wrong-cluster");

    erase(&mut node);
    remove(&addresses, "node4");
    node.start();
    wait_until("the advice has worked", || node.lines().contains("is a voter now"));
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn commands_rely_on_the_majority_while_the_first_node_is_partitioned_and_then_removed() {
    let mut cluster = Cluster::start_with_network("partitioned", 3, &[]);
    let addresses = cluster.addresses();
    let port = cluster.nodes[0].client_port;
    cluster.transfer_leadership(0);
    cluster.network().cut_off(&[0]);
    wait_for_isolation(&cluster.nodes[0], "no-leader");
    wait_until("the status names the node", || {
        run(&["status", "--cluster", &addresses])
            .stderr
            .contains("node1 has no contact with a leader")
    });

    // The partitioned node has never heard of the new member, which must not make it deny that the member exists.
    let mut learner = Node::new(&cluster.folder, "node4");
    learner.add_options(&["--join", &addresses, "--learner"]);
    learner.start();
    learner.wait_until_ready();
    assert_eq!(member_names(&addresses), ["node1", "node2", "node3", "node4"]);
    assert_eq!(delete(port, "/members/node4").status, 503);
    assert_eq!(post(port, "/members/node4/promote", "{}").status, 503);
    assert_eq!(post(port, "/leader/transfer", r#"{"to": "node4"}"#).status, 503);
    remove(&addresses, "node4");
    wait_for_isolation(&learner, "removed");

    remove(&addresses, "node1");
    wait_for_isolation(&cluster.nodes[0], "removed");
    assert!(run(&["status", "--cluster", &addresses]).stdout.contains("not a member"));
    assert!(post(port, "/v3/cluster/member/list", "{}").text.contains("was removed"));
    assert!(post(port, "/v3/maintenance/status", "{}").text.contains("was removed"));
    cluster.kill_all();
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn a_fenced_node_that_has_led_its_own_cluster_is_neither_a_leader_nor_a_backup_source() {
    let mut cluster = grown_cluster();
    let addresses = cluster.addresses();
    cluster.kill_all();
    erase(&mut cluster.nodes[0]);
    cluster.nodes[0].start();
    cluster.nodes[0].wait_until_ready();
    cluster.nodes[1..].iter_mut().for_each(Node::start);
    wait_for_isolation(&cluster.nodes[0], "fenced");
    let status = run(&["status", "--cluster", &cluster.nodes[0].address()]);
    assert!(status.code == Some(3) && status.stdout.contains("fenced"), "{status:?}");
    assert_eq!(member_names(&addresses), ["node1", "node2", "node3"]);

    cluster.wait_until_nodes_are_ready(&[1, 2]);
    let backup = cluster.folder.join("backup").display().to_string();
    let written = run(&["backup", &backup, "--stale", "--cluster", &addresses]).success();
    assert!(!written.contains(&cluster.nodes[0].address()), "{written}");
}

/// The members no longer contact a node that they have removed, so nothing fences it.
#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn a_new_node_does_not_join_a_removed_node_that_has_started_a_cluster_of_its_own() {
    let mut cluster = grown_cluster();
    let addresses = cluster.addresses();
    erase(&mut cluster.nodes[0]);
    remove(&addresses, "node1");
    // A restart ends the other members' attempts to reconnect to the removed node.
    cluster.kill_all();
    cluster.nodes[1..].iter_mut().for_each(Node::start);
    cluster.wait_until_ready();
    cluster.start_all();
    assert_eq!(member_names(&addresses), ["node2", "node3"]);
    grow(&mut cluster, "node4");
    assert_eq!(read_key(cluster.nodes[3].client_port, "a"), "kept");
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn commands_of_the_leaderless_store_skip_a_fenced_node() {
    let mut cluster = Cluster::start("fenced-dynamo", 3, &["--system", "dynamo"]);
    let addresses = cluster.addresses();
    erase(&mut cluster.nodes[0]);
    cluster.nodes[0].start();
    wait_until("the node is fenced", || {
        run(&["status", "--cluster", &addresses]).stdout.contains("fenced")
    });
    wait_until("a write succeeds", || {
        run(&["dynamo", "put", "a", "1", "--cluster", &addresses]).status.success()
    });
    run(&["dynamo", "ring", "--cluster", &addresses]).success();
    run(&["member", "remove", "node1", "--lost", "--cluster", &addresses]).success();
}
