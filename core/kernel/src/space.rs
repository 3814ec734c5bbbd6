//! [`DiskSpace`] and [`Growth`]: which commands a node accepts while its disk fills up.
//!
//! ```text
//!   Ample ─▶ Tight ─▶ Low ─▶ Scarce
//!            │        │      refuses Growth::Small too
//!            │        refuses Growth::Unbounded
//!            keeps a short log
//! ```
//! A command is refused before it enters the log, so replicas need not agree on any of this.

use crate::codec::{DecodeError, Reader, Wire, Writer};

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
    /// Nothing that lasts: it deletes data, or keeps the system running.
    None,
    /// A little for data that exists, on the way to its deletion: a tombstone, a lease, a time to live.
    Small,
    /// New data.
    Unbounded,
}

impl DiskSpace {
    /// True if a command with this growth is accepted.
    #[must_use]
    pub fn admits(self, growth: Growth) -> bool {
        match self {
            Self::Ample | Self::Tight => true,
            Self::Low => growth <= Growth::Small,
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
