//! The scenes of the lab `shop`. A shop may ask the bank as often as it likes, and may cancel a payment by itself.

use node_tester::{
    message::Message,
    scenes::{Stage, Stop},
    tell, translate,
};
use serde_json::{Value, json};

use super::model::SETTLE_MS;
use crate::shared::workshop::{PEER, REPLY_MS};

scenes! {
    "orders", 2, orders:
        "One order is declined, one is paid, and one asks for an animal that is already sold.",
        "Une commande est refusée, une autre est payée, et une troisième porte sur un animal vendu.";
    "lost-replies", 2, lost_replies:
        "The bank charges the card, but its replies are lost for a long time.",
        "La banque débite la carte, mais ses réponses se perdent pendant longtemps.";
    "crash-after-order", 2, crash_after_order:
        "The power fails right after the shop has accepted an order.",
        "Le courant est coupé juste après que la boutique a accepté une commande.";
    "crash-after-payment", 2, crash_after_payment:
        "The power fails right after the shop has asked for a payment.",
        "Le courant est coupé juste après que la boutique a demandé un paiement.";
    "cancel-in-time", 2, cancel_in_time:
        "A customer cancels before the payment has arrived, and the power fails.",
        "Un client annule avant l'arrivée du paiement, et le courant est coupé.";
    "cancel-too-late", 2, cancel_too_late:
        "A customer cancels after the bank has charged the card.",
        "Un client annule alors que la banque a déjà débité la carte.";
}

/// Longer than the model waits for a request to the bank that is due.
const RETRY_MS: u64 = 8_000;
const OUTAGE_SECONDS: u64 = 30;
const ANY: &[&str] = &["pay", "cancel"];

fn orders(world: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    world.order("o1", "eve", &["cat", "dog", "owl"]).wait_for_status()?;
    world.answer("o1", ANY, "declined")?;
    world.order("o2", "ada", &["cat", "dog"]).wait_for_status()?;
    world.order("o3", "bob", &["dog"]).wait_for_status()?;
    world.answer("o2", ANY, "paid")?;
    world.order("o2", "ada", &["cat", "dog"]).wait_for_status()?;
    world.order("o4", "bob", &["cat"]).wait_for_status()
}

fn lost_replies(world: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    world.order("o1", "ada", &["cat"]).wait_for_status()?;
    world.charge_silently()?;
    tell!(
        world.stage,
        "From then on, no message from the bank reached you. Each second, a customer asked for the status.",
        "Dès lors, aucun message de la banque ne vous est parvenu. Chaque seconde, un client demandait le statut."
    );
    // A shop that mistakes a timeout for a refusal is caught here, before it would fail for being silent too long.
    for _ in 0..OUTAGE_SECONDS {
        world.wait_for(1_000, |_| false)?;
        world.stage.request(json!({ "type": "status", "order": "o1" }));
    }
    world.wait_for(REPLY_MS, |_| false)?;
    tell!(
        world.stage,
        "After {OUTAGE_SECONDS} seconds, the link worked again.",
        "Au bout de {OUTAGE_SECONDS} secondes, la liaison a été rétablie."
    );
    world.requests.clear();
    world.answer("o1", ANY, "paid")?;
    world.cut_power()?.status("o1")
}

fn crash_after_order(world: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    world.order("o1", "ada", &["cat"]).wait_for_status()?;
    world.cut_power()?.status("o1")?;
    world.answer("o1", ANY, "paid")
}

fn crash_after_payment(world: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    world.order("o1", "ada", &["cat"]).charge_silently()?;
    world.cut_power()?.status("o1")?;
    world.answer("o1", ANY, "paid")
}

fn cancel_in_time(world: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    world.order("o1", "ada", &["cat"]).wait_for_status()?;
    tell!(
        world.stage,
        "The network held back all your `pay` requests.",
        "Le réseau a retenu toutes vos requêtes `pay`."
    );
    world.cancel("o1")?;
    world.cut_power()?.answer("o1", &["cancel"], "cancelled")
}

fn cancel_too_late(world: &mut Cluster<'_, '_>) -> Result<(), Stop> {
    world.order("o1", "ada", &["cat"]).wait_for_status()?;
    world.charge_silently()?;
    world.cancel("o1")?;
    world.answer("o1", &["cancel"], "paid")
}

/// The customers and the bank, as the lab plays them.
struct Cluster<'s, 'a> {
    stage: &'s mut Stage<'a>,
    /// True if the bank has charged the card without a reply.
    has_charged: bool,
    /// The requests that the bank has not handled, the newest last.
    requests: Vec<Message>,
    /// The customer who has sent the last request.
    customer: String,
}

impl<'s, 'a> Cluster<'s, 'a> {
    const fn new(stage: &'s mut Stage<'a>) -> Self {
        Self { stage, has_charged: false, requests: Vec::new(), customer: String::new() }
    }

    fn ask(&mut self, mut body: Value, sentence: String) -> &mut Self {
        self.customer = self.stage.new_client();
        body["msg_id"] = json!(1);
        self.stage.send_told(&self.customer, body, sentence);
        self
    }

    fn order(&mut self, order: &str, card: &str, animals: &[&str]) -> &mut Self {
        let animals = json!(animals);
        let sentence = translate!(
            self.stage.language(),
            "A customer sent the order {order} for {animals}, with the card \"{card}\".",
            "Un client a envoyé la commande {order} pour {animals}, avec la carte \"{card}\"."
        );
        self.ask(
            json!({ "type": "order", "order": order, "animals": animals, "card": card }),
            sentence,
        )
    }

    fn status(&mut self, order: &str) -> Result<(), Stop> {
        let sentence = translate!(
            self.stage.language(),
            "The customer asked for the status of {order}.",
            "Le client a demandé le statut de {order}."
        );
        self.ask(json!({ "type": "status", "order": order }), sentence).wait_for_status()
    }

    fn cancel(&mut self, order: &str) -> Result<(), Stop> {
        let sentence = translate!(
            self.stage.language(),
            "The customer asked you to cancel {order}.",
            "Le client vous a demandé d'annuler {order}."
        );
        self.ask(json!({ "type": "cancel", "order": order }), sentence).wait_for_status()
    }

    /// Lets time pass until the shop sends a wanted message, and keeps its other requests to the bank.
    fn wait_for(
        &mut self,
        milliseconds: u64,
        is_wanted: impl Fn(&Message) -> bool,
    ) -> Result<Option<Message>, Stop> {
        let deadline_ns = self.stage.after_ms(milliseconds);
        while let Some(message) = self.stage.receive(deadline_ns)? {
            if is_wanted(&message) {
                return Ok(Some(message));
            }
            self.requests.extend((message.dest == PEER).then_some(message));
        }
        Ok(None)
    }

    /// Waits for the reply to the last customer.
    fn wait_for_status(&mut self) -> Result<(), Stop> {
        let customer = self.customer.clone();
        let reply = self.wait_for(REPLY_MS, |message| {
            message.dest == customer && message.in_reply_to() == Some(1)
        })?;
        if let Some(status) = reply.as_ref().and_then(|reply| reply.body.get("status")) {
            tell!(self.stage, "You answered {status}.", "Vous avez répondu {status}.");
        }
        Ok(())
    }

    fn cut_power(&mut self) -> Result<&mut Self, Stop> {
        self.requests.clear();
        self.stage.cut_power()?;
        Ok(self)
    }

    /// The newest request of one of these types for an order. Waits for such a request if necessary.
    fn take_request(&mut self, order: &str, kinds: &[&str]) -> Result<Option<Message>, Stop> {
        let fits = |message: &Message| {
            message.dest == PEER
                && message.body["order"] == order
                && kinds.contains(&message.kind())
        };
        match self.requests.iter().rposition(fits) {
            Some(index) => Ok(Some(self.requests.remove(index))),
            None => self.wait_for(RETRY_MS, fits),
        }
    }

    fn charge_silently(&mut self) -> Result<(), Stop> {
        self.has_charged = self.take_request("o1", &["pay"])?.is_some();
        if self.has_charged {
            tell!(
                self.stage,
                "The bank got your `pay` and charged the card, but its reply was lost.",
                "La banque a reçu votre `pay` et débité la carte, mais sa réponse s'est perdue."
            );
        }
        Ok(())
    }

    /// Answers the next request for an order with this status, or with "cancelled" if it is a timely cancellation. Once
    /// the shop has had time to act on the answer, the customer asks for the status.
    fn answer(&mut self, order: &str, kinds: &[&str], status: &str) -> Result<(), Stop> {
        if let Some(request) = self.take_request(order, kinds)? {
            let kind = request.kind();
            let status = if kind == "cancel" && !self.has_charged { "cancelled" } else { status };
            let sentence = translate!(
                self.stage.language(),
                "The bank answered your `{kind}` with \"{status}\".",
                "La banque a répondu \"{status}\" à votre `{kind}`."
            );
            let reply = request.reply(json!({ "type": format!("{kind}_ok"), "status": status }));
            self.stage.send_told(PEER, reply.body, sentence);
            self.wait_for(SETTLE_MS + 1, |_| false)?;
        }
        self.status(order)
    }
}
