//! Leases, the keys that are attached to them, and their timers.
//!
//! ```text
//! lease i64, big-endian ─▶ seconds u64 | deadline u64, in cluster time | timer u64, if it differs from the deadline
//! lease | key           ─▶ nothing, or u64: how many calls for a lock have withdrawn from the key
//! timer u64 | lease     ─▶ nothing
//! ```
//! When several leases are renewed at once, their timers stay where they are. Such a timer fires before the deadline
//! and is moved then.
//!
//! A lease of 0 seconds has ended, but still has keys: they were too many to delete with one entry.

use alloc::vec::Vec;

use bytes::Bytes;
use kernel::{ClusterTime, DecodeError, FatalError, Reader, TableId, Tables};

use super::{ReadTables, corrupt, each_row};
use crate::item::LeaseId;

/// The leases, by id.
pub(crate) const LEASES: TableId = TableId(20);
/// The keys that are attached to each lease.
pub(crate) const LEASE_KEYS: TableId = TableId(21);
/// The timers of the leases, ordered by time.
pub(crate) const LEASE_TIMERS: TableId = TableId(22);

/// The stored state of a lease.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Lease {
    /// Its length, in seconds.
    pub(crate) seconds: u64,
    /// When it expires unless it is renewed. A new term may add a grace period.
    pub(crate) deadline: ClusterTime,
    /// When its timer fires: at the deadline or earlier, or at the end of a grace period.
    pub(crate) timer: ClusterTime,
}

impl Lease {
    /// A lease whose timer fires at its deadline.
    pub(crate) const fn new(seconds: u64, deadline: ClusterTime) -> Self {
        Self { seconds, deadline, timer: deadline }
    }

    /// True if the lease has ended, and only waits for the deletion of its remaining keys.
    pub(crate) const fn has_ended(self) -> bool {
        self.seconds == 0
    }
}

/// Reads a lease.
pub(crate) fn find(view: &impl ReadTables, id: LeaseId) -> Result<Option<Lease>, FatalError> {
    view.get(LEASES, &id.to_key())?.map(decode).transpose()
}

/// Reads a lease unless it [has ended](Lease::has_ended).
pub(crate) fn find_live(view: &impl ReadTables, id: LeaseId) -> Result<Option<Lease>, FatalError> {
    Ok(find(view, id)?.filter(|lease| !lease.has_ended()))
}

/// Decodes a lease's row.
pub(crate) fn decode(row: Bytes) -> Result<Lease, FatalError> {
    let mut reader = Reader::new(row);
    let seconds = reader.take_u64().map_err(corrupt)?;
    let deadline = ClusterTime(reader.take_u64().map_err(corrupt)?);
    let rest = reader.take_rest();
    let timer = match rest.first_chunk() {
        Some(timer) => ClusterTime(u64::from_le_bytes(*timer)),
        None => deadline,
    };
    Ok(Lease { seconds, deadline, timer })
}

/// Writes a lease and its timer. A previous timer must have been deleted.
pub(crate) fn set(tables: &mut Tables, id: LeaseId, lease: Lease) -> Result<(), FatalError> {
    let row = [lease.seconds.to_le_bytes(), lease.deadline.0.to_le_bytes()].concat();
    tables.put(LEASES, &id.to_key(), &row)?;
    tables.put(LEASE_TIMERS, &timer_key(lease.deadline, id), &[])
}

/// Writes a new deadline, but leaves the timer where it is.
pub(crate) fn set_deadline(
    tables: &mut Tables,
    id: LeaseId,
    lease: Lease,
) -> Result<(), FatalError> {
    assert!(lease.timer <= lease.deadline, "a timer may not fire after the deadline");
    put_with_timer(tables, id, lease)
}

/// Moves the timer of a lease to the end of its grace period. The deadline is left unchanged, because it bounds the
/// grace period.
pub(crate) fn set_grace(
    tables: &mut Tables,
    id: LeaseId,
    lease: Lease,
    end: ClusterTime,
) -> Result<(), FatalError> {
    tables.delete(LEASE_TIMERS, &timer_key(lease.timer, id))?;
    tables.put(LEASE_TIMERS, &timer_key(end, id), &[])?;
    put_with_timer(tables, id, Lease { timer: end, ..lease })
}

/// Records that a lease has ended. Its timer stays due, so that the next tick deletes more of its keys.
pub(crate) fn set_ended(tables: &mut Tables, id: LeaseId, lease: Lease) -> Result<(), FatalError> {
    put_with_timer(tables, id, Lease { seconds: 0, ..lease })
}

fn put_with_timer(tables: &mut Tables, id: LeaseId, lease: Lease) -> Result<(), FatalError> {
    let row = [lease.seconds, lease.deadline.0, lease.timer.0].map(u64::to_le_bytes);
    tables.put(LEASES, &id.to_key(), row.as_flattened())
}

/// The row key of a timer.
pub(crate) fn timer_key(deadline: ClusterTime, id: LeaseId) -> Vec<u8> {
    [deadline.0.to_be_bytes(), id.to_key()].concat()
}

/// Decodes the row key of a timer.
pub(crate) fn decode_timer(timer: &[u8]) -> Result<(ClusterTime, LeaseId), FatalError> {
    let malformed = || corrupt(DecodeError("a time and a lease"));
    let (deadline, id) = timer.split_first_chunk().ok_or_else(malformed)?;
    let id = id.try_into().map_err(|_| malformed())?;
    Ok((ClusterTime(u64::from_be_bytes(*deadline)), LeaseId::from_bits(u64::from_be_bytes(id))))
}

/// The row key that attaches a key to a lease.
pub(crate) fn attachment_key(id: LeaseId, key: &[u8]) -> Vec<u8> {
    [&id.to_key()[..], key].concat()
}

/// How many calls have withdrawn from a key since it was attached to this lease.
pub(crate) fn withdrawals(
    view: &impl ReadTables,
    id: LeaseId,
    key: &[u8],
) -> Result<u64, FatalError> {
    match view.get(LEASE_KEYS, &attachment_key(id, key))?.filter(|row| !row.is_empty()) {
        Some(row) => Reader::new(row).take_u64().map_err(corrupt),
        None => Ok(0),
    }
}

/// Sets the withdrawal count of a key. The count is deleted when the key is detached from the lease.
pub(crate) fn set_withdrawals(
    tables: &mut Tables,
    id: LeaseId,
    key: &[u8],
    count: u64,
) -> Result<(), FatalError> {
    tables.put(LEASE_KEYS, &attachment_key(id, key), &count.to_le_bytes())
}

/// Calls `visit` with each key that is attached to a lease, in order.
pub(crate) fn each_key(
    view: &impl ReadTables,
    id: LeaseId,
    mut visit: impl FnMut(Bytes) -> Result<(), FatalError>,
) -> Result<(), FatalError> {
    let end = id.0.cast_unsigned().checked_add(1).map(u64::to_be_bytes);
    let end = end.as_ref().map(|end| &end[..]);
    each_row(view, LEASE_KEYS, &id.to_key(), end, |row_key, _| visit(row_key.slice(8..)))
}

/// The ids of all leases, ascending as unsigned numbers, so that negative ones come last.
pub(crate) fn all(view: &impl ReadTables) -> Result<Vec<LeaseId>, FatalError> {
    let mut leases = Vec::new();
    each_row(view, LEASES, &[], None, |key, _| {
        leases.push(decode_id(&key)?);
        Ok::<_, FatalError>(())
    })?;
    Ok(leases)
}

/// Decodes the row key of a lease.
pub(crate) fn decode_id(key: &[u8]) -> Result<LeaseId, FatalError> {
    let malformed = |_| corrupt(DecodeError("a lease id of eight bytes"));
    let bytes = key.try_into().map_err(malformed)?;
    Ok(LeaseId::from_bits(u64::from_be_bytes(bytes)))
}
