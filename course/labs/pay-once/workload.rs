//! `pay-once`: clients retry their payments, and an account must charge each payment once.

use kernel::Rng;
use node_tester::{
    history::Operation,
    options::Options,
    verdict::Verdict,
    workloads::{
        CustomWorkload, Workload, WorkloadKind, replies::ReplyFields,
        shared_rules::check_all_answered,
    },
};
use serde_json::{Value, json};

use super::invariants::Account;

pub(crate) const KIND: WorkloadKind = WorkloadKind::Custom(&CustomWorkload {
    name: "pay-once",
    create: |options| Ok(Box::new(PayOnce(options.clone()))),
    invariants: Some(|_| Some(Box::new(Account::default()))),
    reply_fields: ReplyFields::Any,
    has_refusals: false,
});

struct PayOnce(Options);

impl Workload for PayOnce {
    /// About half of the requests reuse an earlier payment number, often a recent one.
    fn request(&mut self, number: u64, _client: usize, rng: &mut Rng) -> Value {
        let payment = match rng.below(4) {
            0 => rng.below(number + 1),
            1 => number.saturating_sub(rng.between(1, 3)),
            _ => number,
        };
        json!({ "type": "pay", "payment": format!("p{payment}"), "amount": 1 + payment * 7 % 9 })
    }

    fn check(&self, history: &[Operation], _server_messages: u64) -> Verdict {
        check_all_answered(history, &self.0)
    }
}
