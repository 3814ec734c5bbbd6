//! [`PagedScan`]: a scan whose memory does not depend on the size of the rows.
//!
//! A limit on the number of rows does not bound memory: a thousand values can take a gigabyte. A paged scan returns the
//! same rows as a plain scan, and counts the same work for an entry, but returns about [`PAGE_BYTES`] at a time.

use alloc::vec::Vec;

use bytes::Bytes;

use super::{Budget, TableId, merge::Layers, scan, successor};
use crate::outcome::FatalError;

/// A page ends with the row that takes its keys and values beyond this many bytes.
pub(super) const PAGE_BYTES: usize = 1 << 20;

/// The position of a scan. [`ReadTables::next_page`](super::ReadTables::next_page) advances it.
#[derive(Clone, Debug)]
pub struct PagedScan {
    table: TableId,
    from: Bytes,
    to: Option<Bytes>,
    rows_left: usize,
    has_begun: bool,
    has_ended: bool,
}

impl PagedScan {
    /// A scan of the first `limit` pairs with `from <= key < to`, ascending. Without `to`, up to the end of the table.
    #[must_use]
    pub fn new(table: TableId, from: &[u8], to: Option<&[u8]>, limit: usize) -> Self {
        Self {
            table,
            from: Bytes::copy_from_slice(from),
            to: to.map(Bytes::copy_from_slice),
            rows_left: limit,
            has_begun: false,
            has_ended: false,
        }
    }

    /// The table that is scanned.
    #[must_use]
    pub const fn table(&self) -> TableId {
        self.table
    }

    /// The key after the last row that was returned.
    #[must_use]
    pub const fn position(&self) -> &Bytes {
        &self.from
    }

    /// True once a page has been requested.
    #[must_use]
    pub const fn has_begun(&self) -> bool {
        self.has_begun
    }

    /// True if the scan has found the end of its range, as opposed to its limit or the end of a page.
    #[must_use]
    pub const fn is_at_end_of_range(&self) -> bool {
        self.has_ended && self.rows_left > 0
    }

    /// Reads the next page, with at most `rows_max` rows; `None` after the last one.
    pub(super) fn read(
        &mut self,
        layers: Layers<'_>,
        rows_max: usize,
        budget: &Budget,
    ) -> Result<Option<Vec<(Bytes, Bytes)>>, FatalError> {
        self.has_begun = true;
        if self.has_ended {
            return Ok(None);
        }
        let limit = scan::Limit { rows: self.rows_left.min(rows_max), bytes: PAGE_BYTES };
        let rows = scan::scan(layers, self.table, &self.from, self.to.as_deref(), limit, budget)?;

        let bytes: usize = rows.iter().map(|(key, value)| key.len() + value.len()).sum();
        self.rows_left -= rows.len();
        self.has_ended = self.rows_left == 0 || bytes <= PAGE_BYTES;
        let Some((last, _)) = rows.last() else { return Ok(None) };
        self.from = successor(last);
        Ok(Some(rows))
    }
}
