//! [`DatabaseFile`]: the file of one generation.

use std::fmt::Debug;

use kernel::FatalError;
use redb::StorageBackend;

/// The file in which a generation is stored. Its `Debug` output is shown to people and names the file.
///
/// It is dropped together with the last reader of the generation.
pub trait DatabaseFile: Debug + Send + Sync + 'static {
    /// What redb reads and writes.
    type Backend: StorageBackend;

    /// Creates an empty file, replacing an existing one.
    ///
    /// # Errors
    /// A [`FatalError`] if it cannot be created.
    fn create(&self) -> Result<Self::Backend, FatalError>;

    /// Opens an existing file.
    ///
    /// # Errors
    /// A [`FatalError`] if it is missing or cannot be opened.
    fn open(&self) -> Result<Self::Backend, FatalError>;

    /// Called after each durable commit. Makes the file's name durable as well.
    ///
    /// # Errors
    /// A [`FatalError`] if that fails.
    fn after_commit(&self) -> Result<(), FatalError>;

    /// The free space on its disk, in bytes.
    fn free_bytes(&self) -> u64 {
        u64::MAX
    }

    /// How many bytes of the file before `end` take no space on the disk yet.
    fn hole_bytes_before(&self, _end: u64) -> u64 {
        0
    }

    /// Called before each write of a flush, so that other threads can get the processor.
    fn yield_if_due(&self) {}

    /// Reports an error of the file. The caller also gets it, but may be a reader that cannot stop the node.
    fn report_error(&self, _error: &FatalError) {}

    /// The first error that was reported. It may come from another thread, which is about to report it.
    fn first_error(&self) -> Option<FatalError> {
        None
    }
}
