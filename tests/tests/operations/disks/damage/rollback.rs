//! A disk that goes back in time: a member is started from an old copy of its folder, as after restoring a VM snapshot.
//!
//! Once the rollback is detected, the member must never vote again, whichever nodes restart. A member with its current
//! folder must never be mistaken for an old copy.

use std::{
    fs,
    path::{Path, PathBuf},
    time::{Duration, Instant},
};

use harness::{
    Cluster, Node, holds_for,
    http::{get, put_key},
    wait_for, wait_until,
};

use super::data_folder::copy;
use crate::{
    operations::cluster::members::{joiner, wait_for_role},
    support::steady::run,
};

/// Copies the folder of a node, which is stopped meanwhile.
pub(super) fn take_snapshot(node: &mut Node) -> PathBuf {
    let snapshot = node.folder.with_extension("snapshot");
    node.kill();
    copy(&node.folder, &snapshot);
    node.start();
    node.wait_until_ready();
    snapshot
}

/// Stops a node, and replaces its folder with a copy of `source`.
///
/// Two starts from the same state are ordered by time in steps of 256 ms, and at random within a step. The wait makes
/// the next start the later one, as it is when a person restores a folder.
pub(crate) fn replace_folder(node: &mut Node, source: &Path) {
    node.kill();
    let stopped = Instant::now();
    wait_until("the next start is later", || stopped.elapsed() > Duration::from_millis(256));
    fs::remove_dir_all(&node.folder).unwrap();
    copy(source, &node.folder);
}

/// Takes a snapshot of node 2 and starts that node twice, so that the others know a later incarnation.
fn take_outdated_snapshot(cluster: &mut Cluster) -> PathBuf {
    let snapshot = take_snapshot(&mut cluster.nodes[2]);
    cluster.nodes[2].kill();
    cluster.start_all();
    let identity = fs::read_to_string(cluster.nodes[2].folder.join("identity")).unwrap();
    let field = |name| identity.lines().find_map(|line| line.strip_prefix(name)).unwrap();
    let expected = format!("disk {} {}\n", field("disk "), field("incarnation "));
    for witness in &cluster.nodes[..2] {
        wait_until("the incarnation is stored", || {
            let stored = fs::read_to_string(witness.folder.join("incarnations"));
            stored.is_ok_and(|stored| stored.contains(&expected))
        });
    }
    snapshot
}

/// Waits until the node is fenced, and has stored that in the file of this name.
pub(super) fn wait_until_fenced(node: &Node, file: &str) {
    wait_until("the node is fenced", || {
        let is_fenced =
            node.status().is_some_and(|status| status["bootstrap"]["state"] == "fenced");
        is_fenced && node.folder.join(file).exists()
    });
    assert_eq!(get(node.client_port, "/ready").code(), "fenced");
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn a_member_started_from_an_old_copy_stays_fenced_across_restarts_until_it_rejoins() {
    let mut cluster = Cluster::start("rollback", 3, &[]);
    let snapshot = take_outdated_snapshot(&mut cluster);
    cluster.nodes[1].kill();
    cluster.wait_for_leader_among(&[0, 2]);
    put_key(cluster.nodes[0].client_port, "booking", "Ada");
    // Now only node 0 has the key.
    replace_folder(&mut cluster.nodes[2], &snapshot);
    cluster.nodes[2].start();
    wait_until_fenced(&cluster.nodes[2], "old-copy");

    cluster.kill_all();
    cluster.nodes[1].start();
    cluster.nodes[2].start();
    wait_until_fenced(&cluster.nodes[2], "old-copy");
    wait_for("the other follower", || cluster.status(1));
    holds_for(Duration::from_secs(2), "the two nodes without the key elect no leader", || {
        (1..3).all(|index| cluster.status(index).is_none_or(|status| status["role"] != "leader"))
    });

    cluster.nodes[0].start();
    cluster.wait_until_nodes_are_ready(&[0, 1]);
    let doctor = run(&["doctor", "--cluster", &cluster.addresses()]);
    assert!(doctor.stdout.contains("old-copy: node3 was started from an old copy"), "{doctor:?}");
    assert!(doctor.stdout.contains("archipel docs replace-disk"), "{doctor:?}");
    assert!(!doctor.stdout.contains("network") && !doctor.stdout.contains("options"), "{doctor:?}");
    assert_eq!(doctor.code, Some(7));

    // Applies the remedy that the doctor recommends.
    cluster.nodes[2].kill();
    fs::remove_dir_all(&cluster.nodes[2].folder).unwrap();
    let mut new = joiner(&cluster, "node3", &[]);
    new.client_port = cluster.nodes[2].client_port;
    cluster.nodes[2] = new;
    cluster.start_all();
    wait_for_role(&cluster, 0, "node3", "voter");
    cluster.wait_until_replicated("booking", "Ada");
    wait_until("the doctor finds no problem", || {
        run(&["doctor", "--cluster", &cluster.addresses()]).code == Some(0)
    });
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn restarted_members_detect_an_old_copy_and_accept_the_current_folder_again() {
    let mut cluster = Cluster::start("wrong-folder", 3, &[]);
    let snapshot = take_outdated_snapshot(&mut cluster);
    cluster.kill_all();
    let current = cluster.nodes[2].folder.with_extension("current");
    copy(&cluster.nodes[2].folder, &current);
    replace_folder(&mut cluster.nodes[2], &snapshot);
    cluster.nodes[0].start();
    cluster.nodes[1].start();
    // These starts raise the incarnation of the old copy beyond that of the current folder.
    for _ in 0..4 {
        cluster.nodes[2].start();
        wait_until_fenced(&cluster.nodes[2], "old-copy");
        cluster.nodes[2].kill();
    }

    replace_folder(&mut cluster.nodes[2], &current);
    cluster.start_all();
    cluster.nodes[0].kill();
    cluster.wait_for_leader_among(&[1, 2]);
    put_key(cluster.nodes[2].client_port, "booking", "Ben");
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn a_member_that_exits_because_the_leader_detected_lost_entries_is_fenced_at_its_next_start() {
    let mut cluster = Cluster::start_steady("lost-entries", 3, &[]);
    let follower = (cluster.wait_for_leader() + 1) % 3;
    // The restored node has been started as often as the others know, so only the leader can detect the rollback.
    let snapshot = take_snapshot(&mut cluster.nodes[follower]);
    let other = (follower + 1) % 3;
    // With the third node down, a successful write proves that the leader has received the follower's acknowledgement.
    cluster.nodes[other].kill();
    put_key(cluster.nodes[follower].client_port, "booking", "Ada");
    cluster.nodes[other].start();
    cluster.nodes[other].wait_until_ready();
    let node = &mut cluster.nodes[follower];
    replace_folder(node, &snapshot);
    node.start();
    assert_eq!(node.wait_for_end().code(), Some(6), "{}", node.last_lines());

    let folder = node.folder.display().to_string();
    let doctor = run(&["doctor", "--dir", &folder, "--cluster", &cluster.addresses()]);
    assert!(doctor.stdout.contains("old-copy: "), "{doctor:?}");
    assert!(!doctor.stdout.contains("a bug in archipel"), "{doctor:?}");
    cluster.kill_all();
    cluster.nodes[follower].start();
    wait_until_fenced(&cluster.nodes[follower], "old-copy");
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn copies_of_all_folders_from_one_moment_are_restored_together() {
    let mut cluster = Cluster::start("cold-copies", 3, &[]);
    put_key(cluster.nodes[0].client_port, "booking", "Ada");
    cluster.kill_all();
    for node in &cluster.nodes {
        copy(&node.folder, &node.folder.with_extension("snapshot"));
    }
    for _ in 0..2 {
        cluster.start_all();
        put_key(cluster.nodes[0].client_port, "booking", "Ben");
        cluster.kill_all();
    }
    for node in &mut cluster.nodes {
        let snapshot = node.folder.with_extension("snapshot");
        replace_folder(node, &snapshot);
    }
    cluster.start_all();
    cluster.wait_until_replicated("booking", "Ada");
}
