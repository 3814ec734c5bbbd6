//! [`LeaseCheck`]: a lease exists at least until its time to live has passed since its last renewal, and for the
//! grace period after an election within that time.

use std::time::Duration;

use kernel::{ClusterTime, FatalError, Index, ReadView, lease::GRACE};
use kv::{
    LeaseId,
    leases::{all_leases, term_start},
};

/// A lease that is never revoked.
pub(super) const UNREVOKED: LeaseId = LeaseId(4);

/// Checks that the lease `UNREVOKED` does not expire early.
#[derive(Clone, Debug, Default)]
pub(super) struct LeaseCheck {
    applied: Index,
    /// The earliest time at which the lease may expire. `None` if the lease did not exist.
    expiry: Option<ClusterTime>,
}

impl LeaseCheck {
    /// Checks the tables of one node.
    ///
    /// # Errors
    /// If the lease expired too early.
    pub(super) fn check_view(&mut self, view: &ReadView) -> Result<(), String> {
        let meta = view.meta();
        if meta.applied.index <= self.applied {
            return Ok(());
        }
        // An unreadable table is not a violation: a real node would stop and send nothing.
        let Ok(expiry) = read_expiry(view) else {
            return Ok(());
        };
        if let (None, Some(previous)) = (expiry, self.expiry)
            && meta.cluster_time < previous
        {
            let now = meta.cluster_time;
            return Err(format!("a lease expired at {now}, before its deadline {previous}"));
        }
        self.applied = meta.applied.index;
        self.expiry = expiry;
        Ok(())
    }
}

fn read_expiry(view: &ReadView) -> Result<Option<ClusterTime>, FatalError> {
    let began = term_start(view)?;
    let lease = all_leases(view)?.into_iter().find(|lease| lease.lease == UNREVOKED);
    Ok(lease.map(|lease| {
        let grace = Duration::from_secs(lease.seconds).min(GRACE);
        lease.deadline.max(began.min(lease.deadline).after(grace))
    }))
}
