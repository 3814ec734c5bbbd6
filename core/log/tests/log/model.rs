//! Random records and crashes at any step, compared with a simple model.

use kernel::{
    ClusterTime, Entry, EntryId, Generation, HardState, Index, NodeId, Record, Rng, SnapshotMeta,
    Term,
};
use log::{DiskOperation, LogIntegrity, Recovered, RecoveryError};

use crate::sample::{IDENTITY, LIMITS, TestLog, entry, membership};

/// The content of a log, in the simplest form.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Model {
    hard: HardState,
    base: EntryId,
    base_cluster_time: ClusterTime,
    voters: usize,
    generation: Generation,
    entries: Vec<Entry>,
}

impl Model {
    fn new() -> Self {
        Self {
            hard: HardState::default(),
            base: EntryId::default(),
            base_cluster_time: ClusterTime(0),
            voters: 3,
            generation: Generation(0),
            entries: Vec::new(),
        }
    }

    fn of(recovered: &Recovered) -> Self {
        Self {
            hard: recovered.hard_state,
            base: recovered.base,
            base_cluster_time: recovered.base_cluster_time,
            voters: recovered.membership.voters.len(),
            generation: recovered.generation,
            entries: recovered.entries.clone(),
        }
    }

    fn last(&self) -> EntryId {
        self.entries.last().map_or(self.base, Entry::id)
    }

    fn apply(&mut self, record: &Record) {
        match record {
            Record::Entries(entries) => self.entries.extend(entries.iter().cloned()),
            Record::HardState(hard) => self.hard = *hard,
            Record::Truncate(from) => self.entries.retain(|entry| entry.index() < *from),
            Record::Compact { through, cluster_time, membership } => {
                self.entries.retain(|entry| entry.index() > through.index);
                self.base = *through;
                self.base_cluster_time = *cluster_time;
                self.voters = membership.voters.len();
            }
            Record::Snapshot { meta, generation } => {
                self.entries.clear();
                self.base = meta.last;
                self.base_cluster_time = meta.cluster_time;
                self.voters = meta.membership.voters.len();
                self.generation = *generation;
            }
        }
    }

    /// A random record that is valid now.
    fn draw(&self, rng: &mut Rng) -> Record {
        let last = self.last();
        match rng.below(20) {
            0..=11 => self.draw_entries(rng),
            12..=14 => Record::HardState(HardState {
                term: Term(self.hard.term.0.max(last.term.0) + 1),
                vote: rng.ratio(1, 2).then_some(NodeId(rng.below(3))),
                commit: self.base.index,
            }),
            15..=16 if !self.entries.is_empty() => {
                Record::Truncate(Index(rng.between(self.base.index.0 + 1, last.index.0)))
            }
            17 | 18 if !self.entries.is_empty() => {
                let count = self.entries.len() as u64;
                let through = self.entries[rng.below(count) as usize].id();
                let membership = membership(rng.between(1, 5));
                Record::Compact { through, cluster_time: ClusterTime(rng.below(1000)), membership }
            }
            19 if rng.ratio(1, 4) => {
                let index = Index(rng.between(self.base.index.0, last.index.0 + 20));
                let last = EntryId::new(Term(last.term.0 + 1), index);
                let membership = membership(rng.between(1, 5));
                let meta = SnapshotMeta {
                    last,
                    cluster_time: ClusterTime(rng.below(1000)),
                    membership,
                    digest: 7,
                };
                Record::Snapshot { meta, generation: Generation(self.generation.0 + 1) }
            }
            _ => self.draw_entries(rng),
        }
    }

    fn draw_entries(&self, rng: &mut Rng) -> Record {
        let last = self.last();
        let term = Term(last.term.0.max(self.hard.term.0));
        let size_max = *rng.pick(&[10, 200, 550]).expect("not empty");
        let entries = (1..=rng.between(1, 4)).map(|offset| {
            let bytes = vec![rng.next() as u8; rng.below(size_max) as usize];
            entry(EntryId::new(term, Index(last.index.0 + offset)), &bytes)
        });
        Record::Entries(entries.collect())
    }
}

/// How a simulation ended.
#[derive(Clone, Copy, PartialEq, Eq)]
enum End {
    Ran,
    Replaced,
}

struct Simulation {
    rng: Rng,
    test_log: TestLog,
    /// Everything that was acknowledged.
    model: Model,
    /// The content if the batch in flight at the last crash has survived.
    attempted: Option<Model>,
    garbles: bool,
    /// How many crashes left a torn batch, and how many an uncertain log.
    torn: u64,
    uncertain: u64,
}

impl Simulation {
    fn new(seed: u64, garbles: bool) -> Self {
        let rng = Rng::new(seed);
        Self {
            rng,
            test_log: TestLog::new(),
            model: Model::new(),
            attempted: None,
            garbles,
            torn: 0,
            uncertain: 0,
        }
    }

    fn run(&mut self, steps: u64) -> End {
        for _ in 0..steps {
            self.tidy_files();
            let mut next = self.model.clone();
            let records: Vec<_> = (0..self.rng.between(1, 3))
                .map(|_| {
                    let record = next.draw(&mut self.rng);
                    next.apply(&record);
                    record
                })
                .collect();
            let operations = self.test_log.begin(&records);
            if self.rng.ratio(1, 6) {
                self.attempted = Some(next);
                self.crash_within(&operations);
                if self.restart() == End::Replaced {
                    return End::Replaced;
                }
            } else {
                self.test_log.disk.execute(&operations);
                self.test_log.log.finish_append();
                self.model = next;
            }
            self.read_back();
        }
        End::Ran
    }

    fn tidy_files(&mut self) {
        if self.test_log.log.segment_to_create().is_some() && self.rng.ratio(1, 2) {
            self.test_log.make_segment();
        }
        if self.rng.ratio(1, 2) {
            self.test_log.remove_segments();
        }
    }

    /// Executes some of the operations, the last perhaps only in part. Then crashes the process, with or without a
    /// failed flush first, or cuts the power.
    fn crash_within(&mut self, operations: &[DiskOperation]) {
        let disk = &mut self.test_log.disk;
        let done = self.rng.below(operations.len() as u64 + 1) as usize;
        disk.execute(&operations[..done]);
        if let Some(operation @ DiskOperation::Write { .. }) = operations.get(done) {
            disk.execute_one(operation, self.rng.below(20) as usize, true);
        }
        match self.rng.below(4) {
            0 => {}
            1 => {
                if let Some(operation @ DiskOperation::Flush { .. }) = operations.get(done) {
                    disk.execute_one(operation, 0, false);
                }
            }
            _ => disk.cut_power(&mut self.rng, self.garbles),
        }
    }

    fn restart(&mut self) -> End {
        loop {
            let recovered = match self.test_log.disk.recover(IDENTITY, LIMITS) {
                Ok(recovered) => recovered,
                Err(RecoveryError::Damaged(damage)) if self.garbles => {
                    assert!(
                        !damage.is_proven,
                        "what was never acknowledged is not proven to be lost"
                    );
                    return End::Replaced;
                }
                Err(error) => panic!("a healthy disk is always recovered: {error}"),
            };
            let recovered_model = Model::of(&recovered);
            assert!(
                self.has_all_acknowledged(&recovered_model),
                "{recovered_model:?} after {:?}",
                self.model
            );
            if let LogIntegrity::Uncertain { until, .. } = recovered.integrity {
                assert!(self.garbles, "only a garbled batch makes the end uncertain");
                assert!(until > recovered_model.last(), "the uncertain entries are missing");
                self.uncertain += 1;
            }
            self.torn += u64::from(matches!(recovered.integrity, LogIntegrity::Torn { .. }));
            if self.rng.ratio(1, 4) {
                self.attempted.get_or_insert(recovered_model);
                self.crash_within(&recovered.start_operations);
                continue;
            }
            self.test_log.disk.execute(&recovered.start_operations);
            self.test_log.log = recovered.log;
            self.model = recovered_model;
            self.attempted = None;
            return End::Ran;
        }
    }

    /// True if the log contains everything that was acknowledged, with or without the batch in flight. If that batch
    /// was garbled, its head may still contribute term and vote, but not the commit index.
    fn has_all_acknowledged(&self, recovered_model: &Model) -> bool {
        let attempted = self.attempted.as_ref().unwrap_or(&self.model);
        let hard = HardState { commit: self.model.hard.commit, ..attempted.hard };
        let with_begun_hard = Model { hard, ..self.model.clone() };
        *recovered_model == self.model
            || recovered_model == attempted
            || (self.garbles && *recovered_model == with_begun_hard)
    }

    /// Reads some entries from the disk.
    fn read_back(&mut self) {
        let Some(first) = self.rng.pick(&self.model.entries).map(Entry::index) else { return };
        let last = self.model.last().index;
        let bytes_max = self.rng.below(3000);
        let log::Located::Reads(fetch) = self.test_log.log.locate(first, last, bytes_max) else {
            panic!("what is durable and not compacted can be read");
        };
        let parts: Vec<_> = fetch.reads().map(|range| self.test_log.disk.read(range)).collect();
        let read = fetch.decode(&parts).expect("the disk is whole");
        let start = (first.0 - self.model.base.index.0 - 1) as usize;
        assert_eq!(read, self.model.entries[start..start + read.len()]);
        let bytes_len: u64 = read.iter().map(Entry::size).sum();
        assert!(read.len() == 1 || bytes_len <= bytes_max);
    }
}

#[test]
fn acknowledged_data_survives_any_crash_of_a_healthy_disk() {
    let mut torn = 0;
    for seed in 0..500 {
        let mut simulation = Simulation::new(seed, false);
        assert!(simulation.run(60) == End::Ran);
        torn += simulation.torn;
    }
    assert!(torn > 100, "the crashes tear batches: {torn}");
}

#[test]
fn garbage_is_never_mistaken_for_data_and_never_ignored() {
    let mut replaced = 0;
    let mut uncertain = 0;
    for seed in 1000..1500 {
        let mut simulation = Simulation::new(seed, true);
        replaced += u64::from(simulation.run(60) == End::Replaced);
        uncertain += simulation.uncertain;
    }
    assert!(replaced > 20 && uncertain > 10, "replaced {replaced}, uncertain {uncertain}");
}
