//! etcd's elections and locks over JSON: the order of waiting clients, and notifications.

use std::{
    io::{BufRead, BufReader, Write},
    net::TcpStream,
    thread,
    time::Duration,
};

use harness::{
    TIMEOUT, holds_for,
    http::{post, read_response, text_of},
    wait_until,
};

use crate::support::steady::{start_cluster, start_node, status};

fn wait_for_two_candidates(port: u16) {
    let range = r#"{"key":"ZS8=","range_end":"ZTA="}"#;
    wait_until("two stand", || post(port, "/v3/kv/range", range).body["count"] == "2");
}

#[test]
fn a_candidate_without_a_lease_waits_for_earlier_candidates() {
    let (_node, port) = start_node("kv", &[]);
    let stand = |value: &str| {
        post(port, "/v3/election/campaign", &format!(r#"{{"name":"ZQ==","value":"{value}"}}"#))
    };
    let first = stand("YQ==");
    let lease =
        first.body["leader"]["lease"].as_str().expect("it has a lease of its own").to_owned();
    thread::scope(|scope| {
        let second = scope.spawn(|| stand("Yg=="));
        wait_for_two_candidates(port);
        holds_for(Duration::from_millis(300), "one is elected at a time", || !second.is_finished());
        let revoked = post(port, "/v3/lease/revoke", &format!(r#"{{"ID":"{lease}"}}"#));
        assert_eq!(revoked.status, 200);
        assert_eq!(second.join().unwrap().status, 200);
    });
}

#[test]
fn an_observer_is_notified_of_the_next_leader() {
    let (_node, port) = start_node("kv", &[]);
    let stand = |value: &str| {
        let body = format!(r#"{{"name":"ZQ==","value":"{value}"}}"#);
        post(port, "/v3/election/campaign", &body).body["leader"].clone()
    };
    let first = stand("YQ==");
    let mut observer = TcpStream::connect(("127.0.0.1", port)).unwrap();
    observer.set_read_timeout(Some(TIMEOUT)).unwrap();
    let body = r#"{"name":"ZQ=="}"#;
    let length = body.len();
    write!(
        observer,
        "POST /v3/election/observe HTTP/1.1\r\nhost: x\r\ncontent-length: {length}\r\n\r\n{body}"
    )
    .unwrap();
    let mut lines = BufReader::new(observer).lines().map(Result::unwrap);
    let mut hear = |value: &str| assert!(lines.any(|line| line.contains(value)), "{value}");
    hear("YQ==");
    thread::scope(|scope| {
        let second = scope.spawn(|| stand("Yg=="));
        wait_for_two_candidates(port);
        let again = serde_json::json!({ "leader": first, "value": "YTI=" }).to_string();
        assert_eq!(post(port, "/v3/election/proclaim", &again).status, 200);
        hear("YTI=");
        let resign = serde_json::json!({ "leader": first }).to_string();
        assert_eq!(post(port, "/v3/election/resign", &resign).status, 200);
        hear("Yg==");
        assert!(second.join().unwrap()["key"].is_string());
    });
}

#[test]
fn the_lease_of_a_client_that_hangs_ends_while_it_waits_for_a_lock() {
    let (_node, port) = start_node("kv", &[]);
    assert_eq!(post(port, "/v3/lock/lock", r#"{"name":"bA=="}"#).status, 200);
    assert_eq!(post(port, "/v3/lease/grant", r#"{"TTL":"2","ID":"7"}"#).status, 200);
    let mut waiting = TcpStream::connect(("127.0.0.1", port)).unwrap();
    let body = r#"{"name":"bA==","lease":"7"}"#;
    let length = body.len();
    write!(
        waiting,
        "POST /v3/lock/lock HTTP/1.1\r\nhost: x\r\ncontent-length: {length}\r\n\r\n{body}"
    )
    .unwrap();
    wait_until("the lease has ended", || {
        let left = post(port, "/v3/lease/timetolive", r#"{"ID":"7"}"#);
        left.body["TTL"] == "-1"
    });
}

#[test]
fn a_call_retried_at_another_node_survives_the_cancellation_of_the_first_call() {
    let (_cluster, port) = start_cluster("kv", &[]);
    for (path, lease) in [("/v3/lock/lock", 7), ("/v3/election/campaign", 8)] {
        let revoke = |lease: i64| post(port, "/v3/lease/revoke", &format!(r#"{{"ID":"{lease}"}}"#));
        let begin = |port: u16, lease: i64| {
            post(port, "/v3/lease/grant", &format!(r#"{{"TTL":"3600","ID":"{lease}"}}"#));
            let mut stream = TcpStream::connect(("127.0.0.1", port)).unwrap();
            stream.set_read_timeout(Some(TIMEOUT)).unwrap();
            let body = format!(r#"{{"name":"ZQ==","lease":"{lease}"}}"#);
            stream.write_all(text_of("POST", path, "", &body).as_bytes()).unwrap();
            stream
        };
        let waiting = || {
            post(port, "/v3/kv/range", r#"{"key":"ZS8=","range_end":"ZTA="}"#).body["kvs"][1]
                .clone()
        };
        assert_eq!(read_response(begin(port, 1)).unwrap().status, 200);
        let first = begin(port + 1, lease);
        wait_for_two_candidates(port);
        let repeated = begin(port, lease);
        wait_until("both calls share the key", || waiting()["version"] == "2");
        let applied = || status(port)["applied"].as_u64().unwrap();
        let before = applied();
        drop(first);
        wait_until("the first call is withdrawn", || applied() > before);
        assert_eq!(waiting()["version"], "2");
        revoke(1);
        assert_eq!(read_response(repeated).unwrap().status, 200);
        revoke(lease);
    }
}
