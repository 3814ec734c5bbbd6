//! Linearizable or stale reads: the query parameter `consistency`.

use api::node::{Consistency, ReadQuery};
use kernel::ReadView;
pub use runtime::local_view;

use crate::{api_request::ApiRequest, error::ApiError, front::Front, outcome};

/// A read view with the consistency that the client has selected.
pub async fn read_view(front: &Front, request: &ApiRequest) -> Result<ReadView, ApiError> {
    match request.query.read::<ReadQuery>()?.consistency {
        None | Some(Consistency::Linearizable) => front.read().await.map_err(outcome::read_error),
        Some(Consistency::Stale) => local_view(&front.node).await.map_err(outcome::read_error),
    }
}
