//! The flush thread writes flushes to the database, so the applier never waits for the disk.

use std::{
    sync::Arc,
    time::{Duration, Instant as SystemInstant},
};

use kernel::{DurableView, FatalError, Node, tables::Flush};

use super::{FileDatabase, rewrite};
use crate::{
    applier_thread::ApplierWork, disk::free_bytes, running::lower_priority, shared::Shared,
};

/// By then, most reads that began before the flush have finished.
const READER_TIMEOUT: Duration = Duration::from_millis(100);

/// Disk space that a flush may need in addition to its data, in bytes.
const OVERHEAD_BYTES: u64 = 4 << 20;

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

/// The result of a flush.
#[derive(Debug)]
pub(crate) struct FlushOutcome {
    pub(crate) database: Arc<FileDatabase>,
    /// The view after the flush, and its database: a new one if the file was rewritten.
    pub(crate) result: Result<(Arc<dyn DurableView>, Arc<FileDatabase>), FatalError>,
}

/// The state of the flush thread.
pub(crate) struct FlushThread<N: Node> {
    pub(crate) shared: Arc<Shared<N>>,
}

impl<N: Node> FlushThread<N> {
    pub(crate) fn run(&self) {
        lower_priority();
        let mut flushes = Vec::new();
        while self.shared.queues.flushes.take(&mut flushes) {
            for work in flushes.drain(..) {
                if !self.wait_for_space(&work) {
                    return;
                }
                let result = self.execute(&work);
                if result.is_err() && self.shared.has_abandoned_flush() {
                    return;
                }
                self.shared.metrics.tables_lack_space.set(0);
                self.shared.queues.flushed.push(FlushOutcome { database: work.database, result });
                self.shared.queues.applier.push(ApplierWork::FlushEnded);
                self.drop_after_readers(work.flush);
            }
        }
    }

    /// Freeing so many writes takes tens of milliseconds, and whoever drops the last reference does it. That must be
    /// neither the applier nor a request.
    fn drop_after_readers(&self, flush: Flush) {
        self.shared.queues.flushes.closes_within(READER_TIMEOUT);
        drop(flush);
    }

    fn execute(
        &self,
        work: &FlushWork,
    ) -> Result<(Arc<dyn DurableView>, Arc<FileDatabase>), FatalError> {
        let start = SystemInstant::now();
        work.database.commit(&work.flush)?;
        let took_ms = u64::try_from(start.elapsed().as_millis()).unwrap_or(u64::MAX);
        self.shared.metrics.table_flush_ms_last.set(took_ms);
        self.shared.metrics.table_flushes.add(1);
        self.shared.metrics.table_flush_times.add(start.elapsed());
        let mut database = Arc::clone(&work.database);
        if work.rewrite || has_much_unused_space(work) {
            database = self.rewrite(&database)?;
        }
        if work.rewrite {
            self.shared.metrics.tables_rewritten.add(1);
        }
        self.shared.metrics.tables_file_bytes.set(database.file().bytes());
        Ok((database.begin_read()?, database))
    }

    /// Rewrites the file. Returns the old database if there is too little space for a second file.
    fn rewrite(&self, database: &Arc<FileDatabase>) -> Result<Arc<FileDatabase>, FatalError> {
        let bytes = database.file().bytes();
        if free_bytes(database.file().folder())
            .is_ok_and(|free_bytes| free_bytes < bytes + OVERHEAD_BYTES)
        {
            self.shared.notices.send(
                "The tables file is not compacted: there is too little free space for a second file.",
            );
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

    /// Waits until there is probably enough space for the flush. A flush that ran out of space halfway would hold on to
    /// all that is left. Returns false if the node stops meanwhile.
    fn wait_for_space(&self, work: &FlushWork) -> bool {
        let (folder, needed) =
            (work.database.file().folder(), flush_space(work.flush.changes.bytes()));
        while free_bytes(folder).is_ok_and(|free_bytes| free_bytes < needed) {
            if !self.shared.wait_for_space() {
                return false;
            }
        }
        self.shared.metrics.tables_lack_space.set(0);
        true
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

/// Disk space in bytes for a flush of `bytes`. redb rounds the pages of a large value up to a power of two.
pub(crate) const fn flush_space(bytes: u64) -> u64 {
    OVERHEAD_BYTES + 2 * bytes
}
