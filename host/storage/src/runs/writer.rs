//! [`FlushWriter`]: stores the writes of a flush in the main tree or in a new run, and starts the merges that are due.

use std::ops::Bound;

use kernel::{
    FatalError,
    tables::{Flush, PREFETCHED_KEYS_MAX, Write, pair_bytes, prefetch_rows},
};
use redb::{AccessGuard, ReadableTableMetadata, Table, TableDefinition, WriteTransaction};
use xxhash_rust::xxh3::xxh3_64;

use super::{
    Manifest,
    manifest::{MergePolicy, Run},
};
use crate::{PAIRS, Slice, fatal_error, key_filter::KeyFilter};

/// Smaller tables get no runs, unless the cache is small too. A flush changes most of their pages several times, so
/// writing in place is cheap.
const LIVE_BYTES_MIN: u64 = 32 << 20;

/// A flush with fewer puts per deletion gets no run. Its deletions rewrite many pages anyway. Also, a store that evicts
/// keys does a scan for each eviction, and a scan has to search every run.
const PUTS_PER_DELETION_MIN: u64 = 3;

/// If such a flush also deletes more than one key in this many, the existing runs are merged into the main tree.
const KEYS_PER_DELETION_MAX: u64 = 1000;

/// The most disk space that a flush and its merge steps are assumed to need, per byte of the flush in memory.
const SPACE_PER_FLUSHED_BYTE: u64 = 16;

/// Merges are postponed only while the disk has this many times the size of the data free.
const FREE_BYTES_PER_LIVE_BYTE_MIN: u64 = 4;

pub(super) type Tree<'t> = Table<'t, Slice, Slice>;

/// The sizes in bytes that determine whether a flush gets a run.
#[derive(Clone, Copy)]
pub(crate) struct Space {
    /// All keys and values before the flush and after it; `None` until they have been counted.
    pub(crate) live: Option<(u64, u64)>,
    pub(crate) free: u64,
    pub(crate) cache: usize,
    /// True if the row cache has room for all the data.
    pub(crate) is_resident: bool,
}

impl Space {
    /// False on a nearly full disk. All writes are then in place, because hidden pairs could use up the rest.
    pub(super) fn allows_runs(self, flush: &Flush) -> bool {
        let (_, live) = self.live.unwrap_or_default();
        self.free > live + SPACE_PER_FLUSHED_BYTE * flush.changes.bytes()
    }

    /// Merges are postponed while lookups do not need the file, and the disk has ample room for hidden pairs.
    pub(super) fn merge_policy(self) -> MergePolicy {
        let (_, live) = self.live.unwrap_or_default();
        let has_ample_room = self.free / FREE_BYTES_PER_LIVE_BYTE_MIN > live;
        if self.is_resident && has_ample_room { MergePolicy::LAZY } else { MergePolicy::EAGER }
    }
}

pub(crate) struct FlushWriter<'t> {
    pub(crate) transaction: &'t WriteTransaction,
    /// [`DatabaseFile::yield_if_due`](crate::DatabaseFile::yield_if_due).
    pub(crate) yield_if_due: &'t dyn Fn(),
    pub(crate) filter: &'t KeyFilter,
    pub(crate) space: Space,
}

impl<'t> FlushWriter<'t> {
    /// Writes a flush over tables with this manifest and digest. Returns the new manifest.
    pub(crate) fn write(
        &self,
        flush: &Flush,
        manifest: Option<Manifest>,
        digest: u128,
    ) -> Result<Option<Manifest>, FatalError> {
        let mut tree = self.transaction.open_table(PAIRS).map_err(fatal_error)?;
        let (live_before, live) = self.space.live.unwrap_or_default();
        let has_space = self.space.allows_runs(flush);
        let is_large = live > LIVE_BYTES_MIN.min(self.space.cache as u64 / 2);
        let (puts, deletions) =
            if is_large || manifest.is_some() { count_hashed_writes(flush) } else { (0, 0) };
        let deletes_much = puts < PUTS_PER_DELETION_MIN * deletions;
        let has_new_run = has_space && is_large && puts > 0 && !deletes_much;
        let first_manifest = match flush.hashed_table {
            Some(table) if has_new_run => Some(Manifest {
                table,
                digest,
                tree_digest: digest,
                stored_bytes: live_before,
                runs: Vec::new(),
            }),
            _ => None,
        };
        let Some(mut manifest) = manifest.or(first_manifest) else {
            flush
                .changes
                .iter()
                .try_for_each(|write| self.write_in_place(&mut tree, None, pair(write)))?;
            return Ok(None);
        };

        let table = manifest.table;
        let changes = &flush.changes;
        let is_for_run = |write: &&Write| has_new_run && write.value().is_some();
        // Each pass over the writes waits for memory, so none is made if they all go into the run.
        let in_place: Vec<&Write> = if has_new_run && deletions == 0 {
            Vec::new()
        } else {
            changes.writes_of(table).filter(|write| !is_for_run(write)).collect()
        };
        self.remove_from_runs(&mut manifest, in_place.iter().copied())?;
        let other_tables = changes.tables().filter(|other| *other != table);
        for write in other_tables.flat_map(|other| changes.writes_of(other)).chain(in_place) {
            self.write_in_place(&mut tree, Some(&mut manifest), pair(write))?;
        }
        if has_new_run {
            self.write_run(&mut manifest, puts, changes.writes_of(table).filter(is_for_run))?;
        }
        if has_space {
            let should_end_runs =
                deletes_much && deletions * KEYS_PER_DELETION_MAX > manifest.keys_max();
            let policy = self.space.merge_policy();
            if should_end_runs || manifest.has_much_garbage(live, policy) {
                manifest.start_full_merge();
            }
            manifest.start_level_merges(self.space.cache, policy);
        }
        manifest.digest = flush.meta.digest;
        self.finish(manifest)
    }

    /// Ends the work of a transaction. Returns the manifest, unless no run is left.
    pub(super) fn finish(&self, mut manifest: Manifest) -> Result<Option<Manifest>, FatalError> {
        self.delete_empty_runs(&mut manifest)?;
        manifest.check();
        Ok(Some(manifest).filter(|manifest| !manifest.runs.is_empty()))
    }

    /// Sets or deletes a key in the main tree.
    fn write_in_place(
        &self,
        tree: &mut Tree<'_>,
        manifest: Option<&mut Manifest>,
        (key, value): (&[u8], Option<&[u8]>),
    ) -> Result<(), FatalError> {
        (self.yield_if_due)();
        let old = match value {
            Some(value) => tree.insert(key, value).map_err(fatal_error)?,
            None if self.filter.excludes(key) => None,
            None => tree.remove(key).map_err(fatal_error)?,
        };
        // A deleted key is added too: earlier read transactions still see it, and a verification would not add it.
        if value.is_some() || old.is_some() {
            self.filter.add(key);
        }
        if let Some(manifest) = manifest {
            manifest.count_in_tree(key, value, old.as_ref().map(AccessGuard::value));
        }
        Ok(())
    }

    fn remove_from_runs<'w>(
        &self,
        manifest: &mut Manifest,
        writes: impl Iterator<Item = &'w Write>,
    ) -> Result<(), FatalError> {
        let mut trees = self.open_all(&manifest.runs)?;
        for key in writes.map(Write::key).filter(|key| !self.filter.excludes(key)) {
            (self.yield_if_due)();
            let hash = xxh3_64(key);
            for (run, tree) in manifest.runs.iter().zip(&mut trees) {
                if !run.filter.excludes(hash)
                    && let Some(old) = tree.remove(key).map_err(fatal_error)?
                {
                    manifest.stored_bytes =
                        manifest.stored_bytes.saturating_sub(pair_bytes(key, old.value()));
                    run.filter.keep_removed(key);
                    self.filter.add(key);
                }
            }
        }
        Ok(())
    }

    fn write_run<'w>(
        &self,
        manifest: &mut Manifest,
        keys: u64,
        writes: impl Iterator<Item = &'w Write>,
    ) -> Result<(), FatalError> {
        let run = manifest.insert_run(0, 0, keys, self.space.cache).clone();
        manifest.stored_bytes += self.append(&run, |append| {
            let mut writes = writes.peekable();
            let mut group = Vec::new();
            while writes.peek().is_some() {
                group.extend(writes.by_ref().take(PREFETCHED_KEYS_MAX));
                self.prefetch(&run, &group);
                for write in group.drain(..) {
                    self.filter.add(write.key());
                    append(write.key(), write.value().expect("a run has no deletions"))?;
                }
            }
            Ok(())
        })?;
        Ok(())
    }

    /// The writes are scattered in memory, and so are their bits in the filters. Handling them in groups lets their
    /// cache misses overlap.
    fn prefetch(&self, run: &Run, writes: &[&Write]) {
        prefetch_rows(&writes.iter().map(|write| write.pair()).collect::<Vec<_>>());
        let hashes: Vec<_> = writes.iter().map(|write| xxh3_64(write.key())).collect();
        self.filter.prefetch(&hashes);
        run.filter.keys.prefetch(&hashes);
    }

    /// Lets `fill` append pairs to a run, in the order of their keys. Returns their size.
    pub(super) fn append(
        &self,
        run: &Run,
        fill: impl FnOnce(&mut Output<'_>) -> Result<(), FatalError>,
    ) -> Result<u64, FatalError> {
        let mut tree = self.open(run)?;
        let mut bytes = 0;
        let mut end = tree.upper_bound_mut(Bound::<&[u8]>::Unbounded).map_err(fatal_error)?;
        fill(&mut |key, value| {
            (self.yield_if_due)();
            run.filter.keys.add(xxh3_64(key));
            bytes += pair_bytes(key, value);
            end.insert_before(key, value).map_err(fatal_error)
        })?;
        end.close().map_err(fatal_error)?;
        Ok(bytes)
    }

    /// Deletes the runs that merges or deletions have emptied. A merge ends with its last input.
    fn delete_empty_runs(&self, manifest: &mut Manifest) -> Result<(), FatalError> {
        for position in (0..manifest.runs.len()).rev() {
            let tree = self.open(&manifest.runs[position])?;
            if tree.is_empty().map_err(fatal_error)?
                && !manifest.is_target(&manifest.runs[position])
            {
                self.transaction.delete_table(tree).map_err(fatal_error)?;
                manifest.runs.remove(position);
            }
        }
        Ok(())
    }

    fn open(&self, run: &Run) -> Result<Tree<'t>, FatalError> {
        self.transaction.open_table(TableDefinition::new(&run.name())).map_err(fatal_error)
    }

    pub(super) fn open_all(&self, runs: &[Run]) -> Result<Vec<Tree<'t>>, FatalError> {
        runs.iter().map(|run| self.open(run)).collect()
    }
}

/// Takes a key and its value.
pub(super) type Output<'a> = dyn FnMut(&[u8], &[u8]) -> Result<(), FatalError> + 'a;

/// The puts and the deletions of a flush in its hashed table.
fn count_hashed_writes(flush: &Flush) -> (u64, u64) {
    let writes = flush.hashed_table.into_iter().flat_map(|table| flush.changes.writes_of(table));
    writes.fold((0, 0), |(puts, deletions), write| match write.value() {
        Some(_) => (puts + 1, deletions),
        None => (puts, deletions + 1),
    })
}

fn pair(write: &Write) -> (&[u8], Option<&[u8]>) {
    (write.key(), write.value())
}
