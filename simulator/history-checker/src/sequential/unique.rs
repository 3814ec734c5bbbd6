//! Decides sequential consistency of a history that writes each value once, by choosing only the order of its writes.
//!
//! ```text
//!   saturate the graph ─▶ schedule all operations ─▶ consistent
//!        │ cycle    ▲              │ deadlock
//!        ▼          └─── choice ◀──┘
//!   undo the last choice, and take its next alternative
//! ```
//! The schedule follows real time where the graph allows it. In a history of a real store that is nearly always right,
//! so few choices are needed.

use alloc::{collections::BTreeSet, vec, vec::Vec};

use super::graph::{Closure, Graph, Node, State};
use crate::linearizability::{Limits, ReachedLimit};

/// One way out of a deadlock: these operations come in this order.
type Alternative = Vec<usize>;

/// A deadlock and its alternatives. Every valid order satisfies one of the alternatives.
struct Choice {
    /// The alternatives that have not been tried yet, in reverse order.
    remaining: Vec<Alternative>,
    /// How to undo the current alternative: the number of edges before it was added, and the nodes that it activated.
    edges_len: usize,
    activated: Vec<usize>,
}

/// True if some order of the graph's operations explains all responses.
pub(super) fn has_order(mut graph: Graph, limits: &mut Limits) -> Result<bool, ReachedLimit> {
    let mut choices: Vec<Choice> = Vec::new();
    loop {
        if let Some(closure) = graph.saturate(limits)? {
            let mut schedule = Schedule::new(&graph, &closure);
            let Some(blocked) = schedule.run(limits)? else { return Ok(true) };
            let remaining = schedule.alternatives(blocked);
            let edges_len = graph.edges.len();
            choices.push(Choice { remaining, edges_len, activated: Vec::new() });
        }
        loop {
            let Some(choice) = choices.last_mut() else { return Ok(false) };
            if choice.take_next(&mut graph) {
                break;
            }
            choices.pop();
        }
    }
}

impl Choice {
    /// Replaces the current alternative by the next. Returns false if there is none.
    fn take_next(&mut self, graph: &mut Graph) -> bool {
        graph.edges.truncate(self.edges_len);
        self.activated.drain(..).for_each(|node| graph.nodes[node].is_active = false);
        let Some(alternative) = self.remaining.pop() else { return false };
        graph.edges.extend(alternative.windows(2).map(|pair| (pair[0], pair[1])));
        self.activated.extend(alternative.into_iter().filter(|node| !graph.nodes[*node].is_active));
        self.activated.iter().for_each(|node| graph.nodes[*node].is_active = true);
        true
    }
}

/// Does the operations one by one. It never overwrites a value that an operation still has to read.
struct Schedule<'a> {
    graph: &'a Graph,
    closure: &'a Closure,
    /// For each node, the earliest response among the node and its successors.
    deadlines: Vec<usize>,
    /// For each node, the number of unfinished predecessors and the number of unfinished readers.
    waiting: Vec<usize>,
    unserved: Vec<usize>,
    is_done: Vec<bool>,
    states: Vec<State>,
    /// The nodes without unfinished predecessors. Nodes that write nothing come first, since running them early can
    /// only help.
    ready: BTreeSet<(bool, usize, usize)>,
    /// For each key, the nodes that wait for a change of its state or of its readers.
    blocked: Vec<Vec<usize>>,
}

impl<'a> Schedule<'a> {
    fn new(graph: &'a Graph, closure: &'a Closure) -> Self {
        let count = graph.nodes.len();
        let mut schedule = Self {
            graph,
            closure,
            deadlines: graph.nodes.iter().map(|node| node.answered).collect(),
            waiting: vec![0; count],
            unserved: vec![0; count],
            is_done: vec![false; count],
            states: vec![State::Initial; graph.keys_len],
            ready: BTreeSet::new(),
            blocked: vec![Vec::new(); graph.keys_len],
        };
        for &node in closure.order.iter().rev() {
            for &next in &closure.successors[node] {
                schedule.waiting[next] += 1;
                schedule.deadlines[node] = schedule.deadlines[node].min(schedule.deadlines[next]);
            }
        }
        for (_, state) in graph.reads() {
            if let State::WrittenBy(source) = state {
                schedule.unserved[source] += 1;
            }
        }
        (0..count).for_each(|node| schedule.offer(node));
        schedule
    }

    fn offer(&mut self, node: usize) {
        if self.waiting[node] == 0 {
            self.ready.insert((self.graph.nodes[node].is_write, self.deadlines[node], node));
        }
    }

    /// Runs operations until none can proceed. After a deadlock, returns the blocked node with the earliest deadline.
    fn run(&mut self, limits: &mut Limits) -> Result<Option<usize>, ReachedLimit> {
        let mut attempts = 0_u64;
        while let Some((.., node)) = self.ready.pop_first() {
            attempts += 1;
            limits.spend(u64::from(attempts.is_multiple_of(8)), 0)?;
            if self.is_blocked(node) {
                self.blocked[self.graph.nodes[node].key].push(node);
            } else {
                self.apply(node);
            }
        }
        Ok(self.blocked.iter().flatten().copied().min_by_key(|node| self.deadlines[*node]))
    }

    /// True if the node cannot run in its key's current state. The initial state never blocks a write, because the
    /// graph already puts its readers before all writes.
    fn is_blocked(&self, node: usize) -> bool {
        let Node { key, is_write, reads, mismatches, is_active, .. } = self.graph.nodes[node];
        let state = self.states[key];
        let is_needed = matches!(state, State::WrittenBy(current)
            if self.unserved[current] > usize::from(reads == Some(state)));
        mismatches == Some(state) || (is_write && is_active && is_needed)
    }

    fn apply(&mut self, node: usize) {
        let Node { key, is_write, reads, is_active, .. } = self.graph.nodes[node];
        self.is_done[node] = true;
        if is_active {
            assert!(reads.is_none_or(|state| state == self.states[key]), "a read finds its value");
            if let Some(State::WrittenBy(source)) = reads {
                self.unserved[source] -= 1;
            }
            if is_write {
                self.states[key] = State::WrittenBy(node);
            }
            if is_write || matches!(reads, Some(State::WrittenBy(it)) if self.unserved[it] <= 1) {
                core::mem::take(&mut self.blocked[key])
                    .into_iter()
                    .for_each(|node| self.offer(node));
            }
        }
        for &next in &self.closure.successors[node] {
            self.waiting[next] -= 1;
            self.offer(next);
        }
    }

    /// The ways out of the deadlock of this node, the most likely one last.
    fn alternatives(&self, mut blocked: usize) -> Vec<Alternative> {
        let nodes = &self.graph.nodes;
        // Each write in the chain waits for a reader of its key's current value, and that reader waits for the next
        // write in the chain.
        let mut chain: Vec<(usize, usize)> = Vec::new();
        loop {
            let state = self.states[nodes[blocked].key];
            let current = match state {
                State::WrittenBy(current) if nodes[blocked].is_write => current,
                _ => return self.alternatives_of_mismatch(blocked, state),
            };
            if let Some(start) = chain.iter().position(|(write, _)| *write == blocked) {
                let lateness = |(write, current): &&(usize, usize)| {
                    nodes[*write].invoked.saturating_sub(self.deadlines[*current])
                };
                let &(write, current) =
                    chain[start..].iter().min_by_key(lateness).expect("it has one");
                return vec![vec![current, write], vec![write, current]];
            }
            chain.push((blocked, current));
            let is_reader = |(read, found): &(usize, State)| {
                *found == state && *read != blocked && !self.is_done[*read]
            };
            let (reader, _) = self.graph.reads().find(is_reader).expect("the value is needed");
            let awaited = self.blocked.iter().flatten().copied();
            let awaited =
                awaited.filter(|node| *node == reader || self.closure.precedes(*node, reader));
            blocked =
                awaited.min_by_key(|node| self.deadlines[*node]).expect("the reader is not done");
        }
    }

    /// A failed compare-and-set comes before the value that it expected, or after a write that replaces it.
    fn alternatives_of_mismatch(&self, mismatch: usize, state: State) -> Vec<Alternative> {
        let nodes = &self.graph.nodes;
        let current = if let State::WrittenBy(current) = state { Some(current) } else { None };
        let may_replace = |write: &usize| {
            let Node { key, is_write, reads, .. } = nodes[*write];
            key == nodes[mismatch].key
                && is_write
                && reads.is_none_or(|found| found == state)
                && current.is_none_or(|current| {
                    current != *write && !self.closure.precedes(*write, current)
                })
                && !self.closure.precedes(mismatch, *write)
        };
        let mut writes: Vec<usize> = (0..nodes.len()).filter(may_replace).collect();
        writes.sort_by_key(|write| {
            core::cmp::Reverse(nodes[*write].invoked.abs_diff(nodes[mismatch].invoked))
        });
        let after =
            writes.into_iter().map(|write| current.into_iter().chain([write, mismatch]).collect());
        current.map(|current| vec![mismatch, current]).into_iter().chain(after).collect()
    }
}
