//! The clients of a shard in generated scenes, and the owners of the other keys, whose replies are late or lost.

use std::collections::BTreeMap;

use node_tester::{
    message::Message,
    scenes::{Move, Peers, Play, SceneFault, Stop},
    tell,
    workloads::replies::items,
};
use serde_json::{Value, json};

use super::{model::Shard, placement::SAMPLE_COUNT};
use crate::{
    registry::one_node::{
        model::{Register, Store},
        peers::{Changes, may_show_change},
    },
    shared::{
        clients::{Clients, WithClients},
        interleavings::Sequential,
    },
};

const KEYS: [&str; 10] = ["", "0", "a", "b", "A", "é☃", "n0", "n1 0", "key", "a b:c=d"];
/// The maximum number of times that a scene asks for the owners of a sample of keys.
const PLACEMENTS_MAX: usize = 3;

#[derive(Default)]
pub(crate) struct Cluster {
    clients: Clients,
    changes: Changes,
    /// The keys of all other nodes.
    registers: BTreeMap<String, Register>,
    /// The requests that a reply may still come for. No two are the same, so that the model can tell them apart.
    unanswered: Vec<Value>,
    questions: Vec<Value>,
    placements: usize,
}

fn draw_nodes(play: &mut Play<'_, '_>) -> Value {
    let lists = json!([
        ["n0"],
        ["n7"],
        ["n1", "n2"],
        ["n2", "n0"],
        ["n0", "n1", "n2"],
        ["n2", "n1", "n0"],
        ["n3", "n10", "n11"],
        ["paris", "lyon", "nice"],
        ["n0", "n1", "n2", "n3"],
        ["n0", "n2", "n4", "n6"]
    ]);
    play.pick(items(&lists))
}

impl Cluster {
    fn owner(&mut self, play: &mut Play<'_, '_>, key: &Value) -> Result<Option<String>, Stop> {
        let nodes = json!(play.stage.names());
        if play.model::<Shard>().owner(key, &nodes).is_none() {
            self.ask(play, json!({ "type": "owner", "key": key, "nodes": nodes }))?;
        }
        Ok(play.model::<Shard>().owner(key, &nodes).map(str::to_owned))
    }

    fn send(&mut self, play: &mut Play<'_, '_>, request: Value) -> Result<(), Stop> {
        let is_own = self.owner(play, &request["key"])?.as_deref() == Some(play.stage.name());
        if is_own && play.rng.ratio(1, 3) {
            let peer = play.pick(&play.stage.peers());
            self.clients.send_from(play, &peer, request);
        } else if is_own {
            self.clients.send(play, request);
        } else if !self.unanswered.contains(&request) {
            self.unanswered.push(request.clone());
            self.clients.send(play, request);
        }
        self.make_room(play)
    }

    fn request(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let request = self.changes.draw_request(play, &KEYS.map(Value::from));
        self.send(play, request)
    }

    fn ask_owner(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let question =
            json!({ "type": "owner", "key": play.pick(&KEYS), "nodes": draw_nodes(play) });
        self.questions.push(question.clone());
        self.begin(play, question)
    }

    /// Places keys that differ only in one part.
    fn place_many(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        if self.placements == PLACEMENTS_MAX {
            return play.skip();
        }
        self.placements += 1;
        let pattern = play.pick(&[
            "#",
            "customers/europe/france/#",
            "#@mail.example.org",
            "photos/2025/#/large.jpeg",
        ]);
        let nodes = draw_nodes(play);
        let key = |number: usize| json!(pattern.replace('#', &number.to_string()));
        let first = key(0);
        tell!(
            play,
            "c4 asked which of {nodes} owns each of {SAMPLE_COUNT} keys such as {first}.",
            "c4 a demandé qui, parmi {nodes}, possède chacune de {SAMPLE_COUNT} clés comme {first}."
        );
        let question = |number| json!({ "type": "owner", "key": key(number), "nodes": nodes });
        self.ask_quietly(play, "c4", (0..SAMPLE_COUNT).map(question))
    }

    fn pause(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        self.sleep(play, 3000)
    }
}

impl Peers for Cluster {
    const MOVES: &'static [Move<Self>] =
        &[(30, Self::request), (3, Self::ask_owner), (1, Self::place_many), (1, Self::pause)];
    const FAULTS: &'static [(u64, SceneFault)] = &[
        (2, SceneFault::Link),
        (1, SceneFault::Burst),
        (8, SceneFault::Late),
        (2, SceneFault::Retry),
        (1, SceneFault::Lag),
        (1, SceneFault::Restart),
    ];
    const NODE_COUNTS: &'static [usize] = &[3, 3, 5];
    const IS_ANY_NODE: bool = true;
    const SCENES: u64 = 6;
    const STEPS: u64 = 150;
    const POWER_CUTS: u64 = 1;

    fn new(_play: &mut Play<'_, '_>) -> Self {
        Self::default()
    }

    fn is_promise(&self, _play: &Play<'_, '_>, message: &Message) -> bool {
        let is_relayed = |request: &Value| self.registers.contains_key(&request["key"].to_string());
        may_show_change(&self.clients, message)
            && message.kind() != "owner_ok"
            && !self.clients.request_of(message).is_some_and(is_relayed)
    }

    fn may_repeat(message: &Message) -> bool {
        Store::is_request(message)
    }

    fn retry(&mut self, play: &mut Play<'_, '_>, request: Value) -> Result<(), Stop> {
        self.send(play, request)
    }

    fn restart_peer(&mut self, play: &mut Play<'_, '_>, peer: &str) -> Result<(), Stop> {
        self.clients.renumber(peer);
        self.take_down(play, peer)
    }

    fn hear(&mut self, play: &mut Play<'_, '_>, message: &Message) -> Result<(), Stop> {
        self.clients.tell_repetitions_once();
        if let Some(Value::Object(mut request)) = self.clients.hear(play, message) {
            request.remove("msg_id");
            self.unanswered.retain(|other| other.as_object() != Some(&request));
        } else if Store::is_request(message)
            && message.src == play.stage.name()
            && play.stage.passes(message)
        {
            let register = self.registers.entry(message.body["key"].to_string()).or_default();
            let reply = message.reply(register.apply(&message.body).to_body(message.kind()));
            play.transmit(reply);
        }
        Ok(())
    }

    fn recover(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        self.clients.open.clear();
        self.unanswered.clear();
        self.finish(play)
    }

    fn ask_as_client(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        self.request(play)
    }

    fn finish(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        for question in self.questions.clone().into_iter().rev() {
            self.ask(play, question)?;
        }
        self.changes.reads().into_iter().try_for_each(|read| self.send(play, read))?;
        self.wait_for_replies(play, 0)
    }
}

impl WithClients for Cluster {
    fn clients(&mut self) -> &mut Clients {
        &mut self.clients
    }
}
