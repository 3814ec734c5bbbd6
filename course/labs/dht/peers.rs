//! The random steps of a ring in generated scenes: requests at the ends of arcs, and newcomers.

use std::collections::{BTreeMap, BTreeSet};

use node_tester::{
    message::Message,
    scenes::{Link, Move, Peers, Play, SceneFault, Stop},
};
use serde_json::{Value, json};

use super::{
    cluster::{CLIENT, JOIN_MS, Mishap, REPLY_MS, Ring},
    ring::{RING_SIZE, before, distance},
};

/// More values than a program is likely to put into one message, if it has a limit.
const CROWD: usize = 310;
/// The last and the first position, in clockwise order.
const EDGES: [u64; 2] = [RING_SIZE - 1, 0];
/// More handovers than a program is likely to remember.
const NEWCOMER_CROWD: u64 = 38;
/// Newcomers ask again after this time, or earlier if the node reaches the limit on turns.
const LULL_MS: u64 = 400_000;
const LULL_TURNS_MAX: usize = 2_500;

pub(super) struct RandomRing {
    ring: Ring,
    /// The nodes that have sent a `handover`, by their positions.
    newcomers: BTreeMap<u64, String>,
    written_keys: BTreeSet<u64>,
    /// How many more nodes join right after the node's position while it is joining.
    rivals_left: u64,
}

/// Selects how the scene begins, from the node's name. Each scene gives the node a different name, so every check
/// covers all beginnings.
fn beginning(play: &Play<'_, '_>) -> usize {
    play.stage.names().iter().position(|name| name == play.stage.name()).unwrap_or_default()
}

impl RandomRing {
    fn draw_key(&self, play: &mut Play<'_, '_>) -> u64 {
        let arc = self.ring.arc();
        match play.rng.below(6) {
            0 => play.draw_below(RING_SIZE),
            1 => (play.pick(&[arc.start, arc.end, RING_SIZE - 1]) + play.rng.below(2)) % RING_SIZE,
            2 | 3 if !self.written_keys.is_empty() => {
                *play.pick(&Vec::from_iter(&self.written_keys))
            }
            _ => before(arc.end, play.rng.below(arc.key_count())),
        }
    }

    fn is_free(&self, position: u64) -> bool {
        !self.ring.members.contains_key(&position) && !self.newcomers.contains_key(&position)
    }

    fn send_request(&mut self, play: &mut Play<'_, '_>, key: u64) {
        let kind = play.pick(&["find", "read", "read", "write", "write"]);
        let mut body = json!({ "type": kind, "key": key });
        if kind == "write" {
            body["value"] = play.draw_value();
            self.written_keys.insert(key);
        }
        // A node forwards towards the key, but may send a `find` of its own to anybody.
        let own = distance(key, self.ring.position);
        let peers = self.ring.members.iter().filter(|(position, _)| {
            **position != self.ring.position && (kind == "find" || distance(key, **position) > own)
        });
        let peers: Vec<String> = peers.map(|(_, name)| name.clone()).collect();
        let is_known = self.ring.has_joined || self.ring.grant.is_some();
        let peer = match play.rng.pick(&peers) {
            Some(peer) if is_known && play.rng.ratio(2, 5) => Some(peer),
            _ => None,
        };
        let client = play.pick(&[CLIENT, CLIENT, "c2", "c3"]);
        self.ring.send(play.stage, peer.map_or(client, String::as_str), body);
    }

    /// Many requests for a few keys are under way at once.
    fn request_together(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let keys = [self.draw_key(play), play.rng.below(RING_SIZE), self.ring.arc().start];
        for _ in 0..8 {
            let key = play.pick(&keys);
            self.send_request(play, key);
        }
        self.wait(play, 1)
    }

    /// A new node asks for the keys up to this position, if that is free.
    fn ask_for_keys(&mut self, play: &mut Play<'_, '_>, position: u64) {
        if self.is_free(position)
            && let Some(name) = self.ring.take_name(play.stage)
        {
            self.ring.send(play.stage, &name, json!({ "type": "handover", "position": position }));
            self.newcomers.insert(position, name);
        }
    }

    /// The join stalls for minutes because messages of one type do not get through. Many requests arrive meanwhile.
    fn stall_join(&mut self, play: &mut Play<'_, '_>, kind: &str, link: Link) -> Result<(), Stop> {
        play.stage.end_bursts();
        play.stage.disturb_next(kind, link);
        self.sleep_through_outage(play)?;
        for _ in 0..CROWD / 2 {
            let key = self.draw_key(play);
            self.send_request(play, key);
        }
        self.wait(play, 2)
    }

    fn request(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let key = self.draw_key(play);
        for _ in 0..play.pick(&[1, 1, 2]) {
            self.send_request(play, key);
        }
        self.wait(play, 1)?;
        // A join may take several timeouts. Wait here, so that it does not use up the scene's steps.
        self.wait_until(play, REPLY_MS, |peers, _| peers.ring.has_joined).map(drop)
    }

    /// A newcomer asks for its keys, between two requests for one of them.
    fn newcomer(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        // Choosing the farther of two positions leaves the node enough of its arc for later newcomers.
        let positions = [self.draw_key(play), self.draw_key(play)];
        let position = positions[usize::from(
            positions.is_sorted_by_key(|position| distance(*position, self.ring.position)),
        )];
        // The long scene reserves the node's arc for the many newcomers of `crowd`.
        if play.is_long || !self.ring.has_joined || !self.is_free(position) {
            return play.skip();
        }
        let Some(name) = self.ring.take_name(play.stage) else { return play.skip() };
        self.ring.send(play.stage, &name, json!({ "type": "find", "key": position }));
        self.send_request(play, position);
        self.ring.send(play.stage, &name, json!({ "type": "handover", "position": position }));
        self.send_request(play, position);
        self.newcomers.insert(position, name);
        Ok(())
    }

    fn ask_again(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let newcomers = Vec::from_iter(&self.newcomers);
        let Some((position, name)) = play.rng.pick(&newcomers) else { return play.skip() };
        self.ring.send(play.stage, name, json!({ "type": "handover", "position": position }));
        Ok(())
    }

    fn join_elsewhere(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let position = play.draw_below(RING_SIZE);
        if self.ring.arc().contains(position) || !self.is_free(position) {
            return play.skip();
        }
        self.ring.add_member(play.stage, position);
        Ok(())
    }

    fn fail_request(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        self.ring.mishaps.push((
            play.pick(&["find", "read", "write"]),
            play.pick(&[Mishap::Refusal, Mishap::Timeout]),
        ));
        self.request(play)
    }

    /// A newcomer takes over many values at once, and many others take one each.
    fn crowd(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let arc = self.ring.arc();
        for steps in (1..arc.key_count()).take(CROWD) {
            self.ring.send(
                play.stage,
                CLIENT,
                json!({ "type": "write", "key": before(arc.end, steps), "value": steps }),
            );
            self.wait_until(play, 50, |peers, _| peers.ring.is_idle())?;
        }
        for steps in (2..NEWCOMER_CROWD).rev() {
            self.ask_for_keys(play, before(arc.end, steps));
            self.wait_until(play, 50, |peers, _| peers.ring.is_idle())?;
        }
        Ok(())
    }

    fn pause(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let milliseconds = play.pick(&[100, 600, 1_500]);
        self.wait(play, milliseconds)
    }
}

impl Peers for RandomRing {
    const MOVES: &'static [Move<Self>] = &[
        (24, Self::request),
        (2, Self::request_together),
        (3, Self::newcomer),
        (2, Self::ask_again),
        (1, Self::join_elsewhere),
        (3, Self::fail_request),
        (3, Self::pause),
    ];
    const FAULTS: &'static [(u64, SceneFault)] = &[
        (1, SceneFault::Link),
        (1, SceneFault::Lag),
        (2, SceneFault::Burst),
        (1, SceneFault::Outage),
        (2, SceneFault::Late),
        (3, SceneFault::Copy),
        (2, SceneFault::Retry),
    ];
    const NODE_COUNTS: &'static [usize] = &[48];
    const IS_ANY_NODE: bool = true;
    const SCENES: u64 = 20;
    const STEPS: u64 = 60;

    fn new(play: &mut Play<'_, '_>) -> Self {
        let turn = beginning(play);
        let mut ring = Ring::default();
        let any = play.rng.below(RING_SIZE);
        ring.position = [any, 0, any / 8, RING_SIZE - 1, any][turn % 5];
        for member in 0..[0, 1, 2, 3, 1, 2, 1, 3][turn % 8] {
            let drawn = play.draw_below(RING_SIZE);
            // In some scenes, a neighbour is at the first or the last position.
            let position = match (member, turn % 5) {
                (0, 4) => 0,
                (0, 2) => RING_SIZE - 1,
                _ => drawn,
            };
            ring.add_member(play.stage, position);
            ring.values.extend((0..4).map(|_| (play.draw_below(RING_SIZE), play.draw_value())));
        }
        if !ring.values.is_empty() {
            ring.values.extend(EDGES.map(|key| (key, json!(0))));
        }
        if play.rng.ratio(1, 4) {
            ring.mishaps.push(("find", play.pick(&[Mishap::Refusal, Mishap::Timeout])));
        }
        ring.begin_join(play.stage);
        let written_keys = ring.values.keys().copied().collect();
        if turn % 8 == 4 {
            ring.values.extend((0..RING_SIZE).map(|key| (key, json!(key))));
        }
        Self {
            written_keys,
            ring,
            newcomers: BTreeMap::new(),
            rivals_left: play.pick(&[0, 1, 2, 3, 5]),
        }
    }

    fn prepare(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        match beginning(play) % 20 {
            3 => self.stall_join(play, "handover_ok", Link::Cut),
            7 => self.stall_join(play, "find_ok", Link::Cut),
            11 => self.stall_join(play, "handover_ok", Link::Slow),
            turn if turn % 8 == 1 => {
                // The replies of earlier steps arrive while the node waits for keys that were lost.
                play.stage.end_bursts();
                for (kind, link) in
                    [("find_ok", Link::Slow), ("error", Link::Slow), ("handover_ok", Link::Cut)]
                {
                    play.stage.disturb_next(kind, link);
                }
                self.rivals_left = 3;
                self.wait_until(play, JOIN_MS, |peers, _| peers.ring.grant.is_some())?;
                play.stage.release_all();
                Ok(())
            }
            turn if turn % 4 == 2 => {
                // Replies overtake each other, and those of earlier steps arrive during later ones.
                self.rivals_left += turn as u64 / 2;
                for _ in 0..12 {
                    play.stage.peers().iter().for_each(|peer| play.begin_lag(peer));
                    self.wait_until(play, 600, |peers, _| peers.ring.has_joined)?;
                }
                play.stage.heal();
                Ok(())
            }
            _ => Ok(()),
        }
    }

    /// Writes between nodes are never duplicated, because the protocol gives an owner no way to recognise a duplicate.
    /// A client's retry counts as a new write.
    fn may_repeat(message: &Message) -> bool {
        (message.kind() == "write") == message.src.starts_with('c')
    }

    fn retry(&mut self, play: &mut Play<'_, '_>, request: Value) -> Result<(), Stop> {
        self.ring.send(play.stage, CLIENT, request);
        Ok(())
    }

    fn hear(&mut self, play: &mut Play<'_, '_>, message: &Message) -> Result<(), Stop> {
        self.ring.hear(play.stage, message)?;
        if (message.kind() == "find" || message.kind() == "handover" && play.rng.ratio(1, 3))
            && !self.ring.has_joined
            && self.rivals_left > 0
            && let Some(owner) = self.ring.successor()
        {
            self.rivals_left -= 1;
            let gap = distance(self.ring.position, owner.position);
            self.ring.add_member(play.stage, before(owner.position, gap / 4));
        }
        Ok(())
    }

    fn ask_as_client(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let key = self.draw_key(play);
        self.send_request(play, key);
        Ok(())
    }

    fn audit_promises(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        play.stage.heal();
        self.wait_until(play, JOIN_MS, |peers, _| peers.ring.has_joined)?;
        for key in self.written_keys.clone() {
            self.ring.send(play.stage, CLIENT, json!({ "type": "read", "key": key }));
            self.wait(play, 3)?;
        }
        self.wait_until(play, REPLY_MS, |peers, _| peers.ring.is_idle()).map(drop)
    }

    fn finish(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        self.ring.mishaps.clear();
        self.rivals_left = 0;
        self.wait_until(play, JOIN_MS, |peers, _| peers.ring.has_joined)?;
        self.ring.require_joined(play.stage)?;
        play.stage.release_all();
        if play.is_long {
            self.crowd(play)?;
            self.sleep_within(play, LULL_MS, LULL_TURNS_MAX)?;
        }
        for (position, name) in &self.newcomers {
            self.ring.send(play.stage, name, json!({ "type": "handover", "position": position }));
        }
        for key in std::mem::take(&mut self.written_keys) {
            self.ring.send(play.stage, CLIENT, json!({ "type": "read", "key": key }));
            self.wait(play, 3)?;
        }
        // Newcomers join at the edges of the ring, and repeat their requests.
        for position in EDGES {
            self.ask_for_keys(play, position);
            self.wait_until(play, REPLY_MS, |peers, _| peers.ring.is_idle())?;
            if let Some(name) = self.newcomers.get(&position) {
                self.ring.send(
                    play.stage,
                    name,
                    json!({ "type": "handover", "position": position }),
                );
            }
            self.ring.send(play.stage, CLIENT, json!({ "type": "read", "key": position }));
            self.wait_until(play, REPLY_MS, |peers, _| peers.ring.is_idle())?;
        }
        // The last newcomer takes over the node's remaining values.
        self.ask_for_keys(play, before(self.ring.position, 1));
        self.wait_until(play, REPLY_MS, |peers, _| peers.ring.is_idle()).map(drop)
    }
}
