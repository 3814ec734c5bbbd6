//! [`CheckedFile`]: checks the checksum of each page when it is first read, so that no damaged value leaves the file.
//!
//! The file is a Merkle tree: a reference to a page includes the page's checksum. redb writes these checksums, but
//! compares them only when it repairs a file. It always descends from the header, so the checksum of a page has passed
//! through here before the page is read.
//!
//! ```text
//! header ─▶ catalog of B-trees ─▶ branch ─▶ ... ─▶ leaf
//!
//! the parent is read ─▶ the page is unchecked ─┬─ it is read and matches ─▶ its children are unchecked
//!                                              └─ it is overwritten
//! ```
//! The checks need no extra disk reads. A verification reads all pairs, so it leaves almost no page unchecked. The
//! [`DatabaseFile`](crate::DatabaseFile) is responsible for damage that occurs after a page was first read.

#[cfg(test)]
mod tests;

use std::{
    collections::BTreeMap,
    io,
    ops::Bound,
    sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError},
};

use redb::{BackendError, StorageBackend};

use crate::page_format::{ExpectedPage, HEADER_BYTES, Layout};

/// The file of a generation. Its clones share everything.
#[derive(Clone, Debug)]
pub(crate) struct CheckedFile {
    file: Arc<dyn StorageBackend>,
    /// Set when the header is first read. `None` for a file that this process has created, which needs no checks.
    layout: Option<Arc<OnceLock<Layout>>>,
    /// The pages that have been neither read nor written, but whose parents have been read, keyed by offset.
    unchecked: Arc<Mutex<BTreeMap<u64, ExpectedPage>>>,
    header: Arc<Mutex<Option<[u8; HEADER_BYTES]>>>,
}

impl CheckedFile {
    /// A file that existed before this process opened it.
    pub(crate) fn new(file: impl StorageBackend) -> Self {
        Self { layout: Some(Arc::default()), ..Self::created(file) }
    }

    /// A file that is empty.
    pub(crate) fn created(file: impl StorageBackend) -> Self {
        Self {
            file: Arc::new(file),
            layout: None,
            unchecked: Arc::default(),
            header: Arc::default(),
        }
    }

    /// The header that redb wrote last. redb also writes it when it opens a file. The header on the disk is not used,
    /// because no checksum would reveal that this write was lost.
    pub(crate) fn header(&self) -> Option<[u8; HEADER_BYTES]> {
        *self.header.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn unchecked(&self) -> MutexGuard<'_, BTreeMap<u64, ExpectedPage>> {
        self.unchecked.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Fails if these bytes are a header of another format, or an unchecked page that does not match its checksum.
    fn check(&self, offset: u64, bytes: &[u8]) -> io::Result<()> {
        let Some(layout) = &self.layout else { return Ok(()) };
        let Some(layout) = layout.get() else {
            if let (0, Some(header)) = (offset, bytes.first_chunk::<HEADER_BYTES>()) {
                let read = Layout::read(header)?;
                let layout = layout.get_or_init(|| read);
                self.unchecked().extend(layout.roots(header));
            }
            return Ok(());
        };
        let Some(expected) = self.unchecked().get(&offset).copied() else {
            return Ok(());
        };
        let Some(children) = layout.checked_children(bytes, expected) else {
            let what = format!("the page at byte {offset} is not what was written there");
            return Err(io::Error::new(io::ErrorKind::InvalidData, what));
        };
        let mut unchecked = self.unchecked();
        // If another thread has checked the page meanwhile, its children may have been overwritten since.
        if unchecked.remove(&offset).is_some() {
            unchecked.extend(children);
        }
        Ok(())
    }
}

impl StorageBackend for CheckedFile {
    fn len(&self) -> io::Result<u64> {
        self.file.len()
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> io::Result<()> {
        self.file.read(offset, out)?;
        self.check(offset, out)
    }

    fn set_len(&self, len: u64) -> io::Result<()> {
        self.file.set_len(len)
    }

    fn sync_data(&self) -> io::Result<()> {
        self.file.sync_data()
    }

    fn write(&self, offset: u64, data: &[u8]) -> io::Result<()> {
        // redb frees some pages without reading them, and uses their space again.
        self.unchecked().extract_if(offset..offset + data.len() as u64, |_, _| true).for_each(drop);
        self.file.write(offset, data)?;
        if offset == 0 {
            *self.header.lock().unwrap_or_else(PoisonError::into_inner) =
                data.first_chunk().copied();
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
