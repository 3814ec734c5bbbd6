//! Recovers a log from its segments, and determines how far it can be trusted.

use alloc::{collections::VecDeque, vec::Vec};

use kernel::{
    Bytes, ClusterTime, Entry, EntryId, Generation, GroupId, HardState, Incarnation, Membership,
    StartTag,
};

use crate::{
    append::Log,
    batch_index::BatchIndex,
    disk::{DiskOperation, SegmentNumber},
    error::{Damage, LogIntegrity, RecoveryError},
    initial_state::InitialState,
    limits::Limits,
    replay::Replay,
    resume,
    scan::{Scan, ScanResult},
    sector,
    segment::{self, HEADER_BYTES, Header, HeaderRead, Identity, Link, SEAL_BYTES},
};

/// A recovery in progress. It needs the content of each segment that [`Recovery::next_segment`] names.
#[derive(Clone, Debug)]
pub struct Recovery {
    pub(crate) identity: Identity,
    pub(crate) limits: Limits,
    pub(crate) start_tag: Option<StartTag>,
    /// All segments, ascending.
    pub(crate) files: VecDeque<SegmentNumber>,
    /// The segments still to be read. They are the last ones, without a gap.
    remaining: VecDeque<SegmentNumber>,
    /// The first segment to be read.
    first: SegmentNumber,
    pub(crate) replay: Replay,
    /// The segment after the last batch: created in advance, or just started when the power failed.
    pub(crate) empty_segment: Option<EmptySegment>,
    /// The first error.
    error: Option<RecoveryError>,
}

/// A segment without an intact batch.
#[derive(Clone, Debug)]
pub(crate) struct EmptySegment {
    pub(crate) segment: SegmentNumber,
    pub(crate) bytes_len: u64,
    pub(crate) scan_result: ScanResult,
}

/// A recovered log, with everything that a replica needs to start.
#[derive(Clone, Debug)]
pub struct Recovered {
    /// The log. It is open for writing once `start` has been executed.
    pub log: Log,
    /// The operations to execute, in order, before the replica sends anything. They make sure that the last batch is on
    /// the disk and not only in a cache, and start the new incarnation.
    pub start_operations: Vec<DiskOperation>,
    /// The new incarnation, later than any on the disk.
    pub incarnation: Incarnation,
    /// The group.
    pub group: GroupId,
    /// Term, vote and commit index.
    pub hard_state: HardState,
    /// The last entry before the log.
    pub base: EntryId,
    /// The cluster time of that entry.
    pub base_cluster_time: ClusterTime,
    /// The membership as of that entry.
    pub membership: Membership,
    /// The generation of the tables that belongs to the log.
    pub generation: Generation,
    /// All entries after the base.
    pub entries: Vec<Entry>,
    /// How far the log can be trusted.
    pub integrity: LogIntegrity,
}

/// The readable beginning of a damaged log. Everything after it is lost if the log continues from here. Only a person
/// can decide that, with an explicit command, and only if no other replica has the data. To do so, create a log with
/// [`Log::create_from`] under a new disk id, and append the entries.
#[derive(Clone, Debug)]
pub struct Salvage {
    /// The group.
    pub group: GroupId,
    /// The state before the first entry.
    pub initial_state: InitialState,
    /// The entries, without gaps.
    pub entries: Vec<Entry>,
}

impl Recovery {
    /// Starts the recovery of the log of `identity` from existing `segments`, in any order.
    ///
    /// # Errors
    /// [`RecoveryError::Empty`] if there are none.
    pub fn new(
        identity: Identity,
        limits: Limits,
        segments: &[SegmentNumber],
    ) -> Result<Self, RecoveryError> {
        limits.check();
        let mut files = segments.to_vec();
        files.sort_unstable();
        files.dedup();
        let newest = *files.last().ok_or(RecoveryError::Empty)?;
        let mut first = newest;
        while files.binary_search(&SegmentNumber(first.0.wrapping_sub(1))).is_ok() {
            first = SegmentNumber(first.0 - 1);
        }
        Ok(Self {
            identity,
            limits,
            start_tag: None,
            remaining: (first.0..=newest.0).map(SegmentNumber).collect(),
            files: VecDeque::from(files),
            first,
            replay: Replay::default(),
            empty_segment: None,
            error: None,
        })
    }

    /// Sets the tag of the new incarnation.
    #[must_use]
    pub fn with_start_tag(self, start_tag: Option<StartTag>) -> Self {
        Self { start_tag, ..self }
    }

    /// The segment to read next; `None` at the end.
    #[must_use]
    pub fn next_segment(&self) -> Option<SegmentNumber> {
        if self.error.is_some() { None } else { self.remaining.front().copied() }
    }

    /// Reads a segment.
    ///
    /// # Errors
    /// The reason why the log cannot be used. No further segments are needed then.
    ///
    /// # Panics
    /// If it is not the segment of [`Recovery::next_segment`].
    pub fn feed(&mut self, segment: SegmentNumber, bytes: Bytes) -> Result<(), RecoveryError> {
        assert_eq!(Some(segment), self.next_segment(), "segments are fed in the requested order");
        self.remaining.pop_front();
        let outcome = self.read(segment, &bytes);
        self.error = outcome.err();
        outcome
    }

    /// The recovered log.
    ///
    /// # Errors
    /// The reason why the log cannot be used.
    ///
    /// # Panics
    /// If a segment is still needed.
    pub fn finish(self) -> Result<Recovered, RecoveryError> {
        assert!(self.next_segment().is_none(), "every segment has been fed");
        if let Some(error) = self.error {
            return Err(error);
        }
        let Some(batch_index) = &self.replay.batch_index else { return Err(self.no_batch_error()) };
        if self.replay.is_sealed && self.empty_segment.is_none() {
            let segment = self.replay.tail.segment.next();
            return Err(RecoveryError::MissingSegment { segment });
        }
        if self.replay.is_sealed {
            return Err(self.damage("the batch that the seal before it proves durable", true));
        }
        if !batch_index.is_complete() {
            let segment = SegmentNumber(self.first.0.saturating_sub(1));
            return Err(RecoveryError::MissingSegment { segment });
        }
        match self.worst_result() {
            ScanResult::Lost(expected) => Err(self.damage(expected, true)),
            ScanResult::Garbled(None) => Err(self.damage("a batch or zeros", false)),
            scan_result => Ok(resume::resume(self, &scan_result)),
        }
    }

    /// The readable entries of a damaged log; `None` if its beginning is damaged.
    #[must_use]
    pub fn salvage(self) -> Option<Salvage> {
        let batch_index = self.replay.batch_index.filter(BatchIndex::is_complete)?;
        let state = batch_index.state();
        let initial_state = InitialState {
            hard_state: state.hard_state,
            base: state.base,
            base_cluster_time: state.base_cluster_time,
            membership: state.membership.clone(),
            generation: state.generation,
        };
        Some(Salvage { group: state.group, initial_state, entries: self.replay.entries.into() })
    }

    fn read(&mut self, segment: SegmentNumber, bytes: &Bytes) -> Result<(), RecoveryError> {
        let found = bytes.len() as u64;
        if !found.is_multiple_of(4096) || found < HEADER_BYTES + 2 * SEAL_BYTES {
            return Err(RecoveryError::WrongSize { segment, found, expected: None });
        }
        let scan = Scan { bytes, salt: self.identity.salt(segment) };
        let header = Header::read(bytes);
        let link = match &header {
            HeaderRead::Value(header) => self.check_header(segment, header, found)?,
            HeaderRead::Newer(version) => {
                return Err(RecoveryError::Newer { segment, version: *version });
            }
            HeaderRead::Zero | HeaderRead::Garbage => self.replay.link,
        };
        let scan_result = scan.read_batch(HEADER_BYTES as usize, &link);
        if let ScanResult::Newer(version) = scan_result {
            return Err(RecoveryError::Newer { segment, version });
        }
        match (&header, scan_result) {
            (HeaderRead::Value(header), ScanResult::Whole(..)) if self.empty_segment.is_none() => {
                self.replay.start_segment(segment, header);
                self.read_batches(segment, &scan, bytes)
            }
            // A segment that was created in advance but is not all zeros holds no batch. It is not safe to write to, so
            // it is treated as torn.
            (HeaderRead::Zero, ScanResult::End) if !sector::is_zero(bytes) => {
                self.record_empty_segment(segment, found, &header, ScanResult::Torn)
            }
            (header, scan_result) => self.record_empty_segment(segment, found, header, scan_result),
        }
    }

    fn check_header(
        &self,
        segment: SegmentNumber,
        header: &Header,
        found: u64,
    ) -> Result<Link, RecoveryError> {
        if header.identity != self.identity {
            let expected = self.identity;
            let found = header.identity;
            return Err(RecoveryError::Foreign { segment, expected, found });
        }
        if header.segment != segment {
            return Err(RecoveryError::Misplaced { segment, found: header.segment });
        }
        if header.bytes_len != found {
            let expected = Some(header.bytes_len);
            return Err(RecoveryError::WrongSize { segment, found, expected });
        }
        if self.replay.batch_index.is_some() && header.link != self.replay.link {
            return Err(self.damage("the batches before the next segment", true));
        }
        Ok(header.link)
    }

    fn read_batches(
        &mut self,
        segment: SegmentNumber,
        scan: &Scan<'_>,
        bytes: &Bytes,
    ) -> Result<(), RecoveryError> {
        loop {
            let offset = self.replay.tail.offset;
            match scan.read_batch(offset as usize, &self.replay.link) {
                ScanResult::Whole(head, body, after) => {
                    if let Err(conflict) = self.replay.apply_batch(&head, body, after, bytes) {
                        return Err(self.damage(conflict.0, true));
                    }
                }
                ScanResult::Newer(version) => {
                    return Err(RecoveryError::Newer { segment, version });
                }
                scan_result => {
                    self.replay.scan_result = scan_result;
                    break;
                }
            }
        }

        // A sealed segment must end with exactly the batches that were read.
        match segment::read_seal(bytes, scan.salt) {
            HeaderRead::Zero => Ok(()),
            HeaderRead::Newer(version) => Err(RecoveryError::Newer { segment, version }),
            HeaderRead::Garbage => {
                self.replay.scan_result = ScanResult::Garbled(None);
                Ok(())
            }
            HeaderRead::Value(link) if link == self.replay.link => {
                self.replay.is_sealed = true;
                self.replay.scan_result = ScanResult::End;
                Ok(())
            }
            HeaderRead::Value(_) => Err(self.damage("the batches before the seal", true)),
        }
    }

    fn record_empty_segment(
        &mut self,
        segment: SegmentNumber,
        bytes_len: u64,
        header: &HeaderRead<Header>,
        scan_result: ScanResult,
    ) -> Result<(), RecoveryError> {
        let scan_result = match (header, scan_result) {
            // The header and the first batch are flushed together, so a batch without its header was never
            // acknowledged.
            (HeaderRead::Zero, ScanResult::Whole(..)) => ScanResult::Torn,
            // The batch's head is discarded, even if it is intact. Continuing would require creating the segment again,
            // which would destroy the head before the next incarnation is durable. The head bounds the uncertainty, and
            // may also be the only record of an earlier uncertainty.
            (HeaderRead::Garbage, ScanResult::Whole(..) | ScanResult::End | ScanResult::Torn)
            | (_, ScanResult::Garbled(_)) => ScanResult::Garbled(None),
            (HeaderRead::Value(_), ScanResult::End) => ScanResult::Torn,
            (_, scan_result) => scan_result,
        };
        match &self.empty_segment {
            None => self.empty_segment = Some(EmptySegment { segment, bytes_len, scan_result }),
            Some(_) if scan_result == ScanResult::End => {}
            Some(_) => {
                return Err(self.damage("the header of a segment that is not the last", true));
            }
        }
        Ok(())
    }

    /// The error if no segment has an intact first batch.
    fn no_batch_error(&self) -> RecoveryError {
        let scan_result = self
            .empty_segment
            .as_ref()
            .map_or(&ScanResult::End, |empty_segment| &empty_segment.scan_result);
        let is_unfinished = matches!(scan_result, ScanResult::End | ScanResult::Torn);
        if is_unfinished && self.first == SegmentNumber::FIRST {
            return RecoveryError::Unfinished;
        }
        if self.files.front() != Some(&self.first) {
            let segment = SegmentNumber(self.first.0 - 1);
            return RecoveryError::MissingSegment { segment };
        }
        self.damage("the first batch of the log", matches!(scan_result, ScanResult::Lost(_)))
    }

    fn worst_result(&self) -> ScanResult {
        let tail = &self.replay.scan_result;
        let empty_segment = self
            .empty_segment
            .as_ref()
            .map_or(&ScanResult::End, |empty_segment| &empty_segment.scan_result);
        if severity(empty_segment) >= severity(tail) { empty_segment.clone() } else { tail.clone() }
    }

    fn damage(&self, expected: &'static str, is_proven: bool) -> RecoveryError {
        let (segment, offset) = self.damage_position();
        RecoveryError::Damaged(Damage {
            segment,
            offset,
            batch: self.replay.link.batch,
            from: self.replay.next_index(),
            is_proven,
            expected,
        })
    }

    /// The position of the first batch that is not intact.
    fn damage_position(&self) -> (SegmentNumber, u64) {
        match &self.empty_segment {
            Some(empty_segment)
                if self.replay.is_sealed || severity(&empty_segment.scan_result) > 0 =>
            {
                (empty_segment.segment, HEADER_BYTES)
            }
            _ if self.replay.batch_index.is_none() => (self.first, HEADER_BYTES),
            _ => (self.replay.tail.segment, self.replay.tail.offset),
        }
    }
}

const fn severity(scan_result: &ScanResult) -> u8 {
    match scan_result {
        ScanResult::End => 0,
        ScanResult::Torn => 1,
        ScanResult::Garbled(Some(_)) => 2,
        ScanResult::Garbled(None) => 3,
        ScanResult::Whole(..) | ScanResult::Lost(_) | ScanResult::Newer(_) => 4,
    }
}
