//! The log thread writes everything that has queued up as one batch with one flush (group commit). The next batch
//! collects during the flush, so no timers are needed.

use std::{
    collections::VecDeque,
    io,
    sync::Arc,
    time::{Duration, Instant as SystemInstant},
};

use kernel::{
    DiskSpace, Entry, FatalError, FetchId, FetchOutcome, Index, LogDiskStatus, Node, PersistNumber,
    Record,
};
use log::{DiskOperation, Located};
use replica::LogWriter;

use crate::{
    GROUP,
    applier_thread::bytes_of,
    disk::{Disk, is_full},
    disk_files::{self, FOUNDERS},
    inbox::Event,
    segment_thread::SegmentOutcome,
    shared::Shared,
    traces::UnflushedSpans,
};

/// Work for the log thread.
#[derive(Debug)]
pub(crate) enum LogWork {
    /// Make these records durable.
    Persist { number: PersistNumber, records: Vec<Record> },
    /// Replace the file `founders` before any later record is written.
    StoreFounders(String),
    /// Read entries from the log.
    Fetch { id: FetchId, first: Index, last: Index, bytes_max: u64 },
    /// The segment thread has finished an operation, or it has failed.
    Segment { operation: DiskOperation, outcome: SegmentOutcome },
    /// The segment thread has ended its pause after running out of space, and accepts operations again.
    RetrySegment,
}

/// The state of the log thread.
pub(crate) struct LogThread<N: Node> {
    pub(crate) shared: Arc<Shared<N>>,
    pub(crate) writer: LogWriter,
    pub(crate) disk: Disk,
    /// True on file systems that need new space even to overwrite the zeros of a segment.
    pub(crate) allocates_on_write: bool,
    pub(crate) state: LogState,
}

/// State that is kept between batches.
#[derive(Debug, Default)]
pub(crate) struct LogState {
    fetches: VecDeque<(FetchId, Index, Index, u64)>,
    /// Sizes of the writes that are not durable yet, for the metrics.
    waiting: VecDeque<(PersistNumber, u64)>,
    unflushed_spans: UnflushedSpans,
    is_segment_thread_busy: bool,
    /// True while there is no space for another segment.
    lacks_segment: bool,
    /// A batch that did not fit on the disk. No part of it was acknowledged, so it is written again from the start.
    postponed_batch: Option<Vec<DiskOperation>>,
    /// The new content of the file `founders`.
    unwritten_founders: Option<String>,
    /// True while there is no space for the file `founders`.
    lacks_founders: bool,
    free_space: FreeSpace,
    is_full: bool,
    is_poisoned: bool,
}

/// The free space on file systems that allocate on every write.
#[derive(Debug, Default)]
struct FreeSpace {
    /// True if the remaining space is reserved for terms and votes.
    is_low: bool,
    /// Bytes written since the last check.
    bytes_since_check: u64,
}

/// Space reserved for terms and votes on such a file system, in bytes: more than one batch needs.
const RESERVED_BYTES: u64 = 16 << 20;

/// Free space is checked again after this many bytes.
const CHECK_INTERVAL_BYTES: u64 = 1 << 20;

/// How often a full disk is checked for free space.
const FREE_SPACE_POLL: Duration = Duration::from_secs(1);

impl<N: Node> LogThread<N> {
    pub(crate) fn run(&mut self) {
        let mut work = Vec::new();
        self.start_segment_work();
        while self.wait(&mut work) {
            self.accept(&mut work);
            self.check_free_space();
            while !self.state.is_poisoned && self.write_founders() && self.write_batch() {
                self.start_segment_work();
                self.serve_fetch();
                self.shared.queues.log.take_now(&mut work);
                self.accept(&mut work);
            }
            self.start_segment_work();
            while self.serve_fetch() {}
        }
        self.shared.queues.segments.close();
    }

    /// Waits for work, but only briefly while the disk is full. Returns false once the queue is closed.
    fn wait(&self, work: &mut Vec<LogWork>) -> bool {
        let LogState { postponed_batch, lacks_founders, free_space, .. } = &self.state;
        if postponed_batch.is_some() || *lacks_founders || free_space.is_low {
            self.shared.queues.log.take_within(work, FREE_SPACE_POLL)
        } else {
            self.shared.queues.log.take(work)
        }
    }

    fn accept(&mut self, work: &mut Vec<LogWork>) {
        for item in work.drain(..) {
            match item {
                LogWork::Persist { number, records } => {
                    self.state.waiting.push_back((number, records_bytes(&records)));
                    self.shared.metrics.records_persisted.add(records.len() as u64);
                    if self.shared.traces.is_some() {
                        self.state.unflushed_spans.begin(number, &records);
                    }
                    self.writer.persist(number, GROUP, records);
                }
                LogWork::StoreFounders(text) => self.state.unwritten_founders = Some(text),
                LogWork::Fetch { id, first, last, bytes_max } => {
                    self.state.fetches.push_back((id, first, last, bytes_max));
                }
                LogWork::Segment { operation, outcome } => {
                    self.finish_segment_work(&operation, outcome);
                }
                LogWork::RetrySegment => self.state.is_segment_thread_busy = false,
            }
        }
    }

    /// Writes the file `founders` if it has changed; false if that fails. The log must not contain records of a
    /// bootstrap that the node would not recognize after a crash.
    fn write_founders(&mut self) -> bool {
        let Some(text) = &self.state.unwritten_founders else { return true };
        let result = disk_files::write(&self.shared.layout, FOUNDERS, text);
        self.state.lacks_founders = result.as_ref().is_err_and(is_full);
        match &result {
            Ok(()) => self.state.unwritten_founders = None,
            Err(_) if self.state.lacks_founders => _ = self.shared.make_room(CHECK_INTERVAL_BYTES),
            Err(error) => self.poison(error),
        }
        self.report_disk_full();
        result.is_ok()
    }

    /// Writes and flushes one batch; false if there is nothing to write now.
    fn write_batch(&mut self) -> bool {
        let Some(operations) =
            self.state.postponed_batch.take().or_else(|| self.writer.next_batch())
        else {
            return false;
        };
        if let Err(error) = operations.iter().try_for_each(|operation| self.execute(operation)) {
            if is_full(&error) {
                self.state.postponed_batch = Some(operations);
                self.report_disk_full();
            } else {
                self.poison(&error);
            }
            return false;
        }
        self.check_free_space();
        self.report_disk_full();
        let through = self.writer.batch_done();
        self.shared.metrics.log_batches.add(1);
        if let Some(traces) = &self.shared.traces {
            self.state.unflushed_spans.end(through, traces);
        }
        while let Some((number, bytes)) = self.state.waiting.front().copied()
            && number <= through
        {
            self.state.waiting.pop_front();
            self.shared.metrics.log_queue_bytes.sub(bytes);
        }
        self.shared.inbox.push(Event::Durable(through));
        true
    }

    fn execute(&mut self, operation: &DiskOperation) -> io::Result<()> {
        let Self { shared, disk, state, .. } = self;
        let mut call_disk = || shared.log_disk.run(shared.clock, || disk.execute(operation));
        match operation {
            DiskOperation::Flush { .. } => {
                let start = SystemInstant::now();
                call_disk()?;
                shared.metrics.record_log_flush(start.elapsed());
                Ok(())
            }
            DiskOperation::Write { bytes, .. } => {
                state.free_space.bytes_since_check += bytes.len() as u64;
                shared.metrics.log_bytes_written.add(bytes.len() as u64);
                call_disk()
            }
            DiskOperation::Create { .. } | DiskOperation::Remove { .. } => call_disk(),
        }
    }

    /// Called after a failed write or flush: nothing becomes durable any more.
    fn poison(&mut self, error: &io::Error) {
        self.state.is_poisoned = true;
        self.shared.notices.send(&format!(
            "Writing the log failed: {error}. The node stops; check its disk before it is started again."
        ));
        self.shared.inbox.push(Event::Storage(LogDiskStatus::Failed, error.to_string()));
    }

    fn start_segment_work(&mut self) {
        if self.state.is_segment_thread_busy || self.state.is_poisoned {
            return;
        }
        let is_tight = self.shared.space.gauge().level() >= DiskSpace::Tight;
        self.writer.set_short_of_space(is_tight || self.state.lacks_segment);
        if let Some(operation) = self.writer.next_background_operation() {
            self.state.is_segment_thread_busy = true;
            self.shared.queues.segments.push(operation);
        }
    }

    fn finish_segment_work(&mut self, operation: &DiskOperation, outcome: SegmentOutcome) {
        match outcome {
            SegmentOutcome::Done => {
                self.state.is_segment_thread_busy = false;
                if let DiskOperation::Create { segment, .. } | DiskOperation::Remove { segment } =
                    operation
                {
                    self.disk.close_segment(*segment);
                }
                self.writer.background_done(operation);
                if matches!(operation, DiskOperation::Create { .. }) {
                    self.state.lacks_segment = false;
                    self.report_disk_full();
                }
            }
            SegmentOutcome::NoSpace => {
                self.writer.background_failed(operation);
                self.state.lacks_segment = true;
                self.report_disk_full();
            }
            SegmentOutcome::Failed(error) => self.poison(&error),
        }
    }

    /// On file systems where every write needs new space, makes the node stop accepting entries while there is still
    /// space for terms and votes.
    fn check_free_space(&mut self) {
        let LogState { free_space: space, .. } = &mut self.state;
        if !self.allocates_on_write
            || !space.is_low && space.bytes_since_check < CHECK_INTERVAL_BYTES
        {
            return;
        }
        *space = FreeSpace { is_low: !self.shared.make_room(RESERVED_BYTES), bytes_since_check: 0 };
        self.report_disk_full();
    }

    /// Tells the node when the disk becomes full, and when it no longer is.
    fn report_disk_full(&mut self) {
        let LogState { lacks_segment, lacks_founders, postponed_batch, free_space, .. } =
            &self.state;
        let is_full =
            *lacks_segment || *lacks_founders || postponed_batch.is_some() || free_space.is_low;
        if is_full == self.state.is_full {
            return;
        }
        self.state.is_full = is_full;
        self.shared.metrics.disk_full.set(u64::from(is_full));
        let (status, sentence) = if is_full {
            (
                LogDiskStatus::Full,
                "The disk is full: this node accepts no writes until there is free space. Nothing is lost.",
            )
        } else {
            (LogDiskStatus::Available, "There is free disk space again: this node accepts writes.")
        };
        self.shared.notices.send(sentence);
        self.shared.inbox.push(Event::Storage(status, String::from(sentence)));
    }

    /// Serves the oldest fetch; false if there is none.
    fn serve_fetch(&mut self) -> bool {
        let Some((id, first, last, bytes_max)) = self.state.fetches.pop_front() else {
            return false;
        };
        let outcome = match self.writer.fetch(first, last, bytes_max) {
            Located::Compacted => FetchOutcome::Compacted,
            Located::NotDurable => FetchOutcome::Failed,
            Located::Reads(fetch) => match self.read_entries(&fetch) {
                Some(entries) => FetchOutcome::Entries(entries),
                None => FetchOutcome::Failed,
            },
        };
        self.shared.inbox.push(Event::Fetched { id, outcome });
        true
    }

    /// Reads entries from the log. If acknowledged entries are damaged, the node stops, and its next start says what to
    /// do.
    fn read_entries(&mut self, fetch: &log::Fetch) -> Option<Vec<Entry>> {
        let mut parts = Vec::new();
        for range in fetch.reads() {
            match self.disk.read(range.segment, range.offset, range.bytes_len) {
                Ok(part) => parts.push(part),
                Err(error) => {
                    self.shared.notices.send(&format!(
                        "Reading the log failed: {error}. Check the disk of this node."
                    ));
                    return None;
                }
            }
        }
        match fetch.decode(&parts) {
            Ok(entries) => Some(entries),
            Err(unreadable) => {
                self.shared.inbox.push(Event::Fail(FatalError::Corrupt(unreadable.to_string())));
                None
            }
        }
    }
}

/// The size of records that wait to be written.
pub(crate) fn records_bytes(records: &[Record]) -> u64 {
    const OTHER_BYTES: u64 = 64;
    let size_of = |record: &Record| match record {
        Record::Entries(entries) => bytes_of(entries),
        _ => OTHER_BYTES,
    };
    records.iter().map(size_of).sum()
}
