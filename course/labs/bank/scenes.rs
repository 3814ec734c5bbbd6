//! The scenes of the lab `bank`.

use node_tester::{
    scenes::{Stage, Stop},
    tell, translate,
};
use serde_json::{Value, json};

use crate::shared::workshop::{PEER, REPLY_MS};

scenes! {
    "payments", 2, payments:
        "The balance covers some payments, but not others.", "Certains paiements sont couverts, d'autres non.";
    "payment-twice", 2, payment_twice:
        "A payment arrives twice.", "Un paiement arrive deux fois.";
    "cancellations", 2, cancellations:
        "One cancellation is too late, and another overtakes its payment.",
        "Une annulation arrive trop tard, et une autre double son paiement.";
    "two-payments-at-once", 2, two_payments_at_once:
        "Two payments arrive together, and the card covers only one.",
        "Deux paiements arrivent ensemble, et la carte n'en couvre qu'un.";
    "bank-crashes", 2, bank_crashes:
        "The power fails right after each kind of decision.",
        "Le courant est coupé juste après chaque sorte de décision.";
    "copy-during-flush", 2, copy_during_flush:
        "A copy arrives during the flush, and the power fails after the first reply.",
        "Une copie arrive pendant le flush, et le courant est coupé après la première réponse.";
}

fn payments(shop: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    shop.pay("o1", "eve", 30).wait_for_reply()?;
    shop.pay("o2", "nobody", 10).wait_for_reply()?;
    shop.pay("o3", "eve", 20).wait_for_reply()?.audit()
}

fn payment_twice(shop: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    shop.pay("o1", "ada", 30).wait_for_reply()?;
    tell!(shop.stage, "That reply was lost.", "Cette réponse s'est perdue.");
    shop.pay("o1", "ada", 30).wait_for_reply()?.audit()?;
    shop.pay("o2", "ada", 30).wait_for_reply()?.audit()
}

fn cancellations(shop: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    shop.pay("o1", "ada", 30).wait_for_reply()?;
    shop.cancel("o1").wait_for_reply()?;
    tell!(
        shop.stage,
        "The network delayed the payment of the next order.",
        "Le réseau a retardé le paiement de la commande suivante."
    );
    shop.cancel("o2").wait_for_reply()?;
    shop.pay("o2", "ada", 10).wait_for_reply()?.audit()
}

fn two_payments_at_once(shop: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    shop.pay("o1", "eve", 20).pay("o2", "eve", 20).wait_for_reply()?.wait_for_reply()?.audit()
}

fn bank_crashes(shop: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    shop.pay("o1", "ada", 30).wait_for_reply()?.cut_power()?;
    shop.cancel("o2").wait_for_reply()?.cut_power()?;
    shop.pay("o3", "eve", 30).wait_for_reply()?.cut_power()?;
    shop.pay("o1", "ada", 30).wait_for_reply()?;
    shop.cancel("o3").wait_for_reply()?.audit()
}

fn copy_during_flush(shop: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    shop.pay("o1", "ada", 30).pay("o1", "ada", 30).wait_for_reply()?.cut_power()
}

/// The shop, as the lab plays it.
struct Cluster<'s, 'a> {
    stage: &'s mut Stage<'a>,
    last_id: u64,
    /// The `msg_id`s of the requests that await their replies.
    open: Vec<u64>,
}

impl<'s, 'a> Cluster<'s, 'a> {
    const fn new(stage: &'s mut Stage<'a>) -> Self {
        Self { stage, last_id: 0, open: Vec::new() }
    }

    fn numbered(&mut self, mut body: Value) -> Value {
        self.last_id += 1;
        body["msg_id"] = json!(self.last_id);
        self.open.push(self.last_id);
        body
    }

    fn pay(&mut self, order: &str, card: &str, amount: u64) -> &mut Self {
        let body =
            self.numbered(json!({ "type": "pay", "order": order, "card": card, "amount": amount }));
        let sentence = translate!(
            self.stage.language(),
            "The shop {PEER} asked you to charge {amount} to the card \"{card}\" for the order {order}.",
            "La boutique {PEER} vous a demandé de débiter {amount} de la carte \"{card}\" pour la commande {order}."
        );
        self.stage.send_told(PEER, body, sentence);
        self
    }

    fn cancel(&mut self, order: &str) -> &mut Self {
        let body = self.numbered(json!({ "type": "cancel", "order": order }));
        let sentence = translate!(
            self.stage.language(),
            "The shop {PEER} asked you to cancel the order {order}.",
            "La boutique {PEER} vous a demandé d'annuler la commande {order}."
        );
        self.stage.send_told(PEER, body, sentence);
        self
    }

    /// Waits for the next reply to any open request.
    fn wait_for_reply(&mut self) -> Result<&mut Self, Stop> {
        let deadline_ns = self.stage.after_ms(REPLY_MS);
        while let Some(message) = self.stage.receive(deadline_ns)? {
            if message.dest != PEER {
                continue;
            }
            let index = self.open.iter().position(|id| message.in_reply_to() == Some(*id));
            let Some(index) = index else { continue };
            self.open.remove(index);
            if let Some(status) = message.body.get("status") {
                tell!(self.stage, "You answered {status}.", "Vous avez répondu {status}.");
            }
            break;
        }
        Ok(self)
    }

    fn audit(&mut self) -> Result<(), Stop> {
        let body = self.numbered(json!({ "type": "audit" }));
        self.stage.send(PEER, body);
        self.wait_for_reply().map(drop)
    }

    /// Cuts the power, and queries the bank to see which state survived.
    fn cut_power(&mut self) -> Result<(), Stop> {
        self.stage.cut_power()?;
        self.open.clear();
        self.audit()
    }
}
