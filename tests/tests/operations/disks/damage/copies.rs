//! Copies of data folders that are started beside their originals, that go unnoticed, or that replace all folders.

use std::{collections::BTreeSet, fs, path::PathBuf};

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

const SHORT_LOG: [&str; 4] = ["--segment-mib", "8", "--retain-mib", "1"];

/// Copies the folder of a running node, which is paused meanwhile.
fn copy_running(node: &Node, extension: &str) -> PathBuf {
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

fn wait_for_finding(addresses: &str, text: &str) {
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

/// A stopped cluster whose first two nodes were restored from older snapshots than the third, and have gone on without
/// it. Returns the current folders of those two.
fn diverge(cluster: &mut Cluster) -> Vec<PathBuf> {
    let port = cluster.nodes[2].client_port;
    put_key(port, "booking", "Ada");
    cluster.wait_until_replicated("booking", "Ada");
    let snapshots =
        Vec::from_iter(cluster.nodes[..2].iter().map(|node| copy_running(node, "snapshot")));
    for number in 0..15 {
        put_key(port, "booking", &format!("Ben{number}"));
    }
    cluster.wait_until_replicated("booking", "Ben14");
    cluster.kill_all();
    let mut current = Vec::new();
    for (node, snapshot) in cluster.nodes.iter_mut().zip(&snapshots) {
        current.push(node.folder.with_extension("current"));
        copy(&node.folder, &node.folder.with_extension("current"));
        replace_folder(node, snapshot);
        node.start();
    }
    cluster.wait_until_nodes_are_ready(&[0, 1]);

    let newest = &mut cluster.nodes[2];
    newest.start();
    assert_eq!(newest.wait_for_end().code(), Some(6), "{}", newest.last_lines());
    assert!(newest.lines().contains("archipel docs copies"), "{}", newest.last_lines());
    newest.start();
    wait_until_fenced(newest, "diverged");
    wait_for_finding(
        &cluster.addresses(),
        "diverged: node3 has writes that the other members have forgotten",
    );
    put_key(cluster.nodes[0].client_port, "booking", "Cy");
    cluster.kill_all();
    current
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn snapshots_of_different_moments_end_with_a_diagnosis_and_the_newest_data_can_be_saved() {
    let mut cluster = Cluster::start("diverged", 3, &[]);
    diverge(&mut cluster);
    let folders = Vec::from_iter(cluster.nodes.iter().map(|node| node.folder.to_str().unwrap()));
    let doctor = run(&["doctor", "--dir", folders[2]]);
    assert!(doctor.stdout.contains("diverged: ") && !doctor.stdout.contains("a bug"), "{doctor:?}");

    let file = cluster.folder.join("all.backup");
    let file = file.to_str().unwrap();
    let all = run(&["backup", "--dir", folders[0], "--dir", folders[1], "--dir", folders[2], file]);
    assert_eq!(all.code, Some(6), "{all:?}");
    assert!(all.stderr.contains("No backup can keep all writes"), "{all:?}");
    assert_eq!(run(&["backup", "--dir", folders[2], file]).code, Some(0));
    let mut restored = Cluster::new("diverged-restored", 1);
    restored.add_options(&["--restore", file]);
    restored.start_all();
    restored.wait_until_replicated("booking", "Ben14");
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn a_diverged_member_returns_once_the_others_run_on_their_current_folders() {
    let mut cluster = Cluster::start("diverged-undone", 3, &[]);
    let current = diverge(&mut cluster);
    for (node, folder) in cluster.nodes.iter_mut().zip(&current) {
        replace_folder(node, folder);
    }
    for file in ["diverged", "incarnations"] {
        fs::remove_file(cluster.nodes[2].folder.join(file)).unwrap();
    }
    cluster.start_all();
    cluster.wait_until_replicated("booking", "Ben14");
}

/// The third node has usually not recorded the commit of the last write, so its log does not prove a divergence.
#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn a_backup_never_leaves_out_the_last_write_before_a_crash_silently() {
    let mut cluster = Cluster::start("diverged-unrecorded", 3, &[]);
    let port = cluster.nodes[2].client_port;
    put_key(port, "booking", "Ada");
    cluster.wait_until_replicated("booking", "Ada");
    let snapshots =
        Vec::from_iter(cluster.nodes[..2].iter().map(|node| copy_running(node, "snapshot")));
    put_key(port, "booking", "Ben");
    cluster.wait_until_replicated("booking", "Ben");
    cluster.kill_all();
    for (node, snapshot) in cluster.nodes.iter_mut().zip(&snapshots) {
        replace_folder(node, snapshot);
        node.start();
    }
    cluster.wait_until_nodes_are_ready(&[0, 1]);
    cluster.kill_all();

    let folders = Vec::from_iter(cluster.nodes.iter().map(|node| node.folder.to_str().unwrap()));
    let file = cluster.folder.join("all.backup");
    let file = file.to_str().unwrap();
    let all = run(&["backup", "--dir", folders[0], "--dir", folders[1], "--dir", folders[2], file]);
    let is_refused = all.stderr.contains("No backup can keep all writes");
    let warning = format!("The backup lacks the last writes in {}.", folders[2]);
    // After an election between the snapshots and the crash, the third node's log can still be the most up to date.
    let is_complete = all.stdout.contains("with 2 changes");
    assert!(is_refused || is_complete || all.stdout.contains(&warning), "{all:?}");
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn a_backup_warns_if_the_newest_log_is_compacted_beyond_the_writes_in_another_folder() {
    let mut cluster = Cluster::start_steady("diverged-compacted", 3, &SHORT_LOG);
    put_key(cluster.nodes[2].client_port, "booking", "Ada");
    cluster.wait_until_replicated("booking", "Ada");
    cluster.nodes[2].kill();
    compact_logs(&cluster.nodes[..2]);
    cluster.kill_all();

    let folders = Vec::from_iter(cluster.nodes.iter().map(|node| node.folder.to_str().unwrap()));
    let all = cluster.folder.join("all.backup");
    let all = all.to_str().unwrap();
    let all = run(&["backup", "--dir", folders[0], "--dir", folders[1], "--dir", folders[2], all]);
    let warning = format!("The last writes in {} cannot be compared", folders[2]);
    assert!(all.code == Some(0) && all.stdout.contains(&warning), "{all:?}");
    let current = cluster.folder.join("current.backup");
    let current =
        run(&["backup", "--dir", folders[0], "--dir", folders[1], current.to_str().unwrap()]);
    assert!(current.code == Some(0) && !current.stdout.contains("last writes"), "{current:?}");
}

/// Writes until these nodes have deleted all segments that they have now.
fn compact_logs(nodes: &[Node]) {
    let segments = |node: &Node| BTreeSet::from_iter(node.segments());
    let first_segments = Vec::from_iter(nodes.iter().map(segments));
    let value = "v".repeat(1_000_000);
    wait_until("the logs are compacted", || {
        put_key(nodes[0].client_port, "ballast", &value);
        nodes.iter().zip(&first_segments).all(|(node, first)| segments(node).is_disjoint(first))
    });
}

/// Rolls back the first two nodes to copies that were made while all nodes were stopped, so both histories usually go
/// on in the same term. Then the third node must stop, and keep the lost history for a backup.
fn fork(name: &str, extend_lost: impl Fn(&[Node]), extend_restored: impl Fn(&[Node])) {
    let mut cluster = Cluster::start(name, 3, &SHORT_LOG);
    cluster.wait_for_latest_format();
    cluster.kill_all();
    for node in &cluster.nodes[..2] {
        copy(&node.folder, &node.folder.with_extension("snapshot"));
    }
    cluster.start_all();
    put_key(cluster.nodes[2].client_port, "booking", "Ada");
    cluster.wait_until_replicated("booking", "Ada");
    extend_lost(&cluster.nodes);
    // This entry records the commit of the earlier ones.
    put_key(cluster.nodes[2].client_port, "other", "Ben");
    cluster.wait_until_replicated("other", "Ben");
    assert!(cluster.nodes[2].stop().success());
    for node in &mut cluster.nodes[..2] {
        node.kill();
    }
    for node in &mut cluster.nodes[..2] {
        let snapshot = node.folder.with_extension("snapshot");
        replace_folder(node, &snapshot);
        node.start();
    }
    cluster.wait_until_nodes_are_ready(&[0, 1]);
    put_key(cluster.nodes[0].client_port, "booking", "Cy");
    extend_restored(&cluster.nodes[..2]);

    let newest = &mut cluster.nodes[2];
    newest.start();
    assert_eq!(newest.wait_for_end().code(), Some(6), "{}", newest.last_lines());
    assert!(newest.folder.join("diverged").exists(), "{}", newest.last_lines());
    cluster.kill_all();
    let folders = Vec::from_iter(cluster.nodes.iter().map(|node| node.folder.to_str().unwrap()));
    let file = cluster.folder.join("newest.backup");
    let file = file.to_str().unwrap();
    let all = run(&["backup", "--dir", folders[0], "--dir", folders[1], "--dir", folders[2], file]);
    assert!(all.stderr.contains("No backup can keep all writes"), "{all:?}");
    run(&["backup", "--dir", folders[2], file]).success();
    let mut restored = Cluster::new(&format!("{name}-restored"), 1);
    restored.add_options(&["--restore", file]);
    restored.start_all();
    restored.wait_until_replicated("booking", "Ada");
}

fn write_small_values(nodes: &[Node]) {
    (0..100).for_each(|number| put_key(nodes[0].client_port, "small", &number.to_string()));
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn a_member_keeps_its_history_if_a_restored_majority_has_compacted_another() {
    fork("fork-snapshot", |_| (), compact_logs);
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn a_member_that_has_compacted_its_history_appends_no_entries_of_another() {
    fork("fork-longer", compact_logs, write_small_values);
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn a_member_that_has_compacted_its_history_does_not_follow_a_shorter_one() {
    let extend = |nodes: &[Node]| {
        write_small_values(nodes);
        compact_logs(nodes);
    };
    fork("fork-shorter", extend, compact_logs);
}
