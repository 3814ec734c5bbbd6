//! A request that is retried with the same client id and serial takes effect only once.

use harness::{Cluster, SHORT_REQUEST_TIMEOUT, http::Response, wait_for};
use serde_json::{Value, json};

#[test]
fn a_retry_through_another_node_and_after_a_kill_takes_effect_once() {
    let mut cluster = Cluster::start("once", 3, &SHORT_REQUEST_TIMEOUT);

    let first = create(&cluster, 0, "client", 1);
    assert_eq!(first.status, 200, "{}", first.text);
    assert_eq!(cluster.client(2).put("a", "2").unwrap().status, 200);

    // If the request ran again, its condition would fail; if it ran twice, it would overwrite the second write.
    for index in 0..3 {
        same(&first, &create(&cluster, index, "client", 1));
    }
    let leader = cluster.wait_for_leader();
    cluster.nodes[leader].kill();
    let other = (leader + 1) % 3;
    same(&first, &create(&cluster, other, "client", 1));
    cluster.start_all();
    assert_eq!(cluster.client(leader).get("/kv/a").unwrap().json()["value"], "2");

    cluster.kill_all();
    cluster.start_all();
    same(&first, &create(&cluster, leader, "client", 1));
    assert_eq!(cluster.client(other).get("/kv/a").unwrap().json()["value"], "2");

    let again = create(&cluster, 0, "client", 2);
    assert_eq!(again.error(), (409, "mismatch".to_owned()), "a new serial is a new request");
    let stranger = create(&cluster, 0, "stranger", 1);
    assert_eq!(stranger.error(), (409, "mismatch".to_owned()), "serials are each client's own");
}

/// Creates a key through the node with this index, and retries the request until its outcome is known.
fn create(cluster: &Cluster, index: usize, client: &str, serial: u64) -> Response {
    let body = json!({ "key": "a", "value": "1", "expect": Value::Null });
    wait_for("a known outcome", || {
        let response = cluster.client(index).put_in_session(client, serial, &body).unwrap();
        (response.status != 504).then_some(response)
    })
}

fn same(first: &Response, repeated: &Response) {
    assert_eq!(first.status_and_body(), repeated.status_and_body());
    assert_eq!(first.header("x-revision"), repeated.header("x-revision"));
}

#[test]
fn a_request_whose_serial_is_far_behind_the_latest_is_refused_as_forgotten() {
    let cluster = Cluster::start_steady("forgotten", 1, &[]);
    let mut client = cluster.client(0);
    let pair = |value: u64| json!({ "key": "a", "value": value.to_string() });
    for serial in 1..=100 {
        assert_eq!(client.put_in_session("client", serial, &pair(serial)).unwrap().status, 200);
    }
    let late = client.put_in_session("client", 1, &pair(0)).unwrap();
    assert_eq!(late.error(), (409, "forgotten".to_owned()));
    assert_eq!(client.get("/kv/a").unwrap().json()["value"], "100");
}
