//! Rules about leases: who holds a task, and until when.

use alloc::{vec, vec::Vec};

use super::{
    checker::Guarantees,
    operations::{QueueInput, QueueOutput},
    rule::{Found, Rule},
    spans::TimedOperation,
    timeline::{ObservedDelivery, QueueTimeline, TaskTimeline},
};
use crate::operation::OpEnd;

/// A lease as its holder knows it.
struct Lease {
    /// When it was granted or last extended, at the latest.
    granted_ns: u64,
    due_ns: u64,
    /// The index of the operation that extended it.
    extended_by: Option<usize>,
}

pub(super) fn find_reused_token(task_timeline: &TaskTimeline<'_>) -> Found {
    task_timeline.pairs().find_map(|(delivery, next)| {
        let is_wrong =
            delivery.token() == next.token() || delivery.cluster_time_ns() > next.cluster_time_ns();
        is_wrong.then(|| (Rule::TokenReused, vec![delivery.take.index, next.take.index]))
    })
}

pub(super) fn find_two_holders(
    timeline: &QueueTimeline<'_>,
    task_timeline: &TaskTimeline<'_>,
    guarantees: &Guarantees,
) -> Found {
    task_timeline.pairs().find_map(|(delivery, next)| {
        let lease = leases(task_timeline, delivery, |extension| {
            extension.operation.invoked < next.take.responded_at()
        })
        .max_by_key(|lease| lease.due_ns)
        .expect("a lease has an end");
        let held_until_ns = guarantees.held_until_ns(&lease);
        let endings =
            task_timeline.endings_of(delivery.token()).chain(timeline.releases_of(delivery));
        let mut endings = endings.filter(|end| !next.take.is_before(end));
        let is_held = next.cluster_time_ns() < held_until_ns && endings.next().is_none();
        is_held.then(|| {
            let operations =
                [delivery.take.index, next.take.index].into_iter().chain(lease.extended_by);
            (Rule::TwoHolders, operations.collect())
        })
    })
}

pub(super) fn find_stale_request(
    timeline: &QueueTimeline<'_>,
    task_timeline: &TaskTimeline<'_>,
) -> Found {
    let after_next = task_timeline.pairs().find_map(|(delivery, next)| {
        let is_stale =
            |request: &&TimedOperation<'_>| request.succeeded() && next.take.is_before(request);
        let stale = task_timeline.requests_for(delivery.token()).iter().find(is_stale)?;
        Some((Rule::StaleAccepted, vec![delivery.take.index, next.take.index, stale.index]))
    });
    after_next.or_else(|| {
        task_timeline
            .deliveries
            .iter()
            .find_map(|delivery| find_request_after_end(timeline, task_timeline, delivery))
    })
}

/// A request for a delivery succeeded although the delivery had ended.
fn find_request_after_end(
    timeline: &QueueTimeline<'_>,
    task_timeline: &TaskTimeline<'_>,
    delivery: &ObservedDelivery<'_>,
) -> Found {
    let mut endings = task_timeline
        .endings_of(delivery.token())
        .chain(timeline.releases_of(delivery))
        .filter(|end| end.succeeded());
    endings.find_map(|end| {
        // Releasing a connection's tasks did not necessarily release this task, so only a request that names the
        // delivery counts.
        let is_sure = end.operation.input.delivery().is_some();
        let is_stale = |request: &&TimedOperation<'_>| {
            request.index != end.index && request.succeeded() && end.is_before(request)
        };
        if !is_sure {
            return None;
        }
        let stale = task_timeline.requests_for(delivery.token()).iter().find(is_stale)?;
        Some((Rule::StaleAccepted, vec![delivery.take.index, end.index, stale.index]))
    })
}

pub(super) fn find_late_request(
    task_timeline: &TaskTimeline<'_>,
    guarantees: &Guarantees,
) -> Found {
    let terms_ns = guarantees.term_starts_ns.as_deref()?;
    task_timeline.deliveries.iter().find_map(|delivery| {
        let is_late = |request: &&TimedOperation<'_>| {
            let at_ns = request.span.earliest_ns;
            let may_hold = |lease: Lease| {
                let length_ns =
                    (lease.due_ns - delivery.cluster_time_ns()).min(guarantees.renewed_lease_ns);
                let is_held_by = |term_start_ns: &u64| {
                    *term_start_ns <= request.span.latest_ns
                        && at_ns < term_start_ns.saturating_add(length_ns)
                };
                at_ns < lease.due_ns || terms_ns.iter().any(is_held_by)
            };
            let is_other = |extension: &TimedOperation<'_>| extension.index != request.index;
            request.succeeded()
                && !leases(task_timeline, delivery, is_other).any(may_hold)
                && !may_be_extended(task_timeline, delivery, request)
        };
        let late = task_timeline.requests_for(delivery.token()).iter().find(is_late)?;
        Some((Rule::LateAccepted, vec![delivery.take.index, late.index]))
    })
}

/// True if the lease may have been extended by a request without a response.
fn may_be_extended(
    task_timeline: &TaskTimeline<'_>,
    delivery: &ObservedDelivery<'_>,
    request: &TimedOperation<'_>,
) -> bool {
    task_timeline.requests_for(delivery.token()).iter().any(|other| {
        matches!(other.operation.input, QueueInput::Extend(_))
            && other.operation.end == OpEnd::Unknown
            && !request.is_before(other)
    })
}

/// The lease of a delivery, and its extensions for which `counts` is true.
fn leases<'b>(
    task_timeline: &'b TaskTimeline<'_>,
    delivery: &'b ObservedDelivery<'_>,
    counts: impl Fn(&TimedOperation<'_>) -> bool + 'b,
) -> impl Iterator<Item = Lease> + 'b {
    let extension = move |request: &TimedOperation<'_>| match request.operation.end {
        OpEnd::Ok(_, QueueOutput::Extended { lease_end_ns }) if counts(request) => {
            let granted_ns = request.span.latest_ns.min(lease_end_ns);
            Some(Lease { granted_ns, due_ns: lease_end_ns, extended_by: Some(request.index) })
        }
        _ => None,
    };
    let first = Lease {
        granted_ns: delivery.cluster_time_ns(),
        due_ns: delivery.taken.lease_end_ns,
        extended_by: None,
    };
    [first]
        .into_iter()
        .chain(task_timeline.requests_for(delivery.token()).iter().filter_map(extension))
}

impl Guarantees {
    /// The time until which no other client may get the task. It is extended if a term began during the lease.
    fn held_until_ns(&self, lease: &Lease) -> u64 {
        let term_starts: Vec<u64> = self.term_starts_ns.clone().unwrap_or_default();
        let length_ns = (lease.due_ns - lease.granted_ns).min(self.renewed_lease_ns);
        let while_held =
            term_starts.into_iter().filter(|at| (lease.granted_ns..lease.due_ns).contains(at));
        while_held.map(|at_ns| at_ns + length_ns).chain([lease.due_ns]).max().unwrap_or(0)
    }
}
