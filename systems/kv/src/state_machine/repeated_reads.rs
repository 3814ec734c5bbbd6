//! [`RepeatedReads`]: keeps a short transaction from filling the memory by reading the same keys thousands of times.

use alloc::collections::BTreeSet;

use bytes::Bytes;

use crate::{item::Item, range::RangeResult};

/// The memory limit for items that a transaction returns more than once, in bytes.
const REPEATED_BYTES_MAX: usize = 128 << 20;

/// Repeated reads are tracked only after a transaction has read this many bytes. Most transactions read less.
const UNCHECKED_BYTES: usize = 16 << 20;

/// Counts the items that the ranges of a transaction have returned.
#[derive(Debug, Default)]
pub(super) struct RepeatedReads {
    keys: BTreeSet<Bytes>,
    all_bytes: usize,
    repeated_bytes: usize,
}

impl RepeatedReads {
    /// Counts the result of a range. Returns false if the repeated items exceed the limit.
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

/// The approximate size of an item in memory. The estimate is the same on every machine.
const fn size_of_item(item: &Item) -> usize {
    96 + item.key.len() + item.value.len()
}
