//! Changes users and roles, and turns authentication on and off.

use alloc::{string::String, vec::Vec};

use bytes::Bytes;
use kernel::{FatalError, Tables};

use crate::{
    auth::{Permission, ROOT, User, change::AuthChange, failure::AuthFailure},
    failure::Failure,
    keys::KeyRange,
    response::Response,
    store::{
        self, guards,
        users::{self, ROLES, USERS},
    },
};

/// The outer error is a storage failure; the inner error goes to the client.
type ChangeResult = Result<Result<(), AuthFailure>, FatalError>;

/// Executes the change.
pub(super) fn change(change: &AuthChange, tables: &mut Tables) -> Result<Response, FatalError> {
    let result = match change {
        AuthChange::Enable { key } => enable(key, tables)?,
        AuthChange::Disable => disable(tables)?,
        AuthChange::AddUser { name, user } => add_user(name, user, tables)?,
        AuthChange::DeleteUser { name } => delete_user(name, tables)?,
        AuthChange::SetPassword { name, password } => set_password(name, password, tables)?,
        AuthChange::GrantRole { user, role } => grant_role(user, role, tables)?,
        AuthChange::RevokeRole { user, role } => revoke_role(user, role, tables)?,
        AuthChange::AddRole { name } => add_role(name, tables)?,
        AuthChange::DeleteRole { name } => delete_role(name, tables)?,
        AuthChange::GrantPermission { role, permission } => {
            grant_permission(role, permission, tables)?
        }
        AuthChange::RevokePermission { role, keys } => revoke_permission(role, keys, tables)?,
    };
    Ok(match result {
        Ok(()) => Response::Revision(store::revision(tables)?),
        Err(failure) => Response::Failed(Failure::Auth(failure)),
    })
}

fn is_on(tables: &Tables) -> Result<bool, FatalError> {
    Ok(guards::active(tables)?.has(guards::AUTH))
}

/// As in etcd, this does not increase the auth revision: no user was authenticated before.
fn enable(key: &Bytes, tables: &mut Tables) -> ChangeResult {
    if is_on(tables)? {
        return Ok(Ok(()));
    }
    let Some(root) = users::user(tables, ROOT)? else {
        return Ok(Err(AuthFailure::RootMissing));
    };
    if !root.is_root() {
        return Ok(Err(AuthFailure::RootWithoutRole));
    }
    store::set_token_key(tables, key)?;
    guards::set(tables, guards::AUTH, true)?;
    Ok(Ok(()))
}

fn disable(tables: &mut Tables) -> ChangeResult {
    if is_on(tables)? {
        guards::set(tables, guards::AUTH, false)?;
        store::advance_auth_revision(tables)?;
    }
    Ok(Ok(()))
}

fn add_user(name: &str, user: &User, tables: &mut Tables) -> ChangeResult {
    if name.is_empty() {
        return Ok(Err(AuthFailure::UserEmpty));
    }
    if users::user(tables, name)?.is_some() {
        return Ok(Err(AuthFailure::UserExists));
    }
    let password = if user.no_password { Bytes::new() } else { user.password.clone() };
    put_user(name, &User { password, roles: Vec::new(), ..user.clone() }, tables)
}

fn put_user(name: &str, user: &User, tables: &mut Tables) -> ChangeResult {
    users::set_user(tables, name, user)?;
    store::advance_auth_revision(tables)?;
    Ok(Ok(()))
}

fn delete_user(name: &str, tables: &mut Tables) -> ChangeResult {
    if name == ROOT && is_on(tables)? {
        return Ok(Err(AuthFailure::InvalidManagement));
    }
    if !tables.delete(USERS, name.as_bytes())? {
        return Ok(Err(AuthFailure::UserNotFound));
    }
    store::advance_auth_revision(tables)?;
    Ok(Ok(()))
}

fn set_password(name: &str, password: &Bytes, tables: &mut Tables) -> ChangeResult {
    let Some(mut user) = users::user(tables, name)? else {
        return Ok(Err(AuthFailure::UserNotFound));
    };
    if !user.no_password {
        user.password = password.clone();
    }
    put_user(name, &user, tables)
}

/// The role root can be granted even if it was never added.
fn grant_role(name: &str, role: &str, tables: &mut Tables) -> ChangeResult {
    let Some(mut user) = users::user(tables, name)? else {
        return Ok(Err(AuthFailure::UserNotFound));
    };
    if role != ROOT && users::role(tables, role)?.is_none() {
        return Ok(Err(AuthFailure::RoleNotFound));
    }
    if user.roles.iter().any(|granted| granted == role) {
        return Ok(Ok(()));
    }
    user.roles.push(String::from(role));
    user.roles.sort();
    put_user(name, &user, tables)
}

fn revoke_role(name: &str, role: &str, tables: &mut Tables) -> ChangeResult {
    if (name, role) == (ROOT, ROOT) && is_on(tables)? {
        return Ok(Err(AuthFailure::InvalidManagement));
    }
    let Some(mut user) = users::user(tables, name)? else {
        return Ok(Err(AuthFailure::UserNotFound));
    };
    if !user.roles.iter().any(|granted| granted == role) {
        return Ok(Err(AuthFailure::RoleNotGranted));
    }
    user.roles.retain(|granted| granted != role);
    put_user(name, &user, tables)
}

fn add_role(name: &str, tables: &mut Tables) -> ChangeResult {
    if name.is_empty() {
        return Ok(Err(AuthFailure::RoleEmpty));
    }
    if users::role(tables, name)?.is_some() {
        return Ok(Err(AuthFailure::RoleExists));
    }
    put_role(name, &[], tables)
}

fn put_role(name: &str, permissions: &[Permission], tables: &mut Tables) -> ChangeResult {
    users::set_role(tables, name, permissions)?;
    store::advance_auth_revision(tables)?;
    Ok(Ok(()))
}

fn delete_role(name: &str, tables: &mut Tables) -> ChangeResult {
    if name == ROOT && is_on(tables)? {
        return Ok(Err(AuthFailure::InvalidManagement));
    }
    if !tables.delete(ROLES, name.as_bytes())? {
        return Ok(Err(AuthFailure::RoleNotFound));
    }
    for user_name in users::names(tables, USERS)? {
        let user = users::user(tables, &user_name)?;
        let mut user = user.expect("a listed user must exist");
        if user.roles.iter().any(|role| role == name) {
            user.roles.retain(|role| role != name);
            users::set_user(tables, &user_name, &user)?;
        }
    }
    store::advance_auth_revision(tables)?;
    Ok(Ok(()))
}

/// Permissions are ordered by their first keys, and those with the same first key by age.
fn grant_permission(role: &str, permission: &Permission, tables: &mut Tables) -> ChangeResult {
    if !is_valid_range(&permission.keys) {
        return Ok(Err(AuthFailure::InvalidManagement));
    }
    let Some(mut permissions) = users::role(tables, role)? else {
        return Ok(Err(AuthFailure::RoleNotFound));
    };
    match permissions.iter_mut().find(|granted| granted.keys == permission.keys) {
        Some(granted) => granted.access = permission.access,
        None => permissions.push(permission.clone()),
    }
    permissions.sort_by(|a, b| a.keys.first().cmp(b.keys.first()));
    put_role(role, &permissions, tables)
}

fn is_valid_range(keys: &KeyRange) -> bool {
    !keys.first().is_empty() && keys.end().is_none_or(|end| *keys.first() < end)
}

fn revoke_permission(role: &str, keys: &KeyRange, tables: &mut Tables) -> ChangeResult {
    let Some(mut permissions) = users::role(tables, role)? else {
        return Ok(Err(AuthFailure::RoleNotFound));
    };
    let count_before = permissions.len();
    permissions.retain(|granted| granted.keys != *keys);
    if permissions.len() == count_before {
        return Ok(Err(AuthFailure::PermissionNotGranted));
    }
    put_role(role, &permissions, tables)
}
