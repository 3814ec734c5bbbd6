//! The flush thread writes flushes to the database, so the applier never waits for the disk. Between them it measures
//! the space on the disk, and reclaims some if that is short.
//!
//! A flush that does not fit goes back to the applier, which merges it with the writes since. So deletions never wait
//! behind it: they make it smaller.

use std::{
    sync::{Arc, Weak},
    time::{Duration, Instant as SystemInstant},
};

use ::storage::ShrinkTrigger;
use kernel::{DiskSpace, DurableView, FatalError, Node, tables::Flush};

use super::{
    FileDatabase,
    flush_plan::{FlushPlan, OVERHEAD_BYTES, space_at_once},
    rebase::Rebase,
    reclaim::{Reclaimer, shrink_between_steps},
    rewrite,
    yielding::set_hurried,
};
use crate::{
    applier_thread::ApplierWork, file_system::free_bytes, inbox::Event, running::lower_priority,
    shared::Shared,
};

/// How often the space on the disk is measured while there is no flush.
const SPACE_POLL: Duration = Duration::from_millis(250);

/// While space is tight, the tables are flushed at least this often: only then do deletions and the log return theirs.
const TIGHT_FLUSH_INTERVAL: Duration = Duration::from_secs(1);

/// Fewer bytes of writes are freed in no time.
const SLOW_DROP_BYTES: u64 = 2 << 20;

/// By then, most reads that began before the flush have finished.
const READER_TIMEOUT: Duration = Duration::from_millis(100);

/// Databases up to this size are copied within about a second, in bytes.
const QUICK_REWRITE_BYTES: u64 = 64 << 20;

/// A file has too much unused space if it exceeds this size plus `UNUSED_RATIO` times its data, in bytes.
const UNUSED_BYTES_MIN: u64 = 32 << 20;
const UNUSED_RATIO: u64 = 4;

/// A flush to be written.
#[derive(Debug)]
pub(crate) struct FlushWork {
    pub(crate) database: Arc<FileDatabase>,
    pub(crate) flush: Flush,
    /// Also rewrite the file afterwards, without unused space.
    pub(crate) rewrite: bool,
}

/// The view after a flush, and its database: a new one if the file was rewritten.
type Flushed = (Arc<dyn DurableView>, Arc<FileDatabase>);

/// What the applier gets from the flush thread.
#[derive(Debug)]
pub(crate) enum FlushOutcome {
    /// A flush has ended.
    Ended { database: Arc<FileDatabase>, result: Result<Flushed, FatalError> },
    /// A flush does not fit on the disk, and nothing of it was written.
    Canceled(Arc<FileDatabase>),
    /// The applier is to give up its view for a newer one.
    Rebase(Rebase),
}

/// The state of the flush thread.
pub(crate) struct FlushThread<N: Node> {
    shared: Arc<Shared<N>>,
    reclaimer: Reclaimer,
    /// When a flush has last ended or was requested.
    last_flush: SystemInstant,
    /// The generation whose last flush was canceled. Its writes still lack space.
    canceled: Weak<FileDatabase>,
}

impl<N: Node> FlushThread<N> {
    pub(crate) fn new(shared: Arc<Shared<N>>) -> Self {
        let reclaimer = Reclaimer::new(shared.metrics.tables_used_bytes());
        Self { reclaimer, shared, last_flush: SystemInstant::now(), canceled: Weak::new() }
    }

    pub(crate) fn run(&mut self) {
        lower_priority();
        let mut flushes = Vec::new();
        while self.shared.queues.flushes.take_within(&mut flushes, SPACE_POLL) {
            for work in flushes.drain(..) {
                let result = self.execute(&work);
                let is_abandoned = result.is_err() && self.shared.has_abandoned_flush();
                if is_abandoned || matches!(result, Ok(None)) && self.is_stopping() {
                    return;
                }
                let Some(result) = result.transpose() else {
                    self.canceled = Arc::downgrade(&work.database);
                    self.shared.queues.flushed.push(FlushOutcome::Canceled(work.database));
                    if work.rewrite {
                        self.shared.queues.applier.push(ApplierWork::Rewrite);
                    }
                    self.shared.queues.applier.push(ApplierWork::FlushEnded);
                    continue;
                };
                self.canceled = Weak::new();
                self.shared.metrics.tables_lack_space.set(0);
                self.shared.measure_space();
                self.last_flush = SystemInstant::now();
                let has_failed = result.is_err();
                let outcome = FlushOutcome::Ended { database: work.database, result };
                self.shared.queues.flushed.push(outcome);
                self.shared.queues.applier.push(ApplierWork::FlushEnded);
                if has_failed {
                    return;
                }
                self.drop_after_readers(work.flush);
            }
            if let Err(error) = self.maintain_space() {
                if !self.shared.has_abandoned_flush() {
                    self.shared.inbox.push(Event::Fail(error));
                }
                return;
            }
        }
    }

    fn is_stopping(&self) -> bool {
        self.shared.queues.flushes.is_closed()
    }

    fn maintain_space(&mut self) -> Result<(), FatalError> {
        if self.shared.queues.applier.is_closed() {
            return Ok(());
        }
        let Some(database) = self.shared.generations.current() else {
            return Ok(());
        };
        self.reclaimer.run(&self.shared, &database)?;
        if !self.canceled.ptr_eq(&Arc::downgrade(&database)) {
            self.shared.metrics.tables_lack_space.set(0);
        }
        if self.shared.space.gauge().level() >= DiskSpace::Tight
            && self.last_flush.elapsed() >= TIGHT_FLUSH_INTERVAL
        {
            self.last_flush = SystemInstant::now();
            self.shared.queues.applier.push(ApplierWork::Flush);
        }
        Ok(())
    }

    /// Freeing so many writes takes tens of milliseconds, and whoever drops the last reference does it. That must be
    /// neither the applier nor a request.
    fn drop_after_readers(&self, flush: Flush) {
        if flush.changes.bytes() >= SLOW_DROP_BYTES {
            self.shared.queues.flushes.closes_within(READER_TIMEOUT);
        }
        drop(flush);
    }

    /// Writes a flush. `None` if it was given up: it does not fit, the node stops, or a snapshot has replaced the
    /// tables.
    fn execute(&mut self, work: &FlushWork) -> Result<Option<Flushed>, FatalError> {
        let start = SystemInstant::now();
        if !self.commit(work)? {
            return Ok(None);
        }
        self.reclaimer.record_data(work.database.bytes_after(work.flush.growth_bytes));
        let took_ms = u64::try_from(start.elapsed().as_millis()).unwrap_or(u64::MAX);
        self.shared.metrics.table_flush_ms_last.set(took_ms);
        self.shared.metrics.table_flushes.add(1);
        self.shared.metrics.table_flush_times.add(start.elapsed());
        let mut database = Arc::clone(&work.database);
        if work.rewrite || has_much_unused_space(work) {
            database = self.rewrite(work)?;
        }
        if work.rewrite {
            self.shared.metrics.tables_rewritten.add(1);
        }
        self.shared.metrics.tables_file_bytes.set(database.file().bytes());
        Ok(Some((database.begin_read()?, database)))
    }

    /// Commits a flush: in steps, if the pages that it copies could use up the room. False if it was given up.
    fn commit(
        &mut self,
        FlushWork { database, flush, .. }: &FlushWork,
    ) -> Result<bool, FatalError> {
        let needed = space_at_once(database, flush);
        // The log has one more segment for a moment whenever it begins a new one. That must not use up the room.
        if self.shared.space.is_nearly_used(needed + self.shared.limits.segment_bytes) {
            self.shared.end_backups(needed);
        }
        // On a small disk few writes may collect during a flush, so requests soon wait for it.
        set_hurried(self.shared.space.flush_bytes_max() < 4 * self.shared.limits.flush_bytes_max);
        let plan = FlushPlan::new(&self.shared, database, flush)?;
        while !plan.fits(&self.shared) {
            if !self.wait_and_reclaim(database)?
                || self.shared.metrics.applied_index.get() > flush.meta.applied.index.0
            {
                return Ok(false);
            }
        }
        self.shared.metrics.tables_lack_space.set(0);
        self.reclaimer.record_transaction(needed);
        self.shared.space.with_claim(plan.needed_bytes, || {
            self.shared.make_room(plan.needed_bytes);
            match &plan.journal {
                Some(journal) => database.commit_journal(journal),
                None => database.commit(flush),
            }
        })?;
        if plan.journal.is_some() { self.commit_steps(database) } else { Ok(true) }
    }

    /// Moves a journal into place. False if the node stops, or a snapshot has replaced the tables.
    fn commit_steps(&mut self, database: &Arc<FileDatabase>) -> Result<bool, FatalError> {
        let mut trigger = ShrinkTrigger::default();
        while !self.is_stopping() {
            shrink_between_steps(&self.shared, database, &mut trigger)?;
            self.shared.measure_space();
            let step_bytes = self.shared.space.flush_bytes_max();
            if self.shared.make_room(step_bytes.saturating_add(OVERHEAD_BYTES)) {
                self.shared.metrics.tables_lack_space.set(0);
                self.reclaimer.record_transaction(step_bytes);
                if !database.commit_step(step_bytes)? {
                    return Ok(true);
                }
            } else if !self.wait_and_reclaim(database)? {
                break;
            }
        }
        Ok(false)
    }

    /// Rewrites the file. Returns the old database if there is too little space for a second file.
    fn rewrite(&self, work: &FlushWork) -> Result<Arc<FileDatabase>, FatalError> {
        let database = &work.database;
        let used = database.bytes_after(work.flush.growth_bytes).unwrap_or(u64::MAX);
        let bytes = database.file().bytes().min(used.saturating_mul(UNUSED_RATIO));
        if free_bytes(database.file().folder())
            .is_ok_and(|free_bytes| free_bytes < bytes + OVERHEAD_BYTES)
        {
            if work.rewrite {
                self.shared.notices.send(
                    "The tables file is not compacted: there is too little free space for a second file.",
                );
            }
            return Ok(Arc::clone(database));
        }
        match rewrite(database, self.shared.limits.tables_cache_bytes)? {
            Ok(new) => {
                self.shared.generations.replace(database, &new);
                Ok(new)
            }
            Err(reason) => {
                self.shared.notices.send(&format!("The tables file is not compacted: {reason}."));
                Ok(Arc::clone(database))
            }
        }
    }

    /// Waits a moment for space, and tries to get some back. False if the node stops, or a snapshot has replaced the
    /// tables.
    fn wait_and_reclaim(&mut self, database: &Arc<FileDatabase>) -> Result<bool, FatalError> {
        if !self.shared.generations.contains(database) || !self.shared.wait_for_space() {
            return Ok(false);
        }
        self.shared.end_backups(u64::MAX);
        self.reclaimer.run(&self.shared, database)?;
        Ok(true)
    }
}

/// True if the file has much unused space, and rewriting it takes so little time that nobody has to wait.
fn has_much_unused_space(work: &FlushWork) -> bool {
    let used = work.database.bytes_after(work.flush.growth_bytes);
    used.is_some_and(|used| {
        used <= QUICK_REWRITE_BYTES
            && work.database.file().bytes() > UNUSED_BYTES_MIN + UNUSED_RATIO * used
    })
}
