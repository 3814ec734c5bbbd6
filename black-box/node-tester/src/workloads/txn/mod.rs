//! `txn-rw-register` and `txn-list-append`: transactions, checked by the method of Elle (Kingsbury and Alvaro 2020),
//! with the anomalies of Adya's thesis (1999).
//!
//! ```text
//!   history ─▶ transaction ─▶ reads: anomalies of single reads
//!                          ├▶ dependencies, atomicity ─▶ cycles: the shortest one ─▶ explain
//!                          ├▶ write_order: a search, where no read shows which write came first
//!                          └▶ usefulness: programs that keep the rules by doing nothing
//! ```
//! No value is written twice, so each value that is read identifies its writer.

mod atomicity;
mod cycles;
mod dependencies;
mod explain;
mod isolation;
mod reads;
#[cfg(test)]
mod tests;
mod topological;
mod transaction;
mod usefulness;
mod write_order;

use kernel::Rng;
use serde_json::{Value, json};

use super::{Workload, WorkloadKind, keys::KeyPool};
use crate::{
    history::Operation,
    options::{ConsistencyModel, Options},
    verdict::{Verdict, Violation},
};
use isolation::{Cycles, Isolation};
use transaction::Transactions;
use write_order::WriteOrder;

pub(super) struct Txn {
    workload: WorkloadKind,
    models: Vec<ConsistencyModel>,
    steps_max: u64,
    keys: KeyPool,
}

impl Txn {
    pub(super) fn new(options: &Options) -> Self {
        let steps_max = options.max_txn_length as u64;
        let keys = KeyPool::new(options, steps_max);
        Self {
            workload: options.workload,
            models: options.consistency_models.clone(),
            steps_max,
            keys,
        }
    }
}

/// Looks for an anomaly. The checks whose results are easiest to understand run first.
fn find_anomaly(
    transactions: &Transactions<'_>,
    isolation: Isolation,
    notes: &mut Vec<String>,
) -> Option<Violation> {
    if let Some(anomaly) = reads::find_anomaly(transactions, isolation) {
        return Some(anomaly);
    }

    let find_cycle = |graph: &dependencies::Graph<'_>| {
        let cycle = cycles::shortest_forbidden(transactions, graph, isolation)?;
        Some(explain::explain_cycle(transactions, &cycle, isolation.model))
    };
    let mut graph = dependencies::infer(transactions, isolation);
    let cycle = find_cycle(&graph);
    // The remaining checks only apply to models that require atomic visibility, which begins at `Cycles::Vanishing`.
    if cycle.is_some() || isolation.cycles < Cycles::Vanishing {
        return cycle;
    }

    // Only snapshot isolation and stronger models need an order of all writes. For weaker models, `order` is `None`.
    let order = (isolation.cycles >= Cycles::Nonadjacent)
        .then(|| write_order::search(transactions, &graph, isolation));
    if order == Some(WriteOrder::Found) {
        return None;
    }

    // A fractured read is easier to understand than a failed search, so it is reported if there is one.
    if atomicity::add_dependencies(transactions, isolation, &mut graph)
        && let Some(cycle) = find_cycle(&graph)
    {
        return Some(cycle);
    }

    // If the model needs no order of all writes, there is no anomaly.
    let order = order?;
    if let WriteOrder::Impossible(contradiction) = order {
        return Some(explain::explain_contradiction(&contradiction, isolation.model));
    }
    notes.push(format!(
        "No anomaly was found, but the search for an order of all writes that satisfies {} has reached its limit. Use \
         a shorter run to get a complete check.",
        isolation.model.name()
    ));
    None
}

impl Workload for Txn {
    fn request(&mut self, number: u64, _client: usize, rng: &mut Rng) -> Value {
        let write = if self.workload == WorkloadKind::TxnListAppend { "append" } else { "w" };
        let steps: Vec<Value> = (1..=rng.between(1, self.steps_max))
            .map(|step| {
                let key = self.keys.choose(number, rng);
                if rng.ratio(1, 2) && self.keys.try_write(key) {
                    json!([write, key, number * self.steps_max + step])
                } else {
                    json!(["r", key, null])
                }
            })
            .collect();
        json!({ "type": "txn", "txn": steps })
    }

    fn check(&self, history: &[Operation], _server_messages: u64) -> Verdict {
        let mut transactions = Transactions::parse(self.workload, history);
        let mut verdict = Verdict::default();
        let anomaly = self.models.iter().find_map(|model| {
            find_anomaly(&transactions, Isolation::of(*model), &mut verdict.notes)
        });
        // Report a mismatched reply first, because it is simpler to explain than an anomaly. If there is an anomaly
        // too, Maelstrom may reject the history, so clear `stricter`, which says that Maelstrom accepts it.
        verdict.violation = match (transactions.misfit.take(), anomaly) {
            (Some(misfit), Some(_)) => Some(Violation { stricter: None, ..misfit }),
            (misfit, anomaly) => misfit.or(anomaly),
        };
        if verdict.violation.is_none() {
            usefulness::check(&transactions, &mut verdict);
        }
        verdict
    }
}
