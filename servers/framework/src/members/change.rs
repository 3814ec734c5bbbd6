//! Adds, promotes and removes members.

use api::node::{MemberId, NewMember, Promotion};
use kernel::{Member, NodeId};
use raft::{MembershipChange, Request};
use xxhash_rust::xxh3::xxh3_64;

use super::{describe::json_with_part, find_current, invalid_field};
use crate::{
    api_request::ApiRequest,
    error::ApiError,
    node_server::{CommonServer, NodeServer},
    outcome,
    response::ApiResponse,
};

/// `POST /members {name, peerAddress, clientAddress, id?}`: adds a learner, which receives the log but has no vote. If
/// the node already exists, `id` must be the one in its data folder.
pub(crate) async fn add(
    server: &NodeServer,
    request: &ApiRequest,
) -> Result<ApiResponse, ApiError> {
    let (node, member) = new_member(server, request)?;
    change(server, MembershipChange::AddLearner { node, member: member.clone() }).await?;
    Ok(ApiResponse::ok(&json_with_part(node, &member, "learner")))
}

/// The node that the body of a request describes: `{name, peerAddress, clientAddress, id?}`.
///
/// # Errors
/// If a field is missing or malformed.
pub fn new_member(
    server: &CommonServer,
    request: &ApiRequest,
) -> Result<(NodeId, Member), ApiError> {
    let body: NewMember = request.parse_or(invalid_field)?;
    let member = Member {
        name: text(body.name, "name")?,
        peer_address: address(body.peer_address, "peerAddress")?,
        client_address: address(body.client_address, "clientAddress")?,
        ..Member::default()
    };
    let node = match body.id {
        None => NodeId(xxh3_64(format!("{}/{}", server.cluster, member.name).as_bytes())),
        Some(MemberId::Number(id)) => NodeId(id),
        Some(MemberId::Digits(id)) => parse_id(&id)?,
    };
    Ok((node, member))
}

/// `POST /members/{member}/promote {replacing?}`: gives a vote to a learner that has caught up.
pub(crate) async fn promote(
    server: &NodeServer,
    request: &ApiRequest,
) -> Result<ApiResponse, ApiError> {
    let Promotion { replacing } = request.parse_or(invalid_field)?;
    let (node, member) = find_current(server, &request.path_parameter).await?;
    let replacing = match replacing {
        Some(name) => Some(find_current(server, &text(name, "replacing")?).await?.0),
        None => None,
    };
    change(server, MembershipChange::Promote { node, replacing }).await?;
    Ok(ApiResponse::ok(&json_with_part(node, &member, "voter")))
}

/// `DELETE /members/{member}`: removes a member.
pub(crate) async fn remove(
    server: &NodeServer,
    request: &ApiRequest,
) -> Result<ApiResponse, ApiError> {
    let (node, member) = find_current(server, &request.path_parameter).await?;
    change(server, MembershipChange::Remove { node }).await?;
    Ok(ApiResponse::ok(&json_with_part(node, &member, "none")))
}

async fn change(server: &NodeServer, change: MembershipChange) -> Result<(), ApiError> {
    server.node.request(Request::ChangeMembership(change)).await.map_err(outcome::write_error)?;
    Ok(())
}

fn text(value: String, name: &str) -> Result<String, ApiError> {
    let value = Some(value).filter(|text| !text.is_empty());
    // Names and addresses are displayed on terminals and in logs, so control characters are not allowed.
    let value = value.filter(|text| !text.contains(char::is_control));
    value.ok_or_else(|| {
        let what = "must be a non-empty string without control characters";
        ApiError::bad_request("bad_member", format!("The field {name:?} {what}."))
    })
}

fn address(value: String, name: &str) -> Result<String, ApiError> {
    let address = text(value, name)?;
    let port = address.rsplit_once(':').filter(|(host, _)| !host.is_empty());
    if port.is_some_and(|(_, port)| port.parse::<u16>().is_ok_and(|port| port > 0)) {
        return Ok(address);
    }
    Err(ApiError::bad_request(
        "bad_member",
        format!("The field {name:?} must be host:port, for example 127.0.0.1:4004."),
    ))
}

fn parse_id(digits: &str) -> Result<NodeId, ApiError> {
    digits.parse().map(NodeId).map_err(|_| {
        ApiError::bad_request(
            "bad_member",
            "The field \"id\" must be an integer, preferably as a string.",
        )
    })
}
