//! Calls that reach their deadline.

use std::{
    io::{Read, Write},
    net::TcpStream,
};

use etcd_messages::{
    etcdserverpb::{LeaseGrantRequest, LeaseTimeToLiveRequest},
    v3lockpb::LockRequest,
};
use harness::{TIMEOUT, wait_until};
use tonic::Code;

use super::{Client, PUT, SIZES, TIME_TO_LIVE, WATCH, plain, put, watch};
use crate::etcd::servers::{Cluster, Program, block_on};

const SOON: &[(&str, &str)] = &[("grpc-timeout", "100m")];

const DATA: u8 = 0;
const HEADERS: u8 = 1;
const RST_STREAM: u8 = 3;
const SETTINGS: u8 = 4;
const GOAWAY: u8 = 7;

#[test]
fn a_call_ends_at_its_deadline() {
    let cluster = Cluster::start(Program::Archipel, 1);
    block_on(async {
        let client = Client::connect(&cluster).await;
        for size in SIZES {
            let outcome = client.call(PUT, &[("grpc-timeout", "1n")], plain(&put("a", size))).await;
            assert_eq!(outcome, Err(Code::DeadlineExceeded));
        }
        let lock = plain(&LockRequest { name: "lock".into(), lease: 0 });
        client.call("/v3lockpb.Lock/Lock", &[("grpc-timeout", "1H")], lock.clone()).await.unwrap();
        for (path, body) in [("/v3lockpb.Lock/Lock", lock), (WATCH, plain(&watch("a")))] {
            assert_eq!(client.call(path, SOON, body).await, Err(Code::DeadlineExceeded), "{path}");
        }
        assert_eq!(client.value("a").await, None);
    });
}

#[test]
fn a_write_that_times_out_without_a_leader_is_not_executed_by_the_next_leader() {
    let mut cluster = Cluster::start(Program::Archipel, 2);
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let client = runtime.block_on(Client::connect(&cluster));
    cluster.kill_member(1);
    wait_until("there is no leader", || {
        cluster.status(0).is_some_and(|status| status["leader"].is_null())
    });
    let outcome = runtime.block_on(client.call(PUT, SOON, plain(&put("a", 1))));
    assert_eq!(outcome, Err(Code::DeadlineExceeded));
    cluster.start_member(1);
    cluster.wait_until_ready();
    runtime.block_on(client.call(PUT, &[], plain(&put("later", 1)))).unwrap();
    assert_eq!(runtime.block_on(client.value("a")), None);
}

#[test]
fn a_lock_call_that_times_out_before_its_key_is_committed_does_not_hold_the_lock() {
    let cluster = Cluster::start(Program::Archipel, 2);
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    let client = runtime.block_on(Client::connect(&cluster));
    let lock = |name: &str, lease, timeout| {
        let request = plain(&LockRequest { name: name.to_owned().into(), lease });
        runtime.block_on(client.call("/v3lockpb.Lock/Lock", &[("grpc-timeout", timeout)], request))
    };
    for id in [1, 2] {
        let grant = plain(&LeaseGrantRequest { ttl: 3600, id });
        runtime.block_on(client.call("/etcdserverpb.Lease/LeaseGrant", &[], grant)).unwrap();
    }
    // After an election, the node may not know whether it has created the key. Only then may the lock stay held.
    let term = || cluster.status(0).expect("the node responds")["term"].clone();
    let mut names = (0..).map(|number| format!("lock{number}"));
    wait_until("another client gets the lock", || {
        let name = names.next().unwrap();
        let term_before = term();
        cluster.nodes[1].pause();
        assert_eq!(lock(&name, 1, "300m"), Err(Code::DeadlineExceeded));
        cluster.nodes[1].resume();
        let second = lock(&name, 2, "20S");
        assert!(second.is_ok() || term() != term_before, "{second:?} without an election");
        second.is_ok()
    });
}

fn frame(kind: u8, flags: u8, stream: u32, payload: &[u8]) -> Vec<u8> {
    let length = u32::try_from(payload.len()).unwrap().to_be_bytes();
    [&length[1..], &[kind, flags], &stream.to_be_bytes(), payload].concat()
}

fn call_frames(stream: u32, path: &str, body: &[u8]) -> Vec<u8> {
    // The headers are encoded by their indexes in HPACK's static table: POST, http, the path and the content type.
    let start = b"\x83\x86\x04";
    let length = [u8::try_from(path.len()).unwrap()];
    let block = [start, &length[..], path.as_bytes(), b"\x0f\x10\x10application/grpc"].concat();
    [frame(HEADERS, 0x4, stream, &block), frame(DATA, 0x1, stream, body)].concat()
}

/// Reads frames until a frame with data arrives on this stream.
fn wait_for_data(mut socket: &TcpStream, stream: u32) {
    loop {
        let mut head = [0; 9];
        socket.read_exact(&mut head).unwrap();
        let mut payload = vec![0; u32::from_be_bytes([0, head[0], head[1], head[2]]) as usize];
        socket.read_exact(&mut payload).unwrap();
        assert_ne!(head[3], GOAWAY, "{}", payload.escape_ascii());
        if head[3] == DATA && head[5..] == stream.to_be_bytes() {
            return;
        }
    }
}

#[test]
fn calls_that_expire_while_the_node_is_paused_leave_a_watch_running() {
    let cluster = Cluster::start(Program::Archipel, 1);
    let mut socket = TcpStream::connect(cluster.nodes[0].address()).unwrap();
    socket.set_read_timeout(Some(TIMEOUT)).unwrap();
    socket.write_all(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n").unwrap();
    socket.write_all(&frame(SETTINGS, 0, 0, b"")).unwrap();
    socket.write_all(&call_frames(1, WATCH, &plain(&watch("a")))).unwrap();
    wait_for_data(&socket, 1);

    let mut streams = (3..).step_by(2);
    let request = plain(&LeaseTimeToLiveRequest::default());
    let mut expired_calls = |count| {
        let streams: Vec<u32> = streams.by_ref().take(count).collect();
        let calls = streams.iter().flat_map(|stream| call_frames(*stream, TIME_TO_LIVE, &request));
        let resets = streams.iter().flat_map(|stream| frame(RST_STREAM, 0, *stream, &[0, 0, 0, 8]));
        calls.chain(resets).collect::<Vec<u8>>()
    };
    cluster.nodes[0].pause();
    socket.write_all(&expired_calls(40)).unwrap();
    cluster.nodes[0].resume();
    // The node reads these calls before it gets to their resets.
    socket.write_all(&expired_calls(2000)).unwrap();
    socket.write_all(&call_frames(streams.next().unwrap(), PUT, &plain(&put("a", 1)))).unwrap();
    wait_for_data(&socket, 1);
}
