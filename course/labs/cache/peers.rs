//! The random steps of generated scenes, in which the node is the store or a cache.

use serde_json::{Value, json};
use tester::{
    MILLISECOND_NS,
    message::Message,
    scenes::{Link, Move, Peers, Play, SceneFault, Stop},
    tell,
};

use super::{
    messages::{KEYS, STORE, elapsed_ms, request},
    parties::{Parties, RECOVERY_MS, REPLY_MS},
};
use crate::shared::requests::SLACK_NS;

/// With more open requests, a node that handles them one by one could not catch up in time.
const OPEN_MAX: usize = 6;
/// More leases than a store is likely to keep, if it has a limit.
const CROWD: usize = 270;

pub(super) struct Cluster {
    parties: Parties,
    keys: [&'static str; 2],
    restart_count: u64,
}

fn has_faulty_link(play: &Play<'_, '_>) -> bool {
    play.stage.peers().iter().any(|peer| play.stage.link(peer) != Link::Works)
}

impl Cluster {
    fn pick_key(&self, play: &mut Play<'_, '_>) -> &'static str {
        self.keys[play.pick(&[0, 0, 1])]
    }

    /// Demands a reply within a second, or within three of the last lost or late message.
    fn check_delay(&self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let Some((sent_ns, _)) = self.parties.open.first() else { return Ok(()) };
        let recovered_ns =
            play.stage.disturbed_ns().map_or(0, |ns| ns + RECOVERY_MS * MILLISECOND_NS);
        let (now_ns, due_ns) =
            (play.stage.now_ns(), recovered_ns.max(sent_ns + REPLY_MS * MILLISECOND_NS));
        if now_ns <= due_ns + SLACK_NS || has_faulty_link(play) {
            return Ok(());
        }
        self.parties.expect_replies(play.stage, elapsed_ms(*sent_ns, now_ns))
    }

    fn make_room(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        if self.parties.open.len() < OPEN_MAX { self.check_delay(play) } else { self.settle(play) }
    }

    /// Ends the faults, and demands all replies. What is held back may arrive now, or only later.
    fn settle(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let had_faults = has_faulty_link(play);
        play.stage.heal();
        if play.rng.ratio(1, 2) {
            play.stage.release_all();
        }
        if had_faults {
            self.wait_until(play, RECOVERY_MS, |cluster, _| cluster.parties.open.is_empty())?;
        }
        while !self.wait_until(play, 100, |cluster, _| cluster.parties.open.is_empty())? {
            self.check_delay(play)?;
        }
        Ok(())
    }

    fn read(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        self.make_room(play)?;
        let (key, peer) = (self.pick_key(play), play.pick(&play.stage.peers()));
        match play.rng.below(4) {
            1 if play.stage.name() == STORE => {
                self.parties.transmit(play.stage, &peer, request("fetch", key));
            }
            2.. if play.stage.name() == STORE => {
                self.parties.send(play.stage, &peer, request("fetch", key));
            }
            _ => self.parties.read(play.stage, key),
        }
        Ok(())
    }

    fn write(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        self.make_room(play)?;
        let (key, value) = (self.pick_key(play), play.draw_value());
        self.parties.write(play.stage, key, value);
        Ok(())
    }

    fn sleep(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let milliseconds = play.pick(&[100, 300, 600, 1000, 1900]);
        self.wait(play, milliseconds)?;
        tell!(play, "{milliseconds} ms passed.", "Il s'est écoulé {milliseconds} ms.");
        self.check_delay(play)
    }

    /// A write overtakes the reply to the node's next fetch, even to one that no read is waiting for.
    fn overtake_fetch(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        if play.stage.name() == STORE {
            return play.skip();
        }
        self.settle(play)?;
        let (key, last) = (self.keys[0], play.stage.held().last().cloned());
        play.stage.disturb_next("fetch_ok", Link::Slow);
        for _ in 0..12 {
            self.parties.read(play.stage, key);
            if self.wait_until(play, 200, |_, play| play.stage.held().last() != last.as_ref())? {
                break;
            }
        }
        let value = play.draw_value();
        self.parties.write(play.stage, key, value);
        self.wait(play, 5)?;
        play.stage.release_all();
        self.parties.read(play.stage, key);
        Ok(())
    }

    /// Replies take longer than a lease, so several leases on one key overlap.
    fn outlast_lease(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        self.settle(play)?;
        play.stage.set_links(Link::Slow);
        let (key, is_store) = (self.keys[0], play.stage.name() == STORE);
        for round in 0..4 {
            if round == 0 || (is_store && play.rng.ratio(2, 3)) {
                let value = play.draw_value();
                self.parties.write(play.stage, key, value);
            }
            if is_store {
                self.parties.send(play.stage, "n1", request("fetch", key));
            } else {
                self.parties.read(play.stage, key);
            }
            let milliseconds = play.pick(&[750, 1050]);
            let began_ns = play.stage.now_ns();
            self.wait(play, milliseconds)?;
            play.tell_time_since(began_ns);
        }
        play.stage.release_all();
        Ok(())
    }

    /// A cache crashes, and the reply to its first fetch comes again while the new process waits for its own.
    fn crash_cache(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let mut old_reply = None;
        for value in ["before the crash", "after the crash"] {
            play.stage.cut_power()?;
            self.parties.write(play.stage, self.keys[0], value.into());
            self.settle(play)?;
            play.stage.set_link(STORE, Link::Slow);
            self.parties.read(play.stage, self.keys[0]);
            self.wait_until(play, REPLY_MS, |_, play| !play.stage.held().is_empty())?;
            if let Some(reply) =
                std::mem::replace(&mut old_reply, play.stage.held().first().cloned())
            {
                play.stage.send_late(reply);
            }
            play.stage.release_all();
            self.settle(play)?;
        }
        Ok(())
    }

    /// The store grants many leases, and must still respect the first.
    fn crowd(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let keys = (0..CROWD).map(|number| format!("item-{number}"));
        for key in keys {
            self.parties.send(play.stage, "n1", request("fetch", &key));
            self.wait(play, 1)?;
        }
        self.parties.write(play.stage, "item-0", 1.into());
        self.settle(play)
    }

    /// Nothing but reads arrive for longer than a lease, so that one comes right after its end.
    fn keep_reading(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        for _ in 0..16 {
            if self.parties.open.len() < OPEN_MAX {
                self.read(play)?;
            }
            self.wait(play, 150)?;
        }
        Ok(())
    }
}

impl Peers for Cluster {
    const MOVES: &'static [Move<Self>] = &[
        (20, Self::read),
        (8, Self::write),
        (6, Self::sleep),
        (1, Self::keep_reading),
        (1, Self::settle),
        (1, Self::outlast_lease),
        (1, Self::overtake_fetch),
    ];
    const FAULTS: &'static [(u64, SceneFault)] = &[
        (6, SceneFault::Link),
        (3, SceneFault::Burst),
        (1, SceneFault::Outage),
        (6, SceneFault::Late),
        (3, SceneFault::Copy),
        (3, SceneFault::Retry),
        (1, SceneFault::Restart),
    ];
    const NODE_COUNTS: &'static [usize] = &[3, 2];
    const IS_ANY_NODE: bool = true;
    const SCENES: u64 = 8;
    const STEPS: u64 = 400;

    fn new(play: &mut Play<'_, '_>) -> Self {
        let name = play.stage.name().to_owned();
        if name == STORE {
            tell!(play, "You were the store {name}.", "Vous étiez la base {name}.");
        } else {
            tell!(play, "You were the cache {name}.", "Vous étiez le cache {name}.");
        }
        let keys = play.pick(&[KEYS, ["", "0"], ["price:1", "price"], ["price", "Price"]]);
        Self { parties: Parties::default(), keys, restart_count: 0 }
    }

    fn may_repeat(message: &Message) -> bool {
        message.kind() != "read"
    }

    fn retry(&mut self, play: &mut Play<'_, '_>, request: Value) -> Result<(), Stop> {
        self.make_room(play)?;
        self.parties.write(
            play.stage,
            request["key"].as_str().unwrap_or_default(),
            request["value"].clone(),
        );
        Ok(())
    }

    /// A cache starts empty, and its `msg_id`s may be lower than before.
    fn restart_peer(&mut self, play: &mut Play<'_, '_>, peer: &str) -> Result<(), Stop> {
        if play.stage.name() != STORE {
            return play.skip();
        }
        self.make_room(play)?;
        tell!(
            play,
            "{peer} crashed, and started again.",
            "{peer} est tombé en panne, puis a redémarré."
        );
        self.restart_count += 1;
        self.parties.last_ids.insert(peer.to_owned(), (1000 - self.restart_count) * 10_000);
        self.parties.send(play.stage, peer, request("fetch", self.keys[0]));
        Ok(())
    }

    fn hear(&mut self, play: &mut Play<'_, '_>, message: &Message) -> Result<(), Stop> {
        self.parties.hear(play.stage, message);
        Ok(())
    }

    fn finish(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        self.settle(play)?;
        for value in [json!(0), json!(false), json!({ "on": 1 }), json!({ "on": true })] {
            self.parties.write(play.stage, self.keys[0], value);
            self.settle(play)?;
            self.keys.iter().for_each(|key| self.parties.read(play.stage, key));
            self.settle(play)?;
        }
        match play.stage.name() {
            STORE if play.is_long => self.crowd(play),
            STORE => Ok(()),
            "n2" => self.crash_cache(play),
            _ => {
                play.stage.set_links(Link::Cut);
                self.parties.read(play.stage, "last");
                self.sleep_through_outage(play)?;
                self.settle(play)
            }
        }
    }
}
