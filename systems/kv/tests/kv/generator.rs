//! Random commands and queries. They use few keys, so that they affect each other.

use bytes::Bytes;
use kernel::Rng;
use kv::{
    Access, Alarm, AlarmKind, Caller, Command, Comparison, Delete, Expect, KeyRange, LeaseId,
    Model, Operation, Order, Permission, Put, Query, Range, Relation, RevisionBounds, SortBy,
    Target, Transaction, User, auth::AuthChange,
};

/// A few keys, some of which are prefixes of others.
pub(crate) const KEYS: [&[u8]; 12] = [
    b"",
    b"a",
    b"aa",
    b"aa\x00",
    b"aab",
    b"ab",
    b"b",
    b"b/1",
    b"b/2",
    b"b\xff",
    b"\xff",
    b"\xff\xff",
];

/// The maximum depth of nested transactions.
const DEPTH_MAX: u64 = 2;

/// Generates commands and queries.
pub(crate) struct Generator {
    pub(crate) rng: Rng,
}

impl Generator {
    pub(crate) fn new(seed: u64) -> Self {
        Self { rng: Rng::new(seed) }
    }

    pub(crate) fn command(&mut self, model: &Model) -> Command {
        let command = match self.rng.below(12) {
            0 => Command::Auth(self.change()),
            1 if self.rng.ratio(1, 8) => Command::RaiseAlarm(self.alarm()),
            1 => Command::DisarmAlarm(self.alarm()),
            _ => self.command_of_data(model),
        };
        command.by(self.caller(model))
    }

    /// Usually a valid caller if authentication is on; sometimes an invalid one, or none.
    fn caller(&mut self, model: &Model) -> Option<Caller> {
        if !self.rng.ratio(if model.auth.is_on { 9 } else { 1 }, 10) {
            return None;
        }
        let user = if self.rng.ratio(1, 3) { String::from("root") } else { self.name() };
        let age = if self.rng.ratio(1, 10) { 1 } else { 0 };
        Some(Caller { auth_revision: model.auth.revision - age, user })
    }

    fn change(&mut self) -> AuthChange {
        let name = self.name();
        let role = self.name();
        match self.rng.below(16) {
            0 => AuthChange::Disable,
            1..4 => AuthChange::Enable { key: self.value() },
            4..6 => AuthChange::AddUser {
                name,
                user: User {
                    no_password: self.rng.ratio(1, 4),
                    password: self.value(),
                    roles: vec![],
                },
            },
            6 => AuthChange::DeleteUser { name },
            7 => AuthChange::SetPassword { name, password: self.value() },
            8..11 => AuthChange::GrantRole { user: name, role },
            11 => AuthChange::RevokeRole { user: name, role },
            12 => AuthChange::AddRole { name },
            13 if self.rng.ratio(1, 8) => AuthChange::DeleteRole { name },
            13 | 14 => AuthChange::GrantPermission { role, permission: self.permission() },
            _ => AuthChange::RevokePermission { role, keys: self.keys() },
        }
    }

    /// Grants a permission to a role, or revokes one.
    pub(crate) fn permission_change(&mut self, role: &str) -> Command {
        let role = String::from(role);
        Command::Auth(if self.rng.ratio(2, 3) {
            AuthChange::GrantPermission { role, permission: self.permission() }
        } else {
            AuthChange::RevokePermission { role, keys: self.keys() }
        })
    }

    fn permission(&mut self) -> Permission {
        let accesses = [Access::Read, Access::Write, Access::ReadWrite];
        let access = *self.rng.pick(&accesses).expect("some accesses");
        // Sometimes the permission covers nearly all keys; otherwise the role could hardly do anything.
        let keys =
            if self.rng.ratio(1, 3) { KeyRange::From(Bytes::from("a")) } else { self.keys() };
        Permission { keys, access }
    }

    /// A name for a user or a role. Occasionally the name is empty, which the store refuses.
    fn name(&mut self) -> String {
        let names = ["root", "anna", "bert", "root", "anna", "bert", "root", "anna", "bert", ""];
        String::from(*self.rng.pick(&names).expect("some names"))
    }

    fn alarm(&mut self) -> Alarm {
        let corrupt = self.rng.ratio(1, 3);
        let kind = if corrupt { AlarmKind::Corrupt } else { AlarmKind::NoSpace };
        Alarm { kind, member: self.rng.below(2) }
    }

    pub(crate) fn command_of_data(&mut self, model: &Model) -> Command {
        match self.rng.below(22) {
            0..6 => self.put(model),
            6..9 => Command::Delete { key: self.key(), expect: self.expect(model) },
            9..12 => Command::Txn(self.transaction(model, DEPTH_MAX)),
            12..15 => Command::Txn(self.operation(model, 0).into_transaction()),
            15 if self.rng.ratio(1, 3) => Command::Compact { revision: self.revision(model) },
            15 if self.rng.ratio(1, 4) => {
                Command::CompactPast { revision: model.revision - self.rng.below(2) }
            }
            15..17 => Command::Grant { lease: self.lease(), seconds: self.rng.below(20) },
            17 => Command::Revoke { lease: self.lease() },
            18 if self.rng.ratio(1, 2) => Command::KeepAlive { lease: self.lease() },
            18 => {
                let count = self.rng.below(4);
                Command::KeepAliveMany { leases: (0..count).map(|_| self.lease()).collect() }
            }
            19 => Command::TimeLeft { lease: self.lease(), with_keys: self.rng.ratio(1, 2) },
            _ => self.withdrawal(model),
        }
    }

    /// A withdrawal, usually from a key with a lease, because it has no effect on other keys.
    fn withdrawal(&mut self, model: &Model) -> Command {
        let is_any = self.rng.ratio(1, 4);
        let items: Vec<_> =
            model.items.values().filter(|item| is_any || item.lease.is_some()).collect();
        match self.rng.pick(&items) {
            Some(item) => {
                let created = item.create_revision - u64::from(self.rng.ratio(1, 8));
                Command::Withdraw { key: item.key.clone(), created }
            }
            None => Command::Withdraw { key: self.key(), created: self.revision(model) },
        }
    }

    pub(crate) fn query(&mut self, model: &Model) -> Query {
        let query = match self.rng.below(16) {
            0 => Query::Users,
            1 => Query::Roles,
            2 => Query::RolesOf { user: self.name() },
            3 => Query::Permissions { role: self.name() },
            4 => Query::AuthStatus,
            5 => Query::Alarms,
            6 => Query::CheckRoot,
            7 => Query::CheckWatch(self.keys()),
            _ => self.query_of_data(model),
        };
        query.by(self.caller(model))
    }

    pub(crate) fn query_of_data(&mut self, model: &Model) -> Query {
        match self.rng.below(8) {
            0 => Query::Get { key: self.key() },
            1 | 2 => {
                let after = self.rng.ratio(1, 2).then(|| self.key());
                Query::List { prefix: self.key(), after, limit: self.small_number() }
            }
            3..6 => Query::Range(self.range(model)),
            6 => Query::ReadTxn(Transaction {
                comparisons: vec![self.comparison(model)],
                success: vec![Operation::Range(self.range(model))],
                failure: vec![Operation::Range(self.range(model)).into_transaction()]
                    .into_iter()
                    .map(Operation::Transaction)
                    .collect(),
            }),
            _ => Query::Leases,
        }
    }

    /// All items from a key on, at a revision.
    pub(crate) fn range_from(&mut self, key: &'static [u8], revision: u64) -> Range {
        Range { revision, ..Range::of(KeyRange::From(Bytes::from_static(key))) }
    }

    fn put(&mut self, model: &Model) -> Command {
        Command::Put { key: self.key(), value: self.value(), expect: self.expect(model) }
    }

    fn expect(&mut self, model: &Model) -> Expect {
        match self.rng.below(8) {
            0 => Expect::Absent,
            1 => Expect::Value(self.value()),
            2 => Expect::Revision(self.revision(model)),
            _ => Expect::Any,
        }
    }

    fn transaction(&mut self, model: &Model, depth: u64) -> Transaction {
        let comparisons = (0..self.rng.below(3)).map(|_| self.comparison(model)).collect();
        Transaction {
            comparisons,
            success: self.operations(model, depth),
            failure: self.operations(model, depth),
        }
    }

    fn operations(&mut self, model: &Model, depth: u64) -> Vec<Operation> {
        (0..self.rng.below(4)).map(|_| self.operation(model, depth)).collect()
    }

    fn operation(&mut self, model: &Model, depth: u64) -> Operation {
        match self.rng.below(if depth == 0 { 7 } else { 8 }) {
            0 | 1 => Operation::Range(self.range(model)),
            2..5 => Operation::Put(Put {
                key: self.key(),
                value: self.value(),
                lease: if self.rng.ratio(1, 3) { self.lease() } else { LeaseId::NONE },
                return_previous: self.rng.ratio(1, 2),
                keep_value: self.rng.ratio(1, 8),
                keep_lease: self.rng.ratio(1, 8),
            }),
            5 | 6 => Operation::Delete(Delete {
                keys: self.keys(),
                return_previous: self.rng.ratio(1, 2),
            }),
            _ => Operation::Transaction(self.transaction(model, depth - 1)),
        }
    }

    fn comparison(&mut self, model: &Model) -> Comparison {
        let relations = [Relation::Equal, Relation::Greater, Relation::Less, Relation::NotEqual];
        let relation = *self.rng.pick(&relations).expect("some relations");
        let number = self.revision(model).cast_signed() - 1;
        let target = match self.rng.below(5) {
            0 => Target::Version(number % 3),
            1 => Target::Created(number),
            2 => Target::Modified(number),
            3 => Target::Value(self.value()),
            _ => Target::Lease(self.lease().0),
        };
        Comparison { keys: self.keys(), relation, target }
    }

    fn range(&mut self, model: &Model) -> Range {
        let orders = [Order::Any, Order::Any, Order::Ascending, Order::Descending];
        let by = [
            SortBy::Key,
            SortBy::Key,
            SortBy::Version,
            SortBy::Created,
            SortBy::Modified,
            SortBy::Value,
        ];
        Range {
            keys: self.keys(),
            limit: self.small_number(),
            revision: if self.rng.ratio(1, 2) { 0 } else { self.revision(model) },
            order: *self.rng.pick(&orders).expect("some orders"),
            sort_by: *self.rng.pick(&by).expect("some fields"),
            keys_only: self.rng.ratio(1, 6),
            count_only: self.rng.ratio(1, 6),
            modified: self.bounds(model),
            created: self.bounds(model),
        }
    }

    fn bounds(&mut self, model: &Model) -> RevisionBounds {
        let mut bound = || if self.rng.ratio(1, 6) { self.revision(model) } else { 0 };
        RevisionBounds { least: bound(), greatest: bound() }
    }

    fn keys(&mut self) -> KeyRange {
        match self.rng.below(4) {
            0 | 1 => KeyRange::One(self.key()),
            2 => KeyRange::Range(self.key(), self.key()),
            _ => KeyRange::From(self.key()),
        }
    }

    fn key(&mut self) -> Bytes {
        // The empty key is rarely chosen, because it is refused before anything else is checked.
        let first = usize::from(!self.rng.ratio(1, 50));
        Bytes::from_static(self.rng.pick(&KEYS[first..]).expect("there are keys"))
    }

    fn value(&mut self) -> Bytes {
        Bytes::from(self.rng.below(3).to_string())
    }

    fn lease(&mut self) -> LeaseId {
        let leases = [LeaseId(1), LeaseId(2), LeaseId(3), LeaseId(-4), LeaseId(i64::MAX)];
        *self.rng.pick(&leases).expect("some leases")
    }

    fn revision(&mut self, model: &Model) -> u64 {
        self.rng.below(model.revision + 2)
    }

    fn small_number(&mut self) -> u32 {
        u32::try_from(self.rng.below(6)).expect("below 6")
    }
}
