//! [`Formats`]: announces which data formats this node can read, and tracks which ones the cluster may write.

use std::{
    sync::{
        Arc, OnceLock,
        atomic::{AtomicBool, AtomicU16, Ordering},
    },
    time::Duration,
};

use host_io::{RequestError, formats};
use kernel::{ClusterTime, FormatVersion, ReadView};
use raft::Request;
use tokio::time::{Instant, sleep};

use crate::{
    node_handle::{NodeHandle, NodeKind},
    node_requests::linearizable_view,
    node_server::CommonServer,
    supervise,
};

/// The first format version whose members support proofs, which let one member verify data that another has given to a
/// client.
const PROOFS: FormatVersion = FormatVersion(2);

/// Time between two checks while there is no leader or while other members run an earlier version.
const CHECK_INTERVAL: Duration = Duration::from_millis(500);

/// The number of quick checks before the regular interval applies. Together they take as long as one interval.
const QUICK_CHECKS: u32 = 20;

/// How much later one member may notice a new format than another.
const NOTICE_DELAY_MAX: Duration = Duration::from_secs(1);

/// In a cluster younger than this, no member runs an earlier version, even if some members have not announced their
/// format yet.
const NEW_CLUSTER_AGE: Duration = Duration::from_secs(60);

/// The format that the cluster may write, as far as this node knows. It only increases, so the real value may already
/// be higher.
#[derive(Debug)]
pub(crate) struct Formats {
    written: AtomicU16,
    /// The time from which `written` counts as the cluster's format even if it is the oldest format. Not set until this
    /// process has read the format.
    known_at: OnceLock<Instant>,
    /// True if every member supports proofs.
    supports_proofs: AtomicBool,
    /// The cluster time since which every member supports proofs. Set only if this process has seen members of an
    /// earlier version before.
    proofs_since: OnceLock<ClusterTime>,
}

/// The format and the time according to the tables.
struct ClusterFormat {
    written: FormatVersion,
    cluster_time: ClusterTime,
}

impl ClusterFormat {
    fn of(view: &ReadView) -> Self {
        Self {
            written: formats::group_format(view).unwrap_or(FormatVersion::FIRST),
            cluster_time: view.meta().cluster_time,
        }
    }
}

impl CommonServer {
    /// False from the start of this node until it has learned the cluster's format. Until then,
    /// [`Self::written_format`] returns the oldest format.
    #[must_use]
    pub fn knows_format(&self) -> bool {
        self.formats.is_known()
    }

    /// Learns the cluster's format if this node has just started. A request that depends on the format waits for this,
    /// or it would be treated as if some nodes ran the first version.
    ///
    /// # Errors
    /// If the node cannot reach a majority.
    pub async fn learn_format(&self) -> Result<(), RequestError> {
        while !self.knows_format()
            && let Some(node) = self.node.replica()
        {
            self.formats.update(&ClusterFormat::of(&linearizable_view(node).await?), false);
            if !self.knows_format() {
                sleep(CHECK_INTERVAL / QUICK_CHECKS).await;
            }
        }
        Ok(())
    }
}

impl Formats {
    /// Announces the formats that `node` can read. Then checks regularly until the cluster writes the latest format of
    /// this build. The nodes of a leaderless system do not negotiate a format, so each uses the latest format.
    pub(crate) fn follow(node: NodeKind) -> Arc<Self> {
        let NodeKind::Replica(node) = node else {
            return Arc::new(Self {
                written: AtomicU16::new(FormatVersion::LATEST.0),
                known_at: OnceLock::new(),
                supports_proofs: AtomicBool::new(true),
                proofs_since: OnceLock::new(),
            });
        };
        let formats = Arc::new(Self {
            written: AtomicU16::new(FormatVersion::FIRST.0),
            known_at: OnceLock::new(),
            supports_proofs: AtomicBool::new(false),
            proofs_since: OnceLock::new(),
        });
        let updated = Arc::clone(&formats);
        let supervising_node = node.clone();
        supervise(&supervising_node, "the task that tracks member versions", async move {
            let mut had_old_members = false;
            for check in 0_u32.. {
                match updated.announce(&node, had_old_members).await {
                    Ok(FormatVersion::LATEST) | Err(RequestError::Stopped) => break,
                    Ok(_) => had_old_members = true,
                    // After an error the next check tries again. Meanwhile the cluster continues with the old format.
                    Err(_) => {}
                }
                // The members of a new cluster announce their formats within moments.
                sleep(if check < QUICK_CHECKS {
                    CHECK_INTERVAL / QUICK_CHECKS
                } else {
                    CHECK_INTERVAL
                })
                .await;
            }
            Ok(())
        });
        formats
    }

    /// The format that may be written.
    pub(crate) fn written(&self) -> FormatVersion {
        FormatVersion(self.written.load(Ordering::Acquire))
    }

    fn is_known(&self) -> bool {
        self.written() > FormatVersion::FIRST
            || self.known_at.get().is_some_and(|at| *at <= Instant::now())
    }

    /// True if every member supports proofs, so that clients may get them.
    pub(crate) fn supports_proofs(&self) -> bool {
        self.supports_proofs.load(Ordering::Relaxed)
    }

    /// The cluster time until which members of an earlier version may have given data to clients. `None` unless this
    /// node has seen the last of those members go.
    pub(crate) fn changed_at(&self) -> Option<ClusterTime> {
        self.proofs_since.get().copied()
    }

    /// Announces the latest format of this build, unless the log already contains that announcement. Returns the format
    /// that the cluster writes.
    async fn announce(
        &self,
        node: &NodeHandle,
        had_old_members: bool,
    ) -> Result<FormatVersion, RequestError> {
        let view = node.read(Request::Read).await?;
        let current = ClusterFormat::of(&view);
        self.update(&current, had_old_members);
        let read_by_this_node = formats::node_format(&view, node.me().node);
        if read_by_this_node.is_ok_and(|announced| announced != FormatVersion::LATEST) {
            node.request(Request::AnnounceFormat(FormatVersion::LATEST)).await?;
        }
        Ok(current.written)
    }

    fn update(&self, current: &ClusterFormat, had_old_members: bool) {
        let supports_proofs = current.written >= PROOFS;
        if supports_proofs && had_old_members && !self.supports_proofs() {
            let _ = self.proofs_since.set(current.cluster_time.after(NOTICE_DELAY_MAX));
        }
        let is_new = current.cluster_time < ClusterTime::default().after(NEW_CLUSTER_AGE);
        if supports_proofs || is_new {
            self.supports_proofs.store(true, Ordering::Relaxed);
        }
        self.written.fetch_max(current.written.0, Ordering::Release);
        // In a new cluster, wait before treating the format as known, because the members are about to announce theirs.
        let wait = if is_new { CHECK_INTERVAL } else { Duration::ZERO };
        self.known_at.get_or_init(|| Instant::now() + wait);
    }
}

#[cfg(test)]
mod tests {
    use super::{
        AtomicBool, AtomicU16, ClusterFormat, ClusterTime, FormatVersion, Formats, NEW_CLUSTER_AGE,
        NOTICE_DELAY_MAX, OnceLock, PROOFS,
    };

    fn after(current: &[(FormatVersion, ClusterTime)]) -> (bool, Option<ClusterTime>) {
        let formats = Formats {
            written: AtomicU16::new(1),
            known_at: OnceLock::new(),
            supports_proofs: AtomicBool::new(false),
            proofs_since: OnceLock::new(),
        };
        for (position, (written, cluster_time)) in current.iter().enumerate() {
            formats.update(
                &ClusterFormat { written: *written, cluster_time: *cluster_time },
                position > 0,
            );
        }
        (formats.supports_proofs(), formats.changed_at())
    }

    #[test]
    fn proofs_are_used_once_all_members_support_them() {
        let old = ClusterTime::default().after(2 * NEW_CLUSTER_AGE);
        assert_eq!(after(&[(FormatVersion::FIRST, old)]), (false, None));
        let proofs_since = Some(old.after(NOTICE_DELAY_MAX));
        assert_eq!(after(&[(FormatVersion::FIRST, old), (PROOFS, old)]), (true, proofs_since));
        assert_eq!(after(&[(PROOFS, old)]), (true, None), "the change was before this start");
        let young = ClusterTime(5);
        assert_eq!(
            after(&[(FormatVersion::FIRST, young)]),
            (true, None),
            "the cluster has never had an older member"
        );
        assert_eq!(after(&[(FormatVersion::FIRST, young), (PROOFS, old)]), (true, None));
    }
}
