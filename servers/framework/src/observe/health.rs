//! `GET /health` and `GET /ready`: health checks for process supervisors and load balancers.

use std::time::Duration;

use api::node::{Health, Ready};
use host_io::{fence_advice, fence_reason};
use kernel::{FatalError, FormatVersion};
use raft::{READ_STALL_SINCE, Request};
use tokio::time::{sleep, timeout};

use crate::{
    Exclusion, Isolation,
    error::ApiError,
    members::member_name,
    node_handle::{LeaderlessNode, NodeHandle, NodeKind},
    node_server::CommonServer,
    outcome,
    response::ApiResponse,
};

/// Time limit of a health check.
pub(super) const PROBE_TIMEOUT: Duration = Duration::from_secs(2);
/// How often a readiness check asks again while the leader can commit nothing.
const STALL_POLL_INTERVAL: Duration = Duration::from_millis(100);
/// etcd's reason for a node that knows no leader.
const NO_LEADER: &str = "RAFT NO LEADER";
/// The reason that a leaderless node reports while it is still loading its tables.
const STARTING: &str = "STARTING";

/// The process is alive and its node has not stopped. The status is 200 even without a leader, since a restart would
/// not help; the body then gives the reason.
pub(crate) fn health(server: &CommonServer) -> Result<ApiResponse, ApiError> {
    if server.node.is_stopped() {
        return Err(outcome::storage_error(&FatalError::Storage(
            "the node has stopped".to_owned(),
        )));
    }
    Ok(ApiResponse::ok(&body(server, unavailable_reason(server))))
}

/// Why the node cannot serve requests; empty if it can.
pub(super) fn unavailable_reason(server: &CommonServer) -> &'static str {
    match server.isolation() {
        Some(Isolation::Fenced) => return "FENCED",
        Some(Isolation::Removed) => return "REMOVED",
        Some(Isolation::WrongCluster) => return "WRONG CLUSTER",
        Some(Isolation::NoLeader) => return NO_LEADER,
        None => {}
    }
    match &server.node {
        NodeKind::Leaderless(node) if !node.is_ready() => match node.exclusion() {
            Some(Exclusion::Removed) => "REMOVED",
            Some(Exclusion::OldCopy) => "OLD COPY",
            None => STARTING,
        },
        _ => "",
    }
}

/// The body of `GET /health`: healthy unless there is a reason. `health` and `reason` are the fields of etcd.
pub(super) fn body(server: &CommonServer, reason: &str) -> Health {
    let is_healthy = reason.is_empty();
    Health {
        healthy: is_healthy,
        health: is_healthy.to_string(),
        reason: Some(reason.to_owned()),
        uptime_seconds: server.started.elapsed().as_secs(),
    }
}

/// Readiness: the node can perform a linearizable read, and get writes committed. A leaderless node is ready once it
/// has started.
pub(crate) async fn ready(server: &CommonServer) -> Result<ApiResponse, ApiError> {
    let bootstrap = server.node.bootstrap();
    if let Some(fence) = bootstrap.fence {
        let message =
            format!("This node {}, so it is fenced. {}", fence_reason(fence), fence_advice(fence));
        return Err(ApiError::unavailable("fenced", message));
    }
    match &server.node {
        _ if bootstrap.is_fenced => {
            Err(ApiError::unavailable("fenced", format!("This node {}", host_io::FENCED)))
        }
        NodeKind::Replica(node) => {
            let probe = replica_ready(node, server.written_format());
            timeout(PROBE_TIMEOUT, probe).await.map_err(|_| outcome::timeout_error(false))?
        }
        NodeKind::Leaderless(node) => leaderless_ready(&**node),
    }
}

fn leaderless_ready(node: &dyn LeaderlessNode) -> Result<ApiResponse, ApiError> {
    if let Some(exclusion) = node.exclusion() {
        return Err(outcome::excluded(exclusion));
    }
    let starting = || ApiError::unavailable("starting", "The node is starting. Try again soon.");
    match node.is_ready() {
        true => Ok(ApiResponse::ok(&Ready { ready: true, leader: None })),
        false => Err(starting()),
    }
}

async fn replica_ready(node: &NodeHandle, format: FormatVersion) -> Result<ApiResponse, ApiError> {
    // A node that has only its reserve left stays ready, because the deletions that free its disk must reach it.
    if node.metrics().disk_full {
        let message =
            "The node's log has no room for any write. Add space: `archipel docs disks` says how.";
        return Err(ApiError::unavailable("disk_full", message));
    }
    node.read(Request::Read).await.map_err(outcome::read_error)?;
    // This request reaches the leader as a write does, but adds nothing to the log. A short stall is no failure.
    while format >= READ_STALL_SINCE
        && !node.request(Request::ReadStall).await.map_err(outcome::read_error)?.is_empty()
    {
        sleep(STALL_POLL_INTERVAL).await;
    }
    let status = node.status();
    let leader = status.leader.map(|leader| member_name(&status.membership, leader));
    Ok(ApiResponse::ok(&Ready { ready: true, leader }))
}
