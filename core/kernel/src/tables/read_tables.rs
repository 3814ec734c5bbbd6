//! [`ReadTables`]: read access to the tables, for the state machine while it applies an entry, and for queries.

use alloc::vec::Vec;

use bytes::Bytes;

use super::{PagedScan, ReadView, TableId, Tables, coding_cost};
use crate::outcome::FatalError;

/// How many rows [`each_row`] reads with one scan. The counted work of an entry depends on this number.
const ROWS_AT_ONCE: usize = 64;

/// Tables that can be read.
pub trait ReadTables {
    /// The value of a key.
    ///
    /// # Errors
    /// A [`FatalError`] if the storage cannot be read.
    fn get(&self, table: TableId, key: &[u8]) -> Result<Option<Bytes>, FatalError>;

    /// Calls `with` with the value of a key, without copying the value.
    ///
    /// # Errors
    /// A [`FatalError`] if the storage cannot be read.
    fn with_value<T>(
        &self,
        table: TableId,
        key: &[u8],
        with: impl FnOnce(Option<&[u8]>) -> T,
    ) -> Result<T, FatalError>;

    /// The first `limit` pairs with `from <= key < to`, ascending. Without `to`, up to the end of the table.
    ///
    /// # Errors
    /// A [`FatalError`] if the storage cannot be read.
    fn scan(
        &self,
        table: TableId,
        from: &[u8],
        to: Option<&[u8]>,
        limit: usize,
    ) -> Result<Vec<(Bytes, Bytes)>, FatalError>;

    /// The next rows of a scan; `None` after the last ones.
    ///
    /// # Errors
    /// A [`FatalError`] if the storage cannot be read.
    fn next_page(&self, scan: &mut PagedScan) -> Result<Option<Vec<(Bytes, Bytes)>>, FatalError>;

    /// Adds bytes of a response to the work of the current entry, see [`Tables::add_response_bytes`]. A query has no
    /// work limit, but may have a budget.
    ///
    /// # Errors
    /// [`FatalError::TooMuchWork`] beyond the limit.
    fn add_response_bytes(&self, bytes: usize) -> Result<(), FatalError>;
}

impl ReadTables for Tables {
    fn get(&self, table: TableId, key: &[u8]) -> Result<Option<Bytes>, FatalError> {
        Self::get(self, table, key)
    }

    fn with_value<T>(
        &self,
        table: TableId,
        key: &[u8],
        with: impl FnOnce(Option<&[u8]>) -> T,
    ) -> Result<T, FatalError> {
        Self::with_value(self, table, key, with)
    }

    fn scan(
        &self,
        table: TableId,
        from: &[u8],
        to: Option<&[u8]>,
        limit: usize,
    ) -> Result<Vec<(Bytes, Bytes)>, FatalError> {
        Self::scan(self, table, from, to, limit)
    }

    fn next_page(&self, scan: &mut PagedScan) -> Result<Option<Vec<(Bytes, Bytes)>>, FatalError> {
        Self::next_page(self, scan)
    }

    fn add_response_bytes(&self, bytes: usize) -> Result<(), FatalError> {
        Self::add_response_bytes(self, bytes)
    }
}

impl ReadTables for ReadView {
    fn get(&self, table: TableId, key: &[u8]) -> Result<Option<Bytes>, FatalError> {
        Self::get(self, table, key)
    }

    fn with_value<T>(
        &self,
        table: TableId,
        key: &[u8],
        with: impl FnOnce(Option<&[u8]>) -> T,
    ) -> Result<T, FatalError> {
        Self::with_value(self, table, key, with)
    }

    fn scan(
        &self,
        table: TableId,
        from: &[u8],
        to: Option<&[u8]>,
        limit: usize,
    ) -> Result<Vec<(Bytes, Bytes)>, FatalError> {
        Self::scan(self, table, from, to, limit)
    }

    fn next_page(&self, scan: &mut PagedScan) -> Result<Option<Vec<(Bytes, Bytes)>>, FatalError> {
        Self::next_page(self, scan)
    }

    fn add_response_bytes(&self, bytes: usize) -> Result<(), FatalError> {
        self.budget.spend(coding_cost(bytes))
    }
}

/// Calls `take` for each row with `from <= key < to`, ascending. Without `to`, up to the end of the table.
///
/// # Errors
/// A [`FatalError`] if the storage cannot be read, or the error of `take`.
pub fn each_row<E: From<FatalError>>(
    view: &impl ReadTables,
    table: TableId,
    from: &[u8],
    to: Option<&[u8]>,
    mut take: impl FnMut(Bytes, Bytes) -> Result<(), E>,
) -> Result<(), E> {
    let mut scan = PagedScan::new(table, from, to, ROWS_AT_ONCE);
    loop {
        while let Some(rows) = view.next_page(&mut scan)? {
            rows.into_iter().try_for_each(|(key, row)| take(key, row))?;
        }
        if scan.is_at_end_of_range() {
            return Ok(());
        }
        scan = PagedScan::new(table, scan.position(), to, ROWS_AT_ONCE);
    }
}

#[cfg(test)]
mod tests {
    use crate::tables::prefix_end;

    #[test]
    fn a_prefix_range_ends_before_the_next_larger_prefix() {
        assert_eq!(prefix_end(b"ab").as_deref(), Some(&b"ac"[..]));
        assert_eq!(prefix_end(b"a\xff").as_deref(), Some(&b"b"[..]));
        assert_eq!(prefix_end(b"\xff\xff"), None);
        assert_eq!(prefix_end(b""), None);
    }
}
