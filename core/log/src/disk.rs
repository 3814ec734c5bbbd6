//! The disk operations of the log: four operations on numbered files.

use core::fmt;

use kernel::Bytes;

/// A file of the log. Files are numbered from 1 without gaps.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct SegmentNumber(pub u64);

impl SegmentNumber {
    /// The first segment of every log.
    pub const FIRST: Self = Self(1);

    /// The segment after this one.
    #[must_use]
    pub const fn next(self) -> Self {
        Self(self.0 + 1)
    }
}

impl fmt::Display for SegmentNumber {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(&self.0, formatter)
    }
}

/// A disk operation. Operations are executed in order until one fails. A failed operation is never retried, except
/// `Create`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DiskOperation {
    /// Create a file of zeros, durably: write the zeros (do not only reserve the room) under another name, flush,
    /// rename the file over any existing one, and flush the folder. A full disk is noticed here, before anything that
    /// needs the room is acknowledged.
    Create {
        /// The file.
        segment: SegmentNumber,
        /// Its size, which never changes.
        bytes_len: u64,
    },
    /// Write to the file. Before the next flush, each 512-byte sector may be new or old after a crash.
    Write {
        /// The file.
        segment: SegmentNumber,
        /// The position in the file in bytes, a multiple of 512.
        offset: u64,
        /// The data, a multiple of 512 bytes.
        bytes: Bytes,
    },
    /// Make all earlier writes to the file durable (`fdatasync`).
    Flush {
        /// The file.
        segment: SegmentNumber,
    },
    /// Remove the file and flush the folder.
    Remove {
        /// The file.
        segment: SegmentNumber,
    },
}

impl DiskOperation {
    /// The file of the operation.
    #[must_use]
    pub const fn segment(&self) -> SegmentNumber {
        match self {
            Self::Create { segment, .. }
            | Self::Write { segment, .. }
            | Self::Flush { segment }
            | Self::Remove { segment } => *segment,
        }
    }
}
