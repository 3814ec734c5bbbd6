//! `txn-rw-register` and `txn-list-append`: transactions, checked by the method of Elle (Kingsbury and Alvaro 2020),
//! with the anomalies of Adya's thesis (1999).
//!
//! ```text
//!   history ─▶ transaction ─▶ reads: anomalies of single reads
//!                          └▶ dependencies ─▶ cycles: the shortest one ─▶ explain
//! ```
//! No value is written twice, so each read names the transaction that it depends on.

mod cycles;
mod dependencies;
mod explain;
mod isolation;
mod reads;
#[cfg(test)]
mod tests;
mod transaction;

use kernel::Rng;
use serde_json::{Value, json};

use super::{Workload, WorkloadKind, keys::KeyPool};
use crate::{
    history::Operation,
    options::{ConsistencyModel, Options},
    verdict::{Verdict, Violation},
};
use isolation::Isolation;
use transaction::Transactions;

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

    fn find_violation(&self, history: &[Operation]) -> Option<Violation> {
        let transactions = Transactions::parse(self.workload, history);
        let anomaly = self.models.iter().find_map(|model| {
            let isolation = Isolation::of(*model);
            reads::find_anomaly(&transactions, isolation).or_else(|| {
                let graph = dependencies::infer(&transactions, isolation);
                let cycle = cycles::shortest_forbidden(&transactions, &graph, isolation)?;
                Some(explain::explain_cycle(&transactions, &cycle, *model))
            })
        });
        // A reply that does not fit its request is the simpler explanation. Maelstrom may reject the rest anyway.
        match (transactions.misfit, anomaly) {
            (Some(misfit), Some(_)) => Some(Violation { stricter: None, ..misfit }),
            (misfit, anomaly) => misfit.or(anomaly),
        }
    }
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
        Verdict { violation: self.find_violation(history), ..Verdict::default() }
    }
}
