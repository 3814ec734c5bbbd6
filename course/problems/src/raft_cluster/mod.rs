//! Five Raft nodes in a state that can really occur.
//!
//! `run` plays random elections and appends on a small model, in which a log is a list of terms. `replica` loads a
//! node's state into the code of `core/raft`, which gives the answers. A test replays each step of a run there too.

mod replica;
mod run;

pub(crate) use self::{
    replica::Replica,
    run::{Run, index_on_majority},
};
use crate::{Figure, problem::row};

pub(crate) const NODES: usize = 5;
pub(crate) const MAJORITY: usize = 3;

/// What a node stores.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct NodeState {
    pub(crate) term: usize,
    /// The term of each entry. The first entry has index 1.
    pub(crate) log: Vec<usize>,
    pub(crate) commit: usize,
}

/// An `AppendEntries` message.
#[derive(Clone, Debug)]
pub(crate) struct Append {
    pub(crate) from: usize,
    pub(crate) to: usize,
    pub(crate) term: usize,
    pub(crate) previous_index: usize,
    pub(crate) previous_term: usize,
    /// The term of each entry.
    pub(crate) entries: Vec<usize>,
    pub(crate) commit: usize,
}

impl NodeState {
    /// The term of an entry. Index 0 has term 0.
    pub(crate) fn term_at(&self, index: usize) -> Option<usize> {
        index.checked_sub(1).map_or(Some(0), |position| self.log.get(position).copied())
    }

    pub(crate) fn last_term(&self) -> usize {
        self.log.last().copied().unwrap_or_default()
    }
}

impl Append {
    pub(crate) const fn last_index(&self) -> usize {
        self.previous_index + self.entries.len()
    }
}

/// A table of logs with their headings, whose cells are the terms of the entries.
pub(crate) fn log_table(logs: &[(String, Vec<Option<usize>>)]) -> Figure {
    let length = logs.iter().map(|(_, log)| log.len()).max().unwrap_or_default();
    let mut rows = vec![row("index", 1..=length)];
    for (heading, log) in logs {
        let terms = (0..length).map(|position| log.get(position).copied().flatten());
        rows.push(row(
            heading,
            terms.map(|term| term.map(|term| term.to_string()).unwrap_or_default()),
        ));
    }
    Figure::Table(rows)
}
