//! The rules of the lab `shop`: which status a purchase may have, and what the bank must hear about it.

use std::collections::BTreeMap;

use serde_json::Value;
use tester::{
    MILLISECOND_NS, SECOND_NS,
    explain::format_body,
    message::{Message, code},
    rulebook::{Model, Moment, RuleViolation},
    rules, violation,
    workloads::replies::{integer, items},
};

use super::scenes::{BANK_DECIDES, BANK_REQUEST, DURABLE_ORDER, KEEP_ASKING, ONE_OWNER, SETTLE_MS};
use crate::shared::{
    requests::{PROMPT_NS, Request, Requests, Restart, SLACK_NS, error_code, text},
    workshop::{PEER, REPLY},
};

rules! {
    CANCEL_REQUEST = "cancel-request":
        "When a customer has cancelled an open order, the shop sends the bank `cancel` and no longer `pay`, also after \
         a crash.",
        "Quand un client a annulé une commande ouverte, la boutique envoie `cancel` à la banque, et plus `pay`, même \
         après une panne.";
}

const PRICE: usize = 10;
const RETRY_NS_MAX: u64 = 5 * SECOND_NS + SLACK_NS;
const SETTLE_NS: u64 = SETTLE_MS * MILLISECOND_NS;
const STATUSES: [&str; 3] = ["open", "paid", "unpaid"];

#[derive(Default)]
struct Purchase {
    card: Value,
    animals: Vec<Value>,
    arrived_ns: u64,
    /// When a customer or the bank first heard of it.
    known_ns: Option<u64>,
    /// When it first showed that it has got its animals.
    accepted_ns: Option<u64>,
    /// The status that follows from the bank's decision, and when that last arrived.
    decision: Option<(&'static str, u64)>,
    /// When this process had to have acted on that decision.
    settled_ns: Option<u64>,
    /// The final status that a reply has reported, and when.
    closed: Option<(&'static str, u64)>,
    cancelled_ns: Option<u64>,
    /// While it is surely open: since when the bank has waited for the next attempt.
    waits_since_ns: Option<u64>,
}

impl Purchase {
    /// True if it has got its animals, and nothing can have released them.
    fn holds(&self) -> bool {
        self.accepted_ns.is_some() && self.decision.is_none_or(|(status, _)| status == "paid")
    }

    fn was_released_before(&self, ns: u64) -> bool {
        let settled = self.decision.map(|(status, _)| status).zip(self.settled_ns);
        self.closed
            .into_iter()
            .chain(settled)
            .any(|(status, since_ns)| status == "unpaid" && since_ns < ns)
    }
}

#[derive(Default)]
pub(super) struct Shop {
    requests: Requests,
    /// By their numbers as JSON.
    purchases: BTreeMap<String, Purchase>,
    /// By the `msg_id` of a request to the bank: its purchase, and when it was sent.
    calls: BTreeMap<String, (String, u64)>,
    /// A classmate's bank may change a decision. What the shop says after that is not its fault.
    has_faulty_bank: bool,
    restart: Restart,
}

impl Shop {
    /// The other purchases that want one of the same animals.
    fn rivals(&self, order: &str) -> impl Iterator<Item = (&String, &Purchase)> {
        let animals = self.purchases.get(order).map_or(&[][..], |purchase| &purchase.animals);
        let is_rival = move |other: &Purchase| other.animals.iter().any(|it| animals.contains(it));
        self.purchases.iter().filter(move |(number, other)| *number != order && is_rival(other))
    }

    /// Judges the claim that a purchase has held its animals at some time since `since_ns`.
    fn judge_holding(&self, at: &Moment, order: &str, since_ns: u64) -> Result<(), RuleViolation> {
        let may_be_released =
            self.purchases[order].decision.is_some_and(|(status, _)| status == "unpaid");
        let mut holders = self.rivals(order).filter(|(_, rival)| rival.holds());
        let Some((rival, _)) =
            holders.find(|(_, it)| !may_be_released || it.accepted_ns < Some(since_ns))
        else {
            return Ok(());
        };
        Err(violation!(
            at,
            ONE_OWNER,
            "But the order {rival} held one of the animals of {order}.",
            "Or la commande {rival} retenait l'un des animaux de {order}."
        ))
    }

    /// Judges a status that a reply gives a purchase; `None` says that it does not exist.
    fn judge_status(
        &self,
        at: &Moment,
        request: &Request,
        order: &str,
        status: Option<&str>,
    ) -> Result<(), RuleViolation> {
        let (purchase, status) = match (self.purchases.get(order), status) {
            (Some(purchase), Some(status)) => (purchase, status),
            (None, Some(_)) => {
                return Err(violation!(
                    at,
                    REPLY,
                    "But nobody had sent {order}.",
                    "Or personne n'avait envoyé {order}."
                ));
            }
            (purchase, None) => {
                let known_ns =
                    purchase.and_then(|it| it.known_ns).filter(|ns| request.follows(Some(*ns)));
                let Some(known_ns) = known_ns else { return Ok(()) };
                let violation = violation!(
                    at,
                    DURABLE_ORDER,
                    "But you had already told a customer or the bank about {order}.",
                    "Or vous aviez déjà parlé de {order} à un client ou à la banque."
                );
                return Err(self.restart.explain(at, known_ns, violation));
            }
        };
        let contradicts = |(closed, ns): &(&str, u64)| {
            *closed != status && (status != "open" || request.follows(Some(*ns)))
        };
        if let Some((closed, ns)) = purchase.closed.filter(contradicts) {
            let violation = violation!(
                at,
                if self.restart.follows(ns) { DURABLE_ORDER } else { BANK_DECIDES },
                "But you had already reported {order} as \"{closed}\".",
                "Or vous aviez déjà annoncé \"{closed}\" pour {order}."
            );
            return Err(self.restart.explain(at, ns, violation));
        }
        match purchase.decision.map(|(decided, _)| decided) {
            Some(decided)
                if status != decided
                    && (status != "open" || request.follows(purchase.settled_ns)) =>
            {
                Err(violation!(
                    at,
                    BANK_DECIDES,
                    "But by the reply of the bank, {order} was \"{decided}\".",
                    "Or, d'après la réponse de la banque, {order} était \"{decided}\"."
                ))
            }
            None if status == "paid" || (status == "unpaid" && purchase.accepted_ns.is_some()) => {
                Err(violation!(
                    at,
                    BANK_DECIDES,
                    "But the bank had reported no decision about {order}.",
                    "Or la banque n'avait annoncé aucune décision pour {order}."
                ))
            }
            None if status == "unpaid" && purchase.closed.is_none() => {
                self.judge_refusal(at, order)
            }
            _ if status == "unpaid" => Ok(()),
            _ => self.judge_holding(at, order, request.arrived_ns),
        }
    }

    fn judge_refusal(&self, at: &Moment, order: &str) -> Result<(), RuleViolation> {
        let arrived_ns = self.purchases[order].arrived_ns;
        if self.rivals(order).any(|(_, rival)| !rival.was_released_before(arrived_ns)) {
            return Ok(());
        }
        Err(violation!(
            at,
            ONE_OWNER,
            "But all animals of {order} were free, and the bank had reported no decision.",
            "Or tous les animaux de {order} étaient libres, et la banque n'avait annoncé aucune décision."
        ))
    }

    fn judge_reply(
        &mut self,
        at: &Moment,
        request: &Request,
        reply: &Value,
    ) -> Result<(), RuleViolation> {
        let parse = |status: &Value| STATUSES.into_iter().find(|known| status == known);
        // An audit need not wait for a flush, so it promises nothing.
        if request.kind() == "audit" {
            let listed = request.field(at, (reply, "orders"), REPLY, |orders| {
                let entry = |(order, status): (&String, _)| {
                    Some((Value::from(&**order).to_string(), parse(status)?))
                };
                orders.as_object()?.iter().map(entry).collect::<Option<BTreeMap<_, _>>>()
            })?;
            let mut orders =
                listed.keys().chain(self.purchases.keys().filter(|it| !listed.contains_key(*it)));
            return orders.try_for_each(|order| {
                self.judge_status(at, request, order, listed.get(order).copied())
            });
        }
        let order = request.text("order");
        if error_code(reply) == Some(code::KEY_DOES_NOT_EXIST) && request.kind() != "order" {
            return self.judge_status(at, request, &order, None);
        }
        let status = request.field(at, (reply, "status"), REPLY, parse)?;
        self.judge_status(at, request, &order, Some(status))?;
        let purchase = self.purchases.entry(order).or_default();
        purchase.known_ns.get_or_insert(at.now_ns);
        if status != "unpaid" {
            purchase.accepted_ns.get_or_insert(at.now_ns);
        }
        if status != "open" {
            purchase.closed.get_or_insert((status, at.now_ns));
            purchase.waits_since_ns = None;
            return Ok(());
        }
        if purchase.closed.is_none()
            && purchase.decision.is_none_or(|(_, ns)| request.follows(Some(ns + SETTLE_NS)))
        {
            purchase.waits_since_ns.get_or_insert(at.now_ns);
        }
        if request.kind() == "cancel" && purchase.cancelled_ns.is_none() {
            purchase.cancelled_ns = Some(at.now_ns);
            purchase.waits_since_ns = purchase.waits_since_ns.map(|_| at.now_ns);
        }
        Ok(())
    }

    fn judge_call(&mut self, at: &Moment, message: &Message) -> Result<(), RuleViolation> {
        let (body, is_payment) = (&message.body, message.kind() == "pay");
        let order = text(&body["order"]);
        let is_right = |purchase: &&Purchase| {
            let amount = integer(&body["amount"]).and_then(|amount| usize::try_from(amount).ok());
            let is_priced =
                body["card"] == purchase.card && amount == Some(PRICE * purchase.animals.len());
            if is_payment { is_priced } else { message.kind() == "cancel" }
        };
        let Some(purchase) = self.purchases.get(&order).filter(is_right) else {
            return Err(violation!(
                at,
                BANK_REQUEST,
                "That is not the `pay` or `cancel` of any customer's order.",
                "Ce n'est le `pay` ou le `cancel` d'aucune commande."
            ));
        };
        let is_late =
            |ns: &u64| self.restart.follows(*ns) || (at.is_scene() && at.now_ns > ns + SECOND_NS);
        if let Some(ns) = purchase.cancelled_ns.filter(|ns| is_payment && is_late(ns)) {
            let violation = violation!(
                at,
                CANCEL_REQUEST,
                "But you had confirmed that the customer cancels this order.",
                "Or vous aviez confirmé que le client annule cette commande."
            );
            return Err(self.restart.explain(at, ns, violation));
        }
        if is_payment && purchase.decision.is_none() {
            if purchase.closed.is_some() {
                return Err(violation!(
                    at,
                    ONE_OWNER,
                    "But you had refused this order, so it must not be charged.",
                    "Or vous aviez refusé cette commande : elle ne doit pas être débitée."
                ));
            }
            self.judge_holding(at, &order, at.now_ns)?;
        }
        self.calls.insert(text(&body["msg_id"]), (order.clone(), at.now_ns));
        let purchase = self.purchases.entry(order).or_default();
        purchase.known_ns.get_or_insert(at.now_ns);
        if is_payment && purchase.decision.is_none() {
            purchase.accepted_ns.get_or_insert(at.now_ns);
            purchase.waits_since_ns.get_or_insert(at.now_ns);
        }
        if !is_payment || purchase.cancelled_ns.is_none() {
            purchase.waits_since_ns = purchase.waits_since_ns.map(|_| at.now_ns);
        }
        Ok(())
    }

    fn receive_decision(&mut self, at: &Moment, body: &Value) {
        let Some((order, sent_ns)) = self.calls.get(&text(&body["in_reply_to"])) else { return };
        let Some(purchase) = self.purchases.get_mut(order) else { return };
        let status = if body["status"] == "paid" { "paid" } else { "unpaid" };
        self.has_faulty_bank |= purchase.decision.is_some_and(|(earlier, _)| earlier != status);
        purchase.decision = Some((status, at.now_ns));
        purchase.waits_since_ns = None;
        if at.is_scene() && at.now_ns <= sent_ns + PROMPT_NS && !self.restart.follows(*sent_ns + 1)
        {
            purchase.settled_ns.get_or_insert(at.now_ns + SETTLE_NS);
        }
    }
}

impl Model for Shop {
    fn receive(&mut self, at: &Moment, message: &Message) {
        let body = &message.body;
        match message.kind() {
            "pay_ok" | "cancel_ok" => return self.receive_decision(at, body),
            "order" => {
                self.purchases.entry(text(&body["order"])).or_insert_with(|| Purchase {
                    card: body["card"].clone(),
                    animals: items(&body["animals"]).to_vec(),
                    arrived_ns: at.now_ns,
                    ..Purchase::default()
                });
            }
            "status" | "cancel" | "audit" => {}
            _ => return,
        }
        self.requests.receive(at, message);
    }

    fn send(&mut self, at: &Moment, message: &Message) -> Result<(), RuleViolation> {
        if self.has_faulty_bank {
            return Ok(());
        }
        self.end_turn(at)?;
        let body = &message.body;
        if let Some(request) = self.requests.close(message) {
            return self
                .judge_reply(at, &request, body)
                .map_err(|violation| request.blame(at, body, violation));
        }
        if message.dest != PEER || message.kind() == "audit" {
            return Ok(());
        }
        self.judge_call(at, message).map_err(|violation| {
            let (sent, sentence) = (format_body(body), &violation.sentence);
            let sentence = tester::translate!(
                at.language,
                "You sent {sent} to the bank. {sentence}",
                "Vous avez envoyé {sent} à la banque. {sentence}"
            );
            RuleViolation { sentence, ..violation }
        })
    }

    fn end_turn(&mut self, at: &Moment) -> Result<(), RuleViolation> {
        self.requests.check_delays(at, REPLY, |_| true)?;
        let is_late =
            |it: &Purchase| it.waits_since_ns.is_some_and(|ns| at.now_ns > ns + RETRY_NS_MAX);
        let Some((order, purchase)) =
            self.purchases.iter().find(|(_, it)| at.is_scene() && is_late(it))
        else {
            return Ok(());
        };
        let kind = if purchase.cancelled_ns.is_some() { "cancel" } else { "pay" };
        Err(violation!(
            at,
            KEEP_ASKING,
            "For more than 5 seconds you sent no `{kind}` for {order} to the bank, although the order was open.",
            "Pendant plus de 5 secondes, vous n'avez envoyé à la banque aucun `{kind}` pour {order}, alors que la \
             commande était ouverte."
        ))
    }

    fn restart(&mut self, at: &Moment, lost_records: usize) {
        for purchase in self.purchases.values_mut() {
            purchase.settled_ns = None;
            purchase.waits_since_ns = purchase.waits_since_ns.map(|_| at.now_ns);
        }
        self.requests.open.clear();
        self.restart = Restart::new(at, lost_records);
    }
}
