//! [`Tree`]: an ordered map of writes that can be cloned at no cost.
//!
//! ```text
//!   node    heads │ slots: child nodes, each with its smallest key
//!    └ leaf heads │ slots: writes
//! ```
//! A persistent B+ tree (Bayer and McCreight, 1972; Comer, 1979): a clone shares all nodes, and a write copies the
//! shared nodes on its path. Most searches need only the head of each key: eight bytes that are stored in the node
//! itself. They start after the prefix that all keys of the node share.
//!
//! ```text
//!   key     prefix │ shared │ head │ rest
//! ```
//! The prefix is derived from the node's neighbours, so a search need not compare it. But the first and the last node
//! of each level lack a neighbour, and that is exactly where ascending numbers are inserted. So a node also stores up
//! to eight further bytes that its current keys share.

mod cursor;

use alloc::{sync::Arc, vec::Vec};
use core::{array, cmp::Ordering, hint::black_box, mem};

use bytes::Bytes;

use super::{
    prefetch::{KeyGroup, PREFETCHED_KEYS_MAX, prefetch_rows},
    write::Write,
};
use cursor::Vacancy;
pub(super) use cursor::{Cursor, Place};

/// The number of slots in a node.
const WIDTH: usize = 16;

const SLOT_IS_USED: &str = "all slots below the count are in use";

/// An ordered map with one write for each key. Writes are never removed.
#[derive(Clone, Debug, Default)]
pub(super) struct Tree {
    root: Option<Arc<Node>>,
}

#[derive(Clone, Debug)]
struct Node {
    /// The length of the prefix that all keys of this node share, now and later.
    prefix_len: usize,
    /// The bytes after the prefix that the node's current keys share, as a zero-padded head, and their length.
    shared: u64,
    shared_len: u8,
    count: usize,
    /// The eight bytes of each key that follow the shared bytes. Unused slots hold `u64::MAX`, and the first child's
    /// slot holds 0.
    heads: [u64; WIDTH],
    slots: Slots,
    vacancy: Vacancy,
}

#[derive(Clone, Debug)]
enum Slots {
    Writes([Option<Write>; WIDTH]),
    Nodes([Option<Child>; WIDTH]),
}

/// A child node and its smallest key. The first child of a node may also contain smaller keys.
#[derive(Clone, Debug)]
struct Child {
    least: Bytes,
    node: Arc<Node>,
}

impl Tree {
    /// The write of `key`.
    pub(super) fn get(&self, key: &[u8]) -> Option<&Write> {
        let mut node = self.root.as_ref()?;
        loop {
            let slot = node.find(key);
            match &node.slots {
                Slots::Writes(writes) => return writes[slot.ok()?].as_ref(),
                Slots::Nodes(nodes) => node = &child(nodes, child_slot(slot)).node,
            }
        }
    }

    /// Prefetches the nodes and rows for a group of keys. The keys that the tree does not appear to contain stay in the
    /// group.
    pub(super) fn prefetch(&self, group: &mut KeyGroup<'_>) {
        let Some(root) = self.root.as_deref() else { return };
        let mut places = [(root, 0, false); PREFETCHED_KEYS_MAX];
        let places = &mut places[..group.keys().len()];
        let mut pairs = [&[][..]; PREFETCHED_KEYS_MAX];

        // All keys descend one level at a time, so that the processor waits for their nodes together.
        let mut has_descended = true;
        while mem::take(&mut has_descended) {
            // Touch each node first, which starts loading it.
            for (node, ..) in &*places {
                let is_leaf = matches!(node.slots, Slots::Writes(_));
                let heads = [0, WIDTH / 2, WIDTH - 1].map(|slot| node.heads[slot]);
                black_box((is_leaf, node.count, heads));
            }

            for ((node, slot, is_found), key) in places.iter_mut().zip(group.keys()) {
                let head = node.head_of(key);
                *slot = node.count_below(head.saturating_add(1)).saturating_sub(1);
                *is_found = node.heads[*slot] == head;
            }

            for ((node, slot, is_found), pair) in places.iter_mut().zip(&mut pairs) {
                match &node.slots {
                    Slots::Nodes(nodes) => {
                        *node = &child(nodes, *slot).node;
                        has_descended = true;
                    }
                    Slots::Writes(writes) => {
                        let found = writes[*slot].as_ref().expect(SLOT_IS_USED).pair();
                        *pair = if *is_found { found } else { &[] };
                    }
                }
            }
        }

        prefetch_rows(&pairs[..places.len()]);
        group.retain(|index| !places[index].2);
    }

    /// Stores a write and returns the one that it replaces.
    pub(super) fn insert(&mut self, key: &[u8], write: Write) -> Option<Write> {
        let Some(root) = &mut self.root else {
            let mut writes = array::from_fn(|_| None);
            writes[0] = Some(write);
            self.root = Some(Arc::new(Node::new(Slots::Writes(writes), 1)));
            return None;
        };
        let mut write = Some(write);
        if let Some(right) = insert(root, key, &mut write) {
            let left = Child { least: Bytes::new(), node: Arc::clone(root) };
            let mut nodes = array::from_fn(|_| None);
            nodes[0] = Some(left);
            nodes[1] = Some(right);
            *root = Arc::new(Node::new(Slots::Nodes(nodes), 2));
        }
        write
    }

    /// The writes that differ from those of an earlier clone, ascending.
    pub(super) fn writes_since<'a>(&'a self, earlier: &Self) -> Vec<&'a Write> {
        let mut writes = Vec::new();
        if let Some(root) = &self.root {
            collect_unshared(root, earlier.root.as_ref(), &mut writes);
        }
        writes.retain(|write| {
            earlier.get(write.key()).is_none_or(|before| before.value() != write.value())
        });
        writes
    }

    /// All writes, ascending.
    pub(super) fn iter(&self) -> Iter<'_> {
        Iter { path: self.root.iter().map(|root| (&**root, 0)).collect() }
    }
}

impl Node {
    /// A node without a prefix, which can hold any keys.
    fn new(slots: Slots, count: usize) -> Self {
        let heads = [u64::MAX; WIDTH];
        let mut node = Self {
            prefix_len: 0,
            shared: 0,
            shared_len: 0,
            count,
            heads,
            slots,
            vacancy: Vacancy::default(),
        };
        node.compute_heads();
        node
    }

    /// Makes the heads start after a longer prefix. A leaf keeps its heads if they already differ, because recomputing
    /// them would cost a cache miss per row.
    fn extend_prefix(&mut self, prefix_len: usize) {
        let are_distinct = self.heads[..self.count].is_sorted_by(|head, next| head < next);
        if !are_distinct || matches!(self.slots, Slots::Nodes(_)) {
            self.prefix_len = self.prefix_len.max(prefix_len);
            self.compute_heads();
        }
    }

    /// Computes the shared bytes and the heads from the keys. No search needs the key of the first child.
    fn compute_heads(&mut self) {
        let first = usize::from(matches!(self.slots, Slots::Nodes(_)));
        let [least, greatest] =
            [first, self.count - 1].map(|slot| key_head(self.key(slot), self.prefix_len));
        self.shared_len = ((least ^ greatest).leading_zeros() / u8::BITS) as u8;
        self.shared = self.shared_of(self.key(first));
        self.heads[0] = 0;
        for slot in first..self.count {
            self.heads[slot] = self.head_of(self.key(slot));
        }
    }

    /// The bytes of `key` at the position of the shared bytes.
    fn shared_of(&self, key: &[u8]) -> u64 {
        let after = u64::MAX.checked_shr(u8::BITS * u32::from(self.shared_len)).unwrap_or(0);
        key_head(key, self.prefix_len) & !after
    }

    fn head_of(&self, key: &[u8]) -> u64 {
        key_head(key, self.prefix_len + usize::from(self.shared_len))
    }

    fn key(&self, slot: usize) -> &[u8] {
        match &self.slots {
            Slots::Writes(writes) => writes[slot].as_ref().expect(SLOT_IS_USED).key(),
            Slots::Nodes(nodes) => &child(nodes, slot).least,
        }
    }

    /// The number of smaller heads. Searching all slots avoids a branch that would often be mispredicted.
    fn count_below(&self, head: u64) -> usize {
        self.heads.partition_point(|slot_head| *slot_head < head)
    }

    /// The slot of a key, or the slot at which it would be inserted.
    #[inline]
    fn find(&self, key: &[u8]) -> Result<usize, usize> {
        if self.shared_len > 0 {
            match self.shared_of(key).cmp(&self.shared) {
                Ordering::Less => return Err(0),
                Ordering::Greater => return Err(self.count),
                Ordering::Equal => {}
            }
        }
        let head = self.head_of(key);
        let slot = self.count_below(head);
        if self.heads.get(slot) == Some(&head) { self.find_from(slot, key) } else { Err(slot) }
    }

    /// Like [`Node::find`], given the first `slot` whose head matches the key's. Only this part of the search reads the
    /// node's keys.
    #[inline(never)]
    fn find_from(&self, mut slot: usize, key: &[u8]) -> Result<usize, usize> {
        let head = self.heads[slot];
        let heads = &self.heads[slot..self.count];
        let mut end = slot + heads.iter().take_while(|slot_head| **slot_head == head).count();
        while slot < end {
            let middle = slot.midpoint(end);
            match self.key(middle).cmp(key) {
                Ordering::Less => slot = middle + 1,
                Ordering::Equal => return Ok(middle),
                Ordering::Greater => end = middle,
            }
        }
        Err(slot)
    }

    /// Inserts an item. If the node was full, it is split, and the new right node is returned.
    fn insert_or_split(&mut self, slot: usize, item: NewItem) -> Option<Self> {
        if self.count < WIDTH {
            self.insert_at(slot, item);
            return None;
        }
        // When keys are inserted in ascending order, an uneven split leaves the left node nearly full instead of half
        // empty. One item moves to the new node, so that the left node still has room for a smaller key.
        let left_count = if slot == WIDTH { WIDTH - 1 } else { WIDTH / 2 };
        let mut right = self.split(left_count);
        if slot > left_count {
            right.insert_at(slot - left_count, item);
        } else {
            self.insert_at(slot, item);
        }
        Some(right)
    }

    fn insert_at(&mut self, slot: usize, item: NewItem) {
        let end = self.count;
        match (&mut self.slots, item) {
            (Slots::Writes(writes), NewItem::Write(write)) => {
                writes[slot..=end].rotate_right(1);
                writes[slot] = Some(write);
            }
            (Slots::Nodes(nodes), NewItem::Node(node)) => {
                nodes[slot..=end].rotate_right(1);
                nodes[slot] = Some(node);
            }
            _ => unreachable!("leaves hold writes, and inner nodes hold nodes"),
        }
        self.heads.copy_within(slot..end, slot + 1);
        self.heads[slot] = self.head_of(self.key(slot));
        self.count += 1;
        if self.shared_of(self.key(slot)) != self.shared {
            self.compute_heads();
        }
    }

    /// Moves the items after the first `left_count` to a new node.
    fn split(&mut self, left_count: usize) -> Self {
        let slots = match &mut self.slots {
            Slots::Writes(writes) => Slots::Writes(move_tail(writes, left_count)),
            Slots::Nodes(nodes) => Slots::Nodes(move_tail(nodes, left_count)),
        };
        let mut heads = [u64::MAX; WIDTH];
        heads[..WIDTH - left_count].swap_with_slice(&mut self.heads[left_count..]);
        let count = mem::replace(&mut self.count, left_count) - left_count;
        Self { count, heads, slots, vacancy: Vacancy::default(), ..*self }
    }
}

/// An item to be inserted into a node.
enum NewItem {
    Write(Write),
    Node(Child),
}

fn move_tail<T>(slots: &mut [Option<T>; WIDTH], left_count: usize) -> [Option<T>; WIDTH] {
    array::from_fn(|slot| slots.get_mut(left_count + slot).and_then(Option::take))
}

fn child(nodes: &[Option<Child>; WIDTH], slot: usize) -> &Child {
    nodes[slot].as_ref().expect(SLOT_IS_USED)
}

/// The slot of the child that a key belongs to.
fn child_slot(slot: Result<usize, usize>) -> usize {
    slot.unwrap_or_else(|slot| slot.saturating_sub(1))
}

/// The eight bytes of a key after its prefix, as a number with the same order.
fn key_head(key: &[u8], prefix_len: usize) -> u64 {
    let rest = &key[prefix_len.min(key.len())..];
    if let Some(head) = rest.first_chunk() {
        return u64::from_be_bytes(*head);
    }
    if let Some(last) = key.last_chunk() {
        let missing_bits = u8::BITS * (last.len() - rest.len()) as u32;
        return u64::from_be_bytes(*last).checked_shl(missing_bits).unwrap_or(0);
    }
    rest.iter().rev().fold(0, |head, byte| head >> 8 | u64::from(*byte) << 56)
}

/// The length of the common prefix of two keys. All keys between them have it too.
fn common_prefix_len(first: &[u8], second: &[u8]) -> usize {
    first.iter().zip(second).take_while(|(first, second)| first == second).count()
}

/// Collects the writes below `node`, skipping the nodes that it shares with `earlier`, the node that held its keys in
/// an earlier clone. After a split, `earlier` may not be the corresponding node, and then more writes are collected.
fn collect_unshared<'a>(
    node: &'a Arc<Node>,
    earlier: Option<&Arc<Node>>,
    found: &mut Vec<&'a Write>,
) {
    if earlier.is_some_and(|earlier| Arc::ptr_eq(earlier, node)) {
        return;
    }
    match &node.slots {
        Slots::Writes(writes) => found.extend(writes.iter().flatten()),
        Slots::Nodes(nodes) => {
            for Child { least, node } in nodes.iter().flatten() {
                let earlier = earlier.and_then(|earlier| match &earlier.slots {
                    Slots::Nodes(nodes) => {
                        Some(&child(nodes, child_slot(earlier.find(least))).node)
                    }
                    Slots::Writes(_) => None,
                });
                collect_unshared(node, earlier, found);
            }
        }
    }
}

/// Inserts `write`, and leaves the key's old write in its place. Returns the new right node if `node` was split.
fn insert(node: &mut Arc<Node>, key: &[u8], write: &mut Option<Write>) -> Option<Child> {
    let node = Arc::make_mut(node);
    node.vacancy = Vacancy::default();
    let slot = node.find(key);
    let (slot, item) = match &mut node.slots {
        Slots::Writes(writes) => match slot {
            Ok(slot) => {
                mem::swap(&mut writes[slot], write);
                return None;
            }
            Err(slot) => {
                (slot, NewItem::Write(write.take().expect("a write is inserted only once")))
            }
        },
        Slots::Nodes(nodes) => {
            let slot = child_slot(slot);
            let left = nodes[slot].as_mut().expect(SLOT_IS_USED);
            let mut right = insert(&mut left.node, key, write)?;
            // Every key between two keys shares the common prefix of those two.
            let left_len = if slot > 0 { common_prefix_len(&left.least, &right.least) } else { 0 };
            Arc::make_mut(&mut left.node).extend_prefix(left_len);
            let next = nodes.get(slot + 1).and_then(Option::as_ref);
            let right_len = next.map_or(0, |next| common_prefix_len(&right.least, &next.least));
            Arc::make_mut(&mut right.node).extend_prefix(right_len);
            (slot + 1, NewItem::Node(right))
        }
    };
    let right = node.insert_or_split(slot, item)?;
    let least = Bytes::copy_from_slice(right.key(0));
    Some(Child { least, node: Arc::new(right) })
}

/// Iterates over writes in the order of their keys.
pub(super) struct Iter<'a> {
    /// The path from the root to the current leaf, with the next slot of each node.
    path: Vec<(&'a Node, usize)>,
}

impl<'a> Iterator for Iter<'a> {
    type Item = &'a Write;

    fn next(&mut self) -> Option<&'a Write> {
        loop {
            let (node, next) = self.path.last_mut()?;
            let node = *node;
            let slot = *next;
            *next += 1;
            match &node.slots {
                _ if slot == node.count => drop(self.path.pop()),
                Slots::Nodes(nodes) => self.path.push((&child(nodes, slot).node, 0)),
                Slots::Writes(writes) => return writes[slot].as_ref(),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use alloc::{collections::BTreeMap, vec::Vec};

    use super::*;
    use crate::Rng;

    type Model = BTreeMap<Vec<u8>, Vec<u8>>;

    /// Checks a subtree, collects its keys, and returns its height.
    fn height(node: &Node, keys: &mut Vec<Vec<u8>>) -> usize {
        let first_position = keys.len();
        let child_height = match &node.slots {
            Slots::Writes(writes) => {
                keys.extend(writes.iter().flatten().map(|write| write.key().to_vec()));
                0
            }
            Slots::Nodes(nodes) => {
                let heights = nodes.iter().flatten().map(|child| height(&child.node, keys));
                let heights: Vec<_> = heights.collect();
                assert!(heights.iter().all(|height| *height == heights[0]), "leaves are level");
                heights[0]
            }
        };
        let first_key = &keys[first_position];
        let last_key = keys.last().unwrap();
        assert!(
            common_prefix_len(first_key, last_key) >= node.prefix_len,
            "all keys of a node begin as it says"
        );
        1 + child_height
    }

    fn assert_same(tree: &Tree, model: &Model, from: &[u8]) {
        let pairs = tree.iter().map(|write| (write.key(), write.value().unwrap()));
        assert!(pairs.eq(model.iter().map(|(key, value)| (&key[..], &value[..]))));
        let mut cursor = Cursor::new(Some(tree), from);
        let mut expected = model.range(from.to_vec()..).map(|(key, _)| &key[..]);
        loop {
            match cursor.peek() {
                Place::Write(write) => assert_eq!(Some(write.key()), expected.next()),
                Place::End(Some(_)) => {}
                Place::End(None) => break,
                Place::Vacant(_) => panic!("nothing was deleted"),
            }
            cursor.note_row();
            cursor.advance();
        }
        assert_eq!(expected.next(), None);
        let mut group = KeyGroup::new([&[0; 16][..], &[7; 16], &[u8::MAX; 16]].repeat(20));
        tree.prefetch(&mut group);
        let value = tree.get(from).and_then(Write::value);
        assert_eq!(value, model.get(from).map(Vec::as_slice));
    }

    #[test]
    fn a_tree_is_an_ordered_map_and_its_clones_never_change() {
        let rng = &mut Rng::new(11);
        // Some keys have long common prefixes, some are prefixes of others, and some are ascending.
        let key = |rng: &mut Rng, step: u32| match rng.below(4) {
            0 => [&[7; 20], &rng.below(700).to_be_bytes()[..]].concat(),
            1 => [&[7; 20], &[0; 12][..usize::try_from(rng.below(12)).unwrap()]].concat(),
            2 => [&[9; 3], &step.to_be_bytes()[..]].concat(),
            _ => rng.below(700).to_le_bytes()[..2].to_vec(),
        };
        let mut tree = Tree::default();
        let mut model = Model::new();
        let mut earlier = (tree.clone(), model.clone());
        for step in 0..6_000_u32 {
            let at = key(rng, step);
            let value = step.to_be_bytes();
            let is_new = model.insert(at.clone(), value.to_vec()).is_none();
            let before = tree.insert(&at, Write::put(&at, &value));
            assert_eq!(before.is_none(), is_new);
            if step % 100 == 0 {
                height(tree.root.as_ref().unwrap(), &mut Vec::new());
                let from = key(rng, step / 2);
                assert_same(&tree, &model, &from);
                assert_same(&earlier.0, &earlier.1, &from);
                earlier = (tree.clone(), model.clone());
            }
        }
    }

    #[test]
    fn long_numeric_keys_get_distinct_heads_within_a_node() {
        fn assert_distinct(node: &Node) {
            let first = usize::from(matches!(node.slots, Slots::Nodes(_)));
            assert!(node.heads[first..node.count].is_sorted_by(|head, next| head < next));
            if let Slots::Nodes(nodes) = &node.slots {
                nodes.iter().flatten().for_each(|child| assert_distinct(&child.node));
            }
        }
        let mut tree = Tree::default();
        for number in (5_000..10_000_u128).chain((0..5_000).rev()) {
            let key = &number.to_be_bytes()[3..];
            tree.insert(key, Write::put(key, &[]));
        }
        assert_distinct(tree.root.as_ref().unwrap());
    }

    #[test]
    fn inserting_keys_in_order_fills_the_nodes() {
        let mut tree = Tree::default();
        for key in 0..10_000_u32 {
            let key = key.to_be_bytes();
            assert!(tree.insert(&key, Write::put(&key, &[])).is_none());
        }
        let height = height(tree.root.as_ref().unwrap(), &mut Vec::new());
        assert!(height <= 4, "ten thousand fit into 4 levels of 16, and not {height}");
    }
}
