//! When a lease ends after a change of leader.
//!
//! A lease keeps its remaining time, as with etcd's lease checkpoints. If little is left, it gets a grace period, in
//! which its holder can find the new leader. If each term restarted the lease or the grace period, the lease of a dead
//! holder would last as long as leaders keep failing.

use core::time::Duration;

use crate::{format::FormatVersion, time::ClusterTime};

/// From this format on, leases keep their remaining time when a new term begins.
pub const CARRIED_OVER_SINCE: FormatVersion = FormatVersion(15);

/// The grace period. For a shorter lease, it is the lease's own length.
pub const GRACE: Duration = Duration::from_secs(3);

/// When a lease of this `length` ends. A new term extends the lease until one grace period after the start of the term,
/// but the extensions of all terms add up to at most one grace period.
#[must_use]
pub fn end(deadline: ClusterTime, length: Duration, term_start: ClusterTime) -> ClusterTime {
    deadline.max(term_start.min(deadline).after(length.min(GRACE)))
}
