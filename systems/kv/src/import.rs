//! [`StoreImport`]: builds a new store from an export ([`export`](crate::export)) or from an etcd snapshot, with the
//! original revisions.

use alloc::{collections::BTreeSet, format, string::String};

use bytes::Bytes;
use kernel::{ClusterTime, FatalError, Tables};

use crate::{
    auth::{Permission, User},
    export::ExportedChange,
    item::LeaseId,
    store::{
        self, CHANGES, COMPACT_REVISION, COUNTERS, ITEMS, ItemMeta, LEASE_KEYS, Lease,
        REMOVED_UP_TO, REVISION, changes, history, items, leases, users,
    },
};

/// Fills the tables of a new store. Leases must be added first, then the changes in order.
#[derive(Debug)]
pub struct StoreImport {
    compacted: u64,
    /// Revision and sub-revision of the last change.
    last_change: (u64, u32),
    /// Keys whose lease is not in the import. A later change must delete them.
    keys_missing_lease: BTreeSet<Bytes>,
}

impl StoreImport {
    /// Starts an import into empty tables. Up to the revision `compacted`, the export contains only items that still
    /// existed at that revision.
    ///
    /// # Errors
    /// A [`FatalError`] if the tables cannot be read.
    pub fn begin(compacted: Option<u64>, tables: &mut Tables) -> Result<Self, FatalError> {
        if let Some(compacted) = compacted {
            store::set_counter(tables, COMPACT_REVISION, compacted)?;
            tables.put(COUNTERS, REMOVED_UP_TO, &changes::row_key(compacted, u32::MAX))?;
        }
        Ok(Self {
            compacted: compacted.unwrap_or(0),
            last_change: (1, u32::MAX),
            keys_missing_lease: BTreeSet::new(),
        })
    }

    /// Adds a lease. Its time starts when the first leader is elected.
    ///
    /// # Errors
    /// A [`FatalError`] if the tables cannot be read.
    pub fn add_lease(
        &self,
        id: LeaseId,
        seconds: u64,
        tables: &mut Tables,
    ) -> Result<(), FatalError> {
        let deadline = ClusterTime(seconds.saturating_mul(1_000_000_000));
        leases::set(tables, id, Lease::new(seconds, deadline))
    }

    /// Adds the next change.
    ///
    /// # Errors
    /// [`FatalError::Corrupt`] if it contradicts an earlier change.
    pub fn add_change(
        &mut self,
        exported: &ExportedChange,
        tables: &mut Tables,
    ) -> Result<(), FatalError> {
        let revision_key = (exported.revision, exported.sub_revision);
        if revision_key <= self.last_change {
            return Err(invalid_change(exported, "it does not come after the previous change"));
        }
        self.last_change = revision_key;
        let key = exported.item.as_ref().map_or_else(|key| key, |item| &item.key);
        let current = items::find(tables, key)?;
        let is_compacted = exported.revision <= self.compacted;
        self.keys_missing_lease.remove(key);
        if let Some(meta) = current {
            archive_or_drop(key, meta, is_compacted, tables)?;
        }
        let item = match &exported.item {
            Ok(item) => {
                let meta = checked_meta(exported, item)?;
                self.attach_lease(key, meta.lease, tables)?;
                tables.put(ITEMS, key, &items::encode(meta))?;
                Some((meta, &item.value[..]))
            }
            Err(_) => {
                tables.delete(ITEMS, key)?;
                // A compacted deletion leaves no rows.
                if is_compacted {
                    return Ok(());
                }
                history::add_deletion(tables, key, revision_key);
                None
            }
        };
        let predecessor = if is_compacted { None } else { current };
        let row = changes::encode(predecessor, key, item);
        tables.insert(CHANGES, &changes::row_key(exported.revision, exported.sub_revision), &row);
        Ok(())
    }

    fn attach_lease(
        &mut self,
        key: &Bytes,
        lease: LeaseId,
        tables: &mut Tables,
    ) -> Result<(), FatalError> {
        if leases::find(tables, lease)?.is_some() {
            return tables.put(LEASE_KEYS, &leases::attachment_key(lease, key), &[]);
        }
        if lease.is_some() {
            self.keys_missing_lease.insert(key.clone());
        }
        Ok(())
    }

    /// Adds a user.
    ///
    /// # Errors
    /// A [`FatalError`] if the tables cannot be read.
    pub fn add_user(&self, name: &str, user: &User, tables: &mut Tables) -> Result<(), FatalError> {
        users::set_user(tables, name, user)
    }

    /// Adds a role.
    ///
    /// # Errors
    /// A [`FatalError`] if the tables cannot be read.
    pub fn add_role(
        &self,
        name: &str,
        permissions: &[Permission],
        tables: &mut Tables,
    ) -> Result<(), FatalError> {
        users::set_role(tables, name, permissions)
    }

    /// Completes the import and returns the revision of the store.
    ///
    /// # Errors
    /// [`FatalError::Corrupt`] if a key is attached to a lease that does not exist.
    pub fn finish(self, tables: &mut Tables) -> Result<u64, FatalError> {
        if let Some(key) = self.keys_missing_lease.first() {
            return Err(FatalError::Corrupt(format!(
                "the lease of the key {key:?} does not exist"
            )));
        }
        let revision = self.last_change.0.max(self.compacted);
        store::set_counter(tables, REVISION, revision)?;
        Ok(revision)
    }
}

/// Moves the previous item of a key to the history, or removes it if it is compacted.
fn archive_or_drop(
    key: &Bytes,
    meta: ItemMeta,
    is_compacted: bool,
    tables: &mut Tables,
) -> Result<(), FatalError> {
    if is_compacted {
        tables.delete(CHANGES, &changes::row_key(meta.mod_revision, meta.sub_revision))?;
    } else {
        history::archive(tables, key, meta);
    }
    if meta.lease.is_some() {
        tables.delete(LEASE_KEYS, &leases::attachment_key(meta.lease, key))?;
    }
    Ok(())
}

fn checked_meta(exported: &ExportedChange, item: &crate::Item) -> Result<ItemMeta, FatalError> {
    let create_revision = item.create_revision;
    let mod_revision = item.mod_revision;
    let version = item.version;
    let is_consistent = mod_revision == exported.revision
        && create_revision <= mod_revision
        && (1..=mod_revision - create_revision + 1).contains(&version)
        && (version == 1) == (create_revision == mod_revision);
    if !is_consistent {
        return Err(invalid_change(
            exported,
            "its revisions and its version contradict each other",
        ));
    }
    Ok(ItemMeta {
        create_revision,
        mod_revision,
        sub_revision: exported.sub_revision,
        version,
        lease: item.lease,
    })
}

fn invalid_change(exported: &ExportedChange, reason: &str) -> FatalError {
    let ExportedChange { revision, sub_revision, .. } = exported;
    let text: String = format!("change {sub_revision} of revision {revision} is invalid: {reason}");
    FatalError::Corrupt(text)
}
