//! [`PacedFile`]: the file that redb reads and writes. It flushes regularly, waits for free space instead of failing,
//! and returns only data that was written.
//!
//! redb writes a whole flush to the system's page cache and then requests one fsync. Tens of megabytes in one fsync
//! delay every other write to the disk, above all those of the log. So data is flushed in small portions, and only the
//! flush of the tables waits.
//!
//! redb cannot continue after an error. A full disk need not be one: no part of a flush has been acknowledged, so it
//! can be written again once there is space.

use std::{
    io,
    ops::Bound,
    sync::{Arc, Mutex},
};

use ::storage::{BackendError, StorageBackend};

use super::{block_checksums::BlockChecksums, file_owner::OwnerCell, yielding::yield_if_due};
use crate::{disk::is_full, mailbox::lock, paced_sync::PacedSync};

/// A file that is flushed while it is written.
#[derive(Debug)]
pub(crate) struct PacedFile {
    file: Box<dyn StorageBackend>,
    checksums: BlockChecksums,
    owner: Arc<OwnerCell>,
    unflushed: Mutex<Unflushed>,
}

/// The writes since the last fsync: offset and data.
#[derive(Debug, Default)]
struct Unflushed {
    writes: Vec<(u64, Vec<u8>)>,
    sync: PacedSync,
}

impl PacedFile {
    pub(super) fn new(file: impl StorageBackend, owner: Arc<OwnerCell>) -> Self {
        let file = Box::new(file);
        Self { file, checksums: BlockChecksums::default(), owner, unflushed: Mutex::default() }
    }

    /// True if somebody waits for the file. One without an owner is a snapshot, a rewrite or the work of a command.
    fn is_urgent(&self) -> bool {
        self.owner.get().is_none_or(|owner| owner.is_flush_behind())
    }

    /// True if the file has these bytes. They are then durable, or among the unflushed writes.
    fn contains(&self, offset: u64, data: &[u8]) -> bool {
        let mut stored = vec![0; data.len()];
        self.file.read(offset, &mut stored).is_ok() && stored == data
    }

    /// Repeats an operation until there is disk space, or the node stops.
    fn retry_when_full(&self, mut operation: impl FnMut() -> io::Result<()>) -> io::Result<()> {
        loop {
            match operation() {
                Err(error) if is_full(&error) => {
                    let should_retry = self.owner.get().is_some_and(|owner| owner.wait_for_space());
                    if !should_retry {
                        return Err(error);
                    }
                }
                result => return result,
            }
        }
    }

    /// Flushes the file. Some file systems report a full disk only now, and may have dropped the data by then, so all
    /// of it is written again.
    fn flush(&self, unflushed: &mut Unflushed) -> io::Result<()> {
        let mut is_first = true;
        self.retry_when_full(|| {
            if !std::mem::take(&mut is_first) {
                for (offset, data) in &unflushed.writes {
                    self.file.write(*offset, data)?;
                }
            }
            unflushed.sync.flush(|| self.file.sync_data())
        })?;
        unflushed.writes.clear();
        Ok(())
    }
}

impl StorageBackend for PacedFile {
    fn len(&self) -> io::Result<u64> {
        self.file.len()
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> io::Result<()> {
        self.file.read(offset, out)?;
        if self.checksums.matches(offset, out) {
            return Ok(());
        }
        let what = format!("the {} bytes at {offset} are not what was written there", out.len());
        Err(io::Error::new(io::ErrorKind::InvalidData, what))
    }

    fn set_len(&self, len: u64) -> io::Result<()> {
        self.retry_when_full(|| self.file.set_len(len))?;
        self.checksums.truncate(len);
        Ok(())
    }

    fn sync_data(&self) -> io::Result<()> {
        self.flush(&mut lock(&self.unflushed))
    }

    fn write(&self, offset: u64, data: &[u8]) -> io::Result<()> {
        // A commit writes all pages again that the cache had evicted, although most of them are unchanged.
        if self.checksums.record(offset, data) && self.contains(offset, data) {
            return Ok(());
        }
        self.retry_when_full(|| self.file.write(offset, data))?;
        let mut unflushed = lock(&self.unflushed);
        unflushed.writes.push((offset, data.to_vec()));
        yield_if_due();
        unflushed.sync.add(data.len());
        if unflushed.sync.has_largest_portion() || unflushed.sync.has_portion() && !self.is_urgent()
        {
            self.flush(&mut unflushed)?;
        }
        Ok(())
    }

    fn close(&self) -> io::Result<()> {
        self.file.close()
    }

    fn try_lock_range(&self, start: Bound<u64>, end: Bound<u64>) -> Result<bool, BackendError> {
        self.file.try_lock_range(start, end)
    }

    fn try_lock_shared_range(
        &self,
        start: Bound<u64>,
        end: Bound<u64>,
    ) -> Result<bool, BackendError> {
        self.file.try_lock_shared_range(start, end)
    }

    fn lock_range(&self, start: Bound<u64>, end: Bound<u64>) -> Result<(), BackendError> {
        self.file.lock_range(start, end)
    }

    fn lock_shared_range(&self, start: Bound<u64>, end: Bound<u64>) -> Result<(), BackendError> {
        self.file.lock_shared_range(start, end)
    }

    fn unlock_range(&self, start: Bound<u64>, end: Bound<u64>) -> Result<(), BackendError> {
        self.file.unlock_range(start, end)
    }

    fn query_lock_range(&self, start: Bound<u64>, end: Bound<u64>) -> Result<bool, BackendError> {
        self.file.query_lock_range(start, end)
    }
}
