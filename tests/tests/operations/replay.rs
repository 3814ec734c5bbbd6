//! `archipel replay`: files written by nodes that stopped on a broken invariant, and the exit codes.

use std::{
    collections::BTreeMap,
    fs,
    panic::{AssertUnwindSafe, catch_unwind},
    path::{Path, PathBuf},
};

use harness::{Folder, http::put_key, metric, wait_until};
use host_io::{FlightRecorder, RecordedNode};
use kernel::{
    ClusterTime, EntryId, HardState, Incarnation, Index, Input, Instant, Lineage, Member,
    Membership, Node, NodeId, PeerId, Term, Ticket,
};
use raft::{Config, Message, MessageBody, Raft};
use serde_json::Value;

use super::disks::damage::{data_folder::copy, rollback::replace_folder};
use crate::support::steady::{run, start_cluster};

const ME: PeerId = PeerId { node: NodeId(1), incarnation: Incarnation(1) };

fn replica() -> Raft {
    let members: BTreeMap<NodeId, Member> =
        (1..=3).map(|node| (NodeId(node), Member::default())).collect();
    let boot = raft::Boot {
        me: ME,
        seed: 1,
        hard_state: HardState::default(),
        base: EntryId::default(),
        base_cluster_time: ClusterTime(0),
        membership: Membership::of_voters(members),
        entries: Vec::new(),
        applied: Index(0),
        lineage: Lineage::default(),
        uncertain_until: None,
    };
    Raft::new(Config::default(), boot, Instant(0))
}

/// A heartbeat in term 5, from which the replica learns that node 2 is the leader.
fn heartbeat() -> Input<Message, raft::Request> {
    let body = MessageBody::Heartbeat { commit: Index(0), round: 1 };
    let from = PeerId { node: NodeId(2), incarnation: Incarnation(1) };
    Input::Message { from, message: Message { term: Term(5), body } }
}

/// A read with ticket 7. A second one breaks an invariant.
const fn read() -> Input<Message, raft::Request> {
    Input::Request { ticket: Ticket(7), request: raft::Request::Read, wall_ms: 0 }
}

/// Writes the file of a replica that received these inputs. If no invariant breaks, the file claims that one did.
fn file(folder: &Folder, inputs: Vec<Input<Message, raft::Request>>) -> PathBuf {
    let mut node = replica();
    let mut broken = String::from("something");
    let name = "node1".to_owned();
    let system = "kv".to_owned();
    let recorded_node = RecordedNode { me: ME, name, system, started_ns: 0 };
    let mut recorder = FlightRecorder::new(&node, recorded_node);
    for (now, input) in (1_000_000..).step_by(1_000_000).zip(inputs) {
        recorder.record(&node, Instant(now), &input);
        let handle = || node.handle(Instant(now), input, &mut Vec::new());
        if let Err(payload) = catch_unwind(AssertUnwindSafe(handle)) {
            let message = payload.downcast::<String>().expect("the assertion says what it found");
            broken = format!("an invariant: {message}");
        }
    }
    let path = folder.join("last-inputs-1.replay");
    fs::write(&path, recorder.to_file(&broken)).expect("there is room for a file");
    path
}

/// Returns the exit code and output.
fn replay(path: &Path, args: &[&str]) -> (i32, String) {
    let file = path.to_str().expect("the path is text");
    let output = run(&[&["replay", file], args].concat());
    let printed = if output.stdout.is_empty() { output.stderr } else { output.stdout };
    let code = output.code.expect("no signal ended it");
    (code, printed)
}

#[test]
fn replay_reproduces_the_failed_invariant_and_its_location() {
    let folder = Folder::new("replay-again");
    let path = file(&folder, vec![read(), heartbeat(), read()]);
    let (code, output) = replay(&path, &[]);
    assert_eq!(code, 1, "{output}");
    assert!(
        output.contains("       2          2.000  1 ← 2 Heartbeat@5 round 1 commit 0\n"),
        "{output}"
    );
    assert!(output.contains("⇨ follower of 2 in term 5"), "{output}");
    let verdict = output.lines().last().unwrap();
    assert!(verdict.starts_with("Input 3 violates an invariant: "), "{output}");
    assert!(verdict.contains("ticket 7 is used twice"), "{output}");
    assert!(verdict.contains("(core/raft/src/tickets.rs:"), "{output}");
    assert!(verdict.ends_with("This is the recorded violation."), "{output}");
}

#[test]
fn the_output_can_be_filtered_and_printed_as_json() {
    let folder = Folder::new("replay-json");
    let path = file(&folder, vec![heartbeat(); 80]);
    let numbers = |args: &[&str]| -> Vec<u64> {
        let (code, output) = replay(&path, &[&["--json"], args].concat());
        assert_eq!(code, 0, "{output}");
        let report: Value = serde_json::from_str(&output).unwrap();
        assert_eq!((&report["broken"], report["last"].as_u64()), (&Value::Null, Some(80)));
        let inputs = report["inputs"].as_array().unwrap();
        inputs.iter().map(|input| input["number"].as_u64().unwrap()).collect()
    };
    assert_eq!(numbers(&[]), (31..=80).collect::<Vec<_>>());
    assert_eq!(numbers(&["--from", "3"]), (3..=80).collect::<Vec<_>>());
    let (code, output) = replay(&path, &["--from", "81"]);
    assert_eq!((code, output.contains("it contains inputs 1 to 80")), (2, true), "{output}");
    let (code, output) = replay(&path, &[]);
    assert_eq!(code, 0, "{output}");
    assert!(
        output.contains("violated no invariant. The recorded violation is: something."),
        "{output}"
    );
}

#[test]
fn an_unusable_file_gives_exit_code_2() {
    let folder = Folder::new("replay-unusable");
    let path = file(&folder, vec![heartbeat()]);
    let whole = fs::read(&path).unwrap();
    let refusal = |bytes: &[u8]| {
        fs::write(&path, bytes).unwrap();
        let (code, refused) = replay(&path, &[]);
        assert_eq!(code, 2, "{refused}");
        refused
    };
    assert!(refusal(b"no such file").contains("does not hold the last inputs"));
    assert!(refusal(&whole[..whole.len() - 1]).contains("is damaged"));
    let mut other = whole;
    other[16] = b'9';
    let refused = refusal(&other);
    let writer = format!("archipel 9{} wrote it and this is", &env!("CARGO_PKG_VERSION")[1..]);
    assert!(refused.contains(&writer), "{refused}");
    fs::remove_file(&path).unwrap();
    assert!(replay(&path, &[]).1.contains("cannot be read"));
}

/// A node whose folder was replaced by an older copy lacks entries that it has acknowledged. It notices this from its
/// leader's messages, stops, and names the file to replay. The replay ends with the same message.
#[test]
fn a_node_that_stops_on_a_broken_invariant_writes_a_replay_file() {
    // The leader must not change here: a new one would not know what the node has acknowledged.
    let (mut cluster, leader) = start_cluster("kv", &[]);
    let snapshot = cluster.folder.join("copy");
    let node = &mut cluster.nodes[2];
    assert_eq!(node.stop().code(), Some(0));
    copy(&node.folder, &snapshot);
    node.start();
    (0..30).for_each(|number| put_key(leader, &format!("k{number}"), "v"));
    node.wait_until_ready();
    let last = metric(leader, "archipel_raft_last_index").unwrap();
    wait_until("node3 has acknowledged them all", || {
        metric(leader, r#"archipel_raft_peer_matched_index{peer="node3"}"#) >= Some(last)
    });
    assert_eq!(node.stop().code(), Some(0));
    replace_folder(node, &snapshot);
    node.start();
    // The node's data is damaged. The other nodes still have it.
    assert_eq!(node.wait_for_end().code(), Some(6));
    let lines = node.lines();
    let file = lines.split("`archipel replay ").nth(1).and_then(|rest| rest.split('`').next());
    let (code, output) = replay(Path::new(file.unwrap()), &[]);
    assert_eq!(code, 1, "{output}");
    let verdict = output.lines().last().unwrap();
    assert!(verdict.contains("acknowledged entries up to"), "{output}");
    assert!(verdict.ends_with("This is the recorded violation."), "{output}");
}
