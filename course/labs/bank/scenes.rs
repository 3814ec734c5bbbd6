//! The scenes of the lab `bank`.

use serde_json::{Value, json};
use tester::{
    fail,
    message::Message,
    rulebook::Rule,
    rules,
    scenes::{Scene, Stage, Stop},
    tell,
};

use crate::shared::workshop::{PEER, REPLY, REPLY_MS, fail_unanswered, show, status_of};

pub(crate) const SCENES: &[Scene] = &[
    Scene {
        name: "payments",
        summary: [
            "Some payments are covered, and others are not.",
            "Certains paiements sont couverts, d'autres non.",
        ],
        node_count: 2,
        rulebook: None,
        script: payments,
    },
    Scene {
        name: "payment-twice",
        summary: ["A payment arrives twice.", "Un paiement arrive deux fois."],
        node_count: 2,
        rulebook: None,
        script: payment_twice,
    },
    Scene {
        name: "cancellations",
        summary: [
            "One cancellation is too late, and another overtakes its payment.",
            "Une annulation arrive trop tard, et une autre double son paiement.",
        ],
        node_count: 2,
        rulebook: None,
        script: cancellations,
    },
    Scene {
        name: "two-payments-at-once",
        summary: [
            "Two payments arrive together, and the card covers only one.",
            "Deux paiements arrivent ensemble, et la carte n'en couvre qu'un.",
        ],
        node_count: 2,
        rulebook: None,
        script: two_payments_at_once,
    },
    Scene {
        name: "bank-crashes",
        summary: [
            "The power fails right after each kind of decision.",
            "Le courant est coupé juste après chaque sorte de décision.",
        ],
        node_count: 2,
        rulebook: None,
        script: bank_crashes,
    },
    Scene {
        name: "copy-during-flush",
        summary: [
            "A copy arrives during the flush, and the power fails after the first reply.",
            "Une copie arrive pendant le flush, et le courant est coupé après la première réponse.",
        ],
        node_count: 2,
        rulebook: None,
        script: copy_during_flush,
    },
];

rules! {
    COVERED = "covered":
        "A new payment is paid and debited if the balance covers it, and declined otherwise.",
        "Un nouveau paiement est accepté et débité si le solde le couvre, et refusé sinon.";
    CHARGE_ONCE = "charge-once":
        "An order is charged at most once. A copy of its payment gets the same answer as the original.",
        "Une commande est débitée au plus une fois. Une copie de son paiement reçoit la même réponse que l'original.";
    DECISION_STANDS = "decision-stands":
        "The first request for an order decides its status for good, whether it is `pay` or `cancel`.",
        "La première requête d'une commande fixe son statut pour de bon, que ce soit `pay` ou `cancel`.";
    DURABLE_DECISION = "durable-decision":
        "A decision must be durable before any reply reports it, because the shop acts on that reply.",
        "Une décision doit être durable avant qu'une réponse l'annonce, car la boutique agit d'après cette réponse.";
}

fn payments(stage: &mut Stage<'_>) -> Result<(), Stop> {
    let mut shop = Shop::new(stage);
    shop.pay("o1", "eve", 30).expect_status("declined", COVERED)?;
    shop.pay("o2", "nobody", 10).expect_status("declined", COVERED)?;
    shop.pay("o3", "eve", 20).expect_status("paid", COVERED)?;
    shop.expect_balance("eve", 0, COVERED)
}

fn payment_twice(stage: &mut Stage<'_>) -> Result<(), Stop> {
    let mut shop = Shop::new(stage);
    shop.pay("o1", "ada", 30).expect_status("paid", COVERED)?;
    tell!(shop.stage, "That reply was lost.", "Cette réponse s'est perdue.");
    shop.pay("o1", "ada", 30).expect_status("paid", CHARGE_ONCE)?;
    shop.expect_balance("ada", 470, CHARGE_ONCE)?;
    shop.pay("o2", "ada", 30).expect_status("paid", COVERED)?;
    shop.expect_balance("ada", 440, COVERED)
}

fn cancellations(stage: &mut Stage<'_>) -> Result<(), Stop> {
    let mut shop = Shop::new(stage);
    shop.pay("o1", "ada", 30).expect_status("paid", COVERED)?;
    shop.cancel("o1").expect_status("paid", DECISION_STANDS)?;
    tell!(
        shop.stage,
        "The network delayed the payment of the next order.",
        "Le réseau a retardé le paiement de la commande suivante."
    );
    shop.cancel("o2").expect_status("cancelled", DECISION_STANDS)?;
    shop.pay("o2", "ada", 10).expect_status("cancelled", DECISION_STANDS)?;
    shop.expect_balance("ada", 470, DECISION_STANDS)
}

fn two_payments_at_once(stage: &mut Stage<'_>) -> Result<(), Stop> {
    let mut shop = Shop::new(stage);
    shop.pay("o1", "eve", 20).pay("o2", "eve", 20);
    let (first, second) = (shop.status()?, shop.status()?);
    if !matches!((first, second), ("paid", "declined") | ("declined", "paid")) {
        return Err(fail!(
            shop.stage,
            COVERED,
            "You answered \"{first}\" and \"{second}\", but the card covers exactly one of them. \
             The second payment must see the first debit, even before its flush has ended.",
            "Vous avez répondu \"{first}\" et \"{second}\", alors que la carte en couvre exactement un. \
             Le second paiement doit voir le premier débit, même avant la fin de son flush."
        ));
    }
    shop.expect_balance("eve", 0, COVERED)
}

fn bank_crashes(stage: &mut Stage<'_>) -> Result<(), Stop> {
    let mut shop = Shop::new(stage);
    shop.pay("o1", "ada", 30).expect_status("paid", COVERED)?;
    shop.expect_to_survive("o1", "paid")?;
    shop.cancel("o2").expect_status("cancelled", DECISION_STANDS)?;
    shop.expect_to_survive("o2", "cancelled")?;
    shop.pay("o3", "eve", 30).expect_status("declined", COVERED)?;
    shop.expect_to_survive("o3", "declined")?;
    shop.expect_balance("ada", 470, DURABLE_DECISION)?;
    shop.pay("o1", "ada", 30).expect_status("paid", CHARGE_ONCE)?;
    shop.cancel("o3").expect_status("declined", DECISION_STANDS)?;
    shop.expect_balance("ada", 470, CHARGE_ONCE)
}

fn copy_during_flush(stage: &mut Stage<'_>) -> Result<(), Stop> {
    let mut shop = Shop::new(stage);
    shop.pay("o1", "ada", 30).pay("o1", "ada", 30).expect_status("paid", COVERED)?;
    shop.expect_to_survive("o1", "paid")?;
    shop.expect_balance("ada", 470, CHARGE_ONCE)
}

/// The shop, as the lab plays it.
struct Shop<'s, 'a> {
    stage: &'s mut Stage<'a>,
    last_id: u64,
    /// The `msg_id` and the type of each request that awaits its reply.
    open: Vec<(u64, &'static str)>,
}

impl<'s, 'a> Shop<'s, 'a> {
    const fn new(stage: &'s mut Stage<'a>) -> Self {
        Self { stage, last_id: 0, open: Vec::new() }
    }

    fn send(&mut self, kind: &'static str, mut body: Value) -> &mut Self {
        self.last_id += 1;
        (body["type"], body["msg_id"]) = (json!(kind), json!(self.last_id));
        self.open.push((self.last_id, kind));
        self.stage.send(PEER, body);
        self
    }

    fn pay(&mut self, order: &str, card: &str, amount: u64) -> &mut Self {
        tell!(
            self.stage,
            "The shop asked you to charge {amount} to the card \"{card}\" for the order {order}.",
            "La boutique vous a demandé de débiter {amount} de la carte \"{card}\" pour la commande {order}."
        );
        self.send("pay", json!({ "order": order, "card": card, "amount": amount }))
    }

    fn cancel(&mut self, order: &str) -> &mut Self {
        tell!(
            self.stage,
            "The shop asked you to cancel the order {order}.",
            "La boutique vous a demandé d'annuler la commande {order}."
        );
        self.send("cancel", json!({ "order": order }))
    }

    /// The next reply to any open request, with the type of that request.
    fn reply(&mut self) -> Result<(&'static str, Message), Stop> {
        let deadline_ns = self.stage.after_ms(REPLY_MS);
        while let Some(message) = self.stage.receive(deadline_ns)? {
            let index = self.open.iter().position(|(id, _)| message.in_reply_to() == Some(*id));
            if let Some(index) = index.filter(|_| message.dest == PEER) {
                return Ok((self.open.remove(index).1, message));
            }
        }
        Err(fail_unanswered(self.stage, self.open[0].1))
    }

    fn status(&mut self) -> Result<&'static str, Stop> {
        let (kind, reply) = self.reply()?;
        status_of(self.stage, kind, &reply, ["paid", "declined", "cancelled"])
    }

    fn expect_status(&mut self, expected: &str, rule: Rule) -> Result<(), Stop> {
        let status = self.status()?;
        if status != expected {
            return Err(fail!(
                self.stage,
                rule,
                "You answered \"{status}\" instead of \"{expected}\".",
                "Vous avez répondu \"{status}\" au lieu de \"{expected}\"."
            ));
        }
        tell!(self.stage, "You answered \"{status}\".", "Vous avez répondu \"{status}\".");
        Ok(())
    }

    fn audit(&mut self) -> Result<Value, Stop> {
        let (_, Message { body, .. }) = self.send("audit", json!({})).reply()?;
        if body["type"] == "audit_ok"
            && body["balances"].is_object()
            && body["payments"].is_object()
        {
            return Ok(body);
        }
        let body = show(&body);
        Err(fail!(
            self.stage,
            REPLY,
            "You answered `audit` with {body} instead of `audit_ok` with the objects `balances` and `payments`.",
            "Vous avez répondu à `audit` par {body} au lieu de `audit_ok` avec les objets `balances` et `payments`."
        ))
    }

    fn expect_balance(&mut self, card: &str, expected: u32, rule: Rule) -> Result<(), Stop> {
        let balance = &self.audit()?["balances"][card];
        if balance.as_f64() == Some(f64::from(expected)) {
            return Ok(());
        }
        let balance = show(balance);
        Err(fail!(
            self.stage,
            rule,
            "In your audit, the balance of \"{card}\" was {balance} instead of {expected}.",
            "Dans votre audit, le solde de \"{card}\" était de {balance} au lieu de {expected}."
        ))
    }

    fn expect_to_survive(&mut self, order: &str, status: &str) -> Result<(), Stop> {
        let lost = self.stage.cut_power()?;
        self.open.clear();
        if self.audit()?["payments"][order] == status {
            return Ok(());
        }
        tell!(
            self.stage,
            "Your audit no longer showed {order} as \"{status}\".",
            "Votre audit n'indiquait plus \"{status}\" pour {order}."
        );
        Err(if lost > 0 {
            fail!(
                self.stage,
                DURABLE_DECISION,
                "When you answered, your record had not been flushed.",
                "Quand vous avez répondu, votre enregistrement attendait encore son flush."
            )
        } else {
            fail!(
                self.stage,
                DURABLE_DECISION,
                "The disk lost nothing, so you did not record this decision, or did not load it.",
                "Le disque n'a rien perdu : vous n'avez pas enregistré cette décision, ou ne l'avez pas relue."
            )
        })
    }
}
