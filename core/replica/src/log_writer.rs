//! [`LogWriter`]: writes the log with group commit. Everything that arrives during a flush becomes the next batch,
//! without timers or settings.
//!
//! The host's log thread and the simulator both run this loop:
//! ```text
//! persist(n, records)            for each Effect::Persist
//! next_batch() ─▶ operations          write and flush, in order
//! batch_done() ─▶ n              Input::Durable { through: n }
//! next_background_operation() ─▶ operation      create or remove a segment, then background_done or background_failed
//! ```
//! A failed write or flush of a batch is never retried: the node stops (O10).

use alloc::{collections::VecDeque, vec::Vec};
use core::mem;

use kernel::{Entry, GroupId, Index, PersistNumber, Record};
use log::{DiskOperation, Limits, Located, Log, record_bytes};

/// A record that is queued for writing. No record is larger than a batch.
#[derive(Clone, Debug)]
struct QueuedRecord {
    /// The number of the write that this record completes.
    completed_number: Option<PersistNumber>,
    group: GroupId,
    record: Option<Record>,
    bytes_len: u64,
}

/// The content of a batch.
#[derive(Clone, Debug)]
struct Batch {
    records: Vec<(GroupId, Record)>,
    through: PersistNumber,
    bytes_len: u64,
}

/// Joins writes into batches, one in flight at a time, and creates and removes segments in advance.
#[derive(Clone, Debug)]
pub struct LogWriter {
    log: Log,
    queue: VecDeque<QueuedRecord>,
    queued_bytes: u64,
    /// The number of the last write.
    last_queued: PersistNumber,
    /// The number of the last durable write.
    durable: PersistNumber,
    /// A batch that waits for a segment.
    waiting_batch: Option<Batch>,
    /// The last write of the batch in flight, and the size of the batch in bytes.
    in_flight: Option<(PersistNumber, u64)>,
    /// A background operation that was not reported yet.
    background_operation: Option<DiskOperation>,
    is_short_of_space: bool,
}

impl LogWriter {
    /// A writer for an open `log`, whose initial operations were executed.
    #[must_use]
    pub const fn new(log: Log) -> Self {
        Self {
            log,
            queue: VecDeque::new(),
            queued_bytes: 0,
            last_queued: PersistNumber::NONE,
            durable: PersistNumber::NONE,
            waiting_batch: None,
            in_flight: None,
            background_operation: None,
            is_short_of_space: false,
        }
    }

    /// Queues a write. If its entries do not fit into one batch, they are split.
    ///
    /// # Panics
    /// If numbers are not consecutive from 1, or if an entry is larger than [`Limits::entry_bytes_max`].
    pub fn persist(&mut self, number: PersistNumber, group: GroupId, records: Vec<Record>) {
        assert_eq!(number, self.last_queued.next(), "persist work is numbered without gaps");
        self.last_queued = number;
        for record in records {
            for record in split(record, &self.log.limits()) {
                let bytes_len = record_bytes(&record);
                self.push(QueuedRecord {
                    completed_number: None,
                    group,
                    record: Some(record),
                    bytes_len,
                });
            }
        }
        match self.queue.back_mut() {
            Some(last) if last.completed_number.is_none() => last.completed_number = Some(number),
            // A write without records is also reported in order.
            _ => self.push(QueuedRecord {
                completed_number: Some(number),
                group,
                record: None,
                bytes_len: 0,
            }),
        }
    }

    /// Starts the next batch and returns its operations. Execute them in order, then call [`LogWriter::batch_done`].
    /// `None` while a batch is in flight, if nothing is queued, or if the batch needs a segment that does not exist
    /// yet.
    pub fn next_batch(&mut self) -> Option<Vec<DiskOperation>> {
        if self.in_flight.is_some() {
            return None;
        }
        let batch = match self.waiting_batch.take() {
            Some(batch) => batch,
            None => self.collect_batch()?,
        };
        let Batch { through, bytes_len, .. } = batch;
        if batch.records.is_empty() {
            self.in_flight = Some((through, 0));
            return Some(Vec::new());
        }
        let Ok(operations) = self.log.append(&batch.records) else {
            self.waiting_batch = Some(batch);
            return None;
        };
        self.in_flight = Some((through, bytes_len));
        Some(operations)
    }

    /// Records that the batch in flight is durable, and returns the number of its last write.
    ///
    /// # Panics
    /// If no batch is in flight.
    pub fn batch_done(&mut self) -> PersistNumber {
        let (through, bytes_len) = self.in_flight.take().expect("a batch is in flight");
        assert!(through >= self.durable, "the durable write number does not decrease");
        if bytes_len > 0 {
            self.log.finish_append();
        }
        self.queued_bytes -= bytes_len;
        assert_eq!(
            through == self.last_queued,
            self.queue.is_empty(),
            "the last write is durable exactly if none of its records is queued"
        );
        assert!(self.queued_bytes == 0 || !self.queue.is_empty(), "an empty queue has no bytes");
        self.durable = through;
        through
    }

    /// While space is short, old segments are removed before the next one is created, which may need their space.
    pub const fn set_short_of_space(&mut self, is_short: bool) {
        self.is_short_of_space = is_short;
    }

    /// The next background operation. There is one at a time, which may run beside a batch.
    pub fn next_background_operation(&mut self) -> Option<DiskOperation> {
        if self.background_operation.is_some() {
            return None;
        }
        let create = self.log.segment_to_create();
        let remove = self.log.segment_to_remove();
        self.background_operation =
            if self.is_short_of_space { remove.or(create) } else { create.or(remove) };
        self.background_operation.clone()
    }

    /// Records that a background operation was executed.
    ///
    /// # Panics
    /// If it is not the current one.
    pub fn background_done(&mut self, operation: &DiskOperation) {
        self.end_background_operation(operation);
        match operation {
            DiskOperation::Create { segment, .. } => self.log.segment_created(*segment),
            DiskOperation::Remove { segment } => self.log.segment_removed(*segment),
            DiskOperation::Write { .. } | DiskOperation::Flush { .. } => {
                panic!("only creating and removing files runs in the background")
            }
        }
    }

    /// Records that a background operation has failed for lack of space. It will be retried.
    ///
    /// # Panics
    /// If it is not the current one.
    pub fn background_failed(&mut self, operation: &DiskOperation) {
        self.end_background_operation(operation);
    }

    /// Finds entries on the disk. Read them before executing any other disk operation.
    #[must_use]
    pub fn fetch(&self, first: Index, last: Index, bytes_max: u64) -> Located {
        self.log.locate(first, last, bytes_max)
    }

    /// The bytes that are not durable yet, including those of the batch in flight.
    #[must_use]
    pub const fn queued_bytes(&self) -> u64 {
        self.queued_bytes
    }

    /// True if a batch waits for a segment.
    #[must_use]
    pub const fn waits_for_segment(&self) -> bool {
        self.waiting_batch.is_some()
    }

    /// The log.
    #[must_use]
    pub const fn log(&self) -> &Log {
        &self.log
    }

    fn push(&mut self, queued: QueuedRecord) {
        self.queued_bytes += queued.bytes_len;
        self.queue.push_back(queued);
    }

    /// Takes as many records from the queue as fit into a batch.
    fn collect_batch(&mut self) -> Option<Batch> {
        // The batch starts with the number of its records.
        let room = self.log.limits().batch_bytes_max - 4;
        let mut batch = Batch { records: Vec::new(), through: self.durable, bytes_len: 0 };
        let first = self.queue.front()?;
        assert!(first.bytes_len <= room, "a record of {} bytes exceeds the limit", first.bytes_len);
        while let Some(queued) = self.queue.front() {
            if batch.bytes_len + queued.bytes_len > room {
                break;
            }
            batch.bytes_len += queued.bytes_len;
            batch.through = queued.completed_number.unwrap_or(batch.through);
            let queued = self.queue.pop_front()?;
            batch.records.extend(queued.record.map(|record| (queued.group, record)));
        }
        Some(batch)
    }

    fn end_background_operation(&mut self, operation: &DiskOperation) {
        let operation_in_background = self.background_operation.take();
        assert_eq!(
            operation_in_background.as_ref(),
            Some(operation),
            "only the running background operation can end"
        );
    }
}

/// Splits a record into parts that each fit into a batch.
fn split(record: Record, limits: &Limits) -> Vec<Record> {
    let Record::Entries(entries) = record else { return alloc::vec![record] };
    let mut parts = Vec::new();
    let mut part: Vec<Entry> = Vec::new();
    let mut bytes_len = 0;
    for entry in entries {
        let size = entry.size();
        assert!(size <= limits.entry_bytes_max(), "an entry of {size} bytes exceeds the limit");
        if bytes_len + size > limits.entry_bytes_max() {
            parts.push(Record::Entries(mem::take(&mut part)));
            bytes_len = 0;
        }
        bytes_len += size;
        part.push(entry);
    }
    parts.push(Record::Entries(part));
    parts
}

#[cfg(test)]
mod tests {
    use alloc::{vec, vec::Vec};

    use kernel::{
        ClusterId, ClusterTime, DiskId, Entry, EntryHead, EntryId, EntryKind, GroupId, HardState,
        Index, Membership, NodeId, PersistNumber, Record, Term,
    };
    use log::{DiskOperation, Identity, Limits, Located, Log};

    use super::LogWriter;

    const GROUP: GroupId = GroupId(1);

    fn log_writer() -> LogWriter {
        let identity = Identity { cluster: ClusterId(1), node: NodeId(1), disk: DiskId(1) };
        let limits = Limits { segment_bytes: 32 << 10, batch_bytes_max: 8 << 10 };
        LogWriter::new(Log::create(identity, limits, GROUP, Membership::default()).0)
    }

    fn entries(indexes: core::ops::RangeInclusive<u64>, bytes: usize) -> Record {
        let entry = |index| {
            let head = EntryHead {
                id: EntryId::new(Term(1), Index(index)),
                kind: EntryKind::Command,
                cluster_time: ClusterTime(0),
                wall_ms: 0,
                origin: None,
                session: None,
            };
            Entry::new(head, &vec![7; bytes])
        };
        Record::Entries(indexes.map(entry).collect())
    }

    fn hard(term: u64) -> Record {
        Record::HardState(HardState { term: Term(term), vote: None, commit: Index(0) })
    }

    fn flushes(operations: &[DiskOperation]) -> usize {
        operations.iter().filter(|one| matches!(one, DiskOperation::Flush { .. })).count()
    }

    #[test]
    fn work_queued_during_a_batch_forms_the_next_batch() {
        let mut log_writer = log_writer();
        assert_eq!(log_writer.next_batch(), None, "there is nothing to do");
        log_writer.persist(PersistNumber(1), GROUP, vec![hard(1)]);
        assert_eq!(flushes(&log_writer.next_batch().expect("there is work")), 1);
        log_writer.persist(PersistNumber(2), GROUP, vec![entries(1..=2, 10)]);
        log_writer.persist(PersistNumber(3), GROUP, vec![hard(2), entries(3..=3, 10)]);
        assert_eq!(log_writer.next_batch(), None, "one batch is under way at a time");
        assert_eq!(log_writer.batch_done(), PersistNumber(1));
        assert_eq!(flushes(&log_writer.next_batch().expect("there is work")), 1);
        assert!(log_writer.queued_bytes() > 0, "what is being written still counts");
        assert_eq!(log_writer.batch_done(), PersistNumber(3));
        assert_eq!((log_writer.next_batch(), log_writer.queued_bytes()), (None, 0));
    }

    #[test]
    fn a_write_split_across_batches_is_durable_only_with_its_last_part() {
        let mut log_writer = log_writer();
        log_writer.persist(PersistNumber(1), GROUP, vec![hard(1)]);
        log_writer.persist(PersistNumber(2), GROUP, vec![entries(1..=20, 1000)]);
        let mut done = Vec::new();
        while log_writer.next_batch().is_some() {
            done.push(log_writer.batch_done());
        }
        assert_eq!(done, [1, 1, 2].map(PersistNumber));
        assert_eq!(log_writer.log().last().index, Index(20));
    }

    #[test]
    fn work_without_records_is_reported_in_order() {
        let mut log_writer = log_writer();
        log_writer.persist(PersistNumber(1), GROUP, vec![]);
        assert_eq!(log_writer.next_batch(), Some(vec![]));
        assert_eq!(log_writer.batch_done(), PersistNumber(1));
        log_writer.persist(PersistNumber(2), GROUP, vec![hard(1)]);
        log_writer.persist(PersistNumber(3), GROUP, vec![]);
        assert_eq!(flushes(&log_writer.next_batch().expect("there is work")), 1);
        assert_eq!(log_writer.batch_done(), PersistNumber(3));
    }

    #[test]
    fn a_full_disk_blocks_only_batches_that_need_a_new_segment() {
        let mut log_writer = log_writer();
        let create = log_writer.next_background_operation().expect("a segment is made ahead");
        assert_eq!(log_writer.next_background_operation(), None, "one thing at a time");
        log_writer.background_failed(&create);
        for number in 1..=3 {
            let first = number * 7 - 6;
            log_writer.persist(
                PersistNumber(number),
                GROUP,
                vec![entries(first..=first + 6, 1000)],
            );
            assert!(log_writer.next_batch().is_some(), "there is room in the segment");
            assert_eq!(log_writer.batch_done(), PersistNumber(number));
        }
        log_writer.persist(PersistNumber(4), GROUP, vec![entries(22..=28, 1000)]);
        assert_eq!(log_writer.next_batch(), None);
        assert!(log_writer.waits_for_segment());
        assert_eq!(
            log_writer.next_background_operation(),
            Some(create.clone()),
            "it is tried again"
        );
        log_writer.background_done(&create);
        assert_eq!(flushes(&log_writer.next_batch().expect("there is room again")), 2);
        assert_eq!(log_writer.batch_done(), PersistNumber(4));
        assert!(!log_writer.waits_for_segment());
    }

    #[test]
    fn compacted_segments_are_removed_in_the_background() {
        let mut log_writer = log_writer();
        for number in 1..=8 {
            if let Some(create) = log_writer.next_background_operation() {
                log_writer.background_done(&create);
            }
            let first = number * 7 - 6;
            log_writer.persist(
                PersistNumber(number),
                GROUP,
                vec![entries(first..=first + 6, 1000)],
            );
            assert!(log_writer.next_batch().is_some());
            let _ = log_writer.batch_done();
        }
        let through = EntryId::new(Term(1), Index(56));
        let compact = Record::Compact {
            through,
            cluster_time: ClusterTime(0),
            membership: Membership::default(),
        };
        log_writer.persist(PersistNumber(9), GROUP, vec![compact]);
        assert!(log_writer.next_batch().is_some());
        assert_eq!(log_writer.fetch(Index(1), Index(3), 100), Located::Compacted);
        let _ = log_writer.batch_done();
        let mut removed = 0;
        while let Some(operation) = log_writer.next_background_operation() {
            removed += u64::from(matches!(operation, DiskOperation::Remove { .. }));
            log_writer.background_done(&operation);
        }
        assert_eq!(removed, 2);
    }

    #[test]
    #[should_panic(expected = "persist work is numbered without gaps")]
    fn a_gap_in_the_numbers_is_refused() {
        log_writer().persist(PersistNumber(2), GROUP, vec![hard(1)]);
    }
}
