//! Binds a system's routes to its state, so that the server can call them without depending on the system's type.

use std::{
    fmt::Debug,
    sync::{Arc, Weak},
    time::Duration,
};

use host_io::RequestError;

use super::{Action, Route};
use crate::{
    BoxFuture, CommonServer, SystemServer, SystemService, api_request::ApiRequest, error::ApiError,
    outcome, response::ApiResponse,
};

/// An action with the state of its system.
#[derive(Debug)]
pub struct BoundAction<S: 'static, F: 'static> {
    action: &'static dyn Action<SystemServer<S, F>>,
    system: Weak<S>,
}

/// Binds routes to `system`. The routes live as long as the process, so they hold only a weak reference to the system.
/// Routes that are only used for documentation need no system.
pub fn bind<S, F>(routes: &[Route<SystemServer<S, F>>], system: &Weak<S>) -> Vec<Route>
where
    BoundAction<S, F>: Action<Arc<CommonServer>>,
{
    let bind_one = |route: &Route<SystemServer<S, F>>| Route {
        action: Box::leak(Box::new(BoundAction { action: route.action, system: system.clone() })),
        method: route.method,
        path: route.path,
        summary: route.summary,
        query: route.query,
        body: route.body,
        responses: route.responses,
        refusals: route.refusals,
        is_read_only: route.is_read_only,
    };
    routes.iter().map(bind_one).collect()
}

impl<S: SystemService, F: Clone + Debug + Send + Sync> Action<F> for BoundAction<S, F> {
    fn respond<'a>(
        &'static self,
        server: &'a F,
        request: &'a ApiRequest,
    ) -> BoxFuture<'a, Result<ApiResponse, ApiError>> {
        Box::pin(async move {
            let stopped = || outcome::read_error(RequestError::Stopped);
            let system = self.system.upgrade().ok_or_else(stopped)?;
            self.action.respond(&SystemServer { system, server: server.clone() }, request).await
        })
    }

    fn wait_time(&self, request: &ApiRequest) -> Result<Duration, ApiError> {
        self.action.wait_time(request)
    }

    fn requires_root(&self) -> bool {
        self.action.requires_root()
    }

    fn is_node_info(&self) -> bool {
        self.action.is_node_info()
    }

    fn depends_on_format(&self) -> bool {
        self.action.depends_on_format()
    }

    fn has_session(&self) -> bool {
        self.action.has_session()
    }
}
