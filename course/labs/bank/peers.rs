//! The shop and the other merchants in generated scenes. They favour amounts at the limit of a card.

use std::collections::BTreeSet;

use node_tester::{
    message::Message,
    scenes::{Move, Peers, Play, SceneFault, Stop},
    tell,
};
use serde_json::{Value, json};

use super::model::Bank;
use crate::shared::{
    clients::{Clients, WithClients, new_name, pick_recent},
    workshop::PEER,
};

/// More decisions than a program is likely to keep before it writes a snapshot, or drops old ones.
const CROWD: usize = 120;

#[derive(Default)]
pub(crate) struct Merchants {
    clients: Clients,
    /// The payment of each order, even if it was never sent.
    payments: Vec<Value>,
    /// The orders whose status a reply has reported, as JSON.
    reported: BTreeSet<String>,
    has_had_crowd: bool,
}

fn cancellation(payment: &Value) -> Value {
    json!({ "type": "cancel", "order": payment["order"] })
}

impl Merchants {
    fn send(&mut self, play: &mut Play<'_, '_>, body: Value) {
        let src = play.pick(&[PEER, PEER, "c1"]);
        self.clients.send_from(play, src, body);
    }

    /// Begins an order with a payment or a cancellation. A second request of either kind may follow during the flush.
    fn begin_order(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let is_used = |name: &str| self.payments.iter().any(|payment| payment["order"] == name);
        let order = new_name(play, "o", self.payments.len(), is_used);
        let card = play.pick(&["ada", "ada", "ada", "bob", "bob", "bob", "eve", "eve", "Ada", ""]);
        let balance = play.model::<Bank>().balance(card).unwrap_or(0);
        let amount = play.pick(&[
            1,
            1,
            7,
            10,
            10,
            10,
            30,
            balance / 2 + 1,
            balance + 1,
            balance + 1,
            balance,
            1 << 33,
        ]);
        let payment =
            json!({ "type": "pay", "order": order, "card": card, "amount": amount.max(1) });
        self.payments.push(payment.clone());
        for _ in 0..play.pick(&[1, 1, 2]) {
            let request =
                if play.rng.ratio(1, 3) { cancellation(&payment) } else { payment.clone() };
            self.send(play, request);
        }
        self.wait_for_replies(play, 2)
    }

    fn repeat(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let Some(payment) = pick_recent(play, &self.payments) else { return play.skip() };
        let request = if play.rng.ratio(1, 2) { cancellation(&payment) } else { payment };
        self.send(play, request);
        self.wait_for_replies(play, 2)
    }

    fn audit(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        self.wait_for_replies(play, 0)?;
        self.ask(play, json!({ "type": "audit" }))
    }

    fn pause(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let seconds = play.pick(&[2, 90, 100_000]);
        self.sleep(play, seconds * 1000)
    }

    fn crowd(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        if self.payments.len() < 10 || std::mem::replace(&mut self.has_had_crowd, true) {
            return play.skip();
        }
        tell!(
            play,
            "c4 began to cancel {CROWD} other orders.",
            "c4 a commencé à annuler {CROWD} autres commandes."
        );
        let cancel = |number| json!({ "type": "cancel", "order": format!("x{number}") });
        self.ask_quietly(play, "c4", (0..CROWD).map(cancel))
    }
}

impl Peers for Merchants {
    const MOVES: &'static [Move<Self>] = &[
        (15, Self::begin_order),
        (15, Self::repeat),
        (3, Self::audit),
        (2, Self::pause),
        (1, Self::crowd),
    ];
    const FAULTS: &'static [(u64, SceneFault)] = &[(3, SceneFault::Copy), (1, SceneFault::Restart)];
    const NODE_COUNTS: &'static [usize] = &[2];
    const SCENES: u64 = 5;
    const STEPS: u64 = 100;
    const POWER_CUTS: u64 = 3;

    fn new(_play: &mut Play<'_, '_>) -> Self {
        Self::default()
    }

    fn is_promise(&self, _play: &Play<'_, '_>, message: &Message) -> bool {
        let order = self.clients.request_of(message).and_then(|request| request.get("order"));
        order.is_some_and(|order| !self.reported.contains(&order.to_string()))
    }

    fn restart_peer(&mut self, play: &mut Play<'_, '_>, peer: &str) -> Result<(), Stop> {
        self.clients.renumber(peer);
        self.take_down(play, peer)
    }

    fn hear(&mut self, play: &mut Play<'_, '_>, message: &Message) -> Result<(), Stop> {
        let request = self.clients.hear(play, message);
        self.reported.extend(request.map(|request| request["order"].to_string()));
        Ok(())
    }

    fn recover(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        self.clients.open.clear();
        self.audit(play)
    }

    fn ask_as_client(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        self.begin_order(play)
    }

    fn finish(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        self.wait_for_replies(play, 0)?;
        for payment in self.payments.clone() {
            self.clients.send_from(play, PEER, payment);
            self.make_room(play)?;
        }
        self.audit(play)
    }
}

impl WithClients for Merchants {
    fn clients(&mut self) -> &mut Clients {
        &mut self.clients
    }
}
