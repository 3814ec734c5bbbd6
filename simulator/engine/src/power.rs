//! Starts and crashes of processes.

use alloc::{
    boxed::Box,
    collections::{BTreeMap, VecDeque},
    format,
    string::String,
    vec::Vec,
};

use kernel::{Membership, NodeId, PeerId, Role, Term};
use log::{Limits, LogIntegrity, Recovered, Recovery, RecoveryError};
use replica::{
    Applier, DurabilityGate, LastReadIndex, LogWriter, SnapshotReceiver, check_tables_match_log,
};

use crate::{
    capacity::new_gauge,
    checked_tables::tables_meta,
    clients::AttemptResult,
    clock::Clock,
    computer::{Computer, Power},
    event::{Event, FaultEnd, ProcessEvent},
    faults::{CRASH_IN_WRITE, DISK_FAILURE, PAUSE},
    finding::Finding,
    node_process::{NodeProcess, PendingRequest},
    observer_feed::FaultDuration,
    simulated_system::{Boot, SimulatedSystem},
    simulation::Simulation,
    tables_disk::InterruptedWork,
    trace_event::TraceEvent,
    violation::Violation,
};

const MILLISECOND: u64 = 1_000_000;

impl<C: SimulatedSystem> Simulation<C> {
    /// Crashes a process. Of the data that was not flushed, the disk keeps a random part.
    pub(crate) fn crash(&mut self, node: NodeId) {
        if self.computer(node).is_off() {
            return;
        }
        self.trace(|_| TraceEvent::Crashed { node });
        self.trace_fault_end(CRASH_IN_WRITE, node);
        self.trace_fault_end(PAUSE, node);
        let mut operations = self.computer(node).operations_in_flight();
        // Batches and file operations run concurrently, so the crash may find them in either order.
        if self.rngs.disk.ratio(1, 2) {
            operations.reverse();
        }
        let may_garble = self.victim == Some(node) && self.has_spare();
        let garbled_one_in = if may_garble { self.settings.disk.garbled_one_in } else { None };
        let rng = &mut self.rngs.disk;
        let computer = &mut self.computers[node];
        for list in &operations {
            computer.log_disk.perform_interrupted(list, rng);
        }
        computer.log_disk.crash(garbled_one_in, rng);
        computer.triggered_fault = None;
        computer.backlog = None;
        let mut power = core::mem::replace(&mut computer.power, Power::Off);
        if let Power::On(process) = &mut power
            && computer.tables.is_storage_engine()
            && rng.ratio(1, 2)
        {
            process.begin_flush();
        }
        let interrupted = interrupted(&power);
        let is_in_flush = computer.tables.is_storage_engine() && interrupted.is_writing();
        self.counters.crashes_in_flush += u64::from(is_in_flush);
        computer.tables.crash(&interrupted, rng);
        let Power::On(process) = power else {
            return;
        };
        self.counters.crashes += 1;
        for (_, pending) in process.requests {
            if let PendingRequest::Client { client, .. } = pending {
                self.client_lost(client);
            }
        }
    }

    /// Plans the start of a computer that is off.
    pub(crate) fn plan_start(&mut self, node: NodeId) {
        let soon = self.rngs.faults.ratio(1, 2);
        let most_ns = if soon { 50 * MILLISECOND } else { self.settings.fault_lasts_ns_max };
        let wait = self.rngs.faults.between(0, most_ns);
        self.events.plan(self.now_ns + wait, Event::FaultEnd(FaultEnd::StartComputer(node)));
    }

    /// Recovers the log and begins a new incarnation.
    pub(crate) fn start(&mut self, node: NodeId) -> Result<(), Finding> {
        let is_excluded =
            self.trial_majority.as_ref().is_some_and(|majority| !majority.contains(&node));
        if !self.computer(node).is_off() || self.computer(node).is_lost || is_excluded {
            return Ok(());
        }
        let Some(recovered) = self.recover(node)? else {
            return Ok(());
        };
        match recovered.integrity {
            LogIntegrity::Intact => {}
            LogIntegrity::Torn { .. } => self.counters.torn_tails += 1,
            LogIntegrity::Uncertain { .. } => self.counters.uncertain_tails += 1,
        }
        let peer = PeerId { node, incarnation: recovered.incarnation };
        self.trace(|_| TraceEvent::Recovered {
            node: peer,
            integrity: recovered.integrity,
            text: describe(&recovered),
        });
        self.oracle.recovered(node, &recovered)?;
        let computer = self.computer(node);
        computer.was_started = true;
        computer.power = Power::Starting(Box::new(recovered));
        let wait = self.disk_wait_ns(node);
        self.events.plan(self.now_ns + wait, Event::Process { peer, event: ProcessEvent::Started });
        Ok(())
    }

    /// Reads the log. `None` if it is damaged beyond repair, which is possible only for the victim.
    fn recover(&mut self, node: NodeId) -> Result<Option<Recovered>, Finding> {
        let is_victim = self.victim == Some(node);
        let garbles = is_victim && self.settings.disk.garbled_one_in.is_some();
        let computer = &mut self.computers[node];
        match read_log(computer, self.settings.disk.log) {
            Ok(recovered) => {
                computer.is_corrupted = false;
                Ok(Some(recovered))
            }
            Err(error) => {
                // Garbled sectors can also cause provable data loss, which counts as damage: a process rewrites the
                // last batch at startup, so a crash may garble data that was acknowledged long ago.
                let is_damage = matches!(error, RecoveryError::Damaged(_));
                if !(computer.is_corrupted || garbles && is_damage) {
                    let text = format!("{node} cannot recover its log: {error}");
                    return Err(Finding::safety(text));
                }
                computer.is_lost = true;
                self.counters.lost_disks += 1;
                self.trace(|_| TraceEvent::ReplicaLost { node, text: format!("{error}") });
                Ok(None)
            }
        }
    }

    /// Starts the process, now that its new incarnation is durable.
    pub(crate) fn started(&mut self, peer: PeerId) -> Result<(), Finding> {
        let node = peer.node;
        let computer = self.computer(node);
        let recovered = match core::mem::replace(&mut computer.power, Power::Off) {
            Power::Starting(recovered) if recovered.incarnation == peer.incarnation => recovered,
            other => {
                computer.power = other;
                return Ok(());
            }
        };
        for operation in &recovered.start_operations {
            computer.log_disk.perform(operation);
        }
        let drift = self.settings.drift_ppm_max;
        let fast = Clock::EXACT - drift + self.rngs.processes.between(0, 2 * drift);
        let wall_ahead_ms = self.draw_skew_ms();
        let now_ns = self.now_ns;
        self.computer(node).clock = Clock::new(now_ns, fast, wall_ahead_ms);
        self.set_absurd_clock(node);
        let Some(process) = self.new_process(peer, *recovered)? else {
            return Ok(());
        };
        self.computer(node).power = Power::On(Box::new(process));
        self.trace(|_| TraceEvent::Started { node: peer });
        self.measure_space(node)?;
        self.push_input(node, kernel::Input::Timeout)
    }

    /// Opens the tables that the log names. `None` if their disk fails, which ends the process again.
    fn new_applier(
        &mut self,
        me: PeerId,
        recovered: &Recovered,
    ) -> Result<Option<Applier<C::Machine>>, Finding> {
        let machine = self.system.new_state_machine();
        let flush_bytes = self.settings.flush_bytes;
        let small_bounds = self.settings.small_bounds_one_in;
        let hot_bytes_max = self.settings.hot_bytes_max(me);
        let rng = &mut self.rngs.disk;
        let computer = &mut self.computers[me.node];
        let tables = &mut computer.tables;
        let opened = tables.open(recovered.generation).and_then(|mut tables| {
            tables.set_hot_bytes_max(hot_bytes_max);
            let fit = check_tables_match_log(recovered, tables.meta());
            Ok((fit, Applier::new(me, machine, tables)?))
        });
        match opened {
            Ok((Ok(()), mut applier)) => {
                applier.set_flush_bytes(flush_bytes);
                applier.set_small_work_limits(small_bounds);
                Ok(Some(applier))
            }
            Ok((Err(misfit), _)) => {
                let is_in_doubt = matches!(recovered.integrity, LogIntegrity::Uncertain { .. });
                if !(is_in_doubt && misfit.has_log_lost_data()) {
                    return Err(Violation::CannotStart(me, format!("{misfit}")).into());
                }
                computer.is_lost = true;
                self.counters.lost_disks += 1;
                let node = me.node;
                let text = format!("{misfit}");
                self.trace(|_| TraceEvent::ReplicaLost { node, text });
                Ok(None)
            }
            Err(_) if tables.take_injected_failure() => {
                tables.crash(&InterruptedWork::default(), rng);
                self.counters.real_storage_failures += 1;
                self.trace_fault(
                    DISK_FAILURE,
                    &[me.node],
                    FaultDuration::Momentary,
                    format_args!("the tables"),
                );
                self.plan_start(me.node);
                Ok(None)
            }
            Err(error) => {
                Err(Finding::safety(format!("the applier of {me} does not start: {error}")))
            }
        }
    }

    fn new_process(
        &mut self,
        me: PeerId,
        recovered: Recovered,
    ) -> Result<Option<NodeProcess<C>>, Finding> {
        let now = self.local_now(me.node);
        let Some(applier) = self.new_applier(me, &recovered)? else {
            return Ok(None);
        };
        let applied = applier.applied().index;
        let boot = Boot {
            me,
            seed: self.rngs.processes.next(),
            now,
            hard: recovered.hard_state,
            base: recovered.base,
            base_cluster_time: recovered.base_cluster_time,
            membership: recovered.membership,
            entries: recovered.entries,
            applied,
            lineage: applier.lineage().clone(),
            integrity: recovered.integrity,
        };
        Ok(Some(NodeProcess {
            me,
            node: self.system.boot(boot),
            inputs: VecDeque::new(),
            is_handling_inputs: false,
            timers_ns: Vec::new(),
            log_writer: LogWriter::new(recovered.log),
            gate: DurabilityGate::new(),
            batch: None,
            is_poisoned: false,
            background: None,
            awaits_room: false,
            has_reported_full: false,
            gauge: new_gauge(&self.settings.disk),
            fetches: BTreeMap::new(),
            applier,
            generation: recovered.generation,
            applier_work: VecDeque::new(),
            is_applier_planned: false,
            has_flipped_bit: false,
            has_failed_tables: false,
            flush: None,
            senders: BTreeMap::new(),
            streams_begun: 0,
            receiver: SnapshotReceiver::new(recovered.generation),
            receiving_generation: recovered.generation,
            receiving: None,
            receiver_inbox: VecDeque::new(),
            requests: BTreeMap::new(),
            external_results: Vec::new(),
            tickets_issued: 0,
            last_read_index: LastReadIndex::default(),
            membership: Membership::default(),
            role: Role::Follower,
            term: Term(0),
            leader: None,
        }))
    }

    /// Sends a request to a node. `pending` determines who receives the result.
    pub(crate) fn send_request(
        &mut self,
        node: NodeId,
        request: crate::computer::RequestOf<C>,
        pending: PendingRequest,
    ) -> Result<(), Finding> {
        let wall_ms =
            kernel::wall_clock::of_request(self.computers[node].clock.wall_ms(self.now_ns));
        let Some(process) = self.process_mut(node) else {
            // The node is down, so the request had no effect.
            return match pending {
                PendingRequest::Client { client, .. } => {
                    self.attempt_ended(client, AttemptResult::Refused)
                }
                PendingRequest::Unrecorded
                | PendingRequest::External(_)
                | PendingRequest::Change
                | PendingRequest::Repair
                | PendingRequest::Trial => Ok(()),
            };
        };
        process.tickets_issued += 1;
        let ticket = kernel::Ticket(process.tickets_issued);
        process.requests.insert(ticket, pending);
        if self.lacks_space_for(node, &request) {
            return self.refuse_for_space(node, ticket);
        }
        let input = kernel::Input::Request { ticket, request, wall_ms };
        if self.computer(node).backlog.is_some() {
            // The process is paused, so the request waits.
            self.running_process(node).inputs.push_back(input);
            return Ok(());
        }
        self.push_input(node, input)
    }
}

/// Recovers the log of a computer.
fn read_log<C: SimulatedSystem>(
    computer: &Computer<C>,
    limits: Limits,
) -> Result<Recovered, RecoveryError> {
    let segments = computer.log_disk.segments();
    let mut recovery = Recovery::new(computer.identity, limits, &segments)?;
    while let Some(segment) = recovery.next_segment() {
        let bytes = computer.log_disk.read_all(segment);
        let bytes = bytes.ok_or(RecoveryError::MissingSegment { segment })?;
        recovery.feed(segment, bytes)?;
    }
    recovery.finish()
}

/// Describes a recovered log as human-readable text.
fn describe(recovered: &Recovered) -> String {
    let last = recovered.entries.last().map_or(recovered.base, kernel::Entry::id);
    let trust = match recovered.integrity {
        LogIntegrity::Intact => "",
        LogIntegrity::Torn { .. } => ", torn end removed",
        LogIntegrity::Uncertain { .. } => ", end uncertain",
    };
    let base = recovered.base.index;
    let term = recovered.hard_state.term;
    format!("term {term}, log {base} to {last}{trust}")
}

/// The work of the tables that a crash interrupts.
fn interrupted<C: SimulatedSystem>(power: &Power<C>) -> InterruptedWork<'_> {
    match power {
        Power::Off => InterruptedWork::default(),
        Power::Starting(recovered) => {
            InterruptedWork { open: Some(recovered.generation), ..InterruptedWork::default() }
        }
        Power::On(process) => InterruptedWork {
            open: None,
            flush: process.flush.as_ref().map(|(generation, flush)| (*generation, flush)),
            finish: process
                .receiving
                .as_ref()
                .map(|receiving| (receiving.generation, tables_meta(&receiving.meta))),
        },
    }
}
