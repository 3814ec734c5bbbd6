//! Errors of the writer.

use core::fmt;

/// Why a file cannot be completed. The writer cannot be used any more.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum WriteError<E> {
    /// The sink failed.
    Sink(E),
    /// A pair came before the first bucket.
    NoBucket,
    /// A key or a bucket's name is empty.
    EmptyKey,
    /// A key or a bucket's name is longer than [`KEY_BYTES_MAX`](crate::KEY_BYTES_MAX).
    LongKey {
        /// Its length.
        bytes: usize,
    },
    /// A value is longer than [`VALUE_BYTES_MAX`](crate::VALUE_BYTES_MAX).
    LongValue {
        /// Its length.
        bytes: usize,
    },
    /// A key or a bucket's name is not greater than the one before it.
    OutOfOrder,
    /// The second pass differs from the first. The written file is invalid.
    NotAsMeasured,
}

impl<E: fmt::Display> fmt::Display for WriteError<E> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Sink(error) => error.fmt(formatter),
            Self::NoBucket => write!(
                formatter,
                "a key/value pair was written outside a bucket: start a bucket first"
            ),
            Self::EmptyKey => write!(formatter, "a key is empty, which bbolt does not allow"),
            Self::LongKey { bytes } => {
                write!(formatter, "a key is {bytes} bytes long; bbolt allows at most 32768")
            }
            Self::LongValue { bytes } => {
                write!(formatter, "a value is {bytes} bytes long; bbolt allows less than 2 GiB")
            }
            Self::OutOfOrder => {
                write!(
                    formatter,
                    "a key is out of order or repeated: sort the keys and remove duplicates"
                )
            }
            Self::NotAsMeasured => write!(
                formatter,
                "the second pass differs from the first: write both from the same read view"
            ),
        }
    }
}

impl<E: fmt::Debug + fmt::Display> core::error::Error for WriteError<E> {}
