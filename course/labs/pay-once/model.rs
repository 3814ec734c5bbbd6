//! The rules of the lab `pay-once`. Payments that are under way together may be charged in any order.

use std::collections::BTreeMap;

use serde_json::Value;
use tester::{
    message::Message,
    rulebook::{Model, Moment, RuleViolation},
    violation,
    workloads::{replies::integer, shared_rules::REPLY},
};

use super::{
    scenes::CHARGE,
    workload::{CHARGE_ONCE, INITIAL_BALANCE, SAME_ANSWER},
};
use crate::shared::{
    interleavings::{Interleavings, Sequential},
    requests::{Request, Requests},
};

#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Spent(i64);

impl Sequential for Spent {
    type Operation = i64;
    type Result = i64;

    fn apply(&mut self, amount: &i64) -> i64 {
        self.0 += amount;
        INITIAL_BALANCE - self.0
    }
}

#[derive(Default)]
pub(super) struct Account {
    requests: Requests,
    spent: Interleavings<Spent>,
    /// For each payment, the id of its first request, and its answer.
    payments: BTreeMap<String, (usize, Option<i64>)>,
}

impl Account {
    fn judge(
        &mut self,
        at: &Moment,
        request: &Request,
        reply: &Value,
    ) -> Result<(), RuleViolation> {
        let balance = request.field(at, (reply, "balance"), REPLY, integer)?;
        let Some((id, answer)) = self.payments.get_mut(&request.text("payment")) else {
            return Ok(());
        };
        let Some(first) = answer.replace(balance) else {
            return self.spent.end(*id, &balance).map_err(|possible| {
                let expected = possible.last().copied().unwrap_or_default();
                violation!(
                    at,
                    CHARGE,
                    "But this payment was new. If each payment is charged once, it leaves {expected}.",
                    "Or ce paiement était nouveau. Si chaque paiement est débité une fois, il laisse {expected}."
                )
            });
        };
        if first == balance {
            return Ok(());
        }
        let amount = integer(&request.body["amount"]).unwrap_or_default();
        let is_charged = self.spent.states().any(|spent| spent.clone().apply(&amount) == balance);
        Err(violation!(
            at,
            if is_charged { CHARGE_ONCE } else { SAME_ANSWER },
            "But this was a copy, and your first answer to this payment was {first}.",
            "Or c'était une copie, et votre première réponse à ce paiement était {first}."
        ))
    }
}

impl Model for Account {
    fn receive(&mut self, at: &Moment, message: &Message) {
        let Some(amount) = integer(&message.body["amount"]) else { return };
        let request = self.requests.receive(at, message);
        self.payments.entry(request.text("payment")).or_insert_with(|| {
            self.spent.begin(request.id, amount);
            (request.id, None)
        });
    }

    fn send(&mut self, at: &Moment, message: &Message) -> Result<(), RuleViolation> {
        self.end_turn(at)?;
        let Some(request) = self.requests.close(message) else { return Ok(()) };
        let reply = &message.body;
        self.judge(at, &request, reply).map_err(|violation| request.blame(at, reply, violation))
    }

    fn end_turn(&mut self, at: &Moment) -> Result<(), RuleViolation> {
        self.requests.check_delays(at, REPLY, |_| true)
    }
}
