//! The clients of an account in generated scenes. They send new payments, and duplicates that follow at once, much
//! later, or after very many other payments.

use node_tester::{
    message::Message,
    scenes::{Move, Peers, Play, SceneFault, Stop},
    tell,
};
use serde_json::{Value, json};

use super::INITIAL_BALANCE;
use crate::shared::clients::{Clients, WithClients, new_name};

/// More than a cache of a usual size holds.
const CROWD: i64 = 5100;

pub(crate) struct Payers {
    clients: Clients,
    payments: Vec<Value>,
    balance: i64,
    has_had_crowd: bool,
}

fn payment(name: &str, amount: i64) -> Value {
    json!({ "type": "pay", "payment": name, "amount": amount })
}

impl Payers {
    fn pay(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let is_used = |name: &str| self.payments.iter().any(|request| request["payment"] == name);
        let name = new_name(play, "p", self.payments.len(), is_used);
        let large = if self.balance < 0 { 1 << 33 } else { self.balance.max(1) };
        let amount = play.pick(&[1, 5, 30, 30, 30, 125, large]);
        self.balance -= amount;
        self.payments.push(payment(&name, amount));
        self.begin_with_copy(play, payment(&name, amount))
    }

    fn pause(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let seconds = play.pick(&[2, 90, 4000, 100_000]);
        self.sleep(play, seconds * 1000)
    }

    fn crowd(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        if !play.is_long
            || self.payments.is_empty()
            || std::mem::replace(&mut self.has_had_crowd, true)
        {
            return play.skip();
        }
        tell!(
            play,
            "c4 began to make {CROWD} new payments of 1.",
            "c4 a entamé une série de {CROWD} nouveaux paiements de 1."
        );
        self.balance -= CROWD;
        self.ask_quietly(play, "c4", (0..CROWD).map(|number| payment(&format!("q{number}"), 1)))
    }
}

impl Peers for Payers {
    const MOVES: &'static [Move<Self>] = &[(12, Self::pay), (2, Self::pause), (1, Self::crowd)];
    const FAULTS: &'static [(u64, SceneFault)] = &[(12, SceneFault::Retry)];
    const SCENES: u64 = 2;
    const STEPS: u64 = 150;

    fn new(_play: &mut Play<'_, '_>) -> Self {
        let (clients, payments) = Default::default();
        Self { clients, payments, balance: INITIAL_BALANCE, has_had_crowd: false }
    }

    fn retry(&mut self, play: &mut Play<'_, '_>, request: Value) -> Result<(), Stop> {
        self.begin(play, request)
    }

    fn hear(&mut self, play: &mut Play<'_, '_>, message: &Message) -> Result<(), Stop> {
        self.clients.hear(play, message);
        Ok(())
    }

    fn ask_as_client(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        self.pay(play)
    }

    fn audit_promises(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        self.payments.clone().into_iter().try_for_each(|copy| self.ask(play, copy))
    }

    fn finish(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        for copy in self.payments.clone() {
            self.ask(play, copy)?;
        }
        self.ask(play, payment("last", 1))
    }
}

impl WithClients for Payers {
    fn clients(&mut self) -> &mut Clients {
        &mut self.clients
    }
}
