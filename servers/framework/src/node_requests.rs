//! Requests that a server sends directly to its node, not through a service. They are retried during a leader change.

use bytes::Bytes;
use host_io::RequestError;
use kernel::ReadView;
use raft::Request;
use runtime::HostClock;
use service::RetryBudget;

use crate::{node_handle::NodeHandle, node_server::NodeServer};

impl NodeServer {
    /// The budget of a request. While the node's queues are full, the request waits for up to its timeout.
    #[must_use]
    pub fn retry_budget(&self) -> RetryBudget {
        RetryBudget::LEADERSHIP_CHANGE.with_backoff(self.limits.request_timeout)
    }

    /// Sends a request to the node.
    pub async fn request(&self, request: &Request) -> Result<Bytes, RequestError> {
        self.retry_budget().run(&HostClock, || self.node.submit(request.clone())).await
    }

    /// A linearizable read view.
    pub async fn read(&self) -> Result<ReadView, RequestError> {
        linearizable_view(&self.node).await
    }
}

/// A linearizable read view of `node`.
pub(crate) async fn linearizable_view(node: &NodeHandle) -> Result<ReadView, RequestError> {
    RetryBudget::LEADERSHIP_CHANGE.run(&HostClock, || node.read(Request::Read)).await
}
