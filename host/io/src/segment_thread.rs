//! The segment thread creates segments before the log needs them and deletes old ones.
//!
//! A full disk is not an error: the segment is created once there is space.

use std::{io, sync::Arc, time::Duration};

use kernel::Node;
use log::DiskOperation;

use crate::{
    disk::{create_segment, is_full, remove_segment},
    log_thread::LogWork,
    running::lower_priority,
    shared::Shared,
};

/// How often a full disk is checked for free space.
const FREE_SPACE_POLL: Duration = Duration::from_secs(1);

/// How often the thread checks whether a flush still needs the space of a new segment.
const CLAIM_POLL: Duration = Duration::from_millis(10);

/// The result of an operation.
#[derive(Debug)]
pub(crate) enum SegmentOutcome {
    Done,
    /// The disk is full and the operation was not executed. [`LogWork::RetrySegment`] follows after a pause.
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
                self.wait_for_claim(&operation);
                let outcome = self.shared.space.change_segments(|| self.execute(&operation));
                self.shared.measure_space();
                let lacks_space = matches!(outcome, SegmentOutcome::NoSpace);
                self.shared.queues.log.push(LogWork::Segment { operation, outcome });
                if lacks_space && !self.shared.queues.segments.closes_within(FREE_SPACE_POLL) {
                    self.shared.queues.log.push(LogWork::RetrySegment);
                }
            }
        }
    }

    /// Delays a new segment while a flush may need its space.
    fn wait_for_claim(&self, operation: &DiskOperation) {
        let DiskOperation::Create { bytes_len, .. } = operation else { return };
        while let claimed_bytes @ 1.. = self.shared.space.claimed_bytes()
            && self.shared.available_bytes() < bytes_len + claimed_bytes
            && self.shared.metrics.tables_lack_space.get() == 0
            && !self.shared.queues.segments.closes_within(CLAIM_POLL)
        {}
    }

    fn execute(&self, operation: &DiskOperation) -> SegmentOutcome {
        let kept_bytes = self.shared.space.gauge().kept_for_tables();
        let result = match operation {
            DiskOperation::Create { bytes_len, .. }
                if !self.shared.make_room(bytes_len.saturating_add(kept_bytes)) =>
            {
                return SegmentOutcome::NoSpace;
            }
            DiskOperation::Create { segment, bytes_len } => {
                create_segment(&self.shared.layout, *segment, *bytes_len, kept_bytes)
            }
            DiskOperation::Remove { segment } => remove_segment(&self.shared.layout, *segment),
            DiskOperation::Write { .. } | DiskOperation::Flush { .. } => {
                unreachable!("the log thread writes and flushes")
            }
        };
        match result {
            Ok(()) => SegmentOutcome::Done,
            // A flush of the tables may have taken the space first, so some ballast is released and the operation is
            // retried.
            Err(error) if is_full(&error) && self.shared.space.release_ballast(0) => {
                self.execute(operation)
            }
            Err(error) if is_full(&error) => SegmentOutcome::NoSpace,
            Err(error) => SegmentOutcome::Failed(error),
        }
    }
}
