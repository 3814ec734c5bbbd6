//! Which commands a nearly full disk accepts.

use kernel::Growth;

use crate::Command;

/// The longest result or error that is accepted when most of the disk reserve is used. A few megabyte-sized results
/// would use up the rest of the reserve, which deletions need.
const SHORT_TEXT_BYTES_MAX: usize = 1 << 10;

impl Command {
    /// A worker is always allowed to end its lease; otherwise its task would run again. No new leases are granted when
    /// the disk reserve runs low, so the number of these commands is bounded.
    pub(crate) const fn admission_growth(&self) -> Growth {
        match self {
            Self::Complete { result: text, .. }
            | Self::Fail { error: text, .. }
            | Self::Bury { error: text, .. }
                if text.len() <= SHORT_TEXT_BYTES_MAX =>
            {
                Growth::None
            }
            Self::Release { .. } => Growth::None,
            _ => self.growth(),
        }
    }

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
