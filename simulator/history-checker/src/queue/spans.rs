//! [`TimedOperation`]: when each operation happened in cluster time, as far as clients can know.
//!
//! ```text
//!   A ├───────┤ response: time 10
//!                 B ├───────┤               happened between 10 and 30
//!                              C ├───────┤ response: time 30
//! ```
//! Cluster time never goes back: an operation that is invoked after a response happens at the time of that response or
//! later.

use alloc::{vec, vec::Vec};

use super::Operation;
use crate::operation::OpEnd;

/// The earliest and the latest time at which something can have happened, in nanoseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Span {
    pub(super) earliest_ns: u64,
    pub(super) latest_ns: u64,
}

/// An operation with its index in the history, and the time span in which it took effect, if it did.
#[derive(Clone, Copy, Debug)]
pub(super) struct TimedOperation<'a> {
    pub(super) index: usize,
    pub(super) operation: &'a Operation,
    pub(super) span: Span,
}

/// The operations of a history with their spans, in order.
pub(super) fn timed(operations: &[Operation], events: usize) -> Vec<TimedOperation<'_>> {
    let cluster_time = |operation: &Operation| match &operation.end {
        OpEnd::Ok(_, response) => response.cluster_time_ns(),
        _ => None,
    };
    let mut reported_before = vec![0; events + 1];
    let mut reported_after = vec![u64::MAX; events + 2];
    for operation in operations {
        if let (Some(cluster_time_ns), OpEnd::Ok(at, _)) = (cluster_time(operation), &operation.end)
        {
            reported_before[*at + 1] = cluster_time_ns;
            reported_after[operation.invoked] = cluster_time_ns;
        }
    }
    for index in 1..reported_before.len() {
        reported_before[index] = reported_before[index].max(reported_before[index - 1]);
    }
    for index in (0..reported_after.len() - 1).rev() {
        reported_after[index] = reported_after[index].min(reported_after[index + 1]);
    }
    let span = |operation: &Operation| match (cluster_time(operation), &operation.end) {
        (Some(cluster_time_ns), _) => {
            Span { earliest_ns: cluster_time_ns, latest_ns: cluster_time_ns }
        }
        (None, OpEnd::Ok(at, _)) => Span {
            earliest_ns: reported_before[operation.invoked],
            latest_ns: reported_after[*at + 1],
        },
        (None, _) => Span { earliest_ns: reported_before[operation.invoked], latest_ns: u64::MAX },
    };
    let operations = operations.iter().enumerate();
    operations
        .map(|(index, operation)| TimedOperation { index, operation, span: span(operation) })
        .collect()
}

impl TimedOperation<'_> {
    /// The position of its response, or `usize::MAX` if it got none.
    pub(super) const fn responded_at(&self) -> usize {
        match self.operation.end {
            OpEnd::Ok(at, _) => at,
            _ => usize::MAX,
        }
    }

    /// True if it cannot have happened after `other`.
    pub(super) fn is_before(&self, other: &TimedOperation<'_>) -> bool {
        self.responded_at() < other.operation.invoked
            || self.span.latest_ns < other.span.earliest_ns
    }

    /// True if it succeeded, or may have.
    pub(super) fn may_have_succeeded(&self) -> bool {
        use super::operations::QueueOutput;
        match &self.operation.end {
            OpEnd::Unknown => true,
            OpEnd::Failed(_) => false,
            OpEnd::Ok(_, response) => {
                !matches!(response, QueueOutput::Refused | QueueOutput::Count(0))
            }
        }
    }

    /// True if its response says that it succeeded.
    pub(super) fn succeeded(&self) -> bool {
        matches!(self.operation.end, OpEnd::Ok(..)) && self.may_have_succeeded()
    }

    /// True if this operation may have happened between two other operations.
    pub(super) fn may_be_between(
        &self,
        earlier: &TimedOperation<'_>,
        later: &TimedOperation<'_>,
    ) -> bool {
        self.may_have_succeeded() && !self.is_before(earlier) && !later.is_before(self)
    }
}
