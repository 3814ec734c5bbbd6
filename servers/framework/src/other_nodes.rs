//! Requests that a node sends to all other members, for state that each of them keeps in its own memory.

use std::time::Duration;

use client::{Cluster, Entry, Request};
use futures_util::future::join_all;
use serde_json::Value;

use crate::{api_request::ApiRequest, error::ApiError, node_server::NodeServer};

/// How long a member may take to respond.
const TIMEOUT: Duration = Duration::from_secs(2);

/// Sends `GET path` to all other members, with the login of `request`. Returns the name of each with its JSON, or
/// `None` if it does not respond with status 200.
///
/// The connection authenticates with this node's certificate, so the caller must remove what its client may not see.
pub async fn get(
    server: &NodeServer,
    request: &ApiRequest,
    path: &str,
) -> Result<Vec<(String, Option<Value>)>, ApiError> {
    let mut entry = Entry::default();
    if let Some(credentials) = &server.credentials {
        entry = entry.with_config(credentials.for_dialing());
    }
    if let Some(login) = request.text_header("authorization")? {
        entry = entry.with_authorization(login).map_err(|_| {
            ApiError::bad_request("bad_header", "The header Authorization is not valid.")
        })?;
    }
    let own_id = server.node.me().node;
    let mut members = server.node.status().membership.members.clone();
    members.remove(&own_id);
    let entry = &entry;
    let requests = members.into_values().map(|member| async move {
        let address = member.client_address;
        if address.is_empty() {
            return (member.name, None);
        }
        let cluster = Cluster::new(vec![address.clone()]).with_entry(entry.clone());
        let reply = cluster.ask_one(&address, &Request::get(path), TIMEOUT).await;
        (member.name, reply.ok().filter(|reply| reply.status == 200).map(|reply| reply.body))
    });
    Ok(join_all(requests).await)
}
