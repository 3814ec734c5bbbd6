//! Handles read requests: the history of a room, text search in its messages, and the lists of rooms and conversations.

use api::chat::{
    Bans, Conversation, Found, History, ListRooms, Partners, ReadHistory, RoomMessage, Rooms,
    Search,
};
use bytes::Bytes;
use chat::{ChatMessage, Query, Response, query::HistoryRange};
use serde_json::Value;

use super::{
    Client,
    requests::{RequestResult, field_error, read, reply},
};
use system_access::chat::errors::unexpected_response;
use system_access::chat::{epoch_id, room_name_for, text};

use crate::json::{message_json, room_summary};

/// The maximum number of messages that one search returns.
const FOUND_MAX: u64 = 100;

impl Client {
    pub(super) async fn history(&mut self, message: &Value) -> RequestResult {
        let room = self.room_field(message)?;
        let ReadHistory { limit, since, before } = read(message)?;
        let limit = limit.unwrap_or(100).clamp(1, 1000);
        let limit = u32::try_from(limit).expect("it is at most 1000");
        let range = match (since, before) {
            (Some(since), _) => HistoryRange::After(since),
            (None, Some(before)) => HistoryRange::Before(before),
            (None, None) => HistoryRange::Before(u64::MAX),
        };
        let page = self.chat.read_messages(&room, range, limit).await?;
        let cluster = self.chat.server.cluster;
        let user = &self.chat.user;
        let messages = self.messages_json(&room, page.epoch, &page.messages);
        let epoch = epoch_id(cluster, page.epoch);
        let first = page.first;
        let last = page.last;
        let room = room_name_for(&room, user);
        reply("history", History { room, epoch, first, last, messages, asked: true })
    }

    fn messages_json(
        &self,
        room: &Bytes,
        epoch: u64,
        messages: &[(u64, ChatMessage)],
    ) -> Vec<RoomMessage> {
        let cluster = self.chat.server.cluster;
        let user = &self.chat.user;
        let to_json = |(number, message): &(u64, ChatMessage)| {
            message_json(cluster, room, epoch, *number, message, user)
        };
        messages.iter().map(to_json).collect()
    }

    /// Searches for messages that contain a text, newest first. `before` in the response continues the search.
    pub(super) async fn search(&mut self, message: &Value) -> RequestResult {
        let room = self.room_field(message)?;
        let Search { text, before, limit } = read(message)?;
        let wanted = text.as_deref().map(str::trim).filter(|text| !text.is_empty());
        let wanted = wanted.ok_or_else(|| field_error("text", "the text to search for"))?;
        let before = before.unwrap_or(u64::MAX);
        let limit = limit.unwrap_or(50).clamp(1, FOUND_MAX);
        let limit = usize::try_from(limit).expect("it is at most 100");
        let (page, next) = self.chat.search(&room, wanted, before, limit).await?;
        let data = Found {
            room: room_name_for(&room, &self.chat.user),
            epoch: epoch_id(self.chat.server.cluster, page.epoch),
            text: wanted.to_owned(),
            messages: self.messages_json(&room, page.epoch, &page.messages),
            before: next,
        };
        reply("found", data)
    }

    /// Lists the public rooms. With `follow`, the client also learns of rooms that are created later.
    pub(super) async fn rooms(&mut self, message: &Value) -> RequestResult {
        let ListRooms { follow, after } = read(message)?;
        if follow.unwrap_or(false) {
            self.chat.subscription.follow_room_list();
        }
        let after = after.unwrap_or_default().into();
        let query = Query::Rooms { user: self.chat.user.clone(), after, limit: 100 };
        match self.chat.service.query(&query).await? {
            Response::Rooms { rooms, more } => {
                let rooms = rooms.iter().map(room_summary).collect();
                reply("rooms", Rooms { rooms, more })
            }
            response => Err(unexpected_response(&response)),
        }
    }

    /// Lists the client's direct conversations, with the numbers of the last message and of the last one that was read.
    pub(super) async fn partners(&self) -> RequestResult {
        let conversations = self.chat.conversations().await?;
        let names: Vec<String> = conversations.iter().map(|(name, _)| text(name)).collect();
        let conversations = conversations.iter().map(|(_, details)| Conversation {
            room: room_name_for(&details.room, &self.chat.user),
            epoch: epoch_id(self.chat.server.cluster, details.epoch),
            first: details.first,
            sequence: details.last,
            seen: details.last_read,
        });
        reply("partners", Partners { users: names, conversations: conversations.collect() })
    }

    /// Lists who is banned from a room.
    pub(super) async fn bans(&self, message: &Value) -> RequestResult {
        let room = self.room_field(message)?;
        let query = Query::Bans { room: room.clone(), user: self.chat.user.clone() };
        match self.chat.service.query(&query).await? {
            Response::Names(names) => {
                let banned: Vec<String> = names.iter().map(|name| text(name)).collect();
                let room = room_name_for(&room, &self.chat.user);
                reply("bans", Bans { room, banned })
            }
            response => Err(unexpected_response(&response)),
        }
    }
}
