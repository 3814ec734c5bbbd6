//! [`Ballast`]: a file without content that holds the node's reserve of disk space, so that other programs cannot use
//! it up.
//!
//! The node shrinks the ballast when it needs the space, and extends it when there is plenty again. Errors are ignored:
//! without a ballast, the node merely depends on the space that other programs leave free.

use std::{
    fs::{self, File},
    io,
    path::{Path, PathBuf},
};

use crate::{
    file_system::{allocated_bytes, free_bytes, preallocate},
    private_files::private_options,
};

/// The part of the ballast that is released only at startup, in bytes.
const START_BYTES: u64 = 2 << 20;

/// No ballast is created while the disk has more free bytes than this.
const FREE_BYTES_MAX: u64 = 2 << 30;

/// The ballast of a data folder.
#[derive(Debug)]
pub(crate) struct Ballast {
    folder: PathBuf,
    reserve_bytes: u64,
}

impl Ballast {
    pub(crate) fn new(folder: &Path, reserve_bytes: u64) -> Self {
        Self { folder: folder.to_path_buf(), reserve_bytes }
    }

    /// Releases the whole ballast of a folder, so that the node has space to start.
    pub(crate) fn release_all(folder: &Path) {
        let _ = fs::remove_file(path_in(folder));
    }

    /// The bytes that a running node can release.
    pub(crate) fn releasable_bytes(&self) -> u64 {
        self.bytes().saturating_sub(START_BYTES)
    }

    /// Releases up to `bytes`. False if nothing is left.
    pub(crate) fn release(&self, bytes: u64) -> bool {
        let released = bytes.min(self.releasable_bytes());
        let length = self.bytes().saturating_sub(released);
        // The file is flushed, because some file systems reuse its freed blocks only after a flush.
        let shorten = |file: File| file.set_len(length).and_then(|()| file.sync_all());
        released > 0 && self.open().and_then(shorten).is_ok()
    }

    /// Extends the file towards its full size, but leaves at least `kept_bytes` free.
    pub(crate) fn refill(&self, kept_bytes: u64) {
        let is_needed = |free: &u64| self.reserve_bytes.max(*free) < FREE_BYTES_MAX;
        let Some(free) = free_bytes(&self.folder).ok().filter(is_needed) else {
            return;
        };
        let before = self.bytes();
        let length = (before + free.saturating_sub(kept_bytes))
            .min(START_BYTES.saturating_add(self.reserve_bytes));
        if length > before
            && let Ok(file) = self.open()
            && preallocate(&file, length).is_err()
        {
            let _ = file.set_len(before);
        }
    }

    /// Its size on the disk. A file system that cannot allocate in advance may still report the full length.
    fn bytes(&self) -> u64 {
        let metadata = fs::metadata(path_in(&self.folder));
        metadata.map_or(0, |metadata| metadata.len().min(allocated_bytes(&metadata)))
    }

    fn open(&self) -> io::Result<File> {
        private_options().write(true).create(true).truncate(false).open(path_in(&self.folder))
    }
}

fn path_in(folder: &Path) -> PathBuf {
    folder.join("ballast")
}
