//! [`Process`]: Raft behind an [`Admission`], as a host combines them, on a disk whose writes are durable at once.
//!
//! Each packet has the sender's hello, so it may be lost or overtaken. In place of a handshake, a process calls each
//! member regularly, and the member answers.

use std::collections::{BTreeMap, VecDeque};

use bootstrap::{Admission, AdmissionOwner, Disks, Hello, KnownDisks, TICK};
use kernel::{
    Bytes, ClusterTime, Datagram, DecodeError, DiskSpace, Effect, Effects, Entry, EntryId,
    EntryKind, HardState, Incarnation, Index, Input, Instant, Membership, Node, NodeId, PeerId,
    PersistNumber, Reader, Record, Wire, Writer,
};
use raft::{Boot, Config, Message, Raft, Request};

/// The number of ticks between a process's calls to its members, like the retries of a host that cannot connect.
const CALL_TICKS: u64 = 5;

/// A data folder.
#[derive(Clone, Debug)]
pub(super) struct Folder {
    pub(super) owner: AdmissionOwner,
    pub(super) incarnation: Incarnation,
    pub(super) known: KnownDisks,
    pub(super) entries: Vec<Entry>,
    fenced_by: Disks,
    first_members: Membership,
    hard_state: HardState,
}

impl Folder {
    pub(super) fn new(owner: AdmissionOwner, first_members: Membership) -> Self {
        Self {
            owner,
            incarnation: Incarnation(0),
            known: KnownDisks::default(),
            entries: Vec::new(),
            fenced_by: Disks::new(),
            first_members,
            hard_state: HardState::default(),
        }
    }

    fn write(&mut self, record: Record) {
        match record {
            Record::Entries(entries) => self.entries.extend(entries),
            Record::HardState(hard_state) => self.hard_state = hard_state,
            Record::Truncate(from) => self.entries.retain(|entry| entry.index() < from),
            other => unreachable!("a log whose tables are never flushed has no {other:?}"),
        }
    }
}

struct Packet {
    to: NodeId,
    incarnation: Incarnation,
    hello: Hello,
    is_call: bool,
    message: Option<Message>,
}

impl Wire for Packet {
    fn encode(&self, writer: &mut Writer) {
        self.to.encode(writer);
        self.incarnation.encode(writer);
        self.hello.encode(writer);
        writer.put_u8(self.is_call.into());
        writer.put_option(self.message.as_ref());
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Self {
            to: NodeId::decode(reader)?,
            incarnation: Incarnation::decode(reader)?,
            hello: Hello::decode(reader)?,
            is_call: reader.take_u8()? != 0,
            message: reader.take_option()?,
        })
    }
}

/// A running node. The network addresses it by the number of its machine.
#[derive(Debug)]
pub(super) struct Process {
    pub(super) folder: Folder,
    pub(super) admission: Admission,
    pub(super) raft: Raft,
    /// The values of the committed commands, in the order of the log.
    pub(super) values: Vec<u64>,
    pub(super) started_ns: u64,
    machines: BTreeMap<NodeId, NodeId>,
    ticks: u64,
    tick_at: Instant,
}

impl Process {
    pub(super) fn start(mut folder: Folder, config: Config, seed: u64, now: Instant) -> Self {
        folder.incarnation.0 += 1;
        let Folder { owner, incarnation, known, entries, fenced_by, first_members, hard_state } =
            folder.clone();
        let boot = Boot {
            me: PeerId { node: owner.node, incarnation },
            seed,
            hard_state,
            base: EntryId::default(),
            base_cluster_time: ClusterTime::default(),
            membership: first_members,
            entries,
            applied: Index(0),
            uncertain_until: None,
        };
        let raft = Raft::new(config, boot, now);
        let admission = Admission::new(owner, known, fenced_by, raft.membership());
        let (values, machines) = Default::default();
        Self {
            folder,
            admission,
            raft,
            values,
            started_ns: now.0,
            machines,
            ticks: 0,
            tick_at: now,
        }
    }

    fn send(
        &self,
        to: NodeId,
        is_call: bool,
        message: Option<Message>,
        effects: &mut Effects<Datagram>,
    ) {
        let member = self.raft.membership().members.get(&to);
        let listed = member.and_then(|member| member.peer_address.parse().ok().map(NodeId));
        let Some(machine) = listed.or_else(|| self.machines.get(&to).copied()) else { return };
        let incarnation = self.folder.incarnation;
        let hello = self.admission.hello();
        let message = Datagram(Packet { to, incarnation, hello, is_call, message }.to_bytes());
        effects.push(Effect::Send { to: machine, message, after: PersistNumber::NONE });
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
        let from = PeerId { node: packet.hello.node, incarnation: packet.incarnation };
        self.machines.insert(from.node, machine);
        if packet.is_call {
            self.send(from.node, false, None, effects);
        }
        if let (Ok(true), Some(message)) = (self.admission.admit(&packet.hello), packet.message) {
            self.run_raft(now, Input::Message { from, message }, effects);
        }
    }

    fn tick(&mut self, now: Instant, effects: &mut Effects<Datagram>) {
        self.store_disks();
        if self.ticks > 0 {
            self.admission.tick(now.0 / 1_000_000);
        }
        if self.ticks.is_multiple_of(CALL_TICKS) {
            let members = self.raft.membership().members.keys();
            for member in members.filter(|member| **member != self.folder.owner.node) {
                self.send(*member, true, None, effects);
            }
        }
        self.ticks += 1;
        self.tick_at = now.after(TICK);
    }

    fn store_disks(&mut self) {
        self.folder.known.clone_from(self.admission.known());
        self.folder.fenced_by.clone_from(self.admission.fenced_by());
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
                records.into_iter().for_each(|record| self.folder.write(record));
                return Some(Input::Durable { through: number });
            }
            Effect::Apply { entries } => {
                let commands = entries.iter().filter(|entry| entry.kind() == EntryKind::Command);
                self.values.extend(
                    commands.flat_map(|entry| Reader::new(entry.data().clone()).take_u64()),
                );
                let index = entries.last()?.index();
                return Some(Input::Applied { index, durable: Index(0), next_deadline: None });
            }
            Effect::Send { to, message, .. } => self.send(to, false, Some(message), sent),
            Effect::MembershipChanged(membership) => self.admission.set_members(&membership),
            Effect::Stop(error) => panic!("a node stops: {error}"),
            _ => {}
        }
        None
    }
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
            Input::Message { from, message } => {
                let packet = Packet::from_bytes(message.0).expect("the network alters no packet");
                self.receive(now, from.node, packet, effects);
            }
            Input::Request { ticket, request, wall_ms } if self.admission.is_serving() => {
                self.run_raft(now, Input::Request { ticket, request, wall_ms }, effects);
            }
            Input::Timeout if self.tick_at <= now => self.tick(now, effects),
            Input::Timeout => self.run_raft(now, Input::Timeout, effects),
            _ => {}
        }
    }

    fn deadline(&self) -> Option<Instant> {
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
