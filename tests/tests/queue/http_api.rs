//! The course's queue API, feature by feature, on any node.

use std::{
    collections::BTreeMap,
    mem, thread,
    time::{Duration, Instant, UNIX_EPOCH},
};

use harness::{http::Client, wait_for, wait_until};
use serde_json::json;

use super::{HOUR_MS, dequeue, email, end, get, put, start, take, waiting_consumers};

#[test]
fn a_task_goes_from_its_producer_to_its_result() {
    let cluster = start("queue-life");
    let mut producer = cluster.client(0);
    let mut worker = cluster.client(1);
    let mut looker = cluster.client(2);
    let response = producer.post("/task", &email(json!({ "to": "ada" }))).unwrap();
    assert_eq!(response.status, 202);
    let accepted = response.json();
    assert_eq!(accepted["message"], "Task enqueued");
    let stats = json!({ "pending": 1, "processing": 0, "completed": 0, "failed": 0 });
    assert_eq!(accepted["stats"], stats);
    let id = accepted["taskId"].as_str().unwrap();

    let task = dequeue(&mut worker, "").unwrap();
    assert_eq!(task["id"], id);
    assert_eq!(task["type"], "email");
    assert_eq!(task["payload"], json!({ "to": "ada" }));
    assert_eq!((&task["retries"], &task["maxRetries"]), (&json!(0), &json!(3)));
    assert_eq!(get(&mut looker, id)["status"], "processing");
    assert!(dequeue(&mut worker, "").is_none());
    assert_eq!(end(&mut worker, "complete", &task, json!({ "result": { "sent": true } })), 200);

    let done = get(&mut looker, id);
    assert_eq!((&done["status"], &done["result"]), (&json!("completed"), &json!({ "sent": true })));
    let stats = looker.get("/stats").unwrap().json();
    assert_eq!((&stats["pending"], &stats["completed"]), (&json!(0), &json!(1)));
}

#[test]
fn empty_and_null_payloads_are_valid() {
    let cluster = start("queue-payloads");
    let mut client = cluster.client(0);
    for payload in [json!(0), json!(""), json!(false), json!(null), json!({}), json!([1, "é"])] {
        put(&mut client, &email(payload.clone()));
        let task = take(&mut client, "");
        assert_eq!(task["payload"], payload);
        assert_eq!(end(&mut client, "complete", &task, json!({})), 200);
    }
}

#[test]
fn a_failed_task_is_tried_again_later_and_is_then_a_dead_letter() {
    let cluster = start("queue-retries");
    let mut client = cluster.client(0);
    let mut other = cluster.client(2);
    let mut task = email("x");
    task["backoffMs"] = json!(30);
    let id = put(&mut client, &task);
    for attempt in 0..3 {
        let task = take(&mut client, "");
        assert_eq!(task["retries"], attempt);
        let body = json!({ "error": format!("oh {attempt}") });
        assert_eq!(end(&mut client, "fail", &task, body), 200);
    }
    let dead = get(&mut client, &id);
    assert_eq!((&dead["status"], &dead["error"]), (&json!("failed"), &json!("oh 2")));
    assert_eq!(dead["attempts"].as_array().unwrap().len(), 3);
    let listed = other.get("/dead").unwrap().json();
    assert_eq!(listed["tasks"][0]["id"], id.as_str());

    assert_eq!(other.post(&format!("/dead/{id}/retry"), &json!({})).unwrap().status, 200);
    let task = take(&mut client, "");
    assert_eq!((&task["id"], &task["retries"]), (&json!(id), &json!(0)), "it begins anew");
    assert_eq!(end(&mut client, "complete", &task, json!({})), 200);
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn dead_letters_are_retried_or_deleted_in_bulk() {
    let cluster = start("queue-dead");
    let mut client = cluster.client(1);
    // More tasks than one log entry handles.
    const COUNT: u64 = 300;
    for number in 0..COUNT {
        let mut task = email(number);
        task["maxRetries"] = json!(1);
        put(&mut client, &task);
        let task = take(&mut client, "");
        assert_eq!(end(&mut client, "fail", &task, json!({ "error": "no" })), 200);
    }
    assert_eq!(client.get("/stats").unwrap().json()["failed"], COUNT);
    // This request takes several log entries, and one serial covers all of them.
    let session = [("X-Client-Id", "me"), ("X-Serial", "1")];
    let retried = client.request("POST", "/dead/retry", &session, b"").unwrap().json();
    assert_eq!(retried["retried"], COUNT);
    for _ in 0..COUNT {
        let task = take(&mut client, "");
        assert_eq!(end(&mut client, "fail", &task, json!({})), 200);
    }
    let purged = client.request("DELETE", "/dead", &session, b"").unwrap().json();
    assert_eq!(purged["purged"], COUNT);
    assert_eq!(client.get("/stats").unwrap().json()["failed"], 0);
}

#[test]
fn a_lost_lease_cannot_complete_a_task() {
    let cluster = start("queue-stale");
    let mut slow = cluster.client(0);
    let mut quick = cluster.client(1);
    let mut task = email("x");
    task["leaseMs"] = json!(200);
    task["backoffMs"] = json!(1);
    let id = put(&mut slow, &task);
    let first = take(&mut slow, "");
    let second = take(&mut quick, "?leaseMs=3600000");
    assert_eq!(second["id"], id.as_str());
    assert_ne!(first["lease"], second["lease"]);
    for how in ["complete", "fail", "extend", "release"] {
        assert_eq!(end(&mut slow, how, &first, json!({})), 409, "{how}");
    }
    assert_eq!(end(&mut quick, "complete", &second, json!({ "result": 1 })), 200);
    assert_eq!(end(&mut slow, "complete", &first, json!({ "result": 2 })), 409);
    assert_eq!(get(&mut slow, &id)["result"], 1);
    assert_eq!(get(&mut slow, &id)["timeouts"], 1);
}

#[test]
fn an_extended_lease_does_not_expire() {
    let cluster = start("queue-extend");
    let mut client = cluster.client(2);
    let mut once = email("x");
    once["maxRetries"] = json!(1);
    let id = wait_for("all requests for a task arrive within its lease", || {
        let id = put(&mut client, &once);
        let mut renewed_at = Instant::now();
        let task = take(&mut client, "?leaseMs=1000");
        let start = Instant::now();
        // A request may only be refused if a busy machine has delayed it for about as long as the lease lasts.
        let mut send_in_time = |how: &str| {
            let sent_at = Instant::now();
            let status = end(&mut client, how, &task, json!({}));
            let age = mem::replace(&mut renewed_at, sent_at).elapsed();
            let has_expired = status == 409 && age > Duration::from_millis(950);
            assert!(status == 200 || has_expired, "{how}: {status} after {age:?}");
            !has_expired
        };
        let mut is_held = true;
        wait_until("the lease is extended for long enough", || {
            is_held = send_in_time("extend");
            !is_held || start.elapsed() > Duration::from_secs(2)
        });
        (is_held && send_in_time("complete")).then_some(id)
    });
    assert_eq!(get(&mut client, &id)["deliveries"], 1);
}

#[test]
fn tasks_are_delivered_by_priority_and_then_by_age() {
    let cluster = start("queue-priorities");
    let mut client = cluster.client(0);
    for (index, priority) in [json!("low"), json!("normal"), json!("high"), json!(7), json!("high")]
        .into_iter()
        .enumerate()
    {
        let mut task = email(index);
        task["priority"] = priority;
        put(&mut client, &task);
    }
    let mut other = cluster.client(1);
    let order: Vec<u64> =
        (0..5).map(|_| take(&mut other, "")["payload"].as_u64().unwrap()).collect();
    assert_eq!(order, [3, 2, 4, 1, 0]);
}

#[test]
fn a_delayed_task_is_not_delivered_early() {
    let cluster = start("queue-schedule");
    let mut client = cluster.client(0);
    let now_ms = || u64::try_from(UNIX_EPOCH.elapsed().unwrap().as_millis()).unwrap();
    let start_ms = now_ms();
    let mut put_with = |field: &str, value: u64| {
        let mut task = email(field);
        task[field] = json!(value);
        put(&mut client, &task)
    };
    put_with("delayMs", HOUR_MS);
    put_with("executeAt", start_ms + HOUR_MS);
    let past = put_with("executeAt", 1000);
    let mut due_ms = BTreeMap::from([
        (put_with("executeAt", start_ms + 1500), start_ms + 1500),
        (put_with("delayMs", 700), start_ms + 700),
    ]);
    assert_eq!(dequeue(&mut client, "?leaseMs=3600000").unwrap()["id"], past.as_str());
    while !due_ms.is_empty() {
        let task = take(&mut client, "?wait=5&leaseMs=3600000");
        let due_ms =
            due_ms.remove(task["id"].as_str().unwrap()).expect("it is due within the test");
        assert!(now_ms() + 10 >= due_ms, "{task} is early");
    }
}

#[test]
fn a_waiting_worker_gets_a_new_task() {
    let cluster = start("queue-wait");
    let ports = cluster.client_ports();
    let workers: Vec<_> = ports
        .iter()
        .map(|port| {
            let mut client = Client::new(*port);
            thread::spawn(move || dequeue(&mut client, "?wait=300&type=email"))
        })
        .collect();
    let mut client = cluster.client(0);
    wait_until("all workers wait", || (0..3).all(|index| waiting_consumers(&cluster, index) == 1));
    put(&mut client, &json!({ "type": "image", "payload": 0 }));
    for number in 0..3 {
        put(&mut client, &email(number));
    }
    let mut got: Vec<u64> = workers
        .into_iter()
        .map(|worker| worker.join().unwrap().unwrap()["payload"].as_u64().unwrap())
        .collect();
    got.sort_unstable();
    assert_eq!(got, [0, 1, 2]);
    let started_at = Instant::now();
    assert!(dequeue(&mut client, "?wait=1&type=email").is_none());
    assert!(started_at.elapsed() >= Duration::from_secs(1));
}

#[test]
fn a_queue_has_settings_and_can_be_full_or_paused() {
    let cluster = start("queue-settings");
    let mut client = cluster.client(0);
    let mut other = cluster.client(1);
    let settings = json!({ "maxLength": 2, "leaseMs": 5000, "maxRetries": 1 });
    let body = settings.to_string();
    let response = client.request("PUT", "/queues/print", &[], body.as_bytes()).unwrap();
    assert_eq!(response.status, 200, "{}", response.text);
    let mut task = email("x");
    task["queue"] = json!("print");
    put(&mut other, &task);
    put(&mut client, &task);
    let full = client.post("/task", &task).unwrap();
    assert_eq!(full.error(), (429, "full".to_owned()));
    assert_eq!(full.header("retry-after"), Some("1"));

    assert_eq!(client.post("/queues/print/pause", &json!({})).unwrap().status, 200);
    assert_eq!(other.get("/queues/print").unwrap().json()["paused"], true);
    assert!(dequeue(&mut other, "?queue=print").is_none());
    assert_eq!(client.post("/queues/print/resume", &json!({})).unwrap().status, 200);
    let task = take(&mut other, "?queue=print");
    assert_eq!((&task["leaseMs"], &task["maxRetries"]), (&json!(5000), &json!(1)));
    let names = client.get("/queues").unwrap().json();
    assert_eq!(names["queues"], json!(["print"]));
}

#[test]
fn deduplication_keys_and_sessions_prevent_duplicate_tasks() {
    let cluster = start("queue-once");
    let mut client = cluster.client(0);
    let mut other = cluster.client(1);
    let mut task = email("x");
    task["key"] = json!("nightly");
    let id = put(&mut client, &task);
    let again = other.post("/task", &task).unwrap().json();
    assert_eq!((&again["taskId"], &again["duplicate"]), (&json!(id), &json!(true)));
    let body = email("y").to_string();
    let headers = [("X-Client-Id", "producer-1"), ("X-Serial", "1")];
    let first = client.request("POST", "/task", &headers, body.as_bytes()).unwrap().json();
    let second = other.request("POST", "/task", &headers, body.as_bytes()).unwrap().json();
    assert_eq!(first["taskId"], second["taskId"]);
    assert_eq!(client.get("/stats").unwrap().json()["pending"], 2);
}

#[test]
fn an_unfinished_task_expires() {
    let cluster = start("queue-ttl");
    let mut client = cluster.client(0);
    let mut task = email("x");
    task["ttlMs"] = json!(100);
    let id = put(&mut client, &task);
    wait_until("the end of its time", || get(&mut client, &id)["status"] == "expired");
    assert!(dequeue(&mut client, "").is_none());
}
