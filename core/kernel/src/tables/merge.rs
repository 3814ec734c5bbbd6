//! Merges the layers of the tables: newer writes hide older ones.

use alloc::sync::Arc;

use bytes::Bytes;

use super::{DurableView, KeyGroup, MemTable, memtable::table_of, write::Write};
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
        match self.active.shared_value(key) {
            Some(value) => Ok(value),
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
            Some(write) => Ok(with(self.active.hot_value(key).or_else(|| write.value()))),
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
            None => {
                let mut with = Some(with);
                let mut result = None;
                self.storage
                    .with_value(key, &mut |value| result = with.take().map(|with| with(value)))?;
                result.expect("the storage passes the value exactly once")
            }
        })
    }

    pub(super) fn prefetch(self, group: &mut KeyGroup<'_>) {
        self.active.prefetch(group);
        if let Some(frozen) = self.frozen {
            frozen.prefetch(group);
        }
        if !group.keys().is_empty() {
            self.storage.prefetch(group);
        }
    }

    /// The key's write in a layer below the active writes, if it is in memory.
    fn older_write(&self, key: &[u8]) -> Option<&Write> {
        self.frozen.and_then(|frozen| frozen.get(key)).or_else(|| self.pinned.get(key))
    }
}
