//! Preloading: fills a resident row cache from the file, a few pairs at a time, while the node serves requests.

use std::ops::ControlFlow;

use kernel::FatalError;

use crate::{
    DatabaseFile, TablesDatabase, catch_panics::catch_panics, row_cache::Preloaded,
    runs::for_each_version,
};

/// The key at which preloading continues. The default is the first key.
#[derive(Clone, Debug, Default)]
pub struct PreloadPosition(Vec<u8>);

/// The outcome of [`TablesDatabase::preload`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PreloadProgress {
    /// More pairs remain.
    Unfinished,
    /// A flush or a compaction is in progress, so nothing was read.
    Postponed,
    /// All pairs were read, or the cache is full.
    Finished,
}

impl<P: DatabaseFile> TablesDatabase<P> {
    /// Loads about `bytes` of pairs into the row cache, and advances `position`. Each call uses a read transaction of
    /// its own, so preloading keeps no old pages in the file. It never waits for a flush or a compaction.
    ///
    /// # Errors
    /// A [`FatalError`] if the tables cannot be read.
    pub fn preload(
        &self,
        position: &mut PreloadPosition,
        bytes: usize,
    ) -> Result<PreloadProgress, FatalError> {
        catch_panics(self.file(), || {
            let Some(trees) = self.try_open_trees()? else {
                return Ok(PreloadProgress::Postponed);
            };
            let mut read_bytes = 0;
            let mut stored = 0;
            let mut refused = 0;
            let has_read_all = for_each_version(trees.ranges(&position.0, None)?, |pair| {
                if !pair.is_newest {
                    return Ok(ControlFlow::Continue(()));
                }
                pair.key.clone_into(&mut position.0);
                if read_bytes > bytes {
                    return Ok(ControlFlow::Break(()));
                }
                read_bytes += pair.key.len() + pair.value.len();
                match trees.rows.cache.preload(trees.rows.version, pair.key, pair.value) {
                    Preloaded::Stored => stored += 1,
                    Preloaded::Refused => refused += 1,
                    Preloaded::Skipped => {}
                    // The next call reads this key again, in a newer transaction.
                    Preloaded::Outdated => return Ok(ControlFlow::Break(())),
                }
                Ok(ControlFlow::Continue(()))
            })?;
            // Shards fill up at slightly different times, so one refusal does not show that the cache is full.
            let is_full = refused > stored;
            Ok(if has_read_all || is_full {
                PreloadProgress::Finished
            } else {
                PreloadProgress::Unfinished
            })
        })
    }
}
