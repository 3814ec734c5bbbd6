//! [`Process`]: Raft behind an [`Admission`] and [`Starts`], as a host combines them.

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    ops::Range,
};

use bootstrap::{Admission, Fence, StartId, Starts, TICK};
use kernel::{
    Bytes, ClusterTime, Datagram, DiskSpace, Effect, Effects, Entry, EntryId, EntryKind, Index,
    Input, Instant, Lineage, Node, NodeId, PeerId, PersistNumber, Reader, Rng, StartTag, Ticket,
    Wire,
};
use raft::{Boot, Config, Message, Raft, Request};

use super::{
    folder::Folder,
    packet::{Body, Packet},
};

/// The number of ticks between a process's calls to its members, like the retries of a host that cannot connect.
const CALL_TICKS: u64 = 5;

/// A running node. The network addresses it by the number of its machine.
#[derive(Debug)]
pub(crate) struct Process {
    pub(crate) folder: Folder,
    pub(crate) admission: Admission,
    pub(crate) raft: Raft,
    /// The values of the committed commands, in the order of the log.
    pub(crate) values: Vec<u64>,
    /// For each response to a client: the value that the client has written, and the one whose result it got.
    pub(crate) responses: Vec<(u64, u64)>,
    /// The machines whose messages Raft has handled.
    pub(crate) heard_from: BTreeSet<NodeId>,
    /// True once Raft has written to the folder.
    pub(crate) has_written: bool,
    pub(crate) started_ns: u64,
    starts: Starts,
    /// The machine that this process names as its address.
    address: NodeId,
    /// The addresses that nodes have named themselves.
    named_addresses: BTreeMap<NodeId, NodeId>,
    /// The numbers of this process's calls. They begin at random, so an answer to another process is not among them.
    calls: Range<u64>,
    /// The latest call that each node has answered. As with a host's connections, earlier ones count no longer.
    answered_calls: BTreeMap<NodeId, u64>,
    /// The values of the writes that wait for a response.
    writes: BTreeMap<Ticket, u64>,
    last_ticket: Ticket,
    ticks: u64,
    tick_at: Instant,
}

impl Process {
    /// Starts a node on `machine`, whose wall clock shows `wall_ms`.
    pub(super) fn start(
        machine: NodeId,
        mut folder: Folder,
        config: Config,
        seed: u64,
        now: Instant,
        wall_ms: u64,
    ) -> Self {
        let mut rng = Rng::new(seed).fork();
        folder.incarnation = folder.incarnation.next(Some(StartTag::new(wall_ms, rng.next())));
        folder.owner.start_id = StartId(rng.next().into());
        let first_call = rng.below(1 << 62);
        let stored = folder.clone();
        let boot = Boot {
            me: PeerId { node: stored.owner.node, incarnation: stored.incarnation },
            seed,
            hard_state: stored.hard_state,
            base: EntryId::default(),
            base_cluster_time: ClusterTime::default(),
            membership: stored.first_members,
            entries: stored.entries,
            applied: Index(0),
            lineage: Lineage::default(),
            uncertain_until: None,
        };
        let raft = Raft::new(config, boot, now);
        Self {
            admission: Admission::new(
                stored.owner,
                stored.known,
                stored.fenced_by,
                raft.membership(),
            ),
            values: Vec::new(),
            responses: Vec::new(),
            heard_from: BTreeSet::new(),
            has_written: false,
            started_ns: now.0,
            starts: Starts::new(stored.incarnations, stored.fence),
            address: member_address(&raft, stored.owner.node).unwrap_or(machine),
            named_addresses: BTreeMap::new(),
            calls: first_call..first_call,
            answered_calls: BTreeMap::new(),
            writes: BTreeMap::new(),
            last_ticket: Ticket(0),
            ticks: 0,
            tick_at: now,
            folder,
            raft,
        }
    }

    fn send(&self, to: NodeId, body: Body, effects: &mut Effects<Datagram>) {
        let named = self.named_addresses.get(&to).copied();
        if let Some(machine) = member_address(&self.raft, to).or(named) {
            self.send_to_machine(machine, to, body, effects);
        }
    }

    fn send_to_machine(
        &self,
        machine: NodeId,
        to: NodeId,
        body: Body,
        effects: &mut Effects<Datagram>,
    ) {
        let packet = Packet {
            to,
            incarnation: self.folder.incarnation,
            address: self.address,
            hello: self.admission.hello(),
            body,
        };
        let message = Datagram(packet.to_bytes());
        effects.push(Effect::Send { to: machine, message, after: PersistNumber::NONE });
    }

    fn call(&mut self, node: NodeId, effects: &mut Effects<Datagram>) {
        self.send(node, Body::Call(self.calls.end), effects);
        self.calls.end += 1;
    }

    fn is_awaited(&self, node: NodeId, call: u64) -> bool {
        self.calls.contains(&call) && self.answered_calls.get(&node) < Some(&call)
    }

    fn receive(
        &mut self,
        now: Instant,
        machine: NodeId,
        packet: Packet,
        effects: &mut Effects<Datagram>,
    ) {
        if packet.to != self.folder.owner.node {
            return;
        }
        let node = packet.hello.node;
        match packet.body {
            Body::Call(call) => self.answer(machine, call, &packet, effects),
            Body::Answer { call, is_refusal } if self.is_awaited(node, call) => {
                self.answered_calls.insert(node, call);
                self.handle_answer(&packet, is_refusal);
            }
            Body::Answer { .. } | Body::Raft(_) => {}
        }
        if self.starts.believed(node) != Some(&packet.start()) {
            return;
        }
        if let (Ok(true), Body::Raft(message)) = (self.admission.admit(&packet.hello), packet.body)
        {
            self.heard_from.insert(machine);
            let from = PeerId { node, incarnation: packet.incarnation };
            self.run_raft(now, Input::Message { from, message }, effects);
        }
    }

    /// Answers a call, and calls back a process that is not believed yet.
    fn answer(
        &mut self,
        machine: NodeId,
        call: u64,
        packet: &Packet,
        effects: &mut Effects<Datagram>,
    ) {
        let node = packet.hello.node;
        let is_refusal = self.starts.check_caller(packet.hello.disk, packet.incarnation).is_err();
        self.send_to_machine(machine, node, Body::Answer { call, is_refusal }, effects);
        if is_refusal || self.admission.check(&packet.hello).is_err() {
            return;
        }
        self.named_addresses.insert(node, packet.address);
        if self.starts.believed(node) != Some(&packet.start()) {
            self.call(node, effects);
        }
    }

    fn handle_answer(&mut self, packet: &Packet, is_refusal: bool) {
        if is_refusal {
            self.starts.handle_refusal();
        }
        if self.admission.check(&packet.hello).is_ok() {
            let node = packet.hello.node;
            let is_member = self.raft.membership().contains(node);
            // An old copy is just not believed. It learns why from its own call.
            let _ = self.starts.believe_answer(node, packet.hello.disk, packet.start(), is_member);
        }
        self.folder.fence = self.starts.fence();
    }

    fn tick(&mut self, now: Instant, effects: &mut Effects<Datagram>) {
        self.store_disks();
        if self.ticks > 0 {
            self.admission.tick(now.0 / 1_000_000);
        }
        if self.ticks.is_multiple_of(CALL_TICKS) {
            let me = self.folder.owner.node;
            let members = Vec::from_iter(self.raft.membership().members.keys().copied());
            for member in members.into_iter().filter(|member| *member != me) {
                self.call(member, effects);
            }
        }
        self.ticks += 1;
        self.tick_at = now.after(TICK);
    }

    fn store_disks(&mut self) {
        self.folder.known.clone_from(self.admission.known());
        self.folder.fenced_by.clone_from(self.admission.fenced_by());
        self.folder.incarnations.clone_from(self.starts.incarnations());
    }

    /// Gives a request the next ticket. As on a host, each process counts its tickets from 1.
    fn accept_request(&mut self, request: &Request) -> Ticket {
        self.last_ticket.0 += 1;
        if let Request::Command { data, .. } = request {
            self.writes.insert(self.last_ticket, value_of(data));
        }
        self.last_ticket
    }

    fn run_raft(
        &mut self,
        now: Instant,
        input: Input<Message, Request>,
        sent: &mut Effects<Datagram>,
    ) {
        let mut inputs = VecDeque::from([input]);
        while let Some(input) = inputs.pop_front() {
            let mut effects = Vec::new();
            self.raft.handle(now, input, &mut effects);
            inputs.extend(effects.into_iter().filter_map(|effect| self.execute(effect, sent)));
        }
    }

    /// Executes a Raft effect, and returns the input that reports its completion.
    fn execute(
        &mut self,
        effect: Effect<Message>,
        sent: &mut Effects<Datagram>,
    ) -> Option<Input<Message, Request>> {
        match effect {
            Effect::Persist { number, records } => {
                self.store_disks();
                self.has_written = true;
                records.into_iter().for_each(|record| self.folder.write(record));
                return Some(Input::Durable { through: number });
            }
            Effect::Apply { entries } => {
                let commands = entries.iter().filter(|entry| entry.kind() == EntryKind::Command);
                commands.for_each(|command| self.apply(command));
                let index = entries.last()?.index();
                return Some(Input::Applied { index, durable: Index(0), next_deadline: None });
            }
            Effect::Send { to, message, .. } => self.send(to, Body::Raft(message), sent),
            Effect::MembershipChanged(membership) => self.admission.set_members(&membership),
            Effect::Stop(error) => match Fence::after(&error) {
                Some(fence) => self.folder.fence = Some(fence),
                None => panic!("a node stops: {error}"),
            },
            _ => {}
        }
        None
    }

    /// Applies a command. As in a host's applier, its origin decides who gets the response.
    fn apply(&mut self, command: &Entry) {
        let value = value_of(command.data());
        self.values.push(value);
        let me = PeerId { node: self.folder.owner.node, incarnation: self.folder.incarnation };
        if let Some(origin) = command.origin()
            && origin.peer == me
            && let Some(written) = self.writes.remove(&origin.ticket)
        {
            self.responses.push((written, value));
        }
    }
}

/// The machine at which the membership lists a node.
fn member_address(raft: &Raft, node: NodeId) -> Option<NodeId> {
    raft.membership().members.get(&node)?.peer_address.parse().ok().map(NodeId)
}

fn value_of(command: &Bytes) -> u64 {
    Reader::new(command.clone()).take_u64().expect("a command is one number")
}

impl Node for Process {
    type Message = Datagram;
    type Request = Request;
    type Status = ();

    fn handle(
        &mut self,
        now: Instant,
        input: Input<Datagram, Request>,
        effects: &mut Effects<Datagram>,
    ) {
        match input {
            _ if self.folder.fence.is_some() => {}
            Input::Message { from, message } => {
                let packet = Packet::from_bytes(message.0).expect("the network alters no packet");
                self.receive(now, from.node, packet, effects);
            }
            Input::Request { request, wall_ms, .. } if self.admission.is_serving() => {
                let ticket = self.accept_request(&request);
                self.run_raft(now, Input::Request { ticket, request, wall_ms }, effects);
            }
            Input::Timeout if self.tick_at <= now => self.tick(now, effects),
            Input::Timeout => self.run_raft(now, Input::Timeout, effects),
            _ => {}
        }
    }

    fn deadline(&self) -> Option<Instant> {
        if self.folder.fence.is_some() {
            return None;
        }
        let of_raft = if self.admission.is_serving() { self.raft.deadline() } else { None };
        of_raft.into_iter().chain([self.tick_at]).min()
    }

    fn status(&self) {}

    fn check(&self) {
        self.raft.check();
    }

    fn limited_command<'a>(&self, _: &'a Request) -> Option<(DiskSpace, &'a Bytes)> {
        None
    }
}
