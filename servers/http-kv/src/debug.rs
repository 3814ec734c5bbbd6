//! `GET /debug`: exactly the fields of the course's chapter 15.

use api::kv::DebugState;
use api::text;
use bytes::Bytes;
use hyper::header::{HeaderName, HeaderValue};
use kernel::Role;
use kv::{PAGE_ITEMS_MAX, Query};
use serde_json::{Map, Value};

use framework::{
    NodeServer, api_request::ApiRequest, consistency::local_view, error::ApiError,
    members::member_name, outcome, response::ApiResponse,
};

use super::{caller, list::read_page};

/// Set if not all pairs are shown. `GET /kv` lists the others.
const TRUNCATED: HeaderName = HeaderName::from_static("x-truncated");

/// Shows this node's own state, which may be behind: the tables as far as this node has applied the log.
pub(super) async fn debug(
    server: &NodeServer,
    request: &ApiRequest,
) -> Result<ApiResponse, ApiError> {
    let view = local_view(&server.node).await.map_err(outcome::read_error)?;
    // The node's status may lag a little behind the view. Its term and indexes are raised to this entry below, so that
    // the two never contradict each other.
    let applied = view.meta().applied;
    let query = Query::List { prefix: Bytes::new(), after: None, limit: PAGE_ITEMS_MAX };
    let query = query.by(caller(server, request).await?);
    let page = read_page(server, view, query).await?;
    let mut pairs = Map::new();
    for item in &page.items {
        pairs.insert(text(&item.key), Value::from(text(&item.value)));
    }
    let status = framework::effective_status(&server.node);
    let name = |node| member_name(&status.membership, node);
    let state = match status.role {
        Role::Follower => "follower",
        Role::PreCandidate | Role::Candidate => "candidate",
        Role::Leader => "leader",
    };
    let response = ApiResponse::ok(&DebugState {
        node_id: server.name.clone(),
        state: state.into(),
        term: status.term.max(applied.term).0,
        leader_id: status.leader.map(name),
        log_length: status.last.max(applied.index).0,
        commit_index: status.commit.max(applied.index).0,
        state_machine: pairs,
    });
    if page.more {
        return Ok(response.header(TRUNCATED, HeaderValue::from_static("true")));
    }
    Ok(response)
}
