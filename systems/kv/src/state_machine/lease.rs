//! Leases: when one ends, the keys that are attached to it are deleted.
//!
//! Leases are measured in cluster time, which leaders stamp on log entries. When a new term begins, a lease keeps its
//! remaining time and may get a [grace period](kernel::lease). Before format 15, a new term restarted the lease
//! instead. Both adjustments are made lazily, when a lease comes due, so that a new term needs no work.
//!
//! The keys of a lease are deleted in one revision. If they do not fit into the memory ceiling, a revocation is
//! refused, but an expiry cannot be. Then the lease ends at once, and each tick deletes as many of its keys as fit.

use alloc::vec::Vec;
use core::{cell::Cell, time::Duration};

use bytes::Bytes;
use kernel::{ClusterTime, FatalError, FormatVersion, Tables, tables::WORK_MAX};

use crate::{
    LEASE_SECONDS_MAX,
    failure::Failure,
    held_memory::{HeldMemory, change_bytes, item_bytes},
    item::LeaseId,
    response::Response,
    revision_writer::{RevisionWriter, reschedule},
    store::{self, GRACE_START, LEASE_TIMERS, Lease, ReadTables, TERM_START, leases},
};

/// The minimum length of a lease, in seconds: it must outlast an election.
const SECONDS_MIN: u64 = 2;

/// The maximum number of lease timers that one tick processes.
const TIMERS_PER_TICK: usize = 64;

/// The amount of work after which a tick leaves the other expired leases to the next tick.
const EXPIRY_WORK_MAX: u64 = WORK_MAX / 16;

/// The first format in which [`EXPIRY_WORK_MAX`] applies.
const SPREAD_EXPIRY_FORMAT: FormatVersion = FormatVersion(6);

const NS_PER_SECOND: u64 = 1_000_000_000;

/// Records the start of a term.
pub(super) fn begin_term(cluster_time: ClusterTime, tables: &mut Tables) -> Result<(), FatalError> {
    let carries_over = tables.group_format()? >= kernel::lease::CARRIED_OVER_SINCE;
    store::set_counter(tables, if carries_over { GRACE_START } else { TERM_START }, cluster_time.0)
}

/// Grants a lease.
pub(super) fn grant(
    id: LeaseId,
    seconds: u64,
    cluster_time: ClusterTime,
    tables: &mut Tables,
) -> Result<Response, FatalError> {
    if !id.is_some() || leases::find(tables, id)?.is_some() {
        return Ok(Response::Failed(Failure::LeaseExists));
    }
    if seconds > LEASE_SECONDS_MAX {
        return Ok(Response::Failed(Failure::LeaseTooLong));
    }
    let seconds = seconds.max(SECONDS_MIN);
    leases::set(tables, id, Lease::new(seconds, add_seconds(cluster_time, seconds)))?;
    Ok(Response::Granted { lease: id, seconds, revision: store::revision(tables)? })
}

/// Ends a lease and deletes the keys that are attached to it.
pub(super) fn revoke(
    id: LeaseId,
    tables: &mut Tables,
    memory: &mut HeldMemory<'_>,
) -> Result<Response, FatalError> {
    let Some(lease) = leases::find_live(tables, id)? else {
        return Ok(Response::Failed(Failure::LeaseNotFound));
    };
    let mut writer = RevisionWriter::begin(tables)?;
    let DeletableKeys { keys, are_all } = DeletableKeys::of(id, writer.tables, memory)?;
    if !are_all {
        return Err(writer.tables.refuse_entry());
    }
    writer.revoke(id, lease, &keys)?;
    Ok(Response::Revision(writer.end()?))
}

/// The first keys of a lease, as many as an entry has the memory to delete.
struct DeletableKeys {
    keys: Vec<Bytes>,
    are_all: bool,
}

impl DeletableKeys {
    fn of(id: LeaseId, tables: &Tables, memory: &mut HeldMemory<'_>) -> Result<Self, FatalError> {
        let mut keys = Vec::new();
        let mut are_all = true;
        let listed = leases::each_key(tables, id, |key| {
            are_all = memory.try_hold(item_bytes(&key) + change_bytes(&key));
            // The key that exceeds the room is included, so that a tick always makes progress.
            keys.push(key);
            if are_all { Ok(()) } else { Err(FatalError::TooMuchWork) }
        });
        if are_all {
            listed?;
        }
        Ok(Self { keys, are_all })
    }
}

/// Renews a lease.
pub(super) fn keep_alive(
    id: LeaseId,
    cluster_time: ClusterTime,
    tables: &mut Tables,
) -> Result<Response, FatalError> {
    let revision = store::revision(tables)?;
    let Some(lease) = leases::find_live(tables, id)? else {
        return Ok(Response::Granted { lease: id, seconds: 0, revision });
    };
    reschedule(tables, id, lease, add_seconds(cluster_time, lease.seconds))?;
    Ok(Response::Granted { lease: id, seconds: lease.seconds, revision })
}

/// Renews several leases. Only their own rows are written; a timer is moved when it fires.
pub(super) fn keep_all(
    ids: &[LeaseId],
    cluster_time: ClusterTime,
    tables: &mut Tables,
) -> Result<Response, FatalError> {
    let mut seconds = Vec::with_capacity(ids.len());
    for id in ids {
        let lease = leases::find_live(tables, *id)?;
        if let Some(lease) = lease {
            leases::set_deadline(
                tables,
                *id,
                Lease { deadline: add_seconds(cluster_time, lease.seconds), ..lease },
            )?;
        }
        seconds.push(lease.map_or(0, |lease| lease.seconds));
    }
    Ok(Response::KeptAlive { revision: store::revision(tables)?, seconds })
}

/// Returns the time that a lease has left.
pub(super) fn time_left(
    id: LeaseId,
    with_keys: bool,
    cluster_time: ClusterTime,
    tables: &mut Tables,
    memory: &mut HeldMemory<'_>,
) -> Result<Response, FatalError> {
    let revision = store::revision(tables)?;
    let mut keys = Vec::new();
    if with_keys {
        leases::each_key(tables, id, |key| {
            memory.hold(item_bytes(&key))?;
            keys.push(key);
            Ok(())
        })?;
    }
    let Some(lease) = leases::find_live(tables, id)? else {
        return Ok(Response::TimeLeft { seconds: -1, granted: 0, keys: Vec::new(), revision });
    };
    let deadline = deadline(tables, lease)?;
    let left_ns = end(tables, lease, deadline)?.0.saturating_sub(cluster_time.0);
    let seconds = (left_ns / NS_PER_SECOND).cast_signed();
    Ok(Response::TimeLeft { seconds, granted: lease.seconds, keys, revision })
}

/// Ends the leases that have expired at `cluster_time`, up to the limits of one tick. The rest are left to the next
/// tick.
pub(super) fn expire(
    cluster_time: ClusterTime,
    scan_start: &TimerScanStart,
    tables: &mut Tables,
    memory: &mut HeldMemory<'_>,
) -> Result<(), FatalError> {
    let timers = tables.scan(LEASE_TIMERS, &scan_start.key(), None, TIMERS_PER_TICK)?;
    let mut has_deleted_keys = false;
    for (timer, _) in timers {
        let (fires_at, id) = leases::decode_timer(&timer)?;
        if fires_at > cluster_time {
            return Ok(());
        }
        let lease = leases::find(tables, id)?.expect("a timer must belong to a lease");
        if !lease.has_ended() && postpone_unless_expired(id, lease, cluster_time, tables)? {
            continue;
        }

        let mut writer = RevisionWriter::begin(tables)?;
        let DeletableKeys { keys, are_all } = DeletableKeys::of(id, writer.tables, memory)?;
        if !are_all {
            // A lease is split only if it does not fit into a tick of its own.
            if !has_deleted_keys {
                writer.delete_attached(&keys)?;
                writer.end()?;
                leases::set_ended(tables, id, lease)?;
            }
            return Ok(());
        }
        writer.revoke(id, lease, &keys)?;
        writer.end()?;
        has_deleted_keys |= !keys.is_empty();

        // Leases with many keys are spread over several ticks, so that no tick has too much work.
        if tables.work() > EXPIRY_WORK_MAX
            && FormatVersion::of_group(tables)? >= SPREAD_EXPIRY_FORMAT
        {
            return Ok(());
        }
    }
    Ok(())
}

/// Moves the timer of a lease that was renewed or is in its grace period. False if the lease has expired.
fn postpone_unless_expired(
    id: LeaseId,
    lease: Lease,
    cluster_time: ClusterTime,
    tables: &mut Tables,
) -> Result<bool, FatalError> {
    let deadline = deadline(tables, lease)?;
    if deadline > cluster_time {
        reschedule(tables, id, lease, deadline)?;
        return Ok(true);
    }
    let end = end(tables, lease, deadline)?;
    if end > cluster_time {
        leases::set_grace(tables, id, lease, end)?;
        return Ok(true);
    }
    Ok(false)
}

/// A lower bound on the times of the lease timers, at which scans start. Each renewal deletes a timer, so a scan from
/// the beginning would have to skip every timer deleted since the last flush.
#[derive(Clone, Debug, Default)]
pub(super) struct TimerScanStart(Cell<ClusterTime>);

impl TimerScanStart {
    /// Lowers the bound to cover the timer of a newly granted lease. Existing timers only ever move to a later time.
    pub(super) fn lower(&mut self, granted_at: ClusterTime, seconds: u64) {
        self.0.set(self.0.get().min(add_seconds(granted_at, seconds)));
    }

    /// Raises the bound to the earliest timer, and returns when that timer fires. Its lease may have been renewed since
    /// the timer was set.
    pub(super) fn advance(
        &self,
        view: &impl ReadTables,
    ) -> Result<Option<ClusterTime>, FatalError> {
        let timers = view.scan(LEASE_TIMERS, &self.key(), None, 1)?;
        let first = timers.first().map(|(timer, _)| leases::decode_timer(timer)).transpose()?;
        let fires_at = first.map(|(fires_at, _)| fires_at);
        self.0.set(fires_at.unwrap_or(ClusterTime(u64::MAX)));
        Ok(fires_at)
    }

    /// Asserts that no timer is before the bound, where it would never fire.
    pub(super) fn check(&self, view: &impl ReadTables) -> Result<(), FatalError> {
        let skipped = view.scan(LEASE_TIMERS, &[], Some(&self.key()), 1)?;
        assert!(skipped.is_empty(), "no lease timer is before the start of their scans");
        Ok(())
    }

    fn key(&self) -> [u8; 8] {
        self.0.get().0.to_be_bytes()
    }
}

/// When a lease with this deadline ends, after its grace period if it has one.
fn end(
    tables: &mut Tables,
    lease: Lease,
    deadline: ClusterTime,
) -> Result<ClusterTime, FatalError> {
    let start = tables.without_counting(|tables| store::counter(tables, GRACE_START))?;
    let length = Duration::from_secs(lease.seconds);
    Ok(start.map_or(deadline, |start| kernel::lease::end(deadline, length, ClusterTime(start))))
}

/// The deadline of a lease, which a restore or a term of an earlier format may have restarted.
fn deadline(view: &impl ReadTables, lease: Lease) -> Result<ClusterTime, FatalError> {
    let term_start = store::counter(view, TERM_START)?.map_or(ClusterTime(0), ClusterTime);
    Ok(lease.deadline.max(add_seconds(term_start, lease.seconds)))
}

const fn add_seconds(cluster_time: ClusterTime, seconds: u64) -> ClusterTime {
    ClusterTime(cluster_time.0.saturating_add(seconds.saturating_mul(NS_PER_SECOND)))
}
