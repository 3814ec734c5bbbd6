//! Searches a tree for a key.

use alloc::vec::Vec;
use core::cmp::Ordering;

use bytes::Bytes;
use kernel::tables::{KeyRef, copy_cost};

use super::{
    Tree, TreeError,
    edit::Step,
    node::{Cursor, is_leaf, prefetch},
};
use crate::{
    dirty_nodes::{CleanNode, NodeBytes},
    tables::StoreTables,
};

/// Where a key is or would be inserted; valid until the tree changes. It saves [`Tree::change_at`] a second search.
pub(crate) struct Position {
    /// The number of smaller keys.
    pub(crate) index: u64,
    pub(super) is_there: bool,
    /// From the root to the leaf.
    pub(super) path: Vec<Step>,
    /// The leaf, unless the entry has already changed it.
    pub(super) clean_leaf: Option<CleanNode>,
    /// The offset of the previous item, if it is in the same leaf.
    pub(super) previous: Option<usize>,
}

/// The key being searched for. A search compares it with a few hundred keys, and the first eight bytes almost always
/// decide a comparison.
struct Target<'k> {
    first_bytes: Option<u64>,
    key: KeyRef<'k>,
}

impl<'k> Target<'k> {
    fn new(key: &'k [u8]) -> Self {
        Self {
            first_bytes: key.first_chunk().copied().map(u64::from_be_bytes),
            key: KeyRef::new(key),
        }
    }

    /// Whether `other` is before or after this key.
    #[inline(always)]
    fn order_of(&self, other: &[u8]) -> Ordering {
        match (other.first_chunk().copied().map(u64::from_be_bytes), self.first_bytes) {
            (Some(other), Some(own)) if other < own => Ordering::Less,
            (Some(other), Some(own)) if other > own => Ordering::Greater,
            _ => KeyRef::new(other).cmp(&self.key),
        }
    }
}

impl Tree {
    /// The number of smaller keys, which is the index of the key, and whether the key exists.
    pub(crate) fn seek(
        &self,
        tables: &StoreTables<'_>,
        key: &[u8],
    ) -> Result<(u64, bool), TreeError> {
        self.find(tables, key).map(|position| (position.index, position.is_there))
    }

    pub(crate) fn get(
        &self,
        tables: &StoreTables<'_>,
        key: &[u8],
    ) -> Result<Option<Bytes>, TreeError> {
        Ok(self.find_with(tables, key, |leaf, value| leaf.slice(value))?.1)
    }

    pub(crate) fn find(&self, tables: &StoreTables<'_>, key: &[u8]) -> Result<Position, TreeError> {
        Ok(self.find_with(tables, key, |_, _| ())?.0)
    }

    /// Searches for a key and, if it exists, passes its leaf and its value to `read`.
    pub(crate) fn find_with<T>(
        &self,
        tables: &StoreTables<'_>,
        key: &[u8],
        read: impl FnOnce(&NodeBytes<'_>, &[u8]) -> T,
    ) -> Result<(Position, Option<T>), TreeError> {
        tables.add_search()?;
        let mut node = self.root();
        let mut index = 0;
        let target = Target::new(key);
        let mut path = Vec::new();
        let first_bytes = target.first_bytes.unwrap_or(0);
        while !is_leaf(&node) {
            if path.len() >= Self::height_max(tables) {
                return Err(TreeError::Damaged);
            }
            let mut cursor = Cursor::new(&node);
            index += cursor.skip_children(first_bytes);
            let mut offset = cursor.offset;
            let mut child = cursor.child().expect("an inner node has children");
            while let (next_offset, Some(next_child)) = (cursor.offset, cursor.child())
                && target.order_of(next_child.first_key).is_le()
            {
                index += child.count;
                offset = next_offset;
                child = next_child;
            }
            path.push(Step::after(&path, &node, offset, child));
            node = tables.node(self.object, child.node)?;
            if !matches!(node, NodeBytes::Dirty(_)) {
                prefetch(&node);
            }
        }
        tables.budget().reserve(copy_cost(node.len()))?;
        let mut cursor = Cursor::new(&node);
        let mut previous = None;
        let value = loop {
            let (mut offset, Some(item)) = (cursor.offset, cursor.item()) else { break None };
            match target.order_of(item.key) {
                Ordering::Less => {
                    if previous.is_none() {
                        index += cursor.skip_items(first_bytes, item.value.len(), &mut offset);
                    }
                    index += 1;
                    previous = Some(offset);
                }
                Ordering::Equal => break Some(read(&node, item.value)),
                Ordering::Greater => break None,
            }
        };
        let clean_leaf = node.into_clean();
        Ok((Position { index, is_there: value.is_some(), path, clean_leaf, previous }, value))
    }
}
