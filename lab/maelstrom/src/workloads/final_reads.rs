//! [`FinalReads`]: in the final phase of sets and counters, each client reads, and each node must answer.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use super::{WorkloadKind, replies::reply};
use crate::{history::Operation, message::node_name, verdict::Violation};

/// How often a client tries its final read.
const ATTEMPTS: usize = 3;

/// The progress of the final reads.
pub(super) struct FinalReads {
    workload: WorkloadKind,
    attempts_left: BTreeMap<usize, usize>,
}

impl FinalReads {
    pub(super) const fn new(workload: WorkloadKind) -> Self {
        Self { workload, attempts_left: BTreeMap::new() }
    }

    /// The next final request of a client, unless it has succeeded or given up.
    pub(super) fn next(&mut self, client: usize) -> Option<Value> {
        let attempts_left = self.attempts_left.entry(client).or_insert(ATTEMPTS);
        *attempts_left = attempts_left.checked_sub(1)?;
        Some(json!({ "type": "read" }))
    }

    /// Notes how an operation has ended.
    pub(super) fn record(&mut self, operation: &Operation) {
        if operation.is_final && reply(self.workload, operation).is_some() {
            self.attempts_left.insert(operation.client, 0);
        }
    }

    /// Finds a node that was asked for a final read and answered none.
    pub(super) fn check(&self, history: &[Operation]) -> Option<Violation> {
        let reads = || history.iter().enumerate().filter(|(_, operation)| operation.is_final);
        let answered = reads().filter(|(_, read)| reply(self.workload, read).is_some());
        let answering: BTreeSet<usize> = answered.map(|(_, read)| read.node).collect();
        let (index, read) = reads().find(|(_, read)| !answering.contains(&read.node))?;
        Some(Violation {
            rule: "no-final-read",
            guarantee: "Ten seconds after the last fault, every node must answer a read."
                .to_owned(),
            summary: format!("No final read of {} succeeded.", node_name(read.node)),
            evidence: vec![(index, "this is a final read".to_owned())],
            traced: None,
            stricter: Some("Maelstrom ignores final reads that fail.".to_owned()),
        })
    }
}
