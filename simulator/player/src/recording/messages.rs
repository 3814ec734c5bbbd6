//! Finds out which messages a node has sent and received, by replaying its inputs.

use std::{
    collections::BTreeMap,
    hash::{DefaultHasher, Hasher},
};

use clusters::catch_panic;
use kernel::{Effect, Input, Membership, Node, NodeId, PeerId, Wire, Writer};
use raft::Message;
use replica::DurabilityGate;

use super::NodeRecording;

/// Identifies a message by its content: messages with the same content have the same fingerprint.
pub(super) type Fingerprint = u64;

/// A message that a node has sent.
#[derive(Clone, Copy, Debug)]
pub(super) struct Sent {
    pub(super) to: NodeId,
    pub(super) fingerprint: Fingerprint,
    /// The position of the input after which it left the node.
    pub(super) position: usize,
}

/// A message that a node has received.
#[derive(Clone, Copy, Debug)]
pub(super) struct Received {
    pub(super) from: PeerId,
    pub(super) fingerprint: Fingerprint,
    /// The position of the input.
    pub(super) position: usize,
}

/// The messages of one node, in their order.
#[derive(Debug, Default)]
pub(super) struct Messages {
    pub(super) sent: Vec<Sent>,
    pub(super) received: Vec<Received>,
    /// How many inputs the node has handled. The last one may have broken an invariant.
    pub(super) inputs: usize,
    /// The names of all nodes of which this one has heard. The name is empty if it is unknown.
    pub(super) names: BTreeMap<NodeId, String>,
}

impl Messages {
    fn add_members(&mut self, membership: &Membership) {
        let members = membership.members.iter();
        self.names.extend(members.map(|(id, member)| (*id, member.name.clone())));
    }

    fn add_node(&mut self, node: NodeId) {
        self.names.entry(node).or_default();
    }
}

/// Replays a node. If an input breaks an invariant, the replay ends with it.
pub(super) fn find(recording: &NodeRecording) -> Messages {
    let mut messages = Messages::default();
    let result = catch_panic(|| replay(recording, &mut messages));
    // The player shows the violated invariant when it reaches this input.
    drop(result);
    messages
}

fn replay(recording: &NodeRecording, messages: &mut Messages) {
    let mut node = recording.raft.clone();
    let mut gate = DurabilityGate::new();
    drop(gate.open(node.finished_write()));
    messages.add_members(node.membership());
    let mut writer = Writer::default();
    let mut effects = Vec::new();
    for (position, (now, input)) in recording.inputs.iter().enumerate() {
        messages.inputs = position + 1;
        let send = |(to, fingerprint)| Sent { to, fingerprint, position };
        match input {
            Input::Durable { through } => {
                messages.sent.extend(gate.open(*through).into_iter().map(send));
            }
            Input::Message { from, message } => {
                let fingerprint = fingerprint(message, &mut writer);
                messages.received.push(Received { from: *from, fingerprint, position });
                messages.add_node(from.node);
            }
            Input::Unreachable { peer } => messages.add_node(*peer),
            _ => {}
        }
        node.handle(*now, input.clone(), &mut effects);
        for effect in effects.drain(..) {
            match effect {
                Effect::Send { to, message, after } => {
                    let message = (to, fingerprint(&message, &mut writer));
                    messages.sent.extend(gate.hold(after, message).map(send));
                    messages.add_node(to);
                }
                Effect::MembershipChanged(membership) => messages.add_members(&membership),
                _ => {}
            }
        }
    }
}

fn fingerprint(message: &Message, writer: &mut Writer) -> Fingerprint {
    writer.clear();
    message.encode(writer);
    let mut hasher = DefaultHasher::new();
    hasher.write(writer.as_slice());
    hasher.finish()
}
