//! Tests with a file in memory. `host_io` tests the same code with real files, `clusters` with simulated ones.

use std::{
    collections::BTreeMap,
    io::{Error, ErrorKind},
    sync::{
        Arc, Mutex,
        atomic::{AtomicBool, AtomicU64, Ordering},
    },
};

use bytes::Bytes;
use kernel::{
    EntryId, FatalError, Index, ReadView, Rng, TableId, Tables, TablesMeta, Term, tables::Flush,
};

use crate::{DatabaseFile, StorageBackend, TablesDatabase, fatal_error};

const CACHE_BYTES: usize = 1 << 20;
const TABLE: TableId = TableId(16);

/// A file in memory that outlives its database.
#[derive(Clone, Debug, Default)]
pub(crate) struct Memory {
    bytes: Arc<Mutex<Vec<u8>>>,
    pub(crate) written_bytes: Arc<AtomicU64>,
    pub(crate) reads: Arc<AtomicU64>,
    /// While this is `Some`, each sync appends a copy of the file to the list.
    pub(crate) synced: Arc<Mutex<Option<Vec<Self>>>>,
    pub(crate) is_nearly_full: Arc<AtomicBool>,
    /// The free bytes on its disk otherwise, if they are limited.
    pub(crate) free_bytes: Option<u64>,
}

impl Memory {
    fn of(bytes: Vec<u8>) -> Self {
        Self { bytes: Arc::new(Mutex::new(bytes)), ..Self::default() }
    }

    pub(crate) fn copy(&self) -> Self {
        Self { free_bytes: self.free_bytes, ..Self::of(self.bytes.lock().unwrap().clone()) }
    }
}

fn to_usize(number: u64) -> usize {
    usize::try_from(number).unwrap()
}

impl StorageBackend for Memory {
    fn len(&self) -> Result<u64, Error> {
        Ok(self.bytes.lock().unwrap().len() as u64)
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> Result<(), Error> {
        self.reads.fetch_add(1, Ordering::Relaxed);
        let bytes = self.bytes.lock().unwrap();
        let range = to_usize(offset)..to_usize(offset) + out.len();
        out.copy_from_slice(bytes.get(range).ok_or(ErrorKind::UnexpectedEof)?);
        Ok(())
    }

    fn set_len(&self, len: u64) -> Result<(), Error> {
        self.bytes.lock().unwrap().resize(to_usize(len), 0);
        Ok(())
    }

    fn sync_data(&self) -> Result<(), Error> {
        if let Some(copies) = &mut *self.synced.lock().unwrap() {
            copies.push(self.copy());
        }
        Ok(())
    }

    fn write(&self, offset: u64, data: &[u8]) -> Result<(), Error> {
        self.written_bytes.fetch_add(data.len() as u64, Ordering::Relaxed);
        self.bytes.lock().unwrap()[to_usize(offset)..to_usize(offset) + data.len()]
            .copy_from_slice(data);
        Ok(())
    }
}

impl DatabaseFile for Memory {
    type Backend = Self;

    fn create(&self) -> Result<Self, FatalError> {
        Ok(self.clone())
    }

    fn open(&self) -> Result<Self, FatalError> {
        Ok(self.clone())
    }

    fn free_bytes(&self) -> u64 {
        if self.is_nearly_full.load(Ordering::Relaxed) {
            100_000
        } else {
            self.free_bytes.unwrap_or(u64::MAX)
        }
    }

    fn after_commit(&self) -> Result<(), FatalError> {
        Ok(())
    }
}

#[test]
fn flushed_writes_are_there_after_a_reopen() {
    let memory = Memory::default();
    let database =
        TablesDatabase::create(memory.clone(), CACHE_BYTES, &TablesMeta::default()).unwrap();
    let mut tables = Tables::new(database.begin_read().unwrap(), TablesMeta::default());
    tables.put(TABLE, b"a", b"1").unwrap();
    tables.put(TABLE, b"b", b"2").unwrap();
    tables.advance(EntryId::new(Term(1), Index(1)), kernel::ClusterTime(1));
    database.commit(&tables.start_flush()).unwrap();
    tables.finish_flush(database.begin_read().unwrap());
    let meta = tables.meta().clone();
    drop((database, tables));

    let database = TablesDatabase::open(memory, CACHE_BYTES).unwrap();
    assert_eq!(database.meta().unwrap(), meta);
    let tables = Tables::new(database.begin_read().unwrap(), meta);
    assert_eq!(tables.get(TABLE, b"b").unwrap(), Some(Bytes::from_static(b"2")));
}

#[test]
fn the_key_filter_hides_no_key_from_any_read_transaction() {
    let database = TablesDatabase::open(filled_storage(), CACHE_BYTES).unwrap();
    let mut tables = Tables::new(database.begin_read().unwrap(), database.meta().unwrap());
    let key = |number: u32| number.to_be_bytes();
    let found = |view: &ReadView| -> Vec<u32> {
        (0..20_000).filter(|number| view.get(TABLE, &key(*number)).unwrap().is_some()).collect()
    };
    let oldest = tables.read_view();
    // The first flush is before the filter is complete, the second one after that.
    for (index, deleted, added) in [(2, 0..100, 400..5_000), (3, 100..200, 5_000..15_000)] {
        deleted.for_each(|number| assert!(tables.delete(TABLE, &key(number)).unwrap()));
        added.for_each(|number| tables.put(TABLE, &key(number), b"new").unwrap());
        tables.advance(EntryId::new(Term(1), Index(index)), kernel::ClusterTime(index));
        database.commit(&tables.start_flush()).unwrap();
        tables.finish_flush(database.begin_read().unwrap());
        assert!(database.verify(|| true).unwrap());
    }
    assert!(database.filter.excludes(b"another key"));
    assert_eq!(found(&oldest), Vec::from_iter(0..400));
    assert_eq!(found(&tables.read_view()), Vec::from_iter(200..15_000));
    let copy = Memory::default();
    let copy = database.copy(copy.clone(), CACHE_BYTES, || Ok(copy)).unwrap();
    let tables = Tables::new(copy.begin_read().unwrap(), copy.meta().unwrap());
    assert_eq!(found(&tables.read_view()), Vec::from_iter(200..15_000));
}

/// A closed database with 400 pairs on several pages.
fn filled_storage() -> Memory {
    let memory = Memory::default();
    let database =
        TablesDatabase::create(memory.clone(), CACHE_BYTES, &TablesMeta::default()).unwrap();
    let mut tables = Tables::new(database.begin_read().unwrap(), TablesMeta::default());
    for number in 0..400_u32 {
        tables.put(TABLE, &number.to_be_bytes(), &[7; 50]).unwrap();
    }
    tables.advance(EntryId::new(Term(1), Index(1)), kernel::ClusterTime(1));
    database.commit(&tables.start_flush()).unwrap();
    memory
}

fn all_pairs(database: &Arc<TablesDatabase<Memory>>) -> Result<Vec<(Bytes, Bytes)>, FatalError> {
    database.begin_read()?.scan(&[], &[255], usize::MAX)
}

#[test]
fn verification_finds_every_flipped_bit_that_would_change_a_read() {
    let intact = filled_storage();
    let expected = all_pairs(&TablesDatabase::open(intact.clone(), CACHE_BYTES).unwrap()).unwrap();
    let bits = intact.bytes.lock().unwrap().len() * 8;
    let mut detected = 0;
    for number in 0..1_500 {
        let bit = number * 7_919 * 13 % bits;
        let mut bytes = intact.bytes.lock().unwrap().clone();
        bytes[bit / 8] ^= 1 << (bit % 8);
        let flipped = Memory::of(bytes);
        match read_verified(flipped) {
            Ok(pairs) => assert_eq!(pairs, expected, "damage of bit {bit} was not detected"),
            Err(FatalError::Corrupt(_)) => detected += 1,
            Err(other) => panic!("bit {bit}: {other}"),
        }
    }
    assert!(detected > 100, "only {detected} damaged bits were detected");
}

/// Opens and verifies a database as a node does, then returns all its pairs.
fn read_verified(memory: Memory) -> Result<Vec<(Bytes, Bytes)>, FatalError> {
    let database = TablesDatabase::open(memory, CACHE_BYTES)?;
    database.verify(|| true)?;
    all_pairs(&database)
}

const PAGE_BYTES: usize = 4096;

type Pairs = BTreeMap<Bytes, Bytes>;

/// Flushes a hundred random changes and applies the same ones to `pairs`.
fn flush_random_changes(
    database: &Arc<TablesDatabase<Memory>>,
    rng: &mut Rng,
    pairs: &mut Pairs,
) -> Result<(), FatalError> {
    let mut tables = Tables::new(database.begin_read()?, database.meta()?);
    for _ in 0..100 {
        let key = rng.below(2_000).to_be_bytes();
        // Some values are larger than a page.
        let length = if rng.ratio(1, 20) { 20_000 } else { rng.below(300) };
        if rng.ratio(1, 6) {
            tables.delete(TABLE, &key)?;
        } else {
            tables.put(TABLE, &key, &vec![7; to_usize(length)])?;
        }
    }
    let index = tables.meta().applied.index.next();
    tables.advance(EntryId::new(Term(1), index), kernel::ClusterTime(index.0));
    let growth_bytes = *database.size.grown() + tables.growth_bytes();
    let flush = Flush { hashed_table: Some(TABLE), growth_bytes, ..tables.start_flush() };
    for write in flush.changes.iter() {
        let key = Bytes::copy_from_slice(write.key());
        match write.value() {
            Some(value) => pairs.insert(key, Bytes::copy_from_slice(value)),
            None => pairs.remove(&key),
        };
    }
    database.commit(&flush)
}

/// Overwrites a page with zeros, random bytes or another page, or a part of it with random bytes.
fn overwrite_page(bytes: &mut [u8], rng: &mut Rng) {
    let pages = (bytes.len() / PAGE_BYTES) as u64;
    let mut start = || to_usize(rng.below(pages)) * PAGE_BYTES;
    let page = start();
    let other = start();
    match rng.below(4) {
        0 => bytes[page..page + PAGE_BYTES].fill(0),
        1 => bytes[page..page + PAGE_BYTES].fill_with(|| rng.below(256).to_le_bytes()[0]),
        2 => bytes.copy_within(other..other + PAGE_BYTES, page),
        _ => {
            let part = page + to_usize(rng.below(PAGE_BYTES as u64 - 64));
            bytes[part..part + 64].fill_with(|| rng.below(256).to_le_bytes()[0]);
        }
    }
}

#[test]
#[ignore = "long: `cargo xtask ci --only models` or `--only simulations` runs it"]
fn an_overwritten_page_is_reported_as_corrupt_or_has_no_effect() {
    let intact = Memory::default();
    // With so small a cache, the file gets runs.
    let database =
        TablesDatabase::create(intact.clone(), CACHE_BYTES / 32, &TablesMeta::default()).unwrap();
    let mut rng = Rng::new(1);
    let mut expected = Pairs::new();
    for _ in 0..8 {
        flush_random_changes(&database, &mut rng, &mut expected).unwrap();
    }
    assert!(database.manifest().is_some());
    drop(database);
    let mut detected = 0;
    for seed in 0..150 {
        let mut rng = Rng::new(seed);
        let mut bytes = intact.bytes.lock().unwrap().clone();
        (0..=rng.below(3)).for_each(|_| overwrite_page(&mut bytes, &mut rng));
        let memory = Memory::of(bytes);
        let mut pairs = expected.clone();
        let mut exercise = || {
            let read = read_verified(memory.clone())?;
            assert!(read.into_iter().eq(pairs.clone()), "seed {seed}: wrong pairs");
            let database = TablesDatabase::open(memory.clone(), CACHE_BYTES)?;
            for _ in 0..4 {
                flush_random_changes(&database, &mut rng, &mut pairs)?;
            }
            drop(database);
            let read = read_verified(memory.clone())?;
            assert!(read.into_iter().eq(pairs.clone()), "seed {seed}: wrong pairs after changes");
            Ok(())
        };
        match exercise() {
            Ok(()) => {}
            Err(FatalError::Corrupt(_)) => detected += 1,
            Err(other) => panic!("seed {seed}: {other}"),
        }
    }
    assert!(detected > 50, "only {detected} were detected");
}

#[test]
fn verification_can_be_cancelled() {
    let database = TablesDatabase::open(filled_storage(), CACHE_BYTES).unwrap();
    let mut calls = 0;
    let is_complete = database.verify(|| {
        calls += 1;
        false
    });
    assert_eq!((is_complete.unwrap(), calls), (false, 1));
}

#[test]
fn an_uncommitted_bulk_load_leaves_nothing() {
    let memory = Memory::default();
    let database =
        TablesDatabase::create(memory.clone(), CACHE_BYTES, &TablesMeta::default()).unwrap();
    let bulk_load = database.begin_bulk_load().unwrap();
    bulk_load.store(&[(Bytes::from_static(b"a"), Bytes::from_static(b"1"))]).unwrap();
    drop((bulk_load, database));
    let database = TablesDatabase::open(memory, CACHE_BYTES).unwrap();
    assert_eq!(database.begin_read().unwrap().get(b"a").unwrap(), None);
}

#[test]
fn an_empty_or_foreign_file_is_corrupt() {
    let empty = TablesDatabase::open(Memory::default(), CACHE_BYTES);
    assert!(matches!(empty, Err(FatalError::Corrupt(_))), "{empty:?}");
    let foreign = Memory::of(vec![1; 100_000]);
    let foreign = TablesDatabase::open(foreign, CACHE_BYTES);
    assert!(matches!(foreign, Err(FatalError::Corrupt(_))), "{foreign:?}");
}

#[test]
fn a_file_with_another_format_version_or_page_size_is_refused_by_name() {
    let intact = filled_storage();
    // The page size is at byte 12, and each of the two commits begins with its version.
    let changes: [(&[(usize, u8)], &str); 2] =
        [(&[(13, 0x20)], "pages of 8192 bytes"), (&[(64, 4), (192, 4)], "version 4 of")];
    for (changed_bytes, expected) in changes {
        let mut bytes = intact.bytes.lock().unwrap().clone();
        for (offset, byte) in changed_bytes {
            bytes[*offset] = *byte;
        }
        let error = TablesDatabase::open(Memory::of(bytes), CACHE_BYTES).unwrap_err();
        assert!(matches!(&error, FatalError::Corrupt(what) if what.contains(expected)), "{error}");
    }
}

#[test]
fn read_errors_are_distinguished_from_corruption() {
    let io = |kind: ErrorKind| fatal_error(redb::Error::Io(Error::from(kind)));
    assert!(matches!(io(ErrorKind::UnexpectedEof), FatalError::Corrupt(_)));
    assert!(matches!(io(ErrorKind::InvalidData), FatalError::Corrupt(_)));
    assert!(matches!(io(ErrorKind::StorageFull), FatalError::Storage(_)));
    assert!(matches!(fatal_error(redb::Error::PreviousIo), FatalError::Storage(_)));
}
