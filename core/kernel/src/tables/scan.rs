//! Scans of the tables. Each layer in memory is an [`Overlay`] on the rows below it:
//!
//! ```text
//!   Overlay (active) ─▶ Overlay (frozen) ─▶ Pages (storage)
//! ```
//! Where a layer is known to have deleted everything (`tree/cursor.rs`), the layers below it skip ahead too. So the
//! cost of a scan is proportional to the number of rows that it returns.

use alloc::{vec, vec::Vec};

use bytes::{Buf, Bytes};

use super::{
    Budget, COPIED_BYTES_PER_UNIT, DurableView, MemTable, TableId,
    budget::SEARCH_COST,
    copy_cost, full_key,
    merge::Layers,
    paged_scan::PAGE_BYTES,
    successor,
    tree::{Cursor, Place},
    with_full_key,
};
use crate::outcome::FatalError;

/// The most rows that are read from the storage at a time.
const PAGE_ROWS_MAX: usize = 1024;

type Row = (Bytes, Bytes);

/// Where a scan ends: after so many rows, or with the row that takes the keys and values beyond so many bytes.
#[derive(Clone, Copy, Debug)]
pub(super) struct Limit {
    pub(super) rows: usize,
    pub(super) bytes: usize,
}

impl Limit {
    pub(super) const fn of_rows(rows: usize) -> Self {
        Self { rows, bytes: usize::MAX }
    }
}

/// The first pairs of `table` in the range, with keys as in the table. Every visited row is charged to the budget,
/// including deleted rows.
pub(super) fn scan(
    layers: Layers<'_>,
    table: TableId,
    from: &[u8],
    to: Option<&[u8]>,
    limit: Limit,
    budget: &Budget,
) -> Result<Vec<Row>, FatalError> {
    with_full_key(table, from, |first| match to {
        Some(to) => with_full_key(table, to, |end| scan_full(layers, first, end, limit, budget)),
        None => scan_full(layers, first, &table_end(table), limit, budget),
    })
}

fn scan_full(
    layers: Layers<'_>,
    first: &[u8],
    end: &[u8],
    limit: Limit,
    budget: &Budget,
) -> Result<Vec<Row>, FatalError> {
    budget.read(first.len())?;
    let mut rows = Vec::new();
    if first >= end {
        return Ok(rows);
    }
    let stored = Pages::new(&**layers.storage, first, end, limit.rows);
    let older = Overlay::new(layers.frozen, first, end, stored);
    let mut all = Overlay::new(Some(layers.active), first, end, older);
    let mut bytes = 0;
    while rows.len() < limit.rows
        && bytes <= limit.bytes
        && let Some((mut key, value)) = all.next(budget)?
    {
        let value = layers.active.hot_value(&key).map_or(value, Bytes::copy_from_slice);
        budget.spend(1 + copy_cost(key.len() + value.len()))?;
        key.advance(1);
        bytes += key.len() + value.len();
        rows.push((key, value));
    }
    Ok(rows)
}

/// The full key after the last one of a table.
pub(super) fn table_end(table: TableId) -> Bytes {
    assert!(table.0 < u8::MAX, "no key follows table 255");
    full_key(TableId(table.0 + 1), &[])
}

/// The rows of a range, ascending.
trait Rows<'a> {
    fn next(&mut self, budget: &Budget) -> Result<Option<Row>, FatalError>;

    /// Continues at `key`, which is after all rows so far.
    fn skip_to(&mut self, key: &'a [u8]);
}

/// The writes of a layer, merged with the rows below it.
struct Overlay<'a, R> {
    cursor: Cursor<'a>,
    end: &'a [u8],
    below: R,
    /// The next row of `below`, if it has been read; `Some(None)` after the last one.
    next_below: Option<Option<Row>>,
}

impl<'a, R: Rows<'a>> Overlay<'a, R> {
    fn new(layer: Option<&'a MemTable>, first: &[u8], end: &'a [u8], below: R) -> Self {
        let cursor = Cursor::new(layer.and_then(|layer| layer.tree(first)), first);
        Self { cursor, end, below, next_below: None }
    }

    /// Takes the row that has been read from below, if its key meets a condition.
    fn take_below_if(&mut self, is_wanted: impl FnOnce(&[u8]) -> bool) -> Option<Row> {
        self.next_below.take_if(|row| row.as_ref().is_some_and(|(key, _)| is_wanted(key))).flatten()
    }

    fn skip_below_to(&mut self, key: &'a [u8]) {
        self.take_below_if(|below| below < key);
        if self.next_below.is_none() {
            self.below.skip_to(key);
        }
    }
}

impl<'a, R: Rows<'a>> Rows<'a> for Overlay<'a, R> {
    fn next(&mut self, budget: &Budget) -> Result<Option<Row>, FatalError> {
        loop {
            let (write, key) = match self.cursor.peek() {
                Place::Write(write) => (Some(write), Some(write.key())),
                Place::End(end) => (None, end),
                Place::Vacant(end) if end >= self.end => return Ok(None),
                Place::Vacant(end) => {
                    budget.spend(1)?;
                    self.cursor.advance();
                    self.skip_below_to(end);
                    continue;
                }
            };
            let key = key.filter(|key| *key < self.end);
            if self.next_below.is_none() {
                self.next_below = Some(self.below.next(budget)?);
            }
            if let Some(row) = self.take_below_if(|below| key.is_none_or(|key| below < key)) {
                self.cursor.note_row();
                return Ok(Some(row));
            }
            let Some(key) = key else { return Ok(None) };
            self.cursor.advance();
            let Some(write) = write else { continue };
            // The write hides an older row of its key.
            if self.take_below_if(|below| below == key).is_some() {
                budget.spend(1)?;
            }
            if let Some(value) = write.shared_value() {
                self.cursor.note_row();
                return Ok(Some((write.shared_key(), value)));
            }
            budget.spend(1 + copy_cost(key.len()))?;
        }
    }

    fn skip_to(&mut self, key: &'a [u8]) {
        self.cursor.seek(key);
        self.skip_below_to(key);
    }
}

/// Reads the pairs of the storage in pages.
struct Pages<'a> {
    storage: &'a dyn DurableView,
    /// The next page starts at `after_page`, or here if there is none.
    first: &'a [u8],
    after_page: Option<Bytes>,
    end: &'a [u8],
    /// The number of rows to read for the next page.
    length: usize,
    page: vec::IntoIter<Row>,
    is_last: bool,
}

impl<'a> Pages<'a> {
    fn new(storage: &'a dyn DurableView, first: &'a [u8], end: &'a [u8], limit: usize) -> Self {
        let length = limit.clamp(1, PAGE_ROWS_MAX);
        let page = Vec::new().into_iter();
        Self { storage, first, after_page: None, end, length, page, is_last: false }
    }
}

impl<'a> Rows<'a> for Pages<'a> {
    fn next(&mut self, budget: &Budget) -> Result<Option<Row>, FatalError> {
        if self.page.len() == 0 && !self.is_last {
            let from = self.after_page.as_deref().unwrap_or(self.first);
            let bytes_max = budget.bytes_left(COPIED_BYTES_PER_UNIT).min(PAGE_BYTES);
            let page = self.storage.scan_within(from, self.end, self.length, bytes_max)?;
            let bytes = page.iter().map(|(key, value)| key.len() + value.len()).sum();
            budget.spend(SEARCH_COST + page.len() as u64 + copy_cost(bytes))?;
            self.is_last = page.len() < self.length && bytes <= bytes_max;
            self.after_page = page.last().map(|(key, _)| successor(key));
            self.page = page.into_iter();
            // A scan needs another page if it is long, or if it passes deleted rows.
            self.length = PAGE_ROWS_MAX.min(2 * self.length);
        }
        Ok(self.page.next())
    }

    fn skip_to(&mut self, key: &'a [u8]) {
        let skipped = self.page.as_slice().partition_point(|(stored, _)| **stored < *key);
        self.page.by_ref().take(skipped).for_each(drop);
        if self.page.len() == 0 {
            // More deleted rows are likely to follow.
            self.first = key;
            self.after_page = None;
            self.length = 1;
        }
    }
}
