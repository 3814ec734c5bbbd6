//! The client library, with processes that are killed.

use std::{
    cell::Cell,
    collections::BTreeSet,
    sync::{
        Arc, Mutex,
        atomic::{AtomicBool, Ordering},
    },
    thread,
    time::{Duration, Instant},
};

use client::{Error, NewTask, Queue, Task, Value, Wants, json};
use harness::{Cluster, SHORT_REQUEST_TIMEOUT, TIMEOUT, wait_for, wait_until};
use tokio::{
    runtime::Builder,
    sync::Notify,
    time::{sleep, timeout},
};

use super::{STALL, STEADY_LEASE, SYSTEM, get, start};
use crate::support::load::SetOnDrop;

const SHORT: Duration = Duration::from_secs(1);

fn queue_of(cluster: &Cluster) -> Queue {
    Queue::of(client::Cluster::at(&cluster.addresses()).unwrap().with_patience(TIMEOUT))
}

/// Runs a future on this thread.
fn block_on<T>(work: impl Future<Output = T>) -> T {
    Builder::new_current_thread().enable_all().build().unwrap().block_on(work)
}

/// A task with a short lease and short retry delays.
fn quick(name: &str) -> NewTask {
    NewTask::new("t", name).lease(SHORT).backoff(Duration::from_millis(1), SHORT)
}

#[test]
fn a_lease_is_renewed_while_a_worker_runs() {
    let cluster = start("queue-library");
    let queue = queue_of(&cluster);
    let hold_task = async || {
        let id = queue.put(&quick("long").lease(STEADY_LEASE).attempts(Some(1))).await.unwrap();
        let probed_at = Cell::new(Instant::now());
        let has_stalled = Cell::new(false);
        let probe = || {
            let gap = probed_at.replace(Instant::now()).elapsed();
            has_stalled.set(has_stalled.get() || gap >= STALL);
        };
        let task = queue.take(&Wants::default()).await.unwrap().unwrap();
        assert_eq!((&task.id, &task.payload, task.lease), (&id, &json!("long"), STEADY_LEASE));
        // The duration of the work is a test input. The work sends probe writes, which stall whenever the renewals
        // stall.
        let work = async {
            let start = Instant::now();
            let later = quick("probe").delay(Duration::from_secs(3600));
            while start.elapsed() < 2 * STEADY_LEASE {
                queue.put(&later).await.unwrap();
                // Sleep: it paces the load.
                sleep(STALL / 10).await;
                probe();
            }
        };
        let is_completed = queue.hold(&task, work).await.is_some()
            && queue.complete(&task, &json!({ "took": "long" })).await.is_ok();
        probe();
        assert!(is_completed || has_stalled.get(), "the lease is lost without a stall");
        is_completed.then_some(id)
    };
    let id = wait_for("a task is held without a stall", || block_on(hold_task()));
    let known = get(&mut cluster.client(0), &id);
    assert_eq!((&known["deliveries"], &known["result"]), (&json!(1), &json!({ "took": "long" })));
}

#[test]
fn work_on_a_task_ends_when_its_lease_is_lost() {
    let cluster = start("queue-library-lost");
    let queue = queue_of(&cluster);
    block_on(async {
        let id = queue.put(&quick("lost")).await.unwrap();
        let task = queue.take(&Wants::default()).await.unwrap().unwrap();
        wait_until("the lease has expired", || get(&mut cluster.client(0), &id)["timeouts"] == 1);
        let late = queue.complete(&task, &Value::Null).await.unwrap_err();
        assert!(late.is("not_held"), "{late}");
        let outcome = timeout(TIMEOUT, queue.hold(&task, std::future::pending::<()>())).await;
        assert_eq!(outcome, Ok(None));
    });
}

#[test]
fn several_tasks_come_with_one_request() {
    let cluster = start("queue-library-several");
    let queue = queue_of(&cluster);
    block_on(async {
        for number in 0..5 {
            queue.put(&quick(&number.to_string())).await.unwrap();
        }
        let wants = Wants { lease: Some(Duration::from_secs(3600)), ..Wants::default() };
        let first = queue.take_up_to(3, &wants).await.unwrap();
        let rest = queue.take_up_to(256, &Wants { wait: Duration::ZERO, ..wants }).await.unwrap();
        let all = first.iter().chain(&rest).map(|task| task.payload.clone());
        assert_eq!((first.len(), all.collect()), (3, json!(["0", "1", "2", "3", "4"])));
        let none = Wants { wait: Duration::from_secs(1), ..Wants::default() };
        assert!(queue.take_up_to(2, &none).await.unwrap().is_empty());
    });
}

#[test]
fn a_worker_survives_failed_tasks_and_finishes_on_shutdown() {
    let cluster = start("queue-library-worker");
    let queue = queue_of(&cluster);
    block_on(async {
        let mut ids = Vec::new();
        for name in ["good", "bad", "awful"] {
            // A panic blocks the thread while its backtrace is printed.
            let task = quick(name).attempts(Some(1)).lease(20 * SHORT);
            ids.push(queue.put(&task).await.unwrap());
        }
        let work_started = Arc::new(Notify::new());
        let stop = Arc::new(Notify::new());
        let first = Arc::clone(&work_started);
        let perform = move |task: Task| {
            let work_started = Arc::clone(&first);
            async move {
                match task.payload.as_str() {
                    Some("bad") => return Err("it is bad"),
                    Some("awful") => panic!("it is awful"),
                    _ => {}
                }
                work_started.notify_one();
                // Sleep: the duration of the work is a test input.
                sleep(SHORT).await;
                Ok(json!("done"))
            }
        };
        let worker = queue.worker().of_type("t").concurrency(3);
        let working = worker.run(stop.notified(), perform);
        let stopping = async {
            work_started.notified().await;
            stop.notify_one();
        };
        let (ended, ()) = tokio::join!(working, stopping);
        ended.unwrap();
        let good = queue.look_at(&ids[0]).await.unwrap();
        assert_eq!((&good["status"], &good["result"]), (&json!("completed"), &json!("done")));
    });
    let queue = queue_of(&cluster);
    block_on(async {
        // Tasks that the worker had not started before it stopped remain in the queue.
        let worker = queue.worker();
        let all = wait_until_none_is_left(&queue);
        worker.run(all, async |_| Err::<Value, _>("it is bad")).await.unwrap();
        let dead = queue.look_at("2").await.unwrap();
        assert_eq!((&dead["status"], &dead["error"]), (&json!("failed"), &json!("it is bad")));
        assert_eq!(queue.look_at("3").await.unwrap()["status"], "failed");
    });
}

async fn wait_until_none_is_left(queue: &Queue) {
    let start = Instant::now();
    while queue.left("default").await != Ok(0) {
        assert!(start.elapsed() < TIMEOUT, "some tasks are never done");
        // Sleep: this is the polling interval.
        sleep(Duration::from_millis(20)).await;
    }
}

#[test]
fn full_queues_and_invalid_names_have_their_own_errors() {
    let cluster = start("queue-library-errors");
    let settings = cluster.client(0).request("PUT", "/queues/small", &[], br#"{"maxLength": 1}"#);
    assert_eq!(settings.unwrap().status, 200);
    let queue = queue_of(&cluster);
    block_on(async {
        queue.put(&quick("1").queue("small")).await.unwrap();
        let full = queue.put(&quick("2").queue("small")).await.unwrap_err();
        assert!(full.is("full"), "{full}");
        let worker = queue.worker().from_queue("");
        let refused =
            worker.run(std::future::pending::<()>(), async |_| Ok::<_, String>(Value::Null));
        assert!(refused.await.unwrap_err().is("bad_queue"));
    });
    assert!(matches!(Queue::at("localhost:port"), Err(Error::Invalid(_))));
}

#[test]
fn library_requests_take_effect_once_during_failovers() {
    let options = [&SYSTEM[..], &SHORT_REQUEST_TIMEOUT[..]].concat();
    let mut cluster = Cluster::start("queue-library-kills", 3, &options);
    let queue = queue_of(&cluster);
    let is_over = AtomicBool::new(false);
    let put = Mutex::new(Vec::new());
    let done = Arc::new(Mutex::new(BTreeSet::new()));
    thread::scope(|scope| {
        let _stop = SetOnDrop(&is_over);
        let clients = scope.spawn(|| block_on(produce_and_work(&queue, &is_over, &put, &done)));
        for _ in 0..4 {
            let goal = put.lock().unwrap().len() + 40;
            wait_until("tasks to be put", || put.lock().unwrap().len() >= goal);
            let leader = cluster.wait_for_leader();
            cluster.nodes[leader].kill();
            cluster.wait_for_leader();
            cluster.nodes[leader].start();
        }
        is_over.store(true, Ordering::Relaxed);
        clients.join().unwrap();
    });
    let put: BTreeSet<String> = put.into_inner().unwrap().into_iter().collect();
    assert_eq!(put, *done.lock().unwrap(), "each was put, and done");
    let completed = cluster.client(0).get("/stats").unwrap().json()["completed"].as_u64().unwrap();
    assert_eq!(completed, put.len() as u64, "and no put took effect twice");
}

/// Puts and completes tasks concurrently, until the time is over and the queue is empty.
async fn produce_and_work(
    queue: &Queue,
    is_over: &AtomicBool,
    put: &Mutex<Vec<String>>,
    done: &Arc<Mutex<BTreeSet<String>>>,
) {
    let produce = async |number: usize| {
        for task in 0.. {
            if is_over.load(Ordering::Relaxed) {
                return;
            }
            let name = format!("{number}/{task}");
            queue.put(&NewTask::new("t", name.as_str()).attempts(None)).await.unwrap();
            put.lock().unwrap().push(name);
        }
    };
    let stop = async {
        tokio::join!(produce(0), produce(1), produce(2));
        wait_until_none_is_left(queue).await;
    };
    let done = Arc::clone(done);
    // A task that was taken through a node that then died returns when its lease expires.
    let worker = queue.worker().concurrency(4).lease(Duration::from_secs(3));
    let worked = worker.run(stop, move |task| {
        let done = Arc::clone(&done);
        async move {
            let name = task.payload.as_str().unwrap_or_default().to_owned();
            done.lock().unwrap().insert(name);
            Ok::<_, String>(Value::Null)
        }
    });
    worked.await.unwrap();
}
