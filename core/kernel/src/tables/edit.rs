//! Edits of hot rows. [`Tables::put`] copies and hashes a whole row, even if only a few of its bytes change. A hot row
//! is edited in place instead, and hashed once for each flush.
//!
//! ```text
//!   stored ──put──▶ active write ──make_hot──▶ hot ──edit──▶ hot ──put, delete, flush──▶ not hot
//! ```
//! Reads, scans, views, rollbacks and [`Tables::digest`] include all edits; a [`WriteCursor`](super::WriteCursor) does
//! not. Replicas differ in which rows are hot, so a state machine must count the same work either way.

use alloc::sync::Arc;
use core::ops::Range;

use super::{HotKey, Tables, copy_cost, hot_rows::ROWS_MAX, write_cost};
use crate::outcome::FatalError;

/// The memory for hot rows unless [`Tables::set_hot_bytes_max`] is called.
pub(super) const DEFAULT_HOT_BYTES_MAX: usize = 16 << 20;

/// The memory used by a hot row, including the allocator's rounding.
const HOT_ROW_BYTES: usize = 2600;

impl Tables {
    /// Limits the memory of hot rows. Only a rollback can exceed it, because it restores the rows that were hot.
    pub const fn set_hot_bytes_max(&mut self, bytes: usize) {
        self.hot_bytes_max = bytes;
    }

    /// The limit of [`Tables::hot_bytes`].
    #[must_use]
    pub const fn hot_bytes_max(&self) -> usize {
        self.hot_bytes_max
    }

    /// The memory of all hot rows, in bytes.
    #[must_use]
    pub const fn hot_bytes(&self) -> usize {
        self.active.hot().len() * HOT_ROW_BYTES
    }

    /// Makes a row hot if it was written since the last flush began, is short enough, and there is room. Returns true
    /// if it is hot now.
    pub fn make_hot(&mut self, key: HotKey) -> bool {
        let has_room = self.active.hot().len() < ROWS_MAX.min(self.hot_bytes_max / HOT_ROW_BYTES);
        self.hot_value(key).is_some() || has_room && self.active.make_hot(key)
    }

    /// The value of a row, if it is hot. This does not count as work.
    #[must_use]
    #[inline]
    pub fn hot_value(&self, key: HotKey) -> Option<&[u8]> {
        self.active.hot().get(key)
    }

    /// Replaces a range of a hot row's value. This does not count as work.
    ///
    /// # Panics
    /// If the row is not hot, lacks the range, or grows beyond [`HOT_VALUE_BYTES_MAX`](super::HOT_VALUE_BYTES_MAX).
    pub fn edit(&mut self, key: HotKey, range: Range<usize>, new: &[u8]) {
        self.growth_bytes += new.len() as i64 - range.len() as i64;
        let new_range = range.start..range.start + new.len();
        self.active.edit(key, range, new, |old| self.undo.record_edit(key, new_range, old));
        self.undo.limit_steps(&self.active);
    }

    /// Counts what [`Tables::put`] would count for a row that was edited, and now has a value of this size.
    ///
    /// # Errors
    /// [`FatalError::TooMuchWork`] beyond the limit.
    pub fn count_put(&mut self, key: HotKey, value_bytes: usize) -> Result<(), FatalError> {
        let full_key = key.full_key();
        self.work.write(value_bytes)?;
        self.budget.reserve(write_cost(full_key[1..].len() + value_bytes))?;
        self.budget.count(copy_cost(full_key.len() + value_bytes));
        self.work.count_result(&full_key, Some(value_bytes));
        Ok(())
    }

    /// The sum of [`pair_hash`](super::pair_hash) over all pairs, modulo 2^128. This hashes all hot rows.
    #[must_use]
    pub fn digest(&self) -> u128 {
        self.meta.digest.wrapping_add(self.active.digest_of_edits())
    }

    /// Turns all hot rows into ordinary writes.
    pub(super) fn write_back(&mut self) {
        let meta = Arc::make_mut(&mut self.meta);
        meta.digest = meta.digest.wrapping_add(self.active.write_back());
    }
}
