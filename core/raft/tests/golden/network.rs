//! The messages in flight. A script decides when they arrive, or that they are lost.

use std::collections::{BTreeMap, BTreeSet};

use archipel_raft::Message;
use kernel::{NodeId, PeerId};

use crate::print;

/// A message in flight.
#[derive(Clone, Debug)]
pub(crate) struct Packet {
    pub(crate) from: PeerId,
    pub(crate) to: NodeId,
    pub(crate) message: Message,
}

/// Selects messages.
#[derive(Clone, Debug, Default)]
pub(crate) struct Filter {
    pub(crate) from: Option<u64>,
    pub(crate) to: Option<u64>,
    pub(crate) kind: Option<String>,
    pub(crate) count: Option<usize>,
}

/// All links, in one queue: messages arrive in the order in which they were sent.
#[derive(Debug, Default)]
pub(crate) struct Network {
    queue: Vec<Packet>,
    held_back: BTreeMap<String, Vec<Packet>>,
    cut: BTreeSet<(NodeId, NodeId)>,
}

impl Filter {
    fn fits(&self, packet: &Packet) -> bool {
        self.from.is_none_or(|from| packet.from.node.0 == from)
            && self.to.is_none_or(|to| packet.to.0 == to)
            && self.kind.as_ref().is_none_or(|kind| print::message_kind(&packet.message) == kind)
    }
}

impl Network {
    /// Sends a message. False if the link is cut and the message is lost.
    pub(crate) fn send(&mut self, packet: Packet) -> bool {
        let arrives = self.is_open(packet.from.node, packet.to);
        if arrives {
            self.queue.push(packet);
        }
        arrives
    }

    pub(crate) fn is_open(&self, from: NodeId, to: NodeId) -> bool {
        !self.cut.contains(&(from, to))
    }

    /// Takes the selected messages.
    pub(crate) fn take(&mut self, filter: &Filter) -> Vec<Packet> {
        let mut remaining = filter.count.unwrap_or(usize::MAX);
        let is_match = |packet: &mut Packet| {
            let fits = remaining > 0 && filter.fits(packet);
            remaining -= usize::from(fits);
            fits
        };
        self.queue.extract_if(.., is_match).collect()
    }

    /// Holds messages back under a name. With `copy` they also stay in flight.
    pub(crate) fn hold(&mut self, name: &str, filter: &Filter, copy: bool) -> Vec<Packet> {
        let before = self.queue.clone();
        let matching = self.take(filter);
        if copy {
            self.queue = before;
        }
        self.held_back.entry(name.into()).or_default().extend(matching.clone());
        matching
    }

    /// Releases the messages that were held back under a name.
    pub(crate) fn release(&mut self, name: &str) -> Vec<Packet> {
        let released = self.held_back.remove(name).unwrap_or_default();
        self.queue.extend(released.clone());
        released
    }

    /// Cuts a link in one direction. Messages on it are lost.
    pub(crate) fn cut(&mut self, from: NodeId, to: NodeId) {
        self.cut.insert((from, to));
        self.queue.retain(|packet| (packet.from.node, packet.to) != (from, to));
    }

    /// Repairs all links.
    pub(crate) fn heal(&mut self) {
        self.cut.clear();
    }
}
