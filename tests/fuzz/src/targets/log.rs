//! A log with corrupted bytes on disk. Recovery returns what was written, or nothing.

use std::{collections::BTreeMap, sync::LazyLock};

use kernel::{
    Bytes, ClusterId, ClusterTime, DiskId, Entry, EntryHead, EntryId, EntryKind, GroupId, Index,
    Membership, NodeId, Record, Term,
};
use log::{DiskOperation, Identity, Limits, Log, Recovery, SegmentNumber};

const GROUP: GroupId = GroupId(1);
const LIMITS: Limits = Limits { segment_bytes: 32 << 10, batch_bytes_max: 8 << 10 };
const IDENTITY: Identity = Identity { cluster: ClusterId(1), node: NodeId(2), disk: DiskId(3) };
const ENTRIES: u64 = 12;

/// The files of a small undamaged log.
static FILES: LazyLock<BTreeMap<SegmentNumber, Vec<u8>>> = LazyLock::new(|| {
    let mut files = BTreeMap::new();
    let (mut log, operations) = Log::create(IDENTITY, LIMITS, GROUP, Membership::default());
    apply(&mut files, &operations);
    for index in 1..=ENTRIES {
        let records = [(GROUP, Record::Entries(vec![entry(index)]))];
        let operations = log.append(&records).expect("a segment has room for a few entries");
        apply(&mut files, &operations);
        log.finish_append();
    }
    files
});

fn entry(index: u64) -> Entry {
    let head = EntryHead {
        id: EntryId::new(Term(1), Index(index)),
        kind: EntryKind::Command,
        cluster_time: ClusterTime(index),
        wall_ms: 0,
        origin: None,
        session: None,
    };
    Entry::new(head, &[7; 100])
}

fn apply(files: &mut BTreeMap<SegmentNumber, Vec<u8>>, operations: &[DiskOperation]) {
    for operation in operations {
        match operation {
            DiskOperation::Create { segment, bytes_len } => {
                files.insert(*segment, vec![0; *bytes_len as usize]);
            }
            DiskOperation::Write { segment, offset, bytes } => {
                let file = files.get_mut(segment).expect("it was created");
                file[*offset as usize..][..bytes.len()].copy_from_slice(bytes);
            }
            DiskOperation::Flush { .. } => {}
            DiskOperation::Remove { segment } => drop(files.remove(segment)),
        }
    }
}

pub(super) fn run(data: &[u8]) {
    let mut files = FILES.clone();
    // Each change is an offset, a length and a byte.
    for change in data.as_chunks::<4>().0 {
        let offset = usize::from(u16::from_le_bytes([change[0], change[1]]));
        for file in files.values_mut() {
            file.iter_mut().skip(offset).take(change[2].into()).for_each(|byte| *byte = change[3]);
        }
    }
    let segments: Vec<SegmentNumber> = files.keys().copied().collect();
    let mut recovery = Recovery::new(IDENTITY, LIMITS, &segments).expect("there are files");
    while let Some(segment) = recovery.next_segment() {
        if recovery.feed(segment, Bytes::from(files[&segment].clone())).is_err() {
            break;
        }
    }
    let salvaged = recovery.clone().salvage().map(|salvage| salvage.entries);
    let recovered = recovery.finish().map(|recovered| recovered.entries);
    for entries in salvaged.into_iter().chain(recovered) {
        let written: Vec<Entry> = (1..=entries.len() as u64).map(entry).collect();
        assert_eq!(entries, written, "recovered entries are those that were written");
    }
}
