//! Changes of one item in place.
//!
//! Most changes affect one item of one leaf and the counts in the nodes above. Those bytes are changed in place. The
//! result is the same as that of [`Tree::rebuild`].

use alloc::vec::Vec;
use core::ops::Range;

use bytes::Bytes;
use kernel::tables::copy_cost;

use super::{
    CHANGES_WITH_ONE_SEARCH, NODE_BYTES_MAX, NODE_BYTES_MIN, NewItem, Position, Tree, TreeError,
    are_in_order,
    node::{Child, Cursor, encode_number, encoded_length, is_leaf, put_item},
    splice::is_underfull,
};
use crate::tables::StoreTables;

/// The insertion, removal or replacement of one item.
#[derive(Clone, Copy)]
struct Change<'i> {
    /// The number of items between the cursor and this one.
    index: u64,
    removes: bool,
    new: Option<NewItem<'i>>,
}

/// A step from an inner node to one of its children.
pub(super) struct Step {
    /// The number of the node; `None` for the root.
    node: Option<u32>,
    is_underfull: bool,
    child: u32,
    /// The number of items below the child, and the offset of that number in the node.
    count: u64,
    offset: usize,
}

impl Step {
    /// The step to the child at `offset` in the node to which `path` leads.
    pub(super) fn after(path: &[Self], node: &[u8], offset: usize, child: Child<'_>) -> Self {
        Self {
            node: end_of(path),
            is_underfull: !path.is_empty() && is_underfull(node),
            child: child.node,
            count: child.count,
            offset: offset + size_of::<u32>(),
        }
    }
}

/// The node to which a path leads; `None` for the root.
fn end_of(path: &[Step]) -> Option<u32> {
    path.last().map(|step| step.child)
}

impl Tree {
    /// Stores an item at the position of its key, or removes the one that is there.
    pub(crate) fn change_at(
        &mut self,
        tables: &mut StoreTables<'_>,
        position: Position,
        new: Option<NewItem<'_>>,
    ) -> Result<(), TreeError> {
        let Position { index, is_there, path, clean_leaf, previous } = position;
        let change = Change { index: previous.is_some().into(), removes: is_there, new };
        let range = index..index + u64::from(change.removes);
        if let Some(number) = end_of(&path)
            && tables.writes_format(CHANGES_WITH_ONE_SEARCH)
            && range.end <= self.count
            && path.iter().all(|step| change.fits(step))
        {
            tables.budget().reserve(copy_cost(self.root.len()))?;
            if let Some(leaf) = clean_leaf {
                tables.make_dirty(self.object, number, leaf)?;
            }
            let leaf = tables.node(self.object, number)?;
            if let Some(edit) = change.edit_leaf(tables, &leaf, previous, false) {
                self.count = change.count_after(self.count);
                return self.write_edit(tables, change, &path, edit);
            }
        }
        self.splice(tables, range, new.as_slice())
    }

    /// Changes at most one item. Returns false and does nothing if more than a leaf and some counts would change.
    pub(super) fn edit(
        &mut self,
        tables: &mut StoreTables<'_>,
        range: &Range<u64>,
        items: &[NewItem<'_>],
    ) -> Result<bool, TreeError> {
        let removed = range.end - range.start;
        if removed > 1 || items.len() > 1 || self.root.is_empty() {
            return Ok(false);
        }
        let mut change =
            Change { index: range.start, removes: removed == 1, new: items.first().copied() };
        let mut node = self.root();
        let mut path = Vec::new();
        while !is_leaf(&node) {
            let Some(step) = change.descend(&path, &node).filter(|step| change.fits(step)) else {
                return Ok(false);
            };
            if path.len() >= Self::height_max(tables) {
                return Err(TreeError::Damaged);
            }
            node = tables.node(self.object, step.child)?;
            path.push(step);
        }
        let Some(edit) = change.edit_leaf(tables, &node, None, path.is_empty()) else {
            return Ok(false);
        };
        self.write_edit(tables, change, &path, edit).map(|()| true)
    }

    /// Replaces some bytes of the leaf at the end of `path`, and updates the counts above it.
    fn write_edit(
        &mut self,
        tables: &mut StoreTables<'_>,
        change: Change<'_>,
        path: &[Step],
        (bytes, new): (Range<usize>, Vec<u8>),
    ) -> Result<(), TreeError> {
        self.change_node(tables, end_of(path), bytes, &new)?;
        if change.removes == change.new.is_some() && tables.writes_format(CHANGES_WITH_ONE_SEARCH) {
            return Ok(());
        }
        path.iter().try_for_each(|step| {
            let mut buffer = Default::default();
            let count = encode_number(&mut buffer, change.count_after(step.count));
            let end = step.offset + encoded_length(step.count) as usize;
            self.change_node(tables, step.node, step.offset..end, count)
        })
    }

    fn change_node(
        &mut self,
        tables: &mut StoreTables<'_>,
        number: Option<u32>,
        range: Range<usize>,
        new: &[u8],
    ) -> Result<(), TreeError> {
        if let Some(number) = number {
            return tables.edit_node(self.object, number, range, new);
        }
        // This copies the root only for a command's first change. After that, nothing else shares its buffer.
        let mut root = Vec::from(core::mem::take(&mut self.root));
        replace_range(&mut root, range, new);
        self.root = Bytes::from(root);
        Ok(())
    }
}

impl Change<'_> {
    /// The step to the child that contains the item.
    fn descend(&mut self, path: &[Step], node: &[u8]) -> Option<Step> {
        let mut cursor = Cursor::new(node);
        loop {
            let offset = cursor.offset;
            let child = cursor.child()?;
            if child.count > self.index || child.count == self.index && !self.removes {
                return Some(Step::after(path, node, offset, child));
            }
            self.index -= child.count;
        }
    }

    fn count_after(self, count: u64) -> u64 {
        (count + u64::from(self.new.is_some())).saturating_sub(self.removes.into())
    }

    /// True if the change only needs to update a count in place in this step's node.
    fn fits(self, step: &Step) -> bool {
        let count = self.count_after(step.count);
        let must_merge = self.new.is_none() && step.is_underfull;
        !must_merge && count > 0 && encoded_length(count) == encoded_length(step.count)
    }

    /// The bytes of the leaf to replace, and the new ones. `None` if the leaf must be split or merged, or if its first
    /// key changes. The cursor begins at `offset`, or at the first item.
    fn edit_leaf(
        self,
        tables: &StoreTables<'_>,
        leaf: &[u8],
        offset: Option<usize>,
        is_root: bool,
    ) -> Option<(Range<usize>, Vec<u8>)> {
        let mut cursor = Cursor::new(leaf);
        cursor.offset = offset.unwrap_or(cursor.offset);
        let mut previous = None;
        for _ in 0..self.index {
            previous = Some(cursor.item()?.key);
        }
        let start = cursor.offset;
        let old = if self.removes { Some(cursor.item()?.key) } else { None };
        let end = cursor.offset;
        let next = cursor.item().map(|item| item.key);
        let mut new = Vec::new();
        if let Some((key, value)) = self.new {
            let is_in_order = previous.is_none_or(|previous| are_in_order(previous, key))
                && next.is_none_or(|next| are_in_order(key, next));
            assert!(
                is_in_order || !tables.has_repaired_all(),
                "a new key is between its neighbours"
            );
            new.reserve_exact(key.len() + value.len() + 12);
            put_item(&mut new, key, value);
        }
        let length = leaf.len() - (end - start) + new.len();
        if length == 1 || length > NODE_BYTES_MAX {
            return None;
        }
        if !is_root {
            let is_first = self.index == 0 && old.or(next) != self.new.map(|(key, _)| key).or(next);
            if is_first || self.new.is_none() && length < NODE_BYTES_MIN {
                return None;
            }
        }
        Some((start..end, new))
    }
}

/// Replaces a range of a node's bytes.
pub(crate) fn replace_range(node: &mut Vec<u8>, range: Range<usize>, new: &[u8]) {
    let end = node.len();
    let length = node.len() - range.len() + new.len();
    if length != end {
        node.resize(length.max(end), 0);
        node.copy_within(range.end..end, range.start + new.len());
        node.truncate(length);
    }
    node[range.start..range.start + new.len()].copy_from_slice(new);
}
