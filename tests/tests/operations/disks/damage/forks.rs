//! A majority is started on old copies of its folders, and forks the cluster's history.

use std::{collections::BTreeSet, fs, path::PathBuf};

use harness::{Cluster, Node, http::put_key, wait_until};

use super::{
    copies::{copy_running, wait_for_finding},
    data_folder::copy,
    rollback::{replace_folder, wait_until_fenced},
};
use crate::{
    operations::cluster::members::{joiner, wait_for_role},
    support::steady::run,
};

const SHORT_LOG: [&str; 4] = ["--segment-mib", "8", "--retain-mib", "1"];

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

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn a_member_that_a_restored_majority_has_forgotten_is_told_to_keep_its_folder() {
    let mut cluster = Cluster::start("forgotten", 3, &[]);
    let snapshots =
        Vec::from_iter(cluster.nodes[..2].iter().map(|node| copy_running(node, "snapshot")));
    cluster.nodes.push(joiner(&cluster, "node4", &[]));
    cluster.start_all();
    wait_for_role(&cluster, 0, "node4", "voter");
    cluster.kill_all();
    for (node, snapshot) in cluster.nodes.iter_mut().zip(&snapshots) {
        replace_folder(node, snapshot);
        node.start();
    }
    cluster.wait_until_nodes_are_ready(&[0, 1]);

    let advice = "the others run on copies from before it joined: keep its data folder";
    cluster.nodes[3].start();
    wait_until("the node logs the advice", || cluster.nodes[3].lines().contains(advice));
    wait_for_finding(&cluster.addresses(), advice);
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
