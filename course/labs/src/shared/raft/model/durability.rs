//! [`DurabilityTracker`]: finds the promises that seem not to have waited for the disk. It judges nothing: a power cut
//! decides.

use std::collections::BTreeMap;

use node_tester::rulebook::Moment;

use super::{
    log::Ballot,
    state::{Role, State},
};

/// For each part of the node's state, the number of records that must be flushed before it is durable.
#[derive(Default)]
pub(super) struct DurabilityTracker {
    ballots: BTreeMap<Ballot, usize>,
    /// For each log entry: its term, and the number of records that must be flushed for it.
    entries: Vec<(u64, usize)>,
    promised_ballots: Vec<Ballot>,
    promised_index: usize,
    /// The number of records before this turn.
    appended: usize,
    has_shrunk: bool,
    /// True if a message of a peer has caused this turn.
    pub has_received: bool,
    pub is_before_flush: bool,
}

impl DurabilityTracker {
    pub(super) fn begin_turn(&mut self) {
        self.promised_ballots.clear();
        self.promised_index = 0;
        self.has_received = false;
    }

    pub(super) fn promise_ballot(&mut self, ballot: Ballot) {
        self.promised_ballots.push(ballot);
    }

    pub(super) fn promise_entry(&mut self, index: usize) {
        self.promised_index = self.promised_index.max(index);
    }

    pub(super) fn end_turn(&mut self, state: &State, at: &Moment) {
        // If a peer has changed the state of a follower and no record follows, that change may never be written.
        let is_unwritten =
            self.has_received && at.appended == self.appended && state.role != Role::Leader;
        let needed = if is_unwritten { usize::MAX } else { at.appended };
        self.appended = at.appended;
        self.ballots.entry((state.term, None)).or_insert(needed);
        self.ballots.entry((state.term, state.vote)).or_insert(needed);
        let terms = state.log.terms();
        let pairs = self.entries.iter().zip(terms);
        let common = pairs.take_while(|((known, _), term)| known == *term).count();
        // Records are never removed, so a truncated log is the hardest case for recovery.
        self.has_shrunk |= terms.len() < self.entries.len();
        self.entries.truncate(common);
        self.entries.extend(terms[common..].iter().map(|term| (*term, needed)));
        let of_ballots = self.promised_ballots.iter().filter_map(|ballot| self.ballots.get(ballot));
        let of_entries = self.entries.iter().take(self.promised_index).map(|(_, needed)| needed);
        self.is_before_flush = of_ballots.chain(of_entries).any(|needed| *needed > at.durable)
            || (self.promised_index >= terms.len().max(1) && std::mem::take(&mut self.has_shrunk));
    }
}
