//! [`DiskSpace`] and [`Growth`]: which commands a node accepts while its disk fills up.
//!
//! ```text
//!   Ample ─▶ Tight ─▶ Low ─▶ Scarce
//!            │        │      refuses Growth::Small too
//!            │        refuses Growth::Unbounded
//!            keeps a short log
//! ```
//! These refusals happen before a command reaches the log, so replicas need not agree on them. But how much a short
//! command writes is only known once it is applied. So the leader also puts its [`DiskLimits`] into the log, where all
//! replicas see them.

use crate::{
    codec::{DecodeError, Reader, Wire, Writer},
    format::FormatVersion,
};

/// From this format on, replicas enforce the [`DiskLimits`] in the log. Earlier versions ignore a tick's data.
pub const DISK_LIMITS_SINCE: FormatVersion = FormatVersion(16);

/// How much space is left on a node's disk, compared with the reserve that it needs to delete data.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum DiskSpace {
    /// Much more than the reserve.
    #[default]
    Ample,
    /// Little more than the reserve.
    Tight,
    /// Only the reserve.
    Low,
    /// Most of the reserve is used.
    Scarce,
}

/// How much a command can add to the tables.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Growth {
    /// No lasting growth: the command deletes data or keeps the system running.
    None,
    /// A small addition to existing data that leads towards its deletion, such as a lease or a time to live.
    Small,
    /// Like `Small`, or tombstones that a compaction removes. No limit applies to tombstones, because deleting must
    /// remain possible.
    Tombstones,
    /// New data.
    Unbounded,
}

/// Limits on what fits on a node's disk. A tick carries the leader's limits as its data.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DiskLimits {
    /// The maximum total bytes that commands with large results may have added since the start of the log. A cumulative
    /// limit stays correct no matter how many commands are in flight while the disk is measured.
    pub large_growth_bytes_max: u64,
    /// The maximum total size of all sessions, in bytes.
    pub session_bytes_max: u64,
}

impl DiskLimits {
    /// The limits of a group whose log sets no limits.
    pub const NONE: Self = Self { large_growth_bytes_max: u64::MAX, session_bytes_max: u64::MAX };
}

impl DiskSpace {
    /// True if a command with this growth is accepted.
    #[must_use]
    pub fn admits(self, growth: Growth) -> bool {
        match self {
            Self::Ample | Self::Tight => true,
            Self::Low => growth != Growth::Unbounded,
            Self::Scarce => growth == Growth::None,
        }
    }
}

impl Wire for DiskSpace {
    fn encode(&self, writer: &mut Writer) {
        writer.put_u8(match self {
            Self::Ample => 1,
            Self::Tight => 2,
            Self::Low => 3,
            Self::Scarce => 4,
        });
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(match reader.take_u8()? {
            1 => Self::Ample,
            2 => Self::Tight,
            3 => Self::Low,
            4 => Self::Scarce,
            _ => return Err(DecodeError("a level of disk space from 1 to 4")),
        })
    }
}

impl Wire for DiskLimits {
    fn encode(&self, writer: &mut Writer) {
        writer.put_u64(self.large_growth_bytes_max);
        writer.put_u64(self.session_bytes_max);
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(Self {
            large_growth_bytes_max: reader.take_u64()?,
            session_bytes_max: reader.take_u64()?,
        })
    }
}
