//! The random steps of generated scenes, in which the node is the store or a cache.

use serde_json::json;
use tester::{
    message::Message,
    scenes::{Move, Peers, Play, Stop},
    tell,
};

use super::{
    messages::{KEYS, STORE, request},
    network::{Link, Network, RECOVERY_MS},
};
use crate::shared::clients::other_nodes;

/// With more open requests, a node that handles them one by one could not catch up in time.
const OPEN_MAX: usize = 6;

pub(super) struct Cluster {
    network: Network,
    /// The nodes of the other role.
    peers: Vec<String>,
    write_count: u64,
}

fn pick_key(play: &mut Play<'_, '_>) -> &'static str {
    play.pick(&[KEYS[0], KEYS[0], KEYS[1]])
}

impl Cluster {
    fn make_room(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        if self.network.open.len() < OPEN_MAX { Ok(()) } else { self.finish(play) }
    }

    fn read(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        self.make_room(play)?;
        let (key, peer) = (pick_key(play), play.pick(&self.peers));
        if peer != STORE && play.rng.ratio(3, 4) {
            self.network.send(play.stage, &peer, request("fetch", key));
        } else {
            self.network.read(play.stage, key);
        }
        Ok(())
    }

    /// No value is written twice. The first ones count as false in both languages.
    fn write(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        self.make_room(play)?;
        let key = pick_key(play);
        let value = if self.write_count == 1 { json!("") } else { json!(self.write_count) };
        self.write_count += 1;
        self.network.write(play.stage, key, value);
        Ok(())
    }

    fn change_link(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let link = play.pick(&[Link::Working, Link::Slow, Link::Slow, Link::Cut]);
        let old = self.network.links.insert(play.pick(&self.peers), link);
        if old == Some(link) { play.skip() } else { Ok(()) }
    }

    fn release(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        if self.network.held.is_empty() {
            return play.skip();
        }
        let index = play.rng.below(self.network.held.len() as u64) as usize;
        self.network.release(play.stage, index);
        Ok(())
    }

    fn sleep(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let milliseconds = play.pick(&[100, 300, 600, 1000, 1900]);
        self.wait(play, milliseconds)?;
        tell!(play, "{milliseconds} ms passed.", "Il s'est écoulé {milliseconds} ms.");
        Ok(())
    }
}

impl Peers for Cluster {
    const MOVES: &'static [Move<Self>] = &[
        (10, Self::read),
        (4, Self::write),
        (4, Self::change_link),
        (4, Self::release),
        (3, Self::sleep),
    ];
    const NODE_COUNTS: &'static [usize] = &[3, 2];
    const IS_ANY_NODE: bool = true;
    const SCENES: u64 = 6;
    const STEPS: u64 = 300;

    fn new(play: &mut Play<'_, '_>) -> Self {
        let name = play.stage.name().to_owned();
        let peers = if name == STORE {
            tell!(play, "You were the store {name}.", "Vous étiez la base {name}.");
            other_nodes(play)
        } else {
            tell!(play, "You were the cache {name}.", "Vous étiez le cache {name}.");
            vec![STORE.to_owned()]
        };
        Self { network: Network::default(), peers, write_count: 0 }
    }

    fn hear(&mut self, play: &mut Play<'_, '_>, message: &Message) -> Result<(), Stop> {
        self.network.hear(play.stage, message);
        Ok(())
    }

    fn finish(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        self.network.heal(play.stage);
        self.wait_until(play, RECOVERY_MS, |cluster, _| cluster.network.open.is_empty())?;
        self.network.expect_replies(play.stage, RECOVERY_MS)
    }
}
