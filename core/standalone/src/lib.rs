//! [`SingleReplica`]: a state machine with its tables in memory. Each entry is applied at once, as if a cluster had
//! committed it. The tests of the systems use it.

#![no_std]

extern crate alloc;

use alloc::{collections::BTreeMap, sync::Arc, vec::Vec};
use core::sync::atomic::{AtomicU64, Ordering};

use kernel::{
    AppliedResponses, Bytes, ClusterTime, DurableView, Entry, EntryHead, EntryId, EntryKind,
    FatalError, FormatVersion, Origin, PeerId, ReadView, StateMachine, Tables, TablesMeta, Term,
    Ticket, Wire, apply_with_limit, format::FORMATS,
};

/// The time of day at cluster time 0.
const WALL_START_MS: u64 = 1_700_000_000_000;

/// The durable part of the tables, in memory. It counts how much is read.
#[derive(Clone, Debug, Default)]
struct MapStorage {
    pairs: BTreeMap<Bytes, Bytes>,
    reads: Arc<AtomicU64>,
}

impl DurableView for MapStorage {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, FatalError> {
        self.reads.fetch_add(1, Ordering::Relaxed);
        Ok(self.pairs.get(key).cloned())
    }

    fn scan(
        &self,
        from: &[u8],
        to: &[u8],
        limit: usize,
    ) -> Result<Vec<(Bytes, Bytes)>, FatalError> {
        let range = self.pairs.range(Bytes::copy_from_slice(from)..Bytes::copy_from_slice(to));
        let found = range.take(limit).map(|(key, value)| (key.clone(), value.clone()));
        let found: Vec<_> = found.collect();
        self.reads.fetch_add(1 + found.len() as u64, Ordering::Relaxed);
        Ok(found)
    }
}

/// A state machine with its tables, and a log without failures.
#[derive(Debug)]
pub struct SingleReplica<M> {
    /// The state machine.
    pub machine: M,
    /// Its tables.
    pub tables: Tables,
    storage: MapStorage,
    /// Cluster time of the next entry.
    pub now: ClusterTime,
    /// The time of day at cluster time 0, in milliseconds since 1970.
    pub wall_start_ms: u64,
    /// True if most entries are first applied in part and rolled back, as if they exceeded their work limit.
    pub applies_twice: bool,
}

impl<M: StateMachine + Default> Default for SingleReplica<M> {
    fn default() -> Self {
        Self::new(M::default())
    }
}

impl<M: StateMachine + Default> SingleReplica<M> {
    /// A replica in a group that writes this format.
    #[must_use]
    pub fn of_format(format: FormatVersion) -> Self {
        let mut replica = Self::default();
        replica.upgrade(format);
        replica
    }
}

impl<M: StateMachine> SingleReplica<M> {
    /// A replica with empty tables.
    #[must_use]
    pub fn new(machine: M) -> Self {
        let storage = MapStorage::default();
        let tables = Tables::new(Arc::new(storage.clone()), TablesMeta::default());
        Self {
            machine,
            tables,
            storage,
            now: ClusterTime(0),
            wall_start_ms: WALL_START_MS,
            applies_twice: true,
        }
    }

    /// The group writes this format from now on.
    pub fn upgrade(&mut self, format: FormatVersion) {
        self.tables.put(FORMATS, &[], &format.to_bytes()).expect("a map can be read");
    }

    /// The time of day of the next entry.
    #[must_use]
    pub const fn wall_ms(&self) -> u64 {
        self.wall_start_ms + self.now.0 / 1_000_000
    }

    /// Advances the time.
    pub const fn wait_ms(&mut self, wait_ms: u64) {
        self.now = ClusterTime(self.now.0 + wait_ms * 1_000_000);
    }

    /// Applies an entry and returns its responses.
    ///
    /// # Errors
    /// The [`FatalError`] of the state machine.
    ///
    /// # Panics
    /// If a response is for another request, or a rollback leaves something behind.
    pub fn apply_entry(&mut self, kind: EntryKind, data: &[u8]) -> Result<Vec<Bytes>, FatalError> {
        let index = self.tables.meta().applied.index.next();
        let origin = Origin { peer: PeerId::default(), ticket: Ticket(index.0) };
        let head = EntryHead {
            id: EntryId::new(Term(1), index),
            kind,
            cluster_time: self.now,
            // A leader gives a tick the time of day only if its clock was set.
            wall_ms: if kind == EntryKind::Tick { 0 } else { self.wall_ms() },
            origin: Some(origin),
            session: None,
        };
        let entry = Entry::new(head, data);
        let mut responses = AppliedResponses::default();
        let work_max = if self.applies_twice { index.0 % 100 } else { u64::MAX };
        let before = (self.tables.digest(), self.tables.growth_bytes());
        let results = (&mut self.tables, &mut responses);
        if !apply_with_limit(&mut self.machine, &entry, work_max, results)? {
            assert_eq!((self.tables.digest(), self.tables.growth_bytes()), before);
            self.machine.apply(&entry, &mut self.tables, &mut responses)?;
            self.machine.confirm_entry();
        }
        self.tables.advance(entry.id(), entry.cluster_time());
        let responses = responses.take().into_iter().map(|(responded_to, response)| {
            assert_eq!(responded_to, origin, "the response is for the origin of the command");
            response
        });
        Ok(responses.collect())
    }

    /// Applies a command, which must have one response.
    ///
    /// # Errors
    /// As [`SingleReplica::apply_entry`].
    ///
    /// # Panics
    /// If it has no response, or several.
    pub fn apply_command(&mut self, data: &[u8]) -> Result<Bytes, FatalError> {
        let mut responses = self.apply_entry(EntryKind::Command, data)?;
        assert_eq!(responses.len(), 1, "a command has one response");
        Ok(responses.remove(0))
    }

    /// The time at which the state machine wants a tick.
    ///
    /// # Panics
    /// If the tables cannot be read.
    #[must_use]
    pub fn deadline(&self) -> Option<ClusterTime> {
        self.machine.deadline(&self.read_view()).expect("the storage can be read")
    }

    /// Applies ticks until no timer is due. Returns how many there were.
    ///
    /// # Panics
    /// If a tick fails.
    pub fn run_ticks(&mut self) -> u64 {
        let mut ticks = 0;
        while self.deadline().is_some_and(|deadline| deadline <= self.now) {
            self.apply_entry(EntryKind::Tick, &[]).expect("a tick may not fail");
            ticks += 1;
        }
        ticks
    }

    /// Answers a query.
    ///
    /// # Panics
    /// If the tables cannot be read.
    #[must_use]
    pub fn query(&self, query: Bytes) -> Bytes {
        M::query(&self.read_view(), query).expect("the storage can be read")
    }

    /// The current tables for readers.
    #[must_use]
    pub fn read_view(&self) -> ReadView {
        self.tables.read_view()
    }

    /// Moves all writes to the durable part.
    pub fn flush(&mut self) {
        let flush = self.tables.start_flush();
        for write in flush.changes.iter() {
            match write.shared_value() {
                Some(value) => self.storage.pairs.insert(write.shared_key(), value),
                None => self.storage.pairs.remove(write.key()),
            };
        }
        self.tables.finish_flush(Arc::new(self.storage.clone()));
    }

    /// How many keys and pairs have been read from the durable part.
    #[must_use]
    pub fn reads(&self) -> u64 {
        self.storage.reads.load(Ordering::Relaxed)
    }

    /// Asserts the invariants of the tables.
    ///
    /// # Panics
    /// If one is violated.
    pub fn check(&self) {
        self.machine.check(&self.read_view()).expect("the storage can be read");
    }
}
