//! The customers and the bank in generated scenes. The customers compete for a few animals.

use std::collections::{BTreeMap, BTreeSet};

use node_tester::{
    message::Message,
    scenes::{Link, Move, Peers, Play, SceneFault, Stop},
};
use serde_json::{Value, json};

use crate::shared::{
    clients::{Clients, WithClients, new_name, pick_recent},
    workshop::PEER,
};

const ANIMALS: [&str; 8] = ["cat", "dog", "owl", "fox", "yak", "ant", "elk", "bee"];
/// A little more than the time after which a request must have been sent again.
const RETRY_MS: u64 = 5400;
/// More open purchases than a program is likely to send in one round, if it has a limit.
const CROWD: usize = 70;

#[derive(Default)]
pub(crate) struct World {
    clients: Clients,
    orders: Vec<Value>,
    /// The bank's decision about each order, keyed by the order number as JSON.
    decisions: BTreeMap<String, &'static str>,
    /// What the shop has said so far.
    promises: BTreeSet<String>,
}

/// What a message of the shop says about an order, if it must survive a power cut.
fn promise(message: &Message, request: Option<&Value>) -> Option<String> {
    // A message that answers no client goes to the bank, and so reveals that the order is open.
    let Some(request) = request else { return Some(format!("{} \"open\"", message.body["order"])) };
    let status = message.body.get("status")?;
    let is_cancelled = request["type"] == "cancel" && status == "open";
    Some(format!("{} {status}{}", request["order"], if is_cancelled { " cancelled" } else { "" }))
}

impl World {
    fn place_order(
        &mut self,
        play: &mut Play<'_, '_>,
        animals: &BTreeSet<String>,
    ) -> Result<(), Stop> {
        let is_used = |name: &str| self.orders.iter().any(|request| request["order"] == name);
        let order = new_name(play, "o", self.orders.len(), is_used);
        let card = play.pick(&["ada", "bob", "eve", ""]);
        let request = json!({ "type": "order", "order": order, "animals": animals, "card": card });
        self.orders.push(request.clone());
        self.begin_with_copy(play, request)
    }

    /// Places an order. The animals on offer change gradually, because an animal that is paid for stays sold.
    fn order(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let animals = (0..play.pick(&[1, 1, 2, 3])).map(|_| {
            let number = self.orders.len() / 2 + play.pick(&[0, 1, 2, 3, 4]);
            // The empty string is a name too. Several of the first orders compete for this animal.
            if number == 4 {
                return String::new();
            }
            format!("{}{}", ANIMALS[number % ANIMALS.len()], number / ANIMALS.len() + 1)
        });
        let animals = animals.collect();
        self.place_order(play, &animals)
    }

    fn pick_order(&self, play: &mut Play<'_, '_>) -> Value {
        match pick_recent(play, &self.orders) {
            Some(request) if play.rng.ratio(9, 10) => request["order"].clone(),
            _ => json!("unknown"),
        }
    }

    fn status(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let order = self.pick_order(play);
        self.begin(play, json!({ "type": "status", "order": order }))
    }

    fn cancel(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let order = self.pick_order(play);
        self.begin_with_copy(play, json!({ "type": "cancel", "order": order }))
    }

    fn audit(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        self.ask(play, json!({ "type": "audit" }))
    }

    fn pause(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let milliseconds = play.pick(&[120, 120, 1100, RETRY_MS]);
        self.sleep(play, milliseconds)
    }

    /// Lets the shop reach the bank, until it must have finished all orders.
    fn settle(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        play.stage.heal();
        self.sleep(play, RETRY_MS)?;
        self.audit(play)
    }
}

impl Peers for World {
    const MOVES: &'static [Move<Self>] = &[
        (8, Self::order),
        (6, Self::status),
        (4, Self::cancel),
        (1, Self::audit),
        (4, Self::pause),
    ];
    const FAULTS: &'static [(u64, SceneFault)] = &[
        (5, SceneFault::Link),
        (1, SceneFault::Burst),
        (3, SceneFault::Late),
        (2, SceneFault::Copy),
        (4, SceneFault::Retry),
        (1, SceneFault::Lag),
        (1, SceneFault::Restart),
    ];
    const NODE_COUNTS: &'static [usize] = &[2];
    const SCENES: u64 = 5;
    const STEPS: u64 = 150;
    const POWER_CUTS: u64 = 3;

    fn new(_play: &mut Play<'_, '_>) -> Self {
        Self::default()
    }

    fn is_promise(&self, _play: &Play<'_, '_>, message: &Message) -> bool {
        promise(message, self.clients.request_of(message))
            .is_some_and(|promise| !self.promises.contains(&promise))
    }

    fn may_repeat(message: &Message) -> bool {
        message.src == PEER || message.kind() == "order"
    }

    fn retry(&mut self, play: &mut Play<'_, '_>, request: Value) -> Result<(), Stop> {
        self.begin(play, request)
    }

    fn hear(&mut self, play: &mut Play<'_, '_>, message: &Message) -> Result<(), Stop> {
        let request = self.clients.hear(play, message);
        self.promises.extend(promise(message, request.as_ref()));
        let kind = message.kind();
        let body = &message.body;
        if message.dest == PEER && kind != "audit" && play.stage.passes(message) {
            let status = *self.decisions.entry(body["order"].to_string()).or_insert_with(|| {
                match body["card"].as_str() {
                    _ if kind == "cancel" => "cancelled",
                    Some("ada" | "bob") => "paid",
                    _ => "declined",
                }
            });
            let reply = message.reply(json!({ "type": format!("{kind}_ok"), "status": status }));
            // A customer asks while the decision is being flushed.
            if play.transmit(reply) && self.clients.open.is_empty() && play.rng.ratio(1, 3) {
                let kind = play.pick(&["status", "status", "cancel"]);
                self.clients.send(play, json!({ "type": kind, "order": body["order"] }));
            }
        }
        Ok(())
    }

    /// The bank is silent after the restart, so that its replies cannot restore a status that the shop has lost.
    fn recover(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        self.clients.open.clear();
        self.clients.tell_repetitions_once();
        play.stage.set_link(PEER, Link::Cut);
        self.audit(play)?;
        if play.rng.ratio(1, 2) { self.settle(play) } else { self.sleep(play, RETRY_MS) }
    }

    /// Orders an animal that nobody else wants, and may cancel the order. Both force the shop to contact the bank.
    fn ask_as_client(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        self.place_order(play, &[format!("ram{}", self.orders.len())].into())?;
        if play.rng.ratio(1, 2) {
            return Ok(());
        }
        self.wait_for_replies(play, 0)?;
        let order = self.orders.last().map(|request| request["order"].clone());
        self.begin(play, json!({ "type": "cancel", "order": order }))
    }

    fn audit_promises(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        self.audit(play)?;
        self.settle(play)
    }

    fn finish(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        self.settle(play)?;
        let link = play.pick(&[Link::Slow, Link::Cut]);
        play.stage.set_link(PEER, link);
        self.place_order(play, &["emu".to_owned()].into())?;
        self.sleep_through_outage(play)?;
        // The bank is still silent, so the order stays open while a cancellation and a late copy arrive.
        let copy = self.orders.last().cloned().unwrap_or_default();
        if play.rng.ratio(2, 3) {
            self.ask(play, json!({ "type": "cancel", "order": copy["order"] }))?;
        }
        self.ask(play, copy)?;
        for number in 0..if play.is_long { CROWD } else { 0 } {
            self.place_order(play, &[format!("hen{number}")].into())?;
        }
        self.sleep(play, RETRY_MS)?;
        self.settle(play)
    }
}

impl WithClients for World {
    fn clients(&mut self) -> &mut Clients {
        &mut self.clients
    }
}
