//! Locks and elections: the candidate whose key under a name was created first holds the lock, or is the leader.

use std::{
    collections::BTreeMap,
    sync::{Arc, Weak},
    time::{Duration, Instant},
};

use kernel::Bytes;
use kv::{
    Command, Comparison, Delete, Item, KeyRange, LeaseId, OpResultKind, Operation, Order, Put,
    Query, Range, Relation, Response, RevisionBounds, SortBy, Target, Transaction, TxnResult,
};
use service::LocalNode;
use tokio::sync::{Mutex, OwnedMutexGuard, oneshot};

/// How often the lease of a waiting candidate is renewed.
const KEEP_ALIVE_INTERVAL: Duration = Duration::from_millis(700);

/// Executes requests with the permissions of one client. A refusal by the store is an error.
pub trait ElectionClient: Clone + Send + Sync + 'static {
    /// An error in the client's protocol.
    type Error: Send;

    /// Executes a command through the log.
    fn write(&self, command: Command)
    -> impl Future<Output = Result<Response, Self::Error>> + Send;

    /// Runs a query, which is linearizable unless `is_stale`.
    fn read(
        &self,
        query: Query,
        is_stale: bool,
    ) -> impl Future<Output = Result<Response, Self::Error>> + Send;

    /// Waits for a leader if the call has a deadline, because a submitted write cannot be cancelled.
    fn wait_until_writable(&self) -> impl Future<Output = Result<(), Self::Error>> + Send;

    /// The error for a node that has stopped.
    fn stopped() -> Self::Error;
}

/// The lease of a candidate.
#[derive(Clone, Copy, Debug)]
pub struct CandidateLease {
    /// Its id.
    pub id: LeaseId,
    /// True if this node renews it while the candidate waits. Otherwise the client does, so it expires if that hangs.
    pub is_renewed_here: bool,
}

/// The key of a candidate.
#[derive(Clone, Debug)]
pub struct CandidateKey {
    /// The name of the election, a slash, and the lease.
    pub key: Bytes,
    /// The revision that created it; 0 before that.
    pub created: i64,
    /// The lease to which it is attached.
    pub lease: LeaseId,
}

impl CandidateKey {
    /// A transaction that sets the value if this candidacy still lasts.
    #[must_use]
    pub fn put(&self, value: Bytes) -> Transaction {
        let (key, lease) = (self.key.clone(), self.lease);
        let put =
            Put { key, value, lease, return_previous: false, keep_value: false, keep_lease: false };
        self.if_unchanged(Operation::Put(put))
    }

    /// A transaction that ends this candidacy, but no later one with the same key.
    #[must_use]
    pub fn delete(&self) -> Transaction {
        self.if_unchanged(Operation::Delete(Delete { keys: self.keys(), return_previous: false }))
    }

    fn if_unchanged(&self, operation: Operation) -> Transaction {
        let (keys, target) = (self.keys(), Target::Created(self.created));
        let comparisons = vec![Comparison { keys, relation: Relation::Equal, target }];
        Transaction { comparisons, success: vec![operation], failure: vec![] }
    }

    fn keys(&self) -> KeyRange {
        KeyRange::One(self.key.clone())
    }
}

/// The candidates and observers that wait at a node.
#[derive(Debug)]
pub struct Elections {
    node: LocalNode,
    /// The keys that this node is creating.
    registrations: Mutex<BTreeMap<Bytes, Weak<Mutex<()>>>>,
}

impl Elections {
    /// The elections of `node`.
    #[must_use]
    pub fn new(node: &LocalNode) -> Arc<Self> {
        Arc::new(Self { node: node.clone(), registrations: Mutex::default() })
    }

    /// Waits until the client is the leader, and returns the revision and its key; `None` if the key was deleted.
    /// If the future is dropped, the key is deleted.
    ///
    /// # Errors
    /// If a request fails.
    pub async fn campaign<C: ElectionClient>(
        &self,
        client: &C,
        name: &[u8],
        lease: CandidateLease,
        value: Bytes,
    ) -> Result<Option<(u64, CandidateKey)>, C::Error> {
        let key = [name, format!("/{:x}", lease.id.0).as_bytes()].concat().into();
        let mut candidacy =
            self.register(client, CandidateKey { key, created: 0, lease: lease.id }, value).await?;
        let created = candidacy.key.created.unsigned_abs();
        let earlier = Range {
            created: RevisionBounds { least: 0, greatest: created - 1 },
            ..candidates(name, Order::Descending)
        };
        let mut renew_at = lease.is_renewed_here.then(|| self.node.now() + KEEP_ALIVE_INTERVAL);
        while let (_, Some(item)) = first_item(client, earlier.clone()).await? {
            self.wait_until_deleted(client, &item, lease.id, &mut renew_at).await?;
        }
        let (revision, own) = first_item(client, Range::of(candidacy.key.keys())).await?;
        candidacy.is_waiting = false;
        Ok(own
            .filter(|own| own.create_revision == created)
            .map(|_| (revision, candidacy.key.clone())))
    }

    /// The store's revision, and the key of the leader.
    ///
    /// # Errors
    /// If the read fails.
    pub async fn leader<C: ElectionClient>(
        client: &C,
        name: &[u8],
    ) -> Result<(u64, Option<Item>), C::Error> {
        first_item(client, candidates(name, Order::Ascending)).await
    }

    /// Waits for another leader than `known`, or for another proclamation. Returns the revision and the leader's key.
    ///
    /// # Errors
    /// If a read fails.
    pub async fn next_leader<C: ElectionClient>(
        &self,
        client: &C,
        name: &[u8],
        known: Option<&Item>,
    ) -> Result<(u64, Item), C::Error> {
        let mut applied = self.node.applied();
        loop {
            applied.mark_unchanged();
            match Self::leader(client, name).await? {
                (revision, Some(leader)) if Some(&leader) != known => {
                    return Ok((revision, leader));
                }
                _ => applied.changed().await.map_err(|_| C::stopped())?,
            }
        }
    }

    /// Creates the key of a candidate. If it exists already, only its value is updated.
    async fn register<C: ElectionClient>(
        &self,
        client: &C,
        key: CandidateKey,
        value: Bytes,
    ) -> Result<Candidacy<C>, C::Error> {
        let failure = vec![Operation::Range(Range::of(key.keys()))];
        let creation = Transaction { failure, ..key.put(value.clone()) };
        let registration = Some(self.begin_registration(&key.key).await);
        client.wait_until_writable().await?;
        let node = self.node.clone();
        let mut candidacy =
            Candidacy { node, client: client.clone(), key, is_waiting: false, registration };
        // The transaction may be committed after the call has ended. The task's result then deletes the new key.
        let (sender, created) = oneshot::channel();
        self.node.spawn(async move {
            let result = transact(&candidacy.client, creation).await.map(|(revision, result)| {
                (candidacy.key.created, candidacy.is_waiting) =
                    (revision.cast_signed(), result.succeeded);
                (candidacy, result)
            });
            drop(sender.send(result));
        });
        let (mut candidacy, mut result) = created.await.map_err(|_| C::stopped())??;
        candidacy.registration = None;
        if let Some(OpResultKind::Range(found)) = result.results.pop().map(|reply| reply.kind)
            && let Some(existing) = found.items.first()
        {
            candidacy.key.created = existing.create_revision.cast_signed();
            if existing.value != value {
                transact(client, candidacy.key.put(value)).await?;
            }
            candidacy.is_waiting = true;
        }
        Ok(candidacy)
    }

    /// Waits for earlier registrations of a key. Otherwise a repeated call could take over the key of an abandoned one,
    /// just before that key is deleted.
    async fn begin_registration(&self, key: &Bytes) -> OwnedMutexGuard<()> {
        let mut keys = self.registrations.lock().await;
        keys.retain(|_, turn| turn.strong_count() > 0);
        let turn = keys.get(key).and_then(Weak::upgrade).unwrap_or_default();
        keys.insert(key.clone(), Arc::downgrade(&turn));
        drop(keys);
        turn.lock_owned().await
    }

    /// Waits until an item is deleted. Meanwhile it renews `lease` whenever that is due, however busy the store is.
    async fn wait_until_deleted<C: ElectionClient>(
        &self,
        client: &C,
        item: &Item,
        lease: LeaseId,
        renew_at: &mut Option<Instant>,
    ) -> Result<(), C::Error> {
        let mut applied = self.node.applied();
        loop {
            if renew_at.is_some_and(|at| at <= self.node.now()) {
                client.write(Command::KeepAlive { lease }).await?;
                *renew_at = Some(self.node.now() + KEEP_ALIVE_INTERVAL);
            }
            applied.mark_unchanged();
            match client.read(Query::Get { key: item.key.clone() }, true).await? {
                Response::Found(current) if current.create_revision == item.create_revision => {}
                _ => return Ok(()),
            }
            let changed = match *renew_at {
                Some(at) => self.node.clock().timeout_at(at, applied.changed()).await,
                None => Some(applied.changed().await),
            };
            changed.transpose().map_err(|_| C::stopped())?;
        }
    }
}

/// Deletes the key of a candidate that is dropped while it waits.
struct Candidacy<C: ElectionClient> {
    node: LocalNode,
    client: C,
    key: CandidateKey,
    is_waiting: bool,
    /// Held until the call has received this, or else until the key is deleted.
    registration: Option<OwnedMutexGuard<()>>,
}

impl<C: ElectionClient> Drop for Candidacy<C> {
    fn drop(&mut self) {
        if self.is_waiting {
            let (client, withdrawal, registration) =
                (self.client.clone(), self.key.delete(), self.registration.take());
            self.node.spawn(async move {
                // If this fails, the key ends with its lease.
                let _ = transact(&client, withdrawal).await;
                drop(registration);
            });
        }
    }
}

/// The first of the candidates under a name, in this order of their creation.
fn candidates(name: &[u8], order: Order) -> Range {
    let keys = KeyRange::with_prefix([name, b"/"].concat().into());
    Range { limit: 1, order, sort_by: SortBy::Created, ..Range::of(keys) }
}

async fn first_item<C: ElectionClient>(
    client: &C,
    range: Range,
) -> Result<(u64, Option<Item>), C::Error> {
    let Response::Range { revision, mut found } = client.read(Query::Range(range), false).await?
    else {
        unreachable!("a range is refused or has its own response");
    };
    Ok((revision, found.items.pop()))
}

async fn transact<C: ElectionClient>(
    client: &C,
    transaction: Transaction,
) -> Result<(u64, TxnResult), C::Error> {
    let Response::Txn { revision, result } = client.write(Command::Txn(transaction)).await? else {
        unreachable!("a transaction is refused or has its own response");
    };
    Ok((revision, result))
}
