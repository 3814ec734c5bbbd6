//! Posting, editing, deleting and searching messages.

use std::time::Duration;

use bytes::Bytes;
use chat::{
    Command, EDITS_SINCE, EditMessage, HIDDEN_HISTORY_SINCE, MessageKind, PAGE_MAX, Page,
    PostMessage, Query, Response, RoomChange, RoomDetails,
    names::{ROOT, casefold, direct_room},
    query::HistoryRange,
};
use framework::{error::ApiError, outcome};
use http::StatusCode;
use kernel::Session;
use tokio::time::Instant;

use super::ChatClient;
use crate::chat::errors::{into_result, unexpected_response};

/// Rate limit: how many messages a client may post in a burst, and the interval at which it may post more.
const MESSAGE_BURST_MAX: u32 = 20;
const MESSAGE_INTERVAL: Duration = Duration::from_millis(100);

/// How many messages one search reads. Then the client gets what was found, and can continue.
const SEARCHED_MAX: usize = 2 * PAGE_MAX as usize;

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

    /// Searches the messages before a given message number for a text, ignoring case. The page contains at most `limit`
    /// matches, newest first. If messages remain, the second value is the number before which to continue the search.
    ///
    /// # Errors
    /// If the client may not read the room.
    pub async fn search(
        &self,
        room: &Bytes,
        text: &str,
        mut before: u64,
        limit: usize,
    ) -> Result<(Page, Option<u64>), ApiError> {
        let text = text.to_lowercase();
        let mut found = Vec::new();
        let mut searched = 0;
        loop {
            let mut page = self.read_messages(room, HistoryRange::Before(before), PAGE_MAX).await?;
            let messages = std::mem::take(&mut page.messages);
            searched += messages.len();
            let Some(&(oldest, _)) = messages.first() else {
                return Ok((Page { messages: found, ..page }, None));
            };
            before = oldest;
            for (number, message) in messages.into_iter().rev() {
                let has_text =
                    || String::from_utf8_lossy(&message.text).to_lowercase().contains(&text);
                if message.kind.is_from_user() && has_text() {
                    found.push((number, message));
                    if found.len() == limit {
                        return Ok((Page { messages: found, ..page }, Some(number)));
                    }
                }
            }
            if searched >= SEARCHED_MAX {
                return Ok((Page { messages: found, ..page }, Some(before)));
            }
        }
    }

    /// The client's direct conversations: the other user, and the data of the room.
    ///
    /// # Errors
    /// If the cluster cannot be read.
    pub async fn conversations(&self) -> Result<Vec<(Bytes, RoomDetails)>, ApiError> {
        let user = self.user.clone();
        let names = match self.service.query(&Query::DirectPartners { user }).await? {
            Response::Names(names) => names,
            response => return Err(unexpected_response(&response)),
        };
        let view = self.service.local_view().await?;
        let mut conversations = Vec::new();
        for name in names {
            let room = direct_room(&name, &self.user);
            let user = self.user.clone();
            let response = (Query::Room { room, user }).respond(&view);
            let response = response.map_err(|fault| outcome::storage_error(&fault))?;
            if let Response::Room(details) = into_result(response)? {
                conversations.push((name, *details));
            }
        }
        Ok(conversations)
    }
}

/// The error for a request that some nodes do not support yet.
pub fn earlier_version() -> ApiError {
    let message = "Some nodes of this cluster run an earlier version that does not support this. Try again when all \
                   nodes are updated.";
    ApiError::unavailable("earlier_version", message)
}
