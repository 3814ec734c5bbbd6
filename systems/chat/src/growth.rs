//! Which commands a nearly full disk accepts.

use kernel::Growth;

use crate::command::{Command, RoomChange};

impl Command {
    /// How much the command can add to the tables.
    pub(crate) fn growth(&self) -> Growth {
        match self {
            Self::EditMessage(edit) if edit.text.is_empty() => Growth::Small,
            Self::PostMessage(_)
            | Self::EditMessage(_)
            | Self::Register { .. }
            | Self::SendUnstored { .. } => Growth::Unbounded,
            Self::ReportPresence(_)
            | Self::ReportReads(_)
            | Self::Purge { .. }
            | Self::ChangeRoom {
                change: RoomChange::Clear | RoomChange::GiveUp | RoomChange::Retention { .. },
                ..
            } => Growth::None,
            // A nearly full disk still accepts these, because an owner has to log in and enter a room to delete it.
            Self::ClaimNick(_)
            | Self::OpenRoom { .. }
            | Self::EnterRoom { .. }
            | Self::ChangeRoom { .. } => Growth::Small,
        }
    }
}
