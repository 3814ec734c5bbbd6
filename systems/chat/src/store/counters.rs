//! The counters of the chat by name, and the secret key.

use bytes::Bytes;
use kernel::{DecodeError, FatalError, TableId, Tables, tables::ReadTables};

use super::corrupt;

/// The table of the counters.
pub(crate) const COUNTERS: TableId = TableId(64);

/// The cluster time of the first entry of the current term.
pub(crate) const TERM_START: &[u8] = b"term began";
/// The number of the next event in the feed.
pub(crate) const NEXT_EVENT: &[u8] = b"next event";
/// The deadline of the earliest timer, or an earlier time.
pub(crate) const EARLIEST_TIMER: &[u8] = b"nothing before";
/// The number of rooms, direct ones included.
pub(crate) const ROOMS: &[u8] = b"rooms";
/// The number of nicknames that have an owner.
pub(crate) const NICKS: &[u8] = b"persons";
/// The sequence number of the next former user that is recorded for `WHOWAS`.
pub(crate) const NEXT_FORMER_USER: &[u8] = b"next former user";

/// The key under which the secret key is stored.
const SECRET: &[u8] = b"key";

/// Reads a counter; 0 if it was never set.
pub(crate) fn get(view: &impl ReadTables, name: &[u8]) -> Result<u64, FatalError> {
    let Some(row) = view.get(COUNTERS, name)? else {
        return Ok(0);
    };
    let bytes = (*row).try_into().map_err(|_| corrupt(DecodeError("a counter of eight bytes")))?;
    Ok(u64::from_le_bytes(bytes))
}

/// Sets a counter.
pub(crate) fn set(tables: &mut Tables, name: &[u8], number: u64) -> Result<(), FatalError> {
    tables.put(COUNTERS, name, &number.to_le_bytes())
}

/// Reads the secret key for login tokens; empty while no nickname has a password.
pub(crate) fn secret(view: &impl ReadTables) -> Result<Bytes, FatalError> {
    Ok(view.get(COUNTERS, SECRET)?.unwrap_or_default())
}

/// Sets the secret key, unless it is set already.
pub(crate) fn set_secret(tables: &mut Tables, secret: &Bytes) -> Result<(), FatalError> {
    if self::secret(tables)?.is_empty() { tables.put(COUNTERS, SECRET, secret) } else { Ok(()) }
}
