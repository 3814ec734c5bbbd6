//! `shop`: customers order from the shop `n0`, which charges their cards at the bank `n1`.
//!
//! The clients of the bank are other merchants, who charge the same cards. The invariants judge every message. In the
//! end both nodes answer `audit`, and their records must agree. The number of an order determines its contents, so a
//! repeated order is an exact copy.

use std::collections::BTreeSet;

use kernel::Rng;
use node_tester::{
    SECOND_NS,
    history::Operation,
    language::Language,
    options::Options,
    translate,
    verdict::{Verdict, Violation},
    workloads::{
        CustomWorkload, Workload, WorkloadKind,
        replies::{ReplyFields, reply, show},
        shared_rules::violation,
    },
};
use serde_json::{Value, json};

use super::invariants::{PRICE, Payments};
use crate::shared::workshop::{CARDS, FINAL_AUDIT, ORDER_STAYS_OPEN, RECORDS_DISAGREE};

pub(crate) const KIND: WorkloadKind = WorkloadKind::Custom(&CustomWorkload {
    name: "shop",
    create: |options| Ok(Box::new(Shop::new(options)?)),
    invariants: Some(|at| Some(Box::new(Payments::new(at)))),
    reply_fields: ReplyFields::Any,
    has_refusals: false,
});

const SHOP: usize = 0;
const BANK: usize = 1;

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

    /// The statuses of the orders in the final audit of a node.
    fn final_statuses<'a>(
        &self,
        history: &'a [Operation],
        node: usize,
        name: &str,
    ) -> Result<&'a Value, Box<Violation>> {
        let index =
            history.iter().position(|operation| operation.is_final && operation.node == node);
        let body = index.and_then(|index| reply(KIND, &history[index]));
        body.map(|body| &body[name]).ok_or_else(|| {
            let summary = translate!(
                self.language,
                "n{node} sent no `audit_ok`.",
                "n{node} n'a pas envoyé de `audit_ok`."
            );
            violation(FINAL_AUDIT, self.language, summary, index.as_slice())
        })
    }

    fn compare_audits(&self, history: &[Operation]) -> Result<(), Box<Violation>> {
        let at_shop = self.final_statuses(history, SHOP, "orders")?;
        let at_bank = self.final_statuses(history, BANK, "payments")?;
        for (index, operation) in
            history.iter().enumerate().filter(|(_, operation)| operation.kind() == "order")
        {
            let order = operation.request["order"].as_str().unwrap_or_default();
            if at_shop[order] == "open" {
                let summary = translate!(
                    self.language,
                    "The order {order} is still open: the shop has stopped asking, or the bank does not answer.",
                    "La commande {order} est encore ouverte : la boutique ne demande plus, ou la banque ne répond pas."
                );
                return Err(violation(ORDER_STAYS_OPEN, self.language, summary, &[index]));
            }
            if (at_shop[order] == "paid") != (at_bank[order] == "paid") {
                let shop = show(&at_shop[order]);
                let bank = show(&at_bank[order]);
                let summary = translate!(
                    self.language,
                    "The order {order} is {shop} at the shop, and {bank} at the bank.",
                    "La commande {order} est {shop} à la boutique, et {bank} à la banque."
                );
                return Err(violation(RECORDS_DISAGREE, self.language, summary, &[index]));
            }
        }
        Ok(())
    }
}

impl Workload for Shop {
    fn request(&mut self, number: u64, client: usize, rng: &mut Rng) -> Value {
        let serial = number / 3 + rng.below(2);
        let cancels = rng.below(3) == 0;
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
        let last = serial + u64::from(serial.is_multiple_of(4));
        let animals: Vec<String> = (serial..=last).map(|number| format!("cat{number}")).collect();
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
        let violation = (!history.is_empty()).then(|| self.compare_audits(history).err()).flatten();
        Verdict { violation: violation.map(|violation| *violation), ..Verdict::default() }
    }
}

#[cfg(test)]
mod tests {
    use node_tester::history::{Moment, Operation, Outcome};
    use serde_json::{Value, json};

    use super::{BANK, KIND, Options, SHOP, Shop, Workload};

    fn operation(node: usize, request: Value, reply: Value) -> Operation {
        let start = Moment { order: 0, ns: 0 };
        let is_final = request["type"] == "audit";
        let outcome = Outcome::Reply(reply);
        Operation {
            client: node,
            node,
            request,
            outcome,
            start,
            end: start,
            is_final,
            is_interrupted: false,
        }
    }

    /// A shop that reuses a `msg_id` can attribute a reply to the wrong order, which no single message reveals.
    #[test]
    fn an_order_is_paid_in_both_final_audits_or_in_neither() {
        let rule = |at_shop: &str, at_bank: &str| {
            let audit = |node, field: &str, status| {
                operation(
                    node,
                    json!({ "type": "audit" }),
                    json!({ "type": "audit_ok", field: { "o1": status } }),
                )
            };
            let order = operation(
                SHOP,
                json!({ "type": "order", "order": "o1" }),
                json!({ "type": "order_ok" }),
            );
            let history = [order, audit(SHOP, "orders", at_shop), audit(BANK, "payments", at_bank)];
            Shop::new(&Options::new(KIND, 2))
                .unwrap()
                .check(&history, 0)
                .violation
                .map(|violation| violation.rule)
        };
        assert_eq!([rule("paid", "paid"), rule("unpaid", "cancelled")], [None; 2]);
        assert_eq!(
            [rule("paid", "declined"), rule("unpaid", "paid")],
            [Some("records-disagree"); 2]
        );
    }
}
