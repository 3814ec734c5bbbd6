//! `g-counter` and `pn-counter`: clients add to a counter, and in the end every node has the sum.
//!
//! An unacknowledged addition may or may not take effect. As in Maelstrom, this includes additions that got a definite
//! error. Reads before the final phase may return anything, because the counter is only eventually consistent.

use std::collections::BTreeMap;

use kernel::Rng;
use serde_json::{Value, json};

use super::{
    Workload, WorkloadKind,
    final_reads::FinalReads,
    replies::{counted, reply},
};
use crate::{
    history::Operation,
    message::node_name,
    options::Options,
    verdict::{Verdict, Violation},
};

/// A violation lists the additions of a run only if there are at most this many.
const ADDITIONS_SHOWN_MAX: usize = 6;

pub(super) struct Counter {
    workload: WorkloadKind,
    final_reads: FinalReads,
}

impl Counter {
    pub(super) const fn new(options: &Options) -> Self {
        Self { workload: options.workload, final_reads: FinalReads::new(options) }
    }

    /// Checks that each final read, given as its index and its value, is a possible sum of the additions.
    fn check_sum(&self, history: &[Operation], reads: &[(usize, i64)]) -> Option<Violation> {
        let mut sum = 0;
        let mut uncertain = Vec::new();
        let mut evidence = Vec::new();
        for (index, operation) in history.iter().enumerate() {
            let Some(delta) = operation.request["delta"].as_i64() else { continue };
            if reply(self.workload, operation).is_some() {
                sum += delta;
                evidence.push((index, format!("the sum is now {sum}")));
            } else {
                uncertain.push(delta);
                evidence.push((index, "this addition may or may not have taken effect".to_owned()));
            }
        }

        let ranges = possible_sums(sum, &uncertain);
        let is_possible =
            |value: &i64| ranges.iter().any(|(low, high)| (low..=high).contains(&value));
        let (read, value) = *reads.iter().find(|(_, value)| !is_possible(value))?;

        let node = node_name(history[read].node);
        let mut summary = format!(
            "The acknowledged additions sum to {sum}, but the final read of {node} returned {value}."
        );
        if !uncertain.is_empty() {
            let additions = counted(uncertain.len(), "addition");
            summary += &format!(
                " No subset of the {additions} that got no acknowledgement can explain the difference."
            );
        }

        if evidence.len() > ADDITIONS_SHOWN_MAX {
            evidence.clear();
        }
        let correct = reads.iter().find(|(_, value)| is_possible(value));
        evidence.extend(correct.map(|(index, _)| (*index, "this value is possible".to_owned())));
        let difference = value.abs_diff(sum);
        let direction = if value < sum { "below" } else { "above" };
        evidence.push((read, format!("it is {difference} {direction} the sum")));
        Some(Violation {
            rule: "wrong-sum",
            guarantee:
                "In the end, every node must count every acknowledged addition exactly once."
                    .to_owned(),
            summary,
            evidence,
            ..Violation::default()
        })
    }
}

impl Workload for Counter {
    fn request(&mut self, _number: u64, _client: usize, rng: &mut Rng) -> Value {
        let (is_read, delta) = match self.workload {
            WorkloadKind::GCounter => (rng.ratio(2, 3), rng.below(5).cast_signed()),
            _ => (rng.ratio(1, 2), rng.below(10).cast_signed() - 5),
        };
        if is_read { json!({ "type": "read" }) } else { json!({ "type": "add", "delta": delta }) }
    }

    fn follow_up(&mut self, operation: &Operation) -> Option<Value> {
        self.final_reads.record(operation);
        None
    }

    fn has_final_phase(&self) -> bool {
        true
    }

    fn final_request(&mut self, client: usize) -> Option<Value> {
        self.final_reads.next(client)
    }

    fn check(&self, history: &[Operation], _server_messages: u64) -> Verdict {
        let reads = history.iter().enumerate().filter(|(_, operation)| operation.is_final);
        let reads: Vec<(usize, i64)> = reads
            .filter_map(|(index, read)| {
                Some((index, reply(self.workload, read)?["value"].as_i64()?))
            })
            .collect();
        let violation = self
            .check_sum(history, &reads)
            .or_else(|| find_disagreement(history, &reads))
            .or_else(|| self.final_reads.check(history));
        Verdict { violation, ..Verdict::default() }
    }
}

fn find_disagreement(history: &[Operation], reads: &[(usize, i64)]) -> Option<Violation> {
    let (first, value) = *reads.first()?;
    let (second, other_value) = *reads.iter().find(|(_, other)| *other != value)?;
    let node = node_name(history[first].node);
    let other_node = node_name(history[second].node);
    Some(Violation {
        rule: "nodes-disagree",
        guarantee: "In the end, all nodes must have the same value.".to_owned(),
        summary: format!(
            "After ten seconds without faults, {node} returned {value} and {other_node} returned {other_value}. An \
             addition without an acknowledgement may or may not take effect, but all nodes must agree on whether it \
             did."
        ),
        evidence: vec![(first, String::new()), (second, String::new())],
        stricter: Some(
            "Maelstrom judges each final read separately, and each of these values is possible."
                .to_owned(),
        ),
        ..Violation::default()
    })
}

/// All values of `certain` plus the sum of a subset of `uncertain`, as sorted inclusive ranges.
pub(super) fn possible_sums(certain: i64, uncertain: &[i64]) -> Vec<(i64, i64)> {
    let mut counts: BTreeMap<i64, i64> = BTreeMap::new();
    for delta in uncertain {
        *counts.entry(*delta).or_default() += 1;
    }

    let mut ranges = vec![(certain, certain)];
    for (delta, mut count) in counts {
        // Equal deltas are added in groups of 1, 2, 4 and so on. Any count is a sum of such groups, so few passes
        // suffice.
        let mut group = 1;
        while count > 0 {
            let shift = delta * group.min(count);
            let shifted: Vec<_> =
                ranges.iter().map(|(low, high)| (low + shift, high + shift)).collect();
            ranges.extend(shifted);
            merge_ranges(&mut ranges);
            count -= group;
            group *= 2;
        }
    }
    ranges
}

/// Sorts inclusive ranges, and merges those that overlap or touch.
fn merge_ranges(ranges: &mut Vec<(i64, i64)>) {
    ranges.sort();
    ranges.dedup_by(|(next_low, next_high), (_, kept_high)| {
        let is_joined = *next_low <= *kept_high + 1;
        if is_joined {
            *kept_high = (*kept_high).max(*next_high);
        }
        is_joined
    });
}
