//! Complete hosts with a minimal node: acknowledged writes survive any shutdown or crash.
#![expect(clippy::unwrap_used, reason = "a test that fails may panic")]

mod damaged;
mod echo;
mod failing_disk;
mod fatal_entry;
mod last_inputs;
mod resident;

use std::{
    collections::BTreeMap,
    fs, io,
    path::{Path, PathBuf},
};

use archipel_host_io::{
    Handle, HostConfig, Limits, LinkState, NoticeSink, RequestError, Running, StartError,
    StartMode, start,
};
use echo::{Echo, EchoMachine, Request, written};
use harness::{Folder, free_port, wait_for, wait_until};
use kernel::{Bytes, ClusterId, Member, Membership, NodeId, Refusal};
use tokio::runtime::Runtime;

const CLUSTER: ClusterId = ClusterId(7);

fn members(addresses: &[String]) -> Membership {
    let member = |(index, address): (usize, &String)| {
        let name = format!("node{}", index + 1);
        let peer_address = address.clone();
        (NodeId(index as u64 + 1), Member { name, peer_address, ..Member::default() })
    };
    Membership::of_voters(addresses.iter().enumerate().map(member).collect::<BTreeMap<_, _>>())
}

fn config(folder: &Path, node: u64, addresses: &[String]) -> HostConfig {
    let begin = StartMode::Bootstrap { cluster: CLUSTER, membership: members(addresses) };
    let mut config = HostConfig::new(folder, NodeId(node), begin);
    config.peer_listen = addresses[usize::try_from(node).unwrap() - 1].clone();
    config.limits = Limits {
        segment_bytes: 1 << 20,
        flush_bytes: 1 << 16,
        flush_bytes_max: 1 << 16,
        ..Limits::default()
    };
    config.notices = NoticeSink::new(|_| {});
    config
}

fn start_host(config: HostConfig) -> Running<Echo> {
    start(config, |boot| (Echo::new(boot), EchoMachine)).unwrap()
}

fn start_single(folder: &Path) -> Running<Echo> {
    start_host(config(folder, 1, &[String::from("127.0.0.1:0")]))
}

fn runtime() -> Runtime {
    tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build().unwrap()
}

/// Writes `count` values, each in its own task.
fn write(runtime: &Runtime, handle: &Handle<Echo>, first: usize, count: usize) {
    runtime.block_on(async {
        let tasks: Vec<_> = (first..first + count)
            .map(|number| {
                let handle = handle.clone();
                let data = Bytes::from(format!("value {number:06}"));
                tokio::spawn(async move {
                    assert_eq!(handle.request(Request::Write(data.clone())).await, Ok(data));
                })
            })
            .collect();
        for task in tasks {
            task.await.unwrap();
        }
    });
}

fn read(runtime: &Runtime, handle: &Handle<Echo>) -> Vec<String> {
    let view = runtime.block_on(handle.read(Request::Read)).unwrap();
    let mut values: Vec<String> =
        written(&view).into_iter().map(|value| String::from_utf8(value).unwrap()).collect();
    values.sort();
    values
}

fn values(count: usize) -> Vec<String> {
    (0..count).map(|number| format!("value {number:06}")).collect()
}

/// The contents of all files below a folder.
fn read_files(folder: &Path) -> io::Result<BTreeMap<PathBuf, Vec<u8>>> {
    let mut files = BTreeMap::new();
    for entry in fs::read_dir(folder)? {
        let path = entry?.path();
        if path.is_dir() {
            files.extend(read_files(&path)?);
        } else {
            files.insert(path.clone(), fs::read(path)?);
        }
    }
    Ok(files)
}

/// Copies the files of a folder as they are at one moment. A running node may change them while they are read, so they
/// are read until the result is the same twice.
fn copy_folder(from: &Path, to: &Path) {
    let files = wait_for("no file changes while it is read", || {
        let first = read_files(from).ok()?;
        read_files(from).ok().filter(|second| *second == first)
    });
    for (path, bytes) in files {
        let target = to.join(path.strip_prefix(from).unwrap());
        fs::create_dir_all(target.parent().unwrap()).unwrap();
        fs::write(target, bytes).unwrap();
    }
}

#[test]
fn a_single_node_keeps_its_data_over_restarts() {
    let runtime = runtime();
    let folder = Folder::new("single");
    let running = start_single(&folder);
    let handle = running.handle();
    write(&runtime, &handle, 0, 3000);
    assert_eq!(read(&runtime, &handle), values(3000));
    let metrics = handle.metrics();
    assert!(metrics.fsyncs > 0 && metrics.fsyncs < 3000, "writes share flushes: {metrics:?}");
    wait_until("the tables are flushed meanwhile", || handle.metrics().table_flushes > 0);
    assert_eq!(running.stop(), None);
    assert!(handle.is_stopped());
    assert_eq!(runtime.block_on(handle.request(Request::Read)).unwrap_err(), RequestError::Stopped);

    let running = start_single(&folder);
    assert_eq!(running.me().incarnation.0, 2);
    assert_eq!(read(&runtime, &running.handle()), values(3000));
    write(&runtime, &running.handle(), 3000, 10);
    assert_eq!(running.stop(), None);
}

#[test]
fn acknowledged_writes_survive_a_crash_at_any_moment() {
    let runtime = runtime();
    let original = Folder::new("crash");
    let running = start_single(&original);
    for round in 1..=4 {
        write(&runtime, &running.handle(), (round - 1) * 500, 500);
        // The copy is like the state after a crash: no file was closed, and a flush may be in flight.
        let copy = Folder::new(&format!("crash-{round}"));

        copy_folder(&original, &copy);
        let recovered = start_single(&copy);
        assert_eq!(read(&runtime, &recovered.handle()), values(round * 500), "round {round}");
        assert_eq!(recovered.stop(), None);
    }
    assert_eq!(running.stop(), None);
}

#[test]
fn three_nodes_agree_and_a_restarted_one_catches_up() {
    let runtime = runtime();
    let root = Folder::new("three");
    let addresses: Vec<String> = (0..3).map(|_| format!("127.0.0.1:{}", free_port())).collect();
    let path = |node: u64| root.join(format!("node{node}"));
    let mut nodes: Vec<_> =
        (1..=3).map(|node| start_host(config(&path(node), node, &addresses))).collect();
    let leader = nodes[0].handle();
    write(&runtime, &leader, 0, 1000);
    assert_eq!(
        runtime.block_on(nodes[1].handle().request(Request::Write(Bytes::new()))),
        Err(RequestError::Refused(Refusal::NoLeader))
    );
    // Stops one node, writes more, and starts it again.
    assert_eq!(nodes.pop().unwrap().stop(), None);
    write(&runtime, &leader, 1000, 500);
    nodes.push(start_host(config(&path(3), 3, &addresses)));
    wait_until("the third node catches up", || nodes[2].handle().status().commit.0 == 1500);
    for node in &nodes {
        wait_until("everything is applied", || node.handle().metrics().applied_index == 1500);
        assert_eq!(read(&runtime, &node.handle()), values(1500));
    }
    wait_until("both links are connected", || {
        leader.links().iter().map(|link| link.state == LinkState::Connected).eq([true, true])
    });
    for node in nodes {
        assert_eq!(node.stop(), None);
    }
}

#[test]
fn a_joining_node_matches_the_leader_after_a_snapshot() {
    let runtime = runtime();
    let root = Folder::new("snapshot");
    let leader = start_single(&root.join("node1"));
    write(&runtime, &leader.handle(), 0, 2000);

    let start_mode = StartMode::Join { cluster: CLUSTER };
    let mut joiner_config = HostConfig::new(root.join("node2"), NodeId(2), start_mode);
    joiner_config.notices = NoticeSink::new(|_| {});
    let joiner = start_host(joiner_config.clone());
    // The leader does not know the joining node until the joining node connects.
    let member = Member { peer_address: leader.peer_address().to_string(), ..Member::default() };
    let membership = Membership::of_voters(BTreeMap::from([(NodeId(1), member)]));
    runtime.block_on(joiner.handle().request(Request::Meet(membership))).unwrap();
    wait_until("the snapshot is delivered", || {
        let sent = runtime.block_on(leader.handle().request(Request::Snapshot(NodeId(2))));
        sent.unwrap()[..] == 2000u64.to_le_bytes()
    });

    wait_until("the snapshot is installed", || joiner.handle().metrics().applied_index == 2000);
    assert_eq!(read(&runtime, &joiner.handle()), values(2000));
    wait_until("the generation before is gone", || {
        fs::read_dir(root.join("node2/tables")).unwrap().count() == 1
    });
    assert_eq!(joiner.stop(), None);
    let joiner = start_host(joiner_config);
    assert_eq!(read(&runtime, &joiner.handle()), values(2000));
    assert_eq!(joiner.stop(), None);
    assert_eq!(leader.stop(), None);
}

/// Creates a folder whose log has several segments. Returns it with the path of one segment.
fn folder_with_long_log(name: &str, segment: u64) -> (Folder, PathBuf) {
    let folder = Folder::new(name);
    let running = start_single(&folder);
    let runtime = runtime();
    for round in 0..8 {
        write(&runtime, &running.handle(), round * 4000, 4000);
    }
    assert_eq!(running.stop(), None);
    let file = folder.join(format!("log/{segment:016x}.log"));
    assert!(file.exists(), "the log has segment {segment}");
    (folder, file)
}

fn start_error(folder: &Path) -> StartError {
    let config = config(folder, 1, &[String::from("127.0.0.1:0")]);
    start(config, |boot| (Echo::new(boot), EchoMachine)).unwrap_err()
}

#[test]
fn missing_foreign_and_damaged_segments_are_distinguished_and_left_unchanged() {
    let (folder, file) = folder_with_long_log("segments", 2);
    let (_other, foreign) = folder_with_long_log("segments-foreign", 2);
    let original = fs::read(&file).unwrap();

    fs::remove_file(&file).unwrap();
    let error = start_error(&folder);
    assert!(matches!(error, StartError::MissingSegment { segment: 2, .. }), "{error}");

    fs::copy(foreign, &file).unwrap();
    let error = start_error(&folder);
    assert!(matches!(error, StartError::ForeignSegment { segment: 2, .. }), "{error}");

    let mut damaged = original.clone();
    damaged[300_000] ^= 1;
    fs::write(&file, damaged).unwrap();
    let error = start_error(&folder);
    assert!(matches!(error, StartError::DamagedLog { .. }), "{error}");

    fs::write(&file, original).unwrap();
    let running = start_single(&folder);
    assert_eq!(read(&runtime(), &running.handle()), values(32_000));
    assert_eq!(running.stop(), None);
}

#[test]
fn a_damaged_file_of_disk_ids_is_reported_as_damage() {
    for file in ["peers", "founders", "earlier-members"] {
        let folder = Folder::new(file);
        assert_eq!(start_single(&folder).stop(), None);
        for garbage in [&b"no peers"[..], b"\xff\xfe", b"archipel peers 1\nchecksum 00000000\n"] {
            fs::write(folder.join(file), garbage).unwrap();
            let error = start_error(&folder);
            assert!(matches!(error, StartError::DamagedFolder { .. }), "{error}");
        }
    }
}

#[test]
fn a_log_restored_from_an_older_copy_is_refused() {
    let (folder, _) = folder_with_long_log("older", 1);
    let copy = Folder::new("older-copy");
    copy_folder(&folder, &copy);
    assert_eq!(start_single(&folder).stop(), None);
    fs::remove_dir_all(folder.join("log")).unwrap();
    copy_folder(&copy.join("log"), &folder.join("log"));
    let error = start_error(&folder);
    assert!(error.to_string().contains("restored from a copy"), "{error}");
}

#[test]
fn a_second_process_and_a_used_port_are_refused() {
    let folder = Folder::new("second");
    let running = start_single(&folder);
    let error = start_error(&folder);
    assert!(matches!(error, StartError::AlreadyRunning { .. }), "{error}");
    let other_folder = Folder::new("second-port");
    let mut other = config(&other_folder, 1, &[String::new()]);
    other.peer_listen = running.peer_address().to_string();
    let error = start(other, |boot| (Echo::new(boot), EchoMachine)).unwrap_err();
    assert!(matches!(error, StartError::Address { .. }), "{error}");
    assert_eq!(running.stop(), None);
}

#[test]
fn a_full_disk_is_reported_and_does_not_stop_the_node() {
    let runtime = runtime();
    let folder = Folder::new("full");
    let mut config = config(&folder, 1, &[String::from("127.0.0.1:0")]);
    config.limits.reserve_bytes = 1 << 60;
    let running = start_host(config);
    let handle = running.handle();
    wait_until("the disk is reported as full", || handle.metrics().disk_full);
    write(&runtime, &handle, 0, 10);
    assert_eq!(read(&runtime, &handle), values(10), "small writes are still accepted");
    assert_eq!(running.stop(), None);
}

#[test]
fn requests_over_the_limit_are_refused_as_busy() {
    let runtime = runtime();
    let folder = Folder::new("busy");
    let mut config = config(&folder, 1, &[String::from("127.0.0.1:0")]);
    config.limits.requests_waiting_max = 10;
    let running = start_host(config);
    let handle = running.handle();
    let refused = runtime.block_on(async {
        let requests = (0..1000).map(|_| {
            let handle = handle.clone();
            tokio::spawn(async move { handle.request(Request::Write(Bytes::new())).await })
        });
        let mut refused = 0;
        for request in requests.collect::<Vec<_>>() {
            match request.await.unwrap() {
                Ok(_) => {}
                Err(RequestError::Refused(Refusal::Busy)) => refused += 1,
                Err(error) => panic!("{error}"),
            }
        }
        refused
    });
    assert!(refused > 0);
    wait_until("no request waits", || handle.metrics().requests_waiting == 0);
    assert_eq!(running.stop(), None);
}

#[test]
fn a_broken_invariant_stops_the_node_and_fails_its_requests() {
    let runtime = runtime();
    let folder = Folder::new("broken");
    let running = start_single(&folder);
    let handle = running.handle();
    write(&runtime, &handle, 0, 10);
    let ended = runtime.block_on(handle.request(Request::Break));
    assert_eq!(ended, Err(RequestError::Unknown));
    let fault = runtime.block_on(handle.stopped()).unwrap();
    assert!(fault.to_string().contains("a test asked for this panic"), "{fault}");
    assert_eq!(running.join(), Some(fault));
}
