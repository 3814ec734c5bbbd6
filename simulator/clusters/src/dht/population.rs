//! [`Population`]: the nodes on the network. Honest nodes join, crash and leave, and hostile ones stay.

use std::{
    collections::{BTreeSet, VecDeque},
    mem,
    rc::Rc,
};

use dht::{
    Dht, Id, Outcome, Request, Scope, Settings,
    contact::Contact,
    krpc::{Method, Query, encode_query},
};
use engine::{NetworkSettings, OpenNetwork, RequestEnd};
use kernel::{Endpoint, NodeId, Rng, Ticket, Wire as _};

use super::{
    byzantine_node::{ByzantineNode, ByzantineNodes},
    lookup_trace::LookupTrace,
    participant::Participant,
};

/// How many addresses a new node knows. A real node also stores the nodes that it knew when it was stopped.
const BOOTSTRAP_NODES: usize = 3;

/// The initial nodes that have yet to join, and their schedule.
#[derive(Debug)]
pub(super) struct PendingArrivals {
    byzantine_nodes: Vec<Contact>,
    total: usize,
    added: usize,
    start_ns: u64,
    within_ns: u64,
}

/// The nodes and their network.
#[derive(Debug)]
pub(super) struct Population {
    network: OpenNetwork<Participant>,
    rng: Rng,
    paths: usize,
    /// The honest nodes, in no particular order.
    honest_nodes: Vec<Contact>,
    upcoming_nodes: VecDeque<Contact>,
    byzantine_nodes: ByzantineNodes,
    /// Contacts that were used as the spoofed sender of a query. No node exists at their addresses.
    spoofed_contacts: BTreeSet<Contact>,
    /// The /24 subnets that contain or once contained a node. A routing table accepts only one node per subnet.
    used_networks: BTreeSet<[u8; 3]>,
}

impl Population {
    /// An empty network. `hostile` nodes will join it.
    pub(super) fn new(seed: u64, links: NetworkSettings, paths: usize, hostile: usize) -> Self {
        let mut rng = Rng::new(seed ^ 0x0064_6874);
        let network = OpenNetwork::new(rng.next(), links);
        let mut population = Self {
            network,
            rng,
            paths,
            honest_nodes: Vec::new(),
            upcoming_nodes: VecDeque::new(),
            byzantine_nodes: Rc::new([]),
            spoofed_contacts: BTreeSet::new(),
            used_networks: BTreeSet::new(),
        };
        population.byzantine_nodes = (0..hostile).map(|_| population.draw_contact()).collect();
        population
    }

    /// Adds `honest_nodes` honest nodes and all hostile nodes in random order, spread evenly over `within_ns`
    /// nanoseconds.
    pub(super) fn add_all(&mut self, honest_nodes: usize, within_ns: u64) {
        let mut arrivals = self.plan_arrivals(honest_nodes, within_ns);
        while let Some((_, until_ns)) = self.add_next(&mut arrivals) {
            self.run_to(until_ns);
        }
    }

    /// Plans the same arrivals as `add_all`, for a caller that adds the nodes one by one.
    pub(super) fn plan_arrivals(&self, honest_nodes: usize, within_ns: u64) -> PendingArrivals {
        let byzantine_nodes = self.byzantine_nodes.to_vec();
        let start_ns = self.network.now_ns();
        PendingArrivals {
            total: honest_nodes + byzantine_nodes.len(),
            byzantine_nodes,
            added: 0,
            start_ns,
            within_ns,
        }
    }

    /// Adds the next node. Returns it, and the time of the next arrival. `None` if all have joined.
    pub(super) fn add_next(&mut self, arrivals: &mut PendingArrivals) -> Option<(Contact, u64)> {
        let PendingArrivals { byzantine_nodes, total, added, start_ns, within_ns } = arrivals;
        if added == total {
            mem::take(byzantine_nodes).into_iter().for_each(|node| self.join_byzantine_node(node));
            return None;
        }
        let remaining = (*total - *added) as u64;
        // The first nodes must be honest, because the others join through them.
        let is_byzantine =
            *added >= BOOTSTRAP_NODES && self.rng.ratio(byzantine_nodes.len() as u64, remaining);
        let node = match byzantine_nodes.pop_if(|_| is_byzantine) {
            Some(node) => {
                self.join_byzantine_node(node);
                node
            }
            None => self.add_honest_node(),
        };
        *added += 1;
        Some((node, *start_ns + *within_ns * *added as u64 / *total as u64))
    }

    /// Draws the next nodes in advance, so that they are known before they join.
    pub(super) fn draw_upcoming_nodes(&mut self, count: usize) {
        let upcoming_nodes: Vec<Contact> = (0..count).map(|_| self.draw_contact()).collect();
        self.upcoming_nodes.extend(upcoming_nodes);
    }

    /// The nodes that were drawn in advance, in the order in which they join.
    pub(super) fn upcoming_nodes(&self) -> impl Iterator<Item = Contact> {
        self.upcoming_nodes.iter().copied()
    }

    /// The hostile nodes, including those that have not joined yet.
    pub(super) fn byzantine_nodes(&self) -> &[Contact] {
        &self.byzantine_nodes
    }

    /// Adds an honest node with a new address and a new id.
    pub(super) fn add_honest_node(&mut self) -> Contact {
        let contact = self.upcoming_nodes.pop_front().unwrap_or_else(|| self.draw_contact());
        self.join_honest_node(contact)
    }

    /// Restarts a node at its old address. It has another id and has lost all data.
    pub(super) fn restart_node(&mut self, endpoint: Endpoint) -> Contact {
        let id = self.draw_id().bound_to(endpoint.ip);
        self.join_honest_node(Contact { id, endpoint })
    }

    fn join_honest_node(&mut self, contact: Contact) -> Contact {
        let dht = self.new_dht(contact);
        self.network.join(contact.endpoint.node_id(), Participant::honest(dht));
        // The node may have been restarted in the meantime.
        self.honest_nodes.retain(|honest| honest.endpoint != contact.endpoint);
        self.honest_nodes.push(contact);
        contact
    }

    fn join_byzantine_node(&mut self, contact: Contact) {
        let node =
            ByzantineNode::new(self.new_dht(contact), contact, Rc::clone(&self.byzantine_nodes));
        self.network.join(contact.endpoint.node_id(), Participant::Byzantine(node));
    }

    /// Removes a node without notice.
    pub(super) fn remove_node(&mut self, at: Endpoint) {
        self.honest_nodes.retain(|honest| honest.endpoint != at);
        self.network.remove(at.node_id());
    }

    /// Sends a query to a node from a spoofed address, with an id that is valid for that address.
    pub(super) fn send_spoofed_query(&mut self) {
        let spoofed_contact = self.draw_contact();
        let to = self.any_honest_node();
        let query = Query { sender: spoofed_contact.id, method: Method::Ping };
        let datagram = encode_query(b"boo", &query, false);
        self.spoofed_contacts.insert(spoofed_contact);
        self.network.send_from(
            spoofed_contact.endpoint.node_id(),
            to.endpoint.node_id(),
            &datagram,
        );
    }

    /// True if a routing table has a node that never existed.
    pub(super) fn names_spoofed_node(&self) -> bool {
        let mut named = self.nodes().flat_map(|(_, dht)| dht.contacts());
        named.any(|contact| self.spoofed_contacts.contains(&contact))
    }

    /// A random honest node.
    pub(super) fn any_honest_node(&mut self) -> Contact {
        *self.rng.pick(&self.honest_nodes).expect("somebody is always there")
    }

    /// The honest nodes.
    pub(super) fn honest_nodes(&self) -> &[Contact] {
        &self.honest_nodes
    }

    /// The honest nodes that are online, with their state.
    pub(super) fn nodes(&self) -> impl Iterator<Item = (Contact, &Dht)> {
        let node = |contact: &Contact| self.network.node(contact.endpoint.node_id());
        self.honest_nodes.iter().filter_map(move |contact| Some((*contact, node(contact)?.dht())))
    }

    /// True if a node with this id, honest or hostile, is online.
    pub(super) fn is_online(&self, contact: Contact) -> bool {
        let node = self.network.node(contact.endpoint.node_id());
        node.is_some_and(|node| node.dht().id() == contact.id)
    }

    /// How often a node has accepted an expired token from a hostile one.
    pub(super) fn stale_tokens_accepted(&self) -> u64 {
        self.network.nodes().map(|(_, node)| node.stale_tokens_accepted()).sum()
    }

    /// The nodes nearest to an id, including hostile ones. This is what a lookup should find.
    pub(super) fn nearest(&self, target: Id, count: usize) -> Vec<Contact> {
        let mut all: Vec<Contact> =
            self.honest_nodes.iter().chain(&*self.byzantine_nodes).copied().collect();
        all.sort_by_key(|contact| xor_distance(contact.id, target));
        all.truncate(count);
        all
    }

    /// Sends a request to a node.
    pub(super) fn send_request(&mut self, at: Endpoint, request: Request) -> Ticket {
        self.network.request(at.node_id(), request)
    }

    /// Starts to trace a node's lookup of a value.
    pub(super) fn trace_lookup(&mut self, at: Endpoint, target: Id) {
        if let Some(node) = self.network.node_mut(at.node_id()) {
            node.trace_lookup(target);
        }
    }

    /// The trace of a lookup that has ended.
    pub(super) fn take_lookup_trace(&mut self, at: NodeId, target: Id) -> Option<LookupTrace> {
        self.network.node_mut(at)?.take_lookup_trace(target)
    }

    /// Advances the time to `end_ns`, or until the next request finishes.
    pub(super) fn run_until(&mut self, end_ns: u64) -> Option<RequestEnd> {
        self.network.run_until(end_ns)
    }

    /// Advances the time to `end_ns`.
    pub(super) fn run_to(&mut self, end_ns: u64) {
        while self.run_until(end_ns).is_some() {}
    }

    /// Ends all faults of the network.
    pub(super) fn heal(&mut self) {
        self.network.heal();
    }

    /// The network.
    pub(super) const fn network(&self) -> &OpenNetwork<Participant> {
        &self.network
    }

    /// The network, to observe it or to inject faults.
    pub(super) const fn network_mut(&mut self) -> &mut OpenNetwork<Participant> {
        &mut self.network
    }

    fn new_dht(&mut self, own: Contact) -> Dht {
        let bootstrap: Vec<Endpoint> = (0..BOOTSTRAP_NODES)
            .filter_map(|_| self.rng.pick(&self.honest_nodes))
            .map(|contact| contact.endpoint)
            .collect();
        let settings = Settings {
            id: own.id,
            endpoint: own.endpoint,
            scope: Scope::Public,
            bootstrap,
            is_read_only: false,
            paths: self.paths,
        };
        Dht::new(settings, self.draw_id().0)
    }

    /// Draws a public address, and an id that BEP 42 allows for it.
    fn draw_contact(&mut self) -> Contact {
        loop {
            let [a, b, c, d, ..] = self.rng.next().to_be_bytes();
            // This leaves out private and loopback networks.
            let ip = [11 + a % 116, b, c, d];
            if self.used_networks.insert([ip[0], b, c]) {
                let id = self.draw_id().bound_to(ip);
                return Contact { id, endpoint: Endpoint { ip, port: 6881 } };
            }
        }
    }

    fn draw_id(&mut self) -> Id {
        Id::hash(&[&self.rng.next().to_be_bytes()])
    }
}

/// Kademlia's distance, computed independently of the nodes, whose own function may be wrong.
fn xor_distance(one: Id, other: Id) -> [u8; 20] {
    std::array::from_fn(|index| one.0[index] ^ other.0[index])
}

/// The response of the node to a request.
pub(super) fn decode_outcome(end: RequestEnd) -> Option<Outcome> {
    end.response
        .ok()
        .map(|response| Outcome::from_bytes(response).expect("an answer is an outcome"))
}
