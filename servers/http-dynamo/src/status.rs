//! `GET /status`: the state of this node, and the members as it sees them.

use api::dynamo::{RingMember, StoreStatus};
use api::node::Formats;
use dynamo::{Contact, MemberStatus, Status};
use framework::{
    bootstrap_json, doctor::LEADERLESS_ROLE, link_json, machine_json, node_json,
    response::ApiResponse,
};
use kernel::FormatVersion;

use super::{
    exclusion::{exclusion, is_refused_as_old},
    members::part,
};
use crate::DynamoServer;

/// The role of a node before it serves clients.
pub(super) const STARTING_ROLE: &str = "starting";

/// The state of the node, and the members as it sees them.
pub(super) fn status(server: &DynamoServer) -> ApiResponse {
    let node = &server.system.node;
    let status = node.status();
    let role = match exclusion(node) {
        Some(exclusion) => exclusion.role(),
        None if status.is_ready && node.bootstrap().is_serving => LEADERLESS_ROLE,
        None => STARTING_ROLE,
    };
    let links = server.node.links();
    let mut members = members(&status);
    for (member, node) in members.iter_mut().zip(sorted_members(&status)) {
        let link = link_json(node.node, &links);
        member.link = link.link;
        member.refusal = link.refusal;
        member.silent_ms = link.silent_ms;
        member.old_copy |= node.is_suspected && is_refused_as_old(node.node, &links);
    }
    ApiResponse::ok(&StoreStatus {
        node: node_json(server, status.me),
        system: "dynamo".into(),
        cluster: format!("{:032x}", server.cluster.0),
        role: role.into(),
        format: Formats { reads: FormatVersion::LATEST.0.into(), writes: status.format.0.into() },
        replicas: status.replicas as u64,
        operations: status.operations as u64,
        kept_partitions: status.kept_partitions as u64,
        members,
        bootstrap: Some(bootstrap_json(&server.node.bootstrap())),
        machine: machine_json(server),
    })
}

/// The members, sorted by name.
pub(super) fn sorted_members(status: &Status) -> Vec<&MemberStatus> {
    let mut members: Vec<_> = status.members.iter().collect();
    members.sort_by_key(|member| &member.name);
    members
}

/// The members as JSON, sorted by name.
pub(super) fn members(status: &Status) -> Vec<RingMember> {
    let member = |member: &MemberStatus| RingMember {
        id: member.node.to_string(),
        name: member.name.clone(),
        client_address: member.client_address.clone(),
        part: part(member.state).into(),
        suspected: member.is_suspected,
        contact: match member.contact {
            Contact::Direct => "direct",
            Contact::Incoming => "incoming",
            Contact::Relayed => "relayed",
            Contact::Silent => "silent",
        }
        .into(),
        old_copy: member.is_old_copy,
        checkpoint: member.checkpoint,
        ..RingMember::default()
    };
    sorted_members(status).into_iter().map(member).collect()
}
