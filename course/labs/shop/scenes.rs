//! The scenes of the lab `shop`. A shop may ask the bank as often as it likes, and may cancel a payment by itself.

use std::collections::BTreeMap;

use serde_json::{Value, json};
use tester::{
    fail,
    message::{Message, code},
    rulebook::Rule,
    rules,
    scenes::{Scene, Stage, Stop},
    tell,
};

use crate::shared::workshop::{PEER, REPLY_MS, fail_unanswered, show, status_of};

pub(crate) const SCENES: &[Scene] = &[
    Scene {
        name: "orders",
        summary: [
            "One order is declined, one is paid, and one wants an animal that is sold.",
            "Une commande est refusée, une autre est payée, et une troisième porte sur un animal vendu.",
        ],
        node_count: 2,
        rulebook: None,
        script: orders,
    },
    Scene {
        name: "lost-replies",
        summary: [
            "The bank charges the card, but its replies are lost for a long time.",
            "La banque débite la carte, mais ses réponses se perdent pendant longtemps.",
        ],
        node_count: 2,
        rulebook: None,
        script: lost_replies,
    },
    Scene {
        name: "crash-after-order",
        summary: [
            "The power fails right after the shop has accepted an order.",
            "Le courant est coupé juste après que la boutique a accepté une commande.",
        ],
        node_count: 2,
        rulebook: None,
        script: crash_after_order,
    },
    Scene {
        name: "crash-after-payment",
        summary: [
            "The power fails right after the shop has asked for a payment.",
            "Le courant est coupé juste après que la boutique a demandé un paiement.",
        ],
        node_count: 2,
        rulebook: None,
        script: crash_after_payment,
    },
    Scene {
        name: "cancel-in-time",
        summary: [
            "A customer cancels before the payment has arrived, and the power fails.",
            "Un client annule avant l'arrivée du paiement, et le courant est coupé.",
        ],
        node_count: 2,
        rulebook: None,
        script: cancel_in_time,
    },
    Scene {
        name: "cancel-too-late",
        summary: [
            "A customer cancels after the bank has charged the card.",
            "Un client annule alors que la banque a déjà débité la carte.",
        ],
        node_count: 2,
        rulebook: None,
        script: cancel_too_late,
    },
];

rules! {
    BANK_REQUEST = "bank-request":
        "Every attempt carries the customer's order number, so that the bank recognises copies. \
         A payment has the customer's card, and the amount is 10 for each animal.",
        "Chaque tentative porte le numéro de commande du client, pour que la banque reconnaisse les copies. \
         Un paiement indique la carte du client, et un montant de 10 par animal.";
    BANK_DECIDES = "bank-decides":
        "An order stays open until the bank reports its decision, and then follows it. A timeout is no decision.",
        "Une commande reste ouverte jusqu'à ce que la banque annonce sa décision, puis s'y conforme. \
         Un délai dépassé n'est pas une décision.";
    KEEP_ASKING = "keep-asking":
        "While an order is open, the shop sends its request to the bank at least every 5 seconds, also after a crash.",
        "Tant qu'une commande est ouverte, la boutique envoie sa requête à la banque au moins toutes les 5 secondes, \
         même après une panne.";
    DURABLE_ORDER = "durable-order":
        "An order and its status must be durable before a customer or the bank hears of them.",
        "Une commande et son statut doivent être durables avant qu'un client ou la banque en entende parler.";
    ONE_OWNER = "one-owner":
        "An open or paid order holds its animals, and an unpaid one releases them.",
        "Une commande ouverte ou payée retient ses animaux, et une commande impayée les libère.";
}

/// The longest pause between two attempts, and a little more for a flush.
const RETRY_MS: u64 = 5_100;
/// The time that a shop has to act on a reply of the bank.
pub(super) const SETTLE_MS: u64 = 100;
const OUTAGE_MS: u64 = 30_000;

fn orders(stage: &mut Stage<'_>) -> Result<(), Stop> {
    let mut world = World::new(stage);
    world.order("o1", "eve", &["cat", "dog", "owl"]).expect_status("open", BANK_DECIDES)?;
    world.answer("o1", "declined")?;
    world.status("o1").expect_status("unpaid", BANK_DECIDES)?;
    world.order("o2", "ada", &["cat", "dog"]).expect_status("open", ONE_OWNER)?;
    world.order("o3", "bob", &["dog"]).expect_status("unpaid", ONE_OWNER)?;
    world.answer("o2", "paid")?;
    world.status("o2").expect_status("paid", BANK_DECIDES)?;
    world.order("o2", "ada", &["cat", "dog"]).expect_status("paid", BANK_DECIDES)?;
    world.order("o4", "bob", &["cat"]).expect_status("unpaid", ONE_OWNER)
}

fn lost_replies(stage: &mut Stage<'_>) -> Result<(), Stop> {
    let mut world = World::with_order(stage)?;
    world.charge_silently()?;
    tell!(
        world.stage,
        "For 30 seconds, no message from the bank reached you.",
        "Pendant 30 secondes, aucun message de la banque ne vous est parvenu."
    );
    world.wait(OUTAGE_MS)?;
    world.status("o1").expect_status("open", BANK_DECIDES)?;
    world.requests.clear();
    world.answer("o1", "paid")?;
    world.status("o1").expect_status("paid", BANK_DECIDES)?;
    world.cut_power()?;
    world.status("o1").expect_status("paid", DURABLE_ORDER)
}

fn crash_after_order(stage: &mut Stage<'_>) -> Result<(), Stop> {
    let mut world = World::with_order(stage)?;
    world.cut_power()?;
    world.status("o1").expect_status("open", DURABLE_ORDER)?;
    let status = world.answer("o1", "paid")?;
    world.status("o1").expect_status(if status == "paid" { "paid" } else { "unpaid" }, BANK_DECIDES)
}

fn crash_after_payment(stage: &mut Stage<'_>) -> Result<(), Stop> {
    let mut world = World::new(stage);
    world.order("o1", "ada", &["cat"]).charge_silently()?;
    world.cut_power()?;
    world.status("o1").expect_status("open", DURABLE_ORDER)?;
    world.answer("o1", "paid")?;
    world.status("o1").expect_status("paid", BANK_DECIDES)
}

fn cancel_in_time(stage: &mut Stage<'_>) -> Result<(), Stop> {
    let mut world = World::with_order(stage)?;
    tell!(
        world.stage,
        "The network held back all your `pay` requests.",
        "Le réseau a retenu toutes vos requêtes `pay`."
    );
    world.cancel("o1").expect_status("open", BANK_DECIDES)?;
    world.cut_power()?;
    let request = world.take_request("o1", &["cancel"])?;
    world.reply(&request, "cancelled")?;
    world.status("o1").expect_status("unpaid", BANK_DECIDES)
}

fn cancel_too_late(stage: &mut Stage<'_>) -> Result<(), Stop> {
    let mut world = World::with_order(stage)?;
    world.charge_silently()?;
    world.cancel("o1").expect_status("open", BANK_DECIDES)?;
    let request = world.take_request("o1", &["cancel"])?;
    world.reply(&request, "paid")?;
    world.status("o1").expect_status("paid", BANK_DECIDES)
}

/// The customers and the bank, as the lab plays them.
struct World<'s, 'a> {
    stage: &'s mut Stage<'a>,
    /// The card and the amount of each order.
    prices: BTreeMap<&'static str, (&'static str, u32)>,
    /// The orders that the bank has charged without a reply.
    charged: Vec<&'static str>,
    /// The requests that the bank has not handled, the newest last.
    requests: Vec<Message>,
    /// The customer who waits for a reply, and the type of the request.
    waiting: (String, &'static str),
}

impl<'s, 'a> World<'s, 'a> {
    const fn new(stage: &'s mut Stage<'a>) -> Self {
        let prices = BTreeMap::new();
        let waiting = (String::new(), "");
        Self { stage, prices, charged: Vec::new(), requests: Vec::new(), waiting }
    }

    /// Begins with the open order `o1`.
    fn with_order(stage: &'s mut Stage<'a>) -> Result<Self, Stop> {
        let mut world = Self::new(stage);
        world.order("o1", "ada", &["cat"]).expect_status("open", BANK_DECIDES)?;
        Ok(world)
    }

    fn ask(&mut self, kind: &'static str, mut body: Value) -> &mut Self {
        body["type"] = json!(kind);
        self.waiting = (self.stage.request(body), kind);
        self
    }

    fn order(&mut self, order: &'static str, card: &'static str, animals: &[&str]) -> &mut Self {
        self.prices.insert(order, (card, animals.iter().map(|_| 10).sum()));
        let animals = json!(animals);
        tell!(
            self.stage,
            "A customer sent the order {order} for {animals}, with the card \"{card}\".",
            "Un client a envoyé la commande {order} pour {animals}, avec la carte \"{card}\"."
        );
        self.ask("order", json!({ "order": order, "animals": animals, "card": card }))
    }

    fn status(&mut self, order: &str) -> &mut Self {
        tell!(
            self.stage,
            "The customer asked for the status of {order}.",
            "Le client a demandé le statut de {order}."
        );
        self.ask("status", json!({ "order": order }))
    }

    fn cancel(&mut self, order: &str) -> &mut Self {
        tell!(
            self.stage,
            "The customer asked you to cancel {order}.",
            "Le client vous a demandé d'annuler {order}."
        );
        self.ask("cancel", json!({ "order": order }))
    }

    /// Waits for the reply to the latest customer.
    fn expect_status(&mut self, expected: &str, rule: Rule) -> Result<(), Stop> {
        let (deadline_ns, kind) = (self.stage.after_ms(REPLY_MS), self.waiting.1);
        let reply = loop {
            match self.receive(deadline_ns)? {
                Some(it) if it.dest == self.waiting.0 && it.in_reply_to() == Some(1) => break it,
                Some(_) => {}
                None => return Err(fail_unanswered(self.stage, kind)),
            }
        };
        if reply.kind() == "error" && reply.body["code"] == code::KEY_DOES_NOT_EXIST {
            return Err(fail!(
                self.stage,
                DURABLE_ORDER,
                "You did not know this order. You had sent a message about it before its record was durable.",
                "Vous ne connaissiez pas cette commande. Vous en aviez parlé avant que son enregistrement soit durable."
            ));
        }
        let status = status_of(self.stage, kind, &reply, ["open", "paid", "unpaid"])?;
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

    /// The next message of the shop. A request to the bank is also checked and kept.
    fn receive(&mut self, deadline_ns: u64) -> Result<Option<Message>, Stop> {
        let message = self.stage.receive(deadline_ns)?;
        if let Some(request) = message.as_ref().filter(|it| it.dest == PEER && it.kind() != "audit")
        {
            let body = &request.body;
            let price = body["order"].as_str().and_then(|order| self.prices.get(order));
            let is_right = price.is_some_and(|(card, amount)| match request.kind() {
                "pay" => {
                    body["card"] == *card && body["amount"].as_f64() == Some(f64::from(*amount))
                }
                kind => kind == "cancel",
            });
            if !is_right {
                let body = show(body);
                return Err(fail!(
                    self.stage,
                    BANK_REQUEST,
                    "You sent {body} to the bank, which is not the `pay` or `cancel` of any customer's order.",
                    "Vous avez envoyé {body} à la banque : ce n'est le `pay` ou le `cancel` d'aucune commande."
                ));
            }
            self.requests.push(request.clone());
        }
        Ok(message)
    }

    fn wait(&mut self, milliseconds: u64) -> Result<(), Stop> {
        let deadline_ns = self.stage.after_ms(milliseconds);
        while self.receive(deadline_ns)?.is_some() {}
        Ok(())
    }

    fn cut_power(&mut self) -> Result<(), Stop> {
        self.requests.clear();
        self.stage.cut_power().map(drop)
    }

    /// The newest request for an order that has one of these types. It waits for one if necessary.
    fn take_request(&mut self, order: &str, kinds: &[&str]) -> Result<Message, Stop> {
        let deadline_ns = self.stage.after_ms(RETRY_MS);
        let fits = |it: &Message| it.body["order"] == order && kinds.contains(&it.kind());
        loop {
            if let Some(index) = self.requests.iter().rposition(fits) {
                return Ok(self.requests.remove(index));
            }
            if self.receive(deadline_ns)?.is_none() {
                let kind = kinds[0];
                return Err(fail!(
                    self.stage,
                    KEEP_ASKING,
                    "In the next 5 seconds you sent no `{kind}` for {order} to the bank, although the order was open.",
                    "Dans les 5 secondes suivantes, vous n'avez envoyé à la banque aucun `{kind}` pour {order}, \
                     alors que la commande était ouverte."
                ));
            }
        }
    }

    fn charge_silently(&mut self) -> Result<(), Stop> {
        self.take_request("o1", &["pay"])?;
        self.charged.push("o1");
        tell!(
            self.stage,
            "The bank got your `pay` and charged the card, but its reply was lost.",
            "La banque a reçu votre `pay` et débité la carte, mais sa réponse s'est perdue."
        );
        Ok(())
    }

    /// Answers the next request for an order with this status, or with "cancelled" if it is a cancellation in time.
    fn answer(&mut self, order: &str, status: &'static str) -> Result<&'static str, Stop> {
        let request = self.take_request(order, &["pay", "cancel"])?;
        let is_in_time = request.kind() == "cancel" && !self.charged.contains(&order);
        let status = if is_in_time { "cancelled" } else { status };
        self.reply(&request, status).map(|()| status)
    }

    /// Sends the bank's reply, and gives the shop time to act on it.
    fn reply(&mut self, request: &Message, status: &str) -> Result<(), Stop> {
        let kind = request.kind();
        tell!(
            self.stage,
            "The bank answered your `{kind}` with \"{status}\".",
            "La banque a répondu \"{status}\" à votre `{kind}`."
        );
        let reply = request.reply(json!({ "type": format!("{kind}_ok"), "status": status }));
        self.stage.send(PEER, reply.body);
        self.wait(SETTLE_MS)
    }
}
