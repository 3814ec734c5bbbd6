//! Numbers and other single values of the store, by name.

use bytes::Bytes;
use kernel::{DecodeError, FatalError, TableId, Tables};

use super::{ReadTables, corrupt};

/// The counters.
pub(crate) const COUNTERS: TableId = TableId(17);

/// The store's revision.
pub(crate) const REVISION: &[u8] = b"revision";

/// The revision of the last compaction.
pub(crate) const COMPACT_REVISION: &[u8] = b"compacted";

/// The cluster time of the last compaction, until all its rows have been removed.
pub(crate) const COMPACTED_AT: &[u8] = b"compacted at";

/// The row key up to which all compacted changes have been removed.
pub(crate) const REMOVED_UP_TO: &[u8] = b"scrubbed";

/// The row key up to which the previous versions of compacted changes have been removed.
pub(crate) const TRIMMED_UP_TO: &[u8] = b"trimmed";

/// The cluster time at which all leases were last restarted: by a restore, or before format 15 by a new term.
pub(crate) const TERM_START: &[u8] = b"term began";

/// The cluster time at which the current term began, if leases kept their remaining time then.
pub(crate) const GRACE_START: &[u8] = b"grace began";

/// The auth revision, which grows with each change of users and roles.
pub(crate) const AUTH_REVISION: &[u8] = b"auth revision";

/// The secret with which tokens are signed, as bytes.
pub(crate) const TOKEN_KEY: &[u8] = b"token key";

/// The restrictions that apply to commands, see `guards.rs`.
pub(crate) const GUARDS: &[u8] = b"guards";

/// The revision of an empty store, as in etcd.
const FIRST_REVISION: u64 = 1;

/// The counter with this name; `None` if it was never set.
pub(crate) fn counter(view: &impl ReadTables, name: &[u8]) -> Result<Option<u64>, FatalError> {
    view.with_value(COUNTERS, name, |row| row.map(decode).transpose())?
}

/// Sets the counter with this name.
pub(crate) fn set_counter(tables: &mut Tables, name: &[u8], number: u64) -> Result<(), FatalError> {
    tables.put(COUNTERS, name, &number.to_le_bytes())
}

/// The current revision of the store.
pub(crate) fn revision(view: &impl ReadTables) -> Result<u64, FatalError> {
    Ok(counter(view, REVISION)?.unwrap_or(FIRST_REVISION))
}

/// The revision of the last compaction; `None` if there was none.
pub(crate) fn compact_revision(view: &impl ReadTables) -> Result<Option<u64>, FatalError> {
    counter(view, COMPACT_REVISION)
}

/// The auth revision, which starts at 1.
pub(crate) fn auth_revision(view: &impl ReadTables) -> Result<u64, FatalError> {
    Ok(counter(view, AUTH_REVISION)?.unwrap_or(FIRST_REVISION))
}

/// Increases the auth revision.
pub(crate) fn advance_auth_revision(tables: &mut Tables) -> Result<(), FatalError> {
    let next = auth_revision(tables)? + 1;
    set_counter(tables, AUTH_REVISION, next)
}

/// The secret with which tokens are signed; empty if authentication has never been on.
pub(crate) fn token_key(view: &impl ReadTables) -> Result<Bytes, FatalError> {
    Ok(view.get(COUNTERS, TOKEN_KEY)?.unwrap_or_default())
}

/// Sets the secret with which tokens are signed.
pub(crate) fn set_token_key(tables: &mut Tables, key: &[u8]) -> Result<(), FatalError> {
    tables.put(COUNTERS, TOKEN_KEY, key)
}

fn decode(row: &[u8]) -> Result<u64, FatalError> {
    let bytes = row.try_into().map_err(|_| corrupt(DecodeError("a counter of eight bytes")))?;
    Ok(u64::from_le_bytes(bytes))
}
