//! Clients of the key/value store that take turns at a lock, or observe who holds it.

use std::{
    sync::{Arc, Mutex},
    time::{Duration, Instant},
};

use kernel::{Bytes, FatalError, ReadView, Wire};
use kv::{Command, Item, KeyRange, LeaseId, Query, Range, Response};
use kv_service::{CandidateLease, ElectionClient, Elections};
use raft::Request;

use super::{
    client::{Client, Connections, REQUEST_TIMEOUT},
    lock,
};

/// Its keys are among those that other clients watch.
const NAME: &[u8] = b"key-lock";

const LEASE_SECONDS: u64 = 3;

#[derive(Default)]
pub(super) struct Clients {
    candidates: Connections<LeaseId>,
    /// The last holder that each observer has seen.
    observers: Connections<Option<Item>>,
}

/// The clients at one node.
struct AtNode {
    client: Client,
    elections: Arc<Elections>,
    all: Arc<Clients>,
}

impl Clients {
    pub(super) fn start(self: &Arc<Self>, client: &Client) {
        let elections = Elections::new(&client.node);
        let at_node = Arc::new(AtNode { client: client.clone(), elections, all: Arc::clone(self) });
        client.repeat(&at_node, AtNode::hold_lock);
        client.repeat(&at_node, AtNode::observe);
    }

    pub(super) fn outstanding(&self, view: &ReadView) -> Result<Option<String>, FatalError> {
        let query = Query::Range(Range::of(KeyRange::with_prefix(NAME.into())));
        let Response::Range { found, .. } = query.respond(view)? else {
            unreachable!("the range is valid")
        };
        let Some(holder) = found.items.iter().min_by_key(|item| item.create_revision) else {
            return Ok(None);
        };
        if let Some((node, _)) = self.candidates.all().find(|(_, lease)| *lease == holder.lease) {
            return Ok(Some(format!(
                "a client of {node} waits for a lock although it is the first"
            )));
        }
        let behind = self.observers.all().find(|(_, seen)| seen.as_ref() != Some(holder));
        Ok(behind.map(|(node, _)| format!("an observer at {node} does not see the leader")))
    }
}

impl AtNode {
    async fn hold_lock(self: Arc<Self>) -> Option<()> {
        let client = &self.client;
        let id = LeaseId((100 + client.next_number()).cast_signed());
        let lease = CandidateLease { id, is_renewed_here: client.one_in(2) };
        let caller =
            Caller { client: client.clone(), renewal: lease.is_renewed_here.then(Arc::default) };
        caller.write(Command::Grant { lease: id, seconds: LEASE_SECONDS }).await.ok()?;
        let listed = self.all.candidates.add(client, id);
        let campaign = self.elections.campaign(&caller, NAME, lease, Bytes::new());
        let result =
            if client.one_in(4) { client.wait_for(campaign).await? } else { campaign.await };
        let (_, key) = result.ok()??;
        drop(listed);
        client.record("held_locks", format_args!("holds the lock with revision {}", key.created));
        let first = Elections::leader(&caller, NAME).await.ok()?.1?;
        client
            .require(first.create_revision.cast_signed() >= key.created, "two clients hold a lock");
        while !client.one_in(8) {
            client.think().await;
        }
        caller.write(Command::Txn(key.delete())).await.ok().map(drop)
    }

    async fn observe(self: Arc<Self>) -> Option<()> {
        let (client, caller) =
            (&self.client, Caller { client: self.client.clone(), renewal: None });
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
            let is_later = known.is_none_or(|known| known.create_revision < leader.create_revision);
            client.require(is_later, "an observer sees a former leader");
            known = Some(leader);
        }
    }
}

/// The requests of one call.
#[derive(Clone)]
struct Caller {
    client: Client,
    /// `None` if the service does not have to renew the lease.
    renewal: Option<Arc<Mutex<SinceRenewal>>>,
}

/// What a candidate has done since its last write. Faults can delay a renewal for any time, so it is only missing if
/// the candidate keeps reading instead.
#[derive(Default)]
struct SinceRenewal {
    first_read_at: Option<Instant>,
    overdue_reads: u32,
}

impl ElectionClient for Caller {
    type Error = ();

    async fn write(&self, command: Command) -> Result<Response, ()> {
        self.renewal.iter().for_each(|since| *lock(since) = SinceRenewal::default());
        let request = Request::Command { data: command.to_bytes(), session: None };
        match Response::from_bytes(self.client.node.submit(request).await.map_err(drop)?) {
            Ok(Response::Failed(_)) | Err(_) => Err(()),
            Ok(response) => Ok(response),
        }
    }

    async fn read(&self, query: Query, is_stale: bool) -> Result<Response, ()> {
        let node = &self.client.node;
        if let Some(mut since) = self.renewal.as_deref().map(lock) {
            let waited = node.since(*since.first_read_at.get_or_insert_with(|| node.now()));
            since.overdue_reads += u32::from(is_stale && waited > Duration::from_secs(1));
            self.client.require(
                since.overdue_reads < 2,
                "the lease of a waiting candidate is not renewed",
            );
        }
        let view = if is_stale {
            node.local_view().await
        } else {
            node.read_view(REQUEST_TIMEOUT.into()).await
        };
        query.respond(&view.map_err(drop)?).map_err(drop)
    }

    async fn wait_until_writable(&self) -> Result<(), ()> {
        self.client.read_slowly().await;
        Ok(())
    }

    fn stopped() {}
}
