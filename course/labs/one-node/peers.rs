//! The clients of a store in generated scenes. Many requests arrive during the flush of a change of their key.

use node_tester::{
    message::Message,
    scenes::{Move, Peers, Play, SceneFault, Stop},
    tell,
    workloads::replies::items,
};
use serde_json::{Value, json};

use crate::shared::clients::{Clients, WithClients, pick_recent};

/// More records than a program is likely to keep before it writes a snapshot, or drops old ones.
const CROWD: u64 = 120;

/// The keys that were used, and the values that were sent for them.
#[derive(Default)]
pub(crate) struct Changes(Vec<(Value, Value)>);

impl Changes {
    /// A random `read`, `write` or `cas`, mostly of a key that has just changed.
    pub(crate) fn draw_request(&mut self, play: &mut Play<'_, '_>, keys: &[Value]) -> Value {
        let key = match pick_recent(play, &self.0) {
            Some((recent, _)) if play.rng.ratio(5, 6) => recent,
            _ => play.pick(keys),
        };
        let values = json!([
            0,
            0,
            "",
            "",
            1,
            "1",
            2,
            -1,
            0.5,
            1000,
            4_503_599_627_370_497_u64,
            "Ada",
            "ada",
            "null"
        ]);
        let value = play.pick(items(&values));
        let other = play.pick(items(&values));
        let mut earlier = self.0.iter().rev().filter(|(changed, _)| *changed == key);
        let from = earlier
            .nth(play.pick(&[0, 0, 0, 1, 2, usize::MAX]))
            .map_or(other, |(_, value)| value.clone());
        let from = if play.rng.ratio(1, 5) { resemble(&from) } else { from };
        let request = match play.rng.below(3) {
            0 => return json!({ "type": "read", "key": key }),
            1 => json!({ "type": "write", "key": key, "value": value }),
            _ => json!({ "type": "cas", "key": key, "from": from, "to": value }),
        };
        self.0.push((key, value));
        request
    }

    /// A `read` of each key that may have changed, the latest first.
    pub(crate) fn reads(&self) -> Vec<Value> {
        let mut reads = Vec::new();
        for (key, _) in self.0.iter().rev() {
            let read = json!({ "type": "read", "key": key });
            if !reads.contains(&read) {
                reads.push(read);
            }
        }
        reads
    }
}

/// A different value that a loose comparison treats as equal to this one.
fn resemble(value: &Value) -> Value {
    match value.as_str() {
        None => json!(value.to_string()),
        Some("") => json!(0),
        Some(text) => text.parse::<u64>().map_or_else(|_| json!(text.to_uppercase()), Value::from),
    }
}

/// True if this reply can be the first to reveal a change, because a change of its key is in flight.
pub(crate) fn may_show_change(clients: &Clients, reply: &Message) -> bool {
    clients.request_of(reply).is_some_and(|request| {
        clients.open.iter().any(|open| open.kind() != "read" && open.body["key"] == request["key"])
    })
}

#[derive(Default)]
pub(crate) struct Users {
    clients: Clients,
    changes: Changes,
    has_had_crowd: bool,
}

impl Users {
    fn request(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let keys = json!([0, 1, "1", "", "a", "A", "key", "value", "a b:c=d", 0.5, -7]);
        let request = self.changes.draw_request(play, items(&keys));
        if play.rng.ratio(1, 3) {
            self.begin_with_copy(play, request)
        } else {
            self.begin(play, request)
        }
    }

    fn pause(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let milliseconds = play.pick(&[100, 100, 2000, 4_000_000]);
        self.sleep(play, milliseconds)
    }

    fn crowd(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        if std::mem::replace(&mut self.has_had_crowd, true) {
            return play.skip();
        }
        tell!(
            play,
            "c4 began to write {CROWD} values to the key \"busy\".",
            "c4 a commencé à écrire {CROWD} valeurs dans la clé \"busy\"."
        );
        self.changes.0.push((json!("busy"), json!(CROWD)));
        let write = |value| json!({ "type": "write", "key": "busy", "value": value });
        self.ask_quietly(play, "c4", (1..=CROWD).map(write))
    }
}

impl Peers for Users {
    const MOVES: &'static [Move<Self>] =
        &[(100, Self::request), (3, Self::pause), (1, Self::crowd)];
    const FAULTS: &'static [(u64, SceneFault)] = &[(5, SceneFault::Retry)];
    const SCENES: u64 = 4;
    const STEPS: u64 = 250;
    const POWER_CUTS: u64 = 3;

    fn new(_play: &mut Play<'_, '_>) -> Self {
        Self::default()
    }

    fn is_promise(&self, _play: &Play<'_, '_>, message: &Message) -> bool {
        may_show_change(&self.clients, message)
    }

    fn retry(&mut self, play: &mut Play<'_, '_>, request: Value) -> Result<(), Stop> {
        self.begin(play, request)
    }

    fn hear(&mut self, play: &mut Play<'_, '_>, message: &Message) -> Result<(), Stop> {
        self.clients.hear(play, message);
        Ok(())
    }

    fn recover(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        self.clients.open.clear();
        self.finish(play)
    }

    fn ask_as_client(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        self.request(play)
    }

    fn finish(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        self.changes.reads().into_iter().try_for_each(|read| self.ask(play, read))
    }
}

impl WithClients for Users {
    fn clients(&mut self) -> &mut Clients {
        &mut self.clients
    }
}
