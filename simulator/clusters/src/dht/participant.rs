//! [`Participant`]: a node on the network, honest or hostile.

use std::collections::BTreeMap;

use dht::{Dht, Id, Request, Status};
use kernel::{Bytes, Datagram, DiskSpace, Effect, Effects, Endpoint, Input, Instant, Node};

use super::{byzantine_node::ByzantineNode, lookup_trace::LookupTrace};

/// A node on the network.
#[derive(Debug)]
pub(super) enum Participant {
    Honest(HonestNode),
    Byzantine(ByzantineNode),
}

/// An honest node, with traces of its lookups.
#[derive(Debug)]
pub(super) struct HonestNode {
    dht: Dht,
    lookup_traces: BTreeMap<Id, LookupTrace>,
}

impl Participant {
    pub(super) const fn honest(dht: Dht) -> Self {
        Self::Honest(HonestNode { dht, lookup_traces: BTreeMap::new() })
    }

    /// The node's DHT state. For a hostile node, this is the state that it pretends to have.
    pub(super) const fn dht(&self) -> &Dht {
        match self {
            Self::Honest(node) => &node.dht,
            Self::Byzantine(node) => node.dht(),
        }
    }

    /// How many times other nodes accepted an expired token from this node.
    pub(super) const fn stale_tokens_accepted(&self) -> u64 {
        match self {
            Self::Honest(_) => 0,
            Self::Byzantine(node) => node.stale_tokens_accepted(),
        }
    }

    /// Starts to trace the lookup of a value.
    pub(super) fn trace_lookup(&mut self, target: Id) {
        if let Self::Honest(node) = self {
            node.lookup_traces.insert(target, LookupTrace::new(target));
        }
    }

    /// The trace of a lookup that has ended.
    pub(super) fn take_lookup_trace(&mut self, target: Id) -> Option<LookupTrace> {
        match self {
            Self::Honest(node) => node.lookup_traces.remove(&target),
            Self::Byzantine(_) => None,
        }
    }
}

impl HonestNode {
    fn handle(
        &mut self,
        now: Instant,
        input: Input<Datagram, Request>,
        effects: &mut Effects<Datagram>,
    ) {
        if let Input::Message { from, message } = &input
            && let Some(from) = Endpoint::from_node_id(from.node)
        {
            self.lookup_traces.values_mut().for_each(|trace| trace.received(from, message));
        }
        let effects_before = effects.len();
        self.dht.handle(now, input, effects);
        for effect in &effects[effects_before..] {
            if let Effect::Send { to, message, .. } = effect
                && let Some(to) = Endpoint::from_node_id(*to)
            {
                self.lookup_traces.values_mut().for_each(|trace| trace.sent(to, message));
            }
        }
    }
}

impl Node for Participant {
    type Message = Datagram;
    type Request = Request;
    type Status = Status;

    fn handle(
        &mut self,
        now: Instant,
        input: Input<Datagram, Request>,
        effects: &mut Effects<Datagram>,
    ) {
        match self {
            Self::Honest(node) => node.handle(now, input, effects),
            Self::Byzantine(node) => node.handle(now, input, effects),
        }
    }

    fn deadline(&self) -> Option<Instant> {
        self.dht().deadline()
    }

    fn status(&self) -> Status {
        self.dht().status()
    }

    fn check(&self) {
        self.dht().check();
    }

    fn limited_command<'a>(&self, request: &'a Self::Request) -> Option<(DiskSpace, &'a Bytes)> {
        self.dht().limited_command(request)
    }
}
