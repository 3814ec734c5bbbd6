//! The random steps of a ring in generated scenes: requests at the ends of arcs, newcomers, and lost or late messages.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};
use tester::{
    message::Message,
    scenes::{Move, Peers, Play, Stop},
    tell,
};

use super::{
    cluster::{CLIENT, JOIN_MS, Mishap, REPLY_MS, Ring, deliver},
    ring::{RING_SIZE, before, distance},
};

pub(super) struct RandomRing {
    ring: Ring,
    /// The nodes that have sent a `handover`, by their positions.
    newcomers: BTreeMap<u64, String>,
    written_keys: BTreeSet<u64>,
}

/// Some values are those that a careless test takes for a missing one.
fn draw_value(play: &mut Play<'_, '_>) -> Value {
    if play.rng.ratio(1, 5) {
        play.pick(&[json!(null), json!(0), json!(""), json!(false), json!([]), json!({ "a": [1] })])
    } else {
        json!(format!("v{}", play.rng.below(1000)))
    }
}

impl RandomRing {
    fn draw_key(&self, play: &mut Play<'_, '_>) -> u64 {
        let arc = self.ring.arc();
        match play.rng.below(6) {
            0 => play.rng.below(RING_SIZE),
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
            body["value"] = draw_value(play);
            self.written_keys.insert(key);
        }
        let is_forwarded = self.ring.has_joined && play.rng.ratio(1, 3);
        let own = distance(key, self.ring.position);
        let peer =
            self.ring.successor().filter(|it| is_forwarded && distance(key, it.position) > own);
        self.ring.send(play.stage, peer.as_ref().map_or(CLIENT, |it| &it.name), body);
    }

    fn request(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let key = self.draw_key(play);
        for _ in 0..play.pick(&[1, 1, 2]) {
            self.send_request(play, key);
        }
        self.wait(play, 1)
    }

    /// A newcomer asks for its keys, between two requests for one of them.
    fn newcomer(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        // The farther of two positions leaves the node an arc for the next ones.
        let positions = [self.draw_key(play), self.draw_key(play)];
        let position = positions
            [usize::from(positions.is_sorted_by_key(|it| distance(*it, self.ring.position)))];
        if !self.ring.has_joined || !self.is_free(position) {
            return play.skip();
        }
        let Some(name) = self.ring.take_name(play.stage) else { return play.skip() };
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
        let position = play.rng.below(RING_SIZE);
        if self.ring.arc().contains(position) || !self.is_free(position) {
            return play.skip();
        }
        self.ring.add_member(play.stage, position);
        Ok(())
    }

    fn disturb(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let mishap = play.pick(&[
            Mishap::LostRequest,
            Mishap::LostReply,
            Mishap::LateReply,
            Mishap::Refusal,
        ]);
        self.ring.mishaps.push((play.pick(&["find", "read", "write"]), mishap));
        self.request(play)
    }

    fn release(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        if self.ring.late_replies.is_empty() {
            return play.skip();
        }
        self.ring.release_late_replies(play.stage);
        Ok(())
    }

    fn copy_keys(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let Some(grant) = self.ring.grant.clone() else { return play.skip() };
        tell!(
            play,
            "The network had made a copy of an earlier reply.",
            "Le réseau avait dupliqué une ancienne réponse."
        );
        deliver(play.stage, grant, true);
        self.wait(play, 1)
    }

    fn pause(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let milliseconds = play.pick(&[100, 600, 1_500]);
        self.wait(play, milliseconds)
    }
}

impl Peers for RandomRing {
    const MOVES: &'static [Move<Self>] = &[
        (24, Self::request),
        (3, Self::newcomer),
        (2, Self::ask_again),
        (1, Self::join_elsewhere),
        (3, Self::disturb),
        (2, Self::release),
        (1, Self::copy_keys),
        (3, Self::pause),
    ];
    const NODE_COUNTS: &'static [usize] = &[12];
    const IS_ANY_NODE: bool = true;
    const SCENES: u64 = 6;
    const STEPS: u64 = 120;

    fn new(play: &mut Play<'_, '_>) -> Self {
        // Each scene gives the node another name, so every check has each of these beginnings.
        let turn =
            play.stage.names().iter().position(|it| it == play.stage.name()).unwrap_or_default();
        let (mut ring, any) = (Ring::default(), play.rng.below(RING_SIZE));
        ring.position = [any, 0, any / 8, RING_SIZE - 1, any][turn % 5];
        for _ in 0..turn % 4 {
            ring.add_member(play.stage, play.rng.below(RING_SIZE));
            ring.values.extend((0..4).map(|_| (play.rng.below(RING_SIZE), draw_value(play))));
        }
        ring.mishaps = match turn % 3 {
            0 => vec![("handover", Mishap::LostRequest)],
            1 => vec![("find", Mishap::Refusal)],
            _ => vec![("handover", Mishap::LostReply); 2],
        };
        ring.begin_join(play.stage);
        Self {
            written_keys: ring.values.keys().copied().collect(),
            ring,
            newcomers: BTreeMap::new(),
        }
    }

    fn hear(&mut self, play: &mut Play<'_, '_>, message: &Message) -> Result<(), Stop> {
        self.ring.hear(play.stage, message)
    }

    fn finish(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        self.wait_until(play, JOIN_MS, |peers, _| peers.ring.has_joined)?;
        self.ring.require_joined(play.stage)?;
        self.ring.mishaps.clear();
        for key in std::mem::take(&mut self.written_keys) {
            self.ring.send(play.stage, CLIENT, json!({ "type": "read", "key": key }));
            self.wait(play, 3)?;
        }
        self.wait_until(play, REPLY_MS, |peers, _| peers.ring.is_idle()).map(drop)
    }
}
