//! The log's thread: writes batches, makes and removes files, and reads entries back.

use alloc::vec::Vec;

use kernel::{FetchId, FetchOutcome, Index, Input, LogDiskStatus, NodeId, PeerId};
use log::{DiskOperation, Located, Unreadable};

use crate::{
    computer::Computer,
    event::{Event, ProcessEvent},
    faults::DISK_FAILURE,
    finding::Finding,
    rng_streams::wait_ns,
    simulated_system::SimulatedSystem,
    simulation::Simulation,
    violation::Violation,
};

const MILLISECOND: u64 = 1_000_000;

impl<C: SimulatedSystem> Simulation<C> {
    /// Starts the next batch and the next file operation, if there are any and none is in flight.
    pub(crate) fn start_batch(&mut self, node: NodeId) {
        let process = self.running_process(node);
        let peer = process.me;
        if process.is_poisoned {
            return;
        }
        if process.batch.is_none()
            && let Some(operations) = process.log_writer.next_batch()
        {
            process.batch = Some(operations);
            let wait = self.disk_wait_ns(node);
            self.events
                .plan(self.now_ns + wait, Event::Process { peer, event: ProcessEvent::Batch });
            if core::mem::take(&mut self.computer(node).crashes_in_next_write) {
                let at_ns = self.now_ns + self.rngs.faults.below(wait);
                self.events.plan(at_ns, Event::Process { peer, event: ProcessEvent::PowerFailure });
            }
        }
        let process = self.running_process(node);
        if process.background.is_none()
            && !process.awaits_room
            && let Some(operation) = process.log_writer.next_background_operation()
        {
            process.background = Some(operation);
            let wait = self.disk_wait_ns(node);
            self.events
                .plan(self.now_ns + wait, Event::Process { peer, event: ProcessEvent::Background });
        }
    }

    pub(crate) fn disk_wait_ns(&mut self, node: NodeId) -> u64 {
        let disk = &self.settings.disk;
        let mean_ns = if self.is_healed { MILLISECOND } else { disk.batch_mean_ns };
        let wait = wait_ns(&mut self.rngs.disk, disk.batch_minimum_ns, mean_ns);
        let stalled_until_ns = self.computer(node).stalled_until_ns;
        stalled_until_ns.saturating_sub(self.now_ns) + wait
    }

    pub(crate) fn batch_done(&mut self, node: NodeId) -> Result<(), Finding> {
        self.counters.batches += 1;
        let computer = self.computer(node);
        if core::mem::take(&mut computer.fails_next) {
            return self.batch_failed(node);
        }
        let operations =
            computer.process_and_tables().0.batch.take().expect("a batch was in flight");
        for operation in &operations {
            computer.log_disk.perform(operation);
        }
        let process = self.running_process(node);
        let me = process.me;
        let through = process.log_writer.batch_done();
        for (to, envelope) in process.gate.open(through) {
            self.send(me, to, envelope);
        }
        self.oracle.durable(node, through)?;
        self.start_batch(node);
        self.push_input(node, Input::Durable { through })
    }

    /// Makes a write or a flush fail. Some of the data may be on the disk. The node learns of it and must stop.
    fn batch_failed(&mut self, node: NodeId) -> Result<(), Finding> {
        self.counters.disk_failures += 1;
        self.trace_fault_end(DISK_FAILURE, node);
        self.running_process(node).is_poisoned = true;
        self.push_input(node, Input::DiskStatus(LogDiskStatus::Failed))?;
        if self.process(node).is_some() {
            return Err(Violation::FailedWriteIgnored(node).into());
        }
        Ok(())
    }

    pub(crate) fn background_done(&mut self, node: NodeId) -> Result<(), Finding> {
        let process = self.running_process(node);
        process.awaits_room = false;
        let Some(operation) = process.background.take() else {
            self.start_batch(node);
            return Ok(());
        };
        let has_room = self.has_room_for_segment(node);
        let computer = self.computer(node);
        let is_create = matches!(operation, DiskOperation::Create { .. });
        if is_create && (computer.is_full || !has_room) {
            return self.report_full_disk(node, &operation);
        }
        computer.log_disk.perform(&operation);
        let process = self.running_process(node);
        process.log_writer.background_done(&operation);
        let was_full = is_create && core::mem::take(&mut process.has_reported_full);
        self.start_batch(node);
        if was_full {
            return self.push_input(node, Input::DiskStatus(LogDiskStatus::Available));
        }
        Ok(())
    }

    fn report_full_disk(&mut self, node: NodeId, operation: &DiskOperation) -> Result<(), Finding> {
        let process = self.running_process(node);
        process.log_writer.background_failed(operation);
        process.awaits_room = true;
        let had_reported = core::mem::replace(&mut process.has_reported_full, true);
        let peer = process.me;
        let again_ns = self.now_ns + 100 * MILLISECOND;
        self.events.plan(again_ns, Event::Process { peer, event: ProcessEvent::Background });
        if had_reported {
            return Ok(());
        }
        self.push_input(node, Input::DiskStatus(LogDiskStatus::Full))
    }

    /// Begins to read entries back from the log.
    pub(crate) fn fetch(&mut self, me: PeerId, id: FetchId, range: (Index, Index, u64)) {
        self.counters.fetches += 1;
        self.running_process(me.node).fetches.insert(id, range);
        let wait = self.disk_wait_ns(me.node) / 2;
        self.events
            .plan(self.now_ns + wait, Event::Process { peer: me, event: ProcessEvent::Fetch(id) });
    }

    pub(crate) fn fetch_done(&mut self, node: NodeId, id: FetchId) -> Result<(), Finding> {
        let one_in = self.settings.disk.failed_read_one_in;
        let fails = !self.is_healed && self.rngs.disk.ratio(1, one_in);
        let computer = self.computer(node);
        let outcome = if fails { Ok(FetchOutcome::Failed) } else { computer.fetch(id) };
        let outcome = match outcome {
            Ok(outcome) => outcome,
            // The node stops. At its next start, recovery finds out what its log has lost.
            Err(_) if computer.is_corrupted => {
                self.crash(node);
                self.plan_start(node);
                return Ok(());
            }
            Err(unreadable) => {
                return Err(Finding::safety(alloc::format!(
                    "{node} cannot read its log back: {unreadable}"
                )));
            }
        };
        self.running_process(node).fetches.remove(&id);
        self.push_input(node, Input::Fetched { id, outcome })
    }
}

impl<C: SimulatedSystem> Computer<C> {
    /// Locates, reads and decodes the entries of a fetch.
    fn fetch(&self, id: FetchId) -> Result<FetchOutcome, Unreadable> {
        let process = self.process().expect("a fetch ends with its process");
        let (first, last, bytes_max) = process.fetches[&id];
        let fetch = match process.log_writer.fetch(first, last, bytes_max) {
            Located::Reads(fetch) => fetch,
            Located::Compacted => return Ok(FetchOutcome::Compacted),
            Located::NotDurable => return Ok(FetchOutcome::Failed),
        };
        let parts: Option<Vec<_>> = fetch
            .reads()
            .map(|read| self.log_disk.read(read.segment, read.offset, read.bytes_len))
            .collect();
        match parts {
            Some(parts) => fetch.decode(&parts).map(FetchOutcome::Entries),
            None => Ok(FetchOutcome::Failed),
        }
    }
}
