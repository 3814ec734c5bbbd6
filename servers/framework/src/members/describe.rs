//! Members as JSON.

use api::node::{ListedMember, Members};
use kernel::{Member, Membership, NodeId};

use crate::{effective_status, node_server::NodeServer, response::ApiResponse};

/// The name of `node`, or its id if it has none.
pub fn member_name(membership: &Membership, node: NodeId) -> String {
    let name = membership.members.get(&node).map(|member| member.name.clone());
    name.filter(|name| !name.is_empty()).unwrap_or_else(|| node.to_string())
}

/// A member as JSON.
pub(crate) fn member_json(membership: &Membership, node: NodeId) -> ListedMember {
    let member = membership.members.get(&node).cloned().unwrap_or_default();
    json_with_part(node, &member, part_of(membership, node))
}

/// A member as JSON, for a caller that has already determined the member's role (`part`) in the configuration.
pub(super) fn json_with_part(node: NodeId, member: &Member, part: &str) -> ListedMember {
    let Member { name, peer_address, client_address, .. } = member.clone();
    ListedMember { id: node.to_string(), name, part: part.into(), peer_address, client_address }
}

/// `GET /members`: the current configuration according to this node.
pub(crate) fn list(server: &NodeServer) -> ApiResponse {
    let status = effective_status(&server.node);
    let membership = &status.membership;
    ApiResponse::ok(&Members {
        system: server.api.system.into(),
        cluster: format!("{:032x}", server.cluster.0),
        joint: membership.is_joint(),
        leader: status.leader.map(|leader| member_name(membership, leader)),
        members: membership.members.keys().map(|node| member_json(membership, *node)).collect(),
        isolation: server.isolation().map(|isolation| isolation.name().into()),
        bootstrap: Some(crate::bootstrap_json(&server.node.bootstrap())),
    })
}

fn part_of(membership: &Membership, node: NodeId) -> &'static str {
    if membership.voters.contains(&node) {
        "voter"
    } else if membership.outgoing.contains(&node) {
        "leaving"
    } else if membership.learners.contains(&node) {
        "learner"
    } else {
        "none"
    }
}
