//! Short counterexamples: shrinks a violating part of a history for as long as it still violates the model.

use alloc::vec::Vec;

use crate::facts::{Facts, Part};

/// Search limits: the total number of operations in all parts that [`shrink`] tries, and the number of parts that
/// [`shortest`] tries in order to prove that no shorter part exists.
const SHRINK_OPERATIONS_MAX: u64 = 5_000_000;
const SHORTER_PARTS_MAX: u64 = 300_000;

/// Tells whether a part violates the model. `None` if that is not known.
pub(crate) type BreakTest<'a> = dyn FnMut(&Part<'_>) -> Option<bool> + 'a;

/// A part of `broken` that violates the model too. No operation can be left out of it, unless too many parts had to be
/// tried.
pub(crate) fn shrink(facts: &Facts, broken: Vec<usize>, test: &mut BreakTest<'_>) -> Vec<usize> {
    let mut operations = broken;
    let mut budget = SHRINK_OPERATIONS_MAX;
    let mut chunk = operations.len().div_ceil(2);
    while chunk > 0 && budget > 0 {
        let len_before = operations.len();
        let mut start = 0;
        while start < operations.len() && budget > 0 {
            budget = budget.saturating_sub(1 + operations.len() as u64);
            let end = operations.len().min(start + chunk);
            let part = facts.part(&[&operations[..start], &operations[end..]].concat());
            if test(&part) == Some(true) {
                operations = part.numbers().to_vec();
            } else {
                start = end;
            }
        }
        let is_done = chunk == 1 && operations.len() == len_before;
        chunk = if is_done { 0 } else { chunk.div_ceil(2).min(operations.len()) };
    }
    operations
}

/// Searches each of `pools` separately, and returns the shortest violating part and `true`. If there are too many parts
/// to try them all, returns `broken` and `false`.
pub(crate) fn shortest(
    facts: &Facts,
    pools: &[Vec<usize>],
    broken: Vec<usize>,
    test: &mut BreakTest<'_>,
) -> (Vec<usize>, bool) {
    let mut search = PartSearch { facts, budget: SHORTER_PARTS_MAX, is_exhaustive: true, test };
    for count in 1..broken.len() {
        for pool in pools {
            // Only reads can violate a model, and no read counts without the writes of its value.
            for reader in pool.iter().filter(|number| facts.is_read(**number)) {
                let found = search.add(*reader, pool, count, &[]);
                if found.is_some() || !search.is_exhaustive {
                    return (found.unwrap_or(broken), search.is_exhaustive);
                }
            }
        }
    }
    (broken, true)
}

struct PartSearch<'a, 'b> {
    facts: &'a Facts,
    budget: u64,
    is_exhaustive: bool,
    test: &'a mut BreakTest<'b>,
}

impl PartSearch<'_, '_> {
    /// Searches for a violating part that extends `chosen` by `count` facts: the fact `number`, the writes that it read
    /// from, and further facts from `pool`.
    fn add(
        &mut self,
        number: usize,
        pool: &[usize],
        count: usize,
        chosen: &[usize],
    ) -> Option<Vec<usize>> {
        let mut part = chosen.to_vec();
        part.push(number);
        if chosen.is_empty() || self.facts.get(number).writes.is_none() {
            // Any further writers would exceed the size of the part, so they need not be collected.
            let writers = self.facts.writers_of_read(number).take(part.len() + count);
            part.extend(writers);
        }
        part.sort_unstable();
        part.dedup();
        let Some(budget) = self.budget.checked_sub(1 + part.len() as u64 / 16) else {
            self.is_exhaustive = false;
            return None;
        };
        self.budget = budget;
        let missing = (chosen.len() + count).checked_sub(part.len())?;
        if missing == 0 {
            return self.test_part(part);
        }
        for (position, next) in pool.iter().enumerate() {
            if part.binary_search(next).is_err() {
                let found = self.add(*next, &pool[position + 1..], missing, &part);
                if found.is_some() || !self.is_exhaustive {
                    return found;
                }
            }
        }
        None
    }

    fn test_part(&mut self, numbers: Vec<usize>) -> Option<Vec<usize>> {
        let verdict = (self.test)(&self.facts.part(&numbers));
        self.is_exhaustive &= verdict.is_some();
        (verdict == Some(true)).then_some(numbers)
    }
}
