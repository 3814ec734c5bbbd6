//! The generated scenes of the basket: random changes, and gossip in any order. As in the written scenes, the program
//! plays the nodes one after the other.

use std::collections::{BTreeMap, BTreeSet};

use node_tester::{
    message::Message,
    scenes::{Move, Peers, Play, SceneFault, Stop},
    tell,
};
use serde_json::Value;

use super::{
    model::Baskets,
    scenes::{Cluster, Recording, change, deliver, read, record, send_change},
};

/// Each scene uses one of these lists. The items resemble each other, or look like parts of a tag.
const ITEMS: [[&str; 6]; 2] = [
    ["book", "Book", "books", "", "n0", "n1:2, \"x\" | y"],
    ["book", "book-1", "book ", "1", "n1", "thé vert"],
];
/// Each of these further items has a short history of its own, so one merge tries many combinations at once.
const NUMBERED_ITEMS: usize = 40;
/// The number of rounds after which the program restarts as the next node.
const ROUNDS_PER_NODE: usize = 4;
/// A long wait ends after this many seconds, or earlier if the node's output reaches the byte limit below.
const SLEEP_SECONDS: u64 = 65;
const SLEEP_BYTES_MAX: usize = 500_000;

#[derive(Default)]
pub(super) struct Shoppers {
    /// The short list of items that this scene uses, one of `ITEMS`.
    items: Vec<&'static str>,
    recordings: Vec<Recording>,
    /// For each sender, the index after the latest of its recordings that the node has received in order.
    received: BTreeMap<String, usize>,
    /// The numbered items that the node has added, and not removed since.
    added: BTreeSet<usize>,
    round_count: usize,
    numbered_count: usize,
    /// The number of nodes that the program has played before this one.
    earlier_count: usize,
    has_added: bool,
    has_slept: bool,
}

impl Peers for Shoppers {
    const MOVES: &'static [Move<Self>] = &[
        (6, Self::play_round),
        (6, |shoppers, play| shoppers.change(play, "add")),
        (5, |shoppers, play| shoppers.change(play, "remove")),
        (1, Self::gossip),
        (6, Self::receive_next),
        (1, Self::receive),
        (1, Self::pause),
    ];
    const FAULTS: &'static [(u64, SceneFault)] = &[(3, SceneFault::Copy), (1, SceneFault::Retry)];
    const NODE_COUNTS: &'static [usize] = &[3, 5];
    const IS_ANY_NODE: bool = true;
    const SCENES: u64 = 6;
    const STEPS: u64 = 100;

    fn new(play: &mut Play<'_, '_>) -> Self {
        // A large state would cut the long wait short, so the scenes that begin with n0 have few items.
        let numbered_count = if play.stage.name() == "n0" { 0 } else { NUMBERED_ITEMS };
        Self {
            numbered_count,
            items: ITEMS[usize::from(play.stage.names().len() > 3)].to_vec(),
            ..Self::default()
        }
    }

    fn retry(&mut self, play: &mut Play<'_, '_>, request: Value) -> Result<(), Stop> {
        let [kind, item] =
            ["type", "item"].map(|field| request[field].as_str().unwrap_or_default());
        change(&mut Cluster::new(play.stage), kind, item)
    }

    fn ask_as_client(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let kind = play.pick(&["add", "remove"]);
        self.change(play, kind)
    }

    /// The node gets all the gossip that it still lacks.
    fn finish(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        (0..self.recordings.len()).try_for_each(|_| self.receive_next(play))
    }

    /// Drops the gossip that the node sends between two steps.
    fn hear(&mut self, _play: &mut Play<'_, '_>, _message: &Message) -> Result<(), Stop> {
        Ok(())
    }
}

impl Shoppers {
    fn change(&mut self, play: &mut Play<'_, '_>, kind: &str) -> Result<(), Stop> {
        let item = play.pick(&self.items);
        self.has_added |= kind == "add";
        change(&mut Cluster::new(play.stage), kind, item)
    }

    /// Changes many items, perhaps merges a peer's state, and then sends its own.
    fn play_round(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        if self.round_count == ROUNDS_PER_NODE {
            return self.change_node(play);
        }
        self.round_count += 1;
        for number in 0..self.numbered_count {
            let kind = match (self.added.contains(&number), play.rng.below(8)) {
                (true, 0..6) | (false, 0) => "remove",
                (true, 6) | (false, 1..3) => "add",
                _ => continue,
            };
            if kind == "add" {
                self.has_added |= self.added.insert(number);
            } else {
                self.added.remove(&number);
            }
            send_change(&mut Cluster::new(play.stage), kind, &format!("item-{number}"))?;
        }
        // Change one item so often that its counters grow by a digit.
        let busy = format!("gift for {}", play.stage.name());
        if self.numbered_count == 0 {
            for kind in ["add", "add", "remove", "add"] {
                send_change(&mut Cluster::new(play.stage), kind, &busy)?;
            }
        }
        read(&mut Cluster::new(play.stage))?;
        if play.rng.ratio(2, 3) {
            self.receive_next(play)?;
        }
        self.gossip(play)
    }

    /// Each peer's gossip arrives in order, but at its own pace. Delivering a peer's last state at once would mask its
    /// earlier states.
    fn receive_next(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let next_of = |peer: &String| {
            (self.received.get(peer).copied().unwrap_or_default()..self.recordings.len())
                .find(|index| self.recordings[*index].sender == *peer)
        };
        let next: Vec<usize> = play.stage.peers().iter().filter_map(next_of).collect();
        let Some(&index) = play.rng.pick(&next) else { return play.skip() };
        self.received.insert(self.recordings[index].sender.clone(), index + 1);
        deliver(&mut Cluster::new(play.stage), &self.recordings[index])
    }

    fn gossip(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        self.recordings.push(record(&mut Cluster::new(play.stage))?);
        Ok(())
    }

    fn receive(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let earlier =
            self.recordings.iter().filter(|recording| recording.sender != play.stage.name());
        let earlier: Vec<&Recording> = earlier.collect();
        let Some(recording) = play.rng.pick(&earlier) else { return play.skip() };
        deliver(&mut Cluster::new(play.stage), recording)
    }

    fn has_cancelled_for_peer(play: &Play<'_, '_>) -> bool {
        play.model::<Baskets>().has_cancelled_for_peer(play.stage.name())
    }

    fn change_node(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let names = play.stage.names();
        if self.earlier_count + 1 == names.len()
            || !(self.has_added || Self::has_cancelled_for_peer(play))
        {
            return play.skip();
        }
        let position = names.iter().position(|name| name == play.stage.name()).unwrap_or_default();
        let next = (position + 1) % names.len();
        self.gossip(play)?;
        self.earlier_count += 1;
        self.has_added = false;
        (self.received, self.added, self.round_count) = Default::default();
        Cluster::new(play.stage).become_node(next).map(drop)
    }

    /// Lets a long time pass. If a node forgets its removals after a while, old gossip then brings the item back.
    fn pause(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        if !Self::has_cancelled_for_peer(play) || std::mem::replace(&mut self.has_slept, true) {
            return play.skip();
        }
        let mut cluster = Cluster::new(play.stage);
        let mut seconds = 0;
        let mut bytes = 0;
        while seconds < SLEEP_SECONDS && bytes < SLEEP_BYTES_MAX {
            cluster.run_for(5000)?;
            bytes += cluster.peers.drain(..).map(|sent| sent.body.to_string().len()).sum::<usize>();
            seconds += 5;
        }
        tell!(
            cluster,
            "For {seconds} seconds, nothing arrived.",
            "Pendant {seconds} secondes, rien n'est arrivé."
        );
        read(&mut cluster)?;
        let old = self
            .recordings
            .iter()
            .enumerate()
            .filter(|(index, recording)| Some(index) < self.received.get(&recording.sender));
        old.rev().try_for_each(|(_, recording)| deliver(&mut cluster, recording))
    }
}
