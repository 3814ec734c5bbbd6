//! [`ConnectionStats`]: the numbers of clients and commands of this node, for `stats` and `stats-tube`.

use std::{
    collections::BTreeMap,
    ops::Bound,
    sync::{Mutex, MutexGuard, PoisonError},
};

use bytes::Bytes;
use queue::protocol::CommandName;

/// How many names are copied per acquisition of the lock, which an event loop may be waiting for.
const NAMES_PER_LOCK: usize = 1024;

/// The numbers of clients that use, watch and wait for a tube.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct TubeStats {
    pub(super) using: u64,
    pub(super) watching: u64,
    pub(super) waiting: u64,
}

/// The counters for all clients of this node.
#[derive(Debug, Default)]
pub(super) struct Totals {
    pub(super) connections: u64,
    pub(super) connections_total: u64,
    pub(super) producers: u64,
    pub(super) workers: u64,
    pub(super) waiting: u64,
    /// How often each command was received.
    pub(super) commands: BTreeMap<CommandName, u64>,
    tubes: BTreeMap<Bytes, TubeStats>,
}

/// The numbers of clients and commands of this node.
#[derive(Debug, Default)]
pub(super) struct ConnectionStats(Mutex<Totals>);

impl ConnectionStats {
    pub(super) fn totals(&self) -> MutexGuard<'_, Totals> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// A copy of all counters except the per-tube counters.
    pub(super) fn without_tubes(&self) -> Totals {
        let totals = self.totals();
        Totals { commands: totals.commands.clone(), tubes: BTreeMap::new(), ..*totals }
    }

    /// The tubes that a client of this node uses or watches.
    pub(super) fn tube_names(&self) -> Vec<Bytes> {
        let mut names: Vec<Bytes> = Vec::new();
        loop {
            let count = names.len();
            let totals = self.totals();
            let from = names.last().cloned().map_or(Bound::Unbounded, Bound::Excluded);
            let next = totals.tubes.range((from, Bound::Unbounded)).take(NAMES_PER_LOCK);
            names.extend(next.map(|(name, _)| name.clone()));
            if names.len() < count + NAMES_PER_LOCK {
                return names;
            }
        }
    }

    /// The counters of one tube, if a client of this node uses or watches it.
    pub(super) fn tube_stats(&self, tube: &[u8]) -> Option<TubeStats> {
        self.totals().tubes.get(tube).copied()
    }
}

impl Totals {
    /// Counts a received command.
    pub(super) fn count(&mut self, command: CommandName) {
        *self.commands.entry(command).or_default() += 1;
    }

    /// Updates the counters of a tube, and removes the tube once no client uses or watches it.
    pub(super) fn change(&mut self, tube: &Bytes, change: impl FnOnce(&mut TubeStats)) {
        let stats = self.tubes.entry(tube.clone()).or_default();
        change(stats);
        if *stats == TubeStats::default() {
            self.tubes.remove(tube);
        }
    }
}
