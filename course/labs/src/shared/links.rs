//! [`Links`]: the network between a node and its peers in generated scenes.

use std::collections::BTreeMap;

use serde_json::Value;
use tester::{
    explain::format_body,
    message::Message,
    scenes::{Play, Stop},
    tell, translate,
};

use crate::shared::clients::other_nodes;

/// The network forgets older replies, as it may lose any.
const HELD_MAX: usize = 12;

/// What happens to the messages of one peer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Link {
    Works,
    /// The peer gets the node's messages, and its replies wait until they are released.
    Slow,
    Cut,
}

#[derive(Default)]
pub(crate) struct Links {
    /// A peer that is missing here has a link that works.
    faults: BTreeMap<String, Link>,
    held: Vec<Message>,
}

impl Links {
    pub(crate) fn get(&self, peer: &str) -> Link {
        self.faults.get(peer).copied().unwrap_or(Link::Works)
    }

    pub(crate) fn fault_count(&self) -> usize {
        self.faults.len()
    }

    pub(crate) fn set(&mut self, play: &mut Play<'_, '_>, peer: &str, link: Link) {
        match link {
            _ if link == self.get(peer) => {}
            Link::Works => {
                tell!(
                    play,
                    "The link to {peer} worked again.",
                    "La liaison avec {peer} a été rétablie."
                );
            }
            Link::Slow => tell!(
                play,
                "From then on, {peer} got your messages, but the network held back its replies.",
                "Dès lors, {peer} recevait vos messages, mais le réseau retenait ses réponses."
            ),
            Link::Cut => tell!(
                play,
                "From then on, your messages to {peer} were lost.",
                "Dès lors, vos messages pour {peer} se perdaient."
            ),
        }
        self.faults.insert(peer.to_owned(), link);
        self.faults.retain(|_, link| *link != Link::Works);
    }

    /// A step that gives a random link another state.
    pub(crate) fn change(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let peer = play.pick(&other_nodes(play));
        let link = play.pick(&[Link::Works, Link::Works, Link::Slow, Link::Slow, Link::Cut]);
        if link == self.get(&peer) {
            return play.skip();
        }
        self.set(play, &peer, link);
        Ok(())
    }

    pub(crate) fn repair(&mut self, play: &mut Play<'_, '_>) {
        other_nodes(play).iter().for_each(|peer| self.set(play, peer, Link::Works));
    }

    /// Sends a peer's reply to a request that has reached it. The network keeps a copy, which it may deliver too.
    pub(crate) fn reply(&mut self, play: &mut Play<'_, '_>, request: &Message, body: Value) {
        let reply = request.reply(body);
        let works = self.get(&reply.src) == Link::Works;
        if works {
            play.send_and_tell(&reply.src, reply.body.clone());
        }
        if !works || play.rng.ratio(1, 2) {
            self.held.drain(..self.held.len().saturating_sub(HELD_MAX));
            self.held.push(reply);
        }
    }

    /// A step that delivers a late reply, or a copy of one.
    pub(crate) fn release(&mut self, play: &mut Play<'_, '_>) -> Result<(), Stop> {
        let recent = &self.held[self.held.len().saturating_sub(play.pick(&[2, 4, HELD_MAX]))..];
        let Some(reply) = play.rng.pick(recent).cloned() else { return play.skip() };
        if play.rng.ratio(2, 3) {
            self.held.retain(|other| *other != reply);
        }
        let (src, text) = (&reply.src, format_body(&reply.body));
        let sentence = translate!(
            play.language(),
            "The network delivered an earlier reply of {src}: {text}.",
            "Le réseau a livré une réponse antérieure de {src} : {text}."
        );
        play.stage.send_told(src, reply.body, sentence);
        Ok(())
    }

    /// The replies to a process that has ended are lost.
    pub(crate) fn drop_replies(&mut self) {
        self.held.clear();
    }
}
