//! The invariants between a shop and a bank, which may be the programs of different people.

use tester::{
    message::{Message, abbreviate},
    rulebook::{Model, Moment, RuleViolation},
    violation,
};

use super::scenes::BANK_REQUEST;
use crate::{
    registry::bank::scenes::DECISION_STANDS,
    shared::{facts::Facts, workshop::REPLY},
};

#[derive(Default)]
pub(super) struct Payments {
    /// The order of each request, by its `msg_id` and its sender. It is `None` if several orders have had them.
    requests: Facts<(u64, String), Option<String>>,
    /// The card and the amount of each order.
    payments: Facts<String, (String, u64)>,
    decisions: Facts<String, String>,
}

impl Payments {
    fn check_request(&mut self, at: &Moment, message: &Message) -> Result<(), RuleViolation> {
        let body = &message.body;
        let payment = body["card"].as_str().map(str::to_owned).zip(body["amount"].as_u64());
        let is_complete = payment.is_some() || message.kind() == "cancel";
        let Some(order) = body["order"].as_str().filter(|_| is_complete) else {
            let body = abbreviate(body, 200);
            return Err(violation!(
                at,
                BANK_REQUEST,
                "You sent {body}, but `order` must be a string, and `pay` needs a string `card` and a whole `amount`.",
                "Vous avez envoyé {body}, mais `order` doit être une chaîne, et `pay` demande une chaîne `card` et un \
                 `amount` entier."
            )
            .malformed());
        };
        if let Some(id) = body["msg_id"].as_u64() {
            // A shop that starts again uses its numbers again, so a reply may be to either request.
            let (key, own) = ((id, at.name.clone()), Some(order.to_owned()));
            if self.requests.first(at, key.clone(), own.clone()).0 != own {
                self.requests.0.insert(key, (None, at.event));
            }
        }
        let Some(payment) = payment.filter(|_| message.kind() == "pay") else { return Ok(()) };
        let (first, event) = self.payments.first(at, order.to_owned(), payment.clone());
        if first == payment {
            return Ok(());
        }
        let order = abbreviate(&body["order"], 60);
        Err(violation!(
            at,
            BANK_REQUEST,
            "You repeated the payment of {order} with another card or amount.",
            "Vous avez répété le paiement de {order} avec une autre carte ou un autre montant."
        )
        .citing([event]))
    }

    fn check_reply(&mut self, at: &Moment, message: &Message) -> Result<(), RuleViolation> {
        let status = message.body["status"].as_str();
        let Some(status) = status.filter(|it| ["paid", "declined", "cancelled"].contains(it))
        else {
            let body = abbreviate(&message.body, 200);
            return Err(violation!(
                at,
                REPLY,
                "You answered {body}, but `status` must be \"paid\", \"declined\" or \"cancelled\".",
                "Vous avez répondu {body}, mais `status` doit valoir \"paid\", \"declined\" ou \"cancelled\"."
            )
            .malformed());
        };
        let key = message.in_reply_to().map(|id| (id, message.dest.clone()));
        let Some((Some(order), _)) = key.and_then(|key| self.requests.0.get(&key)) else {
            return Ok(());
        };
        let (first, event) = self.decisions.first(at, order.clone(), status.to_owned());
        if first == status {
            return Ok(());
        }
        let order = abbreviate(&order.as_str().into(), 60);
        Err(violation!(
            at,
            DECISION_STANDS,
            "You reported {order} as {first}, and then as {status}.",
            "Vous avez annoncé {order} comme {first}, puis comme {status}."
        )
        .citing([event]))
    }
}

impl Model for Payments {
    fn send(&mut self, at: &Moment, message: &Message) -> Result<(), RuleViolation> {
        match message.kind() {
            _ if !at.names.contains(&message.dest) => Ok(()),
            "pay" | "cancel" => self.check_request(at, message),
            "pay_ok" | "cancel_ok" => self.check_reply(at, message),
            _ => Ok(()),
        }
    }
}
