//! Recordings: the last inputs of this node as a file, and the requests of the page that replays those of all nodes.

use std::{fmt::Debug, time::Duration};

use api::node::Empty;
use hyper::StatusCode;

use crate::{
    access::require_existing_root, api_request::ApiRequest, error::ApiError,
    node_server::NodeServer, outcome, response::ApiResponse, system::BoxFuture,
};

/// How long collecting and replaying the recordings of all nodes may take.
pub(crate) const REPLAY_TIMEOUT: Duration = Duration::from_secs(60);

/// Replays the last inputs of all nodes, for one viewer at a time.
pub trait ReplayService: Debug + Send + Sync {
    /// Responds to a request of the page, both in JSON. The first request of a viewer collects the recordings, and ends
    /// the replay of the previous viewer.
    fn respond<'a>(
        &'a self,
        server: &'a NodeServer,
        viewer: &'a str,
        request: &'a ApiRequest,
    ) -> BoxFuture<'a, Result<String, ApiError>>;

    /// Ends the replay of a viewer who has closed the page.
    fn close(&self, viewer: &str);
}

/// `GET /recording`: the last inputs of this node. They contain the data of all users.
pub(crate) async fn recording(server: &NodeServer) -> Result<ApiResponse, ApiError> {
    require_existing_root(server, "recording").await?;
    let file = server.node.last_inputs().await;
    Ok(ApiResponse::bytes(file.map_err(outcome::read_error)?))
}

/// A request of the page that replays recordings.
pub(crate) async fn replay(
    server: &NodeServer,
    request: &ApiRequest,
) -> Result<ApiResponse, ApiError> {
    require_existing_root(server, "recording").await?;
    request.object()?;
    let viewer = &request.path_parameter;
    service(server)?.respond(server, viewer, request).await.map(ApiResponse::json_text)
}

/// The page that replays recordings was closed.
pub(crate) async fn close(
    server: &NodeServer,
    request: &ApiRequest,
) -> Result<ApiResponse, ApiError> {
    require_existing_root(server, "recording").await?;
    service(server)?.close(&request.path_parameter);
    Ok(ApiResponse::ok(&Empty {}))
}

fn service(server: &NodeServer) -> Result<&dyn ReplayService, ApiError> {
    server.replay_service.as_deref().ok_or_else(|| {
        ApiError::new(
            StatusCode::NOT_FOUND,
            "not_found",
            "This node was built without the page for recordings.",
        )
    })
}
