//! `quorums`: a linearizable store with `read` and `write` only, which needs no leader. Every write has its own value.
//!
//! If the only faults are actions that stop a minority, every request to another node must succeed.

use std::collections::BTreeMap;

use kernel::Rng;
use node_tester::{
    history::Operation,
    options::Options,
    translate,
    verdict::{Verdict, Violation},
    workloads::{CustomWorkload, Workload, WorkloadKind, lin_kv, replies::ReplyFields},
};
use serde_json::{Value, json};

use super::MAJORITY_ANSWERS;
use crate::shared::store::{broken, check_final_requests, is_answered, stopped_nodes, timeout_ns};

pub(crate) const KIND: WorkloadKind = WorkloadKind::Custom(&CustomWorkload {
    name: "quorums",
    create: |options| Ok(Box::new(Quorums::new(options))),
    invariants: None,
    reply_fields: ReplyFields::Only(&[]),
    has_refusals: true,
});

/// A key is replaced after this many requests, because writes of unknown outcome slow down the checker's search.
const REQUESTS_PER_KEY: u64 = 60;

struct Quorums {
    options: Options,
    final_counts: BTreeMap<usize, usize>,
}

impl Quorums {
    fn new(options: &Options) -> Self {
        Self { options: options.clone(), final_counts: BTreeMap::new() }
    }

    fn check_majority_answers(&self, history: &[Operation]) -> Option<Violation> {
        let stopped = stopped_nodes(&self.options)
            .filter(|stopped| 2 * stopped.len() < self.options.node_count)?;
        let index = history.iter().position(|operation| {
            !stopped.contains(&operation.node) && !is_answered(&self.options, operation)
        })?;
        let language = self.options.language;
        let node = history[index].node;
        let summary = translate!(
            language,
            "A request failed at n{node}, although a majority was running and no message was lost.",
            "Une requête a échoué sur n{node}, alors qu'une majorité tournait et qu'aucun message n'était perdu."
        );
        Some(broken(&self.options, MAJORITY_ANSWERS, summary, [index]))
    }
}

impl Workload for Quorums {
    fn request(&mut self, number: u64, _client: usize, rng: &mut Rng) -> Value {
        let key = format!("key-{}", number / REQUESTS_PER_KEY);
        if rng.ratio(1, 3) {
            json!({ "type": "write", "key": key, "value": number })
        } else {
            json!({ "type": "read", "key": key })
        }
    }

    fn has_final_phase(&self) -> bool {
        true
    }

    fn final_request(&mut self, client: usize) -> Option<Value> {
        let count = self.final_counts.entry(client).or_default();
        let own_key = format!("last-{client}");
        *count += 1;
        match count {
            1 => Some(json!({ "type": "read", "key": "key-0" })),
            2 => Some(json!({ "type": "write", "key": own_key, "value": client })),
            3 => Some(json!({ "type": "read", "key": own_key })),
            _ => None,
        }
    }

    fn timeout_ns(&self) -> u64 {
        timeout_ns(&self.options)
    }

    fn check(&self, history: &[Operation], _server_messages: u64) -> Verdict {
        let mut verdict = lin_kv::check(&self.options, history);
        verdict.violation = verdict
            .violation
            .or_else(|| self.check_majority_answers(history))
            .or_else(|| check_final_requests(&self.options, history));
        verdict
    }
}
