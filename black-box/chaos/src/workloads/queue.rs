//! The queue workload: producers put tasks, and workers take and complete them. Some workers abandon their task, as if
//! they had crashed.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use history_checker::queue::{
    Delivery, QueueInput, QueueOutput, Rule, TakenTask, Task, check_deliveries,
};
use kernel::Rng;
use serde_json::{Value, json};

use super::{
    Circumstances, FollowUp, TASK_PREFIX, Workload, convert_history, is_of_other_trial,
    require_read_back, violation,
};
use crate::{
    BrokenRule, Operation, Outcome,
    trial::{Step, Stop},
};

pub(super) struct Queue {
    node_count: usize,
    lease: Duration,
    tag: String,
    task_count: u64,
    delivery_count: u64,
    accepted: BTreeSet<String>,
    /// The tasks that were completed, or may have been.
    completed: BTreeSet<String>,
    is_draining: bool,
}

impl Queue {
    pub(super) fn new(node_count: usize, lease: Duration, tag: String) -> Self {
        Self {
            node_count,
            lease,
            tag,
            task_count: 0,
            delivery_count: 0,
            accepted: BTreeSet::new(),
            completed: BTreeSet::new(),
            is_draining: false,
        }
    }

    /// Finds two deliveries of a task within one lease. Leases need not survive a fault, so only deliveries before
    /// `until`, the time of the first fault, count.
    fn find_two_holders(&self, operations: &[Operation], until: Duration) -> Option<Vec<usize>> {
        let mut latest = BTreeMap::new();
        operations.iter().enumerate().find_map(|(index, second)| {
            let first = latest.insert(taken(second)?, index)?;
            let ended = second.ended.max(operations[first].ended)?;
            // Only the first half of the lease counts, because the server may round the expiry time.
            let is_early = ended < until && ended < operations[first].began + self.lease / 2;
            is_early.then(|| vec![first, index])
        })
    }
}

fn taken(operation: &Operation) -> Option<&str> {
    operation.result()?["task"].as_str()
}

/// Ends the trial if the response for an empty queue is mistaken for a task, or if `complete` never succeeds.
fn check_configuration(operations: &[Operation]) -> Step {
    if let Some(take) = operations
        .iter()
        .find(|operation| taken(operation).is_some_and(|task| !task.starts_with(TASK_PREFIX)))
    {
        return Err(Stop::Misconfigured(format!(
            "A `take` got this response:\n  {}\nIf it means that there is no task, add its status or a part of its \
             text to `missing` in [client].",
            take.response
        )));
    }
    let completions = || {
        operations
            .iter()
            .filter(|operation| operation.kind() == "complete" && operation.is_answered)
    };
    if completions().any(|completion| completion.result().is_some()) {
        return Ok(());
    }
    // Report nothing before the tenth failure, because fewer failures may be bad luck.
    let Some(last) = completions().nth(9) else {
        return Ok(());
    };
    Err(Stop::Undecided(format!(
        "No `complete` has succeeded. Check that request in [client]. Example response:\n  {}",
        last.response
    )))
}

impl Workload for Queue {
    fn requests(&mut self, _: usize, rng: &mut Rng) -> Vec<Value> {
        if rng.ratio(2, 5) {
            return vec![self.probe(None)];
        }

        // Sometimes two workers race for the same task.
        vec![json!({ "type": "take" }); if rng.ratio(1, 8) { 2 } else { 1 }]
    }

    fn probe(&mut self, _: Option<&str>) -> Value {
        self.task_count += 1;
        json!({ "type": "put", "task": format!("{TASK_PREFIX}{}{}", self.tag, self.task_count) })
    }

    fn may_lose(&self, request: &Value) -> bool {
        request["type"] == "take"
    }

    fn observe(&mut self, _: usize, operation: &Operation, rng: &mut Rng) -> Option<FollowUp> {
        let task = operation.text("task").to_owned();
        match (operation.kind(), &operation.outcome) {
            ("put", Outcome::Done(_)) => drop(self.accepted.insert(task)),
            ("complete", Outcome::Done(_) | Outcome::Unknown) => drop(self.completed.insert(task)),
            _ => {}
        }
        let task = taken(operation)?;
        self.delivery_count += 1;

        // One worker in ten abandons its task, which the queue must then deliver again.
        let completes = self.is_draining || rng.ratio(9, 10);
        if !completes {
            return None;
        }
        let request =
            json!({ "type": "complete", "task": task, "taken": operation.result()?["taken"] });
        Some(FollowUp { request, is_elsewhere: false })
    }

    fn begin_review(&mut self, _: usize, is_last: bool) {
        self.is_draining = is_last;
    }

    fn review(&mut self) -> Vec<(usize, Value)> {
        let open =
            if self.is_draining { self.accepted.difference(&self.completed).count() } else { 0 };
        let takes = |node| vec![(node, json!({ "type": "take" })); open.min(4)];
        (0..self.node_count).flat_map(takes).collect()
    }

    fn progress(&self) -> u64 {
        self.delivery_count
    }

    fn check(
        &self,
        operations: &[Operation],
        Circumstances { is_overdue, first_fault, .. }: Circumstances,
    ) -> Step {
        let has_read_back =
            operations.iter().filter_map(taken).any(|task| self.accepted.contains(task));
        require_read_back(has_read_back, operations, "take", "task")?;
        check_configuration(operations)?;

        if let Some(evidence) = self.find_two_holders(operations, first_fault) {
            return violation(
                BrokenRule::TwoHolders,
                "A task was delivered again while a worker still held its lease.",
                evidence,
            );
        }

        let (history, origins) = convert_history(operations, |operation| {
            let task = taken(operation).unwrap_or_else(|| operation.text("task"));
            if is_of_other_trial(task, TASK_PREFIX, &self.tag) {
                return Vec::new();
            }
            convert(operation).into_iter().collect()
        });
        let Some(found) = check_deliveries(&history, is_overdue) else { return Ok(()) };
        let (rule, summary) = match found.rule {
            Rule::NeverPut => (
                BrokenRule::NeverPut,
                "A task was delivered although no client had put it in the queue, or its put was refused.",
            ),
            Rule::DeliveredAfterEnd => {
                (BrokenRule::DeliveredAfterEnd, "A task was delivered after it was completed.")
            }
            Rule::Lost => (BrokenRule::LostTask, "A task was accepted but never delivered."),
            _ => (
                BrokenRule::LostTask,
                "A task was not completed, and was not redelivered after its lease expired.",
            ),
        };

        let is_of_task = |operation: &Operation| {
            operation.kind() == "put" && operation.text("task").as_bytes() == found.task
        };
        let last_take = operations
            .iter()
            .rposition(|operation| operation.kind() == "take" && operation.result().is_some());
        let mut evidence: Vec<usize> = found.operations.iter().map(|at| origins[*at]).collect();
        evidence.extend(operations.iter().position(is_of_task));
        if rule == BrokenRule::LostTask {
            evidence.extend(last_take);
        }
        violation(rule, summary, evidence)
    }
}

/// Converts an operation for the queue checker. Tokens and times are 0, because this check does not compare them.
fn convert(operation: &Operation) -> Option<(QueueInput, Option<QueueOutput>)> {
    let delivery = |task: &str| Delivery { task: task.into(), token: 0 };
    let (input, output) = match operation.kind() {
        "put" => (
            QueueInput::Put(Task { name: operation.text("task").into(), ..Task::default() }),
            QueueOutput::Accepted { number: 0, is_duplicate: false },
        ),
        "take" => {
            let delivery = delivery(taken(operation)?);
            let tasks =
                vec![TakenTask { delivery, number: 0, priority: 0, failures: 0, lease_end_ns: 0 }];
            (
                QueueInput::Take { queues: Vec::new(), count: 1, holder: None },
                QueueOutput::Taken { cluster_time_ns: 0, tasks },
            )
        }
        "complete" => (
            QueueInput::Complete(delivery(operation.text("task"))),
            QueueOutput::Completed { cluster_time_ns: 0 },
        ),
        _ => return None,
    };
    Some((input, operation.result().map(|_| output)))
}
