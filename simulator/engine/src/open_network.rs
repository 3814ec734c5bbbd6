//! [`OpenNetwork`]: nodes without a log that join and leave, and datagrams between them.
//!
//! ```text
//!   request ─▶ node ─▶ datagrams ─▶ links ─▶ other nodes ─▶ ...
//!               ├─▶ RequestEnd      the end of each request
//!               └─▶ NetworkEvent    all inputs and effects of nodes, if somebody observes them
//! ```
//! Time, links and random numbers work as in a [`Simulation`](crate::Simulation). There are no disks, no membership and
//! no clients: the caller decides which nodes join and leave, and what they are asked.

use alloc::{
    collections::{BTreeMap, VecDeque},
    vec::Vec,
};
use core::mem;

use kernel::{
    Bytes, Datagram, Effect, Effects, Incarnation, Input, Instant, Node, NodeId, PeerId, Refusal,
    Ticket,
};

use crate::{
    counters::Counters,
    event_hash::EventHash,
    event_queue::EventQueue,
    network::{Link, Network, Transit},
    rng_streams::RngStreams,
    scripted_action::{LinkAction, MessageAction},
    settings::NetworkSettings,
    trace_event,
};

/// The number of events between two checks of a node's invariants.
const CHECK_EVERY: u64 = 8;

/// Nodes, and the links between them.
#[derive(Debug)]
pub struct OpenNetwork<N: Node<Message = Datagram>> {
    now_ns: u64,
    events: EventQueue<PlannedEvent>,
    links: Network,
    rngs: RngStreams,
    network_nodes: BTreeMap<NodeId, NetworkNode<N>>,
    last_incarnation: u64,
    last_ticket: u64,
    ended_requests: VecDeque<RequestEnd>,
    counters: Counters,
    hash: EventHash,
    /// The events that an observer has not taken yet. `None` if there is no observer.
    recorded: Option<Vec<NetworkEvent<N::Request>>>,
}

/// An event for observers.
#[derive(Clone, Debug)]
pub enum NetworkEvent<R> {
    /// A datagram leaves.
    Left {
        /// The id of the datagram. A copy has the same one.
        message: u64,
        /// The sender.
        from: PeerId,
        /// The receiver.
        to: NodeId,
        /// The datagram.
        datagram: Datagram,
        /// Whether it will arrive.
        fate: trace_event::SendOutcome,
    },
    /// A datagram arrives.
    Arrived {
        /// The id of the datagram.
        message: u64,
        /// The sender.
        from: PeerId,
        /// The receiver.
        to: NodeId,
        /// The datagram.
        datagram: Datagram,
        /// False if there is no such node.
        is_received: bool,
    },
    /// A node has handled an input.
    Handled {
        /// The node.
        node: NodeId,
        /// The input.
        input: Input<Datagram, R>,
        /// Its effects.
        effects: Effects<Datagram>,
    },
}

/// The end of a request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RequestEnd {
    /// When, in nanoseconds of virtual time.
    pub at_ns: u64,
    /// The node that received the request.
    pub node: NodeId,
    /// The request.
    pub ticket: Ticket,
    /// The response, or why there is none.
    pub response: Result<Bytes, Refusal>,
}

#[derive(Debug)]
struct NetworkNode<N> {
    node: N,
    incarnation: Incarnation,
    /// The time for which its next wake-up is planned, in nanoseconds.
    wakes_ns: Option<u64>,
}

#[derive(Debug)]
enum PlannedEvent {
    Arrival { message: u64, from: PeerId, to: NodeId, datagram: Datagram },
    Wake(PeerId),
}

impl<N: Node<Message = Datagram>> OpenNetwork<N> {
    /// A network without nodes.
    #[must_use]
    pub fn new(seed: u64, links: NetworkSettings) -> Self {
        Self {
            now_ns: 0,
            events: EventQueue::new(),
            links: Network::new(links, None),
            rngs: RngStreams::new(seed),
            network_nodes: BTreeMap::new(),
            last_incarnation: 0,
            last_ticket: 0,
            ended_requests: VecDeque::new(),
            counters: Counters::default(),
            hash: EventHash::new(),
            recorded: None,
        }
    }

    /// Starts or stops recording events for an observer. That cannot change a run.
    pub fn record_events(&mut self, is_watched: bool) {
        self.recorded = is_watched.then(Vec::new);
    }

    /// Takes the events recorded since the last call, in order.
    pub fn take_events(&mut self) -> Vec<NetworkEvent<N::Request>> {
        self.recorded.as_mut().map(mem::take).unwrap_or_default()
    }

    /// Adds a node. It replaces the one that had this address before.
    pub fn join(&mut self, at: NodeId, node: N) {
        self.last_incarnation += 1;
        let incarnation = Incarnation(self.last_incarnation);
        self.network_nodes.insert(at, NetworkNode { node, incarnation, wakes_ns: None });
        self.plan_wake(at);
    }

    /// Removes a node. Its requests never end.
    pub fn remove(&mut self, at: NodeId) -> Option<N> {
        self.network_nodes.remove(&at).map(|network_node| network_node.node)
    }

    /// Sends a request to a node.
    ///
    /// # Panics
    /// If there is no such node.
    pub fn request(&mut self, at: NodeId, request: N::Request) -> Ticket {
        self.last_ticket += 1;
        let ticket = Ticket(self.last_ticket);
        self.hash.mix(at.0);
        let is_there = self.push_input(at, Input::Request { ticket, request, wall_ms: 0 });
        assert!(is_there, "the node exists");
        ticket
    }

    /// Sends a datagram from any address, even one of another node.
    pub fn send_from(&mut self, from: NodeId, to: NodeId, datagram: &Datagram) {
        self.send(PeerId { node: from, incarnation: Incarnation(0) }, to, datagram);
    }

    /// Runs until `end_ns`, or until a request ends, which is returned.
    pub fn run_until(&mut self, end_ns: u64) -> Option<RequestEnd> {
        while self.next_ns().is_some_and(|at_ns| at_ns <= end_ns) {
            if let Some(ended) = self.step() {
                return Some(ended);
            }
        }
        self.advance_to(end_ns);
        None
    }

    /// The time of the next event: 0 if the end of a request has not been returned yet, `None` if no event is planned.
    #[must_use]
    pub fn next_ns(&self) -> Option<u64> {
        if self.ended_requests.is_empty() { self.events.next_ns() } else { Some(0) }
    }

    /// Handles the next event, or returns the end of a request.
    pub fn step(&mut self) -> Option<RequestEnd> {
        let ended = self.ended_requests.pop_front();
        if ended.is_none()
            && let Some((at_ns, event)) = self.events.next()
        {
            self.process_event(at_ns, event);
        }
        ended
    }

    /// Moves the time forward to `at_ns`.
    ///
    /// # Panics
    /// If an event is planned before that.
    pub fn advance_to(&mut self, at_ns: u64) {
        assert!(self.next_ns().is_none_or(|next_ns| next_ns >= at_ns), "no event is skipped");
        self.now_ns = self.now_ns.max(at_ns);
    }

    /// Performs a scripted action on links.
    pub fn act_on_links(&mut self, action: LinkAction, links: &[Link]) {
        self.links.perform_action(action, links);
    }

    /// Performs a scripted action on a datagram in flight. False if there is no such datagram.
    pub fn act_on_message(&mut self, action: MessageAction, message_id: u64) -> bool {
        self.events.act_on_message(action, self.now_ns, |event| {
            matches!(event, PlannedEvent::Arrival { message, .. } if *message == message_id)
        })
    }

    /// The links with a fault, by direction, and what is wrong with them.
    pub fn link_faults(&self) -> impl Iterator<Item = (NodeId, NodeId, &'static str)> {
        self.links.link_faults()
    }

    /// Ends all faults: from now on every datagram arrives soon.
    pub fn heal(&mut self) {
        self.links.heal();
    }

    /// The virtual time in nanoseconds.
    #[must_use]
    pub const fn now_ns(&self) -> u64 {
        self.now_ns
    }

    /// The node at an address.
    #[must_use]
    pub fn node(&self, at: NodeId) -> Option<&N> {
        self.network_nodes.get(&at).map(|network_node| &network_node.node)
    }

    /// The node at an address, for functions that are not part of the [`Node`] trait.
    pub fn node_mut(&mut self, at: NodeId) -> Option<&mut N> {
        self.network_nodes.get_mut(&at).map(|network_node| &mut network_node.node)
    }

    /// All nodes, in the order of their addresses.
    pub fn nodes(&self) -> impl Iterator<Item = (NodeId, &N)> {
        self.network_nodes.iter().map(|(at, network_node)| (*at, &network_node.node))
    }

    /// The event counters so far.
    #[must_use]
    pub const fn counters(&self) -> Counters {
        Counters { virtual_ms: self.now_ns / 1_000_000, ..self.counters }
    }

    /// A hash over all events: equal for equal runs.
    #[must_use]
    pub const fn hash(&self) -> u64 {
        self.hash.value()
    }

    fn process_event(&mut self, at_ns: u64, event: PlannedEvent) {
        self.now_ns = at_ns;
        self.counters.events += 1;
        self.hash.mix(at_ns);
        match event {
            PlannedEvent::Arrival { message, from, to, datagram } => {
                self.hash.mix(to.0);
                self.hash.mix_bytes(&datagram.0);
                let is_received = self.network_nodes.contains_key(&to);
                self.record(|| {
                    let datagram = datagram.clone();
                    NetworkEvent::Arrived { message, from, to, datagram, is_received }
                });
                if !self.push_input(to, Input::Message { from, message: datagram }) {
                    self.counters.from_ended_processes += 1;
                }
            }
            PlannedEvent::Wake(peer) => self.wake(at_ns, peer),
        }
    }

    /// Fires a node's timer, unless its deadline has changed since this wake-up was scheduled.
    fn wake(&mut self, at_ns: u64, peer: PeerId) {
        let Some(network_node) = self.network_nodes.get_mut(&peer.node) else {
            return;
        };
        if network_node.incarnation != peer.incarnation || network_node.wakes_ns != Some(at_ns) {
            return;
        }
        network_node.wakes_ns = None;
        if network_node.node.deadline().is_some_and(|deadline| deadline.0 <= at_ns) {
            // A violated invariant stays violated, so it suffices to check now and then.
            if self.counters.events.is_multiple_of(CHECK_EVERY) {
                network_node.node.check();
            }
            self.push_input(peer.node, Input::Timeout);
        } else {
            self.plan_wake(peer.node);
        }
    }

    /// Gives a node an input and executes its effects. False if there is no such node.
    fn push_input(&mut self, at: NodeId, input: Input<Datagram, N::Request>) -> bool {
        let Some(network_node) = self.network_nodes.get_mut(&at) else {
            return false;
        };
        let mut effects = Vec::new();
        let recorded_input = self.recorded.is_some().then(|| input.clone());
        network_node.node.handle(Instant(self.now_ns), input, &mut effects);
        let from = PeerId { node: at, incarnation: network_node.incarnation };
        if let Some(input) = recorded_input {
            self.record(|| NetworkEvent::Handled { node: at, input, effects: effects.clone() });
        }
        self.execute(from, effects);
        self.plan_wake(at);
        true
    }

    fn execute(&mut self, from: PeerId, effects: Effects<Datagram>) {
        for effect in effects {
            match effect {
                Effect::Send { to, message, .. } => self.send(from, to, &message),
                Effect::Response { ticket, response } => self.end(from.node, ticket, Ok(response)),
                Effect::Refused { ticket, refusal } => self.end(from.node, ticket, Err(refusal)),
                other => panic!("a node without a log has the effect {other:?}"),
            }
        }
    }

    fn end(&mut self, node: NodeId, ticket: Ticket, response: Result<Bytes, Refusal>) {
        self.ended_requests.push_back(RequestEnd { at_ns: self.now_ns, node, ticket, response });
    }

    fn send(&mut self, from: PeerId, to: NodeId, datagram: &Datagram) {
        let rng = &mut self.rngs.network;
        let counters = &mut self.counters;
        let fate = self.links.send((from.node, to), self.now_ns, rng, counters);
        let message = self.counters.messages;
        self.record(|| {
            let datagram = datagram.clone();
            let fate = fate.for_observer();
            NetworkEvent::Left { message, from, to, datagram, fate }
        });
        let Transit::Arrives(arrivals) = fate else {
            return;
        };
        for at_ns in arrivals.into_iter().flatten() {
            self.events.plan(
                at_ns,
                PlannedEvent::Arrival { message, from, to, datagram: datagram.clone() },
            );
        }
    }

    fn record(&mut self, make_event: impl FnOnce() -> NetworkEvent<N::Request>) {
        if let Some(recorded) = &mut self.recorded {
            recorded.push(make_event());
        }
    }

    /// Plans a wake-up at a node's deadline, unless an earlier one is planned.
    fn plan_wake(&mut self, at: NodeId) {
        let Some(network_node) = self.network_nodes.get_mut(&at) else {
            return;
        };
        let Some(deadline) = network_node.node.deadline() else {
            return;
        };
        let at_ns = deadline.0.max(self.now_ns);
        if network_node.wakes_ns.is_none_or(|planned_ns| at_ns < planned_ns) {
            network_node.wakes_ns = Some(at_ns);
            self.events.plan(
                at_ns,
                PlannedEvent::Wake(PeerId { node: at, incarnation: network_node.incarnation }),
            );
        }
    }
}
