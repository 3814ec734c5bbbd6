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

use kernel::Bytes;

use super::{
    block_checksums::BlockChecksums,
    file_owner::OwnerCell,
    write_buffer::{Buffered, Portion, WriteBuffer},
    yielding::yield_if_due,
};
use crate::{disk::is_full, mailbox::lock, paced_sync::PacedSync};

/// The buffer may always have this size.
const BUFFER_BYTES_MIN: usize = 1 << 20;

/// A larger buffer joins hardly more pages.
const BUFFER_BYTES_MAX: usize = 32 << 20;

/// A file that is flushed while it is written.
///
/// Invariant: only the thread that writes a transaction reads the pages in the buffer, because a commit empties it. So
/// no other reader ever writes or flushes.
#[derive(Debug)]
pub(crate) struct PacedFile {
    file: Box<dyn StorageBackend>,
    checksums: BlockChecksums,
    owner: Arc<OwnerCell>,
    /// Never locked during I/O.
    buffer: Mutex<WriteBuffer>,
    buffer_bytes_max: usize,
    sync: Mutex<PacedSync>,
}

impl PacedFile {
    /// Its buffer may take a third as much memory as redb's cache, which is enough for a step of a merge.
    pub(super) fn new(
        file: impl StorageBackend,
        owner: Arc<OwnerCell>,
        cache_bytes: usize,
    ) -> Self {
        Self {
            file: Box::new(file),
            checksums: BlockChecksums::default(),
            owner,
            buffer: Mutex::default(),
            buffer_bytes_max: (cache_bytes / 3).clamp(BUFFER_BYTES_MIN, BUFFER_BYTES_MAX),
            sync: Mutex::default(),
        }
    }

    /// True if somebody waits for the file. One without an owner is a snapshot, a rewrite or the work of a command.
    fn is_urgent(&self) -> bool {
        self.owner.get().is_none_or(|owner| owner.is_flush_behind())
    }

    /// True if the file has these bytes. They are then durable, because each write is followed by a flush.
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

    /// Moves the buffer to the file in portions, and flushes each.
    fn flush(&self) -> io::Result<()> {
        let mut sync = lock(&self.sync);
        let mut portion = Portion::default();
        let buffer = std::mem::take(&mut *lock(&self.buffer));
        for (offset, data) in buffer.into_writes() {
            yield_if_due();
            // A commit writes all pages again that the cache had evicted, although most of them are unchanged.
            if self.checksums.record(offset, &data) && self.contains(offset, &data) {
                continue;
            }
            if sync.has_largest_portion() || sync.has_portion() && !self.is_urgent() {
                self.write_portion(&mut portion, &mut sync)?;
            }
            portion.push(offset, &data);
            sync.add(data.len());
        }
        self.write_portion(&mut portion, &mut sync)
    }

    /// Some file systems report a full disk only at the flush, and may have dropped the data by then, so each attempt
    /// writes all of it.
    fn write_portion(&self, portion: &mut Portion, sync: &mut PacedSync) -> io::Result<()> {
        self.retry_when_full(|| {
            portion.writes().try_for_each(|(offset, data)| self.file.write(offset, data))?;
            sync.flush(|| self.file.sync_data())
        })?;
        portion.clear();
        Ok(())
    }

    /// The buffered write of exactly this range. Others that overlap it are moved to the file.
    fn buffered(&self, offset: u64, length: usize) -> io::Result<Option<Bytes>> {
        let found = lock(&self.buffer).find(offset, length);
        match found {
            Buffered::Nothing => Ok(None),
            Buffered::Whole(data) => Ok(Some(data)),
            Buffered::Part => self.flush().map(|()| None),
        }
    }
}

impl StorageBackend for PacedFile {
    fn len(&self) -> io::Result<u64> {
        self.file.len()
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> io::Result<()> {
        if let Some(data) = self.buffered(offset, out.len())? {
            out.copy_from_slice(&data);
            return Ok(());
        }
        self.file.read(offset, out)?;
        if self.checksums.matches(offset, out) {
            return Ok(());
        }
        let what = format!("the {} bytes at {offset} are not what was written there", out.len());
        Err(io::Error::new(io::ErrorKind::InvalidData, what))
    }

    fn set_len(&self, len: u64) -> io::Result<()> {
        if lock(&self.buffer).reaches_beyond(len) {
            self.flush()?;
        }
        self.retry_when_full(|| self.file.set_len(len))?;
        self.checksums.truncate(len);
        Ok(())
    }

    fn sync_data(&self) -> io::Result<()> {
        self.flush()
    }

    fn write(&self, offset: u64, data: &[u8]) -> io::Result<()> {
        self.buffered(offset, data.len())?;
        let data = Bytes::copy_from_slice(data);
        let bytes = lock(&self.buffer).insert(offset, data);
        yield_if_due();
        if bytes > self.buffer_bytes_max { self.flush() } else { Ok(()) }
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

#[cfg(test)]
mod tests {
    use std::{
        io,
        sync::{Arc, Mutex},
    };

    use kernel::Rng;

    use super::{PacedFile, StorageBackend};

    const PAGE: usize = 4096;

    /// The bytes of a file, what a power cut would leave of them, and the number of writes.
    type DiskState = (Vec<u8>, Vec<u8>, usize);

    #[derive(Clone, Debug, Default)]
    struct Disk(Arc<Mutex<DiskState>>);

    fn at(offset: u64) -> usize {
        usize::try_from(offset).unwrap()
    }

    impl StorageBackend for Disk {
        fn len(&self) -> io::Result<u64> {
            Ok(self.0.lock().unwrap().0.len() as u64)
        }

        fn read(&self, offset: u64, out: &mut [u8]) -> io::Result<()> {
            out.copy_from_slice(&self.0.lock().unwrap().0[at(offset)..][..out.len()]);
            Ok(())
        }

        fn set_len(&self, len: u64) -> io::Result<()> {
            self.0.lock().unwrap().0.resize(at(len), 0);
            Ok(())
        }

        fn sync_data(&self) -> io::Result<()> {
            let (bytes, durable, _) = &mut *self.0.lock().unwrap();
            durable.clone_from(bytes);
            Ok(())
        }

        fn write(&self, offset: u64, data: &[u8]) -> io::Result<()> {
            let (bytes, _, writes) = &mut *self.0.lock().unwrap();
            bytes[at(offset)..][..data.len()].copy_from_slice(data);
            *writes += 1;
            Ok(())
        }
    }

    #[test]
    fn reads_see_all_writes_and_a_sync_makes_them_durable() {
        let disk = Disk::default();
        let mut model = Vec::new();
        let rng = &mut Rng::new(1);
        let file = PacedFile::new(disk.clone(), Arc::default(), 0);
        for step in 0..6000 {
            if step % 700 == 0 {
                model.resize(at(rng.between(400, 600)) * PAGE, 0);
                file.set_len(model.len() as u64).unwrap();
            }
            // The second half has no overlaps, so the buffer fills up.
            let length =
                if step < 3000 { [320, PAGE, PAGE, 4 * PAGE][at(rng.below(4))] } else { PAGE };
            let offset = rng.below((model.len() / PAGE - 4) as u64) * PAGE as u64;
            let range = &mut model[at(offset)..][..length];
            if rng.ratio(2, 3) {
                range.fill(u8::try_from(rng.below(3)).unwrap());
                file.write(offset, range).unwrap();
            } else {
                let mut found = vec![9; length];
                file.read(offset, &mut found).unwrap();
                assert!(found == range, "step {step}");
            }
            if step % 1000 == 999 {
                file.sync_data().unwrap();
                assert!(disk.0.lock().unwrap().1 == model, "step {step}");
            }
        }
    }

    #[test]
    fn neighbouring_pages_become_one_write_in_any_order() {
        let disk = Disk::default();
        let file = PacedFile::new(disk.clone(), Arc::default(), 0);
        file.set_len(32 * PAGE as u64).unwrap();
        for page in (0..32).map(|page| page * 7 % 32).filter(|page| *page != 20) {
            file.write(page * PAGE as u64, &[1; PAGE]).unwrap();
        }
        file.sync_data().unwrap();
        assert_eq!(disk.0.lock().unwrap().2, 2);
    }
}
