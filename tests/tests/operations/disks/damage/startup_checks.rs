//! Checks of a node's data folder at startup: a damaged folder is refused before the node sends anything under its old
//! identity.

use std::{
    fs::{self, Permissions},
    os::unix::fs::PermissionsExt,
    path::Path,
};

use harness::{Cluster, Node, run};

use super::data_folder::{copy, cut, flip_a_bit_at, flip_a_bit_in, overwrite, segment};

/// Exit codes, as listed by `archipel --help`.
const USAGE: i32 = 2;
const DAMAGED: i32 = 6;

const SMALL_SEGMENTS: [&str; 2] = ["--segment-mib", "8"];

/// Returns a stopped single-node cluster with several log segments.
fn node_with_segments(test: &str) -> Cluster {
    let mut cluster = Cluster::start_steady(test, 1, &SMALL_SEGMENTS);
    let mut client = cluster.client(0);
    for number in 0..20 {
        let value = format!("value-number-{number:02} {}", "x".repeat(1_000_000));
        assert_eq!(client.put(&format!("key{number}"), &value).unwrap().status, 200);
    }
    cluster.kill_all();
    assert!(cluster.nodes[0].segments().len() >= 3, "the log has several segments");
    cluster
}

/// Checks the exit code and message of a node that is started on a copy of its folder, after `damage` has changed it.
#[track_caller]
fn expect_start_failure(node: &Node, damage: impl FnOnce(&Path), code: i32, text: &str) {
    let damaged = node.folder.with_extension("damaged");
    copy(&node.folder, &damaged);
    damage(&damaged);
    let ended = run(&mut node.command_in(&damaged));
    ended.expect(code, text);
    for folder in [&damaged, &damaged.join("log")] {
        let _ = fs::set_permissions(folder, Permissions::from_mode(0o755));
    }
    fs::remove_dir_all(&damaged).unwrap();
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn a_log_that_was_changed_is_not_used() {
    let cluster = node_with_segments("changed-log");
    let node = &cluster.nodes[0];
    expect_start_failure(
        node,
        |folder| flip_a_bit_at(folder, "value-number-02"),
        DAMAGED,
        "is damaged",
    );
    expect_start_failure(
        node,
        |folder| flip_a_bit_at(folder, "value-number-18"),
        DAMAGED,
        "is damaged",
    );
    expect_start_failure(
        node,
        |folder| cut(&segment(folder, 2), 4096),
        DAMAGED,
        "Was the file truncated",
    );
    expect_start_failure(
        node,
        |folder| cut(&segment(folder, 2), 100),
        DAMAGED,
        "Was the file truncated",
    );
    let lose = |number: u64| move |folder: &Path| fs::remove_file(segment(folder, number)).unwrap();
    expect_start_failure(node, lose(1), DAMAGED, "lacks its segment 1");
    expect_start_failure(node, lose(2), DAMAGED, "lacks its segment 2");
    let swap = |folder: &Path| {
        fs::copy(segment(folder, 1), segment(folder, 2)).unwrap();
    };
    expect_start_failure(node, swap, DAMAGED, "Was a file renamed?");
    let lose_all = |folder: &Path| fs::remove_dir_all(folder.join("log")).unwrap();
    expect_start_failure(node, lose_all, DAMAGED, "log");
}

#[test]
fn a_segment_of_another_cluster_is_not_used() {
    let cluster = node_with_segments("mixed-up");
    let node = &cluster.nodes[0];
    let mut other = Cluster::start_steady(
        "mixed-up-other",
        1,
        &["--segment-mib", "8", "--cluster-token", "other"],
    );
    other.kill_all();
    let foreign = segment(&other.nodes[0].folder, 1);
    let mix_up = |folder: &Path| {
        fs::copy(&foreign, segment(folder, 1)).unwrap();
    };
    expect_start_failure(node, mix_up, DAMAGED, "belongs to node");
    let replace_all = |folder: &Path| {
        fs::remove_dir_all(folder.join("log")).unwrap();
        copy(&other.nodes[0].folder.join("log"), &folder.join("log"));
    };
    expect_start_failure(node, replace_all, DAMAGED, "belongs to node");
}

#[test]
fn an_old_copy_of_the_log_is_not_used() {
    let mut cluster = Cluster::start_steady("old-copy", 1, &[]);
    assert_eq!(cluster.client(0).put("a", "1").unwrap().status, 200);
    cluster.kill_all();
    let old = cluster.nodes[0].folder.with_extension("old");
    copy(&cluster.nodes[0].folder, &old);
    cluster.start_all();
    assert_eq!(cluster.client(0).put("a", "2").unwrap().status, 200);
    cluster.kill_all();
    let restore = |folder: &Path| {
        fs::remove_dir_all(folder.join("log")).unwrap();
        copy(&old.join("log"), &folder.join("log"));
    };
    expect_start_failure(&cluster.nodes[0], restore, DAMAGED, "was it restored from a copy?");
}

#[test]
fn other_files_of_the_folder_are_checked_too() {
    let cluster = node_with_segments("other-files");
    let node = &cluster.nodes[0];
    let tables = |folder: &Path| {
        let entry = fs::read_dir(folder.join("tables")).unwrap().next();
        entry.expect("there is a file of the tables").unwrap().path()
    };
    expect_start_failure(
        node,
        |folder| fs::remove_file(folder.join("identity")).unwrap(),
        DAMAGED,
        "is missing",
    );
    expect_start_failure(
        node,
        |folder| overwrite(&folder.join("identity"), 30, b"#"),
        DAMAGED,
        "checksum",
    );
    expect_start_failure(
        node,
        |folder| fs::remove_file(tables(folder)).unwrap(),
        DAMAGED,
        "is missing",
    );
    expect_start_failure(node, |folder| cut(&tables(folder), 1_000_000), DAMAGED, "tables");
    expect_start_failure(
        node,
        |folder| overwrite(&tables(folder), 0, &[0; 4096]),
        DAMAGED,
        "tables",
    );
}

#[test]
fn tables_that_were_changed_are_not_used() {
    let mut cluster = Cluster::start_steady("changed-tables", 1, &[]);
    for key in ["one", "two", "three"] {
        assert_eq!(cluster.client(0).put(key, &format!("the value of {key}")).unwrap().status, 200);
    }
    assert!(cluster.nodes[0].stop().success(), "a clean stop flushes the tables");
    let node = &cluster.nodes[0];
    flip_a_bit_in(&node.folder.join("tables"), "the value of two");
    run(&mut node.command()).expect(DAMAGED, "is not what was written there");
    run(&mut node.command()).expect(DAMAGED, "To replace this node");
}

#[test]
fn a_read_only_folder_is_left_alone() {
    let cluster = node_with_segments("read-only");
    let node = &cluster.nodes[0];
    let lock = |path: &Path| fs::set_permissions(path, Permissions::from_mode(0o555)).unwrap();
    expect_start_failure(node, lock, USAGE, "is read-only");
    expect_start_failure(node, |folder| lock(&folder.join("log")), USAGE, "is read-only");
}
