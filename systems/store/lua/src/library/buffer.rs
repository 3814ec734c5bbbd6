//! [`Buffer`]: a string that a library function builds, and that never grows far beyond the memory limit.

use alloc::vec::Vec;

use crate::{Error, heap::Heap, value::Value};

/// The initial capacity, in bytes.
const FIRST_BYTES: usize = 32;

/// A string buffer that counts, but does not store, parts that exceed its limit. The caller continues until its next
/// length check, so it takes the same steps and raises the same errors as on a replica of an earlier version, which
/// stores all parts.
#[derive(Debug)]
pub(super) struct Buffer {
    /// The parts that fit. Short ones, such as numbers, are written here directly.
    pub(super) bytes: Vec<u8>,
    omitted_bytes: u64,
    pub(super) bytes_max: u64,
}

impl Buffer {
    pub(super) const fn new(bytes_max: u64) -> Self {
        Self { bytes: Vec::new(), omitted_bytes: 0, bytes_max }
    }

    /// The length of all parts.
    pub(super) const fn len(&self) -> u64 {
        self.omitted_bytes.saturating_add(self.bytes.len() as u64)
    }

    #[inline]
    pub(super) fn append(&mut self, part: &[u8]) {
        if self.len().saturating_add(part.len() as u64) > self.bytes_max {
            self.omitted_bytes = self.omitted_bytes.saturating_add(part.len() as u64);
        } else {
            if part.len() > self.bytes.capacity() - self.bytes.len() {
                self.grow(part.len());
            }
            self.bytes.extend_from_slice(part);
        }
    }

    /// Doubles the capacity, but not beyond the limit.
    fn grow(&mut self, bytes: usize) {
        let left = usize::try_from(self.bytes_max - self.len()).unwrap_or(usize::MAX);
        self.bytes.reserve_exact(self.bytes.len().max(FIRST_BYTES).min(left).max(bytes));
    }

    /// Ends the run if the string is too long already.
    pub(super) fn check(&self, heap: &Heap) -> Result<(), Error> {
        if self.len() > heap.bytes_left() { Err(Error::TooMuchMemory) } else { Ok(()) }
    }

    pub(super) fn into_string(self, heap: &mut Heap) -> Result<Value, Error> {
        if self.omitted_bytes > 0 {
            Err(Error::TooMuchMemory)
        } else {
            heap.string_from(self.bytes)
        }
    }
}
