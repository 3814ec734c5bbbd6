//! [`DirtyNodes`]: the tree nodes that the commands of an entry have changed. Each counts as one write, at the end of
//! the entry or when another node takes its slot.
//!
//! A node that is hot in the tables is edited in place. Any other node is copied, and stored when its write is counted.
//! The slots are used in the same way in both cases, so the work of an entry does not depend on which nodes are hot.

use alloc::vec::Vec;
use core::ops::Deref;

use bytes::Bytes;

/// The number of slots. Several nodes map to each slot, but only one of them can be dirty at a time. This number
/// affects the work of an entry, so changing it requires a new format.
const SLOTS: usize = 256;

/// Changed rows whose writes are not counted yet.
#[derive(Debug, Default)]
pub(crate) struct DirtyNodes {
    /// Tree nodes. Empty until the first one is inserted.
    slots: Vec<Option<DirtyNode>>,
    /// The name and the row of the key whose tree was changed last.
    pub(crate) key: Option<(Vec<u8>, Bytes)>,
    /// The sum of [`DirtyNode::grown_bytes`] over all nodes whose writes are not counted yet.
    pub(crate) grown_bytes: i64,
}

#[derive(Debug)]
pub(crate) struct DirtyNode {
    pub(crate) object: u64,
    pub(crate) number: u32,
    /// The new bytes; `None` if the node is edited in the tables.
    pub(crate) copy: Option<Vec<u8>>,
    /// The number of bytes by which edits of this node have grown the tables.
    pub(crate) grown_bytes: i64,
}

/// The bytes of a node, and where they are.
#[derive(Debug)]
pub(crate) enum NodeBytes<'r> {
    Root(&'r Bytes),
    Dirty(&'r [u8]),
    Hot(&'r [u8]),
    Stored(Bytes),
}

/// A node that was read and is not dirty.
#[derive(Debug)]
pub(crate) enum CleanNode {
    Hot,
    Stored(Bytes),
}

impl DirtyNodes {
    pub(crate) fn node(&self, object: u64, number: u32) -> Option<&DirtyNode> {
        self.slots.get(slot(object, number))?.as_ref().filter(|dirty| dirty.is(object, number))
    }

    pub(crate) fn node_mut(&mut self, object: u64, number: u32) -> Option<&mut DirtyNode> {
        self.slots.get_mut(slot(object, number))?.as_mut().filter(|dirty| dirty.is(object, number))
    }

    /// Inserts a node. Returns the one that it displaced, which must be written to the tables.
    pub(crate) fn insert(
        &mut self,
        object: u64,
        number: u32,
        copy: Option<Vec<u8>>,
    ) -> Option<DirtyNode> {
        if let Some(dirty) = self.node_mut(object, number) {
            dirty.copy = copy;
            return None;
        }
        if self.slots.is_empty() {
            self.slots.resize_with(SLOTS, || None);
        }
        self.slots[slot(object, number)].replace(DirtyNode { object, number, copy, grown_bytes: 0 })
    }

    pub(crate) fn remove(&mut self, object: u64, number: u32) -> Option<DirtyNode> {
        self.slots.get_mut(slot(object, number))?.take_if(|dirty| dirty.is(object, number))
    }

    pub(crate) fn find_key_row(&self, name: &[u8]) -> Option<&Bytes> {
        self.key.as_ref().filter(|(key, _)| key == name).map(|(_, row)| row)
    }

    /// Removes the row of a key; false if it was not cached.
    pub(crate) fn remove_key_row(&mut self, name: &[u8]) -> bool {
        self.key.take_if(|(key, _)| key == name).is_some()
    }

    /// Removes all nodes.
    pub(crate) fn drain(&mut self) -> impl Iterator<Item = DirtyNode> + use<> {
        core::mem::take(&mut self.slots).into_iter().flatten()
    }
}

impl DirtyNode {
    const fn is(&self, object: u64, number: u32) -> bool {
        self.object == object && self.number == number
    }
}

impl Deref for NodeBytes<'_> {
    type Target = [u8];

    fn deref(&self) -> &[u8] {
        match self {
            Self::Root(node) => node,
            Self::Dirty(node) | Self::Hot(node) => node,
            Self::Stored(node) => node,
        }
    }
}

impl NodeBytes<'_> {
    pub(crate) fn into_bytes(self) -> Bytes {
        match self {
            Self::Root(node) => node.clone(),
            Self::Dirty(node) | Self::Hot(node) => Bytes::copy_from_slice(node),
            Self::Stored(node) => node,
        }
    }

    pub(crate) fn into_clean(self) -> Option<CleanNode> {
        match self {
            Self::Root(_) | Self::Dirty(_) => None,
            Self::Hot(_) => Some(CleanNode::Hot),
            Self::Stored(node) => Some(CleanNode::Stored(node)),
        }
    }

    /// Shares a part of the node, or copies it if the node is edited in place.
    pub(crate) fn slice(&self, part: &[u8]) -> Bytes {
        match self {
            Self::Root(node) => node.slice_ref(part),
            Self::Dirty(_) | Self::Hot(_) => Bytes::copy_from_slice(part),
            Self::Stored(node) => node.slice_ref(part),
        }
    }
}

/// The slot of a node. The nodes of a tree have consecutive numbers, and few trees change at a time.
fn slot(object: u64, number: u32) -> usize {
    let hash = object.wrapping_mul(101).wrapping_add(number.into());
    usize::try_from(hash % SLOTS as u64).expect("a slot is a small number")
}
