//! [`ReadView`]: the tables at one moment.

use alloc::{sync::Arc, vec::Vec};

use bytes::Bytes;

use super::{
    Budget, DurableView, HotKey, KeyGroup, MemTable, TableId, TablesMeta, merge, scan,
    with_full_key,
};
use crate::outcome::FatalError;

/// A read-only view of the tables at one moment, for any thread.
#[derive(Clone, Debug)]
pub struct ReadView {
    pub(super) active: MemTable,
    pub(super) frozen: Option<MemTable>,
    pub(super) pinned: MemTable,
    pub(super) storage: Arc<dyn DurableView>,
    pub(super) meta: Arc<TablesMeta>,
    pub(super) budget: Budget,
    /// The reader's time of day in milliseconds since 1970, if the view may be stale; otherwise 0. A query hides what
    /// has expired by then.
    pub reader_wall_ms: u64,
}

impl ReadView {
    /// The same view, whose reads spend `budget`. They fail with [`FatalError::TooMuchWork`] once it is exhausted.
    #[must_use]
    pub fn with_budget(&self, budget: &Budget) -> Self {
        Self { budget: budget.clone(), ..self.clone() }
    }

    /// The same view, which reads the durable pairs through what `wrap` returns.
    #[must_use]
    pub fn map_durable(
        self,
        wrap: impl FnOnce(Arc<dyn DurableView>) -> Arc<dyn DurableView>,
    ) -> Self {
        Self { storage: wrap(self.storage), ..self }
    }

    /// The budget that reads spend. It has no limit unless [`ReadView::with_budget`] has set one.
    #[must_use]
    pub const fn budget(&self) -> &Budget {
        &self.budget
    }

    /// True if this view holds the last reference to the writes of a finished flush. Dropping it then frees them all,
    /// which is slow.
    #[must_use]
    pub fn is_slow_to_drop(&self) -> bool {
        self.frozen.as_ref().is_some_and(|frozen| !frozen.is_shared())
    }

    /// As [`Tables::make_room`](super::Tables::make_room).
    pub fn make_room(&self, bytes: u64) {
        self.storage.make_room(bytes);
    }

    /// The metadata at that moment.
    #[must_use]
    pub fn meta(&self) -> &TablesMeta {
        &self.meta
    }

    /// As [`Tables::digest`](super::Tables::digest).
    #[must_use]
    pub fn digest(&self) -> u128 {
        self.meta.digest.wrapping_add(self.active.digest_of_edits())
    }

    /// The value of a row without copying it, if the row is hot.
    ///
    /// # Errors
    /// [`FatalError::TooMuchWork`] if the budget is exhausted.
    pub fn get_hot(&self, key: HotKey) -> Result<Option<&[u8]>, FatalError> {
        let value = self.active.hot().get(key);
        value.map(|value| self.budget.read(value.len()).map(|()| value)).transpose()
    }

    /// The value of `key`.
    ///
    /// # Errors
    /// A [`FatalError`] if the storage cannot be read.
    pub fn get(&self, table: TableId, key: &[u8]) -> Result<Option<Bytes>, FatalError> {
        let value = with_full_key(table, key, |full_key| self.layers().get(full_key))?;
        self.budget.read(key.len() + value.as_ref().map_or(0, Bytes::len))?;
        Ok(value)
    }

    /// Calls `with` with the value of `key`, without copying the value.
    ///
    /// # Errors
    /// A [`FatalError`] if the storage cannot be read.
    pub fn with_value<T>(
        &self,
        table: TableId,
        key: &[u8],
        with: impl FnOnce(Option<&[u8]>) -> T,
    ) -> Result<T, FatalError> {
        let (result, bytes) = with_full_key(table, key, |full_key| {
            self.layers().with_value(full_key, |value| (with(value), value.map_or(0, <[u8]>::len)))
        })?;
        self.budget.read(key.len() + bytes)?;
        Ok(result)
    }

    /// The first `limit` pairs with `from <= key < to`, ascending. Without `to`, up to the end of the table.
    ///
    /// # Errors
    /// A [`FatalError`] if the storage cannot be read.
    pub fn scan(
        &self,
        table: TableId,
        from: &[u8],
        to: Option<&[u8]>,
        limit: usize,
    ) -> Result<Vec<(Bytes, Bytes)>, FatalError> {
        scan::scan(self.layers(), table, from, to, scan::Limit::of_rows(limit), &self.budget)
    }

    /// The next rows of a scan; `None` after the last ones.
    ///
    /// # Errors
    /// A [`FatalError`] if the storage cannot be read.
    pub fn next_page(
        &self,
        scan: &mut super::PagedScan,
    ) -> Result<Option<Vec<(Bytes, Bytes)>>, FatalError> {
        scan.read(self.layers(), usize::MAX, &self.budget)
    }

    /// As [`Tables::prefetch`](super::Tables::prefetch).
    pub fn prefetch(&self, group: &mut KeyGroup<'_>) {
        self.layers().prefetch(group);
    }

    const fn layers(&self) -> merge::Layers<'_> {
        let Self { active, frozen, pinned, storage, .. } = self;
        merge::Layers { active, frozen: frozen.as_ref(), pinned, storage }
    }
}
