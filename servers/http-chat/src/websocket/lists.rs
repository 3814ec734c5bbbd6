//! Handles read requests: the history of a room, text search in its messages, and the lists of users, rooms and
//! conversations. Their responses can be long, so each takes a share of the memory for responses.

use api::Serialize;
use api::chat::{
    Bans, Conversation, Found, History, ListRooms, Partners, ReadHistory, RoomMessage,
    RoomPresence, Rooms, Search,
};
use bytes::Bytes;
use chat::{ChatMessage, Query, Response, query::HistoryRange};
use framework::{error::ApiError, memory::MemoryPermit};
use kernel::ReadView;
use serde_json::Value;

use super::{
    Client, Disconnected, encode_long,
    requests::{RequestResult, field_error, read, to_value, with_reference},
    user_json,
};
use system_access::chat::errors::unexpected_response;
use system_access::chat::{epoch_id, room_name_for, run_query, text};

use crate::json::{message_json, room_summary};

/// The maximum number of messages that one search returns.
const FOUND_MAX: u64 = 100;

impl Client {
    /// Encodes the response to `request` once there is memory for it.
    async fn encode_response<T: Serialize>(
        &self,
        kind: &str,
        request: &Value,
        respond: impl Fn(&ReadView) -> Result<T, ApiError>,
    ) -> Result<(String, MemoryPermit), ApiError> {
        let encode = move |view: &ReadView| {
            let data = to_value(respond(view)?);
            Ok(encode_long(kind, with_reference(data, request)))
        };
        self.chat.read_within_memory(encode).await
    }

    async fn send_response(&mut self, (frame, share): (String, MemoryPermit)) -> RequestResult {
        self.send_long(frame, share).await?;
        Ok(None)
    }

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
        let respond = |view: &ReadView| {
            let page = self.chat.read_messages(view, &room, range, limit)?;
            Ok(History {
                room: room_name_for(&room, &self.chat.user),
                epoch: epoch_id(self.chat.server.cluster, page.epoch),
                first: page.first,
                last: page.last,
                messages: self.messages_json(&room, page.epoch, &page.messages),
                asked: true,
            })
        };
        let response = self.encode_response("history", message, respond).await?;
        self.send_response(response).await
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
        let respond = |view: &ReadView| {
            let (page, next) = self.chat.search(view, &room, wanted, before, limit)?;
            Ok(Found {
                room: room_name_for(&room, &self.chat.user),
                epoch: epoch_id(self.chat.server.cluster, page.epoch),
                text: wanted.to_owned(),
                messages: self.messages_json(&room, page.epoch, &page.messages),
                before: next,
            })
        };
        let response = self.encode_response("found", message, respond).await?;
        self.send_response(response).await
    }

    /// Lists the public rooms. With `follow`, the client also learns of rooms that are created later.
    pub(super) async fn rooms(&mut self, message: &Value) -> RequestResult {
        let ListRooms { follow, after } = read(message)?;
        if follow.unwrap_or(false) {
            self.chat.subscription.follow_room_list();
        }
        let after = after.unwrap_or_default().into();
        let query = Query::Rooms { user: self.chat.user.clone(), after, limit: 100 };
        let respond = |view: &ReadView| match run_query(view, &query)? {
            Response::Rooms { rooms, more } => {
                Ok(Rooms { rooms: rooms.iter().map(room_summary).collect(), more })
            }
            response => Err(unexpected_response(&response)),
        };
        self.chat.service.current_view().await?;
        let response = self.encode_response("rooms", message, respond).await?;
        self.send_response(response).await
    }

    /// Lists the client's direct conversations, with the numbers of the last message and of the last one that was read.
    pub(super) async fn partners(&mut self, message: &Value) -> RequestResult {
        let respond = |view: &ReadView| {
            let conversations = self.chat.conversations(view)?;
            let names: Vec<String> = conversations.iter().map(|(name, _)| text(name)).collect();
            let conversations = conversations.iter().map(|(_, details)| Conversation {
                room: room_name_for(&details.room, &self.chat.user),
                epoch: epoch_id(self.chat.server.cluster, details.epoch),
                first: details.first,
                sequence: details.last,
                seen: details.last_read,
            });
            Ok(Partners { users: names, conversations: conversations.collect() })
        };
        self.chat.service.current_view().await?;
        let response = self.encode_response("partners", message, respond).await?;
        self.send_response(response).await
    }

    /// Lists who is banned from a room.
    pub(super) async fn bans(&mut self, message: &Value) -> RequestResult {
        let room = self.room_field(message)?;
        let query = Query::Bans { room: room.clone(), user: self.chat.user.clone() };
        let respond = |view: &ReadView| match run_query(view, &query)? {
            Response::Names(names) => {
                let banned = names.iter().map(|name| text(name)).collect();
                Ok(Bans { room: room_name_for(&room, &self.chat.user), banned })
            }
            response => Err(unexpected_response(&response)),
        };
        self.chat.service.current_view().await?;
        let response = self.encode_response("bans", message, respond).await?;
        self.send_response(response).await
    }

    /// Sends the whole list of a room's users, if the client may see it.
    pub(super) async fn send_presence(&mut self, room: &Bytes) -> Result<(), Disconnected> {
        match self.chat.read_within_memory(|view| self.encode_presence(view, room)).await {
            Ok((frame, share)) => self.send_long(frame, share).await,
            Err(error) if error.code() == "busy" => {
                self.redirect(error.message()).await;
                Err(Disconnected)
            }
            Err(_) => Ok(()),
        }
    }

    fn encode_presence(&self, view: &ReadView, room: &Bytes) -> Result<(String, usize), ApiError> {
        let own_nick = &self.chat.user;
        let query = Query::Users { room: room.clone(), user: own_nick.clone() };
        let people = match run_query(view, &query)? {
            Response::Users(people) => people,
            response => return Err(unexpected_response(&response)),
        };
        let mut users: Vec<_> = people
            .iter()
            .map(|presence| user_json(&presence.user, Some(presence.status), presence.since_ms))
            .collect();
        // Add the client itself, because its own presence is only reported a moment later.
        if !people.iter().any(|presence| presence.user.eq_ignore_ascii_case(own_nick)) {
            users.push(user_json(
                own_nick,
                Some(self.chat.subscription.status),
                host_io::wall_ms(),
            ));
        }
        Ok(encode_long("presence", RoomPresence { room: text(room), users, whole: true }))
    }
}
