//! Applies the batches of a log one after the other during recovery.

use alloc::collections::VecDeque;

use kernel::{Bytes, Entry, Incarnation, Index, Record};

use crate::{
    append::Tail,
    batch::{self, BatchHead, BatchRecord},
    batch_index::{BatchIndex, BatchLocation, RecordConflict},
    disk::SegmentNumber,
    scan::ScanResult,
    sector::SECTOR_BYTES,
    segment::{HEADER_BYTES, Header, Link},
};

/// The state of the log up to the last batch that was read.
#[derive(Clone, Debug)]
pub(crate) struct Replay {
    /// The index of all batches so far; `None` before the first one.
    pub(crate) batch_index: Option<BatchIndex>,
    /// The entries after the base, or after the first batch that was read.
    pub(crate) entries: VecDeque<Entry>,
    pub(crate) incarnation: Incarnation,
    pub(crate) link: Link,
    pub(crate) tail: Tail,
    /// What follows the last batch.
    pub(crate) scan_result: ScanResult,
    pub(crate) is_sealed: bool,
    /// The last batch as it is on the disk, with the header if it is the first of its segment.
    pub(crate) last_written: Option<(u64, Bytes)>,
}

impl Default for Replay {
    fn default() -> Self {
        Self {
            batch_index: None,
            entries: VecDeque::new(),
            incarnation: Incarnation(0),
            link: Link { batch: 1, chain: 0 },
            tail: Tail { segment: SegmentNumber::FIRST, segment_bytes: 0, offset: HEADER_BYTES },
            scan_result: ScanResult::End,
            is_sealed: false,
            last_written: None,
        }
    }
}

impl Replay {
    /// Continues in `segment`, whose header follows the last batch.
    pub(crate) fn start_segment(&mut self, segment: SegmentNumber, header: &Header) {
        assert!(
            self.batch_index.is_none() || self.link == header.link,
            "a segment continues the chain of the previous one"
        );
        self.link = header.link;
        self.tail = Tail { segment, segment_bytes: header.bytes_len, offset: HEADER_BYTES };
        self.scan_result = ScanResult::End;
        self.is_sealed = false;
    }

    /// Applies the next batch.
    pub(crate) fn apply_batch(
        &mut self,
        head: &BatchHead,
        body: Bytes,
        after: Link,
        segment: &Bytes,
    ) -> Result<(), RecordConflict> {
        let Tail { offset, .. } = self.tail;
        let location = BatchLocation {
            segment: self.tail.segment,
            sector: u32::try_from(offset / SECTOR_BYTES as u64).expect("a segment is below 2 TiB"),
            sectors: head.sectors,
            number: head.number,
        };
        let records = batch::decode_body(body).map_err(|malformed| RecordConflict(malformed.0))?;
        for record in records {
            self.apply_record(record, &location)?;
        }

        // The head repeats the state after the batch, which must be what the records have produced.
        let batch_index = self
            .batch_index
            .as_ref()
            .ok_or(RecordConflict("a start record at the beginning of the log"))?;
        if batch_index.state().hard_state != head.hard_state
            || batch_index.last_index() != head.last.index
        {
            return Err(RecordConflict("a batch head that matches the state after the batch"));
        }

        self.link = after;
        self.tail.offset += head.bytes_len();
        let start = if offset == HEADER_BYTES { 0 } else { offset };
        let written = segment.slice(start as usize..self.tail.offset as usize);
        self.last_written = Some((start, written));
        Ok(())
    }

    /// The index after the last entry.
    pub(crate) fn next_index(&self) -> Index {
        self.batch_index.as_ref().map_or(Index(1), |batch_index| batch_index.last_index().next())
    }

    fn apply_record(
        &mut self,
        record: BatchRecord,
        location: &BatchLocation,
    ) -> Result<(), RecordConflict> {
        match record {
            BatchRecord::Start { incarnation, state } => {
                self.incarnation = self.incarnation.max(incarnation);
                match &mut self.batch_index {
                    Some(batch_index) => batch_index.apply_start(&state),
                    unset => {
                        *unset = Some(BatchIndex::new(state));
                        Ok(())
                    }
                }
            }
            BatchRecord::Group(group, record) => {
                let missing_start = RecordConflict("a start record at the beginning of the log");
                let batch_index = self.batch_index.as_mut().ok_or(missing_start)?;
                if batch_index.state().group != group {
                    return Err(RecordConflict("records of only one group"));
                }
                batch_index.apply(&record, location)?;
                self.update_entries(record);
                Ok(())
            }
        }
    }

    fn update_entries(&mut self, record: Record) {
        match record {
            Record::Entries(entries) => self.entries.extend(entries),
            Record::Truncate(from) => {
                while self.entries.back().is_some_and(|entry| entry.index() >= from) {
                    self.entries.pop_back();
                }
            }
            Record::Compact { through, .. } => {
                while self.entries.front().is_some_and(|entry| entry.index() <= through.index) {
                    self.entries.pop_front();
                }
            }
            Record::Snapshot { .. } => self.entries.clear(),
            Record::HardState(_) => {}
        }
    }
}
