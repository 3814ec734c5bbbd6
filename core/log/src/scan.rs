//! Determines whether a segment contains an intact batch at a position.

use kernel::Bytes;

use crate::{
    batch::{self, BatchHead, HEAD_BYTES, HeadError},
    sector::{self, PAYLOAD_BYTES, SECTOR_BYTES, Sector, SectorPosition},
    segment::{Link, SEAL_BYTES},
};

/// The segment to examine.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Scan<'a> {
    pub(crate) bytes: &'a [u8],
    pub(crate) salt: u64,
}

/// What is at the position of the next batch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum ScanResult {
    /// An intact batch: its head, its body, and the link to the next one.
    Whole(BatchHead, Bytes, Link),
    /// Nothing but zeros from here on.
    End,
    /// Some sectors of the batch, and zeros: the batch was never durable.
    Torn,
    /// Garbage, and no proof that the batch was ever durable. Contains the head if it is intact.
    Garbled(Option<BatchHead>),
    /// The batch was durable, but is damaged. Contains what was expected.
    Lost(&'static str),
    /// A format version that this build does not know.
    Newer(u16),
}

impl Scan<'_> {
    /// Examines the position `offset`, where the batch of `link` should start.
    pub(crate) fn read_batch(&self, offset: usize, link: &Link) -> ScanResult {
        let end = self.bytes.len() - SEAL_BYTES as usize;
        assert!(offset <= end, "a batch begins before the seal");
        let rest = &self.bytes[offset..end];
        if rest.is_empty() {
            return ScanResult::End;
        }
        let scan_result = match self.classify_sector(rest, link.batch, 0) {
            Sector::New => Self::read_batch_with_head(self, rest, link),
            Sector::Zero if sector::is_zero(rest) => return ScanResult::End,
            Sector::Zero => self.classify_without_head(rest, link.batch),
            Sector::Garbage => ScanResult::Garbled(None),
        };
        let readable = matches!(scan_result, ScanResult::Whole(..) | ScanResult::Newer(_));
        if !readable && self.is_proven_durable(rest, link.batch) {
            return ScanResult::Lost("the batch that a later batch proves durable");
        }
        scan_result
    }

    fn read_batch_with_head(&self, rest: &[u8], link: &Link) -> ScanResult {
        let head = match BatchHead::decode(&rest[..PAYLOAD_BYTES]) {
            Ok(head) => head,
            Err(HeadError::Newer(version)) => return ScanResult::Newer(version),
            Err(HeadError::Malformed(malformed)) => return ScanResult::Lost(malformed.0),
        };
        let sectors = head.sectors as usize;
        let Some(whole) = rest.get(..sectors * SECTOR_BYTES) else {
            return ScanResult::Lost("a batch that ends within its segment");
        };
        let mut torn = false;
        for position in 1..sectors {
            match self.classify_sector(whole, link.batch, position) {
                Sector::New => {}
                Sector::Zero => torn = true,
                Sector::Garbage => return ScanResult::Garbled(Some(head)),
            }
        }
        if torn {
            return ScanResult::Torn;
        }
        // If all sectors are intact but do not match each other, the batch is garbled: a torn write cannot cause that.
        batch::read_chained_body(&head, whole, link.chain)
            .map_or(ScanResult::Garbled(Some(head)), |(body, after)| {
                ScanResult::Whole(head, body, after)
            })
    }

    /// The first sector was never written. All others must be zero or of the same batch.
    fn classify_without_head(&self, rest: &[u8], batch: u64) -> ScanResult {
        let sectors = rest.len() / SECTOR_BYTES;
        let is_garbage = |position| self.classify_sector(rest, batch, position) == Sector::Garbage;
        if (1..sectors).any(is_garbage) { ScanResult::Garbled(None) } else { ScanResult::Torn }
    }

    /// True if a later batch of the segment says that `batch` was durable.
    fn is_proven_durable(&self, rest: &[u8], batch: u64) -> bool {
        rest.chunks(SECTOR_BYTES).skip(1).any(|sector| {
            let (number, durable_upto) = batch::unverified_numbers(&sector[..HEAD_BYTES]);
            let expected = SectorPosition { salt: self.salt, batch: number, position: 0 };
            number > batch
                && durable_upto >= batch
                && sector::classify(sector, &expected) == Sector::New
        })
    }

    fn classify_sector(&self, rest: &[u8], batch: u64, position: usize) -> Sector {
        let start = position * SECTOR_BYTES;
        let expected = SectorPosition { salt: self.salt, batch, position: position as u64 };
        sector::classify(&rest[start..start + SECTOR_BYTES], &expected)
    }
}
