//! [`RepeatedReads`]: keeps a short transaction from filling the memory by reading the same keys thousands of times.

use alloc::collections::BTreeSet;

use bytes::Bytes;

use crate::{item::Item, range::RangeResult};

/// The most memory of items that a transaction returns more than once, in bytes.
const REPEATED_BYTES_MAX: usize = 128 << 20;

/// The first items of a transaction, up to so many bytes, are not remembered. Most transactions have no others.
const UNCHECKED_BYTES: usize = 16 << 20;

/// Counts the items that the ranges of a transaction have returned.
#[derive(Debug, Default)]
pub(super) struct RepeatedReads {
    keys: BTreeSet<Bytes>,
    all_bytes: usize,
    repeated_bytes: usize,
}

impl RepeatedReads {
    /// Counts the result of a range. Returns false if too much was repeated.
    pub(super) fn admit(&mut self, result: &RangeResult) -> bool {
        let is_checked = self.all_bytes > UNCHECKED_BYTES;
        for item in &result.items {
            let bytes = size_of_item(item);
            self.all_bytes = self.all_bytes.saturating_add(bytes);
            if is_checked && !self.keys.insert(item.key.clone()) {
                self.repeated_bytes = self.repeated_bytes.saturating_add(bytes);
            }
        }
        self.repeated_bytes <= REPEATED_BYTES_MAX
    }
}

/// About the memory of an item, the same on every machine.
const fn size_of_item(item: &Item) -> usize {
    96 + item.key.len() + item.value.len()
}
