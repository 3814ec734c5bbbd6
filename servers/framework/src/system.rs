//! [`SystemService`] and [`HttpApi`]: what a system adds to the server.

use std::{
    fmt::{self, Debug},
    ops::Deref,
    sync::{Arc, Weak},
};

use api::node::LimitUsage;
use bytes::Bytes;
use kernel::{FatalError, ReadView};
pub use service::BoxFuture;

use crate::{
    access::UserStore, doctor::ClusterRules, error::ApiError, node_server::NodeServer,
    observe::MetricsPage, route::Route,
};

/// The routes and metrics of a system, in addition to those of every node.
pub struct HttpApi {
    /// The system's name. It is stored in data folders, so it must never be reused for another system.
    pub system: &'static str,
    /// True if a leader replicates the system's log. Its nodes then serve the routes for members and leadership. A
    /// leaderless system provides its own routes for these, and for the status.
    pub has_leader: bool,
    /// Its routes. Those that need its state come from [`bind`](crate::route::bind()).
    pub routes: Vec<Route>,
    /// Writes the metrics of a replicated system.
    pub metrics: Option<WriteMetrics>,
    /// The paths at which clients take a delivery. A client that has disconnected must not get one, so such a request
    /// ends when its client closes the sending side.
    pub delivery_paths: &'static [&'static str],
    /// The doctor's rules for the cluster as a whole.
    pub check_cluster: ClusterRules,
}

impl Debug for HttpApi {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(self.system)
    }
}

/// Writes the metrics of a system.
pub type WriteMetrics =
    Box<dyn Fn(NodeServer, &mut MetricsPage) -> BoxFuture<'_, ()> + Send + Sync>;

/// Passes the system's state to `write`, as long as that state exists.
pub fn bind_metrics<S: SystemService>(
    write: for<'a> fn(&'a SystemServer<S>, &'a mut MetricsPage) -> BoxFuture<'a, ()>,
    system: &Weak<S>,
) -> WriteMetrics {
    let system = system.clone();
    Box::new(move |server, page| {
        let system = system.upgrade();
        Box::pin(async move {
            if let Some(system) = system {
                write(&SystemServer { system, server }, page).await;
            }
        })
    })
}

/// A server together with the state of its system, so code that takes it cannot run on a node of another system.
#[derive(Debug)]
pub struct SystemServer<S, F = NodeServer> {
    /// The system's state for clients of this node.
    pub system: Arc<S>,
    /// The part of the server that is common to all systems.
    pub server: F,
}

impl<S, F> Deref for SystemServer<S, F> {
    type Target = F;

    fn deref(&self) -> &F {
        &self.server
    }
}

/// The state that a system keeps on each node for its clients.
pub trait SystemService: Debug + Send + Sync + 'static {
    /// The current users.
    fn user_store(&self) -> BoxFuture<'_, Result<Box<dyn UserStore>, ApiError>>;

    /// Creates the user `root` unless it exists, in a system whose users register themselves.
    fn create_root(&self, _password_hash: Bytes) -> BoxFuture<'_, Result<(), ApiError>> {
        Box::pin(async { Ok(()) })
    }

    /// Adapts the service to the limits of its server. It is called once, before the first request.
    fn adopt_limits(&self, _limits: &crate::Limits) {}

    /// The active alarms, by their names in etcd.
    fn alarms(&self) -> BoxFuture<'_, Result<Vec<&'static str>, ApiError>> {
        Box::pin(async { Ok(Vec::new()) })
    }

    /// Measures the system's own [limits](crate::StorageLimit). It is called every second, and should read few rows.
    ///
    /// # Errors
    /// If the tables cannot be read.
    fn limit_usage(
        &self,
        _server: &NodeServer,
        _view: &ReadView,
    ) -> Result<Vec<LimitUsage>, FatalError> {
        Ok(Vec::new())
    }

    /// How many clients wait at this node for a delivery, if the system reports that.
    fn waiting_clients(&self) -> Option<usize> {
        None
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use std::sync::LazyLock;

    use super::{BoxFuture, HttpApi};
    use crate::{
        api_request::ApiRequest,
        error::ApiError,
        node_server::NodeServer,
        response,
        route::{Action, ResponseSpec, Route, RouteMethod},
    };
    use api::{
        node::ReadQuery,
        shop::{ListedAnimal, NewAnimal},
    };

    /// A placeholder: the tests only find and describe these routes.
    #[derive(Debug)]
    struct UnusedAction;

    impl Action for UnusedAction {
        fn respond<'a>(
            &'static self,
            _: &'a NodeServer,
            _: &'a ApiRequest,
        ) -> BoxFuture<'a, Result<response::ApiResponse, ApiError>> {
            unreachable!("no test sends a request")
        }
    }

    /// The API of a small shop, for tests.
    pub(crate) static SHOP: LazyLock<HttpApi> = LazyLock::new(|| HttpApi {
        system: "shop",
        has_leader: true,
        routes: vec![
            Route::new(RouteMethod::Post, "/goods", &UnusedAction, "Add goods")
                .body::<NewAnimal>()
                .responses(const { &[ResponseSpec::with_revision::<ListedAnimal>()] }),
            Route::get("/goods/{+name}", &UnusedAction, "Show a price")
                .query::<ReadQuery>()
                .responses(const { &[ResponseSpec::with_revision::<ListedAnimal>()] }),
            Route::get("/goods", &UnusedAction, "List goods").returns::<ListedAnimal>(),
            Route::new(RouteMethod::Delete, "/shelf/{name}", &UnusedAction, "Remove a shelf"),
            Route::get("/shelf/{name}", &UnusedAction, "Show a shelf"),
            Route::new(RouteMethod::Put, "/shelf/{name}", &UnusedAction, "Add a shelf"),
        ],
        metrics: None,
        delivery_paths: &[],
        check_cluster: crate::doctor::check_replicated,
    });
}
