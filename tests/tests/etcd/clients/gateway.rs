//! The JSON gateway and the plain HTTP pages, which share a port with gRPC.

use std::io::{BufRead, BufReader, Write};

use harness::{
    TIMEOUT,
    http::{Response, open, send, text_of},
    wait_until,
};
use serde_json::{Value, json};

use crate::etcd::servers::{Cluster, Program};

/// Starts a new cluster with one member.
fn start() -> Cluster {
    Cluster::start(Program::under_test(), 1)
}

/// Sends a request, and reads until the server closes the connection.
fn request(cluster: &Cluster, method: &str, path: &str, body: &str) -> Response {
    send(cluster.nodes[0].client_port, method, path, "", body)
}

fn post(cluster: &Cluster, path: &str, body: &Value) -> Value {
    let response = request(cluster, "POST", path, &body.to_string());
    assert_eq!(response.status, 200, "{response:?}");
    let mut output = response.json();
    if let Some(message) = output.as_object_mut() {
        message.shift_remove("header");
    }
    output
}

#[test]
fn keys_are_base64_and_64_bit_numbers_are_strings() {
    let cluster = start();
    assert_eq!(post(&cluster, "/v3/kv/put", &json!({"key": "YQ==", "value": "MQ=="})), json!({}));
    let found = post(&cluster, "/v3/kv/range", &json!({"key": "YQ=="}));
    let kv = json!({
        "key": "YQ==", "create_revision": "2", "mod_revision": "2", "version": "1", "value": "MQ=="
    });
    assert_eq!(found, json!({"kvs": [kv], "count": "1"}));
    let camel = json!({"key": "YQ==", "rangeEnd": "Yg==", "limit": "5", "unknown": 1});
    assert_eq!(post(&cluster, "/v3/kv/range", &camel)["count"], "1");
    let txn = json!({
        "compare": [{"key": "YQ==", "target": "VERSION", "result": "EQUAL", "version": 1}],
        "success": [{"request_delete_range": {"key": "YQ=="}}],
        "failure": [],
    });
    let done = post(&cluster, "/v3/kv/txn", &txn);
    assert_eq!(done["succeeded"], true);
    assert_eq!(done["responses"][0]["response_delete_range"]["deleted"], "1");
    assert_eq!(post(&cluster, "/v3/kv/range", &json!({"key": "YQ=="})), json!({}));
    assert_eq!(post(&cluster, "/v3/kv/compaction", &json!({"revision": "3"})), json!({}));
}

#[test]
fn the_gateway_is_also_served_under_the_beta_prefix() {
    let cluster = start();
    post(&cluster, "/v3beta/kv/put", &json!({"key": "YQ==", "value": "MQ=="}));
    let found = post(&cluster, "/v3beta/kv/range", &json!({"key": "YQ=="}));
    assert_eq!(found["kvs"][0]["value"], "MQ==");
    assert_eq!(request(&cluster, "POST", "/v3beta/nothing", "{}").status, 404);
}

#[test]
fn a_write_with_an_idempotency_key_takes_effect_once_under_both_prefixes() {
    let cluster = Cluster::start(Program::Archipel, 1);
    let port = cluster.nodes[0].client_port;
    for path in ["/v3beta/kv/put", "/v3beta/kv/put", "/v3/kv/put"] {
        let response =
            send(port, "POST", path, "x-client-id: a\r\nx-serial: 1\r\n", r#"{"key":"YQ=="}"#);
        assert_eq!(response.json()["header"]["revision"], "2", "{path}: {response:?}");
    }
}

#[test]
fn a_lock_waiter_that_disconnects_leaves_the_queue_even_if_it_first_asked_for_the_version() {
    let cluster = Cluster::start(Program::Archipel, 1);
    for lease in [7, 8] {
        post(&cluster, "/v3/lease/grant", &json!({"ID": lease, "TTL": 3600}));
    }
    post(&cluster, "/v3/lock/lock", &json!({"name": "ZQ==", "lease": 7}));
    let lock = json!({"name": "ZQ==", "lease": 8});
    let keys = json!({"key": "ZS8=", "range_end": "ZTA="});
    let candidates = || post(&cluster, "/v3/kv/range", &keys)["count"].clone();
    for path in ["/v3/lock/lock", "/v3beta/lock/lock"] {
        // Libraries ask for the version first, to choose the prefix.
        let version = b"GET /version HTTP/1.1\r\nhost: x\r\n\r\n";
        let mut socket = open(cluster.nodes[0].address(), version, TIMEOUT).unwrap();
        assert_eq!(Response::read(&mut BufReader::new(&socket)).unwrap().status, 200);
        socket.write_all(text_of("POST", path, "", &lock.to_string()).as_bytes()).unwrap();
        wait_until("the candidate waits", || candidates() == "2");
        drop(socket);
        wait_until("the candidate has left", || candidates() == "1");
    }
}

#[test]
fn leases_are_granted_renewed_and_revoked() {
    let cluster = start();
    let granted = post(&cluster, "/v3/lease/grant", &json!({"TTL": "100", "ID": 7}));
    assert_eq!(granted, json!({"ID": "7", "TTL": "100"}));
    let renewed = post(&cluster, "/v3/lease/keepalive", &json!({"ID": "7"}));
    assert_eq!((&renewed["result"]["ID"], &renewed["result"]["TTL"]), (&json!("7"), &json!("100")));
    for prefix in ["/v3/lease", "/v3/kv/lease"] {
        let left = post(&cluster, &format!("{prefix}/timetolive"), &json!({"ID": "7"}));
        assert_eq!(left["grantedTTL"], "100", "{left}");
        let all = post(&cluster, &format!("{prefix}/leases"), &json!({}));
        assert_eq!(all, json!({"leases": [{"ID": "7"}]}));
    }
    assert_eq!(post(&cluster, "/v3/lease/revoke", &json!({"ID": "7"})), json!({}));
    let response = request(&cluster, "POST", "/v3/kv/lease/revoke", r#"{"ID": "7"}"#);
    assert_eq!(response.status, 404);
    assert_eq!(response.json()["message"], "etcdserver: requested lease not found");
    assert_eq!(response.json()["code"], 5);
}

#[test]
fn errors_have_a_status_a_code_and_etcds_text() {
    let cluster = start();
    for (path, body, status, message) in [
        ("/v3/kv/put", "{}", 400, "etcdserver: key is not provided"),
        (
            "/v3/kv/range",
            r#"{"key":"YQ==","revision":"99"}"#,
            400,
            "etcdserver: mvcc: required revision is a future revision",
        ),
        ("/v3/lease/grant", r#"{"TTL":"9000000001"}"#, 400, "etcdserver: too large lease TTL"),
    ] {
        let response = request(&cluster, "POST", path, body);
        assert_eq!(
            (response.status, &response.json()["error"]),
            (status, &json!(message)),
            "{path}"
        );
    }
    assert_eq!(request(&cluster, "GET", "/v3/kv/range", "").status, 405);
    assert_eq!(request(&cluster, "POST", "/v3/nothing", "{}").status, 404);
}

#[test]
fn keys_and_values_are_limited_only_by_the_size_of_the_request() {
    let cluster = start();
    // A key of 6,000 bytes and a value of 1,200,000, both above the limits of the HTTP API.
    let key = "YWFh".repeat(2_000);
    let value = "YWFh".repeat(400_000);
    post(&cluster, "/v3/kv/put", &json!({"key": key, "value": value}));
    assert!(post(&cluster, "/v3/kv/range", &json!({"key": key}))["kvs"][0]["value"] == value);
}

#[test]
fn a_watch_is_a_stream_of_results() {
    let cluster = start();
    post(&cluster, "/v3/kv/put", &json!({"key": "YQ==", "value": "MQ=="}));
    let create = json!({"create_request": {"key": "YQ==", "start_revision": 2}}).to_string();
    let watch = text_of("POST", "/v3/watch", "", &create);
    let mut response =
        BufReader::new(open(cluster.nodes[0].address(), watch.as_bytes(), TIMEOUT).unwrap());
    let head = Response::read_head(&mut response).unwrap();
    assert_eq!((head.status, head.is_chunked()), (200, true));
    let mut results = response
        .lines()
        .map(Result::unwrap)
        .filter_map(|line| serde_json::from_str::<Value>(&line).ok().filter(Value::is_object));
    assert_eq!(results.next().unwrap()["result"]["created"], true);
    let event = results.next().unwrap();
    assert_eq!(event["result"]["events"][0]["kv"]["value"], "MQ==", "{event}");
}

#[test]
fn the_cluster_and_the_member_report_their_identity() {
    let cluster = start();
    let members = post(&cluster, "/v3/cluster/member/list", &json!({}));
    assert_eq!(members["members"][0]["name"], "member1", "{members}");
    assert_eq!(members["members"][0]["clientURLs"][0], cluster.url(0), "{members}");
    let status = post(&cluster, "/v3/maintenance/status", &json!({}));
    assert!(status["version"].is_string() && status["dbSize"].is_string(), "{status}");
    let version = request(&cluster, "GET", "/version", "").json();
    assert!(version["etcdserver"].is_string() && version["etcdcluster"].is_string(), "{version}");
    assert_eq!(request(&cluster, "GET", "/health", "").json()["health"], "true");
    let metrics = request(&cluster, "GET", "/metrics", "").text;
    for name in [
        "etcd_server_has_leader",
        "etcd_server_is_leader",
        "etcd_server_leader_changes_seen_total",
        "etcd_server_proposals_committed_total",
        "etcd_server_proposals_applied_total",
        "etcd_server_proposals_pending",
        "etcd_server_proposals_failed_total",
        "etcd_mvcc_db_total_size_in_bytes",
        "etcd_disk_wal_fsync_duration_seconds",
        "etcd_disk_backend_commit_duration_seconds",
        "process_resident_memory_bytes",
    ] {
        assert!(metrics.contains(&format!("\n{name}")), "{name} is not among the metrics");
    }
}
