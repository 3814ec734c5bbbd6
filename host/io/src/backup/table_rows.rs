//! [`TableRows`]: reads all rows of a replica for a backup.

use bytes::Bytes;
use kernel::{
    FatalError, ReadView, TableId,
    tables::{PagedScan, full_key, pair_hash, successor},
};

use super::Row;

/// A page ends once it has this many bytes.
const PAGE_BYTES: usize = 1 << 20;

/// How many rows are read at a time. A single row may exceed a megabyte.
const ROWS_AT_ONCE: usize = 16;

/// The rows of all tables at one moment, in pages.
#[derive(Debug)]
pub struct TableRows {
    view: ReadView,
    table: TableId,
    from: Bytes,
    /// The digest of the rows so far.
    digest: u128,
}

impl TableRows {
    /// Begins before the first row of `view`.
    #[must_use]
    pub const fn new(view: ReadView) -> Self {
        Self { view, table: TableId(0), from: Bytes::new(), digest: 0 }
    }

    /// Reads the next page; `None` after the last one. Blocks.
    ///
    /// # Errors
    /// A [`FatalError`] if the tables cannot be read or do not match their digest. Damaged rows must not get the valid
    /// checksums of a backup.
    pub fn next_page(&mut self) -> Result<Option<Vec<Row>>, FatalError> {
        let mut page = Vec::new();
        let mut bytes = 0;
        while bytes < PAGE_BYTES && self.table.0 < u8::MAX {
            let table = self.table;
            let mut scan = PagedScan::new(table, &self.from, None, ROWS_AT_ONCE);
            let rows = self.view.next_page(&mut scan)?.unwrap_or_default();
            match rows.last() {
                Some((last, _)) => self.from = successor(last),
                None => {
                    self.table = TableId(table.0 + 1);
                    self.from = Bytes::new();
                }
            }
            for (key, value) in rows {
                self.digest = self.digest.wrapping_add(pair_hash(&full_key(table, &key), &value));
                bytes += size_of::<Row>() + key.len() + value.len();
                page.push((table, key, value));
            }
        }
        if page.is_empty() && self.digest != self.view.digest() {
            return Err(FatalError::Corrupt("the tables do not match their digest".into()));
        }
        Ok((!page.is_empty()).then_some(page))
    }
}
