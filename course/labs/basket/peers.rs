//! The generated scenes of the basket: random changes, and gossip in any order. As in the written scenes, the program
//! plays the nodes one after the other.

use tester::{
    message::Message,
    scenes::{Move, Peers, Play, Stop},
    tell,
};

use super::{
    model::Baskets,
    scenes::{Cluster, Recording, change, deliver, read, record},
};

const ITEMS: [&str; 9] =
    ["book", "Book", "book-1", "books", "lamp", "", "0", "n1:2, \"x\" | y", "thé vert"];
/// A long wait ends after so many seconds, or when the node has sent so many bytes in it.
const SLEEP_SECONDS: u64 = 65;
const SLEEP_BYTES_MAX: usize = 500_000;

#[derive(Default)]
pub(super) struct Shoppers {
    /// The few items of this scene.
    items: Vec<&'static str>,
    recordings: Vec<Recording>,
    /// The number of nodes that the program has played before this one.
    earlier_count: usize,
    has_added: bool,
    has_slept: bool,
}

impl Peers for Shoppers {
    const MOVES: &'static [Move<Self>] = &[
        (8, |shoppers, play| shoppers.change(play, "add")),
        (6, |shoppers, play| shoppers.change(play, "remove")),
        (5, Self::gossip),
        (10, Self::receive),
        (1, Self::change_node),
        (1, Self::pause),
    ];
    const NODE_COUNTS: &'static [usize] = &[3, 5];
    const IS_ANY_NODE: bool = true;
    const SCENES: u64 = 4;
    const STEPS: u64 = 150;

    fn new(play: &mut Play<'_, '_>) -> Self {
        Self { items: (0..5).map(|_| play.pick(&ITEMS)).collect(), ..Self::default() }
    }

    /// Gossip between two steps is lost.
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

    fn gossip(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        self.recordings.push(record(&mut Cluster::new(play.stage))?);
        Ok(())
    }

    fn receive(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let earlier = self.recordings.iter().filter(|it| it.sender != play.stage.name());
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
        (self.earlier_count, self.has_added) = (self.earlier_count + 1, false);
        Cluster::new(play.stage).become_node(next).map(drop)
    }

    /// A node that forgets its removals after a while lets old gossip bring the item back.
    fn pause(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        if !Self::has_cancelled_for_peer(play) || std::mem::replace(&mut self.has_slept, true) {
            return play.skip();
        }
        let (mut cluster, mut seconds, mut bytes) = (Cluster::new(play.stage), 0, 0);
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
        read(&mut cluster)
    }
}
