//! Database files: committed data survives any shutdown or crash, and uncommitted data does not.

use std::{fs, sync::Arc};

use bytes::Bytes;
use kernel::{DurableView, EntryId, Index, TableId, Tables, TablesMeta, Term};

use super::{FileDatabase, create, open, rewrite};
use crate::scratch::scratch;

const CACHE_BYTES: usize = 1 << 20;
const TABLE: TableId = TableId(16);
/// Size of a pair: table number, key and value.
const PAIR_BYTES: u64 = 1 + 8 + 100;

fn key(number: u64) -> [u8; 8] {
    number.to_be_bytes()
}

/// Creates tables and a new file in the scratch folder `name`.
fn new_tables(name: &str) -> (Arc<FileDatabase>, Tables, std::path::PathBuf) {
    let path = scratch(name).join("0.redb");
    let database = create(&path, CACHE_BYTES, &TablesMeta::default()).unwrap();
    let tables = Tables::new(database.begin_read().unwrap(), TablesMeta::default());
    (database, tables, path)
}

fn put(tables: &mut Tables, numbers: std::ops::Range<u64>) {
    for number in numbers {
        tables.put(TABLE, &key(number), &[7; 100]).unwrap();
    }
    let applied = tables.meta().applied.index.next();
    tables.advance(EntryId::new(Term(1), applied), kernel::ClusterTime(applied.0));
}

fn flush(database: &Arc<FileDatabase>, tables: &mut Tables) {
    database.commit(&tables.start_flush()).unwrap();
    tables.finish_flush(database.begin_read().unwrap());
}

fn count(view: &Arc<dyn DurableView>) -> usize {
    view.scan(&[0], &[255], usize::MAX).unwrap().len()
}

#[test]
fn flushed_writes_are_there_after_a_reopen() {
    let (database, mut tables, path) = new_tables("storage-reopen");
    put(&mut tables, 0..500);
    flush(&database, &mut tables);
    put(&mut tables, 300..1000);
    tables.delete(TABLE, &key(0)).unwrap();
    flush(&database, &mut tables);
    let meta = tables.meta().clone();
    drop((database, tables));

    let database = open(&path, CACHE_BYTES).unwrap();
    assert_eq!(database.meta().unwrap(), meta);
    let view = database.begin_read().unwrap();
    assert_eq!(count(&view), 999);
    let tables = Tables::new(view, meta);
    assert_eq!(tables.get(TABLE, &key(0)).unwrap(), None);
    assert_eq!(tables.get(TABLE, &key(999)).unwrap(), Some(Bytes::from(vec![7; 100])));
}

#[test]
fn a_crash_keeps_the_last_completed_flush() {
    let (database, mut tables, path) = new_tables("storage-crash");
    put(&mut tables, 0..1000);
    flush(&database, &mut tables);
    // Far more than fits into the cache, so much of it is already in the file, uncommitted.
    let bulk_load = database.begin_bulk_load().unwrap();
    for number in 0..40 {
        let pairs: Vec<_> = (0..1000u64)
            .map(|offset| {
                (Bytes::from(key(number * 1000 + offset).to_vec()), Bytes::from(vec![9; 100]))
            })
            .collect();
        bulk_load.store(&pairs).unwrap();
    }
    let copy = path.with_file_name("copy.redb");
    fs::copy(&path, &copy).unwrap();
    drop(bulk_load);

    let recovered = open(&copy, CACHE_BYTES).unwrap();
    assert_eq!(recovered.meta().unwrap().applied.index, Index(1));
    assert_eq!(count(&recovered.begin_read().unwrap()), 1000);
}

#[test]
fn a_rewritten_file_stores_the_same_pairs_in_less_space() {
    let (database, mut tables, path) = new_tables("storage-rewritten");
    put(&mut tables, 0..100_000);
    flush(&database, &mut tables);
    for number in 0..99_000 {
        tables.delete(TABLE, &key(number)).unwrap();
    }
    put(&mut tables, 0..0);
    flush(&database, &mut tables);

    let bytes = Some(1000 * PAIR_BYTES);
    assert_eq!(database.bytes_after(tables.growth_bytes()), bytes);
    let before = database.file().bytes();
    let old_view = database.begin_read().unwrap();
    let database = rewrite(&database, CACHE_BYTES).unwrap().unwrap();
    let after = database.file().bytes();
    assert!(after * 20 < before, "{after} bytes of {before}");
    assert_eq!((count(&old_view), count(&database.begin_read().unwrap())), (1000, 1000));
    assert_eq!(database.bytes_after(tables.growth_bytes()), bytes);
    put(&mut tables, 0..10);
    flush(&database, &mut tables);
    drop((database, old_view, tables));
    let database = open(&path, CACHE_BYTES).unwrap();
    assert_eq!(count(&database.begin_read().unwrap()), 1010);
    assert_eq!(database.bytes_after(0), Some(1010 * PAIR_BYTES));
}

#[test]
fn a_read_transaction_does_not_see_later_writes() {
    let (database, mut tables, _) = new_tables("storage-moment");
    put(&mut tables, 0..10);
    flush(&database, &mut tables);
    let before = database.begin_read().unwrap();
    put(&mut tables, 10..20);
    flush(&database, &mut tables);
    assert_eq!(count(&before), 10);
    assert_eq!(count(&database.begin_read().unwrap()), 20);
}

#[test]
fn a_retired_generation_is_deleted_when_its_last_reader_is_dropped() {
    let (database, tables, path) = new_tables("storage-retired");
    let view = tables.read_view();
    database.file().retire();
    drop((database, tables));
    assert!(path.exists(), "somebody still reads it");
    assert_eq!(view.get(TABLE, &key(0)).unwrap(), None);
    drop(view);
    assert!(!path.exists());
}

#[test]
fn a_scan_respects_its_limit_and_range() {
    let (database, mut tables, _) = new_tables("storage-scan");
    put(&mut tables, 0..100);
    flush(&database, &mut tables);
    let view = database.begin_read().unwrap();
    let from = kernel::tables::full_key(TABLE, &key(10));
    let to = kernel::tables::full_key(TABLE, &key(50));
    assert_eq!(view.scan(&from, &to, 7).unwrap().len(), 7);
    assert_eq!(view.scan(&from, &to, 1000).unwrap().len(), 40);
    assert!(view.scan(&to, &from, 1000).unwrap().is_empty());
}

#[test]
fn a_foreign_file_cannot_be_opened() {
    let path = scratch("storage-foreign").join("0.redb");
    fs::write(&path, vec![1; 100_000]).unwrap();
    assert!(open(&path, CACHE_BYTES).is_err());
}
