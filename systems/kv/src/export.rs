//! Exports a store: the changes, leases, users and roles that etcd would have in its own database file.
//!
//! Compacted history is left out, whether its rows have been removed or not.

use alloc::{string::String, vec::Vec};

use kernel::{FatalError, ReadView};

use crate::{
    auth::{Permission, User},
    item::{Item, LeaseId},
    store::{
        self, CHANGES, Change, LEASES, changes, leases,
        users::{self, ROLES, USERS},
    },
};

/// A change of a key, as it is exported.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ExportedChange {
    /// The revision of the change.
    pub revision: u64,
    /// The sub-revision: the change's number within its revision, from 0.
    pub sub_revision: u32,
    /// The item, or the key alone if it was deleted.
    pub item: Result<Item, bytes::Bytes>,
}

/// Calls `visit` for each change, in order. A change up to the compacted revision is exported only if its item still
/// existed at that revision.
///
/// # Errors
/// A [`FatalError`] if the tables cannot be read, or the error that `visit` returns.
pub fn each_change<E: From<FatalError>>(
    view: &ReadView,
    visit: impl FnMut(ExportedChange) -> Result<(), E>,
) -> Result<(), E> {
    let live_at = store::compact_revision(view)?.unwrap_or(0);
    each_change_up_to(view, store::revision(view)?, live_at, visit)
}

/// Calls `visit` for each change up to `revision`, in order. A change up to the compacted revision is visited only if
/// its item still existed at `live_at`.
pub(crate) fn each_change_up_to<E: From<FatalError>>(
    view: &ReadView,
    revision: u64,
    live_at: u64,
    mut visit: impl FnMut(ExportedChange) -> Result<(), E>,
) -> Result<(), E> {
    let compacted = store::compact_revision(view)?;
    let end = changes::row_key(revision, u32::MAX);
    store::each_row(view, CHANGES, &[], Some(&end), |key, row| {
        let change = changes::decode(&(key, row))?;
        let is_compacted = compacted.is_some_and(|compacted| change.revision <= compacted);
        let is_included =
            !is_compacted || (!change.is_deletion() && change.is_current_at(view, live_at)?);
        if is_included { visit(export_change(change)) } else { Ok(()) }
    })
}

fn export_change(change: Change) -> ExportedChange {
    let Change { revision, sub_revision, key, item, .. } = change;
    let item = match item {
        Some((meta, value)) => Ok(meta.item(key, value)),
        None => Err(key),
    };
    ExportedChange { revision, sub_revision, item }
}

/// Calls `visit` with the id and the length in seconds of each lease. Ids are ordered as unsigned numbers.
///
/// # Errors
/// A [`FatalError`] if the tables cannot be read, or the error that `visit` returns.
pub fn each_lease<E: From<FatalError>>(
    view: &ReadView,
    mut visit: impl FnMut(LeaseId, u64) -> Result<(), E>,
) -> Result<(), E> {
    store::each_row(view, LEASES, &[], None, |id, row| {
        let lease = leases::decode(row)?;
        visit(leases::decode_id(&id)?, lease.seconds)
    })
}

/// All users, by name.
///
/// # Errors
/// A [`FatalError`] if the tables cannot be read.
pub fn users(view: &ReadView) -> Result<Vec<(String, User)>, FatalError> {
    let names = users::names(view, USERS)?.into_iter();
    let load_user = |name: String| {
        let user = users::user(view, &name)?.expect("a listed user must exist");
        Ok((name, user))
    };
    names.map(load_user).collect()
}

/// All roles, by name.
///
/// # Errors
/// A [`FatalError`] if the tables cannot be read.
pub fn roles(view: &ReadView) -> Result<Vec<(String, Vec<Permission>)>, FatalError> {
    let names = users::names(view, ROLES)?.into_iter();
    let load_role = |name: String| {
        let role = users::role(view, &name)?.expect("a listed role must exist");
        Ok((name, role))
    };
    names.map(load_role).collect()
}
