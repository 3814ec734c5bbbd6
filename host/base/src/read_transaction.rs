//! Read transactions of redb: consistent, read-only views of a generation.

use std::{fmt, sync::Arc};

use bytes::Bytes;
use kernel::{DurableView, FatalError};
use redb::{ReadOnlyTable, ReadableDatabase};

use crate::{
    DatabaseFile, PAIRS, TablesDatabase,
    catch_panics::{Guarded, catch_panics},
    fatal_error,
};

/// A read transaction. It keeps its generation open.
struct ReadTransaction<P: DatabaseFile> {
    pairs: Guarded<ReadOnlyTable<&'static [u8], &'static [u8]>, P>,
    /// Dropped after the table, because the table belongs to it.
    database: Arc<TablesDatabase<P>>,
}

impl<P: DatabaseFile> TablesDatabase<P> {
    /// Begins a read transaction: a consistent view of everything committed so far.
    ///
    /// # Errors
    /// A [`FatalError`] if the database cannot be read.
    pub fn begin_read(self: &Arc<Self>) -> Result<Arc<dyn DurableView>, FatalError> {
        let pairs = catch_panics(self.file(), || {
            let transaction = self.database.begin_read().map_err(fatal_error)?;
            transaction.open_table(PAIRS).map_err(fatal_error)
        })?;
        Ok(Arc::new(ReadTransaction { pairs: self.guard(pairs), database: Arc::clone(self) }))
    }
}

impl<P: DatabaseFile> fmt::Debug for ReadTransaction<P> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "ReadTransaction of {:?}", self.database)
    }
}

impl<P: DatabaseFile> DurableView for ReadTransaction<P> {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, FatalError> {
        if self.database.filter.excludes(key) {
            return Ok(None);
        }
        catch_panics(self.database.file(), || {
            let value = self.pairs.get(key).map_err(fatal_error)?;
            Ok(value.map(|value| Bytes::copy_from_slice(value.value())))
        })
    }

    fn scan(
        &self,
        from: &[u8],
        to: &[u8],
        limit: usize,
    ) -> Result<Vec<(Bytes, Bytes)>, FatalError> {
        self.scan_within((from, to), limit, usize::MAX)
    }

    fn scan_within(
        &self,
        (from, to): (&[u8], &[u8]),
        limit: usize,
        bytes_max: usize,
    ) -> Result<Vec<(Bytes, Bytes)>, FatalError> {
        if from >= to {
            return Ok(Vec::new());
        }
        catch_panics(self.database.file(), || {
            let range = self.pairs.range::<&[u8]>(from..to).map_err(fatal_error)?;
            let (mut pairs, mut bytes) = (Vec::new(), 0);
            for pair in range.take(limit) {
                let (key, value) = pair.map_err(fatal_error)?;
                let key = Bytes::copy_from_slice(key.value());
                bytes += key.len() + value.value().len();
                pairs.push((key, Bytes::copy_from_slice(value.value())));
                if bytes > bytes_max {
                    break;
                }
            }
            Ok(pairs)
        })
    }
}
