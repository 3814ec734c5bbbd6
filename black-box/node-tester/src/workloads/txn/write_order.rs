//! Decides the order of the writes that no read reveals, for snapshot isolation and serializability.
//!
//! If two transactions write the same key, one of them comes first: it commits before the second starts, and all
//! readers of its value start before the second commits. A history is valid if all such pairs can be ordered without a
//! cycle. The problem is NP-complete (Papadimitriou 1979), but real histories leave few choices:
//!
//! 1. Put all starts and commits into an order that satisfies the known dependencies.
//! 2. Find two consecutive writers of a key for which this order is wrong. If there are none, it explains the history.
//! 3. Choose one of them as the first, and reorder. After a cycle, try the other. If both fail, go back to the latest
//!    choice that is part of these cycles (conflict-directed backjumping).

use std::collections::{BTreeMap, BTreeSet};

use super::{
    dependencies::{Graph, Kind},
    isolation::{Cycles, Isolation, Order},
    reads::longest_read,
    topological::TopologicalOrder,
    transaction::{Key, Transactions},
};

/// The search gives up after this many steps, plus [`STEPS_PER_TRANSACTION`] for each transaction.
const STEPS_MAX: usize = 3_000_000;
const STEPS_PER_TRANSACTION: usize = 1_000;

/// The result of the search.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum WriteOrder {
    Found,
    Impossible(Contradiction),
    GivenUp,
}

/// Transactions that no order explains.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Contradiction {
    /// A key, and two of its writers for which both orders lead to a cycle.
    pub(super) writers: Option<(i64, [usize; 2])>,
    /// The transactions on the cycles.
    pub(super) involved: BTreeSet<usize>,
}

/// Searches for an order of all writes that agrees with the dependencies in `graph`.
pub(super) fn search(
    transactions: &Transactions<'_>,
    graph: &Graph<'_>,
    isolation: Isolation,
) -> WriteOrder {
    let events = Events { count: graph.len(), has_snapshots: isolation.cycles != Cycles::All };
    let edges = events.known_edges(transactions, graph, isolation.order);
    let keys: Vec<KeyVersions> = transactions
        .keys
        .iter()
        .map(|(name, key)| KeyVersions { name: *name, versions: versions(transactions, key) })
        .collect();
    let mut keys_of = vec![Vec::new(); events.count];
    for (key, KeyVersions { versions, .. }) in keys.iter().enumerate() {
        for version in versions {
            version.readers.iter().for_each(|reader| keys_of[*reader].push(key));
            keys_of[version.writer].push(key);
        }
    }

    // A read-only transaction keeps rank 0, which places it right after the writes that it has read.
    let mut ranks = vec![0; 3 * events.count + 1];
    for writer in transactions.keys.values().flat_map(|key| key.last_writes.keys()) {
        ranks[2 * writer..2 * writer + 2].fill(writer + 1);
    }

    let mut search = Search {
        events,
        order: TopologicalOrder::new(&ranks, &edges),
        keys: &keys,
        keys_of,
        unchecked: (0..keys.len()).collect(),
        choices: Vec::new(),
        steps: 0,
    };
    search.run(&edges).err().unwrap_or(WriteOrder::Found)
}

/// A key, and the versions of it that the search has to order.
struct KeyVersions {
    name: i64,
    versions: Vec<Version>,
}

/// The last write of a transaction to a key.
struct Version {
    writer: usize,
    readers: Vec<usize>,
}

/// The versions of a key whose order is unknown: all versions of a register, or the appends to a list that were never
/// read.
fn versions(transactions: &Transactions<'_>, key: &Key) -> Vec<Version> {
    let mut readers: BTreeMap<i64, Vec<usize>> =
        transactions.certain_writes(key).map(|value| (value, Vec::new())).collect();
    if transactions.has_lists {
        for value in longest_read(key).into_iter().flat_map(|read| &read.found) {
            readers.remove(value);
        }
    } else {
        for read in key.reads.iter().filter(|read| read.is_first) {
            if let Some(readers) = read.found.last().and_then(|value| readers.get_mut(value)) {
                readers.push(read.transaction);
            }
        }
    }
    let version = |(value, readers)| Version { writer: key.writes[&value].transaction, readers };
    readers.into_iter().map(version).collect()
}

/// Numbers the events. Transaction `t` starts at event `2t` and commits at event `2t + 1`. Without snapshots, both
/// happen at `2t`. Higher numbers are the extra nodes that represent real-time order.
#[derive(Clone, Copy)]
struct Events {
    count: usize,
    has_snapshots: bool,
}

impl Events {
    const fn start(transaction: usize) -> usize {
        2 * transaction
    }

    fn commit(self, transaction: usize) -> usize {
        2 * transaction + usize::from(self.has_snapshots)
    }

    fn transaction(self, event: usize) -> Option<usize> {
        let transaction = event / 2;
        (transaction < self.count).then_some(transaction)
    }

    fn known_edges(
        self,
        transactions: &Transactions<'_>,
        graph: &Graph<'_>,
        order: Order,
    ) -> Vec<(usize, usize)> {
        let mut edges: Vec<(usize, usize)> = Vec::new();
        edges.extend(graph.iter().flatten().map(|edge| match edge.kind {
            Kind::ReadWrite => (Self::start(edge.from), self.commit(edge.to)),
            _ => (self.commit(edge.from), Self::start(edge.to)),
        }));

        let all: Vec<usize> = (0..self.count).collect();
        for &transaction in &all {
            let start = Self::start(transaction);
            let commit = self.commit(transaction);
            if self.has_snapshots {
                edges.push((start, commit));
            }
            if order == Order::RealTime {
                // A chain of extra nodes represents real-time order with a linear number of edges.
                let link = |transaction: usize| 2 * self.count + transaction;
                let later =
                    all.partition_point(|later| !transactions.precedes(transaction, *later));
                edges.extend([(link(transaction), start), (commit, link(later))]);
                edges.push((link(transaction), link(transaction + 1)));
            }
        }
        edges
    }
}

/// Two versions of a key, the earlier one first.
#[derive(Clone, Copy)]
struct Pair {
    key: usize,
    versions: [usize; 2],
}

struct Choice {
    pair: Pair,
    /// The number of edges before this choice, to which the graph is truncated when the choice is undone.
    edge_count: usize,
    /// Why the opposite order has failed, if it was tried.
    opposite: Option<Conflict>,
}

/// The choices and the transactions that are involved in one or more cycles.
#[derive(Default)]
struct Conflict {
    /// Positions in [`Search::choices`].
    choices: BTreeSet<usize>,
    transactions: BTreeSet<usize>,
}

struct Search<'a> {
    events: Events,
    /// The current order of the events. Each edge is labelled with the position of the choice that added it.
    order: TopologicalOrder,
    keys: &'a [KeyVersions],
    /// For each transaction, the keys for which it writes or reads a version.
    keys_of: Vec<Vec<usize>>,
    /// The keys for which the order may be wrong.
    unchecked: BTreeSet<usize>,
    choices: Vec<Choice>,
    steps: usize,
}

impl<'a> Search<'a> {
    fn run(&mut self, known_edges: &[(usize, usize)]) -> Result<(), WriteOrder> {
        for &(from, to) in known_edges {
            self.add(from, to, None).map_err(|conflict| {
                WriteOrder::Impossible(Contradiction {
                    writers: None,
                    involved: conflict.transactions,
                })
            })?;
            self.spend(0)?;
        }

        while let Some(key) = self.unchecked.pop_first() {
            let mut versions: Vec<usize> = (0..self.keys[key].versions.len()).collect();
            versions.sort_by_cached_key(|version| self.position(key, *version));
            self.spend(versions.len())?;
            for consecutive in versions.windows(2) {
                // An earlier choice in this loop may have reordered the two versions.
                let pair =
                    self.in_current_order(Pair { key, versions: [consecutive[0], consecutive[1]] });
                let is_met = |(from, to)| self.order.position(from) < self.order.position(to);
                if !self.edges(pair).all(is_met) {
                    self.choose(pair)?;
                }
            }
        }
        Ok(())
    }

    fn spend(&mut self, steps: usize) -> Result<(), WriteOrder> {
        self.steps += steps;
        let steps_max = STEPS_MAX + STEPS_PER_TRANSACTION * self.events.count;
        if self.steps + self.order.steps > steps_max { Err(WriteOrder::GivenUp) } else { Ok(()) }
    }

    fn position(&self, key: usize, version: usize) -> usize {
        self.order.position(self.events.commit(self.keys[key].versions[version].writer))
    }

    fn in_current_order(&self, mut pair: Pair) -> Pair {
        pair.versions.sort_by_key(|version| self.position(pair.key, *version));
        pair
    }

    /// The edges that put two versions in this order.
    fn edges(&self, pair: Pair) -> impl Iterator<Item = (usize, usize)> + use<'a> {
        let events = self.events;
        let keys = self.keys;
        let [earlier, later] = pair.versions.map(|version| &keys[pair.key].versions[version]);
        let readers = earlier.readers.iter().filter(move |reader| **reader != later.writer);
        let overwrite = (events.commit(earlier.writer), Events::start(later.writer));
        readers
            .map(move |reader| (Events::start(*reader), events.commit(later.writer)))
            .chain([overwrite])
    }

    fn add(&mut self, from: usize, to: usize, choice: Option<usize>) -> Result<(), Conflict> {
        let events = self.events;
        let moved = self.order.add(from, to, choice).map_err(|cycle| Conflict {
            choices: cycle.iter().filter_map(|(_, choice)| *choice).collect(),
            transactions: cycle
                .iter()
                .filter_map(|(event, _)| events.transaction(*event))
                .collect(),
        })?;

        // Moving a transaction may invalidate the order of any key that it uses, so check these keys again.
        for transaction in moved.into_iter().filter_map(|event| events.transaction(event)) {
            self.unchecked.extend(&self.keys_of[transaction]);
        }
        Ok(())
    }

    /// Orders two versions. A pair for which both orders fail is tried again as soon as an earlier choice has changed.
    fn choose(&mut self, pair: Pair) -> Result<(), WriteOrder> {
        let mut open = vec![pair];
        while let Some(pair) = open.pop() {
            let pair = self.in_current_order(pair);
            let edge_count = self.order.edge_count();
            let mut choice = Choice { pair, edge_count, opposite: None };
            while let Err(conflict) = self.impose(choice.pair) {
                if choice.opposite.is_some() {
                    open.push(choice.pair);
                }
                choice = self.go_back(choice, conflict)?;
            }
            self.choices.push(choice);
            self.spend(1)?;
        }
        Ok(())
    }

    fn impose(&mut self, pair: Pair) -> Result<(), Conflict> {
        let position = Some(self.choices.len());
        self.edges(pair).try_for_each(|(from, to)| self.add(from, to, position))
    }

    /// Undoes a failed choice, and returns the choice to try next.
    fn go_back(
        &mut self,
        mut choice: Choice,
        mut conflict: Conflict,
    ) -> Result<Choice, WriteOrder> {
        loop {
            self.order.truncate(choice.edge_count);
            self.unchecked.insert(choice.pair.key);
            self.spend(conflict.transactions.len())?;
            conflict.choices.remove(&self.choices.len());
            let KeyVersions { name, versions } = &self.keys[choice.pair.key];
            let writers = choice.pair.versions.map(|version| versions[version].writer);
            conflict.transactions.extend(writers);
            let Some(opposite) = choice.opposite.take() else {
                choice.pair.versions.reverse();
                return Ok(Choice { opposite: Some(conflict), ..choice });
            };

            // Both orders have failed, so jump back to the latest choice that is involved in either conflict.
            conflict.choices.extend(opposite.choices);
            conflict.transactions.extend(opposite.transactions);
            let latest =
                conflict.choices.last().and_then(|latest| self.choices.drain(*latest..).next());
            let Some(latest) = latest else {
                let writers = Some((*name, writers));
                let involved = conflict.transactions;
                return Err(WriteOrder::Impossible(Contradiction { writers, involved }));
            };
            choice = latest;
        }
    }
}
