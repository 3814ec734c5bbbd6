//! [`WriteBuffer`]: the pages that redb has written and the file does not have yet, sorted by their offsets.
//!
//! redb writes the pages of a commit in hash order. Each portion of these pages would reach the disk as hundreds of
//! small requests, which would delay the log's flushes. Sorting lets adjacent pages be coalesced into one write.

use std::collections::BTreeMap;

use kernel::Bytes;

/// Writes that do not overlap.
#[derive(Debug, Default)]
pub(super) struct WriteBuffer {
    writes: BTreeMap<u64, Bytes>,
    bytes: usize,
}

/// What the buffer holds for a range of the file.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Buffered {
    Nothing,
    /// A write of exactly this range.
    Whole(Bytes),
    /// Writes that overlap the range without matching it exactly.
    Part,
}

impl WriteBuffer {
    pub(super) fn find(&self, offset: u64, length: usize) -> Buffered {
        match self.writes.range(..offset + length as u64).next_back() {
            Some((start, data)) if (*start, data.len()) == (offset, length) => {
                Buffered::Whole(data.clone())
            }
            Some((start, data)) if start + data.len() as u64 > offset => Buffered::Part,
            _ => Buffered::Nothing,
        }
    }

    /// True if a write ends after this offset.
    pub(super) fn reaches_beyond(&self, end: u64) -> bool {
        self.writes.last_key_value().is_some_and(|(start, data)| start + data.len() as u64 > end)
    }

    /// Adds a write that overlaps no other write, or replaces the write of the same range. Returns the total buffered
    /// size.
    pub(super) fn insert(&mut self, offset: u64, data: Bytes) -> usize {
        self.bytes += data.len();
        self.bytes -= self.writes.insert(offset, data).map_or(0, |old| old.len());
        self.bytes
    }

    /// The writes in the order of their offsets.
    pub(super) fn into_writes(self) -> impl Iterator<Item = (u64, Bytes)> {
        self.writes.into_iter()
    }
}

/// The writes between two flushes of the file. Adjacent writes are coalesced.
#[derive(Debug, Default)]
pub(super) struct Portion {
    data: Vec<u8>,
    /// The offset in the file, and the length.
    extents: Vec<(u64, usize)>,
}

impl Portion {
    pub(super) fn push(&mut self, offset: u64, data: &[u8]) {
        self.data.extend_from_slice(data);
        match self.extents.last_mut() {
            Some((start, length)) if *start + *length as u64 == offset => *length += data.len(),
            _ => self.extents.push((offset, data.len())),
        }
    }

    pub(super) fn writes(&self) -> impl Iterator<Item = (u64, &[u8])> {
        self.extents.iter().scan(&self.data[..], |rest, (offset, length)| {
            Some((*offset, rest.split_off(..*length)?))
        })
    }

    pub(super) fn clear(&mut self) {
        self.data.clear();
        self.extents.clear();
    }
}
