//! A disk that rejects writes while a node is running. The operating system rejects them: the test limits the file size
//! of its own process.

use std::{
    collections::BTreeMap,
    env, fs,
    path::{Path, PathBuf},
};

use archipel_host_io::{HostConfig, Limits, NoticeSink, RequestError, StartMode};
use harness::{Folder, TIMEOUT, command, run_within, wait_until};
use kernel::{Bytes, FatalError, Member, Membership, NodeId};
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

use super::{
    CLUSTER, config,
    echo::{Request, written},
    runtime, start_host, start_single,
};

const FOLDER: &str = "ARCHIPEL_FAILING_DISK";
const ACKNOWLEDGED: &str = "acknowledged";

/// Runs a test of this file in a separate process, so that its limits affect nothing else.
fn run_in_own_process(test: &str, folder: &Path) {
    // Without the trap, the signal for a rejected write would end the process at once.
    let mut shell = command("sh");
    shell.args(["-c", "trap '' XFSZ; exec \"$0\" --exact \"$1\" --ignored"]);
    // Test names do not include the crate name.
    let (_, module) = module_path!().split_once("::").unwrap();
    shell.arg(env::current_exe().unwrap()).arg(format!("{module}::{test}"));
    let stdout = run_within(4 * TIMEOUT, shell.env(FOLDER, folder)).success();
    assert!(stdout.contains("1 passed"), "{stdout}");
}

/// The folder that was passed to [`run_in_own_process`].
fn given_folder() -> PathBuf {
    PathBuf::from(env::var(FOLDER).unwrap())
}

/// Limits the size of all files that this process writes; `None` removes the limit.
fn limit_file_size(bytes: Option<u64>) {
    let limit = getrlimit(Resource::Fsize);
    let current = bytes.or(limit.maximum);
    setrlimit(Resource::Fsize, Rlimit { current, ..limit }).unwrap();
}

#[test]
fn a_failed_write_stops_the_node_without_losing_acknowledged_writes() {
    let folder = Folder::new("failing-disk");

    run_in_own_process("child_with_a_failing_disk", &folder);
    let acknowledged: usize =
        fs::read_to_string(folder.join(ACKNOWLEDGED)).unwrap().parse().unwrap();
    let running = start_single(&folder.join("node"));
    let view = runtime().block_on(running.handle().read(Request::Read)).unwrap();
    assert!(written(&view).len() >= acknowledged, "only {acknowledged} writes were acknowledged");
    assert_eq!(running.stop(), None);
}

#[test]
#[ignore = "run by the test above in a separate process"]
fn child_with_a_failing_disk() {
    let folder = given_folder();
    let running = start_single(&folder.join("node"));
    let handle = running.handle();
    let mut acknowledged = 0;
    let error = runtime().block_on(async {
        loop {
            let data = Bytes::from(format!("value {acknowledged:06}"));
            match handle.request(Request::Write(data)).await {
                Ok(_) => acknowledged += 1,
                Err(error) => return error,
            }
            if acknowledged == 100 {
                // The segment already exists and is larger than this limit, so writes further into it fail.
                limit_file_size(Some(200 << 10));
            }
            assert!(acknowledged < 1 << 20, "the limit is never reached");
        }
    });
    assert!(acknowledged > 100, "writes below the limit still succeed");
    assert_eq!(error, RequestError::Unknown, "the outcome of the last write is unknown");
    let retry = runtime().block_on(handle.request(Request::Write(Bytes::new())));
    assert!(retry.is_err(), "there is no second attempt");
    assert!(matches!(running.join(), Some(FatalError::Storage(_))));
    limit_file_size(None);
    fs::write(folder.join(ACKNOWLEDGED), acknowledged.to_string()).unwrap();
}

#[test]
fn a_snapshot_that_does_not_fit_is_removed_and_stored_later() {
    let folder = Folder::new("failing-snapshot");

    run_in_own_process("child_of_a_joiner_without_space", &folder);
}

#[test]
#[ignore = "run by the test above in a separate process"]
fn child_of_a_joiner_without_space() {
    let root = given_folder();
    let runtime = runtime();
    let mut leader_config = config(&root.join("node1"), 1, &[String::from("127.0.0.1:0")]);
    // The leader keeps its tables in memory, so the limit affects only the joining node.
    leader_config.limits = Limits { flush_bytes: 1 << 30, ..leader_config.limits };
    let leader = start_host(leader_config);
    runtime.block_on(async {
        for number in 0..1000u64 {
            let data = Bytes::from(number.to_le_bytes().repeat(500));
            leader.handle().request(Request::Write(data)).await.unwrap();
        }
    });
    let mut joiner_config =
        HostConfig::new(root.join("node2"), NodeId(2), StartMode::Join { cluster: CLUSTER });
    joiner_config.limits.segment_bytes = 1 << 20;
    joiner_config.notices = NoticeSink::new(|_| {});
    let joiner = start_host(joiner_config);
    let member = Member { peer_address: leader.peer_address().to_string(), ..Member::default() };
    let membership = Membership::of_voters(BTreeMap::from([(NodeId(1), member)]));
    runtime.block_on(joiner.handle().request(Request::Meet(membership))).unwrap();
    let send = || runtime.block_on(leader.handle().request(Request::Snapshot(NodeId(2)))).unwrap();
    let generations = || fs::read_dir(root.join("node2/tables")).unwrap().count();
    // Each node prepares its next segment in the background, and would stop if that write hit the limit.
    let has_segment =
        |node, number: u64| root.join(format!("node{node}/log/{number:016}.log")).exists();
    wait_until("both have their next segment", || has_segment(1, 6) && has_segment(2, 2));
    // The first limit leaves enough space for an empty database, and the second does not.
    for limit in [2 << 20, 4096] {
        limit_file_size(Some(limit));
        assert_eq!(send()[..], 0u64.to_le_bytes(), "it is not delivered");
        wait_until("no part of it is left", || generations() == 1);
    }
    limit_file_size(None);
    wait_until("it is delivered", || send()[..] == 1000u64.to_le_bytes());
    wait_until("it is installed", || joiner.handle().metrics().applied_index == 1000);
    assert_eq!(joiner.stop(), None);
    assert_eq!(leader.stop(), None);
}
