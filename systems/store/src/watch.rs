//! `WATCH`: whether keys have changed since a client began to watch them.
//!
//! An existing key stores the index of the entry that last wrote it. Deleted keys are hashed into buckets, and each
//! bucket stores the last entry that deleted one of its keys. This detects a key that was created and deleted while it
//! was watched. Occasionally another key in the same bucket aborts a transaction, and the client retries.

use alloc::vec::Vec;

use bytes::Bytes;
use kernel::{FatalError, FormatVersion, ReadView, tables::pair_hash};

use crate::{
    command::WatchedKey,
    keyspace::Keyspace,
    metadata::DATABASES,
    tables::{REMOVALS, StoreTables},
};

/// From this format on, deletions are recorded.
const RECORDS_REMOVALS: FormatVersion = FormatVersion(6);

/// The number of buckets.
const BUCKETS: u128 = 1 << 12;

/// The buckets of the keys that an entry has deleted.
#[derive(Clone, Debug, Default)]
pub(crate) struct RemovedKeys(Vec<u16>);

fn bucket(database: u8, key: &[u8]) -> u16 {
    u16::try_from(pair_hash(key, &[database]) % BUCKETS).expect("there are 4096 buckets")
}

/// The current state of some keys, for a transaction that does nothing if one of them is touched.
///
/// # Errors
/// A [`FatalError`] if the tables cannot be read.
pub fn watch_keys(
    view: &ReadView,
    database: u8,
    keys: &[Bytes],
) -> Result<Vec<WatchedKey>, FatalError> {
    let mut watched = crate::key_revisions(view, database, keys)?;
    if FormatVersion::of_group(view)? >= RECORDS_REMOVALS {
        let keyspace = Keyspace::read_only(view, database)?;
        for absent in watched.iter_mut().filter(|key| key.revision == 0) {
            absent.database |= WatchedKey::ABSENT;
            absent.revision = last_removal(&keyspace, &absent.key)?;
        }
    }
    Ok(watched)
}

/// True if no key has changed since it was watched.
pub(crate) fn are_unchanged(
    keyspace: &mut Keyspace<'_>,
    watched: &[WatchedKey],
) -> Result<bool, FatalError> {
    for WatchedKey { database, key, revision } in watched {
        let is_absent =
            database & WatchedKey::ABSENT != 0 && keyspace.tables.writes_format(RECORDS_REMOVALS);
        keyspace.database = (database & !WatchedKey::ABSENT) % DATABASES;
        let found = keyspace.find(key)?.map_or(0, |stored| stored.revision);
        let is_changed = if is_absent {
            found > 0 || last_removal(keyspace, key)? != *revision
        } else {
            found != *revision
        };
        if is_changed {
            return Ok(false);
        }
    }
    Ok(true)
}

/// The last entry that deleted a key of the same bucket, or all keys of the database; 0 if there was none.
fn last_removal(keyspace: &Keyspace<'_>, key: &[u8]) -> Result<u64, FatalError> {
    let bucket = bucket(keyspace.database, key);
    if keyspace.removed_keys.0.contains(&bucket) {
        return Ok(keyspace.revision);
    }
    keyspace.tables.with_value(REMOVALS, &bucket.to_be_bytes(), |row| {
        let removal = row.and_then(|row| row.first_chunk()).map(|bytes| u64::from_le_bytes(*bytes));
        removal.unwrap_or(0).max(keyspace.replaced_at())
    })
}

impl RemovedKeys {
    pub(crate) fn add(&mut self, tables: &StoreTables<'_>, database: u8, key: &[u8]) {
        if tables.writes_format(RECORDS_REMOVALS) {
            self.0.push(bucket(database, key));
        }
    }

    pub(crate) const fn mark(&self) -> usize {
        self.0.len()
    }

    /// Forgets the deletions since a mark.
    pub(crate) fn truncate(&mut self, mark: usize) {
        self.0.truncate(mark);
    }

    /// Stores the buckets at the end of an entry.
    pub(crate) fn store(
        mut self,
        tables: &mut StoreTables<'_>,
        entry: u64,
    ) -> Result<(), FatalError> {
        self.0.sort_unstable();
        self.0.dedup();
        let row = entry.to_le_bytes();
        self.0.iter().try_for_each(|bucket| tables.put(REMOVALS, &bucket.to_be_bytes(), &row))
    }
}
