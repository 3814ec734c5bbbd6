//! Locks and elections: the candidate whose key under a name was created first holds the lock, or is the leader.
//!
//! All calls with the same lease share one key. A client may retry a call at another node while the first call is still
//! running, so a call that ends early must not delete the key. Instead the call withdraws, and the store deletes the
//! key once every call that put the key has withdrawn ([`Command::Withdraw`]).

use std::{sync::Arc, time::Duration};

use kernel::{Bytes, FormatVersion};
use kv::{
    Command, Comparison, Delete, Item, KeyRange, LeaseId, OpResultKind, Operation, Order, Put,
    Query, Range, Relation, Response, RevisionBounds, SortBy, Target, Transaction, WITHDRAW_FORMAT,
    WatchFilter,
};
use service::{LocalNode, RequestError, RequestFailure};
use tokio::sync::oneshot;

use crate::{WatchHub, change_waiter::ChangeWaiter};

/// Executes requests with the permissions of one client. A refusal by the store is an error.
pub trait ElectionClient: Clone + Send + Sync + 'static {
    /// An error in the client's protocol.
    type Error: Send;

    /// Executes a command through the log.
    fn write(&self, command: Command)
    -> impl Future<Output = Result<Response, Self::Error>> + Send;

    /// Runs a linearizable query.
    fn read(&self, query: Query) -> impl Future<Output = Result<Response, Self::Error>> + Send;

    /// Waits for a leader if the call has a deadline, because a submitted write cannot be cancelled.
    fn wait_until_writable(&self) -> impl Future<Output = Result<(), Self::Error>> + Send;

    /// The error for a node that has stopped or cannot read its tables.
    fn error(failure: RequestFailure) -> Self::Error;
}

/// The lease of a candidate.
#[derive(Clone, Copy, Debug)]
pub struct CandidateLease {
    /// Its id.
    pub id: LeaseId,
    /// How often this node renews the lease while the candidate waits. If `None`, the client renews it, so the lease
    /// expires if the client hangs.
    pub renewal_interval: Option<Duration>,
}

/// The key of a candidate.
#[derive(Clone, Debug)]
pub struct CandidateKey {
    /// The name of the election, a slash, and the lease.
    pub key: Bytes,
    /// The revision that created the key; 0 until it is created.
    pub created: i64,
    /// The lease to which it is attached.
    pub lease: LeaseId,
}

impl CandidateKey {
    /// A transaction that sets the value if this candidacy still lasts.
    #[must_use]
    pub fn put(&self, value: Bytes) -> Transaction {
        self.if_unchanged(self.put_operation(value))
    }

    /// A transaction that ends this candidacy, but no later one with the same key.
    #[must_use]
    pub fn delete(&self) -> Transaction {
        self.if_unchanged(Operation::Delete(Delete { keys: self.keys(), return_previous: false }))
    }

    /// The command that withdraws one call.
    fn withdrawal(&self, format: FormatVersion) -> Command {
        if format >= WITHDRAW_FORMAT {
            return Command::Withdraw {
                key: self.key.clone(),
                created: self.created.unsigned_abs(),
            };
        }
        // Earlier formats do not count withdrawals, so delete the key only if a single call has put it. Otherwise it
        // stays until its lease ends.
        let mut deletion = self.delete();
        deletion.comparisons.push(self.comparison(Target::Version(1)));
        Command::Txn(deletion)
    }

    fn put_operation(&self, value: Bytes) -> Operation {
        let key = self.key.clone();
        let lease = self.lease;
        Operation::Put(Put {
            key,
            value,
            lease,
            return_previous: false,
            keep_value: false,
            keep_lease: false,
        })
    }

    fn if_unchanged(&self, operation: Operation) -> Transaction {
        let comparisons = vec![self.comparison(Target::Created(self.created))];
        Transaction { comparisons, success: vec![operation], failure: vec![] }
    }

    fn comparison(&self, target: Target) -> Comparison {
        Comparison { keys: self.keys(), relation: Relation::Equal, target }
    }

    fn keys(&self) -> KeyRange {
        KeyRange::One(self.key.clone())
    }
}

/// The candidates and observers that wait at a node.
#[derive(Clone, Debug)]
pub struct Elections {
    hub: Arc<WatchHub>,
}

impl Elections {
    /// The elections of the node that `hub` belongs to.
    #[must_use]
    pub fn new(hub: &Arc<WatchHub>) -> Self {
        Self { hub: Arc::clone(hub) }
    }

    /// Waits until the client is the leader, and returns the revision and its key; `None` if the key was deleted.
    /// If the future is dropped or fails, the call is withdrawn.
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
        let revision = tokio::select! {
            biased;
            revision = self.wait_until_first(client, name, &candidacy.key, lease) => revision?,
            error = self.keep_alive(client, lease) => return Err(error),
        };
        candidacy.is_waiting = false;
        Ok(revision.map(|revision| (revision, candidacy.key.clone())))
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

    /// Waits for a leader other than `known`, or for a new proclamation. Returns the revision and the leader's key.
    ///
    /// # Errors
    /// If a read fails.
    pub async fn next_leader<C: ElectionClient>(
        &self,
        client: &C,
        name: &[u8],
        known: Option<&Item>,
    ) -> Result<(u64, Item), C::Error> {
        let mut waiter = ChangeWaiter::new(&self.hub);
        loop {
            let (revision, keys) = match Self::leader(client, name).await? {
                (revision, Some(leader)) if Some(&leader) != known => {
                    return Ok((revision, leader));
                }
                (revision, Some(leader)) => (revision, KeyRange::One(leader.key)),
                (revision, None) => (revision, candidate_keys(name)),
            };
            let filter = WatchFilter { keys, puts: true, deletions: true };
            waiter.wait(&filter, revision, None).await.map_err(C::error)?;
        }
    }

    /// Puts the key of a candidate. An existing key keeps its place in line, and its version is incremented to count
    /// this call.
    async fn register<C: ElectionClient>(
        &self,
        client: &C,
        mut key: CandidateKey,
        value: Bytes,
    ) -> Result<Candidacy<C>, C::Error> {
        let success = vec![key.put_operation(value), Operation::Range(Range::of(key.keys()))];
        let registration = Command::Txn(Transaction { success, ..Transaction::default() });
        client.wait_until_writable().await?;
        let node = self.hub.node.clone();
        let client = client.clone();
        // Register in a separate task, because the transaction may commit after the call has ended. The task's
        // `Candidacy` is then dropped, which withdraws the call.
        let (sender, registered) = oneshot::channel();
        self.hub.node.spawn(async move {
            let result = client.write(registration).await;
            drop(sender.send(result.map(|response| {
                key.created = create_revision(&response).cast_signed();
                Candidacy { node, client, key, is_waiting: true }
            })));
        });
        registered.await.map_err(|_| C::error(RequestError::Stopped.into()))?
    }

    /// Waits until no earlier candidate is left, and returns the revision; `None` if the caller's own key is gone too.
    async fn wait_until_first<C: ElectionClient>(
        &self,
        client: &C,
        name: &[u8],
        key: &CandidateKey,
        lease: CandidateLease,
    ) -> Result<Option<u64>, C::Error> {
        let created = key.created.unsigned_abs();
        let earlier = Range {
            created: RevisionBounds { least: 0, greatest: created - 1 },
            ..candidates(name, Order::Descending)
        };
        let mut waiter = ChangeWaiter::new(&self.hub);
        let mut has_waited = false;
        while let (revision, Some(item)) = first_item(client, earlier.clone()).await? {
            let filter =
                WatchFilter { keys: KeyRange::One(item.key), puts: false, deletions: true };
            waiter.wait(&filter, revision, None).await.map_err(C::error)?;
            has_waited = true;
        }
        // The winner starts with the full time to live of its lease.
        if has_waited && lease.renewal_interval.is_some() {
            client.write(Command::KeepAlive { lease: lease.id }).await?;
        }
        let (revision, own) = first_item(client, Range::of(key.keys())).await?;
        Ok(own.is_some_and(|own| own.create_revision == created).then_some(revision))
    }

    /// If this node is responsible for the lease, keeps renewing it until a renewal fails.
    async fn keep_alive<C: ElectionClient>(&self, client: &C, lease: CandidateLease) -> C::Error {
        let Some(interval) = lease.renewal_interval else {
            return std::future::pending().await;
        };
        loop {
            self.hub.node.sleep(interval).await;
            if let Err(error) = client.write(Command::KeepAlive { lease: lease.id }).await {
                return error;
            }
        }
    }
}

/// Withdraws a call that is dropped while it waits.
struct Candidacy<C: ElectionClient> {
    node: LocalNode,
    client: C,
    key: CandidateKey,
    is_waiting: bool,
}

impl<C: ElectionClient> Drop for Candidacy<C> {
    fn drop(&mut self) {
        if !self.is_waiting {
            return;
        }
        let node = self.node.clone();
        let client = self.client.clone();
        let key = self.key.clone();
        self.node.spawn(async move {
            let view = node.wait_for_local_view().await;
            if let Some(Ok(format)) = view.map(|view| FormatVersion::of_group(&view)) {
                // Do not retry, which could withdraw another call. If this fails, the key expires with its lease.
                let _ = client.write(key.withdrawal(format)).await;
            }
        });
    }
}

fn candidate_keys(name: &[u8]) -> KeyRange {
    KeyRange::with_prefix([name, b"/"].concat().into())
}

/// A range query for the first candidate under `name`, sorted by creation revision in the given order.
fn candidates(name: &[u8], order: Order) -> Range {
    Range { limit: 1, order, sort_by: SortBy::Created, ..Range::of(candidate_keys(name)) }
}

async fn first_item<C: ElectionClient>(
    client: &C,
    range: Range,
) -> Result<(u64, Option<Item>), C::Error> {
    let Response::Range { revision, mut found } = client.read(Query::Range(range)).await? else {
        unreachable!("a range is refused or has its own response");
    };
    Ok((revision, found.items.pop()))
}

/// The revision that created a candidate's key, from the response to its registration.
fn create_revision(response: &Response) -> u64 {
    if let Response::Txn { result, .. } = response
        && let Some(OpResultKind::Range(found)) = result.results.last().map(|last| &last.kind)
        && let Some(item) = found.items.first()
    {
        return item.create_revision;
    }
    unreachable!("a registration is refused or reads the key that it has put")
}
