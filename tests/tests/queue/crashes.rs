//! Workers and nodes die, and every accepted task is still completed.

use std::{
    sync::Mutex,
    thread,
    time::{Duration, Instant},
};

use harness::{Process, http::Client, wait_for, wait_until};
use serde_json::{Value, json};

use super::{STALL, STEADY_LEASE, dequeue, email, end, get, put, start, take};

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn a_dead_workers_task_is_delivered_again_after_its_lease() {
    let cluster = start("queue-dead-worker");
    let mut client = cluster.client(0);
    let mut task = email("x");
    task["leaseMs"] = json!(STEADY_LEASE.as_millis());
    task["backoffMs"] = json!(1);
    task["maxRetries"] = Value::Null;
    let id = put(&mut client, &task);
    // The worker is a separate process. It is killed while its command runs.
    let arguments = ["queue", "work", "--exec", "sleep 3600", "--cluster", &cluster.addresses()];
    let mut worker = Process::watch(harness::archipel().args(arguments));
    let mut deliveries = Value::Null;
    let mut since = Instant::now();
    let mut probed_at = Instant::now();
    let mut has_stalled = false;
    wait_until("heartbeats renew the lease", || {
        let known = get(&mut client, &id);
        has_stalled |= probed_at.elapsed() >= STALL;
        probed_at = Instant::now();
        assert!(
            known["timeouts"] == 0 || has_stalled,
            "the lease is lost without a stall: {known}"
        );
        if known["status"] != "processing" || known["deliveries"] != deliveries {
            deliveries = known["deliveries"].clone();
            since = Instant::now();
        }
        since.elapsed() > 2 * STEADY_LEASE
    });
    worker.kill();
    let task = take(&mut cluster.client(1), "?wait=20&leaseMs=3600000");
    assert_eq!(task["id"], id.as_str());
    assert!(task["retries"].as_u64() >= deliveries.as_u64(), "the lost lease counts: {task}");
    assert_eq!(end(&mut client, "complete", &task, json!({})), 200);
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn each_of_twelve_tasks_is_completed_once_although_one_of_three_workers_leaves() {
    let cluster = start("queue-twelve");
    let mut client = cluster.client(0);
    let ids: Vec<String> = (0..12)
        .map(|number| {
            let mut task = email(number);
            task["leaseMs"] = json!(500);
            task["backoffMs"] = json!(1);
            put(&mut client, &task)
        })
        .collect();
    let done = Mutex::new(Vec::new());
    let work = |client: &mut Client| {
        if let Some(task) = dequeue(client, "?leaseMs=3600000") {
            assert_eq!(end(client, "complete", &task, json!({})), 200);
            done.lock().unwrap().push(task["id"].as_str().unwrap().to_owned());
        }
        done.lock().unwrap().len() >= ids.len()
    };
    // The first worker leaves while it holds its second task.
    work(&mut client);
    take(&mut client, "");
    thread::scope(|scope| {
        for mut client in [cluster.client(1), cluster.client(2)] {
            scope.spawn(move || wait_until("all tasks are done", || work(&mut client)));
        }
    });
    let mut done = done.into_inner().unwrap();
    let mut expected = ids;
    done.sort();
    expected.sort();
    assert_eq!(done, expected, "all are done, and each by one worker");
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn accepted_tasks_survive_a_kill_of_all_nodes() {
    let mut cluster = start("queue-durable");
    let ids: Vec<String> =
        (0..30).map(|number| put(&mut cluster.client(number % 3), &email(number))).collect();
    let task = take(&mut cluster.client(0), "?leaseMs=3600000");
    cluster.kill_all();
    cluster.start_all();
    let mut client = cluster.client(1);
    for id in &ids {
        let known = get(&mut client, id);
        let expected = if task["id"] == id.as_str() { "processing" } else { "pending" };
        assert_eq!(known["status"], expected);
    }
    assert_eq!(end(&mut client, "complete", &task, json!({ "result": 1 })), 200, "its lease holds");
}

/// Cluster time stands still while no node runs, but the wall clock does not.
#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn downtime_of_all_nodes_counts_towards_delays_but_not_towards_leases() {
    let mut cluster = start("queue-rest");
    cluster.wait_for_latest_format();
    let lease = Duration::from_secs(7);
    let outage = Duration::from_secs(8);
    let task = |delay: Duration| json!({ "type": "t", "payload": 1, "delayMs": delay.as_millis() });
    let mut client = cluster.client(0);
    let held = put(&mut client, &task(Duration::ZERO));
    let start = Instant::now();
    take(&mut client, &format!("?leaseMs={}", lease.as_millis()));
    let late = put(&mut client, &task(outage));
    cluster.kill_all();
    // Sleep: the duration of the outage is a test input.
    thread::sleep(outage);
    cluster.start_all();
    // This task would be due first if the other task's delay had stood still during the outage. The leader publishes
    // the wall clock long before this task is due.
    put(&mut client, &task(Duration::from_secs(3)));
    // On a busy machine, the nodes may run for so long that the lease expires, and its task is delivered again.
    let may_have_expired = || start.elapsed() >= outage + lease;
    let next = wait_for("a delayed task", || {
        dequeue(&mut client, "?wait=10&leaseMs=3600000").filter(|task| task["id"] != held.as_str())
    });
    assert_eq!(next["id"], late.as_str());
    let known = get(&mut client, &held);
    assert!(known["timeouts"] == 0 || may_have_expired(), "{known}");
}
