//! Random entries, flushes, crashes, restarts and snapshots, compared with a simple model.

use alloc::{
    collections::{BTreeMap, BTreeSet},
    vec::Vec,
};

use bytes::Bytes;
use kernel::{
    ClientId, ClusterTime, Entry, EntryHead, EntryId, EntryKind, FormatVersion, Index, Membership,
    Origin, Rng, Session, SnapshotMeta, Tables, Term, Ticket, Wire,
    tables::{Flush, pair_hash},
};

use super::{
    super::work_limit::WorkLimit, Adder, Applier, ApplierOutput, SUMS, WORK, applier, base_of,
    number, peer, response_bytes,
};
use crate::{
    map_storage::MapStorage,
    sessions::{LIFETIME, WINDOW},
};

const SEEDS: u64 = 60;
const STEPS: u64 = 300;

/// The expected output for a request.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Expected {
    Response(Bytes),
    Refused,
    Forgotten,
    KeyReused,
}

/// A simple model that never loses anything and forgets clients at the exact time.
#[derive(Debug, Default)]
struct Model {
    sums: BTreeMap<u8, u64>,
    count: u64,
    clients: BTreeMap<ClientId, Client>,
    work_limit: WorkLimit,
}

#[derive(Debug, Default)]
struct Client {
    used: ClusterTime,
    /// For each slot of the window, the last session and its outcome.
    responses: BTreeMap<u64, (Session, Expected)>,
}

impl Model {
    fn apply(&mut self, entry: &Entry) -> Option<Expected> {
        let expected = match (entry.kind(), entry.session()) {
            (EntryKind::Configuration, _) => Some(Expected::Response(entry.id().to_bytes())),
            (EntryKind::Command, Some(session)) => Some(self.run_once(entry, session)),
            (EntryKind::Command, None) => Some(self.run_machine(entry)),
            _ => None,
        };
        self.clients.retain(|_, client| entry.cluster_time() < client.used.after(LIFETIME));
        expected
    }

    fn run_once(&mut self, entry: &Entry, session: Session) -> Expected {
        if let Some(client) = self.clients.get(&session.client) {
            match client.responses.get(&(session.serial % WINDOW)) {
                Some((first, _)) if first.serial > session.serial => return Expected::Forgotten,
                Some((first, expected)) if first.serial == session.serial => {
                    return match (first.fingerprint, session.fingerprint) {
                        (Some(first), Some(second)) if first != second => Expected::KeyReused,
                        _ => expected.clone(),
                    };
                }
                _ => {}
            }
        }
        let expected = self.run_machine(entry);
        let client = self.clients.entry(session.client).or_default();
        client.used = entry.cluster_time();
        client.responses.insert(session.serial % WINDOW, (session, expected.clone()));
        expected
    }

    fn run_machine(&mut self, entry: &Entry) -> Expected {
        if self.work_limit.for_entry(entry, FormatVersion::LATEST) < WORK {
            return Expected::Refused;
        }
        let sum = self.sums.entry(entry.data()[0]).or_default();
        *sum += u64::from(entry.data()[1]);
        self.count += 1;
        Expected::Response(response_bytes(self.count, *sum))
    }
}

/// A replica that crashes, its log, and the model.
struct Simulation {
    rng: Rng,
    log: Vec<Entry>,
    model: Model,
    expected: BTreeMap<Ticket, Expected>,
    incarnation: u64,
    applier: Applier<Adder>,
    storage: MapStorage,
    in_flight: Option<Flush>,
    waiting: BTreeSet<Ticket>,
}

impl Simulation {
    fn new(seed: u64) -> Self {
        let storage = base_of(FormatVersion::LATEST);
        let work_limit = WorkLimit { small_one_in: seed.is_multiple_of(2).then_some(3) };
        let mut applier = applier(peer(1), &storage);
        applier.set_flush_bytes(2000);
        applier.set_small_work_limits(work_limit.small_one_in);
        Self {
            rng: Rng::new(seed),
            log: Vec::new(),
            model: Model { work_limit, ..Model::default() },
            expected: BTreeMap::new(),
            incarnation: 1,
            applier,
            storage,
            in_flight: None,
            waiting: BTreeSet::new(),
        }
    }

    fn step(&mut self) {
        match self.rng.below(20) {
            0 => self.crash(),
            1 => self.drop_fields(),
            2 | 3 => self.may_flush(),
            4 | 5 => self.flush(),
            6 | 7 => self.finish_flush(),
            8 => self.read(),
            9 => self.fall_behind_and_install(),
            _ => self.commit(),
        }
        assert!(self.storage.meta.applied.index <= self.applier.applied().index);
    }

    /// Commits and applies new entries.
    fn commit(&mut self) {
        for _ in 0..self.rng.between(1, 6) {
            let entry = self.random_entry();
            let expected = self.model.apply(&entry);
            let origin = entry.origin().expect("every entry here has an origin");
            if let Some(expected) = expected
                && origin.peer == peer(self.incarnation)
            {
                self.expected.insert(origin.ticket, expected);
            }
            self.log.push(entry);
        }
        self.catch_up();
        assert!(self.expected.is_empty(), "all requests of this replica have a response");
    }

    fn random_entry(&mut self) -> Entry {
        let rng = &mut self.rng;
        let index = self.log.len() as u64 + 1;
        let last = self.log.last().map_or(ClusterTime(0), Entry::cluster_time);
        let minutes = if rng.ratio(1, 20) { rng.below(50) } else { 0 };
        // Sometimes an earlier incarnation has sent the request.
        let incarnation = self.incarnation - rng.below(self.incarnation.min(2));
        let kind = match rng.below(20) {
            0 => EntryKind::Noop,
            1 => EntryKind::Tick,
            2 => EntryKind::Configuration,
            _ => EntryKind::Command,
        };
        let session = rng.ratio(2, 3).then(|| {
            let around = index / 4;
            let serial = rng.between(around.saturating_sub(45), around + 3);
            let fingerprint = rng.ratio(2, 3).then(|| rng.below(3));
            Session { fingerprint, ..Session::new(ClientId(u128::from(rng.below(4))), serial) }
        });
        let head = EntryHead {
            id: EntryId::new(Term(1 + index / 50), Index(index)),
            kind,
            cluster_time: ClusterTime(last.0 + minutes * 60_000_000_000),
            wall_ms: 0,
            origin: Some(Origin { peer: peer(incarnation), ticket: Ticket(index) }),
            session: if kind == EntryKind::Command { session } else { None },
        };
        let small = |rng: &mut Rng| u8::try_from(rng.below(6)).expect("small");
        match kind {
            EntryKind::Command => Entry::new(head, &[small(rng), small(rng)]),
            EntryKind::Configuration => Entry::new(head, &Membership::default().to_bytes()),
            _ => Entry::new(head, &[]),
        }
    }

    /// Applies the rest of the log in batches of random size.
    fn catch_up(&mut self) {
        loop {
            let applied = to_usize(self.applier.applied().index);
            let rest = &self.log[applied..];
            if rest.is_empty() {
                return;
            }
            let count = self.rng.between(1, rest.len() as u64);
            let batch = rest[..to_usize(Index(count))].to_vec();
            let mut outputs = Vec::new();
            // An entry that is too long for the first attempt leaves no trace.
            let short = match self.rng.ratio(1, 2) {
                true => {
                    let budget = &kernel::Budget::new(self.rng.below(400));
                    let limits = crate::ShortLimits { work_max: self.rng.below(40), budget };
                    self.applier.apply_short(&batch, limits, &mut outputs).expect("the log is good")
                }
                false => crate::ShortProgress::default(),
            };
            let rest = &batch[short.applied..];
            self.take(core::mem::take(&mut outputs));
            if !short.is_complete {
                self.applier.apply(rest, &mut outputs).expect("the log is good");
            }
            self.take(outputs);
        }
    }

    fn take(&mut self, outputs: Vec<ApplierOutput>) {
        for output in outputs {
            match output {
                ApplierOutput::Response { ticket, response } => {
                    assert_eq!(self.expected.remove(&ticket), Some(Expected::Response(response)));
                }
                ApplierOutput::Refused { ticket, .. } => {
                    assert_eq!(self.expected.remove(&ticket), Some(Expected::Refused));
                }
                ApplierOutput::Forgotten { ticket } => {
                    assert_eq!(self.expected.remove(&ticket), Some(Expected::Forgotten));
                }
                ApplierOutput::KeyReused { ticket } => {
                    assert_eq!(self.expected.remove(&ticket), Some(Expected::KeyReused));
                }
                ApplierOutput::ReadReady { ticket, .. } => assert!(self.waiting.remove(&ticket)),
                ApplierOutput::Applied { index, durable, .. } => {
                    assert_eq!(index, self.applier.applied().index);
                    assert_eq!(durable, self.storage.meta.applied.index);
                }
            }
        }
    }

    fn read(&mut self) {
        let ahead = self.rng.below(4);
        let ticket = Ticket(1_000_000 + self.waiting.len() as u64);
        if self.waiting.insert(ticket) {
            let index = Index(self.applier.applied().index.0 + ahead);
            let mut outputs = Vec::new();
            self.applier.read(ticket, index, &mut outputs).expect("the applier has not failed");
            self.take(outputs);
        }
    }

    fn may_flush(&mut self) {
        let through = self.rng.below(self.log.len() as u64 + 1);
        self.applier.allow_flush(Index(through));
    }

    fn flush(&mut self) {
        let force = self.rng.ratio(1, 4);
        if let Some(flush) = self.applier.flush(force) {
            assert!(self.in_flight.is_none(), "one flush at a time");
            self.in_flight = Some(flush);
        }
    }

    fn finish_flush(&mut self) {
        if let Some(flush) = self.in_flight.take() {
            self.storage.apply_flush(&flush);
            let mut outputs = Vec::new();
            self.applier.finish_flush(self.storage.read_view(), &mut outputs);
            self.take(outputs);
        }
    }

    /// Restores the last finished flush. A flush in progress may have become durable or not.
    fn crash(&mut self) {
        if let Some(flush) = self.in_flight.take()
            && self.rng.ratio(1, 2)
        {
            self.storage.apply_flush(&flush);
        }
        self.restart();
        self.catch_up();
    }

    fn restart(&mut self) {
        self.incarnation += 1;
        self.waiting.clear();
        self.applier = applier(peer(self.incarnation), &self.storage);
        self.applier.set_flush_bytes(2000);
        self.applier.set_small_work_limits(self.model.work_limit.small_one_in);
    }

    fn drop_fields(&mut self) {
        let digest = self.applier.digest();
        self.applier.replace_machine(Adder::default()).expect("memory can be read");
        assert_eq!(self.applier.digest(), digest);
    }

    /// Restarts the replica from its disk, and installs a snapshot of what it had in memory before.
    fn fall_behind_and_install(&mut self) {
        let ahead = MapStorage::of(&self.applier.read_view().expect("the applier has not failed"));
        if ahead.meta.applied == self.storage.meta.applied {
            return;
        }
        self.in_flight = None;
        self.restart();
        let meta = SnapshotMeta {
            last: ahead.meta.applied,
            cluster_time: ahead.meta.cluster_time,
            membership: (*ahead.meta.membership).clone(),
            digest: ahead.meta.digest,
        };
        self.storage = ahead;
        let mut outputs = Vec::new();
        self.applier.install(self.storage.read_view(), &meta, &mut outputs).expect("it is ahead");
        self.take(outputs);
    }

    /// Checks that the tables are the same as if the log had been applied without any incident.
    fn check(&mut self) {
        let mut scratch = applier(peer(0), &base_of(FormatVersion::LATEST));
        scratch.set_small_work_limits(self.model.work_limit.small_one_in);
        scratch.apply(&self.log, &mut Vec::new()).expect("the log is good");
        assert_eq!(self.applier.digest(), scratch.digest());
        let mut outputs = Vec::new();
        self.applier.apply(&[], &mut outputs).expect("the applier has not failed");
        let view = self.applier.read_view().expect("the applier has not failed");
        let pairs = MapStorage::of(&view).pairs;
        assert_eq!(pairs, MapStorage::of(&scratch.read_view().expect("memory can be read")).pairs);
        let digest = pairs.iter().map(|(key, value)| pair_hash(key, value));
        assert_eq!(digest.fold(0, u128::wrapping_add), self.applier.digest());
        for key in 0..6 {
            let sum = number(view.get(SUMS, &[key]).expect("memory can be read"));
            assert_eq!(sum, self.model.sums.get(&key).copied().unwrap_or_default());
        }
        assert_eq!(self.applier.machine().count, self.model.count);
    }
}

#[test]
fn the_tables_depend_only_on_the_log() {
    for seed in 0..SEEDS {
        let mut simulation = Simulation::new(seed);
        for _ in 0..STEPS {
            simulation.step();
        }
        simulation.check();
        let tables = Tables::new(simulation.storage.read_view(), simulation.storage.meta.clone());
        assert_eq!(tables.meta().digest, simulation.storage.meta.digest, "seed {seed}");
    }
}

fn to_usize(index: Index) -> usize {
    usize::try_from(index.0).expect("the log is short")
}
