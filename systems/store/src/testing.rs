//! Empty tables for the unit tests of this crate.

use alloc::{sync::Arc, vec::Vec};

use bytes::Bytes;
use kernel::{
    DurableView, FatalError, FormatVersion, Tables, TablesMeta, Wire as _, format::FORMATS,
};

/// A disk without any rows.
#[derive(Debug)]
struct EmptyDisk;

impl DurableView for EmptyDisk {
    fn get(&self, _: &[u8]) -> Result<Option<Bytes>, FatalError> {
        Ok(None)
    }

    fn scan(&self, _: &[u8], _: &[u8], _: usize) -> Result<Vec<(Bytes, Bytes)>, FatalError> {
        Ok(Vec::new())
    }
}

/// Tables of a group that writes the latest format.
pub(crate) fn tables() -> Tables {
    let mut tables = Tables::new(Arc::new(EmptyDisk), TablesMeta::default());
    tables.put(FORMATS, &[], &FormatVersion::LATEST.to_bytes()).expect("there is room");
    tables
}
