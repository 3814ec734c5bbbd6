//! [`Gossip`]: which changes have reached a node, although the format of the messages is free.
//!
//! | a change at another node has reached it | if |
//! |---|---|
//! | possibly | a chain of messages leads from that change to the node |
//! | certainly | in a scene: it has received all that the other node sent to it in one second after the change |

use std::{
    collections::BTreeMap,
    hash::{DefaultHasher, Hash, Hasher},
};

use node_tester::{
    MILLISECOND_NS,
    message::Message,
    rulebook::{Moment, RuleViolation},
    violation,
};

use super::GOSSIP;
use crate::shared::requests::SLACK_NS;

/// A little more than the second within which a node must send its state.
pub(super) const PERIOD_MS: u64 = 1100;
const PERIOD_NS: u64 = PERIOD_MS * MILLISECOND_NS;

/// A vector clock: for each node, the event up to which its changes have possibly arrived.
pub(super) type Clock = BTreeMap<String, usize>;

/// A fingerprint that is the same for a message and its retransmissions, whose `msg_id`s may differ.
pub(super) fn fingerprint(message: &Message) -> u64 {
    let mut hasher = DefaultHasher::new();
    (&message.src, &message.dest).hash(&mut hasher);
    for (name, value) in message.body.as_object().into_iter().flatten() {
        (name != "msg_id").then(|| (name, value.to_string())).hash(&mut hasher);
    }
    hasher.finish()
}

#[derive(Default)]
struct Node {
    clock: Clock,
    /// The events in which the node's vector clock advanced, each with the new clock.
    advances: Vec<(usize, Clock)>,
    /// In a scene: the times and the fingerprints of its messages to each peer.
    sent: BTreeMap<String, Vec<(u64, u64)>>,
    /// In a scene: when each fingerprint has first arrived.
    received: BTreeMap<u64, u64>,
    /// When the node first had state to send, and the last time at which it was running.
    changed_ns: Option<u64>,
    alive_ns: u64,
}

#[derive(Default)]
pub(super) struct Gossip {
    nodes: BTreeMap<String, Node>,
    /// For each message fingerprint, the sender's vector clock when it first sent that message.
    clocks: BTreeMap<u64, Clock>,
}

impl Gossip {
    fn node(&mut self, at: &Moment) -> &mut Node {
        self.nodes.entry(at.name.clone()).or_default()
    }

    /// The vector clock of the changes that may have reached the node.
    pub(super) fn clock(&mut self, at: &Moment) -> Clock {
        let mut clock = self.node(at).clock.clone();
        clock.insert(at.name.clone(), at.event);
        clock
    }

    /// For other nodes, the time before which their changes have certainly reached this one. A node may queue its
    /// input, so the latest messages do not count.
    pub(super) fn heard_ns(&self, at: &Moment) -> BTreeMap<String, u64> {
        let mut heard = BTreeMap::new();
        let Some(Node { received, .. }) = self.nodes.get(&at.name) else { return heard };
        let is_missing = |id| received.get(id).is_none_or(|ns| at.now_ns < ns + SLACK_NS);
        for (name, sender) in &self.nodes {
            let Some(sent) = sender.sent.get(&at.name) else { continue };
            let missing = sent.iter().filter(|(_, id)| is_missing(id)).map(|(ns, _)| *ns);
            let mut previous_ns = 0;
            for ns in missing.chain([sender.alive_ns]) {
                if ns > previous_ns + PERIOD_NS {
                    heard.insert(name.clone(), ns - PERIOD_NS);
                }
                previous_ns = ns;
            }
        }
        heard
    }

    /// The first message with which `event` of the node `origin` can have reached the node `name`.
    pub(super) fn find_arrival(&self, name: &str, origin: &str, event: usize) -> Option<usize> {
        let mut advances = self.nodes.get(name)?.advances.iter();
        advances.find(|(_, clock)| clock.get(origin) >= Some(&event)).map(|(event, _)| *event)
    }

    pub(super) fn send(&mut self, at: &Moment, message: &Message) {
        let id = fingerprint(message);
        let clock = self.clock(at);
        if at.is_scene() {
            // A scene redelivers messages, so a later message with the same content carries no new information.
            self.clocks.entry(id).or_insert(clock);
            self.node(at).sent.entry(message.dest.clone()).or_default().push((at.now_ns, id));
        } else {
            self.clocks.insert(id, clock);
        }
    }

    pub(super) fn receive(&mut self, at: &Moment, message: &Message) {
        let id = fingerprint(message);
        // A message that no node has sent, such as the reply of a service, may carry any change.
        let everything = || at.names.iter().map(|name| (name.clone(), at.event)).collect();
        let carried = self.clocks.get(&id).cloned().unwrap_or_else(everything);
        let node = self.node(at);
        let before = node.clock.clone();
        for (name, event) in carried {
            let known = node.clock.entry(name).or_default();
            *known = event.max(*known);
        }
        node.advances.extend((node.clock != before).then(|| (at.event, node.clock.clone())));
        if at.is_scene() {
            node.received.entry(id).or_insert(at.now_ns);
        }
    }

    /// From now on, the node has a state that its peers need.
    pub(super) fn note_change(&mut self, at: &Moment) {
        self.node(at).changed_ns.get_or_insert(at.now_ns);
    }

    pub(super) fn check_period(&mut self, at: &Moment) -> Result<(), RuleViolation> {
        let node = self.node(at);
        node.alive_ns = at.now_ns;
        if !at.is_scene() {
            return Ok(());
        }
        let Some(changed_ns) = node.changed_ns else { return Ok(()) };
        let is_left_out = |peer: &&String| {
            let last = node.sent.get(*peer).and_then(|sent| sent.last());
            **peer != at.name
                && at.now_ns > last.map_or(0, |(ns, _)| *ns).max(changed_ns) + PERIOD_NS
        };
        let Some(peer) = at.names.iter().find(is_left_out) else { return Ok(()) };
        Err(violation!(
            at,
            GOSSIP,
            "For more than a second, you sent nothing to {peer}. Any earlier gossip may have been lost.",
            "Pendant plus d'une seconde, vous n'avez rien envoyé à {peer}. Tout envoi précédent a pu se perdre."
        ))
    }
}
