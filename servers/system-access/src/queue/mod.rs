//! [`WorkQueue`]: the queue's part in the server.

mod consumers;

use std::sync::Arc;

use framework::{
    BoxFuture, Limits, SystemService,
    access::{UserStore, Users, user_store_of},
    error::ApiError,
};
use queue_service::QueueService;
use service::LocalNode;

pub use consumers::{Activity, Consumer, ConsumerRequest, Consumers};

/// The queue-specific part of the server.
#[derive(Debug)]
pub struct WorkQueue {
    /// Waiting consumers and access to the node.
    pub service: Arc<QueueService>,
    /// The users and their roles, if there are any.
    pub users: Option<Arc<Users>>,
    /// The clients that have asked this node for tasks lately.
    pub consumers: Consumers,
}

impl WorkQueue {
    /// Starts the queue's service on `node`.
    #[must_use]
    pub fn start(node: LocalNode, users: Option<Arc<Users>>) -> Self {
        Self { service: QueueService::start(node), users, consumers: Consumers::default() }
    }
}

/// The server of a node of the work queue.
pub type QueueServer = framework::SystemServer<WorkQueue>;

impl SystemService for WorkQueue {
    fn user_store(&self) -> BoxFuture<'_, Result<Box<dyn UserStore>, ApiError>> {
        Box::pin(async { Ok(user_store_of(self.users.as_ref())) })
    }

    fn adopt_limits(&self, limits: &Limits) {
        if let Some(bytes) = limits.response_bytes_max {
            self.service.limit_payloads(bytes / 2);
        }
    }

    fn waiting_clients(&self) -> Option<usize> {
        Some(self.service.waiting())
    }
}
