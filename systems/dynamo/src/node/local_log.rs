//! [`LocalLog`]: writes this node's commands to its own log, and lets its tables apply them.

use alloc::{vec, vec::Vec};

use bytes::Bytes;
use kernel::{
    ClusterTime, Effect, Effects, Entry, EntryHead, EntryId, EntryKind, Index, Membership,
    PersistNumber, Record, Term, Wire,
};

use crate::{
    command::Command,
    message::{Message, Part},
};

/// All entries have this term, because there are no elections.
const TERM: Term = Term(1);

/// The number of entries that accumulate in the log before it is compacted.
const COMPACT_EVERY: u64 = 10_000;

/// The log is also compacted after this many bytes, because a starting node reads its whole log into memory.
const COMPACT_EVERY_BYTES: u64 = 64 << 20;

/// A longer command is written in parts of this many bytes, because an entry must have less than 4 MiB.
const PART_BYTES: usize = 3 << 20;

/// The log of this node. The host recovers it like that of a replicated system.
#[derive(Clone, Debug)]
pub(super) struct LocalLog {
    last: Index,
    last_write: PersistNumber,
    /// Everything up to here is on the disk.
    durable: PersistNumber,
    /// The last entry of each write that is not durable yet.
    in_flight: Vec<(PersistNumber, Index)>,
    compacted: Index,
    /// The last entry that the durable tables contain.
    flushed: Index,
    /// True if disk space is short. The log is then compacted after each flush.
    is_short_of_space: bool,
    /// The bytes that were appended since the last compaction.
    appended_bytes: u64,
    membership: Membership,
    /// How many commands since the start have changed objects.
    changes: u64,
}

impl LocalLog {
    /// Resumes a log that contains the entries after `base`, up to `last`.
    pub(super) const fn new(base: Index, last: Index, membership: Membership) -> Self {
        let last_write = PersistNumber::NONE;
        let durable = PersistNumber::NONE;
        Self {
            last,
            last_write,
            durable,
            in_flight: Vec::new(),
            compacted: base,
            flushed: base,
            is_short_of_space: false,
            appended_bytes: 0,
            membership,
            changes: 0,
        }
    }

    /// Writes and applies a command. Returns the write that must be durable before anybody relies on it.
    pub(super) fn append(
        &mut self,
        command: &Command,
        wall_ms: u64,
        effects: &mut Effects<Message>,
    ) -> PersistNumber {
        self.changes += u64::from(!matches!(command, Command::SetClusterState(_)));
        let command = command.to_bytes();
        if command.len() <= PART_BYTES {
            return self.append_entry(&command, wall_ms, effects);
        }
        for start in (0..command.len()).step_by(PART_BYTES) {
            let end = command.len().min(start + PART_BYTES);
            let bytes = command.slice(start..end);
            let is_last = end == command.len();
            let part = Command::Part(Part { offset: start as u64, is_last, bytes });
            self.append_entry(&part.to_bytes(), wall_ms, effects);
        }
        self.last_write
    }

    fn append_entry(
        &mut self,
        data: &Bytes,
        wall_ms: u64,
        effects: &mut Effects<Message>,
    ) -> PersistNumber {
        self.last = self.last.next();
        self.appended_bytes += data.len() as u64;
        let head = EntryHead {
            id: EntryId::new(TERM, self.last),
            kind: EntryKind::Command,
            cluster_time: ClusterTime(0),
            wall_ms,
            origin: None,
            session: None,
        };
        let entry = Entry::new(head, data);
        let number = self.persist(Record::Entries(vec![entry.clone()]), effects);
        self.in_flight.push((number, self.last));
        // The tables are never flushed beyond the durable log, so the command can be applied at once.
        effects.push(Effect::Apply { entries: vec![entry] });
        number
    }

    fn persist(&mut self, record: Record, effects: &mut Effects<Message>) -> PersistNumber {
        self.last_write = self.last_write.next();
        effects.push(Effect::Persist { number: self.last_write, records: vec![record] });
        self.last_write
    }

    /// The last write. A message that depends on what the tables contain is sent after it.
    pub(super) const fn last_write(&self) -> PersistNumber {
        self.last_write
    }

    /// How many commands since the start have changed objects.
    pub(super) const fn changes(&self) -> u64 {
        self.changes
    }

    /// True if this write is on the disk.
    pub(super) fn is_durable(&self, number: PersistNumber) -> bool {
        number <= self.durable
    }

    /// The log is durable up to `through`.
    pub(super) fn durable(&mut self, through: PersistNumber, effects: &mut Effects<Message>) {
        self.durable = through;
        let count = self.in_flight.partition_point(|(number, _)| *number <= through);
        if let Some((_, through)) = self.in_flight.drain(..count).next_back() {
            effects.push(Effect::AllowFlush { through });
        }
    }

    pub(super) fn set_short_of_space(&mut self, is_short: bool, effects: &mut Effects<Message>) {
        self.is_short_of_space = is_short;
        self.compact(self.flushed, effects);
    }

    /// The durable tables contain all entries up to `flushed`. They are removed from the log when there are many.
    pub(super) fn compact(&mut self, flushed: Index, effects: &mut Effects<Message>) {
        self.flushed = flushed;
        let can_wait = self.appended_bytes < COMPACT_EVERY_BYTES && !self.is_short_of_space;
        let entries_min = if can_wait { COMPACT_EVERY } else { 1 };
        if flushed.0 < self.compacted.0 + entries_min {
            return;
        }
        assert!(flushed <= self.last, "the tables are never ahead of the log");
        self.compacted = flushed;
        self.appended_bytes = 0;
        let through = EntryId::new(TERM, flushed);
        let membership = self.membership.clone();
        let record = Record::Compact { through, cluster_time: ClusterTime(0), membership };
        self.persist(record, effects);
    }
}
