//! The model: a simple implementation of the store, without tables, bytes or replicas. Tests compare the state machine
//! with it, and readers can look up here what is correct.

mod auth;

use alloc::{
    collections::{BTreeMap, BTreeSet},
    vec::Vec,
};

use bytes::Bytes;
use kernel::ClusterTime;

use crate::{
    PAGE_BYTES_MAX,
    alarm::{Alarm, AlarmKind, concerns_data},
    command::{Command, Expect, check_key},
    failure::Failure,
    item::{Item, LeaseId},
    query::{Query, page_limit},
    range::{Order, Range, RangeResult, SortBy},
    response::Response,
    transaction::{Comparison, Operation, Put, Relation, Target, Transaction},
    txn_result::{OpResult, OpResultKind, TxnResult},
};

pub use auth::Auth;

const SECOND_NS: u64 = 1_000_000_000;

/// A key/value store.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Model {
    /// The current revision.
    pub revision: u64,
    /// The current items.
    pub items: BTreeMap<Bytes, Item>,
    /// The items at each revision.
    pub history: BTreeMap<u64, BTreeMap<Bytes, Item>>,
    /// The revision of the last compaction, which is the oldest one that can be read.
    pub compact_revision: Option<u64>,
    /// The length of each lease in seconds, and when it expires.
    pub leases: BTreeMap<LeaseId, (u64, ClusterTime)>,
    /// The number of withdrawals from each key since it got its lease, indexed by the key and its creation revision.
    pub withdrawals: BTreeMap<(Bytes, u64), u64>,
    /// Cluster time.
    pub now: ClusterTime,
    /// When the current term began.
    pub term_start: ClusterTime,
    /// Users and roles.
    pub auth: Auth,
    /// The raised alarms.
    pub alarms: BTreeSet<Alarm>,
}

impl Default for Model {
    fn default() -> Self {
        let history = BTreeMap::from([(1, BTreeMap::new())]);
        Self {
            revision: 1,
            items: BTreeMap::new(),
            history,
            compact_revision: None,
            leases: BTreeMap::new(),
            term_start: ClusterTime(0),
            withdrawals: BTreeMap::new(),
            now: ClusterTime(0),
            auth: Auth::default(),
            alarms: BTreeSet::new(),
        }
    }
}

impl Model {
    /// Executes a command.
    pub fn apply(&mut self, command: &Command) -> Response {
        if let Err(invalid) = command.check() {
            return Response::Invalid(invalid);
        }
        let (caller, command) = command.parts();
        let has = |kind| self.alarms.iter().any(|alarm| alarm.kind == kind);
        if has(AlarmKind::Corrupt) && concerns_data(command) {
            return Response::Failed(Failure::Corrupt);
        }
        if let Some(failure) = self.check_permission(caller, command) {
            return Response::Failed(Failure::Auth(failure));
        }
        if has(AlarmKind::NoSpace) && command.needs_space() {
            return Response::Failed(Failure::NoSpace);
        }
        match command {
            Command::Put { key, value, expect } => self.put_if(key, value, expect),
            Command::Delete { key, expect } => self.delete_if(key, expect),
            Command::Txn(transaction) => self.transact(transaction),
            Command::CompactPast { revision } if *revision == self.revision => {
                self.end_revision(true);
                self.compact(self.revision)
            }
            Command::Compact { revision } | Command::CompactPast { revision } => {
                self.compact(*revision)
            }
            Command::Ceiling(_) => Response::Revision(self.revision),
            Command::Grant { lease, seconds } => self.grant(*lease, *seconds),
            Command::Revoke { lease } => self.revoke(*lease),
            Command::KeepAlive { lease } => {
                let seconds = self.leases.get(lease).map_or(0, |(seconds, _)| *seconds);
                self.restart_lease(*lease);
                Response::Granted { lease: *lease, seconds, revision: self.revision }
            }
            Command::KeepAliveMany { leases } => {
                let seconds_of = |lease| self.leases.get(lease).map_or(0, |(seconds, _)| *seconds);
                let seconds = leases.iter().map(seconds_of).collect();
                leases.iter().for_each(|lease| self.restart_lease(*lease));
                Response::KeptAlive { revision: self.revision, seconds }
            }
            Command::TimeLeft { lease, with_keys } => self.time_left(*lease, *with_keys),
            Command::Withdraw { key, created } => self.withdraw(key, *created),
            Command::Auth(change) => match self.auth.change(change) {
                Ok(()) => Response::Revision(self.revision),
                Err(failure) => Response::Failed(Failure::Auth(failure)),
            },
            Command::RaiseAlarm(alarm) => {
                self.alarms.insert(*alarm);
                Response::Alarms { revision: self.revision, alarms: alloc::vec![*alarm] }
            }
            Command::DisarmAlarm(alarm) => {
                let alarms = self.alarms.take(alarm).into_iter().collect();
                Response::Alarms { revision: self.revision, alarms }
            }
            Command::AsUser { .. } => panic!("nested callers are refused as malformed"),
        }
    }

    /// A new term begins.
    pub const fn begin_term(&mut self) {
        self.term_start = self.now;
    }

    fn lease_end(&self, (seconds, deadline): (u64, ClusterTime)) -> ClusterTime {
        kernel::lease::end(deadline, core::time::Duration::from_secs(seconds), self.term_start)
    }

    /// Ends the leases that have expired.
    pub fn tick(&mut self) {
        let mut deadline: Vec<(ClusterTime, LeaseId)> = self
            .leases
            .iter()
            .map(|(id, lease)| (self.lease_end(*lease), *id))
            .filter(|(deadline, _)| *deadline <= self.now)
            .collect();
        deadline.sort_by_key(|(deadline, lease)| (*deadline, lease.to_key()));
        for (_, lease) in deadline {
            self.revoke(lease);
        }
    }

    /// Runs a query.
    #[must_use]
    pub fn query(&self, query: &Query) -> Response {
        let (caller, query) = match query {
            Query::AsUser { caller, query } => (Some(caller), &**query),
            query => (None, query),
        };
        if let Some(failure) = self.check_query_permission(caller, query) {
            return Response::Failed(Failure::Auth(failure));
        }
        let revision = self.revision;
        match query {
            Query::Get { key } => match (check_key(key), self.items.get(key)) {
                (Err(invalid), _) => Response::Invalid(invalid),
                (Ok(()), Some(item)) => Response::Found(item.clone()),
                (Ok(()), None) => Response::Missing,
            },
            Query::List { prefix, after, limit } => {
                self.list(prefix, after.as_ref(), page_limit(*limit))
            }
            Query::Range(range) if range.keys.first().is_empty() => {
                Response::Failed(Failure::KeyEmpty)
            }
            Query::Range(range) => match self.check_revision(range) {
                Some(failure) => Response::Failed(failure),
                None => Response::Range { revision: self.revision, found: self.read(range) },
            },
            Query::ReadTxn(transaction) if transaction.writes() => {
                Response::Invalid(crate::Invalid::Malformed)
            }
            Query::ReadTxn(transaction) => self.clone().transact(transaction),
            Query::Leases => {
                let mut leases: Vec<LeaseId> = self.leases.keys().copied().collect();
                leases.sort_by_key(|lease| lease.to_key());
                Response::Leases { revision, leases }
            }
            Query::AsUser { .. } => Response::Invalid(crate::Invalid::Malformed),
            Query::CheckWatch(_) | Query::CheckRoot => Response::Revision(revision),
            Query::Alarms => {
                Response::Alarms { revision, alarms: self.alarms.iter().copied().collect() }
            }
            other => self.auth.query(other, revision),
        }
    }

    fn put_if(&mut self, key: &Bytes, value: &Bytes, expect: &Expect) -> Response {
        if let Some(mismatch) = self.mismatch(key, expect) {
            return mismatch;
        }
        let previous_revision = self.items.get(key).map(|item| item.mod_revision);
        self.set(key, value.clone(), LeaseId::NONE);
        self.end_revision(true);
        let version = self.items[key].version;
        Response::Put { revision: self.revision, version, previous_revision }
    }

    fn delete_if(&mut self, key: &Bytes, expect: &Expect) -> Response {
        if let Some(mismatch) = self.mismatch(key, expect) {
            return mismatch;
        }
        let was_there = self.items.remove(key).is_some();
        self.end_revision(was_there);
        Response::Deleted { was_there, revision: self.revision }
    }

    fn withdraw(&mut self, key: &Bytes, created: u64) -> Response {
        if let Some(item) = self
            .items
            .get(key)
            .filter(|item| item.create_revision == created && item.lease.is_some())
        {
            let withdrawals = self.withdrawals.entry((key.clone(), created)).or_default();
            *withdrawals += 1;
            if *withdrawals == item.version {
                self.items.remove(key);
                self.end_revision(true);
            }
        }
        Response::Revision(self.revision)
    }

    fn mismatch(&self, key: &Bytes, expect: &Expect) -> Option<Response> {
        let current = self.items.get(key);
        let is_met = match expect {
            Expect::Any => true,
            Expect::Absent | Expect::Revision(0) => current.is_none(),
            Expect::Value(value) => current.is_some_and(|item| item.value == value),
            Expect::Revision(revision) => {
                current.is_some_and(|item| item.mod_revision == *revision)
            }
        };
        (!is_met).then(|| Response::Mismatch { current: current.map(|item| item.mod_revision) })
    }

    /// Puts a key at the next revision.
    fn set(&mut self, key: &Bytes, value: Bytes, lease: LeaseId) {
        let mod_revision = self.revision + 1;
        let current = self.items.get(key);
        let item = Item {
            key: key.clone(),
            value,
            create_revision: current.map_or(mod_revision, |item| item.create_revision),
            mod_revision,
            version: current.map_or(1, |item| item.version + 1),
            lease,
        };
        if current.is_some_and(|current| current.lease != lease) {
            self.withdrawals.remove(&(key.clone(), item.create_revision));
        }
        self.items.insert(key.clone(), item);
    }

    fn end_revision(&mut self, has_changed: bool) {
        if has_changed {
            self.revision += 1;
            self.history.insert(self.revision, self.items.clone());
        }
    }

    fn transact(&mut self, transaction: &Transaction) -> Response {
        if let Err(failure) = transaction.check() {
            return Response::Failed(failure);
        }
        let snapshot = self.clone();
        if let Some(failure) = snapshot.check_operations(transaction) {
            return Response::Failed(failure);
        }
        let mut has_changed = false;
        let result = self.execute(transaction, &snapshot, &mut has_changed);
        self.end_revision(has_changed);
        Response::Txn { revision: self.revision, result }
    }

    fn branch<'a>(&self, transaction: &'a Transaction) -> (bool, &'a [Operation]) {
        let succeeded = transaction.comparisons.iter().all(|comparison| self.is_met(comparison));
        (succeeded, if succeeded { &transaction.success } else { &transaction.failure })
    }

    fn is_met(&self, comparison: &Comparison) -> bool {
        let is_met_by = |item: Option<&Item>| {
            let number = |of: fn(&Item) -> u64| item.map_or(0, of).cast_signed();
            let order = match &comparison.target {
                Target::Version(expected) => number(|item| item.version).cmp(expected),
                Target::Created(expected) => number(|item| item.create_revision).cmp(expected),
                Target::Modified(expected) => number(|item| item.mod_revision).cmp(expected),
                Target::Lease(expected) => item.map_or(0, |item| item.lease.0).cmp(expected),
                Target::Value(expected) => match item {
                    Some(item) => item.value.cmp(expected),
                    None => return false,
                },
            };
            match comparison.relation {
                Relation::Equal => order.is_eq(),
                Relation::Greater => order.is_gt(),
                Relation::Less => order.is_lt(),
                Relation::NotEqual => order.is_ne(),
            }
        };
        let mut items =
            self.items.values().filter(|item| comparison.keys.contains(&item.key)).peekable();
        if items.peek().is_none() {
            is_met_by(None)
        } else {
            items.all(|item| is_met_by(Some(item)))
        }
    }

    /// The reason to refuse the transaction, if there is one. Puts are checked before reads, and a put's key is checked
    /// before its lease.
    fn check_operations(&self, transaction: &Transaction) -> Option<Failure> {
        self.first_failure(transaction, &|operation| match operation {
            Operation::Put(put)
                if (put.keep_value || put.keep_lease) && !self.items.contains_key(&put.key) =>
            {
                Some(Failure::KeyNotFound)
            }
            Operation::Put(put) => (put.lease.is_some() && !self.leases.contains_key(&put.lease))
                .then_some(Failure::LeaseNotFound),
            _ => None,
        })
        .or_else(|| {
            self.first_failure(transaction, &|operation| match operation {
                Operation::Range(range) => self.check_revision(range),
                _ => None,
            })
        })
    }

    fn first_failure(
        &self,
        transaction: &Transaction,
        check: &dyn Fn(&Operation) -> Option<Failure>,
    ) -> Option<Failure> {
        self.branch(transaction).1.iter().find_map(|operation| match operation {
            Operation::Transaction(inner) => self.first_failure(inner, check),
            other => check(other),
        })
    }

    /// Executes the operations. Comparisons see the store as it was before the transaction, which is `snapshot`.
    fn execute(
        &mut self,
        transaction: &Transaction,
        snapshot: &Self,
        has_changed: &mut bool,
    ) -> TxnResult {
        let (succeeded, operations) = snapshot.branch(transaction);
        let mut results = Vec::new();
        for operation in operations {
            let kind = match operation {
                Operation::Range(range) => OpResultKind::Range(self.read(range)),
                Operation::Put(put) => {
                    *has_changed = true;
                    self.execute_put(put)
                }
                Operation::Delete(delete) => {
                    let is_deleted = |key: &Bytes, _: &mut Item| delete.keys.contains(key);
                    let previous: Vec<Item> =
                        self.items.extract_if(.., is_deleted).map(|(_, item)| item).collect();
                    *has_changed |= !previous.is_empty();
                    let count = previous.len() as u64;
                    let previous = if delete.return_previous { previous } else { Vec::new() };
                    OpResultKind::Deleted { count, previous }
                }
                Operation::Transaction(inner) => {
                    OpResultKind::Transaction(self.execute(inner, snapshot, has_changed))
                }
            };
            results.push(OpResult { revision: self.revision + u64::from(*has_changed), kind });
        }
        TxnResult { succeeded, results }
    }

    fn execute_put(&mut self, put: &Put) -> OpResultKind {
        let current = self.items.get(&put.key).cloned();
        let mut value = put.value.clone();
        let mut lease = put.lease;
        if let Some(item) = &current {
            value = if put.keep_value { item.value.clone() } else { value };
            lease = if put.keep_lease { item.lease } else { lease };
        }
        self.set(&put.key, value, lease);
        OpResultKind::Put(if put.return_previous { current } else { None })
    }

    fn check_revision(&self, range: &Range) -> Option<Failure> {
        if range.revision > self.revision {
            return Some(Failure::FutureRevision);
        }
        let is_compacted =
            range.revision > 0 && range.revision < self.compact_revision.unwrap_or(0);
        is_compacted.then_some(Failure::Compacted)
    }

    fn read(&self, range: &Range) -> RangeResult {
        let items_then = match range.revision {
            0 => &self.items,
            revision if revision == self.revision => &self.items,
            revision => &self.history[&revision],
        };
        let all: Vec<Item> =
            items_then.values().filter(|item| range.keys.contains(&item.key)).cloned().collect();
        let count = all.len() as u64;
        if range.count_only {
            return RangeResult { count, ..RangeResult::default() };
        }
        let limit = if range.limit == 0 { usize::MAX } else { range.limit as usize };
        let is_bounded = [range.modified, range.created].iter().any(|b| b.least + b.greatest > 0);
        let mut items = all;
        if range.order == Order::Any && !is_bounded {
            items.truncate(limit.saturating_add(1));
        }
        items.retain(|item| {
            [(range.modified, item.mod_revision), (range.created, item.create_revision)].iter().all(
                |(bounds, revision)| {
                    *revision >= bounds.least
                        && (bounds.greatest == 0 || *revision <= bounds.greatest)
                },
            )
        });
        match range.sort_by {
            SortBy::Key => {}
            SortBy::Version => items.sort_by_key(|item| item.version),
            SortBy::Created => items.sort_by_key(|item| item.create_revision),
            SortBy::Modified => items.sort_by_key(|item| item.mod_revision),
            SortBy::Value => items.sort_by_key(|item| item.value.clone()),
        }
        if range.order == Order::Descending {
            // Items that are equal stay ordered by key.
            items.reverse();
            let by = range.sort_by;
            items
                .chunk_by_mut(|a, b| sort_key(a, by) == sort_key(b, by))
                .for_each(<[Item]>::reverse);
        }
        let more = items.len() > limit;
        items.truncate(limit);
        if range.keys_only {
            items.iter_mut().for_each(|item| item.value = Bytes::new());
        }
        RangeResult { items, count, more }
    }

    fn compact(&mut self, revision: u64) -> Response {
        if self.compact_revision.is_some_and(|compact_revision| revision <= compact_revision) {
            return Response::Failed(Failure::Compacted);
        }
        if revision > self.revision {
            return Response::Failed(Failure::FutureRevision);
        }
        self.compact_revision = Some(revision);
        self.history.retain(|at, _| *at >= revision);
        Response::Revision(self.revision)
    }

    fn grant(&mut self, lease: LeaseId, seconds: u64) -> Response {
        if !lease.is_some() || self.leases.contains_key(&lease) {
            return Response::Failed(Failure::LeaseExists);
        }
        if seconds > 9_000_000_000 {
            return Response::Failed(Failure::LeaseTooLong);
        }
        let seconds = seconds.max(2);
        self.leases.insert(lease, (seconds, ClusterTime(0)));
        self.restart_lease(lease);
        Response::Granted { lease, seconds, revision: self.revision }
    }

    fn restart_lease(&mut self, lease: LeaseId) {
        if let Some((seconds, deadline)) = self.leases.get_mut(&lease) {
            *deadline = ClusterTime(self.now.0.saturating_add(seconds.saturating_mul(SECOND_NS)));
        }
    }

    fn revoke(&mut self, lease: LeaseId) -> Response {
        if self.leases.remove(&lease).is_none() {
            return Response::Failed(Failure::LeaseNotFound);
        }
        let count_before = self.items.len();
        self.items.retain(|_, item| item.lease != lease);
        self.end_revision(self.items.len() < count_before);
        Response::Revision(self.revision)
    }

    fn time_left(&self, lease: LeaseId, with_keys: bool) -> Response {
        let revision = self.revision;
        let Some((granted, deadline)) = self.leases.get(&lease) else {
            return Response::TimeLeft { seconds: -1, granted: 0, keys: Vec::new(), revision };
        };
        let end = self.lease_end((*granted, *deadline));
        let seconds = (end.0.saturating_sub(self.now.0) / SECOND_NS).cast_signed();
        let is_attached = |item: &&Item| with_keys && item.lease == lease;
        let keys = self.items.values().filter(is_attached).map(|item| item.key.clone()).collect();
        Response::TimeLeft { seconds, granted: *granted, keys, revision }
    }

    fn list(&self, prefix: &Bytes, after: Option<&Bytes>, limit: usize) -> Response {
        let mut items = Vec::new();
        let mut bytes = 0;
        for item in self.items.values() {
            if !item.key.starts_with(prefix) || after.is_some_and(|after| item.key <= *after) {
                continue;
            }
            bytes += item.key.len() + item.value.len();
            if items.len() == limit || (bytes > PAGE_BYTES_MAX && !items.is_empty()) {
                return Response::Page { items, more: true };
            }
            items.push(item.clone());
        }
        Response::Page { items, more: false }
    }
}

/// The field to sort by, as bytes.
fn sort_key(item: &Item, by: SortBy) -> Bytes {
    let number = |number: u64| Bytes::copy_from_slice(&number.to_be_bytes());
    match by {
        SortBy::Key => item.key.clone(),
        SortBy::Version => number(item.version),
        SortBy::Created => number(item.create_revision),
        SortBy::Modified => number(item.mod_revision),
        SortBy::Value => item.value.clone(),
    }
}
