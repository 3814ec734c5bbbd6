//! [`Renewals`]: renews the leases of many clients with one log entry.

use std::sync::Arc;

use kernel::Wire;
use kv::{Command, KEEP_ALIVE_MANY_MAX, LeaseId, Response};
use raft::Request;
use service::{BatchPolicy, Batcher, LocalNode, RequestError, RetryBudget};

type RenewalResult = Result<Option<Renewal>, RequestError>;

/// The result of a renewal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Renewal {
    /// The new time to live; 0 if the lease has ended.
    pub seconds: u64,
    /// The revision of the store.
    pub revision: u64,
}

/// The renewals that wait at a node. An entry has one caller, so these are only those without a user.
#[derive(Debug)]
pub struct Renewals {
    node: LocalNode,
    batcher: Arc<Batcher<LeaseId, Option<Renewal>>>,
}

impl Renewals {
    /// The renewals of `node`.
    #[must_use]
    pub fn new(node: &LocalNode) -> Arc<Self> {
        let own_node = node.clone();
        let execute = move |leases| submit(own_node.clone(), leases);
        let batch_size = |waiting: &[_]| waiting.len().min(KEEP_ALIVE_MANY_MAX);
        let batcher = Batcher::new(node, BatchPolicy::Eager, batch_size, execute);
        Arc::new(Self { node: node.clone(), batcher })
    }

    /// Renews a lease; the group must write [`kv::KEEP_ALIVE_MANY_FORMAT`]. `None` if the store refuses the batch, for
    /// example because it requires a user. The caller then sends the renewal alone, and gets its own error.
    ///
    /// # Errors
    /// The node's error, once `budget` is used up.
    pub async fn renew(&self, lease: LeaseId, budget: RetryBudget) -> RenewalResult {
        budget.run(self.node.clock(), || self.batcher.join(lease)).await
    }
}

async fn submit(node: LocalNode, leases: Vec<LeaseId>) -> Vec<RenewalResult> {
    let count = leases.len();
    let data = Command::KeepAliveMany { leases }.to_bytes();
    match node.submit(Request::Command { data, session: None }).await.map(Response::from_bytes) {
        Ok(Ok(Response::KeptAlive { revision, seconds })) => {
            seconds.into_iter().map(|seconds| Ok(Some(Renewal { seconds, revision }))).collect()
        }
        other => vec![other.map(|_| None); count],
    }
}
