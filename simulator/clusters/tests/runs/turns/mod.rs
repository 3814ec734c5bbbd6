//! Every command of every system, at its largest and repeated many times, stays within the budget of a turn. A command
//! that does not fit has no effect, and a command that fits has the same result as on a replica without a budget.
#![expect(clippy::unwrap_used, reason = "what a test cannot have fails it")]

mod redis;
mod systems;

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt::Debug,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::Instant,
};

use kernel::{
    Budget, Bytes, ClusterTime, DurableView, Entry, EntryHead, EntryId, EntryKind, FatalError,
    FormatVersion, Index, Origin, PeerId, StateMachine, Tables, TablesMeta, Term, Ticket, Wire,
    format::FORMATS,
    tables::{TURN_WORK_MAX, copy_cost},
    variant_name,
};
use replica::{Applier, ApplierOutput, SHORT_WORK_MAX, ShortLimits};

/// Twice the budget, because the step that exhausts a budget is counted too. That step adds at most a row or a response
/// of a few megabytes.
const WORK_MAX: u64 = 2 * TURN_WORK_MAX;

/// The number of copies of a command that are committed together, as far as they fit into [`COMMITTED_BYTES_MAX`].
const COPIES: usize = 250;
const COMMITTED_BYTES_MAX: usize = 2 << 20;

/// The durable tables. They count what is read from them, independently of the budget.
#[derive(Clone, Debug, Default)]
struct Disk {
    pairs: BTreeMap<Bytes, Bytes>,
    work: Arc<AtomicU64>,
}

impl DurableView for Disk {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, FatalError> {
        let value = self.pairs.get(key).cloned();
        self.work.fetch_add(1 + copy_cost(value.as_ref().map_or(0, Bytes::len)), Ordering::Relaxed);
        Ok(value)
    }

    fn scan(
        &self,
        from: &[u8],
        to: &[u8],
        limit: usize,
    ) -> Result<Vec<(Bytes, Bytes)>, FatalError> {
        self.scan_within(from, to, limit, usize::MAX)
    }

    fn scan_within(
        &self,
        from: &[u8],
        to: &[u8],
        limit: usize,
        bytes_max: usize,
    ) -> Result<Vec<(Bytes, Bytes)>, FatalError> {
        let range = self.pairs.range(Bytes::copy_from_slice(from)..Bytes::copy_from_slice(to));
        let mut rows = Vec::new();
        let mut bytes = 0;
        for (key, value) in range.take(limit) {
            rows.push((key.clone(), value.clone()));
            bytes += key.len() + value.len();
            if bytes > bytes_max {
                break;
            }
        }
        self.work.fetch_add(rows.len() as u64 + copy_cost(bytes), Ordering::Relaxed);
        Ok(rows)
    }
}

/// A replica that writes the latest format.
struct Replica<S> {
    applier: Applier<S>,
    disk: Arc<Disk>,
    /// The metadata of the last flush.
    meta: TablesMeta,
    now: ClusterTime,
}

impl<S: StateMachine + Default> Replica<S> {
    fn new() -> Self {
        let mut disk = Disk::default();
        disk.pairs.insert(kernel::tables::full_key(FORMATS, &[]), FormatVersion::LATEST.to_bytes());
        Self::open(Arc::new(disk), TablesMeta::default(), ClusterTime(1))
    }

    fn open(disk: Arc<Disk>, meta: TablesMeta, now: ClusterTime) -> Self {
        let tables = Tables::new(disk.clone(), meta.clone());
        Self {
            applier: Applier::new(PeerId::default(), S::default(), tables).unwrap(),
            disk,
            meta,
            now,
        }
    }

    /// A new replica with this replica's flushed state.
    fn copy(&self) -> Self {
        Self::open(Arc::clone(&self.disk), self.meta.clone(), self.now)
    }

    fn flush(&mut self) {
        self.applier.allow_flush(self.applier.applied().index);
        let flush = self.applier.flush(true).unwrap();
        let mut disk = Disk::clone(&self.disk);
        for write in flush.changes.iter() {
            match write.shared_value() {
                Some(value) => disk.pairs.insert(write.shared_key(), value),
                None => disk.pairs.remove(write.key()),
            };
        }
        self.disk = Arc::new(disk);
        self.meta = flush.meta;
        self.applier.finish_flush(self.disk.clone(), &mut Vec::new());
    }

    /// The next entries, all with the same data.
    fn entries(&self, kind: EntryKind, data: &[u8], count: usize) -> Vec<Entry> {
        let entry = |index| {
            let head = EntryHead {
                id: EntryId::new(Term(1), Index(index)),
                kind,
                cluster_time: self.now,
                wall_ms: 1_700_000_000_000,
                origin: Some(Origin { peer: PeerId::default(), ticket: Ticket(index) }),
                session: None,
            };
            Entry::new(head, data)
        };
        (self.applier.applied().index.0 + 1..).take(count).map(entry).collect()
    }

    /// Applies a command without a budget, and returns its response.
    fn run(&mut self, command: &impl Wire) -> Bytes {
        let mut outputs = Vec::new();
        self.applier
            .apply(&self.entries(EntryKind::Command, &command.to_bytes(), 1), &mut outputs)
            .unwrap();
        responses(&outputs).remove(0)
    }

    /// Runs a turn, and checks its work. The output of a test shows how long each one took.
    fn in_turn<T>(&mut self, what: &str, work: impl FnOnce(&mut Applier<S>, &Budget) -> T) -> T {
        let budget = Budget::new(TURN_WORK_MAX);
        let start = Instant::now();
        self.disk.work.store(0, Ordering::Relaxed);
        let result = work(&mut self.applier, &budget);
        let used = budget.used();
        let read = self.disk.work.load(Ordering::Relaxed);
        println!("{:>7} us {used:>6} units  {what}", start.elapsed().as_micros());
        assert!(used <= WORK_MAX && read <= WORK_MAX, "{what}: {used} units, {read} from the disk");
        result
    }

    /// Applies entries in one turn. Returns the responses of the entries that fit, and the turn's progress.
    fn turn(&mut self, what: &str, entries: &[Entry]) -> (Vec<Bytes>, replica::ShortProgress) {
        let mut outputs = Vec::new();
        let progress = self.in_turn(what, |applier, budget| {
            let limits = ShortLimits { work_max: SHORT_WORK_MAX, budget };
            applier.apply_short(entries, limits, &mut outputs).unwrap()
        });
        (responses(&outputs), progress)
    }

    /// Applies a command twice, and returns the budget that it needs the second time.
    fn repeated_cost(&mut self, command: &impl Wire) -> u64 {
        self.run(command);
        let entries = self.entries(EntryKind::Command, &command.to_bytes(), 1);
        self.in_turn("a repeated command", |applier, budget| {
            let limits = ShortLimits { work_max: SHORT_WORK_MAX, budget };
            applier.apply_short(&entries, limits, &mut Vec::new()).unwrap();
            budget.used()
        })
    }

    /// Applies many copies of an entry in one turn, on a copy of this replica. Returns the responses of the entries
    /// that fit.
    fn check_entry(&self, what: &str, kind: EntryKind, data: &[u8]) -> Vec<Bytes> {
        let count = (COMMITTED_BYTES_MAX / data.len().max(1)).clamp(1, COPIES);
        let entries = self.entries(kind, data, count);
        let mut in_turns = self.copy();
        let mut plain = self.copy();
        let mut outputs = Vec::new();
        let (short_responses, progress) = in_turns.turn(what, &entries);
        plain.applier.apply(&entries[..progress.applied], &mut outputs).unwrap();
        assert!(short_responses == responses(&outputs), "{what}: other responses");
        assert_eq!(in_turns.applier.digest(), plain.applier.digest(), "{what}");
        short_responses
    }

    /// Checks these commands, which must cover every command kind that can be decoded from its tag followed by zeros.
    /// Also checks tick and no-op entries after all timers have expired.
    fn check_all<C: Wire + Debug>(&mut self, commands: &[C]) {
        self.flush();
        for command in commands {
            self.check_entry(&variant_name(command), EntryKind::Command, &command.to_bytes());
        }
        let names: BTreeSet<String> = commands.iter().map(variant_name).collect();
        for (kind, zeros) in (0..=u8::MAX).flat_map(|kind| (0..100).map(move |zeros| (kind, zeros)))
        {
            if let Ok(command) = C::from_bytes([&[kind], &[0; 100][..zeros]].concat().into()) {
                assert!(names.contains(&variant_name(&command)), "add the largest {command:?}");
            }
        }
        self.now = ClusterTime(u64::MAX / 16);
        self.check_entry("a tick", EntryKind::Tick, &[]);
        self.check_entry("a new term", EntryKind::Noop, &[]);
    }
}

fn responses(outputs: &[ApplierOutput]) -> Vec<Bytes> {
    let response = |output: &ApplierOutput| match output {
        ApplierOutput::Response { response, .. } => Some(response.clone()),
        ApplierOutput::Refused { .. } => panic!("a budget refuses no entry"),
        _ => None,
    };
    outputs.iter().filter_map(response).collect()
}

fn filler(bytes: usize) -> Bytes {
    Bytes::from(vec![b'x'; bytes])
}
