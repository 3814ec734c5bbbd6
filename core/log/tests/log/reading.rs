//! Reading entries back, removing segments, and the limits of batches.

use kernel::{ClusterTime, Index, Record, SnapshotMeta};
use log::{Located, NeedsSegment, SegmentNumber};

use crate::sample::{GROUP, LIMITS, TestLog, compact, entries, entry, id, membership};

fn read(test_log: &TestLog, first: u64, last: u64, bytes_max: u64) -> Vec<u64> {
    let Located::Reads(fetch) = test_log.log.locate(Index(first), Index(last), bytes_max) else {
        panic!("{first} to {last} is there");
    };
    let parts: Vec<_> = fetch.reads().map(|range| test_log.disk.read(range)).collect();
    let entries = fetch.decode(&parts).expect("the disk is whole");
    entries.iter().map(|entry| entry.index().0).collect()
}

#[test]
fn entries_are_read_across_batches_and_segments() {
    let mut test_log = TestLog::new();
    for batch in 0..12 {
        test_log.write(&[entries(1, batch * 4 + 1..=batch * 4 + 4, 1000)]);
    }
    assert!(test_log.log.disk_bytes() > LIMITS.segment_bytes);
    assert_eq!(read(&test_log, 3, 46, 1 << 20), (3..=46).collect::<Vec<_>>());
    assert_eq!(read(&test_log, 3, 99, 2500), [3, 4]);
    assert_eq!(read(&test_log, 3, 99, 0), [3], "one at least");
}

#[test]
fn adjacent_batches_are_fetched_in_one_read() {
    let mut test_log = TestLog::new();
    for index in 1..=10 {
        test_log.write(&[entries(1, index..=index, 10)]);
    }
    test_log.write(&[crate::sample::hard(2, None)]);
    test_log.write(&[entries(2, 11..=12, 10)]);
    let Located::Reads(fetch) = test_log.log.locate(Index(2), Index(12), 1 << 20) else {
        panic!("all is there");
    };
    let sizes: Vec<_> = fetch.reads().map(|range| range.bytes_len).collect();
    assert_eq!(sizes, [9 * 512, 512], "a batch without entries lies between the last two");
    assert_eq!(read(&test_log, 2, 12, 1 << 20), (2..=12).collect::<Vec<_>>());
}

#[test]
fn truncated_entries_of_a_batch_are_not_read() {
    let mut test_log = TestLog::new();
    test_log.write(&[entries(1, 1..=4, 10), Record::Truncate(Index(3)), entries(2, 3..=5, 10)]);
    test_log.write(&[Record::Truncate(Index(5)), entries(3, 5..=6, 10)]);
    assert_eq!(read(&test_log, 1, 6, 1 << 20), [1, 2, 3, 4, 5, 6]);
    assert_eq!(test_log.log.last(), id(3, 6));
}

#[test]
fn compacted_and_unflushed_entries_are_not_located() {
    let mut test_log = TestLog::new();
    test_log.write(&[entries(1, 1..=4, 10)]);
    test_log.write(&[compact(id(1, 2))]);
    assert_eq!(test_log.log.locate(Index(2), Index(4), 100), Located::Compacted);
    assert_eq!(read(&test_log, 3, 4, 1 << 20), [3, 4]);
    let _operations = test_log.begin(&[entries(1, 5..=5, 10)]);
    assert_eq!(test_log.log.locate(Index(5), Index(5), 100), Located::NotDurable);
}

#[test]
fn segments_are_removed_once_the_compaction_record_is_durable() {
    let mut test_log = TestLog::new();
    for batch in 0..18 {
        test_log.write(&[entries(1, batch * 3 + 1..=batch * 3 + 3, 1000)]);
    }
    assert_eq!(test_log.disk.files.len(), 3);
    let operations = test_log.begin(&[compact(id(1, 40))]);
    assert_eq!(test_log.log.segment_to_remove(), None, "it is not durable yet");
    test_log.disk.execute(&operations);
    test_log.log.finish_append();
    test_log.remove_segments();
    assert_eq!(test_log.disk.files.len(), 2, "the rest of the entries lies in the last two");
    assert_eq!(read(&test_log, 41, 54, 1 << 20), (41..=54).collect::<Vec<_>>());
}

#[test]
fn a_snapshot_replaces_the_whole_log() {
    let mut test_log = TestLog::new();
    for batch in 0..12 {
        test_log.write(&[entries(1, batch * 3 + 1..=batch * 3 + 3, 1000)]);
    }
    let last = id(4, 100);
    let membership = membership(5);
    let meta = SnapshotMeta { last, cluster_time: ClusterTime(9), membership, digest: 1 };
    test_log.write(&[Record::Snapshot { meta, generation: kernel::Generation(1) }]);
    test_log.remove_segments();
    assert_eq!(test_log.disk.files.len(), 1);
    test_log.write(&[entries(4, 101..=102, 10)]);
    assert_eq!(read(&test_log, 101, 102, 1 << 20), [101, 102]);
}

#[test]
fn a_batch_that_needs_a_segment_changes_nothing_until_there_is_one() {
    let mut test_log = TestLog::new();
    for batch in 0..3 {
        test_log.write(&[entries(1, batch * 7 + 1..=batch * 7 + 7, 1000)]);
    }
    let records = [(GROUP, entries(1, 22..=28, 1000))];
    assert_eq!(test_log.log.append(&records), Err(NeedsSegment));
    assert_eq!(test_log.log.last(), id(1, 21));
    test_log.make_segment();
    let operations = test_log.log.append(&records).expect("the segment is ready");
    assert_eq!(operations[0].segment(), SegmentNumber(2));
}

#[test]
fn the_largest_entry_fits_in_a_batch() {
    let mut test_log = TestLog::new();
    let frame = entry(id(1, 1), b"").size();
    let data = vec![7; (LIMITS.entry_bytes_max() - frame) as usize];
    test_log.write(&[Record::Entries(vec![entry(id(1, 1), &data)])]);
    assert_eq!(read(&test_log, 1, 1, 0), [1]);
}

#[test]
#[should_panic(expected = "a batch is within its size limit")]
fn a_batch_beyond_the_limit_is_refused() {
    TestLog::new().write(&[entries(1, 1..=9, 1000)]);
}

#[test]
#[should_panic(expected = "entries with consecutive indexes")]
fn a_gap_is_refused() {
    TestLog::new().write(&[entries(1, 2..=2, 10)]);
}

#[test]
#[should_panic(expected = "at most one vote in a term")]
fn a_second_vote_in_a_term_is_refused() {
    let mut test_log = TestLog::new();
    test_log.write(&[crate::sample::hard(3, Some(1))]);
    test_log.write(&[crate::sample::hard(3, Some(2))]);
}
