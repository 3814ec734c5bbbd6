//! [`RangeIndex`]: an interval tree, which finds the ranges that contain a key without looking at the others.
//!
//! The index is a treap (Seidel and Aragon, 1996): a search tree ordered by the first key of each range, and a heap
//! ordered by a random priority, which keeps the tree shallow. Each node also stores the highest range end in its
//! subtree.

use std::cmp::Ordering;

use bytes::Bytes;
use kernel::Rng;
use kv::KeyRange;

/// Ranges of keys, each with an id.
#[derive(Debug)]
pub(super) struct RangeIndex<Id> {
    root: Tree<Id>,
    priorities: Rng,
}

type Tree<Id> = Option<Box<Node<Id>>>;

/// The exclusive end of a range.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum End {
    Before(Bytes),
    Unbounded,
}

#[derive(Debug)]
struct Node<Id> {
    /// The first key and the id, by which the tree is sorted.
    position: (Bytes, Id),
    end: End,
    highest_end: End,
    priority: u64,
    left: Tree<Id>,
    right: Tree<Id>,
}

impl<Id> Default for RangeIndex<Id> {
    fn default() -> Self {
        Self { root: None, priorities: Rng::new(0) }
    }
}

impl<Id: Copy + Ord> RangeIndex<Id> {
    /// Adds a range with an id that is not in the index.
    pub(super) fn insert(&mut self, keys: &KeyRange, id: Id) {
        let position = (keys.first().clone(), id);
        let end = keys.end().map_or(End::Unbounded, End::Before);
        let (before, after) = split(self.root.take(), &position);
        let highest_end = end.clone();
        let priority = self.priorities.below(u64::MAX);
        let node = Node { position, end, highest_end, priority, left: None, right: None };
        self.root = merge(merge(before, Some(Box::new(node))), after);
    }

    /// Removes a range.
    pub(super) fn remove(&mut self, keys: &KeyRange, id: Id) {
        self.root = remove(self.root.take(), &(keys.first().clone(), id));
    }

    /// The ids of the ranges that contain `key`.
    pub(super) fn containing(&self, key: &[u8]) -> Vec<Id> {
        let mut ids = Vec::new();
        search(self.root.as_deref(), key, &mut |node| {
            if *node.position.0 <= *key && node.end.is_after(key) {
                ids.push(node.position.1);
            }
        });
        ids
    }
}

impl End {
    fn is_after(&self, key: &[u8]) -> bool {
        match self {
            Self::Before(end) => *key < **end,
            Self::Unbounded => true,
        }
    }
}

/// Visits the nodes whose ranges may contain `key`.
fn search<Id>(tree: Option<&Node<Id>>, key: &[u8], visit: &mut impl FnMut(&Node<Id>)) {
    let Some(node) = tree.filter(|node| node.highest_end.is_after(key)) else {
        return;
    };
    search(node.left.as_deref(), key, visit);
    visit(node);
    if *node.position.0 <= *key {
        search(node.right.as_deref(), key, visit);
    }
}

/// Recomputes a node's `highest_end` after its children have changed.
fn updated<Id>(mut node: Box<Node<Id>>) -> Box<Node<Id>> {
    let below = node.left.iter().chain(&node.right).map(|child| &child.highest_end);
    node.highest_end = below.fold(&node.end, Ord::max).clone();
    node
}

/// Splits a tree into the nodes before `position` and the rest.
fn split<Id: Ord>(tree: Tree<Id>, position: &(Bytes, Id)) -> (Tree<Id>, Tree<Id>) {
    let Some(mut node) = tree else {
        return (None, None);
    };
    if node.position < *position {
        let (before, after) = split(node.right.take(), position);
        node.right = before;
        (Some(updated(node)), after)
    } else {
        let (before, after) = split(node.left.take(), position);
        node.left = after;
        (before, Some(updated(node)))
    }
}

/// Joins two trees. All nodes of the first are before those of the second.
fn merge<Id>(first: Tree<Id>, second: Tree<Id>) -> Tree<Id> {
    match (first, second) {
        (None, tree) | (tree, None) => tree,
        (Some(mut first), Some(second)) if first.priority > second.priority => {
            first.right = merge(first.right.take(), Some(second));
            Some(updated(first))
        }
        (first, Some(mut second)) => {
            second.left = merge(first, second.left.take());
            Some(updated(second))
        }
    }
}

fn remove<Id: Ord>(tree: Tree<Id>, position: &(Bytes, Id)) -> Tree<Id> {
    let mut node = tree?;
    match position.cmp(&node.position) {
        Ordering::Less => node.left = remove(node.left.take(), position),
        Ordering::Greater => node.right = remove(node.right.take(), position),
        Ordering::Equal => return merge(node.left, node.right),
    }
    Some(updated(node))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::{Bytes, KeyRange, RangeIndex, Rng, search};

    fn random_key(rng: &mut Rng) -> Bytes {
        (0..rng.below(4)).map(|_| *rng.pick(&[0, b'a', b'b', 255]).unwrap()).collect()
    }

    #[test]
    fn the_index_finds_the_same_ranges_as_a_list() {
        let mut index = RangeIndex::default();
        let mut list = BTreeMap::new();
        let mut rng = Rng::new(1);
        for _ in 0..3000 {
            let id = rng.below(60);
            let first = random_key(&mut rng);
            if let Some(keys) = list.remove(&id) {
                index.remove(&keys, id);
            } else {
                let keys = match rng.below(4) {
                    0 => KeyRange::One(first),
                    1 => KeyRange::From(first),
                    2 => KeyRange::with_prefix(first),
                    _ => KeyRange::Range(first, random_key(&mut rng)),
                };
                index.insert(&keys, id);
                list.insert(id, keys);
            }
            let key = random_key(&mut rng);
            let mut found = index.containing(&key);
            found.sort_unstable();
            let expected = list.iter().filter(|(_, keys)| keys.contains(&key)).map(|(id, _)| *id);
            assert_eq!(found, expected.collect::<Vec<_>>());
        }
    }

    #[test]
    fn a_search_visits_only_a_small_fraction_of_the_ranges() {
        let mut index = RangeIndex::default();
        for id in 0..4000 {
            index.insert(&KeyRange::with_prefix(format!("{id:04}/").into()), id);
        }
        for key in ["", "0000", "1999/key", "2000-unrelated", "z"] {
            let mut visited = 0;
            search(index.root.as_deref(), key.as_bytes(), &mut |_| visited += 1);
            assert!(visited < 40, "{visited} ranges for {key:?}");
        }
    }
}
