//! A queue with a full disk refuses tasks in both protocols and loses nothing.

use std::{
    io::{BufRead, BufReader, Write},
    net::TcpStream,
};

use harness::{Cluster, TIMEOUT, wait_for, wait_until};
use serde_json::json;

use super::{SYSTEM, email, end, get, put, take};
use crate::operations::disks::full::{OPTIONS, SmallDisk, VALUE_BYTES};

#[test]
#[ignore = "needs root: `cargo xtask ci --only real` runs it"]
fn a_full_disk_refuses_tasks_and_loses_none() {
    let mut cluster = Cluster::new("queue-full", 1);
    let disk = SmallDisk::mount(&mut cluster, 100);
    let port = cluster.add_ports("--beanstalkd-address")[0];
    cluster.add_options(&[OPTIONS, SYSTEM].concat());
    cluster.start_all();
    let mut client = cluster.client(0);
    let first = put(&mut client, &email("small"));
    let held_task = take(&mut client, "?leaseMs=3600000");
    disk.fill();

    let task = email("x".repeat(VALUE_BYTES));
    let mut accepted = Vec::new();
    let refused = wait_for("a refusal, since the disk is full", || {
        let response = client.post("/task", &task).unwrap();
        if response.status == 202 {
            accepted.push(response.json()["taskId"].as_str().unwrap().to_owned());
        }
        // On a busy machine such a large task may time out.
        (![202, 503, 504].contains(&response.status)).then_some(response)
    });
    assert_eq!(refused.error(), (507, "disk_full".to_owned()));
    assert_eq!(reply_to(port, "put 0 0 60 1\r\nx\r\n"), "OUT_OF_MEMORY\r\n");
    assert_eq!(get(&mut client, &first)["status"], "processing", "reads go on");
    assert_eq!(end(&mut client, "complete", &held_task, json!({ "result": 1 })), 200);

    disk.make_room();
    wait_until("a task, now that there is room", || {
        client.post("/task", &task).unwrap().status == 202
    });
    cluster.kill_all();
    cluster.start_all();
    let mut client = cluster.client(0);
    assert_eq!(get(&mut client, &first)["result"], 1);
    for id in &accepted {
        assert_eq!(get(&mut client, id)["payload"], task["payload"], "task {id} was accepted");
    }
    cluster.kill_all();
}

#[test]
#[ignore = "needs root: `cargo xtask ci --only real` runs it"]
fn workers_finish_their_tasks_when_long_results_have_used_most_of_the_reserve() {
    let mut cluster = Cluster::new("queue-reserve", 1);
    let disk = SmallDisk::mount(&mut cluster, 100);
    cluster.start_all_steady(&[OPTIONS, SYSTEM].concat());
    cluster.wait_for_latest_format();
    let mut client = cluster.client_without_retries(0);
    let mut lease = |_| {
        put(&mut client, &email("small"));
        take(&mut client, "?leaseMs=3600000")
    };
    let mut held: Vec<_> = (0..100).map(&mut lease).collect();
    disk.fill();

    let long = json!({ "result": "x".repeat(VALUE_BYTES) });
    let refused = wait_for("a long result is refused", || {
        let task = held.pop().expect("the disk holds fewer results");
        (end(&mut client, "complete", &task, long.clone()) == 507).then_some(task)
    });
    assert_eq!(end(&mut client, "complete", &refused, json!({ "result": 1 })), 200);
    assert_eq!(end(&mut client, "fail", &held.pop().unwrap(), json!({ "error": "no" })), 200);
    for task in &held {
        assert_eq!(end(&mut client, "complete", task, json!({})), 200);
    }
    let id = refused["id"].as_str().unwrap();
    assert_eq!(get(&mut client, id)["result"], 1);
    assert!(client.request("DELETE", &format!("/task/{id}"), &[], b"").unwrap().status < 300);
    cluster.kill_all();
}

/// Sends a beanstalkd request and returns the reply.
pub(super) fn reply_to(port: u16, request: &str) -> String {
    let mut stream = TcpStream::connect(("127.0.0.1", port)).unwrap();
    stream.set_read_timeout(Some(TIMEOUT)).unwrap();
    stream.write_all(request.as_bytes()).unwrap();
    let mut reply = String::new();
    BufReader::new(stream).read_line(&mut reply).unwrap();
    reply
}
