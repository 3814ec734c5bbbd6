//! The routes of the HTTP API. A [`Route`] describes everything about one kind of request: method, path, parameters,
//! fields, handler and responses. Requests are matched and validated with these tables, and `GET /openapi.json` is
//! generated from them. Anything that is not described is refused.
//!
//! ```text
//!   tables: node, system ────┬▶ find ─────▶ a validated request ─▶ its handler
//!                            └▶ document ─▶ OpenAPI
//! ```

mod bind;
mod document;
mod find;
mod node;

use std::{fmt::Debug, sync::Arc, time::Duration};

use api::Input;
use api::schema::{Describe, JsonSchema};
use hyper::Method;

pub use bind::{BoundAction, bind};
pub use document::document;
pub use find::unreachable_route;
pub(crate) use find::{RouteMatch, all, find};

use crate::{
    api_request::ApiRequest,
    error::ApiError,
    node_server::{CommonServer, NodeServer},
    response,
    system::BoxFuture,
};

/// One kind of request that a node answers. `F` is what its [`Action`] needs.
#[derive(Clone, Debug)]
pub struct Route<F: 'static = Arc<CommonServer>> {
    /// The HTTP method.
    pub method: RouteMethod,
    /// The path. It may have one parameter in braces; `{+name}` also matches slashes, up to the end.
    pub path: &'static str,
    /// The handler.
    pub action: &'static dyn Action<F>,
    /// A short description.
    pub summary: &'static str,
    /// The allowed query parameters.
    pub query: fn() -> &'static [api::Field],
    /// The allowed fields of a JSON body.
    pub body: fn() -> &'static [api::Field],
    /// Successful responses.
    pub responses: &'static [ResponseSpec],
    /// Error statuses in addition to those that every request may get.
    pub refusals: &'static [u16],
    /// True if the request changes nothing. It may then be retried, and `HEAD` is supported.
    pub is_read_only: bool,
}

/// An HTTP method.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum RouteMethod {
    /// Reads something, with few exceptions.
    Get,
    /// Performs an action.
    Post,
    /// Sets something.
    Put,
    /// Deletes something.
    Delete,
}

/// Describes a successful response.
#[derive(Clone, Copy, Debug)]
pub struct ResponseSpec {
    /// The status.
    pub status: u16,
    /// The body.
    pub body: BodySpec,
    /// True if the response includes a header with the pair's revision.
    pub has_revision: bool,
}

/// Describes the body of a response.
#[derive(Clone, Copy, Debug)]
pub enum BodySpec {
    /// No body.
    Nothing,
    /// Plain text.
    Text,
    /// Binary data.
    Bytes,
    /// JSON of a type.
    Json(Describe),
}

/// Handles the requests of a route. Each table of routes has its own implementation.
///
/// `F` is what the handler needs: the [`NodeServer`] of a replica, or the [`CommonServer`] that every node has. If it
/// is a [`SystemServer`](crate::SystemServer), the table is passed to [`bind()`].
pub trait Action<F = NodeServer>: Debug + Sync {
    /// Handles a request whose route names this action.
    fn respond<'a>(
        &'static self,
        server: &'a F,
        request: &'a ApiRequest,
    ) -> BoxFuture<'a, Result<response::ApiResponse, ApiError>>;

    /// How long the request may wait for data, as long polling does.
    ///
    /// # Errors
    /// If the request contains an invalid waiting time.
    fn wait_time(&self, _call: &ApiRequest) -> Result<Duration, ApiError> {
        Ok(Duration::ZERO)
    }

    /// True if this changes the cluster itself, which needs full access.
    fn requires_root(&self) -> bool {
        false
    }

    /// True if this only returns information about the node: no user data, and no changes.
    fn is_node_info(&self) -> bool {
        false
    }

    /// True if this route exists only on replicas of a log, and not in leaderless systems.
    fn needs_leader(&self) -> bool {
        false
    }

    /// True if a write depends on the cluster's format, as idempotency keys, leases and tokens do. A node that has just
    /// started needs a majority to learn it.
    fn depends_on_format(&self) -> bool {
        true
    }

    /// True if an idempotency key makes it safe to retry this action.
    fn has_session(&self) -> bool {
        true
    }
}

/// Lets an action that needs a [`NodeServer`] be used in any route table. On a leaderless node, its routes do not
/// exist.
impl<A: Action<NodeServer>> Action<Arc<CommonServer>> for A {
    fn respond<'a>(
        &'static self,
        server: &'a Arc<CommonServer>,
        request: &'a ApiRequest,
    ) -> BoxFuture<'a, Result<response::ApiResponse, ApiError>> {
        Box::pin(async move {
            match server.of_replica() {
                Some(server) => Action::<NodeServer>::respond(self, &server, request).await,
                None => Err(find::no_such_route(server.api.system, request.route.path)),
            }
        })
    }

    fn needs_leader(&self) -> bool {
        true
    }

    fn wait_time(&self, request: &ApiRequest) -> Result<Duration, ApiError> {
        Action::<NodeServer>::wait_time(self, request)
    }

    fn requires_root(&self) -> bool {
        Action::<NodeServer>::requires_root(self)
    }

    fn is_node_info(&self) -> bool {
        Action::<NodeServer>::is_node_info(self)
    }

    fn depends_on_format(&self) -> bool {
        Action::<NodeServer>::depends_on_format(self)
    }

    fn has_session(&self) -> bool {
        Action::<NodeServer>::has_session(self)
    }
}

impl RouteMethod {
    /// The method as a type of `hyper`.
    pub const fn method(self) -> Method {
        match self {
            Self::Get => Method::GET,
            Self::Post => Method::POST,
            Self::Put => Method::PUT,
            Self::Delete => Method::DELETE,
        }
    }
}

impl<F> Route<F> {
    /// A `GET` route that changes nothing.
    pub const fn get(
        path: &'static str,
        action: &'static dyn Action<F>,
        about: &'static str,
    ) -> Self {
        Self { is_read_only: true, ..Self::new(RouteMethod::Get, path, action, about) }
    }

    /// A route without parameters, body and described responses. The methods below add them.
    pub const fn new(
        method: RouteMethod,
        path: &'static str,
        action: &'static dyn Action<F>,
        summary: &'static str,
    ) -> Self {
        Self {
            method,
            path,
            action,
            summary,
            query: || &[],
            body: || &[],
            responses: &[],
            refusals: &[],
            is_read_only: false,
        }
    }

    /// Sets the allowed query parameters.
    pub const fn query<T: Input>(self) -> Self {
        Self { query: T::fields, ..self }
    }

    /// Sets the allowed fields of the body.
    pub const fn body<T: Input>(self) -> Self {
        Self { body: T::fields, ..self }
    }

    /// Sets the only successful response: JSON with status 200.
    pub const fn returns<T: JsonSchema>(self) -> Self {
        self.responses(const { &[ResponseSpec::json::<T>(200)] })
    }

    /// Sets the successful responses.
    pub const fn responses(self, responses: &'static [ResponseSpec]) -> Self {
        Self { responses, ..self }
    }

    /// Sets additional error statuses.
    pub const fn refusals(self, refusals: &'static [u16]) -> Self {
        Self { refusals, ..self }
    }

    /// True if an idempotency key makes it safe to retry the request.
    pub fn has_session(&self) -> bool {
        !self.is_read_only && self.action.has_session()
    }

    /// The name of the path parameter.
    pub fn path_parameter(&self) -> Option<&'static str> {
        let (_, rest) = self.path.split_once('{')?;
        rest.split('}').next().map(|name| name.trim_start_matches('+'))
    }
}

impl ResponseSpec {
    /// A response with this status and body.
    pub const fn new(status: u16, body: BodySpec) -> Self {
        Self { status, body, has_revision: false }
    }

    /// A response with JSON of this type.
    pub const fn json<T: JsonSchema>(status: u16) -> Self {
        Self::new(status, BodySpec::Json(api::schema::of::<T>))
    }

    /// JSON with status 200 and the revision of a pair.
    pub const fn with_revision<T: JsonSchema>() -> Self {
        Self { has_revision: true, ..Self::json::<T>(200) }
    }
}
