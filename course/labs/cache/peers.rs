//! The random steps of generated scenes, in which the node is the store or a cache.

use node_tester::{
    MILLISECOND_NS,
    message::Message,
    scenes::{Link, Move, Peers, Play, SceneFault, Stop},
    tell,
};
use serde_json::{Value, json};

use super::{
    messages::{KEYS, LEASE_MS, STORE, elapsed_ms, request},
    parties::{Parties, RECOVERY_MS, REPLY_MS},
};
use crate::shared::{clients::pick_recent, requests::SLACK_NS};

/// The maximum number of open requests. With more, a node that handles them one by one could not catch up in time.
const OPEN_MAX: usize = 6;
/// More leases than a store is likely to keep, if it has a limit.
const LEASE_CROWD: usize = 1_100;
/// More concurrently waiting requests than a program is likely to keep, if it has a limit.
const CROWD: usize = 140;

pub(super) struct Cluster {
    parties: Parties,
    keys: [&'static str; 2],
    restart_count: u64,
    /// How many more times a cache refetches a key as soon as it is invalidated. Without a limit, a store that
    /// invalidates each new lease would be kept busy for thousands of turns.
    refetches_left: u64,
    /// True if a write follows each `fetch` of the node. Each reply then carries a different value, which identifies
    /// that reply.
    has_busy_store: bool,
}

fn item(number: usize) -> String {
    format!("item-{number}")
}

fn has_faulty_link(play: &Play<'_, '_>) -> bool {
    play.stage.peers().iter().any(|peer| play.stage.link(peer) != Link::Works)
}

impl Cluster {
    fn pick_key(&self, play: &mut Play<'_, '_>) -> &'static str {
        self.keys[play.pick(&[0, 0, 1])]
    }

    /// Requires a reply within one second, or within three seconds of the last lost or late message.
    fn check_delay(&self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let Some((sent_ns, _)) = self.parties.open.first() else { return Ok(()) };
        let recovered_ns =
            play.stage.disturbed_ns().map_or(0, |ns| ns + RECOVERY_MS * MILLISECOND_NS);
        let now_ns = play.stage.now_ns();
        let due_ns = recovered_ns.max(sent_ns + REPLY_MS * MILLISECOND_NS);
        if now_ns <= due_ns + SLACK_NS || has_faulty_link(play) {
            return Ok(());
        }
        self.parties.expect_replies(play.stage, elapsed_ms(*sent_ns, now_ns))
    }

    fn make_room(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        self.parties.client = play.pick(&[None, Some("c9000")]);
        if self.parties.open.len() < OPEN_MAX { self.check_delay(play) } else { self.settle(play) }
    }

    /// Ends the faults, and requires all replies. Held-back messages may arrive now or later.
    fn settle(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let had_faults = has_faulty_link(play);
        play.stage.heal();
        if play.rng.ratio(1, 2) {
            self.parties.release_all(play.stage);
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
        let key = self.pick_key(play);
        let peer = play.pick(&play.stage.peers());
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
        let key = self.pick_key(play);
        let value = play.draw_value();
        self.parties.write(play.stage, key, value);
        Ok(())
    }

    fn sleep(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let milliseconds = play.pick(&[100, 300, 600, 1000, 1900]);
        self.pass_time(play, milliseconds)
    }

    fn pass_time(&mut self, play: &mut Play<'_, '_>, milliseconds: u64) -> Result<(), Stop> {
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
        let key = self.keys[0];
        let last = play.stage.held().last().cloned();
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
        self.parties.release_all(play.stage);
        self.parties.read(play.stage, key);
        Ok(())
    }

    /// Replies take longer than a lease, so several leases on one key overlap.
    fn outlast_lease(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        self.settle(play)?;
        play.stage.set_links(Link::Slow);
        let key = self.keys[0];
        let is_store = play.stage.name() == STORE;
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
        self.parties.release_all(play.stage);
        Ok(())
    }

    /// A cache crashes, and a duplicate of the reply to its first fetch arrives while the new process awaits the reply
    /// to its own fetch.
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
            self.parties.release_all(play.stage);
            self.settle(play)?;
        }
        Ok(())
    }

    /// The store grants many leases, and must respect the first and the last. Many writes wait at once.
    fn crowd_store(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        for number in 0..LEASE_CROWD {
            self.parties.send(play.stage, "n1", request("fetch", &item(number)));
            self.wait(play, 1)?;
        }
        play.stage.set_links(Link::Slow);
        for number in (0..CROWD).chain([LEASE_CROWD - 1; 12]) {
            let value = play.draw_value();
            self.parties.write(play.stage, &item(number), value);
        }
        self.wait(play, 50)?;
        self.parties.release_all(play.stage);
        self.settle(play)?;
        self.sleep_through_outage(play)?;
        [0, LEASE_CROWD - 1]
            .into_iter()
            .for_each(|number| self.parties.read(play.stage, &item(number)));
        self.settle(play)
    }

    /// Many keys are invalidated while their fetches are in flight, and again once they are cached.
    fn crowd_cache(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        for round in 0..3 {
            play.stage.set_link(STORE, if round == 0 { Link::Slow } else { Link::Works });
            (0..CROWD).for_each(|number| self.parties.read(play.stage, &item(number)));
            self.wait(play, 20)?;
            (0..CROWD)
                .for_each(|number| self.parties.write(play.stage, &item(number), round.into()));
            self.wait(play, 20)?;
            self.parties.release_all(play.stage);
            self.settle(play)?;
        }
        Ok(())
    }

    /// Many reads of one key pile up, and then the store stays out of reach for minutes.
    fn cut_off_cache(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        play.stage.set_links(Link::Cut);
        self.parties.read(play.stage, "rare");
        for number in 0..CROWD {
            self.parties.read(play.stage, "last");
            self.wait(play, if number < 20 { 110 } else { 1 })?;
        }
        self.sleep_through_outage(play)?;
        self.settle(play)
    }

    /// Probes the end of a lease: a cache gets a read just after the end, and the store gets a write just before it.
    fn probe_lease_end(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let is_store = play.stage.name() == STORE;
        let age_ns = if is_store { LEASE_MS - 20 } else { LEASE_MS + 10 } * MILLISECOND_NS;
        let now_ns = play.stage.now_ns();
        let fetch = pick_recent(play, &self.parties.fetches);
        let Some((sent_ns, key)) = fetch.filter(|(ns, _)| ns + age_ns > now_ns) else {
            return play.skip();
        };
        self.wait(play, elapsed_ms(now_ns, sent_ns + age_ns))?;
        play.tell_time_since(now_ns);
        self.make_room(play)?;
        if is_store {
            let value = play.draw_value();
            self.parties.write(play.stage, &key, value);
        } else {
            self.parties.read(play.stage, &key);
        }
        Ok(())
    }

    /// Requests, timeouts and replies for one key come in a random order.
    fn race(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        self.settle(play)?;
        play.stage.set_links(Link::Slow);
        let key = self.keys[0];
        let peers = play.stage.peers();
        let caches = [play.pick(&peers), play.pick(&peers)];
        for _ in 0..14 {
            match play.rng.below(if self.parties.open.len() < OPEN_MAX { 10 } else { 4 }) {
                0 => {
                    let milliseconds = play.pick(&[120, 320, 550, 1050]);
                    self.pass_time(play, milliseconds)?;
                }
                1..4 => SceneFault::Late.strike(self, play)?,
                4..7 => {
                    let value = play.draw_value();
                    self.parties.write(play.stage, key, value);
                }
                _ if play.stage.name() == STORE => {
                    let cache = play.pick(&caches);
                    self.parties.send(play.stage, &cache, request("fetch", key));
                }
                _ => self.parties.read(play.stage, key),
            }
            self.wait(play, 3)?;
        }
        if play.rng.ratio(1, 2) {
            self.settle(play)?;
            self.parties.read(play.stage, key);
        }
        self.probe_lease_end(play)
    }

    /// A single write must end in time, although some caches get no invalidation and the others fetch again at once.
    fn write_popular_key(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        if play.stage.name() != STORE {
            return play.skip();
        }
        self.settle(play)?;
        self.pass_time(play, RECOVERY_MS)?;
        let key = self.keys[0];
        let caches = play.stage.peers();
        caches.iter().for_each(|cache| self.parties.send(play.stage, cache, request("fetch", key)));
        self.settle(play)?;
        let silent_count = play.pick(&[0, 1, caches.len()]);
        caches[..silent_count].iter().for_each(|cache| play.stage.set_link(cache, Link::Cut));
        let value = play.draw_value();
        self.parties.write(play.stage, key, value);
        self.refetches_left = 20;
        let is_confirmed = |cluster: &Self, _: &Play<'_, '_>| {
            cluster.parties.open.iter().all(|open| open.1.kind() != "write")
        };
        let due_ns = play.stage.after_ms(RECOVERY_MS) + SLACK_NS;
        let is_one_way = play.rng.ratio(1, 2);
        while !self.wait_until(play, 250, is_confirmed)? {
            if play.stage.now_ns() >= due_ns {
                self.parties.expect_replies(play.stage, RECOVERY_MS)?;
            }
            // A cache that receives no messages keeps retrying its fetch.
            if is_one_way && silent_count > 0 {
                self.parties.send(play.stage, &caches[0], request("fetch", key));
            }
        }
        self.refetches_left = 0;
        self.settle(play)
    }

    /// The empty key gets each empty value in turn, while a cache holds a lease on the previous value.
    fn write_empty_values(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        for value in [json!(""), json!([]), Value::Null, json!({})] {
            self.parties.write(play.stage, "", value);
            self.settle(play)?;
            self.parties.read(play.stage, "");
            if play.stage.name() == STORE {
                self.parties.send(play.stage, "n1", request("fetch", ""));
            }
            self.settle(play)?;
        }
        Ok(())
    }

    /// Only reads arrive for longer than a lease lasts, so that one read comes right after the lease expires.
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
        (3, Self::race),
        (2, Self::probe_lease_end),
        (1, Self::write_popular_key),
    ];
    const FAULTS: &'static [(u64, SceneFault)] = &[
        (6, SceneFault::Link),
        (2, SceneFault::Lag),
        (3, SceneFault::Burst),
        (1, SceneFault::Outage),
        (6, SceneFault::Late),
        (3, SceneFault::Copy),
        (3, SceneFault::Retry),
        (1, SceneFault::Restart),
    ];
    const NODE_COUNTS: &'static [usize] = &[3, 2, 5];
    const IS_ANY_NODE: bool = true;
    const SCENES: u64 = 10;
    const STEPS: u64 = 240;

    fn new(play: &mut Play<'_, '_>) -> Self {
        let name = play.stage.name().to_owned();
        if name == STORE {
            tell!(play, "You were the store {name}.", "Vous étiez la base {name}.");
        } else {
            tell!(play, "You were the cache {name}.", "Vous étiez le cache {name}.");
        }
        let keys = play.pick(&[KEYS, ["", "0"], ["price:1", "price"], ["price", "Price"]]);
        Self {
            parties: Parties::default(),
            keys,
            restart_count: 0,
            refetches_left: 0,
            has_busy_store: play.stage.names().len() != 3,
        }
    }

    fn may_repeat(message: &Message) -> bool {
        message.kind() != "read"
    }

    fn deliver_late(&mut self, play: &mut Play<'_, '_>, message: Message) {
        self.parties.deliver_late(play.stage, message);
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
        self.take_down(play, peer)?;
        self.restart_count += 1;
        self.parties.last_ids.insert(peer.to_owned(), (1000 - self.restart_count) * 10_000);
        self.parties.send(play.stage, peer, request("fetch", self.keys[0]));
        Ok(())
    }

    fn hear(&mut self, play: &mut Play<'_, '_>, message: &Message) -> Result<(), Stop> {
        self.parties.hear(play.stage, message);
        let Some(key) = message.body["key"].as_str() else { return Ok(()) };
        let link = play.stage.link(&message.dest);
        if message.kind() == "invalidate" && self.refetches_left > 0 && link == Link::Works {
            self.refetches_left -= 1;
            self.parties.send(play.stage, &message.dest, request("fetch", key));
        } else if message.kind() == "fetch" && self.has_busy_store && link != Link::Cut {
            self.parties.set(play.stage, key, format!("w{}", self.parties.fetches.len()).into());
        }
        Ok(())
    }

    fn ask_as_client(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        if self.parties.open.len() >= OPEN_MAX {
            return Ok(());
        }
        if play.rng.ratio(1, 2) {
            return self.write(play);
        }
        let key = self.pick_key(play);
        self.parties.read(play.stage, key);
        Ok(())
    }

    fn prepare_blackout(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        self.settle(play)?;
        self.read(play)
    }

    fn audit_promises(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        self.settle(play)?;
        self.keys.iter().for_each(|key| self.parties.read(play.stage, key));
        self.settle(play)
    }

    fn finish(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        // What is still on a lagging link arrives first.
        self.wait(play, RECOVERY_MS)?;
        self.settle(play)?;
        self.has_busy_store = false;
        for value in [json!(0), json!(false), json!({ "on": 1 }), json!({ "on": true })] {
            self.parties.write(play.stage, self.keys[0], value);
            self.settle(play)?;
            self.keys.iter().for_each(|key| self.parties.read(play.stage, key));
            self.settle(play)?;
        }
        self.write_empty_values(play)?;
        match play.stage.name() {
            STORE if play.is_long => self.crowd_store(play),
            STORE => Ok(()),
            "n2" => self.crash_cache(play),
            _ if play.stage.names().len() == 3 => self.crowd_cache(play),
            _ => self.cut_off_cache(play),
        }
    }
}
