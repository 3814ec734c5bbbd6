//! Faults on a cluster of `archipel up`: by command, and over HTTP as the page causes them.

use std::{fs, time::Duration};

use harness::{
    Folder, Up, free_ports, holds_for,
    http::{self, get, put_key, retry},
    wait_for, wait_until,
};
use serde_json::{Value, json};

use crate::support::steady::{run, status};

/// Longer than the pause before `up` restarts a node, and than an election.
const WHILE: Duration = Duration::from_millis(1500);

/// Runs `archipel fault` on the cluster in `folder`. Returns its exit code and its output as JSON.
fn fault(folder: &Folder, args: &[&str]) -> (Option<i32>, Value) {
    let dir = folder.path().to_str().unwrap();
    let output = run(&[&["fault"], args, &["--json", "--dir", dir]].concat());
    (output.code, serde_json::from_str(&output.stdout).unwrap_or_default())
}

fn change(folder: &Folder, args: &[&str]) -> Value {
    let (code, state) = fault(folder, args);
    assert_eq!(code, Some(0), "{args:?}: {state}");
    state
}

fn has(port: u16, key: &str) -> bool {
    get(port, &format!("/kv/{key}?consistency=stale")).status == 200
}

#[test]
fn a_cut_link_stops_replication_until_it_is_restored() {
    let folder = Folder::new("cut");
    let port = free_ports(3);
    let up = Up::start_with(&["--forward-links"], folder.path(), port, 3, &[]);
    let last = up.port + 2;
    put_key(port, "before", "x");
    wait_until("node3 has the key", || has(last, "before"));

    let state = change(&folder, &["one-way", "node1", "node3"]);
    assert_eq!(state["cutLinks"], json!([{ "from": "node1", "to": "node3" }]));
    // Either node1 or node2 may be the leader, so both links to node3 are cut. This command uses the old syntax of
    // `one-way`.
    change(&folder, &["cut", "node2", "node3", "--one-way"]);
    put_key(port, "during", "x");
    holds_for(WHILE, "nothing passes a cut link", || !has(last, "during"));

    let state = change(&folder, &["heal", "node1"]);
    assert_eq!(state["cutLinks"], json!([{ "from": "node2", "to": "node3" }]));
    assert_eq!(change(&folder, &["heal", "node2"])["cutLinks"], json!([]));
    wait_until("node3 has caught up", || has(last, "during"));
    // After a reset the nodes connect again.
    for from in ["node1", "node2"] {
        change(&folder, &["reset", from, "node3"]);
    }
    put_key(port, "after", "x");
    wait_until("node3 has the last key", || has(last, "after"));
}

#[test]
fn an_isolated_leader_is_replaced() {
    let folder = Folder::new("isolated");
    let port = free_ports(3);
    isolate_leader(&folder, &Up::start(folder.path(), port, 3, &[]));
}

/// Isolates the leader of three nodes until another one leads, and heals its links.
pub(crate) fn isolate_leader(folder: &Folder, up: &Up) {
    let (old, before) = up.leader();
    let state = change(folder, &["isolate", &format!("node{}", old - up.port + 1)]);
    assert_eq!(state["cutLinks"].as_array().map(Vec::len), Some(4), "{state}");
    let new = wait_for("another node leads", || {
        let others = up.ports().filter(|port| *port != old);
        others.map(|port| (port, status(port))).find(|(_, status)| status["role"] == "leader")
    });
    assert!(new.1["term"].as_u64() > before["term"].as_u64());
    put_key(new.0, "foo", "x");
    assert!(!has(old, "foo"));
    change(folder, &["heal"]);
    wait_until("the old leader has caught up", || has(old, "foo"));
}

#[test]
fn a_stopped_node_is_not_restarted_until_it_is_started() {
    let folder = Folder::new("stopped");
    let port = free_ports(3);
    let up = Up::start(folder.path(), port, 3, &[]);
    // `start` is the old name of both `restart` and `resume`.
    for (action, repair) in [("stop", "start"), ("kill", "restart")] {
        change(&folder, &[action, "node2"]);
        up.process.wait_for_line("has stopped, and stays stopped");
        holds_for(WHILE, "the node stays stopped", || status(port + 1).is_null());
        let (_, state) = fault(&folder, &["list"]);
        assert_eq!(state["nodes"][1]["state"], "stopped", "{state}");
        assert_eq!(fault(&folder, &["pause", "node2"]).0, Some(5));
        assert_eq!(fault(&folder, &["resume", "node2"]).0, Some(5));
        change(&folder, &[repair, "node2"]);
        wait_until("the node is back", || status(port + 1).is_object());
    }
    for repair in ["resume", "start"] {
        change(&folder, &["pause", "node3"]);
        assert_eq!(fault(&folder, &["restart", "node3"]).0, Some(5));
        assert_eq!(fault(&folder, &["list"]).1["nodes"][2]["state"], "paused");
        change(&folder, &[repair, "node3"]);
        wait_until("the node continues", || status(port + 2).is_object());
    }
}

#[test]
fn a_partition_cuts_the_links_between_its_sides_and_no_others() {
    let folder = Folder::new("partition");
    let _up = Up::start_with(&["--forward-links"], folder.path(), free_ports(3), 3, &[]);
    let cut_links = |state: &Value| {
        let links = state["cutLinks"].as_array().unwrap().iter();
        let names = links.map(|link| format!("{}>{}", link["from"], link["to"]));
        names.collect::<Vec<_>>().join(" ").replace("node", "").replace('"', "")
    };
    for (sides, links) in [
        (&["node1,node2"][..], "1>3 2>3 3>1 3>2"),
        (&["node1", "node3,node2"], "1>2 1>3 2>1 3>1"),
        (&["node1", "node3"], "1>3 3>1"),
    ] {
        assert_eq!(cut_links(&change(&folder, &[&["partition"], sides].concat())), links);
        change(&folder, &["heal"]);
    }
    for sides in [&["node1,node2,node3"][..], &["node1", "node2,node9"], &["node1,node2", "node2"]]
    {
        assert_eq!(fault(&folder, &[&["partition"], sides].concat()).0, Some(5), "{sides:?}");
        assert_eq!(cut_links(&change(&folder, &["list"])), "", "{sides:?}");
    }
}

#[test]
fn a_command_without_a_running_cluster_exits_with_code_3() {
    let folder = Folder::new("no-faults");
    let port = free_ports(3);
    assert_eq!(fault(&folder, &["list"]).0, Some(3));
    let mut up = Up::start(folder.path(), port, 1, &[]);
    assert_eq!(fault(&folder, &["cut", "node1", "node2"]).0, Some(5), "there is no node2");
    assert_eq!(fault(&folder, &["isolate", "node1"]).0, Some(5), "a single node has no links");
    up.process.stop();
    assert_eq!(fault(&folder, &["list"]).0, Some(3));
}

/// The controls of a cluster, as the page uses them.
struct Controls {
    port: u16,
    token: String,
}

impl Controls {
    fn of(folder: &Folder) -> Self {
        let text = fs::read_to_string(folder.join("controls")).unwrap();
        let (port, token) = text.trim().split_once('-').unwrap();
        Self { port: port.parse().unwrap(), token: token.to_owned() }
    }

    /// Sends a request with these header lines.
    fn send(&self, line: &str, headers: &str, body: &str) -> http::Response {
        let (method, path) = line.split_once(' ').unwrap();
        http::send(
            self.port,
            method,
            path,
            &format!("host: localhost:{}\r\n{headers}", self.port),
            body,
        )
    }

    fn with_token(&self, line: &str) -> http::Response {
        self.send(line, &format!("authorization: Bearer {}\r\n", self.token), "")
    }
}

#[test]
fn only_pages_of_the_cluster_with_the_token_may_cause_faults() {
    let folder = Folder::new("controls");
    let port = free_ports(3);
    let _up = Up::start(folder.path(), port, 1, &[]);
    let controls = Controls::of(&folder);
    assert_eq!(controls.with_token("GET /").status, 200);

    // The token in a copy of the folder does not lead `archipel fault` to the original.
    let copy = Folder::new("controls-copy");
    for file in ["controls", "up.lock"] {
        fs::copy(folder.join(file), copy.join(file)).unwrap();
    }
    assert_eq!(fault(&copy, &["list"]).0, Some(3));
    assert_eq!(fault(&folder, &["list"]).0, Some(0));

    let stop = r#"{"action":"stop","nodes":["node1"]}"#;
    for headers in ["", "authorization: Bearer x\r\n"] {
        assert_eq!(controls.send("POST /actions", headers, stop).status, 401, "{headers}");
    }
    let authorization = format!("authorization: Bearer {}\r\n", controls.token);
    for origin in ["http://example.org", "null", "http://localhost:1"] {
        let headers = format!("{authorization}origin: {origin}\r\n");
        let refused = controls.send("POST /actions", &headers, stop);
        assert_eq!(refused.status, 403, "{origin}");
        assert_eq!(refused.header("access-control-allow-origin"), None);
        let preflight = controls.send("OPTIONS /actions", &format!("origin: {origin}\r\n"), "");
        assert_eq!(preflight.status, 403, "{origin}");
    }
    let own = format!("http://localhost:{port}");
    let preflight = controls.send("OPTIONS /actions", &format!("origin: {own}\r\n"), "");
    assert_eq!(preflight.header("access-control-allow-origin"), Some(&*own));
    assert_eq!(status(port)["role"], "leader", "nothing has stopped the node");
    let stopped =
        controls.send("POST /actions", &format!("{authorization}origin: {own}\r\n"), stop);
    assert_eq!(stopped.status, 200, "{}", stopped.text);
}

/// Kills a node under steady clients. `path` reads the key of the first client.
fn check_steady_clients(system: &str, path: &str) {
    let folder = Folder::new(&format!("clients-{system}"));
    let port = free_ports(3);
    // The clients cannot remove their keys without a leader, so long timeouts keep a busy machine from causing
    // elections.
    let options: &[&str] = match system {
        "dynamo" => &[],
        _ => &["--election-min-ms=1000", "--election-max-ms=2000", "--request-timeout-ms=30000"],
    };
    let _up = Up::start_with(&["--system", system], folder.path(), port, 3, options);
    let controls = Controls::of(&folder);
    assert_eq!(controls.with_token("POST /clients").status, 200);
    let client =
        |node: usize| controls.with_token("GET /").body["clients"][node]["experience"].clone();
    let count = |node: usize, state: &str| {
        let requests = client(node)["requests"].as_array().cloned().unwrap_or_default();
        requests.iter().filter(|request| request["state"] == state).count()
    };
    wait_until("all clients are served", || (0..3).all(|node| count(node, "done") >= 4));
    let is_interrupted = || {
        let interruptions = client(1)["interruptions"].as_array().cloned().unwrap_or_default();
        interruptions.last().is_some_and(|last| last["isOver"] == false)
    };
    change(&folder, &["kill", "node2"]);
    wait_until("a client notices", || is_interrupted() && count(1, "refused") > 0);
    holds_for(WHILE / 3, "the interruption lasts", is_interrupted);
    change(&folder, &["start", "node2"]);
    wait_until("it is served again", || !is_interrupted());
    // The response comes when the clients have ended.
    let stopped = controls.with_token("DELETE /clients");
    assert_eq!(stopped.body["clients"], Value::Null, "{}", stopped.text);
    let read = retry(port, "GET", path, "", "");
    assert_eq!(read.status, 404, "the key is removed: {}", read.text);
}

#[test]
fn steady_clients_of_kv_notice_a_stopped_node_and_remove_their_keys() {
    check_steady_clients("kv", "/kv/steady-client-node1");
}

#[test]
fn steady_clients_of_the_store_notice_a_stopped_node_and_remove_their_keys() {
    check_steady_clients("store", "/key/steady-client-node1");
}

#[test]
fn steady_clients_of_dynamo_notice_a_stopped_node_and_remove_their_keys() {
    check_steady_clients("dynamo", "/counter/steady-client-node1");
}

#[test]
fn steady_clients_of_the_queue_notice_a_stopped_node_and_remove_their_keys() {
    check_steady_clients("queue", "/peek?queue=steady-client-node1");
}
