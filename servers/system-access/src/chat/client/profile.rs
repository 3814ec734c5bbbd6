//! Features that only IRC clients use: unstored messages, reasons for leaving, and user profiles.

use bytes::Bytes;
use chat::{Command, MODES_SINCE, Profile, Response, UnstoredMessage};
use framework::error::ApiError;

use super::{ChatClient, earlier_version};
use crate::chat::errors::unexpected_response;

impl ChatClient {
    /// Sends a message to the connected users of a room. It is not stored.
    ///
    /// # Errors
    /// If the client may not do that, or if the cluster is still being upgraded.
    pub async fn send_unstored(
        &mut self,
        room: &Bytes,
        message: UnstoredMessage,
    ) -> Result<(), ApiError> {
        self.require_modes()?;
        self.ensure_nick_claimed().await?;
        let room = room.clone();
        let user = self.user.clone();
        match self.service.execute(&Command::SendUnstored { room, user, message }, None).await? {
            Response::Done => Ok(()),
            response => Err(unexpected_response(&response)),
        }
    }

    /// Fails while some nodes of the cluster do not support room modes.
    ///
    /// # Errors
    /// The message for the client.
    pub fn require_modes(&self) -> Result<(), ApiError> {
        if self.server.written_format() >= MODES_SINCE {
            return Ok(());
        }
        Err(earlier_version())
    }

    /// Notes why the client is about to leave a room, or all of them.
    pub fn give_reason(&self, room: Option<&Bytes>, reason: &str) {
        if self.server.written_format() < MODES_SINCE {
            return;
        }
        let reason = Bytes::copy_from_slice(reason.as_bytes());
        let rooms =
            room.map_or_else(|| self.subscription.visible_rooms(), |room| vec![room.clone()]);
        rooms.iter().for_each(|room| self.service.give_reason(room, &self.user, reason.clone()));
    }

    /// Stores the client's read position in each room, unless a position is already stored. Otherwise a client that has
    /// just set a password would later miss messages in quiet rooms, and receive private messages again.
    pub fn record_first_positions(&self) {
        if self.server.written_format() >= MODES_SINCE {
            for (room, cursor) in
                self.subscription.cursors.iter().filter(|(_, cursor)| cursor.epoch > 0)
            {
                self.service.record_first_read(room, &self.user, cursor.next - 1);
            }
        }
    }

    /// Records the user's profile.
    pub fn set_profile(&self, profile: Profile) {
        if self.subscription.is_nick_claimed && self.server.written_format() >= MODES_SINCE {
            self.service.set_profile(&self.user, profile);
        }
    }
}
