//! [`Interleavings`]: linearizability, decided at each reply.
//!
//! A node may have executed its unanswered operations in any order, or not yet. So a model keeps every possible
//! resulting state, and each reply rules out the states that cannot explain it.

use std::collections::{BTreeMap, BTreeSet};

/// A program that keeps very many operations open is not judged any further: the search would take too long.
const CANDIDATES_MAX: usize = 600;

/// A service that carries out one operation after the other.
pub(crate) trait Sequential: Clone + Ord + Default {
    type Operation;
    type Result: Clone + Ord;

    fn apply(&mut self, operation: &Self::Operation) -> Self::Result;
}

/// A state, and the results of the open operations that it includes.
type Candidate<S> = (S, BTreeMap<usize, <S as Sequential>::Result>);

pub(crate) struct Interleavings<S: Sequential> {
    open: BTreeMap<usize, S::Operation>,
    /// The possible states; empty if there were too many.
    candidates: BTreeSet<Candidate<S>>,
}

impl<S: Sequential> Default for Interleavings<S> {
    fn default() -> Self {
        Self { open: BTreeMap::new(), candidates: [(S::default(), BTreeMap::new())].into() }
    }
}

impl<S: Sequential> Interleavings<S> {
    pub(crate) fn begin(&mut self, id: usize, operation: S::Operation) {
        self.open.insert(id, operation);
    }

    /// Ends an open operation with this result.
    ///
    /// # Errors
    /// If this result is impossible: the results that the operation could have had.
    pub(crate) fn end(&mut self, id: usize, result: &S::Result) -> Result<(), BTreeSet<S::Result>> {
        let mut others = BTreeSet::new();
        for (state, mut results) in self.explore(Some(id)) {
            match results.remove(&id) {
                Some(found) if found == *result => _ = self.candidates.insert((state, results)),
                found => others.extend(found),
            }
        }
        self.open.remove(&id);
        if self.candidates.is_empty() && !others.is_empty() { Err(others) } else { Ok(()) }
    }

    /// Records a crash: each open operation has either taken effect already, or never will.
    pub(crate) fn crash(&mut self) {
        let reached = self.explore(None).into_iter();
        self.candidates = reached.map(|(state, _)| (state, BTreeMap::new())).collect();
        self.open.clear();
    }

    /// The states in which the node can be.
    pub(crate) fn states(&self) -> impl Iterator<Item = &S> {
        self.candidates.iter().map(|(state, _)| state)
    }

    /// Drops the open operations that can no longer have an effect, and lets `shrink` drop what they needed.
    pub(crate) fn forget(
        &mut self,
        is_idle: impl Fn(&S::Operation) -> bool,
        shrink: impl Fn(&mut S),
    ) {
        self.open.retain(|_, operation| !is_idle(operation));
        for (mut state, mut results) in std::mem::take(&mut self.candidates) {
            shrink(&mut state);
            results.retain(|id, _| self.open.contains_key(id));
            self.candidates.insert((state, results));
        }
    }

    /// Takes the candidates, and returns all candidates reachable from them. No operation is applied after `last`.
    fn explore(&mut self, last: Option<usize>) -> BTreeSet<Candidate<S>> {
        let mut reached = std::mem::take(&mut self.candidates);
        let mut unexplored: Vec<_> = reached.iter().cloned().collect();
        while let Some((state, results)) = unexplored.pop() {
            if reached.len() > CANDIDATES_MAX {
                return BTreeSet::new();
            }
            if last.is_some_and(|id| results.contains_key(&id)) {
                continue;
            }
            for (id, operation) in self.open.iter().filter(|(id, _)| !results.contains_key(id)) {
                let mut next = (state.clone(), results.clone());
                next.1.insert(*id, next.0.apply(operation));
                if reached.insert(next.clone()) {
                    unexplored.push(next);
                }
            }
        }
        reached
    }
}

#[cfg(test)]
mod tests {
    use super::{Interleavings, Sequential};

    /// Adds a number, and returns the sum.
    impl Sequential for usize {
        type Operation = Self;
        type Result = Self;

        fn apply(&mut self, operation: &Self) -> Self {
            *self += operation;
            *self
        }
    }

    fn with_open(numbers: &[usize]) -> Interleavings<usize> {
        let mut sum = Interleavings::default();
        numbers.iter().for_each(|number| sum.begin(*number, *number));
        sum
    }

    #[test]
    fn a_reply_fixes_the_order_of_open_operations() {
        assert_eq!(with_open(&[1, 10]).end(1, &2), Err([1, 11].into()));
        let mut sum = with_open(&[1, 10]);
        assert_eq!(sum.end(1, &11), Ok(()));
        assert_eq!(sum.end(10, &11), Err([10].into()));
    }

    #[test]
    fn a_crash_may_lose_only_operations_whose_effect_no_reply_has_revealed() {
        let mut sum = with_open(&[1, 10, 100]);
        assert_eq!(sum.end(1, &11), Ok(()));
        sum.crash();
        assert!(sum.states().eq(&[11, 111]));
    }

    #[test]
    fn too_many_open_operations_do_not_cause_a_failure() {
        assert_eq!(with_open(&[1, 2, 4, 8, 16, 32, 64, 128]).end(1, &0), Ok(()));
    }
}
