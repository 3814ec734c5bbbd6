//! The segment thread creates segments before the log needs them and deletes old ones.
//!
//! It is the first to notice a full disk, before a write fails. That is not an error: the segment is created once there
//! is space.

use std::{io, sync::Arc, time::Duration};

use kernel::Node;
use log::DiskOperation;

use crate::{
    database::flush_space,
    disk::{create_segment, free_bytes, is_full, overwrites_in_place, remove_segment},
    log_thread::LogWork,
    running::lower_priority,
    shared::Shared,
};

/// How often a full disk is checked for free space.
const FREE_SPACE_POLL: Duration = Duration::from_secs(1);

/// The result of an operation.
#[derive(Debug)]
pub(crate) enum SegmentOutcome {
    Done,
    /// The disk is full and the operation was not executed. [`LogWork::SpaceAvailable`] follows once there is space.
    NoSpace,
    Failed(io::Error),
}

/// The state of the segment thread.
pub(crate) struct SegmentThread<N: Node> {
    pub(crate) shared: Arc<Shared<N>>,
}

impl<N: Node> SegmentThread<N> {
    pub(crate) fn run(&self) {
        lower_priority();
        let mut operations = Vec::new();
        while self.shared.queues.segments.take(&mut operations) {
            for operation in operations.drain(..) {
                let outcome = self.execute(&operation);
                let needed_bytes = match (&outcome, &operation) {
                    (SegmentOutcome::NoSpace, DiskOperation::Create { bytes_len, .. }) => {
                        Some(*bytes_len)
                    }
                    // Some file systems need space even to delete a file.
                    (SegmentOutcome::NoSpace, _) => Some(0),
                    _ => None,
                };
                self.shared.queues.log.push(LogWork::Segment { operation, outcome });
                if let Some(bytes_len) = needed_bytes {
                    self.wait_for_space(bytes_len);
                }
            }
        }
    }

    fn execute(&self, operation: &DiskOperation) -> SegmentOutcome {
        let result = match operation {
            DiskOperation::Create { bytes_len, .. } if !self.has_space(*bytes_len) => {
                return SegmentOutcome::NoSpace;
            }
            DiskOperation::Create { segment, bytes_len } => {
                create_segment(&self.shared.layout, *segment, *bytes_len, self.reserved_bytes())
            }
            DiskOperation::Remove { segment } => remove_segment(&self.shared.layout, *segment),
            DiskOperation::Write { .. } | DiskOperation::Flush { .. } => {
                unreachable!("the log thread writes and flushes")
            }
        };
        match result {
            Ok(()) => SegmentOutcome::Done,
            Err(error) if is_full(&error) => SegmentOutcome::NoSpace,
            Err(error) => SegmentOutcome::Failed(error),
        }
    }

    fn has_space(&self, bytes_len: u64) -> bool {
        let needed = bytes_len.saturating_add(self.reserved_bytes());
        free_bytes(self.shared.layout.root()).is_ok_and(|free_bytes| free_bytes >= needed)
    }

    /// Disk space in bytes that the log leaves free. It must suffice for the next flush of the tables, because without
    /// that the log can never be compacted. File systems that need new space to overwrite zeros need one more segment.
    fn reserved_bytes(&self) -> u64 {
        let limits = &self.shared.limits;
        let reserve = limits.reserve_bytes.max(flush_space(limits.flush_bytes));
        let keeps_space = overwrites_in_place(self.shared.layout.root());
        reserve.saturating_add(if keeps_space { 0 } else { limits.segment_bytes })
    }

    /// Waits until there is space, then tells the log thread. Returns early if the node stops.
    fn wait_for_space(&self, bytes_len: u64) {
        while !self.shared.queues.segments.closes_within(FREE_SPACE_POLL) {
            if self.has_space(bytes_len) {
                self.shared.queues.log.push(LogWork::SpaceAvailable);
                return;
            }
        }
    }
}
