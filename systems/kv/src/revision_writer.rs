//! [`RevisionWriter`]: writes the changes of one revision.

use bytes::Bytes;
use kernel::{ClusterTime, FatalError, Tables};

use crate::{
    item::LeaseId,
    store::{
        self, CHANGES, ITEMS, ItemMeta, LEASE_KEYS, LEASE_TIMERS, LEASES, Lease, REVISION, changes,
        history, items, leases,
    },
};

/// Writes the changes of one revision. The revision starts with the first change; without changes the store keeps its
/// revision. Each key can be changed once at most.
pub(crate) struct RevisionWriter<'a> {
    pub(crate) tables: &'a mut Tables,
    revision_before: u64,
    change_count: u32,
}

impl<'a> RevisionWriter<'a> {
    /// Prepares the revision after the current one.
    pub(crate) fn begin(tables: &'a mut Tables) -> Result<Self, FatalError> {
        let revision_before = store::revision(tables)?;
        Ok(Self { tables, revision_before, change_count: 0 })
    }

    /// The revision of the store after the changes so far.
    pub(crate) const fn revision(&self) -> u64 {
        if self.change_count == 0 { self.revision_before } else { self.revision_before + 1 }
    }

    /// Puts a key whose metadata is `current`; returns its new metadata.
    pub(crate) fn put(
        &mut self,
        key: &Bytes,
        value: &[u8],
        lease: LeaseId,
        current: Option<ItemMeta>,
    ) -> Result<ItemMeta, FatalError> {
        let revision = self.revision_before + 1;
        let meta = ItemMeta {
            create_revision: current.map_or(revision, |meta| meta.create_revision),
            mod_revision: revision,
            sub_revision: self.change_count,
            version: current.map_or(1, |meta| meta.version + 1),
            lease,
        };
        if let Some(previous) = current {
            self.archive(key, previous);
        }
        let old_lease = current.map_or(LeaseId::NONE, |meta| meta.lease);
        if old_lease != lease {
            self.detach_lease(key, old_lease)?;
            if lease.is_some() {
                self.tables.put(LEASE_KEYS, &leases::attachment_key(lease, key), &[])?;
            }
        }
        self.tables.put(ITEMS, key, &items::encode(meta))?;
        self.append_change(&changes::encode(current, key, Some((meta, value))));
        Ok(meta)
    }

    /// Deletes an existing key whose metadata is `current`.
    pub(crate) fn delete(&mut self, key: &Bytes, current: ItemMeta) -> Result<(), FatalError> {
        self.archive(key, current);
        self.detach_lease(key, current.lease)?;
        let existed = self.tables.delete(ITEMS, key)?;
        assert!(existed, "a deleted key must exist");
        history::add_deletion(self.tables, key, (self.revision_before + 1, self.change_count));
        self.append_change(&changes::encode(Some(current), key, None));
        Ok(())
    }

    /// Deletes keys that are attached to a lease.
    pub(crate) fn delete_attached(&mut self, keys: &[Bytes]) -> Result<(), FatalError> {
        for key in keys {
            let current = items::find(self.tables, key)?;
            self.delete(key, current.expect("an attached key must exist"))?;
        }
        Ok(())
    }

    /// Deletes a lease and `keys`, which are all keys that are attached to it.
    pub(crate) fn revoke(
        &mut self,
        id: LeaseId,
        lease: Lease,
        keys: &[Bytes],
    ) -> Result<(), FatalError> {
        self.delete_attached(keys)?;
        let existed = self.tables.delete(LEASES, &id.to_key())?
            && self.tables.delete(LEASE_TIMERS, &leases::timer_key(lease.timer, id))?;
        assert!(existed, "a lease must have a timer");
        Ok(())
    }

    /// Completes the revision and returns the revision of the store.
    pub(crate) fn end(self) -> Result<u64, FatalError> {
        let revision = self.revision();
        if self.change_count > 0 {
            store::set_counter(self.tables, REVISION, revision)?;
        }
        Ok(revision)
    }

    /// Moves the previous version of a key to the history.
    fn archive(&mut self, key: &Bytes, meta: ItemMeta) {
        assert!(
            meta.mod_revision <= self.revision_before,
            "a key may only change once in a revision"
        );
        history::archive(self.tables, key, meta);
    }

    fn detach_lease(&mut self, key: &Bytes, lease: LeaseId) -> Result<(), FatalError> {
        if lease.is_some() {
            let existed = self.tables.delete(LEASE_KEYS, &leases::attachment_key(lease, key))?;
            assert!(existed, "a key with a lease must be attached to it");
        }
        Ok(())
    }

    fn append_change(&mut self, row: &[u8]) {
        let row_key = changes::row_key(self.revision_before + 1, self.change_count);
        self.change_count += 1;
        self.tables.insert(CHANGES, &row_key, row);
    }
}

/// Gives a lease another deadline, and moves its timer there.
pub(crate) fn reschedule(
    tables: &mut Tables,
    id: LeaseId,
    lease: Lease,
    deadline: ClusterTime,
) -> Result<(), FatalError> {
    let existed = tables.delete(LEASE_TIMERS, &leases::timer_key(lease.timer, id))?;
    assert!(existed, "a lease must have a timer");
    leases::set(tables, id, Lease::new(lease.seconds, deadline))
}
