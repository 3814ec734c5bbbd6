//! Tests that compare tables with runs against a map as the model.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, atomic::Ordering},
};

use bytes::Bytes;
use kernel::{
    ClusterTime, DurableView, EntryId, Rng, TableId, Tables, TablesMeta, Term,
    tables::{Flush, full_key, pair_bytes, pair_hash},
};
use redb::{ReadableDatabase, ReadableTable, ReadableTableMetadata};

use super::manifest::{FANOUT, Target};
use crate::{PAIRS, TablesDatabase, tables_database::read_meta, tests::Memory};

const HASHED: TableId = TableId(17);
const CACHE_BYTES: usize = 32 << 10;

type Pairs = BTreeMap<Bytes, Bytes>;

pub(crate) struct Store {
    pub(crate) memory: Memory,
    pub(crate) database: Arc<TablesDatabase<Memory>>,
    pub(crate) tables: Tables,
    pub(crate) model: Pairs,
    pub(crate) rng: Rng,
    /// The number of keys that were ever written.
    pub(crate) keys: u64,
}

pub(crate) fn key(number: u64) -> (TableId, [u8; 8]) {
    let table =
        [(0, TableId(16)), (1, TableId(18))].into_iter().find(|(rest, _)| number % 64 == *rest);
    (table.map_or(HASHED, |(_, table)| table), Rng::new(number).next().to_be_bytes())
}

impl Store {
    pub(crate) fn new(seed: u64) -> Self {
        Self::with_cache(seed, CACHE_BYTES)
    }

    fn with_cache(seed: u64, cache_bytes: usize) -> Self {
        let memory = Memory::default();
        let database =
            TablesDatabase::create(memory.clone(), cache_bytes, &TablesMeta::default()).unwrap();
        let tables = Tables::new(database.begin_read().unwrap(), TablesMeta::default());
        Self { memory, database, tables, model: Pairs::new(), rng: Rng::new(seed), keys: 0 }
    }

    /// Opens a copy of the file, as a crash would leave it.
    pub(crate) fn restart(&mut self) {
        self.memory = self.memory.copy();
        self.database = TablesDatabase::open(self.memory.clone(), CACHE_BYTES).unwrap();
        assert_eq!(&self.database.meta().unwrap(), self.tables.meta());
        self.tables = Tables::new(self.database.begin_read().unwrap(), self.tables.meta().clone());
    }

    pub(crate) fn flush(&mut self, [added, changed, deleted]: [u64; 3]) {
        for step in 0..added + changed + deleted {
            self.keys += u64::from(step < added);
            let (table, key) =
                key(if step < added { self.keys } else { self.rng.between(0, self.keys) });
            if step < added + changed {
                let words = if self.rng.ratio(1, 1000) { 700 } else { self.rng.below(40) };
                let value = self.rng.next().to_be_bytes().repeat(usize::try_from(words).unwrap());
                self.tables.put(table, &key, &value).unwrap();
                self.model.insert(full_key(table, &key), value.into());
            } else {
                let existed = self.model.remove(&full_key(table, &key)).is_some();
                assert_eq!(self.tables.delete(table, &key).unwrap(), existed);
            }
        }
        let index = self.tables.meta().applied.index.next();
        self.tables.advance(EntryId::new(Term(1), index), ClusterTime(index.0));
        self.database
            .commit(&Flush { hashed_table: Some(HASHED), ..self.tables.start_flush() })
            .unwrap();
        self.tables.finish_flush(self.database.begin_read().unwrap());
    }

    pub(crate) fn live_bytes(&self) -> u64 {
        self.model.iter().map(|(key, value)| pair_bytes(key, value)).sum()
    }

    fn hidden_bytes(&self) -> u64 {
        self.database
            .manifest()
            .as_ref()
            .map_or(0, |manifest| manifest.stored_bytes - self.live_bytes())
    }

    fn runs(&self) -> Vec<(u8, Option<Target>)> {
        self.database
            .manifest()
            .iter()
            .flat_map(|manifest| &manifest.runs)
            .map(|run| (run.level, run.target))
            .collect()
    }

    fn is_in_full_merge(&self) -> bool {
        self.runs().iter().any(|(_, target)| *target == Some(Target::MainTree))
    }

    /// The number of bytes written to the file during `work`.
    fn bytes_written_by(&mut self, work: impl FnOnce(&mut Self)) -> u64 {
        self.memory.written_bytes.store(0, Ordering::Relaxed);
        work(self);
        self.memory.written_bytes.load(Ordering::Relaxed)
    }

    pub(crate) fn assert_reads(&mut self, view: &dyn DurableView, model: &Pairs) {
        assert!(view.scan(&[], &[255], usize::MAX).unwrap().into_iter().eq(model.clone()));
        for step in 0..200 {
            let (table, key) = key(self.rng.below(self.keys + 10));
            let key = full_key(table, &key);
            let expected = model.get(&key);
            let mut lent = Vec::new();
            view.with_value(&key, &mut |value| lent.push(value.map(Bytes::copy_from_slice)))
                .unwrap();
            assert_eq!(lent, [expected.cloned()]);
            assert_eq!(view.get(&key).unwrap().as_ref(), expected);
            if step < 10 {
                let end = full_key(TableId(table.0 + 1), &[]);
                let page = view.scan(&key, &end, step).unwrap();
                assert!(
                    page.iter()
                        .map(|(key, value)| (key, value))
                        .eq(model.range(key..end).take(step))
                );
            }
        }
    }

    /// Checks the totals in the file. This also shows that a version without runs would find the main tree intact.
    pub(crate) fn assert_totals(&self) {
        let transaction = self.database.engine().begin_read().unwrap();
        let main = transaction.open_table(PAIRS).unwrap();
        let hashes = main
            .iter()
            .unwrap()
            .flatten()
            .map(|(key, value)| pair_hash(key.value(), value.value()));
        assert_eq!(
            hashes.fold(0, u128::wrapping_add),
            read_meta(&transaction, &self.memory).unwrap().digest
        );
        assert_eq!(transaction.list_tables().unwrap().count(), 2 + self.runs().len());
        let trees = self.database.open_trees().unwrap();
        let pairs = trees.ranges(&[], None).unwrap().into_iter().flatten().flatten();
        let stored: u64 = pairs.map(|(key, value)| pair_bytes(key.value(), value.value())).sum();
        assert_eq!(stored, self.live_bytes() + self.hidden_bytes());
    }
}

#[test]
fn new_and_old_views_equal_a_map_through_merges_and_restarts() {
    let mut store = Store::new(1);
    let mut level_max = 0;
    let mut full_merges = 0;
    let phases = [(110, [12, 3, 1]), (15, [0, 300, 5]), (12, [20, 5, 1]), (10, [100, 100, 200])];
    for (rounds, load) in phases {
        for _ in 0..rounds {
            if store.rng.ratio(1, 3) {
                store.restart();
            }
            let old_view = store.database.begin_read().unwrap();
            let old_model = store.model.clone();
            (0..3).for_each(|_| store.flush(load));
            // This completes the filters after keys have left their runs.
            assert!(store.database.verify(|| true).unwrap());
            store.assert_reads(&*old_view, &old_model);
            store.assert_totals();
            let runs = store.runs();
            assert!(runs.len() < 4 * FANOUT, "{runs:?}");
            assert!(store.hidden_bytes() < store.live_bytes());
            level_max = runs.iter().fold(level_max, |max, (level, _)| max.max(*level));
            full_merges += u32::from(store.is_in_full_merge());
        }
    }
    assert!(level_max == 2 && full_merges > 2, "level {level_max}, {full_merges} full merges");
    assert_eq!(store.runs(), [], "many deletions end all runs");
}

#[test]
fn a_copy_has_the_newest_pairs_and_no_runs() {
    let mut store = Store::new(2);
    (0..20).for_each(|_| store.flush([100, 20, 5]));
    assert!(store.runs().iter().any(|(_, target)| target.is_some()));
    let file = Memory::default();
    store.database = store.database.copy(file.clone(), CACHE_BYTES, || Ok(file)).unwrap();
    assert_eq!(store.runs(), []);
    for _ in 0..2 {
        store.assert_reads(&*store.database.begin_read().unwrap(), &store.model.clone());
        store.assert_totals();
        store.flush([100, 20, 5]);
    }
}

#[test]
fn hidden_pairs_stop_growing_on_a_nearly_full_disk() {
    let mut store = Store::new(3);
    (0..20).for_each(|_| store.flush([100, 20, 0]));
    assert!(store.hidden_bytes() > 0);
    store.memory.is_nearly_full.store(true, Ordering::Relaxed);
    for _ in 0..10 {
        let before = store.hidden_bytes();
        store.flush([10, 100, 0]);
        assert!(store.hidden_bytes() <= before);
    }
    store.memory.is_nearly_full.store(false, Ordering::Relaxed);
    (0..10).for_each(|_| store.flush([100, 20, 0]));
    store.assert_reads(&*store.database.begin_read().unwrap(), &store.model.clone());
}

#[test]
fn new_keys_are_written_about_once_for_each_level() {
    // redb writes pages twice if a flush does not fit into half of its cache.
    let mut store = Store::with_cache(4, 4 << 20);
    store.flush([14_000, 0, 0]);
    let live_before = store.live_bytes();
    let written =
        store.bytes_written_by(|store| (0..FANOUT + 14).for_each(|_| store.flush([2000, 0, 0])));
    assert!(store.runs().contains(&(1, None)));
    let live = store.live_bytes() - live_before;
    assert!(written < 3 * live, "{written} bytes for {live}");
}

#[test]
fn full_merges_leave_full_pages() {
    let mut store = Store::with_cache(6, 2 << 20);
    store.flush([20_000, 0, 0]);
    let mut merges = 0;
    while merges < 2 {
        let was_merging = store.is_in_full_merge();
        store.flush([200, 2000, 0]);
        merges += u32::from(was_merging && !store.is_in_full_merge());
    }
    let stats = store.database.open_trees().unwrap().main.stats().unwrap();
    assert!(stats.fragmented_bytes() < stats.stored_bytes() / 5, "{stats:?}");
    store.assert_reads(&*store.database.begin_read().unwrap(), &store.model.clone());
    store.assert_totals();
}

#[test]
fn resident_data_is_merged_later_unless_the_disk_is_short_of_room() {
    // Returns the bytes that overwrites write, and the most bytes that were hidden for each 100 live ones.
    let overwrite = |resident_bytes: Option<usize>, free_bytes: Option<u64>| {
        let mut store = Store::new(10);
        store.flush([3000, 0, 0]);
        store.memory.free_bytes = free_bytes;
        store.restart();
        if let Some(bytes) = resident_bytes {
            store.database.keep_resident(bytes);
        }
        let mut hidden_max = 0;
        let written = store.bytes_written_by(|store| {
            for _ in 0..150 {
                store.flush([0, 150, 0]);
                hidden_max = hidden_max.max(100 * store.hidden_bytes() / store.live_bytes());
                assert!(store.runs().len() < 6 * FANOUT);
            }
        });
        store.assert_reads(&*store.database.begin_read().unwrap(), &store.model.clone());
        store.assert_totals();
        (written, hidden_max)
    };
    let (eager_written, eager_hidden) = overwrite(None, None);
    let (lazy_written, lazy_hidden) = overwrite(Some(4 << 20), None);
    assert!(
        eager_hidden < 100 && (180..230).contains(&lazy_hidden),
        "{eager_hidden} {lazy_hidden}"
    );
    assert!(lazy_written < eager_written, "{lazy_written} and {eager_written} bytes");
    assert!(overwrite(Some(100_000), None).1 < 100, "the data does not fit into memory");
    assert!(overwrite(Some(4 << 20), Some(1_700_000)).1 < 100, "the disk has little room");
}

#[test]
fn a_small_run_ends_without_rewriting_the_main_tree() {
    let mut store = Store::with_cache(7, 2 << 20);
    store.memory.is_nearly_full.store(true, Ordering::Relaxed);
    store.flush([40_000, 0, 0]);
    store.memory.is_nearly_full.store(false, Ordering::Relaxed);
    store.flush([20, 20, 0]);
    assert_eq!(store.runs(), [(0, None)]);
    let written = store.bytes_written_by(|store| store.flush([0, 60, 30]));
    assert_eq!(store.runs(), []);
    assert!(written < store.live_bytes() / 4, "{written} bytes");
    store.assert_reads(&*store.database.begin_read().unwrap(), &store.model.clone());
    store.assert_totals();
}

#[test]
fn a_crash_between_the_steps_of_a_merge_leaves_the_whole_flush() {
    let mut store = Store::new(8);
    store.flush([1500, 0, 0]);
    while !store.is_in_full_merge() {
        store.flush([0, 150, 0]);
    }
    let before = store.model.clone();
    *store.memory.synced.lock().unwrap() = Some(Vec::new());
    store.flush([20, 130, 5]);
    let (copies, after) =
        (store.memory.synced.lock().unwrap().take().unwrap(), store.model.clone());
    let mut stored_sizes = BTreeSet::new();
    for copy in copies {
        let database = TablesDatabase::open(copy, CACHE_BYTES).unwrap();
        assert!(database.verify(|| true).unwrap());
        let has_flush = &database.meta().unwrap() == store.tables.meta();
        store.assert_reads(
            &*database.begin_read().unwrap(),
            if has_flush { &after } else { &before },
        );
        stored_sizes.insert(database.manifest().as_ref().map(|manifest| manifest.stored_bytes));
    }
    assert!(stored_sizes.len() > 4, "the flush has only {} states", stored_sizes.len());
}

#[test]
fn a_lookup_in_large_tables_reads_about_one_page_also_after_a_restart() {
    let mut store = Store::new(9);
    (0..8).for_each(|_| store.flush([1500, 300, 0]));
    store.restart();
    assert!(store.database.verify(|| true).unwrap());
    let view = store.database.begin_read().unwrap();
    let range = full_key(HASHED, &[])..;
    let pairs = store.model.range(range).take_while(|(key, _)| key[0] == HASHED.0);
    let mut pairs = pairs.collect::<Vec<_>>();
    let reads_before = store.memory.reads.load(Ordering::Relaxed);
    pairs.sort_by_key(|(key, _)| pair_hash(key, &[]));
    for (key, value) in &pairs {
        assert_eq!(view.get(key).unwrap().as_ref(), Some(*value));
    }
    let reads = store.memory.reads.load(Ordering::Relaxed) - reads_before;
    assert!(reads < pairs.len() as u64 * 5 / 4, "{reads} reads for {} keys", pairs.len());
}
