//! How far a recovered log can be trusted, and why a log cannot be used. Each error message says what to do next.

use core::fmt;

use kernel::{EntryId, Index};

use crate::{disk::SegmentNumber, segment::Identity};

/// The state of a recovered log. The replica may start in all three cases.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LogIntegrity {
    /// The log is complete.
    Intact,
    /// The last batch was being written when the process or the power failed. It was never acknowledged, so it is
    /// deleted and nothing is lost.
    Torn {
        /// The number of the deleted batch.
        batch: u64,
        /// The first entry that it may have contained.
        from: Index,
    },
    /// The last batch is damaged and may have been acknowledged. Its head is intact, so term and vote are known. The
    /// replica may follow a leader and acknowledge entries. But it neither votes nor starts elections until the last
    /// entry of its log is `until` or later in the order of [`EntryId`]. The log remembers this after restarts.
    Uncertain {
        /// The first entry that may be lost.
        from: Index,
        /// The last entry that the replica may have acknowledged.
        until: EntryId,
    },
}

impl LogIntegrity {
    /// True if the replica may vote and start elections at once.
    #[must_use]
    pub const fn may_vote(&self) -> bool {
        !matches!(self, Self::Uncertain { .. })
    }
}

/// A batch that cannot be read, and that was or may have been acknowledged.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Damage {
    /// The file.
    pub segment: SegmentNumber,
    /// The position of the batch in the file, in bytes.
    pub offset: u64,
    /// The number of the batch.
    pub batch: u64,
    /// The first entry that is lost or may be.
    pub from: Index,
    /// True if later data proves that the batch was acknowledged.
    pub is_proven: bool,
    /// What should have been there.
    pub expected: &'static str,
}

/// Why a log cannot be used. Nothing on the disk was changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RecoveryError {
    /// Acknowledged data is or may be damaged. This replica must never start from this disk again.
    Damaged(Damage),
    /// A file of another cluster, replica or disk.
    Foreign {
        /// The file.
        segment: SegmentNumber,
        /// The identity of this log.
        expected: Identity,
        /// The identity in the file.
        found: Identity,
    },
    /// A segment file has the name of a different segment.
    Misplaced {
        /// The segment number in the file's name.
        segment: SegmentNumber,
        /// The segment number in the file's header.
        found: SegmentNumber,
    },
    /// A needed file is missing.
    MissingSegment {
        /// The file.
        segment: SegmentNumber,
    },
    /// A file is too short or too long.
    WrongSize {
        /// The file.
        segment: SegmentNumber,
        /// Its size in bytes.
        found: u64,
        /// Its correct size, if the header could be read.
        expected: Option<u64>,
    },
    /// A later version of the program has written the file.
    Newer {
        /// The file.
        segment: SegmentNumber,
        /// The format version of the file.
        version: u16,
    },
    /// There are no files.
    Empty,
    /// The creation of the log was interrupted. It has never acknowledged anything.
    Unfinished,
}

impl fmt::Display for Damage {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let certainty = if self.is_proven { "are" } else { "may be" };
        write!(
            formatter,
            "batch {} in segment {} at byte {} is damaged (expected {}): entries from index {} on {certainty} lost",
            self.batch, self.segment, self.offset, self.expected, self.from
        )
    }
}

impl fmt::Display for RecoveryError {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Damaged(damage) => write!(
                formatter,
                "{damage}. Nothing was changed. Keep the folder, start this node with an \
                 empty one and let it join again: the other members bring it up to date"
            ),
            Self::Foreign { segment, expected, found } => write!(
                formatter,
                "segment {segment} belongs to node {} of cluster {:x} on disk {:x}, and this \
                 is node {} of cluster {:x} on disk {:x}. Was a file copied from another \
                 folder? Restore the node's own files",
                found.node,
                found.cluster.0,
                found.disk.0,
                expected.node,
                expected.cluster.0,
                expected.disk.0
            ),
            Self::Misplaced { segment, found } => write!(
                formatter,
                "the file of segment {segment} is segment {found}. Was a file renamed? Restore the original file names"
            ),
            Self::MissingSegment { segment } => write!(
                formatter,
                "segment {segment} of the log is missing. Restore the file; if it is lost, \
                 start this node with an empty folder and let it join again"
            ),
            Self::WrongSize { segment, found, expected: Some(expected) } => write!(
                formatter,
                "segment {segment} has {found} bytes and should have {expected}. Was the file \
                 truncated while copying? Restore the complete file"
            ),
            Self::WrongSize { segment, found, expected: None } => write!(
                formatter,
                "segment {segment} has {found} bytes, which is not a valid size. Was the \
                 file truncated while copying? Restore the complete file"
            ),
            Self::Newer { segment, version } => write!(
                formatter,
                "segment {segment} is of format {version}, which this version cannot read. \
                 Start the version that wrote it, or a later one"
            ),
            Self::Empty => formatter.write_str(
                "the log has no segment. If the folder is new, create the log; if not, its \
                 files are lost: start this node with an empty folder and let it join again",
            ),
            Self::Unfinished => formatter.write_str(
                "the log was being created when the process ended, and it never acknowledged anything: create it again",
            ),
        }
    }
}

impl core::error::Error for RecoveryError {}
