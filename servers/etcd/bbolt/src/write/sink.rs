//! The destination of a file's bytes.

use core::convert::Infallible;

/// Receives the bytes of a file in order. A closure that takes a byte slice is a sink.
pub trait Sink {
    /// A write error.
    type Error;

    /// Writes the next bytes. A page may come in several parts.
    ///
    /// # Errors
    /// Any error of the sink. The writer returns it, and cannot be used any more.
    fn write(&mut self, bytes: &[u8]) -> Result<(), Self::Error>;
}

impl<F, E> Sink for F
where
    F: FnMut(&[u8]) -> Result<(), E>,
{
    type Error = E;

    fn write(&mut self, bytes: &[u8]) -> Result<(), E> {
        self(bytes)
    }
}

/// Discards all bytes, for the first pass, which only measures the file.
#[derive(Clone, Copy, Debug)]
pub struct Nowhere;

impl Sink for Nowhere {
    type Error = Infallible;

    fn write(&mut self, _: &[u8]) -> Result<(), Infallible> {
        Ok(())
    }
}
