//! `shards`: a linearizable store in which each key has one owner. A client first asks who that is.
//!
//! If the only faults are actions that stop nodes, a request must succeed unless its node or its owner is among them.

use std::collections::BTreeMap;

use kernel::Rng;
use serde_json::{Value, json};
use tester::{
    history::Operation,
    message::node_name,
    options::Options,
    translate,
    verdict::{Verdict, Violation},
    workloads::{
        CustomWorkload, Workload, WorkloadKind,
        lin_kv::{self, LinKv},
        replies::{FieldType, ReplyFields, reply, show},
    },
};

use crate::shared::store::{check_final_requests, is_answered, stopped_nodes, timeout_ns};

pub(crate) const KIND: WorkloadKind = WorkloadKind::Custom(&CustomWorkload {
    name: "shards",
    create: |options| Ok(Box::new(Shards::new(options))),
    invariants: None,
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

    /// For each key, the first operation that names its owner, and that name.
    fn owners<'a>(
        &self,
        history: &'a [Operation],
    ) -> Result<BTreeMap<String, (usize, &'a Value)>, Box<Violation>> {
        let mut owners = BTreeMap::new();
        for (index, operation) in history.iter().enumerate().filter(|(_, it)| it.kind() == "owner")
        {
            let Some(body) = reply(self.options.workload, operation) else { continue };
            let (key, owner) = (operation.request["key"].to_string(), &body["node"]);
            let (first, other) = *owners.entry(key.clone()).or_insert((index, owner));
            if owner == other {
                continue;
            }
            let (language, owner, other) = (self.options.language, show(owner), show(other));
            return Err(Box::new(Violation {
                rule: "same-owner",
                guarantee: translate!(
                    language,
                    "All nodes must always name the same owner for a key.",
                    "Tous les nœuds doivent toujours désigner le même propriétaire pour une clé."
                ),
                summary: translate!(
                    language,
                    "The key {key} was placed on {other}, and then on {owner}.",
                    "La clé {key} a été placée sur {other}, puis sur {owner}."
                ),
                evidence: vec![(first, String::new()), (index, String::new())],
                ..Violation::default()
            }));
        }
        Ok(owners)
    }

    fn check_independence(
        &self,
        history: &[Operation],
        owners: &BTreeMap<String, (usize, &Value)>,
    ) -> Option<Violation> {
        let stopped = stopped_nodes(&self.options)?;
        history.iter().enumerate().find_map(|(index, operation)| {
            let key = operation.request["key"].to_string();
            let (named, owner) = owners.get(&key)?;
            let owner = self.names.iter().position(|name| *owner == name)?;
            let (language, node) = (self.options.language, operation.node);
            let is_excused = stopped.contains(&node) || stopped.contains(&owner);
            (!is_excused && !is_answered(&self.options, operation)).then(|| Violation {
                rule: "shard-unavailable",
                guarantee: translate!(
                    language,
                    "A node that stops must affect only its own keys and its own clients.",
                    "L'arrêt d'un nœud ne doit toucher que ses propres clés et ses propres clients."
                ),
                summary: translate!(
                    language,
                    "A request for the key {key} failed at n{node}, although this node and the owner n{owner} were \
                     running.",
                    "Une requête sur la clé {key} a échoué sur n{node}, alors que ce nœud et le propriétaire \
                     n{owner} tournaient."
                ),
                evidence: vec![(*named, String::new()), (index, String::new())],
                ..Violation::default()
            })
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
        planned.filter(|_| is_answered(&self.options, operation))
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
        let owners = match self.owners(history) {
            Ok(owners) => owners,
            Err(violation) => return Verdict { violation: Some(*violation), ..Verdict::default() },
        };
        let mut verdict = lin_kv::check(&self.options, history);
        verdict.violation = verdict
            .violation
            .or_else(|| self.check_independence(history, &owners))
            .or_else(|| check_final_requests(&self.options, history));
        verdict
    }
}
