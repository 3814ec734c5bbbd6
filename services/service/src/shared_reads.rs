//! [`SharedReads`]: clients that read at the same time share one request to the node, and its read view.

use std::sync::Arc;

use kernel::ReadView;

use crate::{Batcher, Freshness, LocalNode, RequestError, RetryBudget};

/// The reads that wait at a node. Each joins a request that is sent after it has arrived, so it is linearizable.
#[derive(Debug)]
pub struct SharedReads {
    node: LocalNode,
    batcher: Batcher<(), ReadView>,
}

impl SharedReads {
    /// Starts the task that sends the requests.
    #[must_use]
    pub fn start(node: &LocalNode) -> Arc<Self> {
        let reads = Arc::new(Self { node: node.clone(), batcher: Batcher::unordered() });
        node.spawn(Arc::clone(&reads).run());
        reads
    }

    /// One attempt to get a linearizable read view.
    ///
    /// # Errors
    /// The node's refusal.
    pub async fn read(&self) -> Result<ReadView, RequestError> {
        match self.batcher.permit_if_idle() {
            Some(_permit) => self.node.read(Freshness::Linearizable).await,
            None => self.batcher.join(()).await,
        }
    }

    /// A linearizable read view, which a change of leaders only delays. The read never goes alone, which suits
    /// connections that carry many at a time.
    ///
    /// # Errors
    /// The node's refusal.
    pub async fn read_with_others(&self) -> Result<ReadView, RequestError> {
        RetryBudget::LEADERSHIP_CHANGE.run(self.node.clock(), || self.batcher.join(())).await
    }

    async fn run(self: Arc<Self>) {
        let execute = |reads: Vec<()>| {
            let node = self.node.clone();
            async move { vec![node.read(Freshness::Linearizable).await; reads.len()] }
        };
        self.batcher.run(&self.node, <[_]>::len, execute).await;
    }
}
