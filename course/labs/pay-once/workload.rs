//! `pay-once`: clients repeat their payments, and an account must charge each of them once.

use std::{cmp::Reverse, collections::BTreeMap};

use kernel::Rng;
use serde_json::{Value, json};
use tester::{
    history::{Operation, Outcome},
    language::Language,
    options::Options,
    rules, translate,
    verdict::{Verdict, Violation},
    workloads::{
        CustomWorkload, Workload, WorkloadKind,
        general::may_stop_nodes,
        replies::{ReplyFields, integer, reply},
        shared_rules::{unusable_reply, violation},
    },
};

pub(crate) const KIND: WorkloadKind = WorkloadKind::Custom(&CustomWorkload {
    name: "pay-once",
    create: |options| Ok(Box::new(PayOnce::new(options))),
    invariants: None,
    reply_fields: ReplyFields::Any,
    has_refusals: false,
});

/// The balance before the first payment. It may become negative.
pub(crate) const INITIAL_BALANCE: i64 = 1000;

rules! {
    CHARGE_ONCE = "charge-once":
        "A payment is charged once, however often it arrives. A client that gets no reply can only ask again.",
        "Un paiement n'est débité qu'une fois, même s'il arrive plusieurs fois. Un client sans réponse ne peut que \
         redemander.";
    SAME_ANSWER = "same-answer":
        "Every copy of a payment gets the answer of the first one, because the client may see any of them.",
        "Chaque copie d'un paiement reçoit la même réponse que la première, car le client peut voir \
         n'importe laquelle.";
}

struct PayOnce {
    language: Language,
    may_time_out: bool,
}

impl PayOnce {
    fn new(options: &Options) -> Self {
        Self { language: options.language, may_time_out: may_stop_nodes(options) }
    }

    fn judge(&self, history: &[Operation]) -> Result<(), Box<Violation>> {
        let language = self.language;
        // For each payment, the first operation that was answered, and its balance.
        let mut answers: BTreeMap<&str, (usize, i64)> = BTreeMap::new();
        for (index, operation) in history.iter().enumerate() {
            if self.may_time_out && operation.outcome == Outcome::Timeout {
                continue;
            }
            let balance = reply(KIND, operation)
                .and_then(|body| integer(&body["balance"]))
                .ok_or_else(|| unusable_reply(language, index, "pay_ok {balance}"))?;
            let payment = payment(operation);
            let (first, answer) = *answers.entry(payment).or_insert((index, balance));
            if answer != balance {
                let summary = translate!(
                    language,
                    "You answered the payment {payment} with {answer}, and its copy with {balance}.",
                    "Vous avez répondu {answer} au paiement {payment}, et {balance} à sa copie."
                );
                return Err(violation(SAME_ANSWER, language, summary, &[first, index]));
            }
        }
        let unanswered =
            history.iter().filter(|operation| !answers.contains_key(payment(operation)));
        let uncertain: i64 = unanswered.map(amount).sum();
        let mut answers: Vec<_> = answers.into_values().collect();
        answers.sort_by_key(|(_, balance)| Reverse(*balance));
        let (mut previous, mut before) = (None, INITIAL_BALANCE);
        for (index, balance) in answers {
            let expected = before - amount(&history[index]);
            if !(expected - uncertain..=expected).contains(&balance) {
                let payment = payment(&history[index]);
                let summary = translate!(
                    language,
                    "The balance was {before}, so the payment {payment} must leave {expected}. You answered {balance}.",
                    "Le solde était de {before} : le paiement {payment} doit donc laisser {expected}. \
                     Vous avez répondu \
                     {balance}."
                );
                let evidence: Vec<usize> = previous.into_iter().chain([index]).collect();
                return Err(violation(CHARGE_ONCE, language, summary, &evidence));
            }
            (previous, before) = (Some(index), balance);
        }
        Ok(())
    }
}

fn payment(operation: &Operation) -> &str {
    operation.request["payment"].as_str().unwrap_or_default()
}

fn amount(operation: &Operation) -> i64 {
    operation.request["amount"].as_i64().unwrap_or_default()
}

impl Workload for PayOnce {
    /// Every second request names an earlier number, which is often a recent one.
    fn request(&mut self, number: u64, _client: usize, rng: &mut Rng) -> Value {
        let payment = match rng.below(4) {
            0 => rng.below(number + 1),
            1 => number.saturating_sub(rng.between(1, 3)),
            _ => number,
        };
        json!({ "type": "pay", "payment": format!("p{payment}"), "amount": 1 + payment * 7 % 9 })
    }

    fn check(&self, history: &[Operation], _server_messages: u64) -> Verdict {
        Verdict { violation: self.judge(history).err().map(|found| *found), ..Verdict::default() }
    }
}
