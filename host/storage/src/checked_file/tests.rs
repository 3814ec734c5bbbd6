//! Files that were damaged while they were closed, and are used without a verification.

use std::sync::Arc;

use bytes::Bytes;
use kernel::{
    ClusterTime, EntryId, FatalError, Rng, TableId, Tables, TablesMeta, Term,
    tables::{Flush, full_key},
};

use super::{CheckedFile, HEADER_BYTES};
use crate::{StorageBackend, TablesDatabase, tests::Memory};

/// With so small a cache, the hashed table gets runs.
const CACHE_BYTES: usize = 32 << 10;
const ORDERED: TableId = TableId(16);
const HASHED: TableId = TableId(17);

type Database = Arc<TablesDatabase<Memory>>;

fn key(number: u64) -> (TableId, [u8; 8]) {
    (if number.is_multiple_of(2) { ORDERED } else { HASHED }, Rng::new(number).next().to_be_bytes())
}

fn balance(number: u64) -> Vec<u8> {
    format!("account {number:05}: balance=1000").into_bytes()
}

/// Every 25th value has `large_bytes`.
fn flush(
    database: &Database,
    numbers: impl Iterator<Item = u64>,
    large_bytes: usize,
) -> Result<(), FatalError> {
    let mut tables = Tables::new(database.begin_read()?, database.meta()?);
    for number in numbers {
        let (table, key) = key(number);
        let mut value = balance(number);
        value.resize(if number.is_multiple_of(25) { large_bytes } else { 150 }, b' ');
        tables.put(table, &key, &value)?;
    }
    let index = tables.meta().applied.index.next();
    tables.advance(EntryId::new(Term(1), index), ClusterTime(index.0));
    let growth_bytes = *database.size.grown() + tables.growth_bytes();
    database.commit(&Flush { hashed_table: Some(HASHED), growth_bytes, ..tables.start_flush() })
}

const KEYS: u64 = 600;

/// Fills a file and returns two copies: one as a crash would leave it, and one after a clean close.
fn fill(file: Memory, large_bytes: usize) -> [Memory; 2] {
    let database =
        TablesDatabase::create(file.clone(), CACHE_BYTES, &TablesMeta::default()).unwrap();
    for first in (0..KEYS).step_by(100) {
        flush(&database, first..first + 100, large_bytes).unwrap();
    }
    assert!(database.manifest().is_some(), "the file has runs");
    let crashed = file.copy();
    drop(database);
    [crashed, file]
}

/// A new file with regions of 2 MiB. Otherwise the second one would begin after 4 GiB.
fn file_with_small_regions() -> Memory {
    let file = Memory::default();
    let _open = redb::Database::builder().create_with_backend(file.clone()).unwrap();
    let file = file.copy();
    file.write(20, &512_u32.to_le_bytes()).unwrap();
    file
}

fn bytes_of(file: &Memory) -> Vec<u8> {
    let mut bytes = vec![0; usize::try_from(file.len().unwrap()).unwrap()];
    file.read(0, &mut bytes).unwrap();
    bytes
}

/// A copy of the file in which this account's balance is 9000.
fn with_changed_balance(file: &Memory, number: u64) -> Memory {
    let damaged = file.copy();
    let balance = balance(number);
    for (at, window) in bytes_of(file).windows(balance.len()).enumerate() {
        if window[0] == balance[0] && window == balance {
            damaged.write((at + balance.len() - 4) as u64, b"9").unwrap();
        }
    }
    damaged
}

fn all_pairs(database: &Database) -> Result<Vec<(Bytes, Bytes)>, FatalError> {
    database.begin_read()?.scan(&[], &[255], usize::MAX)
}

#[test]
fn a_changed_value_is_neither_read_nor_written_again() {
    let small = fill(Memory::default(), 5_000);
    let [_, large] = fill(file_with_small_regions(), 200_000);
    let bytes = bytes_of(&large);
    assert!(
        bytes[20..24] == 512_u32.to_le_bytes() && bytes.len() > 4 << 20,
        "it has several regions"
    );
    for file in small.into_iter().chain([large]) {
        let open = |file: &Memory| TablesDatabase::open(file.copy(), CACHE_BYTES).unwrap();
        assert_eq!(all_pairs(&open(&file)).unwrap().len() as u64, KEYS);
        for number in [0, 1, 25, 302, 550, 575, 599] {
            let damaged = with_changed_balance(&file, number);
            let (table, key) = key(number);
            let results = [
                open(&damaged).begin_read().unwrap().get(&full_key(table, &key)).map(drop),
                all_pairs(&open(&damaged)).map(drop),
                flush(&open(&damaged), [number].into_iter(), 150),
            ];
            for result in results {
                assert!(matches!(result, Err(FatalError::Corrupt(_))), "{number}: {result:?}");
            }
        }
    }
}

/// A page begins with its structure, so an undetected flip there would lose or misplace pairs, or change the metadata.
#[test]
fn no_flipped_bit_changes_what_is_read() {
    let read = |file: Memory| {
        let database = TablesDatabase::open(file, CACHE_BYTES)?;
        Ok((database.meta()?, all_pairs(&database)?))
    };
    let [_, intact] = fill(Memory::default(), 5_000);
    let bytes = bytes_of(&intact);
    let expected = read(intact.copy()).unwrap();
    let mut rng = Rng::new(1);
    let mut detected = 0;
    let used = bytes.chunks(4096).enumerate().filter(|(_, page)| page[0] != 0);
    for (page, within) in used.flat_map(|(page, _)| [8, 64, 320, 4096].map(|within| (page, within)))
    {
        let at = page as u64 * 4096 + rng.below(within);
        let damaged = intact.copy();
        damaged.write(at, &[bytes[usize::try_from(at).unwrap()] ^ (1 << rng.below(8))]).unwrap();
        match read(damaged) {
            Ok(found) => assert!(found == expected, "damage of byte {at} was not detected"),
            Err(FatalError::Corrupt(_)) => detected += 1,
            Err(other) => panic!("byte {at}: {other}"),
        }
    }
    assert!(detected > 200, "only {detected} damaged bits were detected");
}

#[test]
fn a_page_that_is_overwritten_before_it_is_read_is_not_taken_for_damaged() {
    let [_, file] = fill(Memory::default(), 5_000);
    let checked = CheckedFile::new(file);
    checked.read(0, &mut [0; HEADER_BYTES]).unwrap();
    let root = *checked.unchecked().keys().next().expect("the header refers to a page");
    let mut page = vec![0; 4096];
    // A larger page may begin before the one that it replaces.
    checked.write(root - 4096, &[7; 8192]).unwrap();
    checked.read(root, &mut page).unwrap();
    assert_eq!(page, [7; 4096]);
}
