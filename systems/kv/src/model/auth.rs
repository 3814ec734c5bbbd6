//! The model of users and roles. A range of keys is covered if its first key is covered, and so is every key inside the
//! range at which a permission ends.

use alloc::{collections::BTreeMap, string::String, vec::Vec};

use bytes::Bytes;

use super::Model;
use crate::{
    auth::{Access, AuthChange, AuthFailure, Caller, Permission, ROOT, User},
    command::{Command, Expect},
    failure::Failure,
    item::LeaseId,
    keys::KeyRange,
    query::Query,
    response::Response,
    transaction::{Operation, Transaction},
};

/// Users and roles.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Auth {
    /// True if authentication is on.
    pub is_on: bool,
    /// The auth revision, which starts at 1.
    pub revision: u64,
    /// The users.
    pub users: BTreeMap<String, User>,
    /// The permissions of each role.
    pub roles: BTreeMap<String, Vec<Permission>>,
}

impl Default for Auth {
    fn default() -> Self {
        Self { is_on: false, revision: 1, users: BTreeMap::new(), roles: BTreeMap::new() }
    }
}

impl Auth {
    pub(super) fn change(&mut self, change: &AuthChange) -> Result<(), AuthFailure> {
        let before = (self.users.clone(), self.roles.clone());
        match change {
            AuthChange::Enable { .. } if self.is_on => {}
            AuthChange::Enable { .. } => {
                let root = self.users.get(ROOT).ok_or(AuthFailure::RootMissing)?;
                if !root.roles.iter().any(|role| role == ROOT) {
                    return Err(AuthFailure::RootWithoutRole);
                }
                self.is_on = true;
            }
            AuthChange::Disable => {
                self.revision += u64::from(self.is_on);
                self.is_on = false;
            }
            AuthChange::SetPassword { name, password } => {
                let user = self.users.get_mut(name).ok_or(AuthFailure::UserNotFound)?;
                user.password = if user.no_password { Bytes::new() } else { password.clone() };
                self.revision += 1;
                return Ok(());
            }
            AuthChange::GrantPermission { role, permission } => {
                self.grant_permission(role, permission)?;
                self.revision += 1;
                return Ok(());
            }
            other => self.change_users(other)?,
        }
        self.revision += u64::from(before != (self.users.clone(), self.roles.clone()));
        Ok(())
    }

    fn change_users(&mut self, change: &AuthChange) -> Result<(), AuthFailure> {
        let is_needed_root = |name: &str| self.is_on && name == ROOT;
        match change {
            AuthChange::AddUser { name, .. } if name.is_empty() => {
                return Err(AuthFailure::UserEmpty);
            }
            AuthChange::AddUser { name, user } => {
                let password = if user.no_password { Bytes::new() } else { user.password.clone() };
                let user = User { password, roles: Vec::new(), no_password: user.no_password };
                if self.users.contains_key(name) {
                    return Err(AuthFailure::UserExists);
                }
                self.users.insert(name.clone(), user);
            }
            AuthChange::DeleteUser { name } if is_needed_root(name) => {
                return Err(AuthFailure::InvalidManagement);
            }
            AuthChange::DeleteUser { name } => {
                self.users.remove(name).ok_or(AuthFailure::UserNotFound)?;
            }
            AuthChange::GrantRole { user, role } => {
                let user = self.users.get_mut(user).ok_or(AuthFailure::UserNotFound)?;
                if role != ROOT && !self.roles.contains_key(role) {
                    return Err(AuthFailure::RoleNotFound);
                }
                user.roles.push(role.clone());
                user.roles.sort();
                user.roles.dedup();
            }
            AuthChange::RevokeRole { user, role } => {
                if is_needed_root(user) && role == ROOT {
                    return Err(AuthFailure::InvalidManagement);
                }
                let user = self.users.get_mut(user).ok_or(AuthFailure::UserNotFound)?;
                let position = user.roles.iter().position(|granted| granted == role);
                user.roles.remove(position.ok_or(AuthFailure::RoleNotGranted)?);
            }
            other => self.change_roles(other)?,
        }
        Ok(())
    }

    fn change_roles(&mut self, change: &AuthChange) -> Result<(), AuthFailure> {
        match change {
            AuthChange::AddRole { name } if name.is_empty() => return Err(AuthFailure::RoleEmpty),
            AuthChange::AddRole { name } if self.roles.contains_key(name) => {
                return Err(AuthFailure::RoleExists);
            }
            AuthChange::AddRole { name } => {
                self.roles.insert(name.clone(), Vec::new());
            }
            AuthChange::DeleteRole { name } if self.is_on && name == ROOT => {
                return Err(AuthFailure::InvalidManagement);
            }
            AuthChange::DeleteRole { name } => {
                self.roles.remove(name).ok_or(AuthFailure::RoleNotFound)?;
                self.users.values_mut().for_each(|user| user.roles.retain(|role| role != name));
            }
            AuthChange::RevokePermission { role, keys } => {
                let permissions = self.roles.get_mut(role).ok_or(AuthFailure::RoleNotFound)?;
                let position = permissions.iter().position(|granted| granted.keys == *keys);
                permissions.remove(position.ok_or(AuthFailure::PermissionNotGranted)?);
            }
            other => panic!("only a change of roles gets here: {other:?}"),
        }
        Ok(())
    }

    fn grant_permission(&mut self, role: &str, permission: &Permission) -> Result<(), AuthFailure> {
        let first = permission.keys.first();
        if first.is_empty() || permission.keys.end().is_some_and(|end| end <= *first) {
            return Err(AuthFailure::InvalidManagement);
        }
        let permissions = self.roles.get_mut(role).ok_or(AuthFailure::RoleNotFound)?;
        if let Some(granted) =
            permissions.iter_mut().find(|granted| granted.keys == permission.keys)
        {
            granted.access = permission.access;
            return Ok(());
        }
        permissions.push(permission.clone());
        permissions.sort_by_key(|granted| granted.keys.first().clone());
        Ok(())
    }

    pub(super) fn query(&self, query: &Query, revision: u64) -> Response {
        let names = |names: Vec<String>| Response::Names { revision, names };
        let missing = |failure| Response::Failed(Failure::Auth(failure));
        match query {
            Query::Users => names(self.users.keys().cloned().collect()),
            Query::Roles => names(self.roles.keys().cloned().collect()),
            Query::RolesOf { user } => match self.users.get(user) {
                Some(user) => names(user.roles.clone()),
                None => missing(AuthFailure::UserNotFound),
            },
            Query::Permissions { role } => match self.roles.get(role) {
                Some(role) => Response::Permissions { revision, permissions: role.clone() },
                None => missing(AuthFailure::RoleNotFound),
            },
            Query::AuthStatus => {
                Response::AuthStatus { revision, is_on: self.is_on, auth_revision: self.revision }
            }
            other => panic!("only a query of users and roles gets here: {other:?}"),
        }
    }

    fn user(&self, caller: &Caller) -> Option<&User> {
        self.users.get(&caller.user)
    }

    fn check_root(&self, caller: &Caller) -> Option<AuthFailure> {
        match self.user(caller) {
            None => Some(AuthFailure::UserNotFound),
            Some(user) if user.roles.iter().any(|role| role == ROOT) => None,
            Some(_) => Some(AuthFailure::PermissionDenied),
        }
    }

    /// The reason to refuse this access to these keys, if there is one.
    fn check_keys(&self, caller: &Caller, keys: &KeyRange, access: Access) -> Option<AuthFailure> {
        if caller.auth_revision < self.revision {
            return Some(AuthFailure::OldRevision);
        }
        let user = self.user(caller);
        if user.is_some() && self.check_root(caller).is_none() {
            return None;
        }
        let roles = user.into_iter().flat_map(|user| &user.roles);
        let permitted: Vec<&KeyRange> = roles
            .flat_map(|role| self.roles.get(role).into_iter().flatten())
            .filter(|granted| granted.access == access || granted.access == Access::ReadWrite)
            .map(|other| &other.keys)
            .collect();
        let is_permitted = |key: &Bytes| permitted.iter().any(|range| range.contains(key));
        let is_before_end = |key: &Bytes| keys.end().is_none_or(|end| *key < end);
        let ends = permitted.iter().filter_map(|range| range.end());
        let mut ends_inside = ends.filter(|end| end > keys.first() && is_before_end(end));
        let is_allowed = is_permitted(keys.first()) && ends_inside.all(|end| is_permitted(&end));
        (!is_allowed).then_some(AuthFailure::PermissionDenied)
    }
}

impl Model {
    pub(super) fn check_permission(
        &self,
        caller: Option<&Caller>,
        command: &Command,
    ) -> Option<AuthFailure> {
        let is_own = matches!(
            command,
            Command::Compact { .. }
                | Command::CompactPast { .. }
                | Command::RaiseAlarm(_)
                | Command::DisarmAlarm(_)
                | Command::Ceiling(_)
        );
        if !self.auth.is_on || is_own && caller.is_none() {
            return None;
        }
        if let Command::Txn(transaction) = command {
            return self.check_transaction(caller, transaction);
        }
        let Some(caller) = caller else {
            return Some(AuthFailure::UserEmpty);
        };
        match command {
            Command::Put { key, expect, .. } | Command::Delete { key, expect } => {
                let keys = KeyRange::One(key.clone());
                let writes = self.auth.check_keys(caller, &keys, Access::Write);
                let compares = *expect != Expect::Any;
                writes.or_else(|| {
                    compares.then(|| self.auth.check_keys(caller, &keys, Access::Read)).flatten()
                })
            }
            Command::Withdraw { key, .. } => {
                self.auth.check_keys(caller, &KeyRange::One(key.clone()), Access::Write)
            }
            Command::Revoke { lease } | Command::KeepAlive { lease } => {
                self.check_lease_keys(caller, *lease, Access::Write)
            }
            Command::KeepAliveMany { leases } => {
                leases.iter().find_map(|lease| self.check_lease_keys(caller, *lease, Access::Write))
            }
            Command::TimeLeft { lease, with_keys: true } => {
                self.check_lease_keys(caller, *lease, Access::Read)
            }
            Command::Grant { .. } | Command::TimeLeft { .. } => None,
            _ => self.auth.check_root(caller),
        }
    }

    pub(super) fn check_query_permission(
        &self,
        caller: Option<&Caller>,
        query: &Query,
    ) -> Option<AuthFailure> {
        if !self.auth.is_on {
            return None;
        }
        if let Query::ReadTxn(transaction) = query {
            return self.check_transaction(caller, transaction);
        }
        let Some(caller) = caller else {
            return Some(AuthFailure::UserEmpty);
        };
        let reads = |keys: &KeyRange| self.auth.check_keys(caller, keys, Access::Read);
        let roles = self.auth.user(caller).into_iter().flat_map(|user| &user.roles);
        match query {
            Query::Get { key } => reads(&KeyRange::One(key.clone())),
            Query::List { prefix, .. } => reads(&KeyRange::with_prefix(prefix.clone())),
            Query::Range(range) => reads(&range.keys),
            Query::CheckWatch(keys) => reads(keys),
            Query::Leases => {
                let mut leases: Vec<LeaseId> = self.leases.keys().copied().collect();
                leases.sort_by_key(|lease| lease.to_key());
                leases
                    .into_iter()
                    .find_map(|lease| self.check_lease_keys(caller, lease, Access::Read))
            }
            Query::Alarms => None,
            Query::RolesOf { user } if *user == caller.user => None,
            Query::Permissions { role } if roles.into_iter().any(|granted| granted == role) => None,
            _ => self.auth.check_root(caller),
        }
    }

    fn check_lease_keys(
        &self,
        caller: &Caller,
        lease: LeaseId,
        access: Access,
    ) -> Option<AuthFailure> {
        self.auth.check_root(caller)?;
        let mut items = self.items.values().filter(|item| item.lease == lease);
        items
            .find_map(|item| self.auth.check_keys(caller, &KeyRange::One(item.key.clone()), access))
    }

    fn check_transaction(
        &self,
        caller: Option<&Caller>,
        transaction: &Transaction,
    ) -> Option<AuthFailure> {
        let check_keys = |keys: &KeyRange, access| match caller {
            Some(caller) => self.auth.check_keys(caller, keys, access),
            None => Some(AuthFailure::UserEmpty),
        };
        let check = |operation: &Operation| match operation {
            Operation::Range(range) => check_keys(&range.keys, Access::Read),
            Operation::Put(put) => {
                let one = KeyRange::One(put.key.clone());
                let leased = || self.check_lease_keys(caller?, put.lease, Access::Write);
                let lease = if put.lease.is_some() { leased() } else { None };
                let read = put.return_previous.then(|| check_keys(&one, Access::Read)).flatten();
                check_keys(&one, Access::Write).or(lease).or(read)
            }
            Operation::Delete(delete) => {
                let read = delete
                    .return_previous
                    .then(|| check_keys(&delete.keys, Access::Read))
                    .flatten();
                check_keys(&delete.keys, Access::Write).or(read)
            }
            Operation::Transaction(inner) => self.check_transaction(caller, inner),
        };
        let mut compared = transaction.comparisons.iter();
        let operations = transaction.success.iter().chain(&transaction.failure);
        compared
            .find_map(|comparison| check_keys(&comparison.keys, Access::Read))
            .or_else(|| operations.into_iter().find_map(check))
    }
}
