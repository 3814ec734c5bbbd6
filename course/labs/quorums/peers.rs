//! Generated scenes of `quorums`: the lab plays the clients, the other replicas, and the other coordinators.

use std::collections::{BTreeMap, BTreeSet};

use node_tester::{
    message::Message,
    scenes::{Link, Move, Peers, Play, SceneFault, Stop},
    tell,
    workloads::replies::items,
};
use serde_json::{Value, json};

use super::replicas::{Item, require_result};
use crate::shared::clients::{Clients, WithClients, pick_recent};

#[derive(Default)]
pub(crate) struct Cluster {
    clients: Clients,
    /// The greatest number of peers that a majority can do without.
    minority: usize,
    /// What each peer stores for each key.
    replicas: BTreeMap<(String, String), Item>,
    /// All versions that have reached a peer, each with its key.
    history: Vec<(Value, Item)>,
    /// The keys and values of all writes.
    written: Vec<(Value, Value)>,
    /// The keys and values written by the node's clients. No two are the same, so that the model can tell them apart.
    requested: Vec<(Value, Value)>,
    /// The keys and versions that the node has acknowledged.
    acknowledged: BTreeSet<String>,
    last_reply: Value,
    /// The node loses its majority when it next sends a request of this type.
    fatal_round: Option<&'static str>,
}

impl Cluster {
    fn draw_key(&self, play: &mut Play<'_, '_>) -> Value {
        match pick_recent(play, &self.written) {
            Some((recent, _)) if play.rng.ratio(7, 8) => recent,
            _ => play.pick(items(&json!(["a", "0", "", 0, null]))),
        }
    }

    fn draw_write(&mut self, play: &mut Play<'_, '_>) -> (Value, Value) {
        let key = self.draw_key(play);
        let odd = play.pick(items(&json!([0, "", null])));
        let is_odd = play.rng.ratio(1, 2) && !self.written.contains(&(key.clone(), odd.clone()));
        // Writing the value that a key has already is a write like any other.
        let same = self.history.iter().rev().find(|(known, _)| *known == key);
        let same = same.map(|(_, item)| (key.clone(), item.value.clone()));
        let value = if let Some((_, value)) =
            same.filter(|same| !self.requested.contains(same) && play.rng.ratio(1, 4))
        {
            value
        } else if is_odd {
            odd
        } else {
            json!(format!("v{}", play.rng.below(9) * 1000 + self.written.len() as u64))
        };
        self.written.push((key.clone(), value.clone()));
        (key, value)
    }

    fn draw_request(&mut self, play: &mut Play<'_, '_>) -> Value {
        if play.rng.ratio(1, 2) {
            return json!({ "type": "read", "key": self.draw_key(play) });
        }
        let (key, value) = self.draw_write(play);
        self.requested.push((key.clone(), value.clone()));
        json!({ "type": "write", "key": key, "value": value })
    }

    fn store(&mut self, peer: &str, key: &Value, item: &Item) {
        self.replicas.entry((peer.to_owned(), key.to_string())).or_default().merge(item);
        if !self.history.iter().any(|(known, stored)| known == key && stored == item) {
            self.history.push((key.clone(), item.clone()));
        }
    }

    fn request(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        self.clients.tell_repetitions_once();
        for _ in 0..play.pick(&[1, 1, 2]) {
            let request = self.draw_request(play);
            self.clients.send(play, request);
        }
        self.make_room(play)
    }

    /// Leaves the node a bare majority, and returns the peers in it.
    fn cut_off_minority(&mut self, play: &mut Play<'_, '_>) -> Vec<String> {
        let mut peers = play.stage.peers();
        play.stage.end_bursts();
        let turn = play.pick(&[0, 1, 2, 3]) % peers.len();
        peers.rotate_left(turn);
        for (index, peer) in peers.iter().enumerate() {
            let link = if index < self.minority {
                play.pick(&[Link::Slow, Link::Cut])
            } else {
                Link::Works
            };
            play.stage.set_link(peer, link);
        }
        peers.split_off(self.minority)
    }

    /// A request that must succeed, although the node reaches no more than a majority.
    fn request_with_majority(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        self.cut_off_minority(play);
        // Wait first, because a program that handles requests one at a time may have to time out on the earlier ones.
        self.sleep_until(play, play.stage.after_ms(3000))?;
        self.clients.open.clear();
        self.clients.tell_repetitions_once();
        let request = self.draw_request(play);
        self.last_reply = Value::Null;
        self.clients.send_from(play, "c4", request.clone());
        self.wait_until(play, 1001, |cluster, _| cluster.clients.open.is_empty())?;
        require_result(play.stage, &request, &self.last_reply)
    }

    /// One round of a request is one node short of a majority. The reachable nodes answer each retry, at once or late.
    fn request_without_majority(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        play.stage.heal();
        self.fatal_round = Some(play.pick(&["get", "set"]));
        self.request(play)?;
        self.sleep(play, 2500)?;
        self.fatal_round = None;
        Ok(())
    }

    fn cut_off_majority(&mut self, play: &mut Play<'_, '_>) {
        let reached = self.cut_off_minority(play);
        play.stage.set_link(&reached[0], Link::Cut);
        for peer in &reached[1..] {
            let lag_ms = play.pick(&[1, 120, 220, 320, 550]);
            play.stage.set_link(peer, Link::Lagging(lag_ms));
        }
    }

    /// A version number that is `distance` above the newest version of this key.
    fn number_above(&self, key: &Value, distance: u64) -> u64 {
        let of_key = self.history.iter().filter(|(known, _)| known == key).map(|(_, item)| item);
        let newest = of_key.max_by_key(|item| item.rank()).cloned().unwrap_or_default();
        match newest.version[0].as_u64().filter(|number| *number < 1 << 52) {
            Some(number) => (number + distance).max(1),
            // JavaScript rounds the last digits of a larger number.
            None => newest.number_far_ahead() / 1_000_000 * 1_000_000 + 1_000_000,
        }
    }

    /// The last write, by another coordinator, reaches these peers. The string of its version begins with `initial`.
    fn store_elsewhere(
        &mut self,
        play: &mut Play<'_, '_>,
        number: u64,
        initial: &str,
        reached: &[String],
    ) -> Value {
        let (key, value) = self.written.last().cloned().unwrap_or_default();
        // One write of each key gets the empty version string, which is also the string of a key that was never
        // written.
        let is_empty_used = self
            .history
            .iter()
            .any(|(known, item)| *known == key && item.version[0] != 0 && item.version[1] == "");
        let text = if initial == "0" && !is_empty_used {
            String::new()
        } else {
            format!("{initial}{}", 1000 + self.written.len())
        };
        let item = Item { version: json!([number, text]), value };
        for peer in reached {
            self.store(peer, &key, &item);
        }
        let reached = reached.join(", ");
        tell!(
            play,
            "Another write stored {item} for the key {key} on {reached}.",
            "Une autre écriture a stocké {item} pour la clé {key} sur {reached}."
        );
        item.to_set(&key)
    }

    /// Another coordinator writes, and reaches some of the nodes.
    fn write_elsewhere(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let (key, _) = self.draw_write(play);
        let number = self.number_above(&key, play.pick(&[0, 0, 0, 1, 1, 1, 1, 8, 90, 1 << 33]));
        let mut reached = play.stage.peers();
        let coordinator = play.pick(&reached);
        let initial = play.pick(&["0", "d", "z"]);
        reached.retain(|peer| *peer == coordinator || play.rng.ratio(1, 2));
        let set = self.store_elsewhere(play, number, initial, &reached);
        for _ in 0..play.pick(&[0, 1, 2]) {
            self.clients.send_from(play, &coordinator, set.clone());
        }
        if play.rng.ratio(1, 3) {
            self.wait(play, 12)?;
            self.clients.send_from(play, &coordinator, json!({ "type": "get", "key": key }));
        }
        self.make_room(play)
    }

    /// A read finds the newest write on only one node of its majority. In its value or its version number, that write
    /// may resemble an unwritten key, or the write that all nodes store.
    fn read_unfinished_write(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let reached = self.cut_off_minority(play);
        let holder = play.pick(&reached);
        let (key, older) = self.draw_write(play);
        let number = self.number_above(&key, 1);
        let peers = play.stage.peers();
        let set = self.store_elsewhere(play, number, "d", &peers);
        self.clients.send_from(play, &holder, set);
        self.wait(play, 12)?;
        let newer = play.pick(items(&json!([null, null, 0, "", older, "newest"])));
        self.written.push((key.clone(), newer));
        let number = if play.rng.ratio(1, 2) { number } else { self.number_above(&key, 1) };
        self.store_elsewhere(play, number, "z", std::slice::from_ref(&holder));
        self.clients.tell_repetitions_once();
        self.ask(play, json!({ "type": "read", "key": key }))?;
        self.clients.send_from(play, &holder, json!({ "type": "get", "key": key }));
        self.make_room(play)
    }

    fn set_late(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let Some((key, item)) = pick_recent(play, &self.history) else { return play.skip() };
        let peer = play.pick(&play.stage.peers());
        self.clients.send_from(play, &peer, item.to_set(&key));
        self.make_room(play)
    }

    fn get(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let peer = play.pick(&play.stage.peers());
        let key = self.draw_key(play);
        self.clients.send_from(play, &peer, json!({ "type": "get", "key": key }));
        self.make_room(play)
    }

    fn get_all(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let mut keys: Vec<Value> = self.written.iter().map(|(key, _)| key.clone()).collect();
        keys.sort_by_key(Value::to_string);
        keys.dedup();
        let peer = play.pick(&play.stage.peers());
        for key in keys {
            self.clients.send_from(play, &peer, json!({ "type": "get", "key": key }));
        }
        self.wait_for_replies(play, 0)
    }

    fn pause(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let milliseconds = play.pick(&[100, 500, 2000]);
        self.sleep(play, milliseconds)
    }
}

impl Peers for Cluster {
    const MOVES: &'static [Move<Self>] = &[
        (8, Self::request),
        (2, Self::request_with_majority),
        (2, Self::request_without_majority),
        (5, Self::write_elsewhere),
        (2, Self::read_unfinished_write),
        (3, Self::set_late),
        (3, Self::get),
        (1, Self::pause),
    ];
    const FAULTS: &'static [(u64, SceneFault)] = &[
        (5, SceneFault::Link),
        (2, SceneFault::Burst),
        (6, SceneFault::Late),
        (4, SceneFault::Copy),
        (1, SceneFault::Lag),
        (1, SceneFault::Restart),
    ];
    const NODE_COUNTS: &'static [usize] = &[3, 5];
    const IS_ANY_NODE: bool = true;
    const SCENES: u64 = 4;
    const STEPS: u64 = 250;
    const POWER_CUTS: u64 = 2;

    fn new(play: &mut Play<'_, '_>) -> Self {
        Self { minority: play.stage.names().len() / 2, ..Self::default() }
    }

    fn is_promise(&self, play: &Play<'_, '_>, message: &Message) -> bool {
        match (message.kind(), self.clients.request_of(message)) {
            ("set_ok", Some(set)) => {
                !self.acknowledged.contains(&format!("{} {}", set["key"], set["version"]))
            }
            ("read_ok" | "write_ok", _) => {
                play.stage
                    .peers()
                    .iter()
                    .filter(|peer| play.stage.link(peer) != Link::Works)
                    .count()
                    == self.minority
            }
            _ => false,
        }
    }

    fn restart_peer(&mut self, play: &mut Play<'_, '_>, peer: &str) -> Result<(), Stop> {
        self.clients.renumber(peer);
        self.take_down(play, peer)
    }

    fn hear(&mut self, play: &mut Play<'_, '_>, message: &Message) -> Result<(), Stop> {
        let Message { dest, body, .. } = message;
        let request = self.clients.hear(play, message);
        let key = &body["key"];
        if self.fatal_round.take_if(|kind| *kind == message.kind()).is_some() {
            self.cut_off_majority(play);
        }
        match (message.kind(), request) {
            ("set_ok", Some(set)) => {
                self.acknowledged.insert(format!("{} {}", set["key"], set["version"]));
            }
            (_, Some(_)) => self.last_reply = body.clone(),
            ("get" | "set", _) if !play.stage.passes(message) => {}
            ("get", _) => {
                let item = self.replicas.entry((dest.clone(), key.to_string())).or_default();
                play.transmit(message.reply(item.to_get_ok()));
            }
            ("set", _) => {
                self.store(dest, key, &Item::of(body));
                play.transmit(message.reply(json!({ "type": "set_ok" })));
            }
            _ => {}
        }
        Ok(())
    }

    fn recover(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        self.clients.open.clear();
        self.get_all(play)
    }

    fn ask_as_client(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let request = self.draw_request(play);
        self.begin(play, request)
    }

    fn finish(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        self.get_all(play)?;
        self.request_with_majority(play)
    }
}

impl WithClients for Cluster {
    fn clients(&mut self) -> &mut Clients {
        &mut self.clients
    }
}
