//! Generated scenes of `primary-backup`: the lab plays the backups of `n0`, or the primary of any other node.

use std::collections::{BTreeMap, BTreeSet};

use node_tester::{
    message::Message,
    scenes::{Link, Move, Peers, Play, SceneFault, Stop},
    tell,
    workloads::replies::items,
};
use serde_json::{Value, json};

use super::model::Replica;
use crate::shared::clients::{Clients, WithClients, pick_recent};

const PRIMARY: &str = "n0";
/// The number of copies in a burst. Their numbers exceed 256, above which Python's `is` fails for equal numbers.
const CROWD: usize = 270;
/// The writes that pile up while a backup is cut off.
const BACKLOG: usize = 70;

/// A backup that buffers out-of-order copies, and acknowledges in order.
#[derive(Default)]
struct Backup {
    applied: u64,
    early: BTreeMap<u64, Message>,
}

#[derive(Default)]
pub(crate) struct Cluster {
    clients: Clients,
    backups: BTreeMap<String, Backup>,
    /// The writes of the primary that the lab plays, in order.
    copies: Vec<Value>,
    acknowledged: BTreeSet<u64>,
    sent_count: u64,
    keys: Vec<Value>,
    is_promoted: bool,
}

fn is_primary(play: &Play<'_, '_>) -> bool {
    play.stage.name() == PRIMARY
}

impl Cluster {
    fn draw_write(&mut self, play: &mut Play<'_, '_>) -> Value {
        let key = match pick_recent(play, &self.keys) {
            Some(recent) if play.rng.ratio(2, 3) => recent,
            _ => play.pick(items(&json!(["a", "b", "", 0, 1, "1", null, "null"]))),
        };
        self.keys.push(key.clone());
        let value = play.draw_value();
        json!({ "type": "write", "key": key, "value": value })
    }

    fn add_copy(&mut self, write: &Value) -> Value {
        let number = self.copies.len() + 1;
        let copy = json!({ "type": "copy", "number": number, "key": write["key"], "value": write["value"] });
        self.copies.push(copy.clone());
        copy
    }

    fn send_copy(&mut self, play: &mut Play<'_, '_>, mut copy: Value) {
        self.sent_count += 1;
        // These `msg_id`s differ from the numbers of the copies, and from the ids of `Clients`.
        copy["msg_id"] = json!(1000 + self.sent_count);
        play.send_and_tell(PRIMARY, copy);
    }

    fn write(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let write = self.draw_write(play);
        if is_primary(play) {
            return self.begin(play, write);
        }
        if self.is_promoted {
            return self.ask(play, write);
        }
        let copy = self.add_copy(&write);
        if play.rng.ratio(2, 3) {
            self.send_copy(play, copy);
        }
        Ok(())
    }

    fn read(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let key = pick_recent(play, &self.keys).unwrap_or_else(|| json!("a"));
        self.begin(play, json!({ "type": "read", "key": key }))
    }

    fn unacknowledged(&self) -> Vec<Value> {
        let copies =
            (1..).zip(&self.copies).filter(|(number, _)| !self.acknowledged.contains(number));
        copies.map(|(_, copy)| copy.clone()).collect()
    }

    /// The primary sends a copy that the backup has missed, or one whose acknowledgement was lost.
    fn resend(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let missing = self.unacknowledged();
        let copy = match play.rng.below(3) {
            0 => missing.first().cloned(),
            1 => play.rng.pick(&missing).cloned(),
            _ => pick_recent(play, &self.copies),
        };
        if self.is_promoted {
            return play.skip();
        }
        let Some(copy) = copy else { return play.skip() };
        self.send_copy(play, copy);
        Ok(())
    }

    /// A key gets another value and then the first one again, and the last copy overtakes the second.
    fn change_back(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        if is_primary(play) {
            return play.skip();
        }
        let write = self.draw_write(play);
        let other = json!({ "key": write["key"], "value": play.draw_value() });
        let [first, second, third] = [&write, &other, &write].map(|write| self.add_copy(write));
        for copy in [first, third, second] {
            self.send_copy(play, copy);
        }
        self.wait(play, 20)?;
        self.begin(play, json!({ "type": "read", "key": write["key"] }))
    }

    fn crowd(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        if is_primary(play) || self.copies.len() >= CROWD || !self.unacknowledged().is_empty() {
            return play.skip();
        }
        tell!(
            play,
            "n0 sent you {CROWD} further copies in order, which set the key \"busy\".",
            "n0 vous a envoyé {CROWD} autres copies dans l'ordre, pour la clé \"busy\"."
        );
        self.keys.push(json!("busy"));
        let copies =
            (0..CROWD).map(|value| self.add_copy(&json!({ "key": "busy", "value": value })));
        let copies: Vec<Value> = copies.collect();
        self.ask_quietly(play, PRIMARY, copies)
    }

    fn pause(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let milliseconds = if is_primary(play) { play.pick(&[200, 1500]) } else { 4_000_000 };
        self.sleep(play, milliseconds)
    }

    fn read_all(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let mut keys = self.keys.clone();
        keys.sort_by_key(Value::to_string);
        keys.dedup();
        keys.into_iter().try_for_each(|key| self.ask(play, json!({ "type": "read", "key": key })))
    }

    /// Ends all faults, and waits for each open write in turn, for longer than the model allows.
    fn wait_for_confirmations(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        play.stage.heal();
        self.wait(play, 2)?;
        let count_open = |play: &Play<'_, '_>| play.model::<Replica>().requests.open.len();
        for count in (0..count_open(play)).rev() {
            self.wait_until(play, 5000, |_, play| count_open(play) <= count)?;
        }
        Ok(())
    }

    fn finish_as_primary(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        self.wait_for_confirmations(play)?;
        let backup = play.pick(&play.stage.peers());
        play.stage.set_link(&backup, Link::Cut);
        self.write(play)?;
        self.sleep_through_outage(play)?;
        for value in 0..if play.is_long { BACKLOG } else { 0 } {
            self.clients.send(play, json!({ "type": "write", "key": "busy", "value": value }));
            self.wait(play, 1)?;
        }
        // While that backlog is pending, the other backups miss a copy too.
        self.wait(play, 20)?;
        play.stage.set_links(Link::Cut);
        self.clients.send(play, json!({ "type": "write", "key": "busy", "value": "last" }));
        self.wait(play, 20)?;
        for other in play.stage.peers().iter().filter(|peer| **peer != backup) {
            play.stage.set_link(other, Link::Works);
        }
        self.sleep_until(play, play.stage.after_ms(1500))?;
        self.wait_for_confirmations(play)?;
        self.sleep(play, 1100)?;
        self.read_all(play)
    }

    /// Promotes the backup while it is missing a copy but has received later copies.
    fn finish_as_backup(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        if play.rng.ratio(1, 2) {
            self.unacknowledged().into_iter().for_each(|copy| self.send_copy(play, copy));
        }
        for _ in 0..4 {
            self.write(play)?;
        }
        // Send copies in reverse order, so that the last copy that the backup applies or sees is not the newest.
        let copies =
            ["x", "y", "z"].map(|key| self.add_copy(&json!({ "key": key, "value": "old" })));
        copies.into_iter().rev().for_each(|copy| self.send_copy(play, copy));
        self.keys.push(json!("z"));
        self.send_copy(play, self.copies[0].clone());
        self.sleep(play, 1100)?;
        self.read_all(play)?;
        self.ask(play, json!({ "type": "promote" }))?;
        self.is_promoted = true;
        self.ask(play, json!({ "type": "write", "key": "z", "value": "new" }))?;
        self.read_all(play)?;
        for _ in 0..6 {
            self.write(play)?;
            self.ask(play, json!({ "type": "read", "key": self.keys.last() }))?;
        }
        self.read_all(play)
    }
}

impl Peers for Cluster {
    const MOVES: &'static [Move<Self>] = &[
        (8, Self::write),
        (8, Self::read),
        (8, Self::resend),
        (1, Self::change_back),
        (1, Self::crowd),
        (1, Self::pause),
    ];
    const FAULTS: &'static [(u64, SceneFault)] = &[
        (4, SceneFault::Link),
        (1, SceneFault::Burst),
        (6, SceneFault::Late),
        (3, SceneFault::Copy),
        (2, SceneFault::Retry),
    ];
    const NODE_COUNTS: &'static [usize] = &[3, 5];
    const IS_ANY_NODE: bool = true;
    const SCENES: u64 = 7;
    const STEPS: u64 = 200;

    fn new(play: &mut Play<'_, '_>) -> Self {
        if is_primary(play) {
            tell!(play, "You were the primary.", "Vous étiez le primaire.");
        } else {
            tell!(play, "You were a backup of n0.", "Vous étiez un secondaire de n0.");
        }
        Self::default()
    }

    fn may_repeat(message: &Message) -> bool {
        message.kind() != "read"
    }

    fn retry(&mut self, play: &mut Play<'_, '_>, request: Value) -> Result<(), Stop> {
        self.begin(play, request)
    }

    fn hear(&mut self, play: &mut Play<'_, '_>, message: &Message) -> Result<(), Stop> {
        self.clients.hear(play, message);
        let number = message.body["number"].as_u64().unwrap_or(0);
        if message.kind() == "copy_ok" {
            self.acknowledged.insert(number);
            // A backup need not say to which request it replies.
            self.clients.open.retain(|request| request.body["number"] != number);
        } else if message.kind() == "copy" && is_primary(play) && play.stage.passes(message) {
            let backup = self.backups.entry(message.dest.clone()).or_default();
            backup.early.insert(number, message.clone());
            while let Some(entry) =
                backup.early.first_entry().filter(|entry| *entry.key() <= backup.applied + 1)
            {
                let (number, copy) = entry.remove_entry();
                backup.applied = backup.applied.max(number);
                play.transmit(copy.reply(json!({ "type": "copy_ok", "number": number })));
            }
        }
        Ok(())
    }

    fn ask_as_client(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        if is_primary(play) && play.rng.ratio(3, 4) { self.write(play) } else { self.read(play) }
    }

    fn audit_promises(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        if is_primary(play) {
            self.wait_for_confirmations(play)?;
        }
        play.stage.heal();
        self.read_all(play)
    }

    fn finish(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        if is_primary(play) { self.finish_as_primary(play) } else { self.finish_as_backup(play) }
    }
}

impl WithClients for Cluster {
    fn clients(&mut self) -> &mut Clients {
        &mut self.clients
    }
}
