//! Crashes and failed operations leave the tables in redb consistent.

use std::collections::BTreeMap;

use engine::MapDisk;
use kernel::{Bytes, ClusterTime, EntryId, Index, Rng, TableId, Tables, Term};

use super::{Failure, Flush, Generation, InterruptedWork, Operation, RedbDisk, TablesDisk, lock};

const TABLE: TableId = TableId(16);
const GENERATION: Generation = Generation(0);
/// A key after all others.
const END: &[u8] = &[255];

type Pairs = Vec<(Bytes, Bytes)>;

/// Draws some changes to the tables on `disk`, ready to be flushed.
fn draw_flush(disk: &dyn TablesDisk, meta: kernel::TablesMeta, rng: &mut Rng) -> Flush {
    let view = disk.read_view(GENERATION).unwrap().expect("it was opened");
    let mut tables = Tables::new(view, meta);
    for _ in 0..rng.between(1, 60) {
        let key = rng.below(100).to_be_bytes();
        if rng.ratio(1, 6) {
            tables.delete(TABLE, &key).unwrap();
        } else {
            let value =
                vec![rng.next().to_le_bytes()[0]; usize::try_from(rng.below(3_000)).unwrap()];
            tables.put(TABLE, &key, &value).unwrap();
        }
    }
    let index = tables.meta().applied.index.next();
    tables.advance(EntryId::new(Term(1), index), ClusterTime(index.0));
    // The tables are new, so their growth is not that of the file. This one makes it large enough for runs.
    Flush { hashed_table: Some(TABLE), growth_bytes: 200_000, ..tables.start_flush() }
}

fn read_pairs(disk: &dyn TablesDisk, generation: Generation) -> Pairs {
    let view = disk.read_view(generation).unwrap().expect("it was opened");
    view.scan(&[], END, usize::MAX).unwrap()
}

fn pairs_after(before: &Pairs, flush: &Flush) -> Pairs {
    let mut pairs: BTreeMap<Bytes, Bytes> = before.iter().cloned().collect();
    for write in flush.changes.iter() {
        match write.shared_value() {
            Some(value) => pairs.insert(write.shared_key(), value),
            None => pairs.remove(write.key()),
        };
    }
    pairs.into_iter().collect()
}

fn new_disk(cache_bytes: usize) -> RedbDisk {
    let mut disk = RedbDisk::new(cache_bytes, cache_bytes as u64);
    disk.create(GENERATION, &kernel::TablesMeta::default());
    disk
}

#[test]
fn a_crash_during_a_flush_leaves_the_tables_before_or_after_it() {
    let mut kept = 0;
    let mut lost = 0;
    let mut reopened = 0;
    for seed in 0..60 {
        let rng = &mut Rng::new(seed);
        let mut disk = new_disk(*rng.pick(&[0, 30_000, 1 << 20]).expect("some sizes"));
        let mut meta = disk.open(GENERATION).unwrap().expect("it was made");
        let mut before = read_pairs(&disk, GENERATION);
        for _ in 0..12 {
            let flush = draw_flush(&disk, meta.clone(), rng);
            let expected = pairs_after(&before, &flush);
            if rng.ratio(1, 3) {
                disk.flush(GENERATION, &flush).unwrap();
                meta = flush.meta;
                before = expected;
                assert_eq!(read_pairs(&disk, GENERATION), before, "seed {seed}");
                continue;
            }
            let flush = &flush;
            let interrupted =
                InterruptedWork { flush: Some((GENERATION, flush)), ..InterruptedWork::default() };
            disk.crash(&interrupted, rng);
            while rng.ratio(1, 2) {
                // The process starts and crashes while it opens the file.
                reopened += 1;
                let open = Some(GENERATION);
                disk.crash(&InterruptedWork { open, ..InterruptedWork::default() }, rng);
            }
            let recovered = disk.open(GENERATION).unwrap().expect("it is there");
            if recovered == flush.meta {
                kept += 1;
                meta = recovered;
                before = expected;
            } else {
                lost += 1;
                assert_eq!(recovered, meta, "seed {seed}");
            }
            assert_eq!(read_pairs(&disk, GENERATION), before, "seed {seed}");
        }
    }
    assert!(
        kept > 50 && lost > 50 && reopened > 50,
        "{kept} kept, {lost} lost, {reopened} reopened"
    );
}

#[test]
fn a_received_generation_is_complete_or_missing() {
    let mut whole = 0;
    let mut empty = 0;
    for seed in 0..100 {
        let rng = &mut Rng::new(seed);
        let mut disk = new_disk(*rng.pick(&[0, 30_000, 1 << 20]).expect("some sizes"));
        let before = disk.open(GENERATION).unwrap().expect("it was made");
        let received = Generation(1);
        disk.begin(received).unwrap();
        let pair =
            |number: u64| (Bytes::from(number.to_be_bytes().to_vec()), Bytes::from(vec![1; 900]));
        let sent: Pairs = (0..rng.between(1, 60)).map(pair).collect();
        for chunk in sent.chunks(7) {
            disk.store(received, chunk.to_vec()).unwrap();
        }
        let mut meta = before.clone();
        meta.applied = EntryId::new(Term(3), Index(9));
        let finish = Some((received, meta.clone()));
        disk.crash(&InterruptedWork { finish, ..InterruptedWork::default() }, rng);
        // The log may name either generation, so the one that it names must be there.
        if rng.ratio(1, 2) {
            assert_eq!(disk.open(GENERATION).unwrap(), Some(before), "seed {seed}");
            continue;
        }
        let recovered = disk.open(received).unwrap();
        if recovered.as_ref() == Some(&meta) {
            whole += 1;
            assert_eq!(read_pairs(&disk, received), sent, "seed {seed}");
        } else {
            empty += 1;
            assert_eq!(read_pairs(&disk, received), [], "seed {seed}");
        }
    }
    assert!(whole > 5 && empty > 5, "{whole} whole, {empty} empty");
}

#[test]
fn a_failed_operation_damages_nothing() {
    for (kind, count_max) in [(Operation::Write, 12), (Operation::Flush, 2), (Operation::Read, 3)] {
        for count in 0..count_max {
            let rng = &mut Rng::new(count);
            let mut disk = new_disk(0);
            let meta = disk.open(GENERATION).unwrap().expect("it was made");
            let flush = draw_flush(&disk, meta.clone(), rng);
            lock(&disk.device).plan_failure(Some(Failure { kind, after: count }));
            let result = disk.flush(GENERATION, &flush);
            let has_failed = disk.take_injected_failure();
            assert_eq!(result.is_err(), has_failed, "{kind:?} {count}: {result:?}");
            disk.heal();
            disk.crash(&InterruptedWork::default(), rng);
            let recovered = disk.open(GENERATION).unwrap().expect("it is there");
            let expected =
                if result.is_ok() { [&flush.meta, &flush.meta] } else { [&meta, &flush.meta] };
            assert!(expected.contains(&&recovered), "{kind:?} {count}");
        }
    }
}

#[test]
fn equal_writes_leave_equal_bytes() {
    let run = || {
        let rng = &mut Rng::new(7);
        let mut disk = new_disk(30_000);
        let mut meta = disk.open(GENERATION).unwrap().expect("it was made");
        for _ in 0..20 {
            let flush = draw_flush(&disk, meta, rng);
            disk.flush(GENERATION, &flush).unwrap();
            meta = flush.meta;
        }
        let flush = draw_flush(&disk, meta, rng);
        let interrupted =
            InterruptedWork { flush: Some((GENERATION, &flush)), ..InterruptedWork::default() };
        disk.crash(&interrupted, rng);
        disk.open(GENERATION).unwrap();
        let file = &disk.files[&GENERATION];
        (file.changes(), file.bytes())
    };
    assert!(run() == run(), "the engine must be deterministic");
}

#[test]
fn redb_and_the_map_store_the_same_pairs() {
    let rng = &mut Rng::new(3);
    let mut map = MapDisk::default();
    map.create(GENERATION, &kernel::TablesMeta::default());
    let mut real = new_disk(0);
    let mut meta = map.open(GENERATION).unwrap().expect("it was made");
    real.open(GENERATION).unwrap();
    for _ in 0..30 {
        let flush = draw_flush(&map, meta, rng);
        map.flush(GENERATION, &flush).unwrap();
        real.flush(GENERATION, &flush).unwrap();
        assert_eq!(read_pairs(&map, GENERATION), read_pairs(&real, GENERATION));
        meta = flush.meta;
    }
}
