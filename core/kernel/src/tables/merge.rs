//! Merges the layers of the tables: newer writes hide older ones.

use alloc::{sync::Arc, vec, vec::Vec};
use core::iter::Peekable;

use bytes::{Buf, Bytes};

use super::{
    Budget, COPIED_BYTES_PER_UNIT, DurableView, KeyStart, MemTable, TableId, budget::SEARCH_COST,
    copy_cost, full_key, memtable::table_of, successor, with_full_key, write::Write,
};
use crate::outcome::FatalError;

/// The layers of the tables, newest first.
#[derive(Clone, Copy)]
pub(super) struct Layers<'a> {
    pub(super) active: &'a MemTable,
    pub(super) frozen: Option<&'a MemTable>,
    pub(super) pinned: &'a MemTable,
    pub(super) storage: &'a Arc<dyn DurableView>,
}

impl Layers<'_> {
    pub(super) fn get(self, key: &[u8]) -> Result<Option<Bytes>, FatalError> {
        match self.active.get(key) {
            Some(write) => Ok(write.shared_value()),
            None => self.get_below_active(key),
        }
    }

    /// Like [`Layers::get`], but ignores the active writes.
    pub(super) fn get_below_active(self, key: &[u8]) -> Result<Option<Bytes>, FatalError> {
        match self.older_write(key) {
            Some(write) => Ok(write.shared_value()),
            None if self.pinned.contains_table(table_of(key)) => Ok(None),
            None => self.storage.get(key),
        }
    }

    pub(super) fn with_value<T>(
        self,
        key: &[u8],
        with: impl FnOnce(Option<&[u8]>) -> T,
    ) -> Result<T, FatalError> {
        match self.active.get(key) {
            Some(write) => Ok(with(write.value())),
            None => self.with_value_below_active(key, with),
        }
    }

    /// Like [`Layers::with_value`], but ignores the active writes.
    pub(super) fn with_value_below_active<T>(
        self,
        key: &[u8],
        with: impl FnOnce(Option<&[u8]>) -> T,
    ) -> Result<T, FatalError> {
        Ok(match self.older_write(key) {
            Some(write) => with(write.value()),
            None if self.pinned.contains_table(table_of(key)) => with(None),
            None => with(self.storage.get(key)?.as_deref()),
        })
    }

    pub(super) fn prefetch(self, keys: &[KeyStart]) {
        self.frozen.into_iter().chain([self.active]).for_each(|layer| layer.prefetch(keys));
    }

    /// The write below the active ones, if it is in memory.
    fn older_write(&self, key: &[u8]) -> Option<&Write> {
        self.frozen.and_then(|frozen| frozen.get(key)).or_else(|| self.pinned.get(key))
    }
}

/// The first `limit` pairs of `table` in the range, with keys as in the table. Each row costs some of the budget,
/// also a deleted one.
pub(super) fn scan(
    view: Layers<'_>,
    table: TableId,
    (from, to): (&[u8], Option<&[u8]>),
    limit: usize,
    budget: &Budget,
) -> Result<Vec<(Bytes, Bytes)>, FatalError> {
    with_full_key(table, from, |first| match to {
        Some(to) => with_full_key(table, to, |end| scan_full(view, (first, end), limit, budget)),
        None => scan_full(view, (first, &table_end(table)), limit, budget),
    })
}

fn scan_full(
    view: Layers<'_>,
    (first, end): (&[u8], &[u8]),
    limit: usize,
    budget: &Budget,
) -> Result<Vec<(Bytes, Bytes)>, FatalError> {
    budget.read(first.len())?;
    let mut rows = Vec::new();
    if first >= end {
        return Ok(rows);
    }
    let mut storage = BasePages::new(view.storage, (first, end), limit);
    let mut active = view.active.range(first, end).peekable();
    let mut frozen = view.frozen.into_iter().flat_map(|layer| layer.range(first, end)).peekable();
    let mut base_head = None;
    while rows.len() < limit {
        if base_head.is_none() {
            base_head = storage.next(budget)?;
        }
        let layers = [active.peek(), frozen.peek()];
        let newest_write = layers.into_iter().flatten().copied().min_by_key(|write| write.key());
        let (mut key, base_value) = match (newest_write, base_head.take()) {
            (None, None) => break,
            (Some(newest_write), Some((key, value))) if *newest_write.key() < key[..] => {
                base_head = Some((key, value));
                (newest_write.shared_key(), None)
            }
            (_, Some((key, value))) => (key, Some(value)),
            (Some(newest_write), None) => (newest_write.shared_key(), None),
        };
        let active_value = take_matching(&mut active, &key);
        let frozen_value = take_matching(&mut frozen, &key);
        let value = active_value.or(frozen_value).unwrap_or(base_value);
        budget.spend(1 + copy_cost(key.len() + value.as_ref().map_or(0, Bytes::len)))?;
        if let Some(value) = value {
            key.advance(1);
            rows.push((key, value));
        }
    }
    Ok(rows)
}

fn take_matching<'a>(
    layer: &mut Peekable<impl Iterator<Item = &'a Write>>,
    key: &[u8],
) -> Option<Option<Bytes>> {
    layer.next_if(|write| write.key() == key).map(Write::shared_value)
}

/// Reads the pairs of the storage in pages.
struct BasePages<'a> {
    storage: &'a Arc<dyn DurableView>,
    first: &'a [u8],
    end: &'a [u8],
    length: usize,
    page: vec::IntoIter<(Bytes, Bytes)>,
    /// The key at which the next page starts; `None` before the first page.
    next: Option<Bytes>,
    is_last: bool,
}

impl<'a> BasePages<'a> {
    fn new(
        storage: &'a Arc<dyn DurableView>,
        (first, end): (&'a [u8], &'a [u8]),
        limit: usize,
    ) -> Self {
        let length = limit.clamp(1, 1024);
        let page = Vec::new().into_iter();
        Self { storage, first, end, length, page, next: None, is_last: false }
    }

    fn next(&mut self, budget: &Budget) -> Result<Option<(Bytes, Bytes)>, FatalError> {
        if self.page.len() == 0 && !self.is_last {
            let from = self.next.as_deref().unwrap_or(self.first);
            // A page that is cut short for its bytes exhausts the budget, so it is not taken for the last one.
            let bytes_max = budget.bytes_left(COPIED_BYTES_PER_UNIT);
            let page = self.storage.scan_within((from, self.end), self.length, bytes_max)?;
            let bytes = page.iter().map(|(key, value)| key.len() + value.len()).sum();
            budget.spend(SEARCH_COST + page.len() as u64 + copy_cost(bytes))?;
            self.is_last = page.len() < self.length;
            self.next = page.last().map(|(key, _)| successor(key));
            self.page = page.into_iter();
        }
        Ok(self.page.next())
    }
}

/// The full key after the last one of a table.
pub(super) fn table_end(table: TableId) -> Bytes {
    assert!(table.0 < u8::MAX, "no key follows table 255");
    full_key(TableId(table.0 + 1), &[])
}
