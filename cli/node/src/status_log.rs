//! Logs a node's start, and changes of its status: leader, term, members, a full disk.

use std::{sync::Arc, time::Duration};

use framework::{LeaderlessNode, NodeKind};
use kernel::{ClusterId, NodeId, Role, Term};
use raft::Status;
use tokio::time::sleep;

use crate::{
    options::NodeOptions,
    plan::{self, Addresses},
};

/// How often to read the status.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// How often to look at the bootstrap.
const BOOTSTRAP_INTERVAL: Duration = Duration::from_secs(3);

/// The status as it was logged last.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct LoggedState {
    leader: Option<NodeId>,
    term: Term,
    is_candidate: bool,
    members: Vec<NodeId>,
    disk_full: bool,
    uncertain: bool,
}

/// Logs where the node listens, and warns if the other members will call it somewhere else.
pub(crate) fn log_start(
    options: &NodeOptions,
    addresses: &Addresses,
    scheme: &str,
    node: &NodeKind,
) {
    let name = &options.name;
    let other_address = stored_peer_address(name, node).filter(|stored| *stored != addresses.peer);
    let state = if other_address.is_some() { "listens" } else { "is ready" };
    tracing::info!(
        "{name}, a node of {}, {state} for clients at {scheme}://{} and for other nodes at {}. Its data is in {}.",
        options.system,
        addresses.client,
        addresses.peer,
        plan::folder(options).display()
    );
    if let Some(stored) = other_address {
        tracing::warn!(
            "The other members call {name} at {stored}. Unless that address leads to this process, the node never \
             becomes ready: start it at that address, or see `archipel docs copies`."
        );
    }
}

/// The address at which other members call the member with this name; `None` if there are no others.
fn stored_peer_address(name: &str, node: &NodeKind) -> Option<String> {
    let members = node.membership().members;
    if members.len() < 2 {
        return None;
    }
    let member = members.into_values().find(|member| member.name == name)?;
    Some(member.peer_address)
}

/// Logs each change, for as long as the node runs.
pub(crate) async fn log_changes(node: NodeKind) {
    let node = match node {
        NodeKind::Replica(node) => node,
        NodeKind::Leaderless(node) => return log_suspicions(node).await,
    };
    let mut old = LoggedState::default();
    while !node.is_stopped() {
        let status = node.status();
        let new = LoggedState::of(&status);
        log_difference(&old, &new, &status);
        old = new;
        sleep(POLL_INTERVAL).await;
    }
}

/// For a node of a leaderless system: logs changes in which other nodes respond.
async fn log_suspicions(node: Arc<dyn LeaderlessNode>) {
    let mut old = Vec::new();
    while !node.is_stopped() {
        if let Some(exclusion) = node.exclusion() {
            tracing::error!("{} {}", exclusion.problem("This node"), exclusion.advice());
            while !node.is_stopped() && node.exclusion() == Some(exclusion) {
                sleep(POLL_INTERVAL).await;
            }
        }
        let new = node.suspected();
        let membership = node.membership();
        let name = |node: &NodeId| framework::members::member_name(&membership, *node);
        for node in new.iter().filter(|node| !old.contains(*node)) {
            tracing::warn!("{} does not respond. Fallback nodes take its place.", name(node));
        }
        for node in old.iter().filter(|node| !new.contains(*node)) {
            tracing::info!("{} responds again.", name(node));
        }
        old = new;
        sleep(POLL_INTERVAL).await;
    }
}

/// For a node whose options would create a cluster: logs which members it is waiting for, and warns once most voters
/// are not first members. Those voters can continue without any first member, so erased first members could form a
/// second cluster beside them.
pub(crate) async fn log_bootstrap(node: NodeKind, cluster: ClusterId) {
    let mut logged = Vec::new();
    while !node.is_stopped() {
        sleep(BOOTSTRAP_INTERVAL).await;
        let status = node.bootstrap();
        let membership = node.membership();
        let name = |node: &NodeId| framework::members::member_name(&membership, *node);
        if !status.is_serving && !status.is_fenced && status.absent_founders != logged {
            logged = status.absent_founders;
            if !logged.is_empty() {
                let names = Vec::from_iter(logged.iter().map(name)).join(", ");
                tracing::info!("Before it creates a cluster, this node waits for {names}.");
            }
        }
        let has_joined = |node: &&NodeId| **node != host_io::founder_id(cluster, &name(node));
        if membership.voters.iter().filter(has_joined).count() > membership.voters.len() / 2 {
            return tracing::warn!(
                "The cluster has grown. Add --no-bootstrap to this node's options. Without that option, the node would \
                 create a second cluster if it lost its data folder while no member could reach it."
            );
        }
    }
}

impl LoggedState {
    fn of(status: &Status) -> Self {
        Self {
            leader: status.leader,
            term: status.term,
            is_candidate: matches!(status.role, Role::Candidate | Role::PreCandidate),
            members: status.membership.members.keys().copied().collect(),
            disk_full: status.disk_full,
            uncertain: status.uncertain,
        }
    }
}

fn log_difference(old: &LoggedState, new: &LoggedState, status: &Status) {
    let term = new.term;
    let name = |node: NodeId| {
        let member = status.membership.members.get(&node);
        member.map_or_else(|| node.to_string(), |member| member.name.clone())
    };
    if new.leader != old.leader || new.leader.is_some() && new.term != old.term {
        match new.leader {
            Some(leader) if leader == status.me.node => {
                tracing::info!("This node is now the leader, in term {term}.");
            }
            Some(leader) => tracing::info!("{} is now the leader, in term {term}.", name(leader)),
            None => tracing::info!("This node knows of no leader."),
        }
    }
    if new.is_candidate && !old.is_candidate {
        tracing::info!("This node has lost contact with the leader and starts an election.");
    }
    if new.members != old.members {
        let names: Vec<String> = new.members.iter().map(|node| name(*node)).collect();
        tracing::info!("The members are {}.", names.join(", "));
    }
    match (old.disk_full, new.disk_full) {
        (false, true) => tracing::warn!(
            "The disk is full. Writes are refused until there is free space. Elections go on, and so do reads unless \
             this node falls behind."
        ),
        (true, false) => tracing::info!("The disk has free space again; writes are accepted."),
        _ => {}
    }
    match (old.uncertain, new.uncertain) {
        (false, true) => tracing::warn!(
            "Acknowledged entries may be missing at the end of this node's log. It does not vote until it has caught \
             up."
        ),
        (true, false) => tracing::info!("This node has caught up and votes again."),
        _ => {}
    }
}
