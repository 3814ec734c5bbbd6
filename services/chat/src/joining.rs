//! How a client joins a room, and where it begins to read.

use bytes::Bytes;
use chat::{
    Command, Failure, Query, ReadCursor, Response, RoomDetails,
    channel::{self, Entrance},
    names::{direct_room_users, is_group_room},
    query::HistoryRange,
    readers,
};
use kernel::ReadView;
use service::RetryBudget;

use crate::{ChatError, Disconnect, Subscription};

/// The most rooms that a connection can join.
pub const ROOMS_MAX: usize = 100;

/// How many earlier messages a client gets when it joins a room.
const RECENT_MESSAGES: u64 = 50;

/// The most missed messages that a client gets when it reconnects.
const MISSED_MESSAGES_MAX: u64 = 1000;

/// Where a client that joins a room begins to read it.
#[derive(Debug)]
pub enum ResumeFrom {
    /// At the most recent messages.
    Recent,
    /// After a message that the client knows.
    Message {
        /// The room epoch to which the message number belongs; the current epoch if `None`.
        epoch: Option<String>,
        /// The message's number.
        number: u64,
        /// The message's time, in milliseconds since 1970, if the client has it.
        time_ms: Option<u64>,
    },
    /// After the last message that the user has read; at the end if that is unknown.
    LastRead,
    /// At the end: only new messages.
    Now,
}

/// A room that was joined.
#[derive(Debug)]
pub struct JoinedRoom {
    /// The room's data.
    pub details: RoomDetails,
    /// False if there is a gap between the messages that the client has seen and those that follow, or if the client
    /// did not say which messages it has seen.
    pub is_complete: bool,
}

impl Subscription {
    /// Joins a room, and creates it if it does not exist. A client that passes a `key` becomes the operator if nobody
    /// else is in the room. `has_modes` is true once the cluster writes [`chat::MODES_SINCE`], and `epoch_id` converts
    /// an epoch to the id that clients see.
    ///
    /// # Errors
    /// If the client may not enter it.
    pub async fn join_room(
        &mut self,
        room: &Bytes,
        since: ResumeFrom,
        key: Option<&str>,
        has_modes: bool,
        epoch_id: impl Fn(u64) -> String,
    ) -> Result<JoinedRoom, ChatError> {
        let is_new = !self.cursors.contains_key(room);
        if is_new && self.cursors.len() >= ROOMS_MAX {
            return Err(ChatError::TooManyRooms);
        }
        // Subscribe first, then read: messages that are posted from now on arrive as events, and earlier ones are read.
        self.add_room(room);
        let opened = self.open_room(room, if has_modes { key } else { None }).await;
        let (details, view) = opened.inspect_err(|_| {
            if is_new {
                self.remove_room(room);
            }
        })?;
        self.service.record_read(&view, room, &self.user)?;
        let start_of_last = |count| readers::start_of_last(&view, &details, &self.user, count);
        let first_recent = start_of_last(RECENT_MESSAGES)?;
        let first_missed = start_of_last(MISSED_MESSAGES_MAX)?;
        drop(view);
        let read_position = self.read_position(&details, has_modes).await?;
        let (cursor, is_complete) = if self.is_foreign_message(room, &since).await {
            let (cursor, _) = Self::start_cursor(
                &details,
                first_recent,
                first_missed,
                ResumeFrom::Recent,
                None,
                epoch_id,
            );
            (cursor, false)
        } else {
            Self::start_cursor(&details, first_recent, first_missed, since, read_position, epoch_id)
        };
        if is_new && direct_room_users(room).is_none() {
            self.service.add_presence(room, &self.user, self.status);
        }
        self.cursors.insert(room.clone(), cursor);
        Ok(JoinedRoom { details, is_complete })
    }

    /// Leaves a room.
    pub fn leave_room(&mut self, room: &Bytes) {
        if self.cursors.remove(room).is_some() && direct_room_users(room).is_none() {
            self.service.remove_presence(room, &self.user, self.status, Disconnect::Closed);
        }
        self.remove_room(room);
    }

    /// True if the message from which the client resumes has a different timestamp here than the client sent, so it is
    /// not the same message. The epoch alone cannot show that: a cluster that is restarted on empty folders gets the
    /// same id, so its epochs can repeat.
    async fn is_foreign_message(&self, room: &Bytes, since: &ResumeFrom) -> bool {
        let ResumeFrom::Message { number, time_ms: Some(time_ms), .. } = *since else {
            return false;
        };
        let range = HistoryRange::After(number.saturating_sub(1));
        let query = Query::History { room: room.clone(), user: self.user.clone(), range, limit: 1 };
        // A direct conversation may not exist yet. Other errors recur when the messages are read.
        let Ok(Response::Page(page)) = self.service.read_local(&query).await else {
            return false;
        };
        page.messages
            .iter()
            .any(|(stored, message)| *stored == number && message.time_ms != time_ms)
    }

    /// The number of the last message that the user has read in a room. If no position is stored, this records the
    /// current end of the room. Otherwise the user would miss messages posted after they leave a quiet room.
    async fn read_position(
        &self,
        details: &RoomDetails,
        has_modes: bool,
    ) -> Result<Option<u64>, ChatError> {
        let is_stored = self.has_password() && details.epoch > 0;
        if !is_stored || !has_modes {
            return Ok((details.last_read > 0).then_some(details.last_read));
        }
        let view = self.service.node.local_view().await.map_err(ChatError::Read)?;
        let position = channel::read_position(&view, details, &self.user)?;
        if position.is_none() {
            self.service.record_first_read(&details.room, &self.user, details.last);
        }
        Ok(position)
    }

    /// Returns where the client starts reading a room, and whether no message is missing before that position.
    /// `first_recent` is the first of the recent messages, and `first_missed` is the oldest missed message that may be
    /// replayed. Hidden messages do not count for either.
    fn start_cursor(
        details: &RoomDetails,
        first_recent: u64,
        first_missed: u64,
        since: ResumeFrom,
        read_position: Option<u64>,
        epoch_id: impl Fn(u64) -> String,
    ) -> (ReadCursor, bool) {
        let RoomDetails { epoch, first, last, .. } = *details;
        let last_read = read_position.unwrap_or(0);
        let recent = ReadCursor { epoch, next: first_recent };
        match since {
            ResumeFrom::Recent => (recent, last <= RECENT_MESSAGES && first == 1),
            ResumeFrom::Message { epoch: requested, number, .. } => {
                let is_same_epoch = requested.is_none_or(|requested| requested == epoch_id(epoch));
                // Epoch 0 stands for a mismatch, because no room has it.
                let epoch_or_none = if is_same_epoch { epoch } else { 0 };
                let (cursor, is_complete) =
                    ReadCursor::after(epoch_or_none, number).resume(epoch, first);
                // A number beyond the last message does not belong to this room.
                let is_known = is_complete && number <= last;
                if is_known { (cursor, true) } else { (recent, false) }
            }
            // In a direct conversation every message is for the client, so all of them count as unread.
            ResumeFrom::LastRead
                if read_position.is_some() || direct_room_users(&details.room).is_some() =>
            {
                let cursor = ReadCursor { epoch, next: first_missed };
                (
                    ReadCursor::after(epoch, last_read.max(cursor.next - 1)),
                    last_read + 1 >= cursor.next,
                )
            }
            ResumeFrom::LastRead | ResumeFrom::Now => (ReadCursor::after(epoch, last), true),
        }
    }

    /// Reads the data of a room, and creates a public room that does not exist. Also returns the view that was read.
    async fn open_room(
        &self,
        room: &Bytes,
        key: Option<&str>,
    ) -> Result<(RoomDetails, ReadView), ChatError> {
        let room = room.clone();
        let user = self.user.clone();
        let view = self.service.node.read_view(RetryBudget::LEADERSHIP_CHANGE).await;
        let view = view.map_err(ChatError::Read)?;
        let is_group = is_group_room(&room);
        let can_ask = is_group && key.is_some();
        let query = Query::Room { room: room.clone(), user: user.clone() };
        match query.respond(&view)? {
            Response::Room(details) if is_group => match channel::entrance(&view, &details, &user)?
            {
                Entrance::Full => return Err(Response::Failed(Failure::RoomFull).into()),
                Entrance::Vacant if can_ask => {}
                Entrance::Vacant | Entrance::Open => return Ok((*details, view)),
            },
            Response::Room(details) => return Ok((*details, view)),
            Response::Missing if is_group => {}
            Response::Missing if direct_room_users(&room).is_some() => {
                return Ok((empty_direct_room(room), view));
            }
            Response::Failed(Failure::Key) if can_ask => {}
            response => return Err(response.into()),
        }
        let usable_key = if can_ask { key } else { None };
        let command = match usable_key {
            Some(key) => {
                let key = Bytes::copy_from_slice(key.as_bytes());
                let takes_operator = !channel::would_takeover_delete(&view, &room, &user)?;
                Command::EnterRoom { room, user, key, takes_operator }
            }
            None => Command::OpenRoom { room, user },
        };
        let response = self.service.check_and_write(&command, None).await?;
        if !matches!(response, Response::Room(_)) {
            return Err(response.into());
        }
        // Run the query again instead of using the command's response, which does not account for hidden messages.
        let view = self.service.node.local_view().await.map_err(ChatError::Read)?;
        match query.respond(&view)? {
            Response::Room(details) => Ok((*details, view)),
            response => Err(response.into()),
        }
    }
}

/// The data of a direct conversation without messages.
fn empty_direct_room(room: Bytes) -> RoomDetails {
    let empty = Bytes::new;
    RoomDetails {
        room,
        epoch: 0,
        first: 1,
        last: 0,
        owner: empty(),
        topic: empty(),
        topic_by: empty(),
        topic_ms: 0,
        is_private: true,
        keep_lines: chat::KEEP_LINES,
        keep_ms: chat::KEEP_MS,
        role: chat::Role::Member,
        last_read: 0,
    }
}
