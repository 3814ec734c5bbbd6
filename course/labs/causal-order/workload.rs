//! `causal-order`: clients post questions, and answer the last post that they have read.

use std::collections::{BTreeMap, BTreeSet};

use kernel::Rng;
use node_tester::{
    history::Operation,
    options::Options,
    translate,
    verdict::{Verdict, Violation},
    workloads::{
        CustomWorkload, Workload, WorkloadKind,
        replies::{FieldType, ReplyFields, items, reply},
        shared_rules::violation,
    },
};
use serde_json::{Value, json};

use super::{MISSING, invariants::Reads};
use crate::shared::store::check_final_requests;

pub(crate) const KIND: WorkloadKind = WorkloadKind::Custom(&CustomWorkload {
    name: "causal-order",
    create: |options| Ok(Box::new(CausalOrder::new(options))),
    invariants: Some(|_| Some(Box::new(Reads::default()))),
    reply_fields: ReplyFields::Only(&[("read", "messages", FieldType::List)]),
    has_refusals: false,
});

struct CausalOrder {
    options: Options,
    /// The number of the answer that each client posts after its read.
    planned_answers: BTreeMap<usize, u64>,
    finished_clients: BTreeSet<usize>,
}

fn post(number: u64, reply_to: Option<&str>) -> Value {
    let id = format!("p{number}");
    let text = format!("text {number}");
    json!({ "type": "post", "id": id, "text": text, "reply_to": reply_to })
}

impl CausalOrder {
    fn new(options: &Options) -> Self {
        let (planned_answers, finished_clients) = Default::default();
        Self { options: options.clone(), planned_answers, finished_clients }
    }

    /// Finds a confirmed post that a final read lacks. The invariants judge what a read contains.
    fn find_missing_post(&self, history: &[Operation], read: usize) -> Option<Violation> {
        let Options { language, workload, .. } = self.options;
        let shown = items(&reply(workload, &history[read])?["messages"]);
        let shown: BTreeSet<_> = shown.iter().map(|item| item["id"].as_str()).collect();
        let post = history.iter().position(|candidate| {
            candidate.kind() == "post"
                && reply(workload, candidate).is_some()
                && !shown.contains(&candidate.request["id"].as_str())
        })?;
        let node = history[read].node;
        let id = &history[post].request["id"];
        let summary = translate!(
            language,
            "After ten seconds without faults, n{node} still does not show {id}.",
            "Après dix secondes sans panne, n{node} n'affiche toujours pas {id}."
        );
        let missing = violation(MISSING, language, summary, &[post, read]);
        Some(Violation { traced: Some(id.clone()), ..*missing })
    }
}

impl Workload for CausalOrder {
    fn request(&mut self, number: u64, client: usize, rng: &mut Rng) -> Value {
        if rng.ratio(1, 5) {
            return post(number, None);
        }
        if rng.ratio(1, 2) {
            self.planned_answers.insert(client, number);
        }
        json!({ "type": "read" })
    }

    fn follow_up(&mut self, operation: &Operation) -> Option<Value> {
        let number = self.planned_answers.remove(&operation.client)?;
        let last = items(&reply(self.options.workload, operation)?["messages"]).last()?;
        Some(post(number, Some(last["id"].as_str()?)))
    }

    fn has_final_phase(&self) -> bool {
        true
    }

    fn final_request(&mut self, client: usize) -> Option<Value> {
        self.finished_clients.insert(client).then(|| json!({ "type": "read" }))
    }

    fn check(&self, history: &[Operation], _server_messages: u64) -> Verdict {
        let violation = (0..history.len())
            .filter(|index| history[*index].is_final)
            .find_map(|read| self.find_missing_post(history, read))
            .or_else(|| check_final_requests(&self.options, history));
        Verdict { violation, ..Verdict::default() }
    }
}
