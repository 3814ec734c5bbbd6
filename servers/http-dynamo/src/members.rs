//! `/members` and `/bucket`: nodes join, leave and are replaced, and buckets get their settings.
//!
//! Any node can make the decision, and gossip spreads it. Keys move after the response is sent; `GET /ring` shows the
//! progress.

use api::dynamo::{Bucket, BucketChange, JoiningMember, LeaveQuery, StoreMember, StoreMembers};
use bytes::Bytes;
use dynamo::{AdminRequest, MemberState, MemberStatus, Request};
use framework::{
    api_request::ApiRequest,
    error::ApiError,
    members::{find, invalid_field, new_member},
    response::ApiResponse,
};
use hyper::StatusCode;
use kernel::{Member, Membership, NodeId};

use crate::DynamoServer;

/// The name and the addresses of a member.
pub(super) fn described(status: &MemberStatus) -> Member {
    Member {
        name: status.name.clone(),
        peer_address: status.peer_address.clone(),
        client_address: status.client_address.clone(),
        ..Member::default()
    }
}

/// The word for the state of a member.
pub(super) const fn part(state: MemberState) -> &'static str {
    match state {
        MemberState::Active => "member",
        MemberState::Leaving => "leaving",
        MemberState::Removed => "removed",
    }
}

fn json_with_part(node: NodeId, member: &Member, part: &str) -> StoreMember {
    let Member { name, peer_address, client_address, .. } = member.clone();
    StoreMember { id: node.to_string(), name, part: part.into(), peer_address, client_address }
}

/// `GET /members`.
pub(super) fn list(server: &DynamoServer) -> ApiResponse {
    let status = server.system.node.status();
    let member =
        |member: &MemberStatus| json_with_part(member.node, &described(member), part(member.state));
    ApiResponse::ok(&StoreMembers {
        system: "dynamo".into(),
        cluster: format!("{:032x}", server.cluster.0),
        members: status.members.iter().map(member).collect(),
        bootstrap: Some(framework::bootstrap_json(&server.node.bootstrap())),
    })
}

/// `POST /members {name, peerAddress, clientAddress, id?, replacing?}`.
pub(super) async fn add(
    server: &DynamoServer,
    request: &ApiRequest,
) -> Result<ApiResponse, ApiError> {
    let (node, member) = new_member(server, request)?;
    let JoiningMember { replacing, .. } = request.parse_or(invalid_field)?;
    let replaced = replacing.map(|name| find(&server.node.membership(), &name)).transpose()?;
    let new = member.clone();
    decide(
        server,
        match replaced {
            None => AdminRequest::Join { node, member },
            Some(replaced) => AdminRequest::Replace { node: replaced, by: node, member },
        },
    )
    .await?;
    Ok(ApiResponse::ok(&json_with_part(node, &new, part(MemberState::Active))))
}

/// `DELETE /members/{member}?lost=`.
pub(super) async fn remove(
    server: &DynamoServer,
    request: &ApiRequest,
) -> Result<ApiResponse, ApiError> {
    let status = server.system.node.status();
    let members = status.members.iter().map(|member| (member.node, described(member)));
    let node = find(&Membership::of_voters(members.collect()), &request.path_parameter)?;
    let member = status.members.iter().find(|member| member.node == node);
    let member = member.expect("it was found among them");
    let is_lost = request.query.read::<LeaveQuery>()?.lost.unwrap_or_default();
    if member.is_suspected && !is_lost {
        let message = format!(
            "{} does not respond, so it cannot hand off the data that no other node stores. Start it again. If it will \
             never return, remove it with the parameter lost=true.",
            member.name
        );
        return Err(ApiError::new(StatusCode::CONFLICT, "does_not_respond", message));
    }
    let (request, state) = if is_lost {
        (AdminRequest::Remove { node }, MemberState::Removed)
    } else {
        (AdminRequest::Leave { node }, MemberState::Leaving)
    };
    decide(server, request).await?;
    Ok(ApiResponse::ok(&json_with_part(node, &described(member), part(state))))
}

/// `PUT /bucket/{bucket} {lastWriteWins}`.
pub(super) async fn set_bucket(
    server: &DynamoServer,
    request: &ApiRequest,
) -> Result<ApiResponse, ApiError> {
    let name = &request.path_parameter;
    let body: BucketChange =
        request.parse_or(|field| framework::fields::invalid_as(field, "bad_bucket"))?;
    let is_last_write_wins = body.last_write_wins;
    let bucket = Bytes::copy_from_slice(name.as_bytes());
    decide(server, AdminRequest::SetBucket { bucket, is_last_write_wins }).await?;
    Ok(ApiResponse::ok(&Bucket { bucket: name.clone(), last_write_wins: is_last_write_wins }))
}

async fn decide(server: &DynamoServer, request: AdminRequest) -> Result<(), ApiError> {
    let store = &*server.system;
    store.request(Request::Admin(request)).await.map(drop)
}
