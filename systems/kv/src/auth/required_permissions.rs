//! [`RequiredPermission`]: a permission that a command or a query needs.

use alloc::{vec, vec::Vec};

use crate::{
    command::{Command, Expect},
    item::LeaseId,
    keys::KeyRange,
    query::Query,
    transaction::{Operation, Put, Transaction},
};

/// A permission that a command or a query needs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum RequiredPermission<'a> {
    /// Any user.
    Authenticated,
    /// The role root.
    Root,
    /// The caller must be this user, or have the role root.
    IsUser(&'a str),
    /// The caller must have this role, or the role root.
    HasRole(&'a str),
    /// Read access to these keys.
    Read(KeyRange),
    /// Write access to these keys.
    Write(KeyRange),
    /// Write access to all keys that are attached to this lease.
    WriteLeaseKeys(LeaseId),
    /// Read access to all keys that are attached to this lease.
    ReadLeaseKeys(LeaseId),
    /// Read access to all keys that are attached to any lease.
    ReadAllLeaseKeys,
}

/// The permissions that a command needs. An alarm or a compaction without a caller comes from a member and needs none.
pub(super) fn for_command(command: &Command, has_caller: bool) -> Vec<RequiredPermission<'_>> {
    match command {
        Command::Put { key, expect, .. } | Command::Delete { key, expect } => {
            let keys = KeyRange::One(key.clone());
            let compares = *expect != Expect::Any;
            let read = compares.then(|| RequiredPermission::Read(keys.clone()));
            [RequiredPermission::Write(keys)].into_iter().chain(read).collect()
        }
        Command::Txn(transaction) => for_transaction(transaction),
        Command::Withdraw { key, .. } => {
            vec![RequiredPermission::Write(KeyRange::One(key.clone()))]
        }
        Command::Grant { .. } => vec![RequiredPermission::Authenticated],
        Command::Revoke { lease } | Command::KeepAlive { lease } => {
            vec![RequiredPermission::Authenticated, RequiredPermission::WriteLeaseKeys(*lease)]
        }
        Command::KeepAliveMany { leases } => {
            let leased = leases.iter().map(|lease| RequiredPermission::WriteLeaseKeys(*lease));
            [RequiredPermission::Authenticated].into_iter().chain(leased).collect()
        }
        Command::TimeLeft { lease, with_keys: true } => {
            vec![RequiredPermission::Authenticated, RequiredPermission::ReadLeaseKeys(*lease)]
        }
        Command::TimeLeft { with_keys: false, .. } => vec![RequiredPermission::Authenticated],
        Command::Auth(_) => vec![RequiredPermission::Root],
        Command::Compact { .. }
        | Command::CompactPast { .. }
        | Command::RaiseAlarm(_)
        | Command::DisarmAlarm(_)
        | Command::Ceiling(_)
            if has_caller =>
        {
            vec![RequiredPermission::Root]
        }
        Command::Compact { .. }
        | Command::CompactPast { .. }
        | Command::RaiseAlarm(_)
        | Command::DisarmAlarm(_)
        | Command::Ceiling(_) => vec![],
        Command::AsUser { command, .. } => for_command(command, true),
    }
}

/// The permissions that a query needs.
pub(super) fn for_query(query: &Query) -> Vec<RequiredPermission<'_>> {
    match query {
        Query::Get { key } => vec![RequiredPermission::Read(KeyRange::One(key.clone()))],
        Query::List { prefix, .. } => {
            vec![RequiredPermission::Read(KeyRange::with_prefix(prefix.clone()))]
        }
        Query::Range(range) => vec![RequiredPermission::Read(range.keys.clone())],
        Query::ReadTxn(transaction) => for_transaction(transaction),
        Query::Leases => {
            vec![RequiredPermission::Authenticated, RequiredPermission::ReadAllLeaseKeys]
        }
        Query::CheckWatch(keys) => vec![RequiredPermission::Read(keys.clone())],
        Query::Users | Query::Roles | Query::AuthStatus => vec![RequiredPermission::Root],
        Query::RolesOf { user } => vec![RequiredPermission::IsUser(user)],
        Query::Permissions { role } => vec![RequiredPermission::HasRole(role)],
        Query::Alarms => vec![RequiredPermission::Authenticated],
        Query::CheckRoot => vec![RequiredPermission::Root],
        Query::AsUser { query, .. } => for_query(query),
    }
}

/// The permissions that a transaction needs: those of both branches, whichever is executed.
fn for_transaction(transaction: &Transaction) -> Vec<RequiredPermission<'_>> {
    let mut required = Vec::new();
    add_transaction(transaction, &mut required);
    required
}

fn add_transaction(transaction: &Transaction, required: &mut Vec<RequiredPermission<'_>>) {
    let compared = transaction.comparisons.iter();
    required.extend(compared.map(|comparison| RequiredPermission::Read(comparison.keys.clone())));
    for operation in transaction.success.iter().chain(&transaction.failure) {
        match operation {
            Operation::Range(range) => required.push(RequiredPermission::Read(range.keys.clone())),
            Operation::Put(put) => add_put(put, required),
            Operation::Delete(delete) => {
                required.push(RequiredPermission::Write(delete.keys.clone()));
                if delete.return_previous {
                    required.push(RequiredPermission::Read(delete.keys.clone()));
                }
            }
            Operation::Transaction(inner) => add_transaction(inner, required),
        }
    }
}

/// Adds the permissions for a put. To attach a key to a lease, the caller needs write access to all keys of that lease,
/// because the end of the lease would delete them.
fn add_put(put: &Put, required: &mut Vec<RequiredPermission<'_>>) {
    required.push(RequiredPermission::Write(KeyRange::One(put.key.clone())));
    if put.lease.is_some() {
        required.push(RequiredPermission::WriteLeaseKeys(put.lease));
    }
    if put.return_previous {
        required.push(RequiredPermission::Read(KeyRange::One(put.key.clone())));
    }
}
