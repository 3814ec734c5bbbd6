//! [`MemTable`]: sorted writes in memory, which can be cloned at no cost.

use alloc::{
    sync::{Arc, Weak},
    vec::Vec,
};

use super::{KeyStart, TableId, TablesMeta, tree::Tree, write::Write};

/// The memory of a write besides its bytes.
const OVERHEAD_BYTES: u64 = 112;

/// The last write of each key.
#[derive(Clone, Debug, Default)]
pub struct MemTable {
    /// A tree for each table with writes, so that small tables stay fast beside large ones.
    trees: Arc<Vec<(u8, Tree)>>,
    writes: usize,
    bytes: u64,
}

/// Identifies the writes of a [`MemTable`] without keeping them in memory. Each write changes it.
#[derive(Debug)]
pub(super) struct MemTableId(Weak<Vec<(u8, Tree)>>);

impl PartialEq for MemTableId {
    fn eq(&self, other: &Self) -> bool {
        self.0.ptr_eq(&other.0)
    }
}

/// The writes and the metadata of a flush, to be stored in one transaction.
#[derive(Clone, Debug)]
pub struct Flush {
    /// The writes.
    pub changes: MemTable,
    /// The metadata after the flush.
    pub meta: TablesMeta,
    /// The value of [`Tables::growth_bytes`](crate::Tables::growth_bytes) after the flush.
    pub growth_bytes: i64,
    /// The table that the storage may store in sorted runs: [`StateMachine::HASHED`](crate::StateMachine::HASHED).
    pub hashed_table: Option<TableId>,
}

impl MemTable {
    /// All writes, in the order of their full keys.
    pub fn iter(&self) -> impl Iterator<Item = &Write> {
        self.trees.iter().flat_map(|(_, tree)| tree.iter())
    }

    /// The tables that have writes, in order.
    pub fn tables(&self) -> impl Iterator<Item = TableId> {
        self.trees.iter().map(|(number, _)| TableId(*number))
    }

    /// The writes of one table, in the order of their keys.
    pub fn writes_of(&self, table: TableId) -> impl Iterator<Item = &Write> {
        self.tree(&[table.0]).into_iter().flat_map(Tree::iter)
    }

    /// The size of the keys and values.
    #[must_use]
    pub const fn pair_bytes(&self) -> u64 {
        self.bytes - OVERHEAD_BYTES * self.writes as u64
    }

    /// The number of writes.
    #[must_use]
    pub const fn len(&self) -> usize {
        self.writes
    }

    /// True if there are no writes.
    #[must_use]
    pub const fn is_empty(&self) -> bool {
        self.writes == 0
    }

    /// The memory of all writes in bytes, which is more than their keys and values.
    #[must_use]
    pub const fn bytes(&self) -> u64 {
        self.bytes
    }

    pub(super) fn id(&self) -> MemTableId {
        MemTableId(Arc::downgrade(&self.trees))
    }

    /// True if a clone has the same writes.
    pub(super) fn is_shared(&self) -> bool {
        Arc::strong_count(&self.trees) > 1
    }

    /// Adds an empty table.
    pub(super) fn add_table(&mut self, table: u8) {
        if !self.contains_table(table) {
            self.tree_mut(table);
        }
    }

    /// True if the table was added or has writes.
    pub(super) fn contains_table(&self, table: u8) -> bool {
        self.trees.iter().any(|(number, _)| *number == table)
    }

    /// Adds the writes of `newer` to the tables that this one contains.
    pub(super) fn update_from(&mut self, newer: &Self) {
        for (table, tree) in newer.trees.iter() {
            if self.contains_table(*table) {
                tree.iter().for_each(|write| drop(self.set(write.key(), write.clone())));
            }
        }
    }

    /// The write of a full key, if there is one.
    pub(super) fn get(&self, key: &[u8]) -> Option<&Write> {
        self.tree(key)?.get(key)
    }

    /// As [`Tree::prefetch`], in the table of the first key.
    pub(super) fn prefetch(&self, keys: &[KeyStart]) {
        if let Some(tree) = keys.first().and_then(|key| self.tree(key)) {
            tree.prefetch(keys);
        }
    }

    /// Stores a write and returns the one that it replaces.
    pub(super) fn set(&mut self, key: &[u8], write: Write) -> Option<Write> {
        self.bytes += write.bytes() + OVERHEAD_BYTES;
        let before = self.tree_mut(table_of(key)).insert(key, write);
        match &before {
            Some(before) => self.bytes -= before.bytes() + OVERHEAD_BYTES,
            None => self.writes += 1,
        }
        before
    }

    fn tree_mut(&mut self, table: u8) -> &mut Tree {
        let trees = Arc::make_mut(&mut self.trees);
        let position = match trees.binary_search_by_key(&table, |(number, _)| *number) {
            Ok(position) => position,
            Err(position) => {
                trees.insert(position, (table, Tree::default()));
                position
            }
        };
        &mut trees[position].1
    }

    /// The writes of the table of a full key.
    pub(super) fn tree(&self, key: &[u8]) -> Option<&Tree> {
        let table = table_of(key);
        self.trees.iter().find(|(number, _)| *number == table).map(|(_, tree)| tree)
    }
}

/// The table of a full key.
pub(super) fn table_of(key: &[u8]) -> u8 {
    *key.first().expect("a full key begins with its table ID")
}

#[cfg(test)]
mod tests {
    use super::{MemTable, Write};

    #[test]
    fn only_the_last_write_of_a_key_counts() {
        let set = |layer: &mut MemTable, value: &[u8]| {
            layer.set(b"\x01key", Write::put(b"\x01key", value));
        };
        let (mut once, mut often) = (MemTable::default(), MemTable::default());
        set(&mut once, b"last");
        for value in [&b"a much longer value"[..], b"", b"last"] {
            set(&mut often, value);
        }
        assert_eq!((often.len(), often.bytes()), (1, once.bytes()));
    }
}
