//! `kafka`: its checker, and the polls of its final phase.

use serde_json::{Value, json};

use super::{NO_REPLY, Script, TXN_CONFLICT, error_reply, ok_reply};
use crate::{
    message::code,
    workloads::{WorkloadKind, create},
};

impl Script {
    fn send(&mut self, node: usize, message: u64, reply: Value) -> &mut Self {
        self.then(node, json!({ "type": "send", "key": "k", "msg": message }), reply)
    }

    fn poll(&mut self, from: i64, found: Value) -> &mut Self {
        self.then(
            1,
            json!({ "type": "poll", "offsets": { "k": from } }),
            json!({ "msgs": { "k": found } }),
        )
    }

    fn list(&mut self, offsets: Value) -> &mut Self {
        self.then(
            1,
            json!({ "type": "list_committed_offsets", "keys": ["k"] }),
            json!({ "offsets": offsets }),
        )
    }
}

/// The messages 1, 2 and 3 get the offsets 10, 20 and 30.
fn three_sends() -> Script {
    let mut script = Script::new(WorkloadKind::Kafka);
    for message in 1..=3 {
        script.send(0, message, json!({ "offset": 10 * message }));
    }
    script
}

#[test]
fn offsets_may_have_gaps_and_polls_may_stop_early() {
    let mut script = three_sends();
    script.poll(0, Value::Null).poll(0, json!([[10, 1]])).poll(11, json!([[20, 2], [30, 3]]));
    script.send(0, 4, NO_REPLY).send(0, 5, error_reply(code::CRASH)).poll(31, json!([[35, 5]]));
    script.begin_final_phase().poll(0, json!([[30, 3]])).assert_valid();
}

#[test]
fn messages_and_offsets_correspond_one_to_one() {
    three_sends().send(1, 4, json!({ "offset": 20 })).assert_breaks("offset-reused", &[1, 3]);
    three_sends().poll(0, json!([[10, 2]])).assert_breaks("offset-reused", &[0, 3]);
    three_sends().poll(31, json!([[40, 3]])).assert_breaks("duplicate-message", &[2, 3]);
    three_sends()
        .send(0, 4, error_reply(TXN_CONFLICT))
        .poll(31, json!([[40, 4]]))
        .assert_breaks("failed-send-seen", &[3, 4]);
    let all_and_more = json!([[10, 1], [20, 2], [30, 3], [40, null]]);
    let invented = three_sends().poll(0, all_and_more).assert_breaks("invented-value", &[3]);
    assert!(invented.stricter.is_some());
}

#[test]
fn offsets_must_increase_for_each_client_and_polls_must_not_skip_messages() {
    three_sends().poll(11, json!([[30, 3]])).assert_breaks("poll-skips", &[1, 3]);
    three_sends().poll(0, json!([[10, 1], [30, 3]])).assert_breaks("poll-skips", &[1, 3]);
    three_sends()
        .poll(31, json!([[50, 4]]))
        .send(1, 4, json!({ "offset": 50 }))
        .assert_breaks("invented-value", &[3]);
    three_sends().poll(11, json!([[10, 1]])).assert_breaks("poll-goes-back", &[3]);
    three_sends().poll(0, json!([[10, 1], [10, 1]])).assert_breaks("poll-goes-back", &[3]);
    three_sends().send(0, 4, json!({ "offset": 25 })).assert_breaks("send-goes-back", &[2, 3]);
    three_sends().send(1, 4, json!({ "offset": 25 })).assert_valid();
}

#[test]
fn a_message_is_lost_only_if_a_poll_skips_it_or_a_final_poll_comes_back_empty() {
    three_sends().poll(0, json!([[20, 2], [30, 3]])).assert_breaks("lost-message", &[0, 3]);
    let mut script = three_sends();
    script.begin_final_phase().poll(0, json!([[10, 1]])).assert_valid();
    assert_eq!(
        script.verdict().notes,
        ["The run ended before the polls had reached 2 acknowledged messages."]
    );
    script.poll(11, json!([])).assert_breaks("lost-message", &[1, 4]);
}

#[test]
fn a_listed_offset_may_be_stale_but_not_ahead_of_the_commits() {
    three_sends().list(json!({})).list(json!({ "k": 0 })).list(json!({ "k": 10 })).assert_valid();
    let mut script = three_sends();
    script.then(0, json!({ "type": "commit_offsets", "offsets": { "k": 10 } }), ok_reply());
    script.list(json!({ "k": 10 })).list(json!({ "k": 11 })).list(Value::Null).assert_valid();
    assert!(
        script.verdict().notes.concat().contains("missed all acknowledged commits of a key 1 time")
    );
    let ahead = script.list(json!({ "k": 30 })).assert_breaks("offset-never-committed", &[3, 7]);
    assert!(ahead.stricter.is_some());
}

#[test]
fn final_polls_continue_until_the_last_acknowledged_offset_or_until_they_find_nothing() {
    let mut script = three_sends();
    script
        .begin_final_phase()
        .poll(0, json!([[10, 1]]))
        .poll(11, json!([]))
        .poll(11, json!([[20, 2], [30, 3]]));

    let mut workload = create(&script.options).unwrap();
    for operation in &script.history {
        if operation.is_final {
            assert_eq!(workload.final_request(1).as_ref(), Some(&operation.request));
        }
        assert_eq!(workload.follow_up(operation), None);
    }
    assert_eq!(workload.final_request(1), None);

    let mut fruitless = script.poll(0, json!([])).history.pop().unwrap();
    fruitless.client = 2;
    let polls =
        std::iter::from_fn(|| workload.final_request(2).map(|_| workload.follow_up(&fruitless)));
    assert_eq!(polls.take(100).count(), 5);
}

#[test]
fn a_client_commits_the_last_offset_after_a_poll_that_returns_messages() {
    let mut script = three_sends();
    script.poll(0, json!([])).poll(0, json!([[10, 1], [20, 2]]));
    let mut workload = create(&script.options).unwrap();
    let follow_ups: Vec<Value> =
        script.history.iter().filter_map(|operation| workload.follow_up(operation)).collect();
    assert_eq!(follow_ups, [json!({ "type": "commit_offsets", "offsets": { "k": 20 } })]);
}
