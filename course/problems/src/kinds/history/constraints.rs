//! [`Constraints`]: which requests of a history must come before which others.
//!
//! Since each key has one writer, the constraints are complete: any order that respects them explains all reads, and a
//! cycle proves that no order does.

use std::collections::VecDeque;

use super::Operation;

/// Why one request must come before another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Reason {
    /// One client has sent both.
    SameClient,
    /// The second reads what the first has written.
    ReadsFrom,
    /// The first is a read of a value that the second replaces.
    Misses,
    /// The first ends before the second begins.
    RealTime,
}

/// The constraints that have one of these reasons. A request is identified by its position.
pub(super) struct Constraints<'a> {
    pub(super) operations: &'a [Operation],
    pub(super) reasons: &'a [Reason],
}

impl Constraints<'_> {
    pub(super) fn reason(&self, before: usize, after: usize) -> Option<Reason> {
        let first = self.operations[before];
        let second = self.operations[after];
        let is_same_key = first.key == second.key;
        self.reasons.iter().copied().find(|reason| match reason {
            Reason::SameClient => first.client == second.client && first.end < second.begin,
            Reason::ReadsFrom => {
                is_same_key && first.is_write && !second.is_write && first.value == second.value
            }
            Reason::Misses => {
                is_same_key && !first.is_write && second.is_write && first.value < second.value
            }
            Reason::RealTime => first.end < second.begin,
        })
    }

    /// An order that respects the constraints, or else a shortest cycle, which ends with its first request.
    pub(super) fn order(&self) -> Result<Vec<usize>, Vec<usize>> {
        let mut order = Vec::new();
        let mut remaining: Vec<usize> = (0..self.operations.len()).collect();
        while !remaining.is_empty() {
            let is_free =
                |next: &usize| remaining.iter().all(|other| self.reason(*other, *next).is_none());
            let Some(position) = remaining.iter().position(is_free) else {
                let cycles = remaining.iter().filter_map(|start| self.path(*start, *start));
                return Err(cycles
                    .min_by_key(Vec::len)
                    .expect("if no request can be first, there is a cycle"));
            };
            order.push(remaining.remove(position));
        }
        Ok(order)
    }

    /// A shortest chain of at least one constraint, with both of its ends.
    pub(super) fn path(&self, from: usize, to: usize) -> Option<Vec<usize>> {
        let mut paths = VecDeque::from([(from, vec![from])]);
        let mut is_reached = vec![false; self.operations.len()];
        while let Some((last, path)) = paths.pop_front() {
            for next in (0..self.operations.len()).filter(|next| self.reason(last, *next).is_some())
            {
                let longer = [&path[..], &[next]].concat();
                if next == to {
                    return Some(longer);
                }
                if !std::mem::replace(&mut is_reached[next], true) {
                    paths.push_back((next, longer));
                }
            }
        }
        None
    }
}
