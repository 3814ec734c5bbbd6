//! Eventual consistency, as far as a finite history can show it. A read returns only values that some operation has
//! written by then. Once a key stops changing, the last reads of all processes agree, and they find a value if one was
//! written and never deleted.
//!
//! A key is quiet once every operation that changes it has received a response. A key with a change of unknown outcome
//! never becomes quiet. Each process's last read of the key must agree with the other last reads, if it was invoked
//! after the key became quiet. Where only a change of unknown outcome prevents a violation, there is a [`Doubt`].

use alloc::{collections::BTreeMap, vec, vec::Vec};

use crate::{
    facts::{Fact, Facts},
    operation::Process,
    register::{NOTHING, Value},
};

/// Returns facts that together violate eventual consistency, and whether this set is known to be the smallest. `None`
/// if there is no violation.
pub(crate) fn find_violation(facts: &Facts) -> Option<(Vec<usize>, bool)> {
    let keys = group_by_key(facts);
    let violations = keys.iter().filter_map(|key| key.find_violation(facts));
    let shortest = violations.min_by_key(Vec::len)?;
    // A violation of one or two operations is always a shortest one: a single operation violates it only by reading a
    // value that nobody wrote.
    let is_shortest = shortest.len() <= 2;
    Some((shortest, is_shortest))
}

/// Last reads that disagree on a key that never becomes quiet. A history cannot show whether that lasts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Doubt {
    /// The reads differ only in whether they see changes of unknown outcome, which may still be spreading.
    Spreading,
    /// The reads violate the model unless a change of unknown outcome, such as the fact with this number, comes later.
    Unexplained(usize),
}

/// Returns the most serious doubt about any key.
pub(crate) fn find_doubt(facts: &Facts) -> Option<Doubt> {
    group_by_key(facts).iter().filter_map(|key| key.find_doubt(facts)).max()
}

fn group_by_key(facts: &Facts) -> Vec<Key> {
    let mut keys: Vec<Key> = (0..facts.keys_len()).map(|_| Key::default()).collect();
    for number in 0..facts.len() {
        let fact = facts.get(number);
        keys[fact.key].add(number, &fact);
    }
    keys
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
    /// The last change of unknown outcome.
    unknown_change: Option<usize>,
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
            None => self.unknown_change = Some(number),
        }
    }

    /// The fewest facts that violate eventual consistency on this key.
    fn find_violation(&self, facts: &Facts) -> Option<Vec<usize>> {
        let early_reads =
            self.reads.iter().filter_map(|read| self.find_read_before_write(facts, *read));
        let early_read = early_reads.min_by_key(Vec::len);
        if early_read.is_some() || self.unknown_change.is_some() {
            return early_read;
        }
        self.find_disagreement(facts, &self.late_reads(facts))
    }

    fn find_doubt(&self, facts: &Facts) -> Option<Doubt> {
        let change = self.unknown_change?;
        let mut reads = self.late_reads(facts);
        self.find_disagreement(facts, &reads)?;
        let is_unknown = |writer: &usize| facts.get(*writer).answered.is_none();
        let is_of_unknown_change = |value| self.writers_of(value).iter().any(is_unknown);
        reads.retain(|read| !facts.get(*read).reads.is_some_and(is_of_unknown_change));
        let is_explained = self.find_disagreement(facts, &reads).is_none();
        Some(if is_explained { Doubt::Spreading } else { Doubt::Unexplained(change) })
    }

    /// The last reads that were invoked after the last response to a change.
    fn late_reads(&self, facts: &Facts) -> Vec<usize> {
        let is_late = |read: &usize| facts.get(*read).invoked > self.quiet_from;
        self.last_reads.values().copied().filter(is_late).collect()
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

    /// The facts that show that these reads differ or miss every write.
    fn find_disagreement(&self, facts: &Facts, reads: &[usize]) -> Option<Vec<usize>> {
        let first = *reads.first()?;
        let first_value = facts.get(first).reads?;
        let mut reads_to_compare = reads.iter().copied();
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
