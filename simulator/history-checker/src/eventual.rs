//! Eventual consistency, as far as a finite history can show it. A read returns only values that some operation has
//! written by then. Once a key stops changing, the last reads of all processes agree, and they find a value if one was
//! written and never deleted.
//!
//! A key is quiet once every operation that changes it has received a response. A key with a change of unknown outcome
//! never becomes quiet. Each process's last read of the key must agree with the other last reads, if it was invoked
//! after the key became quiet.

use alloc::{collections::BTreeMap, vec, vec::Vec};

use crate::{
    facts::{Fact, Facts},
    operation::Process,
    register::{NOTHING, Value},
};

/// Returns facts that together violate eventual consistency, and whether this set is known to be the smallest. `None`
/// if there is no violation.
pub(crate) fn find_violation(facts: &Facts) -> Option<(Vec<usize>, bool)> {
    let mut keys: Vec<Key> = (0..facts.keys_len()).map(|_| Key::default()).collect();
    for number in 0..facts.len() {
        let fact = facts.get(number);
        keys[fact.key].add(number, &fact);
    }
    let violations = keys.iter().filter_map(|key| key.find_violation(facts));
    let shortest = violations.min_by_key(Vec::len)?;
    // A violation of one or two operations is always a shortest one: a single operation violates it only by reading a
    // value that nobody wrote.
    let is_shortest = shortest.len() <= 2;
    Some((shortest, is_shortest))
}

/// The operations on one key, by the numbers of their facts.
#[derive(Default)]
struct Key {
    writers: BTreeMap<Value, Vec<usize>>,
    reads: Vec<usize>,
    last_reads: BTreeMap<Process, usize>,
    /// The first change that got a response.
    first_change: Option<usize>,
    quiet_from: usize,
    has_unknown_change: bool,
}

impl Key {
    fn add(&mut self, number: usize, fact: &Fact) {
        if fact.answered.is_some() && fact.reads.is_some() {
            self.reads.push(number);
            if fact.writes.is_none() {
                self.last_reads.insert(fact.process, number);
            }
        }
        let Some(value) = fact.writes else {
            return;
        };
        self.writers.entry(value).or_default().push(number);
        match fact.answered {
            Some(at) => {
                self.quiet_from = self.quiet_from.max(at);
                self.first_change.get_or_insert(number);
            }
            None => self.has_unknown_change = true,
        }
    }

    /// The fewest facts that violate eventual consistency on this key.
    fn find_violation(&self, facts: &Facts) -> Option<Vec<usize>> {
        let early_reads =
            self.reads.iter().filter_map(|read| self.find_read_before_write(facts, *read));
        early_reads.min_by_key(Vec::len).or_else(|| self.find_disagreement(facts))
    }

    /// A read that returned a value before any operation that writes it was invoked.
    fn find_read_before_write(&self, facts: &Facts, read: usize) -> Option<Vec<usize>> {
        let fact = facts.get(read);
        let value = fact.reads.filter(|value| *value != NOTHING)?;
        let writers = self.writers_of(value);
        let is_possible = |writer: &usize| Some(facts.get(*writer).invoked) < fact.answered;
        if writers.iter().any(is_possible) {
            return None;
        }
        Some([&[read], writers].concat())
    }

    /// The key is quiet, and the last reads differ or miss every write.
    fn find_disagreement(&self, facts: &Facts) -> Option<Vec<usize>> {
        if self.has_unknown_change {
            return None;
        }
        let is_late = |read: &usize| facts.get(*read).invoked > self.quiet_from;
        let mut reads = self.last_reads.values().copied().filter(is_late);
        let first = reads.next()?;
        let first_value = facts.get(first).reads?;
        let mut reads_to_compare = [first].into_iter().chain(reads);
        let other =
            reads_to_compare.clone().find(|read| facts.get(*read).reads != Some(first_value));
        if let Some(change) = self.first_change
            && self.writers_of(NOTHING).is_empty()
            && let Some(empty_read) =
                reads_to_compare.find(|read| facts.get(*read).reads == Some(NOTHING))
        {
            return Some(vec![change, empty_read]);
        }
        let other = other?;
        let mut found = vec![first, other];
        for read in [first, other] {
            found
                .extend(facts.get(read).reads.into_iter().flat_map(|value| self.writers_of(value)));
        }
        found.sort_unstable();
        Some(found)
    }

    fn writers_of(&self, value: Value) -> &[usize] {
        self.writers.get(&value).map_or(&[], Vec::as_slice)
    }
}
