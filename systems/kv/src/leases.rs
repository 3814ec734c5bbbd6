//! Reads the stored leases without a log entry.

use alloc::vec::Vec;
use core::time::Duration;

use kernel::{ClusterTime, FatalError, ReadView};

use crate::{
    auth::{Caller, authorize},
    command::Command,
    item::LeaseId,
    store::{self, GRACE_START, LEASES, TERM_START, leases},
};

/// A lease, as it was last granted or kept alive.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LeaseInfo {
    /// Its id.
    pub lease: LeaseId,
    /// How long it lasts, in seconds.
    pub seconds: u64,
    /// When it expires, in cluster time.
    pub deadline: ClusterTime,
}

/// All leases.
///
/// # Errors
/// A [`FatalError`] if the tables cannot be read.
pub fn all_leases(view: &ReadView) -> Result<Vec<LeaseInfo>, FatalError> {
    let mut leases = Vec::new();
    store::each_row(view, LEASES, &[], None, |key, row| {
        let lease = leases::decode_id(&key)?;
        let row = leases::decode(row)?;
        leases.push(LeaseInfo { lease, seconds: row.seconds, deadline: row.deadline });
        Ok::<_, FatalError>(())
    })?;
    Ok(leases)
}

/// How long a lease lasts after it was granted or kept alive, in seconds; `None` if there is no such lease.
///
/// # Errors
/// A [`FatalError`] if the tables cannot be read.
pub fn lease_seconds(view: &ReadView, lease: LeaseId) -> Result<Option<u64>, FatalError> {
    Ok(leases::find_live(view, lease)?.map(|lease| lease.seconds))
}

/// How many whole seconds after `now` a lease is guaranteed to last even if its renewal is lost; 0 if the lease has
/// ended. `None` if only executing the renewal can give the answer: less than a second is left, or the renewal would be
/// refused.
///
/// # Errors
/// A [`FatalError`] if the tables cannot be read.
pub fn guaranteed_seconds(
    view: &ReadView,
    caller: Option<&Caller>,
    lease: LeaseId,
    now: ClusterTime,
) -> Result<Option<u64>, FatalError> {
    if authorize::check_command(view, caller, &Command::KeepAlive { lease })?.is_some() {
        return Ok(None);
    }
    let Some(lease) = leases::find_live(view, lease)? else {
        return Ok(Some(0));
    };
    let seconds = Duration::from_nanos(lease.deadline.0.saturating_sub(now.0)).as_secs();
    Ok((seconds > 0).then_some(seconds))
}

/// When the current term began, in cluster time.
///
/// # Errors
/// A [`FatalError`] if the tables cannot be read.
pub fn term_start(view: &ReadView) -> Result<ClusterTime, FatalError> {
    let start = store::counter(view, TERM_START)?.max(store::counter(view, GRACE_START)?);
    Ok(ClusterTime(start.unwrap_or(0)))
}
