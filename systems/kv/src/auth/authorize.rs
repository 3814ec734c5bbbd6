//! Checks each command and query before it runs: against raised alarms and against the permissions of its caller.

use kernel::FatalError;

use super::{
    Caller, User,
    failure::AuthFailure,
    grants::Grants,
    required_permissions::{self, RequiredPermission},
};
use crate::{
    alarm::concerns_data,
    command::Command,
    failure::Failure,
    item::LeaseId,
    keys::KeyRange,
    query::Query,
    store::{ReadTables, guards, leases, users},
};

/// The reason to refuse a command, if there is one.
pub(crate) fn check_command(
    view: &impl ReadTables,
    caller: Option<&Caller>,
    command: &Command,
) -> Result<Option<Failure>, FatalError> {
    let guards = guards::active(view)?;
    if guards.has(guards::CORRUPT) && concerns_data(command) {
        return Ok(Some(Failure::Corrupt));
    }
    if guards.has(guards::AUTH) {
        let required = required_permissions::for_command(command, caller.is_some());
        if let Some(failure) = CallerRights::of(view, caller)?.find_missing(&required)? {
            return Ok(Some(Failure::Auth(failure)));
        }
    }
    let lacks_space = guards.has(guards::NO_SPACE) && command.needs_space();
    Ok(lacks_space.then_some(Failure::NoSpace))
}

/// The reason to refuse a query, if there is one.
pub(crate) fn check_query(
    view: &impl ReadTables,
    caller: Option<&Caller>,
    query: &Query,
) -> Result<Option<Failure>, FatalError> {
    if !guards::active(view)?.has(guards::AUTH) {
        return Ok(None);
    }
    let missing =
        CallerRights::of(view, caller)?.find_missing(&required_permissions::for_query(query))?;
    Ok(missing.map(Failure::Auth))
}

type AuthCheck = Result<Option<AuthFailure>, FatalError>;

/// The caller of a request and what their roles allow.
struct CallerRights<'a, V> {
    view: &'a V,
    caller: Option<&'a Caller>,
    user: Option<User>,
    /// The permissions, or the reason why the caller has none.
    grants: Result<Grants, AuthFailure>,
}

impl<'a, V: ReadTables> CallerRights<'a, V> {
    fn of(view: &'a V, caller: Option<&'a Caller>) -> Result<Self, FatalError> {
        let user = match caller {
            Some(caller) => users::user(view, &caller.user)?,
            None => None,
        };
        let current_revision = crate::store::auth_revision(view)?;
        let grants = match (caller, &user) {
            (None, _) => Err(AuthFailure::UserEmpty),
            (Some(caller), _) if caller.auth_revision < current_revision => {
                Err(AuthFailure::OldRevision)
            }
            (Some(_), None) => Err(AuthFailure::PermissionDenied),
            (Some(_), Some(user)) => Ok(Grants::of(view, user)?),
        };
        Ok(Self { view, caller, user, grants })
    }

    /// The failure for the first of these permissions that the caller lacks, if there is one.
    fn find_missing(&self, required: &[RequiredPermission<'_>]) -> AuthCheck {
        for permission in required {
            let failure = match permission {
                RequiredPermission::Authenticated => self.check_authenticated(),
                RequiredPermission::Root => self.check_root(),
                RequiredPermission::IsUser(name)
                    if self.caller.is_some_and(|caller| caller.user == **name) =>
                {
                    None
                }
                RequiredPermission::HasRole(role) if self.has_role(role) => None,
                RequiredPermission::IsUser(_) | RequiredPermission::HasRole(_) => self.check_root(),
                RequiredPermission::Read(keys) => self.check_read(keys),
                RequiredPermission::Write(keys) => self.check_write(keys),
                RequiredPermission::WriteLeaseKeys(lease) => {
                    self.check_lease_keys(*lease, Self::check_write)?
                }
                RequiredPermission::ReadLeaseKeys(lease) => {
                    self.check_lease_keys(*lease, Self::check_read)?
                }
                RequiredPermission::ReadAllLeaseKeys => self.check_all_lease_keys()?,
            };
            if failure.is_some() {
                return Ok(failure);
            }
        }
        Ok(None)
    }

    const fn check_authenticated(&self) -> Option<AuthFailure> {
        if self.caller.is_none() { Some(AuthFailure::UserEmpty) } else { None }
    }

    fn check_root(&self) -> Option<AuthFailure> {
        match (self.caller, &self.user) {
            (None, _) => Some(AuthFailure::UserEmpty),
            (Some(_), None) => Some(AuthFailure::UserNotFound),
            (Some(_), Some(user)) => (!user.is_root()).then_some(AuthFailure::PermissionDenied),
        }
    }

    fn has_role(&self, role: &str) -> bool {
        self.user.as_ref().is_some_and(|user| user.roles.iter().any(|granted| granted == role))
    }

    fn check_read(&self, keys: &KeyRange) -> Option<AuthFailure> {
        self.check_grants(|grants| grants.allow_reading(keys))
    }

    fn check_write(&self, keys: &KeyRange) -> Option<AuthFailure> {
        self.check_grants(|grants| grants.allow_writing(keys))
    }

    fn check_grants(&self, allow: impl Fn(&Grants) -> bool) -> Option<AuthFailure> {
        match &self.grants {
            Ok(grants) => (!allow(grants)).then_some(AuthFailure::PermissionDenied),
            Err(failure) => Some(*failure),
        }
    }

    /// Checks the caller's access to all keys of a lease. As in etcd, root passes without a permission, even with an
    /// old auth revision.
    fn check_lease_keys(
        &self,
        lease: LeaseId,
        check: impl Fn(&Self, &KeyRange) -> Option<AuthFailure>,
    ) -> AuthCheck {
        if self.check_root().is_none() {
            return Ok(None);
        }
        let mut failure = None;
        leases::each_key(self.view, lease, |key| {
            if failure.is_none() {
                failure = check(self, &KeyRange::One(key));
            }
            Ok(())
        })?;
        Ok(failure)
    }

    fn check_all_lease_keys(&self) -> AuthCheck {
        for lease in leases::all(self.view)? {
            let failure = self.check_lease_keys(lease, Self::check_read)?;
            if failure.is_some() {
                return Ok(failure);
            }
        }
        Ok(None)
    }
}
