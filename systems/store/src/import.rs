//! While data is imported from another store, expired keys are kept, because a change that is still in flight may
//! extend their expiry. The import keeps renewing this state, and stores its progress with each renewal.
//!
//! ```text
//! METADATA "import"    cluster time u64 | position     until when keys are kept
//! ```

use bytes::Bytes;
use kernel::{ClusterTime, FatalError, Reader, Wire, Writer};

use crate::{
    keyspace::Keyspace,
    tables::{METADATA, StoreTables},
    value::Expiry,
};

pub(crate) const ROW: &[u8] = b"import";

/// An import that is not finished.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Import {
    /// Until when expired keys are kept.
    pub(crate) until: ClusterTime,
    /// The position that the importing client has stored in order to resume later.
    pub(crate) position: Bytes,
}

impl Import {
    /// The import in progress, if there is one.
    pub(crate) fn current(
        tables: &StoreTables<'_>,
        now: ClusterTime,
    ) -> Result<Option<Self>, FatalError> {
        let Some(row) = tables.get(METADATA, ROW)? else {
            return Ok(None);
        };
        let mut reader = Reader::new(row);
        let until = ClusterTime::decode(&mut reader).map_err(|error| {
            FatalError::Corrupt(alloc::format!(
                "the state of the import cannot be decoded: {error}"
            ))
        })?;
        Ok((until.0 > now.0).then(|| Self { until, position: reader.take_rest() }))
    }

    pub(crate) fn store(&self, tables: &mut StoreTables<'_>) -> Result<(), FatalError> {
        let mut row = Writer::with_capacity(8 + self.position.len());
        self.until.encode(&mut row);
        row.put_raw(&self.position);
        tables.put(METADATA, ROW, &row.into_vec())
    }

    /// Ends the import. Keys whose time has passed expire with the next timers.
    pub(crate) fn end(tables: &mut StoreTables<'_>) -> Result<(), FatalError> {
        tables.delete(METADATA, ROW).map(drop)
    }
}

impl Keyspace<'_> {
    /// True if a key with this expiry has expired, and no import keeps it.
    pub(crate) fn has_expired(&self, expires: Option<Expiry>) -> Result<bool, FatalError> {
        Ok(expires.is_some_and(|expiry| self.now.is_past(expiry))
            && Import::current(&self.tables, self.now.cluster_time)?.is_none())
    }
}
