//! The generated scenes of the basket: random changes, and gossip in any order. Each read is compared with what the
//! additions and removals that have reached the node allow.
//!
//! Gossip certainly carries the changes of its sender, and perhaps those that the sender has received.

use std::collections::BTreeSet;

use serde_json::json;
use tester::{
    fail,
    message::{Message, abbreviate},
    scenes::{Move, Peers, Play, Stop},
    tell,
    workloads::replies::items,
};

use super::scenes::{GOSSIP, LOST, RETURNED};
use crate::shared::{
    chat::cluster::FORMAT,
    tour::{Tour, Touring},
};

const ITEMS: [&str; 9] =
    ["book", "Book", "book-1", "books", "lamp", "", "0", "n1:2, \"x\" | y", "thé vert"];

/// Additions, by their positions in [`Shoppers::additions`].
#[derive(Clone, Default)]
struct Changes {
    added: BTreeSet<usize>,
    cancelled: BTreeSet<usize>,
}

impl Changes {
    fn merge(&mut self, other: &Self) {
        self.added.extend(&other.added);
        self.cancelled.extend(&other.cancelled);
    }
}

/// What a node has sent in one second.
#[derive(Clone)]
struct Gossip {
    sender: String,
    messages: Vec<Message>,
    certain: Changes,
    possible: Changes,
}

#[derive(Default)]
pub(super) struct Shoppers {
    tour: Tour,
    /// The few items of this scene.
    items: Vec<&'static str>,
    /// The item of each addition, and its node.
    additions: Vec<(&'static str, String)>,
    recordings: Vec<Gossip>,
    /// What the node has changed itself, what it has certainly seen, and what it may have seen.
    own: Changes,
    certain: Changes,
    possible: Changes,
}

impl Peers for Shoppers {
    const MOVES: &'static [Move<Self>] = &[
        (8, Self::add),
        (6, Self::remove),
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

    fn hear(&mut self, play: &mut Play<'_, '_>, message: &Message) -> Result<(), Stop> {
        self.tour.hear(play, message);
        Ok(())
    }
}

impl Touring for Shoppers {
    fn tour(&self) -> &Tour {
        &self.tour
    }

    fn tour_mut(&mut self) -> &mut Tour {
        &mut self.tour
    }
}

impl Shoppers {
    fn add(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let (item, name) = (play.pick(&self.items), play.stage.name().to_owned());
        self.ask(play, json!({ "type": "add", "item": item }))?;
        let quoted = json!(item);
        tell!(
            play,
            "As {name}, you added {quoted}.",
            "En tant que {name}, vous avez ajouté {quoted}."
        );
        for changes in [&mut self.own, &mut self.certain, &mut self.possible] {
            changes.added.insert(self.additions.len());
        }
        self.additions.push((item, name));
        self.read(play)
    }

    fn remove(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let (item, name) = (play.pick(&self.items), play.stage.name().to_owned());
        self.ask(play, json!({ "type": "remove", "item": item }))?;
        let quoted = json!(item);
        tell!(
            play,
            "As {name}, you removed {quoted}.",
            "En tant que {name}, vous avez retiré {quoted}."
        );
        let is_of_item = |addition: &&usize| self.additions[**addition].0 == item;
        // A node need not report the removal of what somebody else had removed already.
        let present = self.certain.added.difference(&self.possible.cancelled);
        self.own.cancelled.extend(present.filter(is_of_item));
        for changes in [&mut self.certain, &mut self.possible] {
            changes.cancelled.extend(changes.added.iter().filter(is_of_item));
        }
        self.read(play)
    }

    fn gossip(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        self.tour.take_sent();
        let (messages, sender) = (self.record(play)?, play.stage.name().to_owned());
        let is_left_out =
            |peer: &&String| **peer != sender && !messages.iter().any(|sent| sent.dest == **peer);
        let left_out = play.stage.names().iter().find(is_left_out).cloned();
        if let Some(peer) = left_out.filter(|_| !self.own.added.is_empty()) {
            return Err(fail!(
                play,
                GOSSIP,
                "A second passed in which you sent nothing to {peer}. Your earlier gossip may have been lost.",
                "Une seconde a passé sans que vous envoyiez rien à {peer}. Vos envois précédents ont pu se perdre."
            ));
        }
        let (certain, possible) = (self.own.clone(), self.possible.clone());
        self.recordings.push(Gossip { sender, messages, certain, possible });
        let number = self.recordings.len();
        tell!(
            play,
            "For a second, you sent your state. The network held that back as gossip {number}.",
            "Pendant une seconde, vous avez envoyé votre état. Le réseau a retenu cet envoi, le numéro {number}."
        );
        Ok(())
    }

    fn receive(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let count = self.recordings.iter().filter(|it| it.sender != play.stage.name()).count();
        if count == 0 {
            return play.skip();
        }
        let number = play.pick(&Vec::from_iter(1..=count));
        let Gossip { sender, messages, certain, possible } = self.recordings[number - 1].clone();
        tell!(
            play,
            "You received gossip {number}, from {sender}.",
            "Vous avez reçu l'envoi numéro {number}, de {sender}."
        );
        self.deliver(play, &messages)?;
        self.certain.merge(&certain);
        self.possible.merge(&possible);
        self.wait(play, 50)?;
        self.read(play)
    }

    fn change_node(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        if self.tour.is_at_last_node(play) || self.own.added.len() + self.own.cancelled.len() == 0 {
            return play.skip();
        }
        self.gossip(play)?;
        (self.own, self.certain, self.possible) = Default::default();
        self.move_on(play)
    }

    /// A node that forgets its removals after a while lets old gossip bring the item back.
    fn pause(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let is_of_peer = |addition: &usize| !self.own.added.contains(addition);
        if self.own.cancelled.iter().any(is_of_peer) && self.sleep(play)? {
            self.read(play)
        } else {
            play.skip()
        }
    }

    fn read(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let body = self.ask(play, json!({ "type": "read" }))?;
        let (listed, found) = (items(&body["items"]), abbreviate(&body["items"], 80));
        let mut kept = self.certain.added.difference(&self.possible.cancelled);
        if let Some(lost) = kept.find(|kept| !listed.contains(&json!(self.additions[**kept].0))) {
            let (item, node) = (json!(self.additions[*lost].0), &self.additions[*lost].1);
            return Err(fail!(
                play,
                LOST,
                "A client read {found}, without {item}. But you have seen an addition of it at {node}, which none of \
                 the removals that have reached you had seen.",
                "Un client a lu {found}, sans {item}. Vous en avez pourtant vu un ajout sur {node}, que n'avait vu \
                 aucun des retraits qui vous sont parvenus."
            ));
        }
        for item in listed {
            let is_of_item = |addition: &&usize| item == self.additions[**addition].0;
            let mut additions = self.possible.added.iter().filter(is_of_item).peekable();
            let item = abbreviate(item, 60);
            if additions.peek().is_none() {
                return Err(fail!(
                    play,
                    FORMAT,
                    "A client read {found}, but no client had added {item}.",
                    "Un client a lu {found}, mais aucun client n'avait ajouté {item}."
                ));
            }
            if additions.all(|addition| self.certain.cancelled.contains(addition)) {
                return Err(fail!(
                    play,
                    RETURNED,
                    "A client read {found}, although the removals that have reached you cancel each addition of \
                     {item}.",
                    "Un client a lu {found}, alors que les retraits qui vous sont parvenus annulent chaque ajout de \
                     {item}."
                ));
            }
        }
        Ok(())
    }
}
