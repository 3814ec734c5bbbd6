//! [`HeldMemory`]: keeps a short request from filling the memory of a node.
//!
//! A range, a deletion or the end of a lease can touch any number of keys. So these count what they keep in memory, and
//! stop when there is no more room. The room of a query is up to its caller. The room of an entry is the
//! [lowest ceiling](kernel::memory_ceiling) of all members, so that every replica stops at the same key.

use kernel::{CeilingRow, FatalError, FormatVersion, MemoryCeiling, Tables};

use crate::store::COUNTERS;

/// Where the ceilings of the members are stored.
pub const CEILINGS: CeilingRow =
    CeilingRow { table: COUNTERS, key: b"ceilings", since: FormatVersion(22) };

/// The memory of an item in a list besides its key and its value, approximately and in bytes.
const ITEM_OVERHEAD_BYTES: usize = 96;

/// A change writes up to this many rows, each with a copy of the key.
const ROWS_PER_CHANGE: usize = 4;

/// The memory that a written row takes besides its bytes: its slots in the memtable, in the undo log and in a flush.
const ROW_OVERHEAD_BYTES: usize = 160;

/// The memory of an item with this key in a list, without its value.
pub(crate) const fn item_bytes(key: &[u8]) -> usize {
    key.len() + ITEM_OVERHEAD_BYTES
}

/// The memory that a put or a deletion of this key takes until it is flushed, without its value.
pub(crate) const fn change_bytes(key: &[u8]) -> usize {
    ROWS_PER_CHANGE * (key.len() + ROW_OVERHEAD_BYTES)
}

/// Counts the memory that a request holds.
pub(crate) struct HeldMemory<'a> {
    bytes: usize,
    has_room: &'a mut dyn FnMut(usize) -> bool,
}

impl<'a> HeldMemory<'a> {
    /// `has_room` gets the total in bytes whenever it grows.
    pub(crate) fn new(has_room: &'a mut dyn FnMut(usize) -> bool) -> Self {
        Self { bytes: 0, has_room }
    }

    /// Counts `bytes` more if there is room for them, and returns whether there was.
    pub(crate) fn try_hold(&mut self, bytes: usize) -> bool {
        let fits = (self.has_room)(self.bytes + bytes);
        if fits {
            self.bytes += bytes;
        }
        fits
    }

    /// Counts `bytes` more, or ends the request with [`FatalError::TooMuchWork`].
    pub(crate) fn hold(&mut self, bytes: usize) -> Result<(), FatalError> {
        if self.try_hold(bytes) { Ok(()) } else { Err(FatalError::TooMuchWork) }
    }

    /// Stops counting `bytes` that were held.
    pub(crate) const fn release(&mut self, bytes: usize) {
        self.bytes -= bytes;
    }
}

/// Applies a part of an entry. If that part fails for lack of room, the entry is rolled back and refused.
pub(crate) fn within_ceiling<T>(
    tables: &mut Tables,
    apply: impl FnOnce(&mut Tables, &mut HeldMemory<'_>) -> Result<T, FatalError>,
) -> Result<T, FatalError> {
    // Earlier versions do not read this row, and all replicas must count the same work.
    let ceiling = tables.without_counting(|tables| CEILINGS.lowest(tables))?.unwrap_or(u64::MAX);
    let mut is_exceeded = false;
    let mut has_room = |bytes: usize| {
        is_exceeded = bytes as u64 > ceiling;
        !is_exceeded
    };
    match apply(tables, &mut HeldMemory::new(&mut has_room)) {
        Err(FatalError::TooMuchWork) if is_exceeded => Err(tables.refuse_entry()),
        result => result,
    }
}

/// Replaces the ceiling of a member.
pub(crate) fn store_ceiling(ceiling: MemoryCeiling, tables: &mut Tables) -> Result<(), FatalError> {
    match CEILINGS.value_after(ceiling, tables)? {
        Some(value) => tables.put(CEILINGS.table, CEILINGS.key, &value),
        None => tables.delete(CEILINGS.table, CEILINGS.key).map(drop),
    }
}
