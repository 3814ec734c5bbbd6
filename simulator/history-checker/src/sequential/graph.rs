//! [`Graph`]: which operations must come before which, in a history that writes each value once and deletes nothing.
//!
//! Each read then identifies its source write. The source comes before the read, and no other write of the key comes
//! between them. So another write that precedes the read also precedes the source, and a write that follows the source
//! also follows the read. [`Graph::saturate`] applies these two rules until nothing changes (Hangal and others 2004,
//! "TSOtool").

use alloc::{collections::BTreeMap, vec, vec::Vec};

use crate::{
    facts::Part,
    history::{OpInput, OpOutput, Operation},
    linearizability::{Limits, ReachedLimit},
    operation::OpEnd,
};

/// How many words of the matrix, or pairs of operations, count as one step.
const WORK_PER_STEP: usize = 256;

/// A state of a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum State {
    Initial,
    WrittenBy(usize),
    /// A value that no operation writes.
    Unwritten,
}

/// An operation.
#[derive(Clone, Debug)]
pub(super) struct Node {
    pub(super) key: usize,
    pub(super) is_write: bool,
    /// The state that the operation read.
    pub(super) reads: Option<State>,
    /// The state that a failed compare-and-set expected but did not find.
    pub(super) mismatches: Option<State>,
    /// False for a compare-and-set of unknown outcome that nothing needs so far. It then neither reads nor writes. A
    /// plain write of unknown outcome is always active: it can come last, where it changes no response.
    pub(super) is_active: bool,
    /// The positions of its invocation and its response in the history. They only guide the search.
    pub(super) invoked: usize,
    pub(super) answered: usize,
}

pub(super) struct Graph {
    pub(super) nodes: Vec<Node>,
    pub(super) keys_len: usize,
    /// The first node of each pair comes before the second.
    pub(super) edges: Vec<(usize, usize)>,
}

/// The transitive closure of a graph without a cycle.
pub(super) struct Closure {
    /// A row of bits for each node: the nodes that come after it.
    later: Vec<u64>,
    row_len: usize,
    pub(super) successors: Vec<Vec<usize>>,
    /// All nodes in a topological order.
    pub(super) order: Vec<usize>,
}

impl Closure {
    pub(super) fn precedes(&self, first: usize, second: usize) -> bool {
        self.later[first * self.row_len + second / 64] >> (second % 64) & 1 == 1
    }

    /// Notes that `second`, and all that is known to follow it, comes after `first`.
    fn extend(&mut self, first: usize, second: usize) {
        for word in 0..self.row_len {
            self.later[first * self.row_len + word] |= self.later[second * self.row_len + word];
        }
        self.later[first * self.row_len + second / 64] |= 1 << (second % 64);
    }
}

/// The value that an operation tries to write.
fn written_value(operation: &Operation) -> Option<&[u8]> {
    match (&operation.input.op, &operation.end) {
        (_, OpEnd::Ok(_, OpOutput::Mismatch)) => None,
        (OpInput::Write(value) | OpInput::CompareAndSet { new: value, .. }, _) => Some(value),
        _ => None,
    }
}

impl Graph {
    /// `None` if `part` deletes a key, or writes a value twice.
    pub(super) fn new(operations: &[Operation], part: &Part<'_>) -> Option<Self> {
        let indexes = part.operation_indexes();
        let write_only = part.write_only_indexes();
        let mut keys = BTreeMap::new();
        let mut writers = BTreeMap::new();
        let mut latest = BTreeMap::new();
        let mut edges = Vec::new();
        for (node, operation) in indexes.iter().map(|index| &operations[*index]).enumerate() {
            let key = operation.input.key.as_slice();
            let next = keys.len();
            keys.entry(key).or_insert(next);
            let earlier =
                written_value(operation).and_then(|value| writers.insert((key, value), node));
            if earlier.is_some() || operation.input.op == OpInput::Delete {
                return None;
            }
            edges.extend(latest.insert(operation.process, node).map(|previous| (previous, node)));
        }
        let node = |index: &usize| {
            let operation = &operations[*index];
            let key = operation.input.key.as_slice();
            let state = |value: &Option<Vec<u8>>| {
                value.as_deref().map_or(State::Initial, |value| {
                    writers
                        .get(&(key, value))
                        .map_or(State::Unwritten, |writer| State::WrittenBy(*writer))
                })
            };
            let (reads, mismatches) = match (&operation.input.op, &operation.end) {
                _ if write_only.contains(index) => (None, None),
                (OpInput::CompareAndSet { expected, .. }, OpEnd::Ok(_, OpOutput::Mismatch)) => {
                    (None, Some(state(expected)))
                }
                (OpInput::CompareAndSet { expected: value, .. }, _)
                | (_, OpEnd::Ok(_, OpOutput::Found(value))) => (Some(state(value)), None),
                _ => (None, None),
            };
            let answered = if let OpEnd::Ok(at, _) = operation.end { at } else { usize::MAX };
            Node {
                key: keys[key],
                is_write: written_value(operation).is_some(),
                reads,
                mismatches,
                is_active: answered != usize::MAX || reads.is_none(),
                invoked: operation.invoked,
                answered,
            }
        };
        let mut graph =
            Self { nodes: indexes.iter().map(node).collect(), keys_len: keys.len(), edges };
        graph.activate_sources();
        Some(graph)
    }

    /// Activates every write whose value was read, because such a write must have happened.
    fn activate_sources(&mut self) {
        let mut unfollowed: Vec<usize> =
            (0..self.nodes.len()).filter(|node| self.nodes[*node].is_active).collect();
        while let Some(node) = unfollowed.pop() {
            if let Some(State::WrittenBy(source)) = self.nodes[node].reads {
                self.edges.push((source, node));
                if !core::mem::replace(&mut self.nodes[source].is_active, true) {
                    unfollowed.push(source);
                }
            }
        }
    }

    /// The active nodes that read, each with the state that it has found.
    pub(super) fn reads(&self) -> impl Iterator<Item = (usize, State)> {
        let active = self.nodes.iter().enumerate().filter(|(_, details)| details.is_active);
        active.filter_map(|(node, details)| Some((node, details.reads?)))
    }

    /// Adds the edges that the existing edges imply. Returns `None` if no order satisfies all edges.
    pub(super) fn saturate(
        &mut self,
        limits: &mut Limits,
    ) -> Result<Option<Closure>, ReachedLimit> {
        loop {
            let Some(mut closure) = self.close(limits)? else { return Ok(None) };
            let mut writes = vec![Vec::new(); self.keys_len];
            for &node in &closure.order {
                let Node { key, is_write, is_active, .. } = self.nodes[node];
                writes[key].extend((is_write && is_active).then_some(node));
            }
            let mut added = Vec::new();
            for (read, state) in self.reads() {
                let writes = &writes[self.nodes[read].key];
                let count = added.len();
                if state == State::Unwritten {
                    return Ok(None);
                }
                infer(&mut closure, read, state, writes, &mut added);
                let work = 4 * writes.len() + (added.len() - count) * closure.row_len;
                limits.spend((work / WORK_PER_STEP) as u64, self.bytes(added.len()))?;
            }
            if added.is_empty() {
                return Ok(Some(closure));
            }
            self.edges.append(&mut added);
        }
    }

    /// The approximate memory use of the graph and its closure, with `added` more edges.
    const fn bytes(&self, added: usize) -> u64 {
        let count = self.nodes.len() as u64;
        count * count / 8 + 32 * (self.edges.len() + added) as u64
    }

    /// `None` if there is a cycle.
    fn close(&self, limits: &mut Limits) -> Result<Option<Closure>, ReachedLimit> {
        let count = self.nodes.len();
        let row_len = self.nodes.len().div_ceil(64);
        let work = (count + self.edges.len()) as u64 * (row_len as u64 + 8);
        limits.spend(1 + work / WORK_PER_STEP as u64, self.bytes(0))?;
        let mut successors = vec![Vec::new(); count];
        let mut waiting = vec![0_usize; count];
        for &(first, second) in &self.edges {
            successors[first].push(second);
            waiting[second] += 1;
        }
        let mut order: Vec<usize> = (0..count).filter(|node| waiting[*node] == 0).collect();
        for position in 0..count {
            let Some(&node) = order.get(position) else { return Ok(None) };
            for &next in &successors[node] {
                waiting[next] -= 1;
                order.extend((waiting[next] == 0).then_some(next));
            }
        }
        let later = vec![0; count * row_len];
        let mut closure = Closure { later, row_len, successors: Vec::new(), order: Vec::new() };
        for &node in order.iter().rev() {
            for &next in &successors[node] {
                if !closure.precedes(node, next) {
                    closure.extend(node, next);
                }
            }
        }
        Ok(Some(Closure { successors, order, ..closure }))
    }
}

/// Applies both inference rules to one read. `writes` are the writes of its key in topological order, so that most
/// edges follow from the first few and need not be added.
fn infer(
    closure: &mut Closure,
    read: usize,
    state: State,
    writes: &[usize],
    added: &mut Vec<(usize, usize)>,
) {
    let source = if let State::WrittenBy(source) = state { Some(source) } else { None };
    let others = || writes.iter().copied().filter(|write| *write != read && Some(*write) != source);
    for write in others() {
        let is_later = source.is_none_or(|source| closure.precedes(source, write));
        if is_later && !closure.precedes(read, write) {
            closure.extend(read, write);
            added.push((read, write));
        }
    }
    let Some(source) = source else { return };
    let mut latest = None;
    for write in others().rev() {
        let is_implied = latest.is_some_and(|latest| closure.precedes(write, latest));
        if !is_implied && closure.precedes(write, read) && !closure.precedes(write, source) {
            closure.extend(write, source);
            added.push((write, source));
            latest = Some(write);
        }
    }
}
