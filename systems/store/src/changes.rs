//! [`Invalidations`]: changed keys, for clients that cache values (Redis' client-side caching).
//!
//! Invalidations are recorded only while some node has such clients. Each of these nodes sends
//! [`Command::Track`](crate::Command) every few seconds, and recording stops a while after the last such command.
//!
//! ```text
//! cluster_time u64 | { database u8 | key } *
//! ```
//! If the client that changed the keys needs no invalidations for its own writes, its writer number is stored as the
//! first key, in database 255.

use alloc::{format, vec::Vec};

use bytes::Bytes;
use kernel::{ClusterTime, DecodeError, FatalError, ReadView, Reader, Wire, Writer};

use crate::{
    broadcast_log::{BroadcastLog, append_invalidations},
    listener::KeyHash,
    tables::StoreTables,
};

/// For how long changes are recorded after a [`Command::Track`](crate::Command), in nanoseconds.
pub const TRACKING_NS: u64 = 10_000_000_000;

/// The keys that a log entry has changed.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Invalidations {
    cluster_time: ClusterTime,
    /// The keys with their databases. If empty, any key may have changed.
    pub keys: Vec<(u8, Bytes)>,
    /// The [`Batch::writer`](crate::Batch::writer) that has changed them; 0 if it is unknown.
    pub writer: u64,
}

/// The pseudo database that marks a key as a writer number.
const WRITER: u8 = 255;

/// Collects the keys that an entry changes while it is applied.
#[derive(Clone, Debug, Default)]
pub(crate) struct ChangedKeys {
    /// A node has clients that cache values.
    is_tracked: bool,
    keys: Vec<(u8, Bytes)>,
    all_changed: bool,
    /// The client whose batch is executed.
    writer: u64,
    /// The keys changed by clients that have a writer number, grouped by that number.
    by_writers: Vec<(u64, Vec<(u8, Bytes)>)>,
    /// The hashes of the changed keys, if this node's [listener](crate::ChangeListener) needs them.
    hashes: Option<Vec<KeyHash>>,
}

/// The state to which [`ChangedKeys::truncate`] returns.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ChangesMark {
    keys: usize,
    all_changed: bool,
}

impl ChangedKeys {
    pub(crate) fn new(is_tracked: bool, needs_hashes: bool) -> Self {
        Self { is_tracked, hashes: needs_hashes.then(Vec::new), ..Self::default() }
    }

    pub(crate) const fn has_changed_all(&self) -> bool {
        self.all_changed
    }

    pub(crate) fn hashes(&self) -> &[KeyHash] {
        self.hashes.as_deref().unwrap_or_default()
    }

    /// The keys that [`ChangedKeys::broadcast`] adds to the log.
    pub(crate) fn tracked(&self) -> impl Iterator<Item = &Bytes> {
        let of_writers = self.by_writers.iter().flat_map(|(_, keys)| keys);
        of_writers.chain(&self.keys).map(|(_, key)| key)
    }

    /// Records a change that affects blocked clients but not client-side caches.
    pub(crate) fn add_hash(&mut self, database: u8, key: &[u8]) {
        if let Some(hashes) = &mut self.hashes {
            hashes.push(KeyHash::of(database, key));
        }
    }

    /// Records a changed key. Returns the number of bytes copied.
    pub(crate) fn add(&mut self, database: u8, key: &[u8]) -> u64 {
        self.add_hash(database, key);
        if !self.is_tracked || self.all_changed {
            return 0;
        }
        self.keys.push((database, Bytes::copy_from_slice(key)));
        key.len() as u64
    }

    /// Any key may have changed.
    pub(crate) const fn add_all(&mut self) {
        self.all_changed = true;
    }

    pub(crate) const fn mark(&self) -> ChangesMark {
        ChangesMark { keys: self.keys.len(), all_changed: self.all_changed }
    }

    /// Discards the changes made since a mark in the same batch. Their hashes can stay: they only make blocked clients
    /// check again.
    pub(crate) fn truncate(&mut self, mark: ChangesMark) {
        self.keys.truncate(mark.keys);
        self.all_changed = mark.all_changed;
    }

    /// Begins the batch of another client.
    pub(crate) fn begin_batch(&mut self, writer: u64) {
        if (self.writer, writer) != (0, 0) {
            let keys = core::mem::take(&mut self.keys);
            self.by_writers.push((core::mem::replace(&mut self.writer, writer), keys));
        }
    }

    /// Adds the keys to the log that all nodes read.
    pub(crate) fn broadcast(
        mut self,
        tables: &mut StoreTables<'_>,
        now: ClusterTime,
    ) -> Result<(), FatalError> {
        if !self.is_tracked {
            return Ok(());
        }
        if self.all_changed {
            let all = Invalidations { cluster_time: now, ..Invalidations::default() };
            return append_invalidations(tables, now, &all.to_bytes());
        }
        self.begin_batch(0);
        self.by_writers.push((0, self.keys));
        for (writer, keys) in self.by_writers.into_iter().filter(|(_, keys)| !keys.is_empty()) {
            let changes = Invalidations { cluster_time: now, keys, writer };
            append_invalidations(tables, now, &changes.to_bytes())?;
        }
        Ok(())
    }
}

impl Invalidations {
    /// Reads a page of changes starting at `sequence`, and returns it with the next sequence number. `None` if some of
    /// these changes are already removed.
    ///
    /// # Errors
    /// A [`FatalError`] if the tables cannot be read.
    pub fn since(view: &ReadView, sequence: u64) -> Result<Option<(Vec<Self>, u64)>, FatalError> {
        let Some((rows, next)) = BroadcastLog::Invalidations.since(view, sequence)? else {
            return Ok(None);
        };
        let read = |row| {
            Self::from_bytes(row).map_err(|error| FatalError::Corrupt(format!("changes: {error}")))
        };
        Ok(Some((rows.into_iter().map(read).collect::<Result<_, _>>()?, next)))
    }

    /// The number of the next change.
    ///
    /// # Errors
    /// A [`FatalError`] if the tables cannot be read.
    pub fn next(view: &ReadView) -> Result<u64, FatalError> {
        BroadcastLog::Invalidations.next(view)
    }
}

impl Wire for Invalidations {
    fn encode(&self, writer: &mut Writer) {
        self.cluster_time.encode(writer);
        if self.writer > 0 {
            writer.put_u8(WRITER);
            writer.put_bytes(&self.writer.to_le_bytes());
        }
        for (database, key) in &self.keys {
            writer.put_u8(*database);
            writer.put_bytes(key);
        }
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        let mut invalidations =
            Self { cluster_time: ClusterTime::decode(reader)?, ..Self::default() };
        while reader.remaining() > 0 {
            let database = reader.take_u8()?;
            let key = reader.take_bytes()?;
            if database == WRITER {
                let number = key.first_chunk().ok_or(DecodeError("the number of a writer"))?;
                invalidations.writer = u64::from_le_bytes(*number);
            } else {
                invalidations.keys.push((database, key));
            }
        }
        Ok(invalidations)
    }
}
