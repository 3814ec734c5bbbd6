//! Resident data: a node with a memory limit keeps all rows of its tables in the row cache, for as long as they fit.
//!
//! The cache gets most of the node's memory, although requests and replies may also claim much of it for a while. So a
//! thread watches the memory of the process, and shrinks the cache when the limit comes near:
//!
//! ```text
//!   memory of the process ─▶ MemoryGuard ─▶ release or restore shards of the cache ─▶ preload rows from the file
//! ```
//! A server or a command that is about to allocate more than the margin below the limit does not rely on that thread,
//! but calls [`RowCache::make_room`] first.
//!
//! The thread also requests a flush when the writes pause, which moves the latest ones into the cache.
//!
//! `guard.rs` and `pause.rs` decide, `limit.rs` computes the sizes, and this file performs the work.

mod guard;
mod limit;
mod pause;

use std::{
    sync::{Arc, Weak},
    time::{Duration, Instant},
};

use ::storage::{PreloadPosition, PreloadProgress, ProcessLimit, RowCache};
use kernel::{DiskSpace, FatalError, Node};

use crate::{
    applier_thread::ApplierWork, database::FileDatabase, inbox::Event, mailbox::lock,
    shared::Shared,
};
use guard::{Adjustment, MemoryGuard};
pub use limit::{DataMemory, MemoryLimit};
use pause::PauseDetector;

/// How often the memory is measured once half of it is used. A process can hardly allocate the margin below its limit
/// in this time.
const SHORT_POLL: Duration = Duration::from_millis(10);
/// How often it is measured otherwise.
const LONG_POLL: Duration = Duration::from_millis(100);

/// How often the node frees the memory of deleted rows, checks whether its data fits, and updates the metrics.
const REPORT_INTERVAL: Duration = Duration::from_secs(1);

/// So many bytes of pairs are preloaded between two measurements, which takes a few milliseconds.
const PRELOAD_BYTES: usize = 1 << 20;

/// Gives the tables an empty resident cache for a process with this limit.
pub(crate) fn keep_resident(database: &FileDatabase, limit: MemoryLimit) {
    database.keep_resident(limit.row_cache_bytes());
    database.row_cache().set_process_limit(limit);
}

/// Releases as much of the cache as the process needs to allocate `bytes` more within its limit.
pub(crate) fn make_room<N: Node>(shared: &Shared<N>, bytes: u64) {
    let Some(database) = lock(&shared.applied_database).upgrade() else { return };
    database.row_cache().make_room(bytes);
}

impl ProcessLimit for MemoryLimit {
    fn excess_bytes(&self, bytes: u64) -> Option<u64> {
        let process_bytes = (self.measure)().unwrap_or(0).saturating_add(bytes);
        let excess_bytes =
            MemoryGuard::new(self.bytes, Instant::now()).excess_bytes(process_bytes)?;
        // The allocator's free memory counts towards the limit too.
        (self.purge)();
        Some(excess_bytes)
    }
}

/// The state of the thread that keeps the data resident.
pub(crate) struct ResidentThread<N: Node> {
    shared: Arc<Shared<N>>,
    limit: MemoryLimit,
    guard: MemoryGuard,
    pauses: PauseDetector,
    /// The cache that `preload` refers to. A rewritten file takes the cache over, but a snapshot gets a new one.
    cache: Weak<RowCache>,
    /// `None` once preloading has finished.
    preload: Option<PreloadPosition>,
    /// The tables that the node found at its start. Preloading waits for their verification, because the replay of the
    /// log is slow until the verification has filled the Bloom filters.
    first_generation: Weak<FileDatabase>,
    next_report: Instant,
}

impl<N: Node> ResidentThread<N> {
    pub(crate) fn new(shared: Arc<Shared<N>>, limit: MemoryLimit) -> Self {
        let now = Instant::now();
        let guard = MemoryGuard::new(limit.bytes, now);
        let pauses = PauseDetector::new(shared.limits.flush_bytes);
        let first_generation = lock(&shared.applied_database).clone();
        Self {
            shared,
            limit,
            guard,
            pauses,
            cache: Weak::new(),
            preload: None,
            first_generation,
            next_report: now,
        }
    }

    pub(crate) fn run(&mut self) {
        let mut wait = Duration::ZERO;
        while !self.shared.queues.resident.closes_within(wait) {
            let Some(database) = lock(&self.shared.applied_database).upgrade() else {
                return;
            };
            match self.step(&database) {
                Ok(next_wait) => wait = next_wait,
                // The file was replaced meanwhile, so its errors no longer matter.
                Err(_) if !self.shared.generations.contains(&database) => wait = SHORT_POLL,
                Err(error) => {
                    self.shared.inbox.push(Event::Fail(error));
                    return;
                }
            }
        }
    }

    /// Returns how long to wait before the next step.
    fn step(&mut self, database: &Arc<FileDatabase>) -> Result<Duration, FatalError> {
        let cache = Arc::downgrade(&database.row_cache());
        if !self.cache.ptr_eq(&cache) {
            self.cache = cache;
            self.preload = Some(PreloadPosition::default());
        }
        let process_bytes = (self.limit.measure)().unwrap_or(0);
        self.adjust_cache(database, process_bytes);
        let now = Instant::now();
        if now >= self.next_report {
            self.next_report = now + REPORT_INTERVAL;
            // Otherwise the memory of deleted rows would keep released shards from being restored.
            database.row_cache().shrink();
            self.report(database);
        }
        self.flush_if_paused();
        if self.may_preload(database)
            && let Some(position) = &mut self.preload
        {
            match database.preload(position, PRELOAD_BYTES)? {
                PreloadProgress::Unfinished => return Ok(Duration::ZERO),
                PreloadProgress::Postponed => return Ok(SHORT_POLL),
                PreloadProgress::Finished => self.preload = None,
            }
        }
        Ok(if process_bytes > self.limit.bytes / 2 { SHORT_POLL } else { LONG_POLL })
    }

    fn flush_if_paused(&mut self) {
        let Shared { metrics, queues, .. } = &*self.shared;
        let applied_index = metrics.applied_index.get();
        if self.pauses.should_flush(applied_index, metrics.unflushed_bytes.get(), Instant::now()) {
            queues.applier.push(ApplierWork::Flush);
        }
    }

    fn may_preload(&self, database: &Arc<FileDatabase>) -> bool {
        let Shared { metrics, space, .. } = &*self.shared;
        let is_first_generation = self.first_generation.ptr_eq(&Arc::downgrade(database));
        let awaits_verification = is_first_generation && metrics.tables_verified.get() == 0;
        // Space is reclaimed by compacting the file, which is impossible while a read transaction is open.
        let lacks_space =
            space.gauge().level() >= DiskSpace::Tight || metrics.tables_lack_space.get() != 0;
        !awaits_verification && !lacks_space
    }

    fn adjust_cache(&mut self, database: &FileDatabase, process_bytes: u64) {
        match self.guard.adjust(process_bytes, Instant::now()) {
            Adjustment::None => {}
            Adjustment::Release(bytes) => {
                (self.limit.purge)();
                database.row_cache().release(usize::try_from(bytes).unwrap_or(usize::MAX));
            }
            Adjustment::Restore(bytes) => {
                if database.row_cache().restore(usize::try_from(bytes).unwrap_or(usize::MAX)) {
                    self.preload = Some(PreloadPosition::default());
                }
            }
        }
    }

    /// Publishes whether the data fits into the cache, and whether the cache holds it.
    fn report(&self, database: &FileDatabase) {
        let data_bytes = self.shared.metrics.tables_used_bytes();
        let usage = database.row_cache().usage();
        let memory = self.limit.assess(data_bytes, usage);
        *lock(&self.shared.metrics.data_memory) = Some(memory);
        // The cache lacks the writes since the last flush, and rows that are too long for it.
        let is_mostly_cached = usage.pair_bytes > data_bytes / 2;
        let is_resident =
            usage.has_room_for(data_bytes) && self.preload.is_none() && is_mostly_cached;
        self.shared.metrics.is_data_resident.set(u64::from(is_resident));
    }
}
