//! `GET /version`: the version of etcd's API that is served. Clients choose their paths by it.

use api::kv::Versions;
use framework::{
    BoxFuture, NodeServer,
    api_request::ApiRequest,
    error::ApiError,
    response::ApiResponse,
    route::{self, Route},
};

use super::{CLUSTER_VERSION, VERSION};

/// The handler of `GET /version`.
#[derive(Debug)]
struct Version;

impl route::Action for Version {
    fn respond<'a>(
        &'static self,
        _: &'a NodeServer,
        _: &'a ApiRequest,
    ) -> BoxFuture<'a, Result<ApiResponse, ApiError>> {
        let versions = Versions { etcdserver: VERSION.into(), etcdcluster: CLUSTER_VERSION.into() };
        Box::pin(async move { Ok(ApiResponse::ok(&versions)) })
    }
}

/// The routes that etcd's clients use over HTTP besides the gateway.
pub const ROUTES: &[Route] = &[Route::get(
    "/version",
    &Version,
    "The version of etcd's API, which is served by gRPC on this port",
)
.returns::<Versions>()];
