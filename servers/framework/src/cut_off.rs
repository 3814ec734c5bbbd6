//! When a node that is out of contact with its cluster sends waiting clients away. All protocols use this.
//!
//! A client that waits sends no request that could fail, so it would never notice that the cluster goes on without its
//! node.
//!
//! ```text
//!   no leader ──── Limits::election_time ───▶ cut off ──── Limits::request_timeout, if longer ───▶ dismissal
//!   timeouts of waits are held back           Redis' role and etcd's `hasleader`                   waits end
//! ```
//! A node that is fenced or removed is in the last state at once. A follower that is
//! [left behind](crate::leader_probe) passes through the same states as a node without a leader.

use std::{
    sync::{Arc, atomic::Ordering},
    time::{Duration, Instant},
};

use tokio::{sync::watch, time::sleep};

use crate::{CommonServer, error::ApiError};

/// How often the node is checked for a leader.
pub(crate) const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Since when the node has been isolated. Receivers are notified on every check during a dismissal, and at no other
/// time.
pub(crate) type IsolatedSince = watch::Sender<Option<Instant>>;

/// A wait has ended because this node is cut off. The client should use another node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DismissedError;

impl From<DismissedError> for ApiError {
    fn from(_: DismissedError) -> Self {
        let message = "This node has lost contact with the cluster or has fallen behind, so waiting here is of no use. \
                       Use another node.";
        Self::unavailable("no_leader", message)
    }
}

/// Keeps track of how long the node has been isolated, as long as it runs.
pub async fn watch(server: Arc<CommonServer>) {
    while !server.node.is_stopped() {
        let is_isolated = server.misses_commits();
        server.isolated_since.send_if_modified(|since| {
            *since = is_isolated.then(|| since.unwrap_or_else(Instant::now));
            false
        });
        if server.dismisses_waiters() {
            server.isolated_since.send_modify(|_| {});
        }
        sleep(POLL_INTERVAL).await;
    }
}

impl CommonServer {
    /// True if the node has had no leader, or has been left behind, for longer than an election takes; or if it will
    /// never have a leader again.
    #[must_use]
    pub fn is_cut_off(&self) -> bool {
        self.is_isolated_for(self.limits.election_time)
    }

    /// True if clients that wait must be sent away. The node gets at least as long to find a majority as it does for a
    /// request.
    #[must_use]
    pub fn dismisses_waiters(&self) -> bool {
        self.is_isolated_for(self.limits.election_time.max(self.limits.request_timeout))
    }

    fn is_isolated_for(&self, duration: Duration) -> bool {
        if self.permanent_isolation().is_some() {
            return true;
        }
        self.misses_commits()
            && self.isolated_since.borrow().is_some_and(|since| since.elapsed() >= duration)
    }

    /// True if the cluster may be committing entries that do not reach this node.
    fn misses_commits(&self) -> bool {
        self.isolation().is_some() || self.is_left_behind.load(Ordering::Relaxed)
    }

    /// Waits until clients that wait must be sent away. Cancel safe.
    pub async fn wait_for_dismissal(&self) -> DismissedError {
        let mut checks = self.isolated_since.subscribe();
        // The first condition keeps this cheap while the node has a leader.
        while checks.borrow_and_update().is_none() || !self.dismisses_waiters() {
            checks.changed().await.expect("the server holds the sender");
        }
        DismissedError
    }

    /// Holds back the reply to a wait that has timed out, until the node has a leader. Without one, the node cannot
    /// tell that nothing has happened, and a client with short timeouts would never be sent away.
    ///
    /// # Errors
    /// If the client must be sent away instead.
    pub async fn confirm_timeout(&self) -> Result<(), DismissedError> {
        while self.misses_commits() {
            if self.dismisses_waiters() || self.node.is_stopped() {
                return Err(DismissedError);
            }
            sleep(POLL_INTERVAL).await;
        }
        Ok(())
    }
}
