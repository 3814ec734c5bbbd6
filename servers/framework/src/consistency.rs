//! Linearizable or stale reads: the query parameter `consistency`.

use api::node::{Consistency, ReadQuery};
use kernel::ReadView;
pub use runtime::local_view;

use crate::{api_request::ApiRequest, error::ApiError, node_server::NodeServer, outcome};

/// A read view with the consistency that the client has selected.
pub async fn read_view(server: &NodeServer, request: &ApiRequest) -> Result<ReadView, ApiError> {
    match request.query.read::<ReadQuery>()?.consistency {
        None | Some(Consistency::Linearizable) => server.read().await.map_err(outcome::read_error),
        Some(Consistency::Stale) => local_view(&server.node).await.map_err(outcome::read_error),
    }
}
