//! Replaces `core/raft/src/image.rs` in the copy: nobody restores a mutant from an image.

/// A value that is part of an image.
pub(crate) trait ImageField: Sized {
    fn put(&self, writer: &mut kernel::Writer);
    fn take(reader: &mut kernel::Reader) -> Result<Self, kernel::DecodeError>;
}

macro_rules! image {
    ($($tokens:tt)*) => {};
}

pub(crate) use image;
