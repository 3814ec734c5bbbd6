//! Reads entries back from the log: which parts of files to read, and how to decode them.

use alloc::vec::Vec;
use core::fmt;

use kernel::{Bytes, Entry, Index, Record};

use crate::{
    batch::{self, BatchHead, BatchRecord},
    batch_index::BatchEntries,
    disk::SegmentNumber,
    sector::{self, PAYLOAD_BYTES, SECTOR_BYTES, Sector, SectorPosition},
};

/// Where entries are.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Located {
    /// In these batches.
    Reads(Fetch),
    /// No longer in the log.
    Compacted,
    /// Not in the log yet, or not yet durable.
    NotDurable,
}

/// A part of a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReadRange {
    /// The file.
    pub segment: SegmentNumber,
    /// The position in the file in bytes.
    pub offset: u64,
    /// The length in bytes.
    pub bytes_len: u64,
}

/// The batches that contain a range of entries. They must be read before the log changes again, because segments may be
/// removed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Fetch {
    pub(crate) batches: Vec<(BatchEntries, u64)>,
    pub(crate) first: Index,
    pub(crate) last: Index,
    pub(crate) bytes_max: u64,
}

/// The data that was read is damaged.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Unreadable {
    /// The file.
    pub segment: SegmentNumber,
    /// The position of the batch in the file, in bytes.
    pub offset: u64,
}

impl fmt::Display for Unreadable {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            formatter,
            "segment {} of the log is damaged at byte {}: its checksum does not match",
            self.segment, self.offset
        )
    }
}

impl core::error::Error for Unreadable {}

impl Fetch {
    /// The ranges to read, in order. Adjacent batches are read together.
    pub fn reads(&self) -> impl Iterator<Item = ReadRange> {
        self.adjacent_batches().map(|run| {
            let bytes_len = run.iter().map(|(batch, _)| read_range(batch).bytes_len).sum();
            ReadRange { bytes_len, ..read_range(&run[0].0) }
        })
    }

    /// The batches, grouped if they are adjacent.
    fn adjacent_batches(&self) -> impl Iterator<Item = &[(BatchEntries, u64)]> {
        self.batches.chunk_by(|(one, _), (next, _)| {
            let one = read_range(one);
            let next = read_range(next);
            one.segment == next.segment && one.offset + one.bytes_len == next.offset
        })
    }

    /// Decodes the requested entries: at least one, and no more than `bytes_max`. `parts` contains the bytes of each
    /// range of [`Fetch::reads`].
    ///
    /// # Errors
    /// [`Unreadable`] if a checksum does not match or data is missing.
    pub fn decode(&self, parts: &[Bytes]) -> Result<Vec<Entry>, Unreadable> {
        assert_eq!(parts.len(), self.adjacent_batches().count(), "there is one part for each read");
        let batches = self.adjacent_batches().zip(parts).flat_map(|(run, part)| {
            let mut rest = part.clone();
            run.iter().map(move |(batch, salt)| (batch, salt, take_batch_bytes(&mut rest, batch)))
        });
        let mut selected = Vec::new();
        let mut bytes_len = 0;
        for (batch, salt, part) in batches {
            let range = read_range(batch);
            let unreadable = Unreadable { segment: range.segment, offset: range.offset };
            let entries = decode_batch(batch, *salt, &part).ok_or(unreadable)?;
            for entry in entries {
                if entry.index() < self.first || entry.index() > self.last {
                    continue;
                }
                bytes_len += entry.size();
                if bytes_len > self.bytes_max && !selected.is_empty() {
                    return Ok(selected);
                }
                selected.push(entry);
            }
        }
        assert!(!selected.is_empty(), "located batches contain at least the first entry");
        Ok(selected)
    }
}

fn read_range(batch: &BatchEntries) -> ReadRange {
    let location = batch.location;
    ReadRange {
        segment: location.segment,
        offset: u64::from(location.sector) * SECTOR_BYTES as u64,
        bytes_len: u64::from(location.sectors) * SECTOR_BYTES as u64,
    }
}

/// Takes the bytes of a batch from the front of a range, or fewer if the range is too short.
fn take_batch_bytes(rest: &mut Bytes, batch: &BatchEntries) -> Bytes {
    let bytes_len = usize::try_from(read_range(batch).bytes_len).unwrap_or(usize::MAX);
    rest.split_to(bytes_len.min(rest.len()))
}

/// The entries of a batch that are still part of the log. `None` if the bytes are damaged.
fn decode_batch(batch: &BatchEntries, salt: u64, part: &Bytes) -> Option<Vec<Entry>> {
    let location = batch.location;
    if part.len() as u64 != read_range(batch).bytes_len {
        return None;
    }
    for (position, sector) in (0..).zip(part.chunks(SECTOR_BYTES)) {
        let expected = SectorPosition { salt, batch: location.number, position };
        if sector::classify(sector, &expected) != Sector::New {
            return None;
        }
    }
    let head = BatchHead::decode(&part[..PAYLOAD_BYTES]).ok()?;
    if head.sectors != location.sectors {
        return None;
    }
    let records = batch::decode_body(batch::read_body(&head, part)).ok()?;
    let mut entries = remaining_entries(records);
    entries.retain(|entry| (batch.first..=batch.last).contains(&entry.index()));
    let count = batch.last.0 - batch.first.0 + 1;
    (entries.len() as u64 == count).then_some(entries)
}

/// The entries that remain after all records of a batch. A record may delete entries of an earlier one.
fn remaining_entries(records: Vec<BatchRecord>) -> Vec<Entry> {
    let mut entries: Vec<Entry> = Vec::new();
    for record in records {
        match record {
            BatchRecord::Group(_, Record::Entries(more)) => entries.extend(more),
            BatchRecord::Group(_, Record::Truncate(from)) => {
                entries.retain(|entry| entry.index() < from);
            }
            BatchRecord::Group(_, Record::Snapshot { .. }) => entries.clear(),
            BatchRecord::Group(_, Record::HardState(_) | Record::Compact { .. })
            | BatchRecord::Start { .. } => {}
        }
    }
    entries
}
