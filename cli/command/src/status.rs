//! Requests the status of nodes, and reads it.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use api::node::NodeStatus;
use client::{Cluster, Request};
use framework::{Isolation, doctor::NodeReport};
use serde_json::Value;

/// The role that is shown for a removed node.
const NOT_A_MEMBER: &str = "not a member";

/// How long one node may take to respond.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(1);

/// Requests the status of the given nodes and of all members that they know. The status is null if a node does not
/// respond.
pub async fn request_all(cluster: &Cluster) -> Vec<NodeReport> {
    let mut to_visit: Vec<String> = cluster.addresses().to_vec();
    let mut visited = BTreeSet::new();
    let mut nodes = Vec::new();
    while let Some(address) = to_visit.pop() {
        if !visited.insert(address.clone()) {
            continue;
        }
        let report = NodeReport::of(request_status(cluster, &address).await);
        to_visit.extend(report.members().iter().map(|member| member.client_address.clone()));
        nodes.push(NodeReport { address, ..report });
    }
    // Unresponsive addresses that belong to no member are dropped below: they are usually just unused default
    // addresses.
    let members = nodes.iter().flat_map(NodeReport::members);
    let members = BTreeMap::from_iter(
        members.map(|member| (member.client_address.clone(), member.id.clone())),
    );
    let responding = BTreeSet::from_iter(nodes.iter().map(|node| node.status.node.id.clone()));
    // A member may respond at a local address while its advertised address is reachable only from elsewhere. Such a
    // member is not listed a second time as missing.
    nodes.retain(|node| {
        node.responded()
            || members.is_empty()
            || members.get(&node.address).is_some_and(|member| !responding.contains(member))
    });
    // A node that also responds at an address that it does not advertise, such as localhost, is listed once.
    nodes.sort_by_key(|node| members.get(&node.address) != Some(&node.status.node.id));
    let mut listed = BTreeSet::new();
    nodes.retain(|node| {
        !node.responded()
            || listed.insert((node.status.node.id.clone(), node.status.node.process_id))
    });
    nodes.sort_by_key(|node| (!node.responded(), node.name().to_owned(), node.address.clone()));
    nodes
}

/// Requests the status of the node at `address`. It is null if the node does not respond.
pub async fn request_status(cluster: &Cluster, address: &str) -> Value {
    request_status_within(cluster, address, REQUEST_TIMEOUT).await
}

/// Like [`request_status`], with another timeout.
pub async fn request_status_within(cluster: &Cluster, address: &str, timeout: Duration) -> Value {
    match cluster.send_to(address, &Request::get("/status"), timeout).await {
        Ok(reply) if reply.status == 200 => reply.body,
        _ => Value::Null,
    }
}

/// A node's part in the membership (voter, learner, ...) as the node itself knows it.
pub fn part(status: &NodeStatus) -> Option<&str> {
    status.members.iter().find(|member| member.id == status.node.id).map(|own| own.part.as_str())
}

/// The role for display: a non-voting follower is shown as a learner, and a removed node as "not a member".
pub fn role(status: &NodeStatus) -> String {
    if status.bootstrap.as_ref().is_some_and(|bootstrap| bootstrap.state == "fenced") {
        return "fenced".to_owned();
    }
    match status.isolation.as_deref().and_then(Isolation::of_name) {
        Some(Isolation::Removed) => return NOT_A_MEMBER.to_owned(),
        Some(Isolation::WrongCluster) => return "wrong cluster".to_owned(),
        _ => {}
    }
    let role = match (status.role.as_str(), part(status)) {
        ("follower", Some("learner")) => "learner",
        ("follower" | "pre-candidate", None) if !status.members.is_empty() => NOT_A_MEMBER,
        (role, _) => role,
    };
    role.to_owned()
}
