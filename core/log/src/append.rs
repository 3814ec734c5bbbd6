//! [`Log`]: encodes records as batches, returns the disk operations that write them, and knows where each entry is.

use alloc::{collections::VecDeque, vec, vec::Vec};

use kernel::{Bytes, Entry, EntryId, GroupId, Incarnation, Index, Membership, Record, Wire as _};

use crate::{
    batch::{self, BatchHead, BatchRecord, LogState},
    batch_index::{BatchIndex, BatchLocation},
    disk::{DiskOperation, SegmentNumber},
    initial_state::InitialState,
    limits::Limits,
    locate::{Fetch, Located},
    sector::SECTOR_BYTES,
    segment::{self, HEADER_BYTES, Header, Identity, Link, SEAL_BYTES},
};

/// A write-ahead log that is open for writing. It performs no I/O, but returns the operations to execute.
///
/// One batch is in flight at a time, from [`Log::append`] to [`Log::finish_append`]. A batch is durable as a whole or
/// not at all.
#[derive(Clone, Debug)]
pub struct Log {
    pub(crate) identity: Identity,
    pub(crate) limits: Limits,
    pub(crate) incarnation: Incarnation,
    pub(crate) batch_index: BatchIndex,
    pub(crate) tail: Tail,
    /// The number of the next batch, and the hash of those before it.
    pub(crate) link: Link,
    pub(crate) in_flight: bool,
    /// All segments except the prepared one.
    pub(crate) files: VecDeque<SegmentNumber>,
    /// The oldest segment that is needed, as of the last durable batch.
    pub(crate) needed_from: SegmentNumber,
    /// The next segment, created in advance.
    pub(crate) prepared_segment: Option<SegmentNumber>,
}

/// The position of the next batch.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Tail {
    pub(crate) segment: SegmentNumber,
    pub(crate) segment_bytes: u64,
    pub(crate) offset: u64,
}

/// The batch does not fit into the segment, and the next segment does not exist yet. Nothing has changed. Append the
/// batch again after [`Log::segment_created`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NeedsSegment;

impl Log {
    /// Creates an empty log with an initial `membership`. The log exists once the operations have been executed, in
    /// incarnation 1.
    #[must_use]
    pub fn create(
        identity: Identity,
        limits: Limits,
        group: GroupId,
        membership: Membership,
    ) -> (Self, Vec<DiskOperation>) {
        let initial_state = InitialState { membership, ..InitialState::default() };
        Self::create_from(identity, limits, group, initial_state)
    }

    /// Creates a log that continues from `initial_state`.
    #[must_use]
    pub fn create_from(
        identity: Identity,
        limits: Limits,
        group: GroupId,
        initial_state: InitialState,
    ) -> (Self, Vec<DiskOperation>) {
        limits.check();
        let segment = SegmentNumber::FIRST;
        let mut log = Self {
            identity,
            limits,
            incarnation: Incarnation(1),
            batch_index: BatchIndex::new(initial_state.into_log_state(group)),
            tail: Tail { segment, segment_bytes: limits.segment_bytes, offset: HEADER_BYTES },
            link: Link { batch: 1, chain: 0 },
            in_flight: false,
            files: VecDeque::from([segment]),
            needed_from: segment,
            prepared_segment: None,
        };
        let mut operations = vec![create(segment, &limits), log.header()];
        operations.extend(log.start_batch());
        (log, operations)
    }

    /// Appends `records` as one batch and returns the operations that write it, in the next segment if it does not fit
    /// into this one. The batch is durable once all operations have been executed in order. Call [`Log::finish_append`]
    /// then.
    ///
    /// # Errors
    /// [`NeedsSegment`] if the batch needs the next segment and that does not exist yet.
    ///
    /// # Panics
    /// If a batch is in flight, if this one is too large, or if a record contradicts earlier ones.
    pub fn append(
        &mut self,
        records: &[(GroupId, Record)],
    ) -> Result<Vec<DiskOperation>, NeedsSegment> {
        assert!(!self.in_flight, "only one batch is in flight at a time");
        assert!(!records.is_empty(), "a batch has at least one record");
        let body = batch::encode_body(None, records);
        assert!(
            body.len() as u64 <= self.limits.batch_bytes_max,
            "a batch is within its size limit"
        );
        let operations = if self.fits(body.len()) {
            self.write(body, records).to_vec()
        } else {
            let prepared_segment = self.prepared_segment.ok_or(NeedsSegment)?;
            let body = batch::encode_body(Some(&self.start_record()), records);
            self.start_next_segment(prepared_segment, body, records)
        };
        self.in_flight = true;
        Ok(operations)
    }

    /// Records that the batch in flight is durable.
    ///
    /// # Panics
    /// If no batch is in flight.
    pub fn finish_append(&mut self) {
        assert!(self.in_flight, "a batch is in flight");
        self.in_flight = false;
        self.needed_from = self.oldest_needed();
    }

    /// The operation that creates the next segment in advance, unless that segment exists. It can fail if the disk is
    /// full, and may be retried.
    #[must_use]
    pub fn segment_to_create(&self) -> Option<DiskOperation> {
        self.prepared_segment.is_none().then(|| create(self.tail.segment.next(), &self.limits))
    }

    /// Records that the segment of [`Log::segment_to_create`] exists.
    ///
    /// # Panics
    /// If it was not requested.
    pub fn segment_created(&mut self, segment: SegmentNumber) {
        assert!(self.prepared_segment.is_none(), "only one segment is prepared in advance");
        assert_eq!(segment, self.tail.segment.next(), "segment numbers are consecutive");
        self.prepared_segment = Some(segment);
    }

    /// The operation that removes the oldest segment, if the log no longer needs it.
    #[must_use]
    pub fn segment_to_remove(&self) -> Option<DiskOperation> {
        let segment = self.oldest();
        (segment < self.needed_from).then_some(DiskOperation::Remove { segment })
    }

    /// Records that the segment of [`Log::segment_to_remove`] was removed.
    ///
    /// # Panics
    /// If its removal was not requested.
    pub fn segment_removed(&mut self, segment: SegmentNumber) {
        assert_eq!(segment, self.oldest(), "the oldest segment is removed first");
        assert!(segment < self.needed_from, "a segment that is still needed is not removed");
        self.files.pop_front();
    }

    /// Finds the batches with the entries from `first` to `last`: up to `bytes_max`, but at least one entry. `last` may
    /// be after the end of the log.
    #[must_use]
    pub fn locate(&self, first: Index, last: Index, bytes_max: u64) -> Located {
        assert!(first <= last, "the range {first} to {last} is empty");
        if first <= self.batch_index.state().base.index {
            return Located::Compacted;
        }
        let durable = self.durable_upto();
        let batches = self.batch_index.batches();
        let mut bytes_len = 0;
        let mut selected = Vec::new();
        for batch in batches.range(batches.partition_point(|batch| batch.last < first)..) {
            if batch.first > last || batch.location.number > durable || bytes_len > bytes_max {
                break;
            }
            bytes_len += u64::from(batch.location.sectors) * SECTOR_BYTES as u64;
            selected.push((*batch, self.identity.salt(batch.location.segment)));
        }
        if selected.is_empty() {
            return Located::NotDurable;
        }
        Located::Reads(Fetch { batches: selected, first, last, bytes_max })
    }

    /// The incarnation of the replica.
    #[must_use]
    pub const fn incarnation(&self) -> Incarnation {
        self.incarnation
    }

    /// The limits of new segments and batches.
    #[must_use]
    pub const fn limits(&self) -> Limits {
        self.limits
    }

    /// The last entry, which may not be durable yet.
    #[must_use]
    pub fn last(&self) -> EntryId {
        self.batch_index.last().expect("the last entry of an open log is known")
    }

    /// The entry just before the first entry of the log.
    #[must_use]
    pub const fn base(&self) -> EntryId {
        self.batch_index.state().base
    }

    /// Set if the replica may lack entries that it has acknowledged. The replica neither votes nor starts elections
    /// until its log reaches this entry.
    #[must_use]
    pub const fn uncertain_until(&self) -> Option<EntryId> {
        self.batch_index.state().uncertain_until
    }

    /// The size of all segments in bytes.
    #[must_use]
    pub fn disk_bytes(&self) -> u64 {
        let files = self.files.len() + usize::from(self.prepared_segment.is_some());
        files as u64 * self.limits.segment_bytes
    }

    /// Starts the next segment with a batch of `body`, which begins with a start record. The old segment is sealed
    /// last: until the new batch is durable, the end of the old segment is the end of the log.
    pub(crate) fn start_next_segment(
        &mut self,
        next: SegmentNumber,
        body: batch::Body,
        records: &[(GroupId, Record)],
    ) -> Vec<DiskOperation> {
        let Tail { segment, segment_bytes, .. } = self.tail;
        assert_eq!(next, segment.next(), "segment numbers are consecutive");
        let seal = segment::seal_sector(&self.link, self.identity.salt(segment));
        let offset = segment_bytes - SEAL_BYTES;
        self.prepared_segment = None;
        self.files.push_back(next);
        let segment_bytes = self.limits.segment_bytes;
        self.tail = Tail { segment: next, segment_bytes, offset: HEADER_BYTES };
        let mut operations = vec![self.header()];
        operations.extend(self.write(body, records));
        operations.push(DiskOperation::Write { segment, offset, bytes: Bytes::from(seal) });
        operations.push(DiskOperation::Flush { segment });
        operations
    }

    /// Writes a batch that contains only the state of the log. Each segment and each incarnation starts with one.
    pub(crate) fn start_batch(&mut self) -> [DiskOperation; 2] {
        let body = self.start_body();
        self.write(body, &[])
    }

    /// The body of a start batch.
    pub(crate) fn start_body(&self) -> batch::Body {
        batch::encode_body(Some(&self.start_record()), &[])
    }

    /// True if a batch with a body of this size fits into the segment.
    pub(crate) const fn fits(&self, body_bytes: usize) -> bool {
        let bytes_len = (batch::sectors_of(body_bytes) * SECTOR_BYTES) as u64;
        self.tail.offset + bytes_len <= self.tail.segment_bytes - SEAL_BYTES
    }

    fn write(&mut self, body: batch::Body, records: &[(GroupId, Record)]) -> [DiskOperation; 2] {
        let sectors = batch::sectors_of(body.len());
        let Tail { segment, offset, .. } = self.tail;
        assert!(self.fits(body.len()), "a batch fits before the seal");
        let location = BatchLocation {
            segment,
            sector: to_u32(offset / SECTOR_BYTES as u64),
            sectors: to_u32(sectors as u64),
            number: self.link.batch,
        };
        self.apply_records(records, &location);
        let state = self.batch_index.state();
        let head = BatchHead {
            sectors: location.sectors,
            body_bytes: to_u32(body.len() as u64),
            number: location.number,
            durable_upto: location.number - 1,
            hard_state: state.hard_state,
            last: self.last(),
        };
        let salt = self.identity.salt(segment);
        let (bytes, link) = batch::encode(&head, body, self.link.chain, salt);
        self.link = link;
        self.tail.offset += bytes.len() as u64;
        let bytes = Bytes::from(bytes);
        [DiskOperation::Write { segment, offset, bytes }, DiskOperation::Flush { segment }]
    }

    fn apply_records(&mut self, records: &[(GroupId, Record)], location: &BatchLocation) {
        for (group, record) in records {
            assert_eq!(*group, self.batch_index.state().group, "the log has only one group so far");
            if let Record::Entries(entries) = record {
                assert!(entries.iter().all(Entry::is_intact), "an entry matches its checksum");
            }
            if let Err(conflict) = self.batch_index.apply(record, location) {
                panic!("a record contradicts those before it: expected {}", conflict.0);
            }
        }
    }

    fn header(&self) -> DiskOperation {
        let Tail { segment, segment_bytes, .. } = self.tail;
        let header = Header {
            identity: self.identity,
            incarnation: self.incarnation,
            segment,
            bytes_len: segment_bytes,
            link: self.link,
        };
        DiskOperation::Write { segment, offset: 0, bytes: Bytes::from(header.sector()) }
    }

    fn start_record(&self) -> BatchRecord {
        BatchRecord::Start { incarnation: self.incarnation, state: self.full_state() }
    }

    fn full_state(&self) -> LogState {
        self.batch_index.full_state().expect("the last entry of an open log is known")
    }

    fn oldest(&self) -> SegmentNumber {
        *self.files.front().expect("the log has an open segment")
    }

    const fn durable_upto(&self) -> u64 {
        self.link.batch - 1 - self.in_flight as u64
    }

    pub(crate) fn oldest_needed(&self) -> SegmentNumber {
        self.batch_index.batches().front().map_or(self.tail.segment, |batch| batch.location.segment)
    }
}

/// The bytes that a record takes in a batch.
#[must_use]
pub fn record_bytes(record: &Record) -> u64 {
    // The kind and length of the record, the group, and the kind of the inner record.
    let frame = 1 + 4 + 8;
    match record {
        Record::Entries(entries) => frame + 1 + 4 + entries.iter().map(Entry::size).sum::<u64>(),
        other => frame + other.to_bytes().len() as u64,
    }
}

/// The operation that creates a segment.
pub(crate) const fn create(segment: SegmentNumber, limits: &Limits) -> DiskOperation {
    DiskOperation::Create { segment, bytes_len: limits.segment_bytes }
}

fn to_u32(number: u64) -> u32 {
    u32::try_from(number).expect("a segment is far below 2 TiB")
}
