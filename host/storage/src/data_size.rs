//! [`DataSize`]: the total size of all keys and values, not the size of the file.

use std::sync::{
    Mutex, MutexGuard, PoisonError,
    atomic::{AtomicU64, Ordering},
};

use kernel::{FatalError, Index, TablesMeta};
use redb::ReadTransaction;

use crate::{META, SIZE_KEY, fatal_error};

/// Total size of all keys and values. It is unknown at first in a generation that an earlier version wrote:
/// [`TablesDatabase::verify`](crate::TablesDatabase::verify) then counts it.
#[derive(Debug)]
pub(crate) struct DataSize {
    /// Size in bytes when the process opened the tables, that is without `grown`; `UNKNOWN` until it has been counted.
    initial_bytes: AtomicU64,
    /// Growth of the tables up to the last flush, in bytes. Locked while a flush is written.
    grown: Mutex<i64>,
}

const UNKNOWN: u64 = u64::MAX;

impl Default for DataSize {
    fn default() -> Self {
        Self { initial_bytes: AtomicU64::new(UNKNOWN), grown: Mutex::new(0) }
    }
}

impl DataSize {
    /// Reads the size that is stored in a generation.
    pub(crate) fn read(
        transaction: &ReadTransaction,
        meta: &TablesMeta,
    ) -> Result<Self, FatalError> {
        let table = transaction.open_table(META).map_err(fatal_error)?;
        let row = table.get(SIZE_KEY).map_err(fatal_error)?;
        let size = Self::default();
        if let Some(bytes) = row.and_then(|row| decode(row.value(), meta.applied.index)) {
            size.set(bytes);
        }
        Ok(size)
    }

    pub(crate) fn grown(&self) -> MutexGuard<'_, i64> {
        self.grown.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn set(&self, initial_bytes: u64) {
        self.initial_bytes.store(initial_bytes, Ordering::Relaxed);
    }

    /// Size in bytes once the tables have grown by `grown`.
    pub(crate) fn with_growth(&self, grown: i64) -> Option<u64> {
        let initial_bytes = self.initial_bytes.load(Ordering::Relaxed);
        (initial_bytes != UNKNOWN).then(|| initial_bytes.saturating_add_signed(grown))
    }
}

/// Encodes the row that stores the size.
pub(crate) fn encode(index: Index, bytes: u64) -> [u8; 16] {
    let mut row = [0; 16];
    row[..8].copy_from_slice(&index.0.to_le_bytes());
    row[8..].copy_from_slice(&bytes.to_le_bytes());
    row
}

/// Decodes the row. Returns `None` if the last write did not update it.
fn decode(row: &[u8], applied: Index) -> Option<u64> {
    let (numbers, _) = row.as_chunks::<8>();
    let [index, bytes] = numbers else { return None };
    (u64::from_le_bytes(*index) == applied.0).then_some(u64::from_le_bytes(*bytes))
}
