//! Read transactions of redb: consistent, read-only views of a generation.

use std::{
    fmt,
    ops::{Bound, ControlFlow},
    sync::Arc,
};

use bytes::Bytes;
use kernel::{
    DurableView, FatalError, TableId, TablesMeta,
    tables::{KeyGroup, PREFETCHED_KEYS_MAX, head_of},
};
use redb::{
    Database, Range, ReadOnlyTable, ReadableDatabase, ReadableTable, TableDefinition, TableHandle,
};
use xxhash_rust::xxh3::xxh3_64;

use crate::{
    DatabaseFile, PAIRS, Slice, TablesDatabase,
    catch_panics::{Guarded, catch_panics},
    fatal_error,
    leaf_index::{LeafIndex, Lookup},
    row_cache::VersionedCache,
    runs::{Manifest, Run, RunFilter, for_each_version},
    tables_database::read_meta,
};

/// Lookups in the hashed table bypass the page cache once the tables are this many times as large as the cache.
const CACHE_BYPASS_RATIO: u64 = 2;

/// The B-trees of a generation at one commit.
pub(crate) struct Trees {
    pub(crate) meta: TablesMeta,
    pub(crate) main: ReadOnlyTable<Slice, Slice>,
    /// The newest first.
    pub(crate) runs: Vec<OpenRun>,
    /// The table whose pairs are in the runs.
    hashed_table: Option<TableId>,
    /// An index for that table, if it is too large for the page cache. It covers the runs, then the main tree.
    index: Option<LeafIndex>,
    pub(crate) rows: VersionedCache,
}

/// A run at one commit.
pub(crate) struct OpenRun {
    pub(crate) filter: Arc<RunFilter>,
    pub(crate) tree: ReadOnlyTable<Slice, Slice>,
    /// No key of the run has a smaller head. The filter still has the keys that a merge has moved out, so without this
    /// bound each of them would cost a read.
    head_min: u128,
}

impl OpenRun {
    fn new(run: &Run, tree: ReadOnlyTable<Slice, Slice>) -> Result<Self, FatalError> {
        let first = if run.is_merge_input() { tree.first().map_err(fatal_error)? } else { None };
        let head_min = first.map_or(0, |(key, _)| head_of(key.value()));
        Ok(Self { filter: Arc::clone(&run.filter), tree, head_min })
    }
}

impl Trees {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, FatalError> {
        let head = head_of(key);
        let hash = xxh3_64(key);
        let runs = self.runs_between(key, key);
        let index = if runs.is_empty() { None } else { self.index.as_ref() };
        for position in 0..=runs.len() {
            let tree = match runs.get(position) {
                Some(run) if head < run.head_min || run.filter.excludes(hash) => continue,
                Some(run) => &run.tree,
                None => &self.main,
            };
            match index.map_or(Ok(Lookup::Unknown), |index| index.get(position, key))? {
                Lookup::Found(value) => return Ok(Some(value)),
                Lookup::Absent => {}
                Lookup::Unknown => {
                    if let Some(value) = tree.get(key).map_err(fatal_error)? {
                        return Ok(Some(Bytes::copy_from_slice(value.value())));
                    }
                }
            }
        }
        Ok(None)
    }

    /// The pairs with `from <= key < to` of each B-tree that may have some, the newest first.
    pub(crate) fn ranges(
        &self,
        from: &[u8],
        to: Option<&[u8]>,
    ) -> Result<Vec<Range<'_, Slice, Slice>>, FatalError> {
        let runs = self.runs_between(from, to.unwrap_or(&[u8::MAX]));
        let bounds = (Bound::Included(from), to.map_or(Bound::Unbounded, Bound::Excluded));
        let trees = runs.iter().map(|run| &run.tree).chain([&self.main]);
        trees.map(|tree| tree.range::<&[u8]>(bounds).map_err(fatal_error)).collect()
    }

    /// All runs if the range from one key to the other overlaps the runs' table, otherwise none.
    fn runs_between(&self, first: &[u8], last: &[u8]) -> &[OpenRun] {
        let is_between = |table: TableId| (first.first()..=last.first()).contains(&Some(&table.0));
        if self.hashed_table.is_some_and(is_between) { &self.runs } else { &[] }
    }
}

/// A read transaction. It keeps its generation open.
struct ReadTransaction<P: DatabaseFile> {
    trees: Guarded<Trees, P>,
    /// Dropped after the trees, because they belong to it.
    database: Arc<TablesDatabase<P>>,
}

impl<P: DatabaseFile> TablesDatabase<P> {
    /// Begins a read transaction: a consistent view of everything committed so far. Waits for a flush in progress.
    ///
    /// # Errors
    /// A [`FatalError`] if the database cannot be read.
    pub fn begin_read(self: &Arc<Self>) -> Result<Arc<dyn DurableView>, FatalError> {
        let trees = catch_panics(self.file(), || self.open_trees())?;
        Ok(Arc::new(ReadTransaction { trees: self.guard(trees), database: Arc::clone(self) }))
    }

    pub(crate) fn open_trees(&self) -> Result<Trees, FatalError> {
        let manifest = self.manifest();
        self.open_trees_with(&self.engine(), manifest.as_ref())
    }

    /// As [`TablesDatabase::open_trees`], but returns `None` instead of waiting for a flush or a compaction.
    pub(crate) fn try_open_trees(&self) -> Result<Option<Trees>, FatalError> {
        let Some((manifest, engine)) = self.try_manifest().zip(self.try_engine()) else {
            return Ok(None);
        };
        self.open_trees_with(&engine, manifest.as_ref()).map(Some)
    }

    /// The caller has locked the manifest, so no flush is in progress.
    fn open_trees_with(
        &self,
        engine: &Database,
        manifest: Option<&Manifest>,
    ) -> Result<Trees, FatalError> {
        let transaction = engine.begin_read().map_err(fatal_error)?;
        let mut meta = read_meta(&transaction, self.file())?;
        let mut runs = Vec::new();
        if let Some(manifest) = manifest {
            meta.digest = manifest.digest;
            for run in &manifest.runs {
                let tree = transaction.open_table(TableDefinition::new(&run.name()));
                runs.push(OpenRun::new(run, tree.map_err(fatal_error)?)?);
            }
        }
        let main = transaction.open_table(PAIRS).map_err(fatal_error)?;
        Ok(Trees {
            meta,
            main,
            runs,
            hashed_table: manifest.map(|manifest| manifest.table),
            index: manifest.and_then(|manifest| self.leaf_index(manifest)),
            rows: self.rows().clone(),
        })
    }

    /// The caller must lock the manifest and then begin a read transaction. Any later commit can then only have packed
    /// the same pairs.
    fn leaf_index(&self, manifest: &Manifest) -> Option<LeafIndex> {
        let names = manifest.runs.iter().map(Run::name).chain([PAIRS.name().to_owned()]);
        let is_large = manifest.stored_bytes > CACHE_BYPASS_RATIO * self.cache_bytes as u64;
        is_large.then(|| LeafIndex::new(&self.pages, names, self.cache_bytes / 2))?
    }
}

impl<P: DatabaseFile> ReadTransaction<P> {
    /// Reads a value from the file, and offers it to the row cache.
    fn read_uncached(&self, key: &[u8]) -> Result<Option<Bytes>, FatalError> {
        if self.database.filter.excludes(key) {
            return Ok(None);
        }
        let value = catch_panics(self.database.file(), || self.trees.get(key))?;
        if let Some(value) = &value {
            self.trees.rows.cache.offer(self.trees.rows.version, key, value);
        }
        Ok(value)
    }
}

impl<P: DatabaseFile> fmt::Debug for ReadTransaction<P> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "ReadTransaction of {:?}", self.database)
    }
}

impl<P: DatabaseFile> DurableView for ReadTransaction<P> {
    fn get(&self, key: &[u8]) -> Result<Option<Bytes>, FatalError> {
        let VersionedCache { cache, version } = &self.trees.rows;
        match cache.with_cached(*version, key, Bytes::copy_from_slice) {
            Some(value) => Ok(Some(value)),
            None => self.read_uncached(key),
        }
    }

    fn with_value(
        &self,
        key: &[u8],
        with: &mut dyn FnMut(Option<&[u8]>),
    ) -> Result<(), FatalError> {
        let VersionedCache { cache, version } = &self.trees.rows;
        if cache.with_cached(*version, key, |value| with(Some(value))).is_none() {
            with(self.read_uncached(key)?.as_deref());
        }
        Ok(())
    }

    fn make_room(&self, bytes: u64) {
        self.trees.rows.cache.make_room(bytes);
    }

    fn prefetch(&self, group: &mut KeyGroup<'_>) {
        self.trees.rows.cache.prefetch(group);
        let Some(first) = group.keys().first() else { return };
        let mut hashes = [0; PREFETCHED_KEYS_MAX];
        let hashes = &mut hashes[..group.keys().len()];
        hashes.iter_mut().zip(group.keys()).for_each(|(hash, key)| *hash = xxh3_64(key));
        self.database.filter.prefetch(hashes);
        // A key that does not exist never reaches the filters of the runs.
        let hashes = self.database.filter.retain_possible(hashes);
        for run in self.trees.runs_between(first, first) {
            run.filter.keys.prefetch(hashes);
        }
    }

    fn scan(
        &self,
        from: &[u8],
        to: &[u8],
        limit: usize,
    ) -> Result<Vec<(Bytes, Bytes)>, FatalError> {
        self.scan_within(from, to, limit, usize::MAX)
    }

    fn scan_within(
        &self,
        from: &[u8],
        to: &[u8],
        limit: usize,
        bytes_max: usize,
    ) -> Result<Vec<(Bytes, Bytes)>, FatalError> {
        if from >= to || limit == 0 {
            return Ok(Vec::new());
        }
        catch_panics(self.database.file(), || {
            let mut pairs = Vec::new();
            let mut bytes = 0;
            for_each_version(self.trees.ranges(from, Some(to))?, |pair| {
                if pair.is_newest {
                    bytes += pair.key.len() + pair.value.len();
                    pairs.push((
                        Bytes::copy_from_slice(pair.key),
                        Bytes::copy_from_slice(pair.value),
                    ));
                }
                let is_full = pairs.len() == limit || bytes > bytes_max;
                Ok(if is_full { ControlFlow::Break(()) } else { ControlFlow::Continue(()) })
            })?;
            Ok(pairs)
        })
    }
}
