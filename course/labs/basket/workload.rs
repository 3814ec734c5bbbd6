//! `basket`: a set to which every node adds and from which it removes, also during a partition.
//!
//! A client reads right before it removes, which shows the invariants what its node has seen. The history only has to
//! show that all requests succeed, and that the nodes agree in the end.

use std::collections::{BTreeMap, BTreeSet};

use kernel::Rng;
use node_tester::{
    action::ActionKind,
    history::Operation,
    options::Options,
    translate,
    verdict::{Verdict, Violation},
    workloads::{
        CustomWorkload, Workload, WorkloadKind,
        general::may_stop_nodes,
        replies::{FieldType, ReplyFields, items, reply, show},
    },
};
use serde_json::{Value, json};

use super::{ALWAYS_ANSWERS, DISAGREE, model::Baskets};
use crate::shared::store::{broken, check_final_requests, timeout_ns};

pub(crate) const KIND: WorkloadKind = WorkloadKind::Custom(&CustomWorkload {
    name: "basket",
    create: |options| Ok(Box::new(Basket::new(options))),
    invariants: Some(|_| Some(Box::new(Baskets::default()))),
    reply_fields: ReplyFields::Only(&[("read", "items", FieldType::List)]),
    has_refusals: false,
});

/// The number of items in use at a time and, below, the number of requests after which they are replaced. With few
/// changes per item, the final basket still reveals something about each change.
const ITEM_COUNT: u64 = 8;
const REQUESTS_PER_ITEMS: u64 = 32;

struct Basket {
    options: Options,
    /// The item that each client removes after its read.
    planned_removals: BTreeMap<usize, String>,
    finished_clients: BTreeSet<usize>,
}

impl Basket {
    fn new(options: &Options) -> Self {
        let (planned_removals, finished_clients) = Default::default();
        Self { options: options.clone(), planned_removals, finished_clients }
    }

    fn find_refusal(&self, history: &[Operation]) -> Option<Violation> {
        let options = &self.options;
        let stops_node = |kind| matches!(kind, ActionKind::Node(..));
        if may_stop_nodes(options) || options.actions.iter().any(|action| stops_node(action.kind)) {
            return None;
        }
        let index =
            history.iter().position(|operation| reply(options.workload, operation).is_none())?;
        let node = history[index].node;
        let summary = translate!(
            options.language,
            "A request failed at n{node}.",
            "Une requête a échoué sur n{node}."
        );
        Some(broken(options, ALWAYS_ANSWERS, summary, [index]))
    }

    fn find_disagreement(&self, history: &[Operation]) -> Option<Violation> {
        let final_reads = history.iter().enumerate().filter(|(_, operation)| operation.is_final);
        let mut reads = final_reads.filter_map(|(index, read)| {
            let listed = items(&reply(self.options.workload, read)?["items"]);
            Some((index, listed.iter().map(show).collect::<BTreeSet<_>>()))
        });
        let (first, listed) = reads.next()?;
        let (other, item) = reads.find_map(|(index, read)| {
            Some((index, listed.symmetric_difference(&read).next()?.clone()))
        })?;
        let (with, without) = if listed.contains(&item) { (first, other) } else { (other, first) };
        let one = history[with].node;
        let two = history[without].node;
        let summary = translate!(
            self.options.language,
            "After ten seconds without faults, n{one} has {item}, and n{two} does not.",
            "Après dix secondes de calme, n{one} a {item}, mais pas n{two}."
        );
        let changes =
            (0..history.len()).filter(|index| show(&history[*index].request["item"]) == item);
        Some(broken(&self.options, DISAGREE, summary, changes.chain([first, other])))
    }
}

impl Workload for Basket {
    fn request(&mut self, number: u64, client: usize, rng: &mut Rng) -> Value {
        let item =
            format!("item-{}", number / REQUESTS_PER_ITEMS * ITEM_COUNT + rng.below(ITEM_COUNT));
        if rng.ratio(1, 2) {
            return json!({ "type": "add", "item": item });
        }
        self.planned_removals.insert(client, item);
        json!({ "type": "read" })
    }

    fn follow_up(&mut self, operation: &Operation) -> Option<Value> {
        let item = self.planned_removals.remove(&operation.client)?;
        Some(json!({ "type": "remove", "item": item }))
    }

    fn has_final_phase(&self) -> bool {
        true
    }

    fn final_request(&mut self, client: usize) -> Option<Value> {
        self.finished_clients.insert(client).then(|| json!({ "type": "read" }))
    }

    fn timeout_ns(&self) -> u64 {
        timeout_ns(&self.options)
    }

    fn check(&self, history: &[Operation], _server_messages: u64) -> Verdict {
        let violation = self
            .find_refusal(history)
            .or_else(|| check_final_requests(&self.options, history))
            .or_else(|| self.find_disagreement(history));
        Verdict { violation, ..Verdict::default() }
    }
}
