//! Requests that need a leader: clients set the metadata `hasleader: true` (`WithRequireLeader` in etcd's Go client).
//!
//! As in etcd, such a request fails at once if there is no leader, and a stream ends after a while without one. So a
//! client that watches at a partitioned member notices it, and connects to another one.

use std::time::Duration;

use framework::HostClock;
use http::HeaderMap;
use kernel::Refusal;
use service::{RequestError, RetryBudget};
use tokio::time::{Instant, sleep};
use tonic::Status;

use super::{EtcdService, errors::no_leader};

/// The header in gRPC, and in the gateway.
const HEADERS: [&str; 2] = ["hasleader", "grpc-metadata-hasleader"];

/// How long a stream lives without a leader: longer than an election takes.
const LEADER_TIMEOUT: Duration = Duration::from_secs(3);

/// How often to check for a leader.
const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// True if a request with these headers requires a leader.
pub(super) fn is_required(headers: &HeaderMap) -> bool {
    HEADERS.iter().any(|name| headers.get(*name).is_some_and(|value| value == "true"))
}

impl EtcdService {
    fn has_leader(&self) -> bool {
        self.node_server.node.status().leader.is_some()
    }

    /// Refuses a request that requires a leader if there is none.
    pub(super) fn check_leader(&self) -> Result<(), Status> {
        if self.requires_leader && !self.has_leader() { Err(no_leader()) } else { Ok(()) }
    }

    /// Holds a write with a deadline back while there is no leader. The node would keep it for the next one, and could
    /// not drop it when the deadline passes.
    pub(super) async fn wait_for_leader(&self) -> Result<(), Status> {
        if !self.deadline.is_set() {
            return Ok(());
        }
        let check = || async {
            let may_submit = self.has_leader() || self.node_server.node.is_stopped();
            may_submit.then_some(()).ok_or(RequestError::Refused(Refusal::NoLeader))
        };
        let budget = RetryBudget::from(self.node_server.limits.request_timeout);
        budget.run(&HostClock, check).await.map_err(|_| no_leader())
    }

    /// Waits until there has been no leader for too long, and returns the error for the client. Never returns if the
    /// client does not require a leader.
    pub(super) async fn leader_lost(&self) -> Status {
        if !self.requires_leader {
            return std::future::pending().await;
        }
        let mut last_seen = Instant::now();
        while last_seen.elapsed() < LEADER_TIMEOUT {
            sleep(POLL_INTERVAL).await;
            if self.has_leader() {
                last_seen = Instant::now();
            }
        }
        no_leader()
    }
}
