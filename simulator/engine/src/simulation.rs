//! [`Simulation`]: computers, links and clients, and the loop that handles one event after the other.

use alloc::{boxed::Box, collections::BTreeSet, format, string::String, vec::Vec};
use core::fmt;

use kernel::{
    ClusterId, DiskId, Effect, Instant, Member, Membership, NodeId, PeerId, ReadView, Wire,
};
use log::Identity;
use replica::Envelope;

use crate::{
    clients::{AttemptResult, Clients},
    computer::{Computer, MessageOf, Power},
    computers::Computers,
    counters::Counters,
    event::{Event, FaultEnd, Payload, ProcessEvent},
    event_hash::EventHash,
    event_queue::EventQueue,
    finding::Finding,
    network::{Network, Transit},
    node_process::NodeProcess,
    observer_feed::{ObserverFeed, describe_envelope},
    oracle::Oracle,
    rng_streams::RngStreams,
    settings::Settings,
    simulated_system::SimulatedSystem,
    trace_event::{Observer, TraceEvent},
    violation::{Stall, Violation},
    workload::{Tally, Workload},
};

/// The number of events between two checks of everything.
const FULL_CHECK_EVENTS: u64 = 1_000;

/// The most events that may be planned. Clusters of this size have some hundreds of messages in flight.
const PLANNED_MAX: usize = 200_000;

/// A simulation. [`Simulation::step`] handles one event; [`run`](fn@crate::run) runs it to its end.
pub struct Simulation<C: SimulatedSystem> {
    pub(crate) system: C,
    pub(crate) settings: Settings,
    pub(crate) now_ns: u64,
    pub(crate) events: EventQueue<Event<MessageOf<C>>>,
    pub(crate) rngs: RngStreams,
    pub(crate) network: Network,
    pub(crate) computers: Computers<C>,
    pub(crate) clients: Clients<C::Workload>,
    pub(crate) oracle: Oracle,
    pub(crate) counters: Counters,
    pub(crate) hash: EventHash,
    pub(crate) observer_feed: Option<ObserverFeed>,
    /// The number of faults drawn, including the skipped ones.
    pub(crate) drawn_faults: u64,
    /// The only replica whose disk may lose data.
    pub(crate) victim: Option<NodeId>,
    /// Until when each new leader is isolated at once.
    pub(crate) isolates_leaders_until_ns: u64,
    /// The result of the last request of a trial.
    pub(crate) last_trial_result: Option<AttemptResult>,
    /// The majority that must work without the other nodes, during such a trial.
    pub(crate) trial_majority: Option<BTreeSet<NodeId>>,
    /// When a violation happened, if it is found only later.
    pub(crate) violation_at_ns: Option<u64>,
    /// The highest number of a snapshot chunk that has reached a node.
    pub(crate) highest_chunk: u64,
    /// The first phase is over, and there are no more faults.
    pub(crate) is_healed: bool,
    /// The errors of clocks so far.
    pub(crate) clock_errors: crate::TrueTime,
    /// A buffer for the effects of an input.
    pub(crate) effects: Vec<Effect<MessageOf<C>>>,
    /// The number of an event that is known to panic, and the message of the panic.
    known_panic: Option<(u64, String)>,
}

impl<C: SimulatedSystem> Simulation<C> {
    /// A new simulation. `observer`, if there is one, gets all trace events.
    #[must_use]
    pub fn new(system: C, settings: Settings, observer: Option<Box<dyn Observer>>) -> Self {
        let mut rngs = RngStreams::new(settings.seed);
        let founders = founders(settings.nodes);
        let computers = Computers::new((1..=settings.nodes + settings.spares).map(|number| {
            let membership =
                if number <= settings.nodes { founders.clone() } else { Membership::default() };
            let tables = system.tables_disk(settings.seed.rotate_left(16) ^ number);
            Computer::new(identity(number), settings.disk.log, membership, tables)
        }));
        let real_storage = u64::from(computers[NodeId(1)].tables.is_storage_engine());
        let victim = NodeId(rngs.disk.between(1, settings.nodes));
        let victim = settings.damages_disks().then_some(victim);
        let workload = system.new_workload(&settings);
        let clients = Clients::new(workload, &settings, &mut rngs.clients);
        let mut simulation = Self {
            network: Network::new(settings.network.clone(), Some(NodeId(settings.nodes))),
            oracle: Oracle::new(founders),
            clients,
            system,
            settings,
            now_ns: 0,
            events: EventQueue::new(),
            rngs,
            computers,
            counters: Counters { real_storage, ..Counters::default() },
            hash: EventHash::new(),
            observer_feed: observer.map(ObserverFeed::new),
            drawn_faults: 0,
            victim,
            isolates_leaders_until_ns: 0,
            last_trial_result: None,
            trial_majority: None,
            violation_at_ns: None,
            highest_chunk: 0,
            is_healed: false,
            clock_errors: crate::TrueTime::default(),
            effects: Vec::new(),
            known_panic: None,
        };
        simulation.begin();
        simulation
    }

    fn begin(&mut self) {
        let Settings { seed, nodes, spares, .. } = self.settings;
        let clients = self.clients.len();
        self.trace(|_| TraceEvent::SimulationBegins {
            seed,
            founders: (1..=nodes).map(NodeId).collect(),
            spares: (nodes + 1..=nodes + spares).map(NodeId).collect(),
            clients,
        });
        for (index, scheduled) in self.settings.actions.iter().enumerate() {
            self.events.plan(scheduled.at_ns, Event::Action(index));
        }
        for number in 1..=self.settings.nodes {
            let at_ns = self.rngs.processes.between(0, 100_000_000);
            self.events.plan(at_ns, Event::FaultEnd(FaultEnd::StartComputer(NodeId(number))));
        }
        for client in 0..self.clients.len() {
            self.plan_client(client);
        }
        self.plan_fault();
        if self.victim.is_some() {
            self.plan_operator();
        }
    }

    /// Ends the simulation before the event with this number, which is known to panic, with a [`Finding::Assertion`].
    /// Programs that cannot catch a panic run the same simulation again in this way.
    pub fn expect_panic(&mut self, event: u64, message: String) {
        self.known_panic = Some((event, message));
    }

    /// Handles the next event.
    ///
    /// # Errors
    /// A [`Finding`] if it violates something.
    pub fn step(&mut self) -> Result<(), Finding> {
        let (at_ns, event) = self.events.next().ok_or_else(|| {
            Finding::liveness("no more events are scheduled, not even a heartbeat".into())
        })?;
        assert!(at_ns >= self.now_ns, "time does not go back");
        self.trace_fault_ends_by(at_ns);
        self.now_ns = at_ns;
        self.counters.events += 1;
        self.begin_event()?;
        if self.counters.events.is_multiple_of(FULL_CHECK_EVENTS) {
            self.check_all()?;
            if self.events.len() > PLANNED_MAX {
                return Err(Violation::Stalled(Stall::MessageFlood, String::new()).into());
            }
        }
        let (kind, target) = event.numbers();
        self.hash.mix(at_ns);
        self.hash.mix(kind ^ (target << 32));
        if let Some(backlog) = event
            .target_process()
            .and_then(|node| self.computers.get_mut(node))
            .and_then(|computer| computer.backlog.as_mut())
        {
            backlog.push(event);
            return Ok(());
        }
        match event {
            Event::Deliver { message, from, to, payload } => {
                self.deliver(message, from, to, payload)
            }
            Event::Process { peer, event } => {
                let uses_disk = matches!(
                    event,
                    ProcessEvent::Batch | ProcessEvent::Background | ProcessEvent::Flush
                );
                self.process_event(peer, event)?;
                if uses_disk { self.measure_space(peer.node) } else { Ok(()) }
            }
            Event::Client { client } => self.run_client(client),
            Event::Fault => self.inject_random_fault(),
            Event::PlannedFault { node, fault } => self.planned_fault(node, fault),
            Event::Operator => self.run_operator(),
            Event::FaultEnd(end) => self.end_fault(end),
            Event::Action(index) => self.perform_scheduled_action(index),
            Event::Wake => Ok(()),
        }
    }

    fn begin_event(&mut self) -> Result<(), Finding> {
        let number = self.counters.events;
        if let Some(feed) = &mut self.observer_feed {
            feed.begin_event(number);
        }
        match &self.known_panic {
            Some((event, message)) if *event <= number => Err(Finding::Assertion(message.clone())),
            _ => Ok(()),
        }
    }

    fn process_event(&mut self, peer: PeerId, event: ProcessEvent) -> Result<(), Finding> {
        if matches!(event, ProcessEvent::Started) {
            return self.started(peer);
        }
        if self.process(peer.node).is_none_or(|process| process.me != peer) {
            return Ok(());
        }
        match event {
            ProcessEvent::Started => Ok(()),
            ProcessEvent::Timer => self.timer_fired(peer.node),
            ProcessEvent::PowerFailure => {
                self.crash(peer.node);
                self.plan_start(peer.node);
                Ok(())
            }
            ProcessEvent::Batch => self.batch_done(peer.node),
            ProcessEvent::Background => self.background_done(peer.node),
            ProcessEvent::Applier => self.run_applier(peer.node),
            ProcessEvent::Flush => self.flush_done(peer.node),
            ProcessEvent::Fetch(id) => self.fetch_done(peer.node, id),
            ProcessEvent::Unreachable(other) => {
                self.push_input(peer.node, kernel::Input::Unreachable { peer: other })
            }
            ProcessEvent::SnapshotSender(to) => self.run_sender(peer.node, to),
            ProcessEvent::ReadTimeout(ticket) => {
                self.request_ended(peer.node, ticket, AttemptResult::Unknown)
            }
            ProcessEvent::SnapshotPersisted => self.snapshot_persisted(peer.node),
        }
    }

    fn deliver(
        &mut self,
        message: u64,
        from: PeerId,
        to: NodeId,
        payload: Payload<MessageOf<C>>,
    ) -> Result<(), Finding> {
        self.trace_arrival(message, from, to, &payload);
        if self.process(to).is_none() {
            return Ok(());
        }
        if self.process(from.node).is_none_or(|process| process.me != from) {
            self.counters.from_ended_processes += 1;
        }
        let envelope = match payload {
            Payload::Value(envelope) => envelope,
            Payload::Bytes(bytes) => {
                self.hash.mix_bytes(&bytes);
                Envelope::from_bytes(bytes).map_err(|malformed| {
                    Finding::safety(format!("a message of {from} cannot be read: {malformed}"))
                })?
            }
        };
        match envelope {
            Envelope::Node(message) => {
                self.push_input(to, kernel::Input::Message { from, message })
            }
            Envelope::Snapshot(message) => self.handle_snapshot_message(to, from, message),
        }
    }

    /// Sends a message that waits for no disk write.
    pub(crate) fn send(&mut self, from: PeerId, to: NodeId, envelope: Envelope<MessageOf<C>>) {
        let link = (from.node, to);
        let fate = self.network.send(link, self.now_ns, &mut self.rngs.network, &mut self.counters);
        let message = self.counters.messages;
        self.trace(|system| {
            let (layer, kind, text) = describe_envelope(system, &envelope);
            TraceEvent::MessageSent {
                message,
                from,
                to,
                layer,
                kind,
                text,
                fate: fate.for_observer(),
            }
        });
        let is_off = self.computers.get(to).is_none_or(Computer::is_off);
        if self.settings.reports_unreachable && (is_off || matches!(fate, Transit::Cut)) {
            let event = ProcessEvent::Unreachable(to);
            self.events.plan(self.now_ns + 1_000_000, Event::Process { peer: from, event });
        }
        let Transit::Arrives(arrivals) = fate else {
            return;
        };
        let payload = if self.settings.wire {
            Payload::Bytes(envelope.to_bytes())
        } else {
            Payload::Value(envelope)
        };
        for at_ns in arrivals.into_iter().flatten() {
            self.events.plan(at_ns, Event::Deliver { message, from, to, payload: payload.clone() });
        }
    }

    pub(crate) fn process(&self, node: NodeId) -> Option<&NodeProcess<C>> {
        self.computers.get(node).and_then(Computer::process)
    }

    pub(crate) fn process_mut(&mut self, node: NodeId) -> Option<&mut NodeProcess<C>> {
        self.computers.get_mut(node).and_then(Computer::process_mut)
    }

    /// The process of a node that certainly runs.
    pub(crate) fn running_process(&mut self, node: NodeId) -> &mut NodeProcess<C> {
        self.process_mut(node).expect("the caller knows that the process runs")
    }

    pub(crate) fn computer(&mut self, node: NodeId) -> &mut Computer<C> {
        &mut self.computers[node]
    }

    /// Checks everything that must hold at any time: the invariants of nodes and state machines, and that replicas have
    /// the same state at the same log index.
    pub(crate) fn check_all(&mut self) -> Result<(), Finding> {
        for node in self.computers.nodes().collect::<Vec<_>>() {
            let Some(process) = self.process(node).filter(|process| !process.has_failed_tables)
            else {
                continue;
            };
            kernel::Node::check(&process.node);
            let applied = process.applier.applied().index;
            let digest = process.applier.digest();
            self.oracle.applied(node, applied, digest)?;
            let checked = self.running_process(node).applier.check();
            self.tolerate_disk_failure(node, checked)?;
            self.check_watcher_view(node)?;
        }
        Ok(())
    }

    /// Checks the tables of a node as a client with a watch sees them.
    fn check_watcher_view(&mut self, node: NodeId) -> Result<(), Finding> {
        let Some(process) = self.computers[node].process_mut() else {
            return Ok(());
        };
        let Ok(view) = process.applier.read_view() else {
            return Ok(());
        };
        self.system.check_watch(node, &view).map_err(|reason| {
            Finding::safety(format!("a watch on {node} gets wrong data: {reason}"))
        })
    }

    /// The monotonic clock of a node's computer.
    pub(crate) fn local_now(&self, node: NodeId) -> Instant {
        self.computers[node].clock.local(self.now_ns)
    }

    /// The nodes whose process runs or is paused.
    pub(crate) fn alive(&self) -> Vec<NodeId> {
        let on = |computer: &&Computer<C>| matches!(computer.power, Power::On(_));
        self.computers.iter().filter(on).map(Computer::node).collect()
    }

    /// The virtual time in nanoseconds, from 0.
    #[must_use]
    pub const fn now_ns(&self) -> u64 {
        self.now_ns
    }

    /// The current tables of a node. `None` if it is down.
    pub fn read_view(&mut self, node: NodeId) -> Option<ReadView> {
        self.computers[node].process_mut()?.applier.read_view().ok()
    }

    /// The links with a fault, by direction, and what is wrong with them.
    pub fn link_faults(&self) -> impl Iterator<Item = (NodeId, NodeId, &'static str)> {
        self.network.link_faults()
    }

    /// What has happened so far.
    #[must_use]
    pub const fn counters(&self) -> Counters {
        let mut counters = self.counters;
        counters.virtual_ms = self.now_ns / 1_000_000;
        counters
    }

    /// A hash over all events so far.
    #[must_use]
    pub const fn hash(&self) -> u64 {
        self.hash.value()
    }

    /// The number of faults drawn so far, including the skipped ones.
    #[must_use]
    pub const fn drawn_faults(&self) -> u64 {
        self.drawn_faults
    }

    /// The history of the clients so far.
    #[must_use]
    pub fn history(&self) -> &<C::Workload as Workload>::History {
        self.clients.workload.history()
    }

    /// The number of events in that history.
    #[must_use]
    pub fn client_events(&self) -> u64 {
        self.clients.workload.event_count()
    }

    /// What else the clients did so far, by name.
    #[must_use]
    pub fn tally(&self) -> Tally {
        self.clients.workload.tally()
    }
}

impl<C: SimulatedSystem> fmt::Debug for Simulation<C> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "Simulation(seed {} at {} ns)", self.settings.seed, self.now_ns)
    }
}

/// The node's entry in a membership.
pub(crate) fn member(node: NodeId) -> Member {
    Member {
        name: format!("node{node}"),
        peer_address: format!("node{node}:1"),
        client_address: format!("node{node}:2"),
        disk: DiskId(node.0.into()),
    }
}

fn founders(nodes: u64) -> Membership {
    Membership::of_voters(
        (1..=nodes).map(|number| (NodeId(number), member(NodeId(number)))).collect(),
    )
}

const fn identity(number: u64) -> Identity {
    Identity { cluster: ClusterId(7), node: NodeId(number), disk: DiskId(number as u128) }
}
