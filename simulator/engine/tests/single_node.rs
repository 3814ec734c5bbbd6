//! Tests the simulator with the simplest possible node, a single-node cluster. The correct node causes no findings, and
//! each injected bug is found.

use std::{cell::RefCell, collections::BTreeSet, rc::Rc};

use archipel_engine::{
    Boot, ClientRequest, Finding, Observer, OperatorChange, RegisterCall, Registers, Report,
    Settings, SimulatedSystem, TraceEvent, run,
};
use kernel::{
    AppliedResponses, Bytes, ClusterTime, DecodeError, DiskSpace, Effect, Effects, Entry,
    EntryHead, EntryId, EntryKind, FatalError, HardState, Index, Input, Instant, Node, NodeId,
    Origin, PeerId, PersistNumber, ReadView, Reader, Record, Role, Session, StateMachine, TableId,
    Tables, Term, Ticket, Wire, Writer,
};

const TABLE: TableId = TableId(16);

/// The bug of the node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum NodeBug {
    None,
    /// It applies entries before they are durable.
    AppliesBeforePersist,
    /// It executes retries again.
    IgnoresSessions,
    /// It ends every request twice.
    RespondsTwice,
    /// It executes every request twice.
    CommitsTwice,
    /// It refuses requests and then executes them.
    RefusesCommitted,
    /// It does nothing at all.
    DoesNothing,
}

/// The message of a node without peers.
#[derive(Clone, Debug)]
struct NoMessage;

impl Wire for NoMessage {
    fn encode(&self, _writer: &mut Writer) {}

    fn decode(_reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Self)
    }
}

#[derive(Clone, Debug)]
enum Request {
    Write(Bytes),
    Read,
    None,
}

/// The leader of a cluster of one.
#[derive(Debug)]
struct SingleNode {
    bug: NodeBug,
    me: PeerId,
    term: Term,
    last: EntryId,
    cluster_time: ClusterTime,
    applied: Index,
    persists: u64,
    /// Entries that are being written.
    writing: Vec<(PersistNumber, Entry)>,
    /// Recovered entries that are not applied again yet.
    recovered: Vec<Entry>,
    started: bool,
    leads: bool,
}

impl SingleNode {
    fn persist(&mut self, records: Vec<Record>, effects: &mut Effects<NoMessage>) -> PersistNumber {
        self.persists += 1;
        let number = PersistNumber(self.persists);
        effects.push(Effect::Persist { number, records });
        number
    }

    fn start(&mut self, effects: &mut Effects<NoMessage>) {
        self.started = true;
        let hard = HardState { term: self.term, vote: Some(self.me.node), commit: self.last.index };
        self.persist(vec![Record::HardState(hard)], effects);
        effects.push(Effect::MembershipChanged(kernel::Membership::of_voters(
            [(self.me.node, kernel::Member::default())].into(),
        )));
        let entries = std::mem::take(&mut self.recovered);
        if !entries.is_empty() {
            self.applied = entries[entries.len() - 1].index();
            effects.push(Effect::Apply { entries });
        }
    }

    /// Reports that the node leads, once its term is durable. Otherwise it could lead the same term again after a
    /// crash.
    fn lead(&mut self, effects: &mut Effects<NoMessage>) {
        if !core::mem::replace(&mut self.leads, true) {
            let leader = Some(self.me.node);
            effects.push(Effect::Role { role: Role::Leader, term: self.term, leader });
        }
    }

    fn write(
        &mut self,
        now: Instant,
        ticket: Ticket,
        data: &[u8],
        effects: &mut Effects<NoMessage>,
    ) {
        let id = EntryId { term: self.term, index: self.last.index.next() };
        let cluster_time = ClusterTime(self.cluster_time.0.max(now.0));
        let origin = Some(Origin { peer: self.me, ticket });
        let head = EntryHead {
            id,
            kind: EntryKind::Command,
            cluster_time,
            wall_ms: 0,
            origin,
            session: None,
        };
        let entry = Entry::new(head, data);
        self.last = id;
        self.cluster_time = cluster_time;
        let number = self.persist(vec![Record::Entries(vec![entry.clone()])], effects);
        if self.bug == NodeBug::AppliesBeforePersist {
            self.applied = id.index;
            effects.push(Effect::Apply { entries: vec![entry] });
        } else {
            self.writing.push((number, entry));
        }
    }

    fn request(
        &mut self,
        now: Instant,
        ticket: Ticket,
        request: Request,
        effects: &mut Effects<NoMessage>,
    ) {
        match request {
            Request::Write(_) if !self.leads => {
                effects.push(Effect::Refused { ticket, refusal: kernel::Refusal::NoLeader });
            }
            Request::Write(data) => {
                self.write(now, ticket, &data, effects);
                if self.bug == NodeBug::CommitsTwice {
                    self.write(now, ticket, &data, effects);
                }
                if self.bug == NodeBug::RefusesCommitted {
                    let refusal = kernel::Refusal::Busy;
                    effects.push(Effect::Refused { ticket, refusal });
                }
            }
            Request::Read => {
                effects.push(Effect::ReadReady { ticket, index: self.applied });
                if self.bug == NodeBug::RespondsTwice {
                    effects.push(Effect::Unknown { ticket });
                }
            }
            Request::None => {
                effects.push(Effect::Refused { ticket, refusal: kernel::Refusal::NoLeader });
            }
        }
    }
}

impl Node for SingleNode {
    type Message = NoMessage;
    type Request = Request;
    type Status = ();

    fn handle(
        &mut self,
        now: Instant,
        input: Input<NoMessage, Request>,
        effects: &mut Effects<NoMessage>,
    ) {
        if self.bug == NodeBug::DoesNothing {
            return;
        }
        if !self.started {
            self.start(effects);
        }
        match input {
            Input::Request { ticket, request, .. } => self.request(now, ticket, request, effects),
            Input::Durable { through } => {
                self.lead(effects);
                let done = self.writing.iter().take_while(|(number, _)| *number <= through).count();
                let entries: Vec<Entry> =
                    self.writing.drain(..done).map(|(_, entry)| entry).collect();
                if let Some(last) = entries.last() {
                    self.applied = last.index();
                    effects.push(Effect::Apply { entries });
                }
                let through = self.applied;
                effects.push(Effect::AllowFlush { through });
            }
            Input::DiskStatus(kernel::LogDiskStatus::Failed) => {
                effects.push(Effect::Stop(FatalError::Storage("a write failed".into())));
            }
            _ => {}
        }
    }

    fn deadline(&self) -> Option<Instant> {
        None
    }

    fn status(&self) {}

    fn check(&self) {
        assert!(self.applied <= self.last.index);
    }

    fn limited_command<'a>(&self, _: &'a Self::Request) -> Option<(DiskSpace, &'a Bytes)> {
        None
    }
}

/// The state machine: a register for each key. A command has a key and a value.
#[derive(Default)]
struct Store;

impl StateMachine for Store {
    fn apply(
        &mut self,
        entry: &Entry,
        tables: &mut Tables,
        responses: &mut AppliedResponses,
    ) -> Result<(), FatalError> {
        let mut reader = Reader::new(entry.data().clone());
        let malformed = |_| FatalError::StateMachine("no command".into());
        let key = reader.take_bytes().map_err(malformed)?;
        tables.put(TABLE, &key, &reader.take_rest())?;
        if let Some(origin) = entry.origin() {
            responses.respond(origin, Bytes::new());
        }
        Ok(())
    }

    fn query(view: &ReadView, query: Bytes) -> Result<Bytes, FatalError> {
        Ok(view.get(TABLE, &query)?.unwrap_or_default())
    }
}

struct SingleNodeSystem(NodeBug);

impl SimulatedSystem for SingleNodeSystem {
    type Node = SingleNode;
    type Machine = Store;
    type Workload = Registers;

    fn new_state_machine(&self) -> Store {
        Store
    }

    fn new_workload(&self, settings: &Settings) -> Registers {
        Registers::new(settings)
    }

    fn boot(&self, boot: Boot) -> SingleNode {
        let last = boot.entries.last().map_or(boot.base, Entry::id);
        let cluster_time = boot.entries.last().map_or(boot.base_cluster_time, Entry::cluster_time);
        let recovered =
            boot.entries.into_iter().filter(|entry| entry.index() > boot.applied).collect();
        SingleNode {
            bug: self.0,
            me: boot.me,
            term: boot.hard.term.next(),
            last,
            cluster_time,
            applied: boot.applied,
            persists: 0,
            writing: Vec::new(),
            recovered,
            started: false,
            leads: false,
        }
    }

    fn request_for(&self, call: &RegisterCall, _: Option<Session>) -> ClientRequest<Request> {
        let key = call.key_name();
        let mut writer = Writer::default();
        writer.put_bytes(&key);
        match &call.call {
            history_checker::OpInput::Write(value) => writer.put_raw(value),
            history_checker::OpInput::Read => {
                let query = Some(Bytes::from(key));
                return ClientRequest { request: Request::Read, query };
            }
            _ => return ClientRequest { request: Request::None, query: None },
        }
        ClientRequest { request: Request::Write(writer.into_bytes()), query: None }
    }

    fn decode_response(
        &self,
        call: &RegisterCall,
        response: Bytes,
    ) -> Result<history_checker::OpOutput, String> {
        Ok(match call.call {
            history_checker::OpInput::Read => {
                history_checker::OpOutput::Found((!response.is_empty()).then(|| response.to_vec()))
            }
            _ => history_checker::OpOutput::Written,
        })
    }

    fn change_request(&self, _: &OperatorChange) -> Request {
        Request::None
    }

    fn transfer_request(&self, _: Option<NodeId>) -> Request {
        Request::None
    }
}

fn settings(bug: NodeBug, seed: u64) -> Settings {
    let mut settings = Settings::draw(seed);
    settings.nodes = 1;
    settings.spares = 0;
    settings.fault_weights.change = 0;
    settings.disk.garbled_one_in = None;
    settings.chaos_ns = 4_000_000_000;
    // This node does not support sessions.
    settings.clients.sessions_percent = if bug == NodeBug::IgnoresSessions { 100 } else { 0 };
    settings
}

fn run_seed(bug: NodeBug, seed: u64) -> Result<Report, Finding> {
    run(SingleNodeSystem(bug), settings(bug, seed), None)
}

/// Asserts that one of the first seeds finds the bug.
fn assert_found(bug: NodeBug) {
    let is_found = (0..400).any(|seed| match run_seed(bug, seed) {
        Ok(_) => false,
        Err(Finding::Safety(_)) => true,
        Err(other) => panic!("seed {seed}: {other}"),
    });
    assert!(is_found, "{bug:?} was not found by any seed");
}

#[test]
fn a_correct_node_has_no_finding() {
    let mut crashes = 0;
    for seed in 0..100 {
        let report = run_seed(NodeBug::None, seed);
        let report = report.unwrap_or_else(|finding| panic!("seed {seed}: {finding}"));
        crashes += report.counters.crashes;
        assert!(report.counters.writes > 0 && report.counters.reads > 0, "seed {seed}");
    }
    assert!(crashes > 50, "{crashes} crashes");
}

#[test]
fn applying_before_the_disk_has_finished_is_found() {
    assert_found(NodeBug::AppliesBeforePersist);
}

#[test]
#[ignore = "long: `cargo xtask ci --only models` or `--only simulations` runs it"]
fn executing_a_retry_again_is_found() {
    assert_found(NodeBug::IgnoresSessions);
}

#[test]
fn a_second_response_is_found() {
    assert_found(NodeBug::RespondsTwice);
}

#[test]
fn a_second_commit_is_found() {
    assert_found(NodeBug::CommitsTwice);
}

#[test]
fn refusing_a_committed_request_is_found() {
    assert_found(NodeBug::RefusesCommitted);
}

#[test]
fn a_node_that_does_nothing_is_a_liveness_finding() {
    assert!(matches!(run_seed(NodeBug::DoesNothing, 1), Err(Finding::Liveness(_))));
}

#[test]
fn equal_seeds_give_equal_runs_and_different_seeds_different_ones() {
    let hash = |seed| run_seed(NodeBug::None, seed).map(|report| report.hash);
    for seed in 0..20 {
        assert_eq!(hash(seed), hash(seed));
        assert_ne!(hash(seed), hash(seed + 1));
    }
}

/// Checks that the trace events fit together.
#[derive(Default)]
struct TraceChecker {
    last_ns: u64,
    active_faults: BTreeSet<u64>,
    faults: u64,
    clients_in_flight: BTreeSet<usize>,
    ended_operations: u64,
    is_healed: bool,
    found: Option<Finding>,
}

impl Observer for TraceChecker {
    fn observe(&mut self, at_ns: u64, event: &TraceEvent) {
        assert!(at_ns >= self.last_ns, "time does not go back");
        assert_eq!(self.found, None, "a finding is the last event");
        self.last_ns = at_ns;
        match event {
            TraceEvent::FaultBegins { fault, .. } => {
                assert!(self.active_faults.insert(*fault), "a fault begins once");
                self.faults += 1;
            }
            TraceEvent::FaultEnds { fault } => {
                assert!(self.active_faults.remove(fault), "a fault that ends has begun");
            }
            TraceEvent::Invoked { client, .. } => {
                assert!(
                    self.clients_in_flight.insert(*client),
                    "a client has one operation at a time"
                );
            }
            TraceEvent::OperationEnded { client, .. } => {
                assert!(
                    self.clients_in_flight.remove(client),
                    "an operation that ends was invoked"
                );
                self.ended_operations += 1;
            }
            TraceEvent::Healed => {
                assert!(self.active_faults.is_empty(), "all faults have ended");
                self.is_healed = true;
            }
            TraceEvent::FindingReported { finding, .. } => self.found = Some(finding.clone()),
            _ => {}
        }
    }
}

fn run_observed(bug: NodeBug, seed: u64) -> (Result<Report, Finding>, TraceChecker) {
    let checker = Rc::new(RefCell::new(TraceChecker::default()));
    let result =
        run(SingleNodeSystem(bug), settings(bug, seed), Some(Box::new(Rc::clone(&checker))));
    (result, checker.take())
}

#[test]
fn an_observer_sees_everything_and_changes_nothing() {
    let mut faults = 0;
    for seed in 0..8 {
        let (report, checker) = run_observed(NodeBug::None, seed);
        assert_eq!(report, run_seed(NodeBug::None, seed), "seed {seed}");
        let counters = report.unwrap().counters;
        let operations = counters.reads + counters.writes + counters.mismatches;
        assert!(checker.is_healed && checker.ended_operations >= operations, "seed {seed}");
        faults += checker.faults;
    }
    assert!(faults > 8, "{faults} faults");
}

#[test]
fn an_observer_sees_the_finding() {
    let (result, checker) = run_observed(NodeBug::DoesNothing, 1);
    assert_eq!(checker.found, result.err());
}
