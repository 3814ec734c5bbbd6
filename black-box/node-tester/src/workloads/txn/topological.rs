//! [`TopologicalOrder`]: an order of a graph that stays topological while edges are added (Pearce and Kelly 2006).

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BinaryHeap, VecDeque, btree_map::Entry},
};

/// The other end of an edge, and its label.
type Link = (usize, Option<usize>);

/// A graph without cycles, and a position for each node such that all edges lead forwards.
pub(super) struct TopologicalOrder {
    positions: Vec<usize>,
    successors: Vec<Vec<Link>>,
    predecessors: Vec<Vec<Link>>,
    /// All edges, in the order in which they were added.
    edges: Vec<(usize, usize)>,
    /// The number of edges that searches have looked at.
    pub(super) steps: usize,
}

impl TopologicalOrder {
    /// Creates a graph with one node per entry of `ranks`, and no edges. The initial order is topological for the
    /// `expected` edges, unless they form a cycle. Ties go to the lower rank.
    pub(super) fn new(ranks: &[usize], expected: &[(usize, usize)]) -> Self {
        let count = ranks.len();
        let mut successors = vec![Vec::new(); count];
        let mut waiting = vec![0; count];
        for (from, to) in expected {
            successors[*from].push(*to);
            waiting[*to] += 1;
        }

        // Kahn's algorithm: a node is ready once all its predecessors are placed.
        let entry = |node: usize| Reverse((ranks[node], node));
        let mut ready: BinaryHeap<_> =
            (0..count).filter(|node| waiting[*node] == 0).map(entry).collect();
        let mut order = Vec::new();
        while let Some(Reverse((_, node))) = ready.pop() {
            order.push(node);
            for &next in &successors[node] {
                waiting[next] -= 1;
                if waiting[next] == 0 {
                    ready.push(entry(next));
                }
            }
        }

        // Nodes on or after a cycle never become ready, and go last.
        order.extend((0..count).filter(|node| waiting[*node] > 0));
        let mut positions = vec![0; count];
        for (position, node) in order.into_iter().enumerate() {
            positions[node] = position;
        }

        let links = vec![Vec::new(); count];
        Self {
            positions,
            successors: links.clone(),
            predecessors: links,
            edges: Vec::new(),
            steps: 0,
        }
    }

    pub(super) fn position(&self, node: usize) -> usize {
        self.positions[node]
    }

    pub(super) const fn edge_count(&self) -> usize {
        self.edges.len()
    }

    /// Adds an edge, and returns the nodes that have moved. If the edge would close a cycle, the error lists the nodes
    /// of that cycle, each with the label of the edge that leaves it.
    pub(super) fn add(
        &mut self,
        from: usize,
        to: usize,
        label: Option<usize>,
    ) -> Result<Vec<usize>, Vec<Link>> {
        let mut moved = Vec::new();
        if self.positions[from] >= self.positions[to] {
            let after = self.reach(to, from, true);
            if after.contains_key(&from) {
                let back = |(node, _): &Link| (*node != to).then(|| after[node]);
                return Err(std::iter::successors(Some((from, label)), back).collect());
            }

            // The affected nodes swap positions, so that the ancestors of `from` precede the descendants of `to`.
            for part in [self.reach(from, to, false), after] {
                let first = moved.len();
                moved.extend(part.into_keys());
                moved[first..].sort_by_key(|node| self.positions[*node]);
            }
            let mut places: Vec<usize> = moved.iter().map(|node| self.positions[*node]).collect();
            places.sort_unstable();
            for (node, place) in moved.iter().zip(places) {
                self.positions[*node] = place;
            }
        }

        self.successors[from].push((to, label));
        self.predecessors[to].push((from, label));
        self.edges.push((from, to));
        Ok(moved)
    }

    /// Removes all edges but the first `count`. The order stays as it is.
    pub(super) fn truncate(&mut self, count: usize) {
        for (from, to) in self.edges.drain(count..) {
            self.successors[from].pop();
            self.predecessors[to].pop();
        }
    }

    /// The nodes that `start` reaches without passing the position of `end`, each with the edge that led to it.
    fn reach(&mut self, start: usize, end: usize, is_forwards: bool) -> BTreeMap<usize, Link> {
        let (links, window) = if is_forwards {
            (&self.successors, self.positions[start]..=self.positions[end])
        } else {
            (&self.predecessors, self.positions[end]..=self.positions[start])
        };
        let mut reached = BTreeMap::from([(start, (start, None))]);
        let mut queue = VecDeque::from([start]);
        while let Some(node) = queue.pop_front()
            && node != end
        {
            self.steps += 1 + links[node].len();
            for &(next, label) in
                links[node].iter().filter(|(next, _)| window.contains(&self.positions[*next]))
            {
                if let Entry::Vacant(entry) = reached.entry(next) {
                    entry.insert((node, label));
                    queue.push_back(next);
                }
            }
        }
        reached
    }
}
