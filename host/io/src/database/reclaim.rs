//! [`Reclaimer`]: returns the space of deleted data to a disk that is nearly full. It runs on the flush thread.
//!
//! redb reuses free pages, but neither reports their number nor prefers them to never-written parts of its file. So
//! only space that has been returned to the file system counts as free. Compaction blocks reads, so it runs only
//! shortly before growth is refused, while growth is refused, and after deletions that are large compared with the
//! remaining space.

use std::{
    sync::Arc,
    time::{Duration, Instant},
};

use ::storage::{DatabaseFile, PackPosition, ShrinkTrigger};
use kernel::{DiskSpace, FatalError, Node};

use super::{FileDatabase, rebase::rebase};
use crate::shared::Shared;

/// The minimum pause after an attempt, as a multiple of that attempt's duration.
const PAUSE_RATIO: u32 = 4;

/// The pause doubles within these limits as long as the tables hardly change.
const PAUSE_MIN: Duration = Duration::from_millis(200);
const PAUSE_MAX: Duration = Duration::from_secs(600);

/// How long a compaction waits for reads in progress, and how often it checks.
const READERS_TIMEOUT: Duration = Duration::from_millis(300);
const READERS_POLL: Duration = Duration::from_millis(5);

/// How many attempts follow a large deletion if none of them returns space. Reads that began before the flush keep the
/// deleted pages in use for a moment. Further attempts are useless, because scattered deletions free no page at all.
const ATTEMPTS_MAX: u32 = 4;

/// How long pages are packed before flushes get a turn.
const PACK_TIME: Duration = Duration::from_secs(1);

/// Free space for the transactions of a compaction, in bytes.
const COMPACTION_BYTES: u64 = 2 << 20;

/// A file is compacted if at least `1 / COMPACTED_ONE_IN` of its bytes are free.
const COMPACTED_ONE_IN: u64 = 64;

/// Pages are packed if at least `1 / PACKED_ONE_IN` of the data was deleted.
const PACKED_ONE_IN: u64 = 16;

/// The state that is kept between attempts to reclaim space.
#[derive(Debug)]
pub(super) struct Reclaimer {
    last_end: Instant,
    last_took: Duration,
    pause: Duration,
    /// The space that flushes have needed since the last attempt, in bytes.
    flushed_bytes: u64,
    /// The free bytes that the last compaction could not return.
    leftover_bytes: u64,
    /// The size of the keys and values after the last flush. Deletions that are only in memory have freed no page.
    data_bytes: u64,
    /// The maximum of `data_bytes` since pages were last packed.
    data_bytes_max: u64,
    /// The maximum of `data_bytes` since the last compaction, or since the attempts at one were given up.
    recent_data_bytes_max: u64,
    /// The attempts that have returned no space since the last large deletion.
    attempts: u32,
    packing: Option<PackPosition>,
    /// False until this process has first counted the pages in use.
    has_counted_pages: bool,
}

impl Reclaimer {
    pub(super) fn new(data_bytes: u64) -> Self {
        Self {
            last_end: Instant::now(),
            last_took: Duration::ZERO,
            pause: Duration::ZERO,
            flushed_bytes: 0,
            leftover_bytes: 0,
            data_bytes,
            data_bytes_max: 0,
            recent_data_bytes_max: 0,
            attempts: 0,
            packing: None,
            has_counted_pages: false,
        }
    }

    /// Records a transaction that may need `bytes` of space.
    pub(super) const fn record_transaction(&mut self, bytes: u64) {
        self.flushed_bytes = self.flushed_bytes.saturating_add(bytes);
    }

    /// Records the size of the data after a flush, if that is known.
    pub(super) fn record_data(&mut self, data_bytes: Option<u64>) {
        self.data_bytes = data_bytes.unwrap_or(self.data_bytes);
    }

    /// Measures the disk space, and reclaims space if that is needed and an attempt is due.
    pub(super) fn run<N: Node>(
        &mut self,
        shared: &Shared<N>,
        database: &Arc<FileDatabase>,
    ) -> Result<(), FatalError> {
        shared.measure_space();
        let data_bytes = self.data_bytes;
        self.data_bytes_max = self.data_bytes_max.max(data_bytes);
        self.recent_data_bytes_max = self.recent_data_bytes_max.max(data_bytes);
        if is_urgent(shared) {
            shared.end_backups(0);
        } else {
            self.packing = None;
            let deleted_min = shared.space.flush_bytes_max();
            if self.recent_data_bytes_max - data_bytes < deleted_min {
                self.attempts = 0;
                return Ok(());
            }
        }
        if self.flushed_bytes >= shared.space.reserve_bytes / 128 {
            self.pause = Duration::ZERO;
        }
        let was_packing = self.packing.is_some();
        if was_packing && self.pack(shared, database)? {
            return Ok(());
        }
        let is_due = was_packing && self.packing.is_none()
            || self.last_end.elapsed() >= self.pause.max(PAUSE_RATIO * self.last_took);
        if !is_due || !shared.make_room(COMPACTION_BYTES) {
            return Ok(());
        }
        if !is_urgent(shared) {
            // The applier may still hold its view from before the flush, so the deleted pages would count as in use.
            rebase(shared, database, || Ok(()))?;
            self.attempts += 1;
        }
        let start = Instant::now();
        if self.compact(shared, database)? || self.attempts == ATTEMPTS_MAX {
            self.recent_data_bytes_max = data_bytes;
            self.attempts = 0;
        }
        self.last_end = Instant::now();
        self.last_took = start.elapsed();
        self.pause = (2 * self.pause).clamp(PAUSE_MIN, PAUSE_MAX);
        self.flushed_bytes = 0;
        shared.measure_space();
        self.plan_packing(shared);
        Ok(())
    }

    /// Starts packing pages if growth is still refused after deletions, because scattered deletions free no whole page.
    fn plan_packing<N: Node>(&mut self, shared: &Shared<N>) {
        let data_bytes = self.data_bytes;
        let deleted_min = (data_bytes / PACKED_ONE_IN).max(shared.space.reserve_bytes / 8);
        if shared.space.gauge().level() >= DiskSpace::Low
            && self.packing.is_none()
            && self.data_bytes_max.saturating_sub(data_bytes) >= deleted_min
        {
            self.data_bytes_max = data_bytes;
            self.packing = Some(PackPosition::default());
        }
    }

    /// Packs pages for a limited time. Returns false if packing has finished, or needs a compaction to make room first.
    fn pack<N: Node>(
        &mut self,
        shared: &Shared<N>,
        database: &Arc<FileDatabase>,
    ) -> Result<bool, FatalError> {
        // A backup would pin all old pages.
        shared.end_backups(u64::MAX);
        let start = Instant::now();
        let step_bytes = shared.space.reserve_bytes / 32;
        while let Some(position) = &self.packing {
            if !shared.make_room(shared.space.reserve_bytes / 4) {
                return Ok(false);
            }
            self.packing = database.pack(position, step_bytes)?;
            rebase(shared, database, || Ok(()))?;
            if self.packing.is_some() && start.elapsed() >= PACK_TIME {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Compacts the file if that returns enough space. Returns true if the file was compacted.
    fn compact<N: Node>(
        &mut self,
        shared: &Shared<N>,
        database: &Arc<FileDatabase>,
    ) -> Result<bool, FatalError> {
        let file = database.file();
        let allocated = database.allocated_bytes()?;
        if !std::mem::replace(&mut self.has_counted_pages, true) {
            // Pages that are less than half full indicate deletions from before this process started.
            self.data_bytes_max = self.data_bytes_max.max(allocated / 2);
        }
        let free = file.disk_bytes().saturating_sub(allocated);
        self.leftover_bytes = self.leftover_bytes.min(free);
        let gain_min = match shared.metrics.tables_lack_space.get() {
            0 => (allocated / COMPACTED_ONE_IN).max(shared.space.reserve_bytes / 16),
            _ => COMPACTION_BYTES,
        };
        // Compaction needs space for the file's holes, because it moves pages into them before it truncates the file.
        if free - self.leftover_bytes < gain_min
            || !shared.make_room(COMPACTION_BYTES + file.hole_bytes_before(allocated))
        {
            return Ok(false);
        }
        if is_urgent(shared) {
            shared.end_backups(u64::MAX);
        }
        let mut is_compacted = false;
        rebase(shared, database, || {
            is_compacted = retry_while_read(shared, || database.compact())?;
            if is_compacted {
                self.leftover_bytes = file.disk_bytes().saturating_sub(allocated);
                shared.metrics.tables_file_bytes.set(file.bytes());
            }
            Ok(())
        })?;
        Ok(is_compacted)
    }
}

/// Frees the pages that the last step of a flush has replaced, and shrinks the file if the next steps need that.
pub(super) fn shrink_between_steps<N: Node>(
    shared: &Shared<N>,
    database: &Arc<FileDatabase>,
    trigger: &mut ShrinkTrigger,
) -> Result<(), FatalError> {
    rebase(shared, database, || {
        if trigger.is_due(shared.available_bytes()) {
            shared.end_backups(u64::MAX);
            shared.space.release_ballast(u64::MAX);
            retry_while_read(shared, || database.shrink(trigger))?;
        }
        Ok(())
    })
}

/// Retries an attempt that fails while the file has a reader. Returns false if the reads take too long.
fn retry_while_read<N: Node>(
    shared: &Shared<N>,
    mut attempt: impl FnMut() -> Result<bool, FatalError>,
) -> Result<bool, FatalError> {
    let start = Instant::now();
    while !attempt()? {
        if start.elapsed() > READERS_TIMEOUT || shared.queues.flushes.closes_within(READERS_POLL) {
            return Ok(false);
        }
    }
    Ok(true)
}

/// True if growth is refused or will be soon, or a flush waits for space.
fn is_urgent<N: Node>(shared: &Shared<N>) -> bool {
    shared.space.is_nearly_used(0) || shared.metrics.tables_lack_space.get() != 0
}
