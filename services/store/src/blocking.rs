//! Commands that may block. The state machine itself never blocks: there, such a command either takes an item or
//! returns nothing.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::{Duration, Instant},
};

use bytes::Bytes;
use kernel::ReadView;
use service::{RequestError, RetryBudget};
use store::{Batch, commands::CommandSpec};
use tokio::sync::oneshot;

use super::{
    ReadGuard, StoreService, Write, blocked_pops::PopGuard, is_empty_reply, only_reply, read_error,
    wakeups::DatabaseKey,
};

/// The shortest and the longest pause between two searches for idle entries. `XCLAIM` can make one idle at any time.
const CLAIM_PAUSE_MS: (u64, u64) = (20, 1000);

/// The pop commands whose only arguments are keys and a timeout. If none of the keys exists, they have no effect and
/// return no error.
const PLAIN_POPS: [&str; 4] = ["blpop", "brpop", "bzpopmin", "bzpopmax"];

/// Only a pop with a shorter timeout, in seconds, may block without a log entry. The store refuses far longer timeouts,
/// and the client must get that error.
const PLAIN_TIMEOUT_MAX_S: f64 = 1e9;

/// A pop that holds a place in the wait queue but has not been executed yet. Dropping it gives up the place.
#[derive(Debug)]
pub struct ArrivedPop {
    client: BlockedClient,
    write: Write,
    keys: Vec<DatabaseKey>,
    /// False for `XREADGROUP` with an id, which reads entries that its consumer already has.
    takes_new_items: bool,
    /// True if no log entry is needed to find out that the pop must block.
    is_plain: bool,
}

/// How the first attempt of a pop has ended.
#[derive(Debug)]
pub enum PopOutcome {
    /// The pop returned an item or an error.
    Reply(Bytes),
    /// The pop is executed again when there is an item.
    Blocked(BlockedClient),
}

/// A client that waits for the reply to a pop. Dropping it gives its place up.
#[derive(Debug)]
pub struct BlockedClient {
    service: Arc<StoreService>,
    guard: PopGuard,
    claim: Option<Claim>,
}

/// The entries for which `XREADGROUP` with `CLAIM` waits. No log entry announces that they have become idle.
#[derive(Clone, Debug)]
struct Claim {
    database: u8,
    keys: Vec<Bytes>,
    group: Bytes,
    idle_ms: u64,
    search_at: Instant,
}

impl StoreService {
    /// Adds a batch with a single command such as `BLPOP` to the wait queue. Pops are served in order of `arrival`, a
    /// number that is unique on this node.
    pub fn enqueue_pop(
        self: &Arc<Self>,
        spec: &CommandSpec,
        batch: Batch,
        arrival: u64,
    ) -> ArrivedPop {
        let args = &batch.commands[0].0;
        let database = batch.database;
        let keys = spec.source_keys(args);
        let search_at = self.node.now();
        let claim = spec.read_group(args).and_then(|(group, _)| {
            Some(Claim {
                idle_ms: spec.claim_idle_ms(args)?,
                database,
                keys: keys.clone(),
                group,
                search_at,
            })
        });
        let mut ids = args.iter().rev().take(keys.len());
        let takes_new_items = spec.read_group(args).is_none() || ids.all(|id| &id[..] == b">");
        let timeout_s = args.last().and_then(|arg| str::from_utf8(arg).ok()?.parse().ok());
        let is_plain = PLAIN_POPS.contains(&spec.name)
            && timeout_s.is_some_and(|seconds| (0.0..PLAIN_TIMEOUT_MAX_S).contains(&seconds));
        let keys: Vec<_> = keys.into_iter().map(|key| (database, key)).collect();
        let write = Arc::new(vec![batch]);
        let guard = self.waiters.pops.add(arrival, Arc::clone(&write), keys.clone());
        let client = BlockedClient { service: Arc::clone(self), guard, claim };
        ArrivedPop { client, write, keys, takes_new_items, is_plain }
    }

    /// Each key with the log entry that wrote it last. A client calls this before it reads streams, so that
    /// [`StoreService::block_read`] misses no change after the read.
    ///
    /// # Errors
    /// As [`StoreService::local_view`].
    pub async fn key_revisions(
        &self,
        database: u8,
        keys: &[Bytes],
    ) -> Result<Vec<(Bytes, u64)>, RequestError> {
        let found = store::key_revisions(&self.local_view().await?, database, keys);
        Ok(found
            .map_err(|_| RequestError::Stopped)?
            .into_iter()
            .map(|watched| (watched.key, watched.revision))
            .collect())
    }

    /// Blocks a client until one of these keys has a later revision.
    pub fn block_read(&self, database: u8, keys: Vec<(Bytes, u64)>) -> ReadGuard {
        self.waiters.reads.add(database, keys)
    }

    async fn retry_local_view(&self, budget: &RetryBudget) -> Result<ReadView, RequestError> {
        budget.run(self.node.clock(), || self.local_view()).await.map_err(read_error)
    }
}

/// True if one of the keys exists.
fn has_any(view: &ReadView, keys: &[DatabaseKey]) -> Result<bool, RequestError> {
    for (database, key) in keys {
        if store::key_items(view, *database, key).map_err(|_| RequestError::Stopped)?.is_some() {
            return Ok(true);
        }
    }
    Ok(false)
}

impl ArrivedPop {
    /// Executes the pop, and blocks its client if there is no item for it. It sets `is_blocked` before
    /// [`StoreService::blocked_count`] includes the client.
    ///
    /// # Errors
    /// As [`StoreService::write`].
    pub async fn attempt(
        self,
        budget: RetryBudget,
        is_blocked: &AtomicBool,
    ) -> Result<PopOutcome, RequestError> {
        let Self { client, mut write, keys, takes_new_items, is_plain } = self;
        let BlockedClient { service, guard, .. } = &client;
        if is_plain && !has_any(&service.retry_local_view(&budget).await?, &keys)? {
            guard.begin_trial();
            // Confirm with a linearizable read, because this node may be behind, or a key may have been written since
            // the first view.
            let view = service.read_view(budget.clone()).await;
            match view.and_then(|view| has_any(&view, &keys)) {
                Ok(has_key) if guard.end_trial(has_key, is_blocked) => {}
                Ok(_) => return Ok(PopOutcome::Blocked(client)),
                Err(error) => {
                    let reply = client.withdraw().await.map_err(|_| RequestError::Unknown)?;
                    return reply.map(PopOutcome::Reply).ok_or(error);
                }
            }
        }
        if takes_new_items && guard.has_earlier() {
            let watched = guard.conditions(&service.retry_local_view(&budget).await?);
            let watched = watched.map_err(|_| RequestError::Stopped)?;
            write = Arc::new(vec![Batch { watched, ..write[0].clone() }]);
        }
        let has_conditions = !write[0].watched.is_empty();
        let reply = only_reply(service.write_all(write, budget).await?);
        if !is_empty_reply(&reply) {
            return Ok(PopOutcome::Reply(reply));
        }
        is_blocked.store(true, Ordering::SeqCst);
        guard.block();
        // Earlier pops may have left items for this one. Check now, so that it cannot time out before the service
        // notices them.
        if has_conditions && let Some(view) = service.node.wait_for_local_view().await {
            let ready = service.waiters.pops.take_ready(&view, &keys);
            service.writer.submit_pops(&ready.map_err(|_| RequestError::Stopped)?);
        }
        Ok(PopOutcome::Blocked(client))
    }
}

impl BlockedClient {
    /// Waits for the reply with the item. Cancel safe.
    ///
    /// # Errors
    /// [`RequestError`] if it is unknown whether the client has taken an item.
    pub async fn served(&mut self) -> Result<Bytes, RequestError> {
        let Self { service, guard, claim } = self;
        let Some(claim) = claim else { return guard.served().await };
        loop {
            tokio::select! {
                biased;
                reply = guard.served() => return reply,
                claimable = claim.wait_until_idle(service) => claimable?,
            }
            service.writer.submit_pops(guard.take().as_slice());
        }
    }

    /// Leaves the wait queue, for example after a timeout. If the pop is currently being executed, this waits for its
    /// reply, which may contain an item.
    ///
    /// # Errors
    /// As [`BlockedClient::served`].
    pub async fn withdraw(self) -> Result<Option<Bytes>, RequestError> {
        self.guard.withdraw().await
    }
}

impl Claim {
    /// Waits until an entry has been idle for long enough. Cancel safe.
    async fn wait_until_idle(&mut self, service: &StoreService) -> Result<(), RequestError> {
        loop {
            service.node.clock().sleep_until(self.search_at).await;
            let longest = self.clone().longest_idle_ms(service).await?;
            let left_ms = self.idle_ms.saturating_sub(longest.unwrap_or(0));
            let pause_ms = left_ms.clamp(CLAIM_PAUSE_MS.0, CLAIM_PAUSE_MS.1);
            self.search_at = service.node.now() + Duration::from_millis(pause_ms);
            if longest >= Some(self.idle_ms) {
                return Ok(());
            }
        }
    }

    async fn longest_idle_ms(self, service: &StoreService) -> Result<Option<u64>, RequestError> {
        let view = service.node.wait_for_local_view().await.ok_or(RequestError::Stopped)?;
        let now = service.cluster_time(&view);
        let (sender, longest) = oneshot::channel();
        let search = move || {
            self.keys.iter().try_fold(None, |longest, key| {
                store::longest_idle_ms(&view, self.database, key, &self.group, now)
                    .map(|ms| ms.max(longest))
            })
        };
        service.node.run_blocking(Box::new(move || drop(sender.send(search())))).await;
        longest.await.ok().and_then(Result::ok).ok_or(RequestError::Stopped)
    }
}
