//! Copies of data folders that are started beside their originals, or that go unnoticed.

use std::{collections::BTreeSet, path::PathBuf};

use harness::{
    Cluster, Node,
    http::{get, put_key, retry},
    wait_until,
};

use super::{
    data_folder::copy,
    rollback::{replace_folder, take_snapshot, wait_until_fenced},
};
use crate::support::steady::run;

/// Copies the folder of a running node, which is paused meanwhile.
pub(super) fn copy_running(node: &Node, extension: &str) -> PathBuf {
    let snapshot = node.folder.with_extension(extension);
    node.pause();
    copy(&node.folder, &snapshot);
    node.resume();
    snapshot
}

/// A node on a copy of the folder of `original`, with other ports.
fn stray_copy(cluster: &Cluster, original: &Node) -> Node {
    let mut node = Node::new(&cluster.folder, &format!("{}-copy", original.name));
    node.name.clone_from(&original.name);
    node.folder = copy_running(original, "stray");
    node.options.clone_from(&original.options);
    node
}

/// Starts copies of all nodes twice. If they are `cloned`, they advertise the addresses of their originals.
fn start_stray_copies(cluster: &Cluster, cloned: bool) -> Vec<Node> {
    let start = |original: &Node| {
        let mut node = stray_copy(cluster, original);
        if cloned {
            node.add_options(&["--peer-advertised", &format!("127.0.0.1:{}", original.peer_port)]);
        }
        for _ in 0..2 {
            node.kill();
            node.start();
            wait_until("the copy runs", || node.status().is_some());
        }
        node
    };
    cluster.nodes.iter().map(start).collect()
}

pub(super) fn wait_for_finding(addresses: &str, text: &str) {
    wait_until(&format!("the finding {text:?}"), || {
        let words = run(&["doctor", "--cluster", addresses]).stdout;
        words.split_whitespace().collect::<Vec<_>>().join(" ").contains(text)
    });
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn copies_that_start_at_other_addresses_change_nothing_in_the_cluster() {
    for cloned in [false, true] {
        let mut cluster = Cluster::start("stray-copies", 3, &[]);
        put_key(cluster.nodes[0].client_port, "booking", "Ada");
        let copies = start_stray_copies(&cluster, cloned);
        wait_for_finding(&copies[0].address(), "stray-copy: node1");
        assert_eq!(get(copies[0].client_port, "/ready").status, 503);
        if !cloned {
            let stored = format!("call node1 at 127.0.0.1:{}.", cluster.nodes[0].peer_port);
            let lines = copies[0].lines();
            assert!(lines.contains(&stored) && !lines.contains("is ready for"), "{lines}");
        }
        assert!(!cluster.nodes[0].lines().contains("never becomes ready"));
        put_key(cluster.nodes[1].client_port, "booking", "Ben");

        // The originals now get the start counts that the copies have had.
        cluster.kill_all();
        cluster.start_all();
        put_key(cluster.nodes[2].client_port, "booking", "Cy");
        drop(copies);
        cluster.wait_until_replicated("booking", "Cy");
        assert!(cluster.nodes.iter().all(|node| !node.folder.join("old-copy").exists()));
    }
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn the_doctor_blames_no_member_for_copies_that_were_started_before_it() {
    let mut cluster = Cluster::start("early-copies", 3, &[]);
    let mut copies = Vec::from_iter(cluster.nodes.iter().map(|node| stray_copy(&cluster, node)));
    cluster.kill_all();
    copies.iter_mut().for_each(Node::start);
    for node in &copies {
        wait_until("the copy has found no original", || node.lines().contains("an election"));
    }
    // The second start is later than that of the copies, whatever the clock shows.
    cluster.start_all();
    cluster.kill_all();
    cluster.start_all();
    wait_until_fenced(&copies[0], "old-copy");

    let addresses = Vec::from_iter(copies.iter().map(Node::address)).join(",");
    wait_for_finding(&addresses, "stray-copy: node3");
    let findings = run(&["doctor", "--cluster", &addresses]).stdout;
    assert!(!findings.contains("old-copy") && !findings.contains("fenced"), "{findings}");
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn copies_of_the_leaderless_store_at_other_addresses_exclude_no_member() {
    let mut cluster = Cluster::start("stray-dynamo", 3, &["--system", "dynamo"]);
    let copies = start_stray_copies(&cluster, true);
    for original in &cluster.nodes {
        wait_until("the copies are refused", || original.lines().contains("does not answer at"));
    }
    cluster.kill_all();
    cluster.start_all();
    for node in &cluster.nodes {
        let response = retry(node.client_port, "POST", "/counter/visits?w=3", "", r#"{"add": 1}"#);
        assert_eq!(response.status, 200, "{response:?}");
        assert_eq!(node.status().unwrap()["role"], "replica");
    }
    assert!(copies.iter().all(|copy| copy.status().unwrap()["role"] != "replica"));
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn after_an_unnoticed_rollback_each_task_is_stored_and_gets_its_own_id() {
    let mut cluster = Cluster::start_steady("unnoticed-rollback", 3, &["--system", "queue"]);
    let leader = cluster.wait_for_leader();
    let follower = (leader + 1) % 3;
    let port = cluster.nodes[follower].client_port;
    let put_tasks = |name: &str| -> BTreeSet<String> {
        let put = |number| {
            let kind = format!("{name}{number}");
            let body = format!(r#"{{"type": "{kind}", "payload": 0}}"#);
            let task = retry(port, "POST", "/task", "", &body).json();
            let id = task["taskId"].as_str().unwrap().to_owned();
            assert_eq!(retry(port, "GET", &format!("/task/{id}"), "", "").json()["type"], kind);
            id
        };
        (0..8).map(put).collect()
    };
    let snapshot = take_snapshot(&mut cluster.nodes[follower]);
    let old_ids = put_tasks("old");
    replace_folder(&mut cluster.nodes[follower], &snapshot);
    // In its new term, the leader no longer knows what the follower has acknowledged.
    cluster.transfer_leadership((leader + 2) % 3);
    cluster.transfer_leadership(leader);

    cluster.nodes[follower].start();
    wait_until("the node runs", || cluster.status(follower).is_some());
    assert!(put_tasks("new").is_disjoint(&old_ids));
}
