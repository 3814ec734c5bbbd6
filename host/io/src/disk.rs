//! [`Disk`]: executes the disk operations of the log.
//!
//! The log thread writes and flushes. It never repeats a failed write or flush, because after a failed flush the
//! content of the disk is unknown. Creating and deleting segments takes long, so the
//! [`segment_thread`](crate::segment_thread) does that.

use std::{
    collections::BTreeMap,
    fs::{self, File},
    io,
    path::Path,
};

use bytes::Bytes;
use log::{DiskOperation, SegmentNumber};

use crate::{
    file_system::{FileExt, preallocate},
    folder::{Layout, flush_folder},
    paced_sync::PacedSync,
    private_files::create_private_file,
};

/// The zeros are written in pieces of this size. Linux caches a file in folios as large as the writes that created
/// them, and each later write and flush visits every block of its folio.
const PIECE_BYTES: usize = 16 << 10;

/// The segments of a log. Each file is opened on first use.
#[derive(Debug)]
pub(crate) struct Disk {
    layout: Layout,
    files: BTreeMap<SegmentNumber, File>,
}

impl Disk {
    pub(crate) const fn new(layout: Layout) -> Self {
        Self { layout, files: BTreeMap::new() }
    }

    /// Executes one operation. After a failed write or flush, the disk must not be used any more.
    pub(crate) fn execute(&mut self, operation: &DiskOperation) -> io::Result<()> {
        match operation {
            DiskOperation::Create { segment, bytes_len } => {
                self.close_segment(*segment);
                create_segment(&self.layout, *segment, *bytes_len, 0)
            }
            DiskOperation::Write { segment, offset, bytes } => {
                self.file(*segment)?.write_all_at(bytes, *offset)
            }
            DiskOperation::Flush { segment } => self.file(*segment)?.sync_data(),
            DiskOperation::Remove { segment } => {
                self.close_segment(*segment);
                remove_segment(&self.layout, *segment)
            }
        }
    }

    /// Reads part of a segment.
    pub(crate) fn read(
        &mut self,
        segment: SegmentNumber,
        offset: u64,
        bytes_len: u64,
    ) -> io::Result<Bytes> {
        let length = usize::try_from(bytes_len).expect("a part of a segment fits in memory");
        let mut bytes = vec![0; length];
        self.file(segment)?.read_exact_at(&mut bytes, offset)?;
        Ok(Bytes::from(bytes))
    }

    /// Closes a segment that was deleted or created again.
    pub(crate) fn close_segment(&mut self, segment: SegmentNumber) {
        self.files.remove(&segment);
    }

    fn file(&mut self, segment: SegmentNumber) -> io::Result<&File> {
        use std::collections::btree_map::Entry;
        match self.files.entry(segment) {
            Entry::Occupied(entry) => Ok(entry.into_mut()),
            Entry::Vacant(entry) => {
                let path = self.layout.segment(segment);
                let file = File::options().read(true).write(true).open(path)?;
                Ok(entry.insert(file))
            }
        }
    }
}

/// Creates a segment filled with zeros. They are really written, so later flushes need not wait until the file system
/// allocates space. The file gets its name only when it is complete. Fails if less than `reserved_bytes` would remain
/// free.
pub(crate) fn create_segment(
    layout: &Layout,
    segment: SegmentNumber,
    bytes_len: u64,
    reserved_bytes: u64,
) -> io::Result<()> {
    let temporary = layout.temporary(&Layout::segment_name(segment));
    let result = fill_with_zeros(&temporary, bytes_len, reserved_bytes)
        .and_then(|()| fs::rename(&temporary, layout.segment(segment)))
        .and_then(|()| flush_folder(&layout.log()));
    if result.is_err() {
        // Removing the partial file only frees space, so an error here is ignored and the original error is returned.
        let _ = fs::remove_file(&temporary);
    }
    result
}

fn fill_with_zeros(path: &Path, bytes_len: u64, reserved_bytes: u64) -> io::Result<()> {
    let file = create_private_file(path)?;
    allocate(&file, bytes_len + reserved_bytes)?;
    file.set_len(bytes_len)?;
    let zeros = [0; PIECE_BYTES];
    let mut sync = PacedSync::default();
    for offset in (0..bytes_len).step_by(PIECE_BYTES) {
        let length = usize::try_from(bytes_len - offset).unwrap_or(usize::MAX).min(PIECE_BYTES);
        file.write_all_at(&zeros[..length], offset)?;
        sync.add(length);
        if sync.has_portion() {
            sync.flush(|| file.sync_data())?;
        }
    }
    file.sync_all()
}

pub(crate) fn remove_segment(layout: &Layout, segment: SegmentNumber) -> io::Result<()> {
    match fs::remove_file(layout.segment(segment)) {
        // An earlier attempt has already deleted it.
        Err(error) if error.kind() == io::ErrorKind::NotFound => {}
        result => result?,
    }
    flush_folder(&layout.log())
}

/// True if the data folder has no space left, because of the disk or a quota.
pub(crate) fn is_disk_full(layout: &Layout) -> bool {
    const PROBE_BYTES: u64 = 1 << 20;
    let path = layout.temporary("room");
    let reserved = create_private_file(&path).and_then(|file| allocate(&file, PROBE_BYTES));
    let _ = fs::remove_file(&path);
    reserved.is_err_and(|error| is_full(&error))
}

/// Allocates space for a file without writing it, which also respects quotas. Errors other than a full disk are
/// ignored, because not every file system supports this.
fn allocate(file: &File, bytes_len: u64) -> io::Result<()> {
    match preallocate(file, bytes_len) {
        Err(error) if is_full(&error) => Err(error),
        _ => Ok(()),
    }
}

/// True if the error means that the disk is full, not that it is broken.
pub(crate) fn is_full(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded)
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use log::{DiskOperation, SegmentNumber};

    use super::Disk;
    use crate::{folder::Layout, scratch::scratch};

    const SEGMENT: SegmentNumber = SegmentNumber(1);
    const BYTES: u64 = 3 << 19;

    fn disk(name: &str) -> Disk {
        Disk::new(Layout::create(scratch(name)).unwrap())
    }

    #[test]
    fn a_segment_contains_zeros_until_it_is_written() {
        let mut disk = disk("disk-write");
        let operations = [
            DiskOperation::Create { segment: SEGMENT, bytes_len: BYTES },
            DiskOperation::Write {
                segment: SEGMENT,
                offset: 512,
                bytes: Bytes::from_static(b"here"),
            },
            DiskOperation::Flush { segment: SEGMENT },
        ];
        for operation in &operations {
            disk.execute(operation).unwrap();
        }
        let length = disk.layout.segment(SEGMENT).metadata().unwrap().len();
        assert_eq!(length, BYTES);
        assert_eq!(disk.read(SEGMENT, 510, 8).unwrap().as_ref(), b"\0\0here\0\0");
        assert!(disk.read(SEGMENT, BYTES, 1).is_err(), "there is no data after the end");
    }

    #[test]
    fn a_segment_is_created_and_removed_atomically() {
        let mut disk = disk("disk-remove");
        let create = DiskOperation::Create { segment: SEGMENT, bytes_len: 512 };
        disk.execute(&create).unwrap();
        assert_eq!(disk.layout.segments().unwrap(), [SEGMENT]);
        assert!(std::fs::read_dir(disk.layout.temporary("")).unwrap().next().is_none());
        let remove = DiskOperation::Remove { segment: SEGMENT };
        disk.execute(&remove).unwrap();
        disk.execute(&remove).expect("a deleted segment may be deleted again");
        assert!(disk.layout.segments().unwrap().is_empty());
        assert!(disk.read(SEGMENT, 0, 1).is_err(), "the file was closed, too");
    }

    #[test]
    fn a_failed_creation_leaves_no_file() {
        let mut disk = disk("disk-fail");
        std::fs::create_dir(disk.layout.segment(SEGMENT)).unwrap();
        let create = DiskOperation::Create { segment: SEGMENT, bytes_len: 512 };
        assert!(disk.execute(&create).is_err());
        assert!(std::fs::read_dir(disk.layout.temporary("")).unwrap().next().is_none());
    }
}
