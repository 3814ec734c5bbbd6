//! Nodes of the leaderless store that run but are excluded: removed ones, and old copies of a data folder.

use std::fs;

use harness::{Cluster, Folder, Up, free_ports, http::Client, status, wait_for, wait_until};
use serde_json::{Value, json};

use crate::{operations::disks::damage::data_folder::copy, support::steady::run};

const SYSTEM: &[&str] = &["--system", "dynamo"];

fn wait_for_role(port: u16, role: &str) {
    wait_until(&format!("the role {role}"), || {
        status(port).is_some_and(|status| status["role"] == role)
    });
}

/// What the node at `port` says about a member.
fn member(port: u16, name: &str) -> Value {
    let members = status(port).and_then(|status| status["members"].as_array().cloned());
    members.into_iter().flatten().find(|member| member["name"] == name).unwrap_or_default()
}

/// Waits until the report of `archipel doctor` contains this text and no finding about the network.
fn wait_for_finding(addresses: &str, text: &str) {
    wait_until(&format!("the finding {text:?}"), || {
        let words = run(&["doctor", "--cluster", addresses]).stdout;
        let report = words.split_whitespace().collect::<Vec<_>>().join(" ");
        report.contains(text) && !report.contains("network")
    });
}

/// Starts the last node, and waits until the others have stored the checkpoint of this start.
fn start_last(cluster: &mut Cluster) {
    let ports = cluster.client_ports();
    let name = cluster.nodes[2].name.clone();
    let checkpoint = |port: &u16| member(*port, &name)["checkpoint"].as_u64().unwrap_or_default();
    cluster.nodes[2].start();
    wait_for_role(ports[2], "replica");
    // Right after its start, the node may still report the last checkpoint of its previous run, so the test waits for a
    // later checkpoint.
    let first = checkpoint(&ports[2]);
    wait_until("a new checkpoint", || {
        let _ = Client::new(ports[2]).post("/counter/starts?w=3", &json!({ "add": 1 }));
        ports[..2].iter().all(|port| checkpoint(port) > first)
    });
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn a_node_on_an_old_copy_of_its_folder_is_noticed_and_returns_as_a_new_member() {
    let mut cluster = Cluster::start("dynamo-old-copy", 3, SYSTEM);
    let ports = cluster.client_ports();
    let name = cluster.nodes[2].name.clone();
    let folder = cluster.nodes[2].folder.clone();
    let backups = Folder::new("dynamo-backups");
    let write = || Client::new(ports[0]).request("PUT", "/key/milk?w=3", &[], br#"{"value":"1"}"#);
    wait_until("a write", || write().is_ok_and(|response| response.status == 200));
    // A node that was killed serves again. Each copy lacks the checkpoint of the next start.
    for backup in ["two starts ago", "one start ago"] {
        cluster.nodes[2].kill();
        copy(&folder, &backups.path().join(backup));
        start_last(&mut cluster);
    }
    let delete = || Client::new(ports[0]).delete("/key/milk?w=3");
    wait_until("a deletion", || delete().is_ok_and(|response| response.status == 200));
    let restore = |cluster: &mut Cluster, backup: &str| {
        cluster.nodes[2].kill();
        fs::remove_dir_all(&folder).unwrap();
        copy(&backups.path().join(backup), &folder);
    };
    for backup in ["one start ago", "two starts ago"] {
        restore(&mut cluster, backup);
        cluster.nodes[2].start();
        wait_for_role(ports[2], "old-copy");
        wait_until("another node notices", || member(ports[0], &name)["oldCopy"] == true);
        wait_for_finding(&cluster.addresses(), &format!("{name} was started from an old copy"));
        assert_eq!(Client::new(ports[2]).get("/key/milk?r=1").unwrap().status, 503);
    }

    restore(&mut cluster, "one start ago");
    fs::write(folder.join("accept-old-copy"), "").unwrap();
    cluster.nodes[2].start();
    wait_for_role(ports[2], "replica");
    assert!(!folder.join("accept-old-copy").exists(), "it holds for one start");

    let old_id = member(ports[0], &name)["id"].clone();
    cluster.nodes[2].kill();
    fs::remove_dir_all(&folder).unwrap();
    let address = cluster.nodes[0].address();
    cluster.nodes[2].add_options(&["--join", &address]);
    cluster.nodes[2].start();
    wait_for_role(ports[2], "replica");
    assert_ne!(member(ports[2], &name)["id"], old_id);
    let read = wait_for("a read", || {
        Client::new(ports[2]).get("/key/milk?r=2").ok().filter(|response| response.status != 503)
    });
    assert_eq!(read.status, 404);
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn a_removed_node_that_still_runs_is_shown_as_removed_and_does_not_block_fault_injection() {
    let folder = Folder::new("dynamo-removed");
    let port = free_ports(5);
    let up = Up::start_with(SYSTEM, folder.path(), port, 5, &[]);
    let addresses = up.cluster();
    let dir = folder.path().to_str().unwrap();
    up.ports().for_each(|port| wait_for_role(port, "replica"));
    run(&["dynamo", "remove", "node4", "--cluster", &port.to_string()]).success();
    wait_for_role(port + 3, "removed");
    up.process.wait_for_line("node4 was removed from the cluster");
    assert!(run(&["status", "--cluster", &addresses]).success().contains("removed"));
    wait_for_finding(&addresses, "node4 was removed from the cluster, but still runs.");
    run(&["status", "--ready", "--cluster", &(port + 3).to_string()]).expect(3, "was removed");
    run(&["fault", "cut", "node1", "node2", "--dir", dir]).success();

    // The node returns as a new member, and no message assumes a leader-based system.
    run(&["fault", "heal", "--dir", dir]).success();
    run(&["fault", "kill", "node4", "--dir", dir]).success();
    up.process.wait_for_line("has stopped, and stays stopped");
    fs::remove_dir_all(folder.path().join("node4")).unwrap();
    run(&["fault", "start", "node4", "--dir", dir]).success();
    up.process.wait_for_line("node4 is a member again");
    let output = up.process.output();
    assert!(!output.contains("voter") && !output.contains("leader"), "{output}");
}
