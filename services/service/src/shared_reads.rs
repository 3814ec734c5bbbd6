//! [`SharedReads`]: clients that read at the same time share one request to the node, and its read view.

use std::sync::Arc;

use kernel::ReadView;

use crate::{BatchPolicy, Batcher, Freshness, LocalNode, RequestError, RetryBudget};

/// The pending reads of a node. Each read joins a request that is sent after the read arrived, so the read is
/// linearizable.
#[derive(Clone, Debug)]
pub struct SharedReads {
    node: LocalNode,
    batcher: Arc<Batcher<(), ReadView>>,
}

impl SharedReads {
    /// The reads of `node`.
    #[must_use]
    pub fn new(node: &LocalNode) -> Self {
        let own_node = node.clone();
        let execute = move |reads: Vec<()>| {
            let node = own_node.clone();
            async move { vec![node.read(Freshness::Linearizable).await; reads.len()] }
        };
        let batcher = Batcher::new(node, BatchPolicy::Eager, <[_]>::len, execute);
        Self { node: node.clone(), batcher }
    }

    /// One attempt to get a linearizable read view.
    ///
    /// # Errors
    /// The node's refusal.
    pub fn read(&self) -> impl Future<Output = Result<ReadView, RequestError>> {
        self.batcher.send(())
    }

    /// A linearizable read view; the read is retried during a leader change. It always joins a batch, which suits
    /// connections that carry many concurrent reads.
    ///
    /// # Errors
    /// The node's refusal.
    pub async fn read_with_others(&self) -> Result<ReadView, RequestError> {
        RetryBudget::LEADERSHIP_CHANGE.run(self.node.clock(), || self.batcher.join(())).await
    }
}
