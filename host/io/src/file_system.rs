//! What differs between the file systems of Linux and macOS.
//!
//! Flushes need no special handling: on macOS, Rust's `sync_data` and `sync_all` use `F_FULLFSYNC`, which also empties
//! the drive's cache.

pub use std::os::unix::fs::FileExt;
use std::{
    fs::{File, Metadata},
    io,
    os::unix::fs::MetadataExt,
    path::Path,
};

use rustix::fs::{FallocateFlags, SeekFrom, fallocate, seek};

/// Makes created, renamed and deleted files in a folder durable.
///
/// # Errors
/// An error of the system.
pub fn flush_folder(path: &Path) -> io::Result<()> {
    File::open(path)?.sync_all()
}

/// The bytes that a file takes on the disk.
pub(crate) fn allocated_bytes(metadata: &Metadata) -> u64 {
    metadata.blocks() * 512
}

/// How many bytes before `end` take no space on the disk yet.
pub(crate) fn hole_bytes_before(file: &File, end: u64) -> u64 {
    let mut position = 0;
    let mut bytes = 0;
    while let Some(hole) = seek(file, SeekFrom::Hole(position)).ok().filter(|at| *at < end) {
        position = seek(file, SeekFrom::Data(hole)).map_or(end, |data| data.min(end));
        bytes += position - hole;
    }
    bytes
}

/// Free space for this process on the disk that contains `path`, in bytes, as reported by the file system. Quotas are
/// not included.
pub(crate) fn free_bytes(path: &Path) -> io::Result<u64> {
    let stats = rustix::fs::statvfs(path)?;
    Ok(stats.f_bavail.saturating_mul(stats.f_frsize))
}

/// The size of the disk that contains `path`, in bytes.
pub(crate) fn disk_bytes(path: &Path) -> io::Result<u64> {
    let stats = rustix::fs::statvfs(path)?;
    Ok(stats.f_blocks.saturating_mul(stats.f_frsize))
}

/// Extends a file without content to `bytes_len`, and allocates its space without writing it.
pub(crate) fn preallocate(file: &File, bytes_len: u64) -> io::Result<()> {
    if cfg!(target_os = "macos") {
        // `F_PREALLOCATE` allocates the whole length in addition to the file's existing space.
        file.set_len(0)?;
    }
    Ok(fallocate(file, FallocateFlags::empty(), 0, bytes_len)?)
}

/// True if the file system overwrites files in place, so that writing over zeros needs no new space. Copy-on-write file
/// systems, such as btrfs and ZFS, allocate new space for every write before they free the old one.
#[cfg(target_os = "linux")]
pub(crate) fn overwrites_in_place(path: &Path) -> bool {
    // Ext2 to ext4, XFS, F2FS, tmpfs and overlayfs.
    const IN_PLACE: [u64; 5] = [0xef53, 0x5846_5342, 0xf2f5_2010, 0x0102_1994, 0x794c_7630];
    rustix::fs::statfs(path).is_ok_and(|stats| {
        IN_PLACE.iter().any(|kind| i128::from(*kind) == i128::from(stats.f_type))
    })
}

/// Always false: APFS copies a block that a snapshot or a clone shares, and Time Machine takes snapshots at any time.
#[cfg(not(target_os = "linux"))]
pub(crate) const fn overwrites_in_place(_: &Path) -> bool {
    false
}

/// Makes sure that reads do not return data whose flush has failed. Linux marks such pages as clean and keeps them in
/// its page cache, so they are dropped.
#[cfg(target_os = "linux")]
pub(crate) fn settle_failed_flush(file: &File) -> io::Result<()> {
    let _ = rustix::fs::fadvise(file, 0, None, rustix::fs::Advice::DontNeed);
    Ok(())
}

/// Makes sure that reads do not return data whose flush has failed. macOS drops such pages or leaves them dirty
/// (`cluster_ioerror` in xnu), so another flush writes them or fails again.
#[cfg(not(target_os = "linux"))]
pub(crate) fn settle_failed_flush(file: &File) -> io::Result<()> {
    use rustix::io::Errno;

    // A volume that cannot be written or flushed, such as a disk image with a backup, can still be read.
    let cannot_flush = |error: &io::Error| {
        matches!(Errno::from_io_error(error), Some(Errno::ROFS | Errno::NOTSUP | Errno::NOTTY))
    };
    file.sync_all().or_else(|error| if cannot_flush(&error) { Ok(()) } else { Err(error) })
}

#[cfg(test)]
mod tests {
    use std::{fs::File, os::unix::fs::MetadataExt};

    use super::{free_bytes, preallocate};
    use crate::scratch::scratch;

    #[test]
    fn free_space_can_be_read() {
        assert!(free_bytes(&scratch("disk-room")).unwrap() > 0);
    }

    #[test]
    fn a_file_that_is_extended_takes_only_its_new_length() {
        let file = File::create(scratch("disk-extend").join("ballast")).unwrap();
        preallocate(&file, 3 << 20).unwrap();
        preallocate(&file, 4 << 20).unwrap();
        let metadata = file.metadata().unwrap();
        assert_eq!((metadata.len(), (metadata.blocks() * 512) >> 20), (4 << 20, 4));
    }
}
