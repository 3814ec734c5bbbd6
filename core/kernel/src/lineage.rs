//! [`Lineage`]: the first entry of each term of a log, which outlives the log's compaction.
//!
//! ```text
//! table 7   term u64      term u64 | previous entry | checksum u32
//! ```
//! Raft identifies an entry by its term and index. That fails if most members are restored from old copies of their
//! data folders: they fork the history, and may even use a term again. All entries of a term come from the process that
//! wrote the first one, so these first entries tell two histories apart, however long they are.
//!
//! ```text
//!   leader    1@1 ............ 32@2 .................... 900@2
//!   member    1@1 ................... 46@1       index 46 is of term 2 at the leader: the histories have forked
//! ```

use alloc::{collections::VecDeque, format, string::String};

use bytes::Bytes;

use crate::{
    checksum::crc32c,
    codec::{DecodeError, Reader, Wire, Writer},
    entry::Entry,
    format::FormatVersion,
    ids::{EntryId, Index, Term},
    outcome::FatalError,
    tables::{ReadView, TableId, Tables, each_row},
};

/// The table of the lineage. It describes the log of one cluster, so a restored cluster begins without it.
pub const LINEAGE: TableId = TableId(7);

/// The tables record the terms that begin once the group writes this format.
pub const LINEAGE_SINCE: FormatVersion = FormatVersion(23);

/// How many terms a lineage keeps. Elections that nobody wins do not count.
const TERMS_MAX: usize = 1000;

/// The latest terms of a log without a gap, oldest first.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Lineage(VecDeque<TermStart>);

/// The no-op with which a leader has begun its term.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct TermStart {
    term: Term,
    /// The entry before the no-op.
    previous: EntryId,
    /// Covers the time of day, so it differs between two leaders of the same term.
    checksum: u32,
}

impl Lineage {
    /// The lineage in the tables.
    ///
    /// # Errors
    /// A [`FatalError`] if the tables cannot be read or are malformed.
    pub fn read(view: &ReadView) -> Result<Self, FatalError> {
        let mut lineage = Self::default();
        each_row(view, LINEAGE, &[], None, |_, row| {
            let malformed = |_| FatalError::Corrupt("a row of the lineage is malformed".into());
            lineage.push_row(row).map_err(malformed)
        })?;
        Ok(lineage)
    }

    /// Adds the next row of the table.
    ///
    /// # Errors
    /// If the row is malformed.
    pub fn push_row(&mut self, row: Bytes) -> Result<(), DecodeError> {
        self.push(TermStart::from_bytes(row)?);
        Ok(())
    }

    /// Adds the term of `entry`, if that entry begins one. `previous` is the entry before it.
    pub fn append(&mut self, previous: EntryId, entry: &Entry) {
        if let Some(start) = TermStart::of(previous, entry) {
            self.push(start);
        }
    }

    /// Completes the lineage of the tables with their log, which begins after `base` and may overlap with them.
    #[must_use]
    pub fn with_log(mut self, base: EntryId, entries: &[Entry]) -> Self {
        self.truncate(base.index.next());
        let mut previous = base;
        for entry in entries {
            self.append(previous, entry);
            previous = entry.id();
        }
        self
    }

    /// Forgets the terms that begin at index `from` or later.
    pub fn truncate(&mut self, from: Index) {
        while self.0.pop_back_if(|start| start.previous.index.next() >= from).is_some() {}
    }

    /// Adds the term of `entry` to the tables, if that entry begins one and follows the last applied entry.
    ///
    /// # Errors
    /// A [`FatalError`] if the tables cannot be read.
    pub fn record(&mut self, entry: &Entry, tables: &mut Tables) -> Result<(), FatalError> {
        let Some(start) = TermStart::of(tables.meta().applied, entry) else { return Ok(()) };
        tables.put(LINEAGE, &start.term.0.to_be_bytes(), &start.to_bytes())?;
        if let Some(dropped) = self.push(start) {
            tables.delete(LINEAGE, &dropped.term.0.to_be_bytes())?;
        }
        Ok(())
    }

    /// The evidence, if `other` has forked from this lineage, whose log has committed the entry `committed`. The other
    /// log must be one that Raft guarantees to contain that entry, such as a leader's.
    #[must_use]
    pub fn find_fork(&self, committed: EntryId, other: &Self) -> Option<String> {
        let is_reused =
            |own: &&TermStart| other.start_of(own.term).is_some_and(|start| start != *own);
        if let Some(own) = self.0.iter().find(is_reused) {
            return Some(format!("term {} has had two leaders", own.term));
        }
        let is_replaced = match other.0.iter().rfind(|start| start.previous.index < committed.index)
        {
            Some(start) => start.term != committed.term,
            // Terms never decrease within a log.
            None => other.0.front().is_some_and(|oldest| oldest.previous.term < committed.term),
        };
        is_replaced.then(|| {
            format!("this node has committed the entry {committed}, but its leader has another one at that index")
        })
    }

    fn start_of(&self, term: Term) -> Option<&TermStart> {
        self.0.get(self.0.binary_search_by_key(&term, |start| start.term).ok()?)
    }

    /// Returns the oldest term if it had to make room.
    fn push(&mut self, start: TermStart) -> Option<TermStart> {
        self.0.push_back(start);
        if self.0.len() > TERMS_MAX { self.0.pop_front() } else { None }
    }
}

impl TermStart {
    fn of(previous: EntryId, entry: &Entry) -> Option<Self> {
        let begins_term = entry.term() > previous.term;
        begins_term.then(|| Self { term: entry.term(), previous, checksum: crc32c(entry.frame()) })
    }
}

impl Wire for TermStart {
    fn encode(&self, writer: &mut Writer) {
        self.term.encode(writer);
        self.previous.encode(writer);
        writer.put_u32(self.checksum);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Self {
            term: Term::decode(reader)?,
            previous: EntryId::decode(reader)?,
            checksum: reader.take_u32()?,
        })
    }
}

impl Wire for Lineage {
    fn encode(&self, writer: &mut Writer) {
        writer.put_count(self.0.len());
        self.0.iter().for_each(|start| start.encode(writer));
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Self(reader.take_list()?.into()))
    }
}
