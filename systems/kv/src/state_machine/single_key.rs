//! The commands of the HTTP interface. Each changes one key, provided that its precondition holds.

use bytes::Bytes;
use kernel::{FatalError, Tables};

use crate::{
    command::Expect,
    item::LeaseId,
    response::Response,
    revision_writer::RevisionWriter,
    store::{self, ItemMeta, ReadTables, items},
};

/// Puts a key.
pub(super) fn put(
    key: &Bytes,
    value: &Bytes,
    expect: &Expect,
    tables: &mut Tables,
) -> Result<Response, FatalError> {
    let current = items::find(tables, key)?;
    if !is_met(tables, expect, current)? {
        return Ok(mismatch(current));
    }
    let mut writer = RevisionWriter::begin(tables)?;
    let meta = writer.put(key, value, LeaseId::NONE, current)?;
    let revision = writer.end()?;
    let previous_revision = current.map(|meta| meta.mod_revision);
    Ok(Response::Put { revision, version: meta.version, previous_revision })
}

/// Deletes a key.
pub(super) fn delete(
    key: &Bytes,
    expect: &Expect,
    tables: &mut Tables,
) -> Result<Response, FatalError> {
    let current = items::find(tables, key)?;
    if !is_met(tables, expect, current)? {
        return Ok(mismatch(current));
    }
    let Some(current) = current else {
        return Ok(Response::Deleted { was_there: false, revision: store::revision(tables)? });
    };
    let mut writer = RevisionWriter::begin(tables)?;
    writer.delete(key, current)?;
    Ok(Response::Deleted { was_there: true, revision: writer.end()? })
}

fn mismatch(current: Option<ItemMeta>) -> Response {
    Response::Mismatch { current: current.map(|meta| meta.mod_revision) }
}

fn is_met(
    view: &impl ReadTables,
    expect: &Expect,
    current: Option<ItemMeta>,
) -> Result<bool, FatalError> {
    Ok(match (expect, current) {
        (Expect::Any, _) | (Expect::Absent, None) => true,
        (Expect::Value(expected), Some(meta)) => *expected == meta.value(view)?,
        (Expect::Revision(expected), Some(meta)) => *expected == meta.mod_revision,
        (Expect::Revision(expected), None) => *expected == 0,
        (Expect::Absent, Some(_)) | (Expect::Value(_), None) => false,
    })
}
