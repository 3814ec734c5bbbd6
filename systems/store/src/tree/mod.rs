//! [`Tree`]: a B-tree of items that are found by key or by index. It stores lists, hashes, sets, sorted sets and
//! streams.
//!
//! ```text
//!              root        inner node: for each child its number, the number of items below it, its first key
//!            ╱   │   ╲
//!         node  node  node      leaf: items, a key and a value each
//! ```
//! Inner nodes count the items below them, which gives each item an index. The root is in the row of the collection, so
//! a small collection is one row; other nodes have rows of their own. There are three operations: [`Tree::seek`] finds
//! the index of a key, [`Tree::walk`] reads a range of indexes, [`Tree::splice`] replaces a range by new items. The
//! items of a list have empty keys. [`Tree::change_at`] is a splice of one item that reuses the search for it.
//!
//! All leaves are at the same depth, and only the root may be empty. If the nodes are inconsistent, reads and changes
//! fail with [`TreeError::Damaged`].
//!
//! Changes assert these invariants. An assertion that depends on the stored nodes applies only after
//! [`repair`](crate::repair) has finished, because until then a tree may be damaged.

mod edit;
mod node;
mod search;
mod splice;
#[cfg(test)]
mod tests;
mod verify;
mod walk;

use alloc::vec::Vec;

use bytes::Bytes;
use kernel::{DecodeError, FatalError, FormatVersion, Reader, Wire, Writer};

use crate::tables::StoreTables;
pub(crate) use edit::replace_range;
pub(crate) use search::Position;
pub(crate) use walk::Direction;

/// A node with more bytes is split, unless it has only one item.
pub(crate) const NODE_BYTES_MAX: usize = 2048;
const _: () = assert!(NODE_BYTES_MAX <= kernel::tables::HOT_VALUE_BYTES_MAX);

/// An inner node with more children is split, since each change below it reads all of them.
const CHILDREN_MAX: usize = 32;

/// A changed node with fewer bytes is merged with a neighbour.
const NODE_BYTES_MIN: usize = NODE_BYTES_MAX / 4;

/// From this format on, inner nodes keep several children, however long their keys are.
const KEEPS_SEVERAL_CHILDREN: FormatVersion = FormatVersion(7);

/// From this format on, a change reuses the search for its key and does not rewrite unchanged counts. This needs a
/// format because it reduces the work, which all replicas must count identically.
pub(crate) const CHANGES_WITH_ONE_SEARCH: FormatVersion = FormatVersion(13);

/// The maximum height of an intact tree. Inner nodes with several children keep the height below 32. Earlier formats
/// split nodes with long keys into nodes with a single child, so a set with thousands of long members could grow too
/// tall to be read.
const HEIGHT_MAX: usize = 512;

/// The maximum height in formats before [`KEEPS_SEVERAL_CHILDREN`].
const EARLIER_HEIGHT_MAX: usize = 64;

/// Why a tree cannot be read or changed.
#[derive(Debug)]
pub(crate) enum TreeError {
    /// The tree's nodes are inconsistent.
    Damaged,
    /// The tables cannot be read.
    Tables(FatalError),
}

impl From<FatalError> for TreeError {
    fn from(error: FatalError) -> Self {
        Self::Tables(error)
    }
}

impl From<TreeError> for FatalError {
    fn from(failure: TreeError) -> Self {
        match failure {
            TreeError::Damaged => Self::Corrupt("the nodes of a tree do not fit together".into()),
            TreeError::Tables(error) => error,
        }
    }
}

/// Items in order.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Tree {
    /// The object to which its nodes belong; 0 if there is only a root.
    pub(crate) object: u64,
    /// The number of the next new node. Once the counter reaches its maximum, unused lower numbers are reused.
    next: u32,
    /// The number of items.
    count: u64,
    /// The root node; empty if there are no items.
    root: Bytes,
}

/// The key and the value of a new item.
pub(crate) type NewItem<'a> = (&'a [u8], &'a [u8]);

impl Tree {
    /// The number of items.
    pub(crate) const fn len(&self) -> u64 {
        self.count
    }

    /// The memory of this value, which contains the root node.
    pub(crate) const fn root_bytes(&self) -> usize {
        self.root.len()
    }

    /// The height above which the tree counts as damaged. All replicas must use the same limit.
    fn height_max(tables: &StoreTables<'_>) -> usize {
        if tables.is_read_only() || tables.writes_format(KEEPS_SEVERAL_CHILDREN) {
            HEIGHT_MAX
        } else {
            EARLIER_HEIGHT_MAX
        }
    }

    /// Sets the value of a key. True if the key is new.
    pub(crate) fn put(
        &mut self,
        tables: &mut StoreTables<'_>,
        key: &[u8],
        value: &[u8],
    ) -> Result<bool, TreeError> {
        let position = self.find(tables, key)?;
        let is_new = !position.is_there;
        self.change_at(tables, position, Some((key, value)))?;
        Ok(is_new)
    }

    /// Adds a key without a value. False if it exists.
    pub(crate) fn insert(
        &mut self,
        tables: &mut StoreTables<'_>,
        key: &[u8],
    ) -> Result<bool, TreeError> {
        let position = self.find(tables, key)?;
        let is_new = !position.is_there;
        if is_new {
            self.change_at(tables, position, Some((key, &[])))?;
        }
        Ok(is_new)
    }

    /// Deletes a key. False if it did not exist.
    pub(crate) fn remove(
        &mut self,
        tables: &mut StoreTables<'_>,
        key: &[u8],
    ) -> Result<bool, TreeError> {
        let position = self.find(tables, key)?;
        let is_there = position.is_there;
        if is_there {
            self.change_at(tables, position, None)?;
        }
        Ok(is_there)
    }

    /// True if the root is the only node.
    pub(crate) const fn is_small(&self) -> bool {
        self.object == 0
    }
}

impl Wire for Tree {
    fn encode(&self, writer: &mut Writer) {
        writer.put_u64(self.object);
        writer.put_u32(self.next);
        writer.put_u64(self.count);
        writer.put_bytes(&self.root);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Self {
            object: reader.take_u64()?,
            next: reader.take_u32()?,
            count: reader.take_u64()?,
            root: reader.take_bytes()?,
        })
    }
}

/// True if the key `next` may follow `key`: keys ascend, except in a list, where all are empty.
fn are_in_order(key: &[u8], next: &[u8]) -> bool {
    (key.is_empty() && next.is_empty()) || key < next
}

/// Encodes items as a leaf.
fn leaf_of(items: &[NewItem<'_>]) -> Vec<u8> {
    let mut leaf = Vec::from([node::LEAF]);
    items.iter().for_each(|(key, value)| node::put_item(&mut leaf, key, value));
    leaf
}
