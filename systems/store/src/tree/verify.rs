//! Verifies a whole tree.

use alloc::vec::Vec;

use super::{
    Tree, TreeError, are_in_order,
    node::{Cursor, Item, count_and_first_key, is_leaf},
};
use crate::tables::StoreTables;

/// The state of a verification.
struct Verifier<F> {
    visit_item: F,
    items: u64,
    last_key: Vec<u8>,
    /// The distance of the leaves to the root.
    depth: Option<usize>,
}

impl Tree {
    /// Visits all items, and verifies that each parent stores the correct count and first key for each child, that keys
    /// ascend, and that all leaves are at the same depth.
    pub(crate) fn verify(
        &self,
        tables: &StoreTables<'_>,
        visit_item: impl FnMut(Item<'_>),
    ) -> Result<(), TreeError> {
        let mut verifier = Verifier { visit_item, items: 0, last_key: Vec::new(), depth: None };
        self.verify_node(tables, &self.root, 0, &mut verifier)?;
        if verifier.items == self.count { Ok(()) } else { Err(TreeError::Damaged) }
    }

    fn verify_node<F: FnMut(Item<'_>)>(
        &self,
        tables: &StoreTables<'_>,
        node: &[u8],
        depth: usize,
        verifier: &mut Verifier<F>,
    ) -> Result<(), TreeError> {
        if is_leaf(node) {
            return verifier.leaf(node, depth);
        }
        let mut cursor = Cursor::new(node);
        while let Some(child) = cursor.child() {
            if child.node >= self.next || depth == Self::height_max(tables) {
                return Err(TreeError::Damaged);
            }
            let below = tables.node(self.object, child.node)?;
            if count_and_first_key(&below) != (child.count, child.first_key) || child.count == 0 {
                return Err(TreeError::Damaged);
            }
            self.verify_node(tables, &below, depth + 1, verifier)?;
        }
        Ok(())
    }
}

impl<F: FnMut(Item<'_>)> Verifier<F> {
    fn leaf(&mut self, leaf: &[u8], depth: usize) -> Result<(), TreeError> {
        if *self.depth.get_or_insert(depth) != depth {
            return Err(TreeError::Damaged);
        }
        let mut cursor = Cursor::new(leaf);
        while let Some(item) = cursor.item() {
            if self.items > 0 && !are_in_order(&self.last_key, item.key) {
                return Err(TreeError::Damaged);
            }
            self.last_key.clear();
            self.last_key.extend_from_slice(item.key);
            self.items += 1;
            (self.visit_item)(item);
        }
        Ok(())
    }
}
