//! [`Log`]: what is known about the log of a node, and [`Stored`]: what a power cut may leave of its state.

use std::sync::Arc;

use crate::shared::raft::messages::{Entry, LogEnd};

/// The terms of the entries that a node may have.
///
/// ```text
///   | it has these        | perhaps a prefix of these | and then perhaps entries of the term `tail` |
///   0                   sure                     terms.len()
/// ```
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Log {
    terms: Arc<Vec<u64>>,
    sure: usize,
    /// A leader may have appended entries that it has not sent yet.
    pub tail: Option<u64>,
}

impl Log {
    pub(super) fn terms(&self) -> &[u64] {
        &self.terms
    }

    /// The entry at this index. Index 0 has term 0.
    pub(super) fn at(&self, index: usize) -> Option<LogEnd> {
        let term = if index == 0 { 0 } else { *self.terms.get(index - 1)? };
        Some(LogEnd { term, index })
    }

    /// The entries up to this index.
    pub(super) fn through(&self, index: usize) -> impl DoubleEndedIterator<Item = LogEnd> {
        (1..=index).filter_map(|index| self.at(index))
    }

    /// The earliest end that the log may have.
    pub(super) fn first_end(&self) -> LogEnd {
        self.at(self.sure).unwrap_or_default()
    }

    /// The end of the entries that messages have shown.
    pub(super) fn shown_end(&self) -> LogEnd {
        self.at(self.terms.len()).unwrap_or_default()
    }

    /// The latest end that the log may have.
    pub(super) fn last_end(&self) -> LogEnd {
        self.tail.map_or_else(|| self.shown_end(), |term| LogEnd { term, index: usize::MAX })
    }

    pub(super) fn surely_has(&self, entry: LogEnd) -> bool {
        entry.index <= self.sure && self.may_have(entry)
    }

    pub(super) fn may_have(&self, entry: LogEnd) -> bool {
        /// More entries than any node appends without sending them.
        const TAIL_MAX: usize = 10_000;
        match self.at(entry.index) {
            Some(own) => own == entry,
            None => self.tail == Some(entry.term) && entry.index <= self.terms.len() + TAIL_MAX,
        }
    }

    pub(super) fn may_end_at(&self, end: LogEnd) -> bool {
        end.index >= self.sure && self.may_have(end)
    }

    /// Records that an entry that was possibly in the node's log is now known to be there.
    pub(super) fn confirm(&mut self, entry: LogEnd) {
        if entry.index > self.terms.len() {
            Arc::make_mut(&mut self.terms).resize(entry.index, entry.term);
        }
        self.sure = self.sure.max(entry.index);
    }

    /// The log has at most this many entries.
    pub(super) fn truncate(&mut self, length: usize) {
        if length <= self.terms.len() {
            Arc::make_mut(&mut self.terms).truncate(length);
            self.sure = self.sure.min(length);
            self.tail = None;
        }
    }

    /// Records that the node may or may not have deleted the entries after this index.
    pub(super) fn doubt_after(&mut self, index: usize) {
        self.sure = self.sure.min(index);
    }

    /// Stores entries after the existing entry `previous`, and deletes only entries that conflict with them.
    pub(super) fn store(&mut self, previous: LogEnd, entries: &[Entry]) {
        self.confirm(previous);
        for (index, Entry { term, .. }) in (previous.index + 1..).zip(entries) {
            let entry = LogEnd { term: *term, index };
            if !self.may_have(entry) {
                self.truncate(index - 1);
            }
            self.confirm(entry);
        }
    }

    fn common_length(&self, other: &Self) -> usize {
        self.terms.iter().zip(other.terms.iter()).take_while(|(one, other)| one == other).count()
    }
}

/// A term, and the index of the node that received the vote in that term.
pub(super) type Ballot = (u64, Option<usize>);

/// The states that may be on the disk, oldest first. A promise rules out those that would break it.
///
/// The format of records is up to the program, so any ballot may be combined with any of the logs, and a log may be
/// written in parts.
#[derive(Clone, Debug)]
pub(super) struct Stored {
    /// Sorted. A long outage adds hundreds of ballots, which are copied for each message, so a tree would be too slow.
    pub ballots: Vec<Ballot>,
    pub logs: Vec<Log>,
}

impl Stored {
    pub(super) fn new(ballot: Ballot, log: Log) -> Self {
        Self { ballots: vec![ballot], logs: vec![log] }
    }

    pub(super) fn write_ballot(&mut self, ballot: Ballot) {
        if let Err(position) = self.ballots.binary_search(&ballot) {
            self.ballots.insert(position, ballot);
        }
    }

    /// Adds the ballots of another state, most of which are already present.
    pub(super) fn merge_ballots(&mut self, other: &Self) {
        for (position, ballot) in other.ballots.iter().enumerate() {
            if self.ballots.get(position) != Some(ballot) {
                self.write_ballot(*ballot);
            }
        }
    }

    pub(super) fn write_log(&mut self, log: &Log) {
        let last = self.logs.last_mut().expect("some log is on the disk");
        let common = last.common_length(log);
        let written = Log { sure: last.sure.min(common), ..log.clone() };
        if common == last.terms.len() && last.tail.is_none_or(|tail| log.tail == Some(tail)) {
            *last = written;
        } else {
            self.logs.push(written);
        }
    }

    /// The node may have written that its log ends at this index.
    pub(super) fn doubt_after(&mut self, index: usize, log: &Log) {
        let mut cut = log.clone();
        cut.truncate(index);
        self.write_log(&cut);
        let sure = self.logs.last().map_or(0, |cut| cut.sure);
        self.logs.push(Log { sure, ..log.clone() });
    }

    /// The term is durable, and so is the vote if there is one.
    pub(super) fn promise_ballot(&mut self, (term, vote): Ballot) {
        self.ballots.retain(|stored| {
            stored.0 > term || (stored.0 == term && vote.is_none_or(|_| stored.1 == vote))
        });
    }

    /// The log is durable up to this entry, unless a later leader replaces a part of it.
    pub(super) fn promise_entry(&mut self, entry: LogEnd) {
        let has_it = |log: &Log| log.at(entry.index) == Some(entry);
        let Some(first) = self.logs.iter().position(has_it) else { return };
        self.logs.drain(..first);
        let mut kept = entry.index;
        let mut before = self.logs[0].clone();
        for log in &mut self.logs {
            kept = kept.min(log.common_length(&before));
            log.sure = log.sure.max(kept);
            before = log.clone();
        }
    }
}
