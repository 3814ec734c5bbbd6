//! Detects a one-way partition, in which a follower receives its leader's heartbeats but cannot send to it.
//!
//! Raft gives such a follower no reason to drop its leader, although none of its requests can succeed. So a follower
//! probes its leader, and counts as [isolated](crate::Isolation) while the probes fail.

use std::{
    sync::{Arc, atomic::Ordering},
    time::Duration,
};

use host_io::RequestError;
use kernel::{Refusal, Term};
use raft::{READ_STALL_SINCE, Request};
use tokio::time::sleep;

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
            server.is_leader_unreachable.store(!reaches_leader(node).await, Ordering::Relaxed);
        }
    }
}

/// The first request adds nothing to the log, but waits behind the writes of an overloaded leader. The read does not,
/// but waits for this node's state machine. Load alone rarely makes both time out.
async fn reaches_leader(node: &NodeHandle) -> bool {
    !is_unanswered(node.request(Request::ReadStall).await.err())
        || !is_unanswered(node.read(Request::Read).await.err())
}

/// Other errors come from the leader, or are about this node's own limits.
fn is_unanswered(error: Option<RequestError>) -> bool {
    matches!(error, Some(RequestError::Unknown | RequestError::Refused(Refusal::NoLeader)))
}
