//! What a node tells Redis clients while it is cut off: fenced, removed, or without a leader for longer than an
//! election takes.
//!
//! ```text
//! SENTINEL              names no master, so clients ask the next Sentinel
//! ROLE, INFO, HELLO     report a replica whose link is down, so clients that verify the master reject this node
//! clients that wait     are disconnected, because they send no request that could fail
//! ```
//! Other connections stay open: their requests fail with `LOADING`, and stale reads keep working.

use std::{
    sync::{Mutex, MutexGuard, PoisonError, atomic::Ordering},
    time::{Duration, Instant},
};

use framework::Isolation;

use super::Server;

/// An election takes less time than this, unless the election timeouts are unusually long.
pub(super) const ELECTION_MAX: Duration = Duration::from_secs(3);

/// Since when the node has been without a leader.
#[derive(Debug, Default)]
pub(super) struct LeaderlessSince(Mutex<Option<Instant>>);

impl LeaderlessSince {
    fn lock(&self) -> MutexGuard<'_, Option<Instant>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Server {
    /// True if clients should look for another node.
    pub(super) fn is_cut_off(&self) -> bool {
        self.is_isolated_for(ELECTION_MAX)
    }

    /// True if the node has had no leader for this long, or will never have one again.
    fn is_isolated_for(&self, duration: Duration) -> bool {
        match self.node_server.isolation() {
            None => false,
            Some(Isolation::NoLeader) => {
                self.leaderless_since.lock().is_some_and(|since| since.elapsed() >= duration)
            }
            Some(_) => true,
        }
    }

    /// Notes whether the node has a leader, and disconnects the clients that would otherwise wait here forever.
    pub(super) fn check_contact(&self) {
        if self.node_server.isolation().is_none() {
            *self.leaderless_since.lock() = None;
            return;
        }
        self.leaderless_since.lock().get_or_insert_with(Instant::now);
        // Before disconnecting waiting clients, give the node at least as long to find a majority as a request would
        // get.
        if !self.is_isolated_for(ELECTION_MAX.max(self.node_server.limits.request_timeout)) {
            return;
        }
        for entry in self.clients().values() {
            let state = entry.control.state();
            let is_subscriber = state.subscriptions.iter().any(|count| *count > 0);
            let is_blocked = entry.control.is_blocked.load(Ordering::SeqCst);
            // A client that caches keys waits for invalidations, and empties its cache when it is disconnected.
            if is_subscriber || is_blocked || state.is_tracking {
                entry.control.kill();
            }
        }
    }
}
