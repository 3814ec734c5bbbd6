//! The recorded run as JSON: columns of numbers, with times in microseconds.
//!
//! ```text
//! parts        for each node: [time, state, term, leader or 0] ...
//! faults       [begin, end or -1, kind, [node ...], text, id, group] ...
//! operations   [client, begin, end or -1, outcome, text, response, [[time, node or 0] ...]] ...
//! events       times: since the event before · lanes · texts: a line, then its details
//! messages     eight numbers each: send time since the message before, transit time or -1,
//!              from, to, kind, fate, event that sent it or -1, event of its arrival or -1
//! texts        the content of messages that did not arrive, by their index
//! ```
//! Nodes are indexes in `nodes`. Lanes are nodes, then clients; -1 is the whole run.

use engine::{OperationResult, SendOutcome};
use kernel::{NodeId, Role};
use serde_json::{Map, Value, json};

use super::{
    groups,
    recorder::{ClientOperation, NodeState, PageRecorder, RoleChange, SentMessage},
};
use crate::trace::Lane;

/// The states of a node, by their numbers.
const STATES: [&str; 6] = ["down", "starting", "follower", "pre-candidate", "candidate", "leader"];

/// The JSON of a recorded run. `found` describes the finding.
pub(super) fn to_json(recorder: &PageRecorder, found: Option<&str>) -> Value {
    let found = found.map(|text| {
        let at_ns = recorder.finding.as_ref().map_or(recorder.end_ns, |(at_ns, _)| *at_ns);
        json!({ "at": us(at_ns), "text": text })
    });
    let events = recorder.visible_events();
    let times = events.iter().map(|event| us(event.at_ns));
    let lanes = events.iter().map(|event| lane_number(recorder, event.lane));
    json!({
        "seed": recorder.seed,
        "since": us(recorder.since_ns()),
        "until": us(recorder.until_ns.map_or(recorder.end_ns, |at_ns| at_ns.min(recorder.end_ns))),
        "end": us(recorder.end_ns),
        "healed": recorder.healed_ns.map(us),
        "found": found,
        "nodes": recorder.nodes.iter().map(|node| node.0).collect::<Vec<_>>(),
        "clients": recorder.clients,
        "states": STATES,
        "parts": recorder.nodes.iter().map(|node| role_changes_of(recorder, *node)).collect::<Vec<_>>(),
        "faults": faults(recorder),
        "operations": recorder.operations.iter().map(operation).collect::<Vec<_>>(),
        "events": {
            "times": deltas(times),
            "lanes": lanes.collect::<Vec<_>>(),
            "texts": events.iter().map(|event| event.text.as_ref()).collect::<Vec<_>>(),
        },
        "messages": messages(recorder),
    })
}

const fn us(ns: u64) -> u64 {
    ns / 1_000
}

/// The difference between each number and the one before.
fn deltas(numbers: impl Iterator<Item = u64>) -> Vec<u64> {
    let mut previous = 0;
    numbers.map(|number| number - std::mem::replace(&mut previous, number)).collect()
}

fn node_index(recorder: &PageRecorder, node: NodeId) -> i64 {
    let index = recorder.nodes.iter().position(|other| *other == node);
    index.map_or(-1, to_i64)
}

fn lane_number(recorder: &PageRecorder, lane: Lane) -> i64 {
    match lane {
        Lane::Node(node) => node_index(recorder, node),
        Lane::Client(client) => to_i64(recorder.nodes.len() + client),
        Lane::Environment => -1,
    }
}

fn to_i64(number: usize) -> i64 {
    i64::try_from(number).expect("what is counted in memory is far below 2^63")
}

fn role_changes_of(recorder: &PageRecorder, node: NodeId) -> Vec<[u64; 4]> {
    let numbers_of = |change: &RoleChange| {
        let state = match change.state {
            NodeState::Down => 0,
            NodeState::Starting => 1,
            NodeState::Runs(Role::Follower) => 2,
            NodeState::Runs(Role::PreCandidate) => 3,
            NodeState::Runs(Role::Candidate) => 4,
            NodeState::Runs(Role::Leader) => 5,
        };
        [us(change.at_ns), state, change.term.0, change.leader.map_or(0, |leader| leader.0)]
    };
    recorder
        .role_changes
        .get(&node)
        .map_or_else(Vec::new, |changes| changes.iter().map(numbers_of).collect())
}

fn faults(recorder: &PageRecorder) -> Vec<Value> {
    let faults = recorder.faults.iter();
    let values = faults.map(|fault| {
        let nodes: Vec<i64> = fault.nodes.iter().map(|node| node_index(recorder, *node)).collect();
        let begin = us(fault.begin_ns);
        let end = us_or_minus_1(fault.end_ns);
        let group = groups::of_fault(fault.kind);
        json!([begin, end, fault.kind, nodes, fault.text, fault.number, group])
    });
    values.collect()
}

fn us_or_minus_1(at_ns: Option<u64>) -> Value {
    at_ns.map_or_else(|| json!(-1), |at_ns| json!(us(at_ns)))
}

fn operation(operation: &ClientOperation) -> Value {
    let (end, outcome, response) = match &operation.end {
        None => (None, 3, ""),
        Some((at_ns, OperationResult::Done, response)) => (Some(*at_ns), 0, response.as_str()),
        Some((at_ns, OperationResult::Refused, _)) => (Some(*at_ns), 1, ""),
        Some((at_ns, OperationResult::Unknown, _)) => (Some(*at_ns), 2, ""),
    };
    let requests = operation.requests.iter();
    let requests = requests.map(|(at_ns, node)| [us(*at_ns), node.map_or(0, |node| node.0)]);
    let requests: Vec<_> = requests.collect();
    let begin = us(operation.begin_ns);
    json!([
        operation.client,
        begin,
        us_or_minus_1(end),
        outcome,
        operation.text,
        response,
        requests
    ])
}

fn messages(recorder: &PageRecorder) -> Value {
    let mut messages: Vec<&SentMessage> =
        recorder.messages.iter().chain(&recorder.duplicates).collect();
    messages.sort_by_key(|message| message.number);
    let mut kinds: Vec<&str> = messages.iter().map(|message| message.kind).collect();
    kinds.sort_unstable();
    kinds.dedup();
    let mut numbers: Vec<i64> = Vec::with_capacity(messages.len() * 8);
    let mut texts = Map::new();
    let mut previous_us = 0;
    for (index, message) in messages.iter().enumerate() {
        let left_us = us(message.left_ns);
        let kind = kinds.binary_search(&message.kind).expect("the list is of their kinds");
        let event = |event: usize| event.checked_sub(recorder.dropped_events).map_or(-1, to_i64);
        let transit_us = |at_ns: u64| us_to_i64(us(at_ns) - left_us);
        numbers.extend([
            us_to_i64(left_us - previous_us),
            message.arrival.map_or(-1, |arrival| transit_us(arrival.at_ns)),
            node_index(recorder, message.from),
            node_index(recorder, message.to),
            to_i64(kind),
            fate_number(message),
            message.sent_in.map_or(-1, event),
            message.arrival.map_or(-1, |arrival| event(arrival.event)),
        ]);
        previous_us = left_us;
        if message.arrival.is_none() && !message.text.is_empty() {
            texts.insert(index.to_string(), message.text.as_str().into());
        }
    }
    let groups: Vec<&str> = kinds.iter().map(|kind| groups::of_message(kind)).collect();
    json!({ "kinds": kinds, "groups": groups, "numbers": numbers, "texts": texts })
}

fn us_to_i64(us: u64) -> i64 {
    i64::try_from(us).expect("a run does not last 292,000 years")
}

/// 0 arrived · 1 lost · 2 cut · 3 arrived at a node that was down · 4 still in transit at the end.
const fn fate_number(message: &SentMessage) -> i64 {
    match (message.fate, message.arrival) {
        (SendOutcome::Lost, _) => 1,
        (SendOutcome::Cut, _) => 2,
        (SendOutcome::InFlight, None) => 4,
        (SendOutcome::InFlight, Some(arrival)) => {
            if arrival.is_received {
                0
            } else {
                3
            }
        }
    }
}
