//! Clients of the key/value store that compete for a lock, or observe who holds it. A client may abandon a call and
//! retry it with the same lease at any node, while the first call is still running.

use std::{
    collections::VecDeque,
    pin::pin,
    sync::{Arc, Mutex},
    time::{Duration, Instant},
};

use kernel::{Bytes, FatalError, ReadView, Wire};
use kv::{Command, Item, KeyRange, LeaseId, Query, Range, Response};
use kv_service::{CandidateKey, CandidateLease, ElectionClient, Elections, WatchHub};
use raft::Request;
use service::RequestFailure;

use super::{
    client::{Client, Connections, REQUEST_TIMEOUT},
    lock,
};

/// The name of the lock. Its keys are among the keys that other clients watch.
const NAME: &[u8] = b"key-lock";

const LEASE_SECONDS: u64 = 3;
const RENEWAL_INTERVAL: Duration = Duration::from_millis(700);

#[derive(Default)]
pub(super) struct Clients {
    candidates: Connections<LeaseId>,
    /// The leases of abandoned calls that will be retried.
    to_repeat: Mutex<VecDeque<LeaseId>>,
    /// The last holder that each observer has seen.
    observers: Connections<Option<Item>>,
}

/// The clients at one node.
struct AtNode {
    client: Client,
    elections: Elections,
    all: Arc<Clients>,
}

impl Clients {
    pub(super) fn start(self: &Arc<Self>, client: &Client, hub: &Arc<WatchHub>) {
        let elections = Elections::new(hub);
        let at_node = Arc::new(AtNode { client: client.clone(), elections, all: Arc::clone(self) });
        client.repeat(&at_node, AtNode::hold_lock);
        client.repeat(&at_node, AtNode::observe);
    }

    pub(super) fn outstanding(&self, view: &ReadView) -> Result<Option<String>, FatalError> {
        let Some(holder) = &holder(view)? else {
            return Ok(None);
        };
        if let Some((node, _)) = self.candidates.all().find(|(_, lease)| *lease == holder.lease) {
            return Ok(Some(format!(
                "a client of {node} waits for a lock although it is first in line"
            )));
        }
        let behind = self.observers.all().find(|(_, seen)| seen.as_ref() != Some(holder));
        Ok(behind.map(|(node, _)| format!("an observer at {node} does not see the leader")))
    }
}

impl AtNode {
    async fn hold_lock(self: Arc<Self>) -> Option<()> {
        let client = &self.client;
        let caller = Caller::new(client);
        let id = self.lease_to_use(&caller).await?;
        let Some(key) = self.wait_for_lock(id).await? else {
            let is_expired =
                !has_lease(&client.node.read_view(REQUEST_TIMEOUT.into()).await.ok()?, id);
            client.require(
                is_expired,
                "a waiting candidate loses its key although its lease has not expired",
            );
            return None;
        };
        client.record("held_locks", format_args!("holds the lock with revision {}", key.created));
        loop {
            let view = client.node.read_view(REQUEST_TIMEOUT.into()).await.ok()?;
            let is_first = holder(&view)
                .ok()?
                .is_some_and(|item| item.create_revision.cast_signed() == key.created);
            client.require(
                is_first || !has_lease(&view, id),
                "a holder loses its lock although its lease has not expired",
            );
            if client.one_in(8) {
                return caller.write(Command::Txn(key.delete())).await.ok().map(drop);
            }
            client.think().await;
        }
    }

    /// The lease of a call that must be retried, or else a new lease.
    async fn lease_to_use(&self, caller: &Caller) -> Option<LeaseId> {
        let repeated = lock(&self.all.to_repeat).pop_front();
        if let Some(lease) = repeated {
            self.client.record(
                "repeated_lock_calls",
                format_args!("repeats its call with lease {}", lease.0),
            );
            return Some(lease);
        }
        let lease = LeaseId((100 + self.client.next_number()).cast_signed());
        caller.write(Command::Grant { lease, seconds: LEASE_SECONDS }).await.ok().map(|_| lease)
    }

    /// Makes one call. `None` if it fails or is given up.
    async fn wait_for_lock(&self, id: LeaseId) -> Option<Option<CandidateKey>> {
        let client = &self.client;
        let caller = Caller::new(&self.client);
        let lease =
            CandidateLease { id, renewal_interval: client.one_in(2).then_some(RENEWAL_INTERVAL) };
        let listed = self.all.candidates.add(client, id);
        let mut campaign = pin!(self.elections.campaign(&caller, NAME, lease, Bytes::new()));
        tokio::select! {
            biased;
            result = &mut campaign => return Some(result.ok()?.map(|(_, key)| key)),
            () = caller.check_renewals(), if lease.renewal_interval.is_some() => {}
            () = client.think(), if client.one_in(2) => {}
        }
        drop(listed);
        if !client.one_in(4) {
            lock(&self.all.to_repeat).push_back(id);
        }
        // The node learns only later that the client has given up.
        client.node.timeout(Duration::from_millis(client.below(300)), campaign).await;
        None
    }

    async fn observe(self: Arc<Self>) -> Option<()> {
        let client = &self.client;
        let caller = Caller::new(&self.client);
        let mut known: Option<Item> = None;
        loop {
            let _listed = self.all.observers.add(client, known.clone());
            let (_, leader) = client
                .wait_for(self.elections.next_leader(&caller, NAME, known.as_ref()))
                .await?
                .ok()?;
            client.record(
                "observed_leaders",
                format_args!("sees the leader of revision {}", leader.create_revision),
            );
            let is_later = known.is_none_or(|known| {
                (known.create_revision, known.version) < (leader.create_revision, leader.version)
            });
            client.require(is_later, "an observer sees a former leader");
            known = Some(leader);
        }
    }
}

/// The key of the first candidate.
fn holder(view: &ReadView) -> Result<Option<Item>, FatalError> {
    let query = Query::Range(Range::of(KeyRange::with_prefix(NAME.into())));
    let Response::Range { found, .. } = query.respond(view)? else {
        unreachable!("the range is valid")
    };
    Ok(found.items.into_iter().min_by_key(|item| item.create_revision))
}

fn has_lease(view: &ReadView, id: LeaseId) -> bool {
    matches!(Query::Leases.respond(view), Ok(Response::Leases { leases, .. }) if leases.contains(&id))
}

/// The requests of one call.
#[derive(Clone)]
struct Caller {
    client: Client,
    renewals: Arc<Mutex<Renewals>>,
}

/// The lease renewals of one call. Faults can delay a renewal indefinitely, so a renewal counts as missing only if none
/// is in flight.
#[derive(Default)]
struct Renewals {
    in_flight: u32,
    /// When the last renewal finished, or when the call began to wait.
    last_at: Option<Instant>,
}

impl Caller {
    fn new(client: &Client) -> Self {
        Self { client: client.clone(), renewals: Arc::default() }
    }

    /// Checks for ever that the lease is renewed in time. The call must be polled first, in the same task.
    async fn check_renewals(&self) {
        let node = &self.client.node;
        loop {
            node.sleep(RENEWAL_INTERVAL / 4).await;
            let Renewals { in_flight, last_at } = *lock(&self.renewals);
            let is_overdue = last_at.is_some_and(|at| node.since(at) > RENEWAL_INTERVAL);
            self.client.require(
                in_flight > 0 || !is_overdue,
                "the lease of a waiting candidate is not renewed",
            );
        }
    }
}

impl ElectionClient for Caller {
    type Error = ();

    async fn write(&self, command: Command) -> Result<Response, ()> {
        let is_renewal = matches!(command, Command::KeepAlive { .. });
        if is_renewal {
            lock(&self.renewals).in_flight += 1;
        } else {
            // Sometimes delay a registration or a withdrawal, so that a later call can overtake it.
            self.client.read_slowly().await;
        }
        let request = Request::Command { data: command.to_bytes(), session: None };
        let response = self.client.node.submit(request).await;
        if is_renewal {
            let mut renewals = lock(&self.renewals);
            renewals.in_flight -= 1;
            renewals.last_at = Some(self.client.node.now());
        }
        match Response::from_bytes(response.map_err(drop)?) {
            Ok(Response::Failed(_)) | Err(_) => Err(()),
            Ok(response) => Ok(response),
        }
    }

    async fn read(&self, query: Query) -> Result<Response, ()> {
        let node = &self.client.node;
        lock(&self.renewals).last_at.get_or_insert_with(|| node.now());
        query.respond(&node.read_view(REQUEST_TIMEOUT.into()).await.map_err(drop)?).map_err(drop)
    }

    async fn wait_until_writable(&self) -> Result<(), ()> {
        self.client.read_slowly().await;
        Ok(())
    }

    fn error(_: RequestFailure) {}
}
