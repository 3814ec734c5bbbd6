//! [`Namespaces`]: which rows belong to which database, so that `FLUSHALL`, `FLUSHDB` and `SWAPDB` take constant time.
//!
//! ```text
//! database 0 ─▶ namespace 16     the first byte of its keys' rows, and a byte of their timers
//! database 1 ─▶ namespace 1
//!               namespace 0      dropped: later entries delete its rows, a few at a time
//! ```
//! Initially, each database uses the namespace with its own number. A large database is emptied by assigning it an
//! unused namespace, and two large databases are swapped by exchanging their namespaces. Small databases are changed
//! key by key, which frees their memory at once.

use alloc::vec::Vec;
use core::array;

use bytes::Bytes;
use kernel::{DecodeError, FatalError, FormatVersion, Reader, Wire, Writer, tables::PagedScan};

use crate::{
    keyspace::{Keyspace, ROW_PREFIX_BYTES, decode_row, position_of, row_key},
    metadata::DATABASES,
    tables::{KEYS, StoreTables},
    timers,
};

/// The first format version in which a database can change its namespace.
const REPLACES_NAMESPACES: FormatVersion = FormatVersion(8);

/// The most keys of a small database, which is changed key by key in about a millisecond.
const SMALL_KEYS_MAX: u64 = 512;

/// The namespaces of all databases.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Namespaces {
    of_database: [u8; DATABASES as usize],
    /// For each database the last entry that gave it another namespace; 0 if there was none.
    replaced_at: [u64; DATABASES as usize],
    /// The namespaces whose rows have to be deleted, oldest first.
    dropped: Vec<u8>,
    /// The oldest dropped namespace has no rows before this scan position.
    deleted_before: u64,
}

impl Default for Namespaces {
    fn default() -> Self {
        Self {
            of_database: array::from_fn(|database| u8::try_from(database).expect("there are 16")),
            replaced_at: Default::default(),
            dropped: Vec::new(),
            deleted_before: 0,
        }
    }
}

impl Namespaces {
    pub(crate) const fn of(&self, database: u8) -> u8 {
        self.of_database[database as usize]
    }

    /// The database that uses a namespace; `None` if the namespace is dropped.
    pub(crate) fn database_of(&self, namespace: u8) -> Option<u8> {
        (0..DATABASES).find(|database| self.of(*database) == namespace)
    }

    /// The last entry that has changed all keys of a database at once; 0 if there was none.
    pub(crate) const fn replaced_at(&self, database: u8) -> u64 {
        self.replaced_at[database as usize]
    }

    /// The namespaces that still have rows to delete.
    pub(crate) fn dropped(&self) -> &[u8] {
        &self.dropped
    }

    /// A namespace without rows. It is below 255, because a scan ends at the next number.
    fn unused(&self) -> Option<u8> {
        (0..u8::MAX).find(|namespace| {
            !self.of_database.contains(namespace) && !self.dropped.contains(namespace)
        })
    }
}

impl Keyspace<'_> {
    /// Empties the database by dropping its namespace. False if its keys have to be deleted one by one.
    pub(crate) fn drop_namespace(&mut self) -> bool {
        if self.len() <= SMALL_KEYS_MAX || !self.tables.writes_format(REPLACES_NAMESPACES) {
            return false;
        }
        let metadata = &mut self.tables.metadata;
        let database = usize::from(self.database);
        let namespaces = &mut metadata.namespaces;
        let Some(unused) = namespaces.unused() else {
            return false;
        };
        namespaces.dropped.push(core::mem::replace(&mut namespaces.of_database[database], unused));
        namespaces.replaced_at[database] = self.revision;
        metadata.keys[database] = 0;
        self.changed_keys.add_all();
        true
    }

    /// Swaps two databases by exchanging their namespaces. False if their keys have to be moved one by one.
    pub(crate) fn swap_namespaces(&mut self, one: u8, other: u8) -> bool {
        let one = usize::from(one);
        let other = usize::from(other);
        let keys = self.tables.metadata.keys;
        // The repair of sorted sets goes through the databases in order, so a swap could make it miss a database.
        if keys[one] + keys[other] <= SMALL_KEYS_MAX
            || !self.tables.writes_format(REPLACES_NAMESPACES)
            || !self.tables.has_repaired_all()
        {
            return false;
        }
        let metadata = &mut self.tables.metadata;
        metadata.keys.swap(one, other);
        metadata.namespaces.of_database.swap(one, other);
        metadata.namespaces.replaced_at[one] = self.revision;
        metadata.namespaces.replaced_at[other] = self.revision;
        self.changed_keys.add_all();
        true
    }
}

impl StoreTables<'_> {
    /// Deletes up to `limit` keys of the oldest dropped namespace.
    pub(crate) fn collect_dropped_keys(&mut self, limit: usize) -> Result<(), FatalError> {
        let Namespaces { dropped, deleted_before, .. } = &self.metadata.namespaces;
        let Some(&namespace) = dropped.first() else {
            return Ok(());
        };
        // A scan from the beginning would have to skip all rows that were deleted since the last flush.
        let from = [&[namespace][..], &deleted_before.to_be_bytes()].concat();
        let mut scan = PagedScan::new(KEYS, &from, Some(&[namespace + 1]), limit);
        while let Some(rows) = self.next_page(&mut scan)? {
            for (name, row) in rows {
                self.metadata.namespaces.deleted_before = position_of(&name);
                self.delete_dropped_row(&name, row)?;
            }
        }
        if scan.is_at_end_of_range() {
            self.metadata.namespaces.dropped.remove(0);
            self.metadata.namespaces.deleted_before = 0;
        }
        Ok(())
    }

    /// Deletes a key of a dropped namespace whose timer has fired.
    pub(crate) fn delete_dropped_key(
        &mut self,
        namespace: u8,
        key: &[u8],
    ) -> Result<(), FatalError> {
        let name = row_key(namespace, key);
        let row = self.get(KEYS, &name)?.expect("a timer is deleted with its key");
        self.delete_dropped_row(&name, row)
    }

    /// Deletes the row without a keyspace event, because clients have already seen the key disappear.
    fn delete_dropped_row(&mut self, name: &[u8], row: Bytes) -> Result<(), FatalError> {
        assert!(
            self.metadata.namespaces.database_of(name[0]).is_none(),
            "no database uses a dropped namespace"
        );
        let stored = decode_row(row)?;
        self.mark_value_garbage(&stored.value)?;
        timers::remove_all(self, name[0], &name[ROW_PREFIX_BYTES..], &stored)?;
        self.delete(KEYS, name).map(drop)
    }
}

impl Wire for Namespaces {
    fn encode(&self, writer: &mut Writer) {
        for (namespace, replaced_at) in self.of_database.iter().zip(self.replaced_at) {
            writer.put_u8(*namespace);
            writer.put_u64(replaced_at);
        }
        writer.put_bytes(&self.dropped);
        writer.put_u64(self.deleted_before);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        let mut namespaces = Self::default();
        for database in 0..usize::from(DATABASES) {
            namespaces.of_database[database] = reader.take_u8()?;
            namespaces.replaced_at[database] = reader.take_u64()?;
        }
        namespaces.dropped = reader.take_bytes()?.to_vec();
        namespaces.deleted_before = reader.take_u64()?;
        Ok(namespaces)
    }
}
