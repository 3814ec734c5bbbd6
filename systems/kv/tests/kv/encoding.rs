//! The encoding of every type, as it is stored in existing logs. Lines may be added here, but never changed.

use std::fmt::{Debug, Write as _};

use bytes::Bytes;
use kernel::Wire;
use kv::{
    Access, Alarm, AlarmKind, AuthFailure, Caller, Command, Comparison, Delete, Expect, Failure,
    Invalid, Item, KeyRange, LeaseId, OpResult, OpResultKind, Operation, Order, Permission, Put,
    Query, Range, RangeResult, Relation, Response, RevisionBounds, SortBy, Target, Transaction,
    TxnResult, User, auth::AuthChange,
};

fn assert_encoding<T: Wire + PartialEq + Debug>(value: &T, golden: &str) {
    let bytes = value.to_bytes();
    let mut hex = String::new();
    for byte in &bytes {
        let _ = write!(hex, "{byte:02x}");
    }
    assert_eq!(hex, golden, "{value:?}");
    assert_eq!(T::from_bytes(bytes.clone()).as_ref(), Ok(value));
    for length in 0..bytes.len() {
        assert!(T::from_bytes(bytes.slice(..length)).is_err(), "{value:?} cut at {length}");
    }
}

const KEY: Bytes = Bytes::from_static(b"k");
const VALUE: Bytes = Bytes::from_static(b"vw");

fn item() -> Item {
    Item {
        key: KEY,
        value: VALUE,
        create_revision: 1,
        mod_revision: 3,
        version: 2,
        lease: LeaseId(5),
    }
}

#[test]
fn the_encoding_of_commands_is_stable() {
    let put = |expect| Command::Put { key: KEY, value: VALUE, expect };
    assert_encoding(&put(Expect::Any), "01010000006b02000000767700");
    assert_encoding(&put(Expect::Absent), "01010000006b02000000767701");
    assert_encoding(&put(Expect::Value(VALUE)), "01010000006b02000000767702020000007677");
    assert_encoding(&put(Expect::Revision(258)), "01010000006b020000007677030201000000000000");
    let delete = |expect| Command::Delete { key: KEY, expect };
    assert_encoding(&delete(Expect::Any), "02010000006b00");
    assert_encoding(&delete(Expect::Absent), "02010000006b01");
    assert_encoding(&delete(Expect::Value(KEY)), "02010000006b02010000006b");
    assert_encoding(&delete(Expect::Revision(1)), "02010000006b030100000000000000");
}

#[test]
fn the_encoding_of_queries_is_stable() {
    assert_encoding(&Query::Get { key: KEY }, "01010000006b");
    let list = |after| Query::List { prefix: VALUE, after, limit: 7 };
    assert_encoding(&list(None), "020200000076770007000000");
    assert_encoding(&list(Some(KEY)), "0202000000767701010000006b07000000");
}

#[test]
fn the_encoding_of_responses_is_stable() {
    let put = |previous_revision| Response::Put { revision: 5, version: 2, previous_revision };
    assert_encoding(&put(None), "010500000000000000020000000000000000");
    assert_encoding(&put(Some(4)), "0105000000000000000200000000000000010400000000000000");
    assert_encoding(&Response::Deleted { was_there: true, revision: 6 }, "02010600000000000000");
    assert_encoding(&Response::Deleted { was_there: false, revision: 6 }, "02000600000000000000");
    assert_encoding(&Response::Mismatch { current: None }, "0300");
    assert_encoding(&Response::Mismatch { current: Some(9) }, "03010900000000000000");
    let row =
        "010000006b0200000076770100000000000000030000000000000002000000000000000500000000000000";
    assert_encoding(&Response::Found(item()), &format!("04{row}"));
    assert_encoding(&Response::Missing, "05");
    let page = Response::Page { items: vec![item()], more: true };
    assert_encoding(&page, &format!("060101000000{row}"));
    assert_encoding(&Response::Invalid(Invalid::KeyEmpty), "0701");
    assert_encoding(&Response::Invalid(Invalid::KeyTooLong), "0702");
    assert_encoding(&Response::Invalid(Invalid::ValueTooLong), "0703");
    assert_encoding(&Response::Invalid(Invalid::Malformed), "0704");
}

#[test]
fn the_encoding_of_transactions_is_stable() {
    let comparison =
        |target| Comparison { keys: KeyRange::One(KEY), relation: Relation::Greater, target };
    assert_encoding(&comparison(Target::Version(1)), "01010000006b01020100000000000000");
    assert_encoding(&comparison(Target::Created(1)), "01010000006b02020100000000000000");
    assert_encoding(&comparison(Target::Modified(-1)), "01010000006b0302ffffffffffffffff");
    assert_encoding(&comparison(Target::Value(VALUE)), "01010000006b0402020000007677");
    assert_encoding(&comparison(Target::Lease(1)), "01010000006b05020100000000000000");
    let put = |return_previous, keep_value, keep_lease| {
        let lease = LeaseId(3);
        Operation::Put(Put {
            key: KEY,
            value: VALUE,
            lease,
            return_previous,
            keep_value,
            keep_lease,
        })
    };
    let putting = "02010000006b0200000076770300000000000000";
    assert_encoding(&put(false, false, false), &format!("{putting}00"));
    assert_encoding(&put(true, false, false), &format!("{putting}01"));
    assert_encoding(&put(false, true, true), &format!("{putting}06"));
    let delete = Operation::Delete(Delete { keys: KeyRange::From(KEY), return_previous: true });
    assert_encoding(&delete, "0303010000006b01");
    let range = Range {
        keys: KeyRange::Range(KEY, VALUE),
        limit: 7,
        revision: 8,
        order: Order::Descending,
        sort_by: SortBy::Value,
        keys_only: true,
        count_only: false,
        modified: RevisionBounds { least: 1, greatest: 2 },
        created: RevisionBounds { least: 3, greatest: 4 },
    };
    let ranging = "02010000006b0200000076770700000008000000000000000204010100000000000000\
                   020000000000000003000000000000000400000000000000";
    assert_encoding(&Operation::Range(range.clone()), &format!("01{ranging}"));
    assert_encoding(&Query::Range(range), &format!("03{ranging}"));
    let inner = Operation::Transaction(delete.clone().into_transaction());
    assert_encoding(&inner, "0400000000010000000303010000006b0100000000");
    let whole = Transaction {
        comparisons: vec![comparison(Target::Version(1))],
        success: vec![],
        failure: vec![delete],
    };
    let deciding = "0100000001010000006b0102010000000000000000000000010000000303010000006b01";
    assert_encoding(&Command::Txn(whole.clone()), &format!("03{deciding}"));
    assert_encoding(&Query::ReadTxn(whole), &format!("04{deciding}"));
}

#[test]
fn the_encoding_of_leases_and_compaction_is_stable() {
    let lease = LeaseId(-2);
    let id = "feffffffffffffff";
    assert_encoding(&Command::Compact { revision: 258 }, "040201000000000000");
    assert_encoding(&Command::CompactPast { revision: 258 }, "190201000000000000");
    let ceiling = kernel::MemoryCeiling { node: kernel::NodeId(2), bytes: Some(259) };
    assert_encoding(&Command::Ceiling(ceiling), "1a02000000000000000301000000000000");
    assert_encoding(&Command::Grant { lease, seconds: 60 }, &format!("05{id}3c00000000000000"));
    assert_encoding(&Command::Revoke { lease }, &format!("06{id}"));
    assert_encoding(&Command::KeepAlive { lease }, &format!("07{id}"));
    assert_encoding(&Command::TimeLeft { lease, with_keys: true }, &format!("08{id}01"));
    assert_encoding(&Command::KeepAliveMany { leases: vec![lease] }, &format!("1701000000{id}"));
    assert_encoding(&Command::Withdraw { key: KEY, created: 258 }, "18010000006b0201000000000000");
    assert_encoding(
        &Response::KeptAlive { revision: 7, seconds: vec![60] },
        "130700000000000000010000003c00000000000000",
    );
    assert_encoding(&Query::Leases, "05");
    assert_encoding(&Response::Revision(258), "0b0201000000000000");
    assert_encoding(
        &Response::Granted { lease, seconds: 60, revision: 7 },
        &format!("0c{id}3c000000000000000700000000000000"),
    );
    assert_encoding(
        &Response::TimeLeft { seconds: -1, granted: 60, keys: vec![KEY], revision: 7 },
        "0dffffffffffffffff3c0000000000000001000000010000006b0700000000000000",
    );
    assert_encoding(
        &Response::Leases { revision: 7, leases: vec![lease] },
        &format!("0e070000000000000001000000{id}"),
    );
}

#[test]
fn the_encoding_of_replies_is_stable() {
    let row =
        "010000006b0200000076770100000000000000030000000000000002000000000000000500000000000000";
    let reply = |kind| OpResult { revision: 9, kind };
    let deleted = OpResultKind::Deleted { count: 2, previous: vec![item()] };
    let found = RangeResult { items: vec![item()], count: 3, more: true };
    let result = TxnResult {
        succeeded: true,
        results: vec![
            reply(OpResultKind::Range(found.clone())),
            reply(OpResultKind::Put(None)),
            reply(OpResultKind::Put(Some(item()))),
            reply(deleted),
            reply(OpResultKind::Transaction(TxnResult::default())),
        ],
    };
    let finding = format!("03000000000000000101000000{row}");
    let nine = "0900000000000000";
    assert_encoding(
        &Response::Txn { revision: 9, result },
        &format!(
            "09{nine}0105000000{nine}01{finding}{nine}0200{nine}0201{row}\
             {nine}03020000000000000001000000{row}{nine}040000000000"
        ),
    );
    assert_encoding(&Response::Range { revision: 9, found }, &format!("0a{nine}{finding}"));
    let failures = [
        Failure::KeyNotFound,
        Failure::LeaseNotFound,
        Failure::LeaseExists,
        Failure::LeaseTooLong,
        Failure::Compacted,
        Failure::FutureRevision,
        Failure::DuplicateKey,
        Failure::TooManyOperations,
        Failure::KeyEmpty,
    ];
    for (number, failure) in (1..).zip(failures) {
        assert_encoding(&Response::Failed(failure), &format!("08{number:02x}"));
    }
}

#[test]
fn the_encoding_of_users_and_roles_is_stable() {
    let name = String::from("u");
    let role = String::from("r");
    let u = "0100000075";
    let r = "0100000072";
    let auth = |change, golden: &str| assert_encoding(&Command::Auth(change), golden);
    auth(AuthChange::Enable { key: VALUE }, "0a020000007677");
    auth(AuthChange::Disable, "0b");
    let user = User { no_password: true, password: VALUE, roles: vec![role.clone()] };
    auth(
        AuthChange::AddUser { name: name.clone(), user },
        &format!("0c{u}0102000000767701000000{r}"),
    );
    auth(AuthChange::DeleteUser { name: name.clone() }, &format!("0d{u}"));
    auth(
        AuthChange::SetPassword { name: name.clone(), password: KEY },
        &format!("0e{u}010000006b"),
    );
    auth(AuthChange::GrantRole { user: name.clone(), role: role.clone() }, &format!("0f{u}{r}"));
    auth(AuthChange::RevokeRole { user: name.clone(), role: role.clone() }, &format!("10{u}{r}"));
    auth(AuthChange::AddRole { name: role.clone() }, &format!("11{r}"));
    auth(AuthChange::DeleteRole { name: role.clone() }, &format!("12{r}"));
    let permission = |access| Permission { keys: KeyRange::One(KEY), access };
    let permit =
        |access| AuthChange::GrantPermission { role: role.clone(), permission: permission(access) };
    auth(permit(Access::Read), &format!("13{r}01010000006b01"));
    auth(permit(Access::Write), &format!("13{r}01010000006b02"));
    auth(permit(Access::ReadWrite), &format!("13{r}01010000006b03"));
    let forbid = AuthChange::RevokePermission { role: role.clone(), keys: KeyRange::From(KEY) };
    auth(forbid, &format!("14{r}03010000006b"));
    let caller = Caller { auth_revision: 258, user: name.clone() };
    let command = Command::Compact { revision: 1 }.by(Some(caller.clone()));
    assert_encoding(&command, &format!("090201000000000000{u}040100000000000000"));
    let query = |query: Query, golden: &str| assert_encoding(&query, golden);
    query(Query::Leases.by(Some(caller)), &format!("060201000000000000{u}05"));
    query(Query::CheckWatch(KeyRange::One(KEY)), "0701010000006b");
    query(Query::CheckRoot, "08");
    query(Query::Users, "09");
    query(Query::Roles, "0a");
    query(Query::RolesOf { user: name.clone() }, &format!("0b{u}"));
    query(Query::Permissions { role }, &format!("0c{r}"));
    query(Query::AuthStatus, "0d");
    let seven = "0700000000000000";
    let names = Response::Names { revision: 7, names: vec![name] };
    assert_encoding(&names, &format!("0f{seven}01000000{u}"));
    let permissions = vec![permission(Access::Read)];
    let permitted = Response::Permissions { revision: 7, permissions };
    assert_encoding(&permitted, &format!("10{seven}0100000001010000006b01"));
    let standing = Response::AuthStatus { revision: 7, is_on: true, auth_revision: 8 };
    assert_encoding(&standing, &format!("11{seven}010800000000000000"));
}

#[test]
fn the_encoding_of_alarms_and_their_failures_is_stable() {
    let no_space = Alarm { kind: AlarmKind::NoSpace, member: 258 };
    let corrupt = Alarm { kind: AlarmKind::Corrupt, member: 258 };
    let member = "0201000000000000";
    assert_encoding(&Command::RaiseAlarm(no_space), &format!("1501{member}"));
    assert_encoding(&Command::DisarmAlarm(corrupt), &format!("1602{member}"));
    assert_encoding(&Query::Alarms, "0e");
    let alarms = Response::Alarms { revision: 7, alarms: vec![no_space] };
    assert_encoding(&alarms, &format!("1207000000000000000100000001{member}"));
    let failures = [
        Failure::NoSpace,
        Failure::Corrupt,
        Failure::Auth(AuthFailure::UserEmpty),
        Failure::Auth(AuthFailure::UserNotFound),
        Failure::Auth(AuthFailure::UserExists),
        Failure::Auth(AuthFailure::RoleEmpty),
        Failure::Auth(AuthFailure::RoleNotFound),
        Failure::Auth(AuthFailure::RoleExists),
        Failure::Auth(AuthFailure::RoleNotGranted),
        Failure::Auth(AuthFailure::PermissionNotGranted),
        Failure::Auth(AuthFailure::PermissionDenied),
        Failure::Auth(AuthFailure::RootMissing),
        Failure::Auth(AuthFailure::RootWithoutRole),
        Failure::Auth(AuthFailure::InvalidManagement),
        Failure::Auth(AuthFailure::OldRevision),
    ];
    for (number, failure) in (10..).zip(failures) {
        assert_encoding(&Response::Failed(failure), &format!("08{number:02x}"));
    }
}

/// A command of an unknown kind must also be recognised as unknown if a caller precedes it, and there can only be one
/// caller.
#[test]
fn a_command_on_behalf_of_a_user_has_the_kind_of_the_command() {
    let caller = Caller { auth_revision: 1, user: String::from("u") };
    let once = Command::Compact { revision: 1 }.by(Some(caller.clone()));
    let twice = once.by(Some(caller));
    assert!(twice.check().is_err());
    assert!(Command::from_bytes(twice.to_bytes()).is_err());
}
