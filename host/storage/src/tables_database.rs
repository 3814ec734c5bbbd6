//! [`TablesDatabase`]: one generation of the tables as a redb database.

use std::{
    fmt,
    ops::ControlFlow,
    sync::{
        Arc, Mutex, MutexGuard, PoisonError, RwLock, RwLockReadGuard, TryLockError,
        atomic::{AtomicU64, Ordering},
    },
};

use bytes::Bytes;
use kernel::{
    FatalError, TablesMeta, Wire,
    tables::{Flush, pair_bytes, pair_hash},
};
use redb::{
    Database, DatabaseError, Durability, ReadTransaction, ReadableDatabase, StorageBackend, Table,
    WriteTransaction,
};

use crate::{
    DatabaseFile, MANIFEST_KEY, META, META_KEY, PAIRS, SIZE_KEY, Slice,
    catch_panics::{Guarded, catch_panics},
    checked_file::CheckedFile,
    data_size::{self, DataSize},
    fatal_error,
    key_filter::KeyFilter,
    row_cache::{RowCache, VersionedCache},
    runs::{FlushWriter, Manifest, Space, for_each_version},
};

/// One open generation of the tables. It is closed when its last reader is dropped.
pub struct TablesDatabase<P: DatabaseFile> {
    /// Declared before the database so that it is dropped first.
    file: Arc<P>,
    pub(crate) size: Arc<DataSize>,
    pub(crate) filter: Arc<KeyFilter>,
    /// The row cache, with the version of this file's last commit. A copy of the file takes the cache over, so the
    /// cache itself may be at a later version. Changed only while the manifest is locked.
    rows: Mutex<VersionedCache>,
    /// The runs as of the last commit. Locked while a flush is written.
    manifest: Mutex<Option<Manifest>>,
    pub(crate) cache_bytes: usize,
    /// The file that redb reads and writes.
    pub(crate) pages: CheckedFile,
    /// Only a compaction takes the lock exclusively.
    pub(crate) database: Guarded<RwLock<Database>, P>,
}

impl<P: DatabaseFile> TablesDatabase<P> {
    /// Creates an empty generation on disk. redb may cache `cache_bytes` of its pages.
    ///
    /// # Errors
    /// A [`FatalError`] if it cannot be created. A partly written file may remain; it only takes up space.
    pub fn create(file: P, cache_bytes: usize, meta: &TablesMeta) -> Result<Arc<Self>, FatalError> {
        let database = Self::create_empty(file, cache_bytes)?;
        database.begin_bulk_load()?.commit(meta)?;
        Ok(Arc::new(database))
    }

    /// Creates a generation in which nothing is committed yet.
    fn create_empty(file: P, cache_bytes: usize) -> Result<Self, FatalError> {
        let file = Arc::new(file);
        let pages = CheckedFile::created(catch_panics(&*file, || file.create())?);
        let database = catch_panics(&*file, || open_database(&pages, cache_bytes))?;
        let database = Guarded::new(RwLock::new(database), &file);
        let filter = new_filter(cache_bytes);
        filter.set_complete();
        Ok(Self {
            file,
            size: Arc::default(),
            filter,
            rows: new_row_cache(cache_bytes),
            manifest: Mutex::default(),
            cache_bytes,
            pages,
            database,
        })
    }

    /// Opens an existing generation.
    ///
    /// # Errors
    /// [`FatalError::Corrupt`] if it is damaged or not a database, [`FatalError::Storage`] if it cannot be read.
    pub fn open(file: P, cache_bytes: usize) -> Result<Arc<Self>, FatalError> {
        let file = Arc::new(file);
        let pages = CheckedFile::new(catch_panics(&*file, || file.open())?);
        let (database, size, manifest) = catch_panics(&*file, || {
            // redb would create a new database in an empty file.
            if pages.len().map_err(DatabaseError::from).map_err(fatal_error)? == 0 {
                return Err(FatalError::Corrupt(format!("the tables: {file:?} is empty")));
            }
            let database = open_database(&pages, cache_bytes)?;
            let database = Guarded::new(database, &file);
            let transaction = database.begin_read().map_err(fatal_error)?;
            let size = DataSize::read(&transaction, &read_meta(&transaction, &*file)?)?;
            let manifest = read_manifest(&transaction, &*file, cache_bytes)?;
            drop(transaction);
            Ok((
                Guarded::new(RwLock::new(database.into_inner()), &file),
                size,
                Mutex::new(manifest),
            ))
        })?;
        let filter = new_filter(cache_bytes);
        let opened = Arc::new(Self {
            file,
            size: Arc::new(size),
            filter,
            rows: new_row_cache(cache_bytes),
            manifest,
            cache_bytes,
            pages,
            database,
        });
        opened.complete_journal()?;
        Ok(opened)
    }

    /// Copies this generation into a new file without runs and unused space. Once the copy is durable,
    /// `move_into_place` moves it to its final path.
    ///
    /// # Errors
    /// A [`FatalError`] if the data cannot be read or written. A partial copy may remain; it only takes up space.
    pub fn copy(
        &self,
        file: P,
        cache_bytes: usize,
        move_into_place: impl FnOnce() -> Result<P, FatalError>,
    ) -> Result<Arc<Self>, FatalError> {
        let copy = Self::create_empty(file, cache_bytes)?;
        self.copy_pairs(&copy)?;
        copy.compact()?;
        // The tables in memory count their growth from the same start as before.
        let grown = *self.size.grown();
        let bytes = copy.size.with_growth(0).unwrap_or_default();
        copy.size.set(bytes.saturating_add_signed(-grown));
        *copy.size.grown() = grown;
        let file = Arc::new(move_into_place()?);
        let database = Guarded::new(copy.database.into_inner(), &file);
        // The copy contains the same pairs, so the cached rows stay valid.
        let rows = Mutex::new(self.rows().clone());
        Ok(Arc::new(Self { file, rows, database, ..copy }))
    }

    fn copy_pairs(&self, copy: &Self) -> Result<(), FatalError> {
        let bulk_load = copy.begin_bulk_load()?;
        let (meta, digest) = catch_panics(&*self.file, || {
            let trees = self.open_trees()?;
            let mut table = bulk_load.transaction.open_table(PAIRS).map_err(fatal_error)?;
            let mut digest = 0_u128;
            for_each_version(trees.ranges(&[], None)?, |pair| {
                if pair.is_newest {
                    digest = digest.wrapping_add(pair_hash(pair.key, pair.value));
                    bulk_load.record_pair(pair.key, pair.value);
                    insert(&mut table, pair.key, pair.value)?;
                }
                Ok(ControlFlow::Continue(()))
            })?;
            Ok((trees.meta, digest))
        })?;
        if digest != meta.digest {
            return Err(self.digest_mismatch());
        }
        bulk_load.commit(&meta)
    }

    /// Total size of keys and values in bytes, once the tables have grown by `grown`. `None` until it has been counted.
    pub fn bytes_after(&self, grown: i64) -> Option<u64> {
        self.size.with_growth(grown)
    }

    /// The bytes that a flush adds to the keys and values; 0 if it removes more.
    pub fn growth_bytes_of(&self, flush: &Flush) -> u64 {
        u64::try_from(flush.growth_bytes - *self.size.grown()).unwrap_or(0)
    }

    /// Wraps a redb value of this generation, so that a panic in its drop is caught.
    pub(crate) fn guard<T>(&self, part: T) -> Guarded<T, P> {
        Guarded::new(part, &self.file)
    }

    pub(crate) fn manifest(&self) -> MutexGuard<'_, Option<Manifest>> {
        self.manifest.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The manifest, unless a flush has locked it.
    pub(crate) fn try_manifest(&self) -> Option<MutexGuard<'_, Option<Manifest>>> {
        unless_locked(self.manifest.try_lock())
    }

    /// The cache that new read transactions use.
    pub fn row_cache(&self) -> Arc<RowCache> {
        Arc::clone(&self.rows().cache)
    }

    pub(crate) fn rows(&self) -> MutexGuard<'_, VersionedCache> {
        self.rows.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Keeps all rows in memory for as long as they fit into `bytes`, instead of only the hot ones. This affects the
    /// read transactions that begin later. [`TablesDatabase::preload`] loads the rows that the file already contains.
    pub fn keep_resident(&self, bytes: usize) {
        // Earlier transactions keep the old cache. No flush changes it any more, so it stays valid for them.
        let _no_flush = self.manifest();
        *self.rows() = VersionedCache::new(RowCache::resident(bytes));
    }

    /// The file of this generation.
    pub fn file(&self) -> &P {
        &self.file
    }

    /// Reads the metadata of the tables.
    ///
    /// # Errors
    /// A [`FatalError`] if it is missing or cannot be read.
    pub fn meta(&self) -> Result<TablesMeta, FatalError> {
        catch_panics(&*self.file, || Ok(self.open_trees()?.meta))
    }

    /// Writes a flush in one transaction, and then continues the merges. All is durable when this returns.
    ///
    /// # Errors
    /// A [`FatalError`] if it cannot be written. The generation must then be opened again before it is used.
    pub fn commit(&self, flush: &Flush) -> Result<(), FatalError> {
        let digest = self.meta()?.digest;
        let mut grown = self.size.grown();
        let mut manifest = self.manifest();
        let bytes = self.size.with_growth(flush.growth_bytes);
        let space = Space {
            live: self.size.with_growth(*grown).zip(bytes),
            free: self.file.free_bytes(),
            cache: self.cache_bytes,
            is_resident: bytes.is_some_and(|bytes| self.row_cache().keeps_all_of(bytes)),
        };
        let commit = |write: &dyn Fn(&FlushWriter<'_>) -> Result<Option<Manifest>, FatalError>| {
            let bulk_load = self.begin_bulk_load()?;
            let writer = FlushWriter {
                transaction: &bulk_load.transaction,
                yield_if_due: &|| self.file.yield_if_due(),
                filter: &self.filter,
                space,
            };
            let manifest = catch_panics(self.file(), || write(&writer))?;
            bulk_load.finish(&flush.meta, bytes, manifest.as_ref()).map(|()| manifest)
        };
        *manifest = commit(&|writer| writer.write(flush, manifest.clone(), digest))?;
        let version = self.row_cache().apply(&flush.changes);
        self.rows().version = version;
        *grown = flush.growth_bytes;
        let steps = manifest.as_ref().map(|manifest| space.merge_steps(flush, manifest));
        for step in steps.unwrap_or_default() {
            if let Some(before) = manifest.as_ref().filter(|runs| runs.is_merging_into(step.target))
            {
                *manifest = commit(&|writer| writer.merge(before.clone(), step))?;
            }
        }
        catch_panics(self.file(), || self.file.after_commit())
    }

    /// Begins to load the pairs of a snapshot.
    ///
    /// # Errors
    /// A [`FatalError`] if the transaction cannot be started.
    pub fn begin_bulk_load(&self) -> Result<BulkLoad<P>, FatalError> {
        let transaction = catch_panics(&*self.file, || self.begin_write())?;
        let file = Arc::clone(&self.file);
        let size = Arc::clone(&self.size);
        let filter = Arc::clone(&self.filter);
        Ok(BulkLoad { transaction, file, size, filter, bytes: AtomicU64::new(0) })
    }

    /// Begins a transaction whose commit is durable.
    pub(crate) fn begin_write(&self) -> Result<Guarded<WriteTransaction, P>, FatalError> {
        let mut transaction = self.guard(self.engine().begin_write().map_err(fatal_error)?);
        transaction.set_durability(Durability::Immediate).map_err(fatal_error)?;
        transaction.set_quick_repair(true);
        transaction.open_table(PAIRS).map_err(fatal_error)?;
        Ok(transaction)
    }

    pub(crate) fn engine(&self) -> RwLockReadGuard<'_, Database> {
        self.database.read().unwrap_or_else(PoisonError::into_inner)
    }

    /// The engine, unless a compaction has locked it.
    pub(crate) fn try_engine(&self) -> Option<RwLockReadGuard<'_, Database>> {
        unless_locked(self.database.try_read())
    }
}

fn unless_locked<G>(attempt: Result<G, TryLockError<G>>) -> Option<G> {
    match attempt {
        Ok(guard) => Some(guard),
        Err(TryLockError::Poisoned(error)) => Some(error.into_inner()),
        Err(TryLockError::WouldBlock) => None,
    }
}

impl<P: DatabaseFile> fmt::Debug for TablesDatabase<P> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.file.fmt(formatter)
    }
}

/// A bulk load in one transaction. Nothing is visible until it is committed.
pub struct BulkLoad<P: DatabaseFile> {
    transaction: Guarded<WriteTransaction, P>,
    file: Arc<P>,
    size: Arc<DataSize>,
    filter: Arc<KeyFilter>,
    /// Size of the pairs loaded so far.
    bytes: AtomicU64,
}

impl<P: DatabaseFile> BulkLoad<P> {
    /// Loads pairs.
    ///
    /// # Errors
    /// A [`FatalError`] if they cannot be written.
    pub fn store(&self, pairs: &[(Bytes, Bytes)]) -> Result<(), FatalError> {
        catch_panics(&*self.file, || {
            let mut table = self.transaction.open_table(PAIRS).map_err(fatal_error)?;
            for (key, value) in pairs {
                insert(&mut table, key, value)?;
                self.record_pair(key, value);
            }
            Ok(())
        })
    }

    fn record_pair(&self, key: &[u8], value: &[u8]) {
        self.filter.add(key);
        self.bytes.fetch_add(pair_bytes(key, value), Ordering::Relaxed);
    }

    /// Commits the pairs and the metadata. They are durable when this returns.
    ///
    /// # Errors
    /// A [`FatalError`] if the commit fails.
    pub fn commit(self, meta: &TablesMeta) -> Result<(), FatalError> {
        let size = Arc::clone(&self.size);
        let bytes = self.bytes.load(Ordering::Relaxed);
        let file = Arc::clone(&self.file);
        self.finish(meta, Some(bytes), None)?;
        size.set(bytes);
        catch_panics(&*file, || file.after_commit())
    }

    fn finish(
        self,
        meta: &TablesMeta,
        bytes: Option<u64>,
        manifest: Option<&Manifest>,
    ) -> Result<(), FatalError> {
        let digest = manifest.map_or(meta.digest, |manifest| manifest.tree_digest);
        let meta = TablesMeta { digest, ..meta.clone() };
        let Self { transaction, file, .. } = self;
        catch_panics(&*file, || {
            write_meta(&transaction, &meta, bytes, manifest)?;
            transaction.into_inner().commit().map_err(fatal_error)
        })
    }
}

impl<P: DatabaseFile> fmt::Debug for BulkLoad<P> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("BulkLoad")
    }
}

/// Not generic over the file type, so that redb's insertion is compiled once instead of in each crate with a file type.
fn insert(tree: &mut Table<'_, Slice, Slice>, key: &[u8], value: &[u8]) -> Result<(), FatalError> {
    tree.insert(key, value).map(drop).map_err(fatal_error)
}

fn write_meta(
    transaction: &WriteTransaction,
    meta: &TablesMeta,
    bytes: Option<u64>,
    manifest: Option<&Manifest>,
) -> Result<(), FatalError> {
    let mut table = transaction.open_table(META).map_err(fatal_error)?;
    table.insert(META_KEY, meta.to_bytes().as_ref()).map_err(fatal_error)?;
    match manifest {
        Some(manifest) => table.insert(MANIFEST_KEY, &manifest.encode()[..]),
        None => table.remove(MANIFEST_KEY),
    }
    .map_err(fatal_error)?;
    if let Some(bytes) = bytes {
        let row = data_size::encode(meta.applied.index, bytes);
        table.insert(SIZE_KEY, &row[..]).map_err(fatal_error)?;
    }
    Ok(())
}

/// The key filter may use half as much memory as the page cache, in addition to that cache.
fn new_filter(cache_bytes: usize) -> Arc<KeyFilter> {
    Arc::new(KeyFilter::new(cache_bytes / 2))
}

/// The cache of hot rows may also use half as much memory as the page cache.
fn new_row_cache(cache_bytes: usize) -> Mutex<VersionedCache> {
    Mutex::new(VersionedCache::new(RowCache::for_hot_rows(cache_bytes / 2)))
}

fn open_database(file: &CheckedFile, cache_bytes: usize) -> Result<Database, FatalError> {
    Database::builder()
        .set_cache_size(cache_bytes)
        .create_with_backend(file.clone())
        .map_err(fatal_error)
}

fn read_manifest(
    transaction: &ReadTransaction,
    file: &impl DatabaseFile,
    filter_bytes: usize,
) -> Result<Option<Manifest>, FatalError> {
    let table = transaction.open_table(META).map_err(fatal_error)?;
    let row = table.get(MANIFEST_KEY).map_err(fatal_error)?;
    let manifest = row.map(|row| Manifest::decode(row.value(), filter_bytes)).transpose();
    let manifest =
        manifest.map_err(|malformed| FatalError::Corrupt(format!("{file:?}: {malformed}")))?;
    // The main tree matches its digest, so a verification would not notice that the manifest is lost.
    let runs = transaction.list_tables().map_err(fatal_error)?.count().saturating_sub(2);
    if runs != manifest.as_ref().map_or(0, |manifest| manifest.runs.len()) {
        return Err(FatalError::Corrupt(format!("{file:?} does not have the runs that it lists")));
    }
    Ok(manifest)
}

/// Reads the metadata of the main tree.
pub(crate) fn read_meta(
    transaction: &ReadTransaction,
    file: &impl DatabaseFile,
) -> Result<TablesMeta, FatalError> {
    let table = transaction.open_table(META).map_err(fatal_error)?;
    let Some(bytes) = table.get(META_KEY).map_err(fatal_error)? else {
        return Err(FatalError::Corrupt(format!("{file:?} has no metadata")));
    };
    TablesMeta::from_bytes(Bytes::copy_from_slice(bytes.value()))
        .map_err(|malformed| FatalError::Corrupt(format!("{file:?}: {malformed}")))
}
