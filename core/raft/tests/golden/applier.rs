//! A state machine that only records the commands, in the order in which they are applied.

use std::collections::VecDeque;

use kernel::{
    ClusterTime, Entry, EntryId, EntryKind, Generation, Index, Lineage, Membership, PeerId,
    SnapshotMeta, Ticket, Wire,
};

use crate::print;

/// The tables: every command so far, and the state up to which they were applied.
#[derive(Clone, Debug, Default)]
pub(crate) struct Tables {
    pub(crate) last: EntryId,
    pub(crate) cluster_time: ClusterTime,
    pub(crate) membership: Membership,
    pub(crate) lineage: Lineage,
    pub(crate) commands: Vec<String>,
}

/// A task of the applier.
#[derive(Clone, Debug)]
pub(crate) enum Task {
    Apply(Vec<Entry>),
    Install { meta: SnapshotMeta, generation: Generation },
}

/// Applies entries to the tables.
#[derive(Debug, Default)]
pub(crate) struct Applier {
    pub(crate) tables: Tables,
    pub(crate) generation: Generation,
    pub(crate) tasks: VecDeque<Task>,
    /// The last entry that the durable tables contain.
    pub(crate) flushed: Index,
    pub(crate) may_flush: Index,
    /// The cluster time at which the state machine next has something to expire.
    pub(crate) next_deadline: Option<ClusterTime>,
}

impl Tables {
    pub(crate) fn meta(&self) -> SnapshotMeta {
        SnapshotMeta {
            last: self.last,
            cluster_time: self.cluster_time,
            membership: self.membership.clone(),
            digest: 0,
        }
    }
}

impl Applier {
    /// An applier that continues from durable tables.
    pub(crate) fn new(tables: Tables, generation: Generation) -> Self {
        let flushed = tables.last.index;
        Self { tables, generation, flushed, may_flush: flushed, ..Self::default() }
    }

    /// Applies entries. Returns the tickets of `me` that end with them, with the id of each entry.
    pub(crate) fn apply(&mut self, me: PeerId, entries: &[Entry]) -> Vec<(Ticket, EntryId)> {
        let mut responses = Vec::new();
        for entry in entries {
            assert_eq!(
                entry.index(),
                self.tables.last.index.next(),
                "entries are applied in order"
            );
            assert!(entry.is_intact(), "an entry's bytes match its checksum");
            self.tables.lineage.append(self.tables.last, entry);
            self.tables.last = entry.id();
            self.tables.cluster_time = entry.cluster_time();
            match entry.kind() {
                EntryKind::Command => self.tables.commands.push(print::command(entry.data())),
                EntryKind::Configuration => {
                    self.tables.membership = Membership::from_bytes(entry.data().clone())
                        .expect("a leader's configuration is well formed");
                }
                EntryKind::Tick => self.next_deadline = None,
                EntryKind::Noop | EntryKind::Format => {}
            }
            let origin = entry.origin().filter(|origin| origin.peer == me);
            responses.extend(origin.map(|origin| (origin.ticket, entry.id())));
        }
        responses
    }
}
