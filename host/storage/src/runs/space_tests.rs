//! Tests of flushes in steps, packing and compacting. They use tables with runs, and a map as the model.

use kernel::{
    ClusterTime, EntryId, FormatVersion, Term, Wire,
    format::FORMATS,
    tables::{Flush, full_key},
};

use super::tests::{Store, key};
use crate::{PackPosition, StorageBackend};

const STEP_BYTES: u64 = 1 << 20;

/// Tables with runs, and a flush that deletes one in `one_in` of their keys and changes a few.
fn scattered_deletions(one_in: u64) -> (Store, Flush) {
    scattered_deletions_in(FormatVersion::LATEST, one_in)
}

fn scattered_deletions_in(format: FormatVersion, one_in: u64) -> (Store, Flush) {
    let mut store = Store::new(5);
    (0..4).for_each(|_| store.flush([2000, 100, 0]));
    store.tables.put(FORMATS, &[], &format.to_bytes()).unwrap();
    store.model.insert(full_key(FORMATS, &[]), format.to_bytes());
    // These keys are deleted before they were ever stored.
    for (table, key) in (store.keys + 1..store.keys + 500).map(key) {
        store.tables.put(table, &key, &[0; 100]).unwrap();
        store.tables.delete(table, &key).unwrap();
    }
    for number in 0..=store.keys + 100 {
        let (table, key) = key(number);
        if store.rng.ratio(1, one_in) {
            store.tables.delete(table, &key).unwrap();
            store.model.remove(&full_key(table, &key));
        } else if store.rng.ratio(1, 100) {
            store.tables.put(table, &key, &[]).unwrap();
            store.model.insert(full_key(table, &key), Vec::new().into());
        }
    }
    let index = store.tables.meta().applied.index.next();
    store.tables.advance(EntryId::new(Term(1), index), ClusterTime(index.0));
    let flush = store.tables.start_flush();
    (store, flush)
}

fn assert_intact(store: &mut Store) {
    assert!(store.database.verify(|| true).unwrap());
    assert_eq!(&store.database.meta().unwrap(), store.tables.meta());
    store.assert_reads(&*store.database.begin_read().unwrap(), &store.model.clone());
    store.assert_totals();
}

#[test]
fn a_restart_completes_a_flush_that_was_interrupted_after_any_step() {
    let cases = [(14, 4, 7), (15, 4, 0), (15, 1, 1), (15, 40, 2), (15, 4, usize::MAX)];
    for (format, one_in, steps) in cases {
        let (mut store, flush) = scattered_deletions_in(FormatVersion(format), one_in);
        store.database.commit_journal(&store.database.plan_journal(&flush).unwrap()).unwrap();
        let done =
            (0..steps).take_while(|_| store.database.commit_step(STEP_BYTES).unwrap()).count();
        assert!(done >= steps.min(5), "the flush has only {done} steps");
        assert!(store.database.verify(|| true).unwrap(), "each step matches its digest");
        store.restart();
        assert_eq!(store.database.bytes_after(0), Some(store.live_bytes()));
        assert_intact(&mut store);
    }
}

#[test]
fn the_journal_takes_less_than_a_byte_per_deletion() {
    let (store, flush) = scattered_deletions(1);
    let bytes = store.database.plan_journal(&flush).unwrap().space_bytes();
    assert!(bytes < store.keys, "{bytes} bytes for {} keys", store.keys);
}

#[test]
fn steps_reuse_the_pages_that_one_transaction_would_need_twice() {
    let (mut store, flush) = scattered_deletions(4);
    let before = store.database.allocated_bytes().unwrap();
    let mut most = before;
    store.database.commit_journal(&store.database.plan_journal(&flush).unwrap()).unwrap();
    while store.database.commit_step(STEP_BYTES).unwrap() {
        most = most.max(store.database.allocated_bytes().unwrap());
        store.tables.replace_storage(|| store.database.begin_read()).unwrap();
    }
    assert!(most < before * 3 / 2, "{most} bytes in steps, {before} before");
    assert_eq!(store.database.bytes_after(flush.growth_bytes), Some(store.live_bytes()));

    let (store, flush) = scattered_deletions(4);
    store.database.commit(&flush).unwrap();
    assert!(store.database.allocated_bytes().unwrap() > before * 3 / 2);
}

#[test]
fn packing_and_compacting_return_the_space_of_scattered_deletions() {
    let (mut store, flush) = scattered_deletions(3);
    store.database.commit(&flush).unwrap();
    store.tables.finish_flush(store.database.begin_read().unwrap());
    assert!(!store.database.compact().unwrap(), "there is a reader");
    let before = store.database.allocated_bytes().unwrap();
    let database = &store.database;
    let mut position = Some(PackPosition::default());
    let shrink = || {
        while let Some(from) = &position {
            position = database.pack(from, 100_000)?;
        }
        assert!(database.compact()?);
        database.begin_read()
    };
    store.tables.replace_storage(shrink).unwrap();
    let after = store.database.allocated_bytes().unwrap();
    assert!(after < before * 5 / 6, "{after} bytes of {before}");
    assert!(store.memory.len().unwrap() <= 2 * after + (64 << 10));
    store.restart();
    assert_intact(&mut store);
}

#[test]
fn a_start_with_little_space_shrinks_the_file_between_steps() {
    let [ample, little] = [None, Some(8 << 20)].map(|free_bytes| {
        let (mut store, flush) = scattered_deletions(3);
        store.database.commit_journal(&store.database.plan_journal(&flush).unwrap()).unwrap();
        store.memory.free_bytes = free_bytes;
        store.restart();
        assert_intact(&mut store);
        store.database.allocated_bytes().unwrap()
    });
    assert!(little < ample * 9 / 10, "{little} bytes instead of {ample}");
}
