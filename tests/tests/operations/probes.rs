//! Health probes.

use std::{
    io::{BufRead, BufReader},
    process::Stdio,
};

use harness::{
    Folder, Process, archipel, free_ports,
    http::{get, post, put_key},
    wait_until,
};

use crate::support::steady::{start_node, status};

#[test]
fn a_node_survives_a_closed_standard_error() {
    let folder = Folder::new("unread");
    let port = free_ports(3);
    let mut command = archipel();
    command.args(["node", "--log-level", "debug", "--port", &port.to_string(), "--dir"]);
    let mut node = Process::start(command.arg(folder.path()).stderr(Stdio::piped()));
    let mut lines = BufReader::new(node.take_stderr()).lines();
    assert!(lines.any(|line| line.unwrap().contains("is ready for clients")));
    drop(lines);
    put_key(port, "a", "1");
    // The node logs its shutdown to a closed pipe, and must still exit cleanly.
    assert_eq!(node.stop().code(), Some(0));
}

#[test]
fn etcd_health_probes_get_the_responses_of_etcd() {
    let (_node, port) = start_node("kv", &["--quota-mib", "1"]);
    let text = |path: &str| {
        let response = get(port, path);
        (response.status, response.text)
    };
    let ok = (200, "ok\n".to_owned());
    assert_eq!(
        (text("/livez"), text("/readyz"), text("/readyz?exclude=x")),
        (ok.clone(), ok.clone(), ok)
    );
    assert!(text("/readyz?verbose").1.contains("[+]linearizable_read ok\n"));
    for path in ["/health", "/health?serializable=true", "/health?exclude=NOSPACE"] {
        let response = get(port, path);
        assert_eq!((response.status, &response.body["health"]), (200, &"true".into()), "{path}");
    }
    let alarm = r#"{"action":"ACTIVATE","memberID":"1","alarm":"NOSPACE"}"#;
    assert_eq!(post(port, "/v3/maintenance/alarm", alarm).status, 200);
    let reply = get(port, "/health?serializable=true");
    assert_eq!((reply.status, &reply.body["reason"]), (503, &"ALARM NOSPACE".into()));
    assert_eq!(get(port, "/health?exclude=NOSPACE").status, 200);
    assert_eq!((get(port, "/health").status, get(port, "/readyz").status), (200, 200));
}

#[test]
fn a_node_without_a_leader_is_live_but_not_ready() {
    let folder = Folder::new("leaderless");
    let port = free_ports(3);
    let peers = format!("b=127.0.0.1:{},c=127.0.0.1:{}", port + 1, port + 2);
    let mut command = archipel();
    command.args(["node", "--name", "a", "--port", &port.to_string(), "--peers", &peers, "--dir"]);
    let _node = Process::watch(command.arg(folder.path()));
    wait_until("it listens", || status(port)["role"].is_string());
    let statuses = ["/livez", "/health", "/health?serializable=true", "/readyz"]
        .map(|path| get(port, path).status);
    assert_eq!(statuses, [200, 200, 200, 503]);
    let alive = get(port, "/health").body;
    let fields = ["healthy", "health", "reason"].map(|name| alive[name].to_string());
    assert_eq!(fields, ["false", "\"false\"", "\"RAFT NO LEADER\""]);
    let judged = get(port, "/health?serializable=false");
    assert_eq!((judged.status, &judged.body["reason"]), (503, &"RAFT NO LEADER".into()));
}
