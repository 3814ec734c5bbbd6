//! Which commands a nearly full disk accepts.

use kernel::Growth;

use crate::Command;

impl Command {
    /// How much the command can add to the tables.
    pub(crate) const fn growth(&self) -> Growth {
        match self {
            Self::Put(_) | Self::PutIgnoringFailed(_) => Growth::Unbounded,
            Self::Take(_)
            | Self::TakeTask { .. }
            | Self::Complete { .. }
            | Self::Fail { .. }
            | Self::Release { .. }
            | Self::Bury { .. }
            | Self::Kick { .. }
            | Self::KickTask { .. }
            | Self::Configure { .. }
            | Self::Pause { .. } => Growth::Small,
            Self::SetClock { .. }
            | Self::Extend { .. }
            | Self::Delete { .. }
            | Self::ReleaseConnection { .. }
            | Self::ReleaseEarlierIncarnations { .. }
            | Self::Resume { .. }
            | Self::Purge { .. } => Growth::None,
        }
    }
}
