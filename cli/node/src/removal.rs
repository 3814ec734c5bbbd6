//! Finds out whether this node was removed from its cluster.
//!
//! A removed node does not receive the log entry that removes it, so Raft cannot tell a removal from a partition. While
//! the node has no leader, it therefore asks the other members at their client addresses.

use std::{sync::Arc, time::Duration};

use client::Cluster;
use command::{cluster::node_entry, survey::Survey};
use framework::{CommonServer, Isolation, NodeHandle};
use host_io::FORGOTTEN_ADVICE;
use tokio::time::sleep;

/// The pause between two checks. It is longer than an election.
const CHECK_INTERVAL: Duration = Duration::from_secs(2);

/// Keeps the server's [`Isolation`] up to date, for as long as the node runs.
pub(crate) async fn watch(server: Arc<CommonServer>) {
    let Some(node) = server.node.replica() else {
        return;
    };
    while !node.is_stopped() {
        sleep(CHECK_INTERVAL).await;
        let is_member = match server.isolation() {
            None => Some(true),
            Some(Isolation::NoLeader | Isolation::Removed) => ask_others(&server, node).await,
            Some(Isolation::Fenced | Isolation::WrongCluster) => None,
        };
        let Some(is_member) = is_member else { continue };
        let cause = if is_member { Isolation::NoLeader } else { Isolation::Removed };
        if server.set_leaderless_cause(cause) && !is_member {
            tracing::warn!(
                "This node is no longer a member of the cluster, and serves no clients. It can be stopped. \
                 {FORGOTTEN_ADVICE}"
            );
        }
    }
}

/// Whether the cluster lists this node; `None` if no other node of the cluster has confirmed its list.
async fn ask_others(server: &CommonServer, node: &NodeHandle) -> Option<bool> {
    let own_id = node.me().node;
    let mut others = node.status().membership.members.clone();
    others.retain(|id, member| *id != own_id && !member.client_address.is_empty());
    if others.is_empty() {
        return None;
    }
    let addresses = others.into_values().map(|member| member.client_address).collect();
    let config = server.credentials.as_ref().map(|credentials| credentials.for_dialing());
    let survey =
        Survey::once(&Cluster::new(addresses).with_connect_options(node_entry(config))).await;
    let cluster = format!("{:032x}", server.cluster.0);
    let bootstrap = framework::bootstrap_json(&node.bootstrap());
    let mut views = survey.views.iter();
    let view =
        views.find(|view| view.is_confirmed && view.belongs_to(&cluster, Some(&bootstrap)))?;
    Some(view.members.members.iter().any(|member| member.id == own_id.to_string()))
}
