//! Detects that a follower is of no use to clients, although it receives its leader's heartbeats.
//!
//! Raft gives such a follower no reason to drop its leader, so the follower sends probes. They reveal two faults:
//!
//! - In a one-way partition, the leader responds to none of them. The node counts as [isolated](crate::Isolation).
//! - With a full or hung disk, the node stores no entries while the cluster commits more. It is *left behind*.
//!
//! Either fault [cuts the node off](crate::cut_off) if it lasts.

use std::{
    sync::{Arc, atomic::Ordering},
    time::Duration,
};

use host_io::RequestError;
use kernel::{Refusal, Term};
use raft::{READ_STALL_SINCE, Request};
use tokio::time::{sleep, timeout};

use crate::{CommonServer, NodeHandle, cut_off::POLL_INTERVAL};

/// The pause between two probes.
const PROBE_INTERVAL: Duration = Duration::from_secs(1);

/// Probes each leader that the node follows, as long as the node runs.
pub async fn watch(server: Arc<CommonServer>) {
    let Some(node) = server.node.replica() else { return };
    while !node.is_stopped() {
        sleep(POLL_INTERVAL).await;
        let Some(term) = followed_term(node) else { continue };
        // A probe that fails during an election says nothing about the next leader.
        tokio::select! {
            () = keep_probing(&server, node) => {}
            () = wait_for_other_leader(node, term) => {}
        }
        server.is_leader_unreachable.store(false, Ordering::Relaxed);
        server.is_left_behind.store(false, Ordering::Relaxed);
    }
}

/// The term of the node's leader; `None` if the node has no leader, or leads itself.
fn followed_term(node: &NodeHandle) -> Option<Term> {
    let status = node.status();
    (status.leader? != status.me.node).then_some(status.term)
}

async fn wait_for_other_leader(node: &NodeHandle, term: Term) {
    while followed_term(node) == Some(term) {
        sleep(POLL_INTERVAL).await;
    }
}

async fn keep_probing(server: &CommonServer, node: &NodeHandle) {
    while !node.is_stopped() {
        sleep(PROBE_INTERVAL).await;
        if server.written_format() >= READ_STALL_SINCE {
            server
                .is_leader_unreachable
                .store(!reaches_leader(server, node).await, Ordering::Relaxed);
        }
        server.is_left_behind.store(is_left_behind(server, node).await, Ordering::Relaxed);
    }
}

/// The first request adds nothing to the log, but waits behind the writes of an overloaded leader. The read does not,
/// so load alone rarely makes both time out.
async fn reaches_leader(server: &CommonServer, node: &NodeHandle) -> bool {
    !is_unanswered(node.request(Request::ReadStall).await.err())
        || read(server, node).await != ReadOutcome::Unanswered
}

/// If the whole cluster has stopped, the read succeeds despite a full disk, and clients would gain nothing by moving.
async fn is_left_behind(server: &CommonServer, node: &NodeHandle) -> bool {
    let before = node.status();
    let may_be_stuck = before.disk_full || before.durable < before.last;
    may_be_stuck
        && read(server, node).await == ReadOutcome::NotApplied
        && node.status().durable == before.durable
}

/// How a linearizable read has ended.
#[derive(PartialEq, Eq)]
enum ReadOutcome {
    /// The read was served, or refused for a reason that says nothing about the leader.
    Answered,
    /// The leader has not sent its commit index.
    Unanswered,
    /// The leader has sent its commit index, but this node has not applied the log up to that index in time.
    NotApplied,
}

async fn read(server: &CommonServer, node: &NodeHandle) -> ReadOutcome {
    // Raft's timeout covers only the wait for the leader, and is the shorter one.
    let Ok(result) = timeout(server.limits.response_timeout, node.read(Request::Read)).await else {
        return ReadOutcome::NotApplied;
    };
    if is_unanswered(result.err()) { ReadOutcome::Unanswered } else { ReadOutcome::Answered }
}

/// Other errors come from the leader, or are about this node's own limits.
fn is_unanswered(error: Option<RequestError>) -> bool {
    matches!(error, Some(RequestError::Unknown | RequestError::Refused(Refusal::NoLeader)))
}
