//! Clients of the beanstalkd protocol wait for memory. The node has 6.1 MB for requests and the same amount for
//! replies.

use std::{
    io::{BufRead, BufReader, Read, Write},
    net::TcpStream,
    thread,
};

use harness::{Cluster, TIMEOUT};

use super::SYSTEM;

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

#[test]
fn large_jobs_wait_for_memory() {
    let mut cluster = Cluster::new("queue-memory", 1);
    let port = cluster.add_ports("--beanstalkd-address")[0];
    cluster.add_options(&SYSTEM);
    cluster.add_options(&[
        "--memory-mib=256",
        "--client-timeout-ms=3600000",
        "--request-timeout-ms=60000",
    ]);
    cluster.start_all();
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
