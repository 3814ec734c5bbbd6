//! Generated scenes of `failover`: the peers take over, write and step down, on a network that loses and delays.

use serde_json::{Value, json};
use tester::{
    message::{Message, code},
    scenes::{Move, Peers, Play, Stop},
    tell,
    workloads::replies::items,
};

use super::{
    scenes::{HEARTBEAT_COUNT, HEARTBEAT_MS, tell_repetition, who_leads},
    state::State,
};
use crate::shared::{
    clients::{Clients, WithClients, other_nodes, pick_recent},
    store::cluster::{read, write},
};

const KEYS: [&str; 3] = ["a", "b", ""];

pub(crate) struct Cluster {
    clients: Clients,
    /// The name and the state of each peer.
    peers: Vec<(String, State)>,
    /// The states that peers have had as leaders. The network may still deliver a heartbeat with any of them.
    announced: Vec<State>,
}

fn draw_write(play: &mut Play<'_, '_>) -> Value {
    let fresh = format!("v{}", play.rng.below(1000));
    write(play.pick(&KEYS), play.pick(items(&json!([fresh, fresh, fresh, 0, null]))))
}

impl Cluster {
    /// A peer gets a new state as a leader. Its heartbeat reaches some of the nodes.
    fn announce(&mut self, play: &mut Play<'_, '_>, state: State) {
        for (name, own) in &mut self.peers {
            if *name == state.leader || own.is_behind(&state) && play.rng.ratio(1, 2) {
                own.clone_from(&state);
            }
        }
        if play.rng.ratio(3, 4) {
            play.send_and_tell(&state.leader, state.heartbeat());
        }
        self.announced.push(state);
    }

    /// A peer takes over, or applies a write if it leads already.
    fn advance_peer(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let (name, state) = play.pick(&self.peers);
        let next = if state.leader == name {
            state.after(&draw_write(play))
        } else {
            state.taken_over_by(&name)
        };
        self.announce(play, next);
        self.query(play)
    }

    fn deliver_late(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let Some(state) = pick_recent(play, &self.announced) else { return play.skip() };
        play.send_and_tell(&state.leader, state.heartbeat());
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
        let body = if play.rng.ratio(1, 2) { who_leads() } else { read(play.pick(&KEYS)) };
        self.begin(play, body)
    }

    fn write(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let (body, (peer, state)) = (draw_write(play), play.pick(&self.peers));
        if state.leader == play.stage.name() && play.rng.ratio(1, 2) {
            self.clients.send_from(play, &peer, body);
            return self.make_room(play);
        }
        self.begin(play, body)
    }

    fn pause(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let milliseconds = play.pick(&[700, HEARTBEAT_COUNT * HEARTBEAT_MS]);
        self.sleep(play, milliseconds)
    }
}

impl Peers for Cluster {
    const MOVES: &'static [Move<Self>] = &[
        (8, Self::advance_peer),
        (6, Self::deliver_late),
        (1, Self::repeat_heartbeat),
        (4, Self::query),
        (6, Self::write),
        (3, Self::pause),
    ];
    const NODE_COUNTS: &'static [usize] = &[3, 5];
    const IS_ANY_NODE: bool = true;
    const SCENES: u64 = 4;
    const STEPS: u64 = 100;
    const POWER_CUTS: u64 = 1;

    fn new(play: &mut Play<'_, '_>) -> Self {
        let peers = other_nodes(play).into_iter().map(|name| (name, State::first())).collect();
        Self { clients: Clients::default(), peers, announced: Vec::new() }
    }

    fn hear(&mut self, play: &mut Play<'_, '_>, message: &Message) -> Result<(), Stop> {
        self.clients.hear(play, message);
        let peer = self.peers.iter_mut().find(|(name, _)| *name == message.dest);
        let Some((name, own)) = peer.filter(|_| play.rng.ratio(2, 3)) else { return Ok(()) };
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
            ("write", _) => json!({ "type": "error", "code": code::TEMPORARILY_UNAVAILABLE }),
            _ => return Ok(()),
        };
        play.send_and_tell(&message.dest, message.reply(reply).body);
        Ok(())
    }

    fn is_promise(&self, message: &Message) -> bool {
        message.kind() == "write_ok"
    }

    fn recover(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        self.clients.open.clear();
        self.clients.tell_repetitions_once();
        self.finish(play)
    }

    fn finish(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        self.ask(play, who_leads())?;
        KEYS.into_iter().try_for_each(|key| self.ask(play, read(key)))
    }
}

impl WithClients for Cluster {
    fn clients(&mut self) -> &mut Clients {
        &mut self.clients
    }
}
