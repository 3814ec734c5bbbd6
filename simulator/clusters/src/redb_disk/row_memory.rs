//! [`RowMemory`]: the memory that a simulated node gives to its row cache.
//!
//! Results must not depend on a node's memory. So each node draws a new size whenever it opens a generation. Between
//! flushes it releases and restores parts of the cache and preloads rows, as a host does when its memory changes.

use kernel::{FatalError, Rng};
use storage::{DatabaseFile, PreloadPosition, PreloadProgress, TablesDatabase};

/// The sizes of a resident cache: for a few rows, for a part of the usual data, and for all of it. With `None`, a node
/// caches only hot rows.
const RESIDENT_BYTES: [Option<usize>; 4] = [None, Some(4 << 10), Some(16 << 10), Some(1 << 20)];

/// The most bytes of pairs that are preloaded before one flush.
const PRELOAD_BYTES_MAX: u64 = 4 << 10;

#[derive(Debug)]
pub(super) struct RowMemory {
    rng: Rng,
    /// `None` if the cache is not resident, or preloading has finished.
    preload: Option<PreloadPosition>,
    is_resident: bool,
}

impl RowMemory {
    pub(super) fn new(seed: u64) -> Self {
        Self { rng: Rng::new(seed), preload: None, is_resident: false }
    }

    /// Chooses the cache of a generation that was just opened or created.
    pub(super) fn assign(&mut self, database: &TablesDatabase<impl DatabaseFile>) {
        let bytes = *self.rng.pick(&RESIDENT_BYTES).expect("the list is not empty");
        if let Some(bytes) = bytes {
            database.keep_resident(bytes);
        }
        self.is_resident = bytes.is_some();
        self.preload = self.is_resident.then(PreloadPosition::default);
    }

    /// Does what a host may do to the cache between two flushes.
    pub(super) fn vary(
        &mut self,
        database: &TablesDatabase<impl DatabaseFile>,
    ) -> Result<(), FatalError> {
        if !self.is_resident {
            return Ok(());
        }
        if self.rng.ratio(1, 10) {
            database.row_cache().release(1);
        }
        if self.rng.ratio(1, 5) && database.row_cache().restore(usize::MAX) {
            self.preload = Some(PreloadPosition::default());
        }
        if let Some(position) = &mut self.preload {
            let bytes = usize::try_from(self.rng.below(PRELOAD_BYTES_MAX)).unwrap_or(usize::MAX);
            if database.preload(position, bytes)? == PreloadProgress::Finished {
                self.preload = None;
            }
        }
        Ok(())
    }
}
