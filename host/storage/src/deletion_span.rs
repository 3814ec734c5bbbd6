//! [`DeletionSpan`]: the deletions of a flush as bitmaps over the stored pairs.
//!
//! A list of all deleted keys can be as large as the tables, and a full disk has no space for it. A span names only its
//! first key, and has one bit for each stored pair from there on. So any set of deletions takes about a hundredth of
//! the tables at most, which the reserve covers.
//!
//! ```text
//!   stored pairs   a b c d e f ... x y z
//!   deleted          b c   e         y
//!   spans            b: 1101         y: 1
//! ```
//! Spans do not overlap. A span is valid until a pair is inserted among its keys.

use std::{iter::Peekable, ops::ControlFlow};

use kernel::FatalError;

use crate::{read_transaction::Trees, runs::for_each_version};

/// The maximum number of pairs in a span, chosen so that its bitmap fits into half a page.
const PAIRS_MAX: usize = 16_000;

/// A span ends once the pairs after its last deletion are this many times as large as the row of a new span.
const GAP_PER_ROW: usize = 128;

/// The size of a span's row besides its key, in bytes.
const ROW_OVERHEAD_BYTES: usize = 16;

/// Deletions among consecutive stored pairs.
#[derive(Debug, Default)]
pub(crate) struct DeletionSpan {
    /// The pairs begin at this full key.
    pub(crate) from: Vec<u8>,
    /// For each pair, whether it is deleted.
    pub(crate) is_deleted: Vec<bool>,
}

impl DeletionSpan {
    /// The spans that delete these full keys, which are in order. Keys that are not stored are left out.
    pub(crate) fn cover<'k>(
        trees: &Trees,
        keys: impl Iterator<Item = &'k [u8]>,
    ) -> Result<Vec<Self>, FatalError> {
        let mut keys = keys.peekable();
        let mut spans = Vec::new();
        while let Some(from) = keys.peek() {
            let mut span = Self { from: from.to_vec(), is_deleted: Vec::new() };
            let has_seen_all_pairs = span.extend(trees, &mut keys)?;
            span.trim();
            if !span.is_deleted.is_empty() {
                spans.push(span);
            }
            if has_seen_all_pairs {
                break;
            }
        }
        Ok(spans)
    }

    /// Takes keys until the span is full or the next one is far away. True if no stored pair follows.
    fn extend<'k>(
        &mut self,
        trees: &Trees,
        keys: &mut Peekable<impl Iterator<Item = &'k [u8]>>,
    ) -> Result<bool, FatalError> {
        let mut gap_bytes = 0;
        for_each_version(trees.ranges(&self.from, None)?, |pair| {
            if !pair.is_newest {
                return Ok(ControlFlow::Continue(()));
            }
            while keys.next_if(|key| *key < pair.key).is_some() {}
            let is_deleted = keys.next_if_eq(&pair.key).is_some();
            self.is_deleted.push(is_deleted);
            gap_bytes = if is_deleted { 0 } else { gap_bytes + pair.key.len() + pair.value.len() };
            let is_next_near = keys
                .peek()
                .is_some_and(|key| gap_bytes < GAP_PER_ROW * (key.len() + ROW_OVERHEAD_BYTES));
            let continues = is_next_near && self.is_deleted[0] && self.is_deleted.len() < PAIRS_MAX;
            Ok(if continues { ControlFlow::Continue(()) } else { ControlFlow::Break(()) })
        })
    }

    /// Removes the pairs after the last deletion.
    fn trim(&mut self) {
        while self.is_deleted.pop_if(|is_deleted| !*is_deleted).is_some() {}
    }

    /// The bitmap. The first pair is the lowest bit of the first byte.
    pub(crate) fn bitmap(&self) -> Vec<u8> {
        let byte = |bits: &[bool]| bits.iter().rfold(0, |byte, bit| (byte << 1) | u8::from(*bit));
        self.is_deleted.chunks(8).map(byte).collect()
    }

    pub(crate) fn from_bitmap(from: &[u8], bitmap: &[u8]) -> Self {
        let bits = bitmap.iter().flat_map(|byte| (0..8).map(move |bit| byte & (1 << bit) != 0));
        let mut span = Self { from: from.to_vec(), is_deleted: bits.collect() };
        span.trim();
        span
    }

    /// About the size of its row in a journal, in bytes.
    pub(crate) const fn row_bytes(&self) -> u64 {
        (self.from.len() + self.is_deleted.len() / 8 + ROW_OVERHEAD_BYTES) as u64
    }
}
