//! Two different requests with the same idempotency key: every system refuses the second one.

use harness::http::{Response, send};

use crate::support::steady::start_node;

/// A system, and pairs of requests (method, path and body). The first request is executed and retried; the second is a
/// different request with the same idempotency key.
type Case = (&'static str, &'static [[(&'static str, &'static str, &'static str); 2]]);

const CASES: [Case; 4] = [
    (
        "kv",
        &[
            [
                ("POST", "/kv", r#"{"key": "a", "value": "1"}"#),
                ("POST", "/kv", r#"{"key": "a", "value": "2"}"#),
            ],
            [("DELETE", "/kv/a", ""), ("DELETE", "/kv/b", "")],
            [("DELETE", "/kv?prefix=a", ""), ("DELETE", "/kv?prefix=b", "")],
            // `a` is `YQ==`.
            [
                ("POST", "/v3/kv/put", r#"{"key": "YQ==", "value": "MQ=="}"#),
                ("POST", "/v3/kv/put", r#"{"key": "YQ==", "value": "Mg=="}"#),
            ],
        ],
    ),
    (
        "queue",
        &[
            [
                ("POST", "/task", r#"{"type": "email", "payload": {"to": "ann"}}"#),
                ("POST", "/task", r#"{"type": "email", "payload": {"to": "bob"}}"#),
            ],
            [("POST", "/queues/web/pause", ""), ("POST", "/queues/mail/pause", "")],
        ],
    ),
    (
        "store",
        &[
            [("PUT", "/key/a", "[1, 2]"), ("PUT", "/key/a", "[1, 3]")],
            [("PUT", "/key/a?ttlSeconds=90", "1"), ("PUT", "/key/a?ttlSeconds=60", "1")],
            [("DELETE", "/key/a", ""), ("DELETE", "/key/b", "")],
        ],
    ),
    (
        "shop",
        &[[
            ("POST", "/animals", r#"{"species": "cat", "name": "Minou", "price": 120}"#),
            ("POST", "/animals", r#"{"species": "dog", "name": "Rex", "price": 300}"#),
        ]],
    ),
];

#[test]
fn a_reused_idempotency_key_is_refused_by_every_system() {
    for (system, pairs) in CASES {
        let (_node, port) = start_node(system, &[]);

        for (serial, [first, second]) in pairs.iter().enumerate() {
            let request = |(method, path, body): &(&str, &str, &str), serial: usize| -> Response {
                let key = format!("x-client-id: {system}\r\nx-serial: {serial}\r\n");
                send(port, method, path, &key, body)
            };
            let done = request(first, serial);
            assert!(done.status < 300, "{system} {first:?}: {}", done.text);
            assert_eq!(request(first, serial).status, done.status, "{system} {first:?}, repeated");
            let refused = request(second, serial);
            assert_eq!(refused.status, 422, "{system} {second:?}: {}", refused.text);
            assert!(refused.body["error"].as_str().unwrap().contains("X-Serial"), "{system}");
            let own = request(second, serial + 100);
            assert_ne!(own.status, 422, "{system} {second:?}: {}", own.text);
        }
    }
}

#[test]
fn a_retry_may_wait_for_more_disks_than_the_first_attempt() {
    let (_node, port) = start_node("store", &[]);
    let key = "x-client-id: a\r\nx-serial: 1\r\n";
    assert_eq!(send(port, "PUT", "/key/a?ack=leader", key, "1").status, 202);
    let known = send(port, "PUT", "/key/a?ack=all", key, " 1 ");
    assert_eq!(known.status, 200, "{}", known.text);
}

#[test]
fn a_write_whose_idempotency_key_is_ignored_gets_a_warning() {
    let key = "x-client-id: a\r\nx-serial: 1\r\n";
    let is_warned = |response: &Response| {
        response
            .header("warning")
            .is_some_and(|text| text.contains("ignores X-Client-Id and X-Serial"))
    };
    let (_node, port) = start_node("dynamo", &[]);
    let add = |headers, body| send(port, "POST", "/counter/c", headers, body);
    for sum in [1, 2] {
        let added = add(key, r#"{"add": 1}"#);
        assert!(added.body["value"] == sum && is_warned(&added), "{added:?}");
    }
    assert!(is_warned(&add(key, r#"{"add": "one"}"#)), "an error has it too");
    assert!(!is_warned(&add("", r#"{"add": 1}"#)));
    assert!(!is_warned(&send(port, "GET", "/counter/c", key, "")));

    let (_node, port) = start_node("queue", &[]);
    assert!(!is_warned(&send(port, "POST", "/task", key, r#"{"type": "a", "payload": 1}"#)));
    assert!(is_warned(&send(port, "POST", "/dequeue", key, "{}")));
}
