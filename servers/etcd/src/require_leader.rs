//! Requests that need a leader: clients set the metadata `hasleader: true` (`WithRequireLeader` in etcd's Go client).
//!
//! As in etcd, such a request fails at once if there is no leader, and a stream ends after a while without one. So a
//! client that watches at a partitioned member notices it, and connects to another one.

use std::time::Duration;

use framework::HostClock;
use http::HeaderMap;
use kernel::Refusal;
use service::{LocalNode, RequestError, RetryBudget};
use tokio::sync::watch;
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

/// Starts one task for all streams, which notifies them while there has been no leader for too long.
pub(super) fn watch_leader(node: &LocalNode) -> watch::Sender<()> {
    let leader_lost = watch::Sender::new(());
    let (own_node, sender) = (node.clone(), leader_lost.clone());
    node.spawn(async move {
        let mut last_seen = own_node.now();
        while !own_node.is_stopped() {
            own_node.sleep(POLL_INTERVAL).await;
            if own_node.has_leader() {
                last_seen = own_node.now();
            } else if own_node.since(last_seen) >= LEADER_TIMEOUT {
                sender.send_replace(());
            }
        }
    });
    leader_lost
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
        // This value has a sender, so the channel stays open.
        let _ = self.leader_lost.subscribe().changed().await;
        no_leader()
    }
}
