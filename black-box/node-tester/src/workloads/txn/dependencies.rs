//! [`Dependency`]: a reason why one transaction must come before another, inferred from what reads found.
//!
//! The longest read of a list shows the order of its appends. A register shows less: `null` comes before every value,
//! and a value that a transaction read comes before the one that it then wrote.

use std::collections::{BTreeMap, BTreeSet};

use super::{
    isolation::{Cycles, Isolation, Order},
    reads::{incompatible_read, longest_read},
    transaction::{Fate, Key, Read, Transactions},
};

/// The maximum number of anti-dependencies from one read to unordered writes. The writes that ended first are used.
/// This limit keeps the graph linear in size, and only matters if `--max-writes-per-key` exceeds it.
const MISSED_WRITES_MAX: usize = 32;

/// The kinds of dependencies between two transactions, ordered from the easiest to the hardest to explain.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Kind {
    /// The second transaction wrote a key after the first had written it.
    WriteWrite,
    /// The second transaction read what the first wrote.
    WriteRead,
    /// An anti-dependency: the first transaction read a key without seeing the second's write.
    ReadWrite,
    /// The same client sent the second transaction after the first had ended.
    Session,
    /// The second transaction began after the first had ended.
    RealTime,
}

/// An edge of the graph.
#[derive(Clone, Copy, Debug)]
pub(super) struct Dependency<'a> {
    pub(super) from: usize,
    pub(super) to: usize,
    pub(super) kind: Kind,
    /// The evidence for the dependency; `None` for session and real-time dependencies.
    pub(super) reason: Option<Reason<'a>>,
}

/// The read and the write that show a dependency.
#[derive(Clone, Copy, Debug)]
pub(super) struct Reason<'a> {
    pub(super) key: i64,
    /// The read involved. For a `WriteWrite`, this is the read that reveals the order of the writes.
    pub(super) read: &'a Read,
    /// The value that the first transaction wrote. For a `ReadWrite`, the value that the second transaction wrote.
    pub(super) value: i64,
    /// For a `WriteWrite`, the value that the second transaction wrote.
    pub(super) later_value: Option<i64>,
    /// For a `ReadWrite` on a register: the writer of the value that was read. It is only set if nothing but real time
    /// orders the two writes.
    pub(super) earlier_writer: Option<usize>,
    /// For a `WriteWrite` inferred from atomic visibility: the key and value through which the reader observed the
    /// first transaction.
    pub(super) seen: Option<(i64, i64)>,
}

impl<'a> Reason<'a> {
    pub(super) const fn new(key: i64, read: &'a Read, value: i64) -> Self {
        Self { key, read, value, later_value: None, earlier_writer: None, seen: None }
    }
}

/// The outgoing dependencies of each transaction.
pub(super) type Graph<'a> = Vec<Vec<Dependency<'a>>>;

/// All dependencies that matter for `isolation`, except those of real time, which are too many to list.
pub(super) fn infer<'a>(transactions: &'a Transactions<'_>, isolation: Isolation) -> Graph<'a> {
    let mut graph = vec![Vec::new(); transactions.history.len()];
    for (name, key) in &transactions.keys {
        let mut inference =
            Inference { transactions, isolation, name: *name, key, graph: &mut graph };
        inference.add_write_reads();
        if transactions.has_lists {
            inference.add_list_order();
        } else {
            inference.add_register_order();
        }
    }

    if isolation.order == Order::Session {
        let mut last_commits: BTreeMap<usize, usize> = BTreeMap::new();
        for (to, operation) in transactions.history.iter().enumerate() {
            if let Some(&from) = last_commits.get(&operation.client) {
                graph[from].push(Dependency { from, to, kind: Kind::Session, reason: None });
            }
            if transactions.fates[to] == Fate::Committed {
                last_commits.insert(operation.client, to);
            }
        }
    }
    graph
}

struct Inference<'a, 'b> {
    transactions: &'a Transactions<'a>,
    isolation: Isolation,
    name: i64,
    key: &'a Key,
    graph: &'b mut Graph<'a>,
}

impl<'a> Inference<'a, '_> {
    fn writer(&self, value: i64) -> usize {
        self.key.writes[&value].transaction
    }

    const fn reason(&self, read: &'a Read, value: i64) -> Reason<'a> {
        Reason::new(self.name, read, value)
    }

    fn add(&mut self, from: usize, kind: Kind, to: usize, reason: Reason<'a>) {
        let fates = &self.transactions.fates;
        if from != to && fates[from] != Fate::Aborted && fates[to] != Fate::Aborted {
            self.graph[from].push(Dependency { from, to, kind, reason: Some(reason) });
        }
    }

    fn add_write_write(&mut self, read: &'a Read, earlier: i64, later: i64) {
        let reason = Reason { later_value: Some(later), ..self.reason(read, earlier) };
        self.add(self.writer(earlier), Kind::WriteWrite, self.writer(later), reason);
    }

    fn add_read_write(&mut self, read: &'a Read, missed: i64) {
        self.add(read.transaction, Kind::ReadWrite, self.writer(missed), self.reason(read, missed));
    }

    fn has_anti_dependencies(&self) -> bool {
        self.isolation.cycles > Cycles::Flow
    }

    /// When the transaction that wrote `value` ended, or `u64::MAX` if it is not known to have committed.
    fn end(&self, value: i64) -> u64 {
        let writer = self.writer(value);
        let is_committed = self.transactions.fates[writer] == Fate::Committed;
        if is_committed { self.transactions.history[writer].end.order } else { u64::MAX }
    }

    fn first_to_end(&self, values: impl Iterator<Item = i64>) -> Vec<i64> {
        let mut values: Vec<i64> = values.collect();
        values.sort_by_cached_key(|value| self.end(*value));
        values.truncate(MISSED_WRITES_MAX);
        values
    }

    /// For each suffix of `values`, the value whose transaction ended first.
    fn first_to_end_from(&self, values: &[i64]) -> Vec<i64> {
        let mut firsts = values.to_vec();
        for position in (1..firsts.len()).rev() {
            if self.end(firsts[position]) < self.end(firsts[position - 1]) {
                firsts[position - 1] = firsts[position];
            }
        }
        firsts
    }

    fn add_write_reads(&mut self) {
        for read in &self.key.reads {
            if let Some(&value) = read.found.last() {
                self.add(
                    self.writer(value),
                    Kind::WriteRead,
                    read.transaction,
                    self.reason(read, value),
                );
            }
        }
    }

    fn add_list_order(&mut self) {
        let Some(longest) = longest_read(self.key) else { return };

        // Reads that disagree about the order of a list imply no order at all.
        if incompatible_read(self.key).is_some() {
            return;
        }
        for pair in longest.found.windows(2) {
            self.add_write_write(longest, pair[0], pair[1]);
        }
        if !self.has_anti_dependencies() {
            return;
        }

        // An acknowledged append that no read returned must come after all appends that were read.
        let listed: BTreeSet<i64> = longest.found.iter().copied().collect();
        let unseen = self.first_to_end(
            self.transactions.certain_writes(self.key).filter(|value| !listed.contains(value)),
        );
        if let Some(&last) = longest.found.last() {
            for &later in &unseen {
                self.add_write_write(longest, last, later);
            }
        }

        let order: Vec<i64> = longest.found.iter().chain(unseen.first()).copied().collect();
        let first_to_end = self.first_to_end_from(&order);
        for read in self.key.reads.iter().filter(|read| read.own.is_empty()) {
            let length = read.found.len();
            let next = longest.found.get(length).map_or(unseen.as_slice(), std::slice::from_ref);
            // The edge to the earliest acknowledged append is redundant, but gives the shortest cycle for a stale read.
            let oldest = first_to_end.get(length).filter(|oldest| !next.contains(oldest));
            for missed in next.iter().chain(oldest) {
                self.add_read_write(read, *missed);
            }
        }
    }

    fn add_register_order(&mut self) {
        // If a transaction reads one value and then writes another to the same key, the value read comes first.
        let mut successors: BTreeMap<i64, Vec<i64>> = BTreeMap::new();
        for read in self.key.reads.iter().filter(|read| read.is_first) {
            let (Some(&earlier), Some(&later)) =
                (read.found.last(), self.key.last_writes.get(&read.transaction))
            else {
                continue;
            };
            if self.key.writes[&earlier].is_last {
                self.add_write_write(read, earlier, later);
                successors.entry(earlier).or_default().push(later);
            }
        }
        if !self.has_anti_dependencies() {
            return;
        }

        let certain: Vec<i64> = self.transactions.certain_writes(self.key).collect();
        let after_null = self.first_to_end(certain.iter().copied());
        let first_to_end = self.first_to_end_from(&certain);
        for read in self.key.reads.iter().filter(|read| read.own.is_empty()) {
            let missed = read.found.last().map_or(Some(&after_null), |value| successors.get(value));
            for value in missed.into_iter().flatten().take(MISSED_WRITES_MAX) {
                self.add_read_write(read, *value);
            }

            // Under a model with real-time order, a write also overwrites every write that had ended before it began.
            if self.isolation.order != Order::RealTime {
                continue;
            }
            let Some(&found) = read.found.last() else { continue };
            let earlier = self.writer(found);
            let first_later = certain
                .partition_point(|value| !self.transactions.precedes(earlier, self.writer(*value)));
            if let Some(&value) = first_to_end.get(first_later) {
                let reason = Reason { earlier_writer: Some(earlier), ..self.reason(read, value) };
                self.add(read.transaction, Kind::ReadWrite, self.writer(value), reason);
            }
        }
    }
}
