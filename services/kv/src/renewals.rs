//! [`Renewals`]: renews the leases of many clients with one log entry.
//!
//! etcd's clients abandon a lease if no response arrives within its time to live. So while the log is stalled, the node
//! responds with the time that the lease has left without the renewal. Cluster time stands still during a stall, so the
//! remaining time does not shrink.

use std::{sync::Arc, time::Duration};

use kernel::{ClusterTime, FatalError, FormatVersion, ReadView, Wire};
use kv::{Caller, Command, KEEP_ALIVE_MANY_MAX, LeaseId, Response};
use raft::{READ_STALL_SINCE, Request, Stall};
use service::{BatchPolicy, Batcher, LocalNode, RequestError, RetryBudget};

/// How often a waiting renewal checks whether the log is stalled.
const STALL_POLL_INTERVAL: Duration = Duration::from_millis(100);

/// The time after which a stall check is retried. If its message was lost, the node's own timeout would come too late.
const STALL_READ_TIMEOUT: Duration = Duration::from_secs(1);

type RenewalResult = Result<Option<Renewal>, RequestError>;

/// The result of a renewal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Renewal {
    /// The new time to live; 0 if the lease has ended.
    pub seconds: u64,
    /// The revision of the store.
    pub revision: u64,
}

/// How the wait for a renewal has ended.
#[derive(Debug)]
pub enum RenewalOutcome<T> {
    /// The renewal has this result.
    Finished(T),
    /// The log is stalled. The renewal continues in the background.
    Stalled(StalledLeases),
}

/// The leases while cluster time stands still.
#[derive(Clone, Debug)]
pub struct StalledLeases {
    /// The tables with all committed entries.
    pub view: ReadView,
    now: ClusterTime,
}

impl StalledLeases {
    /// A renewal response that stays valid even if the renewal's log entry is lost; see
    /// [`kv::leases::guaranteed_seconds`].
    ///
    /// # Errors
    /// A [`FatalError`] if the tables cannot be read.
    pub fn time_left(
        &self,
        caller: Option<&Caller>,
        lease: LeaseId,
    ) -> Result<Option<Renewal>, FatalError> {
        let seconds = kv::leases::guaranteed_seconds(&self.view, caller, lease, self.now)?;
        let revision = kv::events::revision(&self.view)?;
        Ok(seconds.map(|seconds| Renewal { seconds, revision }))
    }
}

/// The pending renewals of a node. A log entry has a single caller, so only renewals without a user are batched here.
#[derive(Debug)]
pub struct Renewals {
    node: LocalNode,
    batcher: Arc<Batcher<LeaseId, Option<Renewal>>>,
    stall_reads: Arc<Batcher<(), Option<StalledLeases>>>,
}

impl Renewals {
    /// The renewals of `node`.
    #[must_use]
    pub fn new(node: &LocalNode) -> Arc<Self> {
        let own_node = node.clone();
        let execute = move |leases| submit(own_node.clone(), leases);
        let batch_size = |waiting: &[_]| waiting.len().min(KEEP_ALIVE_MANY_MAX);
        let batcher = Batcher::new(node, BatchPolicy::Eager, batch_size, execute);
        let own_node = node.clone();
        let read = move |reads: Vec<()>| {
            let node = own_node.clone();
            async move { vec![Ok(read_stall(&node).await); reads.len()] }
        };
        let stall_reads = Batcher::new(node, BatchPolicy::Eager, <[_]>::len, read);
        Arc::new(Self { node: node.clone(), batcher, stall_reads })
    }

    /// Waits for a renewal, unless the log is stalled.
    pub async fn unless_stalled<T: Send>(
        &self,
        renewal: impl Future<Output = T> + Send + 'static,
    ) -> RenewalOutcome<T> {
        let mut renewal = Box::pin(renewal);
        let leases = tokio::select! {
            biased;
            result = &mut renewal => return RenewalOutcome::Finished(result),
            leases = self.wait_for_stall() => leases,
        };
        self.node.spawn(async move { drop(renewal.await) });
        RenewalOutcome::Stalled(leases)
    }

    async fn wait_for_stall(&self) -> StalledLeases {
        loop {
            self.node.sleep(STALL_POLL_INTERVAL).await;
            let read = self.node.timeout(STALL_READ_TIMEOUT, self.stall_reads.join(()));
            if let Some(Ok(Some(leases))) = read.await {
                return leases;
            }
        }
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

/// The leases, if the leader confirms a stall and this node has applied all entries before it.
async fn read_stall(node: &LocalNode) -> Option<StalledLeases> {
    let view = node.local_view().await.ok()?;
    if FormatVersion::of_group(&view).ok()? < READ_STALL_SINCE {
        return None;
    }
    let stall = Stall::from_bytes(node.submit(Request::ReadStall).await.ok()?).ok()?;
    let is_current = view.meta().applied.index >= stall.commit;
    is_current.then_some(StalledLeases { view, now: stall.cluster_time })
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
