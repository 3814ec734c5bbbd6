//! The page for the running cluster: the report that any node collects from the others, and what it costs them.

use std::{
    thread,
    time::{Duration, Instant},
};

use harness::{Cluster, holds_for, wait_for, wait_until};
use serde_json::Value;

/// How many people watch at the same time.
const VIEWERS: usize = 100;
/// How many times each viewer requests the report.
const LOOKS: usize = 5;
/// Requests to each other node in one collection: its status and its metrics.
const REQUESTS: u64 = 2;

/// The report of a node.
fn request_report(cluster: &Cluster, index: usize) -> Option<Value> {
    let response = cluster.client(index).get("/cluster/report").ok()?;
    (response.status == 200).then(|| response.json())
}

/// What `from` reports about the node `name`.
fn reported(cluster: &Cluster, from: usize, name: &str) -> Option<Value> {
    let report = request_report(cluster, from)?;
    report["nodes"].as_array()?.iter().find(|node| node["name"] == name).cloned()
}

#[test]
fn any_node_reports_which_others_do_not_respond() {
    let mut cluster = Cluster::start_steady("report", 3, &[]);
    for from in 0..3 {
        wait_until("a report with all nodes", || {
            let Some(report) = request_report(&cluster, from) else { return false };
            let Some(nodes) = report["nodes"].as_array() else { return false };
            let respond = nodes.iter().all(|node| node["status"]["node"]["name"] == node["name"]);
            respond && nodes.len() == 3 && report["findings"].as_array().is_some_and(Vec::is_empty)
        });
    }
    cluster.nodes[2].kill();
    // Even the first report from a node that has had no viewers so far shows that `node3` is silent.
    let node3 = wait_for("the silence", || {
        reported(&cluster, 0, "node3").filter(|node| node["status"].is_null())
    });
    assert!(node3["silentMs"].as_u64().is_some(), "{node3}");
    wait_until("the finding", || {
        let Some(report) = request_report(&cluster, 1) else { return false };
        report["findings"][0]["code"] == "unreachable"
    });
    cluster.start_all();
    wait_for("its response", || reported(&cluster, 0, "node3")?["status"]["term"].as_u64());
}

#[test]
fn a_cut_link_is_reported_by_a_node_that_still_reaches_both_ends() {
    let cluster = Cluster::start_with_network("report-links", 3, &[]);
    cluster.network().cut_off(&[2]);
    let leader = cluster.wait_for_leader_among(&[0, 1]);
    // The nodes do not notice at once, but clients still reach all of them.
    wait_until("the cut", || {
        let Some(node) = reported(&cluster, 2, &cluster.nodes[leader].name) else { return false };
        let Some(members) = node["status"]["members"].as_array() else { return false };
        let Some(node3) = members.iter().find(|member| member["name"] == "node3") else {
            return false;
        };
        node3["active"] == false
    });
}

#[test]
#[ignore = "needs 1,000 open files: `cargo xtask ci --only real` or `--only faults` runs it"]
fn a_hundred_viewers_cost_the_other_nodes_no_more_than_one() {
    harness::require_open_files(1000);
    let cluster = Cluster::start_steady("viewers", 3, &[]);
    wait_for("the members", || reported(&cluster, 0, "node2")?["status"]["term"].as_u64());
    // Counts the requests that the second node has answered, excluding the test's own requests for this metric.
    let mut own_requests = 0;
    let mut answered = || {
        own_requests += 1;
        cluster.metric(1, "archipel_http_answers_total{class=\"2xx\"}") + 1 - own_requests
    };
    let look = || {
        let mut client = cluster.client(0);
        assert_eq!(client.get("/cluster/report").unwrap().status, 200);
        assert_eq!(client.get("/cluster/metrics").unwrap().status, 200);
    };
    let started_at = Instant::now();
    let before = answered();
    thread::scope(|scope| {
        for _ in 0..VIEWERS {
            scope.spawn(|| (0..LOOKS).for_each(|_| look()));
        }
    });
    wait_until("looks cause collections", || {
        look();
        answered() >= before + 2 * REQUESTS
    });
    let requests = answered() - before;
    let collections_max = started_at.elapsed().as_secs() + 2;
    assert!(requests <= REQUESTS * collections_max, "{requests} requests");

    let before = answered();
    holds_for(Duration::from_secs(3), "nothing is collected while nobody looks", || {
        answered() <= before + REQUESTS
    });
}

#[test]
fn a_restarted_node_serves_replays_without_a_majority() {
    // Other systems keep their users in the log, and need a majority to check permissions after a start.
    let mut cluster = Cluster::start("replay-alone", 2, &["--system", "queue"]);
    cluster.kill_all();
    cluster.nodes[0].start();
    let status = |path| {
        let response = cluster.client_without_retries(0).post(path, &serde_json::json!({}));
        response.ok().map(|response| response.status)
    };
    wait_until("a replay is closed", || status("/cluster/replay/run/x/close") == Some(200));
    assert_eq!(status("/cluster/replay/run/x"), Some(400), "the request asks nothing");
}
