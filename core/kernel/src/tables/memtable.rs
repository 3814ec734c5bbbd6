//! [`MemTable`]: sorted writes in memory, which can be cloned at no cost.

use alloc::{
    sync::{Arc, Weak},
    vec::Vec,
};
use core::ops::Range;

use bytes::Bytes;

use super::{
    HOT_VALUE_BYTES_MAX, HotKey, KeyGroup, TableId, TablesMeta, hot_rows::HotRows, pair_hash,
    tree::Tree, write::Write,
};

/// The memory overhead of a write, on top of its key and value.
const OVERHEAD_BYTES: u64 = 112;

const HAS_WRITE: &str = "a hot row has a write";

/// The last write of each key.
#[derive(Clone, Debug, Default)]
pub struct MemTable {
    /// A tree for each table with writes, so that small tables stay fast beside large ones.
    trees: Arc<Vec<(u8, Tree)>>,
    /// Newer values for some writes in the trees. Only the active layer has any.
    hot: HotRows,
    writes: usize,
    bytes: u64,
}

/// Identifies the writes of a [`MemTable`] without keeping them in memory. The id changes with each write.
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

    /// True if the writes are shared with a clone.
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

    /// Adds the writes of `newer`, but only for tables that `self` already contains.
    pub(super) fn update_from(&mut self, newer: &Self) {
        for (table, tree) in newer.trees.iter() {
            if self.contains_table(*table) {
                tree.iter().for_each(|write| drop(self.set(write.key(), write.clone())));
            }
        }
    }

    /// The write of a full key, if there is one. It lacks the edits of a hot row.
    pub(super) fn get(&self, key: &[u8]) -> Option<&Write> {
        self.tree(key)?.get(key)
    }

    /// The current value of a full key, if it has a write; `Some(None)` if it was deleted.
    pub(super) fn shared_value(&self, key: &[u8]) -> Option<Option<Bytes>> {
        match self.hot_value(key) {
            Some(value) => Some(Some(Bytes::copy_from_slice(value))),
            None => self.get(key).map(Write::shared_value),
        }
    }

    pub(super) const fn hot(&self) -> &HotRows {
        &self.hot
    }

    #[inline]
    pub(super) fn hot_value(&self, key: &[u8]) -> Option<&[u8]> {
        self.hot.get(HotKey::parse(key)?)
    }

    /// Makes a cold row hot. Returns false unless the row has a write with a short value.
    pub(super) fn make_hot(&mut self, key: HotKey) -> bool {
        let tree = self.trees.iter().find(|(number, _)| *number == key.table.0);
        let value = tree.and_then(|(_, tree)| tree.get(&key.full_key())?.value());
        let Some(value) = value.filter(|value| value.len() <= HOT_VALUE_BYTES_MAX) else {
            return false;
        };
        self.hot.insert(key, value);
        true
    }

    /// Replaces a range of a hot row, after passing its bytes to `save`.
    pub(super) fn edit(
        &mut self,
        key: HotKey,
        range: Range<usize>,
        new: &[u8],
        save: impl FnOnce(&[u8]),
    ) {
        let row = self.hot.get_mut(key).expect("only hot rows are edited");
        save(&row.value()[range.clone()]);
        self.bytes = self.bytes + new.len() as u64 - range.len() as u64;
        row.edit(range, new);
    }

    /// What the edits of hot rows add to the digest.
    pub(super) fn digest_of_edits(&self) -> u128 {
        self.hot.iter().fold(0, |sum: u128, row| {
            let key = row.key.full_key();
            let old = self.get(&key).expect(HAS_WRITE);
            sum.wrapping_add(pair_hash(&key, row.value())).wrapping_sub(old.hash())
        })
    }

    /// Writes all hot rows back as ordinary writes. Returns what their edits add to the digest.
    pub(super) fn write_back(&mut self) -> u128 {
        core::mem::take(&mut self.hot).iter().fold(0, |sum: u128, row| {
            let key = row.key.full_key();
            let write = Write::put(&key, row.value());
            let sum = sum.wrapping_add(write.hash());
            let old = self.tree_mut(row.key.table.0).insert(&key, write).expect(HAS_WRITE);
            sum.wrapping_sub(old.hash())
        })
    }

    /// As [`Tree::prefetch`], in the table of the first key.
    pub(super) fn prefetch(&self, group: &mut KeyGroup<'_>) {
        if let Some(tree) = group.keys().first().and_then(|key| self.tree(key)) {
            tree.prefetch(group);
        }
    }

    /// Stores a write and returns the replaced write. If the replaced write was a hot row, storing it again makes the
    /// row hot again.
    pub(super) fn set(&mut self, key: &[u8], write: Write) -> Option<Write> {
        self.bytes += write.bytes() + OVERHEAD_BYTES;
        let hot_key = HotKey::parse(key);
        let hot_row = hot_key.and_then(|key| self.hot.remove(key));
        if write.was_hot {
            let (key, value) = hot_key.zip(write.value()).expect("the row was hot before");
            self.hot.insert(key, value);
        }
        let mut before = self.tree_mut(table_of(key)).insert(key, write);
        if let Some(row) = hot_row {
            before = Some(before.expect(HAS_WRITE).with_hot_value(row.value()));
        }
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
        let mut once = MemTable::default();
        let mut often = MemTable::default();
        set(&mut once, b"last");
        for value in [&b"a much longer value"[..], b"", b"last"] {
            set(&mut often, value);
        }
        assert_eq!((often.len(), often.bytes()), (1, once.bytes()));
    }
}
