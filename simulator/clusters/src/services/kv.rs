//! Clients of the key/value store's service. They write, compact, renew leases, and watch from any revision.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use kernel::{Bytes, FatalError, ReadView, Wire};
use kv::{Command, Expect, KeyRange, LeaseId, WatchFilter, events::revision};
use kv_service::{
    LongPoll, PollStep, Renewals, StreamEnd, WatchClient, WatchHub, WatchResponse, WatchSpec,
    WatchStream,
};
use raft::Request;

use super::{
    IdleCluster, ServiceClients,
    client::{Client, Connection, Connections},
    elections,
};

/// The revision that each watch of a stream must receive next. Every revision contains one change, and every watch
/// matches all changes.
type NextRevisions = BTreeMap<i64, u64>;

/// The sentinel value for the next revision of a watch that was ended by a compaction.
const COMPACTED: u64 = u64::MAX;

pub(super) struct Clients {
    streams: Connections<NextRevisions>,
    /// Only some runs have locks: their renewals wake the watches, which would hide a lost wake-up.
    elections: Option<Arc<elections::Clients>>,
}

impl Clients {
    pub(super) fn new(seed: u64) -> Self {
        Self { streams: Connections::default(), elections: (seed % 3 == 1).then(Arc::default) }
    }
}

/// The clients at one node.
struct AtNode {
    client: Client,
    hub: Arc<WatchHub>,
    renewals: Arc<Renewals>,
    all: Arc<Clients>,
}

impl ServiceClients for Clients {
    fn start(self: Arc<Self>, client: &Client) {
        let hub = WatchHub::start(client.node.clone(), 0, None);
        self.elections.iter().for_each(|elections| elections.start(client, &hub));
        let tracked = Arc::clone(&hub);
        client.track_position(move || tracked.synced_revision());
        let renewals = Renewals::new(&client.node);
        let at_node = Arc::new(AtNode { client: client.clone(), hub, renewals, all: self });
        client.repeat(&Arc::new(client.clone()), super::deadlines::check_lease);
        client.repeat(&at_node, AtNode::write);
        client.repeat(&at_node, AtNode::poll);
        client.repeat(&at_node, AtNode::renew);
        (0..=client.below(2)).for_each(|_| client.repeat(&at_node, AtNode::watch));
    }

    fn outstanding(&self, cluster: &IdleCluster) -> Result<Option<String>, FatalError> {
        if let Some(elections) = &self.elections
            && let Some(what) = elections.outstanding(&cluster.view)?
        {
            return Ok(Some(what));
        }
        let current = revision(&cluster.view)?;
        Ok(self.streams.all().find_map(|(node, watches)| {
            let next = watches.into_values().find(|next| *next <= current)?;
            Some(format!("a watch at {node} does not get revision {next}"))
        }))
    }
}

impl AtNode {
    /// A revision of the recent past, or the next one. The first change has revision 2.
    async fn recent_revision(&self) -> Option<u64> {
        let current = revision(&self.client.node.local_view().await.ok()?).ok()?;
        Some((current + 1).saturating_sub(self.client.below(12)).max(2))
    }

    async fn write(self: Arc<Self>) -> Option<()> {
        let command = if self.client.one_in(32) {
            Command::Compact { revision: self.recent_revision().await? }
        } else {
            let key = format!("key{}", self.client.below(3)).into();
            Command::Put { key, value: Bytes::new(), expect: Expect::Any }
        };
        self.execute(&command).await
    }

    /// Renews an existing and a nonexistent lease together. Each renewal must get its own result.
    async fn renew(self: Arc<Self>) -> Option<()> {
        // Skip the lowest lease ids, because another check requires that one of them is never revoked.
        let number = 100 + self.client.next_number();
        let lease = LeaseId(number.cast_signed());
        let seconds = 1_000_000 + number;
        self.execute(&Command::Grant { lease, seconds }).await?;
        let renew = |lease| self.renewals.renew(lease, service::RetryBudget::LEADERSHIP_CHANGE);
        let (known, unknown) = tokio::join!(renew(lease), renew(LeaseId(-1)));
        let renewed = (known.ok()??.seconds, unknown.ok()??.seconds);
        self.client.record("renewals", format_args!("renews lease {number}"));
        self.client.require(renewed == (seconds, 0), "a renewal gets the result of another lease");
        self.execute(&Command::Revoke { lease }).await
    }

    async fn execute(&self, command: &Command) -> Option<()> {
        self.client
            .node
            .submit(Request::Command { data: command.to_bytes(), session: None })
            .await
            .ok()
            .map(drop)
    }

    /// Sends long polls, each after the revision of the last response.
    async fn poll(self: Arc<Self>) -> Option<()> {
        let client = &self.client;
        let node = &self.client.node;
        let mut next = self.recent_revision().await?;
        while !client.one_in(8) {
            let _waiting = self.all.streams.add(client, [(0, next)].into());
            let deadline = node.now() + Duration::from_secs(client.below(30));
            let mut poll = LongPoll::new(&self.hub, watch_all(0, next).filter, deadline);
            poll.through = next - 1;
            let mut view = node.local_view().await.ok()?;
            let events = loop {
                // Sometimes pause here, because a real server checks permissions between two steps.
                client.read_slowly().await;
                match poll.step(view).await.ok()? {
                    PollStep::Changes(events) => break events,
                    PollStep::Compacted(_) => return None,
                    PollStep::Continue(later) => view = later,
                }
            };
            client.record("long_polls", format_args!("polls through revision {}", poll.through));
            let revisions = events.iter().map(|event| event.item.mod_revision);
            client.require(
                revisions.eq(next..=poll.through),
                "a long poll skips or repeats a revision",
            );
            next = poll.through + 1;
        }
        Some(())
    }

    async fn watch(self: Arc<Self>) -> Option<()> {
        let client = &self.client;
        let watcher = Watcher { client, watches: self.all.streams.add(client, BTreeMap::new()) };
        let mut stream = WatchStream::new(&self.hub, &watcher);
        while !client.one_in(32) {
            if let Some(work) = client.wait_for(stream.next_work()).await {
                stream.perform(work).await.ok()?;
                if !client.one_in(4) {
                    continue;
                }
            }
            // Ids are used again, as etcd allows.
            let id = 1 + client.below(2).cast_signed();
            if client.one_in(2) {
                stream.cancel(id).await.ok()?;
            }
            if !watcher.watches.update(|watches| watches.contains_key(&id)) {
                // A client that fails over from a node with a later revision starts at a revision that this node has
                // not reached yet.
                let lead = if client.one_in(8) { 16 } else { 0 };
                let from = self.recent_revision().await? + lead;
                watcher.watches.update(|watches| watches.insert(id, from));
                stream.create(watch_all(id, from)).await.ok()?;
            } else if client.one_in(2) {
                stream.send_periodic_progress().await.ok()?;
            } else {
                stream.request_progress().await.ok()?;
            }
        }
        Some(())
    }
}

fn watch_all(id: i64, from: u64) -> WatchSpec {
    let filter =
        WatchFilter { keys: KeyRange::with_prefix("key".into()), puts: true, deletions: true };
    WatchSpec {
        id,
        filter,
        start_revision: from.cast_signed(),
        wants_previous: true,
        may_split: false,
        wants_progress: true,
    }
}

/// The receiving end of a stream.
struct Watcher<'a> {
    client: &'a Client,
    watches: Connection<'a, NextRevisions>,
}

impl WatchClient for Watcher<'_> {
    fn check_permission(&self, _: &ReadView, _: &KeyRange) -> Result<(), String> {
        Ok(())
    }

    async fn send(&self, revision: u64, response: WatchResponse<'_>) -> Result<(), StreamEnd> {
        let client = self.client;
        self.watches.update(|watches| match response {
            WatchResponse::Created(id) => {
                client.record("created_watches", format_args!("creates watch {id}"));
            }
            WatchResponse::Refused(reason) => client.require(false, reason),
            WatchResponse::Changes(WatchSpec { id, .. }, changes, _) => {
                for got in changes.iter().map(|change| change.item.mod_revision) {
                    let next = watches.insert(*id, got + 1).unwrap_or_default();
                    client
                        .record("watched_changes", format_args!("watch {id} gets revision {got}"));
                    client.require(
                        got == next,
                        format_args!("a watch gets revision {got} instead of {next}"),
                    );
                }
            }
            WatchResponse::Progress(watch) => {
                client.record(
                    "progress_notifications",
                    format_args!("is told of revision {revision}"),
                );
                let is_complete = watches.values().all(|next| *next > revision);
                client.require(
                    is_complete,
                    format_args!(
                        "progress is {revision}, but a watch lacks changes up to that revision"
                    ),
                );
                let moves_back = watches.iter().any(|(id, next)| {
                    let is_told = watch.is_none_or(|watch| watch == *id) && *next != COMPACTED;
                    is_told && *next > revision + 1
                });
                client.require(
                    !moves_back,
                    format_args!("progress is {revision}, which moves a watch backwards"),
                );
            }
            WatchResponse::Canceled(id, _) => drop(watches.remove(&id)),
            WatchResponse::Compacted { watch, revision } => {
                // The id stays in use until the watch is canceled.
                let next = watches.insert(watch, COMPACTED).unwrap_or_default();
                client.record(
                    "compacted_watches",
                    format_args!("watch {watch} is compacted at {revision}"),
                );
                client.require(
                    next < revision.unsigned_abs(),
                    "a watch ends although its changes are not compacted",
                );
            }
        });
        client.read_slowly().await;
        Ok(())
    }

    async fn wait_for_demand(&self) {
        self.client.read_slowly().await;
    }

    async fn closed(&self) {
        std::future::pending::<()>().await;
    }
}
