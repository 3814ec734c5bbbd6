//! Read positions: how far each account has read in each room.
//!
//! ```text
//! last read  name, room ─▶ epoch u64 | number u64
//! sweep                 ─▶ the key of the next position to check
//! ```
//! The rows are sorted by user name, so deleting a room cannot find its rows. Instead, each insertion sweeps the next
//! few rows, and deletes the positions of deleted rooms.

use alloc::collections::BTreeMap;

use bytes::Bytes;
use kernel::{DecodeError, FatalError, FormatVersion, Reader, TableId, Tables, tables::ReadTables};

use super::{corrupt, name_key, rooms};

const LAST_READ: TableId = TableId(77);
const SWEEP: TableId = TableId(88);

/// The first format version in which the read positions of deleted rooms are deleted.
const SWEEP_SINCE: FormatVersion = FormatVersion(18);
/// How many positions each insertion sweeps. With more than two, the sweep outruns the table's growth.
const SWEPT_ROWS: usize = 4;

/// Reads the last message that a user has read in this epoch of a room; 0 if it is not stored.
pub(crate) fn last_read(
    view: &impl ReadTables,
    room: &[u8],
    epoch: u64,
    name: &[u8],
) -> Result<u64, FatalError> {
    Ok(read_position(view, room, epoch, name)?.unwrap_or(0))
}

/// Reads a user's stored read position in this epoch of a room: the message after which they resume. It is 0 if the
/// user joined before the first message.
pub(crate) fn read_position(
    view: &impl ReadTables,
    room: &[u8],
    epoch: u64,
    name: &[u8],
) -> Result<Option<u64>, FatalError> {
    let Some(row) = view.get(LAST_READ, &[name_key(name), room.to_vec()].concat())? else {
        return Ok(None);
    };
    let mut reader = Reader::new(row);
    let mut decode_row = || Ok((reader.take_u64()?, reader.take_u64()?));
    let (read_epoch, number) = decode_row().map_err(corrupt)?;
    Ok((read_epoch == epoch).then_some(number))
}

/// Searches the first `limit` read positions of all rooms for those in this epoch of a room. Returns them by user, and
/// how many were searched.
pub(crate) fn read_positions(
    view: &impl ReadTables,
    room: &[u8],
    epoch: u64,
    limit: usize,
) -> Result<(BTreeMap<Bytes, u64>, usize), FatalError> {
    let rows = view.scan(LAST_READ, &[], None, limit)?;
    let mut positions = BTreeMap::new();
    for (key, _) in &rows {
        if let Some([length, name @ ..]) = key.strip_suffix(room)
            && name.len() == usize::from(*length)
            && let Some(position) = read_position(view, room, epoch, name)?
        {
            positions.insert(key.slice_ref(name), position);
        }
    }
    Ok((positions, rows.len()))
}

/// Stores the last message that a user has read.
pub(crate) fn set_last_read(
    tables: &mut Tables,
    name: &[u8],
    room: &[u8],
    epoch: u64,
    number: u64,
) -> Result<(), FatalError> {
    let row = [epoch.to_le_bytes(), number.to_le_bytes()].concat();
    let key = [name_key(name), room.to_vec()].concat();
    // The sweep does not count as work, so that it cannot push a report over the work limit.
    tables.without_counting(|tables| {
        let is_due = FormatVersion::of_group(tables)? >= SWEEP_SINCE
            && tables.get(LAST_READ, &key)?.is_none();
        if is_due { sweep(tables) } else { Ok(()) }
    })?;
    tables.put(LAST_READ, &key, &row)
}

/// Checks the next few positions, and deletes those whose room is gone or has another epoch.
fn sweep(tables: &mut Tables) -> Result<(), FatalError> {
    let from = tables.get(SWEEP, &[])?.unwrap_or_default();
    let rows = tables.scan(LAST_READ, &from, None, SWEPT_ROWS + 1)?;
    for (key, row) in rows.iter().take(SWEPT_ROWS) {
        let room = key.split_first().and_then(|(length, rest)| rest.get(usize::from(*length)..));
        let room = room.ok_or_else(|| corrupt(DecodeError("the key of a read position")))?;
        let epoch = Reader::new(row.clone()).take_u64().map_err(corrupt)?;
        if rooms::find(tables, room)?.is_none_or(|room| room.epoch != epoch) {
            tables.delete(LAST_READ, key)?;
        }
    }
    match rows.get(SWEPT_ROWS) {
        Some((next, _)) => tables.put(SWEEP, &[], next),
        None => tables.delete(SWEEP, &[]).map(drop),
    }
}
