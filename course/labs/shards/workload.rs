//! `shards`: a linearizable store in which each key has one owner. A client first asks who that is.
//!
//! If the only faults are actions that stop nodes, a request must succeed unless its node or its owner is among them.

use std::collections::BTreeMap;

use kernel::Rng;
use node_tester::{
    history::Operation,
    message::node_name,
    options::Options,
    translate,
    verdict::{Verdict, Violation},
    workloads::{
        CustomWorkload, Workload, WorkloadKind,
        lin_kv::{self, LinKv},
        replies::{FieldType, ReplyFields, reply},
    },
};
use serde_json::{Value, json};

use super::{UNAVAILABLE, placement::Placement};
use crate::shared::store::{broken, check_final_requests, is_answered, stopped_nodes, timeout_ns};

pub(crate) const KIND: WorkloadKind = WorkloadKind::Custom(&CustomWorkload {
    name: "shards",
    create: |options| Ok(Box::new(Shards::new(options))),
    invariants: Some(|_| Some(Box::new(Placement::default()))),
    reply_fields: ReplyFields::Only(&[("owner", "node", FieldType::Any)]),
    has_refusals: true,
});

const KEY_COUNT: usize = 12;

struct Shards {
    options: Options,
    requests: LinKv,
    names: Vec<String>,
    /// What each client sends once it has asked for the owner.
    planned: BTreeMap<usize, Value>,
    final_read_counts: BTreeMap<usize, usize>,
}

impl Shards {
    fn new(options: &Options) -> Self {
        let options =
            Options { key_count: options.key_count.or(Some(KEY_COUNT)), ..options.clone() };
        Self {
            requests: LinKv::new(&options),
            names: (0..options.node_count).map(node_name).collect(),
            options,
            planned: BTreeMap::new(),
            final_read_counts: BTreeMap::new(),
        }
    }

    fn check_independence(&self, history: &[Operation]) -> Option<Violation> {
        let stopped = stopped_nodes(&self.options)?;
        let mut failures = history
            .iter()
            .enumerate()
            .filter(|(_, operation)| !is_answered(&self.options, operation));
        failures.find_map(|(index, operation)| {
            let key = &operation.request["key"];
            let node = operation.node;
            let (named, owner) = history.iter().enumerate().find_map(|(index, other)| {
                let is_question = other.kind() == "owner" && other.request["key"] == *key;
                let body = is_question.then(|| reply(self.options.workload, other))??;
                Some((index, self.names.iter().position(|name| body["node"] == *name)?))
            })?;
            let summary = translate!(
                self.options.language,
                "A request for the key {key} failed at n{node}, although this node and the owner n{owner} were \
                 running.",
                "Une requête sur la clé {key} a échoué sur n{node}, alors que ce nœud et le propriétaire n{owner} \
                 tournaient."
            );
            let is_excused = stopped.contains(&node) || stopped.contains(&owner);
            (!is_excused).then(|| broken(&self.options, UNAVAILABLE, summary, [named, index]))
        })
    }
}

impl Workload for Shards {
    fn request(&mut self, number: u64, client: usize, rng: &mut Rng) -> Value {
        let mut request = self.requests.request(number, client, rng);
        let key = format!("user-{}", request["key"]);
        request["key"] = json!(key);
        self.planned.insert(client, request);
        json!({ "type": "owner", "key": key, "nodes": self.names })
    }

    fn follow_up(&mut self, operation: &Operation) -> Option<Value> {
        let planned = self.planned.remove(&operation.client);
        if is_answered(&self.options, operation) { planned } else { None }
    }

    fn has_final_phase(&self) -> bool {
        true
    }

    fn final_request(&mut self, client: usize) -> Option<Value> {
        let count = self.final_read_counts.entry(client).or_default();
        *count += 1;
        (*count <= KEY_COUNT)
            .then(|| json!({ "type": "read", "key": format!("user-{}", *count - 1) }))
    }

    fn timeout_ns(&self) -> u64 {
        timeout_ns(&self.options)
    }

    fn check(&self, history: &[Operation], _server_messages: u64) -> Verdict {
        let mut verdict = lin_kv::check(&self.options, history);
        verdict.violation = verdict
            .violation
            .or_else(|| self.check_independence(history))
            .or_else(|| check_final_requests(&self.options, history));
        verdict
    }
}
