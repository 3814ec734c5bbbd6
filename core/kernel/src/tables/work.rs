//! [`Meter`]: counts the work of an entry, with the same result on every replica.
//!
//! Work is counted in rows and bytes, not in time. Reading a row costs 1, and 1 more for each 4 KiB. Writes stay in
//! memory until the next flush, and a response until it is sent, so both cost more. Rows that a read only skips cost
//! nothing, because their number depends on what has been flushed. A [`Budget`](super::Budget) counts them.

use core::cell::Cell;

use super::result_size::ResultSize;
use crate::{format::FormatVersion, outcome::FatalError};

/// The work limit of one entry, enough to delete 20 million keys of the key/value store. Such an entry keeps a node
/// busy for minutes and fills gigabytes of memory.
pub const WORK_MAX: u64 = 1 << 29;

/// From this format on, an entry whose result takes far more memory than its input counts as too much work.
pub const MEMORY_LIMITED_SINCE: FormatVersion = FormatVersion(14);

/// Reading a row costs one extra unit per this many bytes.
const READ_BYTES_PER_UNIT: usize = 4096;

/// Writing a row costs this much, and the same again for each `WRITE_BYTES_PER_UNIT` bytes.
const ROW_WRITE_COST: u64 = 8;
const WRITE_BYTES_PER_UNIT: usize = 256;

/// A response costs one unit per this many bytes.
const RESPONSE_BYTES_PER_UNIT: usize = 2;

/// The work of writing a row of `bytes` bytes.
pub(super) const fn write_cost(bytes: usize) -> u64 {
    ROW_WRITE_COST * (1 + (bytes / WRITE_BYTES_PER_UNIT) as u64)
}

/// Counts the work of an entry, which may have a limit.
#[derive(Debug)]
pub(super) struct Meter {
    used: Cell<u64>,
    limit: u64,
    result: ResultSize,
}

impl Default for Meter {
    /// A meter without a limit.
    fn default() -> Self {
        Self::new(u64::MAX)
    }
}

impl Meter {
    /// A meter with a limit.
    pub(super) fn new(limit: u64) -> Self {
        Self { used: Cell::new(0), limit, result: ResultSize::default() }
    }

    /// Adds a write to the result size; `None` is a deletion. A meter without a limit counts nothing, because no entry
    /// is being applied, as in a restore.
    pub(super) fn count_result(&mut self, full_key: &[u8], value_bytes: Option<usize>) {
        match value_bytes {
            _ if self.limit == u64::MAX => {}
            Some(bytes) => self.result.put(full_key, bytes),
            None => self.result.delete(full_key),
        }
    }

    /// The size of the result in bytes.
    pub(super) const fn result_bytes(&self) -> u64 {
        self.result.bytes()
    }

    /// About how many rows the result consists of.
    pub(super) fn result_rows(&self) -> u64 {
        self.result.rows()
    }

    /// The work done so far.
    pub(super) const fn used(&self) -> u64 {
        self.used.get()
    }

    /// Removes the limit.
    pub(super) const fn remove_limit(&mut self) {
        self.limit = u64::MAX;
    }

    /// True if the limit is exceeded.
    pub(super) const fn is_exceeded(&self) -> bool {
        self.used.get() > self.limit
    }

    /// How many more bytes may be added to the response.
    pub(super) fn response_left(&self) -> usize {
        usize::try_from(self.remaining())
            .unwrap_or(usize::MAX)
            .saturating_mul(RESPONSE_BYTES_PER_UNIT)
    }

    /// How many more rows can be read, plus the one row that would exceed the limit.
    pub(super) fn rows_left(&self) -> usize {
        usize::try_from(self.remaining().saturating_add(1)).unwrap_or(usize::MAX)
    }

    const fn remaining(&self) -> u64 {
        // Without a limit, the work so far does not matter.
        if self.limit == u64::MAX { u64::MAX } else { self.limit.saturating_sub(self.used.get()) }
    }

    /// Adds work.
    #[inline]
    pub(super) fn add(&self, work: u64) -> Result<(), FatalError> {
        self.used.set(self.used.get().saturating_add(work));
        if self.is_exceeded() { Err(FatalError::TooMuchWork) } else { Ok(()) }
    }

    /// Adds the work of reading a row of `bytes` bytes.
    #[inline]
    pub(super) fn read(&self, bytes: usize) -> Result<(), FatalError> {
        self.add(1 + (bytes / READ_BYTES_PER_UNIT) as u64)
    }

    /// Adds the work of writing a row of `bytes` bytes.
    pub(super) fn write(&self, bytes: usize) -> Result<(), FatalError> {
        self.add(write_cost(bytes))
    }

    /// Adds the work for `bytes` bytes of a response.
    pub(super) fn respond(&self, bytes: usize) -> Result<(), FatalError> {
        self.add((bytes / RESPONSE_BYTES_PER_UNIT) as u64)
    }
}
