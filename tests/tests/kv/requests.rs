//! Valid and invalid requests: each mistake gets a clear error, and nothing is lost.

use std::{
    io::{Read, Write},
    net::TcpStream,
    time::{Duration, Instant},
};

use harness::{
    Cluster, TIMEOUT,
    http::{delete, get, post, put_key, raw, read_response, send},
    metric, wait_for, wait_until,
};

use crate::support::steady::{process_id, start_cluster, start_node};

#[test]
fn every_invalid_request_gets_a_clear_error() {
    let (_node, port) = start_node("kv", &[]);
    let long_key = "k".repeat(4097);
    let long_value = format!(r#"{{"key":"a","value":"{}"}}"#, "v".repeat((1 << 20) + 1));
    let huge = format!(r#"{{"key":"a","value":"{}"}}"#, "v".repeat(8 << 20));
    let long_put = format!(r#"{{"key":"{long_key}","value":"v"}}"#);
    let long_get = format!("/kv/{long_key}");
    let cases = [
        ("POST", "/kv", "", 400, "not_json"),
        ("POST", "/kv", "{", 400, "not_json"),
        ("POST", "/kv", "[]", 400, "not_json"),
        ("POST", "/kv", "{}", 400, "bad_key"),
        ("POST", "/kv", r#"{"value":"v"}"#, 400, "bad_key"),
        ("POST", "/kv", r#"{"key":"","value":"v"}"#, 400, "bad_key"),
        ("POST", "/kv", r#"{"key":7,"value":"v"}"#, 400, "bad_key"),
        ("POST", "/kv", r#"{"key":"a"}"#, 400, "bad_value"),
        ("POST", "/kv", r#"{"key":"a","value":{}}"#, 400, "bad_value"),
        ("POST", "/kv", r#"{"key":"a","value":"v","expected":"x"}"#, 400, "bad_field"),
        ("POST", "/kv", r#"{"key":"a","value":"v","expect":7}"#, 400, "bad_expect"),
        ("POST", "/kv", &long_put, 413, "key_too_large"),
        ("POST", "/kv", &long_value, 413, "value_too_large"),
        ("POST", "/kv", &huge, 413, "body_too_large"),
        ("GET", &long_get, "", 413, "key_too_large"),
        ("GET", "/kv/", "", 400, "bad_key"),
        ("GET", "/kv/%ff", "", 400, "bad_path"),
        ("GET", "/kv/a", "", 404, "not_found"),
        ("GET", "/kv/a?consistency=eventual", "", 400, "bad_query"),
        ("GET", "/kv?limit=0", "", 400, "bad_query"),
        ("GET", "/kv?size=1", "", 400, "bad_query"),
        ("GET", "/nothing", "", 404, "no_such_route"),
        ("PUT", "/kv", "{}", 405, "method_not_allowed"),
        ("POST", "/kv/a", "{}", 405, "method_not_allowed"),
        ("DELETE", "/debug", "", 405, "method_not_allowed"),
        ("DELETE", "/members/nobody", "", 404, "no_such_member"),
        ("POST", "/members", r#"{"name":"x"}"#, 400, "bad_member"),
    ];
    for (method, path, body, status, code) in cases {
        let response = send(port, method, path, "", body);
        let start: String = path.chars().take(40).collect();
        assert_eq!((response.status, response.code()), (status, code), "{method} {start}");
        let sentence = response.body["error"].as_str().unwrap();
        assert!(sentence.ends_with('.') || sentence.ends_with('?'), "{sentence}");
    }
    let allow = send(port, "PUT", "/kv", "", "{}");
    assert_eq!(allow.header("allow"), Some("GET, HEAD, POST, DELETE"));
    assert_eq!(get(port, "/kv").body["items"].as_array().map(Vec::len), Some(0));
    assert!(raw(port, b"this is not HTTP\r\n\r\n").is_none_or(|response| response.status == 400));
    // Two different requests with the same serial: the second must not get the response of the first.
    let session = "x-client-id: me\r\nx-serial: 1\r\n";
    assert_eq!(send(port, "POST", "/kv", session, r#"{"key":"a","value":"1"}"#).status, 200);
    let again = send(port, "DELETE", "/kv/a", session, "");
    assert_eq!((again.status, again.code()), (422, "serial_used"));
}

#[test]
fn a_conditional_write_happens_only_if_its_condition_holds() {
    let (_node, port) = start_node("kv", &[]);
    let put = |body: &str| post(port, "/kv", body).status;
    assert_eq!(put(r#"{"key":"a","value":"1","expect":null}"#), 200);
    assert_eq!(put(r#"{"key":"a","value":"2","expect":null}"#), 409);
    assert_eq!(put(r#"{"key":"a","value":"2","expect":"1"}"#), 200);
    assert_eq!(put(r#"{"key":"a","value":"3","expect":{"revision":2}}"#), 409);
    let mismatch = post(port, "/kv", r#"{"key":"a","value":"3","expect":"1"}"#);
    assert_eq!((mismatch.code(), mismatch.header("x-revision")), ("mismatch", Some("3")));
    assert_eq!(get(port, "/kv/a").body["value"], "2");
}

#[test]
fn a_retry_with_the_same_serial_takes_effect_once() {
    let (_cluster, port) = start_cluster("kv", &[]);
    let session = "x-client-id: test\r\nx-serial: 1\r\n";
    let body = r#"{"key":"a","value":"1"}"#;
    let first = send(port, "POST", "/kv", session, body);
    post(port, "/kv", r#"{"key":"a","value":"2"}"#);
    for port in port..port + 3 {
        let again = send(port, "POST", "/kv", session, body);
        assert_eq!(again.header("x-revision"), first.header("x-revision"));
    }
    assert_eq!(get(port, "/kv/a").body["value"], "2");
    // A retry also takes effect once with the etcd API over HTTP. `a` is `YQ==`.
    let session = "x-client-id: test\r\nx-serial: 2\r\n";
    let put = r#"{"success":[{"requestPut":{"key":"YQ==","value":"Mw=="}}]}"#;
    let revision = |port: u16| {
        let output = send(port, "POST", "/v3/kv/txn", session, put).body;
        output["header"]["revision"].as_str().map(str::to_owned).unwrap()
    };
    let first = revision(port);
    post(port, "/kv", r#"{"key":"a","value":"4"}"#);
    assert_eq!(revision(port + 1), first);
    assert_eq!(get(port, "/kv/a").body["value"], "4");
    assert_eq!(send(port, "POST", "/kv", "x-serial: 1\r\n", body).code(), "bad_header");
}

#[test]
fn keys_may_be_any_text_and_are_listed_in_order() {
    let (_node, port) = start_node("kv", &[]);
    for key in ["b/2", "b/1", "clé", "a b", "100%"] {
        let body = serde_json::json!({ "key": key, "value": key }).to_string();
        assert_eq!(post(port, "/kv", &body).status, 200);
    }
    assert_eq!(get(port, "/kv/cl%C3%A9").body["value"], "clé");
    assert_eq!(get(port, "/kv/100%25").body["key"], "100%");
    assert_eq!(get(port, "/kv/b%2F1").body["value"], "b/1");
    let keys = |path: &str| {
        let page = get(port, path).body;
        let items = page["items"].as_array().cloned().unwrap_or_default();
        let keys: Vec<String> =
            items.iter().map(|item| item["key"].as_str().unwrap().to_owned()).collect();
        (keys, page["after"].as_str().map(str::to_owned))
    };
    assert_eq!(keys("/kv").0, ["100%", "a b", "b/1", "b/2", "clé"]);
    assert_eq!(keys("/kv?prefix=b/").0, ["b/1", "b/2"]);
    let (first, after) = keys("/kv?limit=2");
    assert_eq!((first.len(), after.as_deref()), (2, Some("a b")));
    assert_eq!(keys("/kv?limit=2&after=a+b").0, ["b/1", "b/2"]);
    assert_eq!(delete(port, "/kv/a%20b").body["deleted"], true);
}

/// Connects to a node that has a client timeout of 400 ms, and sends these bytes. The node closes a connection without
/// responding if the first byte is late, so this reconnects whenever that may have happened.
fn send_in_time(port: u16, bytes: &[u8]) -> TcpStream {
    wait_for("the bytes are sent in time", || {
        let start = Instant::now();
        let mut stream = TcpStream::connect(("127.0.0.1", port)).unwrap();
        stream.set_read_timeout(Some(TIMEOUT)).unwrap();
        let written = stream.write_all(bytes);
        (start.elapsed() < Duration::from_millis(200)).then(|| written.map(|()| stream).unwrap())
    })
}

#[test]
fn a_client_that_sends_too_slowly_is_disconnected() {
    let (_node, port) = start_node("kv", &["--client-timeout-ms", "400"]);
    for start in
        ["GET /kv/a HTT", "POST /kv HTTP/1.1\r\nhost: x\r\ncontent-length: 50\r\n\r\n{\"key\""]
    {
        let response = read_response(send_in_time(port, start.as_bytes())).expect("a response");
        assert_eq!((response.status, response.code()), (408, "too_slow"));
    }
}

#[test]
fn unread_responses_do_not_stay_in_memory() {
    let (_node, port) = start_node("kv", &["--client-timeout-ms", "400"]);
    // Each character becomes six bytes of JSON, which is more than the socket buffers hold for a client that does not
    // read.
    let value = "\u{1}".repeat(1 << 20);
    put_key(port, "a", &value);
    let mut deaf = send_in_time(port, &b"GET /kv/a HTTP/1.1\r\nhost: x\r\n\r\n".repeat(3));
    deaf.read_exact(&mut [0]).expect("a response begins");
    // The one remaining connection is the request for the metrics.
    wait_until("the connection is given up", || {
        metric(port, "archipel_http_connections") == Some(1.0)
    });
}

/// Asks a node whose peers are paused, and returns how long it takes to refuse a write and a read.
fn ask_a_minority() -> Duration {
    let cluster = Cluster::start("minority", 3, &["--request-timeout-ms", "1000"]);
    let port = cluster.nodes[0].client_port;
    put_key(port, "a", "1");
    cluster.nodes[1..].iter().for_each(harness::Node::pause);
    let start = Instant::now();
    let write = post(port, "/kv", r#"{"key":"a","value":"2"}"#);
    let read = get(port, "/kv/a");
    let elapsed = start.elapsed();
    assert!(matches!(write.status, 503 | 504), "{write:?}");
    assert_eq!((read.status, read.header("retry-after")), (503, Some("1")), "{read:?}");
    assert_eq!(get(port, "/kv/a?consistency=stale").body["value"], "1");
    assert_eq!(get(port, "/ready").status, 503);
    elapsed
}

#[test]
fn without_a_majority_writes_and_reads_are_refused() {
    ask_a_minority();
}

#[test]
#[ignore = "measures time: `cargo xtask soak` runs it"]
fn benchmark_without_a_majority_writes_and_reads_are_refused_in_time() {
    let elapsed = ask_a_minority();
    assert!(elapsed < Duration::from_secs(5), "{elapsed:?}");
}

#[test]
#[ignore = "needs 2,000 open files: `cargo xtask ci --only real` or `--only faults` runs it"]
fn a_thousand_idle_connections_do_not_disturb_other_clients() {
    harness::require_open_files(2000);
    let (_node, port) = start_node("kv", &["--connections-max", "900"]);
    let put = || assert_eq!(post(port, "/kv", r#"{"key":"a","value":"1"}"#).status, 200);
    put();
    let before = memory_kib(port);
    let silent: Vec<TcpStream> =
        (0..800).map(|_| TcpStream::connect(("127.0.0.1", port)).unwrap()).collect();
    put();
    let each = memory_kib(port).saturating_sub(before) / 800;
    assert!(each < 5, "a silent connection takes {each} KiB");
    // Opens a few more connections than fit, because the slots of closed connections are freed with a short delay.
    let more: Vec<TcpStream> =
        (0..105).map(|_| TcpStream::connect(("127.0.0.1", port)).unwrap()).collect();
    let turned_away = get(port, "/health");
    assert_eq!((turned_away.status, turned_away.code()), (503, "too_many_connections"));
    drop((silent, more));
}

/// The memory that the node's process uses.
fn memory_kib(port: u16) -> u64 {
    process_table::proc_fs::resident_bytes(process_id(port)).expect("the node runs") >> 10
}

#[test]
fn the_pages_for_operators_are_served() {
    let (_node, port) = start_node("kv", &[]);
    assert_eq!(get(port, "/health").body["healthy"], true);
    assert_eq!(get(port, "/ready").body["ready"], true);
    assert_eq!(get(port, "/status").body["role"], "leader");
    assert!(get(port, "/").body["routes"].as_array().is_some());
    let metrics = get(port, "/metrics");
    assert_eq!((metrics.status, metrics.header("content-type").is_some()), (200, true));
}

#[test]
fn http_2_gets_the_same_responses_as_http_1() {
    let (_node, port) = start_node("kv", &[]);
    let request = |path: &str| {
        let text = |name: u8, text: &str| [&[name, text.len() as u8], text.as_bytes()].concat();
        // GET, http, the path and the authority, in HPACK without a dynamic table.
        let block = [vec![0x82, 0x86], text(4, path), text(1, "x")].concat();
        let headers = [&[0, 0, block.len() as u8, 1, 5, 0, 0, 0, 1], &block[..]].concat();
        let mut stream = TcpStream::connect(("127.0.0.1", port)).unwrap();
        stream.set_read_timeout(Some(TIMEOUT)).unwrap();
        stream.write_all(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0").unwrap();
        stream.write_all(&headers).unwrap();
        let mut response = Vec::new();
        let mut piece = [0; 4096];
        while !response.ends_with(b"}\n") {
            let count = stream.read(&mut piece).unwrap();
            assert!(count > 0, "{}", String::from_utf8_lossy(&response));
            response.extend_from_slice(&piece[..count]);
        }
        String::from_utf8_lossy(&response).into_owned()
    };
    assert!(request("/health").contains("uptimeSeconds"));
    assert!(request("/nothing").contains("no_such_route"));
}

#[test]
fn a_body_that_is_too_long_gets_no_100_continue() {
    let (_node, port) = start_node("kv", &[]);
    // The body is never sent, so a node that waited for it would hang until the one-hour timeout.
    let head =
        "POST /kv HTTP/1.1\r\nhost: x\r\nexpect: 100-continue\r\ncontent-length: 99000000\r\n\r\n";
    let response = raw(port, head.as_bytes()).unwrap();
    assert_eq!((response.status, response.code()), (413, "body_too_large"));
}

#[test]
#[ignore = "needs 1,000 open files: `cargo xtask ci --only real` or `--only faults` runs it"]
fn small_chunked_bodies_reserve_no_extra_memory() {
    harness::require_open_files(1000);
    let (_node, port) = start_node("kv", &["--memory-mib", "256"]);
    let head =
        "POST /kv HTTP/1.1\r\nhost: x\r\nconnection: close\r\ntransfer-encoding: chunked\r\n\r\n";
    let body = r#"{"key":"a","value":"1"}"#;
    // All requests begin before any of them ends.
    let mut uploads: Vec<TcpStream> = (0..40)
        .map(|_| {
            let mut stream = TcpStream::connect(("127.0.0.1", port)).unwrap();
            stream.write_all(format!("{head}{:x}\r\n{body}\r\n", body.len()).as_bytes()).unwrap();
            stream
        })
        .collect();
    for stream in &mut uploads {
        stream.write_all(b"0\r\n\r\n").unwrap();
        let mut response = String::new();
        stream.read_to_string(&mut response).unwrap();
        assert!(response.starts_with("HTTP/1.1 200"), "{response}");
    }
}
