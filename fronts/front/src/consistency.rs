//! Linearizable or stale reads: the query parameter `consistency`.

use api::node::{Consistency, ReadQuery};
use host::RequestError;
use kernel::{ReadView, Refusal};
use raft::Request;

use crate::{
    api_request::ApiRequest, error::ApiError, front::Front, node_handle::NodeHandle, outcome,
};

/// A view of this node's own data, without asking the leader. Only the first read after a start is linearizable: after
/// a crash the tables may be outdated, and with them the permissions of users.
///
/// # Errors
/// If the node is busy or stopping, or has not reached a majority since its start.
pub async fn local_view(node: &NodeHandle) -> Result<ReadView, RequestError> {
    match node.read_local().await {
        Err(RequestError::Refused(Refusal::NoLeader)) => node.read(Request::Read).await,
        view => view,
    }
}

/// A read view with the consistency that the client has selected.
pub async fn read_view(front: &Front, request: &ApiRequest) -> Result<ReadView, ApiError> {
    match request.query.read::<ReadQuery>()?.consistency {
        None | Some(Consistency::Linearizable) => front.read().await.map_err(outcome::read_error),
        Some(Consistency::Stale) => local_view(&front.node).await.map_err(outcome::read_error),
    }
}
