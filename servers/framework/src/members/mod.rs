//! Membership changes and leadership transfers: `/members` and `/leader/transfer`.

mod change;
mod describe;
mod transfer;

pub use change::new_member;
pub(crate) use change::{add, promote, remove};
pub use describe::member_name;
pub(crate) use describe::{list, member_json};
pub(crate) use transfer::transfer;

use hyper::StatusCode;
use kernel::{Member, Membership, NodeId};

use crate::{error::ApiError, node_server::NodeServer, outcome};

/// The error for a field that should describe a member.
#[must_use]
pub fn invalid_field(field: &api::Field) -> ApiError {
    crate::fields::invalid_as(field, "bad_member")
}

/// Finds a member of the node's cluster by its id or name. The node's own list may be outdated, so the member counts as
/// missing only after a majority has confirmed the list. Without a majority, the error makes clients try another node.
async fn find_current(server: &NodeServer, name_or_id: &str) -> Result<(NodeId, Member), ApiError> {
    let look_up = || -> Result<(NodeId, Member), ApiError> {
        let status = server.node.status();
        let node = find(&status.membership, name_or_id)?;
        Ok((node, status.membership.members.get(&node).cloned().unwrap_or_default()))
    };
    if let Ok(found) = look_up() {
        return Ok(found);
    }
    server.read().await.map_err(outcome::read_error)?;
    look_up()
}

/// Finds a member by its id in decimal digits, or by its name.
///
/// # Errors
/// If there is no such member, or two have this name.
pub fn find(membership: &Membership, name_or_id: &str) -> Result<NodeId, ApiError> {
    let by_id = name_or_id.parse().ok().map(NodeId).filter(|node| membership.contains(*node));
    let mut by_name = membership.members.iter().filter(|(_, member)| member.name == name_or_id);
    if let Some(node) = by_id.or_else(|| by_name.next().map(|(node, _)| *node)) {
        if by_id.is_none() && by_name.next().is_some() {
            let message = format!("Two members have the name {name_or_id}. Use the id instead.");
            return Err(ApiError::bad_request("bad_member", message));
        }
        return Ok(node);
    }
    let names: Vec<&str> = membership.members.values().map(|member| member.name.as_str()).collect();
    let message =
        format!("There is no member {name_or_id:?}. The members are {}.", names.join(", "));
    Err(ApiError::new(StatusCode::NOT_FOUND, "no_such_member", message))
}
