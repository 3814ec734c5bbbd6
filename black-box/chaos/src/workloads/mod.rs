//! [`Workload`]: which requests are sent, and which checker judges them.

mod convergence;
mod payments;
mod queue;
mod registers;
mod room;

use std::time::Duration;

use history_checker::{
    History, Limits, OperationHistory, OperationInput, Process, operation::Event,
};
use kernel::Rng;
use serde_json::Value;

use crate::{
    BrokenRule, Config, Operation, Outcome, Violation,
    recorder::{OperationEvent, events},
    trial::{Step, Stop},
};

/// The prefix of every task name.
pub(crate) const TASK_PREFIX: &str = "task-";
const TAG_LETTERS: usize = 5;
const UNREAD_DATA: &str = "Some of the written data could not be read back";
/// The limits on the checker's search for a valid order of operations.
pub const CHECKER_LIMITS: Limits = Limits { steps_max: 2_000_000, memory_bytes_max: 32 << 20 };

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum WorkloadKind {
    Registers,
    Queue,
    Room,
    Payments,
}

impl WorkloadKind {
    pub(crate) const ALL: [(&str, Self); 4] = [
        ("registers", Self::Registers),
        ("queue", Self::Queue),
        ("room", Self::Room),
        ("payments", Self::Payments),
    ];
}

/// A request that is sent as soon as another one has ended.
pub(crate) struct FollowUp {
    pub(crate) request: Value,
    /// True if the request goes to a different node than the request that triggered it.
    pub(crate) is_elsewhere: bool,
}

/// What a check must know besides the operations.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Circumstances {
    /// True if the review timed out although the cluster kept responding. Data that is still missing then counts as
    /// lost.
    pub(crate) is_overdue: bool,
    /// If the review is overdue, when its wait began.
    pub(crate) waited_from: Duration,
    pub(crate) first_fault: Duration,
}

pub(crate) trait Workload {
    /// A request that must succeed before all others.
    fn first_request(&self) -> Option<Value> {
        None
    }

    /// The next requests for a node, which are sent at the same moment.
    fn requests(&mut self, node: usize, rng: &mut Rng) -> Vec<Value>;

    /// Returns a write for filling the server's files, or `None` if the checker cannot handle many thousands of writes.
    fn bulk_write(&mut self) -> Option<Value> {
        None
    }

    /// Returns a write that tests whether a node accepts writes. A workload with keys writes to `key`.
    fn probe(&mut self, key: Option<&str>) -> Value;

    /// Returns a read of the key that `write` changed, if the workload has keys.
    fn read_back(&self, _write: &Operation) -> Option<Value> {
        None
    }

    /// A read of a key that nobody writes.
    fn unwritten_read(&self) -> Option<Value> {
        None
    }

    /// Returns a read of recently written data, if the workload checks reads for staleness.
    fn recent_read(&self, _rng: &mut Rng) -> Option<Value> {
        None
    }

    /// True if the fault `lose-response` may drop the response to this request.
    fn may_lose(&self, _request: &Value) -> bool {
        false
    }

    /// Records the outcome of an operation, and optionally returns a request to send next.
    fn observe(&mut self, index: usize, operation: &Operation, rng: &mut Rng) -> Option<FollowUp>;

    /// Begins a review, which reads back what was written. `first` is the index of the review's first operation. No
    /// request is in flight when the last review begins.
    fn begin_review(&mut self, first: usize, is_last: bool);

    /// Returns the review's next requests with their target nodes, or an empty list when the review is complete.
    fn review(&mut self) -> Vec<(usize, Value)>;

    /// Returns a number that changes whenever the review makes progress.
    fn progress(&self) -> u64;

    /// Says what an unfinished review still lacks.
    fn describe_unfinished_review(&self) -> &'static str {
        UNREAD_DATA
    }

    fn check(&self, operations: &[Operation], circumstances: Circumstances) -> Step;

    /// Converts the operations to the history format of `archipel check`.
    fn history(&self, _operations: &[Operation]) -> Option<History> {
        None
    }
}

/// Draws the random letters that appear in all keys, tasks, messages and payments of a trial. The tag must not depend
/// on the seed, because a server may keep data outside its folder, where a later trial would find it.
pub(crate) fn draw_tag(rng: &mut Rng) -> String {
    (0..TAG_LETTERS).map(|_| char::from(b'a' + rng.below(26) as u8)).collect()
}

/// True if `name` consists of `prefix`, the tag of another trial, and a number.
fn is_of_other_trial(name: &str, prefix: &str, tag: &str) -> bool {
    let parts = name.strip_prefix(prefix).and_then(|rest| rest.split_at_checked(TAG_LETTERS));
    parts.is_some_and(|(letters, number)| {
        letters != tag
            && letters.bytes().all(|letter| letter.is_ascii_lowercase())
            && number.parse::<u64>().is_ok()
    })
}

pub(crate) fn create(config: &Config, tag: String) -> Box<dyn Workload> {
    let node_count = config.node_count();
    match config.workload {
        WorkloadKind::Registers => Box::new(registers::Registers::new(config, tag)),
        WorkloadKind::Queue => Box::new(queue::Queue::new(node_count, config.lease, tag)),
        WorkloadKind::Room => Box::new(room::Room::new(node_count, tag)),
        WorkloadKind::Payments => Box::new(payments::Payments::new(node_count, &tag)),
    }
}

fn violation(rule: BrokenRule, summary: impl Into<String>, mut evidence: Vec<usize>) -> Step {
    evidence.sort_unstable();
    evidence.dedup();
    Err(Stop::Violated(Violation { rule, summary: summary.into(), evidence, crash: None }))
}

/// Ends the trial as undecided if no written data was ever read back. The cause is far more often a wrong configuration
/// than a bug in the server, so this is not a violation.
fn require_read_back(
    has_read_back: bool,
    operations: &[Operation],
    kind: &str,
    field: &str,
) -> Step {
    if has_read_back {
        return Ok(());
    }

    // The longest response with a 2xx status is the most likely to contain the data that was overlooked.
    let reads = operations
        .iter()
        .filter(|operation| operation.kind() == kind && operation.result().is_some());
    let example = reads.max_by_key(|read| (read.response.starts_with('2'), read.response.len()));
    let Some(example) = example else { return Ok(()) };
    Err(Stop::Undecided(format!(
        "No `{kind}` has returned anything that was written. Check the requests in [client], and `fields.{field}` if \
         the response is JSON. Example response:\n  {} ({})",
        example.describe(),
        example.response
    )))
}

/// Builds a history for a checker. `convert` maps each recorded operation to any number of checker operations, with
/// outputs if the operation succeeded. Also returns the index of the recorded operation behind each checker operation.
fn convert_history<Input: OperationInput>(
    operations: &[Operation],
    convert: impl Fn(&Operation) -> Vec<(Input, Option<Input::Output>)>,
) -> (OperationHistory<Input>, Vec<usize>) {
    let mut history = OperationHistory::default();
    let mut origins = Vec::new();
    let mut open = std::collections::BTreeMap::new();
    for OperationEvent { index, is_end, .. } in events(operations, 0..operations.len()) {
        let operation = &operations[index];
        let mut push =
            |process, event| history.push(process, event).expect("each process has one operation");
        if is_end {
            for (process, output) in open.remove(&index).unwrap_or_else(Vec::new) {
                let failure =
                    if operation.outcome == Outcome::NotDone { Event::Fail } else { Event::Info };
                push(process, Option::map_or(output, failure, Event::Ok));
            }
            continue;
        }
        for (input, output) in convert(operation) {
            // Each checker operation gets its own process, so that operations may overlap freely.
            let process = Process(origins.len() as u64);
            push(process, Event::Invoke(input));
            origins.push(index);
            open.entry(index).or_insert_with(Vec::new).push((process, output));
        }
    }
    (history, origins)
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use serde_json::json;

    use super::{
        Circumstances, Config, Duration, Operation, Outcome, Rng, Stop, Value, Workload, create,
    };

    fn create_with(nodes: usize, keys: &str) -> Box<dyn Workload> {
        let text = format!(
            "command = 'a {{port}}'\nnodes = {nodes}\n{keys}\n[client]\nprotocol = 'adapter'\ncommand = 'b'"
        );
        create(&Config::parse(&text, Path::new(".")).unwrap(), String::new())
    }

    fn completed(index: usize, node: usize, request: Value, result: Value) -> Operation {
        let began = Duration::from_secs(index as u64);
        Operation {
            client: 1,
            node,
            asked: node,
            is_answered: true,
            is_unconfirmed: false,
            request,
            outcome: Outcome::Done(result),
            response: String::new(),
            doubt: None,
            began,
            ended: Some(began),
            start_position: 2 * index,
            end_position: Some(2 * index + 1),
        }
    }

    /// Checks an eventually consistent history: a write of "a", and reads that return `values`. The reads alternate
    /// between two nodes.
    fn check_eventual(values: &[Option<&str>], is_last_review: bool) -> Result<(), Stop> {
        check_eventual_after(&[("a", Outcome::Done(json!({})))], values, is_last_review)
    }

    /// Like [`check_eventual`], after these writes. The wait begins once each node has been read.
    fn check_eventual_after(
        writes: &[(&str, Outcome)],
        values: &[Option<&str>],
        is_last_review: bool,
    ) -> Result<(), Stop> {
        let mut operations = Vec::new();
        for (index, (value, outcome)) in writes.iter().cloned().enumerate() {
            let write = json!({ "type": "write", "key": "1", "value": value });
            let client = 2 + index as u64;
            operations.push(Operation { client, outcome, ..completed(index, 0, write, json!({})) });
        }
        for (index, value) in values.iter().enumerate() {
            let read = json!({ "type": "read", "key": "1" });
            let read = completed(operations.len(), index % 2, read, json!({ "value": value }));
            operations.push(Operation { client: read.node as u64, ..read });
        }

        let mut workload = create_with(2, "model = 'eventual'");
        workload.begin_review(writes.len(), is_last_review);
        for (index, operation) in operations.iter().enumerate() {
            workload.observe(index, operation, &mut Rng::new(1));
        }
        let circumstances = Circumstances {
            is_overdue: is_last_review,
            waited_from: operations[writes.len() + 1].began,
            first_fault: Duration::MAX,
        };
        workload.check(&operations, circumstances)
    }

    #[test]
    fn replicas_that_differ_for_the_whole_wait_have_diverged_even_if_a_write_has_an_unknown_outcome()
     {
        let writes = [("a", Outcome::Done(json!({}))), ("b", Outcome::Unknown)];
        let check = |values: [Option<&str>; 4]| check_eventual_after(&writes, &values, true);
        for (other, evidence) in [(Some("b"), &[0, 1, 2, 3, 4, 5][..]), (None, &[0, 2, 3, 4, 5])] {
            let checked = check([Some("a"), other, Some("a"), other]);
            let Err(Stop::Violated(violation)) = checked else { panic!("{checked:?}") };
            assert_eq!(violation.evidence, evidence);
        }

        let late = check([Some("a"), None, Some("a"), Some("b")]);
        let Err(Stop::Undecided(reason)) = late else { panic!("{late:?}") };
        assert!(reason.contains("unknown outcome"), "{reason}");
        check([Some("a"), None, Some("b"), Some("b")]).unwrap();
    }

    #[test]
    fn the_evidence_for_diverged_replicas_includes_the_write_of_each_value_that_was_read() {
        let writes = ["a", "b"].map(|value| (value, Outcome::Done(json!({}))));
        let checked = check_eventual_after(&writes, &[Some("b"), None], true);
        let Err(Stop::Violated(violation)) = checked else { panic!("{checked:?}") };
        assert_eq!(violation.evidence, [0, 1, 2, 3]);
    }

    #[test]
    fn under_eventual_consistency_writes_may_stay_invisible_until_the_last_review() {
        check_eventual(&[None, None], false).unwrap();
        assert!(matches!(check_eventual(&[None, None], true), Err(Stop::Undecided(_))));
    }

    #[test]
    fn diverged_replicas_are_distinguished_from_a_write_that_is_missing_everywhere() {
        let violation = |values: &[Option<&str>]| match check_eventual(values, true) {
            Err(Stop::Violated(violation)) => violation,
            other => panic!("{other:?}"),
        };
        let diverged = violation(&[Some("a"), None]);
        assert!(diverged.summary.contains("replicas still differ"), "{diverged:?}");
        assert!(diverged.evidence.ends_with(&[1, 2]), "{diverged:?}");

        let lost = violation(&[Some("a"), None, None]);
        assert!(lost.summary.contains("missing on every node"), "{lost:?}");
        assert!(!lost.summary.contains("`recovery`"), "{lost:?}");
    }

    /// Checks a sequence of successful requests. Returns the broken rule, if any, before and after the review times
    /// out.
    fn broken_rules(workload: &str, steps: &[(Value, Value)]) -> [Option<&'static str>; 2] {
        let mut rng = Rng::new(1);
        let mut workload = create_with(1, workload);
        (0..20).for_each(|_| drop(workload.requests(0, &mut rng)));
        let mut operations = Vec::new();
        for (index, (request, result)) in steps.iter().cloned().enumerate() {
            operations.push(completed(index, 0, request, result));
            if index == 2 {
                workload.begin_review(index, true);
            }
            workload.observe(index, &operations[index], &mut rng);
        }
        [false, true].map(|is_overdue| {
            match workload.check(
                &operations,
                Circumstances {
                    is_overdue,
                    waited_from: Duration::ZERO,
                    first_fault: Duration::MAX,
                },
            ) {
                Ok(()) => None,
                Err(Stop::Violated(violation)) => Some(violation.rule.name()),
                Err(stop) => panic!("{stop:?}"),
            }
        })
    }

    #[test]
    fn a_write_is_lost_only_if_none_of_the_final_reads_returns_it() {
        let write = |value| (json!({ "type": "write", "key": "k", "value": value }), json!({}));
        let read = |value| (json!({ "type": "read", "key": "k" }), json!({ "value": value }));
        let rules =
            |first, second| broken_rules("", &[write("a"), write("b"), read(first), read(second)]);
        assert_eq!(rules("a", "a"), [Some("lost-write"); 2]);
        assert_eq!(rules("a", "b"), [Some("stale-read"); 2]);
        assert_eq!(rules("b", "a"), [Some("stale-read"); 2]);
    }

    #[test]
    fn the_queue_check_reports_duplicate_deliveries_at_once_and_lost_tasks_after_a_timeout() {
        let put = |task| (json!({ "type": "put", "task": task }), json!({}));
        let take = (json!({ "type": "take" }), json!({ "task": "task-a" }));
        let complete = (json!({ "type": "complete", "task": "task-a" }), json!({}));
        let rules = |lease, steps: &[_]| {
            broken_rules(&format!("workload = 'queue'\nlease = '{lease}'"), steps)
        };
        let of_other_trial = (json!({ "type": "take" }), json!({ "task": "task-abcde7" }));
        assert_eq!(
            rules("5s", &[put("task-a"), of_other_trial, take.clone(), complete.clone()]),
            [None; 2]
        );
        let done = [put("task-a"), take.clone(), take.clone(), complete];
        assert_eq!(rules("1s", &done), [None; 2]);
        assert_eq!(rules("5s", &done), [Some("two-holders"); 2]);
        assert_eq!(rules("1s", &done[..2]), [None, Some("lost-task")]);
        assert_eq!(rules("1s", &[&done[..], &[put("task-b")]].concat()), [None, Some("lost-task")]);
        assert_eq!(rules("1s", &[&done[..], &[take]].concat()), [Some("delivered-after-end"); 2]);
    }

    #[test]
    fn a_reader_may_lag_but_must_get_each_message_once_and_in_order() {
        let post =
            |text, number| (json!({ "type": "post", "text": text }), json!({ "number": number }));
        let read = |after, messages: &[(u64, &str)]| {
            let messages: Value = messages
                .iter()
                .map(|(number, text)| json!({ "number": number, "text": text }))
                .collect();
            (
                json!({ "type": "read", "after": after, "reader": 1 }),
                json!({ "messages": messages }),
            )
        };
        let rules = |last| {
            broken_rules(
                "workload = 'room'",
                &[post("a", 1), post("b", 2), read(0, &[(1, "a")]), last],
            )
        };
        assert_eq!(rules(read(1, &[(2, "b")])), [None; 2]);
        assert_eq!(rules(read(1, &[])), [None, Some("lost-message")]);
        assert_eq!(rules(read(1, &[(1, "a")])), [Some("gap"); 2]);
        assert_eq!(rules(read(0, &[(2, "b")])), [Some("gap"); 2]);
        assert_eq!(rules(post("c", 2)), [Some("duplicate-number"); 2]);
    }

    #[test]
    fn a_balance_may_lag_but_never_counts_a_payment_twice() {
        let read = |balance| (json!({ "type": "read" }), json!({ "balance": balance }));
        let pay = (json!({ "type": "pay", "payment": "p2", "amount": 3 }), json!({}));
        let rules = |last| {
            broken_rules("workload = 'payments'", &[read(1), pay.clone(), pay.clone(), read(last)])
        };
        assert_eq!(rules(-2), [None; 2]);
        assert_eq!(rules(1), [None, Some("lost-payment")]);
        assert_eq!(rules(-5), [Some("charged-twice"); 2]);
    }
}
