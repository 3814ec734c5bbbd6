//! [`ChangeListener`]: tells a node's waiting clients what an entry has changed, so that a write wakes only those whom
//! it concerns.
//!
//! A listener affects neither tables nor responses. No view is taken while an entry is being applied, so a view
//! requested after a notification includes the entry, unless the entry was rolled back.

use core::fmt::Debug;

use bytes::Bytes;

use crate::{
    changes::ChangedKeys, keyspace::row_key, pubsub::PublishedMessages, slots::scan_position,
    tables::StoreTables,
};

/// A key's database and a hash of its name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct KeyHash(u8, u64);

impl KeyHash {
    /// The hash of a key of a database.
    #[must_use]
    pub fn of(database: u8, key: &[u8]) -> Self {
        Self(database, scan_position(key))
    }
}

/// A listener is called on the thread that applies entries, so it must not block.
pub trait ChangeListener: Debug + Send + Sync {
    /// True if the next entry has to collect [`EntryChanges::key_hashes`].
    fn needs_key_hashes(&self) -> bool;

    /// Reports the changes of an entry. The entry may still be rolled back, so this is only a hint to read the tables.
    fn note_entry(&self, changes: &EntryChanges<'_>);

    /// An entry has published these messages. They may be delivered once a view counts them
    /// ([`PubSubMessage::next`](crate::PubSubMessage::next)). The entry can no longer be rolled back.
    fn note_messages(&self, messages: PublishedMessages);

    /// Anything may have changed: a snapshot has replaced the tables.
    fn note_new_tables(&self);
}

/// What an entry has changed.
#[derive(Debug)]
pub struct EntryChanges<'a> {
    pub(crate) keys: &'a ChangedKeys,
    pub(crate) tables: &'a StoreTables<'a>,
    /// The number of its first [`Invalidations`](crate::Invalidations).
    pub first_invalidation: u64,
}

impl EntryChanges<'_> {
    /// True if any key may have changed, as after `FLUSHALL`.
    #[must_use]
    pub const fn has_changed_all(&self) -> bool {
        self.keys.has_changed_all()
    }

    /// The keys whose values or consumer groups have changed.
    #[must_use]
    pub fn key_hashes(&self) -> &[KeyHash] {
        self.keys.hashes()
    }

    /// True if a changed key may still exist after the entry; false if it certainly does not.
    #[must_use]
    pub fn leaves_key(&self, database: u8, key: &[u8]) -> bool {
        self.tables.may_have_key_row(&row_key(self.tables.metadata.namespaces.of(database), key))
    }

    /// The keys in its [`Invalidations`](crate::Invalidations).
    pub fn invalidated_keys(&self) -> impl Iterator<Item = &Bytes> {
        self.keys.tracked()
    }
}
