//! Finds the shortest cycle of dependencies that a model forbids.
//!
//! Strongly connected components show in linear time whether a cycle exists. Only then do breadth-first searches look
//! for the shortest cycle, inside the components.
//!
//! - A *state* is a transaction plus a flag that says whether it was reached by an anti-dependency. If the model
//!   permits cycles with adjacent anti-dependencies, the search never follows two in a row. A shortest cycle of states
//!   visits no transaction twice.
//! - When computing components, real-time order is represented by a chain of extra nodes, one for the start of each
//!   transaction.
//! - A shortest cycle has at most one edge of real time: if A precedes B and C precedes D, then A precedes D or C
//!   precedes B. So a search follows dependencies only, and may close the cycle with such an edge.

use std::collections::{BTreeMap, VecDeque};

use super::{
    dependencies::{Dependency, Graph, Kind},
    isolation::{Cycles, Isolation, Order},
    transaction::Transactions,
};

/// Once a cycle is known, the search for a shorter cycle follows at most this many more edges.
const EDGES_MAX: usize = 3_000_000;

/// The edges of a cycle, in order.
pub(super) type Cycle<'a> = Vec<Dependency<'a>>;

/// Finds the shortest forbidden cycle. Among cycles of equal length, it prefers the simplest class.
pub(super) fn shortest_forbidden<'a>(
    transactions: &Transactions<'_>,
    graph: &Graph<'a>,
    isolation: Isolation,
) -> Option<Cycle<'a>> {
    let search = |cycles, order| Search::new(transactions, graph, cycles, order);
    if matches!(isolation.cycles, Cycles::Vanishing | Cycles::Fractured) {
        return find_fractured_read(graph, isolation.cycles)
            .or_else(|| search(Cycles::Flow, Order::None).shortest(usize::MAX));
    }

    let shortest = search(isolation.cycles, isolation.order).shortest(usize::MAX)?;

    // A cycle that a weaker model also forbids is easier to explain, provided that it is not longer.
    let mut orders = vec![Order::None, isolation.order];
    orders.dedup();
    for order in orders {
        for cycles in [Cycles::Writes, Cycles::Flow, Cycles::Nonadjacent, Cycles::All] {
            let is_simpler = cycles <= isolation.cycles
                && (cycles, order) != (isolation.cycles, isolation.order);
            if is_simpler && let Some(cycle) = search(cycles, order).shortest(shortest.len()) {
                return Some(cycle);
            }
        }
    }
    Some(shortest)
}

/// Finds a transaction that saw one write of another transaction, but missed a second write.
fn find_fractured_read<'a>(graph: &Graph<'a>, cycles: Cycles) -> Option<Cycle<'a>> {
    let step = |edge: &Dependency<'_>| edge.reason.map(|reason| reason.read.step);
    let of_kind = |kind| graph.iter().flatten().filter(move |edge| edge.kind == kind);
    let mut first_seen: BTreeMap<(usize, usize), &Dependency<'a>> = BTreeMap::new();
    for edge in of_kind(Kind::WriteRead) {
        let first = first_seen.entry((edge.from, edge.to)).or_insert(edge);
        *first = std::cmp::min_by_key(*first, edge, |edge| step(edge));
    }

    of_kind(Kind::ReadWrite).find_map(|missed| {
        let seen = *first_seen.get(&(missed.to, missed.from))?;
        (cycles == Cycles::Fractured || step(seen) < step(missed)).then(|| vec![*seen, *missed])
    })
}

/// The search for one class of cycles. The states of transaction `t` are `2t`, and `2t + 1` after an anti-dependency.
struct Search<'a, 'b> {
    transactions: &'b Transactions<'b>,
    graph: &'b Graph<'a>,
    cycles: Cycles,
    order: Order,
    components: Vec<usize>,
    edges_followed: usize,
}

impl<'a, 'b> Search<'a, 'b> {
    fn new(
        transactions: &'b Transactions<'b>,
        graph: &'b Graph<'a>,
        cycles: Cycles,
        order: Order,
    ) -> Self {
        let mut search =
            Self { transactions, graph, cycles, order, components: Vec::new(), edges_followed: 0 };
        search.components = components(&search.successors());
        search
    }

    /// The state to which an edge leads from `state`, if a cycle of this class may take it.
    fn follow(&self, state: usize, edge: &Dependency<'_>) -> Option<usize> {
        let is_allowed = match edge.kind {
            Kind::WriteWrite => true,
            Kind::WriteRead => self.cycles >= Cycles::Flow,
            Kind::ReadWrite => self.cycles >= Cycles::Nonadjacent && state.is_multiple_of(2),
            Kind::Session | Kind::RealTime => self.order != Order::None,
        };
        let is_marked = edge.kind == Kind::ReadWrite && self.cycles == Cycles::Nonadjacent;
        is_allowed.then(|| 2 * edge.to + usize::from(is_marked))
    }

    /// The adjacency lists of all states, followed by those of the extra nodes that represent real-time order.
    fn successors(&self) -> Vec<Vec<usize>> {
        let count = self.graph.len();
        let from_state = |state: usize| {
            // Odd states are only used to rule out adjacent anti-dependencies.
            if self.cycles != Cycles::Nonadjacent && !state.is_multiple_of(2) {
                return Vec::new();
            }
            self.graph[state / 2].iter().filter_map(|edge| self.follow(state, edge)).collect()
        };
        let mut successors: Vec<Vec<usize>> = (0..2 * count).map(from_state).collect();

        if self.order == Order::RealTime {
            let indexes: Vec<usize> = (0..count).collect();
            for earlier in 0..count {
                let later =
                    indexes.partition_point(|later| !self.transactions.precedes(earlier, *later));
                successors[2 * earlier].push(2 * count + later);
                successors[2 * earlier + 1].push(2 * count + later);
            }
            successors.extend((0..count).map(|link| vec![2 * link, 2 * count + link + 1]));
            successors.push(Vec::new());
        }
        successors
    }

    /// The shortest cycle of at most `length_max` edges. The length bound grows gradually, which keeps the searches
    /// small.
    fn shortest(mut self, length_max: usize) -> Option<Cycle<'a>> {
        let mut sizes = vec![0; self.components.len()];
        for component in &self.components {
            sizes[*component] += 1;
        }

        // Only a state in a component of several states can lie on a cycle.
        let starts: Vec<usize> =
            (0..2 * self.graph.len()).filter(|state| sizes[self.components[*state]] > 1).collect();

        let mut shortest: Option<Cycle<'a>> = None;
        let mut excluded = 1;
        for bound in [2, 3, 4, 8, usize::MAX].map(|bound| bound.min(length_max)) {
            for start in &starts {
                let limit = shortest.as_ref().map_or(bound, |cycle| cycle.len() - 1);
                let is_known = shortest.is_some() || length_max != usize::MAX;
                if limit <= excluded || (is_known && self.edges_followed > EDGES_MAX) {
                    return shortest;
                }
                if let Some(cycle) = self.search_from(*start, limit) {
                    // The limit on edges only applies once a cycle is known, so start counting here.
                    if !is_known {
                        self.edges_followed = 0;
                    }
                    shortest = Some(cycle);
                }
            }
            if shortest.is_some() {
                break;
            }
            excluded = bound;
        }
        shortest
    }

    /// The shortest cycle through `start` with at most `limit` edges. Its last edge may be a real-time dependency.
    fn search_from(&mut self, start: usize, limit: usize) -> Option<Cycle<'a>> {
        let mut parents: BTreeMap<usize, (usize, Dependency<'a>)> = BTreeMap::new();
        let mut queue = VecDeque::from([(start, 1)]);
        while let Some((state, length)) = queue.pop_front() {
            let edges = &self.graph[state / 2];
            self.edges_followed += edges.len() + 1;
            let closing = edges
                .iter()
                .filter(|edge| self.follow(state, edge) == Some(start))
                .min_by_key(|edge| edge.kind);
            if let Some(closing) = closing.copied().or_else(|| self.real_time_edge(state, start)) {
                let mut cycle = vec![closing];
                let mut state = state;
                while let Some((parent, edge)) = parents.get(&state) {
                    cycle.push(*edge);
                    state = *parent;
                }
                cycle.reverse();
                return Some(cycle);
            }

            if length >= limit {
                continue;
            }
            for edge in edges {
                let Some(next) = self.follow(state, edge) else { continue };
                if self.components[next] == self.components[start] && !parents.contains_key(&next) {
                    parents.insert(next, (state, *edge));
                    queue.push_back((next, length + 1));
                }
            }
        }
        None
    }

    fn real_time_edge(&self, state: usize, start: usize) -> Option<Dependency<'a>> {
        let from = state / 2;
        let to = start / 2;
        let exists = self.order == Order::RealTime
            && start.is_multiple_of(2)
            && self.transactions.precedes(from, to);
        exists.then_some(Dependency { from, to, kind: Kind::RealTime, reason: None })
    }
}

/// Labels each node with its strongly connected component, using an iterative version of Tarjan's algorithm.
fn components(successors: &[Vec<usize>]) -> Vec<usize> {
    const NONE: usize = usize::MAX;
    let count = successors.len();
    let mut numbers = vec![NONE; count];
    let mut lowest = vec![NONE; count];
    let mut components = vec![NONE; count];
    let mut open = Vec::new();

    // `path` replaces the call stack. Each entry is a node and the position of its next successor.
    let mut path = Vec::new();
    let mut visited = 0;
    for root in 0..count {
        if numbers[root] == NONE {
            path.push((root, 0));
        }
        while let Some((node, position)) = path.pop() {
            if position == 0 {
                numbers[node] = visited;
                lowest[node] = visited;
                visited += 1;
                open.push(node);
            } else if components[successors[node][position - 1]] == NONE {
                lowest[node] = lowest[node].min(lowest[successors[node][position - 1]]);
            }
            if let Some(&next) = successors[node].get(position) {
                path.push((node, position + 1));
                if numbers[next] == NONE {
                    path.push((next, 0));
                }
            } else if lowest[node] == numbers[node] {
                // The node is the root of a component, which consists of this node and the open nodes that were visited
                // after it.
                while components[node] == NONE {
                    components[open.pop().expect("a node without a component is open")] = node;
                }
            }
        }
    }
    components
}
