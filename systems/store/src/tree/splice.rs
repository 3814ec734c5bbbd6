//! Splicing replaces a range of items with new items. Every change to a tree is equivalent to a splice.
//!
//! A changed node is replaced by zero, one or several nodes. Its parent updates the reference, and may have to split
//! too. If the root splits, a new root is added above it.

use alloc::{vec, vec::Vec};
use core::ops::Range;

use bytes::Bytes;
use kernel::{FormatVersion, Rng, tables::copy_cost};

use super::{
    CHILDREN_MAX, KEEPS_SEVERAL_CHILDREN, NODE_BYTES_MAX, NODE_BYTES_MIN, NewItem, Tree, TreeError,
    are_in_order, leaf_of,
    node::{Child, Cursor, INNER, count_and_first_key, is_leaf, put_child, put_item},
};
use crate::tables::StoreTables;

/// From this format on, an empty splice leaves all nodes untouched. In earlier formats it could merge nodes. A caller
/// that did not store the tree afterwards, because no item had changed, was left with a stale root.
const SKIPS_EMPTY_SPLICES: FormatVersion = FormatVersion(6);

/// Where items are inserted. Lists grow at their ends and should leave full nodes behind.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum InsertPosition {
    Front,
    Middle,
    End,
}

impl InsertPosition {
    const fn of(range: &Range<u64>, count: u64) -> Self {
        if range.end == count {
            Self::End
        } else if range.start == 0 {
            Self::Front
        } else {
            Self::Middle
        }
    }
}

/// A child of an inner node, with its byte range in that node and the index range of its items.
struct ChildSpan<'n> {
    child: Child<'n>,
    bytes: Range<usize>,
    items: Range<u64>,
}

impl Tree {
    /// Replaces the items of `range` by `items`. Keys must stay in order.
    pub(crate) fn splice(
        &mut self,
        tables: &mut StoreTables<'_>,
        range: Range<u64>,
        items: &[NewItem<'_>],
    ) -> Result<(), TreeError> {
        tables.add_search()?;
        tables.budget().reserve(items.len() as u64 + copy_cost(self.root.len()))?;
        // All new nodes are built before the first one is written.
        tables.require_room(
            items.iter().map(|(key, value)| (key.len() + value.len()) as u64).sum(),
        )?;
        assert!(range.start <= range.end, "a range does not end before its start");
        if range.end > self.count {
            return Err(TreeError::Damaged);
        }
        if range.is_empty() && items.is_empty() && tables.writes_format(SKIPS_EMPTY_SPLICES) {
            return Ok(());
        }
        assert!(
            items.is_sorted_by(|one, next| are_in_order(one.0, next.0))
                || !tables.has_repaired_all(),
            "the keys of new items are in order"
        );
        self.count = self.count - (range.end - range.start) + items.len() as u64;
        if self.edit(tables, &range, items)? { Ok(()) } else { self.rebuild(tables, range, items) }
    }

    /// Encodes all affected nodes again.
    pub(super) fn rebuild(
        &mut self,
        tables: &mut StoreTables<'_>,
        range: Range<u64>,
        items: &[NewItem<'_>],
    ) -> Result<(), TreeError> {
        if self.root.is_empty() {
            self.root = Bytes::from(leaf_of(&[]));
        }
        let root = core::mem::take(&mut self.root);
        let height_max = Self::height_max(tables);
        let mut nodes = self.splice_node(tables, &root, height_max, range, items)?;
        while nodes.len() > 1 {
            let mut parent = vec![INNER];
            for node in nodes {
                let number = self.new_number(tables)?;
                add_child(&mut parent, number, &node);
                tables.put_node(self.object, number, node)?;
            }
            nodes = split_inner(tables, parent, InsertPosition::End);
        }
        self.root = nodes.pop().map_or_else(Bytes::new, Bytes::from);
        if tables.has_repaired_all() {
            assert_eq!(count_and_first_key(&self.root).0, self.count, "the root counts all items");
        }
        self.lower_root(tables)
    }

    /// Replaces a root that has only one child by that child.
    fn lower_root(&mut self, tables: &mut StoreTables<'_>) -> Result<(), TreeError> {
        while !is_leaf(&self.root) {
            let mut cursor = Cursor::new(&self.root);
            let only = cursor.child().expect("an inner node has children").node;
            if cursor.child().is_some() {
                return Ok(());
            }
            self.root = tables.node(self.object, only)?.into_bytes();
            tables.delete_node(self.object, only)?;
        }
        self.object = 0;
        self.next = 0;
        Ok(())
    }

    fn splice_node(
        &mut self,
        tables: &mut StoreTables<'_>,
        node: &[u8],
        height: usize,
        range: Range<u64>,
        items: &[NewItem<'_>],
    ) -> Result<Vec<Vec<u8>>, TreeError> {
        if is_leaf(node) {
            Ok(splice_leaf(node, range, items))
        } else {
            let below = height.checked_sub(1).ok_or(TreeError::Damaged)?;
            self.splice_inner(tables, node, below, range, items)
        }
    }

    fn splice_inner(
        &mut self,
        tables: &mut StoreTables<'_>,
        node: &[u8],
        below: usize,
        range: Range<u64>,
        items: &[NewItem<'_>],
    ) -> Result<Vec<Vec<u8>>, TreeError> {
        let children = children(node);
        let count = children.last().map_or(0, |span| span.items.end);
        let mut affected = affected_children(&children, &range);
        if affected.end > children.len() {
            return Err(TreeError::Damaged);
        }
        let mut new_nodes = Vec::new();
        let mut rest = items;
        for span in &children[affected.clone()] {
            let first = span.items.start;
            let inside = range.start.max(first) - first..range.end.min(span.items.end) - first;
            if rest.is_empty() && inside == (0..span.child.count) {
                self.delete_below(tables, span.child.node, below)?;
                continue;
            }
            let child = tables.node(self.object, span.child.node)?.into_bytes();
            new_nodes.extend(self.splice_node(tables, &child, below, inside, rest)?);
            rest = &[];
        }
        assert!(rest.is_empty(), "a child has taken the new items");
        let is_underfull = matches!(&new_nodes[..], [only] if is_underfull(only));
        if items.is_empty() && is_underfull && children.len() > affected.len() {
            self.join_neighbour(tables, &children, &mut affected, &mut new_nodes)?;
        }
        let first = &children[affected.start];
        let last = &children[affected.end - 1];
        let mut free_numbers = children[affected.clone()].iter().map(|span| span.child.node);
        let mut bytes_after = node[..first.bytes.start].to_vec();
        for node in new_nodes {
            let number = free_numbers.next().map_or_else(|| self.new_number(tables), Ok)?;
            add_child(&mut bytes_after, number, &node);
            tables.put_node(self.object, number, node)?;
        }
        for number in free_numbers {
            tables.delete_node(self.object, number)?;
        }
        bytes_after.extend_from_slice(&node[last.bytes.end..]);
        Ok(split_inner(tables, bytes_after, InsertPosition::of(&range, count)))
    }

    /// Merges an underfull node with a neighbour and splits the result evenly.
    fn join_neighbour(
        &self,
        tables: &StoreTables<'_>,
        children: &[ChildSpan<'_>],
        affected: &mut Range<usize>,
        new_nodes: &mut Vec<Vec<u8>>,
    ) -> Result<(), TreeError> {
        let underfull = new_nodes.pop().expect("the caller checked that there is one");
        let merged = if affected.end < children.len() {
            let next = tables.node(self.object, children[affected.end].child.node)?;
            affected.end += 1;
            [&underfull[..], &next[1..]].concat()
        } else {
            affected.start -= 1;
            let before = tables.node(self.object, children[affected.start].child.node)?;
            [&before[..], &underfull[1..]].concat()
        };
        *new_nodes = if is_leaf(&merged) {
            split(merged, InsertPosition::Middle)
        } else {
            split_inner(tables, merged, InsertPosition::Middle)
        };
        Ok(())
    }

    /// Deletes all nodes below a node, but not the node itself.
    fn delete_below(
        &self,
        tables: &mut StoreTables<'_>,
        number: u32,
        height: usize,
    ) -> Result<(), TreeError> {
        let node = tables.node(self.object, number)?.into_bytes();
        if is_leaf(&node) {
            return Ok(());
        }
        let below = height.checked_sub(1).ok_or(TreeError::Damaged)?;
        let mut cursor = Cursor::new(&node);
        while let Some(child) = cursor.child() {
            self.delete_below(tables, child.node, below)?;
            tables.delete_node(self.object, child.node)?;
        }
        Ok(())
    }

    /// The number of a new node.
    fn new_number(&mut self, tables: &mut StoreTables<'_>) -> Result<u32, TreeError> {
        if self.object == 0 {
            self.object = tables.new_object();
        }
        if self.next < u32::MAX {
            self.next += 1;
            return Ok(self.next - 1);
        }
        // A busy list that is never empty exhausts the node numbers within weeks. Few numbers are in use at a time, so
        // a random number is almost always free. All replicas draw the same number.
        let mut rng = Rng::new(tables.new_object());
        loop {
            let number =
                u32::try_from(rng.below(u32::MAX.into())).expect("it is below the maximum");
            match tables.node(self.object, number) {
                Ok(_) => {}
                Err(TreeError::Damaged) => return Ok(number),
                Err(error) => return Err(error),
            }
        }
    }
}

fn add_child(parent: &mut Vec<u8>, node: u32, bytes: &[u8]) {
    assert!(bytes.len() > 1, "no node but the root is empty");
    let (count, first_key) = count_and_first_key(bytes);
    put_child(parent, Child { node, count, first_key });
}

fn children(node: &[u8]) -> Vec<ChildSpan<'_>> {
    let mut cursor = Cursor::new(node);
    let mut first_item = 0;
    let mut children = Vec::new();
    loop {
        let start = cursor.offset;
        let Some(child) = cursor.child() else {
            return children;
        };
        let items = first_item..first_item + child.count;
        first_item = items.end;
        children.push(ChildSpan { child, bytes: start..cursor.offset, items });
    }
}

/// The children that have items in `range`; one if `range` is empty.
fn affected_children(children: &[ChildSpan<'_>], range: &Range<u64>) -> Range<usize> {
    let is_before = |span: &ChildSpan<'_>| {
        if range.is_empty() { span.items.end < range.start } else { span.items.end <= range.start }
    };
    let start = children.partition_point(is_before);
    let end = children.partition_point(|span| span.items.start < range.end);
    start..end.max(start + 1)
}

fn splice_leaf(leaf: &[u8], range: Range<u64>, items: &[NewItem<'_>]) -> Vec<Vec<u8>> {
    let mut cursor = Cursor::new(leaf);
    for _ in 0..range.start {
        cursor.item();
    }
    let start = cursor.offset;
    for _ in range.clone() {
        cursor.item();
    }
    let end = cursor.offset;
    let is_end = cursor.offset == leaf.len();
    let new: usize = items.iter().map(|(key, value)| key.len() + value.len() + 12).sum();
    let mut bytes_after = Vec::with_capacity(leaf.len() + new);
    bytes_after.extend_from_slice(&leaf[..start]);
    items.iter().for_each(|(key, value)| put_item(&mut bytes_after, key, value));
    bytes_after.extend_from_slice(&leaf[end..]);
    let insert_position = match (is_end, range.start) {
        (true, _) => InsertPosition::End,
        (false, 0) => InsertPosition::Front,
        (false, _) => InsertPosition::Middle,
    };
    split(bytes_after, insert_position)
}

/// True if a changed node should be merged with a neighbour.
pub(super) fn is_underfull(node: &[u8]) -> bool {
    let has_few_children = || {
        let mut cursor = Cursor::new(node);
        (0..CHILDREN_MAX / 4).any(|_| cursor.child().is_none())
    };
    node.len() < NODE_BYTES_MIN && (is_leaf(node) || has_few_children())
}

/// Splits an inner node. With short keys, each new node gets as many children as fit. With long keys, each gets at
/// least two; otherwise every item would add a level to the tree.
fn split_inner(
    tables: &StoreTables<'_>,
    node: Vec<u8>,
    insert_position: InsertPosition,
) -> Vec<Vec<u8>> {
    if node.len() <= NODE_BYTES_MAX || !tables.writes_format(KEEPS_SEVERAL_CHILDREN) {
        return split(node, insert_position);
    }
    let mut children = item_ranges(&node);
    let is_from_end = insert_position == InsertPosition::Front;
    if is_from_end {
        children.reverse();
    }
    let count = (node.len() / NODE_BYTES_MAX).max(children.len() / CHILDREN_MAX) + 1;
    let bytes_target = match insert_position {
        InsertPosition::Middle => node.len() / count,
        InsertPosition::Front | InsertPosition::End => NODE_BYTES_MAX,
    };
    // The children of each new node.
    let mut groups: Vec<Range<usize>> = Vec::new();
    let mut bytes = 0;
    for (index, child) in children.iter().enumerate() {
        match groups.last_mut() {
            Some(group)
                if group.len() < 2
                    || group.len() < CHILDREN_MAX
                        && bytes < bytes_target
                        && bytes + child.len() < NODE_BYTES_MAX =>
            {
                group.end += 1;
                bytes += child.len();
            }
            _ => {
                groups.push(index..index + 1);
                bytes = child.len();
            }
        }
    }
    share_with_last(&mut groups);
    let allowed = children.len().min(2)..=CHILDREN_MAX;
    assert!(
        groups.iter().all(|group| allowed.contains(&group.len())),
        "a split leaves several children in each node, but not too many"
    );
    assert_eq!(
        groups.iter().map(Range::len).sum::<usize>(),
        children.len(),
        "a split keeps each child once"
    );
    let bytes_of = |group: Range<usize>| {
        let first = &children[group.start];
        let last = &children[group.end - 1];
        first.start.min(last.start)..first.end.max(last.end)
    };
    let nodes = groups.into_iter().map(|group| [&node[..1], &node[bytes_of(group)]].concat());
    if is_from_end { nodes.rev().collect() } else { nodes.collect() }
}

/// If the last group has only one child, it takes a child from the previous group, or the two groups are merged.
fn share_with_last(groups: &mut Vec<Range<usize>>) {
    if groups.len() < 2 || groups.last().is_none_or(|last| last.len() > 1) {
        return;
    }
    let last = groups.pop().expect("there are two");
    let before = groups.last_mut().expect("there are two");
    if before.len() > 2 {
        before.end -= 1;
        let shared = before.end..last.end;
        groups.push(shared);
    } else {
        before.end = last.end;
    }
}

/// Splits a node into as many as it needs; none if it is empty.
fn split(node: Vec<u8>, insert_position: InsertPosition) -> Vec<Vec<u8>> {
    if node.len() == 1 {
        return Vec::new();
    }
    let is_short = node.len() <= NODE_BYTES_MAX;
    if is_short && is_leaf(&node) {
        return vec![node];
    }
    let mut ranges = item_ranges(&node);
    let items_max = if is_leaf(&node) { usize::MAX } else { CHILDREN_MAX };
    if is_short && ranges.len() <= items_max {
        return vec![node];
    }
    let count = (node.len() / NODE_BYTES_MAX).max(ranges.len() / items_max) + 1;
    let (bytes_target, items_target) = match insert_position {
        InsertPosition::Middle => (node.len() / count, ranges.len().div_ceil(count)),
        InsertPosition::Front | InsertPosition::End => (NODE_BYTES_MAX, items_max),
    };
    if insert_position == InsertPosition::Front {
        ranges.reverse();
    }
    let mut groups: Vec<Range<usize>> = Vec::new();
    let mut group_items: usize = 0;
    let item_count = ranges.len();
    for range in ranges {
        match groups.last_mut() {
            Some(group)
                if group_items < items_target
                    && group.len() < bytes_target
                    && group.len() + range.len() < NODE_BYTES_MAX =>
            {
                *group = group.start.min(range.start)..group.end.max(range.end);
                group_items += 1;
            }
            _ => {
                groups.push(range);
                group_items = 1;
            }
        }
    }
    if insert_position == InsertPosition::Front {
        groups.reverse();
    }
    // No two children fit into a node. They are paired all the same, or the tree would grow forever.
    if groups.len() == item_count && !is_leaf(&node) {
        groups = groups.chunks(2).map(|pair| pair[0].start..pair[pair.len() - 1].end).collect();
    }
    let end = groups.iter().try_fold(1, |end, group| (group.start == end).then_some(group.end));
    assert_eq!(end, Some(node.len()), "a split keeps all items in their order");
    groups.into_iter().map(|group| [&node[..1], &node[group]].concat()).collect()
}

/// The range of bytes of each item or child.
fn item_ranges(node: &[u8]) -> Vec<Range<usize>> {
    let mut cursor = Cursor::new(node);
    let mut ranges = Vec::new();
    let mut start = cursor.offset;
    while if is_leaf(node) { cursor.item().is_some() } else { cursor.child().is_some() } {
        ranges.push(start..cursor.offset);
        start = cursor.offset;
    }
    ranges
}
