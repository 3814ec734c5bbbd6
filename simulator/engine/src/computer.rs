//! [`Computer`]: the disks and clocks that survive a crash, and the process that does not.

use alloc::{boxed::Box, vec::Vec};

use kernel::{Membership, Node, NodeId};
use log::{DiskOperation, Identity, Limits, Log, Recovered};

use crate::{
    checked_tables::CheckedTables, clock::Clock, event::Event, log_disk::LogDisk,
    node_process::NodeProcess, simulated_system::SimulatedSystem, tables_disk::TablesDisk,
    triggered_fault::TriggeredFault,
};

/// A message of the simulated node.
pub(crate) type MessageOf<C> = <<C as SimulatedSystem>::Node as Node>::Message;

/// A request to the simulated node.
pub(crate) type RequestOf<C> = <<C as SimulatedSystem>::Node as Node>::Request;

pub(crate) struct Computer<C: SimulatedSystem> {
    pub(crate) identity: Identity,
    pub(crate) log_disk: LogDisk,
    pub(crate) tables: CheckedTables,
    /// The size of the tables' durable pairs. It is only counted if the disk's capacity is limited.
    pub(crate) tables_bytes: u64,
    pub(crate) clock: Clock,
    pub(crate) power: Power<C>,
    /// The events that arrive while the process is paused.
    pub(crate) backlog: Option<Vec<Event<MessageOf<C>>>>,
    /// True if the computer has been started at least once.
    pub(crate) was_started: bool,
    /// The disk is stalled until this time.
    pub(crate) stalled_until_ns: u64,
    /// The disk has no room for new files.
    pub(crate) is_full: bool,
    /// The next batch fails.
    pub(crate) fails_next: bool,
    /// Power fails during the next batch.
    pub(crate) crashes_in_next_write: bool,
    /// The log was damaged beyond repair: the replica is lost.
    pub(crate) is_lost: bool,
    /// Durable data of the log was altered.
    pub(crate) is_corrupted: bool,
    /// A fault that waits for its trigger.
    pub(crate) triggered_fault: Option<TriggeredFault>,
}

pub(crate) enum Power<C: SimulatedSystem> {
    Off,
    /// The log has been recovered, and the new incarnation is being made durable.
    Starting(Box<Recovered>),
    On(Box<NodeProcess<C>>),
}

impl<C: SimulatedSystem> Computer<C> {
    /// A new computer with a new log on its disk.
    pub(crate) fn new(
        identity: Identity,
        limits: Limits,
        membership: Membership,
        tables: Box<dyn TablesDisk>,
    ) -> Self {
        let mut log_disk = LogDisk::default();
        let (_, operations) =
            Log::create(identity, limits, crate::node_process::GROUP, membership.clone());
        for operation in &operations {
            log_disk.perform(operation);
        }
        Self {
            identity,
            log_disk,
            tables: CheckedTables::new(tables, membership),
            tables_bytes: 0,
            clock: Clock::new(0, Clock::EXACT, 0),
            power: Power::Off,
            backlog: None,
            was_started: false,
            stalled_until_ns: 0,
            is_full: false,
            fails_next: false,
            crashes_in_next_write: false,
            is_lost: false,
            is_corrupted: false,
            triggered_fault: None,
        }
    }

    pub(crate) const fn node(&self) -> NodeId {
        self.identity.node
    }

    pub(crate) const fn is_off(&self) -> bool {
        matches!(self.power, Power::Off)
    }

    pub(crate) const fn process(&self) -> Option<&NodeProcess<C>> {
        match &self.power {
            Power::On(process) => Some(process),
            _ => None,
        }
    }

    pub(crate) const fn process_mut(&mut self) -> Option<&mut NodeProcess<C>> {
        match &mut self.power {
            Power::On(process) => Some(process),
            _ => None,
        }
    }

    /// The process, which must be running, and the disk of its tables.
    pub(crate) fn process_and_tables(&mut self) -> (&mut NodeProcess<C>, &mut CheckedTables) {
        match &mut self.power {
            Power::On(process) => (process, &mut self.tables),
            _ => unreachable!("the caller knows that the process runs"),
        }
    }

    /// The disk operations in flight, which a crash interrupts.
    pub(crate) fn operations_in_flight(&mut self) -> Vec<Vec<DiskOperation>> {
        match &mut self.power {
            Power::Off => Vec::new(),
            Power::Starting(recovered) => [core::mem::take(&mut recovered.start_operations)].into(),
            Power::On(process) => {
                let background = process.background.take().map(|operation| [operation].into());
                [process.batch.take(), background].into_iter().flatten().collect()
            }
        }
    }
}
