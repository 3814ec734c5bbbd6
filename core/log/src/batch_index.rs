//! The state that results from the records of a log, and an index of its entries by batch.
//!
//! The same functions update it while a log is written and while it is recovered, so that each record has one meaning.
//! Invariants:
//! 1. `base.index <= last`;
//! 2. the index contains all entries from `indexed_from` on, without gaps; `indexed_from` may be after the first entry
//!    only while an old log is being read, until the record that moves the base;
//! 3. batches are in order and do not overlap;
//! 4. the term of every entry from `indexed_from` on is known.
//!
//! The memory needed is one item for each batch and one for each term.

use alloc::collections::VecDeque;

use kernel::{Entry, EntryId, HardState, Index, Record, SnapshotMeta, Term};

use crate::{batch::LogState, disk::SegmentNumber};

/// The position of a batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct BatchLocation {
    pub(crate) segment: SegmentNumber,
    /// The first sector, counted from the start of the segment.
    pub(crate) sector: u32,
    pub(crate) sectors: u32,
    pub(crate) number: u64,
}

/// The entries of a batch that are still part of the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct BatchEntries {
    pub(crate) first: Index,
    pub(crate) last: Index,
    pub(crate) location: BatchLocation,
}

/// The entries from this index on are of this term.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct TermRun {
    first: Index,
    term: Term,
}

/// A record that contradicts earlier ones. The text says what should have been there, and follows "expected".
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct RecordConflict(pub(crate) &'static str);

#[derive(Clone, Debug)]
pub(crate) struct BatchIndex {
    /// The state; its field `last` is not used.
    state: LogState,
    last: Index,
    indexed_from: Index,
    term_runs: VecDeque<TermRun>,
    batches: VecDeque<BatchEntries>,
}

impl BatchIndex {
    /// An index that continues from `state`.
    pub(crate) fn new(state: LogState) -> Self {
        let last = state.last;
        let term_runs = VecDeque::from([TermRun { first: last.index, term: last.term }]);
        Self {
            state,
            last: last.index,
            indexed_from: last.index.next(),
            term_runs,
            batches: VecDeque::new(),
        }
    }

    /// The current state, including the last entry.
    pub(crate) fn full_state(&self) -> Result<LogState, RecordConflict> {
        let last = self.last().ok_or(RecordConflict("a last entry whose term is known"))?;
        Ok(LogState { last, ..self.state.clone() })
    }

    pub(crate) const fn state(&self) -> &LogState {
        &self.state
    }

    pub(crate) const fn last_index(&self) -> Index {
        self.last
    }

    /// The last entry. `None` only while an old log is being read.
    pub(crate) fn last(&self) -> Option<EntryId> {
        Some(EntryId::new(self.term_of(self.last)?, self.last))
    }

    /// True if the index contains every entry after the base.
    pub(crate) fn is_complete(&self) -> bool {
        self.indexed_from <= self.state.base.index.next()
    }

    pub(crate) const fn batches(&self) -> &VecDeque<BatchEntries> {
        &self.batches
    }

    /// Applies a start record, which contains the state of the log before it and must match what was read. If the batch
    /// before it was deleted, the record may contain a newer hard state and an uncertain end.
    pub(crate) fn apply_start(&mut self, state: &LogState) -> Result<(), RecordConflict> {
        let expected = LogState {
            hard_state: state.hard_state,
            uncertain_until: state.uncertain_until,
            last: EntryId::new(state.last.term, self.last),
            ..self.state.clone()
        };
        if *state != expected || self.last().is_some_and(|last| last != state.last) {
            return Err(RecordConflict(
                "an incarnation that starts from the state in which the previous one ended",
            ));
        }
        if self.last().is_none() {
            self.term_runs.push_back(TermRun { first: state.last.index, term: state.last.term });
        }
        self.set_hard_state(state.hard_state)?;
        self.state.uncertain_until = state.uncertain_until;
        Ok(())
    }

    /// Records the loss of a batch whose head is intact: the replica may have acknowledged entries up to `last`. The
    /// head's commit index is ignored, because the lost batch may have replaced the entries that the log contains now.
    pub(crate) fn mark_uncertain(&mut self, hard_state: HardState, last: EntryId) {
        assert!(hard_state.term >= self.state.hard_state.term, "the term does not decrease");
        self.state.hard_state = HardState { commit: self.state.hard_state.commit, ..hard_state };
        self.state.uncertain_until = self.state.uncertain_until.max(Some(last));
        self.clear_ended_uncertainty();
    }

    /// Applies a record that is stored at `location`.
    pub(crate) fn apply(
        &mut self,
        record: &Record,
        location: &BatchLocation,
    ) -> Result<(), RecordConflict> {
        match record {
            Record::Entries(entries) => {
                for entry in entries {
                    self.append_entry(entry, location)?;
                }
                Ok(())
            }
            Record::HardState(hard_state) => self.set_hard_state(*hard_state),
            Record::Truncate(from) => self.truncate(*from),
            Record::Compact { through, cluster_time, membership } => {
                self.compact(*through)?;
                self.state.base_cluster_time = *cluster_time;
                self.state.membership = membership.clone();
                Ok(())
            }
            Record::Snapshot { meta, generation } => {
                if *generation <= self.state.generation {
                    return Err(RecordConflict("a snapshot that starts a new generation"));
                }
                self.state.generation = *generation;
                self.apply_snapshot(meta)
            }
        }
    }

    fn append_entry(
        &mut self,
        entry: &Entry,
        location: &BatchLocation,
    ) -> Result<(), RecordConflict> {
        let EntryId { term, index } = entry.id();
        if index != self.last.next() {
            return Err(RecordConflict("entries with consecutive indexes"));
        }
        if self.last().is_some_and(|last| term < last.term) {
            return Err(RecordConflict("entries whose terms do not decrease"));
        }
        if self.term_runs.back().is_none_or(|run| run.term != term) {
            self.term_runs.push_back(TermRun { first: index, term });
        }
        match self.batches.back_mut() {
            Some(batch) if batch.location.number == location.number => batch.last = index,
            _ => self.batches.push_back(BatchEntries {
                first: index,
                last: index,
                location: *location,
            }),
        }
        self.last = index;
        self.clear_ended_uncertainty();
        Ok(())
    }

    fn set_hard_state(&mut self, hard_state: HardState) -> Result<(), RecordConflict> {
        let old = self.state.hard_state;
        if hard_state.term < old.term {
            return Err(RecordConflict(
                "a term that is not lower than the replica's previous term",
            ));
        }
        if hard_state.term == old.term && old.vote.is_some() && hard_state.vote != old.vote {
            return Err(RecordConflict("at most one vote in a term"));
        }
        self.state.hard_state = hard_state;
        Ok(())
    }

    fn truncate(&mut self, from: Index) -> Result<(), RecordConflict> {
        if from <= self.state.base.index || from > self.last.next() {
            return Err(RecordConflict("a truncation of entries that are in the log"));
        }
        self.last = from.previous();
        self.indexed_from = self.indexed_from.min(from);
        while self.term_runs.back().is_some_and(|run| run.first >= from) {
            self.term_runs.pop_back();
        }
        while self.batches.back().is_some_and(|batch| batch.first >= from) {
            self.batches.pop_back();
        }
        if let Some(batch) = self.batches.back_mut() {
            batch.last = batch.last.min(self.last);
        }
        Ok(())
    }

    fn compact(&mut self, through: EntryId) -> Result<(), RecordConflict> {
        if through.index < self.state.base.index || through.index > self.last {
            return Err(RecordConflict("a compaction of entries that are in the log"));
        }
        if self.term_of(through.index).is_some_and(|term| term != through.term) {
            return Err(RecordConflict(
                "a compaction whose last entry has the same term as in the log",
            ));
        }
        self.state.base = through;
        while self.batches.front().is_some_and(|batch| batch.last <= through.index) {
            self.batches.pop_front();
        }
        if let Some(batch) = self.batches.front_mut() {
            batch.first = batch.first.max(through.index.next());
        }
        while self.term_runs.get(1).is_some_and(|run| run.first <= through.index.next()) {
            self.term_runs.pop_front();
        }
        Ok(())
    }

    fn apply_snapshot(&mut self, meta: &SnapshotMeta) -> Result<(), RecordConflict> {
        if meta.last.index < self.state.base.index {
            return Err(RecordConflict("a snapshot that does not end before the base of the log"));
        }
        self.state.base = meta.last;
        self.state.base_cluster_time = meta.cluster_time;
        self.state.membership = meta.membership.clone();
        self.last = meta.last.index;
        self.indexed_from = self.last.next();
        self.term_runs = VecDeque::from([TermRun { first: meta.last.index, term: meta.last.term }]);
        self.batches.clear();
        self.clear_ended_uncertainty();
        Ok(())
    }

    /// Clears the uncertainty once a leader has extended the log to the last entry that the replica may have
    /// acknowledged before the loss.
    fn clear_ended_uncertainty(&mut self) {
        if self.state.uncertain_until.is_some() && self.last() >= self.state.uncertain_until {
            self.state.uncertain_until = None;
        }
    }

    fn term_of(&self, index: Index) -> Option<Term> {
        if index <= self.state.base.index {
            return (index == self.state.base.index).then_some(self.state.base.term);
        }
        let after = self.term_runs.partition_point(|run| run.first <= index);
        self.term_runs.get(after.checked_sub(1)?).map(|run| run.term)
    }
}
