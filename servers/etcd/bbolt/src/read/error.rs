//! What is wrong with a file, and where.

use core::fmt;

use crate::format::PageId;

/// An error while reading a file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ReadError<E> {
    /// The source failed.
    Source(E),
    /// Both metas are invalid, so the data cannot be found.
    Metas {
        /// The error in page 0.
        first: MetaFlaw,
        /// The error in page 1.
        second: MetaFlaw,
    },
    /// A page cannot belong to the tree that refers to it.
    Page {
        /// The page. If it is that of an inline bucket, this is the page that contains it.
        page: PageId,
        /// What is wrong with the page.
        flaw: PageFlaw,
    },
    /// An element of a page is invalid.
    Element {
        /// The page. If it is that of an inline bucket, this is the page that contains it.
        page: PageId,
        /// The number of the element, from 0.
        number: u16,
        /// What is wrong with the element.
        flaw: ElementFlaw,
    },
}

/// What is wrong with a meta.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MetaFlaw {
    /// The file ends before the meta does.
    CutOff,
    /// The magic number is not that of bbolt.
    Magic {
        /// The number in the file.
        found: u32,
    },
    /// The version is not 2.
    Version {
        /// The version in the file.
        found: u32,
    },
    /// The checksum does not match the fields.
    Checksum,
    /// The page size is impossible, or differs from that of the other meta.
    PageSize {
        /// The size, in bytes.
        found: u32,
    },
}

/// What is wrong with a page.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PageFlaw {
    /// The page is a meta, or is after the last page in use.
    OutOfBounds {
        /// The page after the last one in use.
        end: PageId,
    },
    /// The file ends before the page does.
    CutOff {
        /// The size of the file.
        file_bytes: u64,
    },
    /// The page's header contains a different page number.
    Id {
        /// The number in the header.
        found: PageId,
    },
    /// The page is neither a leaf nor a branch, or is not of the kind that is needed here.
    Kind {
        /// The page's flags.
        flags: u16,
    },
    /// The page, with its overflow pages, is larger than any page that etcd's values could produce.
    Size {
        /// The size with all overflow pages.
        bytes: u64,
    },
    /// The page is too small for its number of elements.
    Count {
        /// The number of elements.
        count: u16,
    },
    /// The page has no elements. Only the page of an empty bucket may have none.
    Empty,
    /// The page is deeper than any tree that bbolt could build.
    Depth,
}

/// What is wrong with an element of a page.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ElementFlaw {
    /// The key does not start where the data of the previous element ends.
    Position {
        /// The distance from the element to its key, according to the element.
        found: u32,
    },
    /// The key or value ends after the page.
    CutOff,
    /// The key is empty.
    EmptyKey,
    /// The key is not greater than the one before it, or is lower than that of the branch above.
    OutOfOrder,
    /// The flags are unknown.
    Flags {
        /// The flags.
        found: u32,
    },
    /// The value is too short for a bucket.
    ShortBucket,
    /// A bucket contains another bucket, which etcd never does.
    NestedBucket,
    /// The root contains a pair, which bbolt never does.
    NoBucket,
}

impl<E: fmt::Display> fmt::Display for ReadError<E> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Source(error) => error.fmt(formatter),
            Self::Metas { first, second } => write!(
                formatter,
                "this is not a bbolt file, or its start is damaged: the first meta page {first}, the second {second}"
            ),
            Self::Page { page, flaw } => write!(formatter, "page {page} {flaw}"),
            Self::Element { page, number, flaw } => {
                write!(formatter, "element {number} of page {page} {flaw}")
            }
        }
    }
}

impl fmt::Display for MetaFlaw {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::CutOff => write!(formatter, "is truncated"),
            Self::Magic { found } => write!(formatter, "begins with {found:#010x}"),
            Self::Version { found } => write!(formatter, "has version {found} instead of 2"),
            Self::Checksum => write!(formatter, "has a wrong checksum"),
            Self::PageSize { found } => {
                write!(formatter, "has an impossible page size of {found} bytes")
            }
        }
    }
}

impl fmt::Display for PageFlaw {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::OutOfBounds { end } => {
                write!(
                    formatter,
                    "is out of bounds: the number of a tree page must be at least 2 and less than {end}"
                )
            }
            Self::CutOff { file_bytes } => {
                write!(formatter, "is truncated: the file is only {file_bytes} bytes long")
            }
            Self::Id { found } => write!(formatter, "has the number {found} in its header"),
            Self::Kind { flags } => {
                write!(formatter, "has unexpected flags {flags:#x}")
            }
            Self::Size { bytes } => {
                write!(
                    formatter,
                    "is {bytes} bytes long with its overflow pages, which exceeds the limit"
                )
            }
            Self::Count { count } => write!(formatter, "has no room for its {count} elements"),
            Self::Empty => write!(formatter, "has no elements"),
            Self::Depth => write!(formatter, "is nested deeper than a valid tree allows"),
        }
    }
}

impl fmt::Display for ElementFlaw {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Position { found } => {
                write!(formatter, "has its key at offset {found}, which leaves a gap or an overlap")
            }
            Self::CutOff => write!(formatter, "continues after the end of the page"),
            Self::EmptyKey => write!(formatter, "has an empty key"),
            Self::OutOfOrder => write!(formatter, "has a key that is out of order"),
            Self::Flags { found } => write!(formatter, "has unknown flags {found:#x}"),
            Self::ShortBucket => write!(formatter, "is a truncated bucket"),
            Self::NestedBucket => write!(formatter, "is a bucket within a bucket"),
            Self::NoBucket => write!(formatter, "is a pair outside of any bucket"),
        }
    }
}

impl<E: fmt::Debug + fmt::Display> core::error::Error for ReadError<E> {}
