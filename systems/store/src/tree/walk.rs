//! Reads a range of indexes, forward or backward.

use alloc::vec::Vec;
use core::ops::{ControlFlow, Range};

use bytes::Bytes;
use kernel::tables::copy_cost;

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
    pub(super) fn root(&self) -> NodeBytes<'_> {
        NodeBytes::Root(&self.root)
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

    /// As [`Tree::walk`], for a visitor that keeps a copy of the items. The copies count against the memory ceiling.
    pub(crate) fn walk_copying(
        &self,
        tables: &StoreTables<'_>,
        range: Range<u64>,
        direction: Direction,
        mut visit: impl FnMut(Item<'_>) -> ControlFlow<()>,
    ) -> Result<(), TreeError> {
        let mut held = Ok(());
        self.walk(tables, range, direction, |item| {
            held = tables.hold_copy(item.key.len() + item.value.len());
            if held.is_ok() { visit(item) } else { ControlFlow::Break(()) }
        })?;
        Ok(held?)
    }

    /// Visits a range of items in ascending order, until `visit` fails.
    pub(crate) fn try_walk(
        &self,
        tables: &StoreTables<'_>,
        range: Range<u64>,
        mut visit: impl FnMut(Item<'_>) -> Result<(), kernel::FatalError>,
    ) -> Result<(), TreeError> {
        let mut visited = Ok(());
        self.walk(tables, range, Direction::Forward, |item| {
            visited = visit(item);
            if visited.is_ok() { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
        })?;
        Ok(visited?)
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
                &self.root,
                Self::height_max(tables),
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
        node: &[u8],
        height: usize,
        range: Range<u64>,
        direction: Direction,
        visit: &mut dyn FnMut(Item<'_>) -> ControlFlow<()>,
    ) -> Result<ControlFlow<()>, TreeError> {
        if is_leaf(node) {
            tables.budget().reserve(range.end - range.start + copy_cost(node.len()))?;
            return Ok(walk_leaf(node, range, direction, visit));
        }
        let below = height.checked_sub(1).ok_or(TreeError::Damaged)?;
        let mut walk_child = |(number, inside)| {
            let node = tables.node(self.object, number)?;
            self.walk_node(tables, &node, below, inside, direction, visit)
        };
        // Only a backward walk has to collect the children first.
        let mut children = Vec::new();
        let mut cursor = Cursor::new(node);
        let mut first = 0;
        while let Some(child) = cursor.child()
            && first < range.end
        {
            let end = first + child.count;
            if end > range.start {
                let inside = range.start.max(first) - first..range.end.min(end) - first;
                if direction == Direction::Backward {
                    children.push((child.node, inside));
                } else if walk_child((child.node, inside))?.is_break() {
                    return Ok(ControlFlow::Break(()));
                }
            }
            first = end;
        }
        for child in children.into_iter().rev() {
            if walk_child(child)?.is_break() {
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
