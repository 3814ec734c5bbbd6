//! [`LeaderlessStore`]: the store's part in the server.

use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use dynamo::{Key, Query, QueryResult, Request, Response};
use framework::{
    BoxFuture, Limits, SystemService,
    access::{self, Access, UserStore, Users, user_store_of},
    api_request::ApiRequest,
    error::ApiError,
    outcome,
};
use host_io::{Handle, RequestError};
use hyper::StatusCode;
use kernel::{FatalError, Refusal, Wire};
use tokio::sync::Semaphore;

use super::{exclusion::exclusion, metrics::ObjectMetrics, node::StoreNode};
use crate::{DynamoServer, VALUE_BYTES_MAX};

/// The warning for a client whose change has an unknown outcome.
pub(super) const MAY_APPEAR_LATER: &str = "Some nodes may have made the change, and it can still become visible, even \
    after a read that does not show it. If you repeat it, an addition to a counter may count twice, and a write may \
    leave a sibling.";

/// The store's part in the server of a node.
#[derive(Debug)]
pub struct LeaderlessStore {
    pub(super) node: Handle<StoreNode>,
    pub(super) objects: ObjectMetrics,
    /// The users and their roles, if there are any.
    users: Option<Arc<Users>>,
    /// With a memory limit: one permit for each request in flight, because each may hold a whole object.
    turns: OnceLock<Semaphore>,
}

impl LeaderlessStore {
    /// The service for clients of `node`.
    #[must_use]
    pub fn new(node: Handle<StoreNode>, users: Option<Arc<Users>>) -> Self {
        Self { node, objects: ObjectMetrics::new(), users, turns: OnceLock::new() }
    }

    /// Sends a request to the node.
    pub(super) async fn request(&self, request: Request) -> Result<Response, ApiError> {
        let is_change = matches!(request, Request::Change { .. });
        let _turn = match self.turns.get() {
            Some(turns) => Some(turns.acquire().await.expect("the semaphore is never closed")),
            None => None,
        };
        let response = self.node.request(request).await.map_err(|error| match error {
            RequestError::Unknown if is_change => unknown_outcome(),
            // The reason says what to do. Unlike in systems with a leader, it is not always about membership.
            RequestError::Refused(Refusal::InvalidChange(reason)) => {
                ApiError::bad_request("bad_change", format!("Not done: {reason}."))
            }
            RequestError::Refused(Refusal::Stopping) => {
                exclusion(&self.node).map_or_else(|| outcome::read_error(error), outcome::excluded)
            }
            error => outcome::read_error(error),
        })?;
        Response::from_bytes(response).map_err(|error| {
            let what = format!("the response of the node cannot be decoded: {error}");
            outcome::storage_error(&FatalError::Corrupt(what))
        })
    }

    /// Reads the tables of this node.
    pub(super) async fn query(&self, query: Query) -> Result<QueryResult, ApiError> {
        let result = self.node.request(Request::Query(query)).await.map_err(outcome::read_error)?;
        Ok(QueryResult::from_bytes(result).expect("the node has decoded the same result"))
    }
}

impl SystemService for LeaderlessStore {
    fn user_store(&self) -> BoxFuture<'_, Result<Box<dyn UserStore>, ApiError>> {
        Box::pin(async { Ok(user_store_of(self.users.as_ref())) })
    }

    fn adopt_limits(&self, limits: &Limits) {
        if let Some(bytes) = limits.response_bytes_max {
            self.turns.get_or_init(|| Semaphore::new(bytes / (2 * VALUE_BYTES_MAX)));
        }
    }
}

/// Checks that the client may read or write the key.
pub(super) async fn check_access(
    server: &DynamoServer,
    request: &ApiRequest,
    key: &Key,
    access: Access,
) -> Result<(), ApiError> {
    let Some(users) = &server.system.users else {
        return Ok(());
    };
    let caller =
        access::authenticate(server, request).await?.ok_or_else(access::unauthenticated)?;
    let names: &[Bytes] = std::slice::from_ref(&key.name);
    if users.is_allowed(&caller.user, access, names) {
        return Ok(());
    }
    let verb = if access == Access::Read { "read" } else { "write" };
    let message = format!("{} may not {verb} {:?}.", caller.user, request.path_parameter);
    Err(ApiError::forbidden(message))
}

/// Checks that the client may read all keys that begin with `prefix`.
pub(super) async fn check_prefix_access(
    server: &DynamoServer,
    request: &ApiRequest,
    prefix: &str,
) -> Result<(), ApiError> {
    let Some(users) = &server.system.users else {
        return Ok(());
    };
    let caller =
        access::authenticate(server, request).await?.ok_or_else(access::unauthenticated)?;
    let covers_prefix = |names: &Bytes| {
        names.strip_suffix(b"*").is_some_and(|start| prefix.as_bytes().starts_with(start))
    };
    if users.permitted_names(&caller.user).is_none_or(|(read, _)| read.iter().any(covers_prefix)) {
        return Ok(());
    }
    Err(ApiError::forbidden(format!(
        "{} may not read all keys that begin with {prefix:?}. Choose a prefix that a role permits.",
        caller.user
    )))
}

fn unknown_outcome() -> ApiError {
    let message = format!("The outcome of the change is unknown. {MAY_APPEAR_LATER}");
    ApiError::new(StatusCode::GATEWAY_TIMEOUT, "unknown", message)
}
