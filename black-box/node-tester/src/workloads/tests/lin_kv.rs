//! Tests of the `lin-kv` checker, on example histories and against a brute-force search.

use kernel::Rng;
use serde_json::{Value, json};

use super::{NO_REPLY, Script, any_order, error_reply, ok_reply};
use crate::{
    history::{Operation, Outcome},
    message::code,
    workloads::{WorkloadKind, create},
};

fn read() -> Value {
    json!({ "type": "read", "key": 0 })
}

fn write(value: u64) -> Value {
    json!({ "type": "write", "key": 0, "value": value })
}

fn cas(from: u64, to: u64) -> Value {
    json!({ "type": "cas", "key": 0, "from": from, "to": to })
}

/// Thirty operations that are linearizable, and leave the value 4.
fn long_beginning() -> Script {
    let mut script = Script::new(WorkloadKind::LinKv);
    for value in (0..5).cycle().take(15) {
        script.then(0, write(value), ok_reply()).then(1, read(), json!({ "value": value }));
    }
    script
}

#[test]
fn a_stale_read_is_reported_with_the_old_and_the_new_write() {
    let violation = long_beginning()
        .then(2, read(), json!({ "value": 3 }))
        .assert_breaks("not-linearizable", &[26, 28, 30]);
    assert!(
        violation
            .summary
            .starts_with("n0 confirmed that key 0 was set to 4. A read at n2 began after that")
    );
    assert_eq!(violation.stricter, None);
}

#[test]
fn false_error_replies_and_null_reads_are_violations_that_maelstrom_misses() {
    for (request, reply) in [
        (read(), error_reply(code::KEY_DOES_NOT_EXIST)),
        (cas(1, 2), error_reply(code::KEY_DOES_NOT_EXIST)),
        (read(), json!({ "value": null })),
    ] {
        let violation =
            long_beginning().then(2, request, reply).assert_breaks("not-linearizable", &[28, 30]);
        assert!(violation.stricter.is_some());
    }
    let mismatch = long_beginning()
        .then(2, cas(4, 2), error_reply(code::PRECONDITION_FAILED))
        .assert_breaks("not-linearizable", &[26, 28, 30]);
    assert!(mismatch.stricter.is_some());
}

#[test]
fn a_write_may_take_effect_after_a_timeout_but_not_after_a_definite_error() {
    let seen_after = |reply| {
        let mut script = long_beginning();
        script.then(0, write(7), reply);
        script.then(1, read(), json!({ "value": 4 }));
        script.then(1, read(), json!({ "value": 7 }));
        script
    };
    seen_after(NO_REPLY).assert_valid();
    seen_after(error_reply(code::CRASH)).assert_valid();
    seen_after(error_reply(code::TEMPORARILY_UNAVAILABLE))
        .assert_breaks("not-linearizable", &[30, 32]);
}

#[test]
fn a_value_that_appears_and_vanishes_gives_a_counterexample_of_four_operations() {
    let mut script = long_beginning();
    script.then(0, write(7), NO_REPLY);
    script.then(1, read(), json!({ "value": 7 }));
    script.then(1, read(), json!({ "value": 7 }));
    script
        .then(2, read(), json!({ "value": 4 }))
        .assert_breaks("not-linearizable", &[28, 30, 32, 33]);
}

#[test]
fn two_successful_cas_requests_from_the_same_value_are_not_linearizable() {
    let mut script = long_beginning();
    script.during(500..510, 0, cas(4, 1), ok_reply()).during(501..511, 1, cas(4, 2), ok_reply());
    script.assert_breaks("not-linearizable", &[28, 30, 31]);
}

/// Replays operations in the given order, and returns the final value; `None` if this order contradicts an outcome.
fn replay(history: &[Operation], order: &[usize]) -> Option<Value> {
    order.iter().try_fold(Value::Null, |value, index| {
        let Operation { request, outcome, .. } = &history[*index];
        match (history[*index].kind(), outcome) {
            (_, Outcome::Error { code: 20, .. }) => value.is_null().then_some(value),
            (_, Outcome::Error { code: 22, .. }) => (value != request["from"]).then_some(value),
            (_, Outcome::Error { .. }) | ("read", Outcome::Timeout) => None,
            ("read", Outcome::Reply(body)) => (value == body["value"]).then_some(value),
            ("write", _) => Some(request["value"].clone()),
            _ => (value == request["from"]).then(|| request["to"].clone()),
        }
    })
}

fn is_linearizable(history: &[Operation]) -> bool {
    let is_required = |index: &usize| {
        !matches!(history[*index].outcome, Outcome::Timeout | Outcome::Error { code: 11, .. })
    };
    let required: Vec<usize> = (0..history.len()).filter(is_required).collect();
    let may_follow = |order: &[usize], next: usize| {
        required
            .iter()
            .all(|other| order.contains(other) || history[*other].end > history[next].start)
            && replay(history, &[order, &[next]].concat()).is_some()
    };
    any_order(history.len(), &may_follow, &|order| {
        required.iter().all(|index| order.contains(index))
    })
}

#[test]
fn the_checker_agrees_with_brute_force_and_its_counterexamples_are_not_linearizable() {
    let mut rng = Rng::new(1);
    let mut invalid = 0;
    for _ in 0..2000 {
        let mut script = Script::new(WorkloadKind::LinKv);
        for start in 0..rng.between(2, 7) {
            let (request, replies) = match rng.below(4) {
                0 => (
                    read(),
                    [
                        json!({ "value": 0 }),
                        json!({ "value": 1 }),
                        error_reply(code::KEY_DOES_NOT_EXIST),
                    ],
                ),
                1 => (
                    cas(rng.below(2), rng.below(2)),
                    [ok_reply(), error_reply(code::PRECONDITION_FAILED), NO_REPLY],
                ),
                _ => (
                    write(rng.below(2)),
                    [
                        ok_reply(),
                        ok_reply(),
                        if rng.ratio(1, 2) {
                            error_reply(code::TEMPORARILY_UNAVAILABLE)
                        } else {
                            NO_REPLY
                        },
                    ],
                ),
            };
            let end = start + rng.below(3);
            let reply = rng.pick(&replies).unwrap().clone();
            script.during(start..end, 0, request, reply);
        }

        let violation = create(&script.options).unwrap().check(&script.history, 0).violation;
        if violation.as_ref().is_some_and(|violation| violation.rule == "never-succeeded") {
            continue;
        }
        assert_eq!(violation.is_none(), is_linearizable(&script.history), "{:#?}", script.history);

        let Some(violation) = violation else { continue };
        let cited: Vec<Operation> =
            violation.evidence.iter().map(|(index, _)| script.history[*index].clone()).collect();
        assert!(!is_linearizable(&cited), "{violation:#?}\n{:#?}", script.history);
        invalid += 1;
    }
    assert!((400..1600).contains(&invalid), "{invalid}");
}
