//! Posting, editing and deleting messages.

use std::time::Duration;

use bytes::Bytes;
use chat::{
    Command, EDITS_SINCE, EditMessage, HIDDEN_HISTORY_SINCE, MessageKind, PostMessage, Response,
    RoomChange,
    names::{ROOT, casefold},
};
use framework::error::ApiError;
use http::StatusCode;
use kernel::Session;
use tokio::time::Instant;

use super::ChatClient;
use crate::chat::errors::unexpected_response;

/// Rate limit: how many messages a client may post in a burst, and the interval at which it may post more.
const MESSAGE_BURST_MAX: u32 = 20;
const MESSAGE_INTERVAL: Duration = Duration::from_millis(100);

/// A message that a client wants to post.
#[derive(Debug)]
pub struct Draft {
    /// Whether this is a plain message, a notice or an action.
    pub kind: MessageKind,
    /// The content.
    pub text: Bytes,
    /// The number of the message that this message replies to, or 0.
    pub reply_to: u64,
    /// Names and values that the client attaches.
    pub fields: Vec<(Bytes, Bytes)>,
}

/// Where and when a message was stored.
#[derive(Clone, Copy, Debug)]
pub struct Receipt {
    /// The epoch of the room.
    pub epoch: u64,
    /// The number of the message within the room.
    pub number: u64,
    /// The time of the message, in milliseconds since 1970.
    pub time_ms: u64,
}

impl ChatClient {
    /// Counts a message against the rate limit. Returns how long the client must wait before it may post the message,
    /// if it has posted too many.
    pub fn rate_limit(&mut self) -> Option<Duration> {
        let now = Instant::now();
        let ahead = self.next_message_at.saturating_duration_since(now);
        let wait = ahead
            .checked_sub(MESSAGE_BURST_MAX * MESSAGE_INTERVAL)
            .filter(|delay| !delay.is_zero());
        if wait.is_none() {
            self.next_message_at = self.next_message_at.max(now) + MESSAGE_INTERVAL;
        }
        wait
    }

    /// Posts a message. It is posted only once, even if the request is retried.
    ///
    /// # Errors
    /// If it was not posted, or if the outcome is unknown.
    pub async fn post(
        &mut self,
        room: &Bytes,
        draft: Draft,
        session: Option<Session>,
    ) -> Result<Receipt, ApiError> {
        self.check_not_removed(room)?;
        self.ensure_nick_claimed().await?;
        let Draft { kind, text, reply_to, fields } = draft;
        let post = PostMessage {
            room: room.clone(),
            user: self.user.clone(),
            kind,
            text,
            reply_to,
            fields,
        };
        match self.execute_once(&Command::PostMessage(post), session).await? {
            Response::Posted { epoch, number, time_ms } => Ok(Receipt { epoch, number, time_ms }),
            response => Err(unexpected_response(&response)),
        }
    }

    /// Edits one's own message, or deletes it if the text is empty. The result is that of [`ChatClient::post`] for the
    /// message that records the edit.
    ///
    /// # Errors
    /// If it was not edited, or if the outcome is unknown.
    pub async fn edit(
        &mut self,
        room: &Bytes,
        number: u64,
        text: Bytes,
        session: Option<Session>,
    ) -> Result<Receipt, ApiError> {
        self.require_edits()?;
        self.check_not_removed(room)?;
        self.ensure_nick_claimed().await?;
        let edit = EditMessage { room: room.clone(), user: self.user.clone(), number, text };
        match self.execute_once(&Command::EditMessage(edit), session).await? {
            Response::Posted { epoch, number, time_ms } => Ok(Receipt { epoch, number, time_ms }),
            response => Err(unexpected_response(&response)),
        }
    }

    /// True if the client has authenticated as `root`.
    #[must_use]
    pub fn is_root(&self) -> bool {
        casefold(&self.user) == ROOT && self.subscription.has_password()
    }

    /// Deletes all messages of a room, or only the hidden ones. `root` may do both in every room without an owner.
    ///
    /// # Errors
    /// If the client may not do that.
    pub async fn clear(&mut self, room: &Bytes, only_hidden: bool) -> Result<(), ApiError> {
        if self.is_root() && self.server.written_format() >= HIDDEN_HISTORY_SINCE {
            let command = Command::Purge { room: room.clone(), only_hidden };
            self.execute_once(&command, None).await.map(drop)
        } else if !only_hidden {
            self.change_room(room, RoomChange::Clear).await
        } else if self.is_root() {
            Err(earlier_version())
        } else {
            let message = "Only root can delete hidden messages. Log in as root.";
            Err(ApiError::new(StatusCode::FORBIDDEN, "auth", message))
        }
    }

    /// True if all nodes support what [`EDITS_SINCE`] lists.
    pub(super) fn has_edits(&self) -> bool {
        self.server.written_format() >= EDITS_SINCE
    }

    /// Fails until all nodes support what [`EDITS_SINCE`] lists.
    pub fn require_edits(&self) -> Result<(), ApiError> {
        if self.has_edits() { Ok(()) } else { Err(earlier_version()) }
    }

    /// Executes a command with the client's idempotency key, or else with a key that the node provides.
    pub(super) async fn execute_once(
        &self,
        command: &Command,
        session: Option<Session>,
    ) -> Result<Response, ApiError> {
        if session.is_some() {
            return self.service.execute(command, session).await;
        }
        let key = self.server.system.sessions.take();
        self.service.execute(command, Some(key.session())).await
    }

    fn check_not_removed(&self, room: &Bytes) -> Result<(), ApiError> {
        if self.removed_from.contains(room) {
            let message = "You were removed from this room. Join it again before you write there.";
            return Err(ApiError::new(StatusCode::FORBIDDEN, "removed", message));
        }
        Ok(())
    }
}

/// The error for a request that some nodes do not support yet.
pub fn earlier_version() -> ApiError {
    let message = "Some nodes of this cluster run an earlier version that does not support this. Try again when all \
                   nodes are updated.";
    ApiError::unavailable("earlier_version", message)
}
