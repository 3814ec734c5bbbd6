//! Clients of the beanstalkd protocol wait for memory. The node has 6.1 MB for requests and the same amount for
//! replies.

use std::{
    io::{BufRead, BufReader, Read, Write},
    net::TcpStream,
    thread,
};

use harness::{Cluster, TIMEOUT};

use super::SYSTEM;
use crate::operations::limits::memory::peak_kib;

const JOB_BYTES: usize = 1_000_000;
const CLIENTS: usize = 16;

/// Reads replies with this beginning, and the jobs that follow them.
fn expect_replies(stream: &TcpStream, beginnings: &[&str]) {
    let mut reader = BufReader::new(stream);
    for beginning in beginnings {
        let mut line = String::new();
        reader.read_line(&mut line).unwrap();
        assert!(line.starts_with(beginning), "{line}");
        if *beginning != "INSERTED" {
            reader.read_exact(&mut vec![0; JOB_BYTES + 2]).unwrap();
        }
    }
}

/// Starts a node with the least memory, and returns its port for beanstalkd's protocol too.
fn start() -> (Cluster, u16) {
    let mut cluster = Cluster::new("queue-memory", 1);
    let port = cluster.add_ports("--beanstalkd-address")[0];
    cluster.add_options(&SYSTEM);
    cluster.add_options(&[
        "--memory-mib=256",
        "--client-timeout-ms=3600000",
        "--request-timeout-ms=60000",
    ]);
    cluster.start_all();
    (cluster, port)
}

#[test]
fn large_jobs_wait_for_memory() {
    let (_cluster, port) = start();
    let clients = [(); CLIENTS].map(|()| TcpStream::connect(("127.0.0.1", port)).unwrap());
    let exchange = |request: &str, replies: &[&str]| {
        for mut client in &clients {
            client.set_read_timeout(Some(TIMEOUT)).unwrap();
            client.write_all(request.as_bytes()).unwrap();
        }
        thread::scope(|scope| {
            for client in &clients {
                scope.spawn(|| expect_replies(client, replies));
            }
        });
    };
    exchange(&format!("put 0 0 3600 {JOB_BYTES}\r\n{}", "x".repeat(JOB_BYTES)), &[]);
    exchange("\r\n", &["INSERTED"]);
    // These replies exceed the socket buffers.
    exchange(&"peek-ready\r\n".repeat(8), &[]);
    exchange("", &["FOUND"; 8]);
    exchange("reserve\r\n", &["RESERVED"]);
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn hundreds_of_workers_that_each_get_a_large_job_at_once_stay_within_the_memory() {
    const WORKERS: usize = 200;
    harness::require_open_files(1024);
    let (cluster, port) = start();
    let connect = |port| {
        let stream = TcpStream::connect(("127.0.0.1", port)).unwrap();
        stream.set_read_timeout(Some(TIMEOUT)).unwrap();
        stream
    };
    let mut producer = connect(port);
    let put = format!("put 0 0 3600 {JOB_BYTES}\r\n{}\r\n", "x".repeat(JOB_BYTES));
    for _ in 0..2 * WORKERS {
        producer.write_all(put.as_bytes()).unwrap();
        expect_replies(&producer, &["INSERTED"]);
    }

    let dequeue = "POST /dequeue?wait=60 HTTP/1.1\r\nhost: localhost\r\ncontent-length: 0\r\n\r\n";
    for (port, request, reply) in [
        (port, "peek-ready\r\n", "FOUND"),
        (port, "reserve\r\n", "RESERVED"),
        (cluster.nodes[0].client_port, dequeue, "HTTP/1.1 200"),
    ] {
        let workers: Vec<TcpStream> = (0..WORKERS).map(|_| connect(port)).collect();
        for mut worker in &workers {
            worker.write_all(request.as_bytes()).unwrap();
        }
        thread::scope(|scope| {
            for worker in &workers {
                scope.spawn(|| expect_replies(worker, &[reply]));
            }
        });
    }
    let peak_mib = peak_kib(&cluster) >> 10;
    assert!(peak_mib <= 256, "{peak_mib} MiB at the peak");
}
