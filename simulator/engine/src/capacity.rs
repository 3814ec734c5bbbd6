//! Disks of limited capacity, which is used up by a node's log segments and table data.
//!
//! A segment that does not fit is not created, and a flush that does not fit is merged with later writes. The node gets
//! the same levels of space and limits as on a host, from the same [`SpaceGauge`].

use kernel::{
    DiskLimits, DiskSpace, Input, LogDiskStatus, Node, NodeId, Refusal, StateMachine, Ticket,
    tables::{Flush, pair_bytes},
};
use replica::{DiskUse, RequestError, SpaceGauge};

use crate::{
    clients::AttemptResult, computer::RequestOf, external::ExternalResult, finding::Finding,
    settings::DiskSettings, simulated_system::SimulatedSystem, simulation::Simulation,
};

/// The space reserve of a simulated node, in segments. A real host also reserves two.
const RESERVE_SEGMENTS: u64 = 2;

/// The gauge of a process that has just started.
pub(crate) const fn new_gauge(disk: &DiskSettings) -> SpaceGauge {
    SpaceGauge::new(disk.log.segment_bytes, RESERVE_SEGMENTS * disk.log.segment_bytes)
}

/// The space that a flush needs. Its new pairs are written before the old ones are freed.
fn new_bytes(flush: &Flush) -> u64 {
    flush.changes.iter().filter_map(|write| Some(pair_bytes(write.key(), write.value()?))).sum()
}

impl<C: SimulatedSystem> Simulation<C> {
    /// The disk space that a node's files use. `None` if disks are unlimited.
    pub fn disk_use(&self, node: NodeId) -> Option<DiskUse> {
        let disk = &self.settings.disk;
        let computer = self.computers.get(node)?;
        let capacity_bytes = disk.capacity_bytes?;
        let segments = computer.log_disk.segments().len() as u64;
        let data_bytes = computer.tables_bytes;
        let used_bytes = segments * disk.log.segment_bytes + data_bytes;
        let available_bytes = capacity_bytes.saturating_sub(used_bytes);
        let flush = computer.process().and_then(|process| process.flush.as_ref());
        let is_flush_waiting = flush.is_some_and(|(_, flush)| new_bytes(flush) > available_bytes);
        Some(DiskUse { available_bytes, segments, data_bytes, is_flush_waiting })
    }

    /// Tells a node if its level of space or its limits have changed. While space is tight, its tables are flushed at
    /// once, as the log can only be compacted after that.
    pub(crate) fn measure_space(&mut self, node: NodeId) -> Result<(), Finding> {
        let Some(capacity_bytes) = self.settings.disk.capacity_bytes else { return Ok(()) };
        self.count_tables(node);
        let Some((disk, process)) = self.disk_use(node).zip(self.process_mut(node)) else {
            return Ok(());
        };
        let changed = process.gauge.update(disk);
        let limits = process.gauge.update_limits(
            disk.available_bytes,
            capacity_bytes,
            process.applier.sizes(),
        );
        let is_tight = process.gauge.level() >= DiskSpace::Tight;
        process.log_writer.set_short_of_space(is_tight);
        if is_tight {
            self.flush_now(node);
        }
        let changes = [limits.map(LogDiskStatus::Limits), changed.map(LogDiskStatus::Space)];
        changes
            .into_iter()
            .flatten()
            .try_for_each(|status| self.push_input(node, Input::DiskStatus(status)))
    }

    /// Sets the limits of a running node, in a simulation with unlimited disks.
    ///
    /// # Errors
    /// Any finding that the simulation makes meanwhile.
    pub fn set_disk_limits(&mut self, node: NodeId, limits: DiskLimits) -> Result<(), Finding> {
        self.push_input(node, Input::DiskStatus(LogDiskStatus::Limits(limits)))
    }

    /// Counts the bytes of a node's durable pairs. If the disk of the tables fails, the process ends the next time it
    /// uses that disk.
    fn count_tables(&mut self, node: NodeId) {
        let computer = self.computer(node);
        let view = computer.process().map(|process| computer.tables.read_view(process.generation));
        if let Some(Ok(Some(view))) = view
            && let Ok(pairs) = view.scan(&[], &[u8::MAX], usize::MAX)
        {
            computer.tables_bytes = pairs.iter().map(|(key, value)| pair_bytes(key, value)).sum();
        }
    }

    /// True if another segment fits, and leaves enough for the tables.
    pub(crate) fn has_room_for_segment(&self, node: NodeId) -> bool {
        self.disk_use(node).zip(self.process(node)).is_none_or(|(disk, process)| {
            disk.available_bytes
                >= self.settings.disk.log.segment_bytes + process.gauge.kept_for_tables()
        })
    }

    /// True if the flush in flight fits.
    pub(crate) fn has_room_for_flush(&self, node: NodeId) -> bool {
        self.disk_use(node).is_none_or(|disk| !disk.is_flush_waiting)
    }

    /// Replaces a flush that does not fit with a flush that also includes the later writes. False if there are no later
    /// writes.
    pub(crate) fn merge_flush(&mut self, node: NodeId) -> bool {
        let process = self.running_process(node);
        let applied = process.applier.applied();
        let Some((generation, _)) =
            process.flush.take_if(|(_, flush)| flush.meta.applied != applied)
        else {
            return false;
        };
        if generation == process.generation {
            process.applier.cancel_flush();
        }
        self.flush_now(node);
        true
    }

    /// Refuses a request before the node sees it, as a host does.
    pub(crate) fn refuse_for_space(&mut self, node: NodeId, ticket: Ticket) -> Result<(), Finding> {
        let refusal = RequestError::Refused(Refusal::DiskFull);
        self.end_external(node, ticket, || ExternalResult::Failed(refusal));
        self.request_ended(node, ticket, AttemptResult::Refused)
    }

    /// True if a node refuses this request for lack of space.
    pub(crate) fn lacks_space_for(&self, node: NodeId, request: &RequestOf<C>) -> bool {
        let limited = self.process(node).and_then(|process| process.node.limited_command(request));
        limited.is_some_and(|(space, command)| !space.admits(C::Machine::admission_growth(command)))
    }
}
