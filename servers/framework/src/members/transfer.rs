//! Transfers leadership, for example before a machine is shut down.

use std::time::Duration;

use api::node::{NewLeader, Transfer};
use raft::{Request, Status};
use tokio::time::sleep;

use super::{find_current, member_name};
use crate::{
    api_request::ApiRequest, error::ApiError, node_server::NodeServer, outcome,
    response::ApiResponse,
};

/// How often to check whether this node knows the new leader.
const POLL_INTERVAL: Duration = Duration::from_millis(10);
/// Number of checks. Together they last several election timeouts.
const POLLS_MAX: u32 = 100;

/// `POST /leader/transfer {to?}`: transfers leadership to this voter, or to the most up-to-date one. If this voter
/// leads already, that is a success.
pub(crate) async fn transfer(
    server: &NodeServer,
    request: &ApiRequest,
) -> Result<ApiResponse, ApiError> {
    let Transfer { to } = request.parse_or(super::invalid_field)?;
    let to = match to {
        Some(name_or_id) => Some(find_current(server, &name_or_id).await?.0),
        None => None,
    };
    let before = server.node.status();
    let response = |now: &Status, leader| {
        let name = member_name(&now.membership, leader);
        ApiResponse::ok(&NewLeader { leader: name, term: now.term.0 })
    };
    // Nothing needs to be transferred to the current leader. The read confirms that it still leads.
    if to.is_some() && before.leader == to && server.read().await.is_ok() {
        let now = server.node.status();
        if let Some(leader) = now.leader.filter(|leader| to == Some(*leader)) {
            return Ok(response(&now, leader));
        }
    }
    server.node.request(Request::Transfer { to }).await.map_err(outcome::write_error)?;
    for _ in 0..POLLS_MAX {
        let now = server.node.status();
        let is_new = now.term > before.term || to.is_some() && now.leader == to;
        if let Some(leader) = now.leader
            && is_new
        {
            return Ok(response(&now, leader));
        }
        sleep(POLL_INTERVAL).await;
    }
    Err(outcome::timeout_error(true))
}
