//! Which commands a nearly full disk accepts.

use kernel::Growth;

use crate::Command;

impl Command {
    /// How much the command can add to the tables.
    pub(crate) fn growth(&self) -> Growth {
        match self {
            Self::AsUser { command, .. } => command.growth(),
            _ if self.needs_space() => Growth::Unbounded,
            Self::Compact { .. }
            | Self::CompactPast { .. }
            | Self::KeepAlive { .. }
            | Self::KeepAliveMany { .. }
            | Self::TimeLeft { .. }
            | Self::RaiseAlarm(_)
            | Self::DisarmAlarm(_)
            | Self::Ceiling(_) => Growth::None,
            // Even a deletion needs space: it adds a tombstone to the history, which stays until a compaction.
            _ => Growth::Tombstones,
        }
    }
}
