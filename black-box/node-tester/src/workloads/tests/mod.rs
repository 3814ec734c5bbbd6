//! A builder for example histories, and tests of the rules that all workloads share.

mod kafka;
mod lin_kv;
mod sets_and_counters;

use std::ops::Range;

use kernel::Rng;
use serde_json::{Value, json};

use super::{WorkloadKind, create};
use crate::{
    MILLISECOND_NS,
    history::{Moment, Operation, Outcome},
    message::code,
    options::{Nemesis, Options},
    verdict::{Verdict, Violation},
};

/// As the `reply` of a [`Script`] operation: the request times out.
pub(super) const NO_REPLY: Value = Value::Null;
/// The error code with which a node aborts a transaction. The failure is definite.
pub(super) const TXN_CONFLICT: i64 = 30;

/// As the `reply` of a [`Script`] operation: a success without further fields.
fn ok_reply() -> Value {
    json!({})
}

/// As the `reply` of a [`Script`] operation: an error with this code.
pub(super) fn error_reply(code: i64) -> Value {
    json!(code)
}

/// A history under construction. Its times are milliseconds.
pub(super) struct Script {
    pub(super) options: Options,
    pub(super) history: Vec<Operation>,
    is_final: bool,
}

impl Script {
    pub(super) fn new(workload: WorkloadKind) -> Self {
        Self { options: Options::new(workload, 3), history: Vec::new(), is_final: false }
    }

    /// Adds an operation. `reply` is the body of a successful reply, an [`error_reply`], or [`NO_REPLY`].
    pub(super) fn during(
        &mut self,
        span_ms: Range<u64>,
        node: usize,
        request: Value,
        reply: Value,
    ) -> &mut Self {
        let outcome = match reply {
            Value::Null => Outcome::Timeout,
            Value::Number(code) => {
                Outcome::Error { code: code.as_i64().unwrap(), text: String::new() }
            }
            mut body => {
                let kind = format!("{}_ok", request["type"].as_str().unwrap());
                body.as_object_mut().unwrap().entry("type").or_insert_with(|| kind.into());
                Outcome::Reply(body)
            }
        };

        // Moments are ordered by time, then starts before ends, and then by operation.
        let number = self.history.len() as u64;
        let moment = |ms: u64, rank: u64| Moment {
            order: (ms << 21) + (rank << 20) + number,
            ns: ms * MILLISECOND_NS,
        };
        let start = moment(span_ms.start, 0);
        let end = moment(span_ms.end, 1);
        let is_final = self.is_final;
        let client = node;
        self.history.push(Operation {
            client,
            node,
            request,
            outcome,
            start,
            end,
            is_final,
            is_interrupted: false,
        });
        self
    }

    /// Adds an operation that takes a millisecond, and begins nine milliseconds after the last one has ended.
    pub(super) fn then(&mut self, node: usize, request: Value, reply: Value) -> &mut Self {
        let start = self.history.last().map_or(0, |last| last.end.ns / MILLISECOND_NS + 9);
        self.during(start..start + 1, node, request, reply)
    }

    /// Marks all further operations as part of the final phase.
    pub(super) const fn begin_final_phase(&mut self) -> &mut Self {
        self.is_final = true;
        self
    }

    pub(super) fn verdict(&self) -> Verdict {
        create(&self.options).unwrap().check(&self.history, 0)
    }

    #[track_caller]
    pub(super) fn assert_valid(&self) {
        let verdict = self.verdict();
        assert_eq!((verdict.violation, verdict.undecided), (None, None));
    }

    /// Asserts which rule is broken, and which operations show it.
    #[track_caller]
    pub(super) fn assert_breaks(&self, rule: &str, evidence: &[usize]) -> Violation {
        let violation = self.verdict().violation.expect("the history is invalid");
        let cited: Vec<usize> = violation.evidence.iter().map(|(index, _)| *index).collect();
        assert_eq!((violation.rule, cited.as_slice()), (rule, evidence), "{violation:#?}");
        violation
    }

    pub(super) fn figure(&self, key: &str) -> f64 {
        self.verdict().figures.iter().find(|figure| figure.key == key).unwrap().value
    }
}

/// Brute-force search over sequences of distinct numbers below `count`. `may_follow` decides whether a number may
/// extend a sequence. Returns true if `accepts` accepts any sequence.
pub(super) fn any_order(
    count: usize,
    may_follow: &dyn Fn(&[usize], usize) -> bool,
    accepts: &dyn Fn(&[usize]) -> bool,
) -> bool {
    let mut open = vec![Vec::new()];
    while let Some(order) = open.pop() {
        if accepts(&order) {
            return true;
        }
        let next = (0..count).filter(|next| !order.contains(next) && may_follow(&order, *next));
        open.extend(next.map(|next| [order.as_slice(), &[next]].concat()));
    }
    false
}

fn generate() -> Value {
    json!({ "type": "generate" })
}

#[test]
fn an_empty_history_is_valid_for_every_workload() {
    for workload in WorkloadKind::OF_MAELSTROM {
        let mut script = Script::new(*workload);
        script.options.availability = Some(1.0);
        assert_eq!(script.verdict(), Verdict::default());
    }
}

#[test]
fn a_generated_request_does_not_depend_on_the_requests_generated_before_it() {
    for workload in [
        WorkloadKind::Broadcast,
        WorkloadKind::PnCounter,
        WorkloadKind::LinKv,
        WorkloadKind::TxnListAppend,
    ] {
        let mut options = Options::new(workload, 3);
        options.max_writes_per_key = Some(1000);
        let mut whole = create(&options).unwrap();
        for number in 0..200 {
            let alone = create(&options).unwrap().request(number, 1, &mut Rng::new(number));
            assert_eq!(whole.request(number, 0, &mut Rng::new(number)), alone);
        }
    }
}

#[test]
fn a_key_count_of_zero_is_rejected() {
    let options = Options { key_count: Some(0), ..Options::new(WorkloadKind::Kafka, 1) };
    assert_eq!(create(&options).err().unwrap(), "--key-count must be at least 1.");
}

#[test]
fn an_echo_may_time_out_only_if_the_faults_can_stop_a_node() {
    let echo = json!({ "type": "echo", "echo": "a" });
    let mut script = Script::new(WorkloadKind::Echo);
    script
        .then(0, echo.clone(), json!({ "echo": "a" }))
        .then(0, echo, NO_REPLY)
        .assert_breaks("wrong-echo", &[1]);
    script.options.nemeses.insert(Nemesis::PowerCut);
    script.assert_valid();
}

#[test]
fn ids_are_compared_by_structure() {
    let mut script = Script::new(WorkloadKind::UniqueIds);
    for id in [
        json!(1),
        json!("1"),
        json!([1]),
        json!({ "a": 1, "b": 2 }),
        json!(u64::MAX),
        json!(u64::MAX - 1),
    ] {
        script.then(0, generate(), json!({ "id": id }));
    }
    script.assert_valid();
    script
        .then(1, generate(), json!({ "id": { "b": 2, "a": 1 } }))
        .assert_breaks("duplicate-id", &[3, 6]);
}

#[test]
fn ids_that_are_equal_only_after_rounding_are_not_duplicates() {
    let mut script = Script::new(WorkloadKind::UniqueIds);
    for id in ["100000000000000000000001", "100000000000000000000002"] {
        script.then(0, generate(), json!({ "id": serde_json::from_str::<Value>(id).unwrap() }));
    }
    assert_eq!(script.verdict().violation, None);
}

#[test]
fn a_malformed_reply_is_a_violation_if_no_request_succeeds_and_otherwise_only_a_note() {
    let mut script = Script::new(WorkloadKind::UniqueIds);
    let violation = script
        .then(0, generate(), json!({ "id": 1, "node": 0 }))
        .assert_breaks("never-succeeded", &[0]);
    assert!(
        violation.summary.contains("it has the field \"node\", which `generate_ok` must not have")
    );
    script.then(0, generate(), json!({ "id": 1 })).assert_valid();
    assert!(script.verdict().notes[0].starts_with("1 `generate` request got a malformed reply"));
}

#[test]
fn under_faults_a_request_type_is_reported_as_never_succeeding_only_after_ten_failures() {
    let write = json!({ "type": "write", "key": 0, "value": 1 });
    let mut script = Script::new(WorkloadKind::LinKv);
    script.options.nemeses.insert(Nemesis::Partition);
    script
        .then(
            0,
            json!({ "type": "cas", "key": 0, "from": 1, "to": 2 }),
            error_reply(code::KEY_DOES_NOT_EXIST),
        )
        .assert_valid();
    script
        .then(0, write.clone(), error_reply(code::TEMPORARILY_UNAVAILABLE))
        .then(0, write.clone(), NO_REPLY)
        .assert_valid();
    for _ in 2..9 {
        let verdict =
            script.then(0, write.clone(), error_reply(code::TEMPORARILY_UNAVAILABLE)).verdict();
        assert!(verdict.violation.is_none() && verdict.undecided.is_some());
    }
    script
        .then(0, write, error_reply(code::TEMPORARILY_UNAVAILABLE))
        .assert_breaks("never-succeeded", &[10]);
}

#[test]
fn requests_that_a_crash_has_left_without_a_reply_do_not_count_as_failures() {
    let mut script = Script::new(WorkloadKind::UniqueIds);
    script.options.nemeses.insert(Nemesis::PowerCut);
    for _ in 0..10 {
        script.then(0, generate(), NO_REPLY);
    }
    script.assert_breaks("never-succeeded", &[9]);
    script.history.iter_mut().for_each(|operation| operation.is_interrupted = true);
    script.assert_valid();
}

#[test]
fn a_program_that_ignores_or_does_not_support_a_request_fails_at_once() {
    for reply in [NO_REPLY, error_reply(code::NOT_SUPPORTED)] {
        Script::new(WorkloadKind::UniqueIds)
            .then(0, generate(), reply)
            .assert_breaks("never-succeeded", &[0]);
    }
}

#[test]
fn availability_is_the_share_of_successes() {
    let mut script = Script::new(WorkloadKind::UniqueIds);
    for id in 0..9 {
        script.then(0, generate(), json!({ "id": id }));
    }
    script.then(0, generate(), error_reply(code::TEMPORARILY_UNAVAILABLE)).options.availability =
        Some(0.9);
    script.assert_valid();
    script.options.availability = Some(0.95);
    let violation = script.assert_breaks("availability", &[9]);
    assert!(violation.guarantee.starts_with("At least 95% of the requests"));
}

#[test]
fn failed_requests_count_for_messages_per_operation_but_not_for_latency() {
    let mut script = Script::new(WorkloadKind::UniqueIds);
    for ms in [5, 1, 9] {
        script.during(0..ms, 0, generate(), json!({ "id": ms }));
    }
    script.during(0..5000, 0, generate(), NO_REPLY);
    let figures = create(&script.options).unwrap().check(&script.history, 10).figures;
    assert_eq!(figures.iter().map(|figure| figure.value).collect::<Vec<_>>(), [2.5, 5.0, 9.0, 9.0]);
    assert!(figures.iter().all(|figure| figure.targets.is_empty()));
}
