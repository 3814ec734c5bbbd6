//! The work queue over HTTP, the beanstalkd protocol and the command line, while nodes and workers are killed.

mod bad_input;
mod crashes;
mod examples;
mod full_disk;
mod history;
mod http_api;
mod idempotency_keys;
mod interfaces;
mod library;
mod memory;
mod shell;
mod systems;
mod under_kills;
mod upgrade;
mod workers;

use std::time::Duration;

use harness::{Cluster, http::Client, wait_for};
use serde_json::{Value, json};

/// Options for nodes that run the queue.
const SYSTEM: [&str; 2] = ["--system", "queue"];

/// Starts a cluster of three nodes with a steady leader.
fn start(test: &str) -> Cluster {
    Cluster::start_steady(test, 3, &SYSTEM)
}

/// An hour, for leases and delays that must not end during a test.
const HOUR_MS: u64 = 3_600_000;

/// A lease long enough for a worker's renewals to keep it alive, unless the machine or the cluster stalls for seconds.
const STEADY_LEASE: Duration = Duration::from_secs(5);

/// A test may lose a `STEADY_LEASE` only if one of its own requests has taken this long.
const STALL: Duration = Duration::from_secs(1);

/// The number of consumers that wait at the node with this index.
fn waiting_consumers(cluster: &Cluster, index: usize) -> u64 {
    cluster.metric(index, "archipel_queue_consumers_waiting")
}

/// Puts a task and returns its id.
#[track_caller]
fn put(client: &mut Client, task: &Value) -> String {
    let response = client.post("/task", task).unwrap();
    assert_eq!(response.status, 202, "{}", response.text);
    response.json()["taskId"].as_str().unwrap().to_owned()
}

/// A task of type `email` with this payload.
fn email(payload: impl Into<Value>) -> Value {
    json!({ "type": "email", "payload": payload.into() })
}

/// Takes a task; nothing if there is none.
#[track_caller]
fn dequeue(client: &mut Client, query: &str) -> Option<Value> {
    let response = client.get(&format!("/dequeue{query}")).unwrap();
    match response.status {
        200 => Some(response.json()),
        204 => None,
        _ => panic!("{}", response.text),
    }
}

/// Waits for a task and takes it.
fn take(client: &mut Client, query: &str) -> Value {
    wait_for("a task", || dequeue(client, query))
}

/// Ends a delivery, and returns the status of the response.
fn end(client: &mut Client, how: &str, task: &Value, body: Value) -> u16 {
    let id = task["id"].as_str().unwrap();
    let mut body = body;
    body["lease"] = task["lease"].clone();
    client.post(&format!("/{how}/{id}"), &body).unwrap().status
}

/// The details of a task.
fn get(client: &mut Client, id: &str) -> Value {
    let response = client.get(&format!("/task/{id}")).unwrap();
    assert_eq!(response.status, 200, "{}", response.text);
    response.json()
}
