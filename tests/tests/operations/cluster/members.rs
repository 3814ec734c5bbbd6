//! Membership changes while clients write: a fourth node joins, is promoted, and the leader is removed.

use std::{fs, path::Path, sync::Arc};

use harness::{Cluster, Node, wait_for, wait_until};
use serde_json::{Value, json};

use crate::support::{
    load::{Load, read_everything, wait_for_writes},
    recorder::Recorder,
    report::report,
    steady::run,
};

#[test]
#[ignore = "long: `cargo xtask ci --only real` or `--only faults` runs it"]
fn a_fourth_node_joins_and_the_leader_leaves_while_clients_write() {
    let mut cluster = Cluster::start("members", 3, &[]);
    let recorder = Arc::new(Recorder::new());
    let load = Load::start(&recorder, &cluster.client_ports(), 4);
    wait_for_writes(&recorder, 30);
    let node = joiner(&cluster, "node4", &[]);
    cluster.nodes.push(node);
    cluster.start_all();
    wait_for_role(&cluster, 0, "node4", "voter");
    wait_for_writes(&recorder, 30);

    let leader = cluster.wait_for_leader();
    let name = cluster.nodes[leader].name.clone();
    let removed = run(&["member", "remove", &name, "--cluster", &cluster.addresses()]);
    assert_eq!(removed.code, Some(0), "{removed:?}");
    let others: Vec<usize> = (0..4).filter(|index| *index != leader).collect();
    let next = cluster.wait_for_leader_among(&others);
    wait_until("the removal to be known", || member_role(&cluster, next, &name).is_none());
    load.stop();
    cluster.nodes.remove(leader);

    let load = Load::start(&recorder, &cluster.client_ports(), 4);
    wait_for_writes(&recorder, 30);
    // Any two of the remaining three nodes are a majority, so the new node's vote counts.
    let victim = cluster.nodes.iter().position(|node| node.name != "node4").expect("two are old");
    cluster.nodes[victim].kill();
    wait_for_writes(&recorder, 30);
    cluster.start_all();
    load.stop();
    read_everything(&recorder, &cluster.client_ports());
    cluster.wait_until_replicas_agree();
    report(&format!("members: {:?}", recorder.judge(&cluster.folder)));
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn a_learner_gets_the_data_but_cannot_vote_until_it_is_promoted() {
    let mut cluster = Cluster::start_steady("learner", 3, &[]);
    assert_eq!(cluster.client(0).put("a", "1").unwrap().status, 200);
    let node = joiner(&cluster, "node4", &["--learner"]);
    cluster.nodes.push(node);
    cluster.start_all();
    wait_for_role(&cluster, 0, "node4", "learner");
    cluster.wait_until_replicated("a", "1");

    let mut client = cluster.client(1);
    let wrong = client.post("/members/node9/promote", &json!({})).unwrap();
    assert_eq!(wrong.error(), (404, "no_such_member".to_owned()));
    wait_until("the promotion", || {
        let response = client.post("/members/node4/promote", &json!({})).unwrap();
        assert!([200, 409, 503].contains(&response.status), "{}", response.text);
        response.status == 200
    });
    wait_for_role(&cluster, 2, "node4", "voter");
    // A majority of four is three nodes, which includes the new one.
    cluster.nodes[0].kill();
    wait_until("a write", || {
        cluster.client(3).put("a", "2").is_ok_and(|response| response.status == 200)
    });
    cluster.start_all();
    cluster.wait_until_replicated("a", "2");
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn a_removed_node_stays_out_until_its_folder_is_empty() {
    let mut cluster = Cluster::start_steady("removed", 3, &[]);
    let node = joiner(&cluster, "node4", &[]);
    cluster.nodes.push(node);
    cluster.start_all();
    wait_for_role(&cluster, 0, "node4", "voter");
    assert_eq!(cluster.client(3).put("a", "1").unwrap().status, 200);
    let remove = |cluster: &Cluster| {
        let addresses = cluster.nodes[..3].iter().map(Node::address).collect::<Vec<_>>().join(",");
        // The removal is retried, because the entry that makes the node a voter may not be committed yet.
        wait_for("the removal", || {
            let removed = run(&["member", "remove", "node4", "--cluster", &addresses]);
            let is_early =
                removed.stderr.replace('\n', " ").contains("when that change is complete");
            (!is_early).then(|| removed.success())
        });
    };
    cluster.nodes[3].kill();
    wait_until("a leader without it", || {
        cluster.client(0).put("a", "2").is_ok_and(|response| response.status == 200)
    });
    remove(&cluster);

    cluster.nodes[3].start();
    let lines = |cluster: &Cluster| cluster.nodes[3].lines();
    wait_until("the removed node to say so", || {
        lines(&cluster).contains("node4 was removed from its cluster, and will not rejoin it")
    });
    assert_eq!(member_role(&cluster, 0, "node4"), None);

    // With an emptied folder the node joins as a new member. A node that is removed while it runs stays out too.
    cluster.nodes[3].kill();
    fs::remove_dir_all(&cluster.nodes[3].folder).unwrap();
    cluster.nodes[3].start();
    wait_for_role(&cluster, 0, "node4", "voter");
    cluster.wait_until_replicated("a", "2");
    remove(&cluster);
    cluster.nodes[3].kill();
    cluster.nodes[3].start();
    wait_until("it to say so again", || lines(&cluster).matches("will not rejoin it").count() == 2);
    assert_eq!(member_role(&cluster, 0, "node4"), None);
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn leadership_is_transferred_on_request() {
    let cluster = Cluster::start_steady("transfer", 3, &[]);
    let leader = cluster.wait_for_leader();
    let target = (leader + 1) % 3;
    let name = cluster.nodes[target].name.as_str();
    let addresses = cluster.addresses();
    let done = run(&["leader", "transfer", "--to", name, "--json", "--cluster", &addresses]);
    assert_eq!(done.code, Some(0), "{done:?}");
    let response: Value = serde_json::from_str(&done.stdout).expect("it is JSON");
    assert_eq!(response["leader"], name);
    assert_eq!(cluster.wait_for_leader(), target);
    assert_eq!(cluster.client(leader).put("a", "1").unwrap().status, 200);
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` or `--only faults` runs it"]
fn a_node_that_lagged_far_behind_gets_a_snapshot_and_the_log_stays_small() {
    const VALUES: usize = 60;
    const MIB: u64 = 1 << 20;
    let mut cluster =
        Cluster::start_steady("snapshot", 3, &["--segment-mib", "8", "--retain-mib", "8"]);
    cluster.nodes[2].kill();
    let value = "v".repeat(MIB as usize - 100);
    for number in 0..VALUES {
        let mut client = cluster.client(number % 2);
        wait_until("a write", || {
            client.put(&format!("key{number}"), &value).is_ok_and(|response| response.status == 200)
        });
    }
    wait_until("a log that is smaller than what went through it", || {
        folder_bytes(&cluster.nodes[0].folder.join("log")) < 45 * MIB
    });
    cluster.start_all();
    assert_eq!(cluster.wait_until_replicas_agree().len(), VALUES);
    let metrics = cluster.client(2).get("/metrics").unwrap().text;
    assert!(metrics.contains("\narchipel_snapshots_received_total 1\n"), "{metrics}");
    cluster.kill_all();
    cluster.start_all();
    assert_eq!(cluster.wait_until_replicas_agree().len(), VALUES);
}

/// Returns a node that will join `cluster`.
pub(crate) fn joiner(cluster: &Cluster, name: &str, options: &[&str]) -> Node {
    let mut node = Node::new(&cluster.folder, name);
    node.add_options(&[&["--join", &cluster.addresses()], options].concat());
    node
}

/// The role of a member, as reported by the node with this index.
pub(crate) fn member_role(cluster: &Cluster, index: usize, name: &str) -> Option<String> {
    let members = cluster.client(index).get("/members").ok()?.json();
    let mut members = members["members"].as_array().into_iter().flatten();
    let member = members.find(|member| member["name"] == name)?;
    member["part"].as_str().map(str::to_owned)
}

/// Waits until the node with this index reports this role of a member.
pub(crate) fn wait_for_role(cluster: &Cluster, index: usize, name: &str, expected: &str) {
    wait_until(&format!("{name} as {expected}"), || {
        member_role(cluster, index, name).as_deref() == Some(expected)
    });
}

fn folder_bytes(folder: &Path) -> u64 {
    let entries = fs::read_dir(folder).expect("a node has a log").flatten();
    entries.filter_map(|entry| entry.metadata().ok()).map(|file| file.len()).sum()
}
