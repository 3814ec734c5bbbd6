//! Generated scenes of `broadcast`: the lab plays the clients, and from one to four neighbours.

use node_tester::{
    message::Message,
    scenes::{Link, Move, Peers, Play, SceneFault, Stop},
};
use serde_json::{Map, Value, json};

use crate::shared::clients::{Clients, WithClients, pick_recent};

/// More values than a program is likely to put into one message, or to remember, if it has a limit.
const CROWD: usize = 110;
/// A little more than the time after which a value must have been sent again.
const RETRY_MS: u64 = 5400;

#[derive(Default)]
pub(crate) struct Cluster {
    clients: Clients,
    neighbours: Vec<String>,
    values: Vec<i64>,
    sent_count: u64,
}

impl Cluster {
    fn new_value(&mut self, play: &mut Play<'_, '_>) -> i64 {
        let small = play.rng.below(30).cast_signed();
        let drawn = play.pick(&[0, small, small, small, -small, 1000 + small, (1 << 40) + small]);
        let value = (drawn..).find(|value| !self.values.contains(value)).unwrap_or(drawn);
        self.values.push(value);
        self.clients.tell_repetitions_once();
        value
    }

    fn draw_value(&mut self, play: &mut Play<'_, '_>) -> i64 {
        match pick_recent(play, &self.values) {
            Some(known) if play.rng.ratio(1, 2) => known,
            _ => self.new_value(play),
        }
    }

    fn broadcast(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let value = self.draw_value(play);
        self.begin(play, json!({ "type": "broadcast", "message": value }))
    }

    fn send_gossip(&mut self, play: &mut Play<'_, '_>, mut values: Vec<i64>) {
        values.sort_unstable();
        values.dedup();
        values.rotate_left(play.pick(&[0, 1]));
        self.sent_count += 1;
        let neighbour = play.pick(&self.neighbours);
        play.send_and_tell(
            &neighbour,
            json!({ "type": "gossip", "msg_id": self.sent_count, "messages": values }),
        );
    }

    fn gossip(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let values = (0..play.pick(&[1, 2, 4])).map(|_| self.draw_value(play)).collect();
        self.send_gossip(play, values);
        Ok(())
    }

    fn read(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        self.begin(play, json!({ "type": "read" }))
    }

    fn pause(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let milliseconds = play.pick(&[250, 250, 1100, RETRY_MS]);
        self.sleep(play, milliseconds)
    }

    /// Ends all faults, and waits until the node must have sent all that it owes.
    fn settle(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        play.stage.heal();
        self.sleep(play, RETRY_MS + 2500)
    }

    /// Delivers again a value that all neighbours have confirmed: from a client, alone, and together with a new value.
    fn revisit(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        play.stage.heal();
        let value = self.new_value(play);
        let request = json!({ "type": "broadcast", "message": value });
        self.ask(play, request.clone())?;
        self.settle(play)?;
        self.ask(play, request)?;
        self.send_gossip(play, vec![value]);
        let mixed = vec![value, self.new_value(play)];
        self.send_gossip(play, mixed);
        self.sleep(play, RETRY_MS)
    }
}

impl Peers for Cluster {
    const MOVES: &'static [Move<Self>] = &[
        (5, Self::broadcast),
        (5, Self::gossip),
        (2, Self::read),
        (5, Self::pause),
        (1, Self::settle),
    ];
    const FAULTS: &'static [(u64, SceneFault)] = &[
        (4, SceneFault::Link),
        (1, SceneFault::Burst),
        (4, SceneFault::Late),
        (3, SceneFault::Copy),
    ];
    const NODE_COUNTS: &'static [usize] = &[3, 5];
    const IS_ANY_NODE: bool = true;
    const SCENES: u64 = 4;
    const STEPS: u64 = 80;

    fn new(play: &mut Play<'_, '_>) -> Self {
        let name = play.stage.name().to_owned();
        let mut neighbours = play.stage.peers();
        // Unless the node under test is n0, the topology includes a node that is reachable only through the last
        // neighbour.
        let far = if name == "n0" { None } else { Some(neighbours.remove(0)) };
        let mut topology: Map<String, Value> =
            neighbours.iter().map(|neighbour| (neighbour.clone(), json!([name]))).collect();
        if let Some((far, last)) = far.zip(neighbours.last()) {
            topology.insert(last.clone(), json!([name, far]));
            topology.insert(far, json!([last]));
        }
        topology.insert(name, json!(neighbours));
        let mut cluster = Self { neighbours, ..Self::default() };
        cluster.clients.send(play, json!({ "type": "topology", "topology": topology }));
        cluster
    }

    fn hear(&mut self, play: &mut Play<'_, '_>, message: &Message) -> Result<(), Stop> {
        self.clients.hear(play, message);
        if message.kind() == "gossip" && play.stage.passes(message) {
            let reply = json!({ "type": "gossip_ok", "messages": message.body["messages"] });
            play.transmit(message.reply(reply));
        }
        Ok(())
    }

    fn ask_as_client(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let value = self.new_value(play);
        self.begin(play, json!({ "type": "broadcast", "message": value }))
    }

    fn audit_promises(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        self.settle(play)?;
        self.ask(play, json!({ "type": "read" }))
    }

    /// One value is broadcast during a long partition and many values during a short one. Much later, the first values
    /// arrive again.
    fn finish(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        self.revisit(play)?;
        let neighbour = play.pick(&self.neighbours);
        play.stage.set_link(&neighbour, Link::Cut);
        let value = self.new_value(play);
        self.ask(play, json!({ "type": "broadcast", "message": value }))?;
        self.sleep_through_outage(play)?;
        let crowd = (0..CROWD).map(|_| self.new_value(play)).collect();
        self.send_gossip(play, crowd);
        self.sleep(play, RETRY_MS)?;
        self.settle(play)?;
        self.send_gossip(play, self.values[..3].to_vec());
        self.sleep(play, RETRY_MS)?;
        self.ask(play, json!({ "type": "read" }))
    }
}

impl WithClients for Cluster {
    fn clients(&mut self) -> &mut Clients {
        &mut self.clients
    }
}
