//! [`Keyspace`]: the keys of one database as commands see them, without those that have expired.

use alloc::vec::Vec;

use bytes::Bytes;
use kernel::{ClusterTime, FatalError, FormatVersion, ReadView, Wire, tables::PagedScan};

use crate::{
    changes::ChangedKeys,
    key_misses::KeyMisses,
    memory::MemoryCheck,
    metadata::DATABASES,
    permissions::Permissions,
    pubsub::PubSubMessage,
    repair,
    script::{ScriptCache, trace::ScriptTrace},
    slots::scan_position,
    tables::{KEYS, StoreTables},
    timers,
    value::{Expiry, StoredValue, Value},
    watch::RemovedKeys,
};

/// From this format on, expired and evicted keys are counted.
pub(crate) const COUNTS_REMOVED_KEYS: FormatVersion = FormatVersion(7);

/// The bytes before the key in the name of its row.
pub(crate) const ROW_PREFIX_BYTES: usize = 9;

/// The current time by both clocks.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Now {
    pub(crate) cluster_time: ClusterTime,
    pub(crate) wall_ms: u64,
}

/// How many keys were looked up by reads.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Lookups {
    /// The keys that existed.
    pub hits: u64,
    /// The others.
    pub misses: u64,
}

/// The state of a key before an update: whether it existed, and its expiry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum PreviousEntry {
    Nothing,
    Key { expires: Option<Expiry> },
}

/// A page of keys with their values, and the next scan position if there are more keys.
pub(crate) type KeyPage = (Vec<(Bytes, StoredValue)>, Option<u64>);

#[derive(Debug)]
pub(crate) struct Keyspace<'t> {
    pub(crate) tables: StoreTables<'t>,
    pub(crate) database: u8,
    /// The time of the entry. It alone decides which keys have expired.
    pub(crate) now: Now,
    /// The time that replies report. Between two entries it is later than `now`.
    pub(crate) reported_time: ClusterTime,
    /// The wall clock of the node that serves a read, in microseconds; 0 in an entry.
    pub(crate) node_wall_us: u64,
    /// How many keys were found by reads, and how many were not.
    pub(crate) lookups: Lookups,
    pub(crate) misses: KeyMisses,
    pub(crate) script_cache: ScriptCache,
    /// The result of [`StoreTables::grown`] before this entry began.
    pub(crate) grown_before: i64,
    /// The entry that is being applied, or the last one that was.
    pub(crate) revision: u64,
    /// The keys that this entry changes, for client-side caches.
    pub(crate) changed_keys: ChangedKeys,
    /// The keys that this entry removes, for `WATCH`.
    pub(crate) removed_keys: RemovedKeys,
    pub(crate) memory: MemoryCheck,
    /// What scripts may access; everything if `None`.
    pub(crate) permissions: Option<Permissions>,
    /// The commands that the scripts of a batch execute, if the batch asks for them.
    pub(crate) script_trace: Option<ScriptTrace>,
    pub(crate) last_row_key: LastRowKey,
}

/// Caches the last result of [`row_key`]. Most commands read a key and then write it, and the next command often uses
/// the same key.
#[derive(Debug, Default)]
pub(crate) struct LastRowKey(Vec<u8>);

impl LastRowKey {
    fn of(&mut self, namespace: u8, key: &[u8]) -> &[u8] {
        if self.0.first() != Some(&namespace) || self.0[ROW_PREFIX_BYTES..] != *key {
            self.0.clear();
            push_row_key(&mut self.0, namespace, key);
        }
        &self.0
    }
}

impl Now {
    pub(crate) const fn is_past(self, expiry: Expiry) -> bool {
        match expiry {
            Expiry::Cluster(cluster_time) => cluster_time.0 <= self.cluster_time.0,
            Expiry::Wall { ms } => ms <= self.wall_ms,
        }
    }
}

impl StoredValue {
    pub(crate) const fn previous(&self) -> PreviousEntry {
        PreviousEntry::Key { expires: self.expires }
    }
}

impl<'t> Keyspace<'t> {
    /// Begins in database 0.
    pub(crate) fn new(tables: StoreTables<'t>, now: Now) -> Self {
        Self {
            tables,
            database: 0,
            now,
            reported_time: now.cluster_time,
            node_wall_us: 0,
            lookups: Lookups::default(),
            misses: KeyMisses::default(),
            script_cache: ScriptCache::default(),
            grown_before: 0,
            revision: 0,
            changed_keys: ChangedKeys::default(),
            removed_keys: RemovedKeys::default(),
            memory: MemoryCheck::default(),
            permissions: None,
            script_trace: None,
            last_row_key: LastRowKey::default(),
        }
    }

    /// A database for commands that only read.
    pub(crate) fn read_only(view: &'t ReadView, database: u8) -> Result<Self, FatalError> {
        let tables = StoreTables::read_only(view)?;
        let now = Now::new(view.meta().cluster_time, tables.metadata.wall_ahead_ns);
        let now = Now { wall_ms: now.wall_ms.max(view.reader_wall_ms), ..now };
        let revision = view.meta().applied.index.0;
        Ok(Self { database: database % DATABASES, revision, ..Self::new(tables, now) })
    }

    /// The value under a key. A key that has expired is deleted if the tables can be written.
    pub(crate) fn find(&mut self, key: &[u8]) -> Result<Option<StoredValue>, FatalError> {
        if !self.misses.expects_reads() {
            return self.look_up(key);
        }
        let found = self.look_up(key)?;
        self.note_lookup(key, found.is_some())?;
        Ok(found)
    }

    fn look_up(&mut self, key: &[u8]) -> Result<Option<StoredValue>, FatalError> {
        let namespace = self.namespace();
        let Some(row) = self.tables.get(KEYS, self.last_row_key.of(namespace, key))? else {
            self.lookups.misses += 1;
            return Ok(None);
        };
        let mut stored = decode_row(row)?;
        if !self.has_expired(stored.expires)? {
            stored.revision = stored.revision.max(self.replaced_at());
            if self.hide_expired_fields(&mut stored.value)? {
                return self.find_expiring(key, stored);
            }
            self.lookups.hits += 1;
            return Ok(Some(stored));
        }
        self.lookups.misses += 1;
        if !self.tables.is_read_only() {
            self.remove_stored(key, &stored)?;
            if self.tables.writes_format(COUNTS_REMOVED_KEYS) {
                self.tables.metadata.removed_keys.0 += 1;
            }
            self.notify(PubSubMessage::EXPIRED, "expired", key)?;
        }
        Ok(None)
    }

    /// A fast path for reads outside the log: passes the string under a key to `read` without copying it, or `None` if
    /// there is no such key. Returns false in all other cases, which need [`Keyspace::find`].
    pub(crate) fn peek_string(
        &mut self,
        key: &[u8],
        read: impl FnOnce(Option<&[u8]>),
    ) -> Result<bool, FatalError> {
        let Some(view) = self.tables.read_view() else {
            return Ok(false);
        };
        if self.misses.expects_reads() {
            return Ok(false);
        }
        let namespace = self.namespace();
        view.with_value(KEYS, self.last_row_key.of(namespace, key), |row| {
            match row.map(StoredValue::whole_string) {
                None => {
                    self.lookups.misses += 1;
                    read(None);
                }
                Some(Some((string, expires)))
                    if !expires.is_some_and(|at| self.now.is_past(at)) =>
                {
                    self.lookups.hits += 1;
                    read(Some(string));
                }
                Some(_) => return false,
            }
            true
        })
    }

    /// Stores the changed value of a key, and keeps its expiry. An empty collection deletes the key.
    pub(crate) fn update(
        &mut self,
        key: &[u8],
        previous: PreviousEntry,
        value: Value,
    ) -> Result<(), FatalError> {
        let expires = match previous {
            PreviousEntry::Nothing => None,
            PreviousEntry::Key { expires } => expires,
        };
        self.update_with_expiry(key, previous, value, expires)
    }

    /// As [`Keyspace::update`], with a new expiry.
    pub(crate) fn update_with_expiry(
        &mut self,
        key: &[u8],
        previous: PreviousEntry,
        value: Value,
        expires: Option<Expiry>,
    ) -> Result<(), FatalError> {
        let stored = StoredValue { revision: self.revision, expires, value };
        if stored.value.is_empty() {
            if let PreviousEntry::Key { expires } = previous {
                self.remove_stored(key, &StoredValue { expires, ..stored })?;
                self.notify(PubSubMessage::GENERIC, "del", key)?;
            }
            return Ok(());
        }
        let previous_expiry = match previous {
            PreviousEntry::Nothing => {
                self.tables.metadata.keys[usize::from(self.database)] += 1;
                self.notify(PubSubMessage::NEW_KEY, "new", key)?;
                None
            }
            PreviousEntry::Key { expires } => expires,
        };
        let namespace = self.namespace();
        if previous_expiry != expires {
            timers::change_expiry(&mut self.tables, namespace, key, previous_expiry, expires)?;
        }
        if let Value::Hash(hash) = &stored.value {
            timers::change_field_timers(&mut self.tables, namespace, key, hash.timers, hash.first)?;
        }
        self.tables.memory.keep(self.changed_keys.add(self.database, key));
        let row_key = self.last_row_key.of(namespace, key);
        let row = stored.to_row();
        if stored.value.is_collection() {
            self.tables.put_key(row_key, row.into())
        } else {
            self.tables.put(KEYS, row_key, &row)
        }
    }

    /// Stores a stream in which only the consumer groups or counters have changed. As in Redis, this does not count as
    /// a change for clients that watch or cache the key, or wait for entries.
    pub(crate) fn update_groups(
        &mut self,
        key: &[u8],
        stored: &StoredValue,
    ) -> Result<(), FatalError> {
        self.changed_keys.add_hash(self.database, key);
        self.tables.put_key(&row_key(self.namespace(), key), stored.to_row().into())
    }

    /// Stores a value under a key, replacing any existing value.
    pub(crate) fn overwrite(
        &mut self,
        key: &[u8],
        value: Value,
        expires: Option<Expiry>,
    ) -> Result<(), FatalError> {
        let old = self.find(key)?;
        self.replace(key, old.as_ref(), value, expires)
    }

    /// As [`Keyspace::replace`], for `RENAME`, `COPY` and `RESTORE`. In Redis they delete the old key first, so the
    /// key counts as new.
    pub(crate) fn recreate(
        &mut self,
        key: &[u8],
        old: Option<&StoredValue>,
        value: Value,
        expires: Option<Expiry>,
    ) -> Result<(), FatalError> {
        self.replace(key, old, value, expires)?;
        if old.is_some() && self.tables.notifies_as_redis() {
            self.notify(PubSubMessage::NEW_KEY, "new", key)?;
        }
        Ok(())
    }

    /// Stores a value under a key whose lookup has already returned `old`.
    pub(crate) fn replace(
        &mut self,
        key: &[u8],
        old: Option<&StoredValue>,
        value: Value,
        expires: Option<Expiry>,
    ) -> Result<(), FatalError> {
        let mut value = repair::ensure_intact(&mut self.tables, value)?;
        if let Value::Hash(hash) = &mut value {
            // Any timers recorded in the hash were set for its previous key, so this key has none yet.
            hash.timers = [0; 2];
        }
        let previous = match old {
            Some(old) => {
                self.tables.mark_value_garbage(&old.value)?;
                let namespace = self.namespace();
                timers::change_field_timers(
                    &mut self.tables,
                    namespace,
                    key,
                    old.value.field_timers(),
                    [0; 2],
                )?;
                old.previous()
            }
            None => PreviousEntry::Nothing,
        };
        self.update_with_expiry(key, previous, value, expires)
    }

    /// Deletes a key; false if it did not exist.
    pub(crate) fn remove(&mut self, key: &[u8]) -> Result<bool, FatalError> {
        let Some(stored) = self.find(key)? else {
            return Ok(false);
        };
        self.remove_stored(key, &stored)?;
        Ok(true)
    }

    /// Deletes a key, expired or not, without an event.
    pub(crate) fn remove_silently(&mut self, key: &[u8]) -> Result<(), FatalError> {
        let row = self.tables.get(KEYS, &row_key(self.namespace(), key))?;
        self.remove_stored(key, &decode_row(row.expect("the key was found by a scan"))?)
    }

    fn remove_stored(&mut self, key: &[u8], stored: &StoredValue) -> Result<(), FatalError> {
        self.tables.mark_value_garbage(&stored.value)?;
        self.remove_row(key, stored)
    }

    /// Deletes the row of a key whose value now belongs to another key.
    pub(crate) fn remove_row(
        &mut self,
        key: &[u8],
        stored: &StoredValue,
    ) -> Result<(), FatalError> {
        self.tables.memory.keep(self.changed_keys.add(self.database, key));
        self.removed_keys.add(&self.tables, self.database, key);
        let namespace = self.namespace();
        timers::remove_all(&mut self.tables, namespace, key, stored)?;
        let was_there = self.tables.delete(KEYS, self.last_row_key.of(namespace, key))?;
        assert!(was_there, "only a stored key is subtracted from the number of keys");
        self.tables.metadata.keys[usize::from(self.database)] -= 1;
        Ok(())
    }

    /// A page of keys in scan order, starting at `position`, and the next position if there are more keys. The values
    /// can be large, so a page of many keys needs [`Keyspace::visit_keys`].
    pub(crate) fn keys_from(&mut self, position: u64, limit: usize) -> Result<KeyPage, FatalError> {
        let mut keys = Vec::new();
        let next = self.visit_keys(position, limit, 0, |_, key, stored| {
            keys.push((key, stored));
            Ok::<_, FatalError>(())
        })?;
        Ok((keys, next))
    }

    /// Passes the keys of a page to `visit`, and returns the next position if there are more keys. The lowest
    /// `zero_bits` of that position are zero, so a cursor can omit them.
    pub(crate) fn visit_keys<E: From<FatalError>>(
        &mut self,
        position: u64,
        limit: usize,
        zero_bits: u32,
        mut visit: impl FnMut(&StoreTables<'t>, Bytes, StoredValue) -> Result<(), E>,
    ) -> Result<Option<u64>, E> {
        let namespace = self.namespace();
        let end = [namespace + 1];
        let mut from = Bytes::from([&[namespace][..], &position.to_be_bytes()].concat());
        loop {
            let mut scan = PagedScan::new(KEYS, &from, Some(&end), limit.max(1));
            while let Some(rows) = self.tables.next_page(&mut scan)? {
                for (row_key, row) in rows {
                    let mut stored = decode_row(row)?;
                    self.hide_expired_fields(&mut stored.value)?;
                    if !self.has_expired(stored.expires)? && !stored.value.is_empty() {
                        visit(&self.tables, row_key.slice(ROW_PREFIX_BYTES..), stored)?;
                    }
                }
            }
            if scan.is_at_end_of_range() {
                return Ok(None);
            }

            // Keys with the same position stay on one page, since the next page begins after that position.
            from = scan.position().clone();
            let next = (position_of(&from) | ((1 << zero_bits) - 1))
                .checked_add(1)
                .expect("scan positions are far below the limit");
            let next_row = self.tables.scan(KEYS, &from, Some(&end), 1)?;
            if next_row.first().is_none_or(|(row_key, _)| position_of(row_key) >= next) {
                return Ok((!next_row.is_empty()).then_some(next));
            }
        }
    }

    /// True if a script runs the command.
    pub(crate) const fn is_in_script(&self) -> bool {
        matches!(self.memory, MemoryCheck::BeforeScript { .. })
    }

    /// The time that replies report, by both clocks.
    pub(crate) fn reported_now(&self) -> Now {
        let now = Now::new(self.reported_time, self.tables.metadata.wall_ahead_ns);
        Now { wall_ms: now.wall_ms.max(self.now.wall_ms), ..now }
    }

    /// The first byte of the rows of this database.
    pub(crate) const fn namespace(&self) -> u8 {
        self.tables.metadata.namespaces.of(self.database)
    }

    /// The last entry that has changed all keys of this database at once; 0 if there was none.
    pub(crate) const fn replaced_at(&self) -> u64 {
        self.tables.metadata.namespaces.replaced_at(self.database)
    }

    pub(crate) const fn len(&self) -> u64 {
        self.tables.metadata.keys[self.database as usize]
    }
}

/// The name of a key's row: its namespace, its scan position, then the key.
pub(crate) fn row_key(namespace: u8, key: &[u8]) -> Vec<u8> {
    let mut row_key = Vec::new();
    push_row_key(&mut row_key, namespace, key);
    row_key
}

/// Appends the result of [`row_key`].
pub(crate) fn push_row_key(bytes: &mut Vec<u8>, namespace: u8, key: &[u8]) {
    bytes.reserve(ROW_PREFIX_BYTES + key.len());
    bytes.push(namespace);
    bytes.extend_from_slice(&scan_position(key).to_be_bytes());
    bytes.extend_from_slice(key);
}

/// The scan position in the name of a key's row.
pub(crate) fn position_of(row_key: &[u8]) -> u64 {
    u64::from_be_bytes(
        *row_key[1..].first_chunk().expect("a key's row begins with its scan position"),
    )
}

pub(crate) fn decode_row(row: Bytes) -> Result<StoredValue, FatalError> {
    StoredValue::from_bytes(row).map_err(|error| {
        FatalError::Corrupt(alloc::format!("the row of a key cannot be decoded: {error}"))
    })
}

#[cfg(test)]
mod tests {
    use alloc::{collections::BTreeSet, format};

    use super::{Keyspace, Now, StoreTables};
    use crate::{slots::scan_position, strings::StringValue, testing::tables, value::Value};

    #[test]
    fn a_page_ends_where_the_next_cursor_begins() {
        // Many keys share the bits that the cursor keeps.
        const ZERO_BITS: u32 = 58;
        let mut tables = tables();
        let mut keyspace =
            Keyspace::new(StoreTables::read_write(&mut tables).unwrap(), Now::default());
        for key in 0..300 {
            let value = StringValue::new(&mut keyspace.tables, b"x").unwrap();
            keyspace.overwrite(format!("key{key}").as_bytes(), Value::String(value), None).unwrap();
        }
        let mut found = BTreeSet::new();
        let mut position = Some(0);
        while let Some(from) = position {
            let mut keys = alloc::vec::Vec::new();
            let keep = |_: &StoreTables<'_>, key, _| {
                keys.push(key);
                Ok::<_, kernel::FatalError>(())
            };
            let next = keyspace.visit_keys(from, 5, ZERO_BITS, keep).unwrap();
            assert!(next.is_none_or(|next| next.trailing_zeros() >= ZERO_BITS && next > from));
            for key in keys {
                assert!(next.is_none_or(|next| scan_position(&key) < next));
                assert!(found.insert(key), "each key is in one page");
            }
            position = next;
        }
        assert_eq!(found.len(), 300);
    }
}
