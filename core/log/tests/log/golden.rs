//! The encoding of each kind of record, as it was when the kind was introduced. Later builds must read it. Golden files
//! are never changed: a new version gets new files. `UPDATE_GOLDEN=1` writes missing ones.

use std::{env, fs, path::PathBuf};

use kernel::{Bytes, ClusterTime, Generation, Index, Record, SnapshotMeta};
use log::{DiskOperation, SegmentNumber};

use crate::{
    disk::Disk,
    sample::{GROUP, IDENTITY, LIMITS, TestLog, compact, entries, hard, id, membership},
};

/// One batch for each kind of record. The first batch of the log is the start record.
fn batches() -> Vec<(&'static str, Record)> {
    let meta = SnapshotMeta {
        last: id(3, 9),
        cluster_time: ClusterTime(77),
        membership: membership(2),
        digest: 0x1234_5678_9abc_def0_0fed_cba9_8765_4321,
    };
    vec![
        ("2_entries", entries(1, 1..=3, 5)),
        ("3_hard", hard(2, Some(3))),
        ("4_truncate", Record::Truncate(Index(3))),
        ("5_compact", compact(id(1, 1))),
        ("6_snapshot", Record::Snapshot { meta, generation: Generation(1) }),
    ]
}

fn path(name: &str) -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR")).join(format!("tests/golden/v1_{name}.hex"))
}

fn hex(bytes: &[u8]) -> String {
    let lines = bytes
        .chunks(32)
        .map(|line| line.iter().map(|byte| format!("{byte:02x}")).collect::<String>() + "\n");
    lines.collect()
}

fn from_hex(text: &str) -> Vec<u8> {
    let digits: Vec<u32> = text.chars().filter_map(|digit| digit.to_digit(16)).collect();
    digits.chunks(2).map(|pair| (pair[0] * 16 + pair[1]) as u8).collect()
}

/// Compares an encoding with its golden file, and returns the content of that file.
fn golden(name: &str, bytes: &[u8]) -> Vec<u8> {
    let path = path(name);
    if env::var_os("UPDATE_GOLDEN").is_some() && !path.exists() {
        fs::write(&path, hex(bytes)).expect("the golden file can be written");
    }
    let text =
        fs::read_to_string(&path).unwrap_or_else(|_| panic!("{} is missing", path.display()));
    assert_eq!(hex(bytes), text, "the bytes of {name} have changed");
    from_hex(&text)
}

#[test]
fn the_encoding_of_every_record_kind_is_stable() {
    let mut test_log = TestLog::new();
    let created = test_log.disk.files[&SegmentNumber(1)].durable.clone();
    let mut disk = Disk::default();
    let mut write = |operations: &[DiskOperation], names: &[&str]| {
        let mut names = names.iter();
        for operation in operations {
            let mut operation = operation.clone();
            if let DiskOperation::Write { bytes, .. } = &mut operation {
                *bytes = Bytes::from(golden(names.next().expect("each write has a name"), bytes));
            }
            disk.execute(&[operation]);
        }
    };
    let (_, operations) = log::Log::create(IDENTITY, LIMITS, GROUP, membership(3));
    write(&operations, &["0_header", "1_start"]);
    for (name, record) in batches() {
        let operations = test_log.begin(&[record]);
        write(&operations, &[name]);
        test_log.disk.execute(&operations);
        test_log.log.finish_append();
    }
    assert_eq!(created[..512], disk.files[&SegmentNumber(1)].durable[..512]);

    let recovered = disk.recover(IDENTITY, LIMITS).expect("the golden bytes are read");
    assert_eq!((recovered.base, recovered.generation), (id(3, 9), Generation(1)));
    assert_eq!(
        (recovered.membership, recovered.base_cluster_time),
        (membership(2), ClusterTime(77))
    );
    assert_eq!((recovered.hard_state.term.0, recovered.entries.len()), (2, 0));
}

#[test]
fn the_encoding_of_the_seal_is_stable() {
    let mut test_log = TestLog::new();
    let seal = loop {
        let last = test_log.log.last().index.0;
        let operations = test_log.begin(&[entries(1, last + 1..=last + 7, 1000)]);
        test_log.disk.execute(&operations);
        test_log.log.finish_append();
        if let [.., DiskOperation::Write { segment, bytes, .. }, _] = &operations[..]
            && operations.len() > 2
        {
            assert_eq!(*segment, SegmentNumber(1), "the old segment is sealed last");
            break bytes.clone();
        }
    };
    let _ = golden("7_seal", &seal);
}
