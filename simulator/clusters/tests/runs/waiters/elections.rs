//! Locks and elections: calls that are cancelled and retried, and the cost of waiting calls.

use std::sync::Arc;

use kernel::{Bytes, FormatVersion, Wire};
use kv::{Command, KeyRange, KvMachine, LeaseId, Query, Range, Response};
use kv_service::{CandidateKey, CandidateLease, ElectionClient, Elections};
use raft::Request;
use service::{LocalNode, RequestFailure};
use tokio::sync::Semaphore;

use super::{
    kv::{start, unrelated_put},
    node::{Call, TestNode},
};

/// A client whose writes each wait for a permit, as they would at a paused node.
#[derive(Clone)]
struct Client {
    node: LocalNode,
    writes: Arc<Semaphore>,
}

impl ElectionClient for Client {
    type Error = RequestFailure;

    async fn write(&self, command: Command) -> Result<Response, RequestFailure> {
        self.writes.acquire().await.unwrap().forget();
        let response =
            self.node.submit(Request::Command { data: command.to_bytes(), session: None }).await?;
        Ok(Response::from_bytes(response).unwrap())
    }

    async fn read(&self, query: Query) -> Result<Response, RequestFailure> {
        Ok(query.respond(&self.node.local_view().await?)?)
    }

    async fn wait_until_writable(&self) -> Result<(), RequestFailure> {
        Ok(())
    }

    fn error(failure: RequestFailure) -> RequestFailure {
        failure
    }
}

struct Lock {
    node: TestNode<KvMachine>,
    elections: Elections,
}

impl Lock {
    fn new(format: FormatVersion) -> Self {
        let (node, hub) = start(format);
        Self { node, elections: Elections::new(&hub) }
    }

    fn client(&self, writes: usize) -> Client {
        Client { node: self.node.local.clone(), writes: Arc::new(Semaphore::new(writes)) }
    }

    fn lock_by(&mut self, client: Client, lease: i64) -> Call<CandidateKey> {
        self.node.write(&Command::Grant { lease: LeaseId(lease), seconds: 60 });
        let lease = CandidateLease { id: LeaseId(lease), renewal_interval: None };
        let elections = self.elections.clone();
        self.node.call(async move {
            let won = elections.campaign(&client, b"lock", lease, Bytes::new()).await.unwrap();
            won.expect("the key of a waiting call is not deleted").1
        })
    }

    fn lock(&mut self, lease: i64) -> Call<CandidateKey> {
        self.lock_by(self.client(2), lease)
    }

    /// A call that is cancelled before its first write. Each permit lets the call make one write.
    fn cancelled_call(&mut self, lease: i64) -> Arc<Semaphore> {
        let client = self.client(0);
        let writes = Arc::clone(&client.writes);
        drop(self.lock_by(client, lease));
        self.node.run();
        writes
    }

    fn allow(&mut self, writes: &Semaphore, count: usize) {
        writes.add_permits(count);
        self.node.run();
    }

    fn unlock(&mut self, key: &CandidateKey) {
        self.node.write(&Command::Txn(key.delete()));
    }

    /// The leases of the candidates, in their order.
    fn line(&self) -> Vec<i64> {
        let query = Query::Range(Range::of(KeyRange::with_prefix("lock/".into())));
        let Ok(Response::Range { mut found, .. }) = query.respond(&self.node.view()) else {
            panic!("no range")
        };
        found.items.sort_by_key(|item| item.create_revision);
        found.items.iter().map(|item| item.lease.0).collect()
    }
}

/// The last format before withdrawals are counted, and the latest format.
const FORMATS: [FormatVersion; 2] = [FormatVersion(13), FormatVersion::LATEST];

#[test]
fn a_cancelled_call_does_not_release_the_lock_that_its_retry_holds() {
    for (format, writes_before) in FORMATS.into_iter().flat_map(|format| [(format, 0), (format, 1)])
    {
        let mut lock = Lock::new(format);
        let cancelled = lock.cancelled_call(1);
        lock.allow(&cancelled, writes_before);
        let held = lock.lock(1).result().expect("the lock is free");
        let mut other = lock.lock(2);
        lock.allow(&cancelled, 2 - writes_before);
        assert_eq!(cancelled.available_permits(), 0, "it has registered and withdrawn");
        assert!(other.result().is_none(), "two clients hold the lock");
        lock.unlock(&held);
        assert!(other.result().is_some());
    }
}

#[test]
fn a_cancelled_call_does_not_remove_its_waiting_retry_from_the_line() {
    for (format, writes_before) in FORMATS.into_iter().flat_map(|format| [(format, 0), (format, 1)])
    {
        let mut lock = Lock::new(format);
        let held = lock.lock(1).result().unwrap();
        let cancelled = lock.cancelled_call(2);
        lock.allow(&cancelled, writes_before);
        let mut repeated = lock.lock(2);
        let _later = lock.lock(3);
        lock.allow(&cancelled, 2 - writes_before);
        assert_eq!(lock.line(), [1, 2, 3]);
        lock.unlock(&held);
        assert!(repeated.result().is_some());
    }
}

#[test]
fn a_cancelled_call_leaves_no_key() {
    for format in FORMATS {
        let mut lock = Lock::new(format);
        let _holder = lock.lock(1);
        let waiting = lock.lock(2);
        assert_eq!(lock.line(), [1, 2]);
        drop(waiting);
        let cancelled = lock.cancelled_call(3);
        lock.allow(&cancelled, 2);
        assert_eq!(lock.line(), [1]);
    }
}

#[test]
fn a_key_is_deleted_when_the_last_of_its_calls_is_cancelled() {
    for order in [[0, 1, 2], [2, 1, 0], [1, 2, 0]] {
        let mut lock = Lock::new(FormatVersion::LATEST);
        let _holder = lock.lock(1);
        let mut calls = [2; 3].map(|lease| Some(lock.lock(lease)));
        for call in order {
            assert_eq!(lock.line(), [1, 2]);
            calls[call] = None;
            lock.node.run();
        }
        assert_eq!(lock.line(), [1]);
    }
}

#[test]
fn a_late_withdrawal_leaves_a_later_key_alone() {
    for format in FORMATS {
        let mut lock = Lock::new(format);
        let cancelled = lock.cancelled_call(1);
        lock.allow(&cancelled, 1);
        let first = lock.lock(1).result().unwrap();
        lock.unlock(&first);
        assert!(lock.lock(1).result().is_some());
        lock.allow(&cancelled, 1);
        assert_eq!(lock.line(), [1]);
    }
}

#[test]
fn the_cost_of_a_write_does_not_grow_with_waiting_candidates_and_they_win_in_order() {
    let cost = |count: i64| {
        let mut lock = Lock::new(FormatVersion::LATEST);
        let mut calls: Vec<_> = (0..=count).map(|number| lock.lock(1000 - number)).collect();
        let cost = lock.node.cost_of_writes(unrelated_put);
        while !calls.is_empty() {
            let held = calls.remove(0).result().expect("the first one wins");
            assert!(calls.iter_mut().all(|call| call.result().is_none()));
            lock.unlock(&held);
        }
        cost
    };
    assert_eq!(cost(100), cost(1));
}

#[test]
fn the_cost_of_a_write_does_not_grow_with_the_number_of_observers() {
    let cost = |count: usize| {
        let mut lock = Lock::new(FormatVersion::LATEST);
        let first = lock.lock(1).result().unwrap();
        let _second = lock.lock(2);
        // Half of the observers observe an election without candidates.
        let observe = |name: &'static [u8]| {
            let elections = lock.elections.clone();
            let client = lock.client(0);
            lock.node.call(async move {
                let (_, known) = Elections::leader(&client, name).await.unwrap();
                elections.next_leader(&client, name, known.as_ref()).await.unwrap().1.lease
            })
        };
        let mut observers: Vec<_> =
            [&b"lock"[..], b"empty"].repeat(count).into_iter().map(observe).collect();
        let cost = lock.node.cost_of_writes(unrelated_put);
        lock.unlock(&first);
        let seen: Vec<_> = observers.iter_mut().map(Call::result).collect();
        assert_eq!(seen, [Some(LeaseId(2)), None].repeat(count));
        cost
    };
    assert_eq!(cost(100), cost(1));
}
