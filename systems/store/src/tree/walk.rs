//! Finds the index of a key, and reads a range of indexes, forward or backward.

use alloc::vec::Vec;
use core::{
    cmp::Ordering,
    ops::{ControlFlow, Range},
};

use bytes::Bytes;
use kernel::tables::{KeyRef, copy_cost};

use super::{
    Tree, TreeError,
    node::{Cursor, Item, is_leaf},
};
use crate::{dirty_nodes::NodeBytes, tables::StoreTables};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Direction {
    Forward,
    Backward,
}

impl Tree {
    /// The number of smaller keys, which is the index of the key, and whether the key exists.
    pub(crate) fn seek(
        &self,
        tables: &StoreTables<'_>,
        key: &[u8],
    ) -> Result<(u64, bool), TreeError> {
        self.find_item(tables, key, |index, found| (index, found.is_some()))
    }

    /// The number of smaller keys, and the value of the key.
    pub(crate) fn find(
        &self,
        tables: &StoreTables<'_>,
        key: &[u8],
    ) -> Result<(u64, Option<Bytes>), TreeError> {
        self.find_item(tables, key, |index, found| {
            (index, found.map(|(node, value)| node.slice(value)))
        })
    }

    pub(crate) fn get(
        &self,
        tables: &StoreTables<'_>,
        key: &[u8],
    ) -> Result<Option<Bytes>, TreeError> {
        Ok(self.find(tables, key)?.1)
    }

    /// Passes the number of smaller keys, and the leaf and the value of the key, to `read`.
    fn find_item<T>(
        &self,
        tables: &StoreTables<'_>,
        key: &[u8],
        read: impl FnOnce(u64, Option<(&NodeBytes<'_>, &[u8])>) -> T,
    ) -> Result<T, TreeError> {
        tables.add_search()?;
        let (mut node, mut index, target) = (self.root(), 0, KeyRef::new(key));
        let mut height = 0;
        while !is_leaf(&node) {
            height += 1;
            if height > Self::height_max(tables) {
                return Err(TreeError::Damaged);
            }
            let mut cursor = Cursor::new(&node);
            let mut child = cursor.child().expect("an inner node has children");
            while let Some(next_child) = cursor.child()
                && KeyRef::new(next_child.first_key) <= target
            {
                index += child.count;
                child = next_child;
            }
            node = tables.node(self.object, child.node)?;
        }
        tables.budget().reserve(copy_cost(node.len()))?;
        let mut cursor = Cursor::new(&node);
        while let Some(item) = cursor.item() {
            match KeyRef::new(item.key).cmp(&target) {
                Ordering::Less => index += 1,
                Ordering::Equal => return Ok(read(index, Some((&node, item.value)))),
                Ordering::Greater => break,
            }
        }
        Ok(read(index, None))
    }

    pub(super) fn root(&self) -> NodeBytes<'_> {
        NodeBytes::Stored(self.root.clone())
    }

    pub(crate) fn item_at(
        &self,
        tables: &StoreTables<'_>,
        index: u64,
    ) -> Result<Option<(Bytes, Bytes)>, TreeError> {
        let mut found = None;
        self.walk(tables, index..index.saturating_add(1), Direction::Forward, |item| {
            found = Some((Bytes::copy_from_slice(item.key), Bytes::copy_from_slice(item.value)));
            ControlFlow::Break(())
        })?;
        Ok(found)
    }

    /// Visits a range of items until `visit` breaks off.
    pub(crate) fn walk(
        &self,
        tables: &StoreTables<'_>,
        range: Range<u64>,
        direction: Direction,
        mut visit: impl FnMut(Item<'_>) -> ControlFlow<()>,
    ) -> Result<(), TreeError> {
        tables.add_search()?;
        let range = range.start..range.end.min(self.count);
        if range.start < range.end {
            let _ = self.walk_node(
                tables,
                (&self.root, Self::height_max(tables)),
                range,
                direction,
                &mut visit,
            )?;
        }
        Ok(())
    }

    fn walk_node(
        &self,
        tables: &StoreTables<'_>,
        (node, height): (&[u8], usize),
        range: Range<u64>,
        direction: Direction,
        visit: &mut dyn FnMut(Item<'_>) -> ControlFlow<()>,
    ) -> Result<ControlFlow<()>, TreeError> {
        if is_leaf(node) {
            tables.budget().reserve(range.end - range.start + copy_cost(node.len()))?;
            return Ok(walk_leaf(node, range, direction, visit));
        }
        let below = height.checked_sub(1).ok_or(TreeError::Damaged)?;
        let mut children = Vec::new();
        let (mut cursor, mut first) = (Cursor::new(node), 0);
        while let Some(child) = cursor.child()
            && first < range.end
        {
            let end = first + child.count;
            if end > range.start {
                let inside = range.start.max(first) - first..range.end.min(end) - first;
                children.push((child, inside));
            }
            first = end;
        }
        if direction == Direction::Backward {
            children.reverse();
        }
        for (child, inside) in children {
            let node = tables.node(self.object, child.node)?;
            if self.walk_node(tables, (&node, below), inside, direction, visit)?.is_break() {
                return Ok(ControlFlow::Break(()));
            }
        }
        Ok(ControlFlow::Continue(()))
    }
}

fn walk_leaf(
    leaf: &[u8],
    range: Range<u64>,
    direction: Direction,
    visit: &mut dyn FnMut(Item<'_>) -> ControlFlow<()>,
) -> ControlFlow<()> {
    let mut cursor = Cursor::new(leaf);
    for _ in 0..range.start {
        cursor.item();
    }
    let mut items = (range.start..range.end).map_while(|_| cursor.item());
    match direction {
        Direction::Forward => items.try_for_each(visit),
        Direction::Backward => items.collect::<Vec<_>>().into_iter().rev().try_for_each(visit),
    }
}
