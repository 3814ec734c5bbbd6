//! The applier thread applies committed entries, sends their responses and provides read views. Short work is done by
//! the consensus thread itself while this one is idle, see `short_work.rs`.

use std::{
    panic::{AssertUnwindSafe, catch_unwind, resume_unwind},
    sync::{Arc, Mutex, atomic::Ordering},
    time::{Duration, Instant, SystemTime},
};

use ::storage::transaction_space;
use kernel::{
    Budget, Bytes, ClusterTime, Entry, FatalError, Generation, Index, Node, NodeId, QueryId,
    ReadView, SnapshotMeta, StateMachine, Ticket,
};
use replica::{Applier, ApplierOutput, SHORT_WORK_MAX, ShortLimits};

use crate::{
    config::Limits,
    database::{FileDatabase, FlushOutcome, FlushWork},
    fatal_entry::{FatalEntry, clear_fatal_entry, fatal_entry},
    inbox::Event,
    mailbox::lock,
    running::broken_invariant,
    shared::Shared,
    snapshot_thread::SnapshotWork,
    write_delay::write_delay,
};

/// Work for the applier thread, done in the order in which it arrives.
#[derive(Debug)]
pub(crate) enum ApplierWork {
    /// Apply these entries.
    Apply(Vec<Entry>),
    /// Flushes may include writes up to this entry.
    MayFlush(Index),
    /// Read once this entry has been applied.
    Read { ticket: Ticket, index: Index },
    /// Read what is applied now.
    ReadLocal { ticket: Ticket },
    /// Answer a query of the node from what is applied now.
    Query { id: QueryId, query: Bytes },
    /// Send a snapshot of what is applied now.
    SendSnapshot { to: NodeId },
    /// Switch to a received snapshot.
    Install { meta: SnapshotMeta, generation: Generation },
    /// The log durably names this generation, so older ones can be deleted.
    GenerationDurable(Generation),
    /// Flush the writes in memory, also if they are few.
    Flush,
    /// The flush thread has put an outcome into the queue `flushed`.
    FlushEnded,
    /// Rewrite the database file without unused space. The next flush does it, and starts at once.
    Rewrite,
}

/// How many minimum-size flushes of writes may collect while another flush runs.
const BACKLOG_FLUSHES: u64 = 4;

/// Writes are delayed as if a flush took at least this long.
const FLUSH_TIME_MIN: Duration = Duration::from_millis(500);

/// The longest wait for a flush before the thread checks whether the node stops.
const FLUSH_POLL: Duration = Duration::from_secs(1);

/// Progress is reported to the consensus thread at once after this many bytes of entries. It must be less than the
/// bytes that the consensus thread sends without hearing of progress.
const REPORT_BYTES: u64 = 1 << 20;

/// The consensus thread applies entries itself if together they have at most this many bytes.
const SHORT_BYTES_MAX: u64 = 256 << 10;

/// If entries that read the file take longer than this, waking the applier's thread costs little in comparison.
const SHORT_TIME_MAX: Duration = Duration::from_millis(1);

/// How long a clean stop waits for a flush. Service managers kill a process that takes 10 seconds to stop.
const STOP_WAIT: Duration = Duration::from_secs(5);
/// How often it checks meanwhile whether the disk is full.
const STOP_POLL: Duration = Duration::from_millis(50);

/// The state of the applier thread.
pub(crate) struct ApplierThread<N: Node, S> {
    pub(crate) shared: Arc<Shared<N>>,
    pub(crate) applier: Applier<S>,
    /// The current generation of the tables.
    pub(crate) database: Arc<FileDatabase>,
    /// The next flush also rewrites the file.
    pub(crate) should_rewrite: bool,
    /// The next flush does not wait for more writes.
    pub(crate) should_flush: bool,
    /// When the last flush began.
    pub(crate) flush_start: Instant,
    /// By how many bytes the tables had grown then.
    pub(crate) flush_growth_bytes: i64,
    /// The memory of the writes in the last flush, in bytes.
    pub(crate) flush_memory_bytes: u64,
    /// The size of the entries since then. The log keeps them at least until the next flush.
    pub(crate) unflushed_entry_bytes: u64,
    pub(crate) outputs: Vec<ApplierOutput>,
    pub(crate) last_report: LastReport,
    /// How long the last batch of entries took, on either thread.
    pub(crate) last_apply_time: Duration,
    /// The entry at which an earlier process stopped, until this one has applied it.
    pub(crate) fatal_index: Option<Index>,
    /// The panic of an entry that another thread has applied. The applier is not used any more.
    pub(crate) panic: Option<FatalError>,
}

/// The last report that woke the consensus thread.
#[derive(Debug, Default)]
pub(crate) struct LastReport {
    durable: Index,
    next_deadline: Option<ClusterTime>,
    /// Bytes of entries applied since then.
    bytes_applied: u64,
}

impl LastReport {
    /// True if the consensus thread must be woken. Applied entries alone can wait.
    fn must_report(
        &self,
        durable: Index,
        next_deadline: Option<ClusterTime>,
        now: ClusterTime,
    ) -> bool {
        let is_due = next_deadline.is_some_and(|deadline| deadline <= now);
        let has_changed = (durable, next_deadline) != (self.durable, self.next_deadline);
        is_due || has_changed || self.bytes_applied >= REPORT_BYTES
    }
}

/// Runs the applier's thread.
pub(crate) fn run<N: Node, S: StateMachine>(
    shared: &Shared<N>,
    applier: &Mutex<ApplierThread<N, S>>,
) {
    if let Err(error) = run_until_closed(shared, applier) {
        shared.inbox.push(Event::Fail(error));
        // The consensus thread fails all requests that wait for the tables.
        shared.queues.applier.close();
    }
    shared.queues.flushes.close();
    shared.queues.snapshots.close();
}

fn run_until_closed<N: Node, S: StateMachine>(
    shared: &Shared<N>,
    applier: &Mutex<ApplierThread<N, S>>,
) -> Result<(), FatalError> {
    let mut work = Vec::new();
    while shared.queues.applier.take(&mut work) {
        let mut applier = lock(applier);
        applier.allow_flushes_early(&work);
        for item in work.drain(..) {
            if shared.has_failed.load(Ordering::Acquire) {
                return Ok(());
            }
            applier.execute(item)?;
        }
        applier.begin_flush(false);
        applier.deliver_outputs();
    }
    if shared.has_failed.load(Ordering::Acquire) { Ok(()) } else { lock(applier).flush_all() }
}

impl<N: Node, S: StateMachine> ApplierThread<N, S> {
    /// Reads what an earlier process has left.
    pub(crate) fn prepare(&mut self) {
        self.update_flush_bytes();
        let fatal = fatal_entry(self.shared.layout.root()).ok().flatten();
        self.fatal_index = fatal.map(|fatal| fatal.id.index);
    }

    /// Takes the permissions to flush that follow entries in `work`, so that a flush can begin between those entries.
    /// A permission after a snapshot is about another log.
    fn allow_flushes_early(&mut self, work: &[ApplierWork]) {
        for item in work.iter().take_while(|item| !matches!(item, ApplierWork::Install { .. })) {
            if let ApplierWork::MayFlush(through) = item {
                self.applier.allow_flush(*through);
            }
        }
    }

    /// True if another thread may use the applier: its own has nothing to do, and the disk responds.
    pub(crate) fn may_perform_short(&self) -> bool {
        self.shared.queues.applier.is_receiver_idle()
            && self.fatal_index.is_none()
            && self.panic.is_none()
            && !self.is_flush_behind()
            && !self.shared.has_failed.load(Ordering::Acquire)
            && self.shared.log_disk.is_responsive(self.shared.clock)
    }

    /// Does the first items of `work` that fit into `budget`, and removes them. Adds a flush that does not fit.
    pub(crate) fn perform_short(&mut self, work: &mut Vec<ApplierWork>, budget: &Budget) {
        let mut count = 0;
        while let Some(item) = work.get_mut(count)
            && self.is_done_shortly(item, budget)
        {
            count += 1;
        }
        work.drain(..count);
        if self.applier.is_flush_long(self.must_force_flush()) {
            work.push(ApplierWork::Flush);
        } else {
            self.begin_flush(false);
        }
        self.deliver_outputs();
    }

    /// Does an item if it is short. Errors are left to the applier's thread, which finds the same one.
    fn is_done_shortly(&mut self, work: &mut ApplierWork, budget: &Budget) -> bool {
        match work {
            ApplierWork::Apply(entries) => self.apply_short(entries, budget),
            ApplierWork::MayFlush(through) => {
                self.applier.allow_flush(*through);
                true
            }
            ApplierWork::Read { ticket, index } => {
                self.applier.read(*ticket, *index, &mut self.outputs).is_ok()
            }
            _ => false,
        }
    }

    /// Applies entries up to the first one that is too long, and removes them. True if nothing is left for the
    /// applier's thread.
    fn apply_short(&mut self, entries: &mut Vec<Entry>, budget: &Budget) -> bool {
        // Long entries come in series, and the work of an attempt that is rolled back is lost.
        if bytes_of(entries) > SHORT_BYTES_MAX || self.was_last_batch_long() {
            return false;
        }
        let start = Instant::now();
        let limits = ShortLimits { work_max: SHORT_WORK_MAX, budget };
        let apply = || self.applier.apply_short(entries, limits, &mut self.outputs);
        let progress = match catch_unwind(AssertUnwindSafe(apply)) {
            Ok(Ok(progress)) => progress,
            Ok(Err(_)) => return false,
            Err(payload) => {
                self.panic = Some(broken_invariant(&*payload));
                return false;
            }
        };
        self.record_applied(&entries[..progress.applied], start);
        entries.drain(..progress.applied);
        progress.is_complete
    }

    /// Counted work does not show that rows came from the file, so the time counts too if the tables are not in memory.
    /// The consensus thread then parses the next requests while the applier's thread reads.
    fn was_last_batch_long(&self) -> bool {
        let Shared { metrics, limits, .. } = &*self.shared;
        let exceeds_cache = metrics.tables_used_bytes.get() > limits.tables_cache_bytes as u64
            && metrics.is_data_resident.get() == 0;
        self.applier.was_last_entry_long() || exceeds_cache && self.last_apply_time > SHORT_TIME_MAX
    }

    /// A view of what is applied now; nothing after an error.
    pub(crate) fn current_view(&mut self) -> Option<ReadView> {
        if self.panic.is_some() { None } else { self.applier.read_view().ok() }
    }

    fn execute(&mut self, work: ApplierWork) -> Result<(), FatalError> {
        if let Some(panic) = &self.panic {
            if let ApplierWork::Apply(entries) = &work {
                self.record_fatal_entry(entries, panic);
            }
            return Err(panic.clone());
        }
        match work {
            ApplierWork::Apply(entries) => self.apply(&entries),
            ApplierWork::MayFlush(through) => {
                self.applier.allow_flush(through);
                Ok(())
            }
            ApplierWork::Read { ticket, index } => {
                self.applier.read(ticket, index, &mut self.outputs)
            }
            ApplierWork::ReadLocal { ticket } => {
                let view = self.applier.read_view()?;
                self.shared.tickets.read_view(ticket, view);
                Ok(())
            }
            ApplierWork::Query { id, query } => {
                let result = S::query(&self.applier.read_view()?, query)?;
                self.shared.inbox.push(Event::Queried { id, result });
                Ok(())
            }
            ApplierWork::SendSnapshot { to } => {
                let view = self.applier.read_view()?;
                self.shared.queues.snapshots.push(SnapshotWork::Send { to, view });
                Ok(())
            }
            ApplierWork::Install { meta, generation } => self.install(&meta, generation),
            ApplierWork::GenerationDurable(generation) => {
                self.shared.generations.retire_before(generation);
                Ok(())
            }
            ApplierWork::FlushEnded => {
                let mut flushed = Vec::new();
                self.shared.queues.flushed.take_now(&mut flushed);
                self.finish_flushes(flushed)
            }
            ApplierWork::Flush => {
                self.should_flush = self.applier.applied().index > self.applier.durable();
                Ok(())
            }
            ApplierWork::Rewrite => {
                self.should_rewrite = true;
                Ok(())
            }
        }
    }

    /// Applies entries, with flushes in between if they write much. A few short entries can fill the memory.
    fn apply(&mut self, mut entries: &[Entry]) -> Result<(), FatalError> {
        loop {
            entries = &entries[self.apply_some(entries)?..];
            if entries.is_empty() {
                return Ok(());
            }
        }
    }

    /// Applies the first entries, and waits if their writes are too far ahead of the flushes. Returns their number.
    fn apply_some(&mut self, entries: &[Entry]) -> Result<usize, FatalError> {
        let start = Instant::now();
        let bytes_before = self.applier.active_bytes();
        let result = self.try_apply(entries);
        let entries = &entries[..*result.as_ref().unwrap_or(&entries.len())];
        self.record_applied(entries, start);
        // Responses are sent after each batch of entries, not after the whole queue.
        self.deliver_outputs();
        result?;
        self.begin_flush(false);
        self.delay_writes(bytes_before, bytes_of(entries))?;
        self.stall_writes()?;
        if self.is_oversized(self.applier.active_bytes()) {
            // These writes had to wait for an earlier flush.
            self.begin_flush(false);
            self.stall_writes()?;
        }
        Ok(entries.len())
    }

    /// Counts entries that were applied since `start`.
    fn record_applied(&mut self, entries: &[Entry], start: Instant) {
        self.last_apply_time = start.elapsed();
        let bytes = bytes_of(entries);
        self.unflushed_entry_bytes += bytes;
        self.last_report.bytes_applied += bytes;
        if let Some(traces) = &self.shared.traces {
            traces.report_applied(entries, SystemTime::now() - self.last_apply_time);
        }
        self.shared.metrics.apply_queue_bytes.sub(bytes);
        self.shared.metrics.entries_applied.add(entries.len() as u64);
    }

    /// Applies the first entries, and returns their number. If one fails, records which one.
    fn try_apply(&mut self, entries: &[Entry]) -> Result<usize, FatalError> {
        let growth_bytes_max = backlog_bytes_max(&self.shared.limits);
        let apply = || self.applier.apply_until(entries, growth_bytes_max, &mut self.outputs);
        let result = match catch_unwind(AssertUnwindSafe(apply)) {
            Ok(result) => result,
            Err(payload) => {
                self.record_fatal_entry(entries, &broken_invariant(&*payload));
                resume_unwind(payload)
            }
        };
        match &result {
            Err(error) => self.record_fatal_entry(entries, error),
            Ok(_)
                if self.fatal_index.is_some_and(|index| index <= self.applier.applied().index) =>
            {
                self.fatal_index = None;
                clear_fatal_entry(&self.shared.layout);
            }
            Ok(_) => {}
        }
        result
    }

    /// Records the entry that cannot be applied, because every restart will stop at it again.
    fn record_fatal_entry(&self, entries: &[Entry], error: &FatalError) {
        let next = self.applier.applied().index.next();
        let entry = entries.iter().find(|entry| entry.index() == next);
        // Errors of the disk, and entries of a newer version, are not caused by the entry itself.
        let is_caused_by_entry =
            !matches!(error, FatalError::Storage(_) | FatalError::NewerFormat { .. });
        if !is_caused_by_entry {
            return;
        }
        let Some(entry) = entry else {
            return;
        };
        let fatal = FatalEntry::new::<S>(entry, &error.to_string());
        let id = fatal.id;
        let what = &fatal.description;
        let folder = self.shared.layout.root().display();
        let advice = match fatal.write(&self.shared.layout) {
            Ok(()) => format!("`archipel doctor --dir {folder}` explains how to recover"),
            Err(error) => format!("this cannot be recorded in {folder}: {error}"),
        };
        self.shared.notices.send(&format!("Entry {id}, {what}, cannot be applied; {advice}."));
    }

    fn install(&mut self, meta: &SnapshotMeta, generation: Generation) -> Result<(), FatalError> {
        let database = self.shared.generations.get(generation);
        if let Some(limit) = self.shared.limits.resident {
            crate::resident::keep_resident(&database, limit);
        }
        let old_rows = self.database.row_cache();
        self.switch_database(database);
        // Readers may keep the old generation open for long, and the memory suffices for only one cache.
        old_rows.release(usize::MAX);
        self.applier.install(self.database.begin_read()?, meta, &mut self.outputs)?;
        self.update_flush_bytes();
        self.deliver_outputs();
        self.shared.inbox.push(Event::SnapshotInstalled { index: meta.last.index });
        Ok(())
    }

    fn switch_database(&mut self, database: Arc<FileDatabase>) {
        *lock(&self.shared.applied_database) = Arc::downgrade(&database);
        self.database = database;
    }

    fn finish_flushes(&mut self, flushed: Vec<FlushOutcome>) -> Result<(), FatalError> {
        // If a snapshot has replaced a generation meanwhile, its flushes no longer matter.
        for outcome in flushed {
            match outcome {
                FlushOutcome::Ended { database, result } => {
                    let (view, new_database) = result?;
                    if Arc::ptr_eq(&database, &self.database) {
                        self.applier.finish_flush(view, &mut self.outputs);
                        self.switch_database(new_database);
                        self.update_flush_bytes();
                    }
                }
                FlushOutcome::Rebase(rebase) if Arc::ptr_eq(&rebase.database, &self.database) => {
                    // Read views among the outputs would keep the old view.
                    self.deliver_outputs();
                    self.applier.replace_storage(|| rebase.wait_for_view())?;
                }
                FlushOutcome::Canceled(database) if Arc::ptr_eq(&database, &self.database) => {
                    self.applier.cancel_flush();
                    self.should_flush = true;
                }
                FlushOutcome::Rebase(_) | FlushOutcome::Canceled(_) => {}
            }
        }
        Ok(())
    }

    /// Sets how many bytes of writes collect before the next flush.
    fn update_flush_bytes(&mut self) {
        let bytes = flush_threshold(self.database.file().bytes(), &self.shared.limits);
        // The log keeps up to four times as many bytes until the flush.
        self.applier.set_flush_bytes(bytes.min(self.shared.space.flush_bytes_max() / 2));
    }

    /// True if the writes in memory may need as much disk space as a flush should, when so many of them copy a page.
    fn has_filled_flush_space(&self, writes: usize) -> bool {
        let bytes = self.applier.active_bytes();
        let needed = transaction_space(writes, bytes, self.shared.metrics.tables_file_bytes.get());
        needed >= self.shared.space.flush_bytes_max()
    }

    /// True if more writes could exceed the space on the disk. A flush that has no space itself delays nothing, because
    /// reads wait for all earlier entries.
    fn must_wait_for_space(&self) -> bool {
        // New pairs may split a page each. Other writes need only the space of their journal, if flushes have steps.
        let needs_pages = self.applier.growth_bytes() > self.flush_growth_bytes
            || !self.shared.space.allows_steps.load(Ordering::Relaxed);
        self.has_filled_flush_space(if needs_pages { self.applier.active_writes() } else { 0 })
            && self.shared.metrics.tables_lack_space.get() == 0
    }

    /// True if the next flush must not wait for more writes.
    fn must_force_flush(&self) -> bool {
        self.should_flush
            || self.should_rewrite
            || self.has_filled_flush_space(self.applier.active_writes())
    }

    fn begin_flush(&mut self, force: bool) {
        if let Some(flush) = self.applier.flush(force || self.must_force_flush()) {
            self.should_flush = false;
            self.flush_growth_bytes = flush.growth_bytes;
            self.flush_memory_bytes = flush.changes.bytes();
            let database = Arc::clone(&self.database);
            let rewrite = std::mem::take(&mut self.should_rewrite);
            self.shared.queues.flushes.push(FlushWork { database, flush, rewrite });
            self.flush_start = Instant::now();
            self.unflushed_entry_bytes = 0;
        }
        self.shared.has_held_flush.store(self.applier.has_waiting_flush(), Ordering::Relaxed);
    }

    /// Write delay: while the flush is behind, waits in proportion to what was written since `bytes_before`, or to
    /// the size of the entries if the log is short of space.
    fn delay_writes(&mut self, bytes_before: u64, entry_bytes: u64) -> Result<(), FatalError> {
        if !self.is_flush_behind() || self.shared.queues.applier.is_closed() {
            return Ok(());
        }
        let written_bytes = self.applier.active_bytes().saturating_sub(bytes_before);
        let room_bytes = backlog_bytes_max(&self.shared.limits).saturating_sub(bytes_before);
        let last_flush = Duration::from_millis(self.shared.metrics.table_flush_ms_last.get());
        let flush_time = last_flush.max(self.flush_start.elapsed()).max(FLUSH_TIME_MIN);
        let mut delay = write_delay(written_bytes, room_bytes, flush_time);
        if self.is_log_short_of_space() {
            let room_bytes = self.shared.space.flush_bytes_max();
            delay = delay.max(write_delay(entry_bytes, room_bytes, flush_time));
        }
        self.finish_flushes_within(delay.min(FLUSH_POLL))
    }

    /// Write stall: waits while writes collect faster than they can be flushed. Memory stays bounded, the applier's
    /// queue grows, and new requests are refused.
    fn stall_writes(&mut self) -> Result<(), FatalError> {
        while self.must_stall_writes() && !self.shared.queues.applier.closes_within(Duration::ZERO)
        {
            self.finish_flushes_within(FLUSH_POLL)?;
        }
        Ok(())
    }

    /// Waits for the end of a flush, at most for `wait`.
    fn finish_flushes_within(&mut self, wait: Duration) -> Result<(), FatalError> {
        let mut flushed = Vec::new();
        self.shared.queues.flushed.take_within(&mut flushed, wait);
        self.finish_flushes(flushed)
    }

    /// True if the log could use up the room before the flush ends. Writes of the same keys fill it, but no memory.
    fn is_log_short_of_space(&self) -> bool {
        let space = &self.shared.space;
        self.unflushed_entry_bytes >= space.flush_bytes_max()
            && space.gauge().room_bytes() > 0
            && self.shared.metrics.tables_lack_space.get() == 0
    }

    /// True while half of the writes that may collect wait for a flush, or the space for them is short.
    fn is_flush_behind(&self) -> bool {
        self.applier.is_flushing()
            && (self.applier.active_bytes() > backlog_bytes_max(&self.shared.limits) / 2
                || self.must_wait_for_space()
                || self.is_log_short_of_space())
    }

    /// True if writes of this size must be flushed before the next entry, which may write as much again. Without space
    /// for the flush, waiting would be of no use.
    fn is_oversized(&self, write_bytes: u64) -> bool {
        write_bytes > 2 * backlog_bytes_max(&self.shared.limits)
            && self.shared.metrics.tables_lack_space.get() == 0
    }

    /// True while more writes wait for a flush than may collect, or while an oversized flush runs.
    fn must_stall_writes(&self) -> bool {
        self.applier.is_flushing()
            && (self.applier.active_bytes() > backlog_bytes_max(&self.shared.limits)
                || self.is_oversized(self.flush_memory_bytes)
                || self.must_wait_for_space())
    }

    /// Sends responses and progress reports.
    fn deliver_outputs(&mut self) {
        let used = self.database.bytes_after(self.applier.growth_bytes());
        self.shared.metrics.tables_used_bytes.set(used.unwrap_or(u64::MAX));
        self.shared.metrics.unflushed_bytes.set(self.applier.active_bytes());
        self.shared.space.set_applied(self.applier.sizes());
        self.shared.metrics.is_flush_behind.set(u64::from(self.is_flush_behind()));
        for output in self.outputs.drain(..) {
            match output {
                ApplierOutput::Response { ticket, response } => {
                    self.shared.tickets.respond(ticket, response);
                }
                ApplierOutput::Forgotten { ticket } => self.shared.tickets.forgotten(ticket),
                ApplierOutput::KeyReused { ticket } => self.shared.tickets.key_reused(ticket),
                ApplierOutput::Refused { ticket, refusal } => {
                    self.shared.tickets.refused(ticket, refusal);
                }
                ApplierOutput::ReadReady { ticket, view } => {
                    self.shared.tickets.read_view(ticket, view);
                }
                ApplierOutput::Applied { index, durable, next_deadline } => {
                    self.shared.metrics.applied_index.set(index.0);
                    self.shared.metrics.durable_index.set(durable.0);
                    self.shared.published.set_applied(index);
                    let event = Event::Applied { index, durable, next_deadline };
                    if self.last_report.must_report(
                        durable,
                        next_deadline,
                        self.applier.cluster_time(),
                    ) {
                        self.last_report = LastReport { durable, next_deadline, bytes_applied: 0 };
                        self.shared.inbox.push(event);
                    } else {
                        self.shared.inbox.push_quietly(event);
                    }
                }
            }
        }
    }

    /// Flushes everything that may be flushed, for a clean stop.
    fn flush_all(&mut self) -> Result<(), FatalError> {
        let start = Instant::now();
        loop {
            self.begin_flush(true);
            if !self.applier.is_flushing() {
                return Ok(());
            }
            let flushed = self.wait_for_last_flush(start);
            if flushed.is_empty() {
                return Ok(());
            }
            self.finish_flushes(flushed)?;
        }
    }

    /// Waits for a flush. Returns nothing if the disk is full or too slow. Nothing is lost then, because the log
    /// contains everything.
    fn wait_for_last_flush(&self, start: Instant) -> Vec<FlushOutcome> {
        let mut flushed = Vec::new();
        while flushed.is_empty()
            && start.elapsed() < STOP_WAIT
            && self.shared.metrics.tables_lack_space.get() == 0
        {
            self.shared.queues.flushed.take_within(&mut flushed, STOP_POLL);
        }
        flushed
    }
}

/// Bytes of writes to collect for a flush: as many as the tables have, within the limits. A flush writes whole pages,
/// and in larger tables fewer of the changed keys share a page.
fn flush_threshold(tables_bytes: u64, limits: &Limits) -> u64 {
    tables_bytes.min(limits.flush_bytes_max).max(limits.flush_bytes)
}

/// Bytes of writes that may collect while a flush runs.
fn backlog_bytes_max(limits: &Limits) -> u64 {
    (BACKLOG_FLUSHES * limits.flush_bytes).max(2 * limits.flush_bytes_max)
}

/// The size of entries that wait to be applied.
pub(crate) fn bytes_of(entries: &[Entry]) -> u64 {
    entries.iter().map(Entry::size).sum()
}

#[cfg(test)]
mod tests {
    use super::{Limits, backlog_bytes_max, flush_threshold};

    #[test]
    fn larger_tables_are_flushed_in_larger_batches_within_the_limits() {
        let limits = Limits { flush_bytes: 10, flush_bytes_max: 30, ..Limits::default() };
        assert_eq!([0, 20, 1000].map(|bytes| flush_threshold(bytes, &limits)), [10, 20, 30]);
        assert_eq!(backlog_bytes_max(&limits), 60);
        let bounded = Limits { flush_bytes: 10, flush_bytes_max: 10, ..limits };
        assert_eq!((flush_threshold(1000, &bounded), backlog_bytes_max(&bounded)), (10, 40));
        // `flush_bytes` wins if it is larger than `flush_bytes_max`.
        let large = Limits { flush_bytes: 1000, ..bounded };
        assert_eq!(flush_threshold(0, &large), 1000);
    }
}
