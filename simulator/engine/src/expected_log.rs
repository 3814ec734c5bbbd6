//! [`ExpectedLog`]: what a node's log should contain, as the oracle knows it.

use alloc::{collections::VecDeque, vec::Vec};

use kernel::{EntryId, HardState, Index, NodeId, Record, Term};
use log::Recovered;

/// The ids of a log's entries, and its term and vote.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct ExpectedLog {
    base: EntryId,
    /// The ids of the entries after the base, without gaps.
    ids: VecDeque<EntryId>,
    term: Term,
    vote: Option<NodeId>,
}

/// The effect of a record on a log.
#[derive(Clone, Debug)]
pub(crate) enum LogChange {
    Entries(Vec<EntryId>),
    Hard(HardState),
    Truncate(Index),
    Compact(EntryId),
    Snapshot(EntryId),
}

impl LogChange {
    pub(crate) fn of(record: &Record) -> Self {
        match record {
            Record::Entries(entries) => {
                Self::Entries(entries.iter().map(kernel::Entry::id).collect())
            }
            Record::HardState(hard) => Self::Hard(*hard),
            Record::Truncate(from) => Self::Truncate(*from),
            Record::Compact { through, .. } => Self::Compact(*through),
            Record::Snapshot { meta, .. } => Self::Snapshot(meta.last),
        }
    }

    /// The parts of the change that can become durable separately: many entries are written in several batches.
    fn pieces(&self) -> Vec<Self> {
        match self {
            Self::Entries(ids) => ids.iter().map(|id| Self::Entries([*id].into())).collect(),
            other => [other.clone()].into(),
        }
    }
}

impl ExpectedLog {
    pub(crate) fn of(recovered: &Recovered) -> Self {
        Self {
            base: recovered.base,
            ids: recovered.entries.iter().map(kernel::Entry::id).collect(),
            term: recovered.hard_state.term,
            vote: recovered.hard_state.vote,
        }
    }

    /// The last entry.
    pub(crate) fn last(&self) -> EntryId {
        *self.ids.back().unwrap_or(&self.base)
    }

    /// True if the log has the entry, or a snapshot covers it.
    pub(crate) fn covers(&self, id: EntryId) -> bool {
        id.index <= self.base.index || self.ids.get(self.position(id.index)) == Some(&id)
    }

    /// The position of an entry after the base.
    fn position(&self, index: Index) -> usize {
        let position = index.0 - self.base.index.0 - 1;
        usize::try_from(position).expect("a simulated log is short")
    }

    /// True if a crash during the writes `changes` can leave the log in the state `recovered`. The entries must match
    /// some point in those writes, and the term and vote must match that point or a later one.
    pub(crate) fn may_recover_as<'a>(
        &self,
        recovered: &Self,
        changes: impl Iterator<Item = &'a LogChange>,
    ) -> bool {
        let mut expected = self.clone();
        let mut has_entries = expected.ids == recovered.ids && expected.base == recovered.base;
        let mut fits = has_entries && expected.state() == recovered.state();
        for change in changes.flat_map(LogChange::pieces) {
            let _ = expected.apply(&change);
            has_entries |= expected.ids == recovered.ids && expected.base == recovered.base;
            fits |= has_entries && expected.state() == recovered.state();
        }
        fits
    }

    const fn state(&self) -> (Term, Option<NodeId>) {
        (self.term, self.vote)
    }

    /// Applies a change. The error says which rule it violates.
    pub(crate) fn apply(&mut self, change: &LogChange) -> Result<(), &'static str> {
        match change {
            LogChange::Entries(ids) => {
                for id in ids {
                    if id.index != self.last().index.next() {
                        return Err("entries are written that do not follow the last one");
                    }
                    if id.term < self.last().term || id.term > self.term {
                        return Err("an entry is written whose term does not fit");
                    }
                    self.ids.push_back(*id);
                }
            }
            LogChange::Hard(hard) => {
                if hard.term < self.term {
                    return Err("the term decreases");
                }
                let votes = (self.vote, hard.vote);
                if hard.term == self.term && votes.0.is_some() && votes.0 != votes.1 {
                    return Err("the vote of a term is changed");
                }
                self.term = hard.term;
                self.vote = hard.vote;
            }
            LogChange::Truncate(from) => {
                if *from <= self.base.index {
                    return Err("entries are truncated that were compacted");
                }
                self.ids.truncate(self.position(*from));
            }
            LogChange::Compact(through) => {
                if !self.covers(*through) || *through < self.base {
                    return Err("an entry is compacted that is not in the log");
                }
                let removed = self.position(through.index.next()).min(self.ids.len());
                self.ids.drain(..removed);
                self.base = *through;
            }
            LogChange::Snapshot(last) => {
                self.ids.clear();
                self.base = *last;
            }
        }
        Ok(())
    }
}
