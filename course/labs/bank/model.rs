//! The rules of the lab `bank`. Requests that are under way together may be decided in any order.

use std::collections::BTreeMap;

use serde_json::{Value, json};
use tester::{
    message::Message,
    rulebook::{Model, Moment, RuleViolation},
    violation,
    workloads::replies::{integer, show},
};

use super::scenes::{CHARGE_ONCE, COVERED, DECISION_STANDS, DURABLE_DECISION};
use crate::shared::{
    interleavings::{Interleavings, Sequential},
    requests::{Request, Requests, Restart},
    workshop::REPLY,
};

const CARDS: [(&str, i64); 3] = [("ada", 500), ("bob", 200), ("eve", 20)];
const STATUSES: [&str; 3] = ["paid", "declined", "cancelled"];

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Books {
    balances: BTreeMap<&'static str, i64>,
    /// The decisions that no reply has reported yet.
    unreported: BTreeMap<String, &'static str>,
}

impl Default for Books {
    fn default() -> Self {
        Self { balances: CARDS.into(), unreported: BTreeMap::new() }
    }
}

fn order_of(body: &Value) -> &str {
    body["order"].as_str().unwrap_or_default()
}

impl Sequential for Books {
    /// The body of a `pay` or `cancel`.
    type Operation = Value;
    type Result = &'static str;

    fn apply(&mut self, request: &Value) -> &'static str {
        self.unreported.entry(order_of(request).to_owned()).or_insert_with(|| {
            let balance = self.balances.get_mut(request["card"].as_str().unwrap_or_default());
            match balance.zip(integer(&request["amount"])) {
                _ if request["type"] == "cancel" => "cancelled",
                Some((balance, amount)) if (1..=*balance).contains(&amount) => {
                    *balance -= amount;
                    "paid"
                }
                _ => "declined",
            }
        })
    }
}

#[derive(Default)]
pub(super) struct Bank {
    requests: Requests,
    books: Interleavings<Books>,
    /// The status of each order, and when a reply first reported it.
    reported: BTreeMap<String, (&'static str, u64)>,
    /// When the last `pay` or `cancel` was answered.
    answered_ns: u64,
    restart: Restart,
}

impl Bank {
    /// A balance that the card can have.
    pub(super) fn balance(&self, card: &str) -> Option<i64> {
        self.books.states().next()?.balances.get(card).copied()
    }

    fn judge_status(
        &mut self,
        at: &Moment,
        request: &Request,
        reply: &Value,
    ) -> Result<(), RuleViolation> {
        let parse = |status: &Value| STATUSES.into_iter().find(|known| status == known);
        let (status, order) =
            (request.field(at, (reply, "status"), REPLY, parse)?, order_of(&request.body));
        self.answered_ns = at.now_ns;
        match self.reported.get(order) {
            Some((first, _)) if *first == status => return Ok(()),
            Some(&(first, ns)) => {
                let violation = violation!(
                    at,
                    if self.restart.follows(ns) { DURABLE_DECISION } else { DECISION_STANDS },
                    "But you had already reported this order as \"{first}\".",
                    "Or vous aviez déjà annoncé \"{first}\" pour cette commande."
                );
                return Err(self.restart.explain(at, ns, violation));
            }
            None => {}
        }
        let balance = self.balance(request.body["card"].as_str().unwrap_or_default());
        if let Err(possible) = self.books.end(request.id, &status) {
            let possible =
                Vec::from_iter(possible).join(at.language.choose(["\" or \"", "\" ou \""]));
            return Err(match balance {
                Some(balance) => violation!(
                    at,
                    COVERED,
                    "After your earlier decisions the card had {balance}, so the status is \"{possible}\".",
                    "Après vos décisions précédentes, la carte avait {balance} : le statut est donc \"{possible}\"."
                ),
                None => violation!(
                    at,
                    if request.kind() == "pay" { COVERED } else { DECISION_STANDS },
                    "By the first request for this order, its status is \"{possible}\".",
                    "D'après la première requête de cette commande, son statut est \"{possible}\"."
                ),
            });
        }
        self.reported.insert(order.to_owned(), (status, at.now_ns));
        self.books.forget(
            |request| order_of(request) == order,
            |books| _ = books.unreported.remove(order),
        );
        Ok(())
    }

    /// An audit need not wait for a flush, so only one that overlaps no other request is judged.
    fn judge_audit(
        &self,
        at: &Moment,
        request: &Request,
        reply: &Value,
    ) -> Result<(), RuleViolation> {
        let balances = request.field(at, (reply, "balances"), REPLY, Value::as_object)?;
        let payments = request.field(at, (reply, "payments"), REPLY, Value::as_object)?;
        let is_alone = self.requests.open.iter().all(|it| it.kind() == "audit");
        let Some(first) = self
            .books
            .states()
            .next()
            .filter(|_| is_alone && request.follows(Some(self.answered_ns)))
        else {
            return Ok(());
        };
        let is_wrong =
            |(order, (status, _)): &(&String, &(&str, u64))| reply["payments"][*order] != *status;
        if let Some((order, (status, ns))) = self.reported.iter().find(is_wrong) {
            let order = json!(order);
            let violation = violation!(
                at,
                if self.restart.follows(*ns) { DURABLE_DECISION } else { DECISION_STANDS },
                "That does not show the order {order} as \"{status}\", which you had reported.",
                "La commande {order} n'y a pas le statut \"{status}\", que vous aviez annoncé."
            );
            return Err(self.restart.explain(at, *ns, violation));
        }
        let fits = |books: &Books| {
            payments.len() == self.reported.len() + books.unreported.len()
                && books
                    .unreported
                    .iter()
                    .all(|(order, status)| reply["payments"][order] == *status)
                && books
                    .balances
                    .iter()
                    .all(|(card, it)| balances.get(*card).and_then(integer) == Some(*it))
        };
        if self.books.states().any(fits) {
            return Ok(());
        }
        let (found, expected) = (show(&reply["balances"]), json!(first.balances));
        let (count, decided) = (payments.len(), self.reported.len() + first.unreported.len());
        Err(violation!(
            at,
            CHARGE_ONCE,
            "That has {count} payments and the balances {found}. Your {decided} decisions leave {expected}.",
            "On y trouve {count} paiements et les soldes {found}. Vos {decided} décisions laissent {expected}."
        ))
    }
}

impl Model for Bank {
    fn receive(&mut self, at: &Moment, message: &Message) {
        if matches!(message.kind(), "pay" | "cancel" | "audit") {
            let request = self.requests.receive(at, message);
            if request.kind() != "audit" && !self.reported.contains_key(order_of(&request.body)) {
                self.books.begin(request.id, request.body.clone());
            }
        }
    }

    fn send(&mut self, at: &Moment, message: &Message) -> Result<(), RuleViolation> {
        self.end_turn(at)?;
        let Some(request) = self.requests.close(message) else { return Ok(()) };
        let reply = &message.body;
        let judged = match request.kind() {
            "audit" => self.judge_audit(at, &request, reply),
            _ => self.judge_status(at, &request, reply),
        };
        judged.map_err(|violation| request.blame(at, reply, violation))
    }

    fn end_turn(&mut self, at: &Moment) -> Result<(), RuleViolation> {
        self.requests.check_delays(at, REPLY, |_| true)
    }

    fn restart(&mut self, at: &Moment, lost_records: usize) {
        self.books.crash();
        self.requests.open.clear();
        self.restart = Restart::new(at, lost_records);
    }
}
