//! `archipel doctor` with real clusters.

use std::fs;

use harness::{Cluster, Folder, Up, free_ports, http::put_key, wait_for, wait_until};
use serde_json::Value;

use crate::support::steady::{run, start_node};

/// The exit code, and the codes of the problems.
fn doctor(args: &[&str]) -> (i32, Vec<String>) {
    let output = run(&[&["doctor", "--json"], args].concat());
    let printed: Value =
        serde_json::from_str(&output.stdout).unwrap_or_else(|_| panic!("{}", output.stderr));
    let findings = printed["findings"].as_array().expect("it is a list");
    let wrong = findings.iter().filter(|finding| finding["isWrong"] == true);
    let codes = wrong.filter_map(|finding| finding["code"].as_str().map(str::to_owned)).collect();
    (output.code.expect("no signal ended it"), codes)
}

/// Ignores slow disks, which any busy machine may have.
fn doctor_ignoring_slow_disks(args: &[&str]) -> (i32, Vec<String>) {
    let (exit, mut codes) = doctor(args);
    let is_slow = codes.iter().any(|code| code == "slow-disk");
    codes.retain(|code| code != "slow-disk");
    (if is_slow && codes.is_empty() { 0 } else { exit }, codes)
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn a_healthy_cluster_a_missing_node_and_a_lost_majority_are_told_apart() {
    let nodes = Cluster::start("doctor", 3, &[]);
    let cluster = nodes.addresses();
    wait_until("nothing is wrong", || {
        doctor_ignoring_slow_disks(&["--cluster", &cluster]) == (0, vec![])
    });
    nodes.nodes[2].pause();
    let third = wait_for("it is missed", || {
        let found = doctor_ignoring_slow_disks(&["--cluster", &cluster]);
        (found.1 == ["unreachable"]).then_some(found.0)
    });
    assert_eq!(third, 7, "the cluster serves");
    nodes.nodes[1].pause();
    wait_until("the majority is missed", || {
        let found = doctor_ignoring_slow_disks(&["--cluster", &cluster]);
        found == (3, ["no-majority", "unreachable", "unreachable"].map(str::to_owned).to_vec())
            || found
                == (3, ["unreachable", "unreachable", "no-majority"].map(str::to_owned).to_vec())
    });
    nodes.nodes[1..].iter().for_each(harness::Node::resume);
    wait_until("nothing is wrong again", || {
        doctor_ignoring_slow_disks(&["--cluster", &cluster]) == (0, vec![])
    });
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn damaged_tables_that_were_set_aside_are_found_in_the_folder() {
    let (node, port) = start_node("kv", &[]);
    let dir = node.folder.join("node1");
    let cluster = port.to_string();
    let text = dir.display().to_string();
    let args = ["--cluster", &cluster, "--dir", &text];
    wait_until("nothing is wrong", || doctor_ignoring_slow_disks(&args) == (0, vec![]));
    fs::write(dir.join("tables/7.damaged"), "x").unwrap();
    fs::write(dir.join("last-inputs-3.replay"), "x").unwrap();
    let found = doctor_ignoring_slow_disks(&args);
    assert_eq!(found, (6, vec!["damaged-data".to_owned(), "broken-assertion".to_owned()]));
    assert_eq!(run(&["doctor", "--dir", "/nowhere"]).code, Some(2));
}

#[test]
fn an_address_without_a_node_is_reported() {
    let port = free_ports(1).to_string();
    assert_eq!(doctor(&["--cluster", &port]), (3, vec!["no-answer".to_owned()]));
    let output = run(&["doctor", "--cluster", &port]);
    let printed = output.stdout;
    assert!(
        printed.contains("No node responds at 127.0.0.1:") && printed.contains("Start the nodes"),
        "{printed}"
    );
}

#[test]
fn a_flipped_bit_in_a_log_is_found_before_the_node_is_started() {
    let folder = Folder::new("doctor-bit");
    let port = free_ports(3);
    let data = folder.join("data");
    let mut up = Up::start(&data, port, 1, &[]);
    for value in ["needle", "after", "and after"] {
        put_key(port, "a", value);
    }
    up.process.stop();
    let dir = data.join("node1");
    let dir = dir.to_str().unwrap();
    let check = ["node", "--name", "node1", "--dir", dir, "--check"];
    let output = run(&check);
    assert!(output.status.success(), "{output:?}");
    let files = fs::read_dir(data.join("node1/log")).unwrap().map(|entry| entry.unwrap().path());
    let has_it = |bytes: &[u8]| bytes.windows(6).position(|window| window == b"needle");
    let found = files.into_iter().find_map(|path| {
        let bytes = fs::read(&path).unwrap();
        has_it(&bytes).map(|index| (path, bytes, index))
    });
    let (path, mut bytes, index) = found.expect("it is in the log");
    bytes[index] ^= 1;
    fs::write(path, bytes).unwrap();
    assert_eq!(run(&check).code, Some(6));
    let nobody = free_ports(1).to_string();
    let (_, codes) = doctor(&["--dir", dir, "--cluster", &nobody]);
    assert!(codes.contains(&"damaged-data".to_owned()), "{codes:?}");
}

#[test]
fn doctor_does_not_suggest_the_refuse_entry_option_when_the_tables_are_damaged() {
    let (mut cluster, _) = start_node("kv", &[]);
    cluster.nodes[0].stop();
    let dir = &cluster.nodes[0].folder;
    let record =
        "archipel fatal entry 1\nentry 1 9\nwhat a tick\nfault a reason\nchecksum 2d983e30\n";
    fs::write(dir.join("fatal-entry"), record).unwrap();
    let args = ["doctor", "--cluster", &cluster.addresses(), "--dir", dir.to_str().unwrap()];
    assert!(run(&args).stdout.contains("--refuse-entry 9"));
    fs::write(dir.join("tables/7.damaged"), "x").unwrap();
    let report = run(&args).stdout;
    assert!(report.contains("damaged-data") && !report.contains("--refuse-entry"), "{report}");
    run(&[&args[..], &["--refuse-entry", "9"]].concat()).expect(6, "cannot help");
}
