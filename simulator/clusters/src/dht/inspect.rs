//! Read-only access to the state of a trial, for stepping through it interactively. Nothing here changes the run.

use dht::{Dht, Id};
use kernel::{Endpoint, NodeId};

use super::{print, reporter::HandledInput, trial::Trial};
use crate::caption::{CaptionListener, ClientCaption};

impl Trial {
    /// Starts to record the inputs of nodes, for [`Trial::take_handled_inputs`], and to report each datagram.
    /// `on_caption` gets the caption of each call and response.
    pub fn record_details(&mut self, on_caption: Box<dyn Fn(ClientCaption)>) {
        self.reporter.record_captions(CaptionListener(on_caption));
        self.population.network_mut().record_events(true);
        self.reporter.record_inputs();
    }

    /// The inputs that nodes have handled since the last call.
    pub fn take_handled_inputs(&mut self) -> Vec<HandledInput> {
        self.reporter.take_inputs()
    }

    /// The node with this number, if it is online. For a hostile node, this is the state that it pretends to have.
    #[must_use]
    pub fn node(&self, number: NodeId) -> Option<&Dht> {
        let endpoint = self.reporter.endpoint_of(number)?;
        self.population.network().node(endpoint.node_id()).map(|node| node.dht())
    }

    /// True if the node is hostile.
    #[must_use]
    pub fn is_hostile(&self, number: NodeId) -> bool {
        let endpoint = self.reporter.endpoint_of(number);
        self.population.byzantine_nodes().iter().any(|node| Some(node.endpoint) == endpoint)
    }

    /// The number of the node at this address, if it has one.
    #[must_use]
    pub fn node_number(&self, endpoint: Endpoint) -> Option<NodeId> {
        self.reporter.number_at(endpoint)
    }

    /// The nodes that will join later, with their ids.
    pub fn upcoming_nodes(&self) -> impl Iterator<Item = (NodeId, Id)> {
        let numbered = |contact: dht::contact::Contact| {
            Some((self.node_number(contact.endpoint)?, contact.id))
        };
        self.population.upcoming_nodes().filter_map(numbered)
    }

    /// The name of the key that is stored under an id.
    #[must_use]
    pub fn key_name(&self, target: Id) -> Option<String> {
        let index = self.expected.values().iter().position(|value| value.target == target)?;
        Some(print::key_name(index))
    }

    /// The faults of links, for each direction.
    pub fn link_faults(&self) -> impl Iterator<Item = (NodeId, NodeId, &'static str)> {
        let number_of_node = |node| self.node_number(Endpoint::from_node_id(node)?);
        let troubles = self.population.network().link_faults();
        troubles.filter_map(move |(from, to, what)| {
            Some((number_of_node(from)?, number_of_node(to)?, what))
        })
    }

    /// Reports the network events since the last call to the observer.
    pub(super) fn report_network_events(&mut self) {
        let now_ns = self.now_ns();
        for event in self.population.network_mut().take_events() {
            self.reporter.report_network_event(now_ns, event);
        }
    }
}
