//! `shop`: customers order from the shop `n0`, which charges their cards at the bank `n1`.
//!
//! The clients of the bank are other merchants, who charge the same cards. In the end both nodes answer `audit`, and
//! their records must agree with each other and with every reply. The number of an order determines its contents, so
//! a repeated order is an exact copy.

use std::collections::{BTreeMap, BTreeSet};

use kernel::Rng;
use serde_json::{Value, json};
use tester::{
    SECOND_NS,
    history::Operation,
    language::Language,
    options::Options,
    translate,
    verdict::{Verdict, Violation},
    workloads::{
        CustomWorkload, Workload, WorkloadKind,
        replies::{ReplyFields, integer, items, reply, show},
    },
};

pub(crate) const KIND: WorkloadKind = WorkloadKind::Custom(&CustomWorkload {
    name: "shop",
    create: |options| Ok(Box::new(Shop::new(options)?)),
    invariants: Some(|_| Some(Box::new(super::invariants::Payments::default()))),
    reply_fields: ReplyFields::Any,
    has_refusals: false,
});

const SHOP: usize = 0;
const BANK: usize = 1;
const CARDS: [(&str, i64); 3] = [("ada", 500), ("bob", 200), ("eve", 20)];
const PRICE: i64 = 10;

struct Shop {
    language: Language,
    /// The clients that cancel their order as soon as it is accepted.
    cancelling: BTreeSet<usize>,
    audited: BTreeSet<usize>,
}

impl Shop {
    fn new(options: &Options) -> Result<Self, String> {
        if options.node_count != 2 || options.concurrency < 2 {
            return Err("The workload shop needs --node-count 2, for the shop and the bank, and at least 2 clients."
                .to_owned());
        }
        Ok(Self {
            language: options.language,
            cancelling: BTreeSet::new(),
            audited: BTreeSet::new(),
        })
    }
}

impl Workload for Shop {
    fn request(&mut self, number: u64, client: usize, rng: &mut Rng) -> Value {
        let (serial, cancels) = (number / 3 + rng.below(2), rng.below(3) == 0);
        let card = CARDS[(serial % 3) as usize].0;
        if client % 2 == BANK {
            let order = format!("m{serial}");
            return if cancels {
                json!({ "type": "cancel", "order": order })
            } else {
                json!({ "type": "pay", "order": order, "card": card, "amount": PRICE })
            };
        }
        if cancels {
            self.cancelling.insert(client);
        }
        // Every fourth order also wants the animal of the next one.
        let last = serial + u64::from(serial % 4 == 0);
        let animals: Vec<String> = (serial..=last).map(|it| format!("cat{it}")).collect();
        json!({ "type": "order", "order": format!("o{serial}"), "animals": animals, "card": card })
    }

    fn follow_up(&mut self, operation: &Operation) -> Option<Value> {
        let kind = if self.cancelling.remove(&operation.client) { "cancel" } else { "status" };
        (operation.kind() == "order" && reply(KIND, operation).is_some())
            .then(|| json!({ "type": kind, "order": operation.request["order"] }))
    }

    fn has_final_phase(&self) -> bool {
        true
    }

    fn final_request(&mut self, client: usize) -> Option<Value> {
        self.audited.insert(client % 2).then(|| json!({ "type": "audit" }))
    }

    fn timeout_ns(&self) -> u64 {
        SECOND_NS
    }

    fn check(&self, history: &[Operation], _server_messages: u64) -> Verdict {
        if history.is_empty() {
            return Verdict::default();
        }
        let violation = match Audits::new(self.language, history) {
            Err(violation) => Some(*violation),
            Ok(audits) => audits
                .find_changed_status()
                .or_else(|| audits.find_wrong_balance())
                .or_else(|| audits.find_open_order())
                .or_else(|| audits.find_disagreement())
                .or_else(|| audits.find_second_owner()),
        };
        Verdict { violation, ..Verdict::default() }
    }
}

/// The final records of both nodes.
struct Audits<'a> {
    language: Language,
    history: &'a [Operation],
    /// The status of each order, at the shop and at the bank.
    statuses: [&'a Value; 2],
    balances: &'a Value,
    /// For each order, the index of the first `order` or `pay` that a client sent.
    placed: BTreeMap<&'a str, usize>,
}

impl<'a> Audits<'a> {
    fn new(language: Language, history: &'a [Operation]) -> Result<Self, Box<Violation>> {
        let field = |node: usize, name: &str| {
            let index = history.iter().position(|it| it.is_final && it.node == node);
            let body = index.and_then(|index| reply(KIND, &history[index]));
            body.map(|body| &body[name]).filter(|value| value.is_object()).ok_or_else(|| {
                let guarantee = [
                    "Ten seconds after the last fault, the shop n0 and the bank n1 must answer `audit`.",
                    "Dix secondes après la dernière panne, la boutique n0 et la banque n1 doivent répondre à `audit`.",
                ];
                let summary = translate!(
                    language,
                    "n{node} sent no `audit_ok` with the object `{name}`.",
                    "n{node} n'a pas envoyé de `audit_ok` avec l'objet `{name}`."
                );
                Box::new(violation("no-final-answer", language.choose(guarantee), summary, index))
            })
        };
        let placed =
            history.iter().enumerate().rev().filter(|(_, it)| it.request["card"].is_string());
        Ok(Self {
            language,
            history,
            statuses: [field(SHOP, "orders")?, field(BANK, "payments")?],
            balances: field(BANK, "balances")?,
            placed: placed.map(|(index, operation)| (order_of(operation), index)).collect(),
        })
    }

    /// The orders that customers have sent to the shop, each with the index of its first request.
    fn orders(&self) -> impl Iterator<Item = (&'a str, usize)> {
        let placed = self.placed.iter().map(|(order, index)| (*order, *index));
        placed.filter(|(_, index)| self.history[*index].node == SHOP)
    }

    fn find_changed_status(&self) -> Option<Violation> {
        self.history.iter().enumerate().filter(|(_, it)| !it.is_final).find_map(|(index, operation)| {
            let (node, order) = (operation.node, order_of(operation));
            let told = &reply(KIND, operation)?["status"];
            let last = &self.statuses[node][order];
            if !last.is_null() && (told == last || (node == SHOP && told == "open")) {
                return None;
            }
            let (told, last) = (show(told), show(last));
            let name = self.language.choose([["The shop", "La boutique"], ["The bank", "La banque"]][node]);
            let guarantee = [
                "A node must keep every order that it has reported, and only the status \"open\" may change.",
                "Un nœud doit garder toute commande qu'il a annoncée, et seul le statut \"open\" peut changer.",
            ];
            let summary = translate!(
                self.language,
                "{name} n{node} reported {order} as {told}, but its audit has {last} for it.",
                "{name} n{node} a annoncé {told} pour {order}, mais son audit indique {last}."
            );
            Some(violation("status-changed", self.language.choose(guarantee), summary, [index]))
        })
    }

    fn find_wrong_balance(&self) -> Option<Violation> {
        CARDS.into_iter().find_map(|(card, initial)| {
            let paid = self.placed.iter().filter(|(order, index)| {
                self.statuses[BANK][**order] == "paid" && self.history[**index].request["card"] == card
            });
            let paid: Vec<usize> = paid.map(|(_, index)| *index).collect();
            let total: i64 = paid.iter().map(|index| amount(&self.history[*index].request)).sum();
            if total <= initial && integer(&self.balances[card]) == Some(initial - total) {
                return None;
            }
            let balance = show(&self.balances[card]);
            let guarantee = [
                "A card is debited once for each paid order and for nothing else, and is never overdrawn.",
                "Une carte est débitée une fois par commande payée et pour rien d'autre, sans jamais de découvert.",
            ];
            let summary = translate!(
                self.language,
                "The card \"{card}\" began with {initial}, and its paid orders cost {total}. Its balance is {balance}.",
                "La carte \"{card}\" avait {initial}, et ses commandes payées coûtent {total}. Il lui reste {balance}."
            );
            Some(violation("wrong-balance", self.language.choose(guarantee), summary, paid.into_iter().take(5)))
        })
    }

    fn find_open_order(&self) -> Option<Violation> {
        let (order, index) =
            self.orders().find(|(order, _)| self.statuses[SHOP][*order] == "open")?;
        let guarantee = [
            "Ten seconds after the last fault, no order may be open.",
            "Dix secondes après la dernière panne, aucune commande ne doit rester ouverte.",
        ];
        let summary = translate!(
            self.language,
            "The order {order} is still open: the shop has stopped asking, or the bank does not answer.",
            "La commande {order} est encore ouverte : la boutique ne demande plus, ou la banque ne répond pas."
        );
        Some(violation("order-stays-open", self.language.choose(guarantee), summary, [index]))
    }

    fn find_disagreement(&self) -> Option<Violation> {
        let is_paid = |node: usize, order: &str| self.statuses[node][order] == "paid";
        let (order, index) =
            self.orders().find(|(order, _)| is_paid(SHOP, order) != is_paid(BANK, order))?;
        let [shop, bank] = self.statuses.map(|statuses| show(&statuses[order]));
        let guarantee = [
            "An order is paid at the shop if and only if it is paid at the bank.",
            "Une commande est payée à la boutique si et seulement si elle l'est à la banque.",
        ];
        let summary = translate!(
            self.language,
            "The order {order} is {shop} at the shop, and {bank} at the bank.",
            "La commande {order} est {shop} à la boutique, et {bank} à la banque."
        );
        Some(violation("records-disagree", self.language.choose(guarantee), summary, [index]))
    }

    fn find_second_owner(&self) -> Option<Violation> {
        let mut owners = BTreeMap::new();
        let paid = self.orders().filter(|(order, _)| self.statuses[SHOP][*order] == "paid");
        let mut sales = paid.flat_map(|(_, index)| {
            items(&self.history[index].request["animals"]).iter().map(move |it| (show(it), index))
        });
        let (animal, indexes) = sales.find_map(|(animal, index)| {
            Some((animal.clone(), [owners.insert(animal, index)?, index]))
        })?;
        let guarantee =
            ["An animal is sold at most once.", "Un animal est vendu au plus une fois."];
        let summary = translate!(
            self.language,
            "Two paid orders contain {animal}.",
            "Deux commandes payées contiennent {animal}."
        );
        Some(violation("one-owner", self.language.choose(guarantee), summary, indexes))
    }
}

fn order_of(operation: &Operation) -> &str {
    operation.request["order"].as_str().unwrap_or_default()
}

/// What a `pay` or an `order` costs.
fn amount(request: &Value) -> i64 {
    request["amount"]
        .as_i64()
        .unwrap_or_else(|| items(&request["animals"]).iter().map(|_| PRICE).sum())
}

fn violation(
    rule: &'static str,
    guarantee: &str,
    summary: String,
    cited: impl IntoIterator<Item = usize>,
) -> Violation {
    let evidence = cited.into_iter().map(|index| (index, String::new())).collect();
    Violation { rule, guarantee: guarantee.to_owned(), summary, evidence, ..Violation::default() }
}
