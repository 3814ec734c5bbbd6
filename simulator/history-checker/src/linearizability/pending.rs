//! [`PendingOperations`]: operations that have returned and are not done yet in the search, in the order of their
//! invocations and in that of their returns. An operation that is done is unlinked, and restored in the reverse order
//! (Knuth's dancing links).

use alloc::{vec, vec::Vec};

use super::Span;

/// The operations by rank, which is their number in the order of their invocations.
pub(super) struct PendingOperations {
    operations: Vec<KnownOperation>,
    by_invocation: LinkedOrder,
    by_return: LinkedOrder,
}

/// An operation that has returned.
#[derive(Clone, Copy)]
pub(super) struct KnownOperation {
    pub(super) operation: usize,
    pub(super) invoked: usize,
    pub(super) returned: usize,
}

impl PendingOperations {
    pub(super) fn new(spans: &[Span]) -> Self {
        let known = spans.iter().enumerate().filter_map(|(operation, span)| {
            Some(KnownOperation { operation, invoked: span.invoked, returned: span.returned? })
        });
        let mut operations: Vec<KnownOperation> = known.collect();
        operations.sort_unstable_by_key(|operation| operation.invoked);
        for operation in &operations {
            assert!(
                operation.invoked < operation.returned,
                "an operation returns after it was invoked"
            );
        }
        let in_order: Vec<usize> = (0..operations.len()).collect();
        let mut by_return = in_order.clone();
        by_return.sort_by_key(|rank| operations[*rank].returned);
        Self {
            by_invocation: LinkedOrder::new(&in_order),
            by_return: LinkedOrder::new(&by_return),
            operations,
        }
    }

    pub(super) const fn len(&self) -> usize {
        self.operations.len()
    }

    pub(super) fn get(&self, rank: usize) -> KnownOperation {
        self.operations[rank]
    }

    /// The rank of the operation that returns first. `None` if all are done.
    pub(super) fn first_to_return(&self) -> Option<usize> {
        self.by_return.first()
    }

    /// The pending operations, in the order of their returns.
    pub(super) fn by_return(&self) -> impl Iterator<Item = KnownOperation> + '_ {
        self.by_return.iter().map(|rank| self.operations[rank])
    }

    /// The rank of the operation that was invoked first.
    pub(super) fn first_invoked(&self) -> Option<usize> {
        self.by_invocation.first()
    }

    /// The ranks of the operations that may come next: those invoked before the first return.
    pub(super) fn candidates(&self) -> impl Iterator<Item = usize> + '_ {
        let horizon = self.first_to_return().map_or(0, |rank| self.operations[rank].returned);
        let is_early = move |rank: &usize| self.operations[*rank].invoked < horizon;
        self.by_invocation.iter().take_while(is_early)
    }

    /// The exclusive upper bound on the ranks of operations that were invoked before the first pending return. Only
    /// those can be done so far.
    pub(super) fn candidates_end(&self) -> usize {
        let horizon = self.first_to_return().map_or(0, |rank| self.operations[rank].returned);
        self.operations.partition_point(|operation| operation.invoked < horizon)
    }

    pub(super) fn remove(&mut self, rank: usize) {
        self.by_invocation.remove(rank);
        self.by_return.remove(rank);
    }

    /// Restores the operation that was removed last.
    pub(super) fn restore(&mut self, rank: usize) {
        self.by_return.restore(rank);
        self.by_invocation.restore(rank);
    }
}

/// A circular doubly linked list of numbers in a fixed order, with one extra number at the end as a sentinel.
struct LinkedOrder {
    next: Vec<usize>,
    previous: Vec<usize>,
}

impl LinkedOrder {
    fn new(order: &[usize]) -> Self {
        let end = order.len();
        let mut links = Self { next: vec![end; end + 1], previous: vec![end; end + 1] };
        let mut last = end;
        for number in order.iter().copied().chain([end]) {
            links.next[last] = number;
            links.previous[number] = last;
            last = number;
        }
        links
    }

    fn end(&self) -> usize {
        self.next.len() - 1
    }

    fn first(&self) -> Option<usize> {
        self.after(self.end())
    }

    fn after(&self, number: usize) -> Option<usize> {
        Some(self.next[number]).filter(|next| *next != self.end())
    }

    fn iter(&self) -> impl Iterator<Item = usize> + '_ {
        core::iter::successors(self.first(), |number| self.after(*number))
    }

    fn remove(&mut self, number: usize) {
        let previous = self.previous[number];
        let next = self.next[number];
        self.next[previous] = next;
        self.previous[next] = previous;
    }

    fn restore(&mut self, number: usize) {
        let previous = self.previous[number];
        let next = self.next[number];
        self.next[previous] = number;
        self.previous[next] = number;
    }
}

#[cfg(test)]
mod tests {
    use alloc::vec::Vec;

    use super::{PendingOperations, Span};

    #[test]
    fn a_restored_operation_is_back_in_its_old_position() {
        let span = |invoked, returned| Span { invoked, returned };
        let mut pending = PendingOperations::new(&[
            span(2, Some(3)),
            span(0, Some(5)),
            span(1, None),
            span(4, Some(6)),
        ]);
        let candidates = |pending: &PendingOperations| pending.candidates().collect::<Vec<usize>>();
        assert_eq!(candidates(&pending), [0, 1], "the first return is at 3");
        pending.remove(1);
        assert_eq!(candidates(&pending), [0, 2]);
        pending.remove(0);
        assert_eq!(candidates(&pending), [2]);
        pending.restore(0);
        pending.restore(1);
        assert_eq!(candidates(&pending), [0, 1]);
        assert_eq!(pending.first_to_return(), Some(1));
    }
}
