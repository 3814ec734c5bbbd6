//! [`LocalNode`]: the node on which a service runs.

use std::{
    ops::Deref,
    sync::Arc,
    time::{Duration, Instant},
};

use kernel::{FatalError, ReadView};
use replica::{Freshness, RequestError};

use crate::{RETRY_PAUSE, RetryBudget, Runtime, Thread};

/// The longest a client waits for other clients' changes to become visible to it, or for its own changes to become
/// visible to them.
pub const BARRIER_TIMEOUT: Duration = Duration::from_secs(1);

/// The node on which a service runs: a [`Runtime`], plus helper methods built on it. It is cheap to clone.
#[derive(Clone, Debug)]
pub struct LocalNode(pub Arc<dyn Runtime>);

impl Deref for LocalNode {
    type Target = dyn Runtime;

    fn deref(&self) -> &Self::Target {
        &*self.0
    }
}

impl LocalNode {
    /// True if this node has a leader. Also true once the node has stopped, so that callers send their request and get
    /// that error.
    #[must_use]
    pub fn has_leader(&self) -> bool {
        self.status().leader.is_some() || self.is_stopped()
    }

    /// A linearizable read view.
    ///
    /// # Errors
    /// The last refusal, once `budget` is used up.
    pub async fn read_view(&self, budget: RetryBudget) -> Result<ReadView, RequestError> {
        budget.run(self.clock(), || self.read(Freshness::Linearizable)).await
    }

    /// Read barrier: waits up to [`BARRIER_TIMEOUT`] until this node has applied everything that any node has
    /// acknowledged.
    pub async fn wait_until_current(&self) {
        // Without a majority, the client is served from this node's local state.
        self.timeout(BARRIER_TIMEOUT, self.read_view(BARRIER_TIMEOUT.into())).await;
    }

    /// Waits for a local view, however often it is refused; `None` once the node has stopped. A task that wakes clients
    /// must not wait for the next entry instead, because there may be none.
    pub async fn wait_for_local_view(&self) -> Option<ReadView> {
        self.retry_until_stopped(|| self.local_view()).await
    }

    /// Retries until an attempt succeeds; `None` once the node has stopped. Use it for background work that no client
    /// waits for and that is safe to retry.
    pub async fn retry_until_stopped<T, E, F: Future<Output = Result<T, E>>>(
        &self,
        attempt: impl Fn() -> F,
    ) -> Option<T> {
        while !self.is_stopped() {
            match attempt().await {
                Ok(result) => return Some(result),
                Err(_) => self.sleep(RETRY_PAUSE).await,
            }
        }
        None
    }

    /// The time of the monotonic clock.
    #[must_use]
    pub fn now(&self) -> Instant {
        self.clock().now()
    }

    /// The time that has passed since `earlier`.
    #[must_use]
    pub fn since(&self, earlier: Instant) -> Duration {
        self.now().saturating_duration_since(earlier)
    }

    /// Waits for `duration`.
    pub async fn sleep(&self, duration: Duration) {
        self.clock().sleep_until(self.now() + duration).await;
    }

    /// Waits for a future; `None` if it takes longer than `limit`.
    pub fn timeout<T>(
        &self,
        limit: Duration,
        future: impl Future<Output = T>,
    ) -> impl Future<Output = Option<T>> {
        self.clock().timeout_at(self.now() + limit, future)
    }

    /// Runs a task in the background.
    pub fn spawn(&self, task: impl Future<Output = ()> + Send + 'static) {
        self.spawn_task(Box::pin(task));
    }

    /// Runs a task that the node depends on, as [`Runtime::supervise_task`] does.
    pub fn supervise(
        &self,
        what: &'static str,
        thread: Thread,
        task: impl Future<Output = Result<(), FatalError>> + Send + 'static,
    ) {
        self.supervise_task(what, thread, Box::pin(task));
    }
}
