//! The service Election: the candidate whose key under the name was created first is the leader.

use std::{
    collections::BTreeMap,
    sync::{Arc, Weak},
};

use ::etcd::v3electionpb::{
    CampaignRequest, CampaignResponse, LeaderKey, LeaderRequest, LeaderResponse, ProclaimRequest,
    ProclaimResponse, ResignRequest, ResignResponse,
};
use ::kv::{
    Command, Comparison, Delete, Item, KeyRange, LeaseId, OpResultKind, Operation, Order, Put,
    Query, Range, Relation, Response as KvResponse, RevisionBounds, SortBy, Target, Transaction,
};
use bytes::Bytes;
use tokio::{
    sync::{Mutex, OwnedMutexGuard, mpsc},
    time::{Duration, timeout},
};
use tokio_stream::wrappers::ReceiverStream;
use tonic::Status;

use super::{EtcdService, convert, errors, lease, streaming::Responses, unexpected_response};

/// How often the lease of a waiting candidate is renewed.
const KEEP_ALIVE_INTERVAL: Duration = Duration::from_millis(700);

impl EtcdService {
    pub(crate) async fn campaign(
        &self,
        request: CampaignRequest,
    ) -> Result<CampaignResponse, Status> {
        let CampaignRequest { name, lease, value } = request;
        let prefix = prefix(&name);
        let lease = self.session_lease(lease).await?;
        let candidacy = Candidacy::register(self, &prefix, lease, value).await?;
        let revision = candidacy.wait_for_turn(self, &prefix).await?;
        let CandidateKey { key, created, lease } = candidacy.into_key();
        let leader = LeaderKey { name, key, rev: created.cast_signed(), lease: lease.id.0 };
        let header = self.header(revision);
        Ok(CampaignResponse { header, leader: Some(leader) })
    }

    pub(crate) async fn proclaim(
        &self,
        request: ProclaimRequest,
    ) -> Result<ProclaimResponse, Status> {
        let ProclaimRequest { leader, value } = request;
        let leader = leader.ok_or_else(missing_leader)?;
        let put = put(leader.key.clone(), value, LeaseId(leader.lease));
        let revision = self.write_as_leader(&leader, Operation::Put(put)).await?;
        Ok(ProclaimResponse { header: self.header(revision) })
    }

    pub(crate) async fn leader(&self, request: LeaderRequest) -> Result<LeaderResponse, Status> {
        let (revision, leader) = self.find_leader(&prefix(&request.name)).await?;
        let leader = leader.ok_or_else(|| Status::unknown("election: no leader"))?;
        let (header, kv) = (self.header(revision), Some(convert::key_value(leader)));
        Ok(LeaderResponse { header, kv })
    }

    pub(crate) async fn observe(
        &self,
        request: LeaderRequest,
    ) -> Result<Responses<LeaderResponse>, Status> {
        let (responses, outgoing) = mpsc::channel(16);
        let (etcd, prefix) = (self.clone(), prefix(&request.name));
        tokio::spawn(async move {
            if let Err(status) = etcd.send_leader_changes(&prefix, &responses).await {
                let _ = responses.send(Err(status)).await;
            }
        });
        Ok(Box::pin(ReceiverStream::new(outgoing)))
    }

    pub(crate) async fn resign(&self, request: ResignRequest) -> Result<ResignResponse, Status> {
        let leader = request.leader.ok_or_else(missing_leader)?;
        let keys = KeyRange::One(leader.key.clone());
        let delete = Operation::Delete(Delete { keys, return_previous: false });
        let transaction = if_created_at(&leader.key, leader.rev, delete);
        let (revision, _) = self.execute_txn(transaction).await?;
        Ok(ResignResponse { header: self.header(revision) })
    }

    /// Runs an operation if the caller still is the leader. Returns the store's revision.
    async fn write_as_leader(
        &self,
        leader: &LeaderKey,
        operation: Operation,
    ) -> Result<u64, Status> {
        let (revision, replies) =
            self.execute_txn(if_created_at(&leader.key, leader.rev, operation)).await?;
        if replies.succeeded { Ok(revision) } else { Err(Status::unknown("election: not leader")) }
    }

    /// The leader's key, and the store's revision.
    async fn find_leader(&self, prefix: &Bytes) -> Result<(u64, Option<Item>), Status> {
        let first = Range {
            limit: 1,
            order: Order::Ascending,
            sort_by: SortBy::Created,
            ..Range::of(KeyRange::with_prefix(prefix.clone()))
        };
        self.first_item(first).await
    }

    /// Sends the leader now, and again whenever it changes or proclaims another value.
    async fn send_leader_changes(
        &self,
        prefix: &Bytes,
        responses: &mpsc::Sender<Result<LeaderResponse, Status>>,
    ) -> Result<(), Status> {
        let mut applied = self.front.node.applied();
        let mut last_sent = None;
        loop {
            applied.mark_unchanged();
            let (revision, leader) = self.find_leader(prefix).await?;
            // A new leader's last proclamation may be older than that of the previous one, so both revisions are
            // compared.
            let current =
                leader.as_ref().map(|leader| (leader.create_revision, leader.mod_revision));
            if let Some(leader) = leader.filter(|_| current != last_sent) {
                last_sent = current;
                let (header, kv) = (self.header(revision), Some(convert::key_value(leader)));
                if responses.send(Ok(LeaderResponse { header, kv })).await.is_err() {
                    return Ok(());
                }
            }
            tokio::select! {
                changed = applied.changed() => changed.map_err(|_| server_stopped())?,
                () = responses.closed() => return Ok(()),
            }
        }
    }
}

/// The key of a candidate, with the revision that created it.
#[derive(Clone, Debug)]
pub(super) struct CandidateKey {
    pub(super) key: Bytes,
    pub(super) created: u64,
    pub(super) lease: SessionLease,
}

/// The lease of a candidate or of a lock's holder.
#[derive(Clone, Copy, Debug)]
pub(super) struct SessionLease {
    pub(super) id: LeaseId,
    /// True if this node granted the lease, because the client named none.
    pub(super) is_granted_here: bool,
}

/// The keys of candidates that this node is creating.
#[derive(Debug, Default)]
pub(super) struct Registrations(Mutex<BTreeMap<Bytes, Weak<Mutex<()>>>>);

impl Registrations {
    /// Waits for earlier registrations of a key. Otherwise a repeated call could take over the key of an abandoned one,
    /// just before that key is deleted.
    async fn begin(&self, key: &Bytes) -> OwnedMutexGuard<()> {
        let mut keys = self.0.lock().await;
        keys.retain(|_, turn| turn.strong_count() > 0);
        let turn = keys.get(key).and_then(Weak::upgrade).unwrap_or_default();
        keys.insert(key.clone(), Arc::downgrade(&turn));
        drop(keys);
        turn.lock_owned().await
    }
}

/// A candidate's key. Dropping this deletes the key, unless [`Candidacy::into_key`] has taken it.
pub(super) struct Candidacy {
    etcd: EtcdService,
    candidate: Option<CandidateKey>,
    /// Held until the call has received this, or else until the key is deleted.
    registration: Option<OwnedMutexGuard<()>>,
}

impl Candidacy {
    /// Creates the key of a candidate, attached to its lease. If the key exists already, only its value is updated.
    pub(super) async fn register(
        etcd: &EtcdService,
        prefix: &Bytes,
        lease: SessionLease,
        value: Bytes,
    ) -> Result<Self, Status> {
        let key = Bytes::from([prefix, format!("{:x}", lease.id.0).as_bytes()].concat());
        let get = Operation::Range(Range::of(KeyRange::One(key.clone())));
        let mut transaction =
            if_created_at(&key, 0, Operation::Put(put(key.clone(), value.clone(), lease.id)));
        transaction.failure = vec![get];
        let registration = Some(etcd.registrations.begin(&key).await);
        if etcd.deadline.is_set() {
            etcd.wait_for_leader().await?;
        }
        let mut candidacy = Self { etcd: etcd.clone(), candidate: None, registration };
        let new_key = key.clone();
        // The transaction may be committed after the call has ended. The task's result then deletes the new key.
        let creation = tokio::spawn(async move {
            let (created, replies) = candidacy.etcd.execute_txn(transaction).await?;
            candidacy.candidate =
                replies.succeeded.then_some(CandidateKey { key: new_key, created, lease });
            Ok::<_, Status>((candidacy, replies))
        });
        let (mut candidacy, replies) = creation.await.map_err(|_| server_stopped())??;
        candidacy.registration = None;
        if let Some(OpResultKind::Range(range)) =
            replies.results.into_iter().next().map(|reply| reply.kind)
            && let Some(item) = range.items.into_iter().next()
        {
            let created = item.create_revision;
            if item.value != value {
                let update = Operation::Put(put(key.clone(), value, lease.id));
                etcd.execute_txn(if_created_at(&key, created.cast_signed(), update)).await?;
            }
            candidacy.candidate = Some(CandidateKey { key, created, lease });
        }
        Ok(candidacy)
    }

    /// Waits until no earlier candidate is left. Returns the store's revision then.
    pub(super) async fn wait_for_turn(
        &self,
        etcd: &EtcdService,
        prefix: &Bytes,
    ) -> Result<u64, Status> {
        let candidate = self.candidate.as_ref().expect("the key is taken only after the wait");
        let mut applied = etcd.front.node.applied();
        let earlier_candidates = Range {
            limit: 1,
            order: Order::Descending,
            sort_by: SortBy::Created,
            created: RevisionBounds { least: 0, greatest: candidate.created - 1 },
            ..Range::of(KeyRange::with_prefix(prefix.clone()))
        };
        loop {
            let (_, item) = etcd.first_item(earlier_candidates.clone()).await?;
            let Some(item) = item else {
                let own = Range::of(KeyRange::One(candidate.key.clone()));
                let (revision, own) = etcd.first_item(own).await?;
                return own.map(|_| revision).ok_or_else(lease::not_found);
            };
            etcd.wait_until_deleted(&item, candidate.lease, &mut applied).await?;
        }
    }

    /// Keeps the key.
    pub(super) fn into_key(mut self) -> CandidateKey {
        self.candidate.take().expect("the key is taken only once")
    }
}

impl Drop for Candidacy {
    fn drop(&mut self) {
        if let Some(candidate) = self.candidate.take() {
            let etcd = self.etcd.clone();
            let keys = KeyRange::One(candidate.key.clone());
            let delete = Operation::Delete(Delete { keys, return_previous: false });
            let withdraw = if_created_at(&candidate.key, candidate.created.cast_signed(), delete);
            let registration = self.registration.take();
            tokio::spawn(async move {
                // If this fails, the key ends with its lease.
                let _ = etcd.execute_txn(withdraw).await;
                drop(registration);
            });
        }
    }
}

impl EtcdService {
    async fn first_item(&self, range: Range) -> Result<(u64, Option<Item>), Status> {
        match self.run_query(Query::Range(range), false).await? {
            KvResponse::Range { revision, found } => Ok((revision, found.items.into_iter().next())),
            response => Err(unexpected_response(&response)),
        }
    }

    /// Waits until this item is deleted. Meanwhile it renews the waiting client's lease, if this node granted it.
    async fn wait_until_deleted(
        &self,
        item: &Item,
        lease: SessionLease,
        applied: &mut tokio::sync::watch::Receiver<kernel::Index>,
    ) -> Result<(), Status> {
        loop {
            applied.mark_unchanged();
            let query = Query::Get { key: item.key.clone() };
            match self.run_query(query, true).await? {
                KvResponse::Found(current) if current.create_revision == item.create_revision => {}
                _ => return Ok(()),
            }
            match timeout(KEEP_ALIVE_INTERVAL, applied.changed()).await {
                Ok(changed) => changed.map_err(|_| server_stopped())?,
                Err(_) if lease.is_granted_here => {
                    self.execute(Command::KeepAlive { lease: lease.id }).await?;
                }
                // The client renews its own lease. If it hangs, the lease expires.
                Err(_) => {}
            }
        }
    }
}

/// The prefix of all candidates' keys.
pub(super) fn prefix(name: &Bytes) -> Bytes {
    [name, &b"/"[..]].concat().into()
}

/// A transaction that runs `operation` if the key was created at this revision; 0 if it must not exist.
fn if_created_at(key: &Bytes, created: i64, operation: Operation) -> Transaction {
    let keys = KeyRange::One(key.clone());
    let target = Target::Created(created);
    let comparisons = vec![Comparison { keys, relation: Relation::Equal, target }];
    Transaction { comparisons, success: vec![operation], failure: vec![] }
}

const fn put(key: Bytes, value: Bytes, lease: LeaseId) -> Put {
    Put { key, value, lease, return_previous: false, keep_value: false, keep_lease: false }
}

fn missing_leader() -> Status {
    Status::invalid_argument("\"leader\" field must be provided")
}

fn server_stopped() -> Status {
    errors::read_error(host::RequestError::Stopped)
}
