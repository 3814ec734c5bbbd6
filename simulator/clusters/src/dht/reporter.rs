//! [`TrialReporter`]: reports a trial to its observer. Nodes are numbered in the order in which they join. A node that
//! restarts at the same address keeps its number.

use std::collections::{BTreeMap, BTreeSet};

use dht::{Outcome, Request, contact::Contact};
use engine::{
    FaultChange, FaultDetails, Finding, MessageSource, NetworkEvent, NodeAction, Observer,
    OperationResult, ScriptedAction, Settings, TraceEvent,
};
use kernel::{Datagram, Effects, Endpoint, Incarnation, Input, NodeId, PeerId};

use super::{population::Population, print};
use crate::caption::{CaptionListener, ClientCaption};

/// The observer, and the numbers of the nodes.
pub(super) struct TrialReporter {
    observer: Option<Box<dyn Observer>>,
    numbers: BTreeMap<Endpoint, NodeId>,
    /// Nodes that an action has stopped and not restarted.
    stopped: BTreeSet<NodeId>,
    last_number: u64,
    faults: u64,
    /// The inputs of nodes, if they are recorded.
    handled_inputs: Option<Vec<HandledInput>>,
    on_caption: Option<CaptionListener>,
}

/// An input that a node has handled.
#[derive(Clone, Debug)]
pub struct HandledInput {
    /// The number of the node.
    pub node: NodeId,
    /// The input.
    pub input: Input<Datagram, Request>,
    /// The effects.
    pub effects: Effects<Datagram>,
}

impl TrialReporter {
    pub(super) const fn new(observer: Option<Box<dyn Observer>>) -> Self {
        Self {
            observer,
            numbers: BTreeMap::new(),
            stopped: BTreeSet::new(),
            last_number: 0,
            faults: 0,
            handled_inputs: None,
            on_caption: None,
        }
    }

    /// True if there is an observer.
    pub(super) const fn has_observer(&self) -> bool {
        self.observer.is_some()
    }

    /// Reports the beginning. The hostile nodes get the last numbers.
    pub(super) fn report_begin(&mut self, settings: &Settings, population: &Population) {
        let Settings { seed, nodes, clients, .. } = settings;
        for (node, number) in population.byzantine_nodes().iter().zip(nodes + 1..) {
            self.numbers.insert(node.endpoint, NodeId(number));
        }
        let node_count = nodes + self.numbers.len() as u64;
        for node in population.upcoming_nodes() {
            self.number_of(node);
        }
        let founders = (1..=node_count).map(NodeId).collect();
        let clients = usize::try_from(clients.count).expect("few clients");
        self.report(0, || TraceEvent::SimulationBegins {
            seed: *seed,
            founders,
            spares: Vec::new(),
            clients,
        });
    }

    pub(super) fn report_start(&mut self, at_ns: u64, contact: Contact) {
        let node = PeerId { node: self.number_of(contact), incarnation: Incarnation(1) };
        self.stopped.remove(&node.node);
        self.report(at_ns, || TraceEvent::Started { node });
    }

    /// Reports a fault of a node.
    pub(super) fn report_node_fault(&mut self, at_ns: u64, contact: Contact, kind: &'static str) {
        let node = self.number_of(contact);
        self.faults += 1;
        let fault = self.faults;
        self.report(at_ns, || TraceEvent::FaultBegins {
            fault,
            kind,
            nodes: vec![node],
            change: FaultChange::Other,
            details: FaultDetails::default(),
        });
        if kind == "crash" {
            self.report_crash(at_ns, contact);
        }
    }

    pub(super) fn report_crash(&mut self, at_ns: u64, contact: Contact) {
        let node = self.number_of(contact);
        self.report(at_ns, || TraceEvent::Crashed { node });
    }

    /// Reports a scripted action.
    pub(super) fn report_action(&mut self, at_ns: u64, action: ScriptedAction) {
        if let ScriptedAction::Node(NodeAction::Kill, node) = action {
            self.stopped.insert(node);
        }
        self.faults += 1;
        let fault = self.faults;
        self.report(at_ns, || TraceEvent::FaultBegins {
            fault,
            kind: action.name(),
            nodes: action.nodes(),
            change: FaultChange::Action(action),
            details: action.details().into(),
        });
    }

    /// Passes the captions of all later calls and responses to a listener.
    pub(super) fn record_captions(&mut self, listener: CaptionListener) {
        self.on_caption = Some(listener);
    }

    /// Reports the caption of the next call or response, if there is a listener.
    pub(super) fn report_caption(&self, make: impl FnOnce() -> ClientCaption) {
        if let Some(CaptionListener(on_caption)) = &self.on_caption {
            on_caption(make());
        }
    }

    /// Reports that a client sends a request to a node.
    pub(super) fn report_request(
        &mut self,
        at_ns: u64,
        client: usize,
        contact: Contact,
        text: &str,
    ) {
        let node = Some(self.number_of(contact));
        self.report(at_ns, || TraceEvent::Invoked { client, operation: text.to_owned().into() });
        self.report(at_ns, || TraceEvent::RequestSent { client, node });
    }

    pub(super) fn report_response(&mut self, at_ns: u64, client: usize, outcome: Option<&Outcome>) {
        if let Some(outcome) = outcome {
            self.report_caption(|| ClientCaption::Response(print::caption_outcome(outcome)));
        }
        let result =
            if outcome.is_some() { OperationResult::Done } else { OperationResult::Refused };
        self.report(at_ns, || TraceEvent::OperationEnded {
            client,
            outcome: result,
            text: print::describe_outcome(outcome),
        });
    }

    pub(super) fn report_unknown(&mut self, at_ns: u64, client: usize) {
        let outcome = OperationResult::Unknown;
        self.report(at_ns, || TraceEvent::OperationEnded { client, outcome, text: String::new() });
    }

    pub(super) fn report_healed(&mut self, at_ns: u64) {
        self.report(at_ns, || TraceEvent::Healed);
    }

    pub(super) fn report_finding(&mut self, at_ns: u64, finding: &Finding) {
        self.report(at_ns, || TraceEvent::FindingReported {
            finding: finding.clone(),
            violated_at_ns: at_ns,
        });
    }

    /// The number of a node. A new node gets the next one.
    pub(super) fn number_of(&mut self, contact: Contact) -> NodeId {
        if let Some(number) = self.numbers.get(&contact.endpoint) {
            return *number;
        }
        loop {
            self.last_number += 1;
            let next = NodeId(self.last_number);
            if self.numbers.values().all(|number| *number != next) {
                self.numbers.insert(contact.endpoint, next);
                return next;
            }
        }
    }

    /// All numbers.
    pub(super) fn numbers(&self) -> impl Iterator<Item = NodeId> {
        self.numbers.values().copied()
    }

    /// The last address of the node with this number.
    pub(super) fn endpoint_of(&self, number: NodeId) -> Option<Endpoint> {
        let mut numbers = self.numbers.iter();
        numbers.find(|(_, other)| **other == number).map(|(endpoint, _)| *endpoint)
    }

    /// The number of the node at this address, if it has one.
    pub(super) fn number_at(&self, endpoint: Endpoint) -> Option<NodeId> {
        self.numbers.get(&endpoint).copied()
    }

    /// True if an action has stopped the node.
    pub(super) fn is_stopped(&self, node: NodeId) -> bool {
        self.stopped.contains(&node)
    }

    /// Starts to record the inputs of nodes.
    pub(super) fn record_inputs(&mut self) {
        self.handled_inputs = Some(Vec::new());
    }

    pub(super) fn take_inputs(&mut self) -> Vec<HandledInput> {
        self.handled_inputs.as_mut().map(std::mem::take).unwrap_or_default()
    }

    /// Reports an event of the network.
    pub(super) fn report_network_event(&mut self, at_ns: u64, event: NetworkEvent<Request>) {
        let number_of_node = |node| self.number_at(Endpoint::from_node_id(node)?);
        let name_of = |endpoint| {
            self.number_at(endpoint).map_or_else(|| "?".to_owned(), |number| number.to_string())
        };
        match event {
            NetworkEvent::Handled { node, input, effects } => {
                if let (Some(node), Some(handled_inputs)) =
                    (number_of_node(node), &mut self.handled_inputs)
                {
                    handled_inputs.push(HandledInput { node, input, effects });
                }
            }
            NetworkEvent::Left { message, from, to, datagram, fate } => {
                // Spoofed addresses have no node.
                let Some((sender, to)) = number_of_node(from.node).zip(number_of_node(to)) else {
                    return;
                };
                let (kind, text) = print::describe_datagram(&datagram, &name_of);
                let from = PeerId { node: sender, ..from };
                let layer = MessageSource::Node;
                self.report(at_ns, || TraceEvent::MessageSent {
                    message,
                    from,
                    to,
                    layer,
                    kind,
                    text,
                    fate,
                });
            }
            NetworkEvent::Arrived { message, from, to, datagram, is_received } => {
                let Some((sender, to)) = number_of_node(from.node).zip(number_of_node(to)) else {
                    return;
                };
                let (_, text) = print::describe_datagram(&datagram, &name_of);
                let from = PeerId { node: sender, ..from };
                self.report(at_ns, || TraceEvent::MessageArrived {
                    message,
                    from,
                    to,
                    text,
                    is_received,
                });
            }
        }
    }

    fn report(&mut self, at_ns: u64, make: impl FnOnce() -> TraceEvent) {
        if let Some(observer) = &mut self.observer {
            observer.observe(at_ns, &make());
        }
    }
}
