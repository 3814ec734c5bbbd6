//! Compares the tables with a plain map: after any writes, freezes, flushes and crashes, every read, scan and view
//! returns the same, and the digest matches.

use std::{
    collections::BTreeMap,
    ops::Bound,
    sync::{Arc, Mutex},
};

use archipel_kernel::{
    Budget, Bytes, ClusterTime, DurableView, EntryId, FatalError, Index, ReadView, Rng, TableId,
    Tables, TablesMeta, Term,
    tables::{Flush, HotKey, PagedScan, pair_hash},
};

type Map = BTreeMap<Bytes, Bytes>;

/// A durable storage that is a map.
#[derive(Debug, Clone, Default)]
struct MapStorage(Arc<Map>);

impl DurableView for MapStorage {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, FatalError> {
        Ok(self.0.get(key).cloned())
    }

    fn scan(
        &self,
        from: &[u8],
        to: &[u8],
        limit: usize,
    ) -> Result<Vec<(Bytes, Bytes)>, FatalError> {
        let range =
            self.0.range::<[u8], _>((Bound::Included(from), Bound::Excluded(to))).take(limit);
        Ok(range.map(|(key, value)| (key.clone(), value.clone())).collect())
    }

    fn scan_within(
        &self,
        from: &[u8],
        to: &[u8],
        limit: usize,
        bytes_max: usize,
    ) -> Result<Vec<(Bytes, Bytes)>, FatalError> {
        let mut rows = self.scan(from, to, limit)?;
        let mut bytes = 0;
        rows.retain(|(key, value)| {
            let has_room = bytes <= bytes_max;
            bytes += key.len() + value.len();
            has_room
        });
        Ok(rows)
    }
}

impl MapStorage {
    fn with(&self, flush: &Flush) -> Self {
        let mut map = Map::clone(&self.0);
        for write in flush.changes.iter() {
            match write.shared_value() {
                Some(value) => map.insert(write.shared_key(), value),
                None => map.remove(write.key()),
            };
        }
        Self(Arc::new(map))
    }
}

/// One of the tables is pinned.
const PINNED: TableId = TableId(17);

/// The tables, a map with the same contents, and what a crash would leave of both.
struct TablesTest {
    rng: Rng,
    tables: Tables,
    model: Map,
    durable: (MapStorage, TablesMeta, Map),
    flushing: Option<(Flush, Map)>,
    views: Vec<(ReadView, Map)>,
}

impl TablesTest {
    fn new(seed: u64) -> Self {
        let storage = MapStorage::default();
        Self {
            rng: Rng::new(seed),
            tables: tables(&storage, TablesMeta::default()),
            model: Map::new(),
            durable: (storage, TablesMeta::default(), Map::new()),
            flushing: None,
            views: Vec::new(),
        }
    }

    fn table(&mut self) -> TableId {
        TableId(u8::try_from(self.rng.between(16, 18)).expect("a small number"))
    }

    /// Few and short keys, so that layers often hide each other and some keys are prefixes of others.
    fn key(&mut self) -> Vec<u8> {
        if self.rng.ratio(1, 3) {
            return self.hot_key().1;
        }
        let length = self.rng.between(1, 3);
        (0..length)
            .map(|_| [0, b'a', b'b', 255][usize::try_from(self.rng.below(4)).expect("small")])
            .collect()
    }

    /// A key that can be hot, and its bytes. Keys of different tables share a bucket.
    fn hot_key(&mut self) -> (HotKey, Vec<u8>) {
        let key = HotKey { table: self.table(), object: 7, number: self.rng.ratio(1, 2).into() };
        (key, [&key.object.to_be_bytes()[..], &key.number.to_be_bytes()].concat())
    }

    fn edit(&mut self) {
        let (key, name) = self.hot_key();
        if self.tables.make_hot(key) {
            let value = self.model.get_mut(&full_key(key.table, &name)).expect("a hot row exists");
            let mut up_to =
                |max: usize| usize::try_from(self.rng.below(max as u64 + 1)).expect("small");
            let end = up_to(value.len());
            let start = up_to(end);
            let length = up_to(8);
            let new = &self.rng.next().to_le_bytes()[..length];
            self.tables.edit(key, start..end, new);
            *value = [&value[..start], new, &value[end..]].concat().into();
            assert_eq!(self.tables.get(key.table, &name), Ok(Some(value.clone())));
        }
    }

    fn step(&mut self) {
        self.edit();
        match self.rng.below(22) {
            0..=8 => self.put(),
            9..=11 => self.delete(),
            12..=13 => self.compare_scan(),
            14 => self.advance(),
            15 => self.freeze(),
            16..=17 => self.finish_flush(),
            18 => self.views.push((self.tables.read_view(), self.model.clone())),
            19 => self.roll_back(),
            20 => self.cancel_flush(),
            _ => self.crash(),
        }
    }

    fn put(&mut self) {
        let table = self.table();
        let key = self.key();
        let value = self.rng.next().to_le_bytes();
        self.tables.put(table, &key, &value).expect("a map can be read");
        self.model.insert(full_key(table, &key), Bytes::copy_from_slice(&value));
    }

    fn delete(&mut self) {
        let table = self.table();
        let key = self.key();
        let existed = self.tables.delete(table, &key).expect("a map can be read");
        assert_eq!(existed, self.model.remove(&full_key(table, &key)).is_some());
    }

    /// Undoes some or all writes of an entry, but none before it.
    fn roll_back(&mut self) {
        self.put();
        let entry_start = self.tables.begin_entry(u64::MAX);
        let model = self.model.clone();
        let grown = self.tables.growth_bytes();
        self.write_some();
        for _ in 0..self.rng.below(3) {
            let savepoint = self.tables.savepoint();
            let model = self.model.clone();
            self.write_some();
            // A rollback also ends the savepoints after it.
            let _ = self.tables.savepoint();
            self.write_some();
            self.tables.rollback_to(savepoint).expect("a map can be read");
            self.model = model;
            self.compare_all();
            self.write_some();
        }
        if self.rng.ratio(1, 2) {
            self.tables.rollback_to(entry_start).expect("a map can be read");
            self.model = model;
            assert_eq!(self.tables.growth_bytes(), grown, "what was written counts no more");
        }
    }

    /// Sometimes more writes than the undo log records one by one.
    fn write_some(&mut self) {
        let writes = if self.rng.ratio(1, 100) { 5_000 } else { self.rng.below(6) };
        for _ in 0..writes {
            self.edit();
            if self.rng.ratio(1, 2) { self.put() } else { self.delete() }
        }
    }

    fn advance(&mut self) {
        let applied = self.tables.meta().applied.index.next();
        let cluster_time = ClusterTime(self.tables.meta().cluster_time.0 + self.rng.below(3));
        self.tables.advance(EntryId::new(Term(1), applied), cluster_time);
    }

    fn freeze(&mut self) {
        if self.flushing.is_none() {
            self.flushing = Some((self.tables.start_flush(), self.model.clone()));
        }
    }

    fn finish_flush(&mut self) {
        if let Some((flush, model)) = self.flushing.take() {
            let bytes = flush
                .changes
                .iter()
                .map(|write| write.key().len() + write.value().map_or(0, <[u8]>::len));
            assert_eq!(flush.changes.pair_bytes(), bytes.sum::<usize>() as u64);
            let storage = self.durable.0.with(&flush);
            self.tables.finish_flush(Arc::new(storage.clone()));
            self.durable = (storage, flush.meta, model);
        }
    }

    fn cancel_flush(&mut self) {
        if self.flushing.take().is_some() {
            self.tables.cancel_flush();
        }
    }

    /// Restores the last finished flush.
    fn crash(&mut self) {
        let (storage, meta, model) = self.durable.clone();
        self.tables = tables(&storage, meta);
        self.model = model;
        self.flushing = None;
    }

    fn compare_scan(&mut self) {
        let table = self.table();
        let from = self.key();
        let to = self.rng.ratio(1, 2).then(|| self.key());
        let limit = usize::try_from(self.rng.below(6)).expect("small");
        let rows = self.tables.scan(table, &from, to.as_deref(), limit).expect("a map can be read");
        assert_eq!(rows, scan(&self.model, table, &from, to.as_deref(), limit));
    }

    fn compare_all(&self) {
        assert_eq!(
            self.tables.digest(),
            digest(&self.model),
            "the digest is the sum over all pairs"
        );
        for table in (16..=18).map(TableId) {
            let all = self.tables.scan(table, &[], None, usize::MAX).expect("a map can be read");
            assert_eq!(all, scan(&self.model, table, &[], None, usize::MAX));
            for key in [&b"a"[..], b"b", b"ab"] {
                assert_eq!(
                    self.tables.get(table, key),
                    Ok(self.model.get(&full_key(table, key)).cloned())
                );
            }
        }
    }

    /// Checks that views have not changed since they were made.
    fn compare_views(&self) {
        for (view, model) in &self.views {
            assert_eq!(view.digest(), digest(model));
            for table in (16..=18).map(TableId) {
                let all = view.scan(table, &[], None, usize::MAX).expect("a map can be read");
                assert_eq!(all, scan(model, table, &[], None, usize::MAX));
                for (key, value) in all {
                    assert_eq!(
                        view.with_value(table, &key, |found| found == Some(&value[..])),
                        Ok(true)
                    );
                    assert_eq!(view.get(table, &key), Ok(Some(value)));
                }
            }
        }
    }
}

fn tables(storage: &MapStorage, meta: TablesMeta) -> Tables {
    let mut tables = Tables::new(Arc::new(storage.clone()), meta);
    tables.pin(&[PINNED]).expect("a map can be read");
    tables
}

fn digest(model: &Map) -> u128 {
    model.iter().map(|(key, value)| pair_hash(key, value)).fold(0, u128::wrapping_add)
}

fn full_key(table: TableId, key: &[u8]) -> Bytes {
    [&[table.0], key].concat().into()
}

fn scan(
    model: &Map,
    table: TableId,
    from: &[u8],
    to: Option<&[u8]>,
    limit: usize,
) -> Vec<(Bytes, Bytes)> {
    let pairs = model.iter().filter(|(key, _)| key[0] == table.0);
    let pairs = pairs.map(|(key, value)| (key.slice(1..), value.clone()));
    pairs.filter(|(key, _)| **key >= *from && to.is_none_or(|to| **key < *to)).take(limit).collect()
}

#[test]
fn tables_behave_like_a_map_through_freezes_flushes_and_crashes() {
    for seed in 0..60 {
        let mut test = TablesTest::new(seed);
        for _ in 0..300 {
            test.step();
            test.compare_all();
        }
        test.compare_views();
    }
}

/// Counts the pairs that were requested from the storage.
#[derive(Debug, Default)]
struct CountingStorage {
    storage: MapStorage,
    requested_rows: Mutex<usize>,
}

impl DurableView for CountingStorage {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, FatalError> {
        *self.requested_rows.lock().expect("one thread") += 1;
        self.storage.get(key)
    }

    fn scan(
        &self,
        from: &[u8],
        to: &[u8],
        limit: usize,
    ) -> Result<Vec<(Bytes, Bytes)>, FatalError> {
        *self.requested_rows.lock().expect("one thread") += limit;
        self.storage.scan(from, to, limit)
    }
}

#[test]
fn a_short_scan_reads_few_rows_of_a_large_storage() {
    let pairs =
        (0..10_000u32).map(|number| (full_key(TableId(16), &number.to_be_bytes()), Bytes::new()));
    let storage = Arc::new(CountingStorage {
        storage: MapStorage(Arc::new(pairs.collect())),
        requested_rows: Mutex::default(),
    });
    let tables = Tables::new(Arc::clone(&storage) as Arc<dyn DurableView>, TablesMeta::default());
    let rows = tables.scan(TableId(16), &[], None, 10).expect("a map can be read");
    assert_eq!(rows.len(), 10);
    assert!(
        *storage.requested_rows.lock().expect("one thread") <= 20,
        "a scan of 10 pairs reads about 10"
    );
}

#[test]
fn a_key_that_is_read_and_then_written_or_deleted_is_searched_in_the_storage_once() {
    let pairs = [b"a", b"b"].map(|key| (full_key(TableId(16), key), Bytes::new()));
    let storage = Arc::new(CountingStorage {
        storage: MapStorage(Arc::new(pairs.into())),
        requested_rows: Mutex::default(),
    });
    let mut tables = Tables::new(storage.clone(), TablesMeta::default());
    assert!(tables.get(TableId(16), b"a").unwrap().is_some());
    tables.put(TableId(16), b"a", b"new").unwrap();
    assert!(tables.get(TableId(16), b"b").unwrap().is_some());
    assert!(tables.delete(TableId(16), b"b").unwrap());
    assert!(!tables.delete(TableId(16), b"b").unwrap());
    assert_eq!(*storage.requested_rows.lock().unwrap(), 2);
}

/// Long runs of keys are written and deleted, so that whole nodes have only deletions, in both layers in memory.
#[test]
fn scans_that_skip_deleted_rows_miss_no_other_row() {
    const TABLE: TableId = TableId(16);
    for seed in 0..12 {
        let mut test = TablesTest::new(seed);
        for _ in 0..60 {
            let start = test.tables.begin_entry(u64::MAX);
            let first = test.rng.below(1500);
            let before = test.model.clone();
            let is_put = test.rng.ratio(2, 5);
            let length = if test.rng.ratio(1, 3) { 1 } else { test.rng.below(1200) };
            for key in (first..first + length).map(u64::to_be_bytes) {
                if is_put {
                    test.tables.put(TABLE, &key, &[]).expect("a map can be read");
                    test.model.insert(full_key(TABLE, &key), Bytes::new());
                } else {
                    test.tables.delete(TABLE, &key).expect("a map can be read");
                    test.model.remove(&full_key(TABLE, &key));
                }
            }
            for _ in 0..3 {
                let [from, to] = [(); 2].map(|()| test.rng.below(2700).to_be_bytes());
                let to = test.rng.ratio(1, 2).then_some(&to[..]);
                let limit = if test.rng.ratio(1, 2) { 2 } else { usize::MAX };
                let rows = test.tables.scan(TABLE, &from, to, limit).expect("a map can be read");
                assert_eq!(rows, scan(&test.model, TABLE, &from, to, limit), "seed {seed}");
            }
            match test.rng.below(10) {
                0 => test.freeze(),
                1 => test.finish_flush(),
                2 => test.views.push((test.tables.read_view(), test.model.clone())),
                3 => {
                    test.tables.rollback_to(start).expect("a map can be read");
                    test.model = before;
                }
                4 => test.cancel_flush(),
                _ => {}
            }
        }
        test.compare_views();
    }
}

#[test]
fn deleted_rows_are_visited_only_once_whichever_layers_they_are_in() {
    const TABLE: TableId = TableId(16);
    const KEPT: u32 = 12_345;
    let keys = || (0..20_000_u32).map(|number| number * 7919 % 20_000);
    let keep: fn(&mut TablesTest) = |_| {};
    let flush: fn(&mut TablesTest) = |test| {
        test.freeze();
        test.finish_flush();
    };
    let freeze: fn(&mut TablesTest) = TablesTest::freeze;
    for (after_puts, after_deletions) in
        [(keep, keep), (keep, freeze), (freeze, keep), (flush, keep), (flush, freeze)]
    {
        let mut test = TablesTest::new(0);
        keys().for_each(|key| test.tables.insert(TABLE, &key.to_be_bytes(), &[]));
        after_puts(&mut test);
        for key in keys().filter(|key| *key != KEPT) {
            assert_eq!(test.tables.delete(TABLE, &key.to_be_bytes()), Ok(true));
        }
        after_deletions(&mut test);
        let cost = |tables: &Tables| {
            let budget = Budget::new(u64::MAX);
            let rows = tables.read_view().with_budget(&budget).scan(TABLE, &[], None, 10).unwrap();
            assert!(rows.iter().map(|(key, _)| &key[..]).eq([&KEPT.to_be_bytes()[..]]));
            budget.used()
        };
        assert!(cost(&test.tables) >= 19_999, "each deletion that is passed costs budget");
        for key in [7_u32, 9_000, 19_000].map(u32::to_be_bytes) {
            test.tables.put(TABLE, &key, &[]).expect("a map can be read");
            test.tables.delete(TABLE, &key).expect("a map can be read");
            let cost = cost(&test.tables);
            assert!(cost < 600, "{cost} units");
        }
    }
}

#[test]
fn an_entry_cannot_exceed_its_work_limit() {
    const TABLE: TableId = TableId(16);
    let mut tables = Tables::new(Arc::new(MapStorage::default()), TablesMeta::default());
    for key in 0..100 {
        tables.put(TABLE, &[key], &[0; 10]).expect("there is no bound");
    }
    let digest = tables.digest();
    let grown = tables.growth_bytes();

    let entry = tables.begin_entry(100);
    tables.put(TABLE, &[1], &[1; 600]).expect("a long row that counts thrice");
    assert_eq!(tables.work(), 24);
    assert_eq!(tables.get(TABLE, &[1]).map(|value| value.map(|value| value.len())), Ok(Some(600)));
    assert_eq!(tables.scan(TABLE, &[2], Some(&[12]), 100).map(|rows| rows.len()), Ok(10));
    assert_eq!(tables.work(), 36);
    assert_eq!(tables.delete(TABLE, &[200]), Ok(false));
    assert_eq!(tables.delete(TABLE, &[7]), Ok(true));
    assert_eq!(tables.work(), 46);
    assert_eq!(tables.add_work(50), Ok(()));
    assert_eq!(tables.put(TABLE, &[8], &[]), Err(FatalError::TooMuchWork));
    assert_eq!(tables.get(TABLE, &[8]), Err(FatalError::TooMuchWork), "it stays so");
    assert!(tables.remove_work_limit());
    tables.rollback_to(entry).expect("memory can be read");
    assert_eq!((tables.digest(), tables.growth_bytes()), (digest, grown));
    assert_eq!(tables.get(TABLE, &[7]), Ok(Some(Bytes::from_static(&[0; 10]))));

    // A scan reads only one row more than the limit allows.
    let _ = tables.begin_entry(20);
    assert_eq!(tables.scan(TABLE, &[], None, usize::MAX), Err(FatalError::TooMuchWork));
    assert_eq!(tables.work(), 21);
    let _ = tables.begin_entry(8);
    tables.insert(TABLE, &[100], &[]);
    assert!(!tables.remove_work_limit(), "as much as it may is not too much");
    let _ = tables.begin_entry(7);
    tables.insert(TABLE, &[101], &[]);
    assert_eq!(tables.get(TABLE, &[101]), Err(FatalError::TooMuchWork));
}

#[test]
#[should_panic(expected = "entries are applied in order")]
fn an_entry_is_not_applied_twice() {
    let mut tables = Tables::new(Arc::new(MapStorage::default()), TablesMeta::default());
    tables.advance(EntryId::new(Term(1), Index(1)), ClusterTime(0));
    tables.advance(EntryId::new(Term(1), Index(1)), ClusterTime(0));
}

#[test]
fn a_paged_scan_returns_the_rows_of_a_plain_scan_in_short_pages_and_counts_the_same_work() {
    const TABLE: TableId = TableId(16);
    const VALUE_BYTES_MAX: u64 = 400_000;
    for seed in 0..10 {
        let mut rng = Rng::new(seed);
        let mut storage = MapStorage::default();
        let mut tables = tables(&storage, TablesMeta::default());
        let mut model = BTreeMap::new();
        for step in 0..60 {
            let key = rng.below(40).to_be_bytes();
            if rng.ratio(1, 4) {
                tables.delete(TABLE, &key).unwrap();
                model.remove(&key);
            } else {
                let value = vec![step; usize::try_from(rng.below(VALUE_BYTES_MAX)).unwrap()];
                tables.put(TABLE, &key, &value).unwrap();
                model.insert(key, value);
            }
            if step == 45 {
                storage = storage.with(&tables.start_flush());
                tables.finish_flush(Arc::new(storage.clone()));
            }
        }

        for limit in 1..=model.len() + 1 {
            let _ = tables.begin_entry(u64::MAX);
            let plain = tables.scan(TABLE, &[], None, limit).unwrap();
            let plain_work = tables.work();
            assert!(
                plain.iter().map(|(_, value)| value).eq(model.values().take(limit)),
                "seed {seed}"
            );

            let _ = tables.begin_entry(u64::MAX);
            let mut scan = PagedScan::new(TABLE, &[], None, limit);
            let mut paged = Vec::new();
            while let Some(page) = tables.next_page(&mut scan).unwrap() {
                let bytes: u64 = page.iter().map(|(_, value)| value.len() as u64).sum();
                assert!(
                    bytes < (1 << 20) + VALUE_BYTES_MAX,
                    "seed {seed}: a page of {bytes} bytes"
                );
                paged.extend(page);
            }
            assert!(paged == plain, "seed {seed}, limit {limit}");
            assert_eq!(tables.work(), plain_work, "seed {seed}, limit {limit}");
            assert_eq!(scan.is_at_end_of_range(), limit > model.len());
        }
    }
}
