//! [`FinalReads`]: in the final phase of sets and counters, each client reads, and each node must answer.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use super::{WorkloadKind, replies::reply};
use crate::{
    history::Operation, language::Language, message::node_name, options::Options, translate,
    verdict::Violation,
};

/// The maximum number of attempts that a client makes at its final read.
const ATTEMPTS: usize = 3;

/// The progress of the final reads.
pub(super) struct FinalReads {
    workload: WorkloadKind,
    language: Language,
    attempts_left: BTreeMap<usize, usize>,
}

impl FinalReads {
    pub(super) const fn new(options: &Options) -> Self {
        Self {
            workload: options.workload,
            language: options.language,
            attempts_left: BTreeMap::new(),
        }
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

    /// Finds a node at which every final read failed.
    pub(super) fn check(&self, history: &[Operation]) -> Option<Violation> {
        let reads = || history.iter().enumerate().filter(|(_, operation)| operation.is_final);
        let answered = reads().filter(|(_, read)| reply(self.workload, read).is_some());
        let answering: BTreeSet<usize> = answered.map(|(_, read)| read.node).collect();
        let (index, read) = reads().find(|(_, read)| !answering.contains(&read.node))?;

        let language = self.language;
        let node = node_name(read.node);
        Some(Violation {
            rule: "no-final-read",
            guarantee: translate!(
                language,
                "Ten seconds after the last fault, every node must answer a read.",
                "Dix secondes après la dernière panne, chaque nœud doit répondre à une lecture."
            ),
            summary: translate!(
                language,
                "No final read of {node} succeeded.",
                "Aucune lecture finale de {node} n'a réussi."
            ),
            evidence: vec![(
                index,
                translate!(language, "this is a final read", "c'est une lecture finale"),
            )],
            stricter: Some(translate!(
                language,
                "Maelstrom ignores final reads that fail.",
                "Maelstrom ignore les lectures finales qui échouent."
            )),
            ..Violation::default()
        })
    }
}
