//! The applier's thread: applies entries, serves reads, flushes tables and installs snapshots.

use alloc::{format, vec::Vec};

use kernel::{
    Budget, Entry, FatalError, Input, NodeId, PeerId, StateMachine, tables::TURN_WORK_MAX,
};
use replica::{Applier, ApplierOutput, RequestError, ShortLimits};

use crate::{
    clients::AttemptResult,
    event::{Event, ProcessEvent},
    external::ExternalResult,
    faults::DISK_FAILURE,
    finding::Finding,
    node_process::{ApplierWork, NodeProcess, PendingRequest},
    observer_feed::FaultDuration,
    rng_streams::wait_ns,
    simulated_system::SimulatedSystem,
    simulation::Simulation,
    trace_event::TraceEvent,
    violation::Violation,
};

impl<C: SimulatedSystem> Simulation<C> {
    /// Gives work to the applier, which does it now or later.
    pub(crate) fn queue_work(&mut self, node: NodeId, work: ApplierWork) -> Result<(), Finding> {
        let lag_ns_max = self.settings.applier_lag_ns_max;
        let process = self.running_process(node);
        process.applier_work.push_back(work);
        if lag_ns_max == 0 {
            return self.run_applier(node);
        }
        if !process.is_applier_planned {
            process.is_applier_planned = true;
            let peer = process.me;
            let at_ns = self.now_ns + self.rngs.threads.between(0, lag_ns_max);
            self.events.plan(at_ns, Event::Process { peer, event: ProcessEvent::Applier });
        }
        Ok(())
    }

    /// Does all waiting work of the applier.
    pub(crate) fn run_applier(&mut self, node: NodeId) -> Result<(), Finding> {
        self.running_process(node).is_applier_planned = false;
        while let Some(work) = self.process_mut(node).and_then(NodeProcess::next_work) {
            self.perform_work(node, work)?;
        }
        if self.process(node).is_some() {
            self.start_flush(node);
        }
        self.handle_inputs(node)
    }

    fn perform_work(&mut self, node: NodeId, work: ApplierWork) -> Result<(), Finding> {
        let mut outputs = Vec::new();
        match work {
            ApplierWork::Apply(entries) => {
                for chunk in entries.chunks(self.settings.apply_at_once_max) {
                    let done = apply(&mut self.running_process(node).applier, chunk, &mut outputs);
                    if self.tolerate_disk_failure(node, done)?.is_none() {
                        break;
                    }
                    self.compare_digest(node)?;
                }
            }
            ApplierWork::Read(ticket, index) => {
                let done = self.running_process(node).applier.read(ticket, index, &mut outputs);
                self.tolerate_disk_failure(node, done)?;
            }
            ApplierWork::AllowFlush(through) => {
                self.running_process(node).applier.allow_flush(through);
            }
            ApplierWork::Install(meta, generation) => {
                self.install(node, &meta, generation, &mut outputs)?;
            }
            ApplierWork::Rebuild => {
                let machine = self.system.new_state_machine();
                let applier = &mut self.running_process(node).applier;
                let done = applier.replace_machine(machine).and_then(|()| applier.check());
                if self.tolerate_disk_failure(node, done)?.is_some() {
                    self.counters.rebuilds += 1;
                }
            }
        }
        outputs.into_iter().try_for_each(|output| self.applier_output(node, output))
    }

    fn applier_output(&mut self, node: NodeId, output: ApplierOutput) -> Result<(), Finding> {
        let me = self.running_process(node).me;
        match output {
            ApplierOutput::Response { ticket, response } => {
                self.oracle.applier_ended(me, ticket)?;
                self.request_ended(node, ticket, AttemptResult::Answered(response))
            }
            ApplierOutput::Refused { ticket, refusal } => {
                self.end_external(node, ticket, || {
                    ExternalResult::Failed(RequestError::Refused(refusal))
                });
                self.oracle.applier_ended(me, ticket)?;
                self.counters.rolled_back += 1;
                self.request_ended(node, ticket, AttemptResult::RolledBack)
            }
            ApplierOutput::Forgotten { ticket } | ApplierOutput::KeyReused { ticket } => {
                self.oracle.applier_ended(me, ticket)?;
                self.request_ended(node, ticket, AttemptResult::Unknown)
            }
            ApplierOutput::ReadReady { ticket, view } => {
                self.end_external(node, ticket, || ExternalResult::View(view.clone()));
                let process = self.running_process(node);
                let Some(PendingRequest::Client { query: Some(query), asked_at, .. }) =
                    process.requests.get(&ticket)
                else {
                    return Ok(());
                };
                asked_at.iter().for_each(|asked_at| process.last_read_index.record(*asked_at));
                let query = query.clone();
                let response = C::Machine::query(&view, query);
                match self.tolerate_disk_failure(node, response)? {
                    Some(response) => {
                        self.request_ended(node, ticket, AttemptResult::Answered(response))
                    }
                    None => Ok(()),
                }
            }
            ApplierOutput::Applied { index, durable, next_deadline } => {
                let input = Input::Applied { index, durable, next_deadline };
                self.running_process(node).inputs.push_back(input);
                Ok(())
            }
        }
    }

    fn compare_digest(&mut self, node: NodeId) -> Result<(), Finding> {
        let applier = &self.running_process(node).applier;
        let index = applier.applied().index;
        let digest = applier.digest();
        self.hash.mix_wide(digest);
        self.trace(|_| TraceEvent::Applied { node, through: index });
        self.oracle.applied(node, index, digest)
    }

    fn install(
        &mut self,
        node: NodeId,
        meta: &kernel::SnapshotMeta,
        generation: kernel::Generation,
        outputs: &mut Vec<ApplierOutput>,
    ) -> Result<(), Finding> {
        let storage = self.computer(node).tables.read_view(generation);
        let Some(storage) = self.tolerate_disk_failure(node, storage)? else {
            return Ok(());
        };
        let Some(storage) = storage else {
            return Err(Finding::safety(format!(
                "{node} installs {generation}, which is not there"
            )));
        };
        let (process, tables) = self.computer(node).process_and_tables();
        tables.drop_before(generation);
        process.generation = generation;
        let done = process.applier.install(storage, meta, outputs);
        if self.tolerate_disk_failure(node, done)?.is_none() {
            return Ok(());
        }
        self.compare_digest(node)?;
        self.counters.snapshots += 1;
        // The node is first told the applied index of the tables, and then that the snapshot is installed.
        let index = meta.last.index;
        let outputs_now = core::mem::take(outputs);
        outputs_now.into_iter().try_for_each(|output| self.applier_output(node, output))?;
        self.running_process(node).inputs.push_back(Input::SnapshotInstalled { index });
        Ok(())
    }

    /// Starts a flush of the tables if there is enough to flush.
    pub(crate) fn start_flush(&mut self, node: NodeId) {
        self.flush(node, false);
    }

    /// Starts a flush of the tables if there is anything to flush.
    pub(crate) fn flush_now(&mut self, node: NodeId) {
        self.counters.forced_flushes += 1;
        self.flush(node, true);
    }

    fn flush(&mut self, node: NodeId, is_forced: bool) {
        let process = self.running_process(node);
        if process.flush.is_some() || process.has_failed_tables {
            return;
        }
        let Some(flush) = process.applier.flush(is_forced) else {
            return;
        };
        process.flush = Some((process.generation, flush));
        let peer = process.me;
        let wait = wait_ns(&mut self.rngs.disk, 10_000, self.settings.disk.flush_mean_ns);
        self.events.plan(self.now_ns + wait, Event::Process { peer, event: ProcessEvent::Flush });
        self.plan_crash_in_flush(peer, wait);
    }

    /// If the computer is set to crash during its next write, the crash may be scheduled in this flush. This applies
    /// only to a real storage engine, whose flush takes several steps.
    fn plan_crash_in_flush(&mut self, peer: PeerId, wait_ns: u64) {
        let computer = &mut self.computers[peer.node];
        if computer.crashes_in_next_write
            && computer.tables.is_storage_engine()
            && self.rngs.disk.ratio(1, 2)
        {
            computer.crashes_in_next_write = false;
            let at_ns = self.now_ns + self.rngs.disk.below(wait_ns);
            self.events.plan(at_ns, Event::Process { peer, event: ProcessEvent::PowerFailure });
        }
    }

    pub(crate) fn flush_done(&mut self, node: NodeId) -> Result<(), Finding> {
        if !self.has_room_for_flush(node) {
            if self.merge_flush(node) {
                return Ok(());
            }
            let peer = self.running_process(node).me;
            let event = ProcessEvent::Flush;
            self.events.plan(self.now_ns + ROOM_POLL_NS, Event::Process { peer, event });
            return Ok(());
        }
        let (process, tables) = self.computer(node).process_and_tables();
        if process.has_failed_tables {
            return Ok(());
        }
        let (generation, flush) = process.flush.take().expect("a flush was in flight");
        let done = tables.flush(generation, &flush).and_then(|()| tables.read_view(generation));
        let is_real = tables.is_storage_engine();
        let Some(storage) = self.tolerate_disk_failure(node, done)? else {
            return Ok(());
        };
        let mut outputs = Vec::new();
        let process = self.running_process(node);
        if generation == process.generation {
            let storage = storage.expect("the generation in force exists");
            process.applier.finish_flush(storage, &mut outputs);
        }
        self.counters.flushes += 1;
        self.counters.real_storage_flushes += u64::from(is_real);
        outputs.into_iter().try_for_each(|output| self.applier_output(node, output))?;
        self.start_flush(node);
        self.handle_inputs(node)
    }

    /// Unwraps a result of the tables. `None` if their disk was made to fail: the process then ends soon, and does
    /// nothing more with the tables until then. Any other error is a finding.
    pub(crate) fn tolerate_disk_failure<T>(
        &mut self,
        node: NodeId,
        result: Result<T, FatalError>,
    ) -> Result<Option<T>, Finding> {
        let error = match result {
            Ok(value) => return Ok(Some(value)),
            Err(error) => error,
        };
        let (process, tables) = self.computer(node).process_and_tables();
        let peer = process.me;
        let had_failed = process.has_failed_tables;
        let has_failed = tables.take_injected_failure();
        // A detected bit flip in memory also ends the process; the entry on disk is intact.
        if !has_failed && !process.has_flipped_bit && !had_failed {
            return Err(Violation::ApplierStopped(node, format!("{error}")).into());
        }
        process.has_failed_tables = true;
        if !had_failed {
            self.counters.real_storage_failures += u64::from(has_failed);
            self.trace_fault(
                DISK_FAILURE,
                &[node],
                FaultDuration::Momentary,
                format_args!("{error}"),
            );
            let wait = self.rngs.threads.between(0, self.settings.thread_lag_ns_max);
            self.events.plan(
                self.now_ns + wait,
                Event::Process { peer, event: ProcessEvent::PowerFailure },
            );
        }
        Ok(None)
    }

    /// Makes one write or flush fail: of the log, or of the tables if their disk can fail.
    pub(crate) fn fail_disk(&mut self, node: NodeId) {
        self.trace_fault(DISK_FAILURE, &[node], FaultDuration::UntilReported, format_args!(""));
        let rng = &mut self.rngs.disk;
        let computer = &mut self.computers[node];
        let fails_tables = computer.tables.is_storage_engine()
            && rng.ratio(1, 2)
            && computer.tables.inject_failure(rng);
        computer.fails_next |= !fails_tables;
    }
}

/// The interval at which a flush is retried while the disk is full, in nanoseconds.
const ROOM_POLL_NS: u64 = 100_000_000;

/// The limit on work that a host does on its consensus thread. The simulated limit is small, so that many entries
/// exceed it.
const SHORT_WORK_MAX: u64 = 256;

/// Applies entries as a host does: short ones at once, and the rest with the usual limit.
fn apply<S: StateMachine>(
    applier: &mut Applier<S>,
    entries: &[Entry],
    outputs: &mut Vec<ApplierOutput>,
) -> Result<(), FatalError> {
    let limits = ShortLimits { work_max: SHORT_WORK_MAX, budget: &Budget::new(TURN_WORK_MAX) };
    let progress = applier.apply_short(entries, limits, outputs)?;
    if progress.is_complete {
        return Ok(());
    }
    // The node gets a single `Applied` notification for all entries.
    outputs.pop_if(|output| matches!(output, ApplierOutput::Applied { .. }));
    applier.apply(&entries[progress.applied..], outputs)
}
