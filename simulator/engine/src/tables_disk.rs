//! [`TablesDisk`]: the disk with the tables of a simulated computer.
//!
//! The default is a map in memory, [`MapDisk`](crate::MapDisk). A [`SimulatedSystem`](crate::SimulatedSystem) may
//! provide a storage engine over simulated files instead. Both write generations in atomic transactions.

use alloc::{sync::Arc, vec::Vec};
use core::fmt::Debug;

use bytes::Bytes;
use kernel::{DurableView, FatalError, Generation, Rng, TablesMeta, tables::Flush};

/// The disk with the tables of one computer.
///
/// # Errors
/// Each operation may return a [`FatalError`]. If [`TablesDisk::take_injected_failure`] then says that it was injected,
/// the node stops; otherwise the error is a finding.
pub trait TablesDisk: Debug {
    /// Makes durable, empty tables with the metadata `meta` for a new computer.
    fn create(&mut self, generation: Generation, meta: &TablesMeta);

    /// Opens a generation after a start, returns its metadata, and drops the other generations. `None` if there is no
    /// such generation.
    ///
    /// # Errors
    /// A [`FatalError`] if it cannot be read.
    fn open(&mut self, generation: Generation) -> Result<Option<TablesMeta>, FatalError>;

    /// A view of the current state of an open generation. `None` if there is no such generation.
    ///
    /// # Errors
    /// A [`FatalError`] if it cannot be read.
    fn read_view(&self, generation: Generation)
    -> Result<Option<Arc<dyn DurableView>>, FatalError>;

    /// Writes a flush in one transaction, which is durable when this returns. Does nothing if a snapshot has replaced
    /// the generation.
    ///
    /// # Errors
    /// A [`FatalError`] if it cannot be written. At the next start it is there as a whole, or not at all.
    fn flush(&mut self, generation: Generation, flush: &Flush) -> Result<(), FatalError>;

    /// Begins a new generation for a snapshot, and drops unfinished ones.
    ///
    /// # Errors
    /// A [`FatalError`] if it cannot be written.
    fn begin(&mut self, generation: Generation) -> Result<(), FatalError>;

    /// Adds pairs to the new generation.
    ///
    /// # Errors
    /// A [`FatalError`] if it cannot be written.
    fn store(
        &mut self,
        generation: Generation,
        pairs: Vec<(Bytes, Bytes)>,
    ) -> Result<(), FatalError>;

    /// Makes the new generation durable, with its metadata.
    ///
    /// # Errors
    /// A [`FatalError`] if it cannot be written.
    fn finish(&mut self, generation: Generation, meta: &TablesMeta) -> Result<(), FatalError>;

    /// Drops unfinished generations.
    fn drop_unfinished(&mut self);

    /// Drops the generations before this one.
    fn drop_before(&mut self, generation: Generation);

    /// Ends the process, perhaps during some work. Of the data that is not durable, the disk keeps a random part, but
    /// each transaction as a whole or not at all.
    fn crash(&mut self, interrupted: &InterruptedWork<'_>, rng: &mut Rng);

    /// True for a storage engine over simulated files.
    fn is_storage_engine(&self) -> bool {
        false
    }

    /// Makes one of the next operations fail. False if the disk does not support injected failures.
    fn inject_failure(&mut self, _rng: &mut Rng) -> bool {
        false
    }

    /// Ends all failures.
    fn heal(&mut self) {}

    /// True if the last error was injected by [`TablesDisk::inject_failure`].
    fn take_injected_failure(&mut self) -> bool {
        false
    }
}

/// The work that a crash interrupts.
#[derive(Debug, Default)]
pub struct InterruptedWork<'a> {
    /// The generation that is being opened.
    pub open: Option<Generation>,
    /// The flush that is being written.
    pub flush: Option<(Generation, &'a Flush)>,
    /// The received generation that is being made durable.
    pub finish: Option<(Generation, TablesMeta)>,
}

impl InterruptedWork<'_> {
    /// True if the crash interrupts a write.
    #[must_use]
    pub const fn is_writing(&self) -> bool {
        self.flush.is_some() || self.finish.is_some()
    }
}
