//! The read cursors of a connection. They merge pushed events with pages read from the history, so that a client gets
//! each message of a room once and in order.

use bytes::Bytes;
use chat::{
    MessageStep, Page, PageStep, Query, ReadCursor, Response, names::other_user,
    query::HistoryRange,
};
use kernel::{FatalError, ReadView};

use crate::Subscription;

/// How many unread messages are usually read at a time.
pub const MESSAGES_PER_READ: u32 = 200;

/// Where a room's read cursor belongs once a page is sent to the client.
#[derive(Clone, Copy, Debug)]
#[must_use]
pub struct NextCursor(Option<ReadCursor>);

impl Subscription {
    /// The rooms whose messages the client may have missed. They include direct conversations that another user has
    /// begun meanwhile.
    pub fn rooms_to_catch_up(&mut self) -> Vec<Bytes> {
        for (room, first_missed) in self.take_missed() {
            if self.receives(&room) {
                let cursor = self.cursors.entry(room).or_insert(first_missed);
                if cursor.epoch == 0 {
                    *cursor = first_missed;
                }
            }
        }
        self.cursors.keys().cloned().collect()
    }

    /// True if the client has joined the room.
    #[must_use]
    pub fn has_joined(&self, room: &Bytes) -> bool {
        self.cursors.contains_key(room)
    }

    /// True if the client receives the room's events: it has joined the room, or the room is its direct conversation
    /// with another user.
    #[must_use]
    pub fn receives(&self, room: &Bytes) -> bool {
        self.has_joined(room) || other_user(room, &self.user).is_some()
    }

    /// Decides what to do with a message that arrived as an event, and advances the read cursor past it.
    pub fn advance_cursor(&mut self, room: &Bytes, epoch: u64, number: u64) -> MessageStep {
        let cursor = match self.cursors.get_mut(room) {
            Some(cursor) => cursor,
            // The event was already queued when the client left the room.
            None if other_user(room, &self.user).is_none() => return MessageStep::Duplicate,
            // Another user has begun a direct conversation. The client joins it with the first message.
            None => {
                let first_missed =
                    self.first_missed_in(room).filter(|first_missed| first_missed.next < number);
                let new_cursor =
                    || first_missed.unwrap_or_else(|| ReadCursor::after(epoch, number - 1));
                self.cursors.entry(room.clone()).or_insert_with(new_cursor)
            }
        };
        if cursor.epoch == 0 {
            *cursor = ReadCursor::after(epoch, 0);
        }
        cursor.accept_message(epoch, number)
    }

    /// Reads the next messages of a room. The response is either a page, which may not contain all unread messages, or
    /// the reason why the client may no longer read the room. The read cursor stays where it is, so that the read can
    /// be repeated; the second value is for [`Self::move_cursor`].
    ///
    /// # Errors
    /// If the tables are damaged.
    pub fn read_unread(
        &self,
        view: &ReadView,
        room: &Bytes,
        limit: u32,
    ) -> Result<(Response, NextCursor), FatalError> {
        let Some(mut cursor) = self.cursors.get(room).copied().filter(|cursor| cursor.epoch > 0)
        else {
            return Ok((Response::Page(Page::default()), NextCursor(None)));
        };
        loop {
            let room = room.clone();
            let user = self.user.clone();
            let range = HistoryRange::After(cursor.next - 1);
            let response = Query::History { room, user, range, limit }.respond(view)?;
            let Response::Page(page) = &response else {
                return Ok((response, NextCursor(None)));
            };
            if cursor.accept_page(page.epoch, page.first, page.end()) != PageStep::OtherRoom {
                return Ok((response, NextCursor(Some(cursor))));
            }
        }
    }

    /// Advances a room's read cursor past the page that [`Self::read_unread`] has returned.
    pub fn move_cursor(&mut self, room: &Bytes, next: NextCursor) {
        if let (Some(cursor), NextCursor(Some(next))) = (self.cursors.get_mut(room), next) {
            *cursor = next;
        }
    }
}
