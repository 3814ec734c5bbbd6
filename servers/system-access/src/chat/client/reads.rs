//! Reading the history and other long lists, within the node's memory for responses.

use bytes::Bytes;
use chat::{
    ChatMessage, PAGE_MAX, Page, Query, Response, RoomDetails, names::direct_room,
    query::HistoryRange,
};
use chat_service::{MESSAGES_PER_READ, NextCursor};
use framework::{body::SMALL_BYTES_MAX, error::ApiError, memory::MemoryPermit, outcome};
use kernel::ReadView;
use tokio::time::{Instant, timeout_at};

use super::ChatClient;
use crate::chat::{
    errors::{into_result, storage_error, unexpected_response},
    handle::run_query,
    secret_rooms,
};

/// How many messages one search reads. Then the client gets what was found, and can continue.
const SEARCHED_MAX: usize = 2 * PAGE_MAX as usize;

/// A series of reads that brings a client up to date in one room.
#[derive(Debug, Default)]
pub struct CatchUp {
    is_short_of_memory: bool,
}

/// The next unread messages of a room.
#[derive(Debug)]
pub struct Unread<T> {
    /// The encoded page. It has no messages if none is unread.
    pub page: T,
    /// Pass this to [`move_cursor`](chat_service::Subscription::move_cursor) before reading the next page.
    pub next: NextCursor,
    /// Keep this until the client has received the page.
    pub share: MemoryPermit,
}

/// Roughly how much memory these messages take, in bytes.
#[must_use]
pub fn memory_of(messages: &[(u64, ChatMessage)]) -> usize {
    let of_one = |(_, message): &(u64, ChatMessage)| {
        message.content_bytes() + size_of_val(message.fields.as_slice())
    };
    size_of_val(messages) + messages.iter().map(of_one).sum::<usize>()
}

impl ChatClient {
    /// Runs `read` on this node's replica, and returns its result with a share of the memory for responses. Keep the
    /// share until the client has received the result. `read` also returns the size of its result in bytes. If that
    /// much is not free, the result is dropped, and `read` runs again when there is enough.
    ///
    /// # Errors
    /// The error of `read`, or `busy` if other clients keep the memory for too long.
    pub async fn read_within_memory<T>(
        &self,
        read: impl Fn(&ReadView) -> Result<(T, usize), ApiError>,
    ) -> Result<(T, MemoryPermit), ApiError> {
        let deadline = Instant::now() + self.server.limits.response_timeout;
        let mut permit = self.server.response_memory_permit(SMALL_BYTES_MAX);
        loop {
            let (result, bytes) = read(&self.own_view().await?)?;
            if permit.resize(bytes) {
                return Ok((result, permit));
            }
            drop(result);
            let has_memory = timeout_at(deadline, permit.wait_to_repeat(bytes)).await;
            has_memory.map_err(|_| outcome::no_memory_for_response())?;
        }
    }

    /// Reads the next messages of a room, and passes them to `encode`, which also returns the size of its result. This
    /// never waits for memory, because the client must not miss a message: if too little is free, the rest of
    /// `catch_up` reads one message at a time.
    ///
    /// # Errors
    /// If the client may not read the room any more.
    pub async fn read_unread<T>(
        &self,
        room: &Bytes,
        catch_up: &mut CatchUp,
        encode: impl Fn(Page) -> (T, usize),
    ) -> Result<Unread<T>, ApiError> {
        let view = self.own_view().await?;
        let mut share = self.server.response_memory_permit(SMALL_BYTES_MAX);
        loop {
            let limit = if catch_up.is_short_of_memory { 1 } else { MESSAGES_PER_READ };
            let (response, next) =
                self.subscription.read_unread(&view, room, limit).map_err(storage_error)?;
            let (page, bytes) = encode(into_page(into_result(response)?)?);
            if catch_up.is_short_of_memory || share.resize(bytes) {
                return Ok(Unread { page, next, share });
            }
            catch_up.is_short_of_memory = true;
        }
    }

    /// Reads messages of a room, whatever its read cursor is.
    ///
    /// # Errors
    /// If the client may not read the room.
    pub fn read_messages(
        &self,
        view: &ReadView,
        room: &Bytes,
        range: HistoryRange,
        limit: u32,
    ) -> Result<Page, ApiError> {
        // The secrecy check and the query share one view, so the client cannot read a message posted after the room
        // became secret.
        let secrecy = if self.subscription.has_joined(room) {
            Ok(())
        } else {
            secret_rooms::check_outsider(view, room, &self.user)
        };
        let query = Query::History { room: room.clone(), user: self.user.clone(), range, limit };
        into_page(self.service.query_room(view, &query, secrecy)?)
    }

    /// The epoch of a room whose history the client may read, at least in part. The read is linearizable.
    ///
    /// # Errors
    /// If the client may read nothing there.
    pub async fn history_epoch(&self, room: &Bytes) -> Result<u64, ApiError> {
        self.service.current_view().await?;
        let view = self.own_view().await?;
        Ok(self.read_messages(&view, room, HistoryRange::After(u64::MAX), 1)?.epoch)
    }

    /// Searches the messages before a given message number for a text, ignoring case. The page contains at most `limit`
    /// matches, newest first. If messages remain, the second value is the number before which to continue the search.
    ///
    /// # Errors
    /// If the client may not read the room.
    pub fn search(
        &self,
        view: &ReadView,
        room: &Bytes,
        text: &str,
        mut before: u64,
        limit: usize,
    ) -> Result<(Page, Option<u64>), ApiError> {
        let text = text.to_lowercase();
        let mut found = Vec::new();
        let mut searched = 0;
        loop {
            let mut page =
                self.read_messages(view, room, HistoryRange::Before(before), PAGE_MAX)?;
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
    /// If this node cannot be read.
    pub fn conversations(&self, view: &ReadView) -> Result<Vec<(Bytes, RoomDetails)>, ApiError> {
        let names = match run_query(view, &Query::DirectPartners { user: self.user.clone() })? {
            Response::Names(names) => names,
            response => return Err(unexpected_response(&response)),
        };
        let mut conversations = Vec::new();
        for name in names {
            let query =
                Query::Room { room: direct_room(&name, &self.user), user: self.user.clone() };
            if let Response::Room(details) = run_query(view, &query)? {
                conversations.push((name, *details));
            }
        }
        Ok(conversations)
    }
}

fn into_page(response: Response) -> Result<Page, ApiError> {
    match response {
        Response::Page(page) => Ok(page),
        response => Err(unexpected_response(&response)),
    }
}
