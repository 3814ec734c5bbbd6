//! The invariants of the store. Most checks cover only the latest changes, because the history is long; some cover
//! everything.
//!
//! 1. Each change of a key can be reached in exactly one way: the latest one from the items, or from the history if it
//!    was a deletion, and each earlier one from the change that followed it. The history also has a row for every
//!    [`is_indexed`](history::is_indexed) version.
//! 2. No change has a later revision than the store. After a compaction, each key has at most one change up to the
//!    compacted revision.
//! 3. An item was not created after its last change, and its version counts its puts since its creation.
//! 4. A key is attached to a lease if and only if its item says so, and the lease exists.
//! 5. Each lease has exactly one timer.
//! 6. A user has each role once, and all of these roles exist, except that root need not. While authentication is on,
//!    the user root has the role root.
//! 7. The guard of an alarm is set if and only if there is such an alarm.

use alloc::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use kernel::{FatalError, ReadView};

use crate::{
    alarm::AlarmKind,
    auth::ROOT,
    item::LeaseId,
    state_machine::compact,
    store::{
        self, CHANGES, Change, HISTORY, ITEMS, ItemMeta, LEASE_KEYS, LEASE_TIMERS, LEASES, alarms,
        changes::{self, RevisionKey},
        guards, history, items, leases,
        users::{self, ROLES, USERS},
    },
};

/// The maximum number of changes that a check of the latest changes covers.
const CHANGES_MAX: usize = 256;

/// One in this many checks covers everything.
const FULL_CHECK_INTERVAL: u64 = 64;

/// How many revisions a check of the latest changes covers.
const LATEST_REVISIONS: u64 = 8;

pub(super) fn check(view: &ReadView) -> Result<(), FatalError> {
    if view.meta().applied.index.0.is_multiple_of(FULL_CHECK_INTERVAL) {
        check_all(view)
    } else {
        check_latest(view)
    }
}

/// Checks invariants 1 to 3 for the latest changes.
fn check_latest(view: &ReadView) -> Result<(), FatalError> {
    let revision = store::revision(view)?;
    let from = changes::row_key(revision.saturating_sub(LATEST_REVISIONS), 0);
    for row in view.scan(CHANGES, &from, None, CHANGES_MAX)? {
        let change = changes::decode(&row)?;
        assert!(change.revision <= revision, "no change may have a later revision than the store");
        if let Some((meta, _)) = &change.item {
            check_meta(*meta);
        }
        check_is_reachable(&change, view)?;
    }
    Ok(())
}

/// Checks all invariants for everything.
pub(crate) fn check_all(view: &ReadView) -> Result<(), FatalError> {
    let attachments = check_leases(view)?;
    let ChangesByKey { mut latest, mut superseded } = load_changes(view)?;
    let mut attached = 0;
    store::each_row(view, ITEMS, &[], None, |key, row| {
        let meta = items::decode(&row)?;
        let latest_change = latest.remove(&meta.revision_key());
        assert_eq!(
            latest_change,
            Some((key.clone(), Some(meta))),
            "an item must have a change that put it"
        );
        if meta.lease.is_some() {
            assert!(
                attachments.contains(&(meta.lease, key)),
                "a key with a lease must be attached to it"
            );
            attached += 1;
        }
        Ok(())
    })?;
    assert_eq!(attached, attachments.len(), "a key may only be attached to its own lease");
    superseded.retain(|_, (_, meta)| meta.is_some_and(|meta| history::is_indexed(meta.version)));
    store::each_row(view, HISTORY, &[], None, |row_key, row| {
        let key = history::key_of(&row_key)?;
        let revision_key = history::decode(&row_key, &row)?;
        let (owner, _) = match superseded.remove(&revision_key) {
            Some(milestone) => milestone,
            None => latest
                .remove(&revision_key)
                .filter(|(_, item)| item.is_none())
                .expect("an indexed change that is not superseded must be a deletion"),
        };
        assert_eq!(owner, key, "a history row must refer to a change of its key");
        Ok(())
    })?;
    assert!(latest.is_empty(), "the latest changes must all be reachable: {latest:?}");
    assert!(
        superseded.is_empty(),
        "the history must have a row for each indexed version: {superseded:?}"
    );
    check_users(view)?;
    check_alarms(view)
}

/// Checks that a change can be found by its key and revision.
fn check_is_reachable(change: &Change, view: &ReadView) -> Result<(), FatalError> {
    let current = history::item_at(view, &change.key, change.revision)?;
    let item = change.item.as_ref().map(|(meta, _)| *meta);
    assert_eq!(current, item, "a read at a change's revision must find its item");
    Ok(())
}

fn check_users(view: &ReadView) -> Result<(), FatalError> {
    let roles: BTreeSet<_> = users::names(view, ROLES)?.into_iter().collect();
    for name in users::names(view, USERS)? {
        let user = users::user(view, &name)?.expect("a listed user must exist");
        assert!(user.roles.is_sorted_by(|a, b| a < b), "a user may have each role only once");
        let exists = |role: &str| role == ROOT || roles.contains(role);
        assert!(user.roles.iter().all(|role| exists(role)), "the roles of a user must exist");
    }
    if guards::active(view)?.has(guards::AUTH) {
        let root =
            users::user(view, ROOT)?.expect("while authentication is on, the user root must exist");
        assert!(
            root.is_root(),
            "while authentication is on, the user root must have the role root"
        );
    }
    Ok(())
}

fn check_alarms(view: &ReadView) -> Result<(), FatalError> {
    let guards = guards::active(view)?;
    let alarms = alarms::all(view)?;
    for kind in [AlarmKind::NoSpace, AlarmKind::Corrupt] {
        let is_raised = alarms.iter().any(|alarm| alarm.kind == kind);
        assert_eq!(
            guards.has(guards::of_alarm(kind)),
            is_raised,
            "the guard must be set if and only if there is such an alarm"
        );
    }
    Ok(())
}

/// The key and the item of each change, by revision key. Deletions have no item.
type ChangeMap = BTreeMap<RevisionKey, (Bytes, Option<ItemMeta>)>;

/// All changes.
#[derive(Default)]
struct ChangesByKey {
    /// The latest change of each key.
    latest: ChangeMap,
    /// Changes that were superseded by a later change of the same key.
    superseded: ChangeMap,
}

fn load_changes(view: &ReadView) -> Result<ChangesByKey, FatalError> {
    let revision = store::revision(view)?;
    let compacted = store::compact_revision(view)?.unwrap_or(0);
    let is_removed = !compact::is_pending(view)?;
    let ChangesByKey { mut latest, mut superseded } = ChangesByKey::default();
    let mut compacted_keys = BTreeSet::new();
    store::each_row(view, CHANGES, &[], None, |revision_key, row| {
        let change = changes::decode(&(revision_key, row))?;
        assert!(change.revision <= revision, "no change may have a later revision than the store");
        if is_removed && change.revision <= compacted {
            assert!(
                !change.is_deletion() || change.revision == compacted,
                "compacted tombstones must be removed"
            );
            assert!(
                compacted_keys.insert(change.key.clone()),
                "each key may only have one compacted change"
            );
        }
        if let Some(previous_change) = change.previous_change {
            let item = latest.remove(&previous_change);
            assert!(
                item.is_some() || change.revision <= compacted,
                "the previous change must exist"
            );
            if let Some((key, item)) = item {
                assert!(
                    key == change.key && item.is_some(),
                    "the previous change must be a put of the same key"
                );
                superseded.insert(previous_change, (key, item));
            }
        }
        let revision_key = change.revision_key();
        let meta = change.item.map(|(meta, _)| meta);
        if let Some(meta) = meta {
            check_meta(meta);
        }
        latest.insert(revision_key, (change.key, meta));
        Ok(())
    })?;
    Ok(ChangesByKey { latest, superseded })
}

fn check_meta(meta: ItemMeta) {
    assert!(
        meta.create_revision <= meta.mod_revision,
        "an item must be created before it is changed"
    );
    assert!(meta.version >= 1, "an item must have been put at least once");
    assert!(
        meta.version <= meta.mod_revision - meta.create_revision + 1,
        "each put must have its own revision"
    );
    assert!(
        (meta.version == 1) == (meta.create_revision == meta.mod_revision),
        "only the first put of an item may create it"
    );
}

/// Checks the leases; returns the keys that are attached to each.
fn check_leases(view: &ReadView) -> Result<BTreeSet<(LeaseId, Bytes)>, FatalError> {
    let mut timers = BTreeSet::new();
    store::each_row(view, LEASE_TIMERS, &[], None, |timer, _| {
        timers.insert(leases::decode_timer(&timer)?);
        Ok(())
    })?;
    let mut leases = BTreeSet::new();
    store::each_row(view, LEASES, &[], None, |id, row| {
        let id = lease_id(&id);
        leases.insert(id);
        let timer = leases::decode(row)?.timer;
        assert!(timers.remove(&(timer, id)), "a lease must have a timer");
        Ok(())
    })?;
    assert!(timers.is_empty(), "a lease must have only one timer: {timers:?}");
    let mut attachments = BTreeSet::new();
    store::each_row(view, LEASE_KEYS, &[], None, |row_key, _| {
        let id = lease_id(&row_key);
        assert!(leases.contains(&id), "the lease of an attached key must exist");
        attachments.insert((id, row_key.slice(8..)));
        Ok(())
    })?;
    Ok(attachments)
}

fn lease_id(row_key: &[u8]) -> LeaseId {
    let bytes = row_key.first_chunk().expect("a lease id must have eight bytes");
    LeaseId::from_bits(u64::from_be_bytes(*bytes))
}
