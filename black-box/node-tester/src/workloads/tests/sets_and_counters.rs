//! `broadcast`, `g-set` and the counters.

use std::collections::BTreeSet;

use kernel::Rng;
use serde_json::{Value, json};

use super::{NO_REPLY, Script, error_reply, ok_reply};
use crate::{
    message::code,
    options::{Options, Topology},
    workloads::{WorkloadKind, counter::possible_sums, create},
};

fn read() -> Value {
    json!({ "type": "read" })
}

fn broadcast(value: u64) -> Value {
    json!({ "type": "broadcast", "message": value })
}

fn add(delta: i64) -> Value {
    json!({ "type": "add", "delta": delta })
}

/// A history in which broadcasting 0 succeeds and broadcasting 1 times out, followed by these final reads. A final
/// read that is given as [`NO_REPLY`] times out.
fn broadcast_ending_with(reads: &[Value]) -> Script {
    let mut script = Script::new(WorkloadKind::Broadcast);
    script.then(0, broadcast(0), ok_reply()).then(0, broadcast(1), NO_REPLY);
    script.then(1, read(), json!({ "messages": null })).begin_final_phase();
    for (node, values) in reads.iter().enumerate() {
        let reply = if values.is_null() { NO_REPLY } else { json!({ "messages": values }) };
        script.then(node, read(), reply);
    }
    script
}

#[test]
fn an_unacknowledged_value_may_be_missing_until_some_read_returns_it() {
    broadcast_ending_with(&[json!([0]), json!([0])]).assert_valid();
    broadcast_ending_with(&[json!([0]), json!([1, 0, 0])]).assert_valid();
    broadcast_ending_with(&[json!([0, 1]), json!([0])]).assert_breaks("lost-value", &[1, 3, 4]);
}

#[test]
fn every_final_read_must_be_complete_although_maelstrom_checks_only_the_last() {
    let first_lacks =
        broadcast_ending_with(&[json!([]), json!([0])]).assert_breaks("lost-value", &[0, 3]);
    let last_lacks =
        broadcast_ending_with(&[json!([0]), json!([])]).assert_breaks("lost-value", &[0, 4]);
    assert!(first_lacks.stricter.is_some() && last_lacks.stricter.is_none());
    assert_eq!(last_lacks.traced, Some(json!(0)));
    let unanswered =
        broadcast_ending_with(&[json!([0]), NO_REPLY]).assert_breaks("no-final-read", &[4]);
    assert!(unanswered.stricter.is_some());
}

#[test]
fn reading_a_value_that_no_client_has_sent_yet_is_a_violation() {
    for value in [json!(7), json!(-1), json!("0"), json!(u64::MAX)] {
        let violation =
            broadcast_ending_with(&[json!([0, value])]).assert_breaks("invented-value", &[3]);
        assert!(violation.stricter.is_some());
    }

    let mut script = Script::new(WorkloadKind::GSet);
    script.then(0, read(), json!({ "value": [1] }));
    script.then(0, json!({ "type": "add", "element": 1 }), ok_reply());
    script.assert_breaks("invented-value", &[0]);
}

#[test]
fn stable_latency_ends_at_the_start_of_the_last_read_without_the_value() {
    let mut script = Script::new(WorkloadKind::Broadcast);
    script.during(0..10, 0, broadcast(0), ok_reply()).during(1..900, 1, broadcast(1), ok_reply());
    script.during(2..3, 2, broadcast(2), ok_reply());
    for (start, values) in [
        (100, json!([0, 1, 2])),
        (130, json!([0, 2])),
        (250, json!([1, 2])),
        (300, json!([0, 1, 2])),
    ] {
        script.during(start..start + 5, 2, read(), json!({ "messages": values }));
    }
    assert_eq!(
        (script.figure("medianStableLatencyMs"), script.figure("maximumStableLatencyMs")),
        (25.0, 240.0)
    );
}

#[test]
fn each_topology_has_the_same_neighbours_as_in_maelstrom() {
    let neighbours = |topology, node_count| {
        let options = Options { topology, ..Options::new(WorkloadKind::Broadcast, node_count) };
        let text = create(&options).unwrap().setup().unwrap()["topology"].to_string();
        text.replace(['"', 'n', '{', '}'], "")
    };
    assert_eq!(neighbours(Topology::Grid, 1), "0:[]");
    assert_eq!(neighbours(Topology::Grid, 4), "0:[1,2],1:[0,3],2:[0,3],3:[1,2]");
    assert_eq!(neighbours(Topology::Grid, 5), "0:[1,3],1:[0,2,4],2:[1],3:[0,4],4:[1,3]");
    assert_eq!(neighbours(Topology::Line, 3), "0:[1],1:[0,2],2:[1]");
    assert_eq!(neighbours(Topology::Total, 3), "0:[1,2],1:[0,2],2:[0,1]");
    assert_eq!(neighbours(Topology::Tree2, 5), "0:[1,2],1:[0,3,4],2:[0],3:[1],4:[1]");
    assert_eq!(neighbours(Topology::Tree3, 5), "0:[1,2,3],1:[0,4],2:[0],3:[0],4:[1]");
    assert_eq!(neighbours(Topology::Tree4, 6), "0:[1,2,3,4],1:[0,5],2:[0],3:[0],4:[0],5:[1]");
}

#[test]
fn a_final_read_is_repeated_only_until_it_succeeds() {
    let mut script = Script::new(WorkloadKind::GCounter);
    script
        .begin_final_phase()
        .then(0, read(), error_reply(code::TEMPORARILY_UNAVAILABLE))
        .then(0, read(), json!({ "value": 0 }))
        .assert_valid();
    let mut workload = create(&script.options).unwrap();
    for operation in &script.history {
        assert_eq!(workload.final_request(0), Some(read()));
        workload.follow_up(operation);
    }
    assert_eq!(workload.final_request(0), None);
    assert_eq!(std::iter::from_fn(|| workload.final_request(1)).count(), 3);
}

#[test]
fn final_reads_of_a_counter_are_one_of_the_possible_sums() {
    let ending_with = |values: &[i64]| {
        let mut script = Script::new(WorkloadKind::PnCounter);
        script.then(0, add(4), ok_reply()).then(1, add(-3), NO_REPLY).then(
            2,
            add(2),
            error_reply(code::TEMPORARILY_UNAVAILABLE),
        );
        script.then(0, read(), json!({ "value": 99 })).begin_final_phase();
        for (node, value) in values.iter().enumerate() {
            script.then(node, read(), json!({ "value": value }));
        }
        script
    };
    for sum in [1, 3, 4, 6] {
        ending_with(&[sum, sum]).assert_valid();
    }
    assert_eq!(ending_with(&[4, 5]).assert_breaks("wrong-sum", &[0, 1, 2, 4, 5]).stricter, None);
    assert!(ending_with(&[4, 6]).assert_breaks("nodes-disagree", &[4, 5]).stricter.is_some());
}

#[test]
fn possible_sums_match_a_brute_force_enumeration_of_subsets() {
    let mut rng = Rng::new(1);
    for _ in 0..300 {
        let choices: Vec<i64> = (0..3).map(|_| rng.below(10).cast_signed() - 5).collect();
        let deltas: Vec<i64> = (0..rng.below(20)).map(|_| *rng.pick(&choices).unwrap()).collect();
        let mut sums = BTreeSet::from([7]);
        for delta in &deltas {
            sums.extend(sums.clone().iter().map(|sum| sum + delta));
        }
        let ranges = possible_sums(7, &deltas);
        assert_eq!(
            ranges.iter().flat_map(|(low, high)| *low..=*high).collect::<Vec<_>>(),
            Vec::from_iter(sums)
        );
    }
}
