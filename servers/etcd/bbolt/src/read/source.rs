//! The bytes of a file.

use core::convert::Infallible;

/// Bytes with random access: a file, or a slice in memory.
pub trait Source {
    /// A read error.
    type Error;

    /// The number of bytes, which must not change.
    fn bytes(&self) -> u64;

    /// Fills `into` with the bytes from `offset` on. The reader never reads beyond [`Source::bytes`].
    ///
    /// # Errors
    /// Any error of the source. The reader returns it.
    fn read(&self, offset: u64, into: &mut [u8]) -> Result<(), Self::Error>;
}

impl Source for [u8] {
    type Error = Infallible;

    fn bytes(&self) -> u64 {
        self.len() as u64
    }

    fn read(&self, offset: u64, into: &mut [u8]) -> Result<(), Infallible> {
        let start = usize::try_from(offset).expect("an offset within a slice fits in usize");
        into.copy_from_slice(&self[start..start + into.len()]);
        Ok(())
    }
}

impl<S: Source + ?Sized> Source for &S {
    type Error = S::Error;

    fn bytes(&self) -> u64 {
        (**self).bytes()
    }

    fn read(&self, offset: u64, into: &mut [u8]) -> Result<(), S::Error> {
        (**self).read(offset, into)
    }
}
