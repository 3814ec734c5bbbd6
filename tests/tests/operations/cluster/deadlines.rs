//! Delays, dates of expiry and leases after a change of leader, an outage or a pause.

use std::time::{Duration, Instant, UNIX_EPOCH};

use harness::{Cluster, SHORT_REQUEST_TIMEOUT, wait_for, wait_until};
use serde_json::json;

use crate::redis::resp::{Connection, Reply, ok};

/// The timing error that the manual allows if all nodes have the same clock.
const ERROR_MS: u128 = 150;

fn now_ms() -> u128 {
    UNIX_EPOCH.elapsed().unwrap().as_millis()
}

fn wait_until_past(time_ms: u128) {
    wait_until("the time passes", || now_ms() > time_ms + ERROR_MS);
}

#[test]
fn a_task_delayed_right_after_a_leader_change_is_not_delivered_early() {
    let mut cluster = Cluster::start("early-delay", 2, &["--system", "queue"]);
    cluster.wait_for_latest_format();
    // This idle second will be missing from the next leader's cluster time.
    wait_until_past(now_ms() + 1000);
    cluster.kill_all();
    cluster.nodes.iter_mut().for_each(harness::Node::start);
    wait_for("the node listens", || cluster.status(0));
    let mut client = cluster.client(0);
    let start_ms = now_ms();
    let task = json!({ "type": "email", "payload": 1, "delayMs": 1500 });
    assert_eq!(client.post("/task", &task).unwrap().status, 202);
    wait_until("the task arrives", || client.get("/dequeue?wait=1").unwrap().status == 200);
    let waited_ms = now_ms() - start_ms;
    assert!(waited_ms + ERROR_MS >= 1500, "the task has arrived after {waited_ms} ms");
}

/// A store with the key `token`, the Redis port of its first node, and the date at which the key expires.
fn store_with_token(test: &str, nodes: usize) -> (Cluster, u16, u128) {
    let mut cluster = Cluster::new(test, nodes);
    let port = cluster.add_ports("--redis-address")[0];
    cluster.add_options(&["--system", "store"]);
    cluster.start_all();
    cluster.wait_for_latest_format();
    let date_ms = now_ms() + 500;
    assert_eq!(call(port, &["set", "token", "1", "pxat", &date_ms.to_string()]), ok());
    (cluster, port, date_ms)
}

/// Returns the first reply that is not an error.
fn call(port: u16, request: &[&str]) -> Reply {
    wait_for("a reply", || {
        let reply = Connection::open(port).ok()?.execute(request).ok()?;
        (!matches!(reply, Reply::Error(_))).then_some(reply)
    })
}

#[test]
fn the_first_requests_after_an_outage_see_the_correct_time() {
    let (mut cluster, port, date_ms) = store_with_token("outage-time", 2);
    cluster.kill_all();
    wait_until_past(date_ms);
    cluster.nodes.iter_mut().for_each(harness::Node::start);
    let is_later =
        format!("local t = redis.call('time') return t[1] * 1000 + t[2] / 1000 > {date_ms}");
    std::thread::scope(|scope| {
        scope.spawn(|| assert_eq!(call(port, &["get", "token"]), Reply::Nothing));
        scope.spawn(|| assert_eq!(call(port, &["getex", "token", "ex", "60"]), Reply::Nothing));
        scope.spawn(|| assert_eq!(call(port, &["eval", &is_later, "0"]), Reply::Integer(1)));
    });
}

#[test]
fn the_first_read_after_a_pause_finds_no_expired_key() {
    let (cluster, port, date_ms) = store_with_token("pause-time", 1);
    let mut client = Connection::open(port).unwrap();
    client.execute(&["get", "token"]).unwrap();
    cluster.nodes[0].pause();
    wait_until_past(date_ms);
    client.send(&["get", "token"]).unwrap();
    cluster.nodes[0].resume();
    assert_eq!(client.read().unwrap(), Reply::Nothing);
}

#[test]
fn a_node_without_a_leader_serves_no_key_past_its_expiry_date() {
    let (mut cluster, port, date_ms) = store_with_token("stale-time", 2);
    call(port, &["get", "token"]);
    cluster.nodes[1].kill();
    wait_until_past(date_ms);
    assert_eq!(cluster.client(0).get("/key/token?consistency=eventual").unwrap().status, 404);
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn a_lease_expires_even_if_no_leader_lives_as_long_as_the_ttl() {
    let mut cluster = Cluster::start("lease-kills", 3, &SHORT_REQUEST_TIMEOUT);
    cluster.wait_for_latest_format();
    let post = |cluster: &Cluster, path, body| {
        wait_for(path, || {
            cluster.client(0).post(path, &body).ok().filter(|response| response.status == 200)
        })
    };
    let start = Instant::now();
    let id = post(&cluster, "/v3/lease/grant", json!({ "TTL": 8 })).json()["ID"].to_string();
    // Listing leases appends no log entry, so only checkpoints carry the elapsed time over to the next leader.
    let has_ended = (0..40).any(|_| {
        wait_until_past(now_ms() + 1000);
        let leader = cluster.wait_for_leader();
        cluster.nodes[leader].kill();
        cluster.start_all();
        !post(&cluster, "/v3/lease/leases", json!({})).text.contains(&id)
    });
    assert!(has_ended && start.elapsed() >= Duration::from_secs(8), "{:?}", start.elapsed());
}
