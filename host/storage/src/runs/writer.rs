//! [`FlushWriter`]: stores the writes of a flush in the main tree or in a new run, and continues the merges.

use std::ops::{Bound, ControlFlow};

use kernel::{
    FatalError,
    tables::{Flush, Write, pair_bytes, pair_hash},
};
use redb::{ReadableTable, ReadableTableMetadata, Table, TableDefinition, WriteTransaction};
use xxhash_rust::xxh3::xxh3_64;

use super::{
    Manifest, for_each_version,
    manifest::{Run, Target},
};
use crate::{PAIRS, Slice, fatal_error, key_filter::KeyFilter};

/// Smaller tables get no runs, unless the cache is small too. Most of their pages have several writes of a flush.
const LIVE_BYTES_MIN: u64 = 32 << 20;

/// A flush with more than one deletion for so many puts gets no run. Its deletions rewrite many pages anyway, and a
/// store that evicts keys scans for each of them, which takes a search in every run.
const PUTS_PER_DELETION_MIN: u64 = 3;

/// If it also deletes more than one in so many keys, the existing runs are merged into the main tree.
const KEYS_PER_DELETION_MAX: u64 = 1000;

/// Each merge moves so many bytes for each byte of a flush. So it ends before the next one of its kind is due.
const MERGE_PACE: u64 = 2;

/// A flush with its merge steps is assumed to need at most so many times its memory on the disk.
const SPACE_PER_FLUSHED_BYTE: u64 = 16;

type Tree<'t> = Table<'t, Slice, Slice>;

/// The sizes that decide about runs, in bytes.
#[derive(Clone, Copy)]
pub(crate) struct Space {
    /// All keys and values before the flush and after it; `None` until they have been counted.
    pub(crate) live: Option<(u64, u64)>,
    pub(crate) free: u64,
    pub(crate) cache: usize,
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
        (manifest, digest): (Option<Manifest>, u128),
    ) -> Result<Option<Manifest>, FatalError> {
        let mut tree = self.transaction.open_table(PAIRS).map_err(fatal_error)?;
        let (live_before, live) = self.space.live.unwrap_or_default();
        // On a nearly full disk all writes are in place, because hidden pairs could use up the rest.
        let has_space = self.space.free > live + SPACE_PER_FLUSHED_BYTE * flush.changes.bytes();
        let is_large = live > LIVE_BYTES_MIN.min(self.space.cache as u64 / 2);
        let (puts, deletions) =
            if is_large || manifest.is_some() { count_hashed_writes(flush) } else { (0, 0) };
        let deletes_much = puts < PUTS_PER_DELETION_MIN * deletions;
        let has_new_run = has_space && is_large && puts > 0 && !deletes_much;
        let first_manifest = flush.hashed_table.filter(|_| has_new_run).map(|table| Manifest {
            table,
            digest,
            tree_digest: digest,
            stored_bytes: live_before,
            runs: Vec::new(),
        });
        let Some(mut manifest) = manifest.or(first_manifest) else {
            flush
                .changes
                .iter()
                .try_for_each(|write| self.write_in_place(&mut tree, None, pair(write)))?;
            return Ok(None);
        };

        let (table, changes) = (manifest.table, &flush.changes);
        let is_for_run = |write: &&Write| has_new_run && write.value().is_some();
        let in_place = || changes.writes_of(table).filter(|write| !is_for_run(write));
        self.remove_from_runs(&mut manifest, in_place())?;
        let other_tables = changes.tables().filter(|other| *other != table);
        for write in other_tables.flat_map(|other| changes.writes_of(other)).chain(in_place()) {
            self.write_in_place(&mut tree, Some(&mut manifest), pair(write))?;
        }
        if has_new_run {
            self.write_run(&mut manifest, puts, changes.writes_of(table).filter(is_for_run))?;
        }
        if has_space {
            let should_end_runs =
                deletes_much && deletions * KEYS_PER_DELETION_MAX > manifest.keys_max();
            if should_end_runs || manifest.has_much_garbage(live) {
                manifest.start_full_merge();
            }
            manifest.start_level_merges(self.space.cache);
            for target in manifest.targets() {
                self.continue_merge(
                    &mut manifest,
                    &mut tree,
                    target,
                    MERGE_PACE * flush.changes.pair_bytes(),
                )?;
            }
        }
        self.delete_empty_runs(&mut manifest)?;
        manifest.digest = flush.meta.digest;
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
        // Earlier read transactions still have a deleted key, and a verification will not find it.
        if value.is_some() || old.is_some() {
            self.filter.add(key);
        }
        if let Some(manifest) = manifest {
            let totals = |value| (pair_hash(key, value), pair_bytes(key, value));
            let (new, old) = (
                value.map_or((0, 0), totals),
                old.as_ref().map_or((0, 0), |old| totals(old.value())),
            );
            manifest.tree_digest = manifest.tree_digest.wrapping_add(new.0).wrapping_sub(old.0);
            manifest.stored_bytes = (manifest.stored_bytes + new.1).saturating_sub(old.1);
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
            for write in writes {
                self.filter.add(write.key());
                append(write.key(), write.value().expect("a run has no deletions"))?;
            }
            Ok(())
        })?;
        Ok(())
    }

    /// Lets `fill` append pairs to a run, in the order of their keys. Returns their size.
    fn append(
        &self,
        run: &Run,
        fill: impl FnOnce(&mut Output<'_>) -> Result<(), FatalError>,
    ) -> Result<u64, FatalError> {
        let (mut tree, mut bytes) = (self.open(run)?, 0);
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

    /// Moves about `bytes` of pairs from the inputs of a merge to its target.
    fn continue_merge(
        &self,
        manifest: &mut Manifest,
        tree: &mut Tree<'_>,
        target: Target,
        bytes: u64,
    ) -> Result<(), FatalError> {
        let inputs: Vec<Run> = manifest.inputs(target).cloned().collect();
        let mut removed_bytes = 0;
        let mut move_to = |output: &mut Output<'_>| {
            removed_bytes = self.move_first_pairs(&inputs, bytes, output)?;
            Ok(())
        };
        match target {
            Target::MainTree => {
                move_to(&mut |key, value| {
                    self.write_in_place(tree, Some(manifest), (key, Some(value)))
                })?;
            }
            Target::Run(number) => {
                let run = manifest.runs.iter().find(|run| run.number == number);
                manifest.stored_bytes +=
                    self.append(run.expect("a target outlives its inputs"), move_to)?;
            }
        }
        manifest.stored_bytes = manifest.stored_bytes.saturating_sub(removed_bytes);
        Ok(())
    }

    /// Passes the newest values of the smallest keys to `output`, and removes all their values from `inputs`. Returns
    /// the size of the removed pairs.
    fn move_first_pairs(
        &self,
        inputs: &[Run],
        bytes: u64,
        output: &mut Output<'_>,
    ) -> Result<u64, FatalError> {
        let mut trees = self.open_all(inputs)?;
        let sources =
            trees.iter().map(|tree| tree.iter().map_err(fatal_error)).collect::<Result<_, _>>()?;
        let (mut moved_bytes, mut removed_bytes, mut end) = (0, 0, Bound::Unbounded);
        for_each_version(sources, |pair| {
            if pair.is_newest {
                if moved_bytes > bytes {
                    end = Bound::Excluded(pair.key.to_vec());
                    return Ok(ControlFlow::Break(()));
                }
                moved_bytes += pair_bytes(pair.key, pair.value);
                output(pair.key, pair.value)?;
            }
            removed_bytes += pair_bytes(pair.key, pair.value);
            inputs[pair.source].filter.keep_removed(pair.key);
            Ok(ControlFlow::Continue(()))
        })?;
        for tree in &mut trees {
            (self.yield_if_due)();
            let moved = (Bound::Unbounded, end.as_ref().map(Vec::as_slice));
            tree.retain_in::<&[u8], _>(moved, |_, _| false).map_err(fatal_error)?;
        }
        Ok(removed_bytes)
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

    fn open_all(&self, runs: &[Run]) -> Result<Vec<Tree<'t>>, FatalError> {
        runs.iter().map(|run| self.open(run)).collect()
    }
}

/// Takes a key and its value.
type Output<'a> = dyn FnMut(&[u8], &[u8]) -> Result<(), FatalError> + 'a;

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
