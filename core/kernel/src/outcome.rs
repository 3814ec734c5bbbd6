//! Why a request is refused, and why a node must stop.

use alloc::{format, string::String};
use core::fmt;

use crate::{
    codec::{DecodeError, Reader, Wire, Writer},
    format::FormatVersion,
    ids::{EntryId, Index, NodeId},
    space::{DiskLimits, DiskSpace},
};

/// Why a request was not executed. Unless [`Refusal::is_final`] is true, the same request may succeed later.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Refusal {
    /// No leader was known until the request's timeout.
    NoLeader,
    /// The leader stepped down before the request was in its log.
    LeadershipLost,
    /// Too many requests are waiting already.
    Busy,
    /// A leadership transfer is in progress, which takes a moment.
    Transferring,
    /// The disk is full, or has no room for the result of the command. Elections continue, and so do reads
    /// unless the replica has fallen behind.
    DiskFull,
    /// The command is larger than an entry may be.
    TooLarge {
        /// The limit in bytes.
        limit: u64,
    },
    /// Another membership change is in progress.
    ChangeInProgress,
    /// The membership change is invalid, with the reason.
    InvalidChange(String),
    /// The learner is too far behind to become a voter.
    NotCaughtUp {
        /// The number of missing entries.
        behind: u64,
    },
    /// The node is stopping.
    Stopping,
    /// No majority of the new voters can be reached, so that nothing could be committed after the change.
    TooFewVoters,
    /// The command exceeds the work limit of an entry. All replicas have rolled it back.
    TooMuchWork,
    /// The command has an idempotency key, and the limit on stored keys has been reached.
    TooManySessions,
}

impl Refusal {
    /// True if the same request would be refused again.
    #[must_use]
    pub const fn is_final(&self) -> bool {
        matches!(self, Self::TooLarge { .. } | Self::InvalidChange(_) | Self::TooMuchWork)
    }
}

impl fmt::Display for Refusal {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NoLeader => {
                formatter.write_str("no leader is known; is a majority of the nodes up?")
            }
            Self::LeadershipLost => {
                formatter.write_str("the leader changed before the request was accepted")
            }
            Self::Busy => formatter.write_str("too many requests are waiting"),
            Self::Transferring => formatter.write_str("leadership is being transferred"),
            Self::DiskFull => formatter.write_str("the disk of the leader is full"),
            Self::TooLarge { limit } => {
                write!(formatter, "the request exceeds the limit of {limit} bytes")
            }
            Self::ChangeInProgress => {
                formatter.write_str("another membership change is in progress")
            }
            Self::InvalidChange(why) => formatter.write_str(why),
            Self::NotCaughtUp { behind } => {
                write!(
                    formatter,
                    "the learner is {behind} entries behind; promote it once it has caught up"
                )
            }
            Self::Stopping => formatter.write_str("the node is stopping"),
            Self::TooFewVoters => formatter.write_str(
                "a majority of the new voters cannot be reached; the cluster would become unavailable",
            ),
            Self::TooMuchWork => formatter.write_str(
                "the request reads or writes more rows than one request may, or takes too much memory for the member \
                 with the lowest --memory-mib",
            ),
            Self::TooManySessions => formatter.write_str("too many idempotency keys are stored"),
        }
    }
}

/// The state of the disk that contains the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LogDiskStatus {
    /// A write or a flush has failed. It is never retried, and nothing more becomes durable (O10).
    Failed,
    /// There is no room for another segment. Acknowledged data is safe, but no new entries are accepted.
    Full,
    /// There is room again.
    Available,
    /// The free space level has changed. It starts out as ample, and is independent of `Full` and `Available`.
    Space(DiskSpace),
    /// The disk limits have changed. A node starts without limits.
    Limits(DiskLimits),
}

/// An error after which the node must stop, because it could otherwise break a guarantee.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FatalError {
    /// A write or a flush failed.
    Storage(String),
    /// Acknowledged data is damaged.
    Corrupt(String),
    /// The replica lacks entries that it has acknowledged.
    LostAcknowledged {
        /// The replica.
        node: NodeId,
        /// The last entry of its log.
        last_index: Index,
        /// The last entry that it acknowledged.
        acknowledged: Index,
    },
    /// Other members have forgotten votes or committed entries that this replica still has. Contains the evidence.
    Diverged(String),
    /// The state machine cannot continue.
    StateMachine(String),
    /// The group writes a format that this build cannot read.
    NewerFormat {
        /// The format.
        format: FormatVersion,
    },
    /// An entry exceeds its work limit. The applier rolls it back and refuses the command, and does not stop.
    TooMuchWork,
    /// The read view was revoked, because it kept old data on a nearly full disk. Only the view's reader fails; the
    /// node does not stop.
    ViewRevoked,
}

impl FatalError {
    /// The error for a command of an unknown kind. A newer replica may execute it, so this one must stop.
    #[must_use]
    pub fn unknown_command(entry: EntryId, kind: u8) -> Self {
        Self::StateMachine(format!(
            "entry {entry} is a command of kind {kind}, which this build does not know; run the build that the other \
             members run"
        ))
    }
}

impl fmt::Display for FatalError {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Storage(what) => write!(formatter, "storage failed: {what}"),
            Self::Corrupt(what) => write!(formatter, "acknowledged data is damaged: {what}"),
            Self::LostAcknowledged { node, last_index, acknowledged } => write!(
                formatter,
                "replica {node} acknowledged entries up to {acknowledged}, but its log now ends at {last_index}"
            ),
            Self::Diverged(evidence) => {
                write!(formatter, "the cluster has lost a part of its history: {evidence}")
            }
            Self::StateMachine(what) => write!(formatter, "the state machine failed: {what}"),
            Self::NewerFormat { format } => write!(
                formatter,
                "the cluster writes format {format}, and this program reads up to format {}",
                FormatVersion::LATEST
            ),
            Self::TooMuchWork => {
                formatter.write_str("an entry reads or writes more rows than an entry may")
            }
            Self::ViewRevoked => {
                formatter.write_str("the disk has no space for the old data of this view")
            }
        }
    }
}

impl core::error::Error for FatalError {}

impl Wire for Refusal {
    fn encode(&self, writer: &mut Writer) {
        match self {
            Self::NoLeader => writer.put_u8(1),
            Self::LeadershipLost => writer.put_u8(2),
            Self::Busy => writer.put_u8(3),
            Self::Transferring => writer.put_u8(4),
            Self::DiskFull => writer.put_u8(5),
            Self::TooLarge { limit } => {
                writer.put_u8(6);
                writer.put_u64(*limit);
            }
            Self::ChangeInProgress => writer.put_u8(7),
            Self::InvalidChange(why) => {
                writer.put_u8(8);
                writer.put_bytes(why.as_bytes());
            }
            Self::NotCaughtUp { behind } => {
                writer.put_u8(9);
                writer.put_u64(*behind);
            }
            Self::Stopping => writer.put_u8(10),
            Self::TooFewVoters => writer.put_u8(11),
            Self::TooMuchWork => writer.put_u8(12),
            Self::TooManySessions => writer.put_u8(13),
        }
    }

    fn decode(reader: &mut Reader) -> Result<Self, DecodeError> {
        Ok(match reader.take_u8()? {
            1 => Self::NoLeader,
            2 => Self::LeadershipLost,
            3 => Self::Busy,
            4 => Self::Transferring,
            5 => Self::DiskFull,
            6 => Self::TooLarge { limit: reader.take_u64()? },
            7 => Self::ChangeInProgress,
            8 => Self::InvalidChange(reader.take_string()?),
            9 => Self::NotCaughtUp { behind: reader.take_u64()? },
            10 => Self::Stopping,
            11 => Self::TooFewVoters,
            12 => Self::TooMuchWork,
            13 => Self::TooManySessions,
            _ => return Err(DecodeError("a refusal kind from 1 to 13")),
        })
    }
}
