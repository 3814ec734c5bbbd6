//! [`LeaderlessNetwork`]: nodes with disks that replicate without a leader.
//!
//! ```text
//!   request ─▶ node ─▶ messages ─▶ links ─▶ other nodes ─▶ ...
//!               ├─▶ log, durable after a while ─▶ Durable
//!               ├─▶ tables, flushed now and then ─▶ Queried
//!               └─▶ EndedRequest
//! ```
//! Time, links and random numbers work as in a [`Simulation`](crate::Simulation). The caller decides which nodes crash,
//! return and are cut off, and what they are asked. A crash loses everything that is not durable.

use alloc::{
    boxed::Box,
    collections::{BTreeMap, VecDeque},
    format,
    string::String,
    vec::Vec,
};
use core::fmt;

use kernel::{
    Bytes, Effect, Effects, Entry, EntryId, Generation, Incarnation, Index, Input, Instant,
    LogDiskStatus, Membership, Node, NodeId, PeerId, PersistNumber, ReadView, Record, StateMachine,
    Tables, TablesMeta, Ticket, Wire, tables::Flush,
};
use log::Limits;
use replica::{Applier, ApplierOutput, DurabilityGate};

use crate::{
    clock::{START_MS, draw_absurd_start_ms},
    counters::Counters,
    event_hash::EventHash,
    event_queue::EventQueue,
    map_disk::MapDisk,
    network::{Network, Transit},
    rng_streams::{RngStreams, wait_ns},
    scripted_action::{LinkAction, MessageAction},
    settings::NetworkSettings,
    tables_disk::TablesDisk,
    trace_event::{MessageSource, Observer, TraceEvent},
};

const GENERATION: Generation = Generation(1);

/// The maximum message size. A real node drops longer messages.
const FRAME_BYTES_MAX: usize = 16 << 20;

/// The mean time of a write, in nanoseconds.
const WRITE_MEAN_NS: u64 = 2_000_000;

/// The data with which a node starts.
#[derive(Debug)]
pub struct LeaderlessBoot {
    /// The node, with its incarnation.
    pub me: PeerId,
    /// The seed of its random numbers.
    pub seed: u64,
    /// The current time.
    pub now: Instant,
    /// The members with which the cluster began.
    pub membership: Membership,
    /// The entry before the first one in the log.
    pub base: EntryId,
    /// The entries in the log.
    pub entries: Vec<Entry>,
    /// The last entry that the durable tables contain.
    pub applied: Index,
}

/// The cluster.
pub struct LeaderlessNetwork<N: Node, S> {
    /// True while half of the requests see a wall clock that is wrong by years.
    pub has_absurd_clocks: bool,
    now_ns: u64,
    events: EventQueue<PlannedEvent<N::Message>>,
    links: Network,
    /// The nodes that lose the messages for which `is_lost` is true.
    lossy_receivers: Vec<NodeId>,
    is_lost: fn(&N::Message) -> bool,
    rngs: RngStreams,
    computers: BTreeMap<NodeId, Computer<N, S>>,
    boot: fn(LeaderlessBoot) -> N,
    last_ticket: u64,
    ended_requests: VecDeque<EndedRequest>,
    counters: Counters,
    hash: EventHash,
    observer: Option<Box<dyn Observer>>,
    /// The kind and the content of a message, for the observer.
    describe: fn(&N::Message) -> (&'static str, String),
    /// The inputs that nodes have handled, if they are recorded.
    handled: Option<Vec<HandledInputOf<N>>>,
}

/// An input that a node has handled, and its effects.
#[derive(Clone, Debug)]
pub struct HandledInput<Message, Request> {
    /// The node.
    pub node: NodeId,
    /// The input.
    pub input: Input<Message, Request>,
    /// The effects that the node returned.
    pub effects: Vec<Effect<Message>>,
}

type HandledInputOf<N> = HandledInput<<N as Node>::Message, <N as Node>::Request>;

/// What [`LeaderlessNetwork::step`] has done.
#[derive(Clone, Debug)]
pub enum NetworkStep {
    /// A request has ended.
    Ended(EndedRequest),
    /// An event has happened.
    Event,
    /// No event occurred before the given time, and the clock has advanced to that time.
    Idle,
}

impl<N: Node, S> fmt::Debug for LeaderlessNetwork<N, S> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "LeaderlessNetwork({} nodes, {} ns)", self.computers.len(), self.now_ns)
    }
}

/// A request that has ended, and the response unless it was refused or its outcome is unknown.
pub type EndedRequest = (Ticket, Option<Bytes>);

/// What was durable on the disk of a computer at one moment.
#[derive(Clone, Debug)]
pub struct DiskCopy {
    incarnation: Incarnation,
    base: EntryId,
    entries: Vec<Entry>,
    membership: Membership,
    tables: MapDisk,
}

/// A computer: its disk, which survives a crash, and its process, which does not.
#[derive(Debug)]
struct Computer<N: Node, S> {
    incarnation: Incarnation,
    base: EntryId,
    entries: Vec<Entry>,
    membership: Membership,
    tables: MapDisk,
    is_disk_full: bool,
    process: Option<Box<Process<N, S>>>,
}

#[derive(Debug)]
struct Process<N: Node, S> {
    me: PeerId,
    node: N,
    applier: Applier<S>,
    gate: DurabilityGate<(NodeId, N::Message)>,
    /// Writes that are not durable yet, and how many of them are being written.
    writes: VecDeque<(PersistNumber, Vec<Record>)>,
    in_flight: usize,
    /// A write that begins before this time ends after it, in nanoseconds.
    hangs_until_ns: u64,
    flush: Option<Flush>,
    wakes_ns: Option<u64>,
}

#[derive(Debug)]
enum PlannedEvent<M> {
    Arrival { id: u64, from: PeerId, to: NodeId, message: M },
    Wake(PeerId),
    Written(PeerId),
    Flushed(PeerId),
}

impl<N: Node, S: StateMachine + Default> LeaderlessNetwork<N, S> {
    /// A network without computers. `boot` creates a node from the data on its disk.
    #[must_use]
    pub fn new(seed: u64, links: NetworkSettings, boot: fn(LeaderlessBoot) -> N) -> Self {
        Self {
            has_absurd_clocks: false,
            now_ns: 0,
            events: EventQueue::new(),
            links: Network::new(links, None),
            lossy_receivers: Vec::new(),
            is_lost: |_| false,
            rngs: RngStreams::new(seed),
            computers: BTreeMap::new(),
            boot,
            last_ticket: 0,
            ended_requests: VecDeque::new(),
            counters: Counters::default(),
            hash: EventHash::new(),
            observer: None,
            describe: |message| ("Message", format!("{message:?}")),
            handled: None,
        }
    }

    /// Reports all events to an observer, which cannot change the run. `describe` returns the kind and the content of a
    /// message.
    pub fn observe(
        &mut self,
        observer: Option<Box<dyn Observer>>,
        describe: fn(&N::Message) -> (&'static str, String),
    ) {
        self.observer = observer;
        self.describe = describe;
    }

    /// Records the inputs that nodes handle from now on.
    pub fn record_inputs(&mut self) {
        self.handled = Some(Vec::new());
    }

    /// Returns the inputs that were recorded since the last call.
    pub fn take_handled_inputs(&mut self) -> Vec<HandledInputOf<N>> {
        self.handled.as_mut().map(core::mem::take).unwrap_or_default()
    }

    /// Reports an event of the caller.
    pub fn report(&mut self, make: impl FnOnce() -> TraceEvent) {
        if let Some(observer) = &mut self.observer {
            observer.observe(self.now_ns, &make());
        }
    }

    /// Adds a computer with an empty disk and starts its node.
    ///
    /// # Panics
    /// If the computer is already there.
    pub fn add(&mut self, node: NodeId, membership: &Membership) {
        let mut tables = MapDisk::default();
        tables.create(GENERATION, &TablesMeta::default());
        let computer = Computer {
            incarnation: Incarnation(0),
            base: EntryId::default(),
            entries: Vec::new(),
            membership: membership.clone(),
            tables,
            is_disk_full: false,
            process: None,
        };
        assert!(self.computers.insert(node, computer).is_none(), "the computer is new");
        self.start(node);
    }

    /// Removes a computer with its disk.
    pub fn remove(&mut self, node: NodeId) {
        self.computers.remove(&node);
    }

    /// Copies the disk of a computer, as a snapshot of its volume does. Its node may be running.
    #[must_use]
    pub fn copy_disk(&self, node: NodeId) -> Option<DiskCopy> {
        self.computers.get(&node).map(|computer| DiskCopy {
            incarnation: computer.incarnation,
            base: computer.base,
            entries: computer.entries.clone(),
            membership: computer.membership.clone(),
            tables: computer.tables.clone(),
        })
    }

    /// Replaces the disk of a computer with a copy. The node's next start reuses an earlier incarnation number.
    ///
    /// # Panics
    /// If the computer's node is running.
    pub fn restore_disk(&mut self, node: NodeId, copy: DiskCopy) {
        assert!(!self.is_running(node), "the node does not run");
        let computer = self.computers.get_mut(&node).expect("the computer exists");
        let DiskCopy { incarnation, base, entries, membership, tables } = copy;
        computer.incarnation = incarnation;
        computer.base = base;
        computer.entries = entries;
        computer.membership = membership;
        computer.tables = tables;
        // Events of earlier processes would be mistaken for events of the next process.
        let is_own = |_, event: &PlannedEvent<_>| match event {
            PlannedEvent::Wake(peer)
            | PlannedEvent::Written(peer)
            | PlannedEvent::Flushed(peer) => peer.node == node,
            PlannedEvent::Arrival { .. } => false,
        };
        while self.events.take(is_own).is_some() {}
    }

    /// Starts a node that has crashed.
    ///
    /// # Panics
    /// If the node is running, or its disk cannot be read.
    pub fn start(&mut self, node: NodeId) {
        let computer = self.computers.get_mut(&node).expect("the computer exists");
        assert!(computer.process.is_none(), "the node does not run");
        computer.incarnation.0 += 1;
        let me = PeerId { node, incarnation: computer.incarnation };
        let meta = computer.tables.open(GENERATION).expect("a map can be read");
        let base = computer.tables.read_view(GENERATION).expect("a map can be read");
        let tables = Tables::new(base.expect("it was created"), meta.expect("it is complete"));
        let mut applier = Applier::new(me, S::default(), tables).expect("a map can be read");
        applier.set_flush_bytes(self.rngs.disk.between(1, 20_000));
        let boot = LeaderlessBoot {
            me,
            seed: self.rngs.processes.next(),
            now: Instant(self.now_ns),
            membership: computer.membership.clone(),
            base: computer.base,
            entries: computer.entries.clone(),
            applied: applier.applied().index,
        };
        computer.process = Some(Box::new(Process {
            me,
            node: (self.boot)(boot),
            applier,
            gate: DurabilityGate::new(),
            writes: VecDeque::new(),
            in_flight: 0,
            hangs_until_ns: 0,
            flush: None,
            wakes_ns: None,
        }));
        if computer.is_disk_full {
            self.set_disk_full(node, true);
        }
        self.report(|| TraceEvent::Started { node: me });
        self.plan_wake(node);
    }

    /// Ends a process. A part of what was being written may be on the disk.
    pub fn crash(&mut self, node: NodeId) {
        let Some(computer) = self.computers.get_mut(&node) else { return };
        let Some(mut process) = computer.process.take() else { return };
        self.counters.crashes += 1;
        let written = self.rngs.disk.between(0, process.in_flight as u64);
        for _ in 0..written {
            let (_, records) = process.writes.pop_front().expect("they are in flight");
            computer.write(records);
        }
        self.report(|| TraceEvent::Crashed { node });
    }

    /// Makes the next write to a node's log hang for `time_ns` nanoseconds, or until the node crashes.
    pub fn hang_disk(&mut self, node: NodeId, time_ns: u64) {
        if let Some(process) =
            self.computers.get_mut(&node).and_then(|computer| computer.process.as_mut())
        {
            process.hangs_until_ns = self.now_ns + time_ns;
        }
    }

    /// Fills the disk of a computer, or makes room on it. Writes still succeed, as in the reserve of a real log.
    pub fn set_disk_full(&mut self, node: NodeId, is_full: bool) {
        let Some(computer) = self.computers.get_mut(&node) else { return };
        computer.is_disk_full = is_full;
        let status = if is_full { LogDiskStatus::Full } else { LogDiskStatus::Available };
        self.push_input(node, Input::DiskStatus(status));
    }

    /// True if the node runs.
    #[must_use]
    pub fn is_running(&self, node: NodeId) -> bool {
        self.computers.get(&node).is_some_and(|computer| computer.process.is_some())
    }

    /// All computers.
    pub fn nodes(&self) -> impl Iterator<Item = NodeId> {
        self.computers.keys().copied()
    }

    /// A running node.
    #[must_use]
    pub fn node(&self, node: NodeId) -> Option<&N> {
        Some(&self.computers.get(&node)?.process.as_ref()?.node)
    }

    /// The tables of a running node, after a check of their invariants.
    ///
    /// # Panics
    /// If they cannot be read, or an invariant is broken.
    pub fn tables(&mut self, node: NodeId) -> Option<ReadView> {
        let process = self.computers.get_mut(&node)?.process.as_mut()?;
        process.applier.check().expect("a map can be read");
        self.read_view(node)
    }

    /// The tables of a running node.
    ///
    /// # Panics
    /// If they cannot be read.
    pub fn read_view(&mut self, node: NodeId) -> Option<ReadView> {
        let process = self.computers.get_mut(&node)?.process.as_mut()?;
        Some(process.applier.read_view().expect("a map can be read"))
    }

    /// The links with a fault, each in one direction.
    pub fn link_faults(&self) -> impl Iterator<Item = (NodeId, NodeId, &'static str)> {
        self.links.link_faults()
    }

    /// Sends a request to a node. Returns `None` if the node is not running.
    pub fn request(&mut self, node: NodeId, request: N::Request) -> Option<Ticket> {
        if !self.is_running(node) {
            return None;
        }
        self.last_ticket += 1;
        let ticket = Ticket(self.last_ticket);
        let start_ms = if self.has_absurd_clocks {
            draw_absurd_start_ms(&mut self.rngs.clocks)
        } else {
            START_MS
        };
        let wall_ms = kernel::wall_clock::of_request(start_ms + self.now_ns / 1_000_000);
        self.push_input(node, Input::Request { ticket, request, wall_ms });
        Some(ticket)
    }

    /// Performs an action on links.
    pub fn act_on_links(&mut self, action: LinkAction, links: &[(NodeId, NodeId)]) {
        self.links.perform_action(action, links);
    }

    /// Performs an action on a message in flight. False if there is no such message.
    pub fn act_on_message(&mut self, action: MessageAction, message_id: u64) -> bool {
        self.events.act_on_message(
            action,
            self.now_ns,
            |event| matches!(event, PlannedEvent::Arrival { id, .. } if *id == message_id),
        )
    }

    /// From now on, the messages to `receivers` for which `is_lost` is true are lost. That replaces the last such rule.
    pub fn lose_messages(&mut self, receivers: Vec<NodeId>, is_lost: fn(&N::Message) -> bool) {
        self.lossy_receivers = receivers;
        self.is_lost = is_lost;
    }

    /// Ends all faults of the links.
    pub fn heal(&mut self) {
        self.links.heal();
        self.lossy_receivers.clear();
    }

    /// Runs until `end_ns`, or until a request ends, which is returned.
    pub fn run_until(&mut self, end_ns: u64) -> Option<EndedRequest> {
        loop {
            match self.step(end_ns) {
                NetworkStep::Ended(ended) => return Some(ended),
                NetworkStep::Event => {}
                NetworkStep::Idle => return None,
            }
        }
    }

    /// Runs until the next event, but not beyond `end_ns`.
    pub fn step(&mut self, end_ns: u64) -> NetworkStep {
        if let Some(ended) = self.ended_requests.pop_front() {
            return NetworkStep::Ended(ended);
        }
        if self.events.next_ns().is_none_or(|at_ns| at_ns > end_ns) {
            self.now_ns = self.now_ns.max(end_ns);
            return NetworkStep::Idle;
        }
        let (at_ns, event) = self.events.next().expect("an event is planned");
        self.process_event(at_ns, event);
        NetworkStep::Event
    }

    /// The virtual time in nanoseconds.
    #[must_use]
    pub const fn now_ns(&self) -> u64 {
        self.now_ns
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

    fn process_event(&mut self, at_ns: u64, event: PlannedEvent<N::Message>) {
        self.now_ns = at_ns;
        self.counters.events += 1;
        self.hash.mix(at_ns);
        match event {
            PlannedEvent::Arrival { id, from, to, message } => {
                self.hash.mix(to.0);
                let bytes = message.to_bytes();
                assert!(bytes.len() <= FRAME_BYTES_MAX, "a message fits into a frame");
                self.hash.mix_bytes(&bytes);
                let is_received = self.is_running(to);
                let describe = self.describe;
                self.report(|| {
                    let text = describe(&message).1;
                    TraceEvent::MessageArrived { message: id, from, to, text, is_received }
                });
                self.push_input(to, Input::Message { from, message });
            }
            PlannedEvent::Wake(peer) => self.wake(at_ns, peer),
            PlannedEvent::Written(peer) => self.finish_write(peer),
            PlannedEvent::Flushed(peer) => self.finish_flush(peer),
        }
    }

    fn process(&mut self, peer: PeerId) -> Option<&mut Process<N, S>> {
        let process = self.computers.get_mut(&peer.node)?.process.as_deref_mut()?;
        (process.me == peer).then_some(process)
    }

    fn wake(&mut self, at_ns: u64, peer: PeerId) {
        let Some(process) = self.process(peer).filter(|process| process.wakes_ns == Some(at_ns))
        else {
            return;
        };
        process.wakes_ns = None;
        if process.node.deadline().is_some_and(|deadline| deadline.0 <= at_ns) {
            process.node.check();
            self.push_input(peer.node, Input::Timeout);
        } else {
            self.plan_wake(peer.node);
        }
    }

    /// Gives a node an input and executes its effects, and those of the inputs that follow at once.
    fn push_input(&mut self, at: NodeId, input: Input<N::Message, N::Request>) {
        let mut inputs = VecDeque::from([input]);
        while let Some(input) = inputs.pop_front() {
            let computer = self.computers.get_mut(&at);
            let Some(process) = computer.and_then(|computer| computer.process.as_deref_mut())
            else {
                return;
            };
            let me = process.me;
            let mut effects = Vec::new();
            let recorded = self.handled.is_some().then(|| input.clone());
            process.node.handle(Instant(self.now_ns), input, &mut effects);
            if let (Some(handled), Some(input)) = (&mut self.handled, recorded) {
                handled.push(HandledInput { node: at, input, effects: effects.clone() });
            }
            self.execute(me, effects, &mut inputs);
        }
        self.plan_wake(at);
    }

    fn execute(
        &mut self,
        me: PeerId,
        effects: Effects<N::Message>,
        inputs: &mut VecDeque<Input<N::Message, N::Request>>,
    ) {
        for effect in effects {
            let process = self.process(me).expect("the node runs");
            match effect {
                Effect::Persist { number, records } => {
                    records.iter().for_each(check_size);
                    process.writes.push_back((number, records));
                    self.start_write(me);
                }
                Effect::Send { to, message, after } => {
                    if let Some((to, message)) = process.gate.hold(after, (to, message)) {
                        self.send(me, to, message);
                    }
                }
                Effect::Apply { entries } => {
                    let mut outputs = Vec::new();
                    process.applier.apply(&entries, &mut outputs).expect("entries can be applied");
                    inputs.extend(outputs.into_iter().filter_map(applied_input));
                }
                Effect::AllowFlush { through } => {
                    process.applier.allow_flush(through);
                    self.start_flush(me);
                }
                Effect::Query { id, query } => {
                    let view = process.applier.read_view().expect("a map can be read");
                    let result = S::query(&view, query).expect("the node sends valid queries");
                    inputs.push_back(Input::Queried { id, result });
                }
                Effect::Response { ticket, response } => self.end(ticket, Some(response)),
                Effect::Refused { ticket, .. } | Effect::Unknown { ticket } => {
                    self.end(ticket, None);
                }
                Effect::MembershipChanged(membership) => membership.check(),
                Effect::Stop(error) => panic!("{me} stops: {error}"),
                other => panic!("a node without a leader has the effect {other:?}"),
            }
        }
    }

    fn end(&mut self, ticket: Ticket, response: Option<Bytes>) {
        self.ended_requests.push_back((ticket, response));
    }

    fn send(&mut self, from: PeerId, to: NodeId, message: N::Message) {
        let rng = &mut self.rngs.network;
        let counters = &mut self.counters;
        let mut transit = self.links.send((from.node, to), self.now_ns, rng, counters);
        if self.lossy_receivers.contains(&to) && (self.is_lost)(&message) {
            transit = Transit::Arrives([None, None]);
        }
        let id = self.counters.messages;
        let describe = self.describe;
        self.report(|| {
            let (kind, text) = describe(&message);
            let fate = transit.for_observer();
            let layer = MessageSource::Node;
            TraceEvent::MessageSent { message: id, from, to, layer, kind, text, fate }
        });
        let Transit::Arrives(arrivals) = transit else { return };
        for at_ns in arrivals.into_iter().flatten() {
            let message = message.clone();
            self.events.plan(at_ns, PlannedEvent::Arrival { id, from, to, message });
        }
    }

    /// Writes all pending records in one batch, unless a batch is already being written.
    fn start_write(&mut self, me: PeerId) {
        let now_ns = self.now_ns;
        let wait = wait_ns(&mut self.rngs.disk, 0, WRITE_MEAN_NS);
        let process = self.process(me).expect("the node runs");
        if process.in_flight == 0 && !process.writes.is_empty() {
            process.in_flight = process.writes.len();
            let at_ns = now_ns.max(process.hangs_until_ns) + wait;
            self.events.plan(at_ns, PlannedEvent::Written(me));
        }
    }

    fn finish_write(&mut self, me: PeerId) {
        let Some(process) = self.process(me) else { return };
        let batch = core::mem::take(&mut process.in_flight);
        let batch: Vec<_> = process.writes.drain(..batch).collect();
        let through = batch.last().map_or(PersistNumber::NONE, |(number, _)| *number);
        let messages = process.gate.open(through);
        let computer = self.computers.get_mut(&me.node).expect("the computer exists");
        batch.into_iter().for_each(|(_, records)| computer.write(records));
        messages.into_iter().for_each(|(to, message)| self.send(me, to, message));
        self.start_write(me);
        self.push_input(me.node, Input::Durable { through });
    }

    fn start_flush(&mut self, me: PeerId) {
        let wait = wait_ns(&mut self.rngs.disk, 0, 10 * WRITE_MEAN_NS);
        let process = self.process(me).expect("the node runs");
        if process.flush.is_none()
            && let Some(flush) = process.applier.flush(false)
        {
            process.flush = Some(flush);
            self.events.plan(self.now_ns + wait, PlannedEvent::Flushed(me));
        }
    }

    fn finish_flush(&mut self, me: PeerId) {
        let Some(process) = self.process(me) else { return };
        let flush = process.flush.take().expect("a flush is in progress");
        let computer = self.computers.get_mut(&me.node).expect("the computer exists");
        computer.tables.flush(GENERATION, &flush).expect("a map does not fail");
        let base = computer.tables.read_view(GENERATION).expect("a map can be read");
        self.counters.flushes += 1;
        let mut outputs = Vec::new();
        let process = self.process(me).expect("the node runs");
        process.applier.finish_flush(base.expect("it exists"), &mut outputs);
        let inputs: Vec<_> = outputs.into_iter().filter_map(applied_input).collect();
        inputs.into_iter().for_each(|input| self.push_input(me.node, input));
    }

    /// Plans a wake-up at a node's deadline, unless an earlier one is planned.
    fn plan_wake(&mut self, at: NodeId) {
        let now_ns = self.now_ns;
        let Some(computer) = self.computers.get_mut(&at) else { return };
        let Some(process) = computer.process.as_deref_mut() else { return };
        let Some(deadline) = process.node.deadline() else { return };
        let at_ns = deadline.0.max(now_ns);
        if process.wakes_ns.is_none_or(|planned_ns| at_ns < planned_ns) {
            process.wakes_ns = Some(at_ns);
            let event = PlannedEvent::Wake(process.me);
            self.events.plan(at_ns, event);
        }
    }
}

impl<N: Node, S> Computer<N, S> {
    /// Writes records to the durable log.
    fn write(&mut self, records: Vec<Record>) {
        for record in records {
            match record {
                Record::Entries(entries) => self.entries.extend(entries),
                Record::Compact { through, membership, .. } => {
                    self.entries.retain(|entry| entry.index() > through.index);
                    self.base = through;
                    self.membership = membership;
                }
                other => panic!("a node without a leader writes {other:?}"),
            }
        }
    }
}

/// Asserts that the log of a real node can store the record.
fn check_size(record: &Record) {
    let Record::Entries(entries) = record else { return };
    for size in entries.iter().map(Entry::size) {
        let limit = Limits::default().entry_bytes_max();
        assert!(size <= limit, "an entry of {size} bytes exceeds the limit of {limit}");
    }
}

/// The input that reports the progress of the applier.
fn applied_input<M, R>(output: ApplierOutput) -> Option<Input<M, R>> {
    match output {
        ApplierOutput::Applied { index, durable, next_deadline } => {
            Some(Input::Applied { index, durable, next_deadline })
        }
        _ => None,
    }
}
