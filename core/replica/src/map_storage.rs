//! Storage in memory, for the tests of this crate.

use alloc::{collections::BTreeMap, sync::Arc, vec::Vec};
use core::sync::atomic::{AtomicU64, Ordering};

use bytes::Bytes;
use kernel::{DurableView, FatalError, ReadView, TableId, TablesMeta, tables::Flush};

/// The pairs and the metadata of the storage.
#[derive(Clone, Debug, Default)]
pub(crate) struct MapStorage {
    pub(crate) pairs: BTreeMap<Bytes, Bytes>,
    pub(crate) meta: TablesMeta,
    /// How often the storage and its views were scanned.
    pub(crate) scans: Arc<AtomicU64>,
}

impl MapStorage {
    /// A storage with everything that `view` contains.
    pub(crate) fn of(view: &ReadView) -> Self {
        let mut pairs = BTreeMap::new();
        for table in 0..u8::MAX {
            let rows = view.scan(TableId(table), &[], None, usize::MAX);
            for (key, value) in rows.expect("memory can be read") {
                pairs.insert(kernel::tables::full_key(TableId(table), &key), value);
            }
        }
        let meta = TablesMeta { digest: view.digest(), ..view.meta().clone() };
        Self { pairs, meta, scans: Arc::default() }
    }

    /// Stores a flush in one transaction.
    pub(crate) fn apply_flush(&mut self, flush: &Flush) {
        for write in flush.changes.iter() {
            match write.shared_value() {
                Some(value) => self.pairs.insert(write.shared_key(), value),
                None => self.pairs.remove(write.key()),
            };
        }
        self.meta = flush.meta.clone();
    }

    /// A read-only view.
    pub(crate) fn read_view(&self) -> Arc<dyn DurableView> {
        Arc::new(self.clone())
    }
}

impl DurableView for MapStorage {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, FatalError> {
        Ok(self.pairs.get(key).cloned())
    }

    fn scan(
        &self,
        from: &[u8],
        to: &[u8],
        limit: usize,
    ) -> Result<Vec<(Bytes, Bytes)>, FatalError> {
        self.scans.fetch_add(1, Ordering::Relaxed);
        let range = self.pairs.range(Bytes::copy_from_slice(from)..Bytes::copy_from_slice(to));
        Ok(range.take(limit).map(|(key, value)| (key.clone(), value.clone())).collect())
    }
}
