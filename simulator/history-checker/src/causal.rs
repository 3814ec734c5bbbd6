//! Causal consistency (Ahamad and others 1995, "Causal memory"): for each process, some order of all writes and its own
//! reads explains these reads and never puts an effect before its cause.
//!
//! The causes of an operation are the earlier operations of its process, the write that it read from, and their causes.
//! If another write of the same key is among the causes of a read, the reading process must order that write before the
//! write that was read, so it becomes a cause of the latter. A history is causally consistent if and only if this never
//! creates a cycle, and no read of the initial state has such a write among its causes (Bouajjani, Enea, Guerraoui and
//! Hamza 2017, "On verifying causal consistency", §5: CM).
//!
//! The operations of a process are sequential, so the causes of an operation are stored as a vector clock: for each
//! process, how many of its first operations are causes.

use alloc::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    vec,
    vec::Vec,
};

use crate::{
    facts::{Part, Source},
    linearizability::{Limits, ReachedLimit},
    operation::Process,
};

/// True if the facts in `part` are causally consistent.
///
/// # Errors
/// The limit that was reached before the result was known.
pub(crate) fn is_causal(part: &Part<'_>, limits: &mut Limits) -> Result<bool, ReachedLimit> {
    limits.spend(part.numbers().len() as u64, 0)?;
    let Some(graph) = CausalGraph::new(part) else {
        return Ok(false);
    };
    let bytes = graph.nodes.len() as u64 * graph.chains.len() as u64 * 4 * 2;
    limits.spend(0, bytes)?;
    let mut causes = Causes::new(&graph, graph.initial_counts());
    if !causes.propagate(None, (0..graph.nodes.len()).collect(), limits)? {
        return Ok(false);
    }
    for (observer, chain) in graph.chains.iter().enumerate() {
        let reads: VecDeque<usize> =
            chain.iter().copied().filter(|node| graph.nodes[*node].source.is_some()).collect();
        if reads.is_empty() {
            continue;
        }
        limits.spend(causes.counts.len() as u64 / 64, 0)?;
        let mut view = Causes::new(&graph, causes.counts.clone());
        if !view.propagate(Some(observer), reads, limits)? {
            return Ok(false);
        }
    }
    Ok(true)
}

/// What an operation read: the initial state, or what a node wrote.
#[derive(Clone, Copy)]
enum ReadSource {
    Initial,
    Write(usize),
}

struct Node {
    chain: usize,
    /// The node's position in its chain, counted from 1.
    rank: u32,
    key: usize,
    source: Option<ReadSource>,
    readers: Vec<usize>,
}

/// The operations that certainly happened, with a chain for each process.
struct CausalGraph {
    nodes: Vec<Node>,
    chains: Vec<Vec<usize>>,
    /// For each key and chain, the writes in the order of the chain.
    changes: BTreeMap<usize, BTreeMap<usize, Vec<usize>>>,
}

impl CausalGraph {
    /// `None` if a value was read that nobody wrote.
    fn new(part: &Part<'_>) -> Option<Self> {
        let certain = certain_facts(part)?;
        let mut node_of_fact = BTreeMap::new();
        let mut chain_of: BTreeMap<Process, usize> = BTreeMap::new();
        let mut graph = Self {
            nodes: Vec::with_capacity(certain.len()),
            chains: Vec::new(),
            changes: BTreeMap::new(),
        };
        for number in certain {
            let fact = part.get(number);
            let node = graph.nodes.len();
            let chain = *chain_of.entry(fact.process).or_insert(graph.chains.len());
            if chain == graph.chains.len() {
                graph.chains.push(Vec::new());
            }
            graph.chains[chain].push(node);
            let rank = u32::try_from(graph.chains[chain].len()).expect("far below 2^32 operations");
            if fact.writes.is_some() {
                graph.add_change(fact.key, chain, node);
            }
            node_of_fact.insert(number, node);
            graph.nodes.push(Node {
                chain,
                rank,
                key: fact.key,
                source: None,
                readers: Vec::new(),
            });
        }
        for (number, node) in &node_of_fact {
            match part.get(*number).source {
                Some(Source::Initial) => graph.nodes[*node].source = Some(ReadSource::Initial),
                Some(Source::Write(writer)) => {
                    let writer = node_of_fact[&writer];
                    graph.nodes[*node].source = Some(ReadSource::Write(writer));
                    graph.nodes[writer].readers.push(*node);
                }
                _ => {}
            }
        }
        Some(graph)
    }

    fn add_change(&mut self, key: usize, chain: usize, node: usize) {
        self.changes.entry(key).or_default().entry(chain).or_default().push(node);
    }

    /// The initial counts, in which each node's only cause is itself.
    fn initial_counts(&self) -> Vec<u32> {
        let mut counts = vec![0; self.nodes.len() * self.chains.len()];
        for (number, node) in self.nodes.iter().enumerate() {
            counts[number * self.chains.len() + node.chain] = node.rank;
        }
        counts
    }
}

/// The facts that certainly took effect: those with a response, and the writes that they read from. `None` if a value
/// was read that nobody wrote.
fn certain_facts(part: &Part<'_>) -> Option<Vec<usize>> {
    let is_answered = |number: &usize| part.get(*number).answered.is_some();
    let mut unfollowed: Vec<usize> = part.numbers().iter().copied().filter(is_answered).collect();
    let mut is_certain: BTreeSet<usize> = unfollowed.iter().copied().collect();
    while let Some(number) = unfollowed.pop() {
        match part.get(number).source {
            Some(Source::Missing) => return None,
            Some(Source::Write(writer)) if is_certain.insert(writer) => unfollowed.push(writer),
            _ => {}
        }
    }
    Some(part.numbers().iter().copied().filter(|number| is_certain.contains(number)).collect())
}

/// The causes of all nodes: either the causes common to all processes, or the causes as one process must order them.
struct Causes<'a> {
    graph: &'a CausalGraph,
    chain_count: usize,
    /// For each node and each chain, the number of its nodes that are causes. A node is one of its own causes.
    counts: Vec<u32>,
    /// The causes that the reads of one process add.
    read_edges: Vec<Vec<usize>>,
}

impl<'a> Causes<'a> {
    fn new(graph: &'a CausalGraph, counts: Vec<u32>) -> Self {
        let read_edges = vec![Vec::new(); graph.nodes.len()];
        Self { graph, chain_count: graph.chains.len(), counts, read_edges }
    }

    /// Passes the causes of the nodes in `queue` on to their effects until nothing changes, including what the reads of
    /// `observer` require. False if two nodes are causes of each other, or a read missed a write.
    fn propagate(
        &mut self,
        observer: Option<usize>,
        mut queue: VecDeque<usize>,
        limits: &mut Limits,
    ) -> Result<bool, ReachedLimit> {
        let mut is_queued = vec![false; self.graph.nodes.len()];
        queue.iter().for_each(|node| is_queued[*node] = true);
        while let Some(node) = queue.pop_front() {
            is_queued[node] = false;
            let mut next = Vec::new();
            if observer == Some(self.graph.nodes[node].chain) && !self.check_read(node, &mut next) {
                return Ok(false);
            }
            self.collect_effects(node, &mut next);
            limits.spend(1 + next.len() as u64 * (1 + self.chain_count as u64 / 16), 0)?;
            for (cause, effect) in next {
                let Node { chain, rank, .. } = self.graph.nodes[effect];
                if self.counts[cause * self.chain_count + chain] >= rank {
                    // The effect is also a cause of its cause.
                    return Ok(false);
                }
                if self.add_causes_of(cause, effect)
                    && !core::mem::replace(&mut is_queued[effect], true)
                {
                    queue.push_back(effect);
                }
            }
        }
        Ok(true)
    }

    /// Collects the immediate effects of `node`.
    fn collect_effects(&self, node: usize, next: &mut Vec<(usize, usize)>) {
        let Node { chain, rank, ref readers, .. } = self.graph.nodes[node];
        let after = self.graph.chains[chain].get(rank as usize);
        let effects = after.into_iter().chain(readers).chain(&self.read_edges[node]);
        next.extend(effects.map(|effect| (node, *effect)));
    }

    /// Checks the read `node`: among its causes that write its key, the write that it read from must come last. False
    /// if it read the initial state although such writes exist.
    fn check_read(&mut self, node: usize, next: &mut Vec<(usize, usize)>) -> bool {
        let Node { key, source, .. } = self.graph.nodes[node];
        let Some(source) = source else {
            return true;
        };
        for (chain, changes) in self.graph.changes.get(&key).into_iter().flatten() {
            let count = self.counts[node * self.chain_count + chain];
            let change_count = changes.partition_point(|change| {
                *change != node && self.graph.nodes[*change].rank <= count
            });
            let Some(latest) = change_count.checked_sub(1).map(|position| changes[position]) else {
                continue;
            };
            match source {
                ReadSource::Initial => return false,
                ReadSource::Write(writer) if writer == latest => {}
                ReadSource::Write(writer) => {
                    let rank = self.graph.nodes[latest].rank;
                    if self.counts[writer * self.chain_count + chain] < rank {
                        self.read_edges[latest].push(writer);
                        next.push((latest, writer));
                    }
                }
            }
        }
        true
    }

    /// Adds the causes of `cause` to those of `effect`. True if that changed something.
    fn add_causes_of(&mut self, cause: usize, effect: usize) -> bool {
        let mut changed = false;
        for chain in 0..self.chain_count {
            let count = self.counts[cause * self.chain_count + chain];
            let at = &mut self.counts[effect * self.chain_count + chain];
            if count > *at {
                *at = count;
                changed = true;
            }
        }
        changed
    }
}
