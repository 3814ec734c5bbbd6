//! The file systems of Windows.

use std::{
    fs::{File, Metadata},
    io::{self, Read, Seek, SeekFrom, Write},
    os::windows::fs::OpenOptionsExt,
    path::Path,
};

/// Without this flag, a folder cannot be opened.
const FILE_FLAG_BACKUP_SEMANTICS: u32 = 0x0200_0000;

/// Reads and writes at an offset. These calls move the file's position, so only one thread may use the file.
pub trait FileExt {
    /// Fills the buffer.
    ///
    /// # Errors
    /// An error of the system, or the end of the file.
    fn read_exact_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<()>;

    /// Writes all bytes.
    ///
    /// # Errors
    /// An error of the system.
    fn write_all_at(&self, bytes: &[u8], offset: u64) -> io::Result<()>;
}

impl FileExt for File {
    fn read_exact_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<()> {
        let mut file = self;
        file.seek(SeekFrom::Start(offset))?;
        file.read_exact(buffer)
    }

    fn write_all_at(&self, bytes: &[u8], offset: u64) -> io::Result<()> {
        let mut file = self;
        file.seek(SeekFrom::Start(offset))?;
        file.write_all(bytes)
    }
}

/// Makes created, renamed and deleted files in a folder durable, if its file system can flush a folder.
///
/// # Errors
/// If the folder does not exist.
pub fn flush_folder(path: &Path) -> io::Result<()> {
    let folder = File::options().write(true).custom_flags(FILE_FLAG_BACKUP_SEMANTICS).open(path);
    folder.and_then(|folder| folder.sync_all()).or_else(|_| path.metadata().map(drop))
}

/// The file's length: on Windows a file has holes only if it is marked as sparse.
pub(crate) fn allocated_bytes(metadata: &Metadata) -> u64 {
    metadata.len()
}

pub(crate) const fn hole_bytes_before(_: &File, _end: u64) -> u64 {
    0
}

pub(crate) fn preallocate(file: &File, bytes_len: u64) -> io::Result<()> {
    file.set_len(bytes_len)
}

pub(crate) const fn overwrites_in_place(_: &Path) -> bool {
    false
}

/// A stub: only a node needs this, and nodes do not run on Windows.
pub(crate) fn disk_bytes(_: &Path) -> io::Result<u64> {
    Err(io::ErrorKind::Unsupported.into())
}

/// A stub: only a node needs this, and nodes do not run on Windows.
pub(crate) fn free_bytes(_: &Path) -> io::Result<u64> {
    Err(io::ErrorKind::Unsupported.into())
}

/// A stub that always fails, which keeps a node from starting on Windows.
pub(crate) fn settle_failed_flush(_: &File) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}
