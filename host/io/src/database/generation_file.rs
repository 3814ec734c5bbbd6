//! The database file of one generation: how it is created, rewritten and deleted.

use std::{
    fmt, fs,
    path::{Path, PathBuf},
    sync::{
        Arc, OnceLock,
        atomic::{AtomicBool, Ordering},
    },
    thread,
    time::{Duration, Instant},
};

use ::storage::{DatabaseError, DatabaseFile, FileBackend, TablesDatabase, fatal_error};
use kernel::{FatalError, TablesMeta};

use super::{
    file_owner::{FileOwner, OwnerCell},
    overlay_file::OverlayFile,
    paced_file::PacedFile,
    yielding::yield_if_due,
};
use crate::{
    file_system::{allocated_bytes, free_bytes, hole_bytes_before, settle_failed_flush},
    folder::flush_folder,
    private_files::private_options,
};

/// How long a thread waits for another one to report the first error of the file.
const REPORT_TIMEOUT: Duration = Duration::from_millis(500);

/// One open generation in a file.
pub(crate) type FileDatabase = TablesDatabase<TablesFile>;

/// A bulk load into such a generation.
pub(crate) type BulkLoad = ::storage::BulkLoad<TablesFile>;

/// Creates an empty database. Replaces what an interrupted attempt has left at `path`.
pub(crate) fn create(
    path: &Path,
    cache_bytes: usize,
    meta: &TablesMeta,
) -> Result<Arc<FileDatabase>, FatalError> {
    remove_if_exists(path)?;
    let database = FileDatabase::create(TablesFile::new(path, cache_bytes), cache_bytes, meta);
    if database.is_err() {
        // A leftover partial file only wastes space, so ignore this error and return the original one.
        let _ = fs::remove_file(path);
    }
    database
}

/// Opens an existing database.
pub(crate) fn open(path: &Path, cache_bytes: usize) -> Result<Arc<FileDatabase>, FatalError> {
    FileDatabase::open(TablesFile::new(path, cache_bytes), cache_bytes)
}

/// Opens an existing database without ever writing to its file.
pub(crate) fn open_read_only(
    path: &Path,
    cache_bytes: usize,
) -> Result<Arc<FileDatabase>, FatalError> {
    let mut file = TablesFile::new(path, cache_bytes);
    file.is_read_only = true;
    FileDatabase::open(file, cache_bytes)
}

/// Replaces the file by a copy without unused space. Readers of the old file can continue. If the copy cannot be
/// written, for example on a full disk, nothing changes and the inner `Err` contains the reason.
pub(crate) fn rewrite(
    database: &FileDatabase,
    cache_bytes: usize,
) -> Result<Result<Arc<FileDatabase>, String>, FatalError> {
    let path = database.file().path.clone();
    let copy = copy_path(&path);
    remove_if_exists(&copy)?;
    let mut is_renamed = false;
    let rewritten = database.copy(TablesFile::new(&copy, cache_bytes), cache_bytes, || {
        let storage_error = |error| FatalError::Storage(format!("{}: {error}", path.display()));
        fs::rename(&copy, &path).map_err(storage_error)?;
        is_renamed = true;
        let file = TablesFile::new(&path, cache_bytes);
        file.after_commit()?;
        Ok(file)
    });
    match rewritten {
        Ok(new) => Ok(Ok(new)),
        Err(FatalError::Storage(reason)) if !is_renamed => {
            let _ = fs::remove_file(&copy);
            Ok(Err(reason))
        }
        Err(error) => Err(error),
    }
}

/// Path of the copy while a file is rewritten.
pub(crate) fn copy_path(path: &Path) -> PathBuf {
    path.with_extension("copy")
}

/// Path to which a damaged file is moved.
pub(crate) fn damaged_path(path: &Path) -> PathBuf {
    path.with_extension("damaged")
}

fn remove_if_exists(path: &Path) -> Result<(), FatalError> {
    match fs::remove_file(path) {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
            Err(FatalError::Storage(format!("{}: {error}", path.display())))
        }
        _ => Ok(()),
    }
}

/// The file of a generation. It is closed when its last reader is dropped, and is then also deleted if the tables have
/// switched to another generation.
pub(crate) struct TablesFile {
    path: PathBuf,
    cache_bytes: usize,
    is_read_only: bool,
    is_retired: AtomicBool,
    is_set_aside: AtomicBool,
    first_error: OnceLock<FatalError>,
    owner: Arc<OwnerCell>,
}

impl TablesFile {
    fn new(path: &Path, cache_bytes: usize) -> Self {
        Self {
            path: path.to_path_buf(),
            cache_bytes,
            is_read_only: false,
            is_retired: AtomicBool::new(false),
            is_set_aside: AtomicBool::new(false),
            first_error: OnceLock::new(),
            owner: Arc::default(),
        }
    }

    /// Size of the file in bytes.
    pub(crate) fn bytes(&self) -> u64 {
        fs::metadata(&self.path).map_or(0, |metadata| metadata.len())
    }

    /// The bytes that it takes on the disk. redb extends the file long before it writes there.
    pub(crate) fn disk_bytes(&self) -> u64 {
        fs::metadata(&self.path).map_or(0, |metadata| allocated_bytes(&metadata))
    }

    /// The folder that contains the file.
    pub(crate) fn folder(&self) -> &Path {
        self.path.parent().expect("a generation's file is in a folder")
    }

    /// Marks the file as replaced, so that it is deleted when its last reader is dropped. The switch to the next
    /// generation must already be durable.
    pub(crate) fn retire(&self) {
        self.is_retired.store(true, Ordering::Release);
    }

    /// Sets the node that uses this file, or `None` once another file has replaced it.
    pub(crate) fn set_owner(&self, owner: Option<Arc<dyn FileOwner>>) {
        self.owner.set(owner);
    }

    /// Renames a damaged file so that the next start does not use it. Returns a text that says so.
    fn set_aside(&self, what: &str) -> String {
        let damaged_path = damaged_path(&self.path);
        match fs::rename(&self.path, &damaged_path).and_then(|()| flush_folder(self.folder())) {
            Ok(()) => format!("{what}; it was renamed to {}", damaged_path.display()),
            Err(error) => format!("{what}, and it cannot be renamed: {error}"),
        }
    }

    fn backend(&self, options: &fs::OpenOptions) -> Result<PacedFile, FatalError> {
        let file = options.open(&self.path).map_err(DatabaseError::from).map_err(fatal_error)?;
        let file = FileBackend::new(file).map_err(fatal_error)?;
        Ok(PacedFile::new(file, Arc::clone(&self.owner), self.cache_bytes))
    }
}

impl DatabaseFile for TablesFile {
    type Backend = PacedFile;

    fn create(&self) -> Result<PacedFile, FatalError> {
        self.backend(private_options().read(true).write(true).create(true).truncate(false))
    }

    fn open(&self) -> Result<PacedFile, FatalError> {
        // A new process that trusted data which is only in the page cache would compact the log too far.
        if let Ok(file) = fs::File::open(&self.path) {
            settle_failed_flush(&file).map_err(DatabaseError::from).map_err(fatal_error)?;
        }
        if self.is_read_only {
            let file = fs::File::open(&self.path).and_then(OverlayFile::new);
            let file = file.map_err(DatabaseError::from).map_err(fatal_error)?;
            return Ok(PacedFile::new(file, Arc::clone(&self.owner), self.cache_bytes));
        }
        self.backend(fs::OpenOptions::new().read(true).write(true))
    }

    fn after_commit(&self) -> Result<(), FatalError> {
        let folder = self.folder();
        flush_folder(folder)
            .map_err(|error| FatalError::Storage(format!("{}: {error}", folder.display())))
    }

    fn free_bytes(&self) -> u64 {
        free_bytes(self.folder()).unwrap_or(u64::MAX)
    }

    fn hole_bytes_before(&self, end: u64) -> u64 {
        fs::File::open(&self.path).map_or(0, |file| hole_bytes_before(&file, end))
    }

    fn yield_if_due(&self) {
        yield_if_due();
    }

    fn report_error(&self, error: &FatalError) {
        let Some(owner) = self.owner.get() else {
            return;
        };
        let error = match error {
            FatalError::Corrupt(_) if self.is_set_aside.swap(true, Ordering::Relaxed) => return,
            FatalError::Corrupt(what) => FatalError::Corrupt(self.set_aside(what)),
            error => error.clone(),
        };
        let _ = self.first_error.set(error.clone());
        owner.fail(error);
    }

    fn first_error(&self) -> Option<FatalError> {
        let deadline = Instant::now() + REPORT_TIMEOUT;
        while self.first_error.get().is_none() && Instant::now() < deadline {
            thread::sleep(Duration::from_millis(1));
        }
        self.first_error.get().cloned()
    }
}

impl fmt::Debug for TablesFile {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}", self.path.display())
    }
}

impl Drop for TablesFile {
    fn drop(&mut self) {
        if self.is_retired.load(Ordering::Acquire) {
            // If the file remains, the next start deletes it.
            let _ = fs::remove_file(&self.path);
        }
    }
}
