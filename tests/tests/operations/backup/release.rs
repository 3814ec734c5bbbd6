//! A node releases its view of the tables when the command that reads it ends, however that happens.

use std::{
    io::{Read, Write},
    net::TcpStream,
    process::{ChildStdout, Stdio},
    time::Duration,
};

use harness::{
    Process, Signal, archipel, holds_for,
    http::{begin, get},
    metric, run_with_input, wait_until,
};

use super::{TO_REDIS, call, start_with_values};
use crate::support::steady::start_node;

/// Enough values to overflow a connection's buffers.
const MANY_VALUES: usize = 40;

fn has_backup(port: u16) -> bool {
    metric(port, "archipel_backups_in_progress").unwrap() > 0.0
}

#[track_caller]
pub(super) fn wait_for_release(port: u16) {
    wait_until("the node releases its tables", || !has_backup(port));
}

/// Starts a command, and reads only the first byte of its output.
fn start_stalled(args: &[&str], port: u16) -> (Process, ChildStdout, Vec<u8>) {
    let mut process = Process::start(archipel().args(args).stdout(Stdio::piped()));
    let mut pipe = process.take_stdout();
    let mut first = vec![0];
    pipe.read_exact(&mut first).unwrap();
    assert!(has_backup(port));
    (process, pipe, first)
}

#[test]
fn a_signal_or_a_closed_pipe_makes_the_node_release_a_blocked_backup() {
    let cluster = start_with_values("store", 1);
    let port = cluster.nodes[0].client_port;
    let address = cluster.addresses();
    for (signal, code) in
        [(Some(Signal::INT), 130), (Some(Signal::TERM), 143), (Some(Signal::HUP), 129), (None, 74)]
    {
        let args = ["backup", "-", "--cluster", &address, "--timeout", "1h"];
        let (mut backup, pipe, _) = start_stalled(&args, port);
        match signal {
            Some(signal) => backup.signal(signal),
            None => drop(pipe),
        }
        assert_eq!(backup.wait().code(), Some(code));
        wait_for_release(port);
    }
}

#[test]
fn a_backup_ends_when_its_lease_expires() {
    let (_node, port) = start_node("bank", &[]);
    for seconds in [0, 601] {
        assert_eq!(
            begin(port, "PUT", &format!("/backups/a?leaseSeconds={seconds}"), "", "").0,
            400
        );
    }
    call(port, "PUT /backups/short?leaseSeconds=1");
    wait_for_release(port);
    assert_eq!(get(port, "/backups/short").status, 404);
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn a_backup_stays_open_while_its_pipe_is_slow_but_not_after_its_command_is_killed() {
    let cluster = start_with_values("store", 1);
    let port = cluster.nodes[0].client_port;
    let address = cluster.addresses();
    let args = ["backup", "-", "--cluster", &address];
    let (mut slow, mut pipe, mut bytes) = start_stalled(&args, port);
    holds_for(Duration::from_secs(12), "the lease is renewed", || has_backup(port));
    pipe.read_to_end(&mut bytes).unwrap();
    assert!(slow.wait().success());
    run_with_input(archipel().args(["restore", "-", "--check"]), bytes).success();
    wait_for_release(port);

    let (mut killed, _pipe, _) = start_stalled(&args, port);
    killed.kill();
    wait_for_release(port);
}

#[test]
#[ignore = "long: `cargo xtask ci --only real` runs it"]
fn an_export_and_a_snapshot_of_etcd_end_with_their_connection() {
    let store = start_with_values("store", MANY_VALUES);
    let port = store.nodes[0].client_port;
    let address = format!("127.0.0.1:{}", port + TO_REDIS);
    for signal in [Some(Signal::INT), Some(Signal::TERM), Some(Signal::KILL), None] {
        let (mut export, pipe, _) =
            start_stalled(&["export", "--rdb", "-", "--from", &address], port);
        match signal {
            Some(signal) => export.signal(signal),
            None => drop(pipe),
        }
        assert!(!export.wait().success());
        wait_for_release(port);
    }

    let kv = start_with_values("kv", MANY_VALUES);
    let port = kv.nodes[0].client_port;
    let mut stream = TcpStream::connect(("127.0.0.1", port)).unwrap();
    let request = "POST /v3/maintenance/snapshot HTTP/1.1\r\nhost: localhost\r\ncontent-length: 2";
    write!(stream, "{request}\r\n\r\n{{}}").unwrap();
    wait_until("the snapshot begins", || has_backup(port));
    drop(stream);
    wait_for_release(port);
}
