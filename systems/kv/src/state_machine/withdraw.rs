//! Withdrawals from locks and elections.
//!
//! All calls with the same lease share one key, and a call that its client has abandoned may be executed before or
//! after its retry. So the key is reference counted: each call puts it once, and it is deleted when the number of
//! withdrawals reaches its version. A call that has won never withdraws.

use bytes::Bytes;
use kernel::{FatalError, Tables};

use crate::{
    response::Response,
    revision_writer::RevisionWriter,
    store::{items, leases},
};

/// Undoes one put of a key, provided that the key's create revision is still `created`.
pub(super) fn withdraw(
    key: &Bytes,
    created: u64,
    tables: &mut Tables,
) -> Result<Response, FatalError> {
    let current = items::find(tables, key)?;
    let mut writer = RevisionWriter::begin(tables)?;
    if let Some(meta) =
        current.filter(|meta| meta.create_revision == created && meta.lease.is_some())
    {
        let withdrawals = leases::withdrawals(writer.tables, meta.lease, key)? + 1;
        if withdrawals < meta.version {
            leases::set_withdrawals(writer.tables, meta.lease, key, withdrawals)?;
        } else {
            writer.delete(key, meta)?;
        }
    }
    Ok(Response::Revision(writer.end()?))
}
