//! The registers workload: clients write, read and optionally compare-and-set keys. Every written value is unique.
//!
//! Most keys are used only briefly, so that a lost write is not overwritten before a read can detect the loss. One hot
//! key is used from one review to the next, so that its writes race.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use history_checker::{
    Consistency, ConsistencyReport, Event, EventKind, History, ModelResult, OpInput, OpOutput,
    Process, UndecidedReason,
};
use kernel::Rng;
use serde_json::{Value, json};

use super::{
    CHECKER_LIMITS, Circumstances, FollowUp, UNREAD_DATA, Workload,
    convergence::find_steady_replicas, require_read_back, violation,
};
use crate::{
    BrokenRule, Config, Operation, Outcome,
    recorder::{OperationEvent, events},
    trial::{Step, Stop},
};

/// The number of recently created keys on which the load concentrates.
const RECENT_KEYS: u64 = 3;
/// The number of the key that nobody writes.
const UNWRITTEN: usize = 0;
/// If the unwritten key still cannot be read after this many review rounds, the configuration is probably wrong.
const FAILED_ROUNDS_MAX: usize = 20;

#[derive(Default)]
struct Key {
    /// The latest value that a client has seen.
    value: Option<String>,
    is_acknowledged: bool,
    /// True if the key was written since the last review.
    is_changed: bool,
    /// True if a bulk write created the key. There are so many such keys that a review reads each from only one node.
    is_bulk: bool,
    /// The latest read at each node during the current review.
    reviewed: BTreeMap<usize, ReviewRead>,
}

impl Key {
    /// True if the latest reads of the review returned different values.
    fn has_diverged(&self) -> bool {
        self.reviewed.values().map(|read| &read.value).collect::<BTreeSet<_>>().len() > 1
    }

    /// Tells diverged replicas apart from a write that no replica returns. Returns `None` if neither is the case.
    fn explain_final_reads(&self) -> Option<&'static str> {
        if self.has_diverged() {
            Some("The replicas still differ. If they need longer to converge, raise `recovery`.")
        } else if self.is_acknowledged && self.reviewed.values().any(|read| read.value.is_none()) {
            Some("An acknowledged write is missing on every node that served a final read.")
        } else {
            None
        }
    }
}

struct ReviewRead {
    /// The index of the operation.
    index: usize,
    value: Option<String>,
}

/// A violation of linearizability on one key.
struct Finding {
    rule: BrokenRule,
    summary: &'static str,
    /// The indexes of the operations that show the violation.
    evidence: Vec<usize>,
}

pub(super) struct Registers {
    model: Consistency,
    has_cas: bool,
    node_count: usize,
    prefix: String,
    keys: Vec<Key>,
    hot: usize,
    /// The nodes that have served a read.
    readable: BTreeSet<usize>,
    last_value: u64,
    review_first: usize,
    review_rounds: usize,
    has_last_review_begun: bool,
    /// The keys that the review still has to read.
    unreviewed: BTreeSet<usize>,
}

impl Registers {
    pub(super) fn new(config: &Config, prefix: String) -> Self {
        Self {
            model: config.model,
            has_cas: config.client.requests.contains_key("cas"),
            node_count: config.node_count(),
            prefix,
            keys: vec![Key::default(), Key::default()],
            hot: 1,
            readable: BTreeSet::new(),
            last_value: 1000,
            review_first: usize::MAX,
            review_rounds: 0,
            has_last_review_begun: false,
            unreviewed: BTreeSet::new(),
        }
    }

    fn read(&self, key: usize) -> Value {
        json!({ "type": "read", "key": format!("{}{key}", self.prefix) })
    }

    fn write(&mut self, key: usize, may_compare: bool) -> Value {
        self.last_value += 1;
        self.keys[key].is_changed = true;
        let name = format!("{}{key}", self.prefix);
        let value = self.last_value.to_string();
        if self.has_cas
            && may_compare
            && let Some(from) = &self.keys[key].value
        {
            return json!({ "type": "cas", "key": name, "from": from, "to": value });
        }
        json!({ "type": "write", "key": name, "value": value })
    }

    fn number_of(&self, key: &str) -> Option<usize> {
        key.strip_prefix(&self.prefix)?.parse().ok()
    }

    fn add_key(&mut self) -> usize {
        self.keys.push(Key::default());
        self.keys.len() - 1
    }

    /// True if the review is done with this key. Under eventual consistency all nodes must agree; otherwise one
    /// successful read is enough.
    fn is_reviewed(&self, key: &Key) -> bool {
        let values: BTreeSet<_> = key.reviewed.values().map(|read| &read.value).collect();
        match self.model {
            Consistency::Eventual => {
                values.len() == 1
                    && key.reviewed.len() == self.readable.len()
                    && !(key.is_acknowledged && values.contains(&None))
            }
            _ => !values.is_empty(),
        }
    }

    /// Returns the indexes of the operations to check. Under eventual consistency only the final reads count, because
    /// earlier reads may be stale.
    fn judged(&self, operations: &[Operation], is_overdue: bool) -> Vec<usize> {
        let last_reads = self.keys.iter().filter(|key| is_overdue || self.is_reviewed(key));
        let last_reads: BTreeSet<usize> =
            last_reads.flat_map(|key| key.reviewed.values().map(|read| read.index)).collect();
        let is_judged = |index: &usize| {
            self.model != Consistency::Eventual
                || operations[*index].kind() != "read"
                || last_reads.contains(index)
        };
        (0..operations.len())
            .filter(|index| operations[*index].kind() != "setup")
            .filter(is_judged)
            .collect()
    }

    /// Ends the trial if the server's response for a missing key is not listed in the configuration.
    fn check_missing(&self, operations: &[Operation], written: &BTreeSet<&str>) -> Step {
        let name = self.read(UNWRITTEN)["key"].take();
        let reads =
            || operations.iter().filter(|read| read.request["key"] == name && read.ended.is_some());
        let is_odd = |read: &&Operation| found(read).is_some_and(|value| !written.contains(value));
        let is_failing = self.unreviewed == BTreeSet::from([UNWRITTEN])
            && self.review_rounds > FAILED_ROUNDS_MAX;
        let mut suspect = reads().find(is_odd);
        if suspect.is_none() && is_failing {
            // The reads of the unwritten key are the only ones that keep failing. Show one of their responses that
            // begins with a status code.
            let with_status = reads()
                .filter(|read| read.response.starts_with(|first: char| first.is_ascii_digit()));
            suspect = with_status.min_by_key(|read| read.outcome == Outcome::NotDone);
        }
        let Some(read) = suspect else {
            return Ok(());
        };
        Err(Stop::Misconfigured(format!(
            "A read of a key that nobody has written got this response:\n  {}\nIf it means that the key has no value, \
             add its status or a part of its text to `missing` in [client]. If it is a refusal, add it to `not-done`.",
            read.response
        )))
    }

    /// Checks the operations at `indexes`. If they violate the model, returns a subset that is enough to show the
    /// violation.
    fn find_evidence(
        &self,
        operations: &[Operation],
        indexes: &[usize],
    ) -> Step<Option<Vec<usize>>> {
        match ConsistencyReport::check(&to_history(operations, indexes), CHECKER_LIMITS)
            .result(self.model)
        {
            // `check_convergence` judges the keys with unknown writes, because it has all reads of the review.
            ModelResult::Holds | ModelResult::Unknown(UndecidedReason::UnknownChange { .. }) => {
                Ok(None)
            }
            ModelResult::Violated(evidence) => {
                Ok(Some(evidence.operations.iter().map(|at| indexes[*at]).collect()))
            }
            ModelResult::Unknown(reason) => {
                Err(Stop::Undecided(format!("The checker cannot decide: {reason}.")))
            }
        }
    }

    /// After an overdue review, judges the keys that have not converged although the checker found no violation.
    fn check_convergence(&self, operations: &[Operation], waited_from: Duration) -> Step {
        let mut reads: BTreeMap<usize, Vec<usize>> = BTreeMap::new();
        for (index, read) in operations.iter().enumerate().skip(self.review_first) {
            if read.kind() == "read"
                && let Some(number) = self.number_of(read.text("key"))
            {
                reads.entry(number).or_default().push(index);
            }
        }

        let mut undecided = Ok(());
        for (number, reads) in reads {
            let key = &self.keys[number];
            let Some(explanation) = key.explain_final_reads() else { continue };
            let steady = find_steady_replicas(operations, &reads, self.node_count, waited_from);
            let values: BTreeSet<_> = steady.iter().map(|replica| replica.value).collect();
            let is_missing_everywhere = !key.has_diverged() && steady.len() == key.reviewed.len();
            if values.len() > 1 || is_missing_everywhere {
                let mut evidence: Vec<usize> =
                    steady.iter().flat_map(|replica| replica.reads).collect();
                if is_missing_everywhere {
                    let name = operations[reads[0]].text("key");
                    evidence.extend(operations.iter().rposition(|write| {
                        write.is_acknowledged_write() && write.text("key") == name
                    }));
                }
                let summary = format!(
                    "These reads returned the same values during the whole wait, which violates the model eventual. \
                     {explanation}"
                );
                return violation(
                    BrokenRule::Model(self.model),
                    summary,
                    with_writes(operations, evidence),
                );
            }
            undecided = Err(Stop::Undecided(format!(
                "The replicas of {}{number} have not converged, but their responses changed during the wait. A write \
                 with an unknown outcome may have taken effect late, so this proves no violation. Raise `recovery`, \
                 or run the test again.",
                self.prefix
            )));
        }
        undecided
    }

    fn check_linearizability(&self, operations: &[Operation], judged: Vec<usize>) -> Step {
        // Linearizability is compositional, so each key can be checked separately.
        let mut keys: BTreeMap<&str, Vec<usize>> = BTreeMap::new();
        for index in judged {
            keys.entry(operations[index].text("key")).or_default().push(index);
        }
        let mut findings = Vec::new();
        let mut undecided = Ok(());
        for indexes in keys.values() {
            match self.find_evidence(operations, indexes) {
                Ok(None) => {}
                Ok(Some(evidence)) => {
                    findings.push(explain(operations, indexes, evidence, self.review_first));
                }
                Err(stop) => undecided = Err(stop),
            }
        }

        let others = match findings.len() {
            0 => return undecided,
            1 => String::new(),
            count => format!(" {count} of {} keys are not linearizable.", keys.len()),
        };

        // Report the clearest finding: a lost write if there is one, and then the shortest evidence.
        findings.sort_by_key(|Finding { rule, evidence, .. }| {
            (*rule != BrokenRule::LostWrite, evidence.len(), evidence.last().copied())
        });
        let Finding { rule, summary, evidence } = findings.remove(0);
        violation(rule, format!("{summary}{others}"), evidence)
    }
}

impl Workload for Registers {
    fn requests(&mut self, _: usize, rng: &mut Rng) -> Vec<Value> {
        let count = self.keys.len() as u64;
        let recent = (count - 1 - rng.below(RECENT_KEYS.min(count - 1))) as usize;
        match rng.below(20) {
            0..3 => {
                let key = self.add_key();
                vec![self.write(key, false)]
            }
            3..6 => vec![self.write(recent, rng.ratio(1, 3))],
            6..8 => vec![self.write(self.hot, rng.ratio(1, 2))],
            8 => vec![self.write(self.hot, true), self.write(self.hot, true)],
            9..13 => vec![self.read(self.hot)],
            13..18 => vec![self.read(recent)],
            _ => vec![self.read(rng.below(count) as usize)],
        }
    }

    /// Writes to a new key every time, so that no later write can hide a lost write.
    fn bulk_write(&mut self) -> Option<Value> {
        // Only linearizability is checked key by key. The other checks cannot handle so many writes.
        if self.model != Consistency::Linearizable {
            return None;
        }
        let key = self.add_key();
        self.keys[key].is_bulk = true;
        Some(self.write(key, false))
    }

    fn probe(&mut self, key: Option<&str>) -> Value {
        self.write(key.and_then(|key| self.number_of(key)).unwrap_or(self.hot), false)
    }

    fn read_back(&self, write: &Operation) -> Option<Value> {
        Some(self.read(self.number_of(write.text("key"))?))
    }

    fn unwritten_read(&self) -> Option<Value> {
        Some(self.read(UNWRITTEN))
    }

    fn recent_read(&self, rng: &mut Rng) -> Option<Value> {
        let written = self.keys.iter().enumerate().rev().filter(|(_, key)| key.is_acknowledged);
        let latest: Vec<usize> =
            written.map(|(number, _)| number).take(RECENT_KEYS as usize).collect();
        Some(self.read(rng.pick(&latest).copied().unwrap_or(self.hot)))
    }

    fn observe(&mut self, index: usize, operation: &Operation, rng: &mut Rng) -> Option<FollowUp> {
        let number = self.number_of(operation.text("key"))?;
        let key = &mut self.keys[number];
        operation.result()?;
        if operation.kind() == "read" {
            self.readable.insert(operation.node);
            let value = found(operation).map(str::to_owned);
            if index >= self.review_first && self.unreviewed.contains(&number) {
                key.reviewed.insert(operation.node, ReviewRead { index, value: value.clone() });
            }
            key.value = value.or_else(|| key.value.take());
        }

        if !operation.is_acknowledged_write() {
            return None;
        }
        key.value = operation.stored().map(str::to_owned);
        key.is_acknowledged = true;
        // Replication lag is only visible to a read that closely follows the write.
        if !rng.ratio(1, 3) {
            return None;
        }
        Some(FollowUp { request: self.read(number), is_elsewhere: rng.ratio(3, 4) })
    }

    fn begin_review(&mut self, first: usize, is_last: bool) {
        self.review_first = first;
        self.review_rounds = 0;
        self.has_last_review_begun = is_last;
        let is_due = |(_, key): &(usize, &Key)| {
            is_last || (key.is_changed && self.model != Consistency::Eventual)
        };
        self.unreviewed =
            self.keys.iter().enumerate().filter(is_due).map(|(number, _)| number).collect();
        self.keys.iter_mut().for_each(|key| key.reviewed.clear());
        self.hot = self.add_key();
    }

    /// Reads changed keys from every node, and other keys from one node. Retries go to every node.
    fn review(&mut self) -> Vec<(usize, Value)> {
        let unreviewed = self.unreviewed.iter().filter(|key| !self.is_reviewed(&self.keys[**key]));
        self.unreviewed = unreviewed.copied().collect();
        self.review_rounds += 1;
        let mut requests = Vec::new();
        for &key in &self.unreviewed {
            let is_changed = std::mem::take(&mut self.keys[key].is_changed);
            let asks_all = (is_changed && !self.keys[key].is_bulk) || self.review_rounds > 1;
            let asks_all = asks_all || self.model == Consistency::Eventual;
            let nodes =
                (0..self.node_count).filter(|node| asks_all || *node == key % self.node_count);
            requests.extend(nodes.map(|node| (node, self.read(key))));
        }
        requests
    }

    fn progress(&self) -> u64 {
        self.unreviewed.len() as u64
    }

    fn describe_unfinished_review(&self) -> &'static str {
        let has_diverged = self.unreviewed.iter().any(|key| self.keys[*key].has_diverged());
        if has_diverged { "The replicas did not agree" } else { UNREAD_DATA }
    }

    fn check(
        &self,
        operations: &[Operation],
        Circumstances { is_overdue, waited_from, .. }: Circumstances,
    ) -> Step {
        let values: BTreeSet<&str> = operations.iter().filter_map(Operation::stored).collect();
        let has_read_back = operations.iter().filter_map(found).any(|value| values.contains(value));
        // Under eventual consistency, writes may stay invisible until the last review, which waits for them.
        if !has_read_back && self.model == Consistency::Eventual && !self.has_last_review_begun {
            return Ok(());
        }
        require_read_back(has_read_back, operations, "read", "value")?;
        self.check_missing(operations, &values)?;

        let judged = self.judged(operations, is_overdue);
        if self.model != Consistency::Linearizable {
            let Some(mut evidence) = self.find_evidence(operations, &judged)? else {
                if is_overdue && self.model == Consistency::Eventual {
                    return self.check_convergence(operations, waited_from);
                }
                return Ok(());
            };
            let mut summary =
                format!("These requests are enough to violate the model {}.", self.model.name());
            if self.model == Consistency::Eventual
                && let Some(&last) = evidence.last()
                && let Some(number) = self.number_of(operations[last].text("key"))
                && let Some(explanation) = self.keys[number].explain_final_reads()
            {
                summary = format!("{summary} {explanation}");
                evidence.extend(self.keys[number].reviewed.values().map(|read| read.index));
                evidence = with_writes(operations, evidence);
            }
            return violation(BrokenRule::Model(self.model), summary, evidence);
        }

        self.check_linearizability(operations, judged)
    }

    fn history(&self, operations: &[Operation]) -> Option<History> {
        Some(to_history(operations, &self.judged(operations, true)))
    }
}

/// The value that a read has returned.
fn found(operation: &Operation) -> Option<&str> {
    operation.result()?["value"].as_str()
}

/// Adds the writes of the values that the reads in `evidence` returned, so that a story shows where each comes from.
fn with_writes(operations: &[Operation], mut evidence: Vec<usize>) -> Vec<usize> {
    let values: BTreeSet<&str> =
        evidence.iter().filter_map(|index| found(&operations[*index])).collect();
    let is_source =
        |index: &usize| operations[*index].stored().is_some_and(|value| values.contains(value));
    evidence.extend((0..operations.len()).filter(is_source));
    evidence
}

/// Classifies a linearizability violation on one key, based on the last read in the evidence.
fn explain(
    all: &[Operation],
    of_key: &[usize],
    mut evidence: Vec<usize>,
    review_first: usize,
) -> Finding {
    let reads = |indexes: &[usize]| -> Vec<usize> {
        indexes
            .iter()
            .copied()
            .filter(|index| all[*index].kind() == "read" && all[*index].result().is_some())
            .collect()
    };
    let writer_of =
        |value| of_key.iter().copied().find(|index| all[*index].stored() == Some(value));
    let unexplained = "No order of these requests explains their responses.";
    let Some(&read) = reads(&evidence).iter().max_by_key(|index| all[**index].end_position) else {
        return Finding { rule: BrokenRule::NotLinearizable, summary: unexplained, evidence };
    };

    let value = found(&all[read]);
    let writer = value.map(writer_of);
    if writer == Some(None) {
        return Finding {
            rule: BrokenRule::UnwrittenValue,
            summary: "A read returned a value that no client wrote to this key.",
            evidence: vec![read],
        };
    }

    let is_refused =
        |write: &Operation| write.outcome != Outcome::Unknown && !write.is_acknowledged_write();
    if let Some(writer) = writer.flatten().filter(|index| is_refused(&all[*index])) {
        let summary = "A write was refused, but a read returned its value. If the write's response does not guarantee \
                       that the write had no effect, remove that response from `not-done`.";
        return Finding { rule: BrokenRule::RefusedWrite, summary, evidence: vec![writer, read] };
    }
    // Find what the read should have seen: an earlier operation that wrote or returned a different value.
    let is_newer = |index: &&usize| {
        let operation = &all[**index];
        let seen = found(operation).or_else(|| operation.stored());
        operation.precedes(&all[read])
            && operation.result().is_some()
            && seen.is_some()
            && seen != value
    };
    let Some(&newer) = evidence.iter().rfind(is_newer) else {
        return Finding { rule: BrokenRule::NotLinearizable, summary: unexplained, evidence };
    };
    // The review asks all nodes at once. If any of them still has the write, it is not lost.
    let later: Vec<usize> = reads(of_key)
        .into_iter()
        .filter(|index| {
            *index >= review_first || all[read].start_position <= all[*index].start_position
        })
        .collect();
    let is_reviewed = later.last().is_some_and(|last| *last >= review_first);
    if all[newer].is_acknowledged_write()
        && is_reviewed
        && later.iter().all(|index| found(&all[*index]) == value)
    {
        evidence.extend(later.last());
        return Finding {
            rule: BrokenRule::LostWrite,
            summary: "An acknowledged write was lost: after some point, no read returns it.",
            evidence,
        };
    }

    let summary = if all[newer].kind() == "read" {
        "A stale read returned an older value than an earlier read had already returned."
    } else {
        "A stale read missed a write that was acknowledged before the read began."
    };
    Finding { rule: BrokenRule::StaleRead, summary, evidence }
}

fn to_history(operations: &[Operation], indexes: &[usize]) -> History {
    let mut history = History::default();
    let mut time_ns = 0;
    for OperationEvent { index, is_end, .. } in events(operations, indexes.iter().copied()) {
        let operation = &operations[index];
        let bytes = |field| operation.text(field).as_bytes().to_vec();
        let kind = match (is_end, &operation.outcome, operation.kind()) {
            (false, _, kind) => {
                let op = match kind {
                    "read" => OpInput::Read,
                    "write" => OpInput::Write(bytes("value")),
                    _ => OpInput::CompareAndSet { expected: Some(bytes("from")), new: bytes("to") },
                };
                EventKind::Invoke { key: bytes("key"), op }
            }
            (_, Outcome::NotDone, _) => EventKind::Fail,
            (_, Outcome::Unknown, _) => EventKind::Info,
            (_, _, "read") => EventKind::Ok(OpOutput::Found(found(operation).map(Vec::from))),
            _ if operation.is_acknowledged_write() => EventKind::Ok(OpOutput::Written),
            _ => EventKind::Ok(OpOutput::Mismatch),
        };
        let time = match operation.ended {
            Some(ended) if is_end => ended,
            _ => operation.began,
        };

        // Responses may be recorded out of arrival order, but times in a history must not decrease.
        time_ns = u64::try_from(time.as_nanos()).unwrap_or(u64::MAX).max(time_ns);
        let event = Event { time_ns, process: Process(operation.client), kind };
        history
            .push(event)
            .expect("a client has one request at a time, and none after an unknown outcome");
    }
    history
}
