//! A disk in memory. A crash loses everything that is not durable, and a start reads the rest.

use std::collections::{BTreeMap, VecDeque};

use kernel::{
    ClusterTime, Entry, EntryHead, EntryId, EntryKind, Generation, HardState, Index, Membership,
    PersistNumber, Record, Term,
};

use crate::applier::Tables;

/// One node's log and tables.
#[derive(Debug, Default)]
pub(crate) struct Disk {
    durable: Vec<Record>,
    in_flight: VecDeque<(PersistNumber, Vec<Record>)>,
    pub(crate) finished: PersistNumber,
    /// Durable tables, by generation.
    pub(crate) tables: BTreeMap<Generation, Tables>,
}

/// The contents of a disk, as a node reads them at startup.
#[derive(Clone, Debug, Default)]
pub(crate) struct DiskContents {
    pub(crate) hard: HardState,
    pub(crate) base: EntryId,
    pub(crate) base_cluster_time: ClusterTime,
    pub(crate) membership: Membership,
    pub(crate) entries: Vec<Entry>,
    pub(crate) generation: Generation,
}

impl Disk {
    /// The disk of a new replica with the initial `membership`.
    pub(crate) fn new(membership: Membership) -> Self {
        let tables = Tables { membership: membership.clone(), ..Tables::default() };
        let first = Record::Compact {
            through: EntryId::default(),
            cluster_time: ClusterTime::default(),
            membership,
        };
        Self {
            durable: vec![first],
            tables: BTreeMap::from([(Generation(0), tables)]),
            ..Self::default()
        }
    }

    /// Writes a record to the disk of a stopped replica.
    pub(crate) fn write_offline(&mut self, record: Record) {
        self.durable.push(record);
    }

    /// Writes a hard state, and a log of empty entries with the given terms that replaces the old one, to the disk of a
    /// stopped replica.
    pub(crate) fn write_log_offline(&mut self, terms: &[u64], hard: HardState) {
        let entry = |(position, term): (usize, &u64)| {
            let head = EntryHead {
                id: EntryId::new(Term(*term), Index(position as u64 + 1)),
                kind: EntryKind::Noop,
                cluster_time: ClusterTime(0),
                wall_ms: 0,
                origin: None,
                session: None,
            };
            Entry::new(head, &[])
        };
        self.write_offline(Record::Truncate(Index(1)));
        self.write_offline(Record::Entries(terms.iter().enumerate().map(entry).collect()));
        self.write_offline(Record::HardState(hard));
    }

    pub(crate) fn write(&mut self, number: PersistNumber, records: Vec<Record>) {
        self.in_flight.push_back((number, records));
    }

    /// The last write in flight.
    pub(crate) fn last_in_flight(&self) -> Option<PersistNumber> {
        self.in_flight.back().map(|(number, _)| *number)
    }

    /// Makes all writes up to `through` durable.
    pub(crate) fn finish(&mut self, through: PersistNumber) {
        while let Some((number, records)) =
            self.in_flight.pop_front_if(|(number, _)| *number <= through)
        {
            self.durable.extend(records);
            self.finished = number;
        }
    }

    /// Cuts the power: writes in flight are lost, and numbers start again.
    pub(crate) fn crash(&mut self) {
        self.in_flight.clear();
        self.finished = PersistNumber::NONE;
    }

    /// The durable contents.
    pub(crate) fn durable_contents(&self) -> DiskContents {
        replay(self.durable.iter())
    }

    /// The contents if all writes in flight were durable.
    pub(crate) fn written_contents(&self) -> DiskContents {
        replay(self.durable.iter().chain(self.in_flight.iter().flat_map(|(_, records)| records)))
    }
}

fn replay<'a>(records: impl Iterator<Item = &'a Record>) -> DiskContents {
    let mut contents = DiskContents::default();
    for record in records {
        match record {
            Record::Entries(entries) => contents.entries.extend(entries.iter().cloned()),
            Record::HardState(hard) => contents.hard = *hard,
            Record::Truncate(from) => contents.entries.retain(|entry| entry.index() < *from),
            Record::Compact { through, cluster_time, membership } => {
                contents.entries.retain(|entry| entry.index() > through.index);
                contents.base = *through;
                contents.base_cluster_time = *cluster_time;
                contents.membership = membership.clone();
            }
            Record::Snapshot { meta, generation } => {
                contents.entries.clear();
                contents.base = meta.last;
                contents.base_cluster_time = meta.cluster_time;
                contents.membership = meta.membership.clone();
                contents.generation = *generation;
            }
        }
    }
    contents
}
