//! Generated scenes of `failover`: the peers take over, write and step down, on a network that loses and delays.

use node_tester::{
    message::{Message, code},
    scenes::{Link, Move, Peers, Play, SceneFault, Stop},
    tell,
};
use serde_json::{Value, json};

use super::{
    model::Replica,
    scenes::{HEARTBEAT_COUNT, HEARTBEAT_MS, tell_repetition, who_leads},
    state::State,
};
use crate::shared::{
    clients::{Clients, WithClients, pick_recent},
    store::cluster::{read, write},
};

const KEYS: [&str; 3] = ["a", "b", ""];
/// Keys that collide with a field of the state, and with a property of every JavaScript object.
const ODD_KEYS: [&str; 2] = ["epoch", "constructor"];
/// More changes and keys than a program is likely to have before it compacts its disk, or meets a limit.
const CROWD: usize = 140;
/// A move cuts the power only if the scene has had fewer power cuts than this.
const POWER_CUTS_MAX: u64 = 5;
/// A little longer than a flush may be delayed, and than any election timeout.
const SAVED_MS: u64 = 1050;
const SILENCE_MS: u64 = HEARTBEAT_COUNT * HEARTBEAT_MS;

pub(crate) struct Cluster {
    clients: Clients,
    /// The name and the state of each peer.
    peers: Vec<(String, State)>,
    /// The states that peers have announced as leaders. A peer that crashes may restart with an earlier state.
    announced: Vec<State>,
}

fn draw_write(play: &mut Play<'_, '_>) -> Value {
    let key = if play.rng.ratio(1, 12) { play.pick(&ODD_KEYS) } else { play.pick(&KEYS) };
    write(key, play.draw_value())
}

fn draw_query(play: &mut Play<'_, '_>) -> Value {
    if play.rng.ratio(1, 3) {
        who_leads()
    } else {
        read(play.pick(&[&KEYS[..], &KEYS, &ODD_KEYS].concat()))
    }
}

fn leads(play: &Play<'_, '_>) -> bool {
    play.model::<Replica>().highest().leader == play.stage.name()
}

impl Cluster {
    /// A peer gets a new state as a leader. Its heartbeat reaches some of the nodes.
    fn announce(&mut self, play: &mut Play<'_, '_>, state: State) {
        for (name, own) in &mut self.peers {
            if *name == state.leader || own.is_behind(&state) && play.rng.ratio(1, 2) {
                own.clone_from(&state);
            }
        }
        play.transmit(Message::new(&state.leader, play.stage.name(), state.heartbeat()));
        self.announced.push(state);
    }

    /// A peer takes over, or applies a write if it leads already. It sends its heartbeat before the flush.
    fn advance(&mut self, play: &mut Play<'_, '_>, name: &str, state: &State) {
        let next = if state.leader == name {
            state.after(&draw_write(play))
        } else {
            state.taken_over_by(name)
        };
        self.announce(play, next);
    }

    fn advance_peer(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let (name, state) = play.pick(&self.peers);
        self.advance(play, &name, &state);
        self.query(play)
    }

    /// A leader applies many writes while it is isolated. Then a peer with far fewer writes begins the next epoch.
    fn outrank_busy_leader(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let latest = play.model::<Replica>().highest().clone();
        let mut names = play.stage.peers();
        names.sort_by_key(|name| *name == latest.leader);
        let first = latest.taken_over_by(&names[0]);
        let key = format!("busy-{}", first.epoch);
        let mut busy = first.after(&write(&key, 1));
        busy.number += play.pick(&[9, 1_000, 2_000_000]);
        self.announce(play, busy.clone());
        self.wait(play, 20)?;
        self.announce(play, first.taken_over_by(&names[1]));
        play.transmit(Message::new(&busy.leader, play.stage.name(), busy.heartbeat()));
        self.rest(play)?;
        self.begin(play, read(&key))
    }

    /// Waits without any change until the state must be on the disk, and may then cut the power to check that it is.
    /// The long scene gets no such power cut, so that a single process goes through many takeovers.
    fn rest(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        self.sleep(play, SAVED_MS)?;
        if play.is_long || play.power_cuts >= POWER_CUTS_MAX || play.rng.ratio(1, 2) {
            return Ok(());
        }
        self.restart_node(play)
    }

    /// A rival's heartbeat or a write arrives while the node flushes its takeover.
    fn interrupt_takeover(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        if leads(play) {
            return play.skip();
        }
        let before = play.model::<Replica>().highest().clone();
        tell!(play, "Some time passed.", "Un moment s'est écoulé.");
        self.wait_until(play, SILENCE_MS, |_, play| leads(play))?;
        let rival = play.pick(&play.stage.peers());
        if rival == before.leader {
            self.write(play)?;
        } else {
            self.announce(play, before.taken_over_by(&rival));
        }
        self.rest(play)
    }

    /// Clients and followers write at the same moment, and go on during the flush.
    fn write_together(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let followers = self.peers.iter().filter(|(_, state)| state.leader == play.stage.name());
        let mut senders: Vec<String> = followers.map(|(name, _)| name.clone()).collect();
        senders.extend(["c1", "c2", "c3"].map(String::from));
        for count in [play.pick(&[2, 3, 5, 20]), 1] {
            let writes = (0..count).map(|_| (play.pick(&senders), draw_write(play))).collect();
            self.clients.send_together(play, writes);
            self.wait(play, 4)?;
        }
        self.wait_for_replies(play, 0)
    }

    /// The node follows for a minute, and then leads for longer. It stores many keys in each role.
    fn endure(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let latest = play.model::<Replica>().highest().clone();
        let name =
            play.stage.peers().into_iter().find(|peer| *peer != latest.leader).unwrap_or_default();
        let mut state = latest.taken_over_by(&name);
        let turns_max = play.stage.turn_count() + 2_000;
        for number in 0..CROWD {
            state = state.after(&write(&number.to_string(), 0));
            self.announce(play, state.clone());
            self.wait(play, if play.stage.turn_count() < turns_max { HEARTBEAT_MS } else { 10 })?;
        }
        self.sleep_until(play, play.stage.after_ms(SAVED_MS))?;
        self.restart_node(play)?;
        self.sleep_until(play, play.stage.after_ms(SILENCE_MS))?;
        self.sleep(play, 70_000)?;
        for number in 0..CROWD {
            self.ask(play, write(&number.to_string(), 1))?;
        }
        self.restart_node(play)?;
        self.sleep(play, SAVED_MS)
    }

    fn show_state(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        self.ask(play, who_leads())?;
        KEYS.into_iter().try_for_each(|key| self.ask(play, read(key)))
    }

    /// Two peers take over from the same state, and then nothing changes for longer than a flush may be put off.
    fn take_over_together(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let states = self.peers.iter().map(|(_, state)| state);
        let latest = states
            .reduce(|one, other| if one.is_behind(other) { other } else { one })
            .cloned()
            .unwrap_or_else(State::first);
        let mut keys = Vec::new();
        let has_writes = play.rng.ratio(1, 2);
        for name in play.stage.peers().iter().filter(|name| **name != latest.leader).take(2) {
            self.advance(play, name, &latest);
            if has_writes {
                // Only the winner's key may remain.
                let key = format!("{name}-{}", latest.epoch + 1);
                self.announce(play, latest.taken_over_by(name).after(&write(&key, 1)));
                keys.push(key);
            }
        }
        self.rest(play)?;
        keys.iter().try_for_each(|key| self.begin(play, read(key)))?;
        self.query(play)
    }

    /// If this peer leads, it steps down for another one. The node may not have heard of that yet.
    fn depose(&mut self, play: &mut Play<'_, '_>, peer: &str) {
        let state = self.state_of(peer);
        let rival = play.pick(&play.stage.peers());
        if state.leader != peer || rival == peer || state.is_behind(&self.state_of(&rival)) {
            return;
        }
        let next = state.taken_over_by(&rival);
        for (_, own) in self.peers.iter_mut().filter(|(name, _)| name == peer || *name == rival) {
            own.clone_from(&next);
        }
        if play.rng.ratio(1, 2) {
            self.announce(play, next);
        }
    }

    fn state_of(&self, peer: &str) -> State {
        self.peers
            .iter()
            .find(|(name, _)| name == peer)
            .map_or_else(State::first, |(_, state)| state.clone())
    }

    /// A leader's state keeps changing for longer than a node may put off its flush.
    fn keep_writing(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let (name, _) = play.pick(&self.peers);
        for _ in 0..16 {
            self.advance(play, &name, &self.state_of(&name));
            self.wait(play, 80)?;
        }
        self.query(play)
    }

    fn repeat_heartbeat(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let Some(state) = pick_recent(play, &self.announced) else { return play.skip() };
        let leader = &state.leader;
        play.send_and_tell(leader, state.heartbeat());
        self.wait(play, 2)?;
        tell_repetition(play.stage, leader);
        for _ in 0..HEARTBEAT_COUNT {
            self.wait(play, HEARTBEAT_MS)?;
            play.stage.send(leader, state.heartbeat());
        }
        self.wait(play, 2)?;
        tell!(play, "Then {leader} fell silent.", "Puis {leader} s'est tu.");
        Ok(())
    }

    fn query(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let body = draw_query(play);
        self.begin(play, body)
    }

    fn write(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let body = draw_write(play);
        let (peer, state) = play.pick(&self.peers);
        if state.leader == play.stage.name() && play.rng.ratio(1, 2) {
            self.clients.send_from(play, &peer, body);
            return self.make_room(play);
        }
        // The next write, or the end of the node's leadership, may come during the flush.
        match play.rng.below(8) {
            0 => {
                self.clients.send(play, body);
                self.advance_peer(play)
            }
            1 => self.begin_with_copy(play, body),
            2 => [json!(0), json!(false)]
                .into_iter()
                .try_for_each(|value| self.begin(play, write(KEYS[1], value))),
            _ => self.begin(play, body),
        }
    }

    /// Forwarded writes are waiting for their replies when the node takes over.
    fn write_while_cut_off(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        play.stage.set_links(Link::Cut);
        for _ in 0..HEARTBEAT_COUNT {
            let body = draw_write(play);
            self.clients.send(play, body);
            self.sleep(play, HEARTBEAT_MS)?;
            self.clients.send(play, who_leads());
        }
        play.stage.heal();
        Ok(())
    }

    fn pause(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let milliseconds = play.pick(&[700, 1100, SILENCE_MS, SILENCE_MS]);
        self.sleep(play, milliseconds)?;
        self.query(play)
    }
}

impl Peers for Cluster {
    const MOVES: &'static [Move<Self>] = &[
        (8, Self::advance_peer),
        (1, Self::keep_writing),
        (1, Self::write_while_cut_off),
        (2, Self::take_over_together),
        (2, Self::repeat_heartbeat),
        (4, Self::query),
        (6, Self::write),
        (2, Self::write_together),
        (1, Self::outrank_busy_leader),
        (2, Self::interrupt_takeover),
        (3, Self::pause),
    ];
    const FAULTS: &'static [(u64, SceneFault)] = &[
        (3, SceneFault::Link),
        (1, SceneFault::Lag),
        (2, SceneFault::Burst),
        (4, SceneFault::Late),
        (3, SceneFault::Copy),
        (2, SceneFault::Retry),
        (2, SceneFault::Restart),
    ];
    const NODE_COUNTS: &'static [usize] = &[3, 5];
    const IS_ANY_NODE: bool = true;
    const SCENES: u64 = 6;
    const STEPS: u64 = 130;
    const POWER_CUTS: u64 = 2;

    fn new(play: &mut Play<'_, '_>) -> Self {
        let peers = play.stage.peers().into_iter().map(|name| (name, State::first())).collect();
        Self { clients: Clients::default(), peers, announced: Vec::new() }
    }

    /// In the scenes in which the node is n2, it hears from no peer for a while after its start.
    fn prepare(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        self.ask(play, read(ODD_KEYS[1]))?;
        if play.stage.name() == "n2" { self.sleep(play, SILENCE_MS) } else { Ok(()) }
    }

    /// Forwarded writes are never duplicated, because a leader could not tell a duplicate from a new write. A client's
    /// retry counts as a new write.
    fn may_repeat(message: &Message) -> bool {
        (message.kind() == "write") == message.src.starts_with('c')
    }

    fn deliver_late(&mut self, play: &mut Play<'_, '_>, message: Message) {
        play.stage.send_late(message);
        let query = draw_query(play);
        self.clients.send(play, query);
    }

    fn retry(&mut self, play: &mut Play<'_, '_>, request: Value) -> Result<(), Stop> {
        self.begin(play, request)
    }

    /// A leader loses a change that it has announced. Its next change has the same epoch and number, but different
    /// values.
    fn restart_peer(&mut self, play: &mut Play<'_, '_>, peer: &str) -> Result<(), Stop> {
        let saved = self.state_of(peer);
        let saved = if saved.leader == peer { saved } else { saved.taken_over_by(peer) };
        let lost_key = format!("lost-{}", saved.number);
        self.announce(play, saved.after(&write(&lost_key, 1)));
        self.wait_until(play, 2, |_, _| false)?;
        tell!(
            play,
            "{peer} crashed before its flush, and started again without its last change.",
            "{peer} est tombé en panne avant son flush, et a redémarré sans son dernier changement."
        );
        self.announce(play, saved.after(&write(KEYS[0], "after the crash")));
        if play.rng.ratio(1, 2) {
            self.rest(play)?;
        }
        self.ask(play, read(&lost_key))?;
        self.show_state(play)
    }

    fn hear(&mut self, play: &mut Play<'_, '_>, message: &Message) -> Result<(), Stop> {
        self.clients.hear(play, message);
        if message.kind() == "write" && play.rng.ratio(1, 6) {
            self.depose(play, &message.dest);
        }
        let peer = self.peers.iter_mut().find(|(name, _)| *name == message.dest);
        let Some((name, own)) = peer else { return Ok(()) };
        if !play.stage.passes(message) {
            return Ok(());
        }
        let reply = match (message.kind(), State::parse(&message.body)) {
            ("heartbeat", Some(state)) if own.is_behind(&state) => {
                *own = state;
                return Ok(());
            }
            ("write", _) if own.leader == *name => {
                let next = own.after(&message.body);
                self.announce(play, next);
                json!({ "type": "write_ok" })
            }
            // This peer forwarded the write in turn, and received no reply.
            ("write", _) if play.rng.ratio(1, 4) => {
                json!({ "type": "error", "code": code::TIMEOUT })
            }
            ("write", _) => json!({ "type": "error", "code": code::TEMPORARILY_UNAVAILABLE }),
            _ => return Ok(()),
        };
        play.transmit(message.reply(reply));
        Ok(())
    }

    fn is_promise(&self, play: &Play<'_, '_>, message: &Message) -> bool {
        message.kind() == "write_ok" || play.model::<Replica>().seems_unsaved
    }

    fn is_before_flush(&self, play: &Play<'_, '_>) -> bool {
        play.model::<Replica>().seems_unsaved
    }

    fn recover(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        self.clients.open.clear();
        self.clients.tell_repetitions_once();
        self.show_state(play)?;
        // A silence forces a takeover, which reveals the node's whole state and proves that its election timer is
        // running.
        if play.rng.ratio(1, 2) { self.sleep(play, SILENCE_MS) } else { Ok(()) }
    }

    fn ask_as_client(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let body = draw_write(play);
        self.begin(play, body)
    }

    fn audit_promises(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        play.stage.heal();
        self.show_state(play)
    }

    fn finish(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        self.show_state(play)?;
        self.sleep(play, SILENCE_MS)?;
        if play.is_long { self.endure(play) } else { Ok(()) }
    }
}

impl WithClients for Cluster {
    fn clients(&mut self) -> &mut Clients {
        &mut self.clients
    }
}
