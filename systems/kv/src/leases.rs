//! Lists the stored leases, for tests that check that no lease ends too early.

use alloc::vec::Vec;

use kernel::{ClusterTime, FatalError, ReadView};

use crate::{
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
    store::each_row(view, LEASES, (&[], None), |key, row| {
        let (lease, row) = (leases::decode_id(&key)?, leases::decode(row)?);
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
    Ok(leases::find(view, lease)?.map(|lease| lease.seconds))
}

/// When the current term began, in cluster time.
///
/// # Errors
/// A [`FatalError`] if the tables cannot be read.
pub fn term_start(view: &ReadView) -> Result<ClusterTime, FatalError> {
    let start = store::counter(view, TERM_START)?.max(store::counter(view, GRACE_START)?);
    Ok(ClusterTime(start.unwrap_or(0)))
}
